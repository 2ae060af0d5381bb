"""Classes that break the claims of the small protocols `clocks`, `transactions` and `voting`."""

from consensus_lab.kernel import Context
from consensus_lab.protocols.clocks.replica import OrderedReplica
from consensus_lab.protocols.transactions.client import Client
from consensus_lab.protocols.transactions.messages import Commit, Done
from consensus_lab.protocols.transactions.store import Store
from consensus_lab.protocols.voting.acceptors import Acceptor
from consensus_lab.protocols.voting.messages import Accept


class CountsAlone(OrderedReplica):
    def tick(self, sent_at: int = 0) -> None:
        self.clock += 1


class RunsNothing(OrderedReplica):
    def run_in_order(self, ctx: Context) -> None:
        pass


class CommitsNothing(Store):
    def commit(self, commit: Commit, ctx: Context) -> None:
        ctx.reply(Done())
        self.release(ctx.sender, ctx)


class NeverEnds(Client):
    def end(self, outcome: str, ctx: Context) -> None:
        pass


class AcceptsNothing(Acceptor):
    def may_accept(self, proposal: Accept) -> bool:
        return False
