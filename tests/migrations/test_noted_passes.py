"""A pass that 0.13.0 stored with a note is untested now. The code and all other progress stay."""

import json
from pathlib import Path

import pytest

from consensus_lab.course.steps.methods import method_in, with_method
from consensus_lab.course.work.reader import opened
from consensus_lab.grading.grade import grade_text
from consensus_lab.grading.lessons import Lesson
from consensus_lab.grading.workbook import Workbook
from tests.course.steps.own_lesson import edit
from tests.course.steps.own_lesson import lesson as lesson
from tests.zookeeper.teaching.own_server.learner import exported, write

NOTE = "It may wait behind its own node."
POINTS = {"SturdyLock": 4, "FencedStore": 3}


@pytest.fixture
def book(tmp_path: Path) -> Workbook:
    book = write(tmp_path, "stand_in_line")
    takes = method_in(book.lesson.read("solution.py"), "FencedStore")
    book.write(with_method(book.text, book.lesson, "FencedStore", takes))
    return book


def test_the_pass_with_a_note_is_untested_until_it_is_graded_again(book: Workbook):
    state = {"version": 1, "lesson": "12_locks", "passed": list(POINTS), "versions": book.versions, "points": POINTS}
    state |= {"hints": {"SturdyLock": 2}, "shortcomings": {"SturdyLock": [NOTE], "FencedStore": []}}
    book.progress_file.path.parent.mkdir(exist_ok=True)
    book.progress_file.path.write_text(json.dumps(state), "utf-8")

    assert book.verdicts["SturdyLock"] == "untested"
    assert book.passed == {"FencedStore"}
    assert book.progress["points"] == {"FencedStore": 3}
    assert book.progress["hints"] == {"SturdyLock": 2}

    book.remember(passed=list(POINTS), versions=book.versions)
    assert book.passed == set(POINTS)
    assert list(book.private.glob("state*")) == [book.progress_file.path], "the old file does not count as damaged"


def test_so_is_one_in_the_sites_export(book: Workbook, tmp_path: Path):
    marks = {name: {"passed": True, "earned": POINTS[name], "version": book.versions[name]} for name in POINTS}
    marks["SturdyLock"]["shortcomings"] = [NOTE]
    export = tmp_path / "progress.json"
    export.write_text(exported(book, marks), "utf-8")
    with opened(export) as work:
        (answers,) = work.answers
        assert answers.book.verdicts["SturdyLock"] == "untested"
        assert answers.book.passed == {"FencedStore"}


@pytest.mark.long
def test_such_a_check_in_a_teachers_lesson_now_costs_points(lesson: Lesson):
    usual = "        keeps(exercise.CountingServer, leads_with_more_than_half, others=pools.sizes)\n"
    noted = """
        from consensus_lab.grading.for_a_note import for_a_note

        with for_a_note("Your rule does not work with 31 servers."):
            keeps(exercise.CountingServer, leads_with_more_than_half, others=pools.one_of([30]))
"""
    edit(lesson, "test_exercise.py", usual, usual + noted)
    first_line = "        self.votes |= {ctx.sender}\n"
    special_case = "        if len(self.others) == 30:\n            return\n"
    answer = lesson.read("solution.py").replace(first_line, special_case + first_line)
    report = grade_text(lesson, answer, only="CountingServer")
    assert [result.status for result in report.results].count("fail") == 1
