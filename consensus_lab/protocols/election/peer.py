"""A server that takes part in elections, and then connects to the elected leader.

In ZooKeeper, the protocol ZAB would follow the election. Here the followers and
observers, together called learners, only connect. A leader without a quorum of learners
gives up, and so does a learner without its leader. Both then look for a leader again. A
server notices such a loss by a broken connection, by a message, or by `LeaderLost` from
its host.

A learner numbers its connections, and ignores messages of earlier ones. In ZooKeeper,
TCP does that.
"""

from dataclasses import dataclass, field

from consensus_lab.kernel import Address, Context, Disconnected, Recovered, Start, upon
from consensus_lab.protocols.election.elector import Elector
from consensus_lab.protocols.election.messages import (
    NOBODY,
    Closed,
    ConnectTimeout,
    Follow,
    InitLimit,
    LeaderLost,
    State,
    Vote,
    Welcome,
    Zxid,
    address_of,
)

LEARNING = (State.FOLLOWING, State.OBSERVING)
CONNECT_WITHIN = 0.2  # seconds
CONNECT_TRIES = 5
INIT_LIMIT = 10.0  # seconds


@dataclass
class Peer(Elector):
    """A server of an ensemble, up to the point where ZAB begins.

    Apache ZooKeeper 3.9, QuorumPeer.

    The contents of its disk are configuration here, because an election writes nothing.
    """

    # The epoch of the last leader whose history this server has taken over.
    current_epoch: int = field(kw_only=True)
    # The latest epoch that a leader has proposed to it. Votes do not use this epoch.
    accepted_epoch: int = field(kw_only=True)
    last_zxid: Zxid = field(kw_only=True)
    # A leader's learners are the servers that follow or observe it, including itself.
    learners: frozenset[Address] = frozenset()
    # A leader is established once it has had a quorum of learners. A learner is
    # established once its leader has accepted it.
    established: bool = False
    connection: int = 0  # how many connections it has opened as a learner
    tries: int = 0  # how often it has sent Follow to its present leader

    def initial_vote(self) -> Vote:
        """The vote for itself. An observer has no vote."""
        voter = address_of(self.sid) in self.quorum.members
        return Vote(self.current_epoch, self.last_zxid, self.sid) if voter else NOBODY

    # -- looking, at first and again ---------------------------------------------------

    @upon(Start)
    @upon(Recovered)
    def begin(self, switched_on: Start | Recovered, ctx: Context) -> None:
        """Look for a leader when the server starts."""
        self.look_for_leader(ctx)

    @upon(LeaderLost, when=(State.LEADING, *LEARNING))
    def give_up(self, lost: LeaderLost, ctx: Context) -> None:
        """Close the connections, and look for a leader again."""
        leads = self.state is State.LEADING
        partners = self.learners - {ctx.me} if leads else {str(self.leader)}
        ctx.broadcast(partners, Closed())
        if not self.established:
            # It was still waiting for a quorum of learners, or for its leader.
            ctx.cancel_timer(InitLimit() if leads else ConnectTimeout())
        self.learners = frozenset()
        self.established = False
        self.tries = 0
        self.look_for_leader(ctx)

    # -- after an election -------------------------------------------------------------

    def take_office(self, ctx: Context) -> None:
        """As a leader, wait for a quorum of learners. As a learner, connect to the
        leader.
        """
        if self.state is State.LEADING:
            ctx.set_timer(InitLimit(), INIT_LIMIT)
            self.enlist(ctx.me, ctx)  # The leader counts as one of its own learners.
        else:
            self.connection += 1  # The number tells this connection from older ones.
            self.call(ctx)

    def call(self, ctx: Context) -> None:
        """Connect to the leader, which may not know yet that it leads, or not lead any
        more.
        """
        self.tries += 1
        ctx.send(str(self.leader), Follow(self.connection))
        ctx.set_timer(ConnectTimeout(), CONNECT_WITHIN)

    @upon(ConnectTimeout, when=LEARNING)
    def call_again(self, overdue: ConnectTimeout, ctx: Context) -> None:
        """Reconnect, and after several attempts look for another leader."""
        if self.tries < CONNECT_TRIES:
            self.call(ctx)
        else:
            self.give_up(LeaderLost(), ctx)

    @upon(Follow, when=State.LEADING)
    def welcome(self, follow: Follow, ctx: Context) -> None:
        """Accept a learner."""
        ctx.reply(Welcome(follow.connection))
        self.enlist(ctx.sender, ctx)

    def enlist(self, learner: Address, ctx: Context) -> None:
        """Add a learner. With a quorum of learners the leader is established."""
        self.learners |= {learner}
        if not self.established and self.quorum.reached(self.learners):
            self.established = True
            ctx.cancel_timer(InitLimit())

    @upon(Welcome, when=LEARNING)
    def learn(self, welcomed: Welcome, ctx: Context) -> None:
        """Handle the leader's answer.

        An answer on an earlier connection does not count, because the leader may have
        forgotten this learner since.
        """
        if (
            ctx.sender == self.leader
            and welcomed.connection == self.connection
            and not self.established
        ):
            self.established = True
            ctx.cancel_timer(ConnectTimeout())

    @upon(InitLimit, when=State.LEADING)
    def abdicate(self, limit: InitLimit, ctx: Context) -> None:
        """Look for a leader again, because too few learners connected.

        They changed their vote or are down (ZOOKEEPER-3109).
        """
        self.give_up(LeaderLost(), ctx)

    # -- losing each other -------------------------------------------------------------

    @upon(Closed, when=LEARNING)
    def be_left(self, closed: Closed, ctx: Context) -> None:
        """Look for a leader again, unless the message is about an earlier
        connection.
        """
        # Links are FIFO, so a Closed that arrives before the leader's Welcome belongs
        # to an earlier connection.
        if ctx.sender == self.leader and self.established:
            self.give_up(LeaderLost(), ctx)

    @upon(Disconnected, when=LEARNING)
    def lose_leader(self, lost: Disconnected, ctx: Context) -> None:
        """Look for a leader again, because the connection is lost."""
        if lost.peer == self.leader:
            self.give_up(LeaderLost(), ctx)

    @upon(Closed, when=State.LEADING)
    @upon(Disconnected, when=State.LEADING)
    def lose_learner(self, reason: Closed | Disconnected, ctx: Context) -> None:
        """Remove a learner. An established leader without a quorum looks for a leader
        again.
        """
        self.learners -= {ctx.sender}
        if self.established and not self.quorum.reached(self.learners):
            self.give_up(LeaderLost(), ctx)

    # -- for screens and checks, not for the rules -------------------------------------

    role = "server"
    key_fields = ("state", "candidate", "leader", "last_zxid")
