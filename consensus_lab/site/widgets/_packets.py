"""Packets for the widgets: a common call, and the bytes of a record or a frame, field by field."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import is_dataclass
from typing import Any

from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Field, Tone
from consensus_lab.zookeeper.client.packet import Packet
from consensus_lab.zookeeper.core.acl_cache import OPEN_ACL_UNSAFE
from consensus_lab.zookeeper.wire import records as r
from consensus_lab.zookeeper.wire.errors import Code
from consensus_lab.zookeeper.wire.jute import SCHEMAS, InputArchive, encode
from consensus_lab.zookeeper.wire.opcodes import OpCode


def create(path: str, data: bytes) -> Packet:
    """The call that creates a persistent node."""
    return Packet(OpCode.create, encode(r.CreateRequest(path, data, OPEN_ACL_UNSAFE, 0)))


def fields(archive: InputArchive, kind: Any, tone: Tone) -> Iterator[Field]:
    """Read one record with the real decoder, and yield the bytes of each field. Inner records are taken apart."""
    for name, read, _ in SCHEMAS[kind]:
        start = archive.at
        value = read(archive)
        data = bytes(archive.data[start : archive.at])
        if is_dataclass(value):
            yield from fields(InputArchive(data), type(value), "blue" if isinstance(value, r.Stat) else tone)
        elif isinstance(value, str | bytes | tuple):
            yield Field(tr("{name}: size", name=name), data[:4], str(int.from_bytes(data[:4], "big")), tone)
            if isinstance(value, tuple):
                inner = InputArchive(data, 4)
                for element in value:
                    yield from fields(inner, type(element), tone)
            elif value:
                yield Field(name, data[4:], "" if name == "passwd" else data[4:].decode(), tone)
        else:
            yield Field(name, data, _meaning(kind, name, value), tone)


def _meaning(kind: Any, name: str, value: int) -> str:
    if name == "type" and kind is not r.WatcherEvent:
        first, *rest = OpCode(value).name.split("_")
        return first + "".join(map(str.title, rest))
    if name == "err":
        return Code(value).name
    return f"{value:#x}" if name in ("session_id", "client_id") else str(value).lower()


def frame_fields(frame: bytes, header: Any, body: Any) -> tuple[Field, ...]:
    """A frame in three colours: its length, its header if it has one, and its record if it has one."""
    archive = InputArchive(frame)
    found = [Field("length", frame[:4], str(archive.read_int()), "pink")]
    if header:
        found += fields(archive, header, "violet")
    if archive.rest:
        found += fields(archive, body, "teal")
    return tuple(found)
