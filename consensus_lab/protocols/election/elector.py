"""The election, as ZooKeeper's FastLeaderElection runs it.

An `Elector` is the part of a server that looks for a leader. A server class inherits
from it and calls `look_for_leader` when it has no leader. It provides `initial_vote`,
from the contents of its disk, and `take_office`, which is called after the election.

Links are FIFO, like the connections of ZooKeeper's QuorumCnxManager. Notifications of
two servers can cross; those of one server arrive in order. A lost connection loses all
that is in flight, and the last notification is sent again on the new one. (In ZooKeeper
a newer notification also replaces one that still waits to be sent. Here both arrive,
the newer one last.)
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field

from consensus_lab.kernel import Address, Context, Disconnected, Process, upon
from consensus_lab.kernel.display import Awaited
from consensus_lab.kernel.quorum import Quorum
from consensus_lab.protocols.election.messages import (
    NOBODY,
    UNTRUSTED,
    Elected,
    FinalizeWait,
    Notification,
    NotificationTimeout,
    State,
    Vote,
    address_of,
)

# These times are in seconds. The comments give their names in ZooKeeper.
FINALIZE_WAIT = 0.2  # finalizeWait
SHORTEST_TIMEOUT = 0.2  # minNotificationInterval, whose default is finalizeWait
LONGEST_TIMEOUT = 60.0  # maxNotificationInterval

SETTLED = (State.FOLLOWING, State.LEADING, State.OBSERVING)


@dataclass
class Elector(Process):
    """Fast leader election. Apache ZooKeeper 3.9, FastLeaderElection."""

    sid: int
    quorum: Quorum  # its members vote; all other servers are observers
    weightless: frozenset[Address]  # voters of weight 0, which cannot win
    state: State = State.LOOKING
    leader: Address | None = None
    logical_clock: int = 0  # the round, called electionEpoch in a notification
    proposal: Vote = NOBODY  # its vote while LOOKING
    current: Vote = NOBODY  # its vote when it last stopped looking
    # The last notification of each voter in this round.
    recvset: dict[Address, Notification] = field(default_factory=dict)
    # The last notification of each voter that already has a leader, in any round.
    out_of_election: dict[Address, Notification] = field(default_factory=dict)
    # Whether a quorum supports its vote, so that it only waits for a better one.
    finalizing: bool = False
    timeout: float = SHORTEST_TIMEOUT  # seconds without news until it repeats its vote

    # -- the server calls these methods ------------------------------------------------

    def look_for_leader(self, ctx: Context) -> None:
        """Begin a new round: forget all notifications, vote for itself, and tell all
        voters.
        """
        self.current = self.initial_vote() if self.current == NOBODY else self.current
        self.state, self.leader = State.LOOKING, None
        self.logical_clock += 1
        self.recvset, self.out_of_election = {}, {}
        self.timeout = SHORTEST_TIMEOUT
        self.proposal = self.initial_vote()
        self.send_notifications(ctx)
        self.count_votes(ctx)
        self.await_news(ctx)

    def update_election_vote(self, peer_epoch: int) -> None:
        """Put the leader's new epoch into the vote that is sent to servers that come
        later (ZOOKEEPER-1732).
        """
        self.current = self.current._replace(peer_epoch=peer_epoch)

    # -- looking -----------------------------------------------------------------------

    @upon(Notification, when=State.LOOKING)
    def hear(self, heard: Notification, ctx: Context) -> None:
        """Answer a notification if the answer helps its sender, and then take the
        notification into account.

        While this server waits for a better vote, a vote that is not better only
        restarts that wait.
        """
        if ctx.sender not in self.quorum.members:
            ctx.reply(Notification(self.state, self.current, self.logical_clock))
            return
        if (
            heard.state is State.LOOKING
            and heard.election_epoch < self.logical_clock
            and self.has_vote(ctx)
        ):
            ctx.reply(self.my_notification())
        if self.finalizing and not self.succeeds(heard.vote, self.proposal):
            ctx.set_timer(FinalizeWait(), FINALIZE_WAIT)
            return
        self.stop_finalizing(ctx)
        self.weigh(heard, ctx)
        self.await_news(ctx)

    def has_vote(self, ctx: Context) -> bool:
        """Whether this server's vote matters.

        An observer must not reply with its vote. A voter would answer that reply, the
        observer would answer again, and so on.

        Judging by its source code, ZooKeeper 3.9 lacks this check. There, an observer
        that has a leader, or is in a later round, would exchange such replies with the
        voters until their election ends.
        """
        return ctx.me in self.quorum.members

    def weigh(self, heard: Notification, ctx: Context) -> None:
        """Take a vote or the news of a leader into account.

        Ignore notifications about servers that cannot be elected. A server that may
        have lost its data neither wins votes nor supports another candidate.
        """
        if address_of(heard.vote.sid) not in self.quorum.members:
            return
        if heard.state is State.LOOKING:
            if UNTRUSTED not in (self.initial_vote().zxid, heard.vote.zxid):
                self.compare(heard, ctx)
        elif heard.state is not State.OBSERVING:
            self.join(heard, ctx)

    def compare(self, heard: Notification, ctx: Context) -> None:
        """Compare an incoming vote with the current one.

        Join a later round, ignore an earlier round, and within the same round adopt the
        better vote.
        """
        if heard.election_epoch < self.logical_clock:
            return
        if heard.election_epoch > self.logical_clock:
            mine = self.initial_vote()
            self.logical_clock = heard.election_epoch
            self.recvset = {}
            self.proposal = heard.vote if self.succeeds(heard.vote, mine) else mine
            self.send_notifications(ctx)
        elif self.succeeds(heard.vote, self.proposal):
            self.proposal = heard.vote
            self.send_notifications(ctx)
        self.recvset[ctx.sender] = heard
        self.count_votes(ctx)

    def succeeds(self, new: Vote, old: Vote) -> bool:
        """Whether a vote is better: a later epoch, or else a later zxid, or else a
        larger sid (totalOrderPredicate).
        """
        return address_of(new.sid) not in self.weightless and new > old

    def count_votes(self, ctx: Context) -> None:
        """With a quorum for the present vote, wait a moment, because a better vote may
        be on its way.
        """
        if self.quorum.reached(self.supporters(self.my_notification(), self.recvset)):
            self.finalizing = True
            ctx.set_timer(FinalizeWait(), FINALIZE_WAIT)

    def stop_finalizing(self, ctx: Context) -> None:
        """Stop waiting, because the new notification may change the vote."""
        if self.finalizing:
            self.finalizing = False
            ctx.cancel_timer(FinalizeWait())

    @upon(FinalizeWait, when=State.LOOKING)
    def finalize(self, waited: FinalizeWait, ctx: Context) -> None:
        """End the election: no better vote has arrived."""
        self.settle(self.proposal, ctx)

    def await_news(self, ctx: Context) -> None:
        """Set the timer that repeats the vote, unless the election is over or only a
        better vote matters.
        """
        if self.state is State.LOOKING and not self.finalizing:
            ctx.set_timer(NotificationTimeout(), self.timeout)
        else:
            ctx.cancel_timer(NotificationTimeout())

    @upon(NotificationTimeout, when=State.LOOKING)
    def say_again(self, silence: NotificationTimeout, ctx: Context) -> None:
        """No notification has arrived, so resend the vote and wait twice as long."""
        self.timeout = min(2 * self.timeout, LONGEST_TIMEOUT)
        self.send_notifications(ctx)
        self.count_votes(ctx)
        self.await_news(ctx)

    @upon(Disconnected, when=State.LOOKING)
    def reconnect(self, lost: Disconnected, ctx: Context) -> None:
        """Send the vote again on a new connection. The last one may have been lost."""
        if lost.peer in self.quorum.members:
            ctx.send(lost.peer, self.my_notification())

    def send_notifications(self, ctx: Context) -> None:
        """Send the vote to all other voters. If this server is a voter, count its own
        vote at once.
        """
        ctx.broadcast(self.quorum.members - {ctx.me}, self.my_notification())
        if ctx.me in self.quorum.members:
            self.recvset[ctx.me] = self.my_notification()

    def my_notification(self) -> Notification:
        """The notification that this server sends while it is looking."""
        return Notification(State.LOOKING, self.proposal, self.logical_clock)

    # -- finding a leader that is there already ----------------------------------------

    def join(self, heard: Notification, ctx: Context) -> None:
        """Follow a leader that other servers already follow, in any round.

        This requires a quorum and the leader's own notification.
        """
        if heard.election_epoch == self.logical_clock:
            self.recvset[ctx.sender] = heard
            if self.is_established(heard, self.recvset, ctx):
                self.settle(heard.vote, ctx)
                return
        self.out_of_election[ctx.sender] = heard
        if self.is_established(heard, self.out_of_election, ctx):
            # adopt their round, even if it is earlier than this server's
            self.logical_clock = heard.election_epoch
            self.settle(heard.vote, ctx)

    def is_established(
        self, heard: Notification, votes: Mapping[Address, Notification], ctx: Context
    ) -> bool:
        """Whether a quorum supports that leader, and it leads."""
        has_quorum = self.quorum.reached(self.supporters(heard, votes))
        return has_quorum and self.check_leader(heard, votes, ctx)

    def check_leader(
        self, heard: Notification, votes: Mapping[Address, Notification], ctx: Context
    ) -> bool:
        """Whether the leader itself has said that it is leading. Other servers may
        still be following a leader that has crashed.

        If the other servers name this server as their leader, they must be in the same
        round as this server.
        """
        leader = address_of(heard.vote.sid)
        if leader == ctx.me:
            return heard.election_epoch == self.logical_clock
        return leader in votes and votes[leader].state is State.LEADING

    def supporters(
        self, heard: Notification, votes: Mapping[Address, Notification]
    ) -> set[Address]:
        """The servers whose last notification agrees with this one."""
        return {voter for voter, kept in votes.items() if self.agree(heard, kept)}

    def agree(self, one: Notification, other: Notification) -> bool:
        """Whether two notifications support the same leader.

        If either sender is still looking, their votes and rounds must be equal. If both
        have a leader, only that leader and its peerEpoch must be, because they may have
        found it in different rounds, or with different zxids. (The source code of
        ZooKeeper 3.9 does not even compare peerEpoch if both are in this server's
        round.)
        """
        if State.LOOKING in (one.state, other.state):
            return (one.vote, one.election_epoch) == (other.vote, other.election_epoch)
        same_leader = one.vote.sid == other.vote.sid
        return same_leader and one.vote.peer_epoch == other.vote.peer_epoch

    # -- having found one --------------------------------------------------------------

    def settle(self, vote: Vote, ctx: Context) -> None:
        """Stop looking, and lead, follow or observe."""
        self.current, self.leader, self.finalizing = vote, address_of(vote.sid), False
        self.state = (
            State.LEADING if self.leader == ctx.me else self.learning_state(ctx)
        )
        ctx.decide(Elected(self.leader, self.logical_clock))
        self.take_office(ctx)

    def learning_state(self, ctx: Context) -> State:
        """The state of a server that does not lead."""
        return State.FOLLOWING if ctx.me in self.quorum.members else State.OBSERVING

    @upon(Notification, when=SETTLED)
    def answer(self, heard: Notification, ctx: Context) -> None:
        """Tell a server that is looking for a leader who the leader is."""
        if heard.state is State.LOOKING and self.has_vote(ctx):
            ctx.reply(Notification(self.state, self.current, self.logical_clock))

    # -- the server that inherits from Elector defines these methods -------------------

    def initial_vote(self) -> Vote:
        """The vote for itself: currentEpoch, last logged zxid, sid. An observer's vote
        is NOBODY.
        """
        raise NotImplementedError(f"{type(self).__name__} must define initial_vote")

    def take_office(self, ctx: Context) -> None:
        """Do what follows the election. `state` and `leader` say how it ended."""
        raise NotImplementedError(f"{type(self).__name__} must define take_office")

    # -- for screens and checks, not for the rules -------------------------------------

    # The board never folds away a step that changes one of these fields.
    board_fields = ("proposal", "logical_clock", "finalizing")

    @property
    def candidate(self) -> Address:
        """The address of the server that it votes for."""
        return address_of(self.proposal.sid)

    def has_data(self) -> bool:
        """Whether the server has a history.

        A history that the cast gave it is in no record, so it outlives a lost disk.
        """
        vote = self.initial_vote()
        without_history = (0, (0, 0))  # epoch 0, and the zxid 0.0
        return (vote.peer_epoch, vote.zxid) > without_history

    def waits_for(self) -> Iterator[Awaited]:
        if self.state is State.LOOKING and self.proposal != NOBODY:
            voters = frozenset(self.supporters(self.my_notification(), self.recvset))
            yield Awaited(f"votes for {self.candidate}", self.quorum, voters)
