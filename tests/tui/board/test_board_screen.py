"""The board on the screen: its keys and clicks, the way to the step view and back, and the start page."""

import pytest
from textual import events

from consensus_lab.plugins.catalogue import scenario_files
from consensus_lab.tui.app import SteppingApp
from consensus_lab.tui.board.screen import BoardScreen
from consensus_lab.tui.keys import BOARD_GROUPS, every_key
from consensus_lab.tui.opening import open_session
from tests.tui.screens import on_screen, running, scenario, screen_text, settled

SMALL = (80, 24)


async def burst(app: SteppingApp, pilot, *keys: str) -> None:
    """All keys at once, as a terminal sends what was typed while the program was busy."""
    for key in keys:
        app.post_message(events.Key(key, key if len(key) == 1 else None))
    await settled(app, pilot)


def place_of(app: SteppingApp, what: object) -> tuple[int, int]:
    return next((place.x, place.y) for place in app.board.canvas.sheet.places if place.what == what)


def test_every_key_of_the_board_has_its_action() -> None:
    for key in every_key(BOARD_GROUPS):
        owner, _, name = key.action.partition("(")[0].rpartition(".")
        assert hasattr(SteppingApp if owner else BoardScreen, f"action_{name}"), key


@pytest.mark.long
@on_screen
async def test_keys_move_by_rounds_and_the_step_view_is_at_the_same_moment() -> None:
    async with running(open_session("paxos/one-proposer"), SMALL, view="board") as (app, pilot):
        await burst(app, pilot, "right", "space", "pagedown", "pageup")
        assert app.rounds.at == 2
        cursor = app.session.cursor
        await burst(app, pilot, "e")
        assert f"step {cursor}/" in screen_text(app)
        await burst(app, pilot, "e", "question_mark")
        assert "the next round" in screen_text(app)
        await burst(app, pilot, "escape", "ctrl+c")
        assert (app.rounds.at, "Press q to leave." in screen_text(app)) == (2, True)
        await burst(app, pilot, "e", "g", "1", "5", "enter", "right")
        assert app.session.cursor == 16, "no key of a burst is lost"


@pytest.mark.long
@on_screen
async def test_a_teacher_breaks_things_by_key_and_by_click_and_returns() -> None:
    async with running(scenario(), SMALL, view="board") as (app, pilot):
        await pilot.click(offset=place_of(app, 2))
        await burst(app, pilot, "c", "1")
        assert not app.rounds.world.machines["p1"].up
        await pilot.click(offset=place_of(app, "p2"))
        assert "What happens to p2?" in screen_text(app)
        await burst(app, pilot, "3")
        assert app.rounds.world.network.cuts
        await burst(app, pilot, "h")
        assert not app.rounds.world.network.cuts
        await burst(app, pilot, "escape")
        assert (app.rounds.in_the_story, app.rounds.at) == (True, 2)


@pytest.mark.long
@on_screen
async def test_the_start_page_opens_a_story_and_one_comes_back_to_it() -> None:
    second = list(scenario_files())[1]
    async with running(open_session(), SMALL, view="start") as (app, pilot):
        await burst(app, pilot, "escape", "right", "down", "enter")
        assert (app.screen, app.session.name) == (app.board, second)
        await burst(app, pilot, "right", "o")
        assert f"consensus-lab play {second}" in screen_text(app)
        await burst(app, pilot, "escape")
        assert app.screen is app.board
        await burst(app, pilot, "o", "question_mark")
        assert "the next chapter" in screen_text(app)
        await burst(app, pilot, "escape")
        app.open("paxos/duel")
        app.action_start_page(returns=False)  # as a second `play` does
        await settled(app, pilot)
        assert (app.preferences.get("story"), app.screen.chosen) == ("paxos/duel", "paxos/duel")
        await burst(app, pilot, "q")
        assert app.return_code == 0


@pytest.mark.long
@on_screen
async def test_a_large_window_has_the_stage_in_its_middle_and_clicks_follow_it() -> None:
    async with running(open_session("paxos/one-proposer"), (160, 46), view="board") as (app, pilot):
        stage = app.board.sheet(110, 32).plain().splitlines()
        window = app.board.canvas.sheet.plain().splitlines()
        assert window == [""] * 7 + [(" " * 25 + line).rstrip() for line in stage]
        x, y = place_of(app, "a2")
        assert window[y + 1][x:].startswith("│ a2 │")
        await pilot.click(offset=(x, y))
        await settled(app, pilot)
        assert "a2" in app.board.menu.title


@pytest.mark.long
@pytest.mark.parametrize("size", [SMALL, (160, 45)])
@on_screen
async def test_only_in_a_large_window_does_a_lecture_ask_for_a_larger_font(size) -> None:
    async with running(open_session(), size, view="board") as (app, pilot):
        app.open("lecture/two-phase-commit")
        await settled(app, pilot)
        assert ("enlarge the font" in screen_text(app)) == (size != SMALL)


@pytest.mark.long
@on_screen
async def test_one_key_shows_the_sequence_diagram_in_which_rounds_and_faults_work() -> None:
    async with running(open_session("two-phase-commit/commits"), (100, 30), view="board") as (app, pilot):
        keys = screen_text(app).splitlines()[-1]
        assert all(words in keys for words in ("← → rounds", "l diagram", "c crash", "? help"))
        await burst(app, pilot, "right", "l", "right", "right", "left")
        assert all(words in screen_text(app) for words in ("━▶", "VoteRequest  coordinator → p1 p2"))
        await burst(app, pilot, "c", "1", "up", "question_mark", "escape")
        assert "  p1 crashes\n" in screen_text(app)
        await burst(app, pilot, "l")
        assert (app.rounds.at, "l diagram" in screen_text(app)) == (3, True)
