"""Random classes, and random trips between two computers, keep the rules for rows, imports and packs.

Real tests would take minutes for a large class, so there each answer states its own points, and a stand-in grader reads
them. The small class at the end has real answers and the real grader.
"""

import csv
import io
import json
import re
import zipfile
from collections import Counter
from dataclasses import dataclass, replace
from itertools import count
from pathlib import Path
from random import Random

import pytest

from consensus_lab.course.steps.methods import method_in, with_method
from consensus_lab.course.steps.preferences import Preferences
from consensus_lab.course.sweep import kinds
from consensus_lab.course.sweep.work import Tally
from consensus_lab.course.work.folders import Folders
from consensus_lab.course.work.packs import files_of, pack, pack_lessons
from consensus_lab.course.work.reader import opened
from consensus_lab.course.work.unpacking import unpack
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.workbook import start
from tests.cli.test_commands import invoke
from tests.course.work.students import hand_in, zipped

pytestmark = pytest.mark.long

UNITS = {"two-phase-commit": "CountingCoordinator", "paxos": "ListeningProposer"}
STUDENTS = {"101": "Ada Li", "102": "王伟", "103": "王伟", "104": "Bob Stone"}
FULL = 5
PRESCRIBED_NAMES = ["HW_1_{id}_{name}", "CS_425_{id}_{name}", "{name}_{id}_20270103_final", "hw1-0{id}-{name}"]
FAILING_IMPORTS = ["from collections import Slip", "import os, Slip", "from colections import deque as Slip"]


def write(book, exercise, number, chance):
    """Write an answer that has this number, in its rule, in a helper, or in a module beside the file."""
    rule = book.lesson.exercise_named(exercise).rule
    helper = f"for_{rule}"
    text = re.sub(rf"\n{helper} = .*\n", "", book.text)
    place = chance.choice(["rule", "helper", "module"])
    body = {"rule": f"return 'number {number}'", "helper": f"return {helper}", "module": f"import {helper}"}[place]
    if place == "helper":
        text += f"\n{helper} = 'number {number}'\n"
    if place == "module":
        book.exercise.with_name(f"{helper}.py").write_text(f"VALUE = 'number {number}'\n")
    book.write(with_method(text, book.lesson, exercise, f"def {rule}(self):\n    {body}\n"))


def numbers_in(*texts):
    return {int(number) for text in texts for number in re.findall(r"'number (\d+)'", text)}


# -- a class ---------------------------------------------------------------------------------------------------------


def stand_in(common, submission):
    row = {name: submission[name] for name in ("student", "file", "timestamp")}
    row |= {"lesson": submission.get("lesson", ""), "status": "error", "exercises": [], "score": 0, "max_score": 0}
    if row["lesson"]:
        score = sum(numbers_in(submission["text"], *submission.get("beside", {}).values()))
        exercise = UNITS[find_lesson(row["lesson"]).short]
        result = {"number": 1, "exercise": exercise, "title": "", "status": "pass", "score": score, "max_score": 99}
        row |= {"status": "pass", "exercises": [result]}
    return Tally(counters=Counter([row["status"]]), rows=[row])


@dataclass
class Handed:
    name: str  # of its file, without the ending
    student: str  # the ID
    signature: str
    points: dict[str, int]
    time: str
    has_one_lesson: bool


def random_submission(number, home, chance):
    student = chance.choice(list(STUDENTS))
    signature = chance.choice(["{name}", "{name}", "{id} {name}", "{name}({id})"])
    signature = signature.format(name=STUDENTS[student], id=student)
    units = chance.sample(list(UNITS), 2 if number == 1 else chance.randint(1, 2))
    points = {unit: 2 * number + index for index, unit in enumerate(units)}
    books = [start(find_lesson(unit), home / str(number) / unit) for unit in units]
    for unit, book in zip(units, books, strict=True):
        write(book, UNITS[unit], points[unit], chance)
    has_one_lesson = len(books) == 1 and chance.random() < 0.7
    lessons = {book.lesson.name: files_of(book) for book in books}
    data = pack(books[0], signature) if has_one_lesson else pack_lessons(lessons, signature)
    with zipfile.ZipFile(io.BytesIO(data)) as archive:
        files = {name: archive.read(name) for name in archive.namelist()}
    time = f"2026-03-{number:02} 12:00:00 UTC"
    files["pack.json"] = json.dumps(json.loads(files["pack.json"]) | {"packed": time}).encode()

    name = f"upload{number}x"
    if not has_one_lesson and chance.random() < 0.5:
        name = chance.choice(PRESCRIBED_NAMES).format(name=STUDENTS[student], id=student) + f"_{name}"
        signature = name  # Its ID tells namesakes apart.
    unzipped = {f"{name}/{path}": data for path, data in files.items()}
    forms = [files, unzipped, {"inner.zip": zipped(files)}]
    folder = home / "class" / chance.choice(["", "late", "late/monday"])
    for path, data in chance.choice([unzipped, *({f"{name}.zip": zipped(form)} for form in forms)]).items():
        (folder / path).parent.mkdir(parents=True, exist_ok=True)
        (folder / path).write_bytes(data)
    return Handed(name, student, signature, points, time, has_one_lesson)


def check_class(folder, handed_in):
    """Each row is compared with its own files alone, so no file of someone else can have changed its points."""
    options = ["--unit", ",".join(UNITS), "--workers", "1", "--class", "list.csv", "--csv", "grades.csv"]
    summary = invoke("sweep", "submissions", str(folder), *options).output
    rows = [row for row in csv.DictReader(Path("grades.csv").read_text("utf-8-sig").splitlines()) if row["score"]]
    given = [float(row[unit]) for row in rows for unit in UNITS if float(row[unit])]
    assert sorted(given) == sorted(points for each in handed_in for points in each.points.values()), summary
    for row in rows:
        own = [each for each in handed_in if each.name in row["files"]]
        assert {unit: float(row[unit]) for unit in UNITS if float(row[unit])} == {
            unit: points for each in own for unit, points in each.points.items()
        }
        assert row["timestamp"] == max(each.time for each in own)
        assert all(each.name in summary for each in own)
        first = own[0]
        if len(own) > 1:
            assert {(each.student, each.has_one_lesson) for each in own} == {(first.student, True)}
            assert "were joined" in summary
        claims = [each for each in handed_in if each.student == first.student and each.signature != "王伟"]
        assert (row["student_id"] in STUDENTS) == (claims == own), summary
        assert row["student_id"] not in STUDENTS.keys() - {first.student}
    assert "broken.zip" in summary


def test_each_row_is_one_submission_whatever_the_others_hand_in(first_seed, amount, tmp_path, monkeypatch):
    monkeypatch.setitem(kinds.KINDS, "submissions", replace(kinds.KINDS["submissions"], check=stand_in))
    Path("list.csv").write_text("Student ID,Name\n" + "\n".join(map(",".join, STUDENTS.items())), "utf-8")
    for seed in range(first_seed, first_seed + amount(2, soak=30)):
        print("seed", seed)
        chance = Random(seed)
        home = tmp_path / str(seed)
        (home / "class/late").mkdir(parents=True)
        (home / "class/late/broken.zip").write_bytes(b"PK")
        handed_in = []
        for number in range(1, 10):
            handed_in.append(random_submission(number, home, chance))
            if number % 3 == 0:
                check_class(home / "class", handed_in)


# -- two computers ---------------------------------------------------------------------------------------------------


def store_verdict(book, exercise, points):
    progress = book.progress
    entry = "versions" if points == FULL else "failed"
    book.remember(
        passed=sorted(book.once_passed | {exercise} if points == FULL else book.once_passed - {exercise}),
        points=progress.get("points", {}) | {exercise: points},
        **{entry: progress.get(entry, {}) | {exercise: book.versions[exercise]}},
    )


def number_of(book, exercise):
    """The number of the answer that would run. None if it is blank."""
    code = method_in(book.text, exercise)
    if used := re.search(r"import (for_\w+)", code):
        code = book.exercise.with_name(f"{used[1]}.py").read_text()
    elif used := re.search(r"return (for_\w+)", code):
        code = re.findall(rf"\n{used[1]} = .*", book.text)[-1]
    return next(iter(numbers_in(code)), None)


def better_of(local, imported, points):
    if local is None or imported is None:
        return local or imported
    if points.get(imported) == FULL:
        return local if points.get(local) == FULL else imported
    return imported if points.get(imported, 0) > points.get(local, FULL) else local


def all_numbers(book):
    return numbers_in(*(file.read_text("utf-8") for file in book.exercise.parent.rglob("*.py")))


def test_carried_work_never_gets_worse_and_no_text_is_lost(first_seed, amount, tmp_path):
    lesson = find_lesson("locks")
    exercises = ["ExclusiveLock", "FencedStore"]
    for seed in range(first_seed, first_seed + amount(3, soak=60)):
        chance = Random(seed)
        computers = [start(lesson, tmp_path / str(seed) / name) for name in ("home", "school")]
        numbers = count(1)
        points = {}  # by the number of each answer that has been tested
        for trip in range(6):
            for book in computers:
                exercise = chance.choice(exercises)
                number = next(numbers)
                write(book, exercise, number, chance)
                if chance.random() < 0.75:
                    points[number] = chance.choice([1, 3, FULL])
                    store_verdict(book, exercise, points[number])
            there, here = chance.sample(computers, 2)
            pairs = {name: (number_of(here, name), number_of(there, name)) for name in exercises}
            written = all_numbers(here) | {imported for _, imported in pairs.values() if imported}

            form = chance.choice(["pack", "a pack for each lesson", "zipped folder"])
            folders = Folders(Preferences())
            folders.choose(here)
            with opened(hand_in(form, {lesson.name: there}, "ada", tmp_path / str(seed) / str(trip))) as work:
                unpack(work, folders)
            expected = {name: better_of(*pairs[name], points) for name in exercises}
            assert {name: number_of(here, name) for name in exercises} == expected, (seed, trip)
            assert here.passed == {name for name in exercises if points.get(expected[name]) == FULL}, (seed, trip)
            assert written <= all_numbers(here), (seed, trip)


def carry(there, here, folder, chance):
    form = chance.choice(["pack", "a pack for each lesson"])
    folders = Folders(Preferences())
    folders.choose(here)
    with opened(hand_in(form, {there.lesson.name: there}, "ada", folder)) as work:
        unpack(work, folders)


def test_work_that_only_one_side_has_continued_arrives_unless_it_loses_a_pass(first_seed, amount, tmp_path):
    exercises = ["ExclusiveLock", "FencedStore"]
    for seed in range(first_seed, first_seed + amount(4, soak=60)):
        chance = Random(seed)
        computers = [start(find_lesson("locks"), tmp_path / str(seed) / name) for name in ("home", "school")]
        for trip in range(1, 9):
            there, here = chance.sample(computers, 2)
            exercise = chance.choice(exercises)
            write(there, exercise, trip, chance)
            if chance.random() < 0.5:
                store_verdict(there, exercise, chance.choice([1, 3, FULL]))
            passed = here.passed
            written = all_numbers(here) | {trip}
            carry(there, here, tmp_path / str(seed) / str(trip), chance)
            assert (passed <= here.passed, written <= all_numbers(here)) == (True, True), (seed, trip)
            if not passed <= there.passed:
                break  # The two copies have parted.
            assert (here.text, number_of(here, exercise), here.passed) == (there.text, trip, there.passed), (seed, trip)


# -- both, with the real grader --------------------------------------------------------------------------------------


def test_a_slip_a_trip_and_a_prescribed_name_cost_only_the_exercise_with_the_slip(first_seed, amount, tmp_path):
    lesson = find_lesson("ping")
    exercises = [exercise.name for exercise in lesson.exercises]
    Path("list.csv").write_text("Student ID,Name\n" + "\n".join(map(",".join, STUDENTS.items())), "utf-8")
    for seed in range(first_seed, first_seed + amount(1, soak=10)):
        chance = Random(seed)
        folder = tmp_path / str(seed)
        (folder / "class").mkdir(parents=True)
        pattern = chance.choice(PRESCRIBED_NAMES)
        expected = {}
        for student in chance.sample(list(STUDENTS), 3):
            home, school = (start(lesson, folder / student / place) for place in ("home", "school"))
            write(home, chance.choice(exercises), 1, chance)
            carry(home, school, folder / student / "out", chance)
            text = f"{chance.choice(FAILING_IMPORTS)}\n{lesson.read('solution.py')}"
            needing = chance.sample(exercises, chance.randint(0, 1))
            for name in needing:
                text = with_method(text, lesson, name, f"{method_in(text, name)}\ndef more(self):\n    return Slip\n")
            school.write(text)
            carry(school, home, folder / student / "back", chance)
            file_name = pattern.format(id=student, name=STUDENTS[student])
            (folder / "class" / f"{file_name}.zip").write_bytes(pack(home, STUDENTS[student]))
            expected[student] = ["error" if name in needing else "pass" for name in exercises]

        invoke("sweep", "submissions", str(folder / "class"), "--class", "list.csv", "--workers=1", "--json=marks.json")
        rows = json.loads(Path("marks.json").read_bytes())["rows"]
        assert {row.get("id"): [each["status"] for each in row["exercises"]] for row in rows} == expected, seed
