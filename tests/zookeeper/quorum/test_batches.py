"""A batch of transactions does what its parts do one by one, at every role and however it is cut."""

from collections import defaultdict
from dataclasses import replace
from functools import cache
from types import CellType, FunctionType

import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st

from consensus_lab.kernel import Append, Cast, Context, Decide, Effect, Force, Send
from consensus_lab.protocols.zab import cast
from consensus_lab.protocols.zab.application import Counter, Total
from consensus_lab.protocols.zab.invariants import peers
from consensus_lab.protocols.zab.messages import (
    ACK,
    COMMIT,
    DIFF,
    INFORM,
    LEADERINFO,
    NEWLEADER,
    PROPOSAL,
    SNAP,
    UPTODATE,
    Logged,
    LoggedRun,
    State,
    SyncRequest,
    Txn,
    Zxid,
)
from consensus_lab.protocols.zab.reconfig import ChangingPeer
from consensus_lab.protocols.zab.server import COUNTER_LIMIT
from consensus_lab.sim import Submit, World
from consensus_lab.sim.conditions import CALM, STORMY
from consensus_lab.sim.pickers import Seeded, steps_of
from consensus_lab.zookeeper.quorum.batches import (
    Acks,
    Commits,
    Informs,
    Missed,
    Prepared,
    Proposals,
    numbers,
    with_missed,
)
from consensus_lab.zookeeper.quorum.peer import QuorumPeer
from tests.protocols.zab.running import assert_memory_is_disk, checked, leader_of, mended, settle, take

OF_BATCHES = """ON_CONNECTION in_batches propose_batch hear_acks commit follow_proposals follow_commits observe_batch
    catch_up_with persist_history takes_batches one_by_one queue_proposal queue_commit is_in_snapshot
    continues see_any"""


def with_members_for_batches(server: type) -> type:
    """A subclass with copies of those members of `QuorumPeer`, in which ``super()`` leads to `server`."""
    class_cell = CellType()
    members = {name: getattr(QuorumPeer, name) for name in OF_BATCHES.split()}
    for name, member in members.items():
        if isinstance(member, FunctionType) and member.__closure__:
            members[name] = FunctionType(member.__code__, member.__globals__, name, member.__defaults__, (class_cell,))
            vars(members[name]).update(vars(member))  # the marks of `@upon`
    return type("WithBatches", (server,), {**members, "__classcell__": class_cell})


class BatchPeer(with_members_for_batches(ChangingPeer)):
    """The lessons' server, which replicates a counter, with a real server's methods for batches."""

    def queue(self, learner, packets, ctx):
        super().queue(learner, with_missed(packets) if self.in_batches else packets, ctx)


class OneByOne(BatchPeer):
    """The same server, which takes every batch apart."""

    in_batches = False


class Made(Counter):
    """An application whose transactions are made before they come to the leader, as ZooKeeper's are."""

    def prepare(self, session: int, operation: Total) -> Total:
        return operation


@cache
def settled(observers: tuple[str, ...] = ()) -> World:
    """Four servers that serve, each of which handles batches."""
    return settle(World.of(cast(4, peer=BatchPeer, observers=observers, ticking=False)))


def txns_after(last: Zxid, count: int) -> tuple[Txn, ...]:
    zxids = (Zxid(last.epoch, last.counter + n) for n in range(1, count + 1))
    return tuple(Txn(zxid, 7, zxid.counter, Total(zxid.counter)) for zxid in zxids)


PARTS = {
    Proposals: lambda batch: [PROPOSAL(txn) for txn in batch.txns],
    Informs: lambda batch: [INFORM(txn) for txn in batch.txns],
    Acks: lambda batch: [ACK(zxid) for zxid in numbers(batch.first, batch.last)],
    Commits: lambda batch: [COMMIT(zxid) for zxid in numbers(batch.first, batch.last)],
    LoggedRun: lambda batch: [Logged(txn) for txn in batch.txns],
    Missed: lambda batch: [packet for txn in batch.txns for packet in (PROPOSAL(txn), COMMIT(txn.zxid))],
}


def taken_apart(effects: list[Effect]) -> dict[str, list[object]]:
    """What is said to each, written and announced, packet by packet. Between two receivers no order is promised."""
    found = defaultdict(list)
    for effect in effects:
        match effect:
            case Send(to, message, eager):
                parts = PARTS.get(type(message), lambda one: [one])(message)
                found[to] += [(part, eager) for part in parts]
            case Force(record) | Append(record):
                found["disk"] += PARTS.get(type(record), lambda one: [one])(record)
            case Decide(value):
                found["announced"].append(value)
    return dict(found)


class Twins:
    """One server that handles batches, and its twin that takes them apart."""

    def __init__(self, world: World, address: str):
        peer = peers(world)[address]
        self.address = address
        self.both, self.effects = [], ([], [])
        for kind in (BatchPeer, OneByOne):
            twin = peer.clone()
            twin.__class__, twin.history.application = kind, Made(twin.history.application.value)
            self.both.append(twin)

    def tell(self, sender: str, message: object) -> None:
        """Tell both. What each does, and what it knows afterwards, must be the same."""
        self.tell_both(sender, message)
        self.assert_alike()

    def tell_both(self, sender: str, message: object) -> None:
        for twin, effects in zip(self.both, self.effects, strict=True):
            ctx = Context(self.address, sender)
            twin.receive(message, ctx)
            effects += ctx.effects

    def assert_alike(self) -> None:
        assert taken_apart(self.effects[0]) == taken_apart(self.effects[1])
        assert self.both[0].facts() == self.both[1].facts()


CUTS = st.lists(st.integers(1, 5), min_size=1, max_size=6)


@pytest.mark.long
@settings(max_examples=100)
@given(CUTS, CUTS, st.randoms(use_true_random=False), st.booleans(), st.integers(1, 8))
def test_a_leader(proposed, acknowledged, random, observed, synced_at):
    """Proposals in batches of any lengths; from each disk, acknowledgements in other batches, in any order.

    A batched write waits for the last one of its batch, so it may be committed later than by itself, never earlier.
    """
    world = settled(("n1",) if observed else ())
    twins = Twins(world, leader_of(world))
    last = first = twins.both[0].last_proposed
    for twin in twins.both:
        twin.syncs[Zxid(first.epoch, min(synced_at, sum(proposed)))] = [("n2", SyncRequest(9, 1))]
    for count in proposed:
        txns = txns_after(last, count)
        last = txns[-1].zxid
        twins.tell_both(twins.address, Prepared(txns))
    came = dict.fromkeys(sorted(set(peers(world)) - {"n1"} if observed else peers(world)), first.counter)
    while behind := [each for each, counter in came.items() if counter < last.counter]:
        who = random.choice(behind)
        upto = min(came[who] + random.choice(acknowledged), last.counter)
        twins.tell_both(who, Acks(Zxid(last.epoch, came[who] + 1), Zxid(last.epoch, upto)))
        came[who] = upto
        batched, single = (twin.last_committed for twin in twins.both)
        assert batched <= single
        assert all(zxid > single for zxid in twins.both[0].outstanding), "no batch waits that a quorum has"
    assert twins.both[0].last_committed == last
    for effects in twins.effects:  # only its ACKs to itself differ: there are none for batched writes
        effects[:] = [each for each in effects if not isinstance(each, Send) or each.to != twins.address]
    twins.assert_alike()


def test_a_batch_in_which_the_counter_runs_over_is_proposed_only_up_to_there():
    """Its last transactions have the next epoch, which another leader may begin (ZOOKEEPER-1277)."""
    world = settled()
    leader = peers(world)[str(leader_of(world))].clone()
    epoch, leader.history.application = leader.epoch, Made()
    leader.last_proposed = Zxid(epoch, COUNTER_LIMIT - 2)
    zxids = Zxid(epoch, COUNTER_LIMIT - 1), Zxid(epoch, COUNTER_LIMIT), Zxid(epoch + 1, 0), Zxid(epoch + 1, 1)
    ctx = Context(f"n{leader.sid}", f"n{leader.sid}")
    leader.receive(Prepared(tuple(Txn(zxid, 7, 1, Total(1)) for zxid in zxids)), ctx)
    assert leader.state is State.LOOKING
    assert [record.txn.zxid for record in taken_apart(ctx.effects)["disk"]] == [zxids[0]]


@settings(max_examples=50)
@given(CUTS, CUTS)
def test_a_follower(proposed, committed):
    world = settled()
    leader = leader_of(world)
    twins = Twins(world, next(address for address in sorted(peers(world)) if address != leader))
    last = first = peers(world)[leader].last_proposed
    for count in proposed:
        txns = txns_after(last, count)
        last = txns[-1].zxid
        twins.tell(leader, Proposals(txns))
        twins.tell(leader, Proposals(txns))  # said again, as after a synchronisation: they are here already
    at = first.counter
    for count in committed:
        if at < last.counter:
            upto = min(at + count, last.counter)
            twins.tell(leader, Commits(Zxid(last.epoch, at + 1), Zxid(last.epoch, upto)))
            at = upto


@pytest.mark.parametrize("wrong", [(2, 2), (1, 9)], ids=["not the next one", "more than is here"])
def test_a_follower_that_is_told_to_commit_what_it_cannot(wrong):
    world = settled()
    leader = leader_of(world)
    twins = Twins(world, next(address for address in sorted(peers(world)) if address != leader))
    last = peers(world)[leader].last_proposed
    twins.tell(leader, Proposals(txns_after(last, 3)))
    twins.tell(leader, Commits(*(Zxid(last.epoch, last.counter + counter) for counter in wrong)))
    assert twins.both[0].alarm


def test_an_observer():
    world = settled(("n1",))
    twins = Twins(world, "n1")
    last = peers(world)[leader_of(world)].last_proposed
    twins.tell(leader_of(world), Informs(txns_after(last, 4)))
    assert twins.both[0].state is State.OBSERVING
    assert twins.both[0].last_committed.counter == last.counter + 4


@given(st.lists(st.tuples(st.sampled_from([PROPOSAL, COMMIT, NEWLEADER]), st.integers(1, 3)), max_size=12))
def test_what_a_learner_lacks_is_gathered_in_order(told) -> None:
    txns = {txn.zxid.counter: txn for txn in txns_after(Zxid(1, 0), 3)}
    packets = [PROPOSAL(txns[each]) if kind is PROPOSAL else kind(Zxid(1, each)) for kind, each in told]
    parts = [part for packet in with_missed(packets) for part in PARTS.get(type(packet), lambda one: [one])(packet)]
    assert parts == packets


@pytest.mark.parametrize("observers", [(), ("n1",)])
def test_a_learner_that_is_brought_up_to_date(observers: tuple[str, ...]) -> None:
    """From a wrong beginning, too: then it leaves its leader."""
    twins = Twins(being_synchronised(observers), "n1")
    leader = str(twins.both[0].leader)
    twins.tell(leader, LEADERINFO(Zxid(2, 0)))
    twins.tell(leader, DIFF(Zxid(1, 5)))
    twins.tell(leader, Missed(txns_after(Zxid(1, 1), 4)))
    twins.tell(leader, NEWLEADER(Zxid(2, 0)))
    assert twins.both[0].log == tuple(Zxid(1, counter) for counter in range(1, 6))
    twins.tell(leader, Missed(txns_after(Zxid(1, 1), 1) + txns_after(Zxid(1, 4), 1)))


LACKED = (*txns_after(Zxid(1, 1), 3), *txns_after(Zxid(2, 0), 3))
"""What a learner lacks after 1.1: the end of the first epoch, and the second."""


@settings(max_examples=60)
@given(
    st.sampled_from([(), ("n1",)]),
    st.booleans(),
    st.lists(st.tuples(st.integers(0, 5), st.integers(1, 6), st.sampled_from([Missed, PROPOSAL, COMMIT])), max_size=5),
)
def test_a_learner_that_is_told_anything(observers: tuple[str, ...], has_snapshot: bool, told) -> None:
    twins = Twins(being_synchronised(observers), "n1")
    leader = str(twins.both[0].leader)
    twins.tell(leader, LEADERINFO(Zxid(3, 0)))
    twins.tell(leader, SNAP(Zxid(1, 1), 1) if has_snapshot else DIFF(Zxid(2, 3)))
    twins.tell(leader, Missed(LACKED[:2]))
    for first, count, kind in told:
        txns = LACKED[first : first + count]
        words = [Missed(txns)] if kind is Missed else [kind(txn if kind is PROPOSAL else txn.zxid) for txn in txns]
        for word in words:
            twins.tell(leader, word)
    twins.tell(leader, NEWLEADER(Zxid(3, 0)))
    twins.tell(leader, UPTODATE())


@cache
def being_synchronised(observers: tuple[str, ...]) -> World:
    """Server n1 has the transaction 1.1, and has just connected to its leader."""
    world = World.of(cast(4, peer=BatchPeer, observers=observers, ticking=False, logs=("1.1", "1.3", "1.3", "1.3")))
    for step in steps_of(world, Seeded(1, CALM), until=lambda world: peers(world)["n1"].connected):
        world = step.world
    return world


def ensemble(observers: tuple[str, ...]) -> Cast:
    made = cast(4, peer=BatchPeer, observers=observers, logs=("1.3", "1.3", "1.1", ""), window=2)
    for server in made.processes.values():
        server.history.application = Made(server.history.application.value)
    return made


@pytest.mark.long
@settings(max_examples=25)
@example(1, (), [1, 1, 1, 1])
@given(st.integers(0, 2**32), st.sampled_from([(), ("n1",)]), st.lists(st.integers(1, 6), min_size=1, max_size=6))
def test_in_storms_the_invariants_hold_for_batches(seed: int, observers, batches):
    world = settle(World.of(ensemble(observers)), seed)
    for turn, count in enumerate(batches):
        leader = leader_of(world)
        if leader is not None and world.machines[leader].running:  # a paused one takes no request
            last = peers(world)[leader].last_proposed
            world = take(world, Submit(leader, Prepared(txns_after(last, count))))
        for step in steps_of(world, Seeded(seed + turn, replace(STORMY, crash=0.02, reset=0.03)), steps=60):
            world = checked(step)
            assert_memory_is_disk(world)
    settle(mended(world), seed)
