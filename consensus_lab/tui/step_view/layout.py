"""Which panes a window has room for, and how wide the diagram is. A larger window never shows less.

The diagram gets what its lanes need. The rest is for the panes beside it: none, one column of them, or two. Panes that
processes offer (see `kernel/display.py`) come before those that every protocol has.
"""

from dataclasses import dataclass

COLUMN_WIDTH = 42
"""The width that a column of panes should have."""
LEAST_COLUMN = 38
"""The width that it must have."""
LANE_WIDTH = 15
"""The width of a lane in which most labels fit."""
LEAST_DIAGRAM_WIDTH = 82
"""With panes beside it, the diagram is at least as wide as in a terminal of 80 columns (and has a frame)."""
SHORT = 20
"""Below this height the two lines of goals, quorums and costs are hidden; the bar has a short form of them."""
TALL = 34
"""From this height on, one column has room for three panes."""


@dataclass(frozen=True)
class Layout:
    """The panes of a window. Those in `fixed` are always shown. Those in `turns` share one place, one at a time."""

    diagram: int  # the diagram's width in cells
    columns: int  # the number of columns of panes beside the diagram
    fixed: frozenset[str]
    turns: tuple[str, ...]

    def shown(self, view: str) -> frozenset[str]:
        """The visible panes: the fixed ones, and in the shared place the pane named `view`, or else the first."""
        current = view if view in self.turns else self.turns[0]
        return self.fixed | {current}


def arrange(width: int, height: int, lanes: int, offered: tuple[str, ...] = ()) -> Layout:
    """Choose the panes for a window of this size, whose diagram has one lane for each of `lanes` nodes.

    `offered` names the extra panes that the protocol's processes provide, such as a program listing.
    """
    gutter_and_scrollbar = 9  # cells
    wanted_width = max(LEAST_DIAGRAM_WIDTH, LANE_WIDTH * lanes + gutter_and_scrollbar)
    spare_width = width - wanted_width - 2 * COLUMN_WIDTH  # what is left beside the diagram and two columns of panes
    if width < LEAST_DIAGRAM_WIDTH + LEAST_COLUMN:
        # There is room for only one pane at a time.
        columns = 0
        diagram_width = width
        visible_count = 1
        by_priority = ("diagram", *offered, "nodes", "queue", "rule", "branches")
    elif spare_width < 0:
        columns = 1
        diagram_width = max(min(wanted_width, width - COLUMN_WIDTH), LEAST_DIAGRAM_WIDTH)
        visible_count = 4 if height >= TALL else 3
        by_priority = ("diagram", "nodes", *offered[:1], "queue", *offered[1:], "rule", "branches")
    else:
        columns = 2
        diagram_width = wanted_width + spare_width // 2
        visible_count = 5
        by_priority = ("diagram", "nodes", "queue", *offered, "rule", "branches")
    # The last visible place is shared by all panes that are left.
    fixed = by_priority[: visible_count - 1]
    turns = by_priority[visible_count - 1 :]
    return Layout(diagram_width, columns, frozenset(fixed), turns)
