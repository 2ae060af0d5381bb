"""Records the bytes of a real run. While the site is built, a client talks to a server through a recording relay.

The script `site/lessons/NAME.py` holds what the client does, as ``async def recipe(zk)``. If it also has a function
``after_the_cut``, the relay cuts the connection between the two. With ``SERVERS = 3`` there is an ensemble: the client
begins at the first server, and continues at the last one after the cut.
"""

import asyncio
import inspect
import logging
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager, suppress
from dataclasses import dataclass, field
from functools import cache
from html import escape
from pathlib import Path
from tempfile import TemporaryDirectory
from types import ModuleType
from typing import Any, NamedTuple

from consensus_lab.language.sentences import tr
from consensus_lab.site.sources import SOURCES, BuildFailed, cache_by_language
from consensus_lab.user_code.user_modules import load_module
from consensus_lab.zookeeper.connect import connect
from consensus_lab.zookeeper.serve.background import BackgroundServer, serving, serving_together
from consensus_lab.zookeeper.teaching.explained import Asked, ByteRange, explain

SCRIPTS = SOURCES / "lessons"
SMALL_FILES = ("preAllocSize=1", "snapCount=1000")
"""The settings of the servers. A log grows by 1 kB at a time, and not by 64 MB."""


class Traffic(NamedTuple):
    """All bytes of one connection."""

    from_client: bytearray
    from_server: bytearray


@dataclass
class Relay:
    """Forwards bytes between a client and its servers, all on loopback, and keeps a copy of them."""

    first_port: int  # the port of the server that gets the first connection
    later_port: int  # the port of the server that gets all later connections
    traffic: list[Traffic] = field(default_factory=list)  # one item for each connection so far
    open_writers: list[asyncio.StreamWriter] = field(default_factory=list)
    forwarding: list[asyncio.Future[Any]] = field(default_factory=list)  # each is done when its connection has ended

    async def serve(self, client_reader: asyncio.StreamReader, client_writer: asyncio.StreamWriter) -> None:
        """Serve one connection until either side closes it."""
        port = self.later_port if self.traffic else self.first_port
        server_reader, server_writer = await asyncio.open_connection("127.0.0.1", port)
        traffic = Traffic(from_client=bytearray(), from_server=bytearray())
        self.traffic.append(traffic)
        self.open_writers += [client_writer, server_writer]
        both_directions = asyncio.gather(
            _forward(client_reader, server_writer, traffic.from_client),
            _forward(server_reader, client_writer, traffic.from_server),
        )
        self.forwarding.append(both_directions)
        await both_directions

    def cut(self) -> None:
        """Close every connection."""
        while self.open_writers:
            self.open_writers.pop().close()


async def _forward(source: asyncio.StreamReader, target: asyncio.StreamWriter, copy: bytearray) -> None:
    """Pass all bytes from the source to the target, and append them to `copy`. At their end, close the target."""
    with closing(target), suppress(ConnectionError):
        while data := await source.read(65536):
            copy.extend(data)
            target.write(data)


@cache_by_language
def recording(name: str) -> dict[str, str]:
    """All parts of a recorded run, by their names: "code" as text, and the others as HTML.

    The others are "requests", "answers", "log" and "snapshot". If the connection is cut during the run, the second one
    is in "requests-2" and "answers-2". The run is recorded only once. Each language of the site gets its own
    explanation of the bytes, which is that of `zk explain --bytes`.
    """
    code, bytes_by_part = _record_once(name)
    parts = {"code": code}
    asked: Asked = {}  # `explain` notes the requests of a connection here, to decode its answers afterwards
    with TemporaryDirectory(prefix="consensus-lab-site-") as folder:
        for part, data in bytes_by_part.items():
            if part.startswith("requests"):  # another connection begins
                asked.clear()
            file = Path(folder, part)
            file.write_bytes(data)
            rows = "".join(_html_row(piece) for piece in explain(file, asked))
            parts[part] = f'<dl class="recorded" data-search-exclude>{rows}</dl>'
    return parts


@cache
def _record_once(name: str) -> tuple[str, dict[str, bytes]]:
    """Run the script `name` against real servers. Returns the source of its functions, and the recorded bytes.

    The bytes are keyed by the parts "requests", "answers", "log" and "snapshot". A second connection adds "-2".
    """
    script_file = SCRIPTS / f"{name}.py"
    if not script_file.is_file():
        raise BuildFailed(f"there is no {name}.py in {SCRIPTS}")
    script = load_module(script_file)
    server_count: int = getattr(script, "SERVERS", 1)  # this constant is optional in a script

    with TemporaryDirectory(prefix="consensus-lab-site-") as folder:
        with _servers(Path(folder), server_count) as servers:
            connections, snapshot_file = asyncio.run(_run_script(script, servers))
        (log_file,) = snapshot_file.parent.glob("log.*")
        bytes_by_part = {"log": log_file.read_bytes(), "snapshot": snapshot_file.read_bytes()}

    for number, traffic in enumerate(connections, 1):
        suffix = "" if number == 1 else f"-{number}"
        bytes_by_part[f"requests{suffix}"] = bytes(traffic.from_client)
        bytes_by_part[f"answers{suffix}"] = bytes(traffic.from_server)
    return _source_of_definitions(script), bytes_by_part


def _source_of_definitions(script: ModuleType) -> str:
    """The source of the functions and classes that a script defines itself, without its imports and constants."""
    sources = []
    for value in vars(script).values():
        defining_module = getattr(value, "__module__", "")  # a constant has none
        if defining_module == script.__name__:
            sources.append(inspect.getsource(value))
    return "\n\n".join(sources)


@contextmanager
def _servers(folder: Path, count: int) -> Iterator[list[BackgroundServer]]:
    """Run a single server or an ensemble, for the duration of a `with` block."""
    # The servers warn about the faults that a script causes on purpose, which would look like faults of the build.
    logger = logging.getLogger("consensus_lab.serve")
    silencer = logging.NullHandler()  # Python prints a warning only if no handler is installed
    logger.addHandler(silencer)
    with ExitStack() as stack:
        stack.callback(logger.removeHandler, silencer)
        if count > 1:
            yield stack.enter_context(serving_together(folder, count, *SMALL_FILES))
        else:
            yield [stack.enter_context(serving(folder, *SMALL_FILES))]


async def _run_script(script: ModuleType, servers: list[BackgroundServer]) -> tuple[list[Traffic], Path]:
    """Run a script's client through a relay. Returns the traffic of each connection, and a snapshot of the last server.

    The snapshot is taken before the client closes its session, so that it still has the ephemeral nodes.
    """
    last_server = servers[-1]
    relay = Relay(first_port=servers[0].port, later_port=last_server.port)
    listener = await asyncio.start_server(relay.serve, "127.0.0.1", 0)
    async with listener:
        relay_port = listener.sockets[0].getsockname()[1]
        async with connect(f"127.0.0.1:{relay_port}") as zk:
            await script.recipe(zk)
            if hasattr(script, "after_the_cut"):
                relay.cut()
                await script.after_the_cut(zk)
            # `ask` runs a coroutine in the server's own thread, and waits for its result.
            snapshot_file, _ = last_server.ask(last_server.server.take_snapshot())
        await asyncio.gather(*relay.forwarding)
    return relay.traffic, snapshot_file


def _html_row(piece: ByteRange) -> str:
    """The HTML for one piece: its offset, its meaning, and its bytes in groups of four."""
    hex_dump = f"<code>{piece.data.hex(' ', -4)}</code>" if piece.data else ""
    return f"<div><dt>{piece.at}</dt><dd>{escape(piece.sentence)}{hex_dump}</dd></div>"


def recorded(name: str, part: str) -> str:
    """The text that a page gets for one part of a recorded run: the code, or bytes with their meaning."""
    parts = recording(name)
    if part not in parts:
        raise BuildFailed(f"a recording has the parts {', '.join(sorted(parts))}; not {part!r}")
    if part == "code":
        return f"```python\n{parts[part].rstrip()}\n```"
    if part not in ("log", "snapshot"):
        return parts[part]
    # The log and the snapshot are long, so they are folded at first.
    title = tr("The server's transaction log") if part == "log" else tr("A snapshot of the server")
    return f'<details class="example"><summary>{title}</summary>{parts[part]}</details>'
