"""A scenario asks what happens next; the class votes by keys, and the score is kept."""

from __future__ import annotations

import pytest

from consensus_lab.scenarios.polls import BadPoll, Poll, read_poll
from consensus_lab.scenarios.script import ScriptError, read_script
from consensus_lab.tui.opening import open_session
from tests.tui.screens import do, on_screen, running, screen_text


def test_a_question_has_one_right_answer() -> None:
    assert read_poll("Who wins? | n1 | *n2") == Poll("Who wins?", ("n1", "n2"), 1)
    for text in ("Who wins?", "Who wins? | n1 | n2", "| *a | b", "Who? | *a", "Who? | *a | *b"):
        with pytest.raises(BadPoll, match="one of them a star"):
            read_poll(text)
    with pytest.raises(ScriptError, match=r"line 3: a question has 2 to 9 answers"):
        read_script("title: t\nprotocol: paxos\nask Who wins?\n", "story.txt")


@pytest.mark.long
@on_screen
async def test_the_class_votes_before_the_step_and_the_score_is_kept() -> None:
    session = open_session("paxos/value-adopted")
    (asked,) = session.polls
    session.goto(asked)
    async with running(session) as (app, pilot):
        await pilot.press("right", "1", "2", "2", "3", "backspace")
        assert app.model.session.cursor == asked, "the step waits for the answer"
        text = screen_text(app)
        assert "Which value will p2 propose?" in text
        assert "✓ red" not in text
        await pilot.press("enter")
        assert "✓ red" in screen_text(app)
        await pilot.press("enter")
        await pilot.pause()
        assert app.model.session.cursor == asked + 1
        assert "score 2/3" in screen_text(app)
        await do(app, pilot, "step_back", "forward")
        assert app.model.session.cursor == asked + 1, "nobody is asked twice"
