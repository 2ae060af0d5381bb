"""Formats replies as Apache's zkCli does, so that a script can read the output of both."""

import time
from collections.abc import Iterable, Iterator

from consensus_lab.zookeeper import client
from consensus_lab.zookeeper.client import errors
from consensus_lab.zookeeper.wire.numbers import hexadecimal, zxid_text

REFUSALS: dict[type[client.ZookeeperError], str] = {
    client.NoNodeError: "Node does not exist",
    client.NodeExistsError: "Node already exists",
    client.BadVersionError: "version No is not valid ",
    client.NotEmptyError: "Node not empty",
    client.NoAuthError: "Insufficient permission ",
    client.NoChildrenForEphemeralsError: "Ephemerals cannot have children",
    client.InvalidACLError: "Acl is not valid ",
    errors.BadArgumentsError: "Arguments are not valid ",
    errors.NotReadOnlyCallError: "Not a read-only call",
    errors.QuotaExceededError: "Quota has exceeded ",
}
"""The messages of zkCli for common errors, with its wording and its spaces."""
EVENTS = {
    client.EventType.NONE: "None",
    client.EventType.CREATED: "NodeCreated",
    client.EventType.DELETED: "NodeDeleted",
    client.EventType.CHANGED: "NodeDataChanged",
    client.EventType.CHILD: "NodeChildrenChanged",
    client.EventType.DATA_WATCH_REMOVED: "DataWatchRemoved",
    client.EventType.CHILD_WATCH_REMOVED: "ChildWatchRemoved",
    client.EventType.PERSISTENT_WATCH_REMOVED: "PersistentWatchRemoved",
}
"""Java's names for the types of events."""
STATES = {
    client.KeeperState.CONNECTING: "Disconnected",
    client.KeeperState.CONNECTED: "SyncConnected",
    client.KeeperState.CONNECTED_RO: "ConnectedReadOnly",
    client.KeeperState.AUTH_FAILED: "AuthFailed",
    client.KeeperState.EXPIRED_SESSION: "Expired",
    client.KeeperState.CLOSED: "Closed",
}
"""Java's names for the states of a connection."""
BYTES_PER_ROW = 16
"""The width of a hex dump."""


def refusal(error: Exception) -> str:
    """Return the reason for a refused request, in one line."""
    if not isinstance(error, client.ZookeeperError):
        return str(error)
    if isinstance(error, errors.NewConfigNoQuorumError):
        return (
            "KeeperErrorCode = NewConfigNoQuorum: too few of the new voters follow the leader. "
            "Start them, and wait until their srvr says follower"
        )
    reason = REFUSALS.get(type(error))
    if reason:
        return f"{reason}: {error.subject}"
    return error_code_line(error)


def error_code_line(error: client.ZookeeperError) -> str:
    """Return an error as Java's client words it: ``KeeperErrorCode = NoAuth for /a``."""
    code_name = type(error).__name__.removesuffix("Error")
    if isinstance(error, errors.NoWatcherError):
        code_name = "No such watcher"
    return f"KeeperErrorCode = {code_name} for {error.subject}"


def event_line(event: client.WatchedEvent) -> str:
    return f"WatchedEvent state:{STATES[event.state]} type:{EVENTS[event.type]} path:{event.path or 'null'}"


def stat_lines(stat: client.ZnodeStat, *, is_interactive: bool) -> Iterator[str]:
    """Yield the lines of a node's stat.

    A script gets each zxid in hexadecimal, as from zkCli. A person also gets it as the board writes it.
    """
    zxid = zxid_text if is_interactive else hexadecimal
    yield f"cZxid = {zxid(stat.czxid)}"
    yield f"ctime = {java_date(stat.created)}"
    yield f"mZxid = {zxid(stat.mzxid)}"
    yield f"mtime = {java_date(stat.last_modified)}"
    yield f"pZxid = {zxid(stat.pzxid)}"
    yield f"cversion = {stat.cversion}"
    yield f"dataVersion = {stat.version}"
    yield f"aclVersion = {stat.aversion}"
    yield f"ephemeralOwner = {hexadecimal(stat.ephemeralOwner)}"
    yield f"dataLength = {stat.dataLength}"
    yield f"numChildren = {stat.numChildren}"


def java_date(seconds: float) -> str:
    """Return a time as Java prints it: ``Sun Dec 20 15:13:36 UTC 2026``."""
    return time.strftime("%a %b %d %H:%M:%S %Z %Y", time.localtime(seconds))


def listed(names: Iterable[str]) -> str:
    """Return the names as a sorted list in Java's format: ``[a, b]``."""
    return f"[{', '.join(sorted(names))}]"


def hex_dump(data: bytes) -> str:
    """Return the table of `get -x`. Each row has an offset, 16 bytes in hexadecimal, and the same bytes as text."""
    if not data:
        return ""
    column_numbers = "".join(f"  {column:x}" for column in range(BYTES_PER_ROW))
    hex_rule = "-" * (len(column_numbers) + 1)
    whole_rule = f"+--------+{hex_rule}+{'-' * BYTES_PER_ROW}+"
    lines = [f"         +{hex_rule}+", f"         |{column_numbers} |", whole_rule]
    for offset in range(0, len(data), BYTES_PER_ROW):
        row = data[offset : offset + BYTES_PER_ROW]
        in_hex = row.hex(" ").ljust(len(column_numbers))
        as_text = "".join(map(_printable, row)).ljust(BYTES_PER_ROW)
        lines.append(f"|{offset:08x}| {in_hex}|{as_text}|")
    lines.append(whole_rule)
    return "\n".join(lines)


def _printable(byte: int) -> str:
    character = chr(byte)
    return character if " " <= character <= "~" else "."
