"""Wrong variants of three-phase commit.

Each class overrides one rule, and its docstring says what is wrong. `@wrong` names a
story (a scripted run) in wrong_variants.txt in which the class fails, and `refutes` is
the invariant that fails there. The model checker finds the bug too: within the limits
of `search`, its shortest counterexample has `steps` steps.

The searches assume the world that the protocol was made for: a timer fires only when
nothing is in flight, so that silence means a crash (Skeen, 1981). In any other world
the correct protocol fails, too. Only the variant with quorums needs no such assumption.
"""

from dataclasses import replace

from consensus_lab.check.wrong_variants import TIMEOUT, RefutingSearch, wrong
from consensus_lab.kernel import Context, Recovered, View, invariant
from consensus_lab.protocols.reading import ever_recorded
from consensus_lab.protocols.three_phase_commit.coordinator import (
    PREACKS_WITHIN,
    Coordinator,
)
from consensus_lab.protocols.three_phase_commit.messages import (
    Abort,
    CanCommit,
    Commit,
    CommitOverdue,
    DecisionRequest,
    PreAbort,
    PreAbortAck,
    PreAck,
    PreAcksOverdue,
    PreCommit,
    PreCommitOverdue,
    State,
    VotesOverdue,
)
from consensus_lab.protocols.three_phase_commit.participant import (
    COMMIT_WITHIN,
    PRECOMMIT_WITHIN,
    Participant,
)
from consensus_lab.protocols.three_phase_commit.quorum import (
    QuorumCoordinator,
    QuorumParticipant,
)
from consensus_lab.protocols.three_phase_commit.termination import (
    TerminatingParticipant,
)

# -- an invariant that the cast does not have, and that some wrong variants violate ----


@invariant(
    "Acknowledged",
    "a participant that the coordinator knows to be prepared has that on disk",
)
def acknowledged_is_written(view: View) -> str | None:
    coordinator = view.processes.get("coordinator")
    if not isinstance(coordinator, Coordinator):
        return None  # it is down
    for address in sorted(coordinator.prepared):
        if not ever_recorded(view, address, PreCommit):
            return f"{address} has acknowledged PreCommit, but does not have it on disk"
    return None


# The searches that several wrong variants share. A "late" timer fires only when nothing
# is in flight.
NO_FAULT = RefutingSearch({"timers": "late"})
A_CRASH = RefutingSearch({"timers": "late", "crashes": 1})
TWO_CRASHES = RefutingSearch({"timers": "late", "crashes": 2})
ONE_STAYS_DOWN = RefutingSearch({"timers": "late", "crashes": 1, "recover": False})
TWO_STAY_DOWN = RefutingSearch({"timers": "late", "crashes": 2, "recover": False})

# Without a backup, even the correct rules fail after 14 steps, if the coordinator
# crashes while it sends PreCommit. A search for a longer run would find that flaw
# first. So it adds the termination protocol, or begins when PreCommit has arrived.
WITH_A_BACKUP = {"variant": "termination"}
AFTER_PRECOMMIT = replace(
    A_CRASH, after="prepared and alone up to: run until p2.state = PRECOMMIT"
)

# -- the coordinator prepares ----------------------------------------------------------
# Each class overrides one rule. It fails in the scripted run `story`, where it violates
# the invariant `refutes`, or else one of the story's expectations. Within the limits of
# `search`, the model checker's shortest counterexample has `steps` steps.


@wrong(story="only one has PreCommit", search=A_CRASH, steps=8, refutes="NONBLOCKING")
class CommitsInTwoPhases(Coordinator):
    """the coordinator commits while some participants are uncertain, as in two-phase
    commit
    """

    def prepare(self, tx: str, ctx: Context) -> None:
        ctx.force(PreCommit(tx))
        ctx.broadcast(self.participants, PreCommit(tx))
        self.conclude(Commit(tx), ctx)


# Without `refutes`, the bug makes an `expect` line of the story fail.
@wrong(
    story="power fails before PreCommit is written",
    search=TWO_CRASHES,
    cast=WITH_A_BACKUP,
    steps=18,
)
class TellsBeforeItWrites(Coordinator):
    """the coordinator sends PreCommit before it is on disk"""

    def prepare(self, tx: str, ctx: Context) -> None:
        ctx.broadcast(self.participants, PreCommit(tx))
        super().prepare(tx, ctx)


# This violates AC1, which says that all decisions are the same.
@wrong(
    story="the coordinator forgets",
    search=TWO_CRASHES,
    cast=WITH_A_BACKUP,
    steps=18,
    refutes="AC1",
)
class RemembersNothing(Coordinator):
    """the coordinator keeps PreCommit in memory only"""

    def prepare(self, tx: str, ctx: Context) -> None:
        ctx.cancel_timer(VotesOverdue(tx))
        ctx.broadcast(self.participants, PreCommit(tx))
        ctx.set_timer(PreAcksOverdue(tx), PREACKS_WITHIN)
        self.restore(PreCommit(tx))  # enters the state PRECOMMIT, without a record


# With `eventually`, the search checks liveness: all nodes must decide in the end.
@wrong(story="a PreAck is lost", search=ONE_STAYS_DOWN, steps=14, eventually=True)
class WaitsForEverForAcknowledgements(Coordinator):
    """the coordinator waits for every acknowledgment, and one that is lost blocks it
    forever
    """

    def prepare(self, tx: str, ctx: Context) -> None:
        super().prepare(tx, ctx)
        ctx.cancel_timer(PreAcksOverdue(tx))


# -- the coordinator counts acknowledgments -------------------------------------------


@wrong(story="only one has PreCommit", search=A_CRASH, steps=12, refutes="NONBLOCKING")
class CommitsAtTheFirstPreAck(Coordinator):
    """the coordinator commits at the first acknowledgment"""

    def count_preack(self, preack: PreAck, ctx: Context) -> None:
        self.conclude(Commit(preack.tx), ctx)


# -- the coordinator misses an acknowledgment -----------------------------------------
# The rule `proceed` runs when the wait for a PreAck times out. The correct one commits.
# A mistake here may violate AC1, which says that all decisions are the same.


@wrong(
    story="a PreAck is missing, and the coordinator is lost",
    search=A_CRASH,
    cast=WITH_A_BACKUP,
    steps=17,
    refutes="AC1",
)
class AbortsAsTheCourseDoes(Coordinator):
    """the coordinator aborts although a prepared participant may commit without it"""

    def proceed(self, overdue: PreAcksOverdue, ctx: Context) -> None:
        self.conclude(Abort(overdue.tx), ctx)


@wrong(story="a PreAck is lost", search=A_CRASH, cast=WITH_A_BACKUP, steps=19)
class AsksForVotesAgain(Coordinator):
    """the coordinator asks for votes again after it has sent PreCommit"""

    def proceed(self, overdue: PreAcksOverdue, ctx: Context) -> None:
        ctx.broadcast(self.participants, CanCommit(overdue.tx))
        ctx.set_timer(VotesOverdue(overdue.tx), PREACKS_WITHIN)
        self.state = State.WAIT


@wrong(story="a participant is lost", search=ONE_STAYS_DOWN, steps=14, eventually=True)
class PreparesAgainForEver(Coordinator):
    """the coordinator sends PreCommit again and again to a participant that may never
    be back
    """

    def proceed(self, overdue: PreAcksOverdue, ctx: Context) -> None:
        ctx.broadcast(self.participants - self.prepared, PreCommit(overdue.tx))
        ctx.set_timer(overdue, PREACKS_WITHIN)


# -- a participant decides alone -------------------------------------------------------
# When the coordinator is silent, a correct participant aborts if it is uncertain, and
# commits if it is prepared. The invariant AC1 says that all decisions are the same, and
# AC3 that a commit needs the yes of all. `steps` is the length of the model checker's
# shortest counterexample.


@wrong(story="uncertain and alone", search=A_CRASH, steps=7, refutes="AC3")
class CommitsUncertain(Participant):
    """an uncertain participant commits, although another may have voted no"""

    def abort_alone(self, overdue: PreCommitOverdue, ctx: Context) -> None:
        self.conclude(Commit(overdue.tx), ctx)


@wrong(story="uncertain and alone", search=ONE_STAYS_DOWN, steps=8, eventually=True)
class WaitsUncertain(Participant):
    """an uncertain participant waits for the coordinator, as in two-phase commit"""

    def abort_alone(self, overdue: PreCommitOverdue, ctx: Context) -> None:
        ctx.send(self.coordinator, DecisionRequest(overdue.tx))
        ctx.set_timer(overdue, PRECOMMIT_WITHIN)


@wrong(
    story="p1 gives up and crashes",
    search=NO_FAULT,
    steps=12,
    after="up to: recover p1",  # the search begins at this line of the story
    refutes="AC1",
)
class AbortsAndWritesNothing(Participant):
    """the participant's abort is not on disk, so a crash undoes it"""

    def abort_alone(self, overdue: PreCommitOverdue, ctx: Context) -> None:
        ctx.decide(Abort(overdue.tx))
        self.restore(Abort(overdue.tx))  # enters the state ABORT, without a record


@wrong(story="prepared and alone", search=AFTER_PRECOMMIT, steps=7)
class AbortsPrepared(Participant):
    """a prepared participant aborts, and others in the same state commit"""

    def commit_alone(self, overdue: CommitOverdue, ctx: Context) -> None:
        self.conclude(Abort(overdue.tx), ctx)


# -- a participant prepares ------------------------------------------------------------
# `advance` forces the record PreCommit and enters the state PRECOMMIT. For these bugs,
# the search checks the given `invariant` in place of the protocol's own.


@wrong(
    story="p1 executes and crashes",
    search=NO_FAULT,
    steps=10,
    invariant=acknowledged_is_written,
)
class AcknowledgesBeforeItWrites(Participant):
    """the acknowledgment is sent before the prepared state is on disk"""

    def prepare(self, precommit: PreCommit, ctx: Context) -> None:
        ctx.cancel_timer(PreCommitOverdue(precommit.tx))
        ctx.reply(PreAck(precommit.tx))
        self.advance(precommit.tx, ctx)
        ctx.set_timer(CommitOverdue(precommit.tx), COMMIT_WITHIN)


@wrong(
    story="p1 executes and crashes",
    search=NO_FAULT,
    steps=10,
    invariant=acknowledged_is_written,
)
class ExecutesLazily(Participant):
    """the prepared state is written without a force, so the acknowledgment does not
    wait for it
    """

    def advance(self, tx: str, ctx: Context) -> None:
        ctx.append(PreCommit(tx))  # should be `force`
        self.restore(PreCommit(tx))


# -- a participant recovers ------------------------------------------------------------
# The rule `doubt` runs after a restart without a decision. The correct one asks the
# others. Deciding alone violates AC1, which says that all decisions are the same.
# `steps` is the length of the model checker's shortest counterexample.


@wrong(story="away while others committed", search=A_CRASH, steps=12, refutes="AC1")
class DecidesAsIfItHadNeverBeenAway(Participant):
    """after a crash a participant decides by itself, although the others went on
    without it
    """

    def doubt(self, recovered: Recovered, ctx: Context) -> None:
        verdict = Commit(self.tx) if self.state is State.PRECOMMIT else Abort(self.tx)
        self.conclude(verdict, ctx)


@wrong(story="away while others aborted", search=A_CRASH, steps=12, refutes="AC1")
class CommitsWhatItHadPrepared(Participant):
    """after a crash a prepared participant commits, although the others may have
    aborted
    """

    def doubt(self, recovered: Recovered, ctx: Context) -> None:
        if self.state is State.PRECOMMIT:
            self.conclude(Commit(self.tx), ctx)
        else:
            super().doubt(recovered, ctx)


@wrong(
    story="away while others committed", search=AFTER_PRECOMMIT, steps=7, refutes="AC1"
)
class AbortsWhatItHadPromised(Participant):
    """after a crash an uncertain participant aborts, although the others may have
    committed
    """

    def doubt(self, recovered: Recovered, ctx: Context) -> None:
        if self.state is State.READY:
            self.conclude(Abort(self.tx), ctx)
        else:
            super().doubt(recovered, ctx)


@wrong(
    story="the first question is lost",
    search=NO_FAULT,
    steps=6,
    # The search begins at this line of the story. With the correct rule it can reach
    # the following state, and with this one it cannot.
    after="up to: drop p1 -> p2 DecisionRequest",
    reaches="p1 decided Commit(T1)",
)
class AsksOnce(Participant):
    """a participant asks for the decision only once, and the question may be lost"""

    def doubt(self, recovered: Recovered, ctx: Context) -> None:
        self.state = State.RECOVERING
        ctx.broadcast(self.peers | {self.coordinator}, DecisionRequest(self.tx))


# -- the backup ends the transaction ---------------------------------------------------
# A backup is the participant that takes over from a crashed coordinator. `terminate`
# runs when it has collected the states of the others in `reports`.


@wrong(
    story="the backup is lost between its rounds",
    search=NO_FAULT,
    steps=5,
    # The search begins in the story "only p2 heard", at the line "fire p1 ...".
    after="only p2 heard up to: fire p1 PreCommitOverdue",
    refutes="NONBLOCKING",
)
class CommitsAfterOneRound(TerminatingParticipant):
    """the backup commits before it has prepared the participants that are uncertain"""

    def terminate(self, ctx: Context) -> None:
        if State.PRECOMMIT in (self.state, *self.reports.values()):
            self.conclude(Commit(self.tx), ctx)
        else:
            self.conclude(Abort(self.tx), ctx)


@wrong(
    story="one is prepared, and one uncertain",
    search=RefutingSearch(
        {"timers": "late", "crashes": 1, "recover": False, "losses": 1}
    ),
    steps=25,
    invariant="AC1",  # the search checks only that all decisions are the same
)
class AbortsWhenAnyoneIsUncertain(TerminatingParticipant):
    """the backup aborts if one participant is uncertain, although another may have
    committed
    """

    def terminate(self, ctx: Context) -> None:
        if State.READY in (self.state, *self.reports.values()):
            self.conclude(Abort(self.tx), ctx)
        else:
            self.spread(ctx)  # Send PreCommit to the uncertain peers, and then commit.


@wrong(story="only the backup heard", search=TWO_STAY_DOWN, steps=21)
class ForgetsItself(TerminatingParticipant):
    """the backup counts the states of the others, but not its own"""

    def terminate(self, ctx: Context) -> None:
        if State.PRECOMMIT in self.reports.values():
            self.spread(ctx)
        else:
            self.conclude(Abort(self.tx), ctx)


# This violates AC3, which allows a commit only if all have voted yes.
@wrong(story="nobody heard", search=TWO_STAY_DOWN, steps=9, refutes="AC3")
class CommitsWhateverItHears(TerminatingParticipant):
    """the backup commits although no participant knows whether all have voted yes"""

    def terminate(self, ctx: Context) -> None:
        self.spread(ctx)


# -- termination with quorums ----------------------------------------------------------
# Here a timer may fire at any moment, as it does in a partition.

AFTER_THE_VOTE = replace(TIMEOUT, after="three have voted yes")


@wrong(story="only p1 acknowledges", search=AFTER_THE_VOTE, steps=12, refutes="AC1")
class CommitsWithAMinority(QuorumCoordinator):
    """the coordinator commits when one of three participants has PreCommit"""

    def count_preack(self, preack: PreAck, ctx: Context) -> None:
        self.conclude(Commit(preack.tx), ctx)


@wrong(
    story="PreCommit comes after the report",
    search=AFTER_THE_VOTE,
    steps=11,
    refutes="AC1",
)
class AbortsWithoutPreAbort(QuorumParticipant):
    """the backup aborts as soon as a majority reports doubt, although a report promises
    nothing
    """

    def propose(self, proposal: PreCommit | PreAbort, ctx: Context) -> None:
        if isinstance(proposal, PreAbort):
            self.conclude(Abort(self.tx), ctx)
        else:
            super().propose(proposal, ctx)


@wrong(
    story="PreCommit comes after PreAbort",
    search=AFTER_THE_VOTE,
    steps=13,
    refutes="AC1",
)
class ChangesSides(QuorumParticipant):
    """a participant accepts PreCommit after PreAbort, so it is part of both quorums"""

    def stand_firm(self, proposal: PreCommit | PreAbort, ctx: Context) -> None:
        if isinstance(proposal, PreCommit):
            self.advance(self.tx, ctx)
            ctx.reply(PreAck(self.tx))


@wrong(
    story="PreCommit comes after PreAbort",
    search=RefutingSearch({"timeouts": 0, "crashes": 1}),
    steps=9,
    after="up to: deliver p2 -> p3 PreAbort",
    refutes="AC1",
)
class KeepsPreAbortInMemory(QuorumParticipant):
    """a participant does not write PreAbort to disk, so a crash undoes its promise"""

    def prepare_to_abort(self, preabort: PreAbort, ctx: Context) -> None:
        self.restore(preabort)  # enters the state PREABORT, without a record
        ctx.reply(PreAbortAck(preabort.tx))


@wrong(story="p3 is never asked to vote", search=TIMEOUT, steps=13, refutes="AC3")
class CommitsWithAnyQuorum(QuorumParticipant):
    """the backup proposes PreCommit although nobody knows that all have voted yes"""

    def terminate(self, ctx: Context) -> None:
        in_doubt = self.reported(State.READY)
        if self.commit_quorum.reached(in_doubt | self.reported(State.PRECOMMIT)):
            self.propose(PreCommit(self.tx), ctx)
        else:
            super().terminate(ctx)
