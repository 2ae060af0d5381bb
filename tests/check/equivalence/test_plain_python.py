"""However a protocol stores its state, every engine agrees with ordinary objects that are never copied or compared."""

from collections.abc import Iterator
from contextlib import nullcontext
from types import SimpleNamespace

import pytest

from consensus_lab.check import explore
from consensus_lab.check.claims import Always
from consensus_lab.check.fuzz import Campaign
from consensus_lab.check.lint.trial import try_out
from consensus_lab.check.reachable import reachable
from consensus_lab.grading.judged import notes, tally
from consensus_lab.grading.projects.guards import guarding
from consensus_lab.grading.projects.runs import Unsafe
from consensus_lab.grading.projects.searches import survives_every_schedule
from consensus_lab.kernel import Cast, Context, Decide, Send, SetTimer, Start
from consensus_lab.sim import Deliver, Fire, World
from consensus_lab.sim.invariant_checker import InvariantChecker
from consensus_lab.user_code.user_modules import load_module
from tests.check.equivalence.storages import COUNTERS, source_of

TIMEOUTS = 6
"""No run has more timeouts than this."""


@pytest.fixture(autouse=True)
def in_a_new_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    notes.clear()
    yield
    tally.clear()
    notes.clear()


def run_plainly(module, limit: int, schedule: tuple) -> SimpleNamespace:
    """Take these steps on new objects. The result can serve as the view of an invariant."""
    run = SimpleNamespace(processes=module.processes(limit), decisions=[], choices=[], schedule=schedule)

    def handle(node, message):
        ctx = Context(node, node)
        run.processes[node].receive(message, ctx)
        for effect in ctx.effects:
            if isinstance(effect, Send):
                run.choices.append(Deliver(node, effect.to, effect.message))
            elif isinstance(effect, SetTimer) and Fire(node, effect.timer) not in run.choices:
                run.choices.append(Fire(node, effect.timer))
            elif isinstance(effect, Decide):
                run.decisions.append((node, effect.value))

    for node in run.processes:
        handle(node, Start())
    for choice in schedule:
        run.choices.remove(choice)
        handle(choice.actor, choice.timer if isinstance(choice, Fire) else choice.message)
    return run


def all_plain_runs(module, limit: int, schedule: tuple = ()) -> Iterator[SimpleNamespace]:
    run = run_plainly(module, limit, schedule)
    yield run
    for choice in run.choices:
        yield from all_plain_runs(module, limit, (*schedule, choice))


def outcome(view) -> tuple[int, int]:
    return view.processes["worker"].tries, len(view.decisions)


def compare_simulator(cast: Cast, runs: list[SimpleNamespace]) -> None:
    (claim,) = cast.invariants
    worlds = {(): World.of(cast)}
    for run in runs[1:]:
        worlds[run.schedule] = worlds[run.schedule[:-1]].take(run.schedule[-1])
    checker = InvariantChecker(cast)
    for run in runs:  # only now, so that a step which has changed an earlier world is noticed
        world = worlds[run.schedule]
        assert outcome(world) == outcome(run)
        assert bool(checker.violations(world)) == bool(claim.check(run))
    graph = reachable(worlds[()], {"fire": TIMEOUTS})
    assert set(map(outcome, graph.worlds)) == set(map(outcome, runs))


def compare_verdicts(module, cast: Cast, is_safe: bool) -> None:
    for engine in ("python", "numpy"):
        verdict = explore(cast, timeouts=TIMEOUTS, engine=engine).judge(Always(cast.invariants))
        assert (verdict.proved, verdict.story is None) == (is_safe, is_safe), engine
    for in_place in (False, True):
        campaign = Campaign(cast, menu=())
        if in_place:
            campaign.skip_cache()
        assert (campaign.run([1, 2]) is None) == is_safe, f"{in_place=}"
    with nullcontext() if is_safe else pytest.raises(Unsafe), guarding(module):
        survives_every_schedule([cast], timeouts=TIMEOUTS)
    assert not notes.remarks


@pytest.mark.long
@pytest.mark.parametrize("counter", COUNTERS)
def test_every_engine_agrees_with_plain_python(counter, tmp_path, first_seed, amount):
    for seed in range(first_seed, first_seed + amount(1, soak=7)):
        file = tmp_path / str(seed) / "stored.py"
        file.parent.mkdir()
        file.write_text(source_of(counter, seed), encoding="utf-8")
        module = load_module(file)
        for limit, claim in [(3, module.few), (4, module.few), (4, module.patient)]:
            runs = list(all_plain_runs(module, limit))
            is_safe = not any(claim.check(run) for run in runs)
            assert is_safe == (limit == 3)
            cast = Cast("stored", module.processes(limit), invariants=(claim,))
            compare_simulator(cast, runs)
            compare_verdicts(module, cast, is_safe)
        findings = try_out(cast, seeds=2, steps=10).findings
        assert bool(findings) == (counter == "order of keys"), findings  # the lint rightly warns of that one
