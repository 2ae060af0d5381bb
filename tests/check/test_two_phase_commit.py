"""Two-phase commit, every schedule: what holds whatever happens, and the one thing that it cannot do."""

from dataclasses import replace
from typing import Any

import pytest

from consensus_lab.check import Falsified, explore
from consensus_lab.check.claims import Always
from consensus_lab.grading.exercise_checks import trace_of
from consensus_lab.kernel import Links, View, invariant
from consensus_lab.protocols import two_phase_commit
from consensus_lab.protocols.two_phase_commit import VARIANTS
from consensus_lab.protocols.two_phase_commit.messages import Commit, State


@invariant("UNBLOCKED", "nobody who is up stays in doubt")
def unblocked(view: View) -> str | None:
    doubtful = (address for address, process in view.processes.items() if process.state is State.READY)
    return next((f"{address} has promised, knows no verdict, and nothing moves any more" for address in doubtful), None)


def committed(view: View) -> bool:
    """everybody commits"""
    return {decision.node for decision in view.decisions if isinstance(decision.value, Commit)} == {
        *view.cast.addresses
    }


@pytest.mark.soak(
    in_ci=[
        "all willing-cooperative",
        "all willing-presumed-commit",
        "p1 unwilling-presumed-nothing",
        "p1 unwilling-presumed-abort",
    ],
    covering="each variant, and each presumption with the outcome that it presumes",
)
@pytest.mark.parametrize("variant", [name for name in VARIANTS if name != "paxos-commit"])
@pytest.mark.parametrize("unwilling", [(), ("p1",)], ids=["all willing", "p1 unwilling"])
def test_it_is_safe_with_any_single_crash(variant: str, unwilling: tuple[str, ...]) -> None:
    played = two_phase_commit.cast(2, variant=variant, unwilling=unwilling)
    explore(played, crashes=1).always(*two_phase_commit.INVARIANTS)


EACH_HAS_HEARD_OTHER_VOTES = """
    submit coordinator Begin
    deliver coordinator -> p1 VoteRequest
    deliver coordinator -> p2 VoteRequest
    sync p1
    sync p2
    deliver p1 -> b1 Yes
    deliver p2 -> b1 Yes
    deliver p1 -> b2 Yes
    drop p1 -> coordinator Yes
"""


@pytest.mark.long
def test_three_coordinators_with_different_votes_decide_alike() -> None:
    """With ballots that count up for ever the space has no end: this is seven steps of it, from where it matters."""
    played = two_phase_commit.cast(2, variant="paxos-commit")
    beginning = trace_of(played, EACH_HAS_HEARD_OTHER_VOTES)
    verdict = explore(played, crashes=1, timeouts=1, steps=7).after(beginning).always()
    assert verdict.progress.distinct == 49_070


@pytest.mark.soak(
    in_ci=["no timeouts", "timeouts", "a crash, a loss", "FIFO, a reset"],
    covering="both kinds of links and each kind of fault",
)
@pytest.mark.parametrize(
    ("links", "bound", "distinct"),
    [
        (Links.BAG, {"timeouts": 0}, 34),
        (Links.BAG, {}, 6_363),
        (Links.BAG, {"crashes": 1}, 43_228),
        (Links.BAG, {"crashes": 1, "losses": 1}, 100_805),
        (Links.BAG, {"crashes": 2}, 113_357),
        (Links.FIFO, {"crashes": 1}, 14_550),
        (Links.FIFO, {"crashes": 1, "resets": 1}, 35_822),
    ],
    ids=["no timeouts", "timeouts", "a crash", "a crash, a loss", "two crashes", "FIFO, a crash", "FIFO, a reset"],
)
def test_the_space_searched_with_two_participants_is_pinned(links: Links, bound: dict[str, Any], distinct: int) -> None:
    played = replace(two_phase_commit.cast(2), links=links)
    assert explore(played, **bound).always().progress.distinct == distinct


def test_on_a_set_network_all_claims_hold_but_the_one_about_runs_without_faults() -> None:
    played = two_phase_commit.cast(2)
    verdict = explore(played, network="set", crashes=1).judge(Always(played.invariants))
    assert verdict.finding == "not judged: AC4; the other claims hold within this bound"
    assert verdict.progress.distinct == 11_873


def test_it_does_commit() -> None:
    verdict = explore(two_phase_commit.cast(2), timeouts=0).sometimes(committed)
    assert verdict.story is not None
    assert not any(step.choice.fault for step in verdict.story.trace)


@pytest.mark.long
def test_without_crashes_no_node_is_blocked() -> None:
    explore(two_phase_commit.cast(2), losses=1).quiescent(unblocked)


def test_a_crash_of_the_coordinator_blocks_ready_participants() -> None:
    """The famous weakness (Skeen, 1981): the story crashes the coordinator between the promise and the verdict."""
    with pytest.raises(Falsified) as refused:
        explore(two_phase_commit.cast(1), crashes=1).quiescent(unblocked)
    verdict = refused.value.verdict
    assert verdict.finding.startswith("p1 has promised, knows no verdict, and nothing moves any more")
    assert verdict.story is not None
    assert [step.choice.verb for step in verdict.story.trace if step.choice.fault] == ["crash"]
    world = verdict.story.trace[-1].world
    assert set(world.processes) == {"p1"}


def test_asking_peers_unblocks_only_while_one_of_them_knows_or_has_not_promised() -> None:
    with pytest.raises(Falsified) as refused:
        explore(two_phase_commit.cast(2, variant="cooperative"), crashes=1).quiescent(unblocked)
    story = refused.value.verdict.story
    assert story is not None
    states = {address: process.state for address, process in story.trace[-1].world.processes.items()}  # type: ignore[attr-defined]
    assert states == {"p1": State.READY, "p2": State.READY}
