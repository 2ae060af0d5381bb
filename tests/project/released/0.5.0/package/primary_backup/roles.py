"""The primary and its backups."""

from dataclasses import dataclass

from consensus_lab.kernel import Address, Context, Process, Recovered, upon

from .messages import Acknowledge, Replicate, Retry, Stored, Write


@dataclass
class Primary(Process):
    """It stores the first value that it is asked for. `have_it` are the backups that have acknowledged."""

    backups: frozenset[Address]
    value: str | None = None
    have_it: frozenset[Address] = frozenset()

    @upon(Write)
    def write(self, write: Write, ctx: Context) -> None:
        """Force the first value to disk, and send it to the backups."""
        if self.value is None:
            self.value = write.value
            ctx.force(Replicate(write.value))
            self.replicate(write, ctx)

    @upon(Retry)
    @upon(Recovered)
    def replicate(self, why: object, ctx: Context) -> None:
        """Send the value to the backups that have not acknowledged it."""
        if self.value is not None:
            ctx.broadcast(self.backups - self.have_it, Replicate(self.value))
            ctx.set_timer(Retry(), 1.0)

    @upon(Acknowledge)
    def count(self, acknowledge: Acknowledge, ctx: Context) -> None:
        """Decide when the last backup has acknowledged."""
        if self.value is not None and ctx.sender not in self.have_it:
            self.have_it |= {ctx.sender}
            if self.have_it == self.backups:
                ctx.cancel_timer(Retry())
                ctx.decide(Stored(self.value))
                ctx.broadcast(self.backups, Stored(self.value))

    def restore(self, record: Replicate) -> None:
        self.value = record.value

    # -- for screens and checks, not for the rules --

    role = "primary"


@dataclass
class Backup(Process):
    """It keeps a copy of the primary's value."""

    value: str | None = None

    @upon(Replicate)
    def copy(self, replicate: Replicate, ctx: Context) -> None:
        """Force the value to disk, and acknowledge it."""
        if self.value is None:
            self.value = replicate.value
            ctx.force(replicate)
        ctx.reply(Acknowledge())

    @upon(Stored)
    def learn(self, stored: Stored, ctx: Context) -> None:
        """Announce that every node has the value."""
        ctx.decide(stored)

    def restore(self, record: Replicate) -> None:
        self.value = record.value

    # -- for screens and checks, not for the rules --

    role = "backup"
