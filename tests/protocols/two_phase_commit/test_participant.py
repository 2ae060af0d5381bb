"""The participant, rule by rule, in the words of Bernstein, Hadzilacos and Goodman (1987), section 7.4."""

from typing import Any

import pytest

from consensus_lab.kernel import Append, CancelTimer, Decide, Force, Recovered, Send, SetTimer, Start
from consensus_lab.protocols.two_phase_commit import cast
from consensus_lab.protocols.two_phase_commit.cooperative import CooperativeParticipant
from consensus_lab.protocols.two_phase_commit.messages import (
    Abort,
    Ack,
    Commit,
    DecisionOverdue,
    DecisionRequest,
    No,
    Prepared,
    RequestOverdue,
    State,
    Verdict,
    VoteRequest,
    Yes,
)
from consensus_lab.protocols.two_phase_commit.participant import DECISION_WITHIN, REQUEST_WITHIN, Participant
from consensus_lab.protocols.two_phase_commit.variants import PresumedAbortParticipant, PresumedCommitParticipant
from consensus_lab.sim import World
from tests.protocols.two_phase_commit.running import VARIANT_NAMES, after, deaf, receive

PREPARED = Prepared("T", undo="old", redo="T")
CANCEL = (CancelTimer(RequestOverdue("T")), CancelTimer(DecisionOverdue("T")))
ASK_LATER = SetTimer(DecisionOverdue("T"), DECISION_WITHIN, DECISION_WITHIN)
EVERY = (Participant, PresumedAbortParticipant, PresumedCommitParticipant)


def fresh(kind: type[Participant] = Participant, willing: bool = True) -> Participant:
    return kind("c", "T", willing)


def ready(kind: type[Participant] = Participant) -> Participant:
    """One that has voted yes."""
    participant = fresh(kind)
    receive(participant, VoteRequest("T"), "c")
    return participant


def restored(kind: type[Participant], *journal: Any) -> Participant:
    participant = fresh(kind)
    for record in journal:
        participant.restore(record)
    return participant


def test_it_sets_a_timer_for_the_vote_request():
    assert receive(fresh(), Start()) == (SetTimer(RequestOverdue("T"), REQUEST_WITHIN, REQUEST_WITHIN),)


def test_undo_and_redo_are_on_disk_before_its_yes():
    effects = receive(fresh(), VoteRequest("T"), "c")
    assert effects == (CancelTimer(RequestOverdue("T")), Force(PREPARED), Send("c", Yes("T")), ASK_LATER)


def test_from_execution_on_the_resource_is_locked_and_holds_the_new_value():
    participant = ready()
    assert (participant.state, participant.lock, participant.value, participant.undo) == (State.READY, "T", "T", "old")


@pytest.mark.parametrize(
    ("kind", "write"), [(Participant, Force), (PresumedAbortParticipant, Append), (PresumedCommitParticipant, Force)]
)
def test_a_no_is_a_unilateral_abort(kind: type[Participant], write: type):
    participant = fresh(kind, willing=False)
    effects = receive(participant, VoteRequest("T"), "c")
    assert effects == (CANCEL[0], write(Abort("T")), Send("c", No("T")), Decide(Abort("T")))
    assert (participant.state, participant.lock, participant.value) == (State.ABORT, None, "old")


@pytest.mark.parametrize("kind", EVERY)
def test_a_repeated_request_does_not_change_its_promise(kind: type[Participant]):
    assert receive(ready(kind), VoteRequest("T"), "c") == (Send("c", Yes("T")),)


@pytest.mark.parametrize("kind", EVERY)
def test_without_a_request_it_aborts_and_refuses_a_late_one(kind: type[Participant]):
    participant = fresh(kind)
    assert Decide(Abort("T")) in receive(participant, RequestOverdue("T"), "me")
    assert receive(participant, VoteRequest("T"), "c") == (Send("c", No("T")),)


@pytest.mark.parametrize(
    ("kind", "verdict", "write", "acks"),
    [
        (Participant, Commit("T"), Force, True),
        (Participant, Abort("T"), Force, True),
        (PresumedAbortParticipant, Commit("T"), Force, True),
        (PresumedAbortParticipant, Abort("T"), Append, False),
        (PresumedCommitParticipant, Commit("T"), Append, False),
        (PresumedCommitParticipant, Abort("T"), Force, True),
    ],
)
def test_it_writes_and_acknowledges_the_verdict_as_its_variant_requires(
    kind: type[Participant], verdict: Verdict, write: type, acks: bool
):
    effects = receive(ready(kind), verdict, "c")
    assert effects == (write(verdict), *CANCEL, Decide(verdict), *[Send("c", Ack("T"))] * acks)


@pytest.mark.parametrize("kind", EVERY)
def test_commit_keeps_the_new_value_abort_restores_the_old_and_both_release_the_lock(kind: type[Participant]):
    for verdict, value, state in ((Commit("T"), "T", State.COMMIT), (Abort("T"), "old", State.ABORT)):
        participant = ready(kind)
        receive(participant, verdict, "c")
        assert (participant.value, participant.lock, participant.undo, participant.state) == (value, None, None, state)


def test_a_repeated_verdict_is_only_acknowledged_again():
    participant = ready()
    receive(participant, Commit("T"), "c")
    assert receive(participant, Commit("T"), "c") == (Send("c", Ack("T")),)


@pytest.mark.parametrize("kind", EVERY)
def test_it_aborts_if_the_verdict_arrives_before_the_request(kind: type[Participant]):
    assert Decide(Abort("T")) in receive(fresh(kind), Abort("T"), "c")


@pytest.mark.parametrize("kind", EVERY)
def test_a_contradicting_verdict_is_ignored(kind: type[Participant]):
    assert deaf(fresh(kind), Commit("T"), "c")
    for verdict, reverse in ((Commit("T"), Abort("T")), (Abort("T"), Commit("T"))):
        participant = ready(kind)
        receive(participant, verdict, "c")
        assert deaf(participant, reverse, "c")


# -- in doubt ---------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("kind", EVERY)
def test_in_doubt_it_keeps_asking_and_never_decides_alone(kind: type[Participant]):
    participant = ready(kind)
    for _ in range(3):
        assert receive(participant, DecisionOverdue("T"), "me") == (Send("c", DecisionRequest("T")), ASK_LATER)
    assert (participant.state, participant.lock) == (State.READY, "T")
    assert deaf(participant, RequestOverdue("T"), "me")


def cooperative(*journal: Any) -> CooperativeParticipant:
    participant = CooperativeParticipant("c", "T", True, peers=frozenset({"p2", "p3"}))
    for record in journal:
        participant.restore(record)
    return participant


def test_cooperative_termination_asks_the_peers_too():
    asked = {Send(peer, DecisionRequest("T")) for peer in ("c", "p2", "p3")}
    assert asked <= set(receive(cooperative(PREPARED), DecisionOverdue("T"), "me"))


def test_a_peer_answers_with_the_verdict_or_aborts_if_it_has_not_voted():
    question = DecisionRequest("T")
    assert receive(cooperative(PREPARED, Commit("T")), question, "p2") == (Send("p2", Commit("T")),)
    assert receive(cooperative(PREPARED, Abort("T")), question, "p2") == (Send("p2", Abort("T")),)
    effects = receive(cooperative(), question, "p2")
    assert effects == (Force(Abort("T")), *CANCEL, Decide(Abort("T")), Send("p2", Abort("T")))


def test_a_peer_that_is_itself_in_doubt_cannot_help():
    assert deaf(cooperative(PREPARED), DecisionRequest("T"), "p2")


# -- recovery ---------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("kind", EVERY)
def test_after_a_crash_with_a_promise_it_is_in_doubt_holds_its_lock_and_asks(kind: type[Participant]):
    participant = restored(kind, PREPARED)
    assert (participant.state, participant.lock, participant.value) == (State.READY, "T", "T")
    assert receive(participant, Recovered(), "me") == (Send("c", DecisionRequest("T")), ASK_LATER)


@pytest.mark.parametrize("kind", EVERY)
def test_after_a_crash_with_a_verdict_it_keeps_it_and_holds_no_lock(kind: type[Participant]):
    for verdict, value in ((Commit("T"), "T"), (Abort("T"), "old")):
        participant = restored(kind, PREPARED, verdict)
        assert (participant.value, participant.lock) == (value, None)
        assert receive(participant, Recovered(), "me") == (Decide(verdict),)


@pytest.mark.parametrize("kind", EVERY)
def test_recovered_without_a_promise_on_disk_it_aborts_alone(kind: type[Participant]):
    participant = fresh(kind)
    assert Decide(Abort("T")) in receive(participant, Recovered(), "me")
    assert receive(participant, VoteRequest("T"), "c") == (Send("c", No("T")),)


@pytest.mark.parametrize("variant", VARIANT_NAMES)
def test_having_given_up_it_does_not_vote_yes_after_a_crash_that_took_the_record_of_it(variant: str):
    end = after(
        World.of(cast(1, variant=variant)),
        f"""submit coordinator Begin
        {"sync coordinator" if variant == "presumed-commit" else ""}
        fire p1 RequestOverdue
        crash p1
        recover p1
        deliver coordinator -> p1 VoteRequest
        sync p1
        deliver p1 -> coordinator No""",
    )
    assert {decision.value for decision in end.decisions} <= {Abort("T1")}
