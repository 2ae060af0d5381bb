"""Draws one server as its seven parts, each with a mark for every rule, and lists the rules of the chosen part."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence

from consensus_lab.board.terminal import Span, Spot
from consensus_lab.board.terminal.canvas import Area, Canvas, length_of
from consensus_lab.board.text import shortened
from consensus_lab.language.escaping import one_line
from consensus_lab.language.sentences import counted, tr, translated
from consensus_lab.tui.board.menus import Pressed
from consensus_lab.tui.board.sheet import MARGIN, Sheet
from consensus_lab.tui.steps.layout import heading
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
    "passed": Span("✓", "green", bold=True),
    "failed": Span("✗", "red", bold=True),
    "untested": Span("?", "amber", bold=True),
    "library": Span("·", "grey"),
}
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
            line = tr("Not called so far: {rules}", rules=", ".join(unused))
            sheet.say(shortened(line, width - 2 * MARGIN), width, "grey")
    sheet = sheet.to(max(len(sheet.lines), 4))
    sheet.add(_picture(own, calls, chosen, width, spacing))
    sheet = sheet.to(len(sheet.lines) + 1)
    if chosen is not None:
        sheet.add(_rules_of(chosen, own, calls, width))
        rule = own.next_rule(chosen)
        return sheet.say(whereabouts(rule), width, "grey") if rule else sheet
    doubts = "" if calls is None else disclaimer(rule for rule in own.written.values() if rule.name not in blamed)
    sheet.add(_remarks(own, doubts, width))
    if not (trouble or doubts):  # Otherwise there is no room for the notes, which the first page has shown.
        for note in own.notes:
            sheet.say(one_line(note), width, "amber")
    return sheet


def _summary(own: OwnRules, calls: Calls) -> str:
    written = len(own.written)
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


def _status(own: OwnRules, rule: str) -> str:
    return own.written[rule].verdict if rule in own.written else "library"


def _remarks(own: OwnRules, doubts: str, width: int) -> Sheet:
    """The meaning of the marks in the picture, and what the learner should know about their rules."""
    meanings = {
        "passed": tr("yours, passed its tests"),
        "failed": tr("yours, failed its tests"),
        "untested": tr("yours, not tested"),
        "library": tr("the library's"),
    }
    in_use = {_status(own, rule.name) for rule in RULES}
    legend = [Span(f"{mark.text} {meanings[status]}", mark.tone) for status, mark in MARKS.items() if status in in_use]
    sheet = Sheet().flow([(entry, None) for entry in legend], width)
    if doubts:
        sheet.say(doubts, width, "amber")
    elif "library" in in_use:
        sheet.say(tr("Choose a part to see its rules, and to open the lesson that makes it yours."), width)
    return sheet


def _rules_of(part: ServerPart, own: OwnRules, calls: Calls, width: int) -> Sheet:
    entries = []
    for rule in part.rules:
        mark = MARKS[_status(own, rule.name)]
        text = f"{mark.text} {rule.name}"
        if calls is not None and rule.name in own.written:
            text += f" ×{calls.get(rule.name, 0)}"
        entries.append((Span(text, mark.tone), None))
    job = tr("{part}: {job}", part=translated(part.title), job=translated(part.job))
    return Sheet().say(job, width, "blue", bold=True).flow(entries, width)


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


def _picture(own: OwnRules, calls: Calls, chosen: ServerPart | None, width: int, spacing: int) -> Sheet:
    canvas = Canvas(width)
    box_width = max(min((width - 2 * MARGIN - 2 * BOX_GAP) // 3, WIDEST_BOX), 8)
    left = max((width - 3 * box_width - 2 * BOX_GAP) // 2, 0)
    boxes = {}
    for number, part in enumerate(SEATED_PARTS, 1):
        column, row = SEATS[part.name]
        top = 1 + spacing + row * (BOX_HEIGHT + spacing)
        box = Area(left + column * (box_width + BOX_GAP), top, box_width, BOX_HEIGHT)
        boxes[part.name] = box
        draw_frame(canvas, box, "blue" if part is chosen else _tone_of(part, own), is_heavy=part is chosen)
        _draw_contents(canvas, box, number, part, own, calls)
        canvas.spots.append(Spot(*box, Pressed(f"choose({number})")))
    for first, second in LINKS:
        _draw_link(canvas, boxes[first], boxes[second])
    entrance = boxes["request-path"]
    clients = entrance._replace(top=0, height=1)
    write_centered(canvas, clients, 0, [Span(tr("clients"), "grey")])
    _draw_link(canvas, clients, entrance)
    return Sheet(canvas.lines(), canvas.spots)


def _tone_of(part: ServerPart, own: OwnRules) -> str:
    """A part has the color of the worst verdict on the learner's rules in it."""
    statuses = {_status(own, rule.name) for rule in part.rules}
    return next(MARKS[status].tone for status in ("failed", "untested", "passed", "library") if status in statuses)


def draw_frame(canvas: Canvas, box: Area, tone: str, is_heavy: bool) -> None:
    top, side, bottom = ("┏━┓", "┃ ┃", "┗━┛") if is_heavy else ("╭─╮", "│ │", "╰─╯")
    for y, signs in enumerate([top, *[side] * (box.height - 2), bottom], box.top):
        canvas.put(box.left, y, signs[0] + signs[1] * (box.width - 2) + signs[2], tone)


def _draw_contents(canvas: Canvas, box: Area, number: int, part: ServerPart, own: OwnRules, calls: Calls) -> None:
    written = own.of(part)
    tone = _tone_of(part, own)
    title = shortened(translated(part.title), box.width - 6)
    name = Span(f" {number} {title} ", tone if written else "ink", bold=True, filled=bool(written))
    write_centered(canvas, box, box.top + 1, [name])
    if not written:
        words = tr("the library's")
    elif calls is not None:
        words = counted(sum(calls.get(rule.name, 0) for rule in written), "call")
    elif len(written) == len(part.rules):
        words = tr("yours")
    else:
        words = tr("partly yours")
    marks = [MARKS[_status(own, rule.name)] for rule in part.rules]
    words = shortened(words, max(box.width - len(marks) - 3, 1))
    write_centered(canvas, box, box.top + 2, [*marks, Span(f" {words}", tone, bold=bool(written))])


def write_centered(canvas: Canvas, box: Area, y: int, spans: Sequence[Span]) -> None:
    x = box.center - length_of(spans) // 2
    for span in spans:
        x = canvas.put(x, y, *span)


def _draw_link(canvas: Canvas, first: Area, second: Area) -> None:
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
