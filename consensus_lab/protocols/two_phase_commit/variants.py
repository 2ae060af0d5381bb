"""Three variants of two-phase commit: presumed abort, presumed commit and Paxos Commit.

The first two save forced writes and acknowledgments. They are from Mohan, Lindsay and
Obermarck, Transaction Management in the R* Distributed Database Management System
(1986), sections 3 and 4. The third survives the crash of a coordinator.
"""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from typing import Any

from consensus_lab.kernel import Address, Context, Recovered, upon
from consensus_lab.kernel.display import Awaited
from consensus_lab.kernel.quorum import Quorum
from consensus_lab.protocols.paxos.acceptor import Acceptor
from consensus_lab.protocols.paxos.messages import (
    BOTTOM,
    Accept,
    Accepted,
    Ballot,
    Prepare,
    Promise,
)
from consensus_lab.protocols.two_phase_commit.coordinator import (
    VOTES_WITHIN,
    Coordinator,
)
from consensus_lab.protocols.two_phase_commit.messages import (
    Abort,
    Begin,
    Collecting,
    Commit,
    DecisionRequest,
    No,
    State,
    Verdict,
    VotesOverdue,
    Yes,
)
from consensus_lab.protocols.two_phase_commit.participant import Participant

# -- presumed abort --------------------------------------------------------------------
# A transaction that the coordinator has forgotten has aborted. So an abort needs no
# forced write and no acknowledgment.
#
# `forces` and `awaits_acks` list the decisions that a coordinator forces to disk, and
# those for which it awaits acknowledgments. `presumes` is the class of its answer
# about a transaction that it has forgotten.


@dataclass
class PresumedAbortCoordinator(Coordinator):
    """Forgets an abort as soon as it is sent. Mohan et al. (1986), section 3, the
    Presumed Abort protocol.
    """

    forces = (Commit,)
    awaits_acks = (Commit,)

    @upon(DecisionRequest, when=State.INIT)
    def presume(self, request: DecisionRequest, ctx: Context) -> None:
        """Answer that a forgotten transaction has aborted."""
        ctx.reply(self.presumes(request.tx))


@dataclass
class PresumedAbortParticipant(Participant):
    """A participant that neither forces nor acknowledges an abort.

    If a crash loses the abort, the participant asks, and the coordinator presumes an
    abort. Mohan et al. (1986), section 3.
    """

    forces = (Commit,)  # the decisions that it forces to disk
    acknowledges = (Commit,)  # the decisions that it acknowledges


# -- presumed commit -------------------------------------------------------------------
# A transaction that the coordinator has forgotten has committed. So each participant
# saves a forced write when the transaction commits, which is the common case. In
# return, the coordinator must force a record before it asks for votes; without it, a
# transaction that was never decided would count as committed after a crash. The costs
# are from Lampson and Lomet, A New Presumed Commit Optimization for Two Phase Commit
# (1993).


@dataclass
class PresumedCommitCoordinator(Coordinator):
    """A coordinator that forgets a commit as soon as it is on disk.

    Before it asks for votes, it writes down which transaction it asks about.
    Mohan et al. (1986), section 4.
    """

    forces = (Commit,)  # the decisions that it forces to disk
    awaits_acks = (Abort,)  # the decisions that it remembers until all acknowledge
    presumes = Commit  # its answer about a transaction that it has forgotten

    tx: str = ""

    @upon(Begin, when=State.INIT)
    def request_votes(self, begin: Begin, ctx: Context) -> None:
        """Force a record first, so that this transaction is not presumed committed
        after a crash.
        """
        ctx.force(Collecting(begin.tx))
        super().request_votes(begin, ctx)

    @upon(Recovered, when=State.WAIT)
    def abort_undecided(self, recovered: Recovered, ctx: Context) -> None:
        """Abort after a crash if the votes were not complete."""
        self.conclude(Abort(self.tx), ctx)

    @upon(DecisionRequest, when=State.INIT)
    def presume(self, request: DecisionRequest, ctx: Context) -> None:
        """Answer that a forgotten transaction has committed.

        An abort is not forgotten before all have acknowledged it.
        """
        ctx.reply(self.presumes(request.tx))

    def restore(self, record: Any) -> None:
        match record:
            case Collecting(tx):
                self.state, self.tx = State.WAIT, tx
            case Commit():
                # It forgets a committed transaction, because it presumes a commit.
                self.state, self.verdict = State.INIT, None
            case _:
                super().restore(record)


@dataclass
class PresumedCommitParticipant(Participant):
    """Does not force or acknowledge a commit. Mohan et al. (1986), section 4."""

    forces = (Abort,)  # the decisions that it forces to disk
    acknowledges = (Abort,)  # the decisions that it acknowledges


# -- Paxos Commit ----------------------------------------------------------------------
# Participants send their votes to several coordinators, so a crash of one blocks
# nobody.
#
# Gray and Lamport, Consensus on Transaction Commit (2006), section 4. One instance of
# Paxos agrees on the vote of each participant. In ballot 0 a participant proposes its
# own vote and needs no phase 1. A later ballot is for all instances at once, and counts
# a missing vote as no. With a single coordinator this is two-phase commit.


def newest(reported: Iterable[Accept]) -> frozenset[Address]:
    """Return the yes votes that were accepted in the latest of the reported ballots.

    In ballot 0 the coordinators may have heard different votes, and all of them count.
    """
    reported = list(reported)
    latest = max((vote.ballot for vote in reported), default=BOTTOM)
    sets_of_voters = (vote.value for vote in reported if vote.ballot == latest)
    return frozenset().union(*sets_of_voters)


@dataclass(kw_only=True)
class PaxosCommitCoordinator(Acceptor, Coordinator):
    """One of several coordinators. Each is an acceptor of votes, and any can lead.

    Paxos agrees here on the set of participants that have voted yes. The decision is
    not forced: the votes are on the disks of a quorum, and every coordinator that reads
    them there decides the same. Gray and Lamport (2006), sections 4.1 and 4.2.
    """

    forces = ()  # it forces no decision to disk
    awaits_acks = ()  # and it waits for no acknowledgment

    tx: str
    quorum: Quorum  # of coordinators
    leads: bool = False
    ballot: Ballot = BOTTOM  # the ballot for which it collects promises, if any
    # For each coordinator that has promised `ballot`: the votes that it had accepted.
    promises: dict[Address, Accept | None] = field(default_factory=dict)
    # Each Accepted that has arrived, with the coordinator that sent it.
    told: frozenset[tuple[Address, Accepted]] = frozenset()

    # -- ballot 0: everyone proposes its own vote --------------------------------------

    def request_votes(self, begin: Begin, ctx: Context) -> None:
        """The coordinator that the client asks leads first."""
        self.leads = True
        super().request_votes(begin, ctx)

    @upon(Yes)
    def count_vote(self, yes: Yes, ctx: Context) -> None:
        """Accept the participant's vote (phase 2b), unless a later ballot has begun.

        One message reports all votes together.
        """
        if self.promised == BOTTOM:  # BOTTOM is ballot 0
            earlier_voters = self.accepted.value if self.accepted else frozenset()
            yes_votes = Accept(BOTTOM, earlier_voters | {ctx.sender})
            if yes_votes.value == self.participants:
                self.accept(yes_votes, ctx)  # forces them, and tells the coordinators
            else:
                # No message depends on this record yet, so it need not be forced.
                ctx.append(yes_votes)
                self.restore(yes_votes)  # applies the record to the state in memory

    @upon(No, when=(State.INIT, State.WAIT))
    def accept_refusal(self, no: No, ctx: Context) -> None:
        """Abort at the first no. This needs no quorum, because that participant will
        never vote yes.
        """
        super().accept_refusal(no, ctx)

    @upon(Accepted, when=(State.INIT, State.WAIT))
    def learn(self, accepted: Accepted, ctx: Context) -> None:
        """Decide when a quorum has accepted the same votes: commit if all are yes, else
        abort.
        """
        self.told |= {(ctx.sender, accepted)}
        agreeing = (acceptor for acceptor, vote in self.told if vote == accepted)
        if self.quorum.reached(agreeing):
            all_willing = accepted.value == self.participants
            self.conclude(Commit(self.tx) if all_willing else Abort(self.tx), ctx)

    def tell(self, verdict: Verdict, ctx: Context) -> None:
        """Send the decision to all participants, if this coordinator leads.

        The other coordinators only answer questions.
        """
        if self.leads:
            super().tell(verdict, ctx)
        self.state = State.DONE

    # -- later ballots: one coordinator finds out for all ------------------------------

    def give_up(self, overdue: VotesOverdue, ctx: Context) -> None:
        """Begin a new ballot if a vote is missing.

        Another coordinator may have it, so this one must not abort alone.
        """
        self.lead(ctx)

    def presume(self, request: DecisionRequest, ctx: Context) -> None:
        """Begin a new ballot: a participant is in doubt, and the leader may have
        crashed.
        """
        # The base class would presume an abort. Here a quorum may hold all yes votes.
        self.lead(ctx)

    def lead(self, ctx: Context) -> None:
        """Phase 1a for all votes.

        The coordinator forces its own promise first, so it cannot use a ballot twice
        after a crash.
        """
        prepare = Prepare(self.promised.next(ctx.me))
        ctx.force(prepare)
        self.restore(prepare)
        self.leads = True
        self.state = State.WAIT
        self.ballot = prepare.ballot
        self.promises = {ctx.me: self.accepted}
        ctx.broadcast(self.quorum.members - {ctx.me}, prepare)
        ctx.set_timer(VotesOverdue(self.tx), VOTES_WITHIN, 2 * VOTES_WITHIN)

    @upon(Promise, when=State.WAIT)
    def count_promise(self, promise: Promise, ctx: Context) -> None:
        """Phase 2a: when a quorum has promised, propose the latest votes that it
        reports. Do so once in each ballot.
        """
        if promise.ballot == self.ballot:
            self.promises[ctx.sender] = promise.accepted
            if self.quorum.reached(self.promises):
                # The yes voters in the highest ballot that a promise reports.
                votes = newest(vote for vote in self.promises.values() if vote)
                ctx.broadcast(self.quorum.members, Accept(self.ballot, votes))
                self.ballot = BOTTOM  # so it ignores further promises for this ballot

    # -- for screens and checks, not for the rules -------------------------------------

    role = "coordinator"

    def waits_for(self) -> Iterator[Awaited]:
        """Tell the screens which answers this coordinator is waiting for.

        Once Paxos has begun, no timeout lets it decide without a quorum. Only a
        participant's no does.
        """
        if self.promised == BOTTOM and not self.accepted:  # Paxos has not begun
            yield from super().waits_for()
        elif self.state in (State.INIT, State.WAIT):
            heard = frozenset(
                acceptor for acceptor, vote in self.told if vote.ballot >= self.promised
            )
            yield Awaited(
                "acknowledgments", self.quorum, heard, also_asks=self.participants
            )


@dataclass
class PaxosCommitParticipant(Participant):
    """A participant that sends its vote and its questions to all coordinators.

    It need not force the decision to disk: after a crash it asks again and gets the
    same answer. Gray and Lamport (2006), section 4.2.
    """

    forces = ()  # it forces no decision to disk
    acknowledges = ()  # and it acknowledges none

    backups: frozenset[Address] = field(kw_only=True)  # the other coordinators

    def prepare(self, tx: str, ctx: Context) -> None:
        """Vote yes, and tell the other coordinators, too."""
        super().prepare(tx, ctx)
        ctx.broadcast(self.backups, Yes(tx))

    def refuse(self, tx: str, ctx: Context) -> None:
        super().refuse(tx, ctx)
        ctx.broadcast(self.backups, No(tx))

    def ask(self, request: DecisionRequest, ctx: Context) -> None:
        ctx.broadcast(self.backups | {self.coordinator}, request)

    # -- for screens and checks, not for the rules -------------------------------------

    def waits_for(self) -> Iterator[Awaited]:
        """Tell the screens that any of the coordinators can end the wait."""
        for awaited in super().waits_for():
            yield awaited._replace(also_asks=self.backups | {self.coordinator})
