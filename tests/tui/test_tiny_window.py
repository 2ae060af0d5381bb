"""A window may be dragged to any size while a list is open."""

import pytest

from tests.tui.screens import on_screen, running, scenario, screen_text, settled

pytestmark = pytest.mark.long


@pytest.mark.parametrize(("action", "shown"), [("branches", "main"), ("app.command_palette", "type to search")])
@on_screen
async def test_an_open_list_survives_a_window_without_room_for_a_letter(action: str, shown: str) -> None:
    async with running(scenario(), (40, 12)) as (app, pilot):
        await app.run_action(action, app.stepping)
        await pilot.pause()
        await app.workers.wait_for_complete()
        for width in (5, 4, 2, 1):
            await pilot.resize_terminal(width, 3)
            await pilot.pause()
        await pilot.resize_terminal(40, 12)
        await settled(app, pilot)
        assert shown in screen_text(app)
