"""Reads the text of a lecture. It plays no story, so it is quick enough for a list of all lectures.

After the first line, each line is one of four things:

    story paxos/duel 2-5        a word of `KINDS` begins a new slide
    - A line of text            a dash adds a line of text, or a row of a table, to the current slide
    minutes: 3                  a `KEY` sets a property of the current slide, or of the whole lecture
    crash p1                    an action belongs to the 'what if:' above it
"""

import os
import re
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import NamedTuple

from consensus_lab.board.lectures import SUFFIXES, lecture_files
from consensus_lab.board.prepared_what_ifs import is_action
from consensus_lab.board.rules_card import Table, rules_card
from consensus_lab.board.stills import Still
from consensus_lab.board.text import printable, width_of
from consensus_lab.kernel.trace import BadText, read_parameters
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.plugins.usual_names import spelled_out
from consensus_lab.scenarios.narration import BadPoll, Poll, read_poll
from consensus_lab.scenarios.releases import current_release, read_release
from consensus_lab.user_code.user_files import nearest, read_text, suggest, whole_number

FORMAT = 5
FIRST_LINE = f"consensus-lab lecture {FORMAT}"
RELEASES_OF_OLD_FORMATS = {1: ("0.4.0", "0.5.0"), 2: ("0.5.0",)}
"""For each old file format, the releases that read it. From format 3 on, a lecture names its release itself."""
FIRST_FORMAT_OF_KIND = {"rules": 2, "flow": 2, "costs": 2, "table": 2, "turn": 4}
"""The kinds of slides that format 1 lacks, each with the format that has added it."""
FIRST_FORMAT_WITH_ACTIONS = 5
KINDS = ("card", "story", "beside", "ask", "free", "request", *FIRST_FORMAT_OF_KIND)
KEY = re.compile(r"(title|release|point|chapters|minutes|note|what if) ?[:：] ?(.*)", re.IGNORECASE)
WHAT_IF = "what if: QUESTION | ROUND | OUTCOME"
WHAT_IF_WITH_KEYS = "what if: QUESTION | ROUND | KEYS | OUTCOME"
STRETCH = re.compile(r"(?P<name>.+?)(?: (?P<first>[0-9]{1,6})(?: ?[-–] ?(?P<last>[0-9]{1,6}))?)?")
"""``STORY``, ``STORY ROUND`` or ``STORY FIRST-LAST``."""
MOST_CHARACTERS = 100_000  # in a lecture
MOST_SLIDES = 100
MOST_LINES = 5  # on a slide
WIDEST = 130  # columns in a line of a slide
MOST_WHAT_IFS = 9  # on a slide; a digit starts each
MOST_ACTIONS = 20  # in a what-if
MOST_ROWS = 8  # in a table
MOST_CELLS = 5  # in a row


class RoundRange(NamedTuple):
    """The part of a story that a slide shows: its rounds from `first` to `last`, where None means its end.

    For a free board, which has no script, both are 0.
    """

    name: str
    first: int = 0
    last: int | None = None
    parameters: tuple[tuple[str, str], ...] = ()


@dataclass
class WhatIf:
    """A question that the audience may ask, the round and the actions with which to try it out, and what happens."""

    line: int  # the number of the line in which it begins
    question: str
    at: int  # the number of the round
    outcome: str
    keys: str = ""  # Up to format 4, it had the keys to press instead of actions. They are only a note.
    actions: list[str] = field(default_factory=list)
    lines_of_actions: list[int] = field(default_factory=list)
    warning: str = ""  # why it cannot be played; `runs_of` finds that out
    faulty_line: int = 0  # the number of the line that the warning is about


@dataclass
class Segment:
    """One slide of a lecture. On a slide that asks a question, the `lines` explain the answer, and appear with it."""

    kind: str  # one of KINDS
    line: int  # the number of the line in which it begins
    heading: str = ""
    lines: list[str] = field(default_factory=list)
    stretches: list[RoundRange] = field(default_factory=list)
    poll: Poll | None = None
    minutes: int = 0
    notes: list[str] = field(default_factory=list)
    what_ifs: list[WhatIf] = field(default_factory=list)
    tables: list[Table] = field(default_factory=list)
    still: Still | None = None  # for "flow": the space-time diagram of the whole story
    # For "flow": the story. For "costs": the protocol, and then the rows to show. For "turn": the name of the turn,
    # which only the higher layer `turns` can play.
    subject: tuple[str, ...] = ()

    @property
    def outline(self) -> str:
        """What the slide's first line says. The slide is recognized by it after the file has been edited."""
        stretches = [f"{stretch.name} {stretch.first}" for stretch in self.stretches]
        return " ".join([self.kind, *(self.subject or stretches or [self.heading])])

    @property
    def playable_what_ifs(self) -> list[WhatIf]:
        return [what_if for what_if in self.what_ifs if what_if.actions and not what_if.warning]


@dataclass
class Lecture:
    """A lecture as read from its file. Its first part is the title card, which the head of the file describes."""

    path: Path
    parts: list[Segment]
    point: str = ""  # what the audience should learn, for the teacher's notes
    chapters: list[str] = field(default_factory=list)
    format: int = FORMAT
    # The release of consensus-lab whose stories it plays, since a story's rounds may change between releases. A file of
    # format 1 names none, so `runs_of` later guesses it by trying the stories.
    release: str = ""
    warning: str = ""  # for the teacher, if the release is a guess and another release would show other rounds

    @property
    def title(self) -> str:
        return self.parts[0].heading


class MistakeInLine(BadInput):
    """A mistake in a lecture. Its text may quote a note, so a projector shows only the number of its line."""

    line: int


def line_of_mistake(error: BadInput) -> int | None:
    """The number of the line that an error about a lecture's or a story's file names, if it names one."""
    if isinstance(error, MistakeInLine):
        return error.line
    named = re.search(r"[,:] line ([0-9]+)\b", str(error))
    return int(named[1]) if named else None


@contextmanager
def at_line(path: Path, line: int) -> Iterator[None]:
    """Put the file and the line number before the message of any error about the input that is raised in this block."""
    try:
        yield
    except (BadInput, BadPoll, BadText) as error:
        mistake = MistakeInLine(tr("{path}, line {line}: {error}", path=path, line=line, error=error))
        mistake.line = line
        raise mistake from None


def load_lecture(name: str) -> Lecture:
    """Read a lecture by its name, with or without ``lecture/``, or by the path of its file. Raises BadInput."""
    path = lecture_path(name)
    return read_lecture(read_text(path), path)


def lecture_key(name: str) -> str:
    """What identifies a lecture, however its name or path is spelled and in whichever language. Raises BadInput."""
    path = os.path.realpath(lecture_path(name))
    for known_name, file in lecture_files().items():
        if os.path.realpath(file) == path:
            return known_name
    return os.path.normcase(path)


def lecture_path(name: str) -> Path:
    """The file of the lecture with this name or path. It need not exist. Raises BadInput for an unknown name."""
    known = lecture_files()
    full_name = "lecture/" + name.removeprefix("lecture/")
    if full_name in known:
        name = full_name
    elif spelled_out(full_name) in known:
        name = spelled_out(full_name)
    if name not in known and not name.lower().endswith(SUFFIXES):
        similar = tr(" or ").join(nearest(name, known))
        if similar:
            raise BadInput(tr("there is no lecture {name}; did you mean {names}?", name=name, names=similar))
        raise BadInput(tr("there is no lecture {name}; there are {names}", name=name, names=", ".join(known)))
    return known.get(name, Path(name))


def read_lecture(text: str, path: Path) -> Lecture:
    """Read the text of a lecture's file. Raises BadInput with the number of the wrong line."""
    _require_at_most(MOST_CHARACTERS, len(text), tr("characters in a lecture"))
    lines = _meaningful_lines(text)
    first_number, first_line, _ = lines[0] if lines else _Line(1, "", 0)
    with at_line(path, first_number):
        title_card = Segment("card", first_number)
        lecture = Lecture(path, [title_card], format=_format_in(first_line))
    if lecture.format == 2:  # such a file names no release, but only one release has written this format
        (lecture.release,) = RELEASES_OF_OLD_FORMATS[2]

    what_if_line: _Line | None = None  # the 'what if:' whose actions may follow
    for line in lines[1:]:
        with at_line(path, line.number):
            if what_if_line and _belongs_to_what_if(line, what_if_line):
                _add_action(lecture, line)
                continue
            _add_line(lecture, line.number, line.text)
            what_if_line = line if line.text.lower().startswith("what if") else None
            # If a file had a kind of slide that its format lacks, an old release would accept the file's first line,
            # and then fail on that slide without saying why.
            if lecture.format < FIRST_FORMAT_OF_KIND.get(lecture.parts[-1].kind, 1):
                raise BadInput(tr("this kind of slide needs the first line '{line}'", line=FIRST_LINE))

    for slide in lecture.parts:
        with at_line(path, slide.line):
            if slide.kind == "table" and not (slide.tables and slide.tables[0].rows):
                raise BadInput(tr("a table needs a head and a row, each written as '- CELL | CELL'"))
    with at_line(path, first_number + 1):  # the error points to where the missing line belongs
        _require_title_and_release(lecture)
    return lecture


class _Line(NamedTuple):
    number: int
    text: str
    indentation: int


def _meaningful_lines(text: str) -> list[_Line]:
    """The lines that are neither empty nor comments.

    Repeated spaces are dropped, and no correct line depends on its indentation, because editors and mail programs
    change both.
    """
    lines = []
    for number, raw_line in enumerate(text.split("\n"), 1):
        line = printable(" ".join(raw_line.split())).replace("｜", "|")  # Chinese keyboards type a wide bar
        if line and not line.startswith("#"):
            indentation = len(raw_line) - len(raw_line.lstrip())
            lines.append(_Line(number, line, indentation))
    return lines


def _belongs_to_what_if(line: _Line, what_if_line: _Line) -> bool:
    """Whether a line is an action. A misspelled one is known by its indentation, and spoils only its what-if."""
    first_word = line.text.partition(" ")[0].lower()
    if KEY.fullmatch(line.text) or first_word in (*KINDS, "-"):
        return False
    return is_action(line.text) or line.indentation > what_if_line.indentation


def _add_action(lecture: Lecture, line: _Line) -> None:
    what_if = lecture.parts[-1].what_ifs[-1]
    if lecture.format < FIRST_FORMAT_WITH_ACTIONS:
        raise BadInput(tr("the actions of a what-if need the first line '{line}'", line=FIRST_LINE))
    if what_if.keys:
        raise BadInput(tr("a what-if with actions has no keys, and begins with '{form}'", form=WHAT_IF))
    what_if.actions.append(line.text)
    what_if.lines_of_actions.append(line.number)
    _require_at_most(MOST_ACTIONS, len(what_if.actions), tr("actions in a what-if"))


def _require_title_and_release(lecture: Lecture) -> None:
    if not lecture.title:
        raise _wrong_form("title: TEXT")
    if lecture.format not in RELEASES_OF_OLD_FORMATS and not lecture.release:
        raise BadInput(
            tr(
                "a lecture must say whose stories it plays: add the line '{line}', or name the earlier release "
                "that it was written for",
                line=f"release: {current_release()}",
            )
        )


def _format_in(first_line: str) -> int:
    """The number of the format that the first line of a lecture names."""
    match = re.fullmatch(r"consensus-lab lecture ([1-9][0-9]{0,8})", first_line)
    if match is None:
        raise _wrong_form(FIRST_LINE)
    format_number = int(match[1])
    if format_number > FORMAT:
        raise BadInput(tr("this lecture has a newer format: update consensus-lab"))
    return format_number


def in_present_format(lecture: Lecture) -> str:
    """The text of a lecture's file, with its first line updated to the newest format and followed by its release.

    Raises BadInput if the file cannot be read.
    """
    lines = read_text(lecture.path).split("\n")
    format_line = lecture.parts[0].line  # counted from 1
    lines[format_line - 1] = FIRST_LINE
    if lecture.format in RELEASES_OF_OLD_FORMATS:
        lines.insert(format_line, f"release: {lecture.release}")
    return "\n".join(lines)


def _add_line(lecture: Lecture, number: int, line: str) -> None:
    """Apply one line of the file: it sets a key, adds to the current slide, or begins a new slide."""
    first_word, _, rest = line.partition(" ")
    slide = lecture.parts[-1]
    key_match = KEY.fullmatch(line)
    if key_match:
        _set_key(lecture, number, key=key_match[1].lower(), text=key_match[2])
    elif first_word == "-" and slide.kind == "table":
        _add_row(slide, rest)
    elif first_word == "-":
        if slide.kind not in ("card", "ask", "costs"):
            raise BadInput(tr("this kind of slide has no lines of text; use 'note:' here"))
        slide.lines.append(_slide_text(rest))
        _require_at_most(MOST_LINES, len(slide.lines), tr("lines on a slide"))
    elif first_word.lower() in KINDS:
        lecture.parts.append(_new_slide(first_word.lower(), number, rest))
        _require_at_most(MOST_SLIDES, len(lecture.parts), tr("slides in a lecture"))
    elif is_action(line):
        raise BadInput(tr("an action belongs directly below its 'what if:'"))
    else:
        keys = ("minutes:", "note:", "what if:", "title:", "release:", "point:", "chapters:")
        word = first_word[:40]
        allowed = suggest(word, (*KINDS, "-", *keys))
        raise BadInput(tr("a line cannot begin with '{word}'; {allowed}", word=word, allowed=allowed))


def _add_row(slide: Segment, text: str) -> None:
    """Add ``CELL | CELL`` to a slide's table. The first row is the head, and fixes the number of cells in a row."""
    stripped = [cell.strip() for cell in text.split("|")]
    cells = tuple(_slide_text(cell) if cell else "" for cell in stripped)
    _require_at_most(MOST_CELLS, len(cells), tr("cells in a row"))
    if not slide.tables:
        slide.tables.append(Table(caption="", rows=[], head=cells))
        return
    table = slide.tables[0]
    if len(cells) != len(table.head):
        raise _wrong_form("- " + " | ".join(["CELL"] * len(table.head)))
    table.rows.append(cells)
    _require_at_most(MOST_ROWS, len(table.rows), tr("rows in a table"))


def _set_key(lecture: Lecture, number: int, key: str, text: str) -> None:
    """Apply a line ``KEY: TEXT``. Three keys belong to the current slide, and the others to the whole lecture."""
    slide = lecture.parts[-1]
    if key == "minutes":
        slide.minutes = whole_number(key, text)
    elif key == "note":
        slide.notes.append(text)
    elif key == "what if":
        if len(slide.stretches) != 1:
            raise BadInput(tr("'what if:' belongs to a story or a free board"))
        slide.what_ifs.append(_new_what_if(lecture, number, text))
        with_actions = [what_if for what_if in slide.what_ifs if not what_if.keys]
        _require_at_most(MOST_WHAT_IFS, len(with_actions), tr("what-ifs on a slide"))
    else:
        _set_key_of_head(lecture, key, text)


def _new_what_if(lecture: Lecture, line: int, text: str) -> WhatIf:
    """Today's format also reads the form with keys, so that a teacher can convert one what-if at a time."""
    has_keys = lecture.format < FIRST_FORMAT_WITH_ACTIONS or text.count("|") == WHAT_IF_WITH_KEYS.count("|")
    if has_keys:
        if text.count("|") == WHAT_IF.count("|"):
            raise BadInput(tr("the actions of a what-if need the first line '{line}'", line=FIRST_LINE))
        question, round_text, keys, outcome = _split_fields(text, WHAT_IF_WITH_KEYS)
    else:
        question, round_text, outcome = _split_fields(text, WHAT_IF)
        keys = ""
    return WhatIf(line, question, whole_number("ROUND", round_text), outcome, keys)


def _set_key_of_head(lecture: Lecture, key: str, text: str) -> None:
    """Apply a line ``KEY: TEXT`` that describes the whole lecture. It must stand before the first slide."""
    if len(lecture.parts) > 1:
        raise BadInput(tr("'{key}:' belongs before the first slide", key=key))
    if key == "title":
        lecture.parts[0].heading = _slide_text(text)  # the first part is the title card
    elif key == "release":
        if lecture.format in RELEASES_OF_OLD_FORMATS:
            raise BadInput(tr("'release:' needs the first line '{line}'", line=FIRST_LINE))
        lecture.release = read_release(text)
    elif key == "point":
        lecture.point = text
    else:  # "chapters"
        lecture.chapters = re.findall(r"[\w-]+", text)


def _new_slide(kind: str, line: int, text: str) -> Segment:
    """The slide that a line begins. `kind` is the line's first word, and `text` is the rest."""
    if kind in ("card", "request", "table"):
        return Segment(kind, line, heading=_slide_text(text))
    if kind == "rules":
        (arguments,) = _split_fields(text, "rules PROTOCOL [PART]")
        protocol, _, part_number = arguments.partition(" ")
        return _rules_slide(line, protocol, part_number)
    if kind == "turn":
        (name,) = _split_fields(text, "turn PROTOCOL/NAME")
        return Segment(kind, line, heading=name, subject=(name,))
    if kind == "flow":
        heading, story = _split_fields(text, "flow HEADING | STORY")
        return Segment(kind, line, heading=_slide_text(heading), subject=(story,))
    if kind == "costs":
        row_count = text.count("|") - 1  # any number of rows may follow the protocol
        # `_split_fields` splits the text at its bars, and checks it against this form.
        heading, *protocol_and_rows = _split_fields(text, "costs HEADING | PROTOCOL" + " | ROW" * row_count)
        return Segment(kind, line, heading=_slide_text(heading), subject=tuple(protocol_and_rows))
    if kind == "ask":
        question_and_answers = [_slide_text(piece) for piece in text.split("|")]
        poll = read_poll("|".join(question_and_answers))
        return Segment(kind, line, heading=poll.question, poll=poll)
    if kind == "free":
        (arguments,) = _split_fields(text, "free BOARD [NAME=VALUE, ...]")
        board, _, parameters = arguments.partition(" ")
        # A free board has no script, so it has no range of rounds.
        stretch = RoundRange(board, first=0, last=0, parameters=read_parameters(parameters))
        return Segment(kind, line, stretches=[stretch])
    # Two kinds are left: "story" shows some rounds of one story, and "beside" shows two stories side by side.
    form = "story STORY [FIRST-LAST]" if kind == "story" else "beside STORY [FIRST-LAST] | STORY [FIRST-LAST]"
    return Segment(kind, line, stretches=_read_stretches(_split_fields(text, form)))


def _read_stretches(texts: list[str]) -> list[RoundRange]:
    """Read texts such as ``paxos/duel 2-5``. A single number is one round, and no number is the whole story."""
    stretches = []
    for text in texts:
        match = STRETCH.fullmatch(text)
        if match is None:
            continue
        if match["first"]:
            last = match["last"] or match["first"]
            stretches.append(RoundRange(match["name"], int(match["first"]), int(last)))
        else:
            stretches.append(RoundRange(match["name"]))
    return stretches


def _rules_slide(line: int, protocol: str, part_number: str) -> Segment:
    """A slide with one part of a protocol's rules card, or with the whole card if `part_number` is empty."""
    title, tables = rules_card(protocol)
    if not part_number:
        return Segment("rules", line, heading=title, tables=tables)
    number = whole_number("PART", part_number)
    if not 1 <= number <= len(tables):
        raise BadInput(tr("the card of {name} has the parts 1-{last}", name=protocol, last=len(tables)))
    table = tables[number - 1]
    return Segment("rules", line, heading=table.caption, tables=[table._replace(caption="")])


def _split_fields(text: str, form: str) -> list[str]:
    """Split a text at its bars. Raises BadInput unless it has as many fields as `form` shows, and none is empty."""
    fields = [piece.strip() for piece in text.split("|")]
    if text.count("|") != form.count("|") or not all(fields):
        raise _wrong_form(form)
    return fields


def _slide_text(text: str) -> str:
    """Return the text unchanged. Raises BadInput if it is empty, or too wide for a line of a slide."""
    if not text:
        raise BadInput(tr("the text is missing"))
    _require_at_most(WIDEST, width_of(text.strip()), tr("columns in a line of a slide"))
    return text


def _require_at_most(limit: int, count: int, what: str) -> None:
    if count > limit:
        raise BadInput(tr("too many {what}: {count}, and the limit is {limit}", what=what, count=count, limit=limit))


def _wrong_form(form: str) -> BadInput:
    return BadInput(tr("this line must read '{form}'", form=form))
