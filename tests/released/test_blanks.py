"""An untouched exercise file of an earlier release has no work in it, so its steps open with their starting rules."""

from pathlib import Path

import pytest

from consensus_lab.grading.lessons import lessons
from consensus_lab.steps.files import steps_of
from consensus_lab.steps.methods import is_unwritten
from tests.released.history import COMMITS, source_of

pytestmark = pytest.mark.long


@pytest.mark.soak(in_ci=list(COMMITS)[-1:], covering="the latest release")
@pytest.mark.parametrize("version", COMMITS)
def test_no_released_blank_is_taken_for_the_learners_work(version):
    released = Path(source_of(COMMITS[version]).name, "lessons")
    verdicts = {}
    for lesson in lessons():
        file = released / lesson.name / "exercise.py"
        if not file.is_file():
            continue
        text = file.read_text("utf-8")
        for step in steps_of(lesson).all:
            if step.exercise:
                verdicts[lesson.name, step.exercise] = is_unwritten(text, lesson, step.exercise)
    assert verdicts
    mistaken = [exercise for exercise, is_blank in verdicts.items() if not is_blank]
    assert mistaken == [], "add their checksums to old_versions/blanks.py"
