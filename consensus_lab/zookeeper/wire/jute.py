"""Jute, ZooKeeper's encoding: converts records to bytes and back.

Everything is big-endian:

    boolean   1 byte
    int       4 bytes
    long      8 bytes
    buffer    its length as an int, then its bytes
    ustring   a buffer that holds UTF-8
    vector    its count as an int, then its elements
    record    its fields in order, without a tag or a length

A length or count of -1 means null. For example, the ustring "/a" is 00 00 00 02 2f 61.

Each record is declared once, as a class with annotated fields in the order of
``zookeeper.jute``. The encoder and the decoder are made from the annotations. Every
length is checked before memory is allocated. This module does not depend on the meaning
of a record. (Apache: BinaryInputArchive.java, BinaryOutputArchive.java.)
"""

import re
import struct
from collections.abc import Callable
from dataclasses import dataclass, fields
from operator import attrgetter
from types import NoneType
from typing import (
    Annotated,
    Any,
    ClassVar,
    Protocol,
    dataclass_transform,
    get_args,
    get_origin,
    get_type_hints,
)

MAX_BUFFER = 0xFFFFF
"""The longest frame in bytes, ``jute.maxbuffer``.

Apache's second limit for the buffers inside (``jute.maxbuffer.extrasize``, added to the
first) has no effect here: a buffer cannot be longer than its frame. Records from disk
have no limit.
"""


# The types of a record's fields. The text in each annotation selects the encoding.
Boolean = Annotated[bool, "boolean"]
Int = Annotated[int, "int"]
Long = Annotated[int, "long"]
Buffer = Annotated[bytes, "buffer"]
Ustring = Annotated[str, "ustring"]
type Vector[T] = tuple[T, ...]


class JuteError(Exception):
    """The bytes are not a valid record.

    They end too early, or contain an invalid length or a null that is not allowed.
    """


class Record(Protocol):
    """Any class that was made by the decorator `record`. (Apache: Record.java.)"""

    __dataclass_fields__: ClassVar[dict[str, Any]]


# This tells the type checker to treat each record as a frozen dataclass.
@dataclass_transform(frozen_default=True, field_specifiers=())
def record[T](cls: type[T]) -> type[T]:
    """Make a class a jute record.

    It becomes a dataclass whose fields are annotated with Int, Ustring, Vector[...],
    another record and so on. ``Buffer | None`` means that a field may be null.

    Records must not be changed, but only the type checker enforces that. The dataclass
    is not frozen, because it would take three times as long to construct, and a server
    makes a record for every write. So it needs `unsafe_hash` to be hashable.
    """
    return dataclass(slots=True, unsafe_hash=True)(cls)


class InputArchive:
    """Reads values from `data`, and advances the offset `at` past each of them.

    Every method raises JuteError for an invalid value. `at` is then somewhere inside
    it.
    """

    __slots__ = ("at", "data")

    def __init__(self, data: bytes | memoryview, at: int = 0) -> None:
        self.data = data
        self.at = at

    @property
    def rest(self) -> int:
        """The number of bytes that are left."""
        return len(self.data) - self.at

    def read_boolean(self) -> bool:
        return bool(self._unpack(_BYTE))

    def read_int(self) -> int:
        return self._unpack(_INT)

    def read_long(self) -> int:
        return self._unpack(_LONG)

    def read_buffer(self) -> bytes | None:
        length = self._unpack(_INT)
        if length == -1:
            return None
        if not 0 <= length <= self.rest:
            raise JuteError(
                f"Unreasonable length = {length}, but {self.rest} bytes follow"
            )
        start = self.at
        self.at += length
        return bytes(self.data[start : self.at])

    def read_ustring(self) -> str | None:
        """Read a text. Invalid UTF-8 becomes U+FFFD, as in Java."""
        data = self.read_buffer()
        return None if data is None else text_of(data)

    def read_vector[T](self, read: Callable[[InputArchive], T]) -> tuple[T, ...] | None:
        """Read a vector with `read` for each element.

        Each element takes at least one byte, so a count that is too large ends in a
        JuteError and does not fill the memory.
        """
        count = self._unpack(_INT)
        if count == -1:  # null
            return None
        return tuple(read(self) for _ in range(count))

    def read_record[R: Record](self, cls: type[R]) -> R:
        # A schema has the name, the reader and the writer of each field.
        field_values = [read(self) for _, read, _ in SCHEMAS[cls]]
        return cls(*field_values)

    def _unpack(self, number_format: struct.Struct) -> int:
        """Read one number of a fixed size."""
        try:
            (value,) = number_format.unpack_from(self.data, self.at)
        except struct.error:
            raise JuteError(
                f"{number_format.size} bytes are needed, but {self.rest} follow"
            ) from None
        self.at += number_format.size
        return int(value)


class OutputArchive:
    """Collects encoded values in `parts`. Raises struct.error for a number that does
    not fit its type.
    """

    __slots__ = ("parts",)

    def __init__(self) -> None:
        self.parts: list[bytes] = []

    def write_boolean(self, value: bool) -> None:
        self.parts.append(b"\1" if value else b"\0")

    def write_int(self, value: int) -> None:
        self.parts.append(_INT.pack(value))

    def write_long(self, value: int) -> None:
        self.parts.append(_LONG.pack(value))

    def write_buffer(self, value: bytes | None) -> None:
        if value is None:
            self.parts.append(NULL)
        else:
            self.parts += (_INT.pack(len(value)), value)

    def write_ustring(self, value: str | None) -> None:
        self.write_buffer(None if value is None else utf8(value))

    def write_vector[T](
        self, values: tuple[T, ...] | None, write: Callable[[OutputArchive, T], None]
    ) -> None:
        if values is None:
            self.write_int(-1)  # the count -1 means null
            return
        self.write_int(len(values))
        for value in values:
            write(self, value)

    def write_record(self, value: Record) -> None:
        for name, _read, write in SCHEMAS[type(value)]:  # one entry for each field
            write(self, getattr(value, name))

    def getvalue(self) -> bytes:
        """Return all bytes that were written so far."""
        return b"".join(self.parts)


# These read or write one field of a record, which can have any of jute's types.
Reader = Callable[[InputArchive], Any]
Writer = Callable[[OutputArchive, Any], None]


def encode(value: Record, archive_class: type[OutputArchive] = OutputArchive) -> bytes:
    archive = archive_class()
    archive.write_record(value)
    return archive.getvalue()


def decode[R: Record](cls: type[R], data: bytes | memoryview, at: int = 0) -> R:
    """Decode the record that begins at `at`. Bytes after it are ignored, as in Java.
    Raises JuteError.
    """
    return InputArchive(data, at).read_record(cls)


def buffer(value: bytes | None) -> bytes:
    """Encode a single buffer."""
    return NULL if value is None else _INT.pack(len(value)) + value


def text_of(data: bytes) -> str:
    """Decode UTF-8 as Java does: invalid bytes become the replacement sign U+FFFD."""
    try:
        return data.decode()
    except UnicodeDecodeError:
        # Java replaces an encoded surrogate by one U+FFFD, but Python would use three.
        without_surrogates = _SURROGATE.sub("\ufffd".encode(), data)
        return without_surrogates.decode("utf-8", "replace")


def utf8(text: str) -> bytes:
    """Encode a text as Java's archive does.

    Java stores a character above U+FFFF as two surrogates, and its archive encodes each
    of them separately. All other characters get their normal UTF-8.
    """
    if text.isascii():
        return text.encode()
    if max(text) <= "\uffff":
        return text.encode("utf-8", "surrogatepass")
    utf16 = text.encode("utf-16-le", "surrogatepass")
    code_units = memoryview(utf16).cast("H")  # a sequence of 16-bit numbers
    with_surrogates = "".join(map(chr, code_units))
    return with_surrogates.encode("utf-8", "surrogatepass")


# -- from the annotations of a record to its codec -------------------------------------

Schema = tuple[tuple[str, Reader, Writer], ...]
"""The name, the reader and the writer of each field of a record, in order."""


class Schemas(dict[type, Schema]):
    """Maps each record class to its schema, which is computed at its first use."""

    def __missing__(self, cls: type) -> Schema:
        annotations = get_type_hints(cls, include_extras=True)
        schema = []
        for field in fields(cls):
            read, write = _codec(annotations[field.name])
            schema.append((field.name, read, write))
        self[cls] = tuple(schema)
        return self[cls]


SCHEMAS = Schemas()


def _codec(annotation: Any) -> tuple[Reader, Writer]:
    """Return the reader and the writer for a field with this annotation.

    The reader rejects a null unless the annotation has the form ``X | None``.
    """
    alternatives = get_args(annotation)
    if NoneType in alternatives:
        return _nullable_codec(alternatives[0])
    read, write = _nullable_codec(annotation)

    def read_not_null(archive: InputArchive) -> Any:
        value = read(archive)
        if value is None:
            raise JuteError("a value is null, but must not be")
        return value

    return read_not_null, write


def _nullable_codec(annotation: Any) -> tuple[Reader, Writer]:
    """Return a reader and a writer that let a null pass."""
    if get_origin(annotation) is Vector:
        (element_annotation,) = get_args(annotation)
        return _vector_codec(element_annotation)
    if get_origin(annotation) is not Annotated:
        return _record_codec(annotation)
    _, jute_type = get_args(annotation)  # such as int and "long"
    return _PRIMITIVE_CODECS[jute_type]


def _record_codec(cls: type[Record]) -> tuple[Reader, Writer]:
    """Return the reader and the writer for a record inside another record."""

    def read(archive: InputArchive) -> Record:
        return archive.read_record(cls)

    def write(archive: OutputArchive, value: Record) -> None:
        archive.write_record(value)

    return read, write


def _vector_codec(element_annotation: Any) -> tuple[Reader, Writer]:
    """Return the reader and the writer for a vector of such elements."""
    read_element, write_element = _codec(element_annotation)

    def read(archive: InputArchive) -> tuple[Any, ...] | None:
        return archive.read_vector(read_element)

    def write(archive: OutputArchive, values: tuple[Any, ...] | None) -> None:
        archive.write_vector(values, write_element)

    return read, write


def _write_buffer(archive: OutputArchive, value: bytes | None) -> None:
    archive.write_buffer(value)  # In lesson 15, a subclass overrides this method.


_PRIMITIVE_CODECS: dict[str, tuple[Reader, Writer]] = {
    "boolean": (InputArchive.read_boolean, OutputArchive.write_boolean),
    "int": (InputArchive.read_int, OutputArchive.write_int),
    "long": (InputArchive.read_long, OutputArchive.write_long),
    "buffer": (InputArchive.read_buffer, _write_buffer),
    "ustring": (InputArchive.read_ustring, OutputArchive.write_ustring),
}


# The three bytes that encode one half of a UTF-16 surrogate pair.
_SURROGATE = re.compile(rb"\xed[\xa0-\xbf][\x80-\xbf]")
_BYTE = struct.Struct(">b")
_INT = struct.Struct(">i")
_LONG = struct.Struct(">q")
NULL = _INT.pack(-1)
"""An encoded null: for a buffer, a ustring or a vector."""


# -- precompiled structs ---------------------------------------------------------------
# The fast paths pack a whole record with one struct, because one call is faster than
# five. A struct has a fixed size, so a record with a piece of variable length needs one
# struct for each length. This is only an optimization of the general codec above, and
# tests compare the two.

Layout = Callable[..., Any]
"""The method `pack` or `unpack_from` of the struct for one record."""

MAX_CACHED_LAYOUTS = 4096
"""When a cache has this many structs, it is cleared."""


class Layouts(dict[int, Layout]):
    """A cache of the structs for one format, by the length of its variable piece.

    The format has {} in place of that length. For example, ``Layouts(">i{}s")[3]`` is
    ``Struct(">i3s").pack``. `method` names the method of the struct that is returned.
    """

    def __init__(self, format: str, method: str = "pack") -> None:
        super().__init__()
        self._format = format
        self._get_method = attrgetter(method)

    def __missing__(self, length: int) -> Layout:
        """Create the struct for a new length. Raises struct.error if it is negative."""
        compiled = struct.Struct(self._format.format(length))
        layout: Layout = self._get_method(compiled)
        if len(self) >= MAX_CACHED_LAYOUTS:
            self.clear()
        self[length] = layout
        return layout
