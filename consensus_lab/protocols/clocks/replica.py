"""Two kinds of replica with a logical clock.

`Replica` runs each command as it arrives. `OrderedReplica` runs the commands in the
order of their stamps.
"""

from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import ClassVar

from consensus_lab.kernel import Address, Context, Process, upon
from consensus_lab.kernel.display import Awaited, everyone
from consensus_lab.protocols.clocks.messages import Deposit, Double, Reached, Stamped


@dataclass
class Replica(Process):
    """A replica of an account, which runs each command as soon as it arrives.

    `met` has every command that has reached this replica, each with the time that the
    replica's own clock gave to that event. `log` has the commands that it has run.
    """

    others: frozenset[Address]
    clock: int = 0
    balance: int = 100
    met: tuple[tuple[int, Stamped], ...] = ()
    log: tuple[Stamped, ...] = ()

    def tick(self, sent_at: int = 0) -> None:
        """Count an event, which is later than this replica's previous event and later
        than the sending of its message.
        """
        self.clock = max(self.clock, sent_at) + 1

    @upon(Deposit)
    @upon(Double)
    def stamp(self, command: Deposit | Double, ctx: Context) -> None:
        """Stamp a client's command with the time, and send it to the other replicas."""
        self.tick()
        stamped = Stamped(self.clock, ctx.me, command)
        ctx.broadcast(self.others, stamped)
        # `met` has each command that this replica knows, with the time of its arrival.
        self.met += ((self.clock, stamped),)
        self.take(stamped, ctx)

    @upon(Stamped)
    def take_from_other(self, stamped: Stamped, ctx: Context) -> None:
        """Advance the clock past the command's timestamp, and accept the command."""
        self.tick(stamped.time)
        self.met += ((self.clock, stamped),)  # note when the command has arrived
        self.take(stamped, ctx)

    def take(self, stamped: Stamped, ctx: Context) -> None:
        """Run the command as it arrives."""
        self.run(stamped, ctx)

    def run(self, stamped: Stamped, ctx: Context) -> None:
        """Apply a command to the state machine.

        The new balance depends only on the old balance and on the command.
        """
        command = stamped.command
        if isinstance(command, Deposit):
            self.balance += command.amount
        else:
            self.balance *= 2
        self.log += (stamped,)
        ctx.decide(self.balance)

    # -- for screens and checks, not for the rules -------------------------------------

    role = "replica"
    key_fields: ClassVar[tuple[str, ...]] = ("clock", "balance")


@dataclass
class OrderedReplica(Replica):
    """A replica that runs the commands in the order of their stamps.

    `heard` has the latest time that each other replica has sent. Links deliver messages
    in order, so nothing with an earlier time can still come from that replica.
    """

    heard: dict[Address, int] = field(default_factory=dict)

    def take(self, stamped: Stamped, ctx: Context) -> None:
        """Keep the command until its turn comes.

        If it is another replica's command, tell all replicas the time of this clock.
        """
        if stamped.origin != ctx.me:
            self.heard[stamped.origin] = stamped.time
            ctx.broadcast(self.others, Reached(self.clock))
        self.run_in_order(ctx)

    @upon(Reached)
    def hear(self, reached: Reached, ctx: Context) -> None:
        """Note how far the sender's clock has advanced, and run the commands that were
        waiting for it.
        """
        self.tick(reached.time)
        self.heard[ctx.sender] = reached.time
        self.run_in_order(ctx)

    def run_in_order(self, ctx: Context) -> None:
        """Run a command once every other replica has reached its time, because no
        earlier command can still arrive.
        """
        reached = min(self.heard.get(other, 0) for other in self.others)
        for stamped in self.waiting():
            if stamped.time <= reached:
                self.run(stamped, ctx)

    def waiting(self) -> list[Stamped]:
        """The commands that have not run yet, in the order of their stamps."""
        done = set(self.log)
        # `met` has all commands that have arrived, each with its time of arrival.
        waiting = (stamped for _, stamped in self.met if stamped not in done)
        return sorted(waiting, key=lambda stamped: stamped.stamp)

    # -- for screens and checks, not for the rules -------------------------------------

    def waits_for(self) -> Iterator[Awaited]:
        """The first waiting command needs every other replica to reach its time."""
        waiting = self.waiting()
        if not waiting:
            return
        needed = waiting[0].time
        heard = frozenset(other for other, time in self.heard.items() if time >= needed)
        # Nobody asks for these timestamps: the other replicas send them by themselves.
        yield Awaited(
            "a newer timestamp", everyone(self.others), heard, comes_unasked=True
        )
