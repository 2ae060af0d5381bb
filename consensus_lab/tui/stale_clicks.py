"""Clicks on an option that is gone.

Textual reads the number of the clicked option from what was last drawn. If the list has become shorter since then, as a
list of search results does during typing, this number is past its end, and Textual's handler ends the app. The command
palette uses such a list, too, so `on_event` of the class itself is wrapped here.
"""

from __future__ import annotations

from typing import Any

from textual import events
from textual.widgets import OptionList

handle_event = OptionList.on_event


async def _on_event(self: OptionList, event: Any) -> None:
    if not isinstance(event, events.Click) or event.style.meta.get("option", -1) < self.option_count:
        await handle_event(self, event)


def ignore_stale_clicks() -> None:
    """Let every list of options ignore a click on an option that it no longer has."""
    OptionList.on_event = _on_event  # type: ignore[assignment,method-assign]
