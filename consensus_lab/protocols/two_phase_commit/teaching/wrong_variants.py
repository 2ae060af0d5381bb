"""Wrong variants of two-phase commit.

Each class overrides one rule, and its docstring says what is wrong. `@wrong` names a
story (a scripted run) in wrong_variants.txt in which the class fails, and `refutes` is
the invariant that fails there. The model checker finds the bug too: within the limits
of `search`, its shortest counterexample has `steps` steps.

Some variants violate an invariant that the cast does not have, so this module defines
three more: a participant in doubt holds its lock, an abort restores the old value, and
no participant waits forever after the faults are repaired.
"""

from dataclasses import replace

from consensus_lab.check.wrong_variants import (
    CALM,
    TIMEOUT,
    TWO_TIMEOUTS,
    RefutingSearch,
    wrong,
)
from consensus_lab.kernel import Context, Recovered, View, invariant
from consensus_lab.protocols.paxos.messages import Promise
from consensus_lab.protocols.reading import running
from consensus_lab.protocols.two_phase_commit.cooperative import CooperativeParticipant
from consensus_lab.protocols.two_phase_commit.coordinator import Coordinator
from consensus_lab.protocols.two_phase_commit.messages import (
    Abort,
    Begin,
    Commit,
    DecisionOverdue,
    DecisionRequest,
    Prepared,
    State,
    VoteRequest,
    VotesOverdue,
    Yes,
)
from consensus_lab.protocols.two_phase_commit.participant import (
    DECISION_WITHIN,
    Participant,
)
from consensus_lab.protocols.two_phase_commit.variants import (
    PaxosCommitCoordinator,
    PresumedCommitCoordinator,
)

# -- invariants that the cast does not have, and that some wrong variants violate ------


DECIDED = (State.COMMIT, State.ABORT)


def participants_in(view: View) -> dict[str, Participant]:
    """Return the participants that are up, by address."""
    return running(view, Participant)


@invariant("LOCKED", "a participant in doubt keeps its resource locked")
def locked(view: View) -> str | None:
    for address, participant in participants_in(view).items():
        if participant.state is State.READY and participant.lock is None:
            return f"{address} has voted yes, but its resource is not locked"
    return None


@invariant("UNDONE", "an abort restores the value from before the transaction")
def undone(view: View) -> str | None:
    """Three-phase commit uses this too, so it compares states by their names."""
    # A coordinator has no resource, so its value counts as unchanged.
    value_after_abort = {
        address: getattr(process, "value", "old")
        for address, process in view.processes.items()
        if process.state.name == "ABORT"
    }
    for address, value in value_after_abort.items():
        # In three-phase commit, another transaction may have withdrawn the money before
        # this one locked it. The value is then "spent", and the abort must keep that.
        if value not in ("old", "spent"):
            return f"{address} has aborted, but has not restored the old value"
    return None


@invariant(
    "AC5",
    "when all nodes are up, every participant decides, and the coordinator finds out",
)
def everyone_decides(view: View) -> str | None:
    some_are_down = len(view.processes) < len(view.cast.addresses)
    if some_are_down:
        return None
    waiting = [
        address
        for address, participant in participants_in(view).items()
        if participant.state not in DECIDED
    ]
    # A coordinator stays in COMMIT or ABORT until it has all acknowledgments.
    if view.processes["coordinator"].state in (State.WAIT, *DECIDED):
        waiting.append("coordinator")
    if not waiting:
        return None
    state = view.processes[waiting[0]].state
    return f"{waiting[0]} stays {state.name}"


# The searches that several wrong variants share. SAFETY looks for a violated invariant,
# and PROGRESS for a node that waits forever. P1_ABORTS continues the story "a peer is
# asked", and requires that p1 has aborted once no message is left.
SAFETY = RefutingSearch({"crashes": 1, "duplicates": 1})
PROGRESS = RefutingSearch({"crashes": 1, "losses": 1}, quiescent=everyone_decides)
P1_ABORTS = replace(CALM, after="a peer is asked", at_rest="p1 decided Abort(T1)")

# -- the coordinator counts votes ------------------------------------------------------


@wrong(story="one does not answer", search=SAFETY, steps=5, refutes="AC3")
class CommitsAtTheFirstYes(Coordinator):
    """the coordinator commits at the first yes"""

    def count_vote(self, yes: Yes, ctx: Context) -> None:
        self.conclude(Commit(yes.tx), ctx)


@wrong(story="one does not answer", search=SAFETY, steps=8, refutes="AC3")
class CommitsWithAMajority(Coordinator):
    """the coordinator commits as soon as a majority has voted yes"""

    def count_vote(self, yes: Yes, ctx: Context) -> None:
        self.votes |= {ctx.sender}
        if 2 * len(self.votes) > len(self.participants):
            self.conclude(Commit(yes.tx), ctx)


@wrong(story="a vote arrives twice", search=SAFETY, steps=7, refutes="AC3")
class CountsMessagesInsteadOfVoters(Coordinator):
    """a yes that arrives twice counts twice"""

    tally: int = 0

    def count_vote(self, yes: Yes, ctx: Context) -> None:
        self.tally += 1
        if self.tally == len(self.participants):
            self.conclude(Commit(yes.tx), ctx)


@wrong(story="all say yes", search=SAFETY, steps=7, refutes="AC4")
class CountsAndForgetsToCommit(Coordinator):
    """the coordinator does nothing after the last yes"""

    def count_vote(self, yes: Yes, ctx: Context) -> None:
        self.votes |= {ctx.sender}


@wrong(story="crash before the commit point", search=PROGRESS, steps=18)
class TellsBeforeTheCommitPoint(Coordinator):
    """participants hear of a commit that is not on the coordinator's disk yet"""

    def count_vote(self, yes: Yes, ctx: Context) -> None:
        self.votes |= {ctx.sender}
        if self.votes == self.participants:
            ctx.broadcast(self.participants, Commit(yes.tx))
            self.conclude(Commit(yes.tx), ctx)


# -- the coordinator recovers ----------------------------------------------------------
# In `@wrong`, `story` names a scripted run that exposes the bug. The model checker
# finds it too, within the limits `search`, by a run of `steps` steps.


@wrong(story="crash after the commit point", search=PROGRESS, steps=10)
class SaysNothingAfterACrash(Coordinator):
    """after a crash the coordinator does not send its decision again"""

    def resume(self, recovered: Recovered, ctx: Context) -> None:
        pass


@wrong(story="crash after the commit point", search=SAFETY, steps=11, refutes="AC2")
class AbortsAfterACrash(Coordinator):
    """after a crash the coordinator aborts a transaction that it had committed"""

    def resume(self, recovered: Recovered, ctx: Context) -> None:
        self.conclude(Abort("T1"), ctx)


@wrong(story="crash after the commit point", search=SAFETY, steps=12, refutes="AC2")
class VotesAnew(Coordinator):
    """after a crash the coordinator asks for votes again, although it has decided"""

    def resume(self, recovered: Recovered, ctx: Context) -> None:
        ctx.broadcast(self.participants, VoteRequest("T1"))
        ctx.set_timer(VotesOverdue("T1"), 2.0)
        self.state = State.WAIT


@wrong(story="the repeated commit is lost", search=PROGRESS, steps=12)
class TellsOnceAfterACrash(Coordinator):
    """after a crash the coordinator sends its decision only once, and the message may
    be lost
    """

    def resume(self, recovered: Recovered, ctx: Context) -> None:
        ctx.decide(self.verdict)
        ctx.broadcast(self.participants, self.verdict)


@wrong(story="crash after an abort", search=PROGRESS, steps=9)
class TellsOnlyCommits(Coordinator):
    """after a crash the coordinator sends a commit again, but not an abort"""

    def resume(self, recovered: Recovered, ctx: Context) -> None:
        if self.state is State.COMMIT:
            super().resume(recovered, ctx)


# -- presumed commit -------------------------------------------------------------------


@wrong(
    story="one aborts and the coordinator forgets",
    search=SAFETY,
    steps=8,
    refutes="AC1",
)
class CollectsAndWritesNothing(PresumedCommitCoordinator):
    """the list of participants is not on disk, so after a crash they are presumed to
    have committed
    """

    def request_votes(self, begin: Begin, ctx: Context) -> None:
        # This skips the method of presumed commit, which would write that list first.
        Coordinator.request_votes(self, begin, ctx)


# -- Paxos Commit ----------------------------------------------------------------------
# In `@wrong`, `story` names a scripted run in which the invariant `refutes` fails. The
# model checker begins where the story `after` ends, and needs `steps` more steps. Its
# `search` allows one timeout (TIMEOUT) or none (CALM).


@wrong(
    story="the others heard both",
    search=TIMEOUT,
    steps=1,
    after="b1 knows",
    refutes="AC1",
)
class AbortsWithoutTheOthers(PaxosCommitCoordinator):
    """the coordinator aborts although the other acceptors may have all the votes"""

    def give_up(self, overdue: VotesOverdue, ctx: Context) -> None:
        self.conclude(Abort(overdue.tx), ctx)


@wrong(
    story="the others heard both",
    search=CALM,
    steps=7,
    after="b1 is asked",
    refutes="AC1",
)
class ProposesWhatItHeardItself(PaxosCommitCoordinator):
    """the coordinator asks the acceptors for their votes, and ignores the answers"""

    def count_promise(self, promise: Promise, ctx: Context) -> None:
        super().count_promise(Promise(promise.ballot, accepted=None), ctx)


# -- the participant prepares ----------------------------------------------------------
# In `@wrong`, `story` names a scripted run that exposes the bug. The model checker
# finds it too, within the limits `search`, by a run of `steps` steps.


@wrong(story="crash before the promise", search=SAFETY, steps=6, refutes="AC1")
class SaysYesBeforeItWrites(Participant):
    """the yes is sent before the promise is on disk"""

    def prepare(self, tx: str, ctx: Context) -> None:
        prepared = Prepared(tx, undo=self.value, redo=tx)
        ctx.reply(Yes(tx))
        ctx.force(prepared)
        ctx.set_timer(DecisionOverdue(tx), DECISION_WITHIN)
        self.restore(prepared)


@wrong(story="crash before the promise", search=SAFETY, steps=6, refutes="AC1")
class WritesLazily(Participant):
    """the promise is written without a force, so the yes does not wait for it"""

    def prepare(self, tx: str, ctx: Context) -> None:
        prepared = Prepared(tx, undo=self.value, redo=tx)
        ctx.append(prepared)
        ctx.reply(Yes(tx))
        ctx.set_timer(DecisionOverdue(tx), DECISION_WITHIN)
        self.restore(prepared)


@wrong(story="p1 has voted yes", search=TWO_TIMEOUTS, steps=2, invariant=locked)
class ForgetsTheLock(Participant):
    """the participant unlocks its resource while it is in doubt"""

    def prepare(self, tx: str, ctx: Context) -> None:
        super().prepare(tx, ctx)
        self.lock = None


@wrong(story="one says no", search=TWO_TIMEOUTS, steps=5, invariant=undone)
class WritesNoUndo(Participant):
    """the old value is not written, so an abort cannot restore it"""

    def prepare(self, tx: str, ctx: Context) -> None:
        prepared = Prepared(tx, undo=tx, redo=tx)
        ctx.force(prepared)
        ctx.reply(Yes(tx))
        ctx.set_timer(DecisionOverdue(tx), DECISION_WITHIN)
        self.restore(prepared)


@wrong(story="the coordinator forgets", search=PROGRESS, steps=5)
class WaitsForEver(Participant):
    """the participant sets no timer, so a lost decision blocks it forever"""

    def prepare(self, tx: str, ctx: Context) -> None:
        prepared = Prepared(tx, undo=self.value, redo=tx)
        ctx.force(prepared)
        ctx.reply(Yes(tx))
        self.restore(prepared)


@wrong(story="asked after it gave up", search=SAFETY, steps=9, refutes="AC1")
class TakesItsAbortBack(Participant):
    """a participant that has aborted still votes yes"""

    def refuse_late(self, request: VoteRequest, ctx: Context) -> None:
        self.prepare(request.tx, ctx)


# -- the participant is in doubt -------------------------------------------------------
# In `@wrong`, `story` names a scripted run in which the invariant `refutes` fails. The
# model checker needs `steps` steps to violate SAFETY, or to get stuck (PROGRESS).


@wrong(story="the commit is lost", search=SAFETY, steps=9, refutes="AC1")
class AbortsAlone(Participant):
    """a participant that has voted yes aborts by itself"""

    def inquire(self, reason: DecisionOverdue | Recovered, ctx: Context) -> None:
        self.conclude(Abort(self.tx), ctx)


@wrong(story="the abort is lost", search=SAFETY, steps=4, refutes="AC1")
class CommitsAlone(Participant):
    """a participant that has voted yes commits by itself"""

    def inquire(self, reason: DecisionOverdue | Recovered, ctx: Context) -> None:
        self.conclude(Commit(self.tx), ctx)


@wrong(story="the first question is lost", search=PROGRESS, steps=7)
class AsksOnce(Participant):
    """a participant asks for the decision only once, and the question may be lost"""

    def inquire(self, reason: DecisionOverdue | Recovered, ctx: Context) -> None:
        self.ask(DecisionRequest(self.tx), ctx)


@wrong(story="the coordinator forgets", search=PROGRESS, steps=5)
class WaitsAndNeverAsks(Participant):
    """the participant waits for a decision and never asks for it"""

    def inquire(self, reason: DecisionOverdue | Recovered, ctx: Context) -> None:
        ctx.set_timer(DecisionOverdue(self.tx), DECISION_WITHIN)


# -- the participant helps a peer ------------------------------------------------------
# In `@wrong`, `story` names a scripted run that exposes the bug. The model checker
# finds it too, within the limits `search`, by a run of `steps` steps.


@wrong(story="a peer asks", search=SAFETY, steps=12, refutes="AC1")
class TellsAPeerAndForgetsItself(CooperativeParticipant):
    """a participant tells a peer to abort, and can still vote yes itself"""

    def abort_for_peer(self, request: DecisionRequest, ctx: Context) -> None:
        ctx.reply(Abort(request.tx))


@wrong(story="a peer asks alone", search=SAFETY, steps=7, refutes="AC3")
class PromisesACommit(CooperativeParticipant):
    """a participant that has not voted tells a peer to commit"""

    def abort_for_peer(self, request: DecisionRequest, ctx: Context) -> None:
        ctx.reply(Commit(request.tx))


@wrong(story="a peer asks alone", search=P1_ABORTS, steps=1)
class LetsAPeerWait(CooperativeParticipant):
    """a participant that could help a peer does not answer it"""

    def abort_for_peer(self, request: DecisionRequest, ctx: Context) -> None:
        pass


@wrong(story="a peer asks alone", search=P1_ABORTS, steps=2)
class AbortsAndTellsNobody(CooperativeParticipant):
    """a participant aborts for a peer that asks, and does not answer it"""

    def abort_for_peer(self, request: DecisionRequest, ctx: Context) -> None:
        self.conclude(Abort(request.tx), ctx)
