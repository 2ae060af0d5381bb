"""A prediction in ``consensus-lab learn``: what is drawn before and after a choice, and where the choice goes."""

from pathlib import Path

import pytest
from click import unstyle

from consensus_lab.board.terminal import draw_picture
from consensus_lab.cli.learn_reading import FORWARD
from consensus_lab.cli.learn_session import LearnSession, react
from consensus_lab.grading.grade import grade
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.stories.questions import Question
from consensus_lab.grading.workbook import start
from consensus_lab.protocols.zab.teaching.exercises.stories import ZAB

pytestmark = pytest.mark.long


@pytest.fixture
def session(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> LearnSession:
    """At the first story of three-phase commit, in which both participants wait."""
    monkeypatch.chdir(tmp_path)
    book = start(find_lesson("02"), tmp_path / "mine")
    session = LearnSession(book, book.lesson.exercise(1))
    session.grade()
    return session


def press(session: LearnSession, keys: str) -> str:
    for key in keys:
        if session.press(key, lambda question: True):
            session.grade()
    return unstyle("\n".join(session.lines()))


def test_the_story_is_drawn_with_its_choices(session: LearnSession):
    text = press(session, "")
    assert "Story 1 of 4" in text
    assert "[a] both still wait" in text
    assert "✗ crashes" in text


def test_after_a_wrong_choice_nothing_of_the_end_can_be_seen(session: LearnSession):
    question = session.questions.present
    assert question.story.think in " ".join(press(session, "b").split())
    assert session.questions.to_play[-1] == question.beginning.last
    press(session, FORWARD[-1] * 50)
    assert session.questions.at == question.beginning.last


def test_after_the_right_choice_the_run_is_played_to_its_end(session: LearnSession):
    question = session.questions.present
    assert "Right." in press(session, "ba")
    assert session.questions.at > question.beginning.last
    assert [session.questions.at, *session.questions.to_play][-1] == question.whole.last


def test_choices_are_there_at_the_next_start_and_count_for_credit(session: LearnSession):
    press(session, "anb")
    again = LearnSession(session.book, session.exercise)
    again.grade()
    assert "Story 3 of 4   ✓ ✓ · ·" in press(again, "")
    assert grade(again.book, only="Forecast", strict=True).strict().score == 2
    assert "Passed." in press(again, "cnd")
    press(again, "n")
    assert (again.exercise.number, again.questions) == (2, None)


def test_right_choices_do_not_hide_that_the_file_does_not_load(session: LearnSession):
    session.book.write(f"{session.book.text}\nPrediction = __import__('no_such_module')\n")
    assert "ModuleNotFoundError" in press(session, "anbncnd")


def test_a_choice_for_a_file_that_is_gone_is_refused_with_a_sentence(session: LearnSession):
    session.book.exercise.unlink()
    assert not react(session, "a")
    assert "cannot read " in press(session, "")


@pytest.mark.parametrize("name", ZAB)
def test_the_packet_that_is_asked_for_is_not_on_its_way_yet(name: str):
    deck = Question(ZAB[name], "").beginning
    seen = deck.sentence(deck.last) + draw_picture(deck.slide(deck.last), 100, 20).plain()
    assert not [word for word in ("DIFF", "TRUNC", "SNAP") if word in seen]
