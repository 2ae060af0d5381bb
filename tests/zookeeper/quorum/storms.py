"""Storms over whole servers, with what ZooKeeper promises to its clients checked on the way and at the end."""

from bisect import bisect_right
from collections.abc import Iterable
from dataclasses import replace
from itertools import pairwise
from random import Random

from consensus_lab.protocols.zab.invariants import peers
from consensus_lab.protocols.zab.messages import Txn, ZabState
from consensus_lab.sim import Submit, World
from consensus_lab.sim.chance import Uniform
from consensus_lab.sim.conditions import CALM, STORMY, Conditions
from consensus_lab.sim.pickers import Seeded, steps_of
from consensus_lab.zookeeper.core.txns import decode_txn
from consensus_lab.zookeeper.teaching.simulation.whole_servers import Hears, long_of, whole_ensemble
from consensus_lab.zookeeper.wire.opcodes import OpCode
from tests.protocols.zab.running import checked, mended, settle
from tests.zookeeper.quorum.clients import CONNECTIONS, Client, Seen

ROUGH = replace(STORMY, latency=Uniform(0.005, 0.1), disk=Uniform(0.002, 0.15), crash=0.02, reset=0.02, most_faults=10)
"""Some disks are slower than the network, so an acknowledgement that does not wait for its disk is found out."""


def play(world: World, clients: list[Client], seed: int, conditions: Conditions, steps: int) -> World:
    """Let clients ask and faults strike. After every step the invariants hold."""
    picker = Seeded(seed, conditions)
    for _ in range(steps):
        heard = len(world.answers)
        for client in clients:
            said = client.speak(world)
            if said is not None:
                world = checked(world.step(Submit(*said)))
        for step in steps_of(world, picker, steps=1):
            world = checked(step)
        world = told(world, clients, heard)
    return world


def told(world: World, clients: list[Client], since: int) -> World:
    """Carry to the clients what was said since then."""
    for envelope in list(world.answers)[since:]:
        if isinstance(envelope.message, Hears):
            clients[envelope.message.connection // CONNECTIONS].hear(envelope.message, world.steps)
    return world


def check_promises(world: World, clients: list[Client]) -> None:
    """Check what needs the whole log.

    A transaction in a journal may be discarded later: by TRUNC, or by a snapshot that does not contain it. And one that
    a server gets in a snapshot is never delivered there. So only deliveries, and what clients were told, are certain.
    """
    delivered = {long_of(each.value.zxid): each.value for each in world.decisions if isinstance(each.value, Txn)}
    answered = [(client, write) for client in clients for write in client.writes.values() if write.answered]
    for client, write in answered:
        txn = delivered[write.zxid]
        assert (txn.session, txn.cxid) == (client.session, write.xid), "what was acknowledged was delivered"
    for (_, one), (_, other) in pairwise(sorted(answered, key=lambda each: each[1].zxid)):
        assert one.asked < other.answered, "writes are linearizable: no later one stands before an earlier one"
    check_reads([txn.body for txn in delivered.values()], [seen for client in clients for seen in client.reads])


def check_reads(delivered: Iterable[bytes], reads: list[Seen]) -> None:
    """Check that each read shows the last change up to its zxid. All clients read and write the same node."""
    written = [decode_txn(body) for body in delivered]
    changes = {0: b""} | {each.header.zxid: each.txn.data for each in written if each.header.type == OpCode.set_data}
    for seen in reads:
        assert changes.setdefault(seen.mzxid, seen.value) == seen.value, "a change has one value for all"
    certain = sorted(changes)
    for seen in reads:
        last = certain[bisect_right(certain, seen.zxid) - 1]
        assert seen.mzxid == last, "a read tells the state as of its zxid"


def is_done(world: World) -> bool:
    """Everybody has a leader, and nothing is under way."""
    return world.at_rest and all(peer.zab_state is ZabState.BROADCAST for peer in peers(world).values())


def storm(seed: int, conditions: Conditions, steps: int, observers: tuple[str, ...] = ()) -> list[Client]:
    world = settle(World.of(whole_ensemble(3 + len(observers), observers=observers)), seed)
    clients = [Client(number, Random(f"{seed} {number}")) for number in range(3)]
    world = play(world, clients, seed, conditions, steps)
    heard = len(world.answers)
    world = told(settle(mended(world), seed, steps=20_000), clients, heard)
    world = play(world, clients, seed, CALM, 60)
    for step in steps_of(world, Seeded(seed, CALM), steps=20_000, until=is_done):
        world = checked(step)
    assert is_done(world)
    check_promises(world, clients)
    assert len({peer.replica for peer in peers(world).values()}) == 1, "all trees are equal"
    return clients
