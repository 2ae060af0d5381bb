"""How sessions begin and are taken up again: our server says and does what Apache's does."""

from collections.abc import Callable, Iterator
from dataclasses import replace

import pytest

from consensus_lab.zookeeper.wire.jute import decode, encode
from consensus_lab.zookeeper.wire.opcodes import OpCode
from consensus_lab.zookeeper.wire.records import ConnectRequest, ConnectResponse, CreateRequest, ExistsRequest
from tests.zookeeper.interop.twins import HELLO, Twins, twin_servers
from tests.zookeeper.serve.wire import OPEN, Closed, Wire

pytestmark = pytest.mark.long


@pytest.fixture(scope="module")
def twins(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Twins]:
    with twin_servers(tmp_path_factory.mktemp("twins")) as both:
        yield both


def greet(client: Wire, request: bytes) -> tuple[int, ConnectResponse] | None:
    """How long the answer is, and the answer; None if the server hangs up without one."""
    client.send_frame(request)
    try:
        frame = client.read_frame()
    except Closed:
        return None
    return len(frame), decode(ConnectResponse, frame.ljust(37, b"\0"))


def heard(answer: tuple[int, ConnectResponse] | None, session: ConnectResponse) -> object:
    """The same with the session's own id and password blanked."""
    if answer is None:
        return None
    length, told = answer
    return length, told.timeout, told.session_id == session.session_id, told.passwd == session.passwd


def hangs_up(client: Wire) -> bool:
    """Whether the server has closed, or will, without another word."""
    return client.read_all() == b""


def take_up(port: int, change: Callable[[ConnectRequest], bytes]) -> list[object]:
    """A client with an ephemeral, and another one that names its session in this way."""
    with Wire(port) as first, Wire(port) as second, Wire(port) as witness:
        session = first.connect(replace(HELLO, timeout=7_000))
        first.call(OpCode.create, CreateRequest("/mine", b"", OPEN, 1))
        named = replace(HELLO, session_id=session.session_id, passwd=session.passwd)
        told = [heard(greet(second, change(named)), session), hangs_up(first)]
        witness.connect(HELLO)
        told.append(witness.call(OpCode.exists, ExistsRequest("/mine", False))[0].err)
        with Wire(port) as last:
            last.connect(named)
            told.append(last.call(OpCode.close_session)[0].err)
            told.append(hangs_up(last))
        witness.call(OpCode.close_session)
        return told


WAYS: dict[str, Callable[[ConnectRequest], bytes]] = {
    "its password": encode,
    "another password": lambda named: encode(replace(named, passwd=bytes(15) + b"x")),
    "no password": lambda named: encode(replace(named, passwd=None)),
    "a shorter timeout": lambda named: encode(replace(named, timeout=4_500)),
    "a timeout of nothing": lambda named: encode(replace(named, timeout=0)),
    "a protocol of its own": lambda named: encode(replace(named, protocol_version=7)),
    "no word of read-only mode": lambda named: encode(named)[:-1],
    "read-only mode": lambda named: encode(replace(named, read_only=True)),
    "more behind it": lambda named: encode(named) + b"more",
}


@pytest.mark.parametrize("way", WAYS)
def test_a_client_can_continue_a_session_in_the_same_cases_as_with_apache(twins: Twins, way: str) -> None:
    theirs, ours = (take_up(port, WAYS[way]) for port in twins.ports)
    assert ours == theirs


@pytest.mark.parametrize("timeout", [-1, 0, 1, 5_999, 6_001, 2**31 - 1])
def test_a_new_session_gets_the_same_timeout(twins: Twins, timeout: int) -> None:
    def given(port: int) -> int:
        with Wire(port) as client:
            answer = client.connect(replace(HELLO, timeout=timeout))
            client.call(OpCode.close_session)
            return answer.timeout

    theirs, ours = map(given, twins.ports)
    assert ours == theirs
