"""Keys that come in a burst take effect in their order, each on the screen that the one before has left.

Textual sends a key to the focused widget, from which it rises to the app, and only then is its action run. By then the
keys after it have been sent to the same widget: of ``g15⏎`` the dialog that ``g`` opens would get nothing. So here the
action of a key is run at once, and the next key waits until a dialog has opened, or has taken its key.
"""

from __future__ import annotations

import asyncio
from typing import Any

from textual import events
from textual.app import App
from textual.widgets import Input

TURNS = 40
"""Turns of the event loop for a dialog to take a key. That needs a few: from its widget to the dialog, and to close."""


class KeysInOrder(App[None]):
    """An app that loses no key."""

    async def on_event(self, event: Any) -> None:
        if isinstance(event, events.InputEvent) and not self.screen_stack:
            return  # the app is ending, and Textual would raise
        if not isinstance(event, events.Key) or event.is_forwarded:
            await super().on_event(event)
            return
        screen = self.screen
        while not screen.is_mounted and screen.is_running:  # noqa: ASYNC110 - Textual's event for this is private
            await asyncio.sleep(0)
        by_textual = isinstance(self.focused, Input) or event.key == "escape" or not self.app_focus
        bound = None if by_textual else self.active_bindings.get(event.key)
        if bound is None or not await self.run_action(bound.binding.action, bound.node):
            await super().on_event(event)
        if len(self.screen_stack) > 1 or self.screen is not screen:
            for _ in range(TURNS):
                await asyncio.sleep(0)
