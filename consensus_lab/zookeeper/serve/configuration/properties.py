"""Reads Java's .properties syntax (java.util.Properties, load) into keys and values, each with its line number.

This module does not depend on the meaning of any key. It differs from Java in one respect: on Windows, a path with
single backslashes is taken literally. Java would read them as escapes, and put the data into the wrong folder.

No library does the parsing, because the servers of the pytest fixtures run with only pytest and kazoo installed.
"""

import re
import shlex
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.decoding import NOT_UNICODE, decode, line_of_error
from consensus_lab.language.typed_text import WIDE
from consensus_lab.net.platforms import WINDOWS
from consensus_lab.user_code.user_files import read_small_file

BLANKS = " \t\f"
ESCAPES = {"t": "\t", "n": "\n", "r": "\r", "f": "\f"}
QUOTATION_MARKS = "\"'“”„‘’«»＂＇"
"""The straight quotation marks, and those that word processors and Chinese input methods write instead."""
CONTROL_CHARACTER = re.compile(r"[\0-\x08\x0b\x0e-\x1f\x7f]")
SURROGATE_PAIR = re.compile("[\ud800-\udbff][\udc00-\udfff]")

OUTER_BLANKS = re.compile(r"^(?:[\0- ]|Â\xa0)+|(?:[\0- ]|Â\xa0)+$")
"""Blanks at either end of a text. The second alternative is a no-break space in UTF-8, read as ISO 8859-1."""

WINDOWS_PATH = re.compile(r"[\w.]+\s*=\s*(?:[A-Za-z]:|\.\.?)\\(?!\\|u005[cC])")
"""A line whose value begins with a drive or with dots, followed by a backslash that is not escaped."""

NOT_UTF8_HINT = (
    "; the line is not valid UTF-8, so save the file with the UTF-8 encoding, or write everything but ASCII as \\uXXXX"
)
"""The end of a message about a garbled property."""

ESCAPE_SEQUENCE = re.compile(r"\\(u[0-9a-fA-F]{4}|.|$)")


@dataclass(frozen=True, slots=True)
class Property:
    """A key and its value. `where` names the file and line, or the flag, that set it."""

    key: str
    value: str
    where: str
    is_garbled: bool = False
    """Whether its line has bytes that are not UTF-8. We then can't know which letters its author meant."""


def read_properties(path: Path) -> list[Property]:
    """Read the properties of a file (ISO 8859-1, as Java does). Raises BadInput if it cannot be read."""
    try:
        text = decoded(read_small_file(path), path)
    except OSError as error:
        raise BadInput(f"{path}: the configuration cannot be read: {error.strerror}") from error
    control_character = CONTROL_CHARACTER.search(text)
    if control_character:
        line = text.count("\n", 0, control_character.start()) + 1
        byte = ord(control_character[0])
        raise BadInput(f"{path}, line {line}: the configuration cannot be read: byte {byte:#04x} is not text")
    return parse_properties(text, str(path))


def decoded(data: bytes, path: Path) -> str:
    """Decode a properties file as ISO 8859-1, as Java does. Raises BadInput.

    A file in UTF-16, or with a byte order mark, gives the same text as one in plain UTF-8.
    """
    return decode_keeping_bytes(data, path).encode("utf-8", "surrogateescape").decode("latin-1")


def decode_keeping_bytes(data: bytes, path: Path) -> str:
    """Decode a file whose format allows any bytes. Those that are not UTF-8 become surrogates. Raises BadInput."""
    try:
        return decode(data, "surrogateescape")
    except UnicodeDecodeError as error:  # Surrogates can't stand for all the bytes of damaged UTF-16.
        raise BadInput(NOT_UNICODE.format(path=path, line=line_of_error(error))) from None


def is_utf8(text: str) -> bool:
    """Return whether a text is UTF-8 that was read as ISO 8859-1."""
    try:
        text.encode("latin-1").decode("utf-8")
    except UnicodeError:
        return False
    return True


def as_typed(text: str) -> str:
    """Return a key or a value as an editor shows it in UTF-8, for a message."""
    return text.encode("latin-1").decode("utf-8") if is_utf8(text) else text


def wide_sign_hint(typed: str) -> str:
    """Return the end of a message about a text with a full-width sign, such as ＝. Return "" for any other text."""
    for character in typed:
        if ord(character) in WIDE:
            return f"; write {WIDE[ord(character)]} instead of the full-width {character}"
    return ""


def parse_properties(text: str, name: str) -> list[Property]:
    """Return the properties of a text, in order. Error messages call the text `name`."""
    return [split_line(line, f"{name}, line {number}") for number, line in logical_lines(text)]


def logical_lines(text: str) -> Iterator[tuple[int, str]]:
    """Yield each line that is neither blank nor a comment, with the number of the line on which it begins.

    A backslash at the end of a line joins it to the next one.
    """
    numbered_lines = enumerate(re.split(r"\r\n|\r|\n", text), start=1)
    for number, line in numbered_lines:
        line = line.lstrip(BLANKS)
        if not line or line.startswith(("#", "!")) or line == "\\":
            continue  # a blank line, a comment, or a lone backslash, which joins nothing to the next line
        if WINDOWS and WINDOWS_PATH.match(line):
            line = line.replace("\\", "\\\\")  # in a path such as C:\data, backslashes are not meant as escapes
        while ends_in_continuation(line):
            # This takes the next line away from the outer loop. At the end of the text, there is nothing to append.
            _, next_line = next(numbered_lines, (0, ""))
            line = line[:-1] + next_line.lstrip(BLANKS)
        yield number, line


def ends_in_continuation(line: str) -> bool:
    """Return whether an odd number of backslashes ends the line, so that the last one is not escaped."""
    trailing_backslashes = len(line) - len(line.rstrip("\\"))
    return trailing_backslashes % 2 == 1


def split_line(line: str, where: str) -> Property:
    """Split a line into its key and its value, at the first unescaped ``=``, ``:`` or blank."""
    key_end = 0
    while key_end < len(line) and line[key_end] not in "=:" + BLANKS:
        if line[key_end] == "\\":
            key_end += 1  # the escaped character belongs to the key, whatever it is
        key_end += 1

    raw_key = line[:key_end]
    raw_value = line[key_end:].lstrip(BLANKS)
    if raw_value.startswith(("=", ":")):
        raw_value = raw_value[1:].lstrip(BLANKS)
    # Apache trims the key and the value when it reads the file (QuorumPeerConfig.parseProperties).
    key = trimmed(unescape(raw_key, where))
    value = trimmed(unescape(raw_value, where))
    is_garbled = not trimmed(line).isascii() and not is_utf8(f"{key}={value}")
    return Property(key, value, where, is_garbled)


def trimmed(text: str) -> str:
    """Remove the blanks at both ends, including the no-break spaces that come along when copying from a web page.

    The text is UTF-8 that was read as ISO 8859-1, so `str.strip` would cut the last letter of "voilà" in two.
    """
    return OUTER_BLANKS.sub("", text)


def escaped(text: str) -> str:
    """Escape a value so that Java and this module read it back, whatever the encoding of the file.

    Only printable ASCII stays as it is. Every other UTF-16 code unit, a space and a backslash become ``\\uXXXX``.
    """
    in_utf16 = text.encode("utf-16-be", "surrogatepass")
    parts = []
    for offset in range(0, len(in_utf16), 2):
        code_unit = int.from_bytes(in_utf16[offset : offset + 2], "big")
        character = chr(code_unit)
        if "!" <= character <= "~" and character != "\\":
            parts.append(character)
        else:
            parts.append(f"\\u{code_unit:04x}")
    return "".join(parts)


def unescape(text: str, where: str) -> str:
    """Resolve ``\\t``, ``\\uXXXX`` and the like. A backslash before any other character is dropped."""

    def resolve_escape(match: re.Match[str]) -> str:
        after_backslash = match[1]
        if not after_backslash.startswith("u"):
            return ESCAPES.get(after_backslash, after_backslash)
        digits = after_backslash[1:]
        if len(digits) != 4:
            raise BadInput(f"{where}: \\u must be followed by four hexadecimal digits, as in \\u00e9")
        return chr(int(digits, 16))

    def join_surrogates(pair: re.Match[str]) -> str:
        return pair[0].encode("utf-16", "surrogatepass").decode("utf-16")

    resolved = ESCAPE_SEQUENCE.sub(resolve_escape, text)
    # Java writes a character above U+FFFF as two escapes, but in Python it is a single character.
    return SURROGATE_PAIR.sub(join_surrogates, resolved)


def flags(jvmflags: str) -> list[Property]:
    """Return the ``-Dname=value`` options in $JVMFLAGS. Other JVM options have no effect here and are ignored."""
    if WINDOWS:
        jvmflags = jvmflags.replace("\\", "\\\\")  # shlex would take the backslashes of a path for escapes
    try:
        words = shlex.split(jvmflags)
    except ValueError as error:
        raise BadInput(f"$JVMFLAGS cannot be read as a command line: {error}") from error
    properties = []
    for word in words:
        if word.startswith("-D"):
            key, _, value = word.removeprefix("-D").partition("=")
            properties.append(Property(key, value, f"$JVMFLAGS, -D{key}"))
    return properties
