"""Draws operations on a timeline: a lane for each client, and a bar for each operation, with time going to the right.

    c1  ├─ write(1) ────┤
    c2                    ├─ read() -> 0 ──┤

Only the order of the moments counts, so they are spaced as the labels need. Text and SVG have the same geometry.
"""

from collections import Counter
from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass, replace
from html import escape
from math import inf

from consensus_lab.check.linearizability.history import UNKNOWN, Moment, Operation
from consensus_lab.check.linearizability.minimise import Window
from consensus_lab.kernel.notation import render
from consensus_lab.language.sentences import tr

BAR_PADDING = 5
"""How many columns a bar is longer than its label, at least."""
MOMENT_GAP = 2
"""The least number of columns from one moment to the next."""
WIDTH = 118
"""The widest drawing for a terminal. Beyond that, numbers replace the labels."""
MOST_DRAWN = 40
"""The most operations that are drawn for a terminal."""
MOST_FREE_CALLS = 20
"""The most calls that are named among those that do not matter."""


@dataclass(frozen=True)
class Bar:
    """One operation on the timeline."""

    lane: int
    start: int  # its first column
    end: int  # its last column
    label: str
    open: bool  # whether the operation never returned


@dataclass(frozen=True)
class Timeline:
    """The geometry of a drawing, in columns of text."""

    lanes: tuple[str, ...]  # the client of each lane
    bars: tuple[Bar, ...]
    since: int | None  # the column of the dividing line, up to which everything can be explained
    legend: tuple[str, ...] = ()  # if the bars have numbers instead of labels: a line for each number

    @property
    def width(self) -> int:
        """The number of columns."""
        return max(bar.end for bar in self.bars) + 1


def timeline(
    operations: Iterable[Operation],
    since: Moment | None = None,
    width: int = WIDTH,
    verbs_with_results: Collection[str] = (),
) -> Timeline:
    """Lay out a history with at least one operation. `since` is the moment of the dividing line, if there is one.

    If labels would make the drawing wider than `width`, numbers replace them. `verbs_with_results` are verbs such as
    "get", whose answer None means "not found". For any other verb, such as "put", that answer is not shown.
    """
    in_call_order = sorted(operations, key=lambda operation: operation.called)
    labels = [label_of(operation, verbs_with_results) for operation in in_call_order]
    with_labels = _lay_out(in_call_order, labels, since)
    if with_labels.width <= width:
        return with_labels
    numbers = [str(number) for number in range(1, len(labels) + 1)]
    legend = tuple(f"{number}: {label}" for number, label in zip(numbers, labels, strict=True))
    return replace(_lay_out(in_call_order, numbers, since), legend=legend)


def timeline_of(window: Window, width: int = WIDTH) -> Timeline:
    """Lay out a window (the excerpt of a history that has no valid order), with its context on the left."""
    return timeline((*window.before, *window.operations), window.since, width, _verbs_with_results(window))


def _verbs_with_results(window: Window) -> set[str]:
    """Return the verbs, such as "get", whose answer None means something and is therefore worth showing.

    These are the verbs that only read. A user's model may not declare its reads, so a verb also counts if it has
    answered with a value in this window. If the window has only one operation, its verb counts if the model could have
    answered it with a value.
    """
    verbs = set()
    for operation in (*window.before, *window.operations):
        if window.model.observes(operation) or operation.answer not in (None, UNKNOWN):
            verbs.add(operation.verb)
    if len(window.operations) == 1:
        could_answer_a_value = any(answer != render(None) for answer in possible_answers(window))
        if could_answer_a_value:
            verbs.add(window.operations[0].verb)
    return verbs


def label_of(operation: Operation, verbs_with_results: Collection[str] = ()) -> str:
    """Return the text on an operation's bar, such as ``write(1)`` or ``read() -> 0``.

    The answer None is shown only for the verbs in `verbs_with_results`. From a read, None means "not found". From a
    write it carries no information.
    """
    if operation.answer is None and operation.verb in verbs_with_results:
        return f"{operation.call} -> {render(None)}"
    return operation.call if operation.returned is None else str(operation)


def _lay_out(operations: Sequence[Operation], labels: Sequence[str], since: Moment | None) -> Timeline:
    """Place a bar for each operation. The operations must be in the order of their calls."""
    columns = _columns_of_moments(operations, labels)
    clients, lanes = _assign_lanes(operations)
    bars = []
    for operation, label, lane in zip(operations, labels, lanes, strict=True):
        start = columns[operation.called]
        if operation.returned is None:
            bars.append(Bar(lane, start, start + len(label) + BAR_PADDING, label, open=True))
        else:
            bars.append(Bar(lane, start, columns[operation.returned], label, open=False))

    dividing_column = None
    if since is not None:
        earlier_columns = [column for moment, column in columns.items() if moment <= since]
        dividing_column = max(earlier_columns, default=0) + 1
    return Timeline(clients, tuple(bars), dividing_column)


def _columns_of_moments(operations: Sequence[Operation], labels: Sequence[str]) -> dict[Moment, int]:
    """Give each moment the leftmost column that follows all earlier moments and leaves room for every label."""
    moments: set[Moment] = set()
    returning_at: dict[Moment, list[tuple[Operation, str]]] = {}
    for operation, label in zip(operations, labels, strict=True):
        moments.add(operation.called)
        if operation.returned is not None:
            moments.add(operation.returned)
            returning_at.setdefault(operation.returned, []).append((operation, label))

    columns: dict[Moment, int] = {}
    column = 0
    for moment in sorted(moments):
        for operation, label in returning_at.get(moment, []):
            start = columns.get(operation.called, 0)  # it has no column yet if it is called at this very moment
            column = max(column, start + len(label) + BAR_PADDING)
        columns[moment] = column
        column += MOMENT_GAP
    return columns


def _assign_lanes(operations: Sequence[Operation]) -> tuple[tuple[str, ...], list[int]]:
    """Return the client of each lane, and the lane of each operation.

    A client gets another lane if it calls while its earlier lanes are still occupied.
    """
    clients: list[str] = []  # by lane
    occupied_until: list[Moment | float] = []  # by lane
    lanes = []
    for operation in operations:
        end: Moment | float = inf if operation.returned is None else operation.returned
        for lane, client in enumerate(clients):
            if client == operation.client and occupied_until[lane] <= operation.called:
                occupied_until[lane] = end
                lanes.append(lane)
                break
        else:  # the client has no free lane, so a new one is added
            lanes.append(len(clients))
            clients.append(operation.client)
            occupied_until.append(end)
    return tuple(clients), lanes


# -- as text -----------------------------------------------------------------------------------------------------------


def drawn(shape: Timeline) -> list[str]:
    """Return the lines of the drawing: one for each lane, and then the legend."""
    rows = [[" "] * shape.width for _ in shape.lanes]
    if shape.since is not None:  # the column of the dividing line
        for row in rows:
            row[shape.since] = "┆"
    for bar in shape.bars:
        rows[bar.lane][bar.start : bar.end + 1] = _text_of_bar(bar)

    name_width = max(len(client) for client in shape.lanes)
    lines = []
    for client, row in zip(shape.lanes, rows, strict=True):
        bars = "".join(row).rstrip()
        lines.append(f"{client.ljust(name_width)}  {bars}")
    indent = " " * (name_width + 2)
    return lines + [indent + line for line in shape.legend]


def _text_of_bar(bar: Bar) -> str:
    """Return ``├─ write(1) ─┤``, or ``├─ write(1) ··`` for an operation that never returned."""
    inner_width = bar.end - bar.start - 1
    label = f"─ {bar.label} "
    if bar.open:
        return "├" + label.ljust(inner_width, "·") + "·"
    return "├" + label.ljust(inner_width, "─") + "┤"


def as_text(window: Window, width: int = WIDTH, *, moments: bool = True) -> str:
    """Describe a window (the excerpt of a history that has no valid order) for a terminal.

    The text has the object's state at the beginning, the drawing, and the conclusion. If `moments` is False, it names
    no time. That is for a reader who has not seen the history's clock.
    """
    if len(window.operations) > MOST_DRAWN and moments:
        return _summary(window)
    drawing = [f"  {line}" for line in drawn(timeline_of(window, width))]
    return "\n".join([introduction(window, moments), "", *drawing, "", *conclusion(window)])


def _summary(window: Window) -> str:
    """Describe a window that is too long to draw. A part of it would have a valid order, and so would mislead."""
    last = max(window.operations, key=lambda operation: -inf if operation.returned is None else operation.returned)
    return tr(
        "No short excerpt was found. The shortest has {count} operations, and ends when {client}'s {operation} "
        "returns at {moment}.",
        count=len(window.operations),
        client=last.client,
        operation=label_of(last, _verbs_with_results(window)),
        moment=last.returned,
    )


def introduction(window: Window, moments: bool = True) -> str:
    """Return the sentence above the drawing, which says what states the object can have had."""
    states = tr(" or ").join(render(state) for state in window.states)
    name = window.model.name_of(window.key)
    if window.since is None:  # the window begins where the history begins
        return tr("Initially {name} was {states}. Then:", name=name, states=states)
    if not moments:
        return tr("At ┆ {name} can only have been {states}. After that:", name=name, states=states)
    sentence = "At {moment} {name} can only have been {states}, given the operations to the left of ┆. After that:"
    return tr(sentence, moment=window.since, name=name, states=states)


def conclusion(window: Window) -> list[str]:
    """Return the lines below the drawing, which say what is impossible, and which operations do not matter."""
    count = len(window.operations)
    first = window.operations[0]
    label = label_of(first, _verbs_with_results(window))
    if count == 1:
        impossible = tr("{client}'s {operation} is impossible", client=first.client, operation=label)
    else:
        impossible = tr("No order of these {count} operations explains all of their answers", count=count)

    if window.free:  # operations that cannot explain the answers, at whatever moment they take effect
        calls = calls_with_counts(window.free)
        free_calls = ", ".join(calls[:MOST_FREE_CALLS])
        if len(calls) > MOST_FREE_CALLS:
            free_calls = tr("{calls}, and {count} more", calls=free_calls, count=len(calls) - MOST_FREE_CALLS)
        sentence = "{impossible}, regardless of when or whether the following took effect:"
        return [tr(sentence, impossible=impossible), f"  {free_calls}"]
    answers = possible_answers(window) if count == 1 else []
    if answers:
        either = tr(" or ").join(answers)
        impossible = tr("{impossible}: it can only answer {answers}", impossible=impossible, answers=either)
    return [tr("{happened}.", happened=impossible)]


def possible_answers(window: Window) -> list[str]:
    """Return, as text, every answer that the window's only operation could have given."""
    answers = set()
    for state in window.states:
        state_and_answer = window.model.apply(state, window.operations[0])
        if state_and_answer is not None:
            answer = state_and_answer[1]
            answers.add(render(answer))
    return sorted(answers)


def calls_with_counts(operations: Iterable[Operation]) -> list[str]:
    """Return each distinct call once, with its count if it is repeated: ``["write(1) ×2", "write(2)"]``."""
    counts = Counter(operation.call for operation in operations)
    return [f"{call} ×{count}" if count > 1 else call for call, count in sorted(counts.items())]


# -- as SVG, which needs no other files and uses the colors of the page around it --------------------------------------

# All sizes are in pixels.
COLUMN_WIDTH = 7.4
LANE_HEIGHT = 34
BAR_HEIGHT = 22
MARGIN = 12
BASELINE_OFFSET = 4
"""How far the baseline of a text lies below the line on which the text is centered."""

STYLE = """
.linearizability text { font: 12px ui-monospace, monospace; fill: var(--md-default-fg-color, #222); }
.linearizability rect { fill: var(--md-code-bg-color, #eef2f7); stroke: var(--md-primary-fg-color, #4051b5); }
.linearizability .open { stroke-dasharray: 4 3; }
.linearizability .lane, .linearizability .since { stroke: var(--md-default-fg-color--lighter, #bbb); }
"""


def svg_of(window: Window) -> str:
    """Return the picture of a window. Its title has the sentences that stand around the drawing in a terminal."""
    shape = timeline_of(window)
    title = " ".join([introduction(window), *conclusion(window)])
    return svg(shape, title)


def svg(shape: Timeline, title: str) -> str:
    """Return the picture as one element, as wide as its labels need. The title is for screen readers."""
    longest_name = max(len(client) for client in shape.lanes)
    left = MARGIN + (longest_name + 2) * COLUMN_WIDTH  # where column 0 is
    width = left + (shape.width + 1) * COLUMN_WIDTH + MARGIN
    height = 2 * MARGIN + LANE_HEIGHT * (len(shape.lanes) + len(shape.legend))
    size = f'viewBox="0 0 {width:.0f} {height}" width="{width:.0f}" height="{height}"'
    elements = [
        f'<svg xmlns="http://www.w3.org/2000/svg" class="linearizability" role="img" {size}>',
        f"<title>{escape(title)}</title>",
        f"<style>{STYLE}</style>",
    ]
    for lane, client in enumerate(shape.lanes):
        elements.append(_svg_of_lane(lane, client, left, right=width - MARGIN))

    if shape.since is not None:  # the line after which the history cannot be explained
        x = left + shape.since * COLUMN_WIDTH
        bottom = _top_of_lane(len(shape.lanes) - 1) + BAR_HEIGHT
        elements.append(f'<line class="since open" x1="{x:.1f}" y1="{MARGIN}" x2="{x:.1f}" y2="{bottom}"/>')
    elements += [_svg_of_bar(bar, left) for bar in shape.bars]

    # The lines of the legend stand below the lanes, at the same distances.
    for row, line in enumerate(shape.legend, start=len(shape.lanes)):
        baseline = _top_of_lane(row) + 16
        elements.append(f'<text x="{MARGIN}" y="{baseline}">{escape(line)}</text>')
    elements.append("</svg>\n")
    return "\n".join(elements)


def _top_of_lane(lane: int) -> int:
    return MARGIN + LANE_HEIGHT * lane


def _svg_of_lane(lane: int, client: str, left: float, right: float) -> str:
    """Return the client's name, and the horizontal line on which its bars lie."""
    y = _top_of_lane(lane) + BAR_HEIGHT / 2
    name = f'<text x="{MARGIN}" y="{y + BASELINE_OFFSET:.1f}">{escape(client)}</text>'
    line = f'<line class="lane" x1="{left:.1f}" y1="{y:.1f}" x2="{right:.1f}" y2="{y:.1f}"/>'
    return name + line


def _svg_of_bar(bar: Bar, left: float) -> str:
    """Return a box with the label at its center. The box is dashed if the operation never returned."""
    x = left + bar.start * COLUMN_WIDTH
    y = _top_of_lane(bar.lane)
    width = (bar.end - bar.start) * COLUMN_WIDTH
    css_class = ' class="open"' if bar.open else ""
    box = f'<rect{css_class} x="{x:.1f}" y="{y}" width="{width:.1f}" height="{BAR_HEIGHT}" rx="4"/>'
    center = x + width / 2
    baseline = y + BAR_HEIGHT / 2 + BASELINE_OFFSET
    label = f'<text x="{center:.1f}" y="{baseline:.1f}" text-anchor="middle">{escape(bar.label)}</text>'
    return box + label
