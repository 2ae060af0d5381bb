"""The short way of writes does what the general one does: two servers, one without it, are asked the same."""

from typing import Any
from unittest.mock import patch

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from consensus_lab.zookeeper.core import changes
from consensus_lab.zookeeper.core.acl_cache import OPEN_ACL_UNSAFE, READ_ACL_UNSAFE
from consensus_lab.zookeeper.core.data_node import node_digest
from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.core.database import Database
from consensus_lab.zookeeper.core.settings import Settings
from consensus_lab.zookeeper.wire.jute import encode
from consensus_lab.zookeeper.wire.numbers import MAX_INT
from consensus_lab.zookeeper.wire.opcodes import AddWatchMode, OpCode
from consensus_lab.zookeeper.wire.records import (
    ACL,
    AddWatchRequest,
    CreateRequest,
    DeleteRequest,
    ExistsRequest,
    GetChildrenRequest,
    GetDataRequest,
    Id,
    SetACLRequest,
    SetDataRequest,
)
from tests.zookeeper.service import Client, Service, multi

SECRET = (ACL(31, Id("digest", "nobody:x")),)
NODES = ["/", "/a", "/a/b", "/new", "/new/er", "/s", "/s/x", "/last", "/last/x", "/zookeeper", "/zookeeper/x"]
NO_NODES = ["", None, "a", "//a", "/a/", "/a/.", "/a/..", "/a\0", "/a/\x7f", "/é", "/\U0001f40d"]
PATHS = st.sampled_from([*NODES, "/a", "/a", "/a/b", *NO_NODES])
LISTS = st.sampled_from([OPEN_ACL_UNSAFE, OPEN_ACL_UNSAFE, OPEN_ACL_UNSAFE, READ_ACL_UNSAFE, SECRET, (), None])
DATA = st.binary(max_size=3) | st.none()
VERSIONS = st.sampled_from([-1, -1, 0, 1, MAX_INT])
FLAGS = st.sampled_from([0, 0, 0, 1, 2, 4, 9])

SET_DATA = st.tuples(st.just(OpCode.set_data), st.builds(SetDataRequest, PATHS, DATA, VERSIONS))
CREATE = st.tuples(
    st.sampled_from([OpCode.create, OpCode.create2]), st.builds(CreateRequest, PATHS, DATA, LISTS, FLAGS)
)
HOT = SET_DATA | CREATE
ELSE = st.one_of(
    st.tuples(st.just(OpCode.delete), st.builds(DeleteRequest, PATHS, VERSIONS)),
    st.tuples(st.just(OpCode.set_acl), st.builds(SetACLRequest, PATHS, LISTS, VERSIONS)),
    st.tuples(st.just(OpCode.multi), st.lists(HOT, max_size=3).map(lambda ops: multi(*ops))),
    st.tuples(st.just(OpCode.get_data), st.builds(GetDataRequest, PATHS, st.booleans())),
    st.tuples(st.just(OpCode.get_children), st.builds(GetChildrenRequest, PATHS, st.booleans())),
    st.tuples(st.just(OpCode.add_watch), st.builds(AddWatchRequest, PATHS, st.sampled_from([*AddWatchMode]))),
)


def damage(request: tuple[int, Any], at: int, byte: int, how: int) -> tuple[int, bytes]:
    """A request whose record is cut, lengthened, or has a byte changed; more often it has none of that."""
    type, record = request
    data = record if isinstance(record, bytes) else encode(record)
    at %= len(data) + 1
    ways = {1: data[:at], 2: data[:at] + bytes([byte]) + data[at + 1 :], 3: data + data[:at]}
    return type, ways.get(how, data)


REQUESTS = st.builds(damage, HOT | HOT | ELSE, st.integers(0, 99), st.integers(0, 255), st.integers(0, 12))
SETTINGS = st.sampled_from([Settings(), Settings(), Settings(digest_enabled=False), Settings(enforce_quota=True)])
BATCHES = st.lists(st.tuples(st.integers(0, 1), st.lists(REQUESTS, max_size=6), st.integers(0, 4)), max_size=5)


def database(settings: Settings) -> Database:
    """Some nodes, two of them with numbers that cannot grow any more."""
    tree = DataTree(digests=settings.digest_enabled)
    for path, acl in (("/a", OPEN_ACL_UNSAFE), ("/s", SECRET), ("/last", None)):
        tree.create(path, b"xyz", acl, 0, -1, 5, 5)
    tree.set_data("/last", b"", MAX_INT, 6, 6)
    tree.create("/last/child", b"", None, 0, MAX_INT, 7, 7)
    tree.last_processed_zxid = 7
    return Database(tree)


class Twin:
    """A server and two clients of it, and everything that can be seen of it."""

    def __init__(self, settings: Settings, *, hot: bool) -> None:
        self.service = Service(settings, database(settings))
        if not hot:
            self.service.server._fast_paths = {}
        self.clients: list[Client] = [self.service.client(), self.service.client()]
        self.service.slow = True

    def digests(self) -> int:
        """Check each node's digest, and return the sum."""
        nodes = dict(self.service.tree.walk())
        assert all(node.digest == node_digest(path or "/", node) for path, node in nodes.items())
        return sum(node.digest for node in nodes.values())

    def seen(self) -> list[Any]:
        """The replies and the log so far, and the contents of the tree."""
        tree, server = self.service.tree, self.service.server
        nodes = {path: (node.encoded_reply(), node.child_names(), tree.acls[node.acl]) for path, node in tree.walk()}
        replies = [client.frames() for client in self.clients]
        connections = [client.connection for client in self.clients]
        counted = [(one.sent, one.received, one.waiting, one.last, one.latency.count) for one in connections]
        return [replies, self.service.log, nodes, tree.digest, tree.data_size, server.latency.count, counted]


def set_data(path: str, data: bytes | None = b"x", version: int = -1) -> tuple[int, SetDataRequest]:
    return OpCode.set_data, SetDataRequest(path, data, version)


def create(
    path: str, acl: Any = OPEN_ACL_UNSAFE, flags: int = 0, type: int = OpCode.create
) -> tuple[int, CreateRequest]:
    return type, CreateRequest(path, b"x", acl, flags)


def alike(
    settings: Settings, batches: list[tuple[int, list[Any], int]], kept: int = changes.MAX_CACHED_RECORDS
) -> None:
    """Ask both servers the same: which client, its requests, and how many of them become durable then."""
    with patch.object(changes, "MAX_CACHED_RECORDS", kept):
        ask_both(Twin(settings, hot=True), Twin(settings, hot=False), batches)


def ask_both(short: Twin, long: Twin, batches: list[tuple[int, list[Any], int]]) -> None:
    for number, requests, synced in batches:
        for twin in (short, long):
            twin.clients[number].send_all(*requests)
            twin.service.sync(min(synced, twin.service._written))
        assert short.seen() == long.seen()
    for twin in (short, long):
        twin.service.sync()
        twin.service.server._chain.prep.changes.forget(twin.service.tree.last_processed_zxid)
        assert not twin.service.settings.digest_enabled or twin.digests() == twin.service.tree.digest
    assert short.seen() == long.seen()


EVERY_SET = [
    *[set_data(path, b"x", version) for path in NODES + NO_NODES for version in (-1, 0, 1, MAX_INT)],
    *[set_data(path, data) for path in ("/a", "/s") for data in (b"", None)],
    *[(OpCode.set_data, encode(set_data("/a")[1]) + bytes(4)), (OpCode.set_data, encode(set_data("/a")[1])[:-1])],
]
EVERY_CREATE = [
    *[create(path, type=type) for path in NODES + NO_NODES for type in (OpCode.create, OpCode.create2)],
    *[create("/a/c", acl, flags) for acl in (OPEN_ACL_UNSAFE, SECRET, (), None) for flags in (0, 1, 2, 4, 9)],
    *[(OpCode.create, encode(create("/c")[1]) + bytes(4)), (OpCode.create, encode(create("/c")[1])[:-1])],
]
EVERY_DELETE = [(OpCode.delete, DeleteRequest(path, -1)) for path in NODES]
BEFORE = {  # what stands before, and is not applied yet
    "nothing": [],
    "a child": [create("/a/b"), create("/a/b/c")],
    "it, written": [set_data("/a"), set_data("/a/b"), set_data("/")],
    "it, without it": [
        create("/a/b"),
        (OpCode.delete, DeleteRequest("/a/b", -1)),
        (OpCode.delete, DeleteRequest("/a", -1)),
    ],
    "it, closed": [create("/a/b"), (OpCode.set_acl, SetACLRequest("/a", SECRET, -1)), create("/new", SECRET)],
    "it, ephemeral": [(OpCode.delete, DeleteRequest("/a", -1)), create("/a", flags=1), create("/new", flags=1)],
    "it, rolled back": [(OpCode.multi, multi(set_data("/a"), create("/new"), set_data("/", b"", 7)))],
    "a multi": [(OpCode.multi, multi(set_data("/a"), create("/a/b"))), create("/new"), set_data("/new")],
}


@pytest.mark.long
@pytest.mark.parametrize("before", BEFORE)
def test_both_paths_check_writes_alike_with_outstanding_changes(before: str) -> None:
    for request in EVERY_SET + EVERY_CREATE + EVERY_DELETE:
        alike(Settings(), [(0, [*BEFORE[before], request, request], 0)])


@pytest.mark.parametrize("first", ["/new", "/a/b"])
def test_a_create_is_checked_in_full_behind_another_one(first: str) -> None:
    """The short way keeps the parent of the create before. The parent of "/new" is "", and so is that of "a"."""
    for second in NODES + NO_NODES:
        alike(Settings(), [(0, [set_data("/a")], 1), (0, [create(first), create(second)], 0)])


OBSERVED = {  # who has to hear of new nodes below /a, or count them
    "nobody": [],
    "whoever waits for one": [(OpCode.exists, ExistsRequest("/a/2", True))],
    "whoever listed them": [(OpCode.get_children, GetChildrenRequest("/a", True))],
    "a persistent watch": [(OpCode.add_watch, AddWatchRequest("/a", AddWatchMode.PERSISTENT))],
    "a recursive watch": [(OpCode.add_watch, AddWatchRequest("/", AddWatchMode.PERSISTENT_RECURSIVE))],
    "a quota": [
        create("/zookeeper/quota/a"),
        create("/zookeeper/quota/a/zookeeper_limits"),
        create("/zookeeper/quota/a/zookeeper_stats"),
    ],
}


@pytest.mark.parametrize("observed", OBSERVED)
@pytest.mark.parametrize("watcher", [0, 1])
def test_siblings_created_in_a_row_cause_an_event_each(observed: str, watcher: int) -> None:
    births = [create(f"/a/{number}", type=type) for number in range(4) for type in (OpCode.create, OpCode.create2)]
    others = [create("/b"), create("/b/1"), create("/a/1/1")]
    known = [(client, [set_data("/a")], 1) for client in (0, 1)]  # whose first write goes the long way
    alike(Settings(), [*known, (watcher, OBSERVED[observed], 9), (0, [*births, *others], 3), (1, births, 0)])


@pytest.mark.long
@settings(max_examples=150)
@given(BATCHES, SETTINGS, st.sampled_from([0, 2, 10_000]))
def test_both_paths_have_the_same_log_tree_and_answers(batches: list[Any], settings: Settings, kept: int) -> None:
    alike(settings, batches, kept)


@pytest.mark.parametrize("upgrading", [None, False, True])
def test_local_and_closing_sessions_get_the_same_results(upgrading: bool | None) -> None:
    local = Settings(local_sessions=upgrading is not None, local_sessions_upgrading=bool(upgrading))
    alike(local, [(0, [set_data("/a"), create("/new"), (OpCode.close_session, b""), set_data("/a")], 1)])
    alike(local, [(0, [create("/new", flags=1), set_data("/a")], 0), (1, [set_data("/a")], 1)])


def test_pipelined_writes_on_the_fast_path_see_each_other() -> None:
    service = Service()
    client = service.client()
    service.slow = True
    client.send_all(
        create("/a"),
        create("/a/b", type=OpCode.create2),
        set_data("/a", b"1", 0),
        set_data("/a", b"2", 1),
        set_data("/a/b", b"3", 0),
    )
    service.sync()
    assert [reply.error for reply in client.replies()] == [0] * 5
    assert service.replayed().mismatches == 0
