"""Draws one row of arrows in a sequence diagram. Its arrows form a *fan*: they all stand for the same message.

Words that stand on a lane seem to be about that lane's node. So a label on an arrow stays between two neighboring
lanes, beside a node that it concerns. A label that is too long for that gets a row above, which hooks onto its sender.
A word such as "lost" stands at the tips of the arrows, where the message meets its fate.
"""

from __future__ import annotations

from collections.abc import Sequence
from itertools import pairwise
from typing import NamedTuple

from consensus_lab.board.legend import fate_words
from consensus_lab.board.slide import FAILURE
from consensus_lab.board.stills.events import ARRIVES, Fate
from consensus_lab.board.terminal.canvas import Canvas
from consensus_lab.board.text import shortened, width_of

TIPS = {"arrived": "▶◀", "refused": "⊘⊘", "lost": "✗✗", "flying": "▷◁", "held": "▷◁"}
"""For each fate, the tip of an arrow that points to the right, and of one that points to the left."""
FATE_TONES = {"refused": "amber", "lost": FAILURE, "held": FAILURE}
LOOP = "↻"
"""Marks a message that a node sends to itself."""

Placed = tuple[int, str]
"""The column at which some words begin, and those words."""


class Pen(NamedTuple):
    """How brightly a row is drawn."""

    shaft: str
    line_tone: str
    word_tone: str
    is_bold: bool


class Fan(NamedTuple):
    """The arrows of one row. Their ends are given as columns."""

    arrows: Sequence[tuple[int, int]]  # each from its sender to its receiver, which may be the same
    label: str
    tone: str
    fate: Fate
    remark: str = ""  # says which part of a message this is, if it is drawn in two parts
    hollow_tails: frozenset[int] = frozenset()  # the senders that have done something else since the message left

    @property
    def senders(self) -> list[int]:
        return sorted({start for start, end in self.arrows if start != end})

    @property
    def receivers(self) -> list[int]:
        return sorted({end for start, end in self.arrows if start != end})

    @property
    def left(self) -> int:
        return min(self.senders[0], self.receivers[0])

    @property
    def right(self) -> int:
        return max(self.senders[-1], self.receivers[-1])

    @property
    def meets_from_both_sides(self) -> bool:
        return len(self.receivers) == 1 and self.left < self.receivers[0] < self.right


class FanPainter:
    """Draws fans across the lanes that stand at the columns `xs`. Nothing reaches beyond `left` and `right`."""

    def __init__(self, xs: Sequence[int], left: int, right: int) -> None:
        self._xs = sorted(xs)
        self._left = left
        self._right = right

    def layout(self, fan: Fan) -> tuple[list[Placed], list[Placed], Placed | None]:
        """Where the label stands on the arrows, where their fate stands, and what has to go into the row above."""
        remark = fan.remark or fate_words().get(fan.fate, "")
        at_tips = self._beyond_tips(fan, remark)
        label = fan.label if at_tips or not remark else f"{fan.label} ({remark})"
        on_arrows = self._on_arrows(fan, label)
        if on_arrows:
            return on_arrows, at_tips, None
        if remark and not at_tips:
            on_arrows = self._on_arrows(fan, fan.label)
            at_tips = self._before_last_tip(fan, remark, taken=on_arrows)
            if on_arrows and at_tips:
                return on_arrows, at_tips, None
            at_tips = at_tips or self._on_arrows(fan, remark)
        return [], at_tips, self._hooked(fan, fan.label if at_tips else label)

    def draw_arrows(self, canvas: Canvas, y: int, fan: Fan, pen: Pen) -> None:
        """Draw the arrows over a row that has only the lanes. A lane that they merely pass stays in front of them."""
        shaft = pen.shaft if fan.fate in ARRIVES else "╌"
        passed = [x for x in self._xs if x not in (*fan.senders, *fan.receivers) and canvas.row(y)[x].text != " "]
        for x in range(fan.left, fan.right + 1):
            if x not in passed:
                canvas.put(x, y, shaft, pen.line_tone)
        tip_tone = FATE_TONES.get(fan.fate, pen.word_tone)
        rightward_tip, leftward_tip = tuple(TIPS[fan.fate])
        for x in fan.senders:
            canvas.put(x, y, "○" if x in fan.hollow_tails else "●", pen.word_tone)
        for x in fan.receivers:
            canvas.put(x, y, rightward_tip if x > fan.senders[0] else leftward_tip, tip_tone)
        for start, end in fan.arrows if fan.fate == "held" else ():  # They have not got far.
            canvas.put(start + 1 if start < end else start - 1, y, "✂", tip_tone)
        if fan.meets_from_both_sides and rightward_tip != leftward_tip:
            canvas.put(fan.receivers[0] - 1, y, f"{rightward_tip}│{leftward_tip}", tip_tone)
        for x in {start for start, end in fan.arrows if start == end}:
            beside = x - 1 if x == fan.left else x + 1
            canvas.put(beside + 1 if fan.meets_from_both_sides else beside, y, LOOP, pen.word_tone)

    def _beyond_tips(self, fan: Fan, remark: str) -> list[Placed]:
        """The remark behind the outermost tips. Nothing if it would touch the next lane behind one of them."""
        width = width_of(remark)
        placed = []
        if remark and fan.left in fan.receivers:
            limit = max((x + 2 for x in self._xs if x < fan.left), default=self._left)
            if fan.left - 1 - width < limit:
                return []
            placed.append((fan.left - 1 - width, remark))
        if remark and fan.right in fan.receivers:
            limit = min((x - 1 for x in self._xs if x > fan.right), default=self._right)
            if fan.right + 2 + width > limit:
                return []
            placed.append((fan.right + 2, remark))
        return placed

    def _before_last_tip(self, fan: Fan, remark: str, taken: Sequence[Placed]) -> list[Placed]:
        """The remark in the gap that leads to an outermost tip, unless it is too long or other words stand there."""
        for left, right in pairwise(self._xs):
            is_last_gap = left == fan.left == fan.receivers[0] or right == fan.right == fan.receivers[-1]
            is_free = not any(left < x < right for x, _ in taken)
            if is_last_gap and is_free and width_of(remark) + 2 < right - left:
                return [((left + right + 1 - width_of(remark)) // 2, remark)]
        return []

    def _on_arrows(self, fan: Fan, text: str) -> list[Placed]:
        """A text stands once on each side of the node that the arrows have in common. Nothing if it is too long."""
        has_one_sender = len(fan.senders) == 1
        hub = fan.senders[0] if has_one_sender else fan.receivers[0]
        others = fan.receivers if has_one_sender else fan.senders
        if len(fan.senders) > 1 and len(fan.receivers) > 1:
            hub = min(fan.receivers, key=lambda x: abs(x - fan.senders[0]))
        # The gap that leads to the nearest of the other ends, on each side.
        gaps = [(left, right) for left, right in pairwise(self._xs) if left in others and right <= hub][-1:]
        gaps += [(left, right) for left, right in pairwise(self._xs) if right in others and left >= hub][:1]
        if not has_one_sender and fan.fate != "arrived":  # What happens to the message happens at its receiver.
            gaps = [gap for gap in pairwise(self._xs) if hub in gap and fan.left <= gap[0] and gap[1] <= fan.right]
        width = width_of(text)
        has_loop = any(start == end for start, end in fan.arrows)
        taken = 0  # A sign beside a lane takes two cells from the label, which stays in the middle of its gap.
        if fan.meets_from_both_sides:
            taken += 2
        if has_loop and fan.left < hub < fan.right:
            taken += 2
        if fan.fate == "held":
            taken += 2
        placed = []
        for left, right in gaps:
            room = right - left - 1 - taken
            is_whole_arrow = (left, right) == (fan.left, fan.right)
            if width > room or (is_whole_arrow and width + 2 > room):  # A piece of the line must remain.
                return []
            words = f" {text} " if width + 4 <= room else text
            placed.append(((left + right + 1 - width_of(words)) // 2, words))
        return placed

    def _hooked(self, fan: Fan, label: str) -> Placed:
        """A label for the row above. It begins or ends at a sender, on the side where it hides the fewest others."""
        width = width_of(label) + 2
        options = []
        for x in fan.senders:
            options += [(x, f"╭ {label}"), (x + 1 - width, f"{label} ╮")]

        def cost(option: Placed) -> tuple[int, int, int]:
            covered = range(option[0], option[0] + width)
            cut_off = max(self._left - covered.start, 0) + max(covered.stop - self._right, 0)
            strangers = [x for x in self._xs if x in covered and x not in (*fan.senders, *fan.receivers)]
            beside_the_arrows = [x for x in covered if not fan.left <= x <= fan.right]
            return cut_off, len(strangers), len(beside_the_arrows)

        x, text = min(options, key=cost)
        if text.startswith("╭"):
            return x, shortened(text, self._right - x)
        words = shortened(label, x + width - 2 - self._left)
        return x + width - 2 - width_of(words), f"{words} ╮"
