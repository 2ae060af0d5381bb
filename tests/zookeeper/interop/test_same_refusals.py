"""What cannot be done, and what cannot even be read: our server refuses it as Apache's does, byte for byte."""

import struct
from collections.abc import Iterator, Sequence
from dataclasses import replace
from pathlib import Path

import pytest
from hypothesis import assume, given, settings
from hypothesis import strategies as st

from consensus_lab.zookeeper.core.acl_cache import OPEN_ACL_UNSAFE
from consensus_lab.zookeeper.wire.errors import Code
from consensus_lab.zookeeper.wire.jute import encode
from consensus_lab.zookeeper.wire.opcodes import OpCode
from consensus_lab.zookeeper.wire.records import (
    ACL,
    AddWatchRequest,
    AuthPacket,
    CheckVersionRequest,
    CheckWatchesRequest,
    CreateRequest,
    DeleteRequest,
    GetDataRequest,
    Id,
    ReconfigRequest,
    RemoveWatchesRequest,
    SetACLRequest,
    SetDataRequest,
)
from tests.zookeeper.interop.twins import HELLO, Request, Twin, Twins, request_frame, twin_servers
from tests.zookeeper.serve.wire import Closed, Wire
from tests.zookeeper.service import multi

pytestmark = pytest.mark.long


@pytest.fixture(scope="module")
def twins(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Twins]:
    with twin_servers(tmp_path_factory.mktemp("twins"), "enforceQuota=true") as both:
        yield both


def create(path: str, flags: int = 0, acl: Sequence[ACL] = OPEN_ACL_UNSAFE) -> Request:
    return OpCode.create, CreateRequest(path, b"", acl, flags)


NO_SESSION = bytes(8) + struct.pack(">i", 16) + bytes(16)


def delete(path: str, version: int) -> Request:
    return OpCode.delete, DeleteRequest(path, version)


LIMITS = b"count=-1,bytes=-1=;byteHardLimit=-1;countHardLimit=1"
NOBODY = (ACL(31, Id("digest", "nobody:x")),)
REFUSED: dict[Code, list[Request]] = {
    Code.MARSHALLINGERROR: [(OpCode.set_data, b"\x00"), (OpCode.add_watch, AddWatchRequest("/", 9))],
    Code.BADARGUMENTS: [create("/a//b"), create("/a/"), create("no-slash"), create("/a", flags=9), create("/a\x00")],
    Code.NONODE: [create("/no/parent"), (OpCode.get_data, GetDataRequest("/missing", False))],
    Code.NOAUTH: [create("/closed", acl=NOBODY), create("/closed/child"), delete("/closed/x", 0)],
    Code.BADVERSION: [create("/v"), (OpCode.set_data, SetDataRequest("/v", b"", 5)), delete("/v", 5)],
    Code.NOCHILDRENFOREPHEMERALS: [create("/e", flags=1), create("/e/child")],
    Code.NODEEXISTS: [create("/twice"), create("/twice")],
    Code.NOTEMPTY: [create("/full"), create("/full/child"), delete("/full", -1)],
    Code.INVALIDACL: [create("/acl", acl=(ACL(31, Id("nonsense", "x")),)), create("/acl", acl=())],
    Code.NOWATCHER: [create("/w"), (OpCode.check_watches, CheckWatchesRequest("/w", 1))],
    Code.RECONFIGDISABLED: [(OpCode.reconfig, ReconfigRequest(None, None, "server.1=x", -1))],
    Code.QUOTAEXCEEDED: [
        create("/q"),
        create("/zookeeper/quota/q"),
        create("/zookeeper/quota/q/zookeeper_stats"),
        (OpCode.create, CreateRequest("/zookeeper/quota/q/zookeeper_limits", LIMITS, OPEN_ACL_UNSAFE, 0)),
        create("/q/1"),
        create("/q/2"),
    ],
}  # fmt: skip


@pytest.mark.parametrize("code", REFUSED, ids=lambda code: code.name)
def test_a_refusal_has_apaches_reason(twins: Twins, code: Code) -> None:
    with twins.connected() as (theirs, ours):
        expected = [theirs.say(0, [request]) for request in REFUSED[code]]
        assert code in {error_of(frame) for frames in expected for frame in frames}
        assert [ours.say(0, [request]) for request in REFUSED[code]] == expected


def error_of(frame: bytes) -> int | None:
    return struct.unpack(">i", frame[12:16])[0] if len(frame) >= 16 else None


def test_an_unknown_operation_gets_an_error_and_closes_the_connection(twins: Twins) -> None:
    """Alone: what comes before it has hung up Apache's server may still answer."""
    with twins.connected() as (theirs, ours):
        expected = theirs.last_words((99, b""))
        assert list(map(error_of, expected)) == [Code.UNIMPLEMENTED]
        assert ours.last_words((99, b"")) == expected


def test_a_failed_multi_has_a_result_for_each_operation(twins: Twins) -> None:
    parts = [create("/m"), (OpCode.check, CheckVersionRequest("/m", 7)), create("/n")]
    with twins.connected() as (theirs, ours):
        expected = theirs.say(0, [(OpCode.multi, multi(*parts))])
        assert struct.pack(">i", Code.RUNTIMEINCONSISTENCY) in expected[0]
        assert ours.say(0, [(OpCode.multi, multi(*parts))]) == expected


def test_a_failed_authentication_gets_an_error_and_closes_the_connection(twins: Twins) -> None:
    for packet in (AuthPacket(0, "nonsense", b"x"), AuthPacket(0, "ip", b"x"), AuthPacket(0, "world", b"x")):
        with twins.connected() as (theirs, ours):
            expected = theirs.say(0, [(OpCode.auth, packet)])
            assert ours.say(0, [(OpCode.auth, packet)]) == expected


def test_a_request_before_a_required_authentication_is_refused(tmp_path: Path) -> None:
    heard = []
    with twin_servers(tmp_path, "enforce.auth.enabled=true", "enforce.auth.schemes=digest") as both:
        for port in both.ports:
            with Wire(port) as early, Wire(port) as proven:
                early.connect(HELLO)
                early.send_frame(request_frame(1, *create("/a")))
                proven.connect(HELLO)
                proven.call(OpCode.auth, AuthPacket(0, "digest", b"ann:secret"), xid=-4)
                heard.append((early.read_all(), proven.call(*create("/a"))))
    assert heard[0] == heard[1]
    assert error_of(heard[0][0][4:]) == Code.SESSIONCLOSEDREQUIRESASLAUTH


@pytest.mark.parametrize("op", [0, 10, 99, 108, -3])
def test_an_operation_that_does_not_exist_ends_the_connection(twins: Twins, op: int) -> None:
    with twins.connected() as pair:
        for twin in pair:
            twin.wires[0].send_frame(request_frame(1, op, b""))
        theirs, ours = (list(frames_until_closed(twin)) for twin in pair)
        assert ours == theirs == [struct.pack(">iqi", 1, -1, Code.UNIMPLEMENTED)]


def test_a_session_that_is_not_known_is_refused(twins: Twins) -> None:
    for request in (replace(HELLO, session_id=12345), replace(HELLO, passwd=b"")):
        assert first_words(twins.ports[1], encode(request)) == first_words(twins.ports[0], encode(request))


def test_a_client_that_has_seen_the_future_is_turned_away(twins: Twins) -> None:
    request = encode(replace(HELLO, last_zxid_seen=1 << 40))
    assert first_words(twins.ports[1], request) == first_words(twins.ports[0], request) == b""


def first_words(port: int, payload: bytes) -> bytes:
    """What comes back to the first frame of a connection that then says no more, but for ids and passwords."""
    with Wire(port) as wire:
        wire.send_frame(payload)
        try:
            said = wire.read_frame()
        except Closed:
            return b""
    return said[:8] + (b"" if said[8:36] == NO_SESSION else b"a session") + said[36:]


LEFT_OUT = {
    OpCode.close_session, OpCode.create_session, OpCode.error,  # they carry nothing to be read
    OpCode.sasl,  # here as there, whoever has no users answers so
    OpCode.delete_container,  # 3.8 takes the header for a part of its path; 3.9 does it, and so does ours
    OpCode.check,  # 3.8 does it; 3.9 says that there is no such operation, and so does ours
    OpCode.notification,  # nor is this one: it ends the connection, whatever it carries
}  # fmt: skip
KNOWN = sorted(int(op) for op in set(OpCode) - LEFT_OUT)
LENGTHS = st.sampled_from([-2, -1, 0, 1, 2, 5, 100, 0x7FFFFFFF]).map(lambda length: struct.pack(">i", length))
PIECES = LENGTHS | st.sampled_from([b"/a", b"/", b"a", b"\x00", b"\x01", b"\xff"]) | st.binary(max_size=4)
NULL = struct.pack(">i", -1)
NONSENSE = st.lists(PIECES, max_size=6).map(b"".join)


@settings(max_examples=300)
@given(st.sampled_from(KNOWN), NONSENSE)
def test_an_unreadable_request_gets_the_same_answer(twins: Twins, op: int, nonsense: bytes) -> None:
    assume(op != OpCode.check_watches or nonsense[4:5] in b"/")  # 3.8 goes up the path, and stumbles if there is none
    with twins.connected() as (theirs, ours):
        expected, heard = theirs.say(0, [(op, nonsense)]), ours.say(0, [(op, nonsense)])
        if op == OpCode.reconfig:  # of writes the only one that Apache reads before it takes a zxid
            expected, heard = [without_zxid(frame) for frame in expected], [without_zxid(frame) for frame in heard]
        assert heard == expected


def without_zxid(frame: bytes) -> bytes:
    return frame[:4] + frame[12:]


PATHLESS: list[Request] = [
    (OpCode.create, CreateRequest(None, b"", OPEN_ACL_UNSAFE, 0)),
    (OpCode.create2, CreateRequest(None, b"", OPEN_ACL_UNSAFE, 9)),
    (OpCode.create_container, CreateRequest(None, b"", OPEN_ACL_UNSAFE, 4)),
    (OpCode.delete, NULL + NULL),
    (OpCode.set_data, SetDataRequest(None, b"", -1)),
    (OpCode.set_acl, SetACLRequest(None, OPEN_ACL_UNSAFE, -1)),
    *((op, NULL + b"\0") for op in (OpCode.exists, OpCode.get_data, OpCode.get_children, OpCode.get_children2)),
    *((op, NULL) for op in (OpCode.get_acl, OpCode.get_all_children_number, OpCode.get_ephemerals, OpCode.sync)),
    (OpCode.remove_watches, RemoveWatchesRequest(None, 1)),
    (OpCode.add_watch, AddWatchRequest(None, 0)),
    (OpCode.auth, AuthPacket(0, None, b"x")),
]


@pytest.mark.parametrize("request_", PATHLESS, ids=lambda request: OpCode(request[0]).name)
def test_a_null_path_gets_the_same_error_as_with_apache(twins: Twins, request_: Request) -> None:
    with twins.connected() as (theirs, ours):
        expected = theirs.say(0, [request_])
        assert ours.say(0, [request_]) == expected


def test_a_multi_in_which_a_path_is_null_cannot_be_read(twins: Twins) -> None:
    parts = multi(create("/before"), (OpCode.set_data, SetDataRequest(None, b"", -1)))
    with twins.connected() as pair:  # Apache's header says so, and an empty body comes after it
        assert [[error_of(frame) for frame in twin.say(0, [(OpCode.multi, parts)])] for twin in pair] == [[-5], [-5]]


@settings(max_examples=100)
@given(NONSENSE)
def test_an_unreadable_connect_request_gets_the_same_answer(twins: Twins, nonsense: bytes) -> None:
    assert first_words(twins.ports[1], nonsense) == first_words(twins.ports[0], nonsense)


@pytest.mark.parametrize("length", [-1, -(1 << 31), 1 << 20, (1 << 31) - 1])
def test_a_frame_with_an_invalid_length_closes_the_connection_without_an_answer(twins: Twins, length: int) -> None:
    with twins.connected() as pair:
        for twin in pair:
            twin.wires[0].socket.sendall(struct.pack(">i", length) + b"rest")
            assert list(frames_until_closed(twin)) == []


def frames_until_closed(twin: Twin) -> Iterator[bytes]:
    try:
        while True:
            yield twin.wires[0].read_frame()
    except Closed:
        pass


def test_a_frame_may_be_as_long_as_jute_allows(twins: Twins) -> None:
    long = request_frame(1, OpCode.create, CreateRequest("/long", bytes(1_000_000), OPEN_ACL_UNSAFE, 0))
    with twins.connected() as (theirs, ours):
        for twin in (theirs, ours):
            twin.wires[0].send_frame(long)
            header, _ = twin.wires[0].reply()
            assert header.err == Code.OK
