"""A request with its answer, as the relay saw them: how to know the request again in another run, and its words."""

from __future__ import annotations

from collections.abc import Container
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import cached_property
from traceback import FrameSummary
from typing import Any

from consensus_lab.language.sentences import counted, tr
from consensus_lab.zookeeper.client.errors import EXCEPTIONS
from consensus_lab.zookeeper.core.requests import OPS_WITHIN, REQUEST_RECORDS, Op, decode_request
from consensus_lab.zookeeper.wire.errors import Code
from consensus_lab.zookeeper.wire.jute import InputArchive, JuteError
from consensus_lab.zookeeper.wire.opcodes import OpCode
from consensus_lab.zookeeper.wire.records import GetDataResponse, MultiHeader, ReplyHeader

MOST_SHOWN = 24
"""The number of characters of a node's data that a report shows."""

CREATES = {OpCode.create, OpCode.create2, OpCode.create_container, OpCode.create_ttl}
WRITES = {*CREATES, OpCode.set_data, OpCode.delete, OpCode.set_acl, OpCode.multi}

Shape = tuple[int, tuple[tuple[str, ...], ...]]
"""The operation of a request, and the names in each of its paths."""


@dataclass(eq=False)
class Exchange:
    """One request of a client. Clients are numbered from 1, in the order in which their sessions began."""

    client: int
    type: int
    body: bytes = field(repr=False)
    candidate: bool  # whether its answer is one of those to lose
    answer: bytes | None = field(default=None, repr=False)
    lost: bool = False
    where: FrameSummary | None = None  # the user's line that has made the request, if that is known
    background: list[FrameSummary] = field(default_factory=list, repr=False)
    """If it came under `undisturbed`: the lines at which other threads and tasks were making requests."""

    @cached_property
    def record(self) -> Any:
        """The decoded request; None if it has no fields, or is not valid."""
        if self.type in REQUEST_RECORDS or self.type in OPS_WITHIN:
            with suppress(JuteError):
                return decode_request(self.type, self.body)
        return None

    @cached_property
    def paths(self) -> tuple[str, ...]:
        records = [op.record for op in self.record] if isinstance(self.record, tuple) else [self.record]
        return tuple(getattr(record, "path", None) or "" for record in records)

    def shape(self, stable: Container[str]) -> Shape:
        """What is the same in every run. Names that are not `stable`, such as a UUID, all count as one."""
        return self.type, tuple(tuple(n if n in stable else "/" for n in path.split("/")) for path in self.paths)

    def repeats(self, earlier: Exchange) -> bool:
        """Whether this is the same client's same write to the same nodes. Its data and version may be new."""
        same = (self.client, self.type, self.paths) == (earlier.client, earlier.type, earlier.paths)
        return same and self.type in WRITES

    def __str__(self) -> str:
        """``client 1 asks to delete /a``."""
        return tr("client {number} {deed}", number=self.client, deed=self._deed())

    def _deed(self) -> str:
        # imported here: the simulator is large, and only a report needs its words
        from consensus_lab.zookeeper.simulation.wire import NotSimulated, request_word

        if self.record is not None or self.type == OpCode.close_session:
            with suppress(NotSimulated, ValueError):
                word, to = request_word(self.type, _shortened(self.record)), tr("the server")
                if writes := getattr(word, "writes", None):
                    return tr("in one transaction {deeds}", deeds=tr(", and ").join(each.deed(to) for each in writes))
                return str(word.deed(to))
        name = OpCode(self.type).name if self.type in OpCode.__members__.values() else str(self.type)
        return tr("makes the request {request}", request=" ".join([name, *self.paths]).strip())

    def result(self) -> str:
        """What the server answered, in a few words."""
        if self.answer is None:
            return tr("no answer came")
        archive = InputArchive(self.answer)
        error = archive.read_record(ReplyHeader).err
        if self.type == OpCode.exists and error in (Code.OK, Code.NONODE):
            return tr("it does not") if error else tr("it does")
        if not error and self.type == OpCode.multi:
            error = _error_of_multi(archive)
        if error:
            return EXCEPTIONS[error].__name__ if error in EXCEPTIONS else tr("error {error}", error=error)
        return self._value(archive)

    def _value(self, archive: InputArchive) -> str:
        if self.type == OpCode.get_data:
            read = archive.read_record(GetDataResponse)
            data = repr(_cut(read.data or b"").decode())
            return tr("{data}, version {version}", data=data, version=read.stat.version)
        if self.type in (OpCode.get_children, OpCode.get_children2):
            return counted(archive.read_int(), "node")
        if self.type in CREATES and (path := archive.read_ustring() or "") != self.paths[0]:
            return path.rpartition("/")[2]
        return tr("done")


@dataclass(eq=False)
class Return:
    """A client has connected again, and goes on with its session."""

    client: int

    def __str__(self) -> str:
        return tr("client {number} connects again", number=self.client)


def _error_of_multi(archive: InputArchive) -> int:
    """A refused multi has an error for each operation: 0 for those before the one that was refused."""
    while not (header := archive.read_record(MultiHeader)).done and header.type == OpCode.error:
        if error := archive.read_int():
            return error
    return 0


def _shortened(record: Any) -> Any:
    if isinstance(record, tuple):
        return tuple(Op(op.type, _shortened(op.record)) for op in record)
    return replace(record, data=_cut(record.data)) if getattr(record, "data", None) else record


def _cut(data: bytes) -> bytes:
    """The beginning of a text; of other data, its size."""
    try:
        text = data.decode()
    except UnicodeDecodeError:
        return f"<{counted(len(data), 'byte')}>".encode()
    return data if len(text) <= MOST_SHOWN else f"{text[:MOST_SHOWN]}...".encode()
