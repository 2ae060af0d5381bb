"""What a member holds in memory is limited by bytes: its files, a long history, what waits for disk or learner."""

import asyncio
import shutil
import threading
from collections.abc import Callable, Iterable, Sequence
from contextlib import closing
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from consensus_lab.protocols.zab import messages as m
from consensus_lab.protocols.zab.learner_handler import sync_follower
from consensus_lab.protocols.zab.messages import Txn, Zxid
from consensus_lab.zookeeper.core.acl_cache import OPEN_ACL_UNSAFE
from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.core.database import Database
from consensus_lab.zookeeper.core.txns import encode_txn
from consensus_lab.zookeeper.quorum.batches import Acks, Informs, Missed, Proposals, txn_of
from consensus_lab.zookeeper.quorum.packets import encode_newleader, encode_packet
from consensus_lab.zookeeper.quorum.snapshots import SIGNATURE
from consensus_lab.zookeeper.serve.ensemble import bus, files, host
from consensus_lab.zookeeper.serve.ensemble import member as member_module
from consensus_lab.zookeeper.serve.ensemble.files import last_logged, load_as_of, unbroken_since
from consensus_lab.zookeeper.serve.ensemble.member import LiveHistory
from consensus_lab.zookeeper.serve.ensemble.snapshots import body_of
from consensus_lab.zookeeper.serve.storage import snapshot_file
from consensus_lab.zookeeper.serve.storage.data_dir import DataDir
from consensus_lab.zookeeper.serve.storage.recovery import recover
from consensus_lab.zookeeper.serve.storage.snapshot_file import write_snapshot
from consensus_lab.zookeeper.serve.storage.txn_log_file import LogFile, truncate
from consensus_lab.zookeeper.wire.opcodes import OpCode
from consensus_lab.zookeeper.wire.records import CreateTxn, SetDataTxn
from tests.patience import PATIENCE
from tests.zookeeper.memory import peak
from tests.zookeeper.serve.ensemble.scripted import PeerConnection, ScriptedEnsemble, lead, playing
from tests.zookeeper.serve.ensemble.test_files import leader

SIZE = 20_000  # bytes of each write
EPOCH = Zxid(1, 0)
NEWLEADER = encode_newleader(m.NEWLEADER(EPOCH), "")


def writes(first: int, last: int) -> tuple[Txn, ...]:
    """Transactions of epoch 1: the first of all creates the node /a, and the others write it."""

    def write(counter: int) -> Txn:
        create = OpCode.create, CreateTxn("/a", bytes(SIZE), OPEN_ACL_UNSAFE, False, 1)
        kind = (OpCode.set_data, SetDataTxn("/a", bytes(SIZE), counter)) if counter > 1 else create
        return txn_of(encode_txn(7, counter, 1 << 32 | counter, 0, *kind, None))

    return tuple(map(write, range(first, last + 1)))


def logged(folder: Path, txns: Iterable[Txn]) -> DataDir:
    data = DataDir(folder, folder)
    write_snapshot(data, Database())
    log = LogFile(data, sync=False)
    log.append([txn.body for txn in txns])
    log.close()
    return data


@pytest.fixture(autouse=True)
def small_limits(monkeypatch: pytest.MonkeyPatch) -> None:
    """Each limit is a few writes."""
    monkeypatch.setattr(files, "MOST_BYTES", 10 * SIZE)
    monkeypatch.setattr(member_module, "MOST_RECENT", 6 * SIZE)
    monkeypatch.setattr(bus, "MOST_UNWRITTEN", 5 * SIZE)
    monkeypatch.setattr(snapshot_file, "PIECE", 2 * SIZE)


async def until(holds: Callable[[], object]) -> None:
    while not holds():  # noqa: ASYNC110  (`playing` has the time limit)
        await asyncio.sleep(0)


# -- files -------------------------------------------------------------------------------------------------------------


@pytest.mark.long
def test_no_reader_of_a_log_holds_much_of_it(tmp_path: Path) -> None:
    data, last = logged(tmp_path, writes(1, 200)), 1 << 32 | 200
    assert peak(lambda: recover(data, DataTree(), pytest.fail)) < 30 * SIZE
    assert peak(lambda: last_logged(data, last + 1, 501)) < 30 * SIZE
    assert peak(lambda: load_as_of(data, last, DataTree())) < 30 * SIZE
    write_snapshot(data, recover(data, DataTree(), pytest.fail).database)
    assert peak(lambda: unbroken_since(data)) < 30 * SIZE
    assert peak(lambda: truncate(data, last - 1)) < 30 * SIZE
    assert last_logged(data, last + 1, 501) == writes(191, 199)


def test_a_snapshot_is_written_and_read_without_a_second_copy_of_the_tree(tmp_path: Path) -> None:
    data, database = DataDir(tmp_path, tmp_path), Database()
    for number in range(200):
        database.tree.create(f"/{number}", bytes(SIZE), OPEN_ACL_UNSAFE, 0, -1, 1, 1)
    assert peak(lambda: write_snapshot(data, database)) < 30 * SIZE
    assert 200 * SIZE < peak(lambda: recover(data, DataTree(), pytest.fail)) < 230 * SIZE


def history_of(folder: Path, count: int) -> LiveHistory:
    """The history of a leader that has committed so many writes."""
    history = leader(folder, logged=1, committed=0)
    logged(folder, writes(1, count))
    for txn in writes(1, count):
        history.append(txn)
        history.process_next()
        assert len(history.log) <= 6
    return history


@pytest.mark.parametrize(("known", "way"), [(49, m.DIFF), (40, m.DIFF), (30, m.SNAP), (1, m.SNAP)])
def test_a_learner_that_lacks_too_many_bytes_is_sent_the_tree(tmp_path: Path, known: int, way: type) -> None:
    first, *rest = sync_follower(history_of(tmp_path, 50), Zxid(1, known), 500, 20_000).queue
    assert type(first) is way
    assert tuple(packet.txn for packet in rest[::2]) == (writes(known + 1, 50) if way is m.DIFF else ())


def test_a_log_that_is_cut_before_what_is_in_memory_makes_the_tree_be_read_again(tmp_path: Path) -> None:
    history, reloaded = history_of(tmp_path, 20), list[Zxid]()
    replica: Any = history.application
    replica.reload = lambda base, log, zxid: reloaded.append(zxid)
    replica.client_service = SimpleNamespace(leave=lambda: None)
    history.extend(writes(21, 40))
    history.fast_forward()  # these are not applied, and all that stays in memory is among them
    history.truncate(Zxid(1, 10))
    assert reloaded == [Zxid(1, 10)]


# -- a learner ---------------------------------------------------------------------------------------------------------


class Disk:
    """Stands before the log of our server. While `works` is not set, nothing is written."""

    def __init__(self) -> None:
        self.works = threading.Event()
        self.works.set()

    async def __aenter__(self) -> None:
        pass

    async def __aexit__(self, *error: object) -> None:
        """A server that stops waits for its disk. If that still stood, a timeout would hide the failed assertion."""
        self.works.set()


@pytest.fixture
def disk(monkeypatch: pytest.MonkeyPatch) -> Disk:
    disk, append = Disk(), LogFile.append

    def slowly(log: LogFile, bodies: Sequence[bytes]) -> int:
        assert disk.works.wait(PATIENCE)
        return append(log, bodies)

    monkeypatch.setattr(LogFile, "append", slowly)
    return disk


async def greeted(learners: asyncio.Queue[PeerConnection]) -> tuple[PeerConnection, Zxid]:
    """Return the next connection of our server, which now waits for the history, and its last zxid."""
    line = await learners.get()
    await line.hear(m.FOLLOWERINFO)
    line.say(m.LEADERINFO(EPOCH))
    return line, (await line.hear(m.ACKEPOCH)).zxid


def version(ensemble: ScriptedEnsemble) -> int:
    node = ensemble.member.process.history.application.database.tree.nodes.get("/a")
    return node.version if node else -1


@pytest.mark.long
def test_a_long_history_is_written_while_it_arrives_and_the_epoch_only_after_it(tmp_path: Path) -> None:
    async def story() -> None:
        async with playing(tmp_path, 1) as ensemble:
            process, epoch = ensemble.member.process, ensemble.member.folder.snapshot_dir / "currentEpoch"
            line, _ = await greeted(await ensemble.elect(3))
            line.say(m.DIFF(Zxid(1, 50)), Missed(writes(1, 50)))
            await until(lambda: version(ensemble) > 40)
            assert len(process.not_logged) < 10
            assert not epoch.exists() or epoch.read_text() == "0"
            line.say(NEWLEADER)
            assert await line.hear(m.ACK, Acks) == m.ACK(EPOCH)
            assert epoch.read_text() == "1"
            assert last_logged(ensemble.member.folder, 2 << 32, 1) == writes(50, 50)
            line.say(Missed(writes(51, 90)), Proposals(writes(91, 100)))  # written while it was brought up to date
            await until(lambda: version(ensemble) == 90)
            line.say(m.UPTODATE())
            while last_of(await line.hear(m.ACK, Acks)) != Zxid(1, 100):
                pass
            line.say(*(m.COMMIT(txn.zxid) for txn in writes(91, 100)), m.PING(EPOCH))
            await line.hear(m.PING)
            assert version(ensemble) == 100

    asyncio.run(story())


@pytest.mark.long
@pytest.mark.parametrize("with_tree", [False, True])
def test_a_half_written_history_is_cut_like_any_other(tmp_path: Path, with_tree: bool) -> None:
    """The leader is lost before NEWLEADER. What it has sent is in the tree by then, and has left the memory."""

    async def story() -> None:
        async with playing(tmp_path, 1) as ensemble:
            learners = await ensemble.elect(3)
            line, _ = await greeted(learners)
            tree = m.SNAP(EPOCH, None), b"".join(body_of(Database())) + SIGNATURE
            line.say(*(tree if with_tree else [m.DIFF(Zxid(1, 50))]), Missed(writes(1, 50)))
            await until(lambda: version(ensemble) > 40)
            line.close()
            line, last = await greeted(learners)
            assert last > Zxid(1, 40)
            assert last_logged(ensemble.member.folder, 2 << 32, 1)[0].zxid == last, "it names only what is on disk"
            assert ensemble.member.process.current_epoch == 0
            line.say(m.TRUNC(Zxid(1, 5)), Missed(writes(6, 7)), NEWLEADER)
            assert await line.hear(m.ACK, Acks) == m.ACK(EPOCH)
            assert last_logged(ensemble.member.folder, 1 << 32 | 99, 100) == writes(1, 7)
            line.say(m.UPTODATE(), m.PING(EPOCH))
            await line.hear(m.PING)
            assert version(ensemble) == 7

    asyncio.run(story())


@pytest.mark.long
def test_a_follower_stops_reading_while_its_disk_is_behind(tmp_path: Path, disk: Disk) -> None:
    async def story() -> None:
        async with playing(tmp_path, 1) as ensemble, disk:
            line = await (await ensemble.elect(3)).get()
            await lead(line, 1)
            connection = ensemble.member.bus.connection_to("n3")
            assert connection is not None
            transport = connection.transport
            assert transport is not None
            disk.works.clear()
            line.say(Proposals(writes(1, 200)))
            await until(lambda: not transport.is_reading())
            for _ in range(100):
                await asyncio.sleep(0)
            assert ensemble.member.process.history.last_logged < Zxid(1, 30)
            disk.works.set()
            while last_of(await line.hear(m.ACK, Acks)) != Zxid(1, 200):
                pass

    asyncio.run(story())


def last_of(ack: Any) -> Zxid:
    return Zxid(*ack.last if isinstance(ack, Acks) else ack.zxid)


@pytest.mark.long
def test_a_large_tree_makes_room_for_the_leaders_and_returns_if_the_leader_is_lost(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def story() -> None:
        async with playing(tmp_path, 1) as ensemble:
            learners = await ensemble.elect(3)
            line = await learners.get()
            await lead(line, 1, encode_packet(m.DIFF(Zxid(1, 3))) + encode_packet(Missed(writes(1, 3))))
            for rest in (None, b"".join(body_of(Database()))[4:] + SIGNATURE):
                line.close()
                line, last = await greeted(learners)
                assert (last, version(ensemble)) == (Zxid(1, 3), 3)
                line.say(m.SNAP(Zxid(1, 9), None), bytes(4))
                await until(lambda: not ensemble.member.process.history.application.database.tree.nodes)
                if rest:
                    line.say(rest, NEWLEADER, m.UPTODATE(), m.PING(EPOCH))
            await line.hear(m.PING)
            assert ensemble.member.database.tree.nodes.keys() == DataTree().nodes.keys()

    monkeypatch.setattr(member_module, "SPARE_BYTES", SIZE)
    asyncio.run(story())


# -- a leader ----------------------------------------------------------------------------------------------------------


async def followed(ensemble: ScriptedEnsemble) -> None:
    """Let our server lead two followers that acknowledge everything."""
    await ensemble.vote(1, 3)
    for sid in (1, 2):
        ensemble.stop_at_end(asyncio.create_task((await ensemble.follow(sid)).log()))


@pytest.mark.long
@pytest.mark.parametrize("recovers", [True, False])
def test_a_leader_postpones_writes_while_its_own_disk_is_far_behind(
    tmp_path: Path, disk: Disk, monkeypatch: pytest.MonkeyPatch, recovers: bool
) -> None:
    async def story() -> None:
        async with playing(tmp_path, 3) as ensemble, disk:
            await followed(ensemble)
            member = ensemble.member
            disk.works.clear()
            writing = asyncio.gather(*(ensemble.create(f"/{n}") for n in range(3)), return_exceptions=True)
            await until(lambda: member.host._postponed)
            assert member.process.history.last_logged.counter < 9
            if not recovers:
                assert member.host._stalling is not None
                member.host._stalling._run()  # syncLimit is over
                member.host.deliver(member.host.me, member.host._postponed[-1])  # and a write comes in the same turn
                await until(lambda: member.mode == "looking")
                assert not member.host._postponed
            disk.works.set()
            assert (await writing == [0, 0, 0]) is recovers

    monkeypatch.setattr(host, "MOST_UNWRITTEN", 1)
    asyncio.run(story())


@pytest.mark.long
def test_what_a_learner_does_not_read_waits_in_a_file_and_arrives_in_order(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def story() -> None:
        async with playing(tmp_path, 3, "jute.maxbuffer=100000000") as ensemble:
            assert ensemble.member.bus.longest == 200_000_000
            await followed(ensemble)
            observer = await ensemble.follow(4, m.OBSERVERINFO)
            connection = ensemble.member.bus.connection_to("n4")
            assert connection is not None

            def send() -> None:
                for txn in txns:
                    connection.say(m.INFORM(txn))
                    connection.write()

            assert peak(send) < 30 * SIZE
            told: list[Txn] = []
            while len(told) < len(txns):
                word: Any = await observer.hear(m.INFORM, Informs)
                told += word.txns if isinstance(word, Informs) else [word.txn]
            assert tuple(told) == txns

    txns = writes(1, 600)  # more than the kernel's buffers take
    monkeypatch.setattr(bus, "MOST_UNSENT", 5 * SIZE)
    monkeypatch.setattr(bus, "IN_MEMORY", 5 * SIZE)
    asyncio.run(story())


def test_what_waits_for_a_learner_never_fills_the_disk(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """A slow observer that answers its pings is never dropped, and the leader's log needs that disk, too."""
    monkeypatch.setattr(bus, "IN_MEMORY", 2 * SIZE)
    monkeypatch.setattr(shutil, "disk_usage", lambda folder: SimpleNamespace(free=10 * SIZE))
    with closing(bus.Backlog(tmp_path)) as waiting:
        waiting.add([bytes(SIZE)] * 9)
        with pytest.raises(OSError, match="reads too slowly"):
            waiting.add([bytes(SIZE)] * 2)
