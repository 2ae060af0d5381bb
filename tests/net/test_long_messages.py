"""A message that is too long for a frame travels in parts, keeps its place, and arrives whole or not at all."""

import random

import pytest

from consensus_lab.kernel import Disconnected, Links
from consensus_lab.net import long_messages, tcp_bus
from consensus_lab.net.errors import TooLongError
from consensus_lab.net.events import ConnectionRejected, Lost
from consensus_lab.net.framing import LENGTH, LONGEST, framed
from consensus_lab.net.long_messages import ANNOUNCEMENT, PART, SMALLEST_ATTACHMENT, LongMessage
from consensus_lab.net.ports import Ports
from tests.net.test_tcp_bus import Node, caller, hello, network, next_message, play, ports, running
from tests.net.words import Box, Yes

__all__ = ["ports"]

MORE_THAN_A_SOCKET_HOLDS = 40_000_000


def announcing(*sizes: int) -> bytes:
    return framed(ANNOUNCEMENT + b"".join(map(LENGTH.pack, sizes)))


@pytest.mark.long
def test_long_and_short_messages_arrive_in_their_order(ports: Ports):
    state = random.Random(1).randbytes(LONGEST + 1)
    many_small_values = Box((state[:100_000],) * 130)
    sent = [Yes("1"), Box((state, b"short", state[:SMALLEST_ATTACHMENT])), Yes("2"), many_small_values, Yes("3")]

    async def story() -> None:
        a, b = Node("a", network(ports)), Node("b", network(ports))
        async with running(a, b):
            a.send("b", *sent)
            await b.until(lambda: ("a", sent[-1]) in b.heard)
            is_intact = [message for _, message in b.heard] == sent
            assert is_intact
            assert a.bus.links["b"]._size == 0

    play(story())


def test_parts_leave_only_as_fast_as_they_are_read_and_the_backlog_is_bounded(ports: Ports, monkeypatch):
    monkeypatch.setattr(tcp_bus, "MOST_WAITING", 1_000_000)
    state = bytes(MORE_THAN_A_SOCKET_HOLDS)

    async def story() -> None:
        a = Node("a", network(ports))
        async with running(a):
            _, writer = await caller(ports, hello("b"))
            writer.transport.pause_reading()
            await a.until(lambda: a.is_connected_to("b"))
            a.send("b", Box(state), Box(state), Yes("behind them"))
            assert a.bus.links["b"].connection.transport.get_write_buffer_size() < 2 * PART
            assert Lost("a", "b") not in a.events  # both messages hold the same bytes
            a.send("b", Box(bytes(SMALLEST_ATTACHMENT)))
            assert Lost("a", "b") in a.events
            writer.close()

    play(story())


@pytest.mark.parametrize("links", Links)
def test_the_next_connection_does_not_begin_with_the_rest_of_a_message(ports: Ports, links: Links):
    async def story() -> None:
        a = Node("a", network(ports, links=links))
        async with running(a):
            _, writer = await caller(ports, hello("b"))
            await a.until(lambda: a.is_connected_to("b"))
            a.send("b", Box(bytes(MORE_THAN_A_SOCKET_HOLDS)))
            writer.transport.abort()
            await a.until(lambda: not a.is_connected_to("b"))
            reader, writer = await caller(ports, hello("b"))
            await a.until(lambda: a.is_connected_to("b"))
            a.send("b", Yes("new"))
            assert await next_message(reader) == Yes("new")
            writer.close()

    play(story())


def test_half_a_message_is_never_delivered(ports: Ports):
    *beginning, _ = LongMessage(b'["Box",["b#",0]]', (bytes(2 * PART),)).frames()

    async def story() -> None:
        a = Node("a", network(ports))
        async with running(a):
            reader, writer = await caller(ports, hello("b"), *beginning)
            writer.write_eof()
            await reader.read()
            writer.close()
            await a.until(lambda: bool(a.heard))
            assert a.heard == [("b", Disconnected("b"))]

    play(story())


@pytest.mark.parametrize(
    ("sent", "reason"),
    [
        (announcing(), "announced without its sizes"),
        (announcing(2**30, 1), "announces 1,073,741,825 bytes; at most 1,073,741,824 are allowed"),
        (announcing(3) + framed(b"true"), "longer than was announced"),
        (announcing(8) + framed(b'["b#",0]'), "has no attachment [0]"),
        (framed(b'["b#",0]'), "has no attachment [0]"),
    ],
)
def test_an_invalid_long_message_closes_the_connection(ports: Ports, sent: bytes, reason: str):
    async def story() -> None:
        a = Node("a", network(ports))
        async with running(a):
            reader, writer = await caller(ports, hello(), sent)
            await reader.read()
            writer.close()
        (rejected,) = (event for event in a.events if isinstance(event, ConnectionRejected))
        assert reason in rejected.reason

    play(story())


def test_a_message_above_the_limit_is_not_sent_and_leaves_nothing_behind(ports: Ports, monkeypatch):
    monkeypatch.setattr(long_messages, "LONGEST_MESSAGE", SMALLEST_ATTACHMENT)
    a = Node("a", network(ports))
    with pytest.raises(TooLongError, match="is too long: at most 2,097,152 are allowed"):
        a.send("b", Box(bytes(SMALLEST_ATTACHMENT)))
    a.send("b", Yes("short"))
    assert a.bus.links["b"]._size == len(b'["Yes","short"]')
