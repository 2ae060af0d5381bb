"""The commands that servers put into the log, and how each takes effect exactly once.

A log may lose a command, or order it twice. So each start of a server is a new origin,
which numbers its commands. An origin has only one command in flight, and submits it
again until it is delivered, so its commands cannot overtake each other. All servers
skip a number that they have already seen.

A command also carries a checksum of the log as its sender received it. A server that
received a different log notices that here, before the two trees can give their clients
different answers for long.
"""

import json
import struct
import zlib
from collections import deque
from collections.abc import Iterable
from functools import lru_cache
from typing import Any, NamedTuple

from consensus_lab.language.sentences import tr
from consensus_lab.protocols.replicated_log.messages import Deliver
from consensus_lab.zookeeper.core.acl import Ids
from consensus_lab.zookeeper.wire.framing import HEAD
from consensus_lab.zookeeper.wire.records import Id

MAGIC = b"zk1"
COMMAND_HEADER = struct.Struct(">3sqqqqI")
"""MAGIC and the first five fields of a `Command`. Its steps follow."""
STEP_HEADER = struct.Struct(">iqqii")
"""A step's type, connection and session, and the sizes of its ids and its frames."""

RESUME = -100
"""The type of a step that moves a session to a new connection.

All other steps have one of ZooKeeper's operation codes as their type.
"""


KEPT_CHECKSUMS = 10_000
"""A command can be checked if its sender was fewer than this many entries behind."""


class BrokenLog(Exception):
    """The log has violated its guarantees. The message is a sentence for the user."""


class RequestBatch(NamedTuple):
    """Requests of one type from one connection.

    A request that opens or resumes a session has no xid (request number). In its frame,
    the place of the xid holds the session's timeout.
    """

    type: int
    connection: int  # the connection's number at the origin, or 0 if there is none
    session: int
    ids: Ids = ()  # the identities that the client has proved, for checking ACLs
    frames: bytes = b""  # the requests, as a client sends them


class Command(NamedTuple):
    """The requests that one server has collected from its clients."""

    origin: int  # identifies one start of one server
    number: int  # 1, 2, 3 ... for each origin
    wall: int  # the origin's time, in ms
    seen: int  # the last index that had been delivered to the origin
    checksum: int  # the origin's checksum of the log up to that index
    steps: list[RequestBatch]


class DeliveredLog:
    """Checks the entries that the log delivers to one server, and drops duplicates."""

    def __init__(self) -> None:
        self.index = 0  # of the last entry
        # For each recent index, the CRC32 of all entries up to it. The last item is
        # that of `index`.
        self._checksums = deque([0], maxlen=KEPT_CHECKSUMS)
        self._last_numbers: dict[int, int] = {}  # of the last command of each origin

    def progress(self) -> dict[str, Any]:
        """What a snapshot must keep, so that `resume` can go on after this entry."""
        return {
            "index": self.index,
            "checksum": self._checksums[-1],
            "last_numbers": list(self._last_numbers.items()),
        }

    def resume(self, progress: dict[str, Any]) -> None:
        """Go on after the entry at which `progress` was called."""
        self.index = progress["index"]
        self._checksums = deque([progress["checksum"]], maxlen=KEPT_CHECKSUMS)
        self._last_numbers = dict(progress["last_numbers"])

    def next_of(self, origin: int, wall: int, steps: list[RequestBatch]) -> bytes:
        """Encode the next command of an origin whose last one has been delivered."""
        number = self._last_numbers.get(origin, 0) + 1
        checksum = self._checksums[-1]
        return pack(Command(origin, number, wall, self.index, checksum, steps))

    def has_taken(self, command: bytes) -> bool:
        """Whether this command has been delivered, so that a copy would be skipped."""
        try:
            _, origin, number, *_ = COMMAND_HEADER.unpack_from(command)
        except struct.error, TypeError:  # a log has sent a `Submit` of its own
            return False
        return bool(number <= self._last_numbers.get(origin, 0))

    def take(self, entry: Deliver) -> Command | None:
        """Return the command in the next entry. Raises BrokenLog.

        Return None for a duplicate, and for an entry that the log has made itself.
        """
        index = entry.index
        data = entry.command
        if index != self.index + 1:
            problem = tr(
                "the log delivers index {index}, but index {next} is next",
                index=index,
                next=self.index + 1,
            )
            raise BrokenLog(problem)
        if data is None:
            # An entry without a command, such as a no-op, must change the checksum too.
            self._advance(b"-")
            return None
        try:
            command = unpack(data)
        except struct.error, TypeError, ValueError:
            problem = tr(
                "the log delivers a command at index {index} that nobody has submitted",
                index=index,
            )
            raise BrokenLog(problem) from None
        self._check_same_log(command, index)
        self._advance(data)
        is_duplicate = command.number <= self._last_numbers.get(command.origin, 0)
        if is_duplicate:
            return None
        self._last_numbers[command.origin] = command.number
        return command

    def _advance(self, entry: bytes) -> None:
        self.index += 1
        self._checksums.append(zlib.crc32(entry, self._checksums[-1]))

    def _check_same_log(self, command: Command, index: int) -> None:
        """Raise BrokenLog unless the command's sender saw a prefix of this log."""
        seen = command.seen
        if 0 <= seen < index:
            entries_behind = self.index - seen
            if entries_behind >= len(self._checksums):
                return  # that checksum is forgotten; the sender's next command will do
            if self._checksums[-1 - entries_behind] == command.checksum:
                return
        problem = tr(
            "the log has delivered different commands at one index, at or before index "
            "{index}: the sender of a later command was given another log than this "
            "server",
            index=min(seen, index),
        )
        raise BrokenLog(problem)


def pack(command: Command) -> bytes:
    """Encode a command."""
    origin, number, wall, seen, checksum, steps = command
    parts = [COMMAND_HEADER.pack(MAGIC, origin, number, wall, seen, checksum)]
    for step in steps:
        ids = _pack_ids(step.ids)
        header = STEP_HEADER.pack(
            step.type, step.connection, step.session, len(ids), len(step.frames)
        )
        parts += (header, ids, step.frames)
    return b"".join(parts)


def unpack(data: bytes) -> Command:
    """Decode a command. Raises struct.error, TypeError or ValueError for other data."""
    magic, origin, number, wall, seen, checksum = COMMAND_HEADER.unpack_from(data)
    steps = []
    at = COMMAND_HEADER.size
    while at < len(data):
        header = STEP_HEADER.unpack_from(data, at)
        type, connection, session, ids_size, frames_size = header
        # A negative size must not move the offset back, or this loop might never end.
        ids_start = at + STEP_HEADER.size
        frames_start = ids_start + max(ids_size, 0)
        at = frames_start + max(frames_size, 0)
        ids = _unpack_ids(data[ids_start:frames_start])
        steps.append(
            RequestBatch(type, connection, session, ids, data[frames_start:at])
        )
    if magic != MAGIC or at != len(data):
        raise ValueError("no command")
    return Command(origin, number, wall, seen, checksum, steps)


def frames_of(type: int, requests: Iterable[tuple[int, bytes]]) -> bytes:
    """Encode requests, each given as its xid and its body, as a client would."""
    # A frame's length counts the 8 bytes of the xid and the type, too.
    frames = [HEAD.pack(8 + len(body), xid, type) + body for xid, body in requests]
    return b"".join(frames)


def request_at(frames: bytes, at: int) -> tuple[int, int, int]:
    """Return the xid of the request at this offset, and its body's start and end."""
    length, xid, _ = HEAD.unpack_from(frames, at)
    body_start = at + HEAD.size
    body_end = at + 4 + length
    return xid, body_start, body_end


@lru_cache(maxsize=1024)
def _pack_ids(ids: Ids) -> bytes:
    if not ids:
        return b""
    return json.dumps([(id.scheme, id.id) for id in ids]).encode()


@lru_cache(maxsize=1024)
def _unpack_ids(text: bytes) -> Ids:
    if not text:
        return ()
    return tuple(Id(*scheme_and_name) for scheme_and_name in json.loads(text))
