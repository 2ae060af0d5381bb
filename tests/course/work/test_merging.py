"""What the random trips of test_whole_class.py leave out: projects, imports, the site's side, and what packing says."""

import json
from base64 import b64encode
from pathlib import Path

import pytest

from consensus_lab.course.steps.earlier_work import filled_in
from consensus_lab.course.steps.methods import with_method
from consensus_lab.course.work.assignments import Assignment
from consensus_lab.course.work.merging import Copy, StoredResult, merged
from consensus_lab.course.work.packs import ANSWERS, pack
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.site.browser.grading.folders import merged_with, unpacked
from consensus_lab.site.workbench.data import outline_of
from tests.cli.test_commands import invoke
from tests.course.work.test_assignments import solved
from tests.course.work.test_unpacking import LOCKS, work

PROJECT = find_lesson("commit")
STAGES = [stage.name for stage in PROJECT.required]


def project(name, passed, once_passed=0):
    verdicts = dict.fromkeys(STAGES[:passed], StoredResult(True, 10))
    files = {ANSWERS: f"import parts  # {name}\n", "parts.py": f"# {name}\n"}
    return Copy(files, verdicts, frozenset(STAGES[: max(passed, once_passed)]))


@pytest.mark.parametrize(
    ("ours", "theirs", "is_replaced"),
    [((1,), 2, True), ((2,), 2, False), ((2,), 1, False), ((0,), 1, False), ((0,), 9, True), ((1, 3), 2, False)],
    ids=["more", "a tie", "fewer", "ours is untested", "theirs is complete", "ours was further before an edit"],
)
def test_a_project_is_compared_and_taken_as_a_whole(ours, theirs, is_replaced):
    local = project("ours", *ours)
    imported = project("theirs", theirs)
    assert merged(PROJECT, (), local, imported).files == (imported if is_replaced else local).files


@pytest.mark.parametrize(("body", "is_needed"), [("True", False), ("no_such_module.yes", True)])
def test_an_answer_brings_only_the_imports_that_it_needs(body, is_needed):
    ours = Copy.of(work("ours", ExclusiveLock="right"))
    text = with_method(LOCKS.read(ANSWERS), LOCKS, "FencedStore", f"def takes(self, write):\n    return {body}\n")
    result = merged(LOCKS, (), ours, Copy({ANSWERS: text + "\nimport no_such_module\n"}))
    assert ("no_such_module" in result.files[ANSWERS], bool(result.added)) == (is_needed, True)


def test_the_site_takes_a_repaired_rule_from_a_pack_with_its_mark():
    ours = work("ours", ExclusiveLock="right", FencedStore="wrong")
    upload = {"a.zip": b64encode(pack(work("theirs", FencedStore="right"), "Ada")).decode()}
    facts = {"name": LOCKS.name, "title": "Locks", "shipped": LOCKS.read(ANSWERS), "project": False, "starts": {}}
    marks = {"ExclusiveLock": {"passed": True, "earned": 4}, "FencedStore": {"passed": False, "earned": 1}}
    stored = {"files": {ANSWERS: ours.text}, "marks": marks, "oncePassed": ["ExclusiveLock"]}
    imported = unpacked(ours, upload)["lessons"][LOCKS.name]
    result = json.loads(json.dumps(merged_with(ours, facts | {"outline": outline_of(LOCKS)}, stored, imported)))
    assert {name: mark["passed"] for name, mark in result["marks"].items()} == dict.fromkeys(marks, True)
    assert "takes" in result["notes"][0]
    assert "Earlier versions" in result["notes"][0]


def test_a_pack_counts_the_main_steps_of_the_units_that_are_begun():
    solved(Assignment.of(["two-phase-commit", "tree"]))
    assert invoke("learn", "pack", "--all", "Ada").stdout.splitlines()[1:-2] == [
        "  two-phase-commit: 4 of 4 exercises in the main steps have passed",
        "  tree: 1 of 1 exercises in the main steps have passed",
        "It was taken from these files:",
        f"  01_two_phase_commit: {Path('01_two_phase_commit', 'exercise.py')}",
        f"  07_znodes: {Path('07_znodes', 'exercise.py')}",
    ]


def test_packing_checks_the_pack_and_names_a_package_that_it_lacks():
    book = work(LOCKS.name, FencedStore="right")
    Path(LOCKS.name, "my_tools").mkdir()
    Path(LOCKS.name, "my_tools", "__init__.py").touch()
    book.write(book.text + "\nimport my_tools\n")
    shown = invoke("learn", "pack", LOCKS.name, "Ada").output
    assert "only plain Python files" in shown
    assert "No module named 'my_tools'" in " ".join(shown.split())


def test_filling_in_says_that_it_cannot_copy_a_module():
    election = work("election", find_lesson("election"))
    for exercise in election.lesson.exercises:
        rule = f"def {exercise.rule}(self, *values):\n    return helpers.decide(values)\n"
        election.write(with_method(election.text, election.lesson, exercise.name, rule))
    election.write(election.text + "\nimport helpers\n")
    filled = filled_in(work("ensemble", find_lesson("ensemble")), [election])
    assert ("needs your module helpers" in filled.report, "import helpers" in filled.text) == (True, False)
