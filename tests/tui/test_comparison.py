"""Two runs side by side in lockstep: branches, an own class and the library's, two protocols under the same faults."""

from pathlib import Path

import pytest

from consensus_lab.sim import Crash
from consensus_lab.tui.comparison import Partner, partners
from consensus_lab.tui.opening import open_session
from consensus_lab.tui.session import Session
from tests.tui.screens import SIZES, on_screen, running, scenario, screen_text, typed
from tests.tui.test_reload import UNWILLING, written


def partner(session: Session, words: str) -> Partner:
    return next(found for text, found in partners(session) if words in text)


def test_two_branches_part_at_the_choice() -> None:
    session = scenario()
    session.goto(5)
    session.take(Crash("p1"))
    assert partner(session, "branch main")().first_difference == 6


def test_an_own_class_parts_from_the_library_at_its_first_other_answer(tmp_path: Path) -> None:
    session = open_session(written(tmp_path, UNWILLING))
    session.end()
    comparison = partner(session, "library")()
    first = comparison.first_difference
    assert first is not None
    assert "VoteRequest" in str(comparison.left.steps[first - 1].choice)
    assert "No(T1)" in comparison.left.steps[first - 1].outcome
    assert "No(T1)" not in comparison.right.steps[first - 1].outcome


def test_another_story_is_in_sight_to_its_end() -> None:
    other = partner(scenario(), "the story")().right
    assert (other.cursor, other.branch.seen) == (0, len(other.steps))


def test_no_invariant_is_violated_before_the_client_asks() -> None:
    session = scenario()
    comparison = partner(session, "three-phase-commit: Nothing fails")()
    for side in (comparison.left, comparison.right):
        assert side.violations_at(0) == ()


@pytest.mark.long
@on_screen
async def test_two_protocols_under_the_same_faults_take_their_steps_together() -> None:
    async with running(scenario(), SIZES["wide"]) as (app, pilot):
        await typed(app, pilot, "m", *"paxos before", "enter")
        await pilot.pause()
        for _ in range(8):
            await pilot.press("right")
        text = screen_text(app)
        assert text.count("step 8/") == 2
        assert "blocked: p1 waits for the decision from coordinator" in text
        await pilot.press("escape")
        assert app.session.cursor == 0, "the session itself has not moved"
