"""Whatever a claim reads of a view, each engine keeps it, or says that the claim is not judged."""

from collections.abc import Callable
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import pytest
from click.testing import CliRunner

from consensus_lab.check import Exploration, Falsified, NotProved, Ruling, explore
from consensus_lab.check.claims import Always
from consensus_lab.check.fuzz import Campaign
from consensus_lab.cli import main
from consensus_lab.kernel import Cast, Context, Invariant, Process, View, message, summary, upon
from consensus_lab.language.bad_input import BadInput
from consensus_lab.net.on_tcp.cluster import Aftermath
from consensus_lab.protocols import paxos, two_phase_commit
from consensus_lab.scenarios.script_runner import Stage
from consensus_lab.sim.pickers import Seeded
from tests.check.verdicts.broken import ReversesItsCommit


@message
class Go:
    pass


@message
class Due:
    left: int


@message
class Noise:
    pass


@dataclass
class Ringer(Process):
    """Decides the same each time its timer fires, which it does twice. It sends itself what no rule handles."""

    @upon(Go)
    def begin(self, go: Go, ctx: Context) -> None:
        ctx.set_timer(Due(1), 1.0, 3.0)
        ctx.send(ctx.me, Noise())

    @upon(Due)
    def ring(self, due: Due, ctx: Context) -> None:
        ctx.decide("ring")
        if due.left:
            ctx.set_timer(Due(0), 1.0, 3.0)


@dataclass
class Bell(Process):
    @upon(Go)
    def ring(self, go: Go, ctx: Context) -> None:
        ctx.decide("ring")


def ringers(*holds: Callable[[Any], object]) -> Cast:
    """Two equal nodes, with the claims C1, C2 ..."""
    claims = [
        Invariant(f"C{n}", "it holds", lambda view, h=h: None if h(view) else "no") for n, h in enumerate(holds, 1)
    ]
    return Cast("ringers", {"a": Ringer(), "b": Ringer()}, (("a", Go()), ("b", Go())), tuple(claims))


def nodes(decisions: Any) -> str:
    return "".join(decision.node for decision in decisions)


@summary
def rings(view: View) -> int:
    return len(view.decisions)


def swallowing(view: View) -> bool:
    try:
        return "ba" not in nodes(view.chronicle)
    except Exception:
        return True


FALSE: dict[str, Callable[[Any], object]] = {
    "the chronicle": lambda view: nodes(view.chronicle) != "baab",
    "a part of the order": lambda view: "ba" not in nodes(view.chronicle_up_to(lambda one, other: False)),
    "the chronicle, catching errors": swallowing,
    "the order of decisions": lambda view: "ba" not in nodes(view.decisions),
    "a repeated decision": lambda view: nodes(view.decisions).count("a") < 2,
    "repetitions in a summary": lambda view: rings(view) < 4,
    "the number of timeouts": lambda view: view.timeouts <= 3,
    "rest": lambda view: not (view.at_rest and view.decisions),
}
TRUE: dict[str, Callable[[Any], object]] = {
    "the chronicle": lambda view: "aaa" not in nodes(view.chronicle),
    "repetitions": lambda view: len(view.decisions) <= 4,
    "the number of timeouts": lambda view: view.timeouts < 5 and view.timeouts == len(view.decisions),
}
ENGINES: dict[str, Callable[[Cast], Exploration]] = {
    "python": lambda cast: explore(cast, engine="python"),
    "numpy": lambda cast: explore(cast, engine="numpy", workers=2),
    "depth first": lambda cast: explore(cast).depth_first(),
    "symmetry": lambda cast: explore(cast).symmetric(),
    "partial order": lambda cast: explore(cast).partially_ordered(),
    "late timers": lambda cast: explore(cast, timers="late", engine="python"),
    "late timers in numpy": lambda cast: explore(cast, timers="late", engine="numpy"),
    "ignored messages stay": lambda cast: explore(cast, skip_ignored=True),
    "in stages": lambda cast: explore(cast).until(lambda view: bool(view.decisions)),
}


@pytest.mark.long
@pytest.mark.parametrize("engine", ENGINES)
@pytest.mark.parametrize("read", FALSE)
def test_an_engine_refutes_a_false_claim(read: str, engine: str) -> None:
    with pytest.raises(Falsified, match=r"no\. This violates C1 "):
        ENGINES[engine](ringers(FALSE[read])).always()


@pytest.mark.parametrize("engine", ENGINES)
def test_an_engine_proves_the_true_claims(engine: str) -> None:
    assert ENGINES[engine](ringers(*TRUE.values())).always().proved


@pytest.mark.parametrize("read", FALSE)
def test_the_other_questions_and_the_fuzzer_see_the_same(read: str) -> None:
    holds = FALSE[read]
    assert explore(ringers()).sometimes(lambda view: not holds(view)).proved
    assert Campaign(ringers(holds), ()).run(range(1, 200)) is not None


def test_a_goal_that_every_run_must_reach_may_read_the_order_and_repetitions() -> None:
    assert explore(ringers()).eventually(lambda view: len(view.decisions) == 4).proved
    with pytest.raises(Falsified):
        explore(ringers()).eventually(lambda view: "ab" in nodes(view.chronicle))


@pytest.mark.parametrize(
    ("holds", "options", "why"),
    [
        (FALSE["rest"], {"network": "set"}, "C2 needs the messages in flight, .*; leave out --network set"),
        (lambda view: view.undisturbed, {"network": "set"}, "C2 needs the faults of the run"),
        (lambda view: view.timeouts % 3 < 2, {}, "C2 needs the exact number of timeouts; give --timeouts"),
        (lambda view: getattr(view, "steps", 0) < 3, {}, "C2 needs view.steps; only run, replay and play"),
    ],
)
def test_a_claim_is_not_judged_without_what_it_reads(holds: Any, options: dict[str, Any], why: str) -> None:
    with pytest.raises(NotProved, match=why) as refused:
        explore(ringers(lambda view: len(view.decisions) < 99, holds), **options).always()
    assert refused.value.verdict.ruling is Ruling.NOT_JUDGED
    assert refused.value.verdict.finding == "not judged: C2; the other claims hold within this bound"


def test_the_other_claims_are_still_refuted() -> None:
    cast = ringers(lambda view: view.now >= 0, lambda view: not view.decisions)
    verdict = explore(cast).judge(Always(cast.invariants))
    assert verdict.ruling is Ruling.FALSIFIED
    assert [claim.name for claim in verdict.unjudged] == ["C1"]


@pytest.mark.parametrize("goal", [lambda view: view.chronicle, lambda view: view.journal("a1")])
def test_a_goal_is_not_judged_on_states_that_count_as_one_and_differ_in_what_it_reads(goal: Any) -> None:
    with pytest.raises(NotProved, match="a search for cycles does not keep"):
        explore(paxos.cast(1, 1, 1)).eventually(goal)


def test_what_only_a_world_has_is_judged_by_a_run_alone() -> None:
    cast = ringers(lambda view: getattr(view, "steps", 0) < 3)
    stage = Stage(cast, Seeded(1))
    stage.run()
    assert stage.violations
    with pytest.raises(BadInput, match=r"not judged: C1 needs view\.steps"):
        Campaign(cast, ()).run([1])
    assert Aftermath(cast, (), {}).unseen(*cast.invariants) == "view.steps"


def test_a_claim_cannot_catch_that_a_stopped_cluster_lacks_something() -> None:
    cast = ringers(swallowing)
    assert Aftermath(cast, (), {}).unseen(*cast.invariants) == "the order of decisions on different nodes"


@pytest.mark.parametrize("order", ["bdac", "cadb", "acbd"])
def test_every_order_of_decisions_is_found_also_without_the_chronicle(order: str) -> None:
    cast = Cast("ringers", {node: Bell() for node in "abcd"}, tuple((node, Go()) for node in "abcd"))
    assert explore(cast).sometimes(lambda view: nodes(view.decisions) == order).proved


def test_with_too_many_orders_to_try_a_search_keeps_the_order(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("consensus_lab.check.engine.aspects.MOST_INTERLEAVINGS", 1)
    with pytest.raises(Falsified):
        explore(ringers(lambda view: nodes(view.decisions) != "baab")).always()


def test_a_verdict_says_that_it_has_counted_a_repeated_decision_once() -> None:
    remark = "a decision that a node repeats counts once"
    assert remark in explore(ringers(lambda view: len(set(nodes(view.decisions))) < 3)).always().bounded_by
    assert remark in explore(ringers()).eventually(lambda view: len(set(nodes(view.decisions))) == 2).bounded_by
    assert remark not in explore(ringers(TRUE["repetitions"])).always().bounded_by


def test_a_search_keeps_no_more_for_a_claim_that_reads_no_more() -> None:
    cast = two_phase_commit.cast(1)
    own = explore(cast, crashes=1, timeouts=0).always(lambda view: len({d.value for d in view.decisions}) <= 1)
    assert own.progress.distinct == explore(cast, crashes=1, timeouts=0).always(lambda view: True).progress.distinct


def test_a_verdict_says_that_a_node_stays_down_for_the_whole_search() -> None:
    stage = Stage(ringers(), Seeded(1))
    stage.take("crash a")
    assert "nothing restarts a" in explore(ringers()).after(stage.trace).always(lambda view: True).bounded_by
    assert "restarts" not in explore(ringers(), crashes=1).after(stage.trace).always(lambda view: True).bounded_by


def test_ac1_is_judged_by_the_decision_that_came_first_in_time_and_not_in_the_cast() -> None:
    cast = two_phase_commit.cast(1, participant=ReversesItsCommit)
    turned = replace(cast, processes=dict(reversed(list(cast.processes.items()))), invariants=cast.invariants[:1])
    with pytest.raises(Falsified, match=r"coordinator decided Commit.*p1 decided Abort.* AC1 "):
        explore(turned, timeouts=0).always()


def test_check_refutes_stale_reads() -> None:
    target = f"{Path(__file__).with_name('broken.py')}:StaleReads"
    result = CliRunner().invoke(main, ["check", target, "--cast", "servers=1", "--timeouts", "0"])
    assert result.exit_code == 1
    assert result.output.startswith("Stale read: ")


def test_check_exits_with_3_and_names_the_claim_that_it_left_out() -> None:
    result = CliRunner().invoke(main, ["check", "two-phase-commit", "--cast", "participants=1", "--network", "set"])
    assert result.exit_code == 3
    assert result.output.startswith("not judged: AC4; the other claims hold")
    assert "left out: AC4 needs" in result.output
    assert "always AC4" not in result.output


PROTOCOL = """
from consensus_lab.kernel import invariant
from consensus_lab.protocols import ping

def cast():
    return ping.cast().claiming(invariant("EARLY", "it is early")(lambda view: "late" if view.now else None))
"""


def test_a_sweep_counts_a_bound_that_was_not_judged_and_exits_with_3(tmp_path: Path) -> None:
    (tmp_path / "early.py").write_text(PROTOCOL, encoding="utf-8")
    result = CliRunner().invoke(
        main, ["sweep", "bounds", str(tmp_path / "early.py"), "--crashes", "0", "--workers", "1"]
    )
    assert result.exit_code == 3
    assert "1 not judged" in result.output
    assert "EARLY needs view.now" in result.output


def test_the_help_of_check_lists_each_option_once_under_a_heading() -> None:
    text = CliRunner().invoke(main, ["check", "--help"]).output
    listed = [line.split()[0] for line in text.splitlines() if line.startswith("  --")]
    assert "TARGET" not in text.partition("Other options:")[2]
    assert len(listed) == len(set(listed)) >= 27
    assert text.index("Faults:") < text.index("  --crashes") < text.index("Limits:") < text.index("  --seconds")
