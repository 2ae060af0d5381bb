"""Lesson 02_three_phase_commit: predict how four stories end, then write five rules of
three-phase commit. An optional exercise makes it safe during a partition.

Each class below is missing one rule or one answer. The README explains what it must do
and what you can use.
"""

from consensus_lab.grading.predictions import Prediction, Story
from consensus_lab.kernel import Context, Recovered
from consensus_lab.protocols.three_phase_commit.coordinator import (
    PREACKS_WITHIN,
    Coordinator,
)
from consensus_lab.protocols.three_phase_commit.messages import (  # noqa: F401
    Abort,
    Commit,
    DecisionRequest,
    PreAcksOverdue,
    PreCommit,
    PreCommitOverdue,
    State,
    VotesOverdue,
)
from consensus_lab.protocols.three_phase_commit.participant import Participant
from consensus_lab.protocols.three_phase_commit.termination import (
    TerminatingParticipant,
)

try:
    from consensus_lab.protocols.three_phase_commit.messages import PreAbort
    from consensus_lab.protocols.three_phase_commit.quorum import QuorumParticipant
except ImportError:  # An older autograder lacks exercise 7, but can grade the others.
    QuorumParticipant = object  # type: ignore[assignment, misc]


class Forecast(Prediction):
    """Each participant decides based on what it knows.

    In two-phase commit, p1 has voted yes and therefore has to wait. In three-phase
    commit, a participant that times out aborts if it is uncertain and commits if it has
    received PreCommit. The two participants agree as long as they have the same
    information, but if only p1 has received PreCommit, p1 commits while p2 aborts. This
    is why three-phase commit needs a termination protocol.
    """

    def foretell(self, story: Story) -> str:
        return {
            "two-phase commit": "p1 undecided",
            "nobody has heard": "p1 decided Abort(T1)",
            "both have heard": "p2 decided Commit(T1)",
            "only p1 has heard": "violated AC1",
        }[story.name]


class KnowingCoordinator(Coordinator):
    """Before any node commits, let every participant know that the vote was unanimous.

    If you committed now, a participant that is still uncertain might abort on its own.
    Force the record to disk first, because after a crash you must not answer "abort" if
    some participants have already been told. The timer covers the case in which a
    participant never acknowledges.
    """

    def prepare(self, tx: str, ctx: Context) -> None:
        ctx.force(PreCommit(tx))
        ctx.cancel_timer(VotesOverdue(tx))
        ctx.broadcast(self.participants, PreCommit(tx))
        ctx.set_timer(PreAcksOverdue(tx), PREACKS_WITHIN)
        self.restore(PreCommit(tx))


class UncertainParticipant(Participant):
    """Abort on your own.

    You don't know that everyone voted yes, so the coordinator cannot have received your
    acknowledgment, and no node can have committed. In two-phase commit you couldn't be
    sure of that, which is why you had to wait.
    """

    def abort_alone(self, overdue: PreCommitOverdue, ctx: Context) -> None:
        self.conclude(Abort(overdue.tx), ctx)


class RepairedCoordinator(Coordinator):
    """Commit, even though an acknowledgment is missing.

    The participants that have acknowledged will commit on their own if they receive
    nothing more from you, so an abort would contradict them. The participant that
    didn't respond has crashed, but it voted yes and its promise is on disk, so it will
    ask for the decision when it restarts.
    """

    def proceed(self, overdue: PreAcksOverdue, ctx: Context) -> None:
        self.conclude(Commit(overdue.tx), ctx)


class ReturningParticipant(Participant):
    """Don't decide anything on your own. Ask the other nodes instead.

    While you were down, the other nodes carried on without you. They may have aborted
    even though you had received PreCommit, or committed even though you had not. What
    you knew before the crash tells you nothing about which of these happened.
    """

    def doubt(self, recovered: Recovered, ctx: Context) -> None:
        self.state = State.RECOVERING
        self.inquire(ctx)


class BackupParticipant(TerminatingParticipant):
    """Abort if all remaining participants are uncertain. Otherwise, first tell them
    that everyone voted yes, and then commit.

    If none of you has received PreCommit, no node has committed. If another one has
    received it, you must not abort: if you then crashed, that participant could become
    the next backup and commit. If all of you have it, a node that is down may even have
    committed already. But you must not commit right away either, because if you crashed
    immediately afterward, the participants that are still uncertain would abort. The
    second round, which `spread` runs, makes sure that everyone knows first.
    """

    def terminate(self, ctx: Context) -> None:
        if State.PRECOMMIT in (self.state, *self.reports.values()):
            self.spread(ctx)
        else:
            self.conclude(Abort(self.tx), ctx)


class QuorumBackup(QuorumParticipant):
    """Propose only an outcome that a quorum can still accept, and let the quorum
    decide.

    A participant that is in doubt can join either quorum, whereas a participant in
    PRECOMMIT or PREABORT has made its choice for good. A commit also requires proof
    that everyone voted yes, which only a participant in PRECOMMIT has. If neither
    quorum is within reach, you have to wait, because the participants that haven't
    replied may have completed either one.
    """

    def terminate(self, ctx: Context) -> None:
        in_doubt = self.reported(State.READY)
        precommitted = self.reported(State.PRECOMMIT)
        preaborted = self.reported(State.PREABORT)
        if precommitted and self.commit_quorum.reached(precommitted | in_doubt):
            self.propose(PreCommit(self.tx), ctx)
        elif self.abort_quorum.reached(preaborted | in_doubt):
            self.propose(PreAbort(self.tx), ctx)
