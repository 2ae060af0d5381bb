"""Lets the simulator forget old writes, so that it can follow real servers for hours in constant time and memory.

Each step copies a server's log, and each check of the invariants reads all logs. So we replace the beginning of each
log with a snapshot, as a real server does. The caller checks the invariants first. Later checks then need to read only
the writes that have come since.
"""

from collections import Counter
from collections.abc import Iterator
from copy import copy
from dataclasses import dataclass, replace
from itertools import islice
from typing import Any

from consensus_lab.kernel import Address, Context, Decision, Disconnected
from consensus_lab.kernel.display import Awaited
from consensus_lab.kernel.state.copying import COPIERS
from consensus_lab.kernel.trace import SECOND
from consensus_lab.protocols.reading import running
from consensus_lab.protocols.zab import messages as m
from consensus_lab.protocols.zab.application import Actions
from consensus_lab.protocols.zab.history import History
from consensus_lab.protocols.zab.invariants import disk_of
from consensus_lab.protocols.zab.peer import Peer
from consensus_lab.protocols.zab.teaching.words.captions import RECENT
from consensus_lab.sim import World
from consensus_lab.sim.append_only import Growing
from consensus_lab.sim.machine import Machine
from consensus_lab.sim.network import Envelope, Network
from consensus_lab.zookeeper.teaching.recordings.stand_in import StandIn
from consensus_lab.zookeeper.teaching.recordings.znodes import EarlierWrites

KEPT = 2 * RECENT
"""The applied transactions that stay in each log. No picture reaches further back, so none shows our snapshots."""
MOST_IN_FLIGHT = 500
"""A link keeps no more messages than this for a receiver that is paused or cut off."""
LONGEST_SILENCE = 10 * SECOND
"""A receiver counts as cut off once a message has waited so long. One that is only busy has a backlog, too."""


class _Outstanding(dict[m.Zxid, Any]):
    """A leader's outstanding writes, each with a frozen set of the servers that have acknowledged it.

    A busy leader has a thousand, and the simulator would copy each set in each step. Frozen ones can be shared.
    """


COPIERS[_Outstanding] = _Outstanding


@dataclass
class ForgetfulStandIn(StandIn):
    """A stand-in whose snapshots have only the last writes, and whose steps stay cheap under load."""

    def propose(self, session: int, cxid: int, operation: Any, ctx: Context) -> None:
        super().propose(session, cxid, operation, ctx)
        outstanding = _Outstanding(self.outstanding)
        if self.last_proposed in outstanding:  # Otherwise it has stepped down.
            outstanding[self.last_proposed] = frozenset(outstanding[self.last_proposed])
        self.outstanding = outstanding

    def forget_acks(self, learner: Address) -> None:
        self.outstanding = _Outstanding({zxid: acks - {learner} for zxid, acks in self.outstanding.items()})

    def waits_for(self) -> Iterator[Awaited]:
        """The board examines each wait, and the later writes wait for the same servers as the first ones."""
        return islice(super().waits_for(), RECENT)

    @property
    def replica(self) -> tuple[str, ...]:
        """The writes that every server still has. The older ones were compared before they were forgotten."""
        return super().replica[-KEPT:]


@dataclass
class _ShortHistory(History):
    """A history of a live board. It differs only in how the simulator copies it."""

    def copy(self) -> _ShortHistory:
        """Copy the two lists, whose items never change. The general copier would examine each item in each step."""
        assert isinstance(self.application, Actions)
        application = Actions(list(self.application.done))
        return _ShortHistory(application, list(self.log), self.base, self.processed, self.last_processed)


COPIERS[_ShortHistory] = _ShortHistory.copy


def longest_log(world: World) -> int:
    """Return the most applied transactions in a log that `forget` can shorten."""
    return max((peer.history.processed for peer in _serving(world).values()), default=0)


def _serving(world: World) -> dict[Address, Peer]:
    """Return the servers in the broadcast phase. Only these know that all they have applied is committed."""
    peers = running(world, Peer)
    return {node: peer for node, peer in peers.items() if peer.zab_state is m.ZabState.BROADCAST}


def forget(world: World, earlier_writes: EarlierWrites) -> World:
    """Return this world with short logs. `earlier_writes` takes the place of all that the servers have delivered."""
    machines = dict(world.machines)
    for node, peer in _serving(world).items():
        machines[node] = _with_short_log(world, node, peer)
    first_node = world.cast.addresses[0]
    return replace(
        world,
        machines=machines,
        network=_without_backlogs(world),
        decisions=Growing([Decision(first_node, earlier_writes)]),
        answers=Growing(),
    )


def _with_short_log(world: World, node: Address, peer: Peer) -> Machine:
    """Return a server's machine with a snapshot in place of its older transactions, in memory and on disk."""
    machine = world.machines[node]
    forgotten_count = peer.history.processed - KEPT
    if forgotten_count <= 0:
        return machine
    last_forgotten = peer.history.log[forgotten_count - 1]
    log_on_disk = disk_of(world, node).log
    if last_forgotten not in log_on_disk:
        return machine  # Its disk lags far behind, and a snapshot must not make a write durable.

    # The state is the list of all applied writes. The snapshot gets the KEPT ones before those that stay in the log.
    state = peer.history.application.snapshot()[-2 * KEPT :]
    history = _ShortHistory(
        application=Actions(list(state)),
        log=peer.history.log[forgotten_count:],
        base=m.Snapshot(last_forgotten.zxid, state[:-KEPT]),
        processed=KEPT,
        last_processed=peer.history.last_processed,
    )
    shortened = copy(peer)  # It may share its other fields, because no step changes a process in place.
    shortened.history = history

    epochs = [record for record in machine.disk.records if isinstance(record, m.AcceptedEpoch | m.CurrentEpoch)]
    later_txns = [m.Logged(txn) for txn in log_on_disk if txn.zxid > last_forgotten.zxid]
    disk = replace(machine.disk, records=Growing([*epochs, history.base, *later_txns]))
    assert machine.node is not None
    return replace(machine, node=machine.node.copy(shortened), disk=disk)


def _without_backlogs(world: World) -> Network:
    """Return the network without the messages that have piled up for a server which hears nothing.

    If the real server hears them after all, its recording says so, and its stand-in gets them then. But a simulated
    branch would see a gap in the proposals. So the link gets a notice that its connection is lost.
    """
    counts = Counter(envelope.link for envelope in world.network.flight)
    serving = _serving(world)
    overfull = []
    for (sender, to), count in counts.items():
        if count > MOST_IN_FLIGHT and to in serving:
            oldest = next(world.network.on((sender, to)))
            if world.machines[to].paused or world.now - oldest.sent > LONGEST_SILENCE:
                overfull.append((sender, to))
    flight = [envelope for envelope in world.network.flight if envelope.link not in overfull]
    for sender, to in overfull:
        serial = next(world.network.on((sender, to))).serial
        flight.append(Envelope(serial, sender, to, Disconnected(sender), world.now, world.steps, depth=1))
    flight.sort(key=lambda envelope: envelope.serial)
    return replace(world.network, flight=tuple(flight))


def unshared(world: World) -> World:
    """Return an equal world that shares no growing list with this one, so that two threads can each continue one."""
    machines = {}
    for node, machine in world.machines.items():
        disk = replace(machine.disk, records=Growing(machine.disk.records))
        machines[node] = replace(machine, disk=disk)
    return replace(world, machines=machines, decisions=Growing(world.decisions), answers=Growing(world.answers))
