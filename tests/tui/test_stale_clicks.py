"""A list became shorter after it was drawn, and somebody clicks where an option was."""

from __future__ import annotations

import pytest
from rich.style import Style
from textual import events
from textual.widgets import OptionList

from consensus_lab.tui.app import SteppingApp
from tests.tui.screens import on_screen, toy_session

pytestmark = pytest.mark.long


@on_screen
async def test_a_click_on_a_removed_option_does_nothing() -> None:
    app = SteppingApp(toy_session())
    async with app.run_test() as pilot:
        options = OptionList("one")
        await app.screen.mount(options)
        click = events.Click(options, 1, 1, 0, 0, 1, False, False, False, 1, 1, Style(meta={"option": 1}))
        options.post_message(click)
        await pilot.pause()
        assert app.is_running
        assert app.return_code is None
