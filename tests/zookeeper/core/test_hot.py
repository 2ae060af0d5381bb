"""The short ways say what the long ones would say."""

from contextlib import suppress
from typing import Any

import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st

from consensus_lab.zookeeper.core.acl_cache import OPEN_ACL_UNSAFE, READ_ACL_UNSAFE
from consensus_lab.zookeeper.core.authority import Authority
from consensus_lab.zookeeper.core.connection import Connection
from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.core.processors.reads import HotReads, Reads
from consensus_lab.zookeeper.core.requests import PATH_AND_WATCH, decode_read, decode_request, decode_write
from consensus_lab.zookeeper.core.settings import Settings
from consensus_lab.zookeeper.core.txns import encode_body
from consensus_lab.zookeeper.wire.framing import framed
from consensus_lab.zookeeper.wire.jute import JuteError, encode
from consensus_lab.zookeeper.wire.opcodes import PING_XID, OpCode
from consensus_lab.zookeeper.wire.records import (
    ACL,
    CreateRequest,
    CreateTxn,
    GetDataRequest,
    Id,
    ReplyHeader,
    SetDataRequest,
    SetDataTxn,
)

SECRET = (ACL(31, Id("digest", "nobody:x")),)
LISTS = st.sampled_from([None, (), OPEN_ACL_UNSAFE, READ_ACL_UNSAFE, SECRET, (ACL(31, Id(None, "x")),)])
TEXT = st.text(max_size=8)
DATA = st.none() | st.binary(max_size=12)
INT = st.integers(-(2**31), 2**31 - 1)

SET_DATA = st.builds(SetDataRequest, TEXT, DATA, INT)
CREATE = st.builds(CreateRequest, TEXT, DATA, LISTS, INT)


def damaged(records: st.SearchStrategy[Any]) -> st.SearchStrategy[bytes]:
    """Bytes of a record, cut, lengthened, or with a byte changed."""

    def damage(data: bytes, at: int, byte: int, how: int) -> bytes:
        at = at % (len(data) + 1)
        return [data, data[:at], data[:at] + bytes([byte]) + data[at + 1 :], data + data[:at]][how]

    return st.builds(damage, records.map(encode), st.integers(0, 99), st.integers(0, 255), st.integers(0, 3))


def generally_decoded(type: int, data: bytes) -> tuple[int, Any]:
    with suppress(JuteError):
        return type, decode_request(type, data)
    return OpCode.error, None


@pytest.mark.long
@settings(max_examples=400)
@given(damaged(SET_DATA))
@example(b"\xff\xff\xff\xff" + bytes(8))
def test_set_data_is_read_as_the_general_codec_reads_it(data: bytes) -> None:
    assert decode_write(OpCode.set_data, data) == generally_decoded(OpCode.set_data, data)


@pytest.mark.long
@settings(max_examples=400)
@given(damaged(CREATE))
def test_create_is_read_as_the_general_codec_reads_it(data: bytes) -> None:
    for _ in range(2):  # the second time, it knows the list
        assert decode_write(OpCode.create, data) == generally_decoded(OpCode.create, data)


@given(st.sampled_from(sorted(PATH_AND_WATCH)), damaged(st.builds(GetDataRequest, TEXT, st.booleans())))
@example(OpCode.get_data, b"\0\0\0\2/\xff\2")
@example(OpCode.exists, b"\xff\xff\xff\xff")
def test_a_read_is_decoded_as_the_general_codec_decodes_it(type: int, data: bytes) -> None:
    decoded = OpCode.error, None
    with suppress(JuteError):
        decoded = type, decode_read(type, data)
    assert decoded == generally_decoded(type, data)


@given(st.builds(SetDataTxn, TEXT, DATA, INT))
def test_a_set_data_transaction_is_written_as_the_general_codec_writes_it(txn: SetDataTxn) -> None:
    assert encode_body(txn) == encode(txn)


@given(st.builds(CreateTxn, TEXT, DATA, LISTS, st.booleans(), INT))
def test_a_create_transaction_is_written_as_the_general_codec_writes_it(txn: CreateTxn) -> None:
    assert encode_body(txn) == encode(txn)


class Asked:
    """A tree, and two connections that are asked the same on the two ways."""

    def __init__(self) -> None:
        self.tree = DataTree()
        for path, data, acl in (("/a", b"xyz", OPEN_ACL_UNSAFE), ("/a/b", None, READ_ACL_UNSAFE), ("/s", b"", SECRET)):
            self.tree.create(path, data, acl, 0, -1, 5, 5)
        authority = Authority(Settings())
        self.reads = Reads(self.tree, Settings(), authority)
        self.hot = HotReads(self.tree, self.reads)
        self.connections = [Connection("10.0.0.1", (), authority, {}, 0) for _ in range(2)]

    def compare(self, type: OpCode, data: bytes, around: bytes) -> None:
        """Ask both ways; they say the same, and leave the same watches behind."""
        short, long = self.connections
        args = (7, around + data + around, len(around), len(around) + len(data))
        getattr(self.hot, type.name)(short, *args)
        self.reads.answer(type, long, *args)
        assert b"".join(short.out) == b"".join(long.out)
        assert short.sent == long.sent == 1
        for watches in (self.tree.data_watches, self.tree.child_watches):
            assert [watches.watching(path, short) for path in ("/a", "/a/b", "/s")] == [
                watches.watching(path, long) for path in ("/a", "/a/b", "/s")
            ]


PATHS = st.sampled_from(["/", "", "/a", "/a/b", "/s", "/no", "/zookeeper/config"])
READ = st.builds(GetDataRequest, PATHS, st.booleans())


@pytest.mark.parametrize("type", [OpCode.get_data, OpCode.exists, OpCode.get_children])
@given(data=damaged(READ), around=st.binary(max_size=8))
@example(data=b"\xff\xff\xff\xff\0", around=b"")
@example(data=b"\0\0\0\2/\xff\0", around=b"")
def test_a_read_is_answered_as_the_long_way_answers_it(type: OpCode, data: bytes, around: bytes) -> None:
    Asked().compare(type, data, around)


@given(data=damaged(READ))
def test_a_ping_is_answered_with_a_header_whatever_follows_it(data: bytes) -> None:
    asked = Asked()
    connection = asked.connections[0]
    asked.hot.ping(connection, 7, data, 0, len(data))
    assert b"".join(connection.out) == framed(encode(ReplyHeader(PING_XID, asked.tree.last_processed_zxid, 0)))
    assert connection.sent == 1


def test_the_cached_answer_is_deleted_when_the_node_changes() -> None:
    asked = Asked()
    for change in (
        lambda: asked.tree.set_data("/a", b"new", 1, 6, 6),
        lambda: asked.tree.create("/a/c", b"", None, 0, -1, 7, 7),
        lambda: asked.tree.delete("/a/c", 8),
        lambda: asked.tree.set_acl("/a", READ_ACL_UNSAFE, 1),
        lambda: asked.tree.set_acl("/a", SECRET, 2),
    ):
        change()
        for type in (OpCode.get_data, OpCode.exists, OpCode.get_children):
            asked.connections = Asked().connections
            asked.compare(type, encode(GetDataRequest("/a", False)), b"")
