"""The termination protocol: an elected backup finishes the transaction for all.

Skeen, Nonblocking Commit Protocols (1981); Bernstein, Hadzilacos and Goodman (1987),
section 7.5. The election is the bully algorithm of Garcia-Molina, Elections in a
Distributed Computing System (1982), but here the lowest address that is up wins. No
participant sees which others are up. A candidate asks those before it, and takes
silence for a crash. So a partition leads to two backups.
"""

from dataclasses import dataclass, field

from consensus_lab.kernel import Address, Context, upon
from consensus_lab.protocols.three_phase_commit.messages import (
    Abort,
    Commit,
    CommitOverdue,
    Election,
    ElectionOverdue,
    Part,
    PreAck,
    PreAcksOverdue,
    PreCommit,
    PreCommitOverdue,
    ReportsOverdue,
    Standing,
    State,
    StateReport,
    StateRequest,
    Verdict,
)
from consensus_lab.protocols.three_phase_commit.participant import (
    COMMIT_WITHIN,
    PATIENCE,
    PRECOMMIT_WITHIN,
    Participant,
)

# The seconds that a candidate or backup waits for answers. It may wait three times (for
# the election, the reports and the PreAcks), and must be done before a follower gives
# up on it.
ANSWER_WITHIN = 0.5
UNDECIDED = (State.READY, State.PRECOMMIT)
DECIDED = (State.COMMIT, State.ABORT)
OVERDUE: dict[Part, tuple[type, ...]] = {  # the timers that run for each part
    Part.FOLLOWER: (),
    Part.CANDIDATE: (ElectionOverdue,),
    Part.BACKUP: (ReportsOverdue, PreAcksOverdue),
}


@dataclass
class TerminatingParticipant(Participant):
    """A participant that never decides alone: Bernstein, Hadzilacos and Goodman (1987),
    section 7.5, rules TR1 to TR4.

    A participant that has crashed and come back takes no part in it, and asks the
    others.
    """

    part: Part = Part.FOLLOWER
    # Only the backup uses this: the state that each peer has reported.
    reports: dict[Address, State] = field(default_factory=dict)
    # Only the backup uses this: the peers that have yet to acknowledge PreCommit.
    awaited: frozenset[Address] = frozenset()

    # -- election ----------------------------------------------------------------------
    # The base class decides alone when its timer fires. The next two methods replace
    # those rules, so they keep their names, although they only start an election.

    def abort_alone(self, overdue: PreCommitOverdue, ctx: Context) -> None:
        """Elect a backup instead of aborting, because another participant may know
        more.
        """
        self.stand(ctx)

    def commit_alone(self, overdue: CommitOverdue, ctx: Context) -> None:
        """Elect a backup instead of committing, because another participant may know
        less, and must be told first.
        """
        self.stand(ctx)

    def stand(self, ctx: Context) -> None:
        """Become a candidate, and ask the participants with lower addresses whether
        they are up. The lowest address wins, so lead at once if there are none.
        """
        lower_peers = frozenset(peer for peer in self.peers if peer < ctx.me)
        running_timer = PATIENCE[self.state]  # it was waiting for the coordinator
        ctx.cancel_timer(running_timer(self.tx))
        self.part = Part.CANDIDATE
        ctx.broadcast(lower_peers, Election(self.tx))
        if lower_peers:
            ctx.set_timer(ElectionOverdue(self.tx), ANSWER_WITHIN)
        else:
            self.lead(ctx)

    @upon(Election, when=UNDECIDED)
    def object(self, election: Election, ctx: Context) -> None:
        """Answer a candidate that comes after this participant, and become a candidate
        as well.
        """
        ctx.reply(Standing(election.tx))
        if self.part is Part.FOLLOWER:
            self.stand(ctx)

    @upon(Standing, when=UNDECIDED)
    def step_back(self, standing: Standing, ctx: Context) -> None:
        """Defer to a participant that comes before this one.

        If that crashes too, the timer of a follower fires again.
        """
        if self.part is Part.CANDIDATE:
            self.follow(ctx)

    def follow(self, ctx: Context) -> None:
        """Wait for the backup as for the coordinator."""
        self.retire(ctx)
        if self.state is State.READY:
            ctx.set_timer(PreCommitOverdue(self.tx), PRECOMMIT_WITHIN)
        else:
            ctx.set_timer(CommitOverdue(self.tx), COMMIT_WITHIN)

    def retire(self, ctx: Context) -> None:
        """Stop being a candidate or the backup, and cancel the timers of that part."""
        for timer_class in OVERDUE[self.part]:
            ctx.cancel_timer(timer_class(self.tx))
        self.part = Part.FOLLOWER
        self.awaited = frozenset()

    # -- first round: the backup collects the participants' states ---------------------

    @upon(ElectionOverdue, when=UNDECIDED)
    def prevail(self, overdue: ElectionOverdue, ctx: Context) -> None:
        """Lead, because no participant before this one has answered."""
        self.lead(ctx)

    def lead(self, ctx: Context) -> None:
        """Become the backup, and ask all for their states."""
        self.part = Part.BACKUP
        self.reports = {}
        ctx.broadcast(self.peers, StateRequest(self.tx))
        ctx.set_timer(ReportsOverdue(self.tx), ANSWER_WITHIN)

    @upon(StateRequest, when=UNDECIDED)
    def report(self, request: StateRequest, ctx: Context) -> None:
        """Report this participant's state, and wait for the backup."""
        ctx.reply(StateReport(request.tx, self.state))
        self.follow(ctx)

    @upon(StateRequest, when=DECIDED)
    @upon(Election, when=DECIDED)
    def inform(self, request: StateRequest | Election, ctx: Context) -> None:
        """Reply with the decision, because this participant knows it (TR1, TR2)."""
        ctx.reply(self.verdict)

    @upon(StateRequest, when=State.INIT)
    @upon(Election, when=State.INIT)
    def abort_for_peers(self, request: StateRequest | Election, ctx: Context) -> None:
        """Abort for everyone: this participant has not voted, so nobody can have
        committed.
        """
        self.conclude(Abort(request.tx), ctx)
        ctx.reply(Abort(request.tx))

    @upon(StateReport, when=UNDECIDED)
    def count_report(self, report: StateReport, ctx: Context) -> None:
        """Finish as soon as all have answered."""
        self.reports[ctx.sender] = report.state
        if self.part is Part.BACKUP and self.reports.keys() == self.peers:
            self.terminate(ctx)

    @upon(ReportsOverdue, when=UNDECIDED)
    def stop_waiting(self, overdue: ReportsOverdue, ctx: Context) -> None:
        """Finish without those that have not answered. They must have crashed."""
        self.terminate(ctx)

    # -- second round, if any participant has PreCommit --------------------------------

    def terminate(self, ctx: Context) -> None:
        """Abort if all remaining participants are uncertain (TR3).

        Otherwise tell them that everyone voted yes, and then commit (TR4).
        """
        ctx.cancel_timer(ReportsOverdue(self.tx))
        if State.PRECOMMIT in (self.state, *self.reports.values()):
            self.spread(ctx)
        else:
            self.conclude(Abort(self.tx), ctx)

    def spread(self, ctx: Context) -> None:
        """Bring every remaining participant to PRECOMMIT, beginning with this one.

        All of them must know that all voted yes, before any of them commits.
        """
        if self.state is State.READY:
            self.advance(self.tx, ctx)  # goes to PRECOMMIT
        self.awaited = frozenset(
            peer for peer, state in self.reports.items() if state is State.READY
        )
        ctx.broadcast(self.awaited, PreCommit(self.tx))
        ctx.set_timer(PreAcksOverdue(self.tx), ANSWER_WITHIN)
        self.finish(ctx)  # commits at once if no acknowledgment is awaited

    @upon(PreAck, when=State.PRECOMMIT)
    def count_preack(self, preack: PreAck, ctx: Context) -> None:
        """Count an acknowledgment of PreCommit."""
        if ctx.sender in self.awaited:
            self.awaited -= {ctx.sender}
            self.finish(ctx)

    def finish(self, ctx: Context) -> None:
        """Commit once all that are left know that all voted yes."""
        if not self.awaited:
            self.conclude(Commit(self.tx), ctx)

    @upon(PreAcksOverdue, when=State.PRECOMMIT)
    def proceed(self, overdue: PreAcksOverdue, ctx: Context) -> None:
        """Commit without those that have not acknowledged. They must have crashed since
        they reported.
        """
        self.conclude(Commit(overdue.tx), ctx)

    def conclude(self, verdict: Verdict, ctx: Context) -> None:
        """Decide, and stop leading.

        A backup tells all its peers, even if it has the decision from one of them.
        """
        super().conclude(verdict, ctx)
        if self.part is Part.BACKUP:
            ctx.broadcast(self.peers, verdict)
        self.retire(ctx)

    # -- for screens and checks, not for the rules -------------------------------------

    @property
    def leads(self) -> bool:
        """Whether this participant is the backup."""
        return self.part is Part.BACKUP
