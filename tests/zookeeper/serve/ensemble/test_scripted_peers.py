"""A test plays the other servers of an ensemble, correct ones and wrong ones. Our server is real, and serves on."""

import asyncio
import struct
import threading
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any

import pytest

from consensus_lab.protocols.election.messages import Notification, State, Vote
from consensus_lab.protocols.zab import messages as m
from consensus_lab.protocols.zab.messages import COMMITANDACTIVATE, Txn, Zxid
from consensus_lab.zookeeper.core.txns import HEADER
from consensus_lab.zookeeper.quorum.batches import Acks, Commits, Informs, Missed, Proposals, numbers
from consensus_lab.zookeeper.quorum.notifications import (
    GREETING,
    decode_notification,
    encode_notification,
    notification_length,
)
from consensus_lab.zookeeper.quorum.packets import packet
from consensus_lab.zookeeper.serve.ensemble import member
from consensus_lab.zookeeper.serve.ensemble.files import last_logged
from consensus_lab.zookeeper.serve.storage.data_dir import DataDir
from consensus_lab.zookeeper.wire.jute import encode
from consensus_lab.zookeeper.wire.opcodes import OpCode
from consensus_lab.zookeeper.wire.records import CreateTxn
from tests.patience import PATIENCE
from tests.zookeeper.serve.ensemble.scripted import PeerConnection, lead, playing, reach
from tests.zookeeper.serve.wire import OPEN

UNKNOWN = packet(99, 0)
TOO_LONG = struct.pack(">iqii", 11, 0, 1 << 30, -1)
HELLO = m.FOLLOWERINFO(Zxid(0, 0), 2, 0)
MARK = 4711  # a session that nobody has


def txn(counter: int) -> Txn:
    """The end of a session, as a transaction of epoch 1."""
    return Txn(Zxid(1, counter), 1, 1, HEADER.pack(1, 1, 1 << 32 | counter, 0, OpCode.close_session))


# -- our server leads --------------------------------------------------------------------------------------------------

STRANGERS = {
    "a packet of the unknown type 99": UNKNOWN,
    "a packet of 1073741824 bytes": TOO_LONG,
    "begins with ACK, and must say who it is first": m.ACK(Zxid(1, 0)),
    "says that it is server 3": m.FOLLOWERINFO(Zxid(0, 0), 3, 0),
    "says that it is server -1": m.FOLLOWERINFO(Zxid(0, 0), -1, 0),
    "says that it has accepted epoch 2147483647": m.FOLLOWERINFO(Zxid((1 << 31) - 1, 0), 2, 0),
    "a packet of type 11 with 4 bytes": packet(11, 0, b"1234"),
}
"""First packets of a caller, each with the reason why it is refused."""

WRONG_LEARNERS = {
    "a packet of the unknown type 99": UNKNOWN,
    "a packet of type 5 with 3 bytes": packet(5, 0, b"123"),
    "sends COMMIT, which is unexpected": m.COMMIT(Zxid(1, 1)),
    "sends PROPOSAL, which is unexpected": m.PROPOSAL(txn(1)),
    "sends SNAP, which is unexpected": m.SNAP(Zxid(1, 1), None),
    "sends FOLLOWERINFO, which is unexpected": HELLO,
    "acknowledges 0.5 before NEWLEADER": m.ACK(Zxid(0, 5)),
    "acknowledges 2.0 before NEWLEADER": m.ACK(Zxid(2, 0)),
}
"""What a learner sends instead of the ACK for NEWLEADER."""

HARMLESS = (
    m.ACK(Zxid(0, 5)),
    m.ACK(Zxid(2, 1)),
    m.PING(Zxid(9, 9), ((MARK, -5),)),
    m.REQUEST(MARK, 1, OpCode.create, b"no path", ()),
    m.REQUEST(MARK, 1, 999, b"", ()),
    m.REQUEST(MARK, 1, OpCode.create_session, b"", ()),
)
"""What a synchronised learner may say without any effect on others."""


def committed(heard: list[Any]) -> Iterator[Zxid]:
    """What a leader has told a follower to commit."""
    for word in heard:
        if isinstance(word, m.COMMIT):
            yield word.zxid
        elif isinstance(word, Commits):
            yield from numbers(word.first, word.last)
        elif isinstance(word, Missed):
            yield from (txn.zxid for txn in word.txns)


def proposed(heard: list[Any]) -> Iterator[Zxid]:
    """What a leader has proposed to a follower."""
    for word in heard:
        if isinstance(word, m.PROPOSAL):
            yield word.txn.zxid
        elif isinstance(word, Proposals | Missed):
            yield from (txn.zxid for txn in word.txns)


def check_commits(follower: PeerConnection) -> None:
    """Apache's follower exits if a commit is not for the next proposal."""
    commits, proposals = list(committed(follower.heard)), list(proposed(follower.heard))
    assert commits
    assert commits == proposals[: len(commits)]


def test_a_leader_serves_followers_and_observers(tmp_path: Path) -> None:
    async def story() -> None:
        async with playing(tmp_path, 3) as ensemble:
            await ensemble.vote(1, 3)
            follower, observer = await ensemble.follow(1), await ensemble.follow(4, m.OBSERVERINFO)
            logging = asyncio.create_task(follower.log())
            assert await ensemble.create("/here") == 0
            await observer.hear(m.INFORM, Informs)
            ensemble.stop_at_end(logging)
            check_commits(follower)

    asyncio.run(story())


@pytest.mark.long
def test_a_leader_serves_clients_while_it_reads_its_log_for_a_learner(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The files are not read to the end before a client has written more than the leader keeps in memory."""
    reading, written = threading.Event(), threading.Event()

    def read(folder: DataDir, before: int, most: int, after: int = 0) -> tuple[Txn, ...]:
        found = last_logged(folder, before, most, after)
        reading.set()
        assert written.wait(PATIENCE / 2), "the event loop stands still while the log is read"
        return found

    async def story() -> None:
        async with playing(tmp_path, 3) as ensemble:
            await ensemble.vote(1, 3)
            follower = await ensemble.follow(1)
            ensemble.stop_at_end(asyncio.create_task(follower.log()))
            for number in range(10):
                assert await ensemble.create(f"/{number}") == 0
            monkeypatch.setattr(member, "last_logged", read)
            late = await ensemble.call()
            late.say(m.FOLLOWERINFO(Zxid(1, 0), 2, 0))
            await late.hear(m.LEADERINFO)
            late.say(m.ACKEPOCH(Zxid(1, 2), 1))
            await asyncio.to_thread(reading.wait, PATIENCE)
            for number in range(10, 20):
                assert await ensemble.create(f"/{number}") == 0
            written.set()
            await late.hear(m.NEWLEADER)
            assert isinstance(late.heard[1], m.DIFF)
            told = list(proposed(late.heard))
            assert told == list(numbers(Zxid(1, 3), told[-1]))
            assert told[-1] >= Zxid(1, 60)  # each client opens a session, creates a node, and closes the session

    monkeypatch.setattr(member, "COMMIT_LOG_COUNT", 5)
    asyncio.run(story())


def test_a_server_that_does_not_lead_yet_keeps_only_the_beginning_of_a_call(tmp_path: Path) -> None:
    async def story() -> None:
        async with playing(tmp_path, 3) as ensemble:
            line, patient = await ensemble.call(), await ensemble.call()
            patient.say(HELLO)
            line.say(bytes(100_000))
            await line.end()
            await ensemble.vote(1, 3)
            ensemble.stop_at_end(asyncio.create_task((await ensemble.follow(1)).log()))
            await patient.hear(m.LEADERINFO)

    asyncio.run(story())


def test_a_leader_refuses_wrong_learners_and_serves_the_others(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    async def story() -> None:
        async with playing(tmp_path, 3) as ensemble:
            await ensemble.vote(1, 3)
            follower = await ensemble.follow(1)
            logging = asyncio.create_task(follower.log())
            ensemble.stop_at_end(logging)
            for reason, word in STRANGERS.items():
                line = await ensemble.call()
                line.say(word)
                await line.end()
                assert reason in caplog.messages[-1]
            for reason, word in WRONG_LEARNERS.items():
                line = await ensemble.call()
                line.say(HELLO)
                await line.hear(m.LEADERINFO)
                line.say(m.ACKEPOCH(Zxid(0, 0), 0))
                await line.hear(m.NEWLEADER)
                line.say(word)
                await line.end()
                assert reason in caplog.messages[-1]
            line = await ensemble.follow(2)
            line.say(*HARMLESS, m.REVALIDATE(MARK, 1000))
            assert not (await line.hear(m.REVALIDATE)).valid
            assert await ensemble.create("/still") == 0
            assert not logging.done(), "the correct follower has kept its connection"
            check_commits(follower)

    asyncio.run(story())


def test_a_leader_commits_nothing_that_it_has_not_proposed(tmp_path: Path) -> None:
    """Although a quorum of followers says that it is on their disks."""

    async def story() -> None:
        async with playing(tmp_path, 3) as ensemble:
            await ensemble.vote(1, 3)
            followers = await ensemble.follow(1), await ensemble.follow(2)
            for follower in followers:
                follower.say(m.ACK(Zxid(1, 1000)))
                ensemble.stop_at_end(asyncio.create_task(follower.log()))
            assert await ensemble.create("/here") == 0
            for follower in followers:
                check_commits(follower)

    asyncio.run(story())


# -- votes -------------------------------------------------------------------------------------------------------------


def greeting(sid: int, addresses: bytes = b"a:1", version: int = -65536) -> bytes:
    return GREETING.pack(version, sid, len(addresses)) + addresses


WRONG_VOTERS = {
    "unknown version 7": greeting(4, version=7),
    "announces 100000 bytes of addresses": GREETING.pack(-65536, 4, 100_000),
    "contains 'nowhere', which is not an address": greeting(4, b"nowhere"),
    "another server also claims to be server 3": greeting(3),
    "announces a notification of 5 bytes": greeting(4) + struct.pack(">i", 5),
    "unknown state 9": greeting(4) + struct.pack(">iiqqq", 28, 9, 1, 1, 1),
    "a configuration of 1000 bytes": greeting(4) + struct.pack(">iiqqqqii", 45, 0, 1, 1, 1, 1, 2, 1000) + b"?",
}


def test_a_leader_refuses_wrong_votes_and_answers_old_ones(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    async def story() -> None:
        async with playing(tmp_path, 3) as ensemble:
            await ensemble.vote(1, 3)
            follower = await ensemble.follow(1)
            ensemble.stop_at_end(asyncio.create_task(follower.log()))
            for reason, data in WRONG_VOTERS.items():
                reader, writer = await reach(ensemble.election[3])
                writer.write(data)
                await reader.read()
                writer.close()
                assert reason in caplog.messages[-1]
            reader, writer = await reach(ensemble.election[3])
            old = Notification(State.LOOKING, Vote(7, Zxid(7, 7), 2), 0)
            writer.write(greeting(4) + encode_notification(old, ""))
            answer = decode_notification(await reader.readexactly(notification_length(await reader.readexactly(4))))
            assert (answer.notification.state, answer.notification.vote.sid) == (State.LEADING, 3)
            writer.close()
            assert await ensemble.create("/still") == 0

    asyncio.run(story())


# -- our server follows ------------------------------------------------------------------------------------------------

WRONG_LEADERS = {
    "a packet of the unknown type 99": [UNKNOWN],
    "a packet of 1073741824 bytes": [TOO_LONG],
    "sends FOLLOWERINFO, which is unexpected": [HELLO],
    "sends REQUEST, which is unexpected": [m.REQUEST(1, 1, OpCode.create, b"", ())],
    "sends LEADERINFO out of turn": [m.LEADERINFO(Zxid(0, 0))],
    "which cannot be read: its type is unknown: 00000309": [packet(2, 7, HEADER.pack(1, 1, 7, 0, 777))],
    "the transaction 0x7, which cannot be read: 4 bytes are needed": [packet(2, 7, HEADER.pack(1, 1, 7, 0, 5) + b"?")],
    "a node of -7 bytes": [packet(15, 1), bytes(8) + struct.pack(">i", -7)],
    "is committed, and None is next": [m.COMMIT(Zxid(1, 7))],
    "is committed, and 1.1 is next": [m.PROPOSAL(txn(1)), m.COMMIT(Zxid(1, 2))],
    "is committed, and None is next, too": [COMMITANDACTIVATE(Zxid(1, 7), 2)],
}
"""What a leader says after UPTODATE, each with the reason why it is left."""

UNASKED = (m.SYNC(), m.REVALIDATE(MARK, 0, True), m.PING(Zxid(1, 0)))


@pytest.mark.long
def test_a_follower_leaves_wrong_leaders_and_follows_the_next(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    async def story() -> None:
        async with playing(tmp_path, 1) as ensemble:
            learners = await ensemble.elect(3)
            for epoch, (reason, words) in enumerate(WRONG_LEADERS.items(), 1):
                line = await learners.get()
                await lead(line, epoch)
                line.say(*words)
                await line.end()
                assert any(reason.removesuffix(", too") in message for message in caplog.messages), reason
                caplog.clear()
            line = await learners.get()
            await lead(line, 50)
            line.say(*UNASKED)
            await line.hear(m.PING)
            assert ensemble.member.mode == "follower"

    asyncio.run(story())


def creation(counter: int, epoch: int = 1) -> Txn:
    """A transaction that creates the node /COUNTER, or in a later epoch /EPOCH.COUNTER."""
    path = f"/{counter}" if epoch == 1 else f"/{epoch}.{counter}"
    record = CreateTxn(path, b"", OPEN, False, -1)
    header = HEADER.pack(1, 1, epoch << 32 | counter, 0, OpCode.create)
    return Txn(Zxid(epoch, counter), 1, 1, header + encode(record))


@pytest.mark.long
def test_a_follower_cuts_its_log_and_reads_its_tree_again(tmp_path: Path) -> None:
    """The event loop turns while another thread reads the tree: our server answers votes and operators."""

    async def story() -> None:
        async with playing(tmp_path, 1) as ensemble:
            learners = await ensemble.elect(3)
            line = await learners.get()
            await lead(line, 1)
            line.say(*(m.PROPOSAL(creation(counter)) for counter in range(1, 2001)), Commits(Zxid(1, 1), Zxid(1, 2000)))
            while last_of(await line.hear(m.ACK, Acks)) != Zxid(1, 2000):
                pass
            line.close()
            line = await learners.get()
            turns = asyncio.create_task(count_turns())
            await lead(line, 2, m.TRUNC(Zxid(1, 1000)))
            turns.cancel()
            assert await turns > 10
            tree = ensemble.member.database.tree
            assert "/1000" in tree.nodes
            assert "/1001" not in tree.nodes

    asyncio.run(story())


def last_of(acks: m.ACK | Acks) -> Zxid:
    return acks.last if isinstance(acks, Acks) else acks.zxid


async def count_turns() -> int:
    """Count the turns of the event loop until this task is cancelled."""
    turns = 0
    with suppress(asyncio.CancelledError):
        while True:
            turns += 1
            await asyncio.sleep(0)
    return turns
