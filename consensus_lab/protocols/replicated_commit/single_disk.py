"""The log of a group that has only one server."""

from dataclasses import dataclass

from consensus_lab.kernel import Address, Context, Process, Recovered, upon
from consensus_lab.protocols.replicated_log import Deliver, Submit


@dataclass
class SingleDisk(Process):
    """A log without consensus: an entry is committed as soon as it is on this disk.

    Groups of one are plain two-phase commit again. Their runs are short, which makes
    them the best place to look for a mistake in a state machine.
    """

    me: Address
    servers: tuple[Address, ...]
    commands: tuple[bytes, ...] = ()

    @upon(Submit)
    def append(self, submit: Submit, ctx: Context) -> None:
        """Force the command to disk. All that follows from it waits for that write."""
        ctx.force(submit)
        self.restore(submit)
        ctx.decide(Deliver(len(self.commands), submit.command))

    @upon(Recovered)
    def replay(self, recovered: Recovered, ctx: Context) -> None:
        """After a crash, deliver all entries again."""
        for index, command in enumerate(self.commands, 1):
            ctx.decide(Deliver(index, command))

    def restore(self, record: Submit) -> None:
        self.commands += (record.command,)

    @property
    def leads(self) -> bool:
        return True
