"""The screen on which one picks a recorded request and steps through its life. Any app can push it."""

import asyncio
import time
from collections.abc import Sequence
from math import inf

from textual.binding import Binding

from consensus_lab.board.text import printable
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.journey import Journey, Journeys
from consensus_lab.tui.board.sheet import Canvas, Sheet, SheetOverlay
from consensus_lab.tui.request import sheets

POLL_SECONDS = 0.5  # how often the screen looks for new requests
REST = 4  # after a read, the screen waits at least so many times as long as that has taken
PAGE = 10  # how many lines Page Up and Page Down scroll
ALL = 1_000_000  # Home and End move by this many steps, which is more than any request has


class RequestScreen(SheetOverlay):
    """Shows the client requests that real servers have recorded, and keeps reading while they record more.

    A `Journey` is one request with all the steps that the servers took for it. The screen has four views: the "list" of
    all requests, one "step" of a request, and that step's "source" code or its "record" on disk. Escape goes back by
    one view, and closes the screen from the list.
    """

    BINDINGS = [
        Binding("left", "move(-1)"),
        Binding("right,space", "move(1)"),
        Binding("pageup", f"scroll(-{PAGE})"),
        Binding("pagedown", f"scroll({PAGE})"),
        Binding("home", f"move(-{ALL})"),
        Binding("end", f"move({ALL})"),
        Binding("up", "scroll(-1)"),
        Binding("down", "scroll(1)"),
        Binding("enter", "enter"),
        Binding("w", "only_writes"),
        Binding("t", "table"),
        Binding("s", "open('source')"),
        Binding("d", "open('record')"),
        Binding("escape,q", "back"),
    ]

    def __init__(self, journeys: Journeys, *, is_outdated: bool = False) -> None:
        """With `is_outdated`, the requests that were read earlier are not shown."""
        super().__init__()
        self.journeys = journeys
        self._is_outdated = is_outdated
        self.view = "list"
        self.journey: Journey | None = None  # the chosen request; with None, the list points at whichever is newest
        self.at = 0  # the index of the step in sight
        self.only_writes = False
        self.as_table = False  # The table is smaller than the diagram, which leaves room for the bytes.
        self._next_read = 0.0  # the earliest time for the next read; infinite during a read

    def on_mount(self) -> None:
        self.set_interval(POLL_SECONDS, self._read_soon)
        self._read_soon()

    def _read_soon(self) -> None:
        """Start reading new requests in the background, unless the previous read is running or too recent."""
        if time.monotonic() >= self._next_read:
            self._next_read = inf
            self.run_worker(self._read_new_requests())

    async def _read_new_requests(self) -> None:
        """Read what has been recorded since the last time. A thread does that, so that keys are answered meanwhile."""
        began = time.monotonic()
        has_changed = await asyncio.to_thread(self.journeys.read)
        if has_changed or self._is_outdated:
            self._is_outdated = False
            self._update_chosen_journey()
            self.draw()
        ended = time.monotonic()
        self._next_read = ended + REST * (ended - began)

    def _update_chosen_journey(self) -> None:
        """Replace the chosen request with its newly read version, and stay at the same step.

        If the recordings no longer have the request or some of its steps, the old version stays on the screen.
        """
        old = self.journey
        if old is None:
            return
        new = next((journey for journey in self.journeys.all if journey.key == old.key), old)
        if len(new.steps) < len(old.steps):
            return
        step_in_sight = old.steps[self.at]
        self.journey = new
        if step_in_sight in new.steps:
            self.at = new.steps.index(step_in_sight)

    def _listed(self) -> tuple[Sequence[Journey], int]:
        """Return the requests that the list shows, and the index of the chosen one, which by default is the newest."""
        listed = [] if self._is_outdated else list(self.journeys.all)
        if self.only_writes:
            listed = [journey for journey in listed if journey.is_write]
        if self.journey is not None:
            for index, journey in enumerate(listed):
                if journey.key == self.journey.key:
                    return listed, index
        return listed, len(listed) - 1

    def sheet(self, width: int, height: int) -> Sheet:
        if self.view == "list" or self.journey is None:
            return self._list_sheet(width, height)
        if self.view == "step":
            more_keys = f"{tr('d record on disk')}   " if self.journey.has_record else ""
            if self.journey.diagram(self.at):
                more_keys += f"{tr('t diagram') if self.as_table else tr('t table, bytes')}   "
            keys = tr("← → steps   s source   {disk}esc all requests", disk=more_keys)
            return sheets.one_step(self.journey, self.at, keys, width, height, as_table=self.as_table)
        if self.view == "record":
            body = sheets.record(self.journey, self.at, width)
        else:
            body = sheets.source(self.journey, self.at, width)
        footer = Sheet().say(tr("esc back to the step"), width, "grey")
        return body.above(footer, height)

    def _list_sheet(self, width: int, height: int) -> Sheet:
        footer = Sheet().say(printable(self.journeys.problem), width, "red")
        filter_key = tr("w all requests") if self.only_writes else tr("w only writes")
        footer.say(tr("↑ ↓ choose   ⏎ follow it   {which}   esc leave", which=filter_key), width, "grey")
        if self._is_outdated:
            return Sheet().say(tr("Reading the latest requests…"), width).above(footer, height)
        listed, chosen_index = self._listed()
        table = sheets.requests(listed, chosen_index, width, height - len(footer.lines))
        return table.above(footer, height)

    # -- keys ----------------------------------------------------------------------------------------------------------

    def _switch_view(self, view: str) -> None:
        """Show this view, scrolled to its top."""
        self.view = view
        self.canvas.scrolled = 0

    def action_move(self, by: int) -> None:
        """Go to another request in the list, or to another step of the chosen request."""
        if self.view == "list":
            listed, chosen_index = self._listed()
            index = chosen_index + by
            if listed and index < len(listed) - 1:
                self.journey = listed[max(index, 0)]
            else:
                self.journey = None  # At its end, the list follows each new request.
            self.at = 0
        elif self.journey is not None:
            self.at = max(0, min(self.at + by, len(self.journey.steps) - 1))
        # The view of a record is left. Any other view stays, and scrolls back to its top.
        self._switch_view("step" if self.view == "record" else self.view)

    def action_scroll(self, by: int) -> None:
        """Scroll the view. If it cannot scroll any further, go to another request or step instead."""
        old_offset = self.canvas.scrolled
        super().action_scroll(by)
        if self.canvas.scrolled == old_offset and self.view in ("list", "step"):
            self.action_move(by)

    def action_enter(self, place: int | None = None) -> None:
        """Open the chosen request, or go to its next step. After a click, `place` is the index of the clicked row."""
        if self.view != "list":
            self.action_move(1 if place is None else place - self.at)
            return
        listed, chosen_index = self._listed()
        if listed:
            index = chosen_index if place is None else min(place, len(listed) - 1)
            self.journey = listed[index]
            self.at = 0
            self._switch_view("step")

    def action_only_writes(self) -> None:
        if self.view == "list":
            self.only_writes = not self.only_writes

    def action_table(self) -> None:
        if self.view == "step":
            self.as_table = not self.as_table
            self._switch_view("step")

    def action_open(self, view: str) -> None:
        """Open the "source" or the "record" of the step in sight. The same key closes it again."""
        if self.view == "list" or self.journey is None:
            return
        if view == "source" or self.journey.has_record:
            self._switch_view("step" if self.view == view else view)

    def action_back(self) -> None:
        if self.view == "list":
            self.dismiss()
        elif self.view == "step":
            self._switch_view("list")
        else:
            self._switch_view("step")

    def on_canvas_picked(self, event: Canvas.Picked) -> None:
        if isinstance(event.what, int):
            self.action_enter(event.what)
