"""The library's Multi-Paxos as a replicated log. Its key-value store and its snapshots
are not used.

Instead of snapshots, each server writes its decisions into its journal. Otherwise,
after a restart of all servers, the leader would have to propose the whole log again.
That takes longer than the other servers wait for a leader.
"""

from dataclasses import dataclass
from typing import Any

from consensus_lab.kernel import Address, Context, Recovered, upon
from consensus_lab.kernel.quorum import Majority
from consensus_lab.protocols.multi_paxos import server
from consensus_lab.protocols.multi_paxos.messages import Chosen, Noop, State
from consensus_lab.protocols.replicated_log.messages import Deliver, Submit


@dataclass(init=False)
class MultiPaxos(server.Server):
    """Multi-Paxos behind `Submit` and `Deliver`. A slot is an index. Lamport (2001),
    section 3.
    """

    recorded: int = 0  # the last slot whose decision was found in the journal

    def __init__(self, me: Address, servers: tuple[Address, ...]) -> None:
        quorum = Majority(frozenset(servers))
        super().__init__(quorum=quorum, first=servers[0], snapshot_every=0)

    @upon(Submit, when=State.LEADING)
    def order(self, submit: Submit, ctx: Context) -> None:
        """Propose the command for the next slot."""
        command: Any = submit.command  # The slots hold bytes here, and not requests.
        self.propose(command, ctx)

    def apply(self, command: Any, ctx: Context) -> None:
        """Deliver the command of the next slot, and write the decision to the journal.

        The write is not forced. If a crash loses it, a quorum still has the votes.
        """
        self.applied += 1
        if self.applied > self.recorded:
            ctx.append(Chosen(self.applied, command))
        delivered = None if isinstance(command, Noop) else command
        ctx.decide(Deliver(self.applied, delivered))

    def restore(self, record: Any) -> None:
        """Replay the journal, which also contains decisions."""
        if isinstance(record, Chosen):
            self.decisions[record.slot] = record.command
            self.recorded = record.slot
        else:
            super().restore(record)

    def begin_again(self, recovered: Recovered, ctx: Context) -> None:
        """Deliver the decisions of the journal again, and wait for a leader."""
        self.apply_decisions(ctx)
        super().begin_again(recovered, ctx)
