"""Quotas, which limit the number of nodes and of bytes in a subtree.

The quota of a subtree such as /a is stored as text in two nodes:

    /zookeeper/quota/a/zookeeper_limits    what is allowed
    /zookeeper/quota/a/zookeeper_stats     what is used

(Apache: Quotas.java, StatsTrack.java, PathTrie.java.)
"""

import re
from collections.abc import Iterator
from typing import NamedTuple

from consensus_lab.zookeeper.wire.numbers import MAX_LONG
from consensus_lab.zookeeper.wire.paths import QUOTA

LIMIT_NODE = "zookeeper_limits"
STAT_NODE = "zookeeper_stats"
HARD_LIMITS = {"count": "countHardLimit", "bytes": "byteHardLimit"}
"""The counted quantities, each with the name of its hard limit."""

_NUMBER = re.compile(r"[+-]?[0-9]{1,19}")


def limit_path(path: str) -> str:
    """Return the path of the node that holds the limits of a subtree."""
    return f"{QUOTA}{path}/{LIMIT_NODE}"


def stat_path(path: str) -> str:
    """Return the path of the node that holds the usage of a subtree."""
    return f"{QUOTA}{path}/{STAT_NODE}"


class StatsTrack:
    """The values in a quota's node, such as ``count=5,bytes=100=;byteHardLimit=200``.

    The odd "=" before the first ";" is there in every release of Apache's server. A
    missing value is -1, which means no limit.

    Any client may write into these nodes, and a log with such a write must still be
    replayed. So an invalid number counts as missing, and sets `readable` to False.
    """

    def __init__(self, text: bytes | None = None) -> None:
        self.readable = True
        self._values: dict[str, int] = {}
        decoded = (text or b"").decode("utf-8", "replace")
        for pair in re.split("[,;]+", decoded):
            if not pair:
                continue
            # Apache's server writes an extra "=" after one value, as in "bytes=100=".
            name, _, value = pair.rstrip("=").partition("=")
            if _NUMBER.fullmatch(value) and abs(int(value)) <= MAX_LONG:
                self._values[name] = int(value)
            else:
                self._values[name] = -1
                self.readable = False

    def __getitem__(self, name: str) -> int:
        return self._values.get(name, -1)

    def limit(self, name: str) -> int:
        """Return the hard limit for "count" or "bytes", or else the soft limit."""
        hard_limit = self[HARD_LIMITS[name]]
        return hard_limit if hard_limit > -1 else self[name]

    def add(self, name: str, difference: int) -> None:
        """Increase or decrease a value."""
        self._values[name] = self[name] + difference

    def set(self, name: str, value: int) -> None:
        """Set a limit; -1 removes it."""
        self._values[name] = value

    def encode(self) -> bytes:
        """Return the values as the data of a quota's node."""
        text = f"count={self['count']},bytes={self['bytes']}"
        other_names = sorted(self._values.keys() - {"count", "bytes"})
        if other_names:
            text += "="  # Apache's server writes this extra sign
        for name in other_names:
            text += f";{name}={self._values[name]}"
        return text.encode()


class QuotaPaths(dict[str, None]):
    """The ordered set of the paths that have a quota."""

    def deepest(self, path: str) -> str | None:
        """Return the nearest path with a quota at or above `path`, except the root."""
        while path and path not in self:
            path = path[: path.rfind("/")]
        if path in ("", "/"):
            return None
        return path


class Excess(NamedTuple):
    """A limit that a change would exceed, and the value after that change."""

    kind: str  # count or bytes
    value: int
    limit: int
    hard: bool  # a hard limit refuses the change; a soft one is only logged


def excesses(
    limits: StatsTrack, usage: StatsTrack, more_bytes: int, more_nodes: int
) -> Iterator[Excess]:
    """Yield every limit that this number of additional bytes and nodes would exceed."""
    for quantity, increase in (("count", more_nodes), ("bytes", more_bytes)):
        new_value = usage[quantity] + increase
        limit = limits.limit(quantity)
        has_limit = limit > -1  # -1 means no limit
        if increase and has_limit and new_value > limit:
            # `limit` was the hard limit if one is set, and otherwise the soft one.
            is_hard = limits[HARD_LIMITS[quantity]] > -1
            yield Excess(quantity, new_value, limit, is_hard)
