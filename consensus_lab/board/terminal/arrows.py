"""Draws the messages of a round in the gap between two columns of nodes.

A terminal has no slanted lines. So the messages to or from one node share a vertical line, a bus, with a branch to each
end. Up to three such nodes get a bus each; with more, as when all talk to all, there is one bus for everything.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from consensus_lab.board.slide import Arrow
from consensus_lab.board.terminal.canvas import Canvas, End, Spot
from consensus_lab.board.text import width_of
from consensus_lab.kernel import Address
from consensus_lab.kernel.picture import tone_of
from consensus_lab.language.sentences import translated

MOST_BUSES = 3


class Gap(NamedTuple):
    """The cells from `left` to `right`, and the line of each node on either side. Others are named in line `top`."""

    left: int
    right: int
    top: int
    at_left: Mapping[Address, int]
    at_right: Mapping[Address, int]

    def is_drawn(self, node: Address) -> bool:
        return node in self.at_left or node in self.at_right


Bundle = tuple[Address | None, list[Arrow]]


def bundles(arrows: Sequence[Arrow]) -> list[Bundle]:
    """The arrows by the node that they share."""
    found: list[Bundle] = []
    left = list(arrows)
    while left:
        hub = Counter(end for arrow in left for end in arrow[:2]).most_common(1)[0][0]
        found.append((hub, [arrow for arrow in left if hub in arrow[:2]]))
        left = [arrow for arrow in left if hub not in arrow[:2]]
    pairs = {frozenset(arrow[:2]) for arrow in arrows}
    is_mesh = len({arrow.name for arrow in arrows}) == 1 and len(pairs) >= len({end for pair in pairs for end in pair})
    return [(None, list(arrows))] if len(found) > MOST_BUSES or is_mesh else found


def room_for(arrows: Sequence[Arrow], whole: bool) -> int:
    """The width of a gap for these arrows with their whole labels, or with their names."""
    if not arrows:
        return 0
    return 2 * len(bundles(arrows)) + 2 + max(width_of(arrow.label if whole else arrow.name) for arrow in arrows)


def draw_arrows(canvas: Canvas, gap: Gap, arrows: Sequence[Arrow]) -> None:
    """The lines first, and then each label where there is room beside its line."""
    found = bundles([arrow for arrow in arrows if gap.is_drawn(arrow.sender) or gap.is_drawn(arrow.to)])
    first = gap.left + 2 * bool(gap.at_left)
    if found and first + 2 * len(found) > gap.right:
        found = [(None, [arrow for _, some in found for arrow in some])]
    for place, (_, some) in enumerate(found):
        x = first + 2 * place
        canvas.bus(x, _ends(gap, x, some), _tone(some))
    others = dict.fromkeys(end for _, some in found for arrow in some for end in arrow[:2] if not gap.is_drawn(end))
    canvas.put(first, gap.top, " ".join(map(translated, others)), "grey")
    for hub, some in found:
        _labels(canvas, gap, first + 2 * len(found), hub, some)


def _ends(gap: Gap, bus: int, arrows: Sequence[Arrow]) -> list[End]:
    ends = []
    for node in dict.fromkeys(end for arrow in arrows for end in arrow[:2]):
        own = [arrow for arrow in arrows if node in arrow[:2]]
        fates = {arrow.fate for arrow in own if arrow.to == node}
        if node in gap.at_right:
            x, y, tips = gap.right, gap.at_right[node], "▶▷"
        elif node in gap.at_left:
            x, y, tips = gap.left, gap.at_left[node], "◀◁"
        else:
            x, y, tips = bus, gap.top + 1, "▲△"
        tip = "" if not fates else tips[0] if "arrived" in fates else tips[1] if "flying" in fates else "✗"
        ends.append(End(x, y, tip, _tone(own), all(arrow.fate in ("flying", "lost") for arrow in own)))
    return ends


def _tone(arrows: Sequence[Arrow]) -> str:
    if all(arrow.fate == "lost" for arrow in arrows):
        return "grey"
    tones = {tone_of(arrow.label) for arrow in arrows}
    return tones.pop() if len(tones) == 1 else "ink"


def _labels(canvas: Canvas, gap: Gap, x: int, hub: Address | None, arrows: Sequence[Arrow]) -> None:
    """Equal labels are written once; different ones each at the end that they do not share."""
    is_uniform, labelled = len({arrow.label for arrow in arrows}) == 1, set[object]()
    for arrow in sorted(arrows, key=lambda arrow: _lines(gap, arrow, hub)):
        lines = _lines(gap, arrow, hub)
        canvas.spots += [Spot(x - 1, y, gap.right - x + 2, 1, arrow) for y in lines[:1]]
        if (is_uniform and labelled) or lines[0] in labelled:
            continue
        if any(_label(canvas, gap, x, y, text) for text in (arrow.label, arrow.name) for y in lines):
            labelled.add(lines[0])


def _lines(gap: Gap, arrow: Arrow, hub: Address | None) -> list[int]:
    """The lines of its two ends, the better one for a label first."""
    ends = sorted(filter(gap.is_drawn, arrow[:2]), key=lambda end: (end not in gap.at_right, end == hub))
    return [{**gap.at_left, **gap.at_right}[end] for end in ends]


def _label(canvas: Canvas, gap: Gap, x: int, y: int, text: str) -> bool:
    """Above the line of this node if that is clearly its own, or else on the line."""
    size = width_of(text)
    if x + size > gap.right:
        return False
    is_clear = y - 2 not in gap.at_right.values() and y - 1 not in gap.at_right.values()
    for line, over in ((y - 1, " " * is_clear), (y, " ─╌")):
        if line > gap.top and canvas.is_free(x, line, size, over):
            canvas.words(x, line, text, bold=True)
            return True
    return False
