"""The picture of a failing exercise: the state before, what the student's code did, and what the exercise requires.

A project prescribes no design, so there is nothing to compare its code with. Its picture is a list of sections instead.

A picture is plain data, which the process of the tests sends to the grader as JSON. `grading.pictures` makes it, and
each renderer in `consensus_lab.board` has a module ``comparison`` that draws it.
"""

from collections.abc import Iterable, Sequence
from itertools import groupby
from typing import Any, Literal, NamedTuple, get_args

from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Chip, Look, Tone

ABRIDGED = "{heading} (only some of them)"

ActionKind = Literal["receives", "sends", "does", "note"]
"""A message is drawn as an arrow. A note only gives the background, such as an earlier step."""


class Row(NamedTuple):
    """One part of the state, such as a field or a log. The `label` of a chip is its index in a log."""

    label: str
    chips: tuple[Chip, ...]
    is_marked: bool = False  # the student's code and the requirement differ here
    is_in_grid: bool = False  # the `label` of each chip is the head of its column, which it shares with other rows


class Action(NamedTuple):
    """Something that happens to the judged node, or that the node does."""

    kind: ActionKind
    text: str
    peer: str = ""  # the sender or the receivers of a message
    speech: str = ""  # what the message means in plain words
    is_marked: bool = False  # it is wrong or required; in the first panel, it is what makes the case special
    is_in_race: bool = False  # it is one of two writes of which the later ignores the earlier


class Panel(NamedTuple):
    """A state, and the actions that belong to it in their order."""

    rows: tuple[Row, ...] = ()
    actions: tuple[Action, ...] = ()

    def grid(self) -> list[tuple[str, list[Chip]]]:
        """The head and the chips of each column. A shorter head comes first, so that 9 stands before 10."""
        chips = [chip for row in self.rows if row.is_in_grid for chip in row.chips]
        heads = sorted({chip.label for chip in chips}, key=lambda head: (len(head), head))
        return [(head, [chip for chip in chips if chip.label == head]) for head in heads]

    def begins_grid(self, row: Row) -> bool:
        return row.is_in_grid and row is next(each for each in self.rows if each.is_in_grid)

    def without_grid(self) -> Panel:
        """For a panel that is too narrow for its columns: each chip names its own."""
        return self._replace(rows=tuple(map(outside_grid, self.rows)))


def outside_grid(row: Row) -> Row:
    if not row.is_in_grid:
        return row
    chips = [chip._replace(text=f"{chip.label}: {chip.text}", label="") if chip.label else chip for chip in row.chips]
    return Row(row.label, tuple(chips), row.is_marked)


class PathLine(NamedTuple):
    """A line of the student's own code that has run. It is never marked, because nobody knows which line is wrong."""

    function: str
    number: int
    code: str
    outcome: str = ""  # such as whether its condition was true
    values: str = ""  # of the names in it
    rank: int = 0  # On a small screen, the lines with the highest ranks give way first. A line of rank 0 always stays.

    @property
    def remark(self) -> str:
        """The outcome and the values as one text."""
        if self.outcome and self.values:
            return tr("{outcome}, with {values}", outcome=self.outcome, values=self.values)
        return self.outcome or self.values


class CodePath(NamedTuple):
    """The path that the student's code took in the step or call of the panels. It has no lines if it is unknown."""

    heading: str = ""
    lines: tuple[PathLine, ...] = ()

    def by_function(self) -> list[tuple[str, list[PathLine]]]:
        """Each stretch of lines in one function, with a caption that names the function."""
        stretches = groupby(self.lines, key=lambda line: line.function)
        return [(tr("in {function}", function=function), list(lines)) for function, lines in stretches]

    def in_words(self) -> str:
        sentences = []
        for caption, lines in self.by_function():
            sentences.append(caption)
            for line in lines:
                place = tr("in line {number}: {code}", number=line.number, code=line.code)
                sentences.append(f"{place} ({line.remark})" if line.remark else place)
        return f"{self.heading}: {'; '.join(sentences)}."


def abridged_heading(heading: str) -> str:
    """The heading for lines of code of which some are left out. It may say so already."""
    remark = tr(ABRIDGED, heading="")
    return heading if heading.endswith(remark) else tr(ABRIDGED, heading=heading)


class Item(NamedTuple):
    """A paragraph of a section, such as one step of a run."""

    text: str
    label: str = ""  # stands in the margin, as the number of a step does
    remark: str = ""  # follows the text in another color, such as the fields that a step has changed
    is_marked: bool = False


class Change(NamedTuple):
    """A row in a table of values."""

    name: str
    before: str
    after: str = ""  # empty if the value has not changed


class Section(NamedTuple):
    """A part of a project's report, which takes the full width. Its contents are drawn in the order of these fields."""

    heading: str
    items: tuple[Item, ...] = ()
    lines: tuple[PathLine, ...] = ()
    changes: tuple[Change, ...] = ()
    drawing: tuple[str, ...] = ()  # lines whose columns must stay aligned, such as a timeline of requests

    def table(self) -> list[tuple[tuple[str, str, str], Tone]]:
        """The cells and the tone of each row of the table, beginning with the heads of its columns."""
        if not self.changes:
            return []
        rows: list[tuple[tuple[str, str, str], Tone]] = [(("", tr("Before"), tr("After")), "grey")]
        for name, before, after in self.changes:
            rows.append(((name, before, after or tr("unchanged")), "blue" if after else "ink"))
        return rows

    def in_words(self) -> str:
        parts = [CodePath(self.heading, self.lines).in_words() if self.lines else self.heading]
        for item in self.items:
            text = f"{item.label} {item.text}".strip()
            parts.append(f"{text} ({item.remark})" if item.remark else text)
        parts += [f"{name}: {before} → {after or tr('unchanged')}" for name, before, after in self.changes]
        return "\n".join([*parts, *self.drawing])


def column_widths(needed: Sequence[int], room: int) -> list[int]:
    """Share the room among the columns of a table. What a narrow column does not need goes to the wider ones."""
    widths = list(needed)
    narrowest_first = sorted(range(len(needed)), key=lambda column: needed[column])
    for done, column in enumerate(narrowest_first):
        widths[column] = min(needed[column], room // (len(needed) - done))
        room -= widths[column]
    return widths


class Comparison(NamedTuple):
    """The three panels. `required` has only what the failed check demands, and says nothing about anything else."""

    subject: str  # the judged node, or the class of the judged object; empty if the panels show a whole run
    before: Panel
    yours: Panel
    required: Panel
    reason: str = ""  # the verdict, if the picture is shown without its report
    is_whole_run: bool = False  # all nodes were real, so the failure's own run shows the harm, and no search is needed
    path: CodePath = CodePath()  # It leads from the first panel to the second.
    sections: tuple[Section, ...] = ()  # A project has these in place of the panels and the path.

    @classmethod
    def of_project(cls, sections: Iterable[Section]) -> Comparison:
        """The picture of a project's failing run. Empty sections are left out."""
        filled = tuple(section for section in sections if section != Section(section.heading))
        return cls("", Panel(), Panel(), Panel(), is_whole_run=True, sections=filled)

    def titled_panels(self) -> list[tuple[str, Tone, Panel]]:
        """Each panel with its heading, and with the tone of that heading and of its marks."""
        return [
            (tr("Before"), "ink", self.before),
            ("✗ " + tr("Your code"), "red", self.yours),
            ("✓ " + tr("What must happen"), "green", self.required),
        ]

    @property
    def labels(self) -> list[str]:
        """The labels of the rows of all panels. Rows with the same label are drawn side by side."""
        rows = (*self.before.rows, *self.yours.rows, *self.required.rows)
        return list(dict.fromkeys(row.label for row in rows))

    @property
    def is_history(self) -> bool:
        """Whether this is mostly a list of events, as for a recipe. Three columns would squeeze that list."""
        is_plain_list = all(action.kind in ("does", "note") for action in self.yours.actions)
        other_count = len(self.before.actions) + len(self.required.actions)
        fills_only_the_middle = not self.before.actions or len(self.yours.actions) > other_count + 2
        return self.is_whole_run and is_plain_list and fills_only_the_middle

    def without_path(self) -> Comparison:
        return self._replace(path=CodePath())

    def only_changes(self) -> Comparison:
        """A lower picture for a small screen. It lacks the notes, and the rows and actions that are not in question."""
        chips_before = {row.label: row.chips for row in self.before.rows}
        labels = {row.label for row in self.required.rows}
        labels |= {row.label for row in self.yours.rows if row.is_marked or row.chips != chips_before.get(row.label)}

        def abridged(panel: Panel, actions: Iterable[Action]) -> Panel:
            return Panel(tuple(row for row in panel.rows if row.label in labels), tuple(actions))

        return self.without_path()._replace(
            before=abridged(self.before, (action for action in self.before.actions if action.kind != "note")),
            yours=abridged(
                self.yours, (action for action in self.yours.actions if action.is_marked or action.is_in_race)
            ),
            required=abridged(self.required, (action for action in self.required.actions if action.is_marked)),
        )

    def in_words(self) -> str:
        """The whole picture as a text, for a reader who cannot see it."""
        if self.sections:
            return "\n".join(section.in_words() for section in self.sections)
        sentences = []
        for heading, _, panel in self.titled_panels():
            parts = [f"{row.label} = {row_in_words(row)}" for row in panel.without_grid().rows]
            parts += [action_in_words(action) for action in panel.actions]
            sentences.append(f"{heading}: {'; '.join(parts)}.")
        if self.path.lines:
            sentences.insert(1, self.path.in_words())
        return " ".join(sentences)


def row_in_words(row: Row) -> str:
    return ", ".join(chip.text for chip in row.chips if chip.look != "gone")


def action_in_words(action: Action) -> str:
    """An action as a clause, such as "sends Yes(T1) to coordinator"."""
    if action.kind == "receives":
        return tr("{sender} sends {message}", sender=action.peer, message=action.text)
    if action.kind == "sends":
        return tr("sends {message} to {nodes}", message=action.text, nodes=action.peer)
    return action.text


# -- JSON --------------------------------------------------------------------------------------------------------------
# `json.dumps` writes each of these tuples as a list. The student's code has run in the process that wrote them, so
# nothing in those lists is trusted.


def comparison_from_json(data: Any) -> Comparison | None:
    """Read a comparison from the lists that JSON has made of it. None if the data is anything else."""
    try:
        subject, before, yours, required, reason, is_whole_run, *rest = data  # A stored picture may lack the rest.
        panels = (_read_panel(before), _read_panel(yours), _read_panel(required))
        code_path = _read_path(rest[0]) if rest else CodePath()
        sections = tuple(map(_read_section, rest[1])) if len(rest) > 1 else ()
        return Comparison(str(subject), *panels, str(reason), bool(is_whole_run), code_path, sections)
    except TypeError, ValueError, OverflowError:
        return None


def _read_section(data: Any) -> Section:
    heading, items, lines, changes, drawing = data
    return Section(
        str(heading),
        tuple(Item(str(text), str(label), str(remark), bool(is_marked)) for text, label, remark, is_marked in items),
        tuple(map(_read_path_line, lines)),
        tuple(Change(str(name), str(before), str(after)) for name, before, after in changes),
        tuple(map(str, drawing)),
    )


def _read_path(data: Any) -> CodePath:
    heading, lines = data
    return CodePath(str(heading), tuple(map(_read_path_line, lines)))


def _read_path_line(data: Any) -> PathLine:
    function, number, code, outcome, values, *rest = data  # A stored picture may lack the rank.
    rank = int(rest[0]) if rest else 0
    return PathLine(str(function), int(number), str(code), str(outcome), str(values), rank)


def _read_panel(data: Any) -> Panel:
    rows, actions = data
    return Panel(tuple(map(_read_row, rows)), tuple(map(_read_action, actions)))


def _read_row(data: Any) -> Row:
    label, chips, is_marked, *is_in_grid = data  # A stored picture may lack the last.
    return Row(str(label), tuple(map(_read_chip, chips)), bool(is_marked), any(is_in_grid))


def _read_chip(data: Any) -> Chip:
    chip = Chip(*data)
    if chip.tone not in get_args(Tone) or chip.look not in get_args(Look):
        raise ValueError("a chip has an unknown tone or look")
    return Chip(str(chip.text), chip.tone, chip.look, label=str(chip.label))


def _read_action(data: Any) -> Action:
    kind, text, peer, speech, is_marked, *is_in_race = data  # A stored picture may lack the last.
    if kind not in get_args(ActionKind):
        raise ValueError("an action is of an unknown kind")
    return Action(kind, str(text), str(peer), str(speech), bool(is_marked), any(is_in_race))
