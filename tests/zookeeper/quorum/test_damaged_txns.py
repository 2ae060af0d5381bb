"""A leader's transaction is refused in a sentence, or it can be applied: a learner could not restart with another."""

import struct

import pytest
from hypothesis import given
from hypothesis import strategies as st

from consensus_lab.zookeeper.core.acl_cache import READ_ACL_UNSAFE
from consensus_lab.zookeeper.core.database import Database
from consensus_lab.zookeeper.core.replay import replay_all
from consensus_lab.zookeeper.core.settings import Settings
from consensus_lab.zookeeper.core.txns import HEADER
from consensus_lab.zookeeper.quorum.messages import PeerError
from consensus_lab.zookeeper.quorum.packets import PROPOSAL, PacketReader, packet
from consensus_lab.zookeeper.wire.opcodes import CreateMode, OpCode
from consensus_lab.zookeeper.wire.records import CreateRequest, DeleteRequest, SetACLRequest, SetDataRequest
from tests.zookeeper.real_servers import TXNS
from tests.zookeeper.service import Service, check


def written() -> list[bytes]:
    """One transaction of every kind."""
    service = Service(Settings(extended_types=True))
    client = service.client()
    client.create("/a", b"x")
    client.create("/a/b", b"", CreateMode.EPHEMERAL)
    client.create("/c", None, 0, READ_ACL_UNSAFE)
    client.create("/d", b"", CreateMode.CONTAINER)
    client.create_ttl("/e", 1000)
    client.set_data("/a", b"y")
    client.ask(OpCode.set_acl, SetACLRequest("/a", READ_ACL_UNSAFE, -1))
    client.multi(
        (OpCode.create, CreateRequest("/f", b"", READ_ACL_UNSAFE, 0)),
        check("/f", 0),
        (OpCode.set_data, SetDataRequest("/f", b"z", -1)),
        (OpCode.delete, DeleteRequest("/f", -1)),
    )
    client.multi(check("/f", 0))
    client.delete("/c")
    client.send(OpCode.close_session)
    return service.log


LOG = written() + TXNS


def proposed(record: bytes) -> list[bytes]:
    """Return the transactions that a learner accepts. Raises PeerError."""
    zxid = struct.unpack_from(">q", record, 12)[0]
    return [word.txn.body for word in PacketReader(1 << 20).feed(packet(PROPOSAL, zxid, record))]


@pytest.mark.parametrize("record", LOG)
def test_a_whole_transaction_is_accepted(record: bytes) -> None:
    assert proposed(record) == [record]


@given(
    st.sampled_from(LOG),
    st.integers(HEADER.size - 4, 200),
    st.sampled_from([b"\0", b"\1", b"\x7f", b"\xff", b"/", b"x", b"\0\0\0\0", b"\xff\xff\xff\xff", b""]),
    st.booleans(),
)
def test_a_damaged_one_is_refused_or_can_be_applied(record: bytes, at: int, junk: bytes, cut: bool) -> None:
    at = min(at, len(record) - 1)
    damaged = record[:at] + junk + (b"" if cut else record[at + len(junk) :])
    database = Database()
    replay_all(database, LOG[:6])
    try:
        accepted = proposed(damaged)
    except PeerError:
        return
    replay_all(database, accepted)
    replay_all(database, LOG[6:])
