"""Draws the views of `zk follow`: the list of requests, one step, its source code, and its record on disk.

A `Journey` is one client request with all the steps that real servers took for it. A `Sheet` is a list of colored
lines.
"""

from collections.abc import Sequence

from consensus_lab.board.slide import Frame, Scene, Slide
from consensus_lab.board.terminal import Span, Spot, draw_picture
from consensus_lab.board.text import printable, shortened, wrapped
from consensus_lab.language.line_breaks import padded
from consensus_lab.language.sentences import tr
from consensus_lab.language.typed_commands import runnable
from consensus_lab.presentation.journey import Journey
from consensus_lab.presentation.picture import Board, Grid
from consensus_lab.tui.board.sheet import MARGIN, Sheet

UNLIMITED_HEIGHT = 1000
"""A number of lines that is enough for all fields of any packet."""
DIAGRAM_WIDTH = 78
DIAGRAM_LINES = 14
"""The least room for three servers' chains of processors."""
DESCRIPTION_LINES = 4
"""The lines that are kept for the description of a step, so that what stands below it does not jump."""


def _blank_line() -> Sheet:
    return Sheet([[]])


def _add_row(
    sheet: Sheet, text: str, width: int, tone: str, click_value: object = None, *, chosen: bool = False
) -> None:
    """Add one line in the color `tone` to a sheet. A click anywhere on the line reports `click_value` to the screen."""
    sheet.places.append(Spot(x=0, y=len(sheet.lines), width=width, height=1, what=click_value))
    pointer = Span("▸" if chosen else " ", "amber")
    sheet.lines.append([pointer, Span(printable(text), tone, bold=chosen)])


def _visible_indexes(center: int, count: int, rows: int) -> range:
    """Choose which of `count` items to show in so many rows, with the item `center` as near the middle as it can be."""
    last_possible_start = count - rows
    start = max(min(center - rows // 2, last_possible_start), 0)
    return range(start, min(start + rows, count))


def requests(journeys: Sequence[Journey], chosen: int, width: int, height: int) -> Sheet:
    """Draw a table of the recorded requests, the newest last. A click on a row reports the index of its request."""
    headings = (tr("time"), tr("server"), tr("session"), tr("request"), tr("reply"), "zxid")
    # A wide terminal has room for whole session ids. The request gets what the other columns leave, within limits.
    session_width = 18 if width > 110 else 9
    request_width = min(max(width - 64, 12), 50)
    column_widths = (8, 6, session_width, request_width, 12, 20)

    sheet = Sheet().say(tr("Pick a request to follow"), width, bold=True)
    _add_row(sheet, _table_line(headings, column_widths), width, "grey")
    for index in _visible_indexes(chosen, len(journeys), max(height - 2, 1)):
        row = journeys[index].listed()  # A journey is one request, and this is its row in the table.
        tone = "red" if row.has_failed else "ink"
        _add_row(sheet, _table_line(row.cells, column_widths), width, tone, click_value=index, chosen=index == chosen)
    if not journeys:
        sheet.say(tr("No requests yet. Send one with any client."), width)
    return sheet


def _table_line(cells: Sequence[str], column_widths: Sequence[int]) -> str:
    """Cut or pad each cell to the width of its column."""
    parts = []
    for text, column_width in zip(cells, column_widths, strict=True):
        parts.append(padded(shortened(printable(text), column_width), column_width))
    return " ".join(parts)


def _draw_board(board: Board, width: int) -> Sheet:
    """Draw a picture that belongs to no simulated run, such as the fields of a packet. Empty lines are dropped."""
    scene = Scene(board, (), details=True)
    # The renderer draws only slides, so we wrap the board in one that has no title, no sentence and no rounds.
    slide = Slide(title="", scene=scene, frame=Frame((scene,)), sentence="", narration="", at=0, last=0, names=())
    height = len(board.body.rows) + 2 if isinstance(board.body, Grid) else UNLIMITED_HEIGHT
    drawing = draw_picture(slide, width, height)
    return Sheet([line for line in drawing.lines if any(span.text.strip() for span in line)])


def _draw_diagram(journey: Journey, step_index: int, width: int) -> Sheet | None:
    """Draw a step in the chains of processors. None if the request has no such picture, or if that does not fit."""
    # The boxes are measured for all steps, so that they stay in their places.
    boards = [journey.diagram(index) for index in range(len(journey.steps))]
    scenes = tuple(Scene(board, ()) for board in boards if board)
    if not scenes or width < DIAGRAM_WIDTH:
        return None
    slide = Slide("", scenes[step_index], Frame(scenes), sentence="", narration="", at=0, last=0, names=())
    return Sheet(draw_picture(slide, width, DIAGRAM_LINES).lines)


def _picture_and_description(journey: Journey, step_index: int, width: int, *, as_table: bool = False) -> Sheet:
    """Draw a request's heading, the picture of one step, what happens in it, and which code does that."""
    step = journey.told(step_index)  # its time, its sentence, and the name of its code
    # A `Sheet` is a list of lines. `say` adds a paragraph to it, and `add` the lines of another sheet.
    sheet = Sheet().say(printable(journey.heading()), width, bold=True)
    diagram = None if as_table else _draw_diagram(journey, step_index, width)
    sheet.add(diagram or _draw_board(journey.picture(step_index), width))

    step_label = tr("Step {at}/{last}, {time}:", at=step_index + 1, last=len(journey.steps), time=step.time)
    description = _blank_line()
    description.say(printable(f"{step_label} {step.sentence}"), width, "amber", bold=True)
    description.say(printable(step.code), width)
    height = max(len(description.lines), 1 + DESCRIPTION_LINES)
    return sheet.add(description.to(height))  # `to` pads with empty lines, so that what follows does not jump.


def on_a_slide(journey: Journey, step_index: int, width: int, height: int) -> Sheet:
    """Draw one step of a request for a lecture. Later steps are not listed, so the audience can predict them."""
    top_margin = Sheet().to((height - 22) // 2)  # This centers a step of about 22 lines.
    return top_margin.add(_picture_and_description(journey, step_index, width))


def one_step(
    journey: Journey, step_index: int, key_help: str, width: int, height: int, *, as_table: bool = False
) -> Sheet:
    """Draw a step's picture, its description, its bytes, and as many of the steps around it as there is room for."""
    sheet = _picture_and_description(journey, step_index, width, as_table=as_table)
    packet = journey.packet(step_index)
    if packet:
        sheet.add(_draw_board(packet, width)).add(_blank_line())
    footer = Sheet()
    for line in journey.summary():
        footer.say(printable(line), width, "green")
    footer.say(key_help, width, "grey")

    free_rows = height - len(sheet.lines) - len(footer.lines) - 1
    if free_rows > 2:
        for index in _visible_indexes(step_index, len(journey.steps), free_rows):
            tone = "grey" if index > step_index else "ink"  # Later steps are pale.
            _add_row(sheet, _step_in_one_line(journey, index, width), width, tone, index, chosen=index == step_index)
    return sheet.above(footer, height)  # The footer stays at the bottom of the window.


def _step_in_one_line(journey: Journey, index: int, width: int) -> str:
    """A step's number, its time, and as much of its sentence as fits."""
    step = journey.told(index)
    prefix = f"{index + 1:>3} {step.time:>10}  "
    first_line, *more_lines = wrapped(step.sentence, max(width - len(prefix) - 4, 10))
    ellipsis = " …" if more_lines else ""
    return prefix + first_line + ellipsis


def _indentation(text: str) -> int:
    return len(text) - len(text.lstrip())


def _add_paragraph(sheet: Sheet, text: str, hanging_indent: int, width: int, tone: str = "ink") -> None:
    """Add a text with its own indentation. If it wraps, its other lines begin `hanging_indent` further to the right."""
    indent = min(_indentation(text), width // 2)
    line_width = max(width - indent - hanging_indent - 2 * MARGIN, 10)
    first_line, *more_lines = wrapped(text, line_width) or ("",)
    sheet.lines.append([Span(" " * (MARGIN + indent) + first_line, tone)])
    for line in more_lines:
        sheet.lines.append([Span(" " * (MARGIN + indent + hanging_indent) + line, tone)])


def source(journey: Journey, step_index: int, width: int) -> Sheet:
    """Draw the source code of a step's functions, as it was when they ran."""
    sheet = Sheet().say(printable(journey.told(step_index).code), width, "amber", bold=True)
    for location, code in journey.source(step_index):
        sheet.add(_blank_line())
        sheet.say(printable(location), width, "blue")
        for line in code.expandtabs().splitlines():
            _add_paragraph(sheet, line, hanging_indent=4, width=width)
    return sheet


def record(journey: Journey, step_index: int, width: int) -> Sheet:
    """Draw what a disk holds of the request."""
    sheet = Sheet()
    for paragraph in journey.record(step_index):
        # An indented paragraph starts with a byte offset. If it wraps, its further lines start in column 10, to the
        # right of that offset.
        indent = _indentation(paragraph.text)
        hanging_indent = max(10 - indent, 0) if indent else 0
        _add_paragraph(sheet, runnable(paragraph.text), hanging_indent, width, paragraph.tone)
    return sheet
