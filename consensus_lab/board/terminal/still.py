"""A whole still as a sequence diagram in text, with its notes and tables."""

from collections.abc import Sequence

from consensus_lab.board.stills import Still
from consensus_lab.board.stills.event_rows import is_crash, rows_of, with_client_lane
from consensus_lab.board.stills.events import ARRIVES, StillEvent
from consensus_lab.board.stills.tables import Table, box_text, words_beside
from consensus_lab.board.terminal.canvas import Canvas, Line, Span
from consensus_lab.board.terminal.lanes import Lanes, Statuses
from consensus_lab.board.terminal.row_words import Row
from consensus_lab.board.text import shortened, width_of, wrapped
from consensus_lab.kernel import CLIENT
from consensus_lab.language.sentences import tr


def still_lines(still: Still, width: int) -> tuple[list[Line], list[Line]]:
    """The heads of the lanes; and the diagram with its notes."""
    events = with_client_lane(_without_ends_by_crash(still.events), still.callers)
    clients = [CLIENT] if any(CLIENT in (event.lane, event.to) for event in events) else []
    in_order = [node for node in still.nodes if node in still.lanes]
    lanes = Lanes([*clients, *(in_order or still.lanes)], 0, width)
    head = Canvas(width)
    lanes.draw_heads(head, statuses={}, leaders={})
    lanes.draw_titles(head, still.lanes)
    canvas = Canvas(width)
    canvas.failure = still.failure
    statuses: Statuses = {}
    rows = rows_of(events)
    for place, row in enumerate(rows):
        date = tr("sent earlier") if _is_late(row, rows[:place]) else ""
        lanes.add_row(canvas, Row(row, date=date), statuses)
    below = [*wrapped(still.variant, width), *_note_lines(still, width)]
    return head.lines(), [*canvas.lines(), *([Span(line)] for line in below)]


def _without_ends_by_crash(events: Sequence[StillEvent]) -> list[StillEvent]:
    """Beside a crash, "no longer master" would read as if the node had resigned."""
    crashes = {(event.step, event.lane) for event in events if is_crash(event)}
    silent_ends = [event for event in events if event.kind == "span" and not (event.text or event.note)]
    return [event for event in events if not (event in silent_ends and (event.step, event.lane) in crashes)]


def _is_late(row: Sequence[StillEvent], rows_above: Sequence[Sequence[StillEvent]]) -> bool:
    """Whether a row's messages have left before their sender has sent or received one whose arrow stands above."""
    if row[0].kind != "message":
        return False
    sender = row[0].lane
    sent = max(message.step for message in row)
    for other in rows_above:
        messages = [each for each in other if each.kind == "message"]
        steps = [each.ended for each in messages if each.to == sender and each.fate in ARRIVES]
        steps += [each.step for each in messages if each.lane == sender]
        if steps and min(steps) > sent:
            return True
    return False


def _note_lines(still: Still, width: int) -> list[str]:
    """The author's notes, each followed by its table."""
    lines: list[str] = []
    for number, note in enumerate(still.notes, 1):
        lines += wrapped(f"({number}) {note}", width)
        if number in still.tables:
            lines += [shortened(line, width) for line in _table_lines(still.tables[number])]
    return lines


def _table_lines(table: Table) -> list[str]:
    """A table with its columns lined up. A box over several columns is written into each of them."""
    texts = [["", *table.heads, ""]] if any(table.heads) else []
    for row in table.rows:
        cells = ["·"] * len(table.heads)
        for first, count, chip in row.boxes:
            cells[first : first + count] = [box_text(chip)] * count
        texts.append([f"{row.node} {row.role}", *cells, tr(", ").join(words_beside(row))])
    if any(table.feet):
        texts.append(["", *table.feet, ""])
    widths = [max(map(width_of, column)) for column in zip(*texts, strict=True)]
    lines = []
    for cells in texts:
        padded = [cell + " " * (width - width_of(cell)) for cell, width in zip(cells, widths, strict=True)]
        lines.append(f"    {' '.join(padded)}".rstrip())
    return lines
