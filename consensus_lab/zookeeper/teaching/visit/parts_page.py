"""Draws one server as its seven parts, each with a mark for every rule, and lists the rules of the chosen part.

The course's last page (`whole_page`) has the same picture, with the lock on top.
"""

from collections.abc import Callable, Collection, Mapping, Sequence

from consensus_lab.board.terminal import Span, Spot
from consensus_lab.board.terminal.canvas import Area, Canvas, length_of
from consensus_lab.board.text import shortened
from consensus_lab.language.escaping import one_line
from consensus_lab.language.line_breaks import columns
from consensus_lab.language.sentences import counted, tr, translated
from consensus_lab.tui.board.menus import Pressed
from consensus_lab.tui.board.sheet import MARGIN, Sheet
from consensus_lab.tui.course.layout import heading
from consensus_lab.zookeeper.teaching.own_server.blame import disclaimer
from consensus_lab.zookeeper.teaching.own_server.parts import PARTS, RULES, ServerPart, ServerRule
from consensus_lab.zookeeper.teaching.own_server.written import OwnRules, step_with

Calls = Mapping[str, int] | None
"""How often the servers have called each of the learner's rules. None before a visit."""

SEATS = {
    "sessions": (0, 0),
    "request-path": (1, 0),
    "watches": (2, 0),
    "election": (0, 1),
    "broadcast": (1, 1),
    "tree": (2, 1),
    "disk": (1, 2),
}
"""The column and the row of each part. A write travels down the middle."""
LINKS = (
    ("sessions", "request-path"),
    ("request-path", "watches"),
    ("election", "broadcast"),
    ("broadcast", "tree"),
    ("request-path", "broadcast"),
    ("broadcast", "disk"),
    ("watches", "tree"),
)
"""The parts that work together. The first of each pair is at the left of the second, or above it."""
SEATED_PARTS = sorted(PARTS, key=lambda part: list(SEATS).index(part.name))
"""The parts in reading order. Their keys are the digits from 1."""
MARKS = {
    "failed": Span("✗", "red", bold=True),
    "untested": Span("●", "amber"),
    "passed": Span("✓", "green", bold=True),
    "idle": Span("○", "grey"),
    "library": Span("·", "grey"),
}
"""The mark of each status of a rule, the worst first."""
WIDEST_BOX = 28
BOX_HEIGHT = 4
BOX_GAP = 3
ROOMY_HEIGHT = 28
"""From this height on, a page has blank rows between its pieces."""


def parts_page(
    own: OwnRules,
    calls: Calls,
    chosen: ServerPart | None,
    width: int,
    height: int,
    trouble: str = "",
    blamed: Collection[str] = (),
) -> Sheet:
    """The whole page, without its keys. `trouble` says what has gone wrong, and names the `blamed` rules."""
    spacing = 1 if height >= ROOMY_HEIGHT else 0
    title = tr("Your ZooKeeper") if calls is None else tr("What ran in your ZooKeeper")
    sheet = heading(title, tr("inside each of its three servers"), width)
    if trouble:
        sheet = sheet.to(1 + spacing).say(trouble, width, "red", bold=True)
    else:
        sheet = sheet.to(2).say(_summary(own, calls), width, bold=True)
        unused = [name for name in own.written if calls is not None and not calls.get(name)]
        if unused:
            line = row_of_names(lambda rules: tr("Not called so far: {rules}", rules=rules), unused, width)
            sheet.say(line, width, "grey")
    sheet = sheet.to(max(len(sheet.lines), 4))
    sheet.add(_picture(own, calls, chosen, width, spacing))
    sheet = sheet.to(len(sheet.lines) + 1)
    if chosen is not None:
        return sheet.add(rules_sheet(chosen, own, calls, width))
    doubts = "" if calls is None else disclaimer(rule for rule in own.written.values() if rule.name not in blamed)
    sheet.add(_remarks(own, doubts, width))
    if not (trouble or doubts):  # Otherwise there is no room for the notes, which the first page has shown.
        for note in own.notes:
            sheet.say(one_line(note), width, "amber")
    return sheet


def row_of_names(sentence_on: Callable[[str], str], names: Sequence[str], width: int) -> str:
    """A sentence that lists as many whole names as fit into one row, and counts the others."""
    for count in range(len(names), 0, -1):
        listed = list(names[:count])
        if count < len(names):
            listed.append(tr("and {count} more", count=len(names) - count))
        row = sentence_on(tr(", ").join(listed))
        if columns(row) <= width - 2 * MARGIN:
            break
    return row


def _summary(own: OwnRules, calls: Calls) -> str:
    written = len(own.written)
    if own.is_unnamed:
        return tr("You have named no work with --mine or --peer, so this server runs on the library's rules.")
    if not written:
        sentence = "You have not written any of the server's {total} rules yet, so it runs on the library's."
        return tr(sentence, total=len(RULES))
    if calls is not None:
        sentence = "You wrote {written} of the {total} rules, and real servers made {calls} to your code."
        return tr(sentence, written=written, total=len(RULES), calls=counted(sum(calls.values()), "call"))
    if written == len(RULES):
        return tr("You wrote all {total} rules of this server.", total=len(RULES))
    sentence = "You wrote {written} of this server's {total} rules, and the library supplies the rest."
    return tr(sentence, written=written, total=len(RULES))


def status_of(rule: str, own: OwnRules, calls: Calls = None) -> str:
    """A key of `MARKS`. With `calls`, a rule gets no tick unless it has run."""
    written = own.written.get(rule)
    if written is None:
        return "library"
    if written.verdict == "passed" and calls is not None and not calls.get(rule):
        return "idle"
    return written.verdict


def _remarks(own: OwnRules, doubts: str, width: int) -> Sheet:
    """The meaning of the marks in the picture, and what the learner should know about their rules."""
    meanings = {
        "passed": tr("yours, passed its tests"),
        "failed": tr("yours, failed its tests"),
        "untested": tr("yours, not tested"),
        "library": tr("the library's"),
    }
    in_use = {status_of(rule.name, own) for rule in RULES}
    legend = legend_of(meanings, in_use)
    sheet = Sheet().flow([(entry, None) for entry in legend], width)
    if doubts:
        sheet.say(doubts, width, "amber")
    elif "library" in in_use:
        sheet.say(tr("Choose a part to see its rules, and to open the lesson that makes it yours."), width)
    return sheet


def legend_of(meanings: Mapping[str, str], in_use: Collection[str]) -> list[Span]:
    """The marks of the statuses that are in use, each with its meaning."""
    statuses = [status for status in meanings if status in in_use]
    return [Span(f"{MARKS[status].text} {meanings[status]}", MARKS[status].tone) for status in statuses]


def rules_sheet(part: ServerPart, own: OwnRules, calls: Calls, width: int, *, marks_idle: bool = False) -> Sheet:
    """The rules of one part, and the one to work on next."""
    entries = []
    for rule in part.rules:
        mark = MARKS[status_of(rule.name, own, calls if marks_idle else None)]
        text = f"{mark.text} {rule.name}"
        if calls is not None and rule.name in own.written:
            text += f" ×{calls.get(rule.name, 0)}"
        entries.append((Span(text, mark.tone), None))
    job = tr("{part}: {job}", part=translated(part.title), job=translated(part.job))
    sheet = Sheet().say(job, width, "blue", bold=True).flow(entries, width)
    next_rule = own.next_rule(part)
    return sheet.say(whereabouts(next_rule), width, "grey") if next_rule else sheet


def whereabouts(rule: ServerRule) -> str:
    """A sentence that names the step in which a rule is written. Empty if it has no step."""
    step = step_with(rule.lesson, rule.exercise)
    if step is None:
        return ""
    names = {"rule": rule.name, "title": translated(step.title)}
    if step.further:
        return tr("The rule {rule} is under Going further: “{title}”.", **names)
    return tr("The rule {rule} is in the step “{title}”.", **names)


# -- the picture -------------------------------------------------------------------------------------------------------


class PartsPicture:
    """The boxes of a server's parts on a canvas. The caller draws what is around them.

    If it `marks_idle`, only the rules that were called get a tick, and only their parts get a color.
    """

    def __init__(
        self, own: OwnRules, calls: Calls, chosen: ServerPart | None, width: int, *, marks_idle: bool = False
    ) -> None:
        self.canvas = Canvas(width)
        self._own = own
        self._calls = calls
        self._chosen = chosen
        self._marks_idle = marks_idle
        self._box_width = max(min((width - 2 * MARGIN - 2 * BOX_GAP) // 3, WIDEST_BOX), 8)
        self._left = max((width - 3 * self._box_width - 2 * BOX_GAP) // 2, 0)

    def seat(self, column: int, top: int) -> Area:
        return Area(self._left + column * (self._box_width + BOX_GAP), top, self._box_width, BOX_HEIGHT)

    def draw_server(self, top: int, spacing: int) -> dict[str, Area]:
        """Return the boxes by the names of their parts."""
        boxes = {}
        for number, part in enumerate(SEATED_PARTS, 1):
            column, row = SEATS[part.name]
            boxes[part.name] = self.seat(column, top + row * (BOX_HEIGHT + spacing))
            self.draw_part(part, number, boxes[part.name])
        for first, second in LINKS:
            draw_link(self.canvas, boxes[first], boxes[second])
        return boxes

    def draw_part(self, part: ServerPart, number: int, box: Area) -> None:
        """A part has the color of the worst status of its rules."""
        statuses = [status_of(rule.name, self._own, self._calls if self._marks_idle else None) for rule in part.rules]
        tone = next(mark.tone for status, mark in MARKS.items() if status in statuses)
        is_credited = bool(self._own.of(part)) and not (self._marks_idle and self._calls_in(part) == 0)
        is_chosen = part == self._chosen
        draw_frame(self.canvas, box, "blue" if is_chosen else tone, is_heavy=is_chosen)
        title = shortened(translated(part.title), box.width - 6)
        name = Span(f" {number} {title} ", tone if is_credited else "ink", bold=True, filled=is_credited)
        write_centered(self.canvas, box, box.top + 1, [name])
        marks = [MARKS[status] for status in statuses]
        words = shortened(self._words_on(part), max(box.width - len(marks) - 3, 1))
        write_centered(self.canvas, box, box.top + 2, [*marks, Span(f" {words}", tone, bold=is_credited)])
        self.canvas.spots.append(Spot(*box, Pressed(f"choose({number})")))

    def _calls_in(self, part: ServerPart) -> int:
        return sum((self._calls or {}).get(rule.name, 0) for rule in self._own.of(part))

    def _words_on(self, part: ServerPart) -> str:
        written = self._own.of(part)
        if not written:
            return tr("the library's")
        if self._calls is not None:
            return counted(self._calls_in(part), "call")
        return tr("yours") if len(written) == len(part.rules) else tr("partly yours")

    def sheet(self) -> Sheet:
        return Sheet(self.canvas.lines(), self.canvas.spots)


def _picture(own: OwnRules, calls: Calls, chosen: ServerPart | None, width: int, spacing: int) -> Sheet:
    picture = PartsPicture(own, calls, chosen, width)
    entrance = picture.draw_server(1 + spacing, spacing)["request-path"]
    clients = entrance._replace(top=0, height=1)
    write_centered(picture.canvas, clients, 0, [Span(tr("clients"), "grey")])
    draw_link(picture.canvas, clients, entrance)
    return picture.sheet()


def draw_frame(canvas: Canvas, box: Area, tone: str, is_heavy: bool) -> None:
    top, side, bottom = ("┏━┓", "┃ ┃", "┗━┛") if is_heavy else ("╭─╮", "│ │", "╰─╯")
    for y, signs in enumerate([top, *[side] * (box.height - 2), bottom], box.top):
        canvas.put(box.left, y, signs[0] + signs[1] * (box.width - 2) + signs[2], tone)


def write_centered(canvas: Canvas, box: Area, y: int, spans: Sequence[Span]) -> None:
    x = box.center - length_of(spans) // 2
    for span in spans:
        x = canvas.put(x, y, *span)


def draw_link(canvas: Canvas, first: Area, second: Area) -> None:
    if first.top == second.top:
        canvas.put(first.right, first.top + 1, "─" * BOX_GAP, "grey")
        return
    x = first.center
    for y in range(first.bottom, second.top):
        canvas.put(x, y, "│", "grey")
    _draw_joint(canvas, x, first.bottom - 1, {"─": "┬", "━": "┯"})
    _draw_joint(canvas, x, second.top, {"─": "┴", "━": "┷"})


def _draw_joint(canvas: Canvas, x: int, y: int, joints: Mapping[str, str]) -> None:
    """Let a line branch off the frame that passes through this cell, if there is one."""
    for cell in canvas.row(y)[x : x + 1]:
        if cell.text in joints:
            canvas.put(x, y, joints[cell.text], cell.tone)
