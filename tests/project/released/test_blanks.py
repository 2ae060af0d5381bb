"""An untouched exercise file of an earlier release has no work in it, so its steps open with their starting rules."""

import tomllib
from pathlib import Path
from textwrap import dedent

import pytest

from consensus_lab.course.steps.exercise_code import ExerciseCode
from consensus_lab.course.steps.files import steps_of
from consensus_lab.course.steps.methods import is_as_given, is_unwritten, with_method
from consensus_lab.grading.lessons import lessons
from tests.project.released.history import COMMITS, LAST_RELEASE, releases_since, source_of

pytestmark = pytest.mark.long


@pytest.mark.soak(in_ci=[LAST_RELEASE], covering="the latest release")
@pytest.mark.parametrize("version", COMMITS)
def test_no_released_blank_is_taken_for_the_learners_work(version):
    released = Path(source_of(COMMITS[version]).name, "lessons")
    verdicts = {}
    for lesson in lessons():
        file = released / lesson.name / "exercise.py"
        if not file.is_file():
            continue
        text = file.read_text("utf-8")
        code = ExerciseCode(lesson, text)
        assert [rule for exercise in lesson.exercises for rule in code.written_rules(exercise.name)] == []
        for step in steps_of(lesson).all:
            if step.exercise:
                verdicts[lesson.name, step.exercise] = is_unwritten(text, lesson, step.exercise)
    assert verdicts
    mistaken = [exercise for exercise, is_blank in verdicts.items() if not is_blank]
    assert mistaken == [], "add their checksums to migrations/blanks.py"


@pytest.mark.soak(in_ci=[LAST_RELEASE], covering="the latest release")
@pytest.mark.parametrize("version", releases_since("0.7.0"))  # the first release with steps
def test_no_released_start_is_taken_for_the_learners_work(version):
    released = Path(source_of(COMMITS[version]).name, "lessons")
    advice = "add its start to migrations/starts.py"
    files = sorted(released.glob("*/steps.toml"))
    assert files
    for file in files:
        lesson = next(lesson for lesson in lessons() if lesson.name == file.parent.name)
        blank = file.with_name("exercise.py").read_text("utf-8")
        for old in tomllib.loads(file.read_text("utf-8"))["step"]:
            if "start" in old:
                start = dedent(old["start"])
                step = next(step for step in steps_of(lesson).all if step.exercise == old["exercise"])
                assert is_as_given(with_method(blank, lesson, step.exercise, start), lesson, step), advice
                with_comment = with_method(blank, lesson, step.exercise, f"# Why?\n{start}")
                assert not is_as_given(with_comment, lesson, step)
                assert ExerciseCode(lesson, with_comment).written_rules(step.exercise) == [], advice
