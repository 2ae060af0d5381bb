"""Reads text files, numbers and names from users. Each error is a sentence."""

import errno
import re
from collections.abc import Iterable
from contextlib import suppress
from difflib import get_close_matches
from pathlib import Path

from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.decoding import decode, decode_file, encoding_of, line_of_error

COLOUR = re.compile(r"\x1b\[[0-9;]*m")
"""An escape sequence that sets a terminal's color."""
DECLARED_ENCODING = re.compile(r"\A((?:[ \t\f]*(?:#.*)?\n)??[ \t\f]*#.*?coding[:=][ \t]*)([-\w.]+)", re.ASCII)
"""Finds a comment such as ``# coding: gbk`` in the first two lines of a Python file (PEP 263). The second group is the
name of the encoding, and the first is everything before it."""
MOST_CHARACTERS = 50_000_000  # enough for a trace of 500,000 steps; a device such as /dev/zero would never end
SMALL_FILE = 10_000_000  # bytes: ten times what a znode can hold, and so what a reconfiguration can write
MOST_DIGITS = 18  # more are a typing mistake, and Python does not read numbers of more than some thousand digits


class BadCast(BadInput):
    """No cast can be made from these parameters: one of them is unknown, or has a value that it does not take."""


def read_small_file(path: Path) -> bytes:
    """Return the bytes of a file of settings or keys. Raises OSError, also if it has more than `SMALL_FILE` bytes."""
    data = read_at_most(path, SMALL_FILE + 1)
    if len(data) > SMALL_FILE:
        raise OSError(errno.EFBIG, f"it has more than {SMALL_FILE:,} bytes", str(path))
    return data


def read_at_most(path: Path, size: int) -> bytes:
    """The start of a file. One `read(size)` would ask the system for that much memory, however short the file is."""
    data = bytearray()
    with path.open("rb", buffering=0) as file:
        while piece := file.read(min(size - len(data), 1 << 16)):
            data += piece
    return bytes(data)


def read_whole(path: Path, most: int) -> bytes:
    """A file of at most this size. Raises BadInput, with its name, if it cannot be read or is longer."""
    try:
        data = read_at_most(path, most + 1)
    except OSError as error:
        raise BadInput(f"cannot read {path}: {error.strerror}") from None
    if len(data) > most:
        raise BadInput(f"cannot read {path}: it has more than {most:,} characters")
    return data


def read_text(path: Path, errors: str = "strict") -> str:
    """The text of a file. Raises BadInput, with its name, if it cannot be read, is too long, or is no text.

    A Python file is always decoded by `python_text`, so that every command sees the same code in it.
    """
    data = read_whole(path, MOST_CHARACTERS)
    if python_name(path):
        return python_text(data)
    return cleaned(decode_file(data, path) if errors == "strict" else decode(data, errors))


def decoded(data: bytes, errors: str = "strict") -> str:
    """The `cleaned` text of a file in UTF-8 or UTF-16."""
    return cleaned(decode(data, errors))


def cleaned(text: str) -> str:
    """End every line with \\n, and remove color codes, because somebody may have copied the text from a terminal."""
    text = text.replace("\r\n", "\n").replace("\r", "\n")
    return COLOUR.sub("", text)


def python_text(data: bytes) -> str:
    """The text of a Python file. Everything that grades a file uses this.

    A *stray byte* is one that is not valid in the file's encoding. It becomes an escape such as ``\\xe9``, which does
    no harm in a comment or a string. The result can be saved as UTF-8, because a coding line is changed to say so.
    """
    text = cleaned(data.decode(python_encoding(data), "backslashreplace"))
    if "coding" not in text:  # This is the usual case, and far quicker to tell than by `sub`.
        return text
    return DECLARED_ENCODING.sub(r"\1utf-8", text)


def python_encoding(data: bytes) -> str:
    """The encoding that a Python file's coding line names, or else the one in which we read any other file.

    Python would refuse a file whose coding line is wrong. We ignore the line, because an editor leaves it as it is when
    a student saves the file in another encoding.
    """
    declared = coding_line_of(data.decode("latin-1"))
    if declared:
        with suppress(ValueError, LookupError):
            text = data.decode(declared)
            text.encode()  # Some codecs produce halves of surrogate pairs, which are no text.
            if coding_line_of(text) == declared:  # Otherwise it has garbled even the ASCII characters.
                return declared
    return encoding_of(data)


def coding_line_of(text: str) -> str:
    """The name of the encoding that a Python file declares. Empty if it declares none."""
    declaration = DECLARED_ENCODING.match(cleaned(text))
    return declaration[2] if declaration else ""


def line_with_stray_byte(data: bytes) -> int | None:
    """The number of the first line in which `python_text` has to escape a byte, if there is one."""
    try:
        data.decode(python_encoding(data))
    except UnicodeDecodeError as error:
        return line_of_error(error)
    return None


def portable_text(path: Path) -> str:
    """A Python file as a text from which a worker can write a copy, in UTF-8 with the handler "surrogateescape".

    That copy still has the stray bytes, so that the grader can tell why it may not parse. Raises BadInput.
    """
    data = read_whole(path, MOST_CHARACTERS)
    return data.decode("utf-8", "surrogateescape") if line_with_stray_byte(data) else python_text(data)


def python_source(data: bytes) -> bytes:
    """A Python file as Python can read it, which is its `python_text` in UTF-8."""
    return python_text(data).encode()


def python_name(path: Path) -> str:
    """``ada`` for ada.py, also as Windows may save it: ada.PY or ada.py.txt. Empty for other and for hidden files."""
    match = re.fullmatch(r"([^.].*)\.py(?:\.txt)?", path.name, re.IGNORECASE)
    return match[1] if match else ""


def whole_number(what: str, text: str) -> int:
    """Read a whole number, in the digits 0 to 9. Raises BadInput, naming `what` it was to be."""
    if not re.fullmatch(r"[0-9]+", text):
        raise BadInput(f"{what} must be a whole number, not {text[:40]!r}")
    if len(text) > MOST_DIGITS:
        raise BadInput(f"{what} must be a whole number of at most {MOST_DIGITS} digits, not one of {len(text)}")
    return int(text)


# -- did you mean ------------------------------------------------------------------------------------------------------

FEW = 12
"""The most names that one sentence lists."""
NEAREST = 3
"""The most names that are suggested for a misspelled one."""


def suggest(name: str, known: Iterable[str], listing: str = "") -> str:
    """Advice for an unknown name: the most similar names, or else all known names.

    If there are too many names for a sentence, `listing` is said instead. It tells the user where to find them.
    """
    names = list(known)
    similar = nearest(name, names)
    if similar:
        return f"did you mean {' or '.join(similar)}?"
    if len(names) == 1:
        return f"there is only {names[0]}"
    if len(names) > FEW and listing:
        return listing
    return f"there are {', '.join(names)}"


def nearest(name: str, known: Iterable[str]) -> list[str]:
    """The known names that are similar to this one, the most similar first.

    We select by the part after the last slash, because otherwise all stories named ``paxos/...`` would resemble each
    other. We then sort by the whole name.
    """
    names = list(known)
    if not names:
        return []
    last_parts = {last_of(candidate) for candidate in names}
    similar_parts = get_close_matches(last_of(name), last_parts, n=len(names), cutoff=0.6)
    similar_names = [candidate for candidate in names if last_of(candidate) in similar_parts]
    return get_close_matches(name, similar_names, n=NEAREST, cutoff=0)


def last_of(name: str) -> str:
    """The part after the last slash."""
    return name.rpartition("/")[2]
