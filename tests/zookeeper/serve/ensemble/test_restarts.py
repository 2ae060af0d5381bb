"""A server is ended and starts again with its files. A test plays the others."""

import asyncio
from contextlib import suppress
from pathlib import Path

import pytest

from consensus_lab.protocols.zab import messages as m
from consensus_lab.protocols.zab.messages import Zxid
from consensus_lab.zookeeper.core.database import Database
from consensus_lab.zookeeper.quorum.batches import Acks
from consensus_lab.zookeeper.quorum.packets import packet
from consensus_lab.zookeeper.quorum.snapshots import SIGNATURE
from consensus_lab.zookeeper.serve.ensemble.snapshots import body_of
from tests.zookeeper.serve.ensemble.scripted import HungUp, PeerConnection, lead, playing
from tests.zookeeper.serve.ensemble.test_scripted_peers import creation

pytestmark = pytest.mark.long


async def follow_and_log(learners: asyncio.Queue[PeerConnection]) -> None:
    """Lead the follower into epoch 1, and let it log a transaction."""
    line = await learners.get()
    await lead(line, 1)
    line.say(m.PROPOSAL(creation(1)), m.COMMIT(Zxid(1, 1)))
    await line.hear(m.ACK, Acks)
    line.close()


def test_after_a_restart_a_follower_does_not_cut_its_log_before_a_received_snapshot(tmp_path: Path) -> None:
    """Its older snapshot and log lack what the received one contained, so it asks for another snapshot."""

    async def follow_and_receive() -> None:
        async with playing(tmp_path, 1) as ensemble:
            learners = await ensemble.elect(3)
            await follow_and_log(learners)
            await lead(await learners.get(), 2, packet(15, 1 << 32 | 9) + b"".join(body_of(Database())) + SIGNATURE)

    async def cut() -> None:
        async with playing(tmp_path, 1) as ensemble:
            learners = await ensemble.elect(3)
            with suppress(HungUp):
                await lead(await learners.get(), 3, m.TRUNC(Zxid(1, 5)))
            line = await learners.get()
            await line.hear(m.FOLLOWERINFO)
            line.say(m.LEADERINFO(Zxid(3, 0)))
            assert (await line.hear(m.ACKEPOCH)).zxid == Zxid(4, 0), "no log has this zxid, so only a snapshot helps"

    asyncio.run(follow_and_receive())
    asyncio.run(cut())


def test_a_follower_that_was_killed_before_it_wrote_the_new_epoch_starts_again(tmp_path: Path) -> None:
    """It has the history with which the epoch began, and votes with the epoch before."""

    async def follow() -> None:
        async with playing(tmp_path, 1) as ensemble:
            await follow_and_log(await ensemble.elect(3))

    async def follow_again() -> None:
        async with playing(tmp_path, 1) as ensemble:
            learners = await ensemble.elect(3)
            line = await learners.get()
            await line.hear(m.FOLLOWERINFO)
            line.say(m.LEADERINFO(Zxid(2, 0)))
            assert await line.hear(m.ACKEPOCH) == m.ACKEPOCH(Zxid(1, 1), 0)

    asyncio.run(follow())
    (tmp_path / "data" / "version-2" / "currentEpoch").write_text("0")
    asyncio.run(follow_again())


def test_a_leader_that_has_restarted_sends_no_tree_to_followers_that_lack_nothing(tmp_path: Path) -> None:
    """Nobody wrote anything in its last epoch. A large tree would take so long that all clients had to wait."""

    async def lead_on(last: Zxid, *paths: str) -> Zxid:
        async with playing(tmp_path, 3) as ensemble:
            await ensemble.vote(1, 3)
            follower = await ensemble.follow(1, last=last)
            assert isinstance(follower.heard[1], m.DIFF)
            ensemble.stop_at_end(asyncio.create_task(follower.log()))
            for path in paths:
                await ensemble.create(path)
            await ensemble.member._snapshots.settle()
            return ensemble.member.process.history.last_logged

    last = asyncio.run(lead_on(m.ZERO, "/a"))
    assert last.counter
    for _ in range(2):
        asyncio.run(lead_on(last))
