"""Logs, snapshots and captured connections are read aloud; what is damaged or none of these is named."""

import asyncio
import re
from contextlib import suppress
from pathlib import Path

import pytest

from consensus_lab.language.bad_input import BadInput
from consensus_lab.zookeeper.client import NodeExistsError, Watcher
from consensus_lab.zookeeper.connect import connect
from consensus_lab.zookeeper.teaching.explained import Asked, explain
from tests.patience import until
from tests.zookeeper.serve.serving import serving


class Wiretap:
    """Stands between a client and its server, and keeps what each of them says."""

    def __init__(self, port: int) -> None:
        self._port = port
        self.requests = self.answers = b""

    async def __aenter__(self) -> int:
        self._server = await asyncio.start_server(self._serve, "127.0.0.1", 0)
        port: int = self._server.sockets[0].getsockname()[1]
        return port

    async def __aexit__(self, *error: object) -> None:
        self._server.close()

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        far_reader, far_writer = await asyncio.open_connection("127.0.0.1", self._port)
        await asyncio.gather(self._carry(reader, far_writer, "requests"), self._carry(far_reader, writer, "answers"))

    async def _carry(self, source: asyncio.StreamReader, target: asyncio.StreamWriter, kept: str) -> None:
        with suppress(ConnectionError):
            while data := await source.read(65536):
                setattr(self, kept, getattr(self, kept) + data)
                target.write(data)
        target.close()


async def talk(port: int) -> None:
    """One client that does a little of everything."""
    async with connect(f"127.0.0.1:{port}") as zk:
        await zk.create("/a", b"text")
        gone = Watcher()
        await zk.get("/a", watch=gone)
        await zk.create("/a/e-", ephemeral=True, sequence=True)
        with suppress(NodeExistsError):
            await zk.create("/a")
        await zk.set("/a", b"x" * 100)
        await zk.transaction().check("/a", 1).delete("/a/e-0000000000").commit()
        await gone


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A data folder, and both sides of the connection that filled it."""
    kept = tmp_path_factory.mktemp("explained")

    async def play(port: int) -> None:
        wiretap = Wiretap(port)
        async with wiretap as near:
            await talk(near)
        (kept / "requests").write_bytes(wiretap.requests)
        (kept / "answers").write_bytes(wiretap.answers)

    with serving(kept) as server:
        asyncio.run(play(server.port))
    with serving(kept):
        until(lambda: (kept / "data/version-2/snapshot.7").exists())  # of what it has found
    return kept


def told(path: Path, asked: Asked | None = None) -> list[str]:
    """The sentences, without what differs from run to run."""
    sentences = [piece.sentence for piece in explain(path, {} if asked is None else asked)]
    return [re.sub(r"0x1[0-9a-f]{14}|\d{4}-\d\d-\d\d \d\d:\d\d:\d\d| \(digest \S+", "...", each) for each in sentences]


@pytest.mark.long
def test_a_log(folder: Path) -> None:
    assert told(folder / "data/version-2/log.1")[:-1] == [
        "a transaction log, format 2",
        "zxid 0x1, ..., session ...: begins, with a timeout of 10000 ms...",
        "zxid 0x2, ..., session ...: creates /a with 'text'...",
        "zxid 0x3, ..., session ...: creates the ephemeral node /a/e-0000000000 with no data...",
        "zxid 0x4, ..., session ...: asks for a write that is rejected: NODEEXISTS",
        f"zxid 0x5, ..., session ...: writes '{'x' * 60}' ... (100 bytes) to /a, now version 1...",
        "zxid 0x6, ..., session ...: checks that /a has version 1; deletes /a/e-0000000000...",
        "zxid 0x7, ..., session ...: ends...",
    ]


def test_a_snapshot(folder: Path) -> None:
    sentences = told(folder / "data/version-2/snapshot.7")
    assert sentences[0] == "a snapshot, format 2"
    assert f"node /a with '{'x' * 60}' ... (100 bytes), version 1, written ... by zxid 0x5" in sentences
    assert sentences[-1] == "the last transaction in it is zxid 0x7"


def test_both_sides_of_a_connection(folder: Path) -> None:
    asked: Asked = {}
    assert told(folder / "requests", asked) == [
        "greeting: the client asks for a new session, with a timeout of 10000 ms",
        "request 1: the client asks to create the node /a",
        "request 2: the client asks for the data of /a and watches it",
        "request 3: the client asks to create the ephemeral sequential node /a/e-",
        "request 4: the client asks to create the node /a",
        f"request 5: the client asks to write '{'x' * 100}' to /a",
        "request 6: the client at once requires that /a has version 1, and asks to delete /a/e-0000000000",
        "request 7: the client closes its session",
    ]
    answers = told(folder / "answers", asked)
    assert answers[:3] == [
        "welcome: session ..., with a timeout of 10000 ms",
        "answer to request 1, zxid 0x2: /a",
        "answer to request 2, zxid 0x2: 'text'; version 0, 4 bytes, 0 children",
    ]
    assert "answer to request 4, zxid 0x4: NODEEXISTS" in answers
    assert "event: /a has new data" in answers
    assert told(folder / "answers")[1] == "answer to request 1, zxid 0x2: done"


def test_hexadecimal_text_is_read_as_bytes(folder: Path, tmp_path: Path) -> None:
    (tmp_path / "hex.txt").write_text((folder / "requests").read_bytes().hex(" ", 4).upper() + "\r\n")
    assert told(tmp_path / "hex.txt") == told(folder / "requests")


@pytest.mark.long
def test_the_parts_before_a_damage_are_explained_first(folder: Path, tmp_path: Path) -> None:
    data = bytearray((folder / "data/version-2/log.1").read_bytes())
    data[data.index(b"text")] ^= 1
    (tmp_path / "log.1").write_bytes(data)
    pieces = explain(tmp_path / "log.1", {})
    assert [next(pieces).at for _ in range(2)] == [0, 16]
    with pytest.raises(BadInput, match=r"is damaged at byte \d+: the checksum"):
        next(pieces)


@pytest.mark.parametrize("data", [b"", b"a text\n", b"\0\0\0\x05hello"])
def test_other_files_are_refused(data: bytes, tmp_path: Path) -> None:
    (tmp_path / "other").write_bytes(data)
    with pytest.raises(BadInput, match="is not a transaction log, a snapshot or"):
        list(explain(tmp_path / "other", {}))
