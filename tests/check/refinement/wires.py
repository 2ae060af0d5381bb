"""What is on its way between a leader and a learner, in the words of Zab.tla.

A message of the specification may be several packets of ours (NEWLEADER with its history is DIFF, TRUNC or SNAP, then
proposals with their commits, then NEWLEADER), and a learner keeps some of them in mind before it acts on them. What it
only keeps in mind it has not yet taken, in the words of the specification: so a stream begins with that.
"""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import Any

from consensus_lab.kernel import Address, Disconnected, Send
from consensus_lab.protocols.zab.learner_handler import Stage
from consensus_lab.protocols.zab.messages import (
    ACK,
    ACKEPOCH,
    COMMIT,
    FOLLOWERINFO,
    LEADERINFO,
    NEWLEADER,
    PROPOSAL,
    SNAP,
    TRUNC,
    UPTODATE,
    Closed,
    Connect,
    Txn,
    Zxid,
)
from consensus_lab.protocols.zab.peer import Peer
from consensus_lab.sim import World
from tests.check.models.zab_spec_state import NO_ZXID, History, Message, Transaction, last_zxid
from tests.check.refinement.ensemble import Kept


def transaction(txn: Txn) -> Transaction:
    """As Zab.tla has it, with nobody's acknowledgement. Its value is whose request it was, and which."""
    return Transaction(txn.zxid, 1000 * txn.session + txn.cxid, frozenset(), txn.zxid.epoch)


def underway(world: World, sender: Address, to: Address) -> Iterator[Any]:
    """What one has said and the other not heard: what is in flight, then what waits for the sender's disk."""
    yield from (envelope.message for envelope in world.network.on((sender, to)))
    node = world.machines[sender].node
    for _, effect in node.held if node else ():
        if isinstance(effect, Send) and effect.to == to:
            yield effect.message


def on_connection(packets: Iterable[Any], connection: int) -> Iterator[Any]:
    """Those that belong to this connection: it ends where it is closed, lost or made anew."""
    for packet in packets:
        if isinstance(packet, Closed | Disconnected):
            return
        if isinstance(packet, Connect) and packet.connection != connection:
            return
        yield packet


def is_lost(world: World, sender: Address, to: Address) -> bool:
    """Whether the connection has broken, and the receiver will hear of that before it hears anything else."""
    return any(isinstance(packet, Disconnected) for packet in underway(world, sender, to))


# -- from the leader ---------------------------------------------------------------------------------------------------


def ledger(state: Kept) -> History:
    """The history that a snapshot's state stands for."""
    return tuple(map(transaction, state.txns))


def to_learner(learner: Peer, packets: Iterable[Any], history: History) -> tuple[Message, ...]:
    """What a learner with this history is still to take of what its leader has sent on their connection."""
    packets = list(packets)
    start = history if learner.received is None else ledger(learner.received.state)
    stream = _Stream(start, list(map(transaction, learner.not_logged)), list(learner.to_commit))
    if not any(isinstance(packet, NEWLEADER) for packet in packets):
        stream.say_what_is_queued()
        stream.serving = not learner.not_logged and learner.zab_state.value == "broadcast"
    for packet in packets:
        stream.read(packet)
    return tuple(stream.messages)


class _Stream:
    """A learner's packets being read ahead: `messages` is what they come to."""

    def __init__(self, history: History, queued: list[Transaction], commits: list[Zxid]) -> None:
        self.history = history
        self.queued = queued  # packetsNotLogged
        self.commits = commits  # packetsCommitted
        self.entered = False  # NEWLEADER was read
        self.serving = False  # UPTODATE was read
        self.messages: list[Message] = []

    def read(self, packet: Any) -> None:
        """The next packet. What Zab.tla has no word for (DIFF, PING, SYNC, REVALIDATE) says nothing there."""
        match packet:
            case LEADERINFO(zxid):
                self.messages.append(Message("NEWEPOCH", epoch=zxid.epoch))
            case TRUNC(zxid):
                self.history = tuple(known for known in self.history if known.zxid <= zxid)
            case SNAP(_, state):
                self.history = ledger(state)
            case PROPOSAL(txn):
                self.hear_of(transaction(txn))
            case COMMIT(zxid):
                self.hear_commit(zxid)
            case NEWLEADER(zxid):
                self.take_history(zxid.epoch)
            case UPTODATE():
                self.messages.append(Message("COMMITLD", zxid=self.committed))
                self.serving = True

    def hear_of(self, proposed: Transaction) -> None:
        if self.entered:
            self.messages.append(propose(proposed))
        else:
            self.queued.append(proposed)

    def hear_commit(self, zxid: Zxid) -> None:
        """Before UPTODATE a commit is no message of Zab.tla: COMMITLD says how far all is committed by then."""
        if self.serving:
            self.messages.append(Message("COMMIT", zxid=zxid))
        else:
            self.commits.append(zxid)

    def take_history(self, epoch: int) -> None:
        """NEWLEADER: what came with its commit belongs to the history, the rest follows as proposals."""
        count = len(self.commits)
        self.history, self.queued, self.commits = (*self.history, *self.queued[:count]), self.queued[count:], []
        self.messages.append(Message("NEWLEADER", epoch=epoch, history=self.history))
        self.say_what_is_queued()

    def say_what_is_queued(self) -> None:
        self.entered = True
        self.messages += map(propose, self.queued)

    @property
    def committed(self) -> tuple[int, int]:
        return self.commits[-1] if self.commits else last_zxid(self.history)


def propose(proposed: Transaction) -> Message:
    return Message("PROPOSE", zxid=proposed.zxid, value=proposed.value)


# -- to the leader -----------------------------------------------------------------------------------------------------


@dataclass(frozen=True)
class Sender:
    """What is said of a learner in what it says."""

    current_epoch: int
    history: History


def to_leader(packets: Iterable[Any], sender: Sender, *, synchronising: bool) -> Iterator[Message]:
    """What a learner has told its leader. The first ACK of one that is being synchronised is the one for NEWLEADER."""
    for packet in packets:
        match packet:
            case FOLLOWERINFO(zxid):
                yield Message("CEPOCH", epoch=zxid.epoch)
            case ACKEPOCH():
                yield epoch_ack(packet, sender)
            case ACK(zxid) if zxid.counter:
                yield Message("ACK", zxid=zxid)
            case ACK() if synchronising:
                yield Message("ACKLD", zxid=NO_ZXID)
                synchronising = False


def epoch_ack(ack: ACKEPOCH, sender: Sender) -> Message:
    """With the whole history, of which the packet names the last zxid only."""
    epoch = sender.current_epoch if ack.current_epoch == -1 else ack.current_epoch
    history = tuple(known for known in sender.history if known.zxid <= ack.zxid)
    return Message("ACKEPOCH", epoch=epoch, history=history)


def to_itself(packets: Iterable[Any], epoch: int) -> Iterator[Message]:
    """What a leader's own disk has told it, of the epoch that it leads."""
    for packet in packets:
        if isinstance(packet, ACK) and packet.zxid.epoch == epoch:
            if packet.zxid.counter:
                yield Message("ACK", zxid=packet.zxid)
            else:
                yield Message("ACKLD", zxid=NO_ZXID)


def is_registered(stage: Stage, packets: Iterable[Any]) -> bool:
    """Whether a learner has told its leader, or is about to, who it is."""
    return stage is not Stage.CONNECTED or any(isinstance(packet, FOLLOWERINFO) for packet in packets)
