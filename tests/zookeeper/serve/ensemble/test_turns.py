"""No turn of the event loop grows with the history: a long one is sent, and applied, in parts."""

import asyncio
from collections.abc import Iterable, Iterator
from itertools import pairwise
from pathlib import Path
from typing import Any

import pytest

from consensus_lab.protocols.zab import messages as m
from consensus_lab.protocols.zab.learner_handler import sync_follower
from consensus_lab.protocols.zab.messages import Zxid
from consensus_lab.zookeeper.core.database import Database
from consensus_lab.zookeeper.core.replay import replay_all
from consensus_lab.zookeeper.quorum.batches import Missed, with_missed
from consensus_lab.zookeeper.quorum.packets import PacketReader, encode_newleader, packet
from consensus_lab.zookeeper.quorum.snapshots import SIGNATURE
from consensus_lab.zookeeper.serve.ensemble import bus
from consensus_lab.zookeeper.serve.ensemble import member as member_module
from consensus_lab.zookeeper.serve.ensemble.bus import AT_ONCE, in_pieces
from consensus_lab.zookeeper.serve.ensemble.snapshots import body_of
from tests.zookeeper.serve.ensemble.scripted import lead, lead_until_it_serves, playing
from tests.zookeeper.serve.ensemble.test_files import leader, txn
from tests.zookeeper.serve.ensemble.test_scripted_peers import creation

MANY = 3000


class Turns:
    """Counts the turns of the event loop."""

    def __init__(self) -> None:
        self.count = 0
        self._next = asyncio.get_running_loop().call_soon(self._turn)

    def _turn(self) -> None:
        self.count += 1
        self._next = asyncio.get_running_loop().call_soon(self._turn)

    def stop(self) -> None:
        self._next.cancel()


def test_a_leader_tells_a_learner_all_that_it_lacks_in_one_message(tmp_path: Path) -> None:
    history = leader(tmp_path, logged=MANY, committed=MANY)
    diff, missed = with_missed(sync_follower(history, Zxid(1, 5), 500, MANY).queue)
    assert isinstance(diff, m.DIFF)
    assert isinstance(missed, Missed)
    assert len(missed.txns) == MANY - 5


def test_and_writes_it_in_pieces() -> None:
    txns = [txn(counter) for counter in range(1, MANY)]

    async def story() -> None:
        turns, last, reader, proposed = Turns(), -1, PacketReader(1 << 20), []
        async for piece in in_pieces(txns):
            (missed,) = reader.feed(piece)
            assert isinstance(missed, Missed)
            assert len(missed.txns) <= AT_ONCE
            assert turns.count > last
            last = turns.count
            proposed += missed.txns
        turns.stop()
        assert proposed == txns

    asyncio.run(story())


@pytest.mark.long
def test_a_follower_applies_what_it_lacked_in_parts(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    async def story() -> None:
        turns, parts = Turns(), list[tuple[int, int]]()

        def apply(database: Database, records: Iterable[bytes]) -> None:
            records = list(records)
            parts.append((turns.count, len(records)))
            replay_all(database, records)

        monkeypatch.setattr(member_module, "replay_all", apply)
        async with playing(tmp_path, 1) as ensemble:
            learners = await ensemble.elect(3)
            line = await learners.get()
            missed = bus.encode_packet(Missed(tuple(map(creation, range(1, MANY + 1)))))
            await lead(line, 2, bus.encode_packet(m.DIFF(Zxid(1, MANY))) + missed)
            line.say(m.PING(Zxid(2, 0)))
            await line.hear(m.PING)  # the process handles it when all is applied
            assert f"/{MANY}" in ensemble.member.database.tree.nodes
            assert ensemble.member.mode == "follower"
        turns.stop()
        assert sum(size for _, size in parts) == MANY
        assert max(size for _, size in parts) <= member_module.AT_ONCE
        assert len({turn for turn, _ in parts}) == len(parts)

    asyncio.run(story())


@pytest.mark.long
def test_a_follower_reads_what_it_lacked_in_parts(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    feed = PacketReader.feed

    async def story() -> None:
        turns, parts = Turns(), list[tuple[int, int]]()

        def read(reader: PacketReader, data: bytes) -> Iterator[Any]:
            parts.append((turns.count, len(data)))
            return feed(reader, data)

        async with playing(tmp_path, 1) as ensemble:
            learners = await ensemble.elect(3)
            missed = bus.encode_packet(Missed(tuple(map(creation, range(1, MANY + 1)))))
            monkeypatch.setattr(PacketReader, "feed", read)
            await lead(await learners.get(), 2, bus.encode_packet(m.DIFF(Zxid(1, MANY))) + missed)
            monkeypatch.undo()
            assert ensemble.member.process.history.last_logged == Zxid(1, MANY)
        turns.stop()
        assert max(size for _, size in parts) <= bus.MOST_READ < len(missed)

    asyncio.run(story())


@pytest.mark.long
def test_proposals_that_come_meanwhile_are_logged_in_their_order(tmp_path: Path) -> None:
    """A follower that logged a later one first would acknowledge the earlier ones without having them."""
    new = [creation(counter, epoch=2) for counter in range(1, MANY)]

    async def story() -> None:
        async with playing(tmp_path, 1) as ensemble:
            learners = await ensemble.elect(3)
            line = await learners.get()
            missed = bus.encode_packet(Missed(tuple(map(creation, range(1, MANY + 1)))))
            await lead_until_it_serves(line, 2, bus.encode_packet(m.DIFF(Zxid(1, MANY))) + missed)
            for write in new:  # some come while the process waits, and the last of these in the turn when it goes on
                line.say(m.PROPOSAL(write))
                await asyncio.sleep(0)
            line.say(*(m.COMMIT(txn.zxid) for txn in new), m.PING(Zxid(2, 0)))
            await line.hear(m.PING)
            assert f"/2.{MANY - 1}" in ensemble.member.database.tree.nodes

    asyncio.run(story())


def test_a_tree_that_a_snapshot_replaces_is_freed_in_parts(tmp_path: Path) -> None:
    """Else each snapshot from a leader would cost the memory of a whole tree for ever."""
    snapshot = packet(15, 2 << 32) + b"".join(body_of(Database())) + SIGNATURE

    async def story() -> None:
        async with playing(tmp_path, 1) as ensemble:
            learners = await ensemble.elect(3)
            line = await learners.get()
            old = ensemble.member.database.tree
            for counter in range(MANY):
                old.create(f"/{counter}", b"", None, 0, -1, 1, 0)
            await lead(line, 2, snapshot)
            sizes = [len(old.nodes)]
            while old.nodes:
                await asyncio.sleep(0)
                sizes.append(len(old.nodes))
            assert len(ensemble.member.database.tree.nodes) > 1
            assert max(before - after for before, after in pairwise(sizes)) <= member_module.AT_ONCE

    asyncio.run(story())


def test_a_learner_that_was_busy_while_it_connected_keeps_the_connection(tmp_path: Path) -> None:
    """After a long turn its timer fires before it hears of the connection, and it asks for the same one again."""

    async def story() -> None:
        async with playing(tmp_path, 1) as ensemble:
            learners = await ensemble.elect(3)
            line, member = await learners.get(), ensemble.member
            await line.hear(m.FOLLOWERINFO)
            member.bus.send("n1", "n3", m.Connect(member.process.connection))
            line.say(m.LEADERINFO(Zxid(1, 0)))
            await line.hear(m.ACKEPOCH)
            line.say(m.DIFF(Zxid(0, 0)), encode_newleader(m.NEWLEADER(Zxid(1, 0)), ""))
            await line.hear(m.ACK)
            assert learners.empty()

    asyncio.run(story())
