"""A step's predictions are answered with keys, stored in exercise.py, and graded by the exercise's tests."""

import asyncio
import time
from pathlib import Path

import pytest

from consensus_lab.course.steps.files import steps_of
from consensus_lab.course.steps.methods import with_method
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.stories.questions import choices_in, stories_of
from consensus_lab.grading.workbook import start
from consensus_lab.tui.course.predicting import PredictionScreen
from consensus_lab.tui.course.progress import Place
from consensus_lab.tui.course.walk import Walk
from consensus_lab.tui.opening import open_session
from tests.patience import PATIENCE
from tests.tui.screens import on_screen, running, screen_text, typed

LESSON = find_lesson("zab")
EXERCISE = next(exercise for exercise in LESSON.exercises if exercise.base == "Prediction")
STEP = next(step for step in steps_of(LESSON).all if step.exercise == EXERCISE.name)


@pytest.mark.long
@on_screen
async def test_each_answer_is_one_key_even_beside_a_half_written_rule() -> None:
    book = start(LESSON, Path(LESSON.name))
    book.write(with_method(book.text, LESSON, "NumberingLeader", "def next_epoch("))
    stories = stories_of(LESSON, EXERCISE)
    async with running(open_session(), (80, 24), view="board") as (app, pilot):
        app.show_steps(Walk(Place(LESSON, STEP.name, is_writing=True), app.progress))
        await typed(app, pilot)
        for number, story in enumerate(stories, 1):
            right = story.claims.index(story.outcome()) + 1
            await typed(app, pilot, "2" if right == 1 else "1", "enter")
            assert f"Prediction {number} of {len(stories)}" in screen_text(app)
            assert "✗ your answer" in screen_text(app)
            if number == 1:
                answers = choices_in(book.text, EXERCISE)
                await typed(app, pilot, "x")
                assert choices_in(book.text, EXERCISE) == {} != answers
                await typed(app, pilot, "ctrl+z")
                assert choices_in(book.text, EXERCISE) == answers
            await typed(app, pilot, str(right))
            assert "✓ right" in screen_text(app)
            await typed(app, pilot, "enter")
        deadline = time.monotonic() + PATIENCE
        while isinstance(app.screen, PredictionScreen):
            assert time.monotonic() < deadline, screen_text(app)
            await asyncio.sleep(0.05)
    assert book.verdicts[EXERCISE.name] == "passed"
