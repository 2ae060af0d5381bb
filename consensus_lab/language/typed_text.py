"""Cleans text that people have typed: scenarios, fault scripts, histories and traces.

These files use plain ASCII signs, such as ``:``, ``->`` and ``#``. Word processors and Chinese input methods write
other signs instead, and people add blanks, tabs and comments. This module restores the plain signs. It does not change
text in quotation marks, titles or narration.
"""

import re
from collections.abc import Callable

QUOTED = r"""'(?:[^'\\]|\\.)*'|"(?:[^"\\]|\\.)*\""""
"""A string in a message. It may contain any character, even one that separates parts of a line."""

# These are tables for `str.translate`, from a typed character to what it stands for.
WIDE = {sign: chr(sign - 0xFEE0) for sign in range(0xFF01, 0xFF5F)}  # ：＝＞（ and all other full-width ASCII
BLANKS = dict.fromkeys(map(ord, "\t\u00a0\u2002\u2003\u2009\u202f\u3000"), " ")
INVISIBLE = dict.fromkeys(map(ord, "\0\ufeff\u200b\u200e\u200f\u2060"), "")
ARROWS = dict.fromkeys(map(ord, "→⟶➔➜⇒➝"), "->")
PLAIN = {**WIDE, **BLANKS, **INVISIBLE, **ARROWS, ord("、"): ","}
QUOTES = str.maketrans("“”„‘’", '"""\'\'')

LONG_ARROW = re.compile(r"[-–—−=]+[>》〉]")  # a Chinese input method writes 》 for the key >
STRING = re.compile(rf"({QUOTED})")
REMARK = re.compile(rf"((?:{QUOTED}|[^#])*?)(?:(?<=\s)|^)#.*", re.DOTALL)
"""A line with a comment, whose # follows a blank or begins the line. The group is the text before the comment."""
PROSE_REMARK = re.compile(r"\s\s#(?=\s|$)|\s#(?=\s(?!\d)|$)")
"""The beginning of a comment after a title or a question; see `prose`."""


def plain(line: str) -> str:
    """Clean a line: use ASCII punctuation and single blanks, and remove a ``# comment`` at its end."""
    if line.isascii() and "  " not in line and "\t" not in line and "#" not in line:
        return line.strip()  # a shortcut for most lines
    # The quotation marks come first, because they decide which parts must stay as they are.
    line = line.translate(QUOTES)
    line = _change_outside_strings(line, _with_plain_signs)
    with_comment = REMARK.fullmatch(line)
    if with_comment:
        line = with_comment[1]
    return _change_outside_strings(line, _with_single_blanks).strip()


def _change_outside_strings(line: str, change: Callable[[str], str]) -> str:
    pieces = STRING.split(line)  # the pieces at odd indexes are the quoted strings
    for index in range(0, len(pieces), 2):
        pieces[index] = change(pieces[index])
    return "".join(pieces)


def _with_plain_signs(text: str) -> str:
    return LONG_ARROW.sub("->", text.translate(PLAIN))


def _with_single_blanks(text: str) -> str:
    return re.sub(r" {2,}", " ", text)


def plain_if_edited(text: str) -> str:
    """Clean a text that a program wrote and a person may have edited.

    What the program wrote must stay exactly as it is. So we clean the text only if it shows signs of editing outside
    its quoted strings, such as a full-width colon or a comment.
    """
    has_strings = "'" in text or '"' in text
    with_empty_strings = STRING.sub("''", text) if has_strings else text
    is_edited = plain(with_empty_strings) != with_empty_strings
    return plain(text) if is_edited else text


def key_of(line: str) -> tuple[str, str] | None:
    """Split ``Title: x`` into ("title", "x"). None for a line that does not begin with a word and a colon."""
    visible = line.translate(INVISIBLE)
    match = re.match(r"\s*(\w+)\s*[:：]", visible)
    if match is None:
        return None
    key = match[1].lower()
    value = visible[match.end() :].strip()
    return key, value


def prose(text: str) -> str:
    """Remove a ``# comment`` from the end of a title or a question.

    Prose may use # for "number". So a comment needs a blank on both sides of its #, and ``server #2`` has none. Nor has
    ``server # 2``: a comment that begins with a digit needs two blanks before the #.
    """
    return PROSE_REMARK.split(text.translate(BLANKS), maxsplit=1)[0].rstrip()


def first_line(text: str) -> str:
    """The first line that is neither empty nor a comment. It names the kind of the file."""
    for typed_line in text.splitlines():
        line = typed_line.translate(PLAIN).strip()
        if line and not line.startswith("#"):
            return line
    return ""


def version_in(text: str, kind: str) -> int | None:
    """The version of a file that begins with ``consensus-lab KIND VERSION``; None for another file."""
    heading = first_line(text[:1000])
    match = re.fullmatch(rf"consensus-lab\s+{kind}\s+(\d{{1,9}})", heading, re.IGNORECASE)
    return int(match[1]) if match else None


def newer(kind: str, version: int, known: int) -> str:
    """The message for a file that only a newer version of this package can read."""
    return (
        f"this {kind} has format {version}, which comes from a newer consensus-lab; this version reads format "
        f"{known}. Nothing was changed: update consensus-lab to read it"
    )
