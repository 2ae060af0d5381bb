"""What lies under and above the nodes: lanes, the torn ground of a partition, and the strip of phases."""

from collections.abc import Sequence
from functools import cache, lru_cache
from itertools import pairwise
from math import sin

from consensus_lab.board.slide import Scene
from consensus_lab.board.svg.parts import NETWORK, Canvas, Fragment, Layer, centered, column, flow, text
from consensus_lab.board.svg.shapes import Box, Size, path, rectangle
from consensus_lab.board.svg.symbols import marked
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Phases

TEAR = 30
"""The height of the gap between two sides, with its teeth."""
TOOTH = 18
"""The width of one tooth."""


@lru_cache(maxsize=1 << 8)
def lane_outline(width: float, height: float, radius: float, tint: str, *, is_lit: bool) -> str:
    """A lane from (0, 0), whose left end curves around its node."""
    left = round(min(radius, height / 2))
    right = round(min(10, height / 2))
    outline = f"M{left} 0H{width - right:.0f}q{right} 0 {right} {right}V{height - right:.0f}q0 {right} {-right} {right}"
    outline += f"H{left}a{left} {left} 0 0 1 {-left} {-left}V{left}a{left} {left} 0 0 1 {left} {-left}"
    if is_lit:
        return path(outline, "lane") + path(outline, "lit")
    return path(outline, "lane") + (path(outline, f"wash {tint}") if tint else "")


def verdict_words(scene: Scene, side: int | None, size: Size, room: float) -> Fragment:
    """Whether a side of the partition can go on, if the scene says so."""
    if side is None or side >= len(scene.verdicts):
        return Fragment()
    verdict = scene.verdicts[side]
    return text(verdict.text, size.small, "green" if verdict.has_quorum else "amber", room, bold=True, align=1)


def draw_sides(canvas: Canvas, scene: Scene, edges: Sequence[float], lanes_left: float, *, is_new: bool) -> None:
    """Tint each side, and tear the ground between them. Side i lies between ``edges[i]`` and ``edges[i + 1]``."""
    size = canvas.size
    for side, (top, bottom) in enumerate(pairwise(edges)):
        tint = "grey"
        if side < len(scene.verdicts):
            tint = "green" if scene.verdicts[side].has_quorum else "warm"
        ground = rectangle(Box(0, top, size.width, bottom), f"wash {tint}", 0)
        data = [("nodes", " ".join(scene.sides[side]))]
        canvas.add(f"side {side}", ground, layer=Layer.GROUND, owner=NETWORK, classes="side", data=data)
    for number, y in enumerate(edges[1:-1]):
        label = text(tr("network split"), size.least, "ink", bold=True)
        if is_new:
            label = marked(text(tr("network split"), size.font, "ink", bold=True))
        x = max(lanes_left + 12 + label.width / 2, (lanes_left + size.width) / 2)
        svg = path(_tear(size.width), "tear") + centered(label, x, 0)
        canvas.add(f"tear {number}", svg, (0, y), layer=Layer.LANES, owner=NETWORK)
        canvas.taken.append(Box(x - label.width / 2, y - TEAR / 2, x + label.width / 2, y + TEAR / 2))


@cache
def _tear(width: int) -> str:
    """A band around the height 0 with two ragged edges that fit each other."""
    xs = [*range(0, width, TOOTH), width]
    teeth = [(x, (2 if number % 2 else -2) + 1.4 * sin(number * 2.3)) for number, x in enumerate(xs)]
    half = TEAR / 2 - 3
    corners = [(x, y - half) for x, y in teeth] + [(x, y + half) for x, y in reversed(teeth)]
    return "M" + " ".join(f"{x} {y:.0f}" for x, y in corners) + "Z"


def strip_of(phases: Phases, size: Size) -> Fragment:
    """The phases in a row of arrows, of which the current one is outlined. If they do not fit, it stands alone."""
    point = 6 if size.is_narrow else 12
    font = size.least if size.is_narrow else size.small
    shown = dict(enumerate(phases.names))
    needs = {index: text(name, font, "ink", bold=True).width + point + 6 for index, name in shown.items()}
    if sum(needs.values()) + point > size.inner:
        shown = {index: name for index, name in shown.items() if index == phases.current}
        needs = dict.fromkeys(shown, 0)
    meaning_width = text(phases.meaning, size.least, "ink").width + 10
    if not size.is_narrow and phases.current in needs:
        needs[phases.current] += min(meaning_width, size.inner - point - sum(needs.values()))
    spare = (size.inner - point - sum(needs.values())) / max(1, len(shown))

    faces = {}
    for index, name in shown.items():
        room = needs[index] + spare - point - 6
        is_current = index == phases.current
        ink = "ink" if is_current else "grey"
        others = tr(", ").join(node for node, phase in phases.elsewhere.items() if phase == index and not is_current)
        remark = phases.meaning if is_current and not size.is_narrow else others
        heading = text(name, font, ink, room, bold=is_current, align=0.5)
        faces[index] = flow([heading, text(remark, size.least, ink, room, align=0.5)], room, gap=8, align=0.5)
    height = max([0 if size.is_narrow else 20, *(face.height for face in faces.values())]) + 6

    svg = ""
    x = 0.0
    for index, face in faces.items():
        width = needs[index] + spare - 3
        notch = f"l{point} {-height / 2:.0f}" if x else ""
        outline = f"M{x:.0f} 0h{width:.0f}l{point} {height / 2:.0f}l{-point} {height / 2:.0f}H{x:.0f}{notch}Z"
        svg += path(outline, "tinted ink" if index == phases.current else "wash grey")
        svg += centered(face, x + (width + point * 1.4) / 2, height / 2)
        x += width + 3
    meaning = text(phases.meaning if size.is_narrow else "", size.least, "ink", size.inner, align=0.5)
    return column([Fragment(svg, size.inner, height), meaning], align=0.5, gap=2)
