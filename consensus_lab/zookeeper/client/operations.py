"""Builds the packet of each request, with the function that decodes its reply.

This module is written for speed. The frequent requests and replies are packed and
unpacked directly with `struct`. All others go through the general codec, `jute`.

On the wire a string or a buffer is its length, as a 4-byte int, followed by its bytes.
The length -1 stands for null.
"""

import struct
from collections.abc import Sequence
from dataclasses import astuple

from consensus_lab.zookeeper.client.arguments import whole
from consensus_lab.zookeeper.client.packet import Packet, Read, nothing
from consensus_lab.zookeeper.client.security import Entry
from consensus_lab.zookeeper.client.states import ZnodeStat
from consensus_lab.zookeeper.client.watch_manager import Watching, WatchKind
from consensus_lab.zookeeper.core.acl_cache import OPEN_ACL_UNSAFE
from consensus_lab.zookeeper.core.requests import REQUEST_RECORDS
from consensus_lab.zookeeper.wire import records as r
from consensus_lab.zookeeper.wire.jute import (
    NULL,
    Layouts,
    Record,
    decode,
    encode,
    utf8,
)
from consensus_lab.zookeeper.wire.numbers import MAX_LONG
from consensus_lab.zookeeper.wire.opcodes import CreateMode, OpCode

INT = struct.Struct(">i")
STAT = struct.Struct(">qqqqiiiqiiq")
"""The eleven fields of a node's stat, in the order of `ZnodeStat`."""
PATH_AND_WATCH = Layouts(">i{}s?")
PATH_AND_VERSION = Layouts(">i{}si")
"""These two tables have a `pack` function for each length of a path."""

OPEN_ACL = encode(r.CreateRequest("", b"", OPEN_ACL_UNSAFE, 0))[8:-4]
"""The encoded ACL that opens a node to everybody, which most nodes are created with.

It is cut out of a create request. There it follows an empty path and empty data, which
take 8 bytes, and is followed by 4 bytes of flags.
"""


# -- reading replies -------------------------------------------------------------------
# Each function decodes the record that lies in `data[at:end]`.


def read_stat(data: bytes, at: int, end: int) -> ZnodeStat:
    """Decode the reply to setData, exists or setACL."""
    return ZnodeStat._make(STAT.unpack_from(data, at))


def read_data(data: bytes, at: int, end: int) -> tuple[bytes, ZnodeStat]:
    """Decode the reply to getData: a buffer and a stat. Null data reads as empty."""
    (length,) = INT.unpack_from(data, at)
    value_start = at + 4  # after the buffer's length
    value_end = value_start + max(length, 0)
    stat = ZnodeStat._make(STAT.unpack_from(data, value_end))
    return data[value_start:value_end], stat


def read_data_or_null(data: bytes, at: int, end: int) -> tuple[bytes | None, ZnodeStat]:
    """Decode the reply to getData as kazoo does: null data reads as None."""
    value, stat = read_data(data, at, end)
    if data[at : at + 4] == NULL:
        return None, stat
    return value, stat


def read_path(data: bytes, at: int, end: int) -> str:
    """Decode the reply to create or sync, which consists of one string."""
    return data[at + 4 : end].decode()  # skips the string's length


def read_path_and_stat(data: bytes, at: int, end: int) -> tuple[str, ZnodeStat]:
    """Decode the reply to create2, createContainer or createTTL."""
    stat_start = end - STAT.size
    path = data[at + 4 : stat_start].decode()  # skips the string's length
    return path, ZnodeStat._make(STAT.unpack_from(data, stat_start))


def _read_path_without_stat(data: bytes, at: int, end: int) -> str:
    """Decode a reply with a path and a stat, for a caller who wants only the path."""
    path, _ = read_path_and_stat(data, at, end)
    return path


def _read_deleted(data: bytes, at: int, end: int) -> bool:
    """The reply to delete is empty. As in kazoo, the call returns True."""
    return True


def read_field(record_class: type[Record], name: str) -> Read:
    """Return a function that decodes a reply with the general codec.

    The function returns only the record's field with this name.
    """

    def read(data: bytes, at: int, end: int) -> object:
        return getattr(decode(record_class, data, at), name)

    return read


def read_children(data: bytes, at: int, end: int) -> list[str]:
    """Decode the reply to getChildren: a count, followed by so many strings."""
    (count,) = INT.unpack_from(data, at)
    at += 4
    children = []
    for _ in range(count):
        (length,) = INT.unpack_from(data, at)
        at += 4
        children.append(data[at : at + length].decode())
        at += length
    return children


def read_children_and_stat(
    data: bytes, at: int, end: int
) -> tuple[list[str], ZnodeStat]:
    """Decode the reply to getChildren2, which ends with the parent's stat."""
    children = read_children(data, at, end)
    return children, read_stat(data, end - STAT.size, end)


def read_acl(data: bytes, at: int, end: int) -> tuple[list[r.ACL], ZnodeStat]:
    """Decode the reply to getACL."""
    response = decode(r.GetACLResponse, data, at)
    acl: list[r.ACL] = [Entry(entry.perms, entry.id) for entry in response.acl or ()]
    return acl, ZnodeStat(*astuple(response.stat))


# -- building requests -----------------------------------------------------------------


def request(type: OpCode, path: str, *fields: object, read: Read = nothing) -> Packet:
    """Build any request whose record begins with a path, with the general codec."""
    record = REQUEST_RECORDS[type](path, *fields)
    return Packet(type, encode(record), read, path)


def watchable_read(
    type: OpCode,
    path: str,
    watcher: Watching | None,
    read: Read,
    kind: WatchKind = WatchKind.DATA,
) -> Packet:
    """Build a read that can set a watch: exists, getData or getChildren.

    The watcher stays in the client. The server learns only whether there is one.
    """
    encoded_path = utf8(path)
    pack = PATH_AND_WATCH[len(encoded_path)]  # packs a path of this length, and a flag
    body = pack(len(encoded_path), encoded_path, watcher is not None)
    return Packet(type, body, read, path, watcher, kind)


def get_data(path: str, watcher: Watching | None) -> Packet:
    return watchable_read(OpCode.get_data, path, watcher, read_data)


def create(
    path: str,
    value: bytes | None,
    acl: Sequence[r.ACL] | None,
    mode: CreateMode,
    ttl: int | None = None,
    *,
    with_stat: bool = False,
) -> Packet:
    """Build the request that creates a node. Without an ACL it is open to everybody.

    A node with a `ttl` is deleted when it has no children and was not changed for so
    many milliseconds.
    """
    entries = OPEN_ACL_UNSAFE if acl is None else tuple(acl)

    # TTL nodes and containers have their own requests, whose replies include a stat.
    read: Read = read_path_and_stat if with_stat else _read_path_without_stat
    if ttl is not None:
        ttl = whole("ttl", ttl, MAX_LONG)  # raises unless it is an int that fits a long
        return request(OpCode.create_ttl, path, value, entries, mode, ttl, read=read)
    if mode is CreateMode.CONTAINER:
        return request(OpCode.create_container, path, value, entries, mode, read=read)

    if acl is None and value is not None:
        # This is the usual case, so it bypasses the general codec.
        encoded_path = utf8(path)
        path_length = INT.pack(len(encoded_path))
        value_length = INT.pack(len(value))
        flags = INT.pack(mode)
        fields = (path_length, encoded_path, value_length, value, OPEN_ACL, flags)
        body = b"".join(fields)
    else:
        body = encode(r.CreateRequest(path, value, entries, mode))
    if with_stat:
        return Packet(OpCode.create2, body, read_path_and_stat, path)
    return Packet(OpCode.create, body, read_path, path)


def delete(path: str, version: int) -> Packet:
    encoded_path = utf8(path)
    # Packs a path of this length, and an int.
    pack = PATH_AND_VERSION[len(encoded_path)]
    body = pack(len(encoded_path), encoded_path, version)
    return Packet(OpCode.delete, body, _read_deleted, path)


def set_data(path: str, value: bytes | None, version: int) -> Packet:
    encoded_path = utf8(path)
    path_length = INT.pack(len(encoded_path))
    value_length = NULL if value is None else INT.pack(len(value))
    fields = (path_length, encoded_path, value_length, value or b"", INT.pack(version))
    return Packet(OpCode.set_data, b"".join(fields), read_stat, path)


def close_session() -> Packet:
    return Packet(OpCode.close_session)
