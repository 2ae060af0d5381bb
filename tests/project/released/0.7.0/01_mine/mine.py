"""mine: servers vote, and one of them becomes the leader. Change this into a protocol of your own.

    consensus-lab run mine.py                  one run without faults
    consensus-lab play mine.py                 step through it
    consensus-lab check mine.py --crashes 1    search every schedule
    consensus-lab run story.txt                  the story beside this file
    pytest                                       the tests beside this file
"""

from __future__ import annotations

from dataclasses import dataclass

from consensus_lab.kernel import Address, Cast, Context, Process, invariant, message, upon

# -- messages, records in a journal, and decisions --------------------------------------------------------------------


@message
class Stand:
    """The client asks a server to stand for election."""


@message
class RequestVote:
    """A server asks every other server for its vote."""


@message
class Vote:
    """A server votes for the one that asked."""


@message
class Voted:
    """In the journal of a server: it has given its vote to this candidate."""

    candidate: Address


@message
class Leader:
    """The leader tells all others that it leads. It is also what each server decides."""

    name: Address


# -- the rules of a server --------------------------------------------------------------------------------------------


@dataclass
class Server(Process):
    """Fields without a default are the server's configuration; the others are its state."""

    me: Address
    others: frozenset[Address]
    voted_for: Address | None = None
    votes: frozenset[Address] = frozenset()

    @upon(Stand)
    def stand(self, stand: Stand, ctx: Context) -> None:
        """Vote for yourself, and ask all others."""
        if self.voted_for is None:
            self.vote_for(self.me, ctx)
            self.votes = frozenset({self.me})
            ctx.broadcast(self.others, RequestVote())

    @upon(RequestVote)
    def answer(self, request: RequestVote, ctx: Context) -> None:
        """Vote for the first server that asks."""
        if self.voted_for in (None, ctx.sender):
            self.vote_for(ctx.sender, ctx)
            ctx.reply(Vote())

    @upon(Vote)
    def count(self, vote: Vote, ctx: Context) -> None:
        """Lead when more than half of all servers have voted for you."""
        self.votes |= {ctx.sender}
        more_than_half = (len(self.others) + 1) // 2 + 1
        if len(self.votes) == more_than_half:
            ctx.decide(Leader(self.me))
            ctx.broadcast(self.others, Leader(self.me))

    @upon(Leader)
    def follow(self, leader: Leader, ctx: Context) -> None:
        """Follow the leader."""
        ctx.decide(leader)

    def vote_for(self, candidate: Address, ctx: Context) -> None:
        """Write the vote to disk before anybody hears of it."""
        ctx.force(Voted(candidate))
        self.voted_for = candidate

    def restore(self, record: Voted) -> None:
        """After a crash, a server reads its journal: record by record."""
        self.voted_for = record.candidate


# -- what must always be true, and who plays --------------------------------------------------------------------------


@invariant("ONE LEADER", "no two servers lead")
def one_leader(view) -> str | None:
    """None if it holds; else who breaks it."""
    leaders = sorted({decision.value.name for decision in view.decisions})
    return f"{' and '.join(leaders)} both lead" if len(leaders) > 1 else None


INVARIANTS = (one_leader,)


def cast(servers: int = 3, server: type[Server] | None = None) -> Cast:
    """The servers s1, s2 and so on. `server` may be a class of yours, as in `run mine.py:MyServer`."""
    names = [f"s{number}" for number in range(1, servers + 1)]
    return Cast(
        "mine",
        {name: (server or Server)(name, frozenset(names) - {name}) for name in names},
        requests=tuple((name, Stand()) for name in names[:2]),
        invariants=INVARIANTS,
    )
