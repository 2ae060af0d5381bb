"""What the client writes and reads by a struct of its own is what the general codec writes and reads."""

from functools import partial
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from consensus_lab.zookeeper.client import operations
from consensus_lab.zookeeper.client.packet import Packet
from consensus_lab.zookeeper.client.states import ZnodeStat
from consensus_lab.zookeeper.core.acl_cache import OPEN_ACL_UNSAFE
from consensus_lab.zookeeper.core.requests import decode_request
from consensus_lab.zookeeper.wire.jute import encode
from consensus_lab.zookeeper.wire.opcodes import CreateMode, OpCode
from consensus_lab.zookeeper.wire.records import (
    Create2Response,
    CreateRequest,
    CreateResponse,
    DeleteRequest,
    GetChildren2Response,
    GetChildrenResponse,
    GetDataRequest,
    GetDataResponse,
    SetDataRequest,
    Stat,
)

PATHS = st.text(st.characters(codec="utf-8", exclude_characters="\0"), max_size=8).map("/{}".format)
INTS = st.integers(-(2**31), 2**31 - 1)
LONGS = st.integers(-(2**63), 2**63 - 1)
STATS = st.builds(Stat, *[LONGS] * 4, *[INTS] * 3, LONGS, INTS, INTS, LONGS)


@given(PATHS, st.binary(max_size=9), INTS, st.sampled_from([None, print]))
def test_requests(path: str, data: bytes, version: int, watch: Any) -> None:
    told = watch is not None
    for packet, record in (
        (operations.create(path, data, None, CreateMode.EPHEMERAL), CreateRequest(path, data, OPEN_ACL_UNSAFE, 1)),
        (operations.delete(path, version), DeleteRequest(path, version)),
        (operations.set_data(path, data, version), SetDataRequest(path, data, version)),
        (operations.get_data(path, watch), GetDataRequest(path, told)),
    ):
        assert packet.body == encode(record)


def read(packet: Packet, record: Any, before: int = 3) -> Any:
    """What a packet reads of an answer that begins somewhere in what came."""
    data = bytes(before) + encode(record)
    return packet.read(data, before, len(data))


@given(PATHS, st.binary(max_size=9), STATS, st.lists(PATHS, max_size=4))
def test_answers(path: str, data: bytes, stat: Stat, children: list[str]) -> None:
    known = ZnodeStat(*(getattr(stat, name) for name in stat.__dataclass_fields__))
    if max(path + "".join(children)) > "\uffff":
        return  # Java writes these as two characters, and no node can be called so
    create = operations.create("/", b"", None, CreateMode.PERSISTENT)
    with_stat = operations.create("/", b"", None, CreateMode.PERSISTENT, with_stat=True)
    listing = partial(operations.watchable_read, OpCode.get_children, "/", None)
    assert read(create, CreateResponse(path)) == path
    assert read(with_stat, Create2Response(path, stat)) == (path, known)
    assert read(operations.get_data("/", None), GetDataResponse(data, stat)) == (data, known)
    assert read(listing(operations.read_children), GetChildrenResponse(tuple(children))) == children
    both = read(listing(operations.read_children_and_stat), GetChildren2Response(tuple(children), stat))
    assert both == (children, known)


def test_null_data_reads_as_none() -> None:
    stat = Stat(*range(11))
    assert read(operations.get_data("/", None), GetDataResponse(None, stat)) == (b"", ZnodeStat(*range(11)))


@pytest.mark.parametrize("mode", [CreateMode.PERSISTENT, CreateMode.CONTAINER])
def test_a_list_of_rights_is_written_where_one_is_given(mode: CreateMode) -> None:
    packet = operations.create("/a", b"", OPEN_ACL_UNSAFE[:0], mode)
    assert decode_request(packet.type, packet.body) == CreateRequest("/a", b"", (), mode)
