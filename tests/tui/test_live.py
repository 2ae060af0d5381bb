"""The screen follows a run that goes on elsewhere: who watches the present stays there, and who looks back is left."""

import re
import subprocess
import sys
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from functools import partial
from unittest.mock import patch

import pytest
from textual.pilot import Pilot

from consensus_lab.protocols import zab
from consensus_lab.sim import Crash, World
from consensus_lab.sim.pickers import Seeded, steps_of
from consensus_lab.tui.board.model import BoardModel
from consensus_lab.tui.board.page import page
from consensus_lab.tui.live.app import LiveApp
from consensus_lab.tui.session import LiveSession
from tests.tui.screens import on_screen, screen_text, settled, toy_session


def live(parts: int = 4, size: int = 3) -> LiveSession:
    """A session that gets some steps each time that it asks."""
    start = toy_session().start
    steps = list(steps_of(start, Seeded(1), steps=parts * size))
    news = iter([steps[at : at + size] for at in range(0, len(steps), size)])
    return LiveSession(start, lambda: next(news, []), {}, "A live test")


def test_a_viewer_of_the_present_stays_there() -> None:
    session = live()
    assert session.cursor == 3
    assert session.grow()
    assert session.cursor == 6


def test_a_viewer_of_the_past_is_not_disturbed() -> None:
    session = live()
    session.back()
    session.grow()
    assert (session.cursor, len(session.steps)) == (2, 6)
    assert session.forward()


def test_what_a_viewer_does_in_the_present_is_a_branch() -> None:
    session = live()
    assert not session.forward()
    assert "as soon as it happens" in session.notice
    node = next(iter(session.world.machines))
    assert session.take(Crash(node))
    assert [branch.name for branch in session.branches] == ["main", f"{node} crashes"]
    session.grow()
    assert session.cursor == 4
    assert len(session.branches[0].steps) == 6


@asynccontextmanager
async def watching(session: LiveSession, view: str = "board") -> AsyncIterator[tuple[LiveApp, Pilot[None]]]:
    """The screen without its clock: each call of `look` stands for a quarter of a second."""
    app = LiveApp(session, view=view)
    with patch.object(LiveApp, "set_interval"):
        async with app.run_test(size=(80, 24)) as pilot:
            await settled(app, pilot)
            yield app, pilot


@pytest.mark.long
@on_screen
async def test_the_step_view_shows_what_is_new_and_lists_no_fault_of_the_simulator() -> None:
    async with watching(live(), "steps") as (app, pilot):
        for _ in range(3):
            app.look()
        await settled(app, pilot)
        assert "step 12/12" in screen_text(app)
        assert "crash" not in screen_text(app).splitlines()[-1]


@pytest.mark.long
@on_screen
async def test_the_board_plays_each_new_round_and_leaves_a_viewer_of_the_past_alone() -> None:
    async with watching(live(2, 20)) as (app, pilot):
        first, seen = app.rounds.at, []
        for _ in range(200):
            app.look()
            seen.append(app.rounds.at)
        assert app.rounds.deck.last > first + 2
        assert sorted({first, *seen}) == list(range(first, app.rounds.deck.last + 1))
        assert seen.count(app.rounds.deck.last - 1) == 8  # two seconds
        await pilot.press("left")
        for _ in range(20):
            app.look()
        assert app.rounds.at == app.rounds.deck.last - 1
        await settled(app, pilot)
        assert "past" in screen_text(app)
        assert not re.search("crash|split|pause|lose", screen_text(app).splitlines()[-1])
        await pilot.press("c")
        assert "In the simulator only: Crash" in screen_text(app)


@pytest.mark.long
@on_screen
async def test_under_load_the_board_skips_rounds_and_says_so() -> None:
    with patch("consensus_lab.tui.live.board.MOST_BEHIND", 2), patch("consensus_lab.tui.live.board.HURRY", 1):
        async with watching(live(2, 20)) as (app, pilot):
            for _ in range(8):
                app.look()
            await settled(app, pilot)
            assert app.rounds.at == app.rounds.deck.last - 1
            assert "rounds were skipped" in screen_text(app)


def board_text(session: LiveSession) -> str:
    return " ".join(page(BoardModel(session), None, 80, 24).plain().split())


def test_the_board_says_that_a_fault_of_the_viewer_is_not_real() -> None:
    session = live()
    assert "real servers" not in board_text(session)
    session.take(Crash(next(iter(session.world.machines))))
    assert "The real servers keep running" in board_text(session)


def test_the_board_says_how_to_follow_the_next_ensemble() -> None:
    session = live()
    assert "play --attach" not in board_text(session)
    session.goes_on = lambda: False
    assert "play --attach" in board_text(session)


@pytest.mark.long
def test_only_the_last_round_is_called_live() -> None:
    """Rounds sort the steps, so an earlier round may already have the newest step."""
    start = World.of(zab.cast(3, writes=3))
    steps, early = list(steps_of(start, Seeded(1), steps=90)), 0
    for size in range(20, len(steps)):
        model = BoardModel(LiveSession(start, partial(steps.__getitem__, slice(size)), {}, "A live test"))
        model.show(model.deck.last - 1)
        if model.session.cursor == size:
            early += 1
            assert "● live" not in page(model, None, 80, 24).plain()
    assert early


@pytest.mark.long
def test_a_live_screen_shortens_the_frames_before_textual_is_imported() -> None:
    program = (
        "import consensus_lab.zookeeper.commands, consensus_lab.zookeeper.teaching.recordings.live_screen\n"
        "from contextlib import suppress\n"
        "with suppress(AttributeError):  # This is no real session.\n"
        "    consensus_lab.tui.follow(object(), None, [], view='board', real=None)\n"
        "from textual.screen import UPDATE_PERIOD\n"
        "print(round(1 / UPDATE_PERIOD))"
    )
    assert subprocess.check_output([sys.executable, "-c", program], text=True) == "240\n"
