"""Three-phase commit with quorums: a partition can delay it, but cannot split it.

Skeen, A Quorum-Based Commit Protocol (1982). A node commits only after a commit quorum
of the participants has written PreCommit, and a backup aborts only after an abort
quorum has written PreAbort. Two such quorums always share a participant, and no
participant writes both records. So no rule takes silence for a crash.

Skeen gives each node a weight. Here each participant has one vote, and the coordinator
has none. He also elects one backup for each side of a partition, which saves messages.
Safety does not depend on that, so here every participant that times out is a backup.
"""

from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any

from consensus_lab.kernel import Address, Context, Recovered, upon
from consensus_lab.kernel.display import Awaited
from consensus_lab.kernel.quorum import Majority
from consensus_lab.protocols.three_phase_commit.coordinator import (
    PREACKS_WITHIN,
    Coordinator,
)
from consensus_lab.protocols.three_phase_commit.messages import (
    Abort,
    Commit,
    CommitOverdue,
    PreAbort,
    PreAbortAck,
    PreAck,
    PreAcksOverdue,
    PreCommit,
    PreCommitOverdue,
    State,
    StateReport,
    StateRequest,
    Verdict,
)
from consensus_lab.protocols.three_phase_commit.participant import (
    COMMIT_WITHIN,
    PATIENCE,
    Participant,
)

UNDECIDED = (State.READY, State.PRECOMMIT, State.PREABORT)
DECIDED = (State.COMMIT, State.ABORT)


def commit_quorum_of(participants: frozenset[Address]) -> Majority:
    """A commit needs more than half of the participants."""
    return Majority(participants)


def abort_quorum_of(participants: frozenset[Address]) -> Majority:
    """An abort needs just enough participants to meet every commit quorum.

    That is two of three, but also two of four. If four participants needed three for
    either decision, two in PRECOMMIT and two in PREABORT would be blocked forever.
    """
    outside_commit_quorum = len(participants) - commit_quorum_of(participants).needed
    return Majority(participants, size=outside_commit_quorum + 1)


@dataclass
class QuorumCoordinator(Coordinator):
    """Commits only after a commit quorum has acknowledged PreCommit.

    Skeen (1982); Bernstein, Hadzilacos and Goodman (1987), section 7.5.
    """

    def count_preack(self, preack: PreAck, ctx: Context) -> None:
        """Commit when a commit quorum has PreCommit on disk."""
        self.prepared |= {ctx.sender}
        if self.commit_quorum.reached(self.prepared):
            self.conclude(Commit(preack.tx), ctx)

    def proceed(self, overdue: PreAcksOverdue, ctx: Context) -> None:
        """Send PreCommit again. The silent participants may be up, and may abort."""
        ctx.broadcast(self.participants - self.prepared, PreCommit(overdue.tx))
        ctx.set_timer(overdue, PREACKS_WITHIN)

    @upon(Abort, when=State.PRECOMMIT)
    def accept_abort(self, abort: Abort, ctx: Context) -> None:
        """Abort, because the participants have aborted without the coordinator."""
        self.conclude(abort, ctx)

    @property
    def commit_quorum(self) -> Majority:
        return commit_quorum_of(self.participants)

    # -- for screens and checks, not for the rules -------------------------------------

    def waits_for(self) -> Iterator[Awaited]:
        """Tell the screens that no timeout ends the wait for a commit quorum."""
        if self.state is State.PRECOMMIT:
            what = "acknowledgments of PreCommit"
            # A single participant that has aborted ends the wait, too.
            anyone = self.participants
            yield Awaited(what, self.commit_quorum, self.prepared, also_asks=anyone)
        else:
            yield from super().waits_for()


@dataclass
class QuorumParticipant(Participant):
    """A participant that decides only together with a quorum. Skeen (1982); Bernstein,
    Hadzilacos and Goodman (1987), section 7.5.

    From READY it moves to PRECOMMIT or to PREABORT, but never from one of these to the
    other. Its state counts even after a crash, because it is on disk.
    """

    commit_quorum: Majority = field(kw_only=True)
    abort_quorum: Majority = field(kw_only=True)
    # Only a backup uses the other fields. These are the states that it has collected,
    # including its own.
    reports: dict[Address, State] = field(default_factory=dict)
    # What it has asked the others to write.
    proposal: PreCommit | PreAbort | None = None
    confirmed: frozenset[Address] = frozenset()  # who has the proposal on disk

    # -- first round: a backup collects the participants' states -----------------------
    # The base class decides alone when its timer fires. The next two methods replace
    # those rules, so they keep their names.

    def abort_alone(self, overdue: PreCommitOverdue, ctx: Context) -> None:
        """Become a backup instead of aborting, because a quorum may have committed."""
        self.lead(ctx)

    @upon(CommitOverdue, when=(State.PRECOMMIT, State.PREABORT))
    def commit_alone(self, overdue: CommitOverdue, ctx: Context) -> None:
        """Become a backup, because only a quorum can decide."""
        self.lead(ctx)

    @upon(Recovered, when=UNDECIDED)
    def doubt(self, recovered: Recovered, ctx: Context) -> None:
        """After a crash, become a backup. The state on disk still counts."""
        self.lead(ctx)

    def lead(self, ctx: Context) -> None:
        """Ask all for their states, and set a timer to begin again."""
        self.reports = {ctx.me: self.state}
        self.proposal = None
        self.confirmed = frozenset()
        ctx.broadcast(self.peers, StateRequest(self.tx))
        timer = PATIENCE[self.state]
        ctx.set_timer(timer(self.tx), COMMIT_WITHIN)
        self.terminate(ctx)  # Among one or two participants, it may be a quorum alone.

    @upon(StateRequest, when=UNDECIDED)
    def report(self, request: StateRequest, ctx: Context) -> None:
        """Report this participant's state. A report promises nothing."""
        ctx.reply(StateReport(request.tx, self.state))

    @upon((StateRequest, PreAbort), when=DECIDED)
    @upon(PreCommit, when=State.ABORT)
    def inform(self, request: object, ctx: Context) -> None:
        """Send the decision to a node that is still trying to reach one."""
        ctx.reply(self.verdict)

    @upon((StateRequest, PreAbort), when=State.INIT)
    def abort_for_peers(self, request: StateRequest | PreAbort, ctx: Context) -> None:
        """Abort for everyone: this participant has not voted, so nobody can have
        committed.
        """
        self.conclude(Abort(request.tx), ctx)
        ctx.reply(Abort(request.tx))

    @upon(StateReport, when=UNDECIDED)
    def count_report(self, report: StateReport, ctx: Context) -> None:
        """Add a report, and see whether the reports are enough for a proposal."""
        if self.leads and self.proposal is None:
            self.reports[ctx.sender] = report.state
            self.reports[ctx.me] = self.state  # Another node may have changed it.
            self.terminate(ctx)

    def terminate(self, ctx: Context) -> None:
        """Propose an outcome that a quorum can still accept. Otherwise wait."""
        in_doubt = self.reported(State.READY)
        precommitted = self.reported(State.PRECOMMIT)
        preaborted = self.reported(State.PREABORT)
        # Only a participant in PRECOMMIT proves that all have voted yes.
        if precommitted and self.commit_quorum.reached(precommitted | in_doubt):
            self.propose(PreCommit(self.tx), ctx)
        elif self.abort_quorum.reached(preaborted | in_doubt):
            self.propose(PreAbort(self.tx), ctx)

    def reported(self, state: State) -> frozenset[Address]:
        """Return the participants that have reported this state to the backup."""
        return frozenset(node for node in self.reports if self.reports[node] is state)

    # -- second round: a quorum writes the proposal ------------------------------------

    def propose(self, proposal: PreCommit | PreAbort, ctx: Context) -> None:
        """Ask all participants, including this one, to write the proposal to disk."""
        self.proposal = proposal
        if self.state is State.READY:
            self.accept(proposal, ctx)
        ctx.broadcast(self.peers, proposal)
        wanted = State.PRECOMMIT if isinstance(proposal, PreCommit) else State.PREABORT
        if self.state is wanted:
            self.confirm(ctx.me, ctx)

    def accept(self, proposal: PreCommit | PreAbort, ctx: Context) -> None:
        """Leave READY for good. No message goes out before the record is on disk."""
        ctx.cancel_timer(PreCommitOverdue(self.tx))
        ctx.force(proposal)
        ctx.set_timer(CommitOverdue(self.tx), COMMIT_WITHIN)
        self.restore(proposal)

    # The base class has the two rules that accept and acknowledge PreCommit.
    @upon(PreAbort, when=(State.READY, State.PREABORT))
    def prepare_to_abort(self, preabort: PreAbort, ctx: Context) -> None:
        """Write PreAbort, unless it is on disk already, and acknowledge it."""
        if self.state is State.READY:
            self.accept(preabort, ctx)
        ctx.reply(PreAbortAck(preabort.tx))

    @upon(PreAbort, when=State.PRECOMMIT)
    @upon(PreCommit, when=State.PREABORT)
    def stand_firm(self, proposal: PreCommit | PreAbort, ctx: Context) -> None:
        """Ignore the proposal: this participant may be part of the opposite quorum."""

    @upon(PreAck, when=UNDECIDED)
    def count_preack(self, preack: PreAck, ctx: Context) -> None:
        """Count an acknowledgment of PreCommit."""
        if isinstance(self.proposal, PreCommit):
            self.confirm(ctx.sender, ctx)

    @upon(PreAbortAck, when=UNDECIDED)
    def count_preabort_ack(self, ack: PreAbortAck, ctx: Context) -> None:
        """Count an acknowledgment of PreAbort."""
        if isinstance(self.proposal, PreAbort):
            self.confirm(ctx.sender, ctx)

    def confirm(self, participant: Address, ctx: Context) -> None:
        """Note that a participant has the proposal, and decide when a quorum has it."""
        self.confirmed |= {participant}
        if isinstance(self.proposal, PreCommit):
            if self.commit_quorum.reached(self.confirmed):
                self.conclude(Commit(self.tx), ctx)
        elif self.abort_quorum.reached(self.confirmed):
            self.conclude(Abort(self.tx), ctx)

    # -- third round: the decision -----------------------------------------------------

    @upon((Commit, Abort), when=State.PREABORT)
    def obey_after_preabort(self, verdict: Verdict, ctx: Context) -> None:
        """Carry out the decision. A quorum may have committed without this
        participant.
        """
        self.obey(verdict, ctx)

    def conclude(self, verdict: Verdict, ctx: Context) -> None:
        """Decide. A backup tells all its peers, and then has no more work."""
        super().conclude(verdict, ctx)
        if self.leads:
            ctx.broadcast(self.peers, verdict)
        self.reports = {}
        self.proposal = None
        self.confirmed = frozenset()

    def restore(self, record: Any) -> None:
        """Replay one record of the journal."""
        super().restore(record)
        if isinstance(record, PreAbort):
            self.state = State.PREABORT

    @property
    def leads(self) -> bool:
        """Whether this participant is a backup."""
        return bool(self.reports)

    # -- for screens and checks, not for the rules -------------------------------------

    def waits_for(self) -> Iterator[Awaited]:
        """Tell the screens that it waits for the coordinator, until it is a backup.

        Which answers help a backup depends on their states, so it declares no wait.
        """
        if not self.leads:
            yield from super().waits_for()
