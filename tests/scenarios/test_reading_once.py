"""A listing reads the course once, and the next one sees what a teacher has edited meanwhile."""

import doctest
import os
from concurrent.futures import ThreadPoolExecutor

import pytest

from consensus_lab.course.steps.files import steps_of
from consensus_lab.grading.lessons import Lesson, course, find_lesson
from consensus_lab.scenarios import reading_once as module
from consensus_lab.scenarios.reading_once import reading_once
from tests.shipped_lessons import copy_lesson


@pytest.fixture
def mine(tmp_path):
    return Lesson(copy_lesson(find_lesson("paxos"), tmp_path / "30_mine"), own=True)


def replace_in(file, old, new):
    """The edit keeps the file's size and date, so only its text can give it away."""
    assert len(old) == len(new)
    before = file.stat()
    text = file.read_text("utf-8")
    assert old in text
    file.write_text(text.replace(old, new), "utf-8", newline="\n")
    os.utime(file, ns=(before.st_atime_ns, before.st_mtime_ns))


def test_the_next_reading_sees_an_edit(mine):
    with reading_once():
        steps = steps_of(mine)
        with reading_once():
            assert steps_of(mine) is steps
        assert steps_of(mine) is steps

    name = steps.all[0].name
    replace_in(mine.folder / "steps.toml", f'name = "{name}"', f'name = "{name[::-1]}"')
    with reading_once():
        assert steps_of(mine).all[0].name == name[::-1]


def test_a_new_lesson_object_sees_an_edited_exercise(mine):
    name = mine.exercises[0].name
    replace_in(mine.folder / "exercise.py", f"class {name}(", f"class {name.upper()}(")
    assert Lesson(mine.folder, own=True).exercises[0].name == name.upper()


def test_an_error_ends_the_reading():
    seen = []

    @reading_once()
    def list_and_fail():
        seen.append(course())
        raise LookupError

    with pytest.raises(LookupError):
        list_and_fail()
    assert course() is not seen[0]


def test_another_thread_reads_for_itself():
    with reading_once(), ThreadPoolExecutor(1) as other_thread:
        assert other_thread.submit(course).result() is not course()


def test_the_example_of_the_module_runs():
    results = doctest.testmod(module)
    assert results.attempted
    assert not results.failed
