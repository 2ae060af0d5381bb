"""What a teacher keeps from a course: answers that had full points, problem sheets, and links into the site."""

import ast
import json
import re
from collections import Counter
from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory
from xml.etree import ElementTree

from tests.released.comparison.differences import differences
from tests.released.comparison.runs import Json, Meanings, meaning_of_export
from tests.released.comparison.versions import Version
from tests.released.history import COMMITS, files_of

# -- solutions ---------------------------------------------------------------------------------------------------------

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


def compare_solution(old: Version, today: Version, name: str, folder: Path) -> Meanings:
    """A student has started a lesson with the release, and has answered as its reference solution does."""
    lesson = name.partition("/")[0]
    answers = answers_of(old, name)
    options = ["--lenient"] if name in MADE_OF_THE_LIBRARY else []
    key = (today, *answers.values())
    if key not in _graded:
        _graded[key] = _grade(today, work_of_a_student(old, answers, folder / "now") / lesson, *options)
    now = _graded[key]
    full_marks = {"exit code": 0, "points": _points_offered(old, lesson)}
    if not any(differences(full_marks, now)):
        return full_marks, now  # it can't have lost anything, which spares the release a slow grading
    then = _grade(old, work_of_a_student(old, answers, folder / "then") / lesson, *options)
    assert then["exit code"] == 0, "the release does not accept its own solution"
    return then, now


def answers_of(old: Version, name: str) -> dict[str, str]:
    """The text of this solution, and of those that it builds on, by their lessons."""
    lessons = old.root / "lessons"
    lesson = name.partition("/")[0]
    answers = {lesson: (lessons / f"{name}.py").read_text("utf-8")}
    uses = USES.search((lessons / lesson / "test_exercise.py").read_text("utf-8"))
    for other in ast.literal_eval(uses[1]) if uses else ():
        answers[other] = (lessons / other / "solution.py").read_text("utf-8")
    return answers


def work_of_a_student(old: Version, answers: dict[str, str], folder: Path) -> Path:
    folder.mkdir()
    for lesson, text in answers.items():
        assert old.quick_command(folder, "learn", "start", lesson)[0] == 0
        (folder / lesson / "exercise.py").write_text(text, "utf-8")
    return folder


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


# -- problem sheets ----------------------------------------------------------------------------------------------------

SHEETS = {
    "one-of-each-kind": (),
    "paxos": ("paxos", "--count", "3"),
    "class": ("who-wins", "broken-rule", "--class", "class.csv"),
}
CLASS_LIST = "Name,ID number\nZoë Quill,17.0\n张伟,2\n张伟,2\n"
FACT = re.compile(r"/?\w*\d\w*|/\w+")
"""A number, a node such as s1, or a path. They stay when a question is put in other words."""


def compare_sheets(old: Version, today: Version, case: str, folder: Path) -> Meanings:
    """A teacher has handed out sheets, and has kept their seed and their key. She makes them again."""
    (folder / "class.csv").write_text(CLASS_LIST, "utf-8")
    words = ("problems", *SHEETS[case], "--seed", "kept")
    edition = old.call(folder, "product.edition_of_problems")
    assert old.quick_command(folder, *words, "--out", "then")[0] == 0
    assert today.quick_command(folder, *words, "--out", "now", "--edition", str(edition))[0] == 0
    return (
        _meaning_of_sheets(folder / "then") | {"kept runs": _runs_in(old, folder / "then")},
        _meaning_of_sheets(folder / "now") | {"kept runs": _runs_in(today, folder / "then")},
    )


def _meaning_of_sheets(folder: Path) -> Json:
    """The quiz for Moodle has every problem with its key, in a form that a program can read."""
    problems = {}
    for question in ElementTree.parse(folder / "key" / "moodle.xml").iterfind("question[name]"):
        text = re.sub(r"<[^>]*>|&#?\w+;", " ", question.findtext("questiontext/text"))
        answers = question.findall("answer")
        is_chosen = question.get("type") == "multichoice"
        problems[question.findtext("name/text")] = {
            "type": question.get("type"),
            "facts": FACT.findall(text),
            "shares of the mark": [answer.get("fraction") for answer in answers],
            "answers": [
                FACT.findall(each.findtext("text")) if is_chosen else each.findtext("text") for each in answers
            ],
        }
    assert problems
    return {"sheets": sorted(file.name for file in (folder / "sheets").iterdir()), "problems": problems}


def _runs_in(version: Version, folder: Path) -> Json:
    """A key has the run of each problem as a story file."""
    runs = {}
    for file in sorted((folder / "key" / "runs").iterdir()):
        exported = folder / f"{file.stem}-{version.name}.json"
        exit_code, _ = version.quick_command(folder, "run", str(file), "--quiet", "--json", str(exported))
        run = meaning_of_export(json.loads(exported.read_bytes())) if exported.exists() else {}
        runs[file.stem] = {"exit code": exit_code, **run}
    return runs


# -- the site ----------------------------------------------------------------------------------------------------------

PAGES = {
    "some-pages": ("contrast", "two-phase-commit", "commands", "lesson-ping", "lecture-paxos-1"),
    "whole-site": (),
}


@cache
def _site_of(version: Version, case: str) -> Json:
    with TemporaryDirectory() as folder:
        return version.call(Path(folder), "anchors.of_site", "site", PAGES[case])


def compare_anchors(old: Version, today: Version, case: str, folder: Path) -> Meanings:
    """A teacher's slides link to every page, heading and figure of the site."""
    then, now = {}, {}
    pages_now = _site_of(today, case)
    for name, page in _site_of(old, case).items():
        ids = Counter(pages_now[name]["ids"] if name in pages_now else ())
        then[name], now[name] = True, name in pages_now
        for anchor in page["offered"]:
            then[f"{name}#{anchor}"], now[f"{name}#{anchor}"] = "one place", _places(ids[anchor])
    assert len(then) > len(_site_of(old, case)) > 0
    return then, now


def _places(count: int) -> str:
    return {0: "nowhere", 1: "one place"}.get(count, "several places")
