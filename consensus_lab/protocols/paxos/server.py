"""A server: proposer, acceptor and learner in one process, as Paxos is usually run."""

from collections.abc import Iterator
from dataclasses import dataclass
from functools import cache
from typing import Any, cast

from consensus_lab.kernel import Context, upon
from consensus_lab.kernel.display import Awaited
from consensus_lab.protocols.paxos.acceptor import Acceptor
from consensus_lab.protocols.paxos.learner import LEARN_WITHIN, Learner
from consensus_lab.protocols.paxos.messages import (
    Ballot,
    Decided,
    NothingLearned,
    State,
)
from consensus_lab.protocols.paxos.proposer import Proposer


@dataclass(kw_only=True)
class Server(Proposer, Acceptor, Learner):
    """All three roles. Lamport, Paxos Made Simple (2001), section 2.5: "each process
    plays the role of" all of them.

    A message from one role to another goes to the server itself. The three roles share
    their state.
    """

    def next_ballot(self, ctx: Context) -> Ballot:
        """A ballot that is also higher than any this server has promised."""
        self.seen = max(self.seen, self.promised)
        return super().next_ballot(ctx)

    def tell(self, ballot: Ballot, decided: Decided, ctx: Context) -> None:
        """Tell the other learners, which also informs their proposers."""
        ctx.broadcast(self.audience, decided)
        Proposer.be_told(self, decided, ctx)

    @upon(Decided)
    def be_told(self, decided: Decided, ctx: Context) -> None:
        """Learn the value, and stop proposing."""
        Learner.be_told(self, decided, ctx)
        Proposer.be_told(self, decided, ctx)

    @upon(NothingLearned)
    def inquire(self, overdue: NothingLearned, ctx: Context) -> None:
        """Ask the server's own proposer."""
        ctx.set_timer(NothingLearned(), *LEARN_WITHIN)
        if self.state is State.IDLE:
            self.prepare(ctx)

    # -- for screens and checks, not for the rules -------------------------------------

    role = "server"
    key_fields = ("state", "ballot", "promised", "accepted", "chosen")

    def waits_for(self) -> Iterator[Awaited]:
        yield from Proposer.waits_for(self)
        yield from Learner.waits_for(self)


def server_of(*roles: type[Proposer | Acceptor | Learner]) -> type[Server]:
    """A server class with these classes for its roles.

    A rule that one of them overrides is overridden in the server, too.
    """
    custom_roles = tuple(role for role in roles if role not in Server.__bases__)
    return _server_with(custom_roles)  # type: ignore[arg-type]


@cache
def _server_with(custom_roles: tuple[Any, ...]) -> type[Server]:
    """Make a subclass of `Server` that also inherits from these subclasses of roles.

    It is cached, so that two casts with the same roles have the same class of servers.
    """
    if not custom_roles:
        return Server
    subclass = type("Server", (Server, *custom_roles), {})
    return cast(type[Server], dataclass(kw_only=True)(subclass))
