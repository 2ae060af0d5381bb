"""The kinds of values in a configuration: how each is read, and which values are allowed.

`settings.py` assigns a kind to every key.
"""

from __future__ import annotations

import hashlib
import os
import re
from collections.abc import Callable
from dataclasses import dataclass, replace
from ipaddress import ip_address
from pathlib import Path
from typing import Any

from consensus_lab.zookeeper.serve.configuration.properties import trimmed

MOST = 2**31 - 1
DEFAULT = object()
"""Stands for the default value of the setting."""
MOST_LONG = 2**63 - 1
HOUR = 3_600_000
UNITS = {"ms": 1, "s": 1_000, "m": 60_000, "h": HOUR, "d": 24 * HOUR}


@dataclass(frozen=True, slots=True)
class Kind:
    """Reads one kind of value: `read` raises ValueError for a value that is not `allowed`.

    `otherwise` is the value that Apache's server uses if a system property is invalid. None: it does not start.
    """

    read: Callable[[str], Any]
    allowed: str
    otherwise: Any = DEFAULT


def number(least: int = -MOST - 1, most: int = MOST) -> Kind:
    """An integer in decimal, as Integer.parseInt and Long.parseLong accept it."""

    def read(text: str) -> int:
        if not re.fullmatch(r"[+-]?[0-9]{1,19}", text) or not least <= int(text) <= most:
            raise ValueError
        return int(text)

    if most < MOST:
        return Kind(read, f"a whole number from {least} to {most}")
    return Kind(read, "a whole number" if least < -MOST else f"a whole number of at least {least}")


def choice(**words: Any) -> Kind:
    """One of a few words, in upper or lower case."""
    kind = exactly(**words)
    return Kind(lambda text: kind.read(text.lower()), kind.allowed)


def exactly(**words: Any) -> Kind:
    """One of a few words, case-sensitive: for Apache's server forceSync=NO is not `no`, so fsync stays on."""

    def read(text: str) -> Any:
        if text not in words:
            raise ValueError
        return words[text]

    *first, last = words
    return Kind(read, f"{', '.join(first)} or {last}" if first else last)


def digest_algorithm(text: str) -> str:
    """Convert Java's name of a hash function, such as SHA-256, SHA3-256 or RipeMD160, to its name in hashlib."""
    name = text.lower().replace("/", "_")
    for spelling in (name.replace("-", "_"), name.replace("-", "")):
        try:
            if hashlib.new(spelling).digest_size:
                return spelling
        except ValueError:
            continue
    raise ValueError


def decoded(text: str) -> int:
    """Read a positive integer as Java's Integer.decode does, which also accepts ``0xfffff``."""
    value = int(text, 16) if text.lower().startswith("0x") else number(1).read(text)
    if not 0 < value <= MOST:
        raise ValueError
    return value


def part(text: str) -> float:
    """Read a fraction or a probability."""
    value = float(text)
    if not 0 <= value <= 1:
        raise ValueError
    return value


def interval(text: str) -> int:
    """Read a time, in ms.

    A bare number means hours; ``10m`` has a unit; a negative time becomes 0 (common/Time.java).
    """
    match = re.fullmatch(r"(-?[0-9]{1,12})(ms|[smhd])?", text.lower())
    if not match:
        raise ValueError
    return max(int(match[1]), 0) * (UNITS[match[2]] if match[2] else HOUR)


def address(text: str) -> str:
    """Read a host name or an address, which must not contain blanks. An empty one means loopback, as in Java."""
    if re.search(r"\s", text):
        raise ValueError
    return text.removeprefix("[").removesuffix("]") or "127.0.0.1"


def listening_host(address: str | None) -> str | None:
    """The address for a listening socket. None means every address, and as in Java 0.0.0.0 and :: do, too."""
    try:
        return None if address is None or ip_address(address).is_unspecified else address
    except ValueError:
        return address


def folder(text: str) -> Path:
    """Read a path. Raises ValueError if it is empty or has a zero byte.

    Java always reads zoo.cfg as ISO 8859-1. So for dataDir=/var/josé in UTF-8, Apache's server uses the folder
    /var/josÃ©. Here the path means what the user typed, unless only the other folder exists.
    """
    if not text or "\0" in text:
        raise ValueError
    as_java = Path(os.fsdecode(text.encode("utf-8", "surrogatepass")))  # the same file name in every locale
    try:
        typed = text.encode("latin-1")
        typed.decode("utf-8")
    except UnicodeError:
        return as_java
    as_typed = Path(os.fsdecode(typed))
    return as_java if as_java.exists() and not as_typed.exists() else as_typed


def login_file(text: str) -> Path:
    """Read java.security.auth.login.config: a path or a URL. Java accepts one more ``=`` in front of it."""
    return folder(text.removeprefix("=").removeprefix("file://").removeprefix("file:"))


def words(text: str) -> tuple[str, ...]:
    """Read a list of words between commas."""
    return tuple(filter(None, map(trimmed, text.split(","))))


def compression(text: str) -> str:
    """Read the compression of snapshots. An empty word means none, as with Apache (SnapStream.StreamMode)."""
    if text.lower() not in ("", "gz", "snappy"):
        raise ValueError
    return text.lower()


FLAG = replace(choice(true=True, false=False), otherwise=False)
YES_NO = exactly(yes=True, no=False)
PORT = number(0, 65535)
PORT_OR_NONE = Kind(number(-MOST - 1, 65535).read, "a port up to 65535, or 0 for none")
COUNT = number(0)
MILLISECONDS = number(0)
BOUND = Kind(number().read, "a whole number, 0 or less for no limit")
DECODED = Kind(decoded, "a whole number of at least 1, in decimal or as in 0xfffff")
PART = Kind(part, "a number from 0 to 1")
DIGEST = Kind(digest_algorithm, "a hash function such as SHA1, SHA-256 or SHA3-256", otherwise=None)
INTERVAL = Kind(interval, "a number of hours, or a time such as 90m or 12h")
FOLDER = Kind(folder, "the path of a folder")
FILE = Kind(folder, "the path of a file")
LOGIN_FILE = Kind(login_file, "the path of a file")
TEXT = Kind(str, "any text")
ADDRESS = Kind(address, "a host name or an IP address")
COMPRESSION = Kind(compression, "gz, snappy, or nothing for no compression")
WORDS = Kind(words, "words between commas")

DEFAULT_METRICS = "org.apache.zookeeper.metrics.impl.DefaultMetricsProvider"
NO_METRICS = "org.apache.zookeeper.metrics.impl.NullMetricsProvider"
PROMETHEUS = "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider"
METRICS = exactly(**{name: name for name in (DEFAULT_METRICS, NO_METRICS, PROMETHEUS)})
