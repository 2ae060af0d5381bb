"""Users' text on the screen. Give Textual a `Text` and never a `str`: it reads ``[red]`` in a `str` as markup."""

from __future__ import annotations

from rich.cells import cell_len
from rich.segment import Segment
from textual.color import Color
from textual.filter import LineFilter

from consensus_lab.kernel.harmless import CONTROL_OR_BLANK


class WithoutControls(LineFilter):
    """Takes control characters out of every line that any widget draws, and leaves the line as wide as it was."""

    def apply(self, segments: list[Segment], background: Color) -> list[Segment]:
        return [_cleaned(segment) if CONTROL_OR_BLANK.search(segment.text) else segment for segment in segments]


def _cleaned(segment: Segment) -> Segment:
    return segment._replace(text=CONTROL_OR_BLANK.sub(lambda found: "?" * cell_len(found[0]), segment.text))
