"""Says in words what the signs of a picture mean: beside a line if there is room, and otherwise in a key below.

These words are written last, on cells that nothing else needs. So they never change the layout.
"""

from collections.abc import Iterator, Mapping

from consensus_lab.board.legend import box_in_words, chips_of, fate_words, legend_of_cells
from consensus_lab.board.slide import Arrow, Scene
from consensus_lab.board.terminal.arrows import TIP_TONES, TIPS
from consensus_lab.board.terminal.canvas import Area, Canvas, Span
from consensus_lab.board.text import width_of
from consensus_lab.language.sentences import tr

GAP = "   "


def explain_signs(canvas: Canvas, scene: Scene, lines: Mapping[Arrow, Area], height: int) -> None:
    """Write the words into the first `height` rows. `lines` has the level stretch of each message's line."""
    lines = {arrow: line for arrow, line in lines.items() if arrow in scene.arrows}  # A cut link is no message.
    unexplained = []
    for fate, words in fate_words().items():
        # A tear says by itself what has become of the messages that end in it.
        arrows = [arrow for arrow in lines if arrow.fate == fate and not _ends_in_tear(arrow, scene)]
        if fate == "flying":  # All dashed lines mean the same, and so many words would crowd them.
            is_explained = any(_write_beside(canvas, arrow, words, lines, height) for arrow in arrows)
        else:
            # A bare "lost" may read as one phrase with the token below it.
            texts = (tr("message lost"), words) if fate == "lost" else (words,)
            written = [any(_write_beside(canvas, arrow, text, lines, height) for text in texts) for arrow in arrows]
            is_explained = all(written)
        if not is_explained and not all(arrow.is_faint for arrow in arrows):
            unexplained.append(f"{TIPS[fate][0]} {words}")
    if not scene.details:  # The details have a whole legend.
        written_so_far = "".join(span.text for line in canvas.lines() for span in line)
        meanings = [meaning for meaning in _meanings_of_boxes(scene) if meaning not in written_so_far]
        _write_key(canvas, [*unexplained, *meanings], height - 1)


def _ends_in_tear(arrow: Arrow, scene: Scene) -> bool:
    return bool(scene.sides) and (arrow.sender, arrow.to) in scene.cuts


def _write_beside(canvas: Canvas, arrow: Arrow, words: str, lines: Mapping[Arrow, Area], height: int) -> bool:
    """Write the words above or below a message's line, where they can't be taken for those of another line."""
    line = lines[arrow]
    is_event = arrow.fate == "lost" and not arrow.is_faint
    width = width_of(words)
    lefts = range(line.left, max(line.right - width, line.left) + 1)
    rows_of_other_fates = {area.top for other, area in lines.items() if other.fate != arrow.fate}
    for y in (line.top - 1, line.top + 1):
        if y >= height or not rows_of_other_fates.isdisjoint((y - 1, y, y + 1)):
            continue
        for x in sorted(lefts, key=lambda left: abs(left + width // 2 - line.center)):
            if canvas.is_unused(x - 1, y, width + 2):
                return canvas.write(x, y, Span(words, TIP_TONES.get(arrow.fate, "grey"), bold=is_event))
    return False


def _meanings_of_boxes(scene: Scene) -> Iterator[str]:
    has_unsaved_box = any(chip.unsaved for chip in chips_of(scene))  # "writing" explains its dashes.
    # An outline means something only in contrast to a filled box.
    has_solid_box = any(chip.look == "solid" for chip in chips_of(scene))
    for chip in reversed(legend_of_cells(scene.board)):  # A legend ends with what is final, which matters most.
        is_needed = {"solid": True, "hollow": has_solid_box, "dashed": not has_unsaved_box}
        if is_needed.get(chip.look):
            yield box_in_words(chip)


def _write_key(canvas: Canvas, entries: list[str], y: int) -> None:
    """Write as many of the first entries as fit at the right end of the row `y`."""
    for count in range(len(entries), 0, -1):
        text = GAP.join(entries[:count])
        left = canvas.width - 1 - width_of(text)
        if canvas.is_unused(left - 1, y, width_of(text) + 2):
            canvas.write(left, y, Span(text, "grey"))
            return
