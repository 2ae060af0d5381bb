"""The file in which a server records what it does with requests: one JSON object in each line.

    {"format":"consensus-lab requests","version":1,"server":2,"way":"zab"}      at each start, and atop each file
    {"code":0,"name":"LogFile.append","file":"…","line":36,"own":false,"source":"…"}    before its first use
    {"kind":"fsync","at":1700000000000000,"code":[0],"zxids":[4294967298],…}            an `Event`

Each line goes to the operating system at once, so a server that is killed has recorded all that it did before. A full
file replaces the older one beside it, and a new one begins. So two files bound the disk, and each can be read alone.
The source of a function is in the file because its author may have edited it since it ran.
"""

import inspect
import json
import linecache
import os
import threading
import time
from collections import deque
from collections.abc import Iterable
from contextlib import suppress
from io import BytesIO
from pathlib import Path
from textwrap import dedent
from tokenize import TokenError
from types import CodeType
from typing import Any, NamedTuple, get_args
from zlib import crc32

import consensus_lab
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.net.platforms.disk import open_file, write_all
from consensus_lab.net.right_of_way import give_way
from consensus_lab.presentation.picture import Field, Tone
from consensus_lab.zookeeper.core.recording import Function
from consensus_lab.zookeeper.serve.log import LOG

FORMAT = "consensus-lab requests"
VERSION = 1
BEGINNING = f'{{"format":"{FORMAT}"'.encode()
FULL = 2 * 1024 * 1024  # bytes of one file
PACKAGE = Path(consensus_lab.__file__).parent
WAYS = ("alone", "zab", "log")
"""How a server makes a write durable: on its own disk, by ZAB, or by the replicated log of --log."""
EVENT_BEGINNING = b'{"kind":'
COMPACT_JSON = json.JSONEncoder(separators=(",", ":"))

Facts = dict[str, object]
"""Some fields of an `Event`, by their names."""


class Code(NamedTuple):
    """A function that ran. It is a student's `own` unless it is the library's."""

    name: str = ""
    file: str = ""
    line: int = 0
    own: bool = False
    source: str = ""


class Event(NamedTuple):
    """One thing that a server did. `telling` has the sentence for each kind, which shows what its fields mean."""

    kind: str = ""
    at: int = 0  # microseconds since 1970
    server: int = 0
    code: tuple[Code, ...] = ()  # the function that did it, and then the methods of the protocol that called this one
    # An event names its requests by what the server knew at that point:
    request: int = 0  # the number that a request gets on its arrival
    session: int = 0
    xid: int = 0
    zxids: tuple[int, ...] = ()
    commands: tuple[str, ...] = ()  # of a replicated log
    # What happened:
    type: int = 0  # the operation
    name: str = ""  # of a message, an error, a permission or a watch event
    text: str = ""  # a path, an ACL, or a client's address
    others: tuple[int, ...] = ()  # servers
    number: int = 0
    records: int = 0  # in one fsync
    took: int = 0  # microseconds
    ok: bool = False
    fields: tuple[Field, ...] = ()


def now() -> int:
    """Return the time for an event, in microseconds. It decides the order of the steps of different servers."""
    return time.time_ns() // 1000


def code_of(function: Function) -> CodeType:
    """Return the code of a function or a method, without its decorators."""
    code: CodeType = inspect.unwrap(function).__code__
    return code


def is_own(code: CodeType) -> bool:
    """Return whether a student has written this function."""
    is_in_package = code.co_filename.startswith(f"{PACKAGE}{os.sep}")
    is_in_lesson = f"{os.sep}_lessons{os.sep}" in code.co_filename  # an installed package contains the lessons
    return is_in_lesson or not is_in_package


def described(code: CodeType) -> Code:
    """Return the name, the place and the source of a function."""
    own = is_own(code)
    file = code.co_filename if own else Path(code.co_filename).relative_to(PACKAGE.parent).as_posix()
    lines_from_definition = linecache.getlines(code.co_filename)[code.co_firstlineno - 1 :]
    try:
        source = dedent("".join(inspect.getblock(lines_from_definition)))
    except SyntaxError, TokenError, IndexError:  # the file has changed since its import, or is gone
        source = ""
    return Code(code.co_qualname, file, code.co_firstlineno, own, source)


def older(path: Path) -> Path:
    """Return the file with the events before those in this one."""
    return path.with_name(f"{path.stem}.older{path.suffix}")


class Writer:
    """Writes nothing until `begin`, so the replay of a log at the start is left out. Any thread may call `write`."""

    def __init__(self, path: Path) -> None:
        self.path = path.absolute()
        self._heading: Facts = {}  # the first line of each file; empty while nothing is recorded
        self._file = -1  # its descriptor, once it is open
        self._size = 0
        self._numbers: dict[CodeType, int] = {}  # of the functions that this file describes
        self._lock = threading.Lock()

    def begin(self, server: int, way: str) -> None:
        """Raises BadInput if a file is there that is not this server's: sooner or later it would be replaced."""
        for file in (self.path, older(self.path)):
            other = _server_of(file)
            if other not in (0, server):
                raise BadInput(
                    tr("{path} is the recording of server {other}: name another file", path=file, other=other)
                )
        self._heading = {"format": FORMAT, "version": VERSION, "server": server, "way": way}
        self.write("start")

    def write(self, kind: str, *code: CodeType, **facts: Any) -> None:
        """Record an `Event` with these fields. If the disk refuses, the recording ends and the server goes on."""
        with self._lock:
            if not self._heading:
                return
            try:
                self._make_room()
                event = {"kind": kind, "at": now(), "code": [self._number_of(function) for function in code], **facts}
                event["fields"] = _encoded(facts.get("fields", ()))
                self._write_line({name: value for name, value in event.items() if value})  # defaults are left out
            except OSError as error:
                self._heading = {}
                LOG.warning("requests are no longer recorded: %s: %s", self.path, error.strerror)

    def _make_room(self) -> None:
        """Open the file, or begin a new one if it is full."""
        is_open = self._file >= 0
        if is_open and self._size < FULL:
            return
        flags = os.O_WRONLY | os.O_CREAT | os.O_APPEND
        if is_open:
            os.close(self._file)
            with suppress(OSError):  # Windows refuses while somebody reads it: then these events are lost
                self.path.replace(older(self.path))
            flags |= os.O_TRUNC
        self._file = open_file(self.path, flags, 0o600)
        self._numbers = {}
        self._size = os.fstat(self._file).st_size
        if self._size:
            write_all(self._file, b"\n")  # a power failure may have torn the last line
        self._write_line(self._heading)

    def _number_of(self, code: CodeType) -> int:
        """Return the number of a function in this file. At its first use, write the line that describes it."""
        if code not in self._numbers:
            self._numbers[code] = len(self._numbers)
            self._write_line({"code": self._numbers[code], **described(code)._asdict()})
        return self._numbers[code]

    def _write_line(self, facts: Facts) -> None:
        line = COMPACT_JSON.encode(facts).encode() + b"\n"
        write_all(self._file, line)
        self._size += len(line)


def _encoded(fields: Iterable[Field]) -> list[list[str]]:
    return [[field.name, field.data.hex(), field.value, field.tone] for field in fields]


def _server_of(file: Path) -> int:
    """Return the server whose recording a file is, or 0 if it is missing or empty. Raises BadInput."""
    if not file.exists():
        return 0
    with file.open("rb") as opened:
        first_line = opened.readline(1000)
    return read_events(first_line, str(file)).server if first_line else 0


# -- reading -----------------------------------------------------------------------------------------------------------
# A file may have been damaged or edited, so the type of every value is checked.

ITEM_TYPES: dict[str, type] = {"zxids": int, "others": int, "commands": str}
"""The fields of an `Event` that are lists in the file."""


class Recorded(NamedTuple):
    """What one file has. `damaged` counts the lines that cannot be read."""

    server: int
    way: str
    events: list[Event]
    damaged: int


def read_events(data: bytes, name: str) -> Recorded:
    """Read the contents of a file with this name. Raises BadInput if it is another kind of file."""
    return Parser().read_on(data, name)


class Parser:
    """Parses a file that grows, and each of its lines only once. It keeps the last `most_events`, or all."""

    def __init__(self, most_events: int | None = None) -> None:
        self._size = 0  # the bytes that are parsed
        self._checksum = 0  # of those bytes
        self._server = 0
        self._way = WAYS[0]
        self._events = deque[Event](maxlen=most_events)
        self._damaged = 0
        self._codes: dict[int, Code] = {}

    def has_begun(self, data: bytes) -> bool:
        """Return whether the contents of a file begin with all that is parsed. The file may have a new name by now."""
        return len(data) >= self._size and crc32(memoryview(data)[: self._size]) == self._checksum

    def read_on(self, data: bytes, name: str) -> Recorded:
        """Parse the new lines in the whole contents of a file. Raises BadInput if it is another kind of file."""
        first_line = BytesIO(data).readline()
        if BEGINNING not in first_line:
            raise BadInput(tr("{path} is not a recording of requests: name another file", path=name))
        end = data.rfind(b"\n") + 1  # What follows is still being written.
        new_data = data[self._size : end]
        for line in self._without_surplus(new_data.split(b"\n")):
            give_way()
            if line.strip():
                self._read_line(line, name)
        self._size += len(new_data)
        self._checksum = crc32(new_data, self._checksum)
        return Recorded(self._server, self._way, list(self._events), self._damaged)

    def _without_surplus(self, lines: list[bytes]) -> list[bytes]:
        """Leave out the events that later ones would displace. A busy server writes thousands in a second."""
        most_events = self._events.maxlen
        event_indexes = [index for index, line in enumerate(lines) if line.startswith(EVENT_BEGINNING)]
        if most_events is None or len(event_indexes) <= most_events:
            return lines
        first_kept = event_indexes[-most_events]
        descriptions = [line for line in lines[:first_kept] if not line.startswith(EVENT_BEGINNING)]
        return descriptions + lines[first_kept:]

    def _read_line(self, line: bytes, name: str) -> None:
        try:
            facts = _checked(json.loads(line), dict)  # `loads` skips a byte order mark
            if "format" in facts:  # the server has started, or has begun a new file
                self._server, self._way = _read_heading(facts, name)
                self._codes = {}
            elif "kind" in facts:
                self._events.append(_read_event(facts, self._server, self._codes))
            else:
                number = facts.pop("code")
                self._codes[number] = _read_code(facts)
        except BadInput:
            raise
        except ValueError, TypeError, KeyError, RecursionError:
            self._damaged += 1


def _read_heading(facts: dict[str, Any], name: str) -> tuple[int, str]:
    if facts["version"] > VERSION:
        raise BadInput(tr("{path} has a newer format: update consensus-lab", path=name))
    if facts["way"] not in WAYS:
        raise ValueError(facts["way"])
    return _checked(facts["server"], int), facts["way"]


def _read_code(facts: dict[str, Any]) -> Code:
    for key, value in facts.items():
        _checked(value, type(Code._field_defaults[key]))
    return Code(**facts)


def _read_event(facts: dict[str, Any], server: int, codes: dict[int, Code]) -> Event:
    code = tuple(codes[number] for number in facts.pop("code", ()))
    fields = tuple(_read_field(parts) for parts in facts.pop("fields", ()))
    for key, value in facts.items():
        if key in ITEM_TYPES:
            facts[key] = tuple(_checked(item, ITEM_TYPES[key]) for item in value)
        else:
            _checked(value, type(Event._field_defaults[key]))
    return Event(server=server, code=code, fields=fields, **facts)


def _read_field(parts: Iterable[object]) -> Field:
    name, digits, value, tone = (_checked(part, str) for part in parts)
    if tone not in get_args(Tone):
        raise ValueError(tone)
    return Field(name, bytes.fromhex(digits), value, tone)


def _checked(value: object, expected_type: type) -> Any:
    """Return the value if it has this type, and a number has at most 64 bits. Raises TypeError."""
    if type(value) is not expected_type:
        raise TypeError(value)
    if isinstance(value, int) and value.bit_length() > 64:
        raise TypeError(value)
    return value
