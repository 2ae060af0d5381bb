"""Reads Java's .properties syntax (java.util.Properties, load) into keys and values, each with its line number.

This module does not depend on the meaning of any key. On Windows, a path with single backslashes stands for itself.
Java would read escapes in it, and put the data into a folder that nobody has meant.
"""

from __future__ import annotations

import codecs
import re
import shlex
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from consensus_lab.language.bad_input import BadInput
from consensus_lab.net.platforms import WINDOWS

BLANKS = " \t\f"
ESCAPES = {"t": "\t", "n": "\n", "r": "\r", "f": "\f"}
NO_TEXT = re.compile(r"[\0-\x08\x0b\x0e-\x1f\x7f]")
AROUND = re.compile(r"^(?:[\0- ]|Â\xa0)+|(?:[\0- ]|Â\xa0)+$")
WINDOWS_PATH = re.compile(r"[\w.]+\s*=\s*(?:[A-Za-z]:|\.\.?)\\(?!\\|u005[cC])")
HALVES = re.compile("[\ud800-\udbff][\udc00-\udfff]")


@dataclass(frozen=True, slots=True)
class Property:
    """A key and its value. `where` names the file and line, or the flag, that set it."""

    key: str
    value: str
    where: str


def read_properties(path: Path) -> list[Property]:
    """Read the properties of a file (ISO 8859-1, as Java does). Raises BadInput if it cannot be read."""
    try:
        text = decoded(path.read_bytes())
    except OSError as error:
        raise BadInput(f"{path}: the configuration cannot be read: {error.strerror}") from error
    if found := NO_TEXT.search(text):
        line = text.count("\n", 0, found.start()) + 1
        raise BadInput(f"{path}, line {line}: the configuration cannot be read: byte {ord(found[0]):#04x} is not text")
    return parse_properties(text, str(path))


def decoded(data: bytes) -> str:
    """Decode a properties file as ISO 8859-1, as Java does, without the byte-order mark that some editors add."""
    if data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        return data.decode("utf-16", "replace").encode("utf-8").decode("latin-1")
    return data.removeprefix(codecs.BOM_UTF8).decode("latin-1")


def text_of(data: bytes, errors: str = "replace") -> str:
    """Decode a short text as UTF-8, or as UTF-16 if it begins with that byte-order mark, as Windows writes it."""
    if data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        return data.decode("utf-16", errors)
    return data.decode("utf-8-sig", errors)


def parse_properties(text: str, name: str) -> list[Property]:
    """Return the properties of a text, in order. Error messages call the text `name`."""
    return [split_line(line, f"{name}, line {number}") for number, line in logical_lines(text)]


def logical_lines(text: str) -> Iterator[tuple[int, str]]:
    """Join lines that end in a backslash, and skip blank lines and comments.

    Yields the number of the first line, too.
    """
    natural = iter(enumerate(re.split(r"\r\n|\r|\n", text), start=1))
    for number, line in natural:
        line = line.lstrip(BLANKS)
        if not line or line[0] in "#!" or line == "\\":
            continue
        if WINDOWS and WINDOWS_PATH.match(line):
            line = line.replace("\\", "\\\\")
        while ends_in_continuation(line):
            line = line[:-1] + next(natural, (0, ""))[1].lstrip(BLANKS)
        yield number, line


def ends_in_continuation(line: str) -> bool:
    """Return whether an odd number of backslashes ends the line, so that the last one is not escaped."""
    return (len(line) - len(line.rstrip("\\"))) % 2 == 1


def split_line(line: str, where: str) -> Property:
    """Split a line at the first unescaped ``=``, ``:`` or blank. Blanks around it are removed."""
    end = 0
    while end < len(line) and line[end] not in "=:" + BLANKS:
        end += 2 if line[end] == "\\" else 1
    rest = line[end:].lstrip(BLANKS)
    if rest[:1] in ("=", ":"):
        rest = rest[1:].lstrip(BLANKS)
    # Apache trims the key and the value when it reads the file (QuorumPeerConfig.parseProperties).
    return Property(trimmed(unescape(line[:end], where)), trimmed(unescape(rest, where)), where)


def trimmed(text: str) -> str:
    """Remove blanks at both ends, also the unbreakable ones of web pages.

    The text is UTF-8 that was read as ISO 8859-1, so `str.strip` would cut the last letter of "voilà" in two.
    """
    return AROUND.sub("", text)


def escaped(text: str) -> str:
    """Write a value so that Java and this module read it back, whatever the encoding of the file."""
    units = text.encode("utf-16-be", "surrogatepass")
    codes = [int.from_bytes(units[at : at + 2], "big") for at in range(0, len(units), 2)]
    return "".join(chr(code) if 0x20 < code < 0x7F and code != 0x5C else f"\\u{code:04x}" for code in codes)


def unescape(text: str, where: str) -> str:
    """Resolve ``\\t``, ``\\uXXXX`` and the like; a backslash before any other character is dropped."""

    def resolve(match: re.Match[str]) -> str:
        escaped = match[1]
        if not escaped.startswith("u"):
            return ESCAPES.get(escaped, escaped)
        if len(escaped) != 5:
            raise BadInput(f"{where}: \\u must be followed by four hexadecimal digits, as in \\u00e9")
        return chr(int(escaped[1:], 16))

    resolved = re.sub(r"\\(u[0-9a-fA-F]{4}|.|$)", resolve, text)
    return HALVES.sub(lambda pair: pair[0].encode("utf-16", "surrogatepass").decode("utf-16"), resolved)


def flags(jvmflags: str) -> list[Property]:
    """Return the ``-Dname=value`` options in $JVMFLAGS. Other JVM options have no effect here and are ignored."""
    try:
        words = shlex.split(jvmflags.replace("\\", "\\\\") if WINDOWS else jvmflags)
    except ValueError as error:
        raise BadInput(f"$JVMFLAGS cannot be read as a command line: {error}") from error
    pairs = (word[2:].partition("=") for word in words if word.startswith("-D"))
    return [Property(key, value, f"$JVMFLAGS, -D{key}") for key, _, value in pairs]
