"""Draws the course's last page: the learner's lock above the parts of their server, with what has just run."""

from collections.abc import Callable, Mapping, Sequence
from typing import NamedTuple

from consensus_lab.board.terminal import Span
from consensus_lab.board.terminal.canvas import Area, length_of
from consensus_lab.board.text import shortened
from consensus_lab.language.sentences import counted, tr
from consensus_lab.language.typed_commands import runnable
from consensus_lab.tui.board.sheet import MARGIN, Sheet
from consensus_lab.tui.course.layout import heading
from consensus_lab.zookeeper.teaching.own_server.parts import GIVEN_LOCK_RULE, LOCK, LOCK_RULES, ServerPart
from consensus_lab.zookeeper.teaching.own_server.written import OwnRules, Verdict, WrittenRule
from consensus_lab.zookeeper.teaching.visit.parts_page import (
    BOX_HEIGHT,
    SEATED_PARTS,
    PartsPicture,
    draw_link,
    legend_of,
    row_of_names,
    rules_sheet,
    status_of,
    write_centered,
)

ROOMY_HEIGHT = 29
"""From this height on, the rows of boxes are a row apart."""
KEY_ROWS = 1
USUAL_FOOT = 3
"""The rows that the words below the picture usually take."""
ARROW = Span("→", "grey")


class WholeRun(NamedTuple):
    """What "Run my whole ZooKeeper" has done."""

    own: OwnRules  # the rules of the servers and of the lock
    calls: Mapping[str, int]
    events: Sequence[Span]  # the faults that the lock has come through
    trouble: str  # what has gone wrong, if anything
    command: str  # the one that runs the same servers until the user stops them

    @property
    def parts(self) -> list[ServerPart]:
        """In the order of their keys. The lock has its given rule only if the learner has replaced that."""
        lock = LOCK._replace(rules=LOCK_RULES) if GIVEN_LOCK_RULE.name in self.own.written else LOCK
        return [*SEATED_PARTS, lock]

    def rules_with(self, verdict: Verdict) -> list[WrittenRule]:
        return [rule for rule in self.own.written.values() if rule.verdict == verdict]


def whole_page(run: WholeRun, chosen: ServerPart | None, width: int, height: int) -> Sheet:
    """The page without its keys, for which it leaves room."""
    head = heading(tr("Your whole ZooKeeper"), tr("three real servers, three real clients"), width)
    if run.trouble:
        words = Sheet().say(run.trouble, width, "red", bold=True)
    else:
        words = _centered([Span(_summary(run), bold=True)], width).add(_centered(_timeline(run.events), width))
    picture = _picture(run, chosen, width, spacing=1 if height >= ROOMY_HEIGHT else 0)
    remarks = _remarks(run, width)
    foot = remarks if chosen is None else rules_sheet(chosen, run.own, run.calls, width, marks_idle=True)
    room = height - KEY_ROWS - len(head.lines) - len(picture.lines)
    if chosen is not None and len(words.lines) + len(foot.lines) > room:
        words = Sheet()  # The rules that the learner has asked for matter more.
    # The gaps above the picture are the same for most parts, so that it stays in its place.
    spare_rows = room - len(words.lines) - max(len(foot.lines), USUAL_FOOT)
    sheet = head.to(len(head.lines) + (spare_rows >= 2)).add(words)
    sheet = sheet.to(len(sheet.lines) + (spare_rows >= 1)).add(picture)
    has_room = len(sheet.lines) + len(foot.lines) + KEY_ROWS < height
    return sheet.to(len(sheet.lines) + has_room).add(foot)


def _summary(run: WholeRun) -> str:
    if run.own.is_unnamed:
        return tr("You have named no work with --mine or --peer, so the library's rules ran.")
    counts = [run.calls[name] for name in run.own.written if run.calls.get(name)]
    if not counts:
        return tr("Only the library's rules have run. Choose a part to make it yours.")
    sentence = "Real servers and clients have just made {calls} to {count} of your rules."
    return tr(sentence, calls=counted(sum(counts), "call"), count=len(counts))


def _timeline(events: Sequence[Span]) -> list[Span]:
    return [span for event in events for span in (ARROW, event)][1:]


def _centered(spans: Sequence[Span], width: int) -> Sheet:
    """One line in the middle, or several from the left if the window is too narrow for that."""
    length = length_of(spans) + len(spans) - 1
    indent = max((width - length) // 2 - MARGIN, 0)
    return Sheet().flow([(span, None) for span in spans], width - indent, gap=1).indented(indent)


def _remarks(run: WholeRun, width: int) -> Sheet:
    """What this run does not vouch for, and how to use the servers. Each doubt gets one row."""
    doubts: list[tuple[list[WrittenRule], Callable[[str], str]]] = [
        (run.rules_with("failed"), lambda names: tr("Still to pass their tests: {rules}.", rules=names)),
        (run.rules_with("untested"), lambda names: tr("Not tested yet: {rules}.", rules=names)),
    ]
    sheet = Sheet()
    for rules, sentence_on in doubts:
        if rules:
            sheet.say(row_of_names(sentence_on, [rule.name for rule in rules], width), width, "amber")
    if run.trouble:
        return sheet
    advice = Span(tr("To run these servers for kazoo or zkCli:"))
    return sheet.flow([(advice, None), (Span(runnable(run.command), "teal", bold=True), None)], width, gap=1)


def _picture(run: WholeRun, chosen: ServerPart | None, width: int, spacing: int) -> Sheet:
    picture = PartsPicture(run.own, run.calls, chosen, width, marks_idle=True)
    boxes = picture.draw_server(BOX_HEIGHT + spacing, spacing)
    lock = picture.seat(1, 0)
    picture.draw_part(run.parts[-1], len(run.parts), lock)
    draw_link(picture.canvas, lock, boxes["request-path"])
    left, right = picture.seat(0, 0), picture.seat(2, 0)
    write_centered(picture.canvas, left, 1, [Span(shortened(tr("in the clients →"), left.width), "grey")])
    border = lock.bottom - 1 + spacing
    for side in (left, right):
        picture.canvas.put(side.left, border, "┄" * side.width, "faint")
    write_centered(picture.canvas, left, border, [Span(f" {tr('↓ in each server')} ", "grey")])
    _draw_legend(picture, run, boxes["disk"])
    return picture.sheet()


def _draw_legend(picture: PartsPicture, run: WholeRun, disk: Area) -> None:
    """It fills the free seats on both sides of the disk."""
    meanings = {
        "passed": tr("yours, and it ran"),
        "idle": tr("yours, not called"),
        "library": tr("the library's"),
        "failed": tr("yours, fails a test"),
        "untested": tr("yours, not tested"),
    }
    in_use = {status_of(rule.name, run.own, run.calls) for part in run.parts for rule in part.rules}
    rows = BOX_HEIGHT - 1
    for index, entry in enumerate(legend_of(meanings, in_use)):
        seat = picture.seat(0 if index < rows else 2, disk.top)
        picture.canvas.put(seat.left + 1, seat.top + 1 + index % rows, shortened(entry.text, seat.width), entry.tone)
