"""Readers copy what arrives in pieces only a few times, and no transaction grows beyond what followers accept."""

from collections.abc import Callable
from functools import partial
from types import SimpleNamespace
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from consensus_lab.net import framing as net_framing
from consensus_lab.protocols.zab.messages import REQUEST
from consensus_lab.zookeeper.client.cnxn import ClientCnxn
from consensus_lab.zookeeper.client.connect_string import ServerAddress
from consensus_lab.zookeeper.client.host_provider import HostProvider
from consensus_lab.zookeeper.client.send_thread import SendThread
from consensus_lab.zookeeper.core import settings, txn_log_format
from consensus_lab.zookeeper.core.acl_cache import OPEN_ACL_UNSAFE, READ_ACL_UNSAFE
from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.core.database import Database
from consensus_lab.zookeeper.core.replay import replay_all
from consensus_lab.zookeeper.core.session_opening import MOST_IDS
from consensus_lab.zookeeper.core.settings import Settings
from consensus_lab.zookeeper.core.snapshot import HEADER, Loader, SnapshotError, load, opening
from consensus_lab.zookeeper.core.txn_log_format import LogError, entries, entry
from consensus_lab.zookeeper.quorum.packets import PacketReader, encode_packet
from consensus_lab.zookeeper.serve.storage.snapshot_file import PLAIN, pieces
from consensus_lab.zookeeper.wire.errors import Code
from consensus_lab.zookeeper.wire.framing import Frames, framed
from consensus_lab.zookeeper.wire.jute import encode
from consensus_lab.zookeeper.wire.opcodes import AUTH_XID, CreateMode, OpCode
from consensus_lab.zookeeper.wire.records import ACL, AuthPacket, ConnectResponse, CreateRequest, Id
from tests.zookeeper.core.test_replay import nodes
from tests.zookeeper.memory import allocated
from tests.zookeeper.service import Service, multi

LARGE = bytes(1_000_000)
PIECE = 4000

Reader = tuple[bytes, Callable[[bytes], object], Callable[[], object]]
"""A stream, the function that takes its pieces, and one that returns whether all was understood."""


def cut(data: bytes, size: int) -> list[bytes]:
    return [data[at : at + size] for at in range(0, len(data), size)]


def yielding(stream: bytes, reader: Any, expected: object) -> Reader:
    found: list[object] = []
    return stream, lambda piece: found.extend(reader.feed(piece)), lambda: found == [expected]


def packet(request: REQUEST) -> Reader:
    return yielding(encode_packet(request), PacketReader(1 << 21), request)


def server() -> Reader:
    client = Service().client()
    stream = client.frame(OpCode.create, CreateRequest("/a", LARGE, OPEN_ACL_UNSAFE, 0))
    return stream, partial(client.service.receive, client), lambda: client.service.tree.nodes["/a"].data == LARGE


def client() -> Reader:
    host: Any = SimpleNamespace(wake=lambda: None)
    thread = SendThread(ClientCnxn(HostProvider([ServerAddress("zk", 2181)]), host))
    thread.greet(0)
    stream = framed(encode(ConnectResponse(0, 10_000, 7, LARGE, False)))
    return stream, lambda piece: thread.receive(piece, 0), lambda: thread.cnxn.session.password == LARGE


def large_node() -> Reader:
    database, loader = Database(), Loader(DataTree())
    database.tree.create("/a", LARGE, OPEN_ACL_UNSAFE, 0, 1, 1, 1)
    stream = b"".join(pieces(database, PLAIN))[len(HEADER) :]
    return stream, loader.feed, lambda: nodes(loader.database) == nodes(database)


def many_lists() -> Reader:
    lists = {number: (ACL(1, Id("digest", f"{number:2000}")),) for number in range(1, 500)}
    loader = Loader(DataTree())
    return opening({}, lists)[len(HEADER) :], loader.feed, lambda: loader.database.tree.acls.lists == lists


READERS: dict[str, Callable[[], Reader]] = {
    "frames": lambda: yielding(framed(LARGE), Frames(), LARGE),
    "frames of net": lambda: yielding(net_framing.framed(LARGE), net_framing.Frames(), LARGE),
    "a packet": lambda: packet(REQUEST(1, 1, 1, LARGE, ())),
    "the ids of a packet": lambda: packet(REQUEST(1, 1, 1, b"", (("digest", "x" * len(LARGE)),))),
    "the server": server,
    "the client": client,
    "a node of a snapshot": large_node,
    "the lists of a snapshot": many_lists,
}


@pytest.mark.parametrize("name", READERS)
def test_a_reader_does_not_copy_all_that_it_has_for_each_piece(name: str) -> None:
    """That would be 125 times the stream."""
    stream, feed, has_all = READERS[name]()
    assert allocated([partial(feed, piece) for piece in cut(stream, PIECE)]) < 15 * len(stream)
    assert has_all()


def test_the_server_does_not_wait_for_a_frame_above_its_limit() -> None:
    client = Service(Settings(longest_frame=100)).client()
    for piece in cut(framed(bytes(101))[:4], 1):
        client.service.receive(client, piece)
    assert client.connection.closing


# -- files in pieces ---------------------------------------------------------------------------------------------------


def outcome(log: bytes, after: int) -> list[object]:
    found: list[object] = []
    try:
        found.extend(entries(log, after))
    except LogError as error:
        found.append((error.offset, str(error)))
    return found


@given(st.lists(st.integers(0, 100), max_size=6), st.integers(32, 120), st.integers(0, 6), st.data())
def test_a_damaged_log_reads_the_same_in_pieces(sizes: list[int], piece: int, after: int, data: st.DataObject) -> None:
    bodies = [bytes(12) + zxid.to_bytes(8, "big") + b"B" * size for zxid, size in enumerate(sizes, 1)]
    log = bytearray(txn_log_format.HEADER + entry(*bodies))
    log[data.draw(st.integers(0, len(log) - 1))] ^= data.draw(st.sampled_from([0, 1, 0x42, 0x80]))
    torn = bytes(log[: data.draw(st.integers(0, 2 * len(log)))]) + bytes(data.draw(st.sampled_from([0, 50])))
    whole = outcome(torn, after)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(txn_log_format, "PIECE", piece)
        assert outcome(torn, after) == whole


@pytest.mark.long
def test_a_snapshot_reads_the_same_in_pieces_and_every_damage_is_found() -> None:
    service = Service()
    client = service.client()
    client.create("/é", None)
    client.create("/é/b", b"x", CreateMode.EPHEMERAL, READ_ACL_UNSAFE)
    client.set_data("/é", b"later")
    database = service.server.database
    file = b"".join(pieces(database, PLAIN))
    for size in (1, 2, 3, 7, 100, len(file)):
        loaded = load(cut(file, size), 4, DataTree())
        assert (nodes(loaded), loaded.sessions) == (nodes(database), database.sessions)
        assert loaded.tree.digest == service.replayed().tree.digest
    for at in range(len(file) - 1):  # no checksum covers the last byte
        with pytest.raises(SnapshotError):
            load([file[:at], bytes([file[at] ^ 0x10]), file[at + 1 :]], 4, DataTree())


def test_the_short_way_of_a_replay_notices_the_first_quota() -> None:
    service, database = Service(), Database()
    client = service.client()
    for path in ("/a", "/zookeeper/quota/a"):
        client.create(path)
    client.create("/zookeeper/quota/a/zookeeper_limits", b"count=5,bytes=-1")
    client.create("/zookeeper/quota/a/zookeeper_stats", b"count=0,bytes=0")
    client.create("/a/b", b"12345")
    replay_all(database, service.log)
    assert database.tree.nodes["/zookeeper/quota/a/zookeeper_stats"].data == b"count=2,bytes=5"


# -- transactions that grow --------------------------------------------------------------------------------------------


@pytest.fixture
def small(monkeypatch: pytest.MonkeyPatch) -> Service:
    """A server whose requests may have 2,000 bytes, and its packets twice as many."""
    monkeypatch.setattr(settings, "LEAST_PACKET_LIMIT", 0)
    return Service(Settings(longest_frame=2000))


def longest_txn(service: Service) -> int:
    return max(map(len, service.log))


def test_a_session_with_very_many_nodes_ends_in_a_transaction_that_fits(small: Service) -> None:
    client = small.client()
    for number in range(100):
        client.create(f"/{number:0100}", flags=CreateMode.EPHEMERAL)
    client.send(OpCode.close_session)
    assert longest_txn(small) <= small.settings.longest_packet
    for database in (small.server.database, small.replayed()):
        assert database.tree.node_count == DataTree().node_count
        assert database.mismatches == 0


def test_a_multi_that_grows_most_fits_and_one_with_too_many_ids_is_refused(small: Service) -> None:
    client = small.client(ids=(Id("digest", "u" * 100),))
    numbered = OpCode.create, CreateRequest("/", b"", OPEN_ACL_UNSAFE, CreateMode.PERSISTENT_SEQUENTIAL)
    own = OpCode.create, CreateRequest("/", b"", (ACL(31, Id("auth", "")),), CreateMode.PERSISTENT_SEQUENTIAL)
    assert {error for _, error, _ in client.multi(*[own] * 7, *[numbered] * 34)} == {0}
    before = small.tree.node_count
    reply = client.ask(OpCode.multi, multi(*[own] * 45))
    assert (reply.error, small.tree.node_count) == (Code.INVALIDACL, before)
    assert longest_txn(small) <= small.settings.longest_packet


def test_a_client_cannot_have_more_ids_than_a_leader_accepts_from_its_follower() -> None:
    client = Service().client(ids=tuple(Id("digest", f"{number}:x") for number in range(MOST_IDS - 3)))
    answers = [client.ask(OpCode.auth, AuthPacket(0, "digest", user), AUTH_XID).error for user in (b"a:a", b"b:b")]
    assert answers == [Code.OK, Code.AUTHFAILED]
