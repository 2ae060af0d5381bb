"""The screen follows a run that goes on elsewhere: who watches the present stays there, and who looks back is left."""

from __future__ import annotations

import pytest

from consensus_lab.sim import Crash
from consensus_lab.sim.pickers import Seeded, steps_of
from consensus_lab.tui.board.model import BoardModel
from consensus_lab.tui.board.page import page
from consensus_lab.tui.session import LiveSession
from tests.tui.screens import on_screen, running, screen_text, toy_session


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
    assert [branch.name for branch in session.branches] == ["main", f"crash {node}"]
    session.grow()
    assert session.cursor == 4
    assert len(session.branches[0].steps) == 6


@pytest.mark.long
@on_screen
async def test_the_screen_shows_what_is_new() -> None:
    session = live()
    async with running(session) as (app, pilot):
        while len(session.steps) < 12:
            await pilot.pause(0.05)
        assert "step 12/12" in screen_text(app)


def board_text(session: LiveSession) -> str:
    return " ".join(page(BoardModel(session), None, 80, 24).plain().split())


def test_the_board_says_that_a_fault_of_the_viewer_is_not_real() -> None:
    session = live()
    assert "real servers" not in board_text(session)
    session.take(Crash(next(iter(session.world.machines))))
    assert "The real servers go on" in board_text(session)


def test_the_board_says_how_to_follow_the_next_ensemble() -> None:
    session = live()
    assert "play --attach" not in board_text(session)
    session.goes_on = lambda: False
    assert "play --attach" in board_text(session)
