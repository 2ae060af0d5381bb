"""Reads the text of a lecture. It plays no story, so it is quick enough for a list of all lectures."""

from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import NamedTuple

from consensus_lab.board.lectures import SUFFIXES, lecture_files
from consensus_lab.board.rules_card import Table, rules_card
from consensus_lab.board.stills import Still
from consensus_lab.board.text import printable, width_of
from consensus_lab.kernel.trace import BadText, read_parameters
from consensus_lab.language.sentences import tr
from consensus_lab.scenarios.narration import BadPoll, Poll, read_poll
from consensus_lab.scenarios.releases import current_release, read_release
from consensus_lab.scenarios.user_files import BadInput, read_text, suggest, whole_number

FORMAT = 3
FIRST_LINE = f"consensus-lab lecture {FORMAT}"
RELEASES_OF_OLD_FORMATS = {1: ("0.4.0", "0.5.0"), 2: ("0.5.0",)}
"""The releases that a lecture may have been written for. From format 3 on, it names its release itself."""
NEW_KINDS = ("rules", "flow", "costs", "table")  # format 2 has added these, and changed nothing else
KINDS = ("card", "story", "beside", "ask", "free", "request", *NEW_KINDS)
KEY = re.compile(r"(title|release|point|chapters|minutes|note|what if) ?[:：] ?(.*)", re.IGNORECASE)
STRETCH = re.compile(r"(.+?)(?: ([0-9]{1,6})(?: ?[-–] ?([0-9]{1,6}))?)?")
MOST_CHARACTERS, MOST_SLIDES, MOST_LINES, WIDEST = 100_000, 100, 5, 130
MOST_ROWS, MOST_CELLS = 8, 5


class Stretch(NamedTuple):
    """The rounds of a story from `first` to `last`, which is None for its end. A free board has only round 0."""

    name: str
    first: int = 0
    last: int | None = None
    parameters: tuple[tuple[str, str], ...] = ()


class WhatIf(NamedTuple):
    """A question to expect from the hall, the round and the keys that try it out, and what happens then."""

    question: str
    at: int
    keys: str
    outcome: str


@dataclass
class Segment:
    """One slide of a lecture. The `lines` of a question are its reason, and appear with the answer."""

    kind: str
    line: int
    heading: str = ""
    lines: list[str] = field(default_factory=list)
    stretches: list[Stretch] = field(default_factory=list)
    poll: Poll | None = None
    minutes: int = 0
    notes: list[str] = field(default_factory=list)
    what_ifs: list[WhatIf] = field(default_factory=list)
    tables: list[Table] = field(default_factory=list)
    still: Still | None = None
    subject: tuple[str, ...] = ()  # the story of a flow; the protocol of costs, and their rows


@dataclass
class Lecture:
    """Its first part is the title card, which the head of the file describes."""

    path: Path
    parts: list[Segment]
    point: str = ""
    chapters: list[str] = field(default_factory=list)
    format: int = FORMAT
    release: str = ""  # whose stories it plays. Format 1 leaves that open, until `runs_of` has tried the stories
    warning: str = ""  # says so if the release is a guess, and another one would show other rounds

    @property
    def title(self) -> str:
        return self.parts[0].heading


@contextmanager
def at_line(path: Path, line: int) -> Iterator[None]:
    """Add the place to an error."""
    try:
        yield
    except (BadInput, BadPoll, BadText) as error:
        raise BadInput(tr("{path}, line {line}: {error}", path=path, line=line, error=error)) from None


def load_lecture(name: str) -> Lecture:
    """A lecture by its name or its file. Raises BadInput."""
    known = lecture_files()
    name = f"lecture/{name}" if f"lecture/{name}" in known else name
    if name not in known and not name.lower().endswith(SUFFIXES):
        raise BadInput(tr("there is no lecture {name}; there are {names}", name=name, names=", ".join(known)))
    path = known.get(name, Path(name))
    return read_lecture(read_text(path), path)


def read_lecture(text: str, path: Path) -> Lecture:
    """Raises BadInput with the number of the line. Indentation means nothing, because editors and mail change it."""
    _at_most(MOST_CHARACTERS, len(text), tr("characters in a lecture"))
    tidy = (printable(" ".join(line.split())).replace("｜", "|") for line in text.split("\n"))
    lines = [(number, line) for number, line in enumerate(tidy, 1) if line and not line.startswith("#")]
    first, first_line = lines[0] if lines else (1, "")
    with at_line(path, first):
        lecture = Lecture(path, [Segment("card", first)], format=_format_in(first_line))
    if lecture.format == 2:
        (lecture.release,) = RELEASES_OF_OLD_FORMATS[2]
    for number, line in lines[1:]:
        with at_line(path, number):
            _add(lecture, number, line)
            if lecture.format == 1 and lecture.parts[-1].kind in NEW_KINDS:  # an old release would not say why
                raise BadInput(tr("this kind of slide needs the first line '{line}'", line=FIRST_LINE))
    for part in lecture.parts:
        with at_line(path, part.line):
            if part.kind == "table" and not (part.tables and part.tables[0].rows):
                raise BadInput(tr("a table needs a head and a row, each written as '- CELL | CELL'"))
    with at_line(path, first + 1):
        if not lecture.title:
            raise _expected("title: TEXT")
        if lecture.format not in RELEASES_OF_OLD_FORMATS and not lecture.release:
            line = f"release: {current_release()}"
            raise BadInput(
                tr(
                    "a lecture must say whose stories it plays: add the line '{line}', or name the earlier release "
                    "that it was written for",
                    line=line,
                )
            )
    return lecture


def _format_in(first_line: str) -> int:
    found = re.fullmatch(r"consensus-lab lecture ([1-9][0-9]{0,8})", first_line)
    if found is None:
        raise _expected(FIRST_LINE)
    if int(found[1]) > FORMAT:
        raise BadInput(tr("this lecture has a newer format: update consensus-lab"))
    return int(found[1])


def in_present_format(lecture: Lecture) -> str:
    """The text of a lecture's file, with a head that names its release. Raises BadInput."""
    lines = read_text(lecture.path).split("\n")
    if lecture.format < FORMAT:
        lines[lecture.parts[0].line - 1] = f"{FIRST_LINE}\nrelease: {lecture.release}"
    return "\n".join(lines)


def _add(lecture: Lecture, number: int, line: str) -> None:
    word, _, rest = line.partition(" ")
    part = lecture.parts[-1]
    if keyed := KEY.fullmatch(line):
        _set(lecture, keyed[1].lower(), keyed[2])
    elif word == "-" and part.kind == "table":
        _add_row(part, rest)
    elif word == "-":
        if part.kind not in ("card", "ask", "costs"):
            raise BadInput(tr("this kind of slide has no lines of text; use 'note:' here"))
        part.lines.append(_short(rest))
        _at_most(MOST_LINES, len(part.lines), tr("lines on a slide"))
    elif word.lower() in KINDS:
        lecture.parts.append(_part(word.lower(), number, rest))
        _at_most(MOST_SLIDES, len(lecture.parts), tr("slides in a lecture"))
    else:
        keys = ("minutes:", "note:", "what if:", "title:", "release:", "point:", "chapters:")
        allowed = suggest(word[:40], (*KINDS, "-", *keys))
        raise BadInput(tr("a line cannot begin with '{word}'; {allowed}", word=word[:40], allowed=allowed))


def _add_row(part: Segment, text: str) -> None:
    """The first row is the head, and says how many cells a row has."""
    cells = tuple(cell.strip() and _short(cell.strip()) for cell in text.split("|"))
    _at_most(MOST_CELLS, len(cells), tr("cells in a row"))
    if not part.tables:
        part.tables.append(Table("", [], cells))
    elif len(cells) != len(part.tables[0].head):
        raise _expected("- " + " | ".join(["CELL"] * len(part.tables[0].head)))
    else:
        part.tables[0].rows.append(cells)
        _at_most(MOST_ROWS, len(part.tables[0].rows), tr("rows in a table"))


def _set(lecture: Lecture, key: str, text: str) -> None:
    part = lecture.parts[-1]
    if key == "minutes":
        part.minutes = whole_number(key, text)
    elif key == "note":
        part.notes.append(text)
    elif key == "what if":
        if len(part.stretches) != 1:
            raise BadInput(tr("'what if:' belongs to a story or a free board"))
        question, at, keys, outcome = _fields(text, "what if: QUESTION | ROUND | KEYS | OUTCOME")
        part.what_ifs.append(WhatIf(question, whole_number("ROUND", at), keys, outcome))
    elif len(lecture.parts) > 1:
        raise BadInput(tr("'{key}:' belongs before the first slide", key=key))
    elif key == "title":
        part.heading = _short(text)
    elif key == "release":
        if lecture.format in RELEASES_OF_OLD_FORMATS:
            raise BadInput(tr("'release:' needs the first line '{line}'", line=FIRST_LINE))
        lecture.release = read_release(text)
    elif key == "point":
        lecture.point = text
    else:
        lecture.chapters = re.findall(r"[\w-]+", text)


def _part(kind: str, line: int, text: str) -> Segment:
    if kind in ("card", "request", "table"):
        return Segment(kind, line, _short(text))
    if kind == "rules":
        return _rules(line, *_fields(text, "rules PROTOCOL [PART]")[0].split(" ", 1))
    if kind in ("flow", "costs"):
        subjects = "STORY" if kind == "flow" else "PROTOCOL" + " | ROW" * (text.count("|") - 1)
        heading, *subject = _fields(text, f"{kind} HEADING | {subjects}")
        return Segment(kind, line, _short(heading), subject=tuple(subject))
    if kind == "ask":
        poll = read_poll("|".join(map(_short, text.split("|"))))
        return Segment(kind, line, poll.question, poll=poll)
    if kind == "free":
        name, _, parameters = _fields(text, "free BOARD [NAME=VALUE, ...]")[0].partition(" ")
        return Segment(kind, line, stretches=[Stretch(name, 0, 0, read_parameters(parameters))])
    form = f"{kind} " + " | ".join(["STORY [FIRST-LAST]"] * (1 if kind == "story" else 2))
    found = filter(None, map(STRETCH.fullmatch, _fields(text, form)))
    stretches = [Stretch(one[1], int(one[2]), int(one[3] or one[2])) if one[2] else Stretch(one[1]) for one in found]
    return Segment(kind, line, stretches=stretches)


def _rules(line: int, name: str, number: str = "") -> Segment:
    """A whole rules card, or the part with this number."""
    title, parts = rules_card(name)
    if not number:
        return Segment("rules", line, title, tables=parts)
    if not 1 <= (place := whole_number("PART", number)) <= len(parts):
        raise BadInput(tr("the card of {name} has the parts 1-{last}", name=name, last=len(parts)))
    return Segment("rules", line, parts[place - 1].caption, tables=[parts[place - 1]._replace(caption="")])


def _fields(text: str, form: str) -> list[str]:
    fields = [each.strip() for each in text.split("|")]
    if text.count("|") != form.count("|") or not all(fields):
        raise _expected(form)
    return fields


def _short(text: str) -> str:
    if not text:
        raise BadInput(tr("the text is missing"))
    _at_most(WIDEST, width_of(text.strip()), tr("columns in a line of a slide"))
    return text


def _at_most(limit: int, count: int, what: str) -> None:
    if count > limit:
        raise BadInput(tr("too many {what}: {count}, and the limit is {limit}", what=what, count=count, limit=limit))


def _expected(form: str) -> BadInput:
    return BadInput(tr("this line must read '{form}'", form=form))
