"""A student has a teacher's lesson as a plain folder, and has given that folder a name of her own."""

from pathlib import Path

import pytest

from consensus_lab.course.work.reader import opened
from consensus_lab.grading.lessons import Lesson
from tests.course.steps.own_lesson import invoke, lesson  # noqa: F401 - a fixture


@pytest.mark.long
@pytest.mark.parametrize(("folder", "source"), [("eve", ["homework"]), ("eve/homework", [])])
def test_a_pack_of_all_lessons_has_it_under_the_teachers_name(lesson: Lesson, folder, source, monkeypatch):  # noqa: F811
    assert invoke("learn", "start", lesson.folder, "eve/homework").exit_code == 0
    Path("eve/homework/exercise.py").write_text(lesson.read("solution.py"), "utf-8")
    monkeypatch.chdir(folder)
    packed = invoke("learn", "pack", "--all", *source, "Eve")
    assert (packed.exit_code, "  homework: " in packed.output) == (0, True), packed.output
    pack = Path("Eve-consensus-lab.zip").absolute()
    monkeypatch.chdir(lesson.folder.parent)
    with opened(pack) as work:
        assert work.lessons == ["01_mine"]
