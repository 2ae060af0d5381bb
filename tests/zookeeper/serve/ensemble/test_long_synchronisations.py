"""What the log says while a member catches up, or cannot. The test plays the other servers."""

import asyncio
from functools import partial
from pathlib import Path

import pytest

from consensus_lab.protocols.election.messages import UNTRUSTED
from consensus_lab.protocols.zab import messages as m
from consensus_lab.zookeeper.core.acl_cache import OPEN_ACL_UNSAFE
from consensus_lab.zookeeper.core.database import Database
from consensus_lab.zookeeper.quorum.batches import Missed
from consensus_lab.zookeeper.quorum.snapshots import SIGNATURE
from consensus_lab.zookeeper.serve.ensemble import role_log
from consensus_lab.zookeeper.serve.ensemble.snapshots import body_of
from tests.zookeeper.quorum.test_catching_up import Load
from tests.zookeeper.serve.ensemble.scripted import PeerConnection, ScriptedEnsemble, playing
from tests.zookeeper.serve.ensemble.test_memory import EPOCH, NEWLEADER, writes
from tests.zookeeper.serve.ensemble.test_operators_log import Log, log, until

__all__ = ["log"]
PATIENT = "initLimit=300", "syncLimit=300"


@pytest.fixture(autouse=True)
def often(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(role_log, "PROGRESS_EVERY", 0.005)


def tree_with(size: int) -> bytes:
    database = Database()
    database.tree.create("/large", bytes(size), OPEN_ACL_UNSAFE, 0, -1, 1, 1)
    return b"".join(body_of(database))


async def accepted(calls: asyncio.Queue[PeerConnection]) -> PeerConnection:
    """Take our server's next call, up to the point where it is sent what it lacks."""
    line = await calls.get()
    await line.hear(m.FOLLOWERINFO)
    line.say(m.LEADERINFO(EPOCH))
    await line.hear(m.ACKEPOCH)
    return line


async def emptied(ensemble: ScriptedEnsemble, sid: int, info: type[m.FOLLOWERINFO | m.OBSERVERINFO]) -> PeerConnection:
    """Ask our server for the whole tree."""
    line = await ensemble.call()
    line.say(info(m.Zxid(-1, 0), sid, 0))
    await line.hear(m.LEADERINFO)
    line.say(m.ACKEPOCH(UNTRUSTED, -1))
    return line


def test_a_learner_tells_how_far_it_has_come_and_when_nothing_moves(tmp_path: Path, log: Log) -> None:
    async def story() -> None:
        async with playing(tmp_path, 1, *PATIENT) as ensemble:
            line = await accepted(await ensemble.elect(2))
            await log.says("quorum: this server is still catching up after")
            await log.says("it waits for the leader to begin")
            line.say(m.SNAP(EPOCH, None), tree[:200_000])
            await log.says("it has received 0.2 MB of the tree; no change for")
            line.say(tree[200_000:], SIGNATURE, Missed(writes(1, 2)))
            await log.says("it has received the tree (0.3 MB) and the writes up to zxid 0x100000002")
            line.say(NEWLEADER, m.UPTODATE())
            await log.says("this server is up to date")
            await until(lambda: not ensemble.member.progress.watched)

    tree = tree_with(300_000)
    asyncio.run(story())


def test_a_leader_tells_of_each_learner_and_lets_an_observer_wait(tmp_path: Path, log: Log) -> None:
    async def story() -> None:
        async with playing(tmp_path, 3, *PATIENT, "leader.maxConcurrentSnapSyncs=1") as ensemble:
            await ensemble.vote(2, 3)
            ensemble.stop_at_end(asyncio.create_task((await ensemble.follow(2)).log()))
            follower = await emptied(ensemble, 1, m.FOLLOWERINFO)
            await log.says("quorum: server 1 is still catching up after")
            await log.says("it was sent the tree (0.0 MB), and has not yet confirmed that it has stored all")
            await (await emptied(ensemble, 4, m.OBSERVERINFO)).end()
            await log.says("closing the connection to server 4: it needs the whole tree, which is being sent to")
            follower.say(m.ACK(EPOCH))
            await follower.hear(m.UPTODATE)
            await (await emptied(ensemble, 4, m.OBSERVERINFO)).hear(m.SNAP)

    asyncio.run(story())


def test_a_leader_tells_of_a_follower_until_it_has_caught_up_with_the_writes() -> None:
    load = Load()
    state = partial(role_log.SyncProgress(load.leader).of_learner, "n1", None)
    load.run(0, 1)
    assert state() == "it has acknowledged no write yet, and the leader is at zxid 0x100000040"
    load.run(8, 1)
    assert state() == "it has acknowledged the writes up to zxid 0x100000008, and the leader is at zxid 0x100000044"
    load.run(8, 20)
    assert state() == ""


def test_what_does_not_change_is_told_ever_more_rarely(log: Log) -> None:
    report = role_log.SyncReport("server 1", lambda: "it waits")
    for _ in range(100):
        report.tell()
    assert log.count("it waits") == 8


def test_a_tree_with_too_large_a_node_names_the_node_and_the_setting_once(tmp_path: Path, log: Log) -> None:
    async def story() -> None:
        async with playing(tmp_path, 1) as ensemble:
            calls = await ensemble.elect(2)
            for _ in range(3):
                line = await accepted(calls)
                line.say(m.SNAP(EPOCH, None), tree)
                await line.end()
            await until(lambda: ensemble.member.bus.roles.pause > 0)

    tree = tree_with(0).partition(b"/large")[0] + b"/large" + (100_000_000).to_bytes(4)
    asyncio.run(story())
    assert log.count("a node of 100000000 bytes, '/large'; raise jute.maxbuffer here, or delete that node") == 1
