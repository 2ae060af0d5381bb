"""From a world of our ZAB servers to the state of Zab.tla that it stands for.

Read it beside the specification's list of variables: each is a short method here. A server that is down is one that is
LOOKING there, with what its disk holds. A server whose connection has broken will hear of that before anything else,
and is at the end of its role already: so a broken connection is lost on both ends at once, as in Zab.tla.
"""

from collections.abc import Iterator
from functools import cached_property
from typing import Any

from consensus_lab.kernel import Address, Cast
from consensus_lab.kernel.quorum import Majority
from consensus_lab.protocols.zab import messages as words
from consensus_lab.protocols.zab.invariants import disk_of
from consensus_lab.protocols.zab.learner_handler import LearnerHandler, Stage
from consensus_lab.protocols.zab.peer import Peer
from consensus_lab.sim import World
from tests.check.models.zab_spec_state import (
    BROADCAST,
    DISCOVERY,
    ELECTION,
    FOLLOWING,
    LEADING,
    LOOKING,
    SYNCHRONIZATION,
    Committed,
    Heard,
    History,
    Message,
    Received,
    Server,
    State,
    Zxid,
    last_zxid,
)
from tests.check.refinement.wires import (
    Sender,
    epoch_ack,
    is_lost,
    is_registered,
    ledger,
    on_connection,
    to_itself,
    to_leader,
    to_learner,
    transaction,
    underway,
)

PHASES = {
    words.ZabState.ELECTION: ELECTION,
    words.ZabState.DISCOVERY: DISCOVERY,
    words.ZabState.SYNCHRONIZATION: SYNCHRONIZATION,
    words.ZabState.BROADCAST: BROADCAST,
}


def abstract(world: World) -> State:
    """The state of Zab.tla that this world stands for. The oracle and what the properties need are left empty."""
    return Abstraction(world).state


def voters(cast: Cast) -> list[Address]:
    """Zab.tla knows no observers: nobody who counts ever waits for one."""
    peer = next(iter(cast.processes.values()))
    assert isinstance(peer, Peer)
    assert isinstance(peer.quorum, Majority), "Zab.tla counts majorities"
    return sorted(peer.quorum.members)


class Abstraction:
    """One world, seen in the words of Zab.tla. Servers are numbered from 0 there, by their names here."""

    def __init__(self, world: World) -> None:
        self.world = world
        self.names = voters(world.cast)
        self.peers = {name: peer for name, peer in world.processes.items() if isinstance(peer, Peer)}

    @property
    def state(self) -> State:
        servers = tuple(map(self.server, self.names))
        return State(servers, None, tuple(tuple(self.channel(i, j) for j in self.names) for i in self.names))

    def number(self, name: Address) -> int:
        return self.names.index(name)

    # -- what every server has -----------------------------------------------------------------------------------------

    def server(self, name: Address) -> Server:
        if name not in self.peers:
            return self.switched_off(name)
        peer, nobody = self.peers[name], (None,) * len(self.names)
        common = (peer.accepted_epoch, peer.current_epoch, self.history(name), self.committed(peer))
        if peer.state is words.State.LEADING:
            return self.leading(name, peer)
        if peer.state is words.State.FOLLOWING and not self.has_lost_its_leader(name):
            leader = self.number(self.leader(peer)) if peer.connected else None
            return Server(FOLLOWING, PHASES[peer.zab_state], *common, frozenset(), nobody, nobody, nobody, 0, leader)
        return Server(LOOKING, ELECTION, *common, frozenset(), nobody, nobody, nobody, 0, None)

    def switched_off(self, name: Address) -> Server:
        """What Restart leaves: the disk."""
        disk, nobody = disk_of(self.world, name), (None,) * len(self.names)
        history = self.recorded(name)
        return Server(LOOKING, ELECTION, disk.accepted, disk.current, history, Committed(), frozenset(),
                      nobody, nobody, nobody, 0, None)  # fmt: skip

    @cached_property
    def _histories(self) -> dict[Address, History]:
        return {}

    def history(self, name: Address) -> History:
        """What its state comes from, and what is logged and not applied yet."""
        if name not in self._histories:
            kept = self.peers[name].history
            self._histories[name] = (*ledger(kept.application.snapshot()), *map(transaction, kept.pending))
        return self._histories[name]

    def recorded(self, name: Address) -> History:
        """As its journal tells it, of a server that is down."""
        first = self.world.cast.processes[name]
        assert isinstance(first, Peer)
        history: History = tuple(map(transaction, first.history.log))
        for record in self.world.journal(name):
            match record:
                case words.Logged(txn):
                    history = (*history, transaction(txn))
                case words.Truncated(zxid):
                    history = tuple(known for known in history if known.zxid <= zxid)
                case words.Snapshot(_, state):
                    history = ledger(state)
        return history

    def committed(self, peer: Peer) -> Committed:
        """lastCommitted: how far it knows that all is committed."""
        history = self.history(words.address_of(peer.sid))
        index = sum(known.zxid <= peer.last_committed for known in history)
        return Committed(index, last_zxid(history[:index]))

    # -- what a follower has -------------------------------------------------------------------------------------------

    def leader(self, peer: Peer) -> Address:
        return str(peer.leader)

    def has_lost_its_leader(self, name: Address) -> bool:
        peer = self.peers[name]
        return peer.connected and is_lost(self.world, self.leader(peer), name)

    def follows(self, name: Address, leader: Address) -> bool:
        """Its own end of a connection: connectInfo."""
        peer = self.peers.get(name)
        is_following = peer is not None and peer.state is words.State.FOLLOWING and peer.connected
        return is_following and self.peers[name].leader == leader and not self.has_lost_its_leader(name)

    # -- what a leader has ---------------------------------------------------------------------------------------------

    def leading(self, name: Address, peer: Peer) -> Server:
        me = self.number(name)
        learners = {j: peer.handlers[j] for j in self.names if self.is_learner(name, j)}
        heard = {j: handler.stage for j, handler in learners.items()}
        cepochs = peer.connecting | {j for j, stage in heard.items() if stage is not Stage.CONNECTED}
        counted = peer.electing | {name}
        ackes = counted | {j for j, stage in heard.items() if stage in (Stage.SYNCING, Stage.SYNCED)}
        acklds = peer.entered | {j for j, stage in heard.items() if stage is Stage.SYNCED}
        history = tuple(known._replace(acks=self.acknowledged(name, peer, known.zxid)) for known in self.history(name))
        return Server(
            LEADING,
            PHASES[peer.zab_state],
            peer.accepted_epoch,
            peer.current_epoch,
            history,
            self.committed(peer),
            frozenset({me, *map(self.number, learners)}),
            self.received(cepochs, name, heard, (Stage.REGISTERED, Stage.ACKED, Stage.SYNCING, Stage.SYNCED),
                          Heard(epoch=peer.epoch - 1)),
            self.received(ackes, name, heard, (Stage.ACKED, Stage.SYNCING, Stage.SYNCED),
                          Heard(epoch=peer.current_epoch, history=self.history(name))),
            self.received(acklds, name, heard, (Stage.SYNCED,), Heard()),
            peer.last_proposed.counter,
            None,
        )  # fmt: skip

    def is_learner(self, name: Address, j: Address) -> bool:
        """The leader's end of a connection: learners."""
        handler = self.peers[name].handlers.get(j)
        if handler is None or is_lost(self.world, j, name):
            return False
        return is_registered(handler.stage, self.packets(j, name, handler))

    def packets(self, j: Address, name: Address, handler: LearnerHandler) -> list[Any]:
        """What learner j has told leader `name`, on the connection that stands."""
        return list(on_connection(underway(self.world, j, name), handler.connection))

    def received(
        self, members: set[Address], name: Address, heard: dict[Address, Stage], stages: tuple[Stage, ...], what: Heard
    ) -> Received:
        """cepochRecv, ackeRecv or ackldRecv. Of what was in them a leader here keeps only what it came to: `what`."""

        def entry(j: Address) -> Heard | None:
            if j not in members:
                return None
            return what._replace(connected=j == name or heard.get(j) in stages)

        return tuple(map(entry, self.names))

    def acknowledged(self, name: Address, peer: Peer, zxid: Zxid) -> frozenset[int]:
        """ackSid. Of what is committed a leader here counts no longer: then it is whoever has no ACK underway."""
        outstanding = peer.outstanding.get(words.Zxid(*zxid))
        if outstanding is not None:
            return frozenset(map(self.number, outstanding))
        return frozenset(self.number(j) for j in self.names if not self.owes(j, name, zxid))

    def owes(self, j: Address, leader: Address, zxid: Zxid) -> bool:
        """Whether j's acknowledgement of this is underway, be it together with all that came with NEWLEADER."""
        return any(
            message.kind == "ACKLD" or (message.kind == "ACK" and message.zxid <= zxid)
            for message in self.channel(j, leader)
        )

    # -- channels ------------------------------------------------------------------------------------------------------

    @cached_property
    def _channels(self) -> dict[tuple[Address, Address], tuple[Message, ...]]:
        return {}

    def channel(self, i: Address, j: Address) -> tuple[Message, ...]:
        """msgs[i][j]: what the receiver will hear, and heed. What was said on another connection it will not."""
        if (i, j) not in self._channels:
            self._channels[i, j] = tuple(self._messages(i, j))
        return self._channels[i, j]

    def _messages(self, i: Address, j: Address) -> Iterator[Message]:
        receiver = self.peers.get(j)
        if receiver is None:
            return
        if receiver.state is words.State.LEADING:
            yield from self.to_itself(j) if i == j else self.to_leader(i, j)
        elif self.follows(j, i):
            packets = on_connection(underway(self.world, i, j), receiver.connection)
            yield from to_learner(receiver, packets, self.history(j))

    def to_itself(self, name: Address) -> Iterator[Message]:
        return to_itself(underway(self.world, name, name), self.peers[name].epoch)

    def to_leader(self, i: Address, j: Address) -> Iterator[Message]:
        leader = self.peers[j]
        if not self.is_learner(j, i):
            return
        handler = leader.handlers[i]
        sender = self.sender(i)
        if self.is_put_off(leader, i, handler) and handler.summary is not None:
            yield epoch_ack(handler.summary, sender)
        yield from to_leader(self.packets(i, j, handler), sender, synchronising=handler.stage is Stage.SYNCING)

    def sender(self, name: Address) -> Sender:
        peer = self.peers.get(name)
        return Sender(peer.current_epoch, self.history(name)) if peer else Sender(0, ())

    def is_put_off(self, leader: Peer, learner: Address, handler: LearnerHandler) -> bool:
        """An ACKEPOCH that does not count, for its sender had accepted this epoch before: to be answered later.

        In Zab.tla it would count. But nobody can tell whether it has been taken already, until it is answered.
        """
        return (
            handler.stage is Stage.ACKED
            and leader.zab_state is words.ZabState.DISCOVERY
            and learner not in leader.electing
        )
