"""The lines below the body of a picture: footnotes, the details, the cut links, and the alarm."""

from collections.abc import Iterator

from consensus_lab.board.legend import FLAT, chips_of
from consensus_lab.board.scenes import cuts_in_words
from consensus_lab.board.slide import FAILURE, Scene
from consensus_lab.board.terminal.canvas import Line, Span, centered, colored, length_of
from consensus_lab.board.terminal.fitting import abridged
from consensus_lab.board.terminal.shapes import labeled
from consensus_lab.board.text import width_of, wrapped

MOST_LEGEND_LINES = 2


def paragraph(text: str, width: int, tone: str, bold: bool = False) -> list[Line]:
    return [centered(colored(line, tone, bold), width) for line in wrapped(text, width - 2)]


def _evenly_wrapped(text: str, width: int) -> tuple[str, ...]:
    """As few lines as possible. If there are two, the second is more than a word or two."""
    lines = wrapped(text, width)
    narrower = wrapped(text, width * 3 // 4)
    return narrower if len(lines) == len(narrower) == 2 else lines


def news_of_network(scene: Scene, width: int, is_torn: bool) -> list[Line]:
    """The remarks on links that this round has cut or repaired."""
    news = [(f"✓ {scene.event}", "green")] if scene.event else []
    if scene.new_cuts and not is_torn:
        news.append((cuts_in_words(scene), FAILURE))
    badges = [
        Span(f" {line} ", tone, bold=True, filled=True) for text, tone in news for line in wrapped(text, width - 2)
    ]
    return [centered([badge], width) for badge in badges]


def alarm_lines(scene: Scene, width: int) -> list[Line]:
    """The banner that reports a violated invariant."""
    is_loud = scene.has_loud_alarm
    lines = []
    for text in _evenly_wrapped(scene.drawn_alarm, width - 2):
        alarm = Span(text, FAILURE, bold=is_loud, filled=is_loud)
        lines.append(centered([alarm], width, padding=alarm))
    return lines


def remarks_of(scene: Scene, footnotes: str, width: int, room: int, is_torn: bool) -> list[Line]:
    """The lines below a body. The note and the legend get what the others leave of `room`.

    If the picture `is_torn`, it shows a partition by itself, and needs no words for it.
    """
    warnings = news_of_network(scene, width, is_torn)
    if not is_torn and not scene.new_cuts:
        tone_of_cuts = "grey" if scene.has_old_cuts or scene.repairs else FAILURE
        warnings += paragraph(cuts_in_words(scene), width, tone_of_cuts, bold=tone_of_cuts == FAILURE)
    warnings += alarm_lines(scene, width)

    lines = paragraph(footnotes, width, "grey")
    note = scene.board.note
    if scene.details or note.tone == "red":
        text = abridged(note.text, width - 2, room - len(warnings))
        lines += paragraph(text, width, FAILURE if note.tone == "red" else note.tone, bold=note.tone != "grey")
    if scene.details:
        spare = min(room - len(lines) - len(warnings), MOST_LEGEND_LINES)
        lines += _legend(scene, width)[: max(spare, 0)]
    return [*lines, *warnings]


def _legend_entries(scene: Scene) -> Iterator[Line]:
    """The meaning of the boxes, those in sight first."""
    looks_in_sight = {chip.look for chip in chips_of(scene)}
    for chip in sorted(scene.board.legend, key=lambda chip: chip.look not in looks_in_sight):
        left, right = tuple(FLAT[chip.look])
        words = Span(labeled(chip), chip.tone, filled=chip.look == "solid")
        yield [Span(left, chip.tone), words, Span(right, chip.tone)]


def _legend(scene: Scene, width: int) -> list[Line]:
    gap = Span("   ")
    lines: list[Line] = []
    for entry in _legend_entries(scene):
        if lines and length_of(lines[-1]) + width_of(gap.text) + length_of(entry) <= width - 2:
            lines[-1] += [gap, *entry]
        elif length_of(entry) <= width - 2:
            lines.append(entry)
    return [centered(line, width) for line in lines]
