"""The line on standard error that shows how far a long command is."""

import sys
import time
from contextlib import AbstractContextManager
from typing import TYPE_CHECKING

from consensus_lab.cli import is_terminal

if TYPE_CHECKING:
    from rich.progress import Progress

EVERY = 0.1
"""Seconds between two drawings of the line."""


class ProgressLine(AbstractContextManager["ProgressLine"]):
    """A context manager that shows a text, with a progress bar if the total is known, and erases both at its end.

    It writes nothing unless standard error is a terminal. Print nothing else until it has ended.

    Only `show` draws. Rich would draw from a thread and replace `sys.stdout` and `sys.stderr`, but searches, sweeps
    and graders fork: a child would inherit those streams, and any lock that the thread held at that moment.
    """

    def __init__(self, total: int | None = None, *, with_time: bool = True) -> None:
        self.visible = is_terminal(sys.stderr)
        self._with_time = with_time  # whether an estimate of the remaining time follows the bar
        self._total = total
        self._progress: Progress | None = None
        self._last_drawn = float("-inf")

    def __exit__(self, *exception: object) -> None:
        if self._progress is not None:
            self._progress.stop()

    @property
    def due(self) -> bool:
        """Whether `show` would draw now. Ask this first if making the text takes time."""
        return self.visible and time.monotonic() - self._last_drawn >= EVERY

    def show(self, text: str, done: int = 0, total: int | None = None) -> None:
        """Draw the line, at most ten times a second. Give `total` in each call if it was not known at the start."""
        if not self.due:
            return
        if total is None:
            total = self._total
        if self._progress is None:
            self._progress = _rich_progress(with_bar=total is not None, with_time=self._with_time)
            self._progress.add_task(text, total=total, completed=done)
            self._progress.start()
            self._progress.console.show_cursor()  # Otherwise it would stay hidden after Ctrl-Z or a kill.
        else:
            task = self._progress.task_ids[0]
            self._progress.update(task, description=text, completed=done, total=total, refresh=True)
        self._last_drawn = time.monotonic()


def _rich_progress(*, with_bar: bool, with_time: bool) -> Progress:
    """Make the display of Rich. It is imported only here, so that a command without a terminal starts faster."""
    from rich.console import Console
    from rich.progress import BarColumn, MofNCompleteColumn, Progress, TextColumn, TimeRemainingColumn

    console = Console(stderr=True)
    bar = (BarColumn(bar_width=20), MofNCompleteColumn()) if with_bar else ()
    remaining_time = (TimeRemainingColumn(),) if with_bar and with_time else ()
    return Progress(
        *bar,
        *remaining_time,
        TextColumn("{task.description}", markup=False),
        console=console,
        transient=True,
        auto_refresh=False,
        redirect_stdout=False,
        redirect_stderr=False,
        disable=not console.is_interactive,  # TERM=dumb cannot erase a line
    )
