"""A learner's short way through transactions comes to the same tree as the general one."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from consensus_lab.zookeeper.core.acl_cache import OPEN_ACL_UNSAFE, READ_ACL_UNSAFE
from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.core.database import Database
from consensus_lab.zookeeper.core.replay import replay_all
from consensus_lab.zookeeper.core.settings import Settings
from consensus_lab.zookeeper.core.txns import decode_txn
from consensus_lab.zookeeper.wire.opcodes import CreateMode, OpCode
from tests.zookeeper.service import Service

PATHS = st.sampled_from(["/a", "/b", "/a/é", "/a/c", "/b/d", "/\U0001f600", "a"])
DATA = st.sampled_from([None, b"", b"x", b"y" * 300])
ASKED = st.one_of(
    st.tuples(st.just("create"), PATHS, DATA, st.sampled_from([0, 1, 2, 3, 4]), st.sampled_from([True, False])),
    st.tuples(st.just("set"), PATHS, DATA),
    st.tuples(st.just("delete"), PATHS),
)


def logged(asked) -> list[bytes]:
    """What a server logs that is asked for all this."""
    service = Service(Settings(extended_types=True))
    client = service.client()
    for kind, path, *rest in asked:
        if kind == "create":
            data, flags, is_open = rest
            client.create(path, data, flags, OPEN_ACL_UNSAFE if is_open else READ_ACL_UNSAFE)
        elif kind == "set":
            client.set_data(path, rest[0])
        else:
            client.delete(path)
    client.send(OpCode.close_session)
    return service.log


def nodes(database: Database) -> list[object]:
    tree = database.tree
    return sorted((path, node.data, node.persisted(), tree.acls[node.acl]) for path, node in tree.nodes.items())


@pytest.mark.long
@given(st.lists(ASKED, max_size=12), st.integers(0, 12))
def test_both_ways_come_to_the_same_tree(asked, cut):
    log = logged(asked)
    short, general = Database(DataTree(extended=True)), Database(DataTree(extended=True))
    replay_all(short, log[:cut])
    replay_all(short, log[cut:])
    for record in log:
        general.replay(*decode_txn(record))
    assert nodes(short) == nodes(general)
    assert short.sessions == general.sessions
    assert short.tree.digest == general.tree.digest
    assert short.tree.last_processed_zxid == general.tree.last_processed_zxid
    assert short.mismatches == general.mismatches == 0


def test_a_tree_that_differs_is_noticed():
    log = logged([("create", "/a", b"x", CreateMode.PERSISTENT, True), ("set", "/a", b"y")])
    database = Database()
    database.replay(*decode_txn(log[0]))
    database.tree.nodes["/zookeeper"].data = b"another"
    database.tree.set_data("/zookeeper", b"z", 1, 1, 1)
    replay_all(database, log[1:])
    assert database.mismatches > 0


def test_a_transaction_may_come_twice():
    """As when a snapshot was taken while the tree went on changing."""
    log = logged([("create", "/a", b"x", 0, True), ("create", "/a/b", b"", 0, True), ("delete", "/a/b")])
    database = Database()
    replay_all(database, log)
    database.digest_from_zxid = 1 << 40
    before = nodes(database)
    replay_all(database, log)
    assert [path for path, *_ in nodes(database)] == [path for path, *_ in before]
