"""The claim checker gives the verdicts of `World.violations`, and asks a claim again only when it must."""

from contextlib import suppress

import pytest
from hypothesis import given, settings

from consensus_lab.check.wrong_variants import Mutant, bank
from consensus_lab.grading.exercise_checks import perform
from consensus_lab.kernel import Invariant, View
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.kernel.invariant import summary
from consensus_lab.plugins.catalogue import protocol, words_of
from consensus_lab.scenarios.script import ScriptError
from consensus_lab.scenarios.script_runner import Stage
from consensus_lab.sim import World
from consensus_lab.sim.invariant_checker import InvariantChecker
from consensus_lab.sim.pickers import Seeded
from tests.check.wrong_variants.banks import protocols_with_bank
from tests.sim.worlds import after, gossip, numbers, trail

WRONG_ANSWERS = [
    pytest.param(name, mutant, id=f"{name}-{mutant.name}") for name in protocols_with_bank() for mutant in bank(name)
]


@pytest.mark.soak(
    in_ci=[
        "ping-BooksTwice",
        "copies-ReadsTheOldValue",
        "two-phase-commit-AbortsAfterACrash",
        "two-phase-commit-CountsAndForgetsToCommit",
        "three-phase-commit-CommitsInTwoPhases",
        "paxos-VotesWithoutPromising",
        "multi-paxos-AnswersFromItsStore",
        "election-CountsAnyRound",
        "zab-CommitsOnOneDisk",
    ],
    covering="each protocol, and claims about memory, disks, faults, decisions and their order",
)
@pytest.mark.parametrize(("name", "mutant"), WRONG_ANSWERS)
def test_verdicts_are_those_of_the_world(name: str, mutant: Mutant):
    """Each wrong answer plays its own story, which either violates an invariant or fails an `expect` line."""
    cast = protocol(name).cast(**mutant.cast, **{mutant.role: mutant.kind})
    stage, checker = Stage(cast, Seeded(1), words_of(name)), InvariantChecker(cast)
    with suppress(ScriptError):
        perform(stage, mutant.script)
    refuted = set()
    for step in stage.steps:
        found = checker.violations(step.world)
        assert found == step.world.violations()
        refuted |= {violation.invariant.name for violation in found}
    assert refuted or mutant.refutes == "expect"


@summary
def heard_by(view: View, address: str) -> int:
    process = view.processes.get(address)
    return len(process.heard) if process else 0


def nobody_hears_twice(view: View) -> str | None:
    heard = {me: heard_by(view, me) for me in view.cast.addresses}
    return next((f"{me} has heard {count}" for me, count in heard.items() if count > 1), None)


def all_keep_alike(view: View) -> str | None:
    kept = [len(process.kept) for process in view.processes.values()]
    return None if len(set(kept)) == 1 and len(view.decisions) < 2 else f"{kept} in {len(view.processes)}"


def disks_are_empty(view: View) -> str | None:
    full = [me for me in view.cast.addresses if view.journal(me)]
    return f"{full[0]} holds {view.journal(full[0])[0]}" if full else None


def fails_on_faults(view: View) -> str | None:
    return None if view.undisturbed or view.at_rest else str(1 // (view.faults - view.faults))


CLAIMS = (nobody_hears_twice, all_keep_alike, disks_are_empty, fails_on_faults)


@given(numbers)
@settings(max_examples=60)
def test_claims_have_the_same_results_for_worlds_in_any_order(picks: list[int]):
    cast = gossip().claiming(*(Invariant(check.__name__, "a claim", check) for check in CLAIMS))
    checker, worlds = InvariantChecker(cast), list(trail(cast, picks))
    for world in [*worlds, *reversed(worlds)]:
        assert checker.violations(world) == world.violations()


def test_a_claim_is_checked_again_only_when_its_inputs_have_changed():
    asked: list[int] = []

    def looks_at_b(view: View) -> str | None:
        asked.append(1)
        return None if view.processes["b"].heard == () else "b has heard something"

    cast = gossip().claiming(Invariant("B", "b hears nothing", looks_at_b))
    checker = InvariantChecker(cast)
    first = World.of(cast)
    later = after(first, "submit a Go(1)\nsync a\ndeliver a -> c Ping")
    assert [checker.violations(world) for world in (first, later)] == [(), ()]
    assert len(asked) == 1
    assert checker.violations(after(later, "deliver a -> b Ping"))


@pytest.mark.parametrize("judge", [World.violations, lambda world: InvariantChecker(world.cast).violations(world)])
def test_the_time_limit_of_a_run_ends_it_also_if_it_strikes_inside_a_claim(judge):
    strikes = [TimeLimit("it ran for 30 seconds")]

    def holds(view):
        if strikes:
            raise strikes.pop()

    cast = protocol("ping").cast().claiming(Invariant("HOLDS", "all is well", holds))
    with pytest.raises(TimeLimit):
        judge(World.of(cast))
    strikes += [TimeLimit("it ran for 30 seconds")] * 2  # the check itself is endless
    assert "the check itself failed with TimeLimit" in judge(World.of(cast))[0].witness
