"""Work of mixed quality goes through each form, and the student and the teacher see the same."""

import csv
import json
from pathlib import Path
from random import Random

import pytest

from consensus_lab.course.steps.methods import method_in
from consensus_lab.course.steps.preferences import Preferences
from consensus_lab.course.work.assignments import Assignment, Task, name_of
from consensus_lab.course.work.folders import Folders
from consensus_lab.course.work.reader import opened
from consensus_lab.course.work.unpacking import unpack
from consensus_lab.course.work.written import is_untouched
from consensus_lab.grading.exercise_text import set_aside_broken
from tests.cli.test_commands import invoke
from tests.course.work.students import FORMS, WITHOUT_PROGRESS, contents, found_in, hand_in, mixed_work


def with_quality(qualities, lesson, quality):
    return {task.exercise for task in qualities if task.lesson == lesson and qualities[task] == quality}


@pytest.mark.long
def test_every_form_keeps_the_answers_and_the_progress(first_seed, amount, tmp_path, monkeypatch):
    names = [name_of(unit) for unit in Assignment.of([], with_path=True).units]
    for seed in range(first_seed, first_seed + amount(2, soak=40)):
        chance = Random(seed)
        home = tmp_path / str(seed)
        books, qualities = mixed_work(Assignment.of(chance.sample(names, 2)), home / "own", chance)
        for lesson, book in books.items():
            assert book.passed == with_quality(qualities, lesson, "right"), seed
            assert set(set_aside_broken(book.text).lost) == with_quality(qualities, lesson, "half-written"), seed

        for form in FORMS:
            handed_in = hand_in(form, books, "ada", home / form / "class")
            before = contents(handed_in)
            rows = found_in(handed_in.parent).rows
            assert {row["lesson"]: row["text"] for row in rows} == {name: books[name].text for name in books}, form
            assert {row["student"].partition(" / ")[0] for row in rows} == {"ada"}, form

            monkeypatch.chdir(home / form)
            with opened(handed_in) as work:
                copies = {book.lesson.name: book for book in unpack(work, Folders(Preferences())).books}
            assert copies.keys() == {name for name, book in books.items() if not is_untouched(book)}, (seed, form)
            for name, copy in copies.items():
                for exercise in copy.lesson.exercises:
                    assert method_in(copy.text, exercise.name) == method_in(books[name].text, exercise.name)
                assert copy.passed == (set() if form in WITHOUT_PROGRESS else books[name].passed), (seed, form)
            assert contents(handed_in) == before, form


@pytest.mark.long
def test_the_teachers_points_are_those_that_the_student_has_seen(first_seed, amount, tmp_path):
    units = "two-phase-commit,tree,sessions"
    assignment = Assignment.of(units.split(","))
    for seed in range(first_seed, first_seed + amount(1, soak=10)):
        chance = Random(seed)
        home = tmp_path / str(seed)
        books, qualities = mixed_work(assignment, home / "own", chance)
        claimed = {Task(lesson, exercise) for lesson, book in books.items() for exercise in book.passed}
        hand_in(chance.choice(list(FORMS)), books, "ada", home / "class")

        own = json.loads(invoke("grade", str(home / "own"), "--unit", units, "--json", "-").stdout)
        invoke("sweep", "submissions", str(home / "class"), "--unit", units, "--workers", "1", "--csv", "grades.csv")
        (row,) = csv.DictReader(Path("grades.csv").read_text("utf-8-sig").splitlines())
        assert (float(row["score"]), float(row["max_score"])) == (own["score"], own["max_score"]), seed
        assert [float(row[unit["unit"]]) for unit in own["units"]] == [unit["score"] for unit in own["units"]], seed
        failed = {(test["id"].partition("/")[0], test["exercise"]) for test in own["tests"] if test["status"] != "pass"}
        assert qualities.keys() - failed == claimed, (seed, qualities)
