"""A connection between servers that is not authenticated yet."""

import asyncio

from consensus_lab.zookeeper.serve.ensemble.network.entrance import MOST_UNREAD, Entrance


class Wire(asyncio.Transport):
    """A transport that knows whether it reads."""

    reads = True

    def get_extra_info(self, name: str, default: object = None) -> object:
        return default

    def is_closing(self) -> bool:
        return False

    def pause_reading(self) -> None:
        self.reads = False

    def resume_reading(self) -> None:
        self.reads = True


def test_a_stranger_cannot_fill_the_memory():
    async def meet() -> None:
        wire, entrance = Wire(), Entrance()
        entrance.connection_made(wire)
        entrance.data_received(bytes(MOST_UNREAD))
        assert wire.reads
        entrance.data_received(b"1")
        assert not wire.reads
        assert len(await entrance.read()) == MOST_UNREAD + 1
        assert wire.reads

    asyncio.run(meet())


def test_the_next_protocol_reads_on():
    class Port(asyncio.Protocol):
        received = b""

        def data_received(self, data: bytes) -> None:
            self.received += data

    async def meet() -> None:
        wire, entrance, port = Wire(), Entrance(), Port()
        wire.set_protocol = lambda protocol: None
        entrance.connection_made(wire)
        entrance.data_received(bytes(MOST_UNREAD + 1))
        entrance.hand_over(port, b"rest")
        assert wire.reads
        assert len(port.received) == MOST_UNREAD + 5

    asyncio.run(meet())
