"""Two kinds of copy: a consistent one, and an available one.

Both keep a version of the value on disk, and the newer version wins.
"""

from dataclasses import dataclass

from consensus_lab.kernel import Address, Context, Process, Recovered, upon
from consensus_lab.protocols.copies.messages import (
    Found,
    Get,
    Have,
    Kept,
    OtherOverdue,
    Put,
    Read,
    Unavailable,
    Version,
    Write,
    Written,
)

NOTHING = Version(0, "", "nothing")
OTHER_WITHIN = 1.0
"""Seconds that a copy waits for the other one."""


@dataclass
class Copy(Process):
    """What both kinds of copy share. `version` is the newest version that it knows."""

    me: Address
    other: Address
    version: Version = NOTHING

    def next_version(self, value: str) -> Version:
        """A version that is newer than any that this copy knows."""
        return Version(self.version.number + 1, self.me, value)

    def keep(self, version: Version, ctx: Context) -> None:
        """Write a newer version to disk."""
        if version.order > self.version.order:
            ctx.force(version)
            self.restore(version)  # applies the record to the state in memory

    def restore(self, record: Version) -> None:
        """Keep the newest version."""
        self.version = max(self.version, record, key=lambda version: version.order)

    @upon(Put)
    def take(self, put: Put, ctx: Context) -> None:
        """Store the version that the other copy sends, and acknowledge it."""
        self.keep(put.version, ctx)
        ctx.reply(Kept(put.version))

    @upon(Get)
    def show(self, get: Get, ctx: Context) -> None:
        """Tell the other copy which version this one has."""
        ctx.reply(Have(self.version))


# -- consistent copies -----------------------------------------------------------------
# Neither answers alone. If one cannot reach the other, it refuses its clients.


@dataclass
class ConsistentCopy(Copy):
    """A copy that consults the other copy before it answers a client.

    It handles one request at a time. `writing` and `reading` say which request is
    waiting for the other copy.
    """

    writing: Version | None = None
    reading: bool = False

    @upon(Write)
    def write(self, write: Write, ctx: Context) -> None:
        """Store the new version, and send it to the other copy."""
        if self.is_free(ctx):
            self.writing = self.next_version(write.value)
            self.keep(self.writing, ctx)
            ctx.send(self.other, Put(self.writing))

    @upon(Kept)
    def finish_write(self, kept: Kept, ctx: Context) -> None:
        """Answer the client, because both copies have the new version."""
        if kept.version == self.writing:
            self.answer(Written(kept.version), ctx)

    @upon(Read)
    def read(self, read: Read, ctx: Context) -> None:
        """Ask the other copy: it may have a newer version."""
        if self.is_free(ctx):
            self.reading = True
            ctx.send(self.other, Get())

    @upon(Have)
    def finish_read(self, have: Have, ctx: Context) -> None:
        """Answer with the newer of the two versions."""
        self.keep(have.version, ctx)
        if self.reading:
            self.answer(Found(self.version), ctx)

    @upon(OtherOverdue)
    def refuse(self, overdue: OtherOverdue, ctx: Context) -> None:
        """Reject the request: without the other copy, the answer might be wrong."""
        self.answer(Unavailable(), ctx)

    def is_free(self, ctx: Context) -> bool:
        """Return whether this copy can take a request, and if so start its timer.

        While an earlier request is still waiting, the new client is refused.
        """
        if self.writing or self.reading:
            ctx.decide(Unavailable())
            return False
        ctx.set_timer(OtherOverdue(), OTHER_WITHIN)
        return True

    def answer(self, answer: Written | Found | Unavailable, ctx: Context) -> None:
        """Answer the client, and stop waiting."""
        self.writing, self.reading = None, False
        ctx.cancel_timer(OtherOverdue())
        ctx.decide(answer)


# -- available copies ------------------------------------------------------------------
# Each answers alone. Afterwards it keeps sending its version until the other copy
# acknowledges it.


@dataclass
class AvailableCopy(Copy):
    """A copy that answers at once, and updates the other copy later.

    `behind` is true while the other copy may lack the version that this one has.
    """

    behind: bool = False

    @upon(Write)
    def write(self, write: Write, ctx: Context) -> None:
        """Keep the new version and answer. The other copy learns of it later."""
        version = self.next_version(write.value)
        self.keep(version, ctx)
        ctx.decide(Written(version))
        self.tell_other(ctx)

    @upon(Read)
    def read(self, read: Read, ctx: Context) -> None:
        """Answer with this copy's version."""
        ctx.decide(Found(self.version))

    @upon(OtherOverdue)
    def tell_again(self, overdue: OtherOverdue, ctx: Context) -> None:
        """Send the version again, because the other copy has not answered."""
        self.tell_other(ctx)

    @upon(Recovered)
    def catch_up(self, recovered: Recovered, ctx: Context) -> None:
        """Send the version again, because after a crash this copy does not know which
        version the other one has.
        """
        self.tell_other(ctx)

    def tell_other(self, ctx: Context) -> None:
        """Send the newest version, and wait for an answer."""
        self.behind = True  # the other copy may be behind, until it acknowledges
        ctx.send(self.other, Put(self.version))
        ctx.set_timer(OtherOverdue(), OTHER_WITHIN)

    @upon(Kept)
    def rest(self, kept: Kept, ctx: Context) -> None:
        """Stop sending, because the other copy has the version."""
        if kept.version == self.version:
            self.behind = False
            ctx.cancel_timer(OtherOverdue())
