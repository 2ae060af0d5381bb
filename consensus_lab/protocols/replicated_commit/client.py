"""A client of the bank."""

from collections.abc import Mapping
from dataclasses import dataclass

from consensus_lab.kernel import Address, Context, upon
from consensus_lab.kernel.client import PATIENCE, AskAgain, Client
from consensus_lab.protocols.replicated_commit.messages import (
    COORDINATOR,
    SHARDS,
    Balance,
    Reply,
    Request,
)


@dataclass(kw_only=True)
class Teller(Client):
    """The usual client, but it asks only the group that can answer."""

    groups: Mapping[str, tuple[Address, ...]]  # the servers of each group

    def ask(self, timer: AskAgain, ctx: Context) -> None:
        """Ask a shard for a balance, and the coordinator for anything else."""
        operation = self.open
        if isinstance(operation, Balance):
            group = SHARDS[operation.account]
        else:
            group = COORDINATOR
        ctx.broadcast(self.groups[group], Request(ctx.me, self.number, operation))
        ctx.set_timer(timer, *PATIENCE)

    @upon(Reply)
    def hear_bank(self, reply: Reply, ctx: Context) -> None:
        """Announce the first reply to the open request."""
        self.hear(reply, ctx)
