"""The bytes of a real run: while the site is built, a client talks to a server, and a relay keeps what both say.

`site/lessons/NAME.py` holds what the client does, as ``async def recipe(zk)``. If it also has ``after_the_cut``, the
relay cuts the connection in between. With ``SERVERS = 3`` there is an ensemble: the client begins at the first server,
and continues at the last one after the cut.
"""

from __future__ import annotations

import asyncio
import importlib.util
import inspect
import logging
from collections.abc import Iterator, Sequence
from contextlib import closing, contextmanager, suppress
from dataclasses import dataclass, field
from functools import cache
from html import escape
from pathlib import Path
from tempfile import TemporaryDirectory
from types import ModuleType
from typing import Any

from consensus_lab.language.sentences import language, tr
from consensus_lab.site.sources import SOURCES, BuildFailed
from consensus_lab.zookeeper.connect import connect
from consensus_lab.zookeeper.serve.background import BackgroundServer, serving, serving_together
from consensus_lab.zookeeper.serve.explained import Piece, explain

SCRIPTS = SOURCES / "lessons"
SMALL = ("preAllocSize=1", "snapCount=1000")
"""Settings of the server: its log grows by 1 kB at a time, and not by 64 MB."""


@dataclass
class Relay:
    """Passes bytes on between clients and servers, all on loopback, and keeps them."""

    ports: Sequence[int]
    """The server of each connection. The last one has all further connections."""
    talks: list[tuple[bytearray, bytearray]] = field(default_factory=list)
    """For each connection what the client sent, and what the server sent."""
    open: list[asyncio.StreamWriter] = field(default_factory=list)
    served: list[asyncio.Future[Any]] = field(default_factory=list)

    async def take(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """Serve one connection until either side closes it."""
        answers, requests = await asyncio.open_connection(
            "127.0.0.1", self.ports[min(len(self.talks), len(self.ports) - 1)]
        )
        talk = (bytearray(), bytearray())
        self.talks.append(talk)
        self.open += [writer, requests]
        both = asyncio.gather(_pass_on(reader, requests, talk[0]), _pass_on(answers, writer, talk[1]))
        self.served.append(both)
        await both

    def cut(self) -> None:
        """Close every connection."""
        while self.open:
            self.open.pop().close()


async def _pass_on(source: asyncio.StreamReader, target: asyncio.StreamWriter, kept: bytearray) -> None:
    with closing(target), suppress(ConnectionError):
        while data := await source.read(65536):
            kept += data
            target.write(data)


def recording(name: str) -> dict[str, str]:
    """Each part of a recorded run: the code as text, and requests, answers, log and snapshot as HTML.

    A run with a cut has a second connection, in the parts requests-2 and answers-2.
    """
    return _explained(name, language())


@cache
def _explained(name: str, spoken: str) -> dict[str, str]:
    """Explain a recorded run in the language that is spoken now. All editions of the site show the same run."""
    code, files = _recorded(name)
    with TemporaryDirectory(prefix="consensus-lab-site-") as folder:
        paths = {part: Path(folder, part) for part in files}
        for part, path in paths.items():
            path.write_bytes(files[part])
        parts = {part: _as_html([path]) for part, path in paths.items() if not part.startswith("answers")}
        for part, path in paths.items():
            if part.startswith("answers"):
                parts[part] = _as_html([paths[part.replace("answers", "requests")], path], shown=1)
    return parts | {"code": code}


@cache
def _recorded(name: str) -> tuple[str, dict[str, bytes]]:
    """Run a script once. Returns its source, and the bytes of each part."""
    script = _script(name)
    with TemporaryDirectory(prefix="consensus-lab-site-") as folder:
        with _servers(Path(folder), getattr(script, "SERVERS", 1)) as servers:
            talks, snapshot = asyncio.run(_run(script, servers))
        (log,) = snapshot.parent.glob("log.*")
        files = {"log": log.read_bytes(), "snapshot": snapshot.read_bytes()}
    for number, (requests, answers) in enumerate(talks, 1):
        ending = "" if number == 1 else f"-{number}"
        files |= {f"requests{ending}": bytes(requests), f"answers{ending}": bytes(answers)}
    return _source(script), files


@contextmanager
def _servers(folder: Path, size: int) -> Iterator[list[BackgroundServer]]:
    """One server, or an ensemble. Its warnings about the faults of the script would look like faults of the build."""
    log, silence = logging.getLogger("consensus_lab.serve"), logging.NullHandler()
    log.addHandler(silence)
    try:
        if size > 1:
            with serving_together(folder, size, *SMALL) as servers:
                yield servers
        else:
            with serving(folder, *SMALL) as server:
                yield [server]
    finally:
        log.removeHandler(silence)


def _script(name: str) -> ModuleType:
    path = SCRIPTS / f"{name}.py"
    spec = importlib.util.spec_from_file_location(f"recorded_{name}", path)
    if not path.is_file() or spec is None or spec.loader is None:
        raise BuildFailed(f"there is no {name}.py in {SCRIPTS}")
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


async def _run(
    script: ModuleType, servers: Sequence[BackgroundServer]
) -> tuple[list[tuple[bytearray, bytearray]], Path]:
    """What was said on each connection, and a snapshot of the last server from the moment before the client left."""
    last = servers[-1]
    relay = Relay([servers[0].port, last.port])
    async with await asyncio.start_server(relay.take, "127.0.0.1", 0) as listening:
        own = listening.sockets[0].getsockname()[1]
        async with connect(f"127.0.0.1:{own}") as zk:
            await script.recipe(zk)
            if hasattr(script, "after_the_cut"):
                relay.cut()
                await script.after_the_cut(zk)
            snapshot, _ = last.ask(last.server.take_snapshot())
        await asyncio.gather(*relay.served)
    return relay.talks, snapshot


def _source(script: ModuleType) -> str:
    functions = [each for each in vars(script).values() if getattr(each, "__module__", "") == script.__name__]
    return "\n\n".join(inspect.getsource(each) for each in functions)


def _as_html(files: list[Path], shown: int = 0) -> str:
    """What `consensus-lab zk explain --bytes` says of these files, from the one with this index on."""
    asked: dict[int, Any] = {}
    rows = ["".join(_row(piece) for piece in explain(file, asked)) for file in files]
    return f'<dl class="recorded" data-search-exclude>{"".join(rows[shown:])}</dl>'


def _row(piece: Piece) -> str:
    """The offset of a piece, its meaning, and its bytes in groups of four."""
    data = f"<code>{piece.data.hex(' ', -4)}</code>" if piece.data else ""
    return f"<div><dt>{piece.at}</dt><dd>{escape(piece.sentence)}{data}</dd></div>"


def recorded(name: str, part: str) -> str:
    """One part of a recorded run: the code, or its bytes with their meaning."""
    parts = recording(name)
    if part not in parts:
        raise BuildFailed(f"a recording has the parts {', '.join(sorted(parts))}; not {part!r}")
    if part == "code":
        return f"```python\n{parts[part].rstrip()}\n```"
    if part not in ("log", "snapshot"):
        return parts[part]
    title = tr("The server's transaction log") if part == "log" else tr("A snapshot of the server")
    return f'<details class="example"><summary>{title}</summary>{parts[part]}</details>'  # long, so closed at first
