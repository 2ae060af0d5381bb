"""Three-phase commit ends alike on both buses, in every variant, with any votes, and without its coordinator."""

import pytest

from consensus_lab.protocols.three_phase_commit import VARIANTS, cast
from consensus_lab.protocols.three_phase_commit.messages import Abort, Begin, Commit, State
from tests.protocols.conformance.conftest import StageOf

PARTICIPANTS = ("p1", "p2", "p3")


@pytest.mark.parametrize("variant", VARIANTS)
@pytest.mark.parametrize("unwilling", [(), ("p1",), PARTICIPANTS], ids=["all yes", "one no", "all no"])
def test_all_nodes_decide_alike_and_release_their_resources(
    stage_of: StageOf, variant: str, unwilling: tuple[str, ...]
):
    stage = stage_of(cast(3, variant=variant, unwilling=unwilling))
    stage.submit("coordinator", Begin("T1"))
    stage.until(lambda: len(stage.decisions) == 4)
    verdict = Abort("T1") if unwilling else Commit("T1")
    assert sorted(stage.decisions, key=str) == sorted(((node, verdict) for node in stage.cast.addresses), key=str)
    for participant in map(stage.process, PARTICIPANTS):
        assert participant.lock is None
        assert participant.state is (State.ABORT if unwilling else State.COMMIT)


@pytest.mark.long
@pytest.mark.parametrize("variant", ["skeen", "termination"])
def test_a_crash_of_the_coordinator_before_the_last_vote_blocks_no_participant(stage_of: StageOf, variant: str):
    """The fsync of p3 does not end, so its yes never leaves. It aborts as well, as soon as its disk lets it say so."""
    stage = stage_of(cast(3, variant=variant))
    stage.hold_disk("p3")
    stage.submit("coordinator", Begin("T1"))
    stage.until(lambda: stage.process("p1").state is stage.process("p2").state is State.READY)
    stage.crash("coordinator")
    stage.until(lambda: {node for node, _ in stage.decisions} == {"p1", "p2"})
    stage.release_disk("p3")
    stage.until(lambda: {node for node, _ in stage.decisions} == set(PARTICIPANTS))
    assert {value for _, value in stage.decisions} == {Abort("T1")}


def test_a_restarted_participant_asks_and_learns_the_decision(stage_of: StageOf):
    stage = stage_of(cast(2))
    stage.submit("coordinator", Begin("T1"))
    stage.until(lambda: stage.process("p1").state is State.PRECOMMIT)
    stage.crash("p1")
    stage.until(lambda: ("p2", Commit("T1")) in stage.decisions)
    stage.restart("p1")
    stage.until(lambda: ("p1", Commit("T1")) in stage.decisions)
    assert stage.process("p1").value == "T1"
    assert stage.process("p1").lock is None
