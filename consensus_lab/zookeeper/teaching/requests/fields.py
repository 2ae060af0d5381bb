"""Takes ZooKeeper's bytes apart into named fields, and leaves the secrets out of those that are recorded.

A recording has no other bytes than these fields. What cannot be decoded is only counted, because nobody can tell
whether a password is in it.
"""

import struct
from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import is_dataclass
from enum import IntEnum
from functools import lru_cache
from itertools import islice
from typing import Any

from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Field, Tone
from consensus_lab.zookeeper.core.requests import OPS_WITHIN, REQUEST_RECORDS
from consensus_lab.zookeeper.core.txns import SUB_TXN_RECORDS
from consensus_lab.zookeeper.on_log import commands
from consensus_lab.zookeeper.teaching.explained import PUBLIC_SCHEMES
from consensus_lab.zookeeper.wire import records as r
from consensus_lab.zookeeper.wire.errors import Code
from consensus_lab.zookeeper.wire.jute import SCHEMAS, InputArchive, JuteError
from consensus_lab.zookeeper.wire.numbers import hexadecimal
from consensus_lab.zookeeper.wire.opcodes import OpCode

MOST_FIELDS = 80  # of one frame or transaction
MOST_BYTES = 32  # of one field
MOST_LETTERS = 200  # of a user's text
SIZE = ": size"  # ends the name of a field that gives the length of the next one
REST = "rest"  # the name of the last field, which counts the bytes that are not recorded
SECRETS = frozenset({"passwd", "auth", "token"})

RESPONSES: dict[int, Any] = {
    **dict.fromkeys((OpCode.create2, OpCode.create_container, OpCode.create_ttl), r.Create2Response),
    **dict.fromkeys((OpCode.exists, OpCode.set_data, OpCode.set_acl), r.ExistsResponse),
    **dict.fromkeys((OpCode.get_data, OpCode.reconfig), r.GetDataResponse),
    OpCode.create: r.CreateResponse,
    OpCode.get_acl: r.GetACLResponse,
    OpCode.get_children: r.GetChildrenResponse,
    OpCode.get_children2: r.GetChildren2Response,
    OpCode.get_all_children_number: r.GetAllChildrenNumberResponse,
    OpCode.get_ephemerals: r.GetEphemeralsResponse,
    OpCode.sync: r.SyncResponse,
    OpCode.sasl: r.SetSASLResponse,
    OpCode.who_am_i: r.WhoAmIResponse,
    OpCode.notification: r.WatcherEvent,
    OpCode.error: r.ErrorResponse,
}
"""The record after a reply's header, by the type of its request."""


def record_fields(archive: InputArchive, kind: Any, tone: Tone) -> Iterator[Field]:
    """Read one record with the real decoder, and yield the bytes of each field. Inner records are taken apart."""
    for name, read, _ in SCHEMAS[kind]:
        start = archive.at
        value = read(archive)
        yield from _parts(kind, name, value, bytes(archive.data[start : archive.at]), tone)


def _parts(kind: Any, name: str, value: Any, data: bytes, tone: Tone) -> Iterator[Field]:
    """Yield the fields in one value of a record of this `kind`. `data` are the value's bytes."""
    if isinstance(value, r.Txn):  # one operation of a multi, which is encoded once more inside a buffer
        inner = InputArchive(data, 8)
        yield Field("type", data[:4], operation(value.type), "violet")
        yield Field(f"data{SIZE}", data[4:8], str(inner.rest), "violet")
        yield from record_fields(inner, SUB_TXN_RECORDS[value.type], tone)
    elif is_dataclass(value):
        yield from record_fields(InputArchive(data), type(value), "blue" if isinstance(value, r.Stat) else tone)
    elif isinstance(value, int):
        yield Field(name, data, _meaning(kind, name, value), tone)
    else:  # a text, a buffer or a list, each of which begins with its size
        size = int.from_bytes(data[:4], "big", signed=True)
        yield Field(name + SIZE, data[:4], str(size), tone)
        if isinstance(value, tuple):
            yield from _items(kind, name, value, data, tone)
        elif value:
            content = data[4:]
            text = "" if name in SECRETS else content.decode(errors="backslashreplace")
            yield Field(name, content, text, tone)


def _items(kind: Any, name: str, items: tuple[Any, ...], data: bytes, tone: Tone) -> Iterator[Field]:
    """Yield the fields of a list's items. Each item is read once more, to find where its bytes end."""
    archive = InputArchive(data, 4)
    for item in items:
        start = archive.at
        if isinstance(item, str):
            archive.read_buffer()
        else:
            archive.read_record(type(item))
        yield from _parts(kind, name, item, data[start : archive.at], tone)


def _meaning(kind: Any, name: str, value: int) -> str:
    if name == "type" and kind in (r.RequestHeader, r.MultiHeader, r.TxnHeader):
        return operation(value)
    if name == "err":
        return name_in(Code, value)
    is_hexadecimal = name in ("session_id", "client_id", "ephemeral_owner", "tree_digest")
    return hexadecimal(value) if is_hexadecimal else str(value).lower()


def name_in(names: type[IntEnum], number: int) -> str:
    """The name of a number of the protocol, or the number itself if it has none."""
    return next((each.name for each in names if each == number), str(number))


def operation(type: int) -> str:
    """The name of an operation as ZooKeeper spells it, such as setData."""
    first, *rest = name_in(OpCode, type).split("_")
    return first + "".join(word.upper() if word in ("acl", "ttl") else word.title() for word in rest)


def labelled(field: Field) -> Field:
    """The field with its name in the reader's language."""
    name = field.name.removesuffix(SIZE)
    return field if name == field.name else field._replace(name=tr("{name}: size", name=name))


# -- for a recording ---------------------------------------------------------------------------------------------------


def of_frame(frame: bytes, type: int, *, is_reply: bool = False) -> tuple[Field, ...]:
    """Return the recorded fields of a request of this type, or of the reply to one."""
    return _recorded(fields_of_frame(frame, type, is_reply=is_reply), len(frame))


def fields_of_frame(frame: bytes, type: int, *, is_reply: bool) -> Iterator[Field]:
    """Yield the fields of a request of this type, or of the reply to one, with all their bytes, even the secrets."""
    archive = InputArchive(frame)
    yield Field("length", frame[:4], str(archive.read_int()), "pink")
    if type == OpCode.create_session:  # the first frame in each direction has no header
        yield from record_fields(archive, r.ConnectResponse if is_reply else r.ConnectRequest, "teal")
        return
    yield from record_fields(archive, r.ReplyHeader if is_reply else r.RequestHeader, "violet")

    records = RESPONSES if is_reply else REQUEST_RECORDS
    while type in OPS_WITHIN and archive.rest:  # a multi has a header and a record for each operation
        header = InputArchive(frame, archive.at).read_record(r.MultiHeader)
        yield from record_fields(archive, r.MultiHeader, "violet")
        if header.done:
            return
        if header.type in records:
            yield from record_fields(archive, records[header.type], "teal")
        elif not is_reply:  # a result may have no record, but this request is of an unknown type
            return
    if type in records and archive.rest:
        yield from record_fields(archive, records[type], "teal")


def of_transaction(record: bytes, type: int) -> tuple[Field, ...]:
    """A transaction as it is proposed and logged."""

    def read() -> Iterator[Field]:
        archive = InputArchive(record)
        yield from record_fields(archive, r.TxnHeader, "violet")
        yield from record_fields(archive, SUB_TXN_RECORDS[type], "teal")
        yield from record_fields(archive, r.TxnDigest, "blue")

    return _recorded(read(), len(record))


def _recorded(found: Iterable[Field], size: int) -> tuple[Field, ...]:
    """The first fields, each with its first bytes. A secret has no bytes. A last field counts what is not decoded."""
    kept = []
    scheme = ""  # of the latest entry of an ACL, whose id comes next
    unread_bytes = size
    with suppress(JuteError):
        for name, data, value, tone in islice(found, MOST_FIELDS):
            unread_bytes -= len(data)
            if name.startswith("scheme"):
                scheme = value
            is_secret = name in SECRETS or (name == "id" and scheme not in PUBLIC_SCHEMES)
            if is_secret:
                kept.append(Field(name, b"", "", "grey"))
            else:
                kept.append(Field(name, data[:MOST_BYTES], shortened(value), tone))
    if unread_bytes:
        kept.append(Field(REST, b"", str(unread_bytes), "grey"))
    return tuple(kept)


@lru_cache(maxsize=8)
def command_name(data: bytes) -> str:
    """Return the name under which a command is recorded. It is "" for a heartbeat, and for other bytes."""
    try:
        command = commands.unpack(data)
    except struct.error, TypeError, ValueError:
        return ""
    if all(step.type == OpCode.ping for step in command.steps):
        return ""
    return f"{command.origin:x}.{command.number}"


def shortened(text: str) -> str:
    """A user's text as it is recorded."""
    return text if len(text) <= MOST_LETTERS else f"{text[:MOST_LETTERS]}…"
