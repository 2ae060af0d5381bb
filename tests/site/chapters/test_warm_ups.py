"""A warm-up is marked wherever a student meets it, and `learn` does not lead back to one that was skipped."""

import re
from pathlib import Path

import pytest

from consensus_lab.cli.learn_session import LearnSession
from consensus_lab.course.work.opening import open_workbook
from consensus_lab.grading.lessons import find_lesson, lessons
from consensus_lab.grading.workbook import Workbook, start

ENGLISH_NOTE = r"Exercises? (\d(?: and \d)?) (?:is a|are) warm-up"
CHINESE_NOTE = r"练习 (\d(?: 和 \d)?) 是热身题"


def test_the_handouts_call_exactly_the_six_warm_ups_so():
    every = {f"{lesson.name[:2]}.{each.number}": (lesson, each) for lesson in lessons() for each in lesson.exercises}
    marked = [name for name, (_, each) in every.items() if each.warm_up]
    assert marked == ["07.3", "09.2", "09.3", "10.5", "15.2", "16.2"]
    for lesson in {every[name][0] for name in marked}:
        numbers = [str(each.number) for each in lesson.exercises if each.warm_up]
        for file, pattern in (("README.md", ENGLISH_NOTE), ("README.zh.md", CHINESE_NOTE)):
            (note,) = re.findall(pattern, lesson.read(file))
            assert re.findall(r"\d", note) == numbers


def with_one_left(folder: Path, number: int) -> Workbook:
    book = start(find_lesson("client"), folder / "10_client")
    book.remember(passed=[each.name for each in book.lesson.exercises if each.number != number])
    return book


@pytest.mark.parametrize("label", ["Warm-up 5", "Exercise 5"], ids=["new folder", "folder of an earlier release"])
def test_a_skipped_warm_up_finishes_the_lesson_but_has_not_passed(tmp_path: Path, label: str):
    book = with_one_left(tmp_path, 5)
    book.write(book.text.replace("Warm-up 5", label))
    session = LearnSession.of(open_workbook(str(book.exercise)))
    assert "This is a warm-up" in "\n".join(session.lines())
    assert not book.is_finished
    session.press("n", bool)
    assert session.book.lesson.name == "12_locks"
    assert book.is_finished
    assert "RootedClient" not in book.passed
    book.reset()
    assert not book.done


def test_another_exercise_cannot_be_skipped_for_good(tmp_path: Path):
    session = LearnSession.of(with_one_left(tmp_path, 4))
    assert "warm-up" not in "\n".join(session.lines())
    session.press("n", bool)
    assert session.exercise.name == "PendingRequests"
