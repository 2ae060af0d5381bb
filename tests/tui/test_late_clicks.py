"""A click may arrive when what it has hit is gone. The random walk has found these."""

import pytest
from textual import events

from consensus_lab.tui.opening import open_session
from consensus_lab.tui.step_view.widgets.pane import Pane
from tests.tui.screens import on_screen, running

pytestmark = pytest.mark.long


@on_screen
async def test_a_click_on_the_story_before_is_ignored() -> None:
    async with running(open_session("paxos/duel")) as (app, _):
        click = Pane.Picked("a3", app.stepping.model)
        app.open("two-phase-commit/commits")
        app.stepping.on_pane_picked(click)
        assert app.stepping.model.node == "coordinator"


@on_screen
async def test_a_click_while_the_app_ends_is_ignored() -> None:
    async with running(open_session("paxos/duel")) as (app, _):
        pass
    await app.on_event(click := events.MouseDown(None, 1, 1, 0, 0, 1, False, False, False, 1, 1))
    assert not click.is_forwarded
