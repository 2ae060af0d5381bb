"""Draws what reaches across the whole picture: the strip of phases, and the tear of a partition with its verdicts."""

from collections.abc import Sequence
from itertools import accumulate

from consensus_lab.board.slide import FAILURE, Scene, SideVerdict
from consensus_lab.board.terminal.canvas import Canvas, Line, Span, centered, length_of
from consensus_lab.board.terminal.rows import Tear
from consensus_lab.board.terminal.wires import WiringSpace
from consensus_lab.board.text import shortened, width_of
from consensus_lab.kernel import CLIENT
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Phases

WIDEST_PHASE = 26
ROOM_IN_TEAR = 20
"""The columns of a tear that its verdicts leave for its title and for lost messages."""


def _phase_widths(names: Sequence[str], room: int) -> list[int]:
    """All phases are equally wide, unless that would cut a name that fits otherwise."""
    equal = min(room // len(names) - 1, WIDEST_PHASE)
    needs = [width_of(name) + 2 for name in names]
    return needs if max(needs) > equal and sum(needs) + len(names) - 1 <= room else [equal] * len(names)


def draw_phases(canvas: Canvas, phases: Phases, rows: int) -> None:
    """The names in the first row. A second row says what the current phase means, and who is in another one."""
    widths = _phase_widths(phases.names, canvas.width - 2)
    left = (canvas.width - sum(widths) - len(widths) + 1) // 2
    lefts = list(accumulate((width + 1 for width in widths), initial=left))
    for place, (name, width) in enumerate(zip(phases.names, widths, strict=True)):
        text = shortened(name, max(width - 2, 1))
        if place == phases.current:
            ground = Span(text.upper(), "blue", bold=True, filled=True)
            canvas.write(lefts[place], 0, Span("▐", "blue"), *centered([ground], width - 2, ground), Span("▌", "blue"))
        else:
            canvas.write(lefts[place], 0, *centered([Span(text, "grey")], width))
        if place < len(widths) - 1:
            canvas.write(lefts[place] + width, 0, Span("▸", "grey"))
    if rows < 2:
        return
    notes = {phases.current: Span(phases.meaning, "blue")}
    for place in sorted(set(phases.elsewhere.values()) - {phases.current}):
        nodes = [node for node, phase in phases.elsewhere.items() if phase == place]
        notes[place] = Span(shortened("▴ " + " ".join(nodes), widths[place]), "grey")
    for place, note in notes.items():
        x = lefts[place] + (widths[place] - width_of(note.text)) // 2
        canvas.write_if_unused(max(1, min(x, canvas.width - 1 - width_of(note.text))), 1, note)


def _verdict(verdict: SideVerdict, pointer: str = "") -> Span:
    sign = "✓" if verdict.has_quorum else "✗"
    return Span(f" {pointer}{sign} {verdict.text} ", "green" if verdict.has_quorum else "amber", bold=True)


def _write_from_right(canvas: Canvas, y: int, line: Line) -> bool:
    """Write a line as far to the right as there is room for it."""
    return any(canvas.write_if_unused(x, y, *line) for x in range(canvas.width - length_of(line) - 1, -1, -1))


def draw_tears(canvas: Canvas, scene: Scene, stage: WiringSpace, share: float, is_new: bool) -> None:
    """Draw each tear up to this share of the width. It leaves gaps for the lines that end in it or cross it.

    Only a new tear is filled, so that an old one does not outshine the event of the round.
    """
    for place, tear in enumerate(stage.tears):
        end = round(canvas.width * share)
        in_tear = []
        if scene.verdicts and share >= 1:
            in_tear = _draw_beside_tear(canvas, scene, tear, stage.body.left, is_first=place == 0)
        is_crowded = len(in_tear) > 1
        title = Span(f" {tr('SPLIT') if is_crowded else tr('NETWORK SPLIT')} ", bold=True, filled=is_new)
        if scene.new_cuts and not in_tear and not scene.arrows:
            words = tr("{down}, just now", down=tr("NETWORK SPLIT"))
            title = Span(f" {words} ", FAILURE, bold=True, filled=True)
        for x in range(2, end - width_of(title.text)):
            if canvas.write_if_unused(x, tear.y, title):
                break
        if in_tear:
            _draw_in_tear(canvas, in_tear, tear, is_new)
        for x in range(end):
            canvas.write_if_unused(x, tear.y, Span("╲╱"[x % 2], "grey", filled=is_new))


def _wordings(verdict: SideVerdict) -> list[SideVerdict]:
    """A verdict, and shorter ones for a tear that has little room between the lines that cross it."""
    shortest = tr("enough nodes") if verdict.has_quorum else tr("too few nodes")
    conclusion = verdict.text.replace("：", ": ").partition(": ")[2] or shortest
    return [verdict, verdict._replace(text=conclusion), verdict._replace(text=shortest)]


def _draw_beside_tear(
    canvas: Canvas, scene: Scene, tear: Tear, left: int, is_first: bool
) -> list[tuple[SideVerdict, str]]:
    """Each side has its verdict at the tear above it, except for the first, which has no such tear.

    Returns the verdicts that have no room on their sides, each with a sign that points there.
    """
    places = [(tear.below, tear.y + 1, "▼ ")]
    if is_first:
        places.append((tear.above, tear.y - 1, "▲ "))
    unplaced = []
    for side, y, pointer in places:
        if not _needs_verdict(scene, side):
            continue
        verdict = scene.verdicts[side]
        is_for_speech = scene.bubble is not None and y in tear.speech
        if is_for_speech or not _write_near(canvas, left, y, verdict):
            unplaced.append((verdict, pointer))
    return unplaced


def _needs_verdict(scene: Scene, side: int) -> bool:
    """In an old partition, only the side on which somebody speaks has a verdict."""
    if scene.details or scene.bubble is None or not scene.has_old_cuts:
        return True
    node = scene.bubble.to if scene.bubble.speaker == CLIENT else scene.bubble.speaker
    return node in scene.sides[side]


def _write_near(canvas: Canvas, left: int, y: int, verdict: SideVerdict) -> bool:
    """Write a verdict near the column `left`, unless a node stands in that row and would seem to own it."""
    if any(isinstance(spot.what, str) and spot.y <= y < spot.y + spot.height for spot in canvas.spots):
        return False
    columns = sorted(range(canvas.width), key=lambda x: abs(x - left))
    for wording in (verdict._replace(text=tr("this side has {verdict}", verdict=verdict.text)), *_wordings(verdict)):
        if any(canvas.write_if_unused(x, y, _verdict(wording)) for x in columns):
            return True
    return False


def _draw_in_tear(canvas: Canvas, verdicts: list[tuple[SideVerdict, str]], tear: Tear, is_new: bool) -> None:
    fair_share = (canvas.width - ROOM_IN_TEAR) // len(verdicts)
    for verdict, pointer in verdicts:
        spans = [_verdict(each, pointer) for each in _wordings(verdict)]
        spans = [span for span in spans if width_of(span.text) <= fair_share] or spans[-1:]
        spans.append(_verdict(verdict._replace(text=""), pointer))  # its sign and its color say the same
        if not any(_write_from_right(canvas, tear.y, [span._replace(filled=is_new)]) for span in spans):
            canvas.left_out.append(verdict.text)
