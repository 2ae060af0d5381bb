"""Motion and details on the board's screen. The tests advance the motion themselves, so its timer never fires."""

import pytest

from consensus_lab.tui.app import SteppingApp
from consensus_lab.tui.board import motion
from consensus_lab.tui.opening import open_session
from tests.tui.board.test_board_screen import SMALL, burst
from tests.tui.screens import on_screen, running, screen_text

pytestmark = pytest.mark.long


@pytest.fixture
def _watched(monkeypatch: pytest.MonkeyPatch) -> None:
    """Let a screen without a terminal move like any other, with one frame in an hour."""
    monkeypatch.setattr(SteppingApp, "is_watched", True)
    monkeypatch.setattr(motion, "FRAME_SECONDS", 3600)


@pytest.mark.usefixtures("_watched")
@on_screen
async def test_a_key_never_waits_and_going_back_shows_the_still() -> None:
    async with running(open_session("raft/normal"), SMALL, view="board") as (app, pilot):
        app.animation_level = "full"
        await burst(app, pilot, "right", "right")
        assert (app.rounds.at, app.board.motion.progress) == (2, 0)
        app.board.motion.advance(0.5)
        assert 0 < app.board.motion.progress < 1
        assert "voted for s1" not in app.board.canvas.sheet.plain()
        await burst(app, pilot, "y")  # a key without an action
        assert app.board.motion.progress == 1
        assert "voted for s1" in screen_text(app)
        await burst(app, pilot, "right", "left")
        assert (app.rounds.at, app.board.motion.progress) == (2, 1)


@pytest.mark.usefixtures("_watched")
@on_screen
async def test_motion_can_be_switched_off_by_a_key_and_by_textuals_setting() -> None:
    async with running(open_session("raft/normal"), SMALL, view="board") as (app, pilot):
        app.animation_level = "full"
        await burst(app, pilot, "M", "right")
        assert (app.board.motion.progress, app.preferences.get("motion")) == (1, False)
        await burst(app, pilot, "M", "right")
        assert app.board.motion.progress == 0
        app.animation_level = "none"  # as TEXTUAL_ANIMATIONS=none sets it
        await burst(app, pilot, "right")
        assert (app.rounds.at, app.board.motion.progress) == (3, 1)


@on_screen
async def test_details_are_one_key_away_and_stay_on_a_branch() -> None:
    async with running(open_session("raft/normal"), SMALL, view="board") as (app, pilot):
        await burst(app, pilot, "right", "right")
        assert "RequestVote" not in screen_text(app)
        await burst(app, pilot, "d")
        assert "RequestVote" in screen_text(app)
        await burst(app, pilot, "c", "1")
        assert (app.rounds.in_the_story, app.rounds.slide.scene.details) == (False, True)
        await burst(app, pilot, "d")
        assert not app.rounds.slide.scene.details
