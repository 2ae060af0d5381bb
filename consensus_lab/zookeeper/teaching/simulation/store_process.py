"""A store that is no part of ZooKeeper: a disk or a database that the holder of a lock writes to."""

from dataclasses import dataclass
from typing import ClassVar

from consensus_lab.kernel import Context, Process, upon
from consensus_lab.zookeeper.teaching.simulation.messages import Write, Written


@dataclass(kw_only=True)
class Store(Process):
    """`fenced`: it refuses a number that is lower than one it has seen. Otherwise it accepts every write."""

    role: ClassVar[str] = "store"
    fenced: bool
    text: str = ""
    newest: int = -1  # the highest number of a write that it has accepted
    overwritten: str = ""  # describes the first write that it accepted after a write of a later holder

    def takes(self, write: Write) -> bool:
        """Whether the store accepts a write with this number."""
        return not self.fenced or write.token >= self.newest

    @upon(Write)
    def write(self, write: Write, ctx: Context) -> None:
        """Accept or refuse a client's write, which contains the number of its lock."""
        is_accepted = self.takes(write)
        if is_accepted:
            is_from_earlier_holder = write.token < self.newest
            if is_from_earlier_holder and not self.overwritten:
                late = f"number {write.token} after the holder of number {self.newest}"
                self.overwritten = f"{ctx.sender} wrote with {late}"
            self.text = write.text
            self.newest = max(self.newest, write.token)
        ctx.reply(Written(is_accepted))
