"""A list became shorter after it was drawn, and somebody clicks where an option was."""

import pytest
from rich.style import Style
from textual import events

from consensus_lab.tui.app import SteppingApp
from consensus_lab.tui.screens.dialog import Options, SearchDialog
from tests.tui.screens import on_screen, toy_session

pytestmark = pytest.mark.long


@on_screen
async def test_a_click_on_a_removed_option_does_nothing() -> None:
    app = SteppingApp(toy_session())
    async with app.run_test() as pilot:
        options = Options("one")
        await app.screen.mount(options)
        click = events.Click(options, 1, 1, 0, 0, 1, False, False, False, 1, 1, Style(meta={"option": 1}))
        options.post_message(click)
        await pilot.pause()
        assert app.is_running
        assert app.return_code is None
        await app.push_screen(search := SearchDialog("", [("one", 1), ("two", 2)]))
        selected = Options.OptionSelected(search.options, search.options.options[0], 0)
        await pilot.press("t")
        search.post_message(selected)
        await pilot.pause()
        assert app.screen is search, "nor does a choice that was made before the list changed"
