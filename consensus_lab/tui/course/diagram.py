"""Draws the diagram with which a unit's ending begins. Each rule stands at the head of the arrow that it handles."""

from collections.abc import Callable
from itertools import zip_longest

from consensus_lab.board.terminal import Span
from consensus_lab.board.terminal.canvas import length_of
from consensus_lab.course.steps.files import Arrow, Diagram
from consensus_lab.course.steps.units import rules_on
from consensus_lab.grading.lessons import Lesson
from consensus_lab.language.line_breaks import columns, lines
from consensus_lab.language.sentences import tr, translated
from consensus_lab.tui.board.sheet import MARGIN, Line, Sheet

Passed = Callable[[Lesson], frozenset[str]]
"""Returns the names of a lesson's exercises that have passed their tests."""
WIDEST_SIDE = 34


def diagram_sheet(diagram: Diagram, passed: Passed, width: int) -> Sheet:
    """Two lifelines with the arrows between them, and outside of them what each node does. Raises BadInput."""
    between = max((columns(arrow.message) for arrow in diagram.arrow), default=0) + 2
    inner_width = width - 2 * MARGIN
    side = min(max((inner_width - between - 2) // 2, 10), WIDEST_SIDE)
    left: list[Line] = []
    middle: list[Line] = []
    right: list[Line] = []
    for arrow in diagram.arrow:
        if arrow.phase:
            middle.append(_centered(Span(translated(arrow.phase), "blue", bold=True), between))
        receiver = left if arrow.points_left else right
        # The arrow waits for the first row in which its receiver's side is free.
        row = max(len(middle), len(receiver))
        middle += [[]] * (row - len(middle)) + [_shaft(arrow, between)]
        receiver += [[]] * (row - len(receiver)) + _handling(arrow, passed, side)

    indentation = MARGIN + max(inner_width - 2 * side - between - 2, 0) // 2
    left_role = Span(translated(diagram.left), bold=True)
    right_role = Span(translated(diagram.right), bold=True)
    sheet = Sheet(
        [[_blanks(indentation + side + 1 - columns(left_role.text)), left_role, _blanks(between), right_role]]
    )
    lifeline = Span("│", "grey")
    nothing: Line = []
    for on_left, shaft, on_right in zip_longest(left, middle, right, fillvalue=nothing):
        padding = _blanks(indentation + side - length_of(on_left))
        sheet.lines.append([padding, *on_left, lifeline, *(shaft or [_blanks(between)]), lifeline, *on_right])
    legend = [
        (Span(f"✓ {tr('Yours, and it passes its tests')}", "green"), None),
        (Span(f"· {tr('Not written yet, or not passed')}", "amber"), None),
    ]
    return sheet.add(Sheet().flow(legend, width))


def _blanks(count: int) -> Span:
    return Span(" " * count)


def _centered(span: Span, width: int) -> Line:
    free = width - columns(span.text)
    return [_blanks(free // 2), span, _blanks(free - free // 2)]


def _shaft(arrow: Arrow, width: int) -> Line:
    free = width - columns(arrow.message)
    before = "─" * (free // 2)
    after = "─" * (free - free // 2)
    if arrow.points_left:
        before = f"◀{before[1:]}"
    else:
        after = f"{after[1:]}▶"
    return [Span(before), Span(arrow.message, bold=True), Span(after)]


def _handling(arrow: Arrow, passed: Passed, width: int) -> list[Line]:
    """The rules that run when a message arrives, and below them what the receiver does."""
    rows: list[Line] = []
    for placed, exercise in rules_on(arrow):
        if exercise.name in passed(placed.lesson):
            rule = Span(f"✓ {exercise.rule}", "green", bold=True)
        else:
            rule = Span(f"· {exercise.rule}", "amber")
        if rows and length_of(rows[-1]) + columns(rule.text) + 2 <= width:
            rows[-1] += [_blanks(1), rule]
        else:
            rows.append([rule])
    rows += [[Span(line, "grey")] for line in lines(translated(arrow.does), width - 1)]
    return [[*row, _blanks(1)] if arrow.points_left else [_blanks(1), *row] for row in rows]
