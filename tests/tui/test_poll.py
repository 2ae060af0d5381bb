"""A scenario asks what happens next; the class votes by keys, and the score is kept."""

import pytest

from consensus_lab.board.deck import StoryNarration
from consensus_lab.scenarios.narration import BadPoll, Poll, read_poll
from consensus_lab.scenarios.script import ScriptError, read_script
from consensus_lab.tui.quiz import Votes
from consensus_lab.tui.session import Session
from tests.tui.screens import do, on_screen, running, screen_text, toy_session


def test_a_question_has_one_right_answer() -> None:
    assert read_poll("Who wins? | n1 | *n2") == Poll("Who wins?", ("n1", "n2"), 1)
    for text in ("Who wins?", "Who wins? | n1 | n2", "| *a | b", "Who? | *a", "Who? | *a | *b"):
        with pytest.raises(BadPoll, match="one of them marked with a star"):
            read_poll(text)
    with pytest.raises(ScriptError, match=r"line 3: a question needs 2 to 9 answers"):
        read_script("title: t\nprotocol: paxos\nask Who wins?\n", "story.txt")


def test_votes_are_single_keys_or_typed_numbers() -> None:
    votes = Votes(Poll("Who?", ("n1", "the second", "n3"), 1))
    for key in ("1", "2", "2", "3", "backspace", "7"):
        assert votes.press(key)
    assert votes.counts == [1, 2, 0]
    for key in ("n", "1", "2", "space", "4", "5", "enter", "3", "enter"):
        assert votes.press(key)
    assert votes.counts == [12, 45, 3]
    assert not votes.press("enter"), "now it means to go on"
    assert len({line.index("█") for line in votes.answers(80)}) == 1, "the bars begin in one column"
    assert votes.verdict == "✓ The answer: the second (votes: 45 of 60)"


def asking_session() -> Session:
    """A run with a question before step 5, which the narration after step 8 answers."""
    session = toy_session(20)
    session.polls, session.captions = {4: Poll("Who is next?", ("n1", "n2"), 1)}, {8: ["It was n2."]}
    session.telling = StoryNarration(captions=session.captions, polls=dict(session.polls))
    session.load(100)
    return session


@pytest.mark.long
@on_screen
async def test_every_key_that_passes_a_question_asks_it_and_the_answer_waits_for_its_proof() -> None:
    async with running(asking_session(), questions=True) as (app, pilot):
        session = app.session
        for key in ("full_stop", "right_square_bracket", "shift+right", "end"):
            session.goto(3)
            await pilot.press(key)
            assert (session.cursor, session.branch.seen) == (4, 4), key
            assert "Who is next?" in screen_text(app)
            await pilot.press("escape")
        await pilot.press("right", "1", "2", "2", "enter")
        assert session.cursor == 5
        assert "The answer" not in screen_text(app)
        assert "score" not in screen_text(app)
        await do(app, pilot, "follow(1)")
        assert "✓ The answer: n2 (votes: 2 of 3)" in screen_text(app)
        assert "score 2/3" in screen_text(app)
        await do(app, pilot, "travel(-100)", "end")
        assert (session.cursor, session.votes) == (4, {}), "after a rehearsal it is asked again"
