"""The command palette opens over a dialog, and its command may change what that dialog asks about."""

import pytest

from consensus_lab.tui.screens.dialog import close_overlays
from consensus_lab.tui.screens.palette import Palette
from tests.tui.screens import do, on_screen, running, scenario

pytestmark = pytest.mark.long


async def choose(app, pilot, name: str) -> None:
    """Open the palette, and answer it with the entry of this name."""
    await do(app, pilot, "command_palette")
    app.screen.dismiss(next(command for _, command in app.screen.matches(name) if command.name == name))
    await do(app, pilot)


@pytest.mark.soak(
    in_ci=["open paxos/duel-fields", "take the next step (also pgdn)-partition", "open paxos/duel-branches"],
    covering="each dialog and each command",
)
@pytest.mark.parametrize("dialog", ["fields", "partition", "branches"])
@pytest.mark.parametrize("command", ["open paxos/duel", "take the next step (also pgdn)"])
@on_screen
async def test_a_command_closes_the_dialog_and_a_late_answer_does_nothing(dialog: str, command: str) -> None:
    async with running(scenario(), (80, 24)) as (app, pilot):
        await do(app, pilot, dialog)
        asking = app.screen
        await choose(app, pilot, command)
        assert app.screen is app.stepping
        assert (app.session.name, app.session.cursor) in {("paxos/duel", 0), (scenario().name, 1)}
        asking.dismiss({"coordinator": []})
        await do(app, pilot)
        assert app.screen is app.stepping
        assert not app.stepping.model.fields


@pytest.mark.parametrize("command", ["theme nord", "save a screenshot (SVG) in this folder"])
@on_screen
async def test_themes_and_pictures_leave_the_dialog_open(command: str, tmp_path, monkeypatch) -> None:
    monkeypatch.chdir(tmp_path)
    async with running(scenario(), (80, 24)) as (app, pilot):
        await do(app, pilot, "fields")
        theme, asking = app.theme, app.screen
        await choose(app, pilot, command)
        assert app.screen is asking
        assert app.theme != theme or list(tmp_path.glob("*.svg"))


@on_screen
async def test_a_dialog_that_is_answered_below_the_palette_closes() -> None:
    async with running(scenario(), (80, 24)) as (app, pilot):
        await do(app, pilot, "ask_step")
        asking = app.screen
        await do(app, pilot, "command_palette")
        assert isinstance(app.screen, Palette)
        asking.dismiss(2)  # Enter was pressed first, but the palette's key has priority
        await do(app, pilot)
        assert app.screen is app.stepping
        assert app.session.cursor == 2


@on_screen
async def test_every_dialog_can_be_closed_before_it_is_drawn() -> None:
    dialogs = ("command_palette", "fields", "hide", "claims", "coverage", "help", "partition", "branches", "why")
    async with running(scenario(), (80, 24)) as (app, pilot):
        await do(app, pilot, "travel(5)")
        for dialog in (*dialogs, "catalogue", "ask_step", "run_until", "compare"):
            owner = app if dialog in ("command_palette", "catalogue") else app.stepping
            getattr(owner, f"action_{dialog}")()
            assert app.screen is not app.stepping, dialog
            close_overlays(app)
            await do(app, pilot)
            assert (app.screen, app.return_code) == (app.stepping, None), dialog
