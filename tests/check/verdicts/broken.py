"""Classes and recipes that plainly break a claim for which the bank has no wrong answer that fails as quickly."""

from dataclasses import dataclass, replace
from typing import Any

from consensus_lab.kernel import Context, Process, upon
from consensus_lab.kernel.quorum import Majority
from consensus_lab.protocols import atomic_commit, single_decree
from consensus_lab.protocols.copies.copy import AvailableCopy, ConsistentCopy
from consensus_lab.protocols.election.peer import Peer as Elector
from consensus_lab.protocols.multi_paxos import messages as slots
from consensus_lab.protocols.multi_paxos.server import Server
from consensus_lab.protocols.paxos.acceptor import Acceptor
from consensus_lab.protocols.ping.caller import Caller
from consensus_lab.protocols.ping.server import Server as BoxOffice
from consensus_lab.protocols.three_phase_commit.messages import Commit
from consensus_lab.protocols.three_phase_commit.participant import Participant as ThreePhaseParticipant
from consensus_lab.protocols.two_phase_commit import messages as two_phase
from consensus_lab.protocols.two_phase_commit.participant import Participant
from consensus_lab.protocols.zab.messages import ZERO, Truncated
from consensus_lab.protocols.zab.peer import Peer
from consensus_lab.zookeeper.client import Watcher, ZooKeeper, enter, write


class BooksNothing(BoxOffice):
    def answer(self, request: Any, ctx: Context) -> None:
        self.booked = self.seats
        super().answer(request, ctx)


class NeverReports(Caller):
    def conclude(self, outcome: Any, ctx: Context) -> None:
        pass


class NeverAnswers(ConsistentCopy):
    def answer(self, answer: Any, ctx: Context) -> None:
        pass


class KeepsToItself(AvailableCopy):
    def tell_other(self, ctx: Context) -> None:
        pass


class KeepsItsLock(Participant):
    def conclude(self, verdict: Any, ctx: Context) -> None:
        super().conclude(verdict, ctx)
        self.lock = self.tx


class ReversesItsCommit(Participant):
    def obey(self, verdict: Any, ctx: Context) -> None:
        super().obey(verdict, ctx)
        ctx.decide(two_phase.Abort(self.tx))


class DecidesBothAndKeepsItsLock(ThreePhaseParticipant):
    def refuse(self, tx: str, ctx: Context) -> None:
        ctx.decide(Commit(tx))
        super().refuse(tx, ctx)
        self.lock = tx


class RefusesThoughWilling(ThreePhaseParticipant):
    def agree(self, tx: str, ctx: Context) -> None:
        self.refuse(tx, ctx)


class PaysOutLockedMoney(ThreePhaseParticipant):
    def withdraw(self, withdrawal: Any, ctx: Context) -> None:
        ctx.force(withdrawal)


class VotesForGreen(Acceptor):
    def accept(self, accept: Any, ctx: Context) -> None:
        super().accept(replace(accept, value="green"), ctx)


class StaleReads(Server):
    def serve(self, request: Any, ctx: Context) -> None:
        if isinstance(request.operation, slots.Get):
            ctx.reply(slots.Reply(request.client, request.number, None, 0))
        else:
            super().serve(request, ctx)


class WritesStrayVotes(Server):
    def accept(self, accept: Any, ctx: Context) -> None:
        super().accept(accept, ctx)
        ctx.force(replace(accept, command=slots.Noop()))
        ctx.force(replace(accept, ballot=slots.Ballot(9, "s1"), command=slots.Noop()))
        ctx.force(replace(accept, ballot=slots.BOTTOM, slot=9))


class AnnouncesTooEarly(Server):
    def accept(self, accept: Any, ctx: Context) -> None:
        if accept.slot == 2:
            ctx.decide(slots.Chosen(accept.slot, accept.command))
        super().accept(accept, ctx)


class ServesNobody(Server):
    def serve(self, request: Any, ctx: Context) -> None:
        pass


class Alone:
    """Takes one server for a quorum. With quorums that intersect, no rule can make two leaders."""

    def __post_init__(self) -> None:
        self.quorum: Any = Majority(self.quorum.members, 1)


@dataclass(kw_only=True)
class ElectsItself(Alone, Elector):
    pass


@dataclass(kw_only=True)
class LeadsAlone(Alone, Peer):
    pass


class DropsWhatItDelivers(Peer):
    def announce(self, txn: Any, ctx: Context) -> None:
        super().announce(txn, ctx)
        ctx.force(Truncated(ZERO))


class LosesTheFirstOfItsLog(Peer):
    def announce(self, txn: Any, ctx: Context) -> None:
        super().announce(txn, ctx)
        if txn.zxid.counter == 2:
            self.history.log = self.history.log[1:]


async def enters_without_a_lock(zk: ZooKeeper) -> None:
    await enter("/lock")
    await zk.exists("/")


async def reads_what_is_not_there(zk: ZooKeeper) -> None:
    await zk.get("/nothing")


async def waits_for_nobody(zk: ZooKeeper) -> None:
    created = Watcher()
    await zk.exists("/nothing", watch=created)
    await created


async def writes_with_an_older_number(zk: ZooKeeper) -> None:
    await write("new", 2)
    await write("old", 1)


@dataclass
class DecidesAlone(Process):
    """Each server follows its own wish."""

    me: str
    servers: tuple[str, ...]
    willing: bool

    @upon(atomic_commit.Begin)
    def begin(self, begin: Any, ctx: Context) -> None:
        ctx.decide(atomic_commit.Commit() if self.willing else atomic_commit.Abort())
        if self.me == self.servers[0]:
            ctx.broadcast(self.servers[1:], begin)


class AbortsAtOnce(DecidesAlone):
    def begin(self, begin: Any, ctx: Context) -> None:
        ctx.decide(atomic_commit.Abort())


@dataclass
class DecidesEveryProposal(Process):
    me: str
    servers: tuple[str, ...]

    @upon(single_decree.Propose)
    def propose(self, proposal: single_decree.Propose, ctx: Context) -> None:
        ctx.decide(proposal.value)


class DecidesItsName(DecidesEveryProposal):
    def propose(self, proposal: single_decree.Propose, ctx: Context) -> None:
        ctx.decide(self.me)
