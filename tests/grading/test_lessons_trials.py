"""What a lesson's tests are made of: a claim that falls is told with its witness, its trail and the shortest trace."""

import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from consensus_lab.check import explore
from consensus_lab.grading import findings
from consensus_lab.grading.exercise_checks import (
    NotWritten,
    Refuted,
    SimulatedRun,
    crash_at_every_point,
    script,
    storm,
    trace_of,
)
from consensus_lab.kernel import Context, View, invariant
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.protocols import multi_paxos
from consensus_lab.protocols.multi_paxos.messages import Reply, Request
from consensus_lab.protocols.multi_paxos.server import Server
from consensus_lab.protocols.two_phase_commit import cast
from consensus_lab.protocols.two_phase_commit.coordinator import Coordinator
from consensus_lab.protocols.two_phase_commit.messages import DecisionOverdue, Prepared, Yes
from consensus_lab.protocols.two_phase_commit.participant import Participant
from consensus_lab.protocols.two_phase_commit.teaching.wrong_variants import (
    AbortsAlone,
    CommitsAtTheFirstYes,
    WaitsForEver,
)
from consensus_lab.scenarios.replay import load_trace, replay
from consensus_lab.sim import World
from consensus_lab.sim.conditions import STORMY
from consensus_lab.sim.pickers import Seeded
from consensus_lab.sim.trace_files import Filing, filing
from consensus_lab.user_code import time_limit
from consensus_lab.user_code.user_modules import load_module

pytestmark = pytest.mark.long


@pytest.fixture(autouse=True)
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Path]:
    """Traces are kept here, and commands are typed here."""
    monkeypatch.chdir(tmp_path)
    token = filing.set(Filing(tmp_path / ".consensus-lab", "a-claim"))
    yield tmp_path
    filing.reset(token)


class Asking(Coordinator):
    def count_vote(self, yes: Yes, ctx: Context) -> None:
        raise NotImplementedError("When?")


class NeverEnding(Coordinator):
    """It would run for ever, each time; the clock of a test rings once."""

    rings = 0

    def count_vote(self, yes: Yes, ctx: Context) -> None:
        NeverEnding.rings += 1
        raise TimeLimit("it ran for 30 seconds")


class Mistaken(Coordinator):
    def count_vote(self, yes: Yes, ctx: Context) -> None:
        self.votes.add(ctx.sender)  # type: ignore[attr-defined]


class MistakenInAMethod(Participant):
    def prepare(self, tx: str, ctx: Context) -> None:
        ctx.force(Prepared(tx))  # type: ignore[call-arg]


class MistakenInItsAnswer(Server):
    def perform(self, request: Request) -> Reply:
        return 1  # type: ignore[return-value]


class MistakenFromTheStart(Participant):
    def expect_request(self, start: object, ctx: Context) -> None:
        raise KeyError("nothing")


@invariant("AC5", "everybody decides")
def everybody_decides(view: View) -> str | None:
    undecided = set(view.cast.addresses) - {decision.node for decision in view.decisions}
    return f"{min(undecided)} has not" if undecided else None


def refuted(trial: object, *arguments: object, **options: object) -> str:
    with pytest.raises(Refuted) as caught:
        trial(*arguments, **options)  # type: ignore[operator]
    return str(caught.value)


ALL_YES = "submit coordinator Begin\nrun for 60 s"
ONE_SILENT = "submit coordinator Begin\npause p2\nrun for 1 s"


def test_a_script_ends_in_the_world_it_leads_to():
    world = script(cast(2), ALL_YES)
    assert isinstance(world, World)
    assert world.quiet


def test_a_search_can_begin_where_a_script_ends():
    players = cast(2)
    begun = explore(players, crashes=1).after(trace_of(players, "submit coordinator Begin\nrun 2"))
    assert begun.always().proved
    assert begun.always().progress.distinct < explore(players, crashes=1).always().progress.distinct


def test_a_violated_invariant_is_reported_before_a_failed_expectation():
    said = refuted(script, cast(2, coordinator=CommitsAtTheFirstYes), ONE_SILENT + "\nexpect coordinator undecided")
    first, where, how, *_ = said.splitlines()
    assert re.fullmatch(
        r"Unsafe commit: coordinator .* This violates AC3 \(a node commits only if all voted yes\)\.", first
    )
    assert where == "  CommitsAtTheFirstYes.count_vote fails at step 6."
    assert re.fullmatch(r"  In this test's story, after step \d+:", how)


def test_the_trace_ends_where_the_claim_fell_and_the_command_opens_it_where_the_rule_first_differed(folder: Path):
    said = refuted(script, cast(2, coordinator=CommitsAtTheFirstYes), ONE_SILENT)
    command = re.fullmatch(r"  Look at it: consensus-lab play (\S+) --step (\d+)", said.splitlines()[-1])
    assert command is not None
    record, again = load_trace(folder / command[1])
    played = replay(record, again)
    assert f"The first difference from the library: step {command[2]} of {len(played.trace)}, " in said
    assert played.trace[int(command[2]) - 1].rule == "count_vote"
    assert played.trace[-1].world.violations()
    assert not played.trace[-2].world.violations()


def test_a_failed_expectation_names_its_line_and_the_actual_state():
    said = refuted(script, cast(2), "\n\nsubmit coordinator Begin  # a comment\n\nexpect coordinator.state = INIT")
    assert said.startswith("expected coordinator.state = INIT, but coordinator.state is State.WAIT\n")
    assert "at line 3, 'expect coordinator.state = INIT', after these steps:\n     1  The coordinator receives" in said


def test_an_expectation_unmet_before_the_first_step_names_its_line_alone():
    said = refuted(script, cast(2), "expect coordinator.state = WAIT")
    assert "In this test's story, at line 1, 'expect coordinator.state = WAIT'.\n" in said


def test_a_story_with_an_impossible_step_lists_the_possible_ones():
    said = refuted(script, cast(2), "submit coordinator Begin\nsync p1")
    assert said.startswith("The story does not go as written: cannot sync p1: it has written nothing")
    assert "Possible here: deliver coordinator -> p1 VoteRequest(T1); " in said


def test_an_unwritten_rule_shows_its_question_once():
    for trial, arguments in ((script, (ALL_YES,)), (storm, ()), (crash_at_every_point, ())):
        with pytest.raises(NotWritten, match=r"^not written yet: Asking\.count_vote asks: When\?\n"):
            trial(cast(2, coordinator=Asking), *arguments)


def test_a_rule_that_never_ends_is_not_run_a_second_time():
    """Of two hundred seeds the second would hang for ever: the clock has rung already."""
    assert "coordinator's rule count_vote raised TimeLimit" in refuted(storm, cast(2, coordinator=NeverEnding))
    assert NeverEnding.rings == 1


def test_a_mistake_in_a_rule_is_reported_with_its_line():
    said = refuted(storm, cast(2, coordinator=Mistaken))
    line = Mistaken.count_vote.__code__.co_firstlineno + 1
    begins = "coordinator's rule count_vote raised AttributeError on Yes(T1): "
    assert said.startswith(begins)
    assert f"({__file__}, line {line})" in said.splitlines()[0]


def test_a_mistake_in_a_method_called_by_the_library_is_reported_with_its_line():
    said = refuted(storm, cast(2, participant=MistakenInAMethod))
    line = MistakenInAMethod.prepare.__code__.co_firstlineno + 1
    assert f"({__file__}, line {line})" in said.splitlines()[0]


def test_a_library_error_caused_by_a_returned_value_names_the_method():
    said = refuted(script, multi_paxos.cast(server=MistakenInItsAnswer), "run for 1 s")
    assert "; is what MistakenInItsAnswer.perform returns of type Reply?" in said.splitlines()[0]


def test_the_returned_value_is_checked_at_the_rule(folder: Path):
    """So no invariant and no file of the library takes the blame."""
    base = "from consensus_lab.protocols.multi_paxos.server import Server\n"
    (folder / "exercise.py").write_text(f"{base}class Mine(Server):\n def make_snapshot(self): pass\n", "utf-8")
    mine = load_module(folder / "exercise.py").Mine
    said = refuted(storm, multi_paxos.cast(server=mine, snapshot_every=1), seeds=1).splitlines()[0]
    assert re.match(r"s\d's make_snapshot returned None; it must return a Sn", said)
    assert said.endswith(f"({folder / 'exercise.py'}, line 3)")


class Printing(CommitsAtTheFirstYes):
    def count_vote(self, yes: Yes, ctx: Context) -> None:
        print(f"{ctx.sender} says yes")
        super().count_vote(yes, ctx)


def test_the_output_of_a_rule_is_shown_with_its_step(capsys: pytest.CaptureFixture[str]):
    for trial, arguments in ((script, (ONE_SILENT,)), (storm, ())):
        said = refuted(trial, cast(2, coordinator=Printing), *arguments)
        assert re.search(r"^  It printed:\n     \d  coordinator: p\d says yes$", said, re.MULTILINE)
    assert capsys.readouterr().out == ""
    script(cast(1, coordinator=Printing), ALL_YES)
    assert capsys.readouterr().out == "coordinator: p1 says yes\n"


class Growing(Participant):
    """Each timer doubles what it knows: each step takes twice as long as the one before."""

    value = ("old",)  # type: ignore[assignment]

    def inquire(self, reason: object, ctx: Context) -> None:
        self.value = [*self.value, *self.value]  # type: ignore[assignment]
        ctx.set_timer(DecisionOverdue("T1"), 0.1)


def test_a_field_that_grows_at_every_step_is_stopped(monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(time_limit, "PATIENCE", 0.2)
    with time_limit.rule_limit():
        said = refuted(storm, cast(1, participant=Growing))
    # The time may run out in the rule, or while its process is copied.
    assert re.match(r"(Growing.inquire|[Ii]t) ran for 0.2 seconds; is there a loop that never ends", said)


class Stopped(Participant):
    """It is stopped in its first inquiry."""

    def inquire(self, reason: object, ctx: Context) -> None:
        raise TimeLimit(time_limit.too_long(1))


def test_a_stopped_rule_is_reported_even_if_the_steps_before_it_cannot_be_repeated_in_time(monkeypatch):
    said = refuted(storm, cast(1, participant=Stopped))
    assert re.match(r".*inquire.* ran for 1 second; .*\n.* fails at step", said)

    all_steps = SimulatedRun.steps

    def one_step(run):
        yield next(all_steps(run))
        raise TimeLimit(time_limit.too_long(0.1))

    monkeypatch.setattr(SimulatedRun, "steps", one_step)
    said = refuted(storm, cast(1, participant=Stopped))
    assert "ran for 1 second; is there a loop that never ends, or a field that grows at every step?" in said


class Uncomparable(AbortsAlone):
    """It holds an object that has no value."""

    def inquire(self, reason: object, ctx: Context) -> None:
        self.value = object()  # type: ignore[assignment]
        super().inquire(reason, ctx)  # type: ignore[arg-type]


class Counting(AbortsAlone):
    """It makes its mistake at each third call, also when a run is repeated."""

    calls = 0

    def inquire(self, reason: object, ctx: Context) -> None:
        Counting.calls += 1
        if Counting.calls % 3 == 0:
            super().inquire(reason, ctx)  # type: ignore[arg-type]
        else:
            Participant.inquire(self, reason, ctx)  # type: ignore[arg-type]


@pytest.mark.parametrize("kind", [Uncomparable, Counting])
def test_a_rule_is_judged_whatever_it_holds_or_depends_on(kind: type):
    for trial in (storm, crash_at_every_point):
        assert f"{kind.__name__}.inquire fails at step" in refuted(trial, cast(2, participant=kind))


def test_a_mistake_before_the_first_step_has_no_trace():
    for trial, arguments in ((script, (ALL_YES,)), (storm, ())):
        said = refuted(trial, cast(2, participant=MistakenFromTheStart), *arguments)
        assert "rule expect_request raised KeyError on Start()" in said
        assert "Look at it" not in said


def test_a_storm_reports_a_failure_without_needless_steps():
    """It is at most as long as the shortest run that the simulator finds with the same seeds."""
    players = cast(2, participant=AbortsAlone)
    runs = (SimulatedRun(players, Seeded(seed, STORMY), "").refuted_by(()) for seed in range(1, 201))
    lengths = [len(finding.steps) for finding in runs if finding]
    said = refuted(storm, players, seeds=200)
    assert len(lengths) > 1
    step = re.search(r"\n  AbortsAlone.inquire fails at step (\d+)\.", said)
    assert step is not None
    assert int(step[1]) <= min(lengths)
    assert re.search(r"^  Seed \d+ of 1 to 200, with random faults:$", said, re.MULTILINE)


class ReadsTheTime(Participant):
    """Fails only where time passes."""

    def prepare(self, tx: str, ctx: Context) -> None:
        assert ctx.now == 0
        super().prepare(tx, ctx)


@pytest.mark.parametrize("trial", [storm, crash_at_every_point])
def test_time_passes_for_a_rule_that_reads_it(trial: Any):
    assert "rule prepare raised AssertionError" in refuted(trial, cast(1, participant=ReadsTheTime))


def test_final_claims_are_checked_only_in_the_last_state():
    storm(cast(2), seeds=5)
    said = refuted(crash_at_every_point, cast(1, participant=WaitsForEver), eventually=[everybody_decides])
    assert re.match(r".* This violates AC5 \(everybody decides\)\.\n  WaitsForEver.prepare fails at step \d+", said)
    assert re.search(r"^  Seeded 1, and then 'crash \w+( keeping 1)?' as step \d+:$", said, re.MULTILINE)


def test_a_long_trail_shows_its_end(monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(findings, "SHOWN", 2)
    said = refuted(script, cast(2), ALL_YES + "\nexpect coordinator undecided").splitlines()
    assert re.fullmatch(r"       \.\.\. \d+ steps before \.\.\.", said[2])
    assert len(said) == 6
    assert all(len(line) <= findings.WIDTH + 2 for line in said[3:5])


def test_a_trace_that_cannot_be_kept_hides_no_claim(folder: Path):
    (folder / ".consensus-lab").write_text("in the way", "utf-8")
    said = refuted(script, cast(2), ALL_YES + "\nexpect coordinator undecided")
    assert said.startswith("expected coordinator undecided")
    assert "(Its trace could not be saved: " in said


def test_a_trace_moves_together_with_its_exercise(folder: Path, tmp_path_factory: pytest.TempPathFactory):
    base = "consensus_lab.protocols.two_phase_commit.participant"
    (folder / "exercise.py").write_text(f"from {base} import Participant\nclass Mine(Participant): pass\n", "utf-8")
    mine = load_module(folder / "exercise.py").Mine
    refuted(script, cast(2, participant=mine), ALL_YES + "\nexpect p1 undecided")
    kept = folder / ".consensus-lab" / "a-claim.trace"
    assert "cast: participant=exercise.py:Mine\n" in kept.read_text("utf-8")
    elsewhere = tmp_path_factory.mktemp("elsewhere") / "moved"
    folder.rename(elsewhere)
    record, again = load_trace(elsewhere / ".consensus-lab" / "a-claim.trace")
    assert type(again.fresh("p1")).__name__ == "Mine"
    assert replay(record, again).diverged is None
    elsewhere.rename(folder)


class Floods(Coordinator):
    def count_vote(self, vote, ctx) -> None:
        for _ in range(50):
            ctx.send(ctx.me, vote)


def test_a_rule_that_floods_the_network_is_stopped_before_the_run_becomes_slow():
    with pytest.raises(Refuted, match=r"^more than 1,000 messages are in flight.*\n  Floods.count_vote fails at step"):
        script(cast(2, coordinator=Floods), "submit coordinator Begin\nrun until p1 decided")
