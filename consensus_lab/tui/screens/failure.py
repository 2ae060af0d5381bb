"""The picture of a failing exercise, which the screen shows before the run that the grader has saved."""

from pathlib import Path

from textual.binding import Binding

from consensus_lab.board.terminal import Span
from consensus_lab.board.terminal.comparison import draw_comparison
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.comparison import Comparison
from consensus_lab.tui.board.sheet import Sheet, SheetOverlay


class FailureScreen(SheetOverlay):
    """Three panels: before, what the student's code did, and what must happen. The run lies below this screen."""

    BINDINGS = [
        Binding("enter,space,escape,right", "dismiss(None)"),
        Binding("A", "again(False)"),
        Binding("G", "again(True)"),
        Binding("q", "app.quit"),
        Binding("down", "scroll(1)"),
        Binding("up", "scroll(-1)"),
    ]

    def __init__(self, picture: Comparison) -> None:
        super().__init__()
        self._picture = picture

    def sheet(self, width: int, height: int) -> Sheet:
        panels = Sheet()
        drawn = [[Span(" "), *line] for line in draw_comparison(self._picture, width - 2)]
        verdict = Sheet().say(self._picture.reason, width, bold=True).lines
        # A project's report is longer than the screen, so its verdict would be out of sight below it.
        panels.lines += [*verdict, [], *drawn] if self._picture.sections else [*drawn, [], *verdict]
        keys = Sheet().say(tr("⏎ step through this run   A run again   G debug   q quit"), width, "grey")
        return panels.above(keys, height)

    async def action_again(self, debugs: bool) -> None:
        """Run the trace again, or debug it. The code may have changed since the picture was drawn, so it closes."""
        self.dismiss(None)
        await self.app.run_action(f"again({debugs})")


def failure_screen(source: str | None) -> FailureScreen | None:
    """The screen for a trace beside which the grader has stored a picture. None for anything else."""
    if not source or not source.endswith(".trace"):
        return None
    from consensus_lab.grading.pictures.files import stored_picture  # Only a trace pays for the grader's imports.

    picture = stored_picture(Path(source))
    return FailureScreen(picture) if picture else None
