"""The pings by which a leader and its learners notice that the other side is silent.

They belong to ZAB, and the election's stories and searches leave them out, so that a
run ends when a leader is elected. But a pause or a partition breaks no connection, and
only missing pings show it. So they are added when a user branches off from a story.
"""

from functools import cache

from consensus_lab.kernel import Address, Context, Disconnected, Process, message, upon
from consensus_lab.presentation.labels import shown, worded_in
from consensus_lab.protocols.election.messages import Closed, LeaderLost, State, Welcome
from consensus_lab.protocols.election.peer import LEARNING, Peer

PING_EVERY = 1.0  # seconds: half of tickTime
SYNC_LIMIT = 10.0  # seconds: syncLimit ticks


@message
class Ping:
    """Leader to learner, and back: I am still here.

    Apache ZooKeeper 3.9, LearnerHandler.ping.
    """


@message
class Tick:
    """Timer of a leader: it is time to ping. Apache ZooKeeper 3.9, Leader.lead."""


@message
class ReadTimeout:
    """Timer: no ping has come from this leader or learner.

    Apache ZooKeeper 3.9, QuorumPeer.syncLimit.
    """

    peer: Address


class PingingPeer(Peer):
    """A server that gives up a silent leader or learner.

    Apache ZooKeeper 3.9, Leader.lead and Learner.ping.
    """

    def partners(self, ctx: Context) -> list[Address]:
        """The servers from which it expects pings."""
        if self.state in LEARNING:
            return [str(self.leader)] if self.established else []
        return sorted(self.learners - {ctx.me})

    def watch(self, ctx: Context) -> None:
        """Set the timers of the present role."""
        for peer in self.partners(ctx):
            ctx.set_timer(ReadTimeout(peer), SYNC_LIMIT)
        if self.state is State.LEADING:
            ctx.set_timer(Tick(), PING_EVERY)

    # The next four rules add the timers for pings to those of `Peer`: when a leader
    # gains a learner, when a learner is welcomed, and when either side is lost.
    def enlist(self, learner: Address, ctx: Context) -> None:
        super().enlist(learner, ctx)
        self.watch(ctx)

    def learn(self, welcomed: Welcome, ctx: Context) -> None:
        super().learn(welcomed, ctx)
        self.watch(ctx)

    def lose_learner(self, reason: Closed | Disconnected, ctx: Context) -> None:
        ctx.cancel_timer(ReadTimeout(ctx.sender))
        super().lose_learner(reason, ctx)

    def give_up(self, lost: LeaderLost, ctx: Context) -> None:
        for timer in (Tick(), *map(ReadTimeout, self.partners(ctx))):
            ctx.cancel_timer(timer)
        super().give_up(lost, ctx)

    @upon(Tick, when=State.LEADING)
    def ping(self, tick: Tick, ctx: Context) -> None:
        """Ping all learners."""
        ctx.broadcast(self.partners(ctx), Ping())
        ctx.set_timer(tick, PING_EVERY)

    @upon(Ping)
    def hear_ping(self, ping: Ping, ctx: Context) -> None:
        """Give the sender the whole syncLimit again. A learner answers."""
        if ctx.sender in self.partners(ctx):
            ctx.set_timer(ReadTimeout(ctx.sender), SYNC_LIMIT)
            if self.state in LEARNING:
                ctx.reply(ping)

    @upon(ReadTimeout)
    def lose_patience(self, silence: ReadTimeout, ctx: Context) -> None:
        """Close the silent connection. Without a leader or a quorum, look for a leader
        again.
        """
        has_lost_leader = self.state in LEARNING
        remaining = self.learners - {silence.peer}
        if has_lost_leader or (self.established and not self.quorum.reached(remaining)):
            self.give_up(LeaderLost(), ctx)
        else:
            self.learners -= {silence.peer}
            ctx.send(silence.peer, Closed())


def with_pings(peer: Process, ctx: Context) -> None:
    """Let a server ping from now on. It keeps the rules of its own class, also wrong
    ones.
    """
    if isinstance(peer, Peer):
        original_class: type = type(peer)
        peer.__class__ = _pinging(original_class)
    if isinstance(peer, PingingPeer):
        peer.watch(ctx)


@cache
def _pinging(original_class: type) -> type[Peer]:
    """A subclass that adds the rules of `PingingPeer`, under the original's name."""
    bases = (PingingPeer, original_class)
    namespace = {"__module__": original_class.__module__}
    return type(original_class.__name__, bases, namespace)


# -- for screens and checks, not for the rules -----------------------------------------

shown(Ping, Tick, heartbeat=True)
worded_in(".teaching.words.messages", __name__)
