"""A student's answers that had full points in a release."""

import ast
import json
import re
from collections import Counter
from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory

from tests.released.comparison.differences import differences
from tests.released.comparison.release import Release, files_in, restored
from tests.released.comparison.runs import Json, Meanings
from tests.released.comparison.versions import Version
from tests.released.history import COMMITS, files_of

SOLUTION_FILE = re.compile(r"lessons/(\w+/solution\w*)\.py")
USES = re.compile(r"^USES = (.*)", re.MULTILINE)
"""In the tests of a project: the lessons on whose answers it builds."""
MADE_OF_THE_LIBRARY = {"21_log/solution_raft"}
"""These only put the library's rules together, which earns points only with --lenient."""
_graded: dict[tuple[object, ...], Json] = {}
"""By the grader and the texts of the answers. Many solutions are the same in both releases."""


def solution_names(release: str) -> list[str]:
    found = map(SOLUTION_FILE.fullmatch, files_of(COMMITS[release]))
    return [each[1] for each in found if each]


def compare_solution(old: Release, today: Version, name: str, folder: Path) -> Meanings:
    """A student has started a lesson with the release, and has answered as its reference solution does."""
    files = old.answer(work_of_a_student, name, folder)
    answers = [text for path, text in files.items() if path.endswith("/exercise.py")]
    key = (today, *answers)
    if key not in _graded:
        _graded[key] = _grade_solution(today, name, restored(files, folder / "now"))
    now = _graded[key]
    full_marks = old.answer(_full_marks, name, folder)
    if not any(differences(full_marks, now)):
        return full_marks, now  # it can't have lost anything, which spares the release a slow grading
    return old.answer(_marks_then, name, folder), now


def _full_marks(old: Version, name: str, folder: Path) -> Json:
    lesson = name.partition("/")[0]
    return {"exit code": 0, "points": _points_offered(old, lesson)}


def _marks_then(old: Version, name: str, folder: Path) -> Json:
    work_of_a_student(old, name, folder)
    marks = _grade_solution(old, name, folder)
    assert marks["exit code"] == 0, "the release does not accept its own solution"
    return marks


def answers_of(old: Version, name: str) -> dict[str, str]:
    """The text of this solution, and of those that it builds on, by their lessons."""
    lessons = old.root / "lessons"
    lesson = name.partition("/")[0]
    answers = {lesson: (lessons / f"{name}.py").read_text("utf-8")}
    uses = USES.search((lessons / lesson / "test_exercise.py").read_text("utf-8"))
    for other in ast.literal_eval(uses[1]) if uses else ():
        answers[other] = (lessons / other / "solution.py").read_text("utf-8")
    return answers


def work_of_a_student(old: Version, name: str, folder: Path) -> dict[str, str]:
    """Start the lessons of a solution in this folder, write their answers, and return all the files."""
    for lesson, text in answers_of(old, name).items():
        assert old.quick_command(folder, "learn", "start", lesson)[0] == 0
        (folder / lesson / "exercise.py").write_text(text, "utf-8")
    return files_in(folder)


def _grade_solution(version: Version, name: str, folder: Path) -> Json:
    lesson = name.partition("/")[0]
    options = ["--lenient"] if name in MADE_OF_THE_LIBRARY else []
    return _grade(version, folder / lesson, *options)


def _grade(version: Version, folder: Path, *options: str) -> Json:
    done = version.command(folder, "grade", ".", *options, "--json", "grade.json")
    assert (folder / "grade.json").exists(), done.stderr
    earned: Counter[str] = Counter()
    offered: Counter[str] = Counter()
    for test in json.loads((folder / "grade.json").read_bytes())["tests"]:
        earned[test["exercise"]] += test["earned"]
        offered[test["exercise"]] += test["points"]
    points = {exercise: f"{earned[exercise]:g} of {offered[exercise]:g}" for exercise in offered}
    return {"exit code": done.returncode, "points": points}


@cache
def _points_offered(old: Version, lesson: str) -> dict[str, str]:
    """Full points for each exercise. The release lists them when it grades an empty answer, which is quick."""
    with TemporaryDirectory() as folder:
        assert old.quick_command(Path(folder), "learn", "start", lesson)[0] == 0
        points = _grade(old, Path(folder, lesson))["points"]
    assert points
    most = {exercise: text.partition(" of ")[2] for exercise, text in points.items()}
    return {exercise: f"{count} of {count}" for exercise, count in most.items()}
