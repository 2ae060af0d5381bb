"""A follower answers its clients with the same bytes as a single server, although a leader makes the transactions."""

import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from consensus_lab.zookeeper.core.acl_cache import OPEN_ACL_UNSAFE, READ_ACL_UNSAFE
from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.core.database import Database
from consensus_lab.zookeeper.quorum.batches import txn_of
from consensus_lab.zookeeper.quorum.leading_server import LeadingServer
from consensus_lab.zookeeper.quorum.learning_server import LearningServer
from consensus_lab.zookeeper.wire.opcodes import OpCode
from consensus_lab.zookeeper.wire.records import (
    CreateRequest,
    DeleteRequest,
    ExistsRequest,
    GetChildrenRequest,
    GetDataRequest,
    SetDataRequest,
)
from tests.zookeeper.service import Service


class Following(Service):
    """A follower and its leader, without a network. What the leader has logged is committed by `sync`."""

    server: LearningServer

    def __init__(self) -> None:
        super().__init__()
        self.server = LearningServer(Database(DataTree()), self.settings, self.now, lambda request: True)
        self.leader = LeadingServer(Database(DataTree()), self.settings, self.now, 0, lambda request: True)

    def write(self) -> None:
        if forwarded := self.server.take_batch():
            self.leader.take_forwarded_writes("n2", forwarded, self.now)
        records = self.leader.take_records()
        self.log += records
        self._written += len(records)

    def sync(self, count: int | None = None) -> None:
        self.write()
        count = self._written if count is None else min(count, self._written)
        first = len(self.log) - self._written
        self._written -= count
        self.leader.durable(count, self.now)
        self.server.committed([txn_of(record) for record in self.log[first : first + count]], self.now)


def test_a_leader_forgets_the_clients_of_its_followers() -> None:
    service = Following()
    client = service.client()
    client.send_all(*[(OpCode.create, CreateRequest(f"/{name}", b"", OPEN_ACL_UNSAFE, 0)) for name in "ab"])
    service.sync()
    assert len(service.leader._remote) == 1
    client.send_all((OpCode.close_session, None))
    service.sync()
    service.leader.tick(service.now)
    assert not service.leader._remote


PATHS = st.sampled_from(["/a", "/b", "/a/b", "/a/c", "/a/b/c", "/é", "/", "wrong"])
ACLS = st.sampled_from([OPEN_ACL_UNSAFE, OPEN_ACL_UNSAFE, OPEN_ACL_UNSAFE, READ_ACL_UNSAFE])
DATA = st.sampled_from([b"", b"x", None, b"y" * 200])
CREATES = st.builds(CreateRequest, PATHS, DATA, ACLS, st.sampled_from([0, 0, 0, 1, 2, 3]))
ASKED = st.one_of(
    st.tuples(st.just(OpCode.create), CREATES),
    st.tuples(st.just(OpCode.create2), CREATES),
    st.tuples(st.just(OpCode.set_data), st.builds(SetDataRequest, PATHS, DATA, st.sampled_from([-1, -1, 0, 1]))),
    st.tuples(st.just(OpCode.delete), st.builds(DeleteRequest, PATHS, st.just(-1))),
    st.tuples(st.just(OpCode.get_data), st.builds(GetDataRequest, PATHS, st.booleans())),
    st.tuples(st.just(OpCode.exists), st.builds(ExistsRequest, PATHS, st.booleans())),
    st.tuples(st.just(OpCode.get_children), st.builds(GetChildrenRequest, PATHS, st.booleans())),
)
TURNS = st.lists(st.tuples(st.integers(0, 1), st.lists(ASKED, max_size=8), st.integers(0, 6)), max_size=6)


@pytest.mark.long
@given(TURNS)
@example([(0, [(OpCode.create, CreateRequest(path, b"", OPEN_ACL_UNSAFE, 0)) for path in ("/a", "wrong")], 0)])
def test_a_follower_answers_as_a_single_server_does(turns):
    """Each turn: which client, its requests in one packet, and how many transactions are committed then."""
    alone, following = Service(), Following()
    heard = []
    for service in (alone, following):
        clients = [service.client(), service.client()]
        service.slow = True
        for number, asked, committed in turns:
            clients[number].send_all(*asked)
            service.sync(min(committed, service._written))
        service.sync()
        heard.append([client.frames() for client in clients])
    assert heard[0] == heard[1]
    trees = [service.server.database.tree for service in (alone, following)]
    assert trees[0].digest == trees[1].digest
    assert following.server.database.mismatches == 0
    assert following.server.outstanding == 0
