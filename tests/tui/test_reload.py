"""After an edit the session is loaded again at the same step, and a trace says where it is no longer as recorded."""

from pathlib import Path

import pytest

from consensus_lab.sim import Crash
from consensus_lab.tui.opening import load_again, open_session
from tests.tui.screens import on_screen, running, screen_text, take_away

STORY = """title: Mine
protocol: two-phase-commit
cast: participants=2, participant=mine.py:Mine

run
"""
CLASS = """
from consensus_lab.protocols.two_phase_commit.participant import Participant

class Mine(Participant):
    def vote(self, request, ctx):
        {vote}
"""
WILLING, UNWILLING = "super().vote(request, ctx)", "self.refuse(request.tx, ctx)"


def written(folder: Path, vote: str) -> str:
    (folder / "mine.py").write_text(CLASS.format(vote=vote))
    (folder / "story.txt").write_text(STORY)
    return str(folder / "story.txt")


def test_an_edited_class_plays_on_at_the_same_step_in_the_same_branch(tmp_path: Path) -> None:
    session = open_session(written(tmp_path, WILLING), step=4)
    assert session.take(Crash("p2"))
    again = load_again(session)
    assert [branch.name for branch in again.branches] == ["main", "p2 crashes"]
    assert (again.cursor, again.branch.name, again.notice) == (5, "p2 crashes", "Reloaded.")


def test_a_branch_stays_the_present_one_where_it_has_just_begun(tmp_path: Path) -> None:
    session = open_session(written(tmp_path, WILLING), step=4)
    assert session.take(Crash("p2"))
    session.goto(4)
    again = load_again(session)
    assert (again.cursor, again.branch.name, again.notice) == (4, "p2 crashes", "Reloaded.")


def test_steps_that_no_longer_fit_are_named(tmp_path: Path) -> None:
    session = open_session(written(tmp_path, WILLING), step=6)
    written(tmp_path, UNWILLING)
    again = load_again(session)
    assert again.cursor < 6
    assert "the run is now different: after step" in again.notice
    assert "Yes" in again.notice


def test_a_step_that_now_has_other_effects_is_named(tmp_path: Path) -> None:
    session = open_session(written(tmp_path, WILLING), step=3)
    written(tmp_path, f"{WILLING}; ctx.send('coordinator', request)")
    again = load_again(session)
    assert again.cursor == 3
    assert "now different: step 2 used to do '∅', and now does 'hold VoteRequest(T1) -> coordinator'" in again.notice


@pytest.mark.long
@on_screen
async def test_a_file_with_a_mistake_leaves_the_session_as_it_was(tmp_path: Path) -> None:
    async with running(open_session(written(tmp_path, WILLING), step=4)) as (app, pilot):
        written(tmp_path, "this is no Python")
        await pilot.press("R")
        await pilot.pause()
        assert "Could not reload: " in screen_text(app)
        assert app.session.cursor == 4
    take_away_all(tmp_path)


def take_away_all(folder: Path) -> None:
    for path in folder.iterdir():
        path.unlink()
    take_away(folder)


@pytest.mark.long
@on_screen
async def test_a_trace_shows_at_once_where_the_code_behaves_differently(tmp_path: Path) -> None:
    trace = recorded(tmp_path)
    async with running(open_session(trace)) as (app, _):
        text = " ".join(screen_text(app).split())
        assert "≠ With the current code, step 4 is different: from line" in text
        assert app.session.cursor == 0


def recorded(folder: Path) -> str:
    """A trace of which one line says something else than what happens today."""
    from consensus_lab.tui.saving import trace_text

    session = open_session("two-phase-commit/commits")
    session.end()
    lines = trace_text(session, session.branch).splitlines()
    steps = [place for place, line in enumerate(lines) if line[:1].isdigit()]
    lines[steps[3]] = lines[steps[3]].partition("  | ")[0] + "  | vote: send No(T1) -> coordinator"
    (folder / "old.trace").write_text("\n".join(lines) + "\n")
    return str(folder / "old.trace")
