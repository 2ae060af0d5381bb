"""Cleans text that people have typed: scenarios, fault scripts, histories and traces.

These files use plain ASCII signs, such as ``:``, ``->`` and ``#``. Word processors and Chinese input methods write
other signs instead, and people add blanks, tabs and comments. This module restores the plain signs. It does not change
text in quotation marks, titles or narration.
"""

from __future__ import annotations

import re

QUOTED = r"""'(?:[^'\\]|\\.)*'|"(?:[^"\\]|\\.)*\""""
"""A string in a message. It may contain any character, even one that separates parts of a line."""
WIDE = {sign: chr(sign - 0xFEE0) for sign in range(0xFF01, 0xFF5F)}  # ：＝＞（ and all other full-width ASCII
BLANKS = dict.fromkeys(map(ord, "\t\u00a0\u2002\u2003\u2009\u202f\u3000"), " ")
UNSEEN = dict.fromkeys(map(ord, "\0\ufeff\u200b\u200e\u200f\u2060"), "")
ARROWS = dict.fromkeys(map(ord, "→⟶➔➜⇒➝"), "->")
PLAIN = {**WIDE, **BLANKS, **UNSEEN, **ARROWS, ord("、"): ","}
QUOTES = str.maketrans("“”„‘’", '"""\'\'')
LONG_ARROW = re.compile(r"[-–—−=]+[>》〉]")  # a Chinese input method writes 》 for the key >
PIECES = re.compile(rf"({QUOTED})")
REMARK = re.compile(rf"((?:{QUOTED}|[^#])*?)(?:(?<=\s)|^)#.*", re.DOTALL)
PROSE_REMARK = re.compile(r"\s\s#(?=\s|$)|\s#(?=\s(?!\d)|$)")


def plain(line: str) -> str:
    """The line with plain signs, single blanks, and without a remark at its end."""
    if line.isascii() and "  " not in line and "\t" not in line and "#" not in line:
        return line.strip()
    pieces = PIECES.split(line.translate(QUOTES))
    pieces[::2] = [LONG_ARROW.sub("->", piece.translate(PLAIN)) for piece in pieces[::2]]
    joined = "".join(pieces)
    remark = REMARK.fullmatch(joined)
    pieces = PIECES.split(remark[1] if remark else joined)
    pieces[::2] = [re.sub(r" {2,}", " ", piece) for piece in pieces[::2]]
    return "".join(pieces).strip()


def plain_if_edited(text: str) -> str:
    """Text that a program wrote and a person may have edited. It is changed only if it has a typed sign or a remark
    outside its strings.
    """
    outside = PIECES.sub("''", text) if "'" in text or '"' in text else text
    return text if plain(outside) == outside else plain(text)


def key_of(line: str) -> tuple[str, str] | None:
    """``Title: x`` as ("title", "x"); None for a line that does not begin with a word and a colon."""
    found = re.match(r"\s*(\w+)\s*[:：]", line.translate(UNSEEN))
    return None if found is None else (found[1].lower(), line.translate(UNSEEN)[found.end() :].strip())


def prose(text: str) -> str:
    """A title or a question without a remark at its end.

    A remark has a blank on both sides of its sign, so ``server #2`` is none. Nor is ``server # 2``: a remark that
    begins with a digit needs two blanks before the sign.
    """
    return PROSE_REMARK.split(text.translate(BLANKS), maxsplit=1)[0].rstrip()


def first_line(text: str) -> str:
    """The first line that is neither empty nor a comment. It names the kind of the file."""
    lines = (line.translate(PLAIN).strip() for line in text.splitlines())
    return next((line for line in lines if line and not line.startswith("#")), "")


def version_in(text: str, kind: str) -> int | None:
    """The version of a file that begins with ``consensus-lab KIND VERSION``; None for another file."""
    found = re.fullmatch(rf"consensus-lab\s+{kind}\s+(\d{{1,9}})", first_line(text[:1000]), re.IGNORECASE)
    return int(found[1]) if found else None


def newer(kind: str, version: int, known: int) -> str:
    """The message for a file that only a newer version of this package can read."""
    return (
        f"this {kind} has format {version}, of a newer consensus-lab; this one reads format {known}. Nothing was "
        "changed: update consensus-lab to read it"
    )
