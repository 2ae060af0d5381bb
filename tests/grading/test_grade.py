"""Grading: what a submission earns, whatever it does to the process that runs it, and how that is reported."""

import json
import re
import shutil
from dataclasses import replace
from pathlib import Path
from typing import Any
from xml.etree import ElementTree

import pytest
from click.testing import CliRunner, Result

from consensus_lab.cli import main
from consensus_lab.cli.grade_report import advice
from consensus_lab.grading import grade as grading
from consensus_lab.grading.grade import grade
from consensus_lab.grading.lessons import Lesson, find_lesson
from consensus_lab.grading.reports import FORMATS, Report
from consensus_lab.grading.runner import child_process
from consensus_lab.grading.workbook import Workbook
from tests.grading.lessons import UNWRITTEN, started
from tests.grading.warm import cold

pytestmark = pytest.mark.long

NAME = "01_two_phase_commit"
SHIPPED = "class Counter:\n    def count(self, n): ...\nclass Other:\n    def rule(self): ...\n"
TESTS = '''
import pytest

class TestCounter:
    """Does it count?"""

    @pytest.mark.points(2, rubric="first", seconds=SECONDS)
    def test_one(self, exercise):
        """One is one"""
        assert exercise.Counter().count(1) == 1

    @pytest.mark.points(3, rubric="second", seconds=SECONDS)
    def test_two(self, exercise, record_property):
        """Two are two, and trying earns a point"""
        record_property("earned", 1)
        assert exercise.Counter().count(2) == 2
        record_property("earned", 3)

class TestOther:
    """And the other?"""

    @pytest.mark.points(1, rubric="second", hidden=True)
    def test_three(self, exercise):
        """Three is itself"""
        assert exercise.Other
'''


HERE = "import os; os.chdir(os.path.dirname(__file__))"


@pytest.fixture
def tiny(tmp_path: Path) -> Lesson:
    return tiny_in(tmp_path)


def tiny_in(folder: Path) -> Lesson:
    """A lesson small enough to break in every way."""
    lesson = Lesson(folder / "01_tiny")
    lesson.folder.mkdir()
    (lesson.folder / "test_exercise.py").write_text(TESTS.replace("SECONDS", "30"), "utf-8")
    (lesson.folder / "exercise.py").write_text(SHIPPED, "utf-8")
    return lesson


def graded(lesson: Lesson, count: str, before: str = "", after: str = "", **options: Any) -> Report:
    submission = f"{before}\nclass Counter:\n    def count(self, n):\n        {count}\nclass Other: pass\n{after}\n"
    path = lesson.folder / "submission.py"
    path.write_text(submission, "utf-8")
    return grade(Workbook(lesson, path), **options)


def statuses(report: Report) -> list[str]:
    return [result.status for result in report.results]


@pytest.fixture(scope="module")
def right(tmp_path_factory: pytest.TempPathFactory) -> Report:
    return graded(tiny_in(tmp_path_factory.mktemp("right")), "return n")


@pytest.fixture(scope="module")
def report(tmp_path_factory: pytest.TempPathFactory) -> Report:
    """The report on an answer that fails the second test."""
    return graded(tiny_in(tmp_path_factory.mktemp("wrong")), "return 1")


def test_everything_right_earns_everything(right: Report):
    assert (right.status, right.score, right.max_score) == ("pass", 6.0, 6.0)
    assert right.passed == ("Counter", "Other")
    assert [result.number for result in right.results] == ["1.1", "1.2", "2.1"]
    assert right.rubric() == {"first": {"earned": 2.0, "points": 2.0}, "second": {"earned": 4.0, "points": 4.0}}


def test_the_failing_rule_is_named(tiny: Lesson, right: Report):
    assert right.borrowed == ("Other",)
    assert graded(tiny, "return super().count(n)").borrowed == ("Counter", "Other")
    assert graded(tiny, "return Counter.count(self, n)").borrowed == ("Counter", "Other")


def test_a_function_with_the_name_of_a_library_rule_is_the_students_own(tiny: Lesson):
    """The answer to an exercise on `truncate` says ``self.history.truncate(...)``."""
    assert graded(tiny, "return self.numbers.count(n)").borrowed == ("Other",)
    assert graded(tiny, "return [1, 2].count(n)").borrowed == ("Other",)


def test_exercises_solved_by_the_library_earn_no_points(right: Report):
    strict = right.strict()
    assert (right.score, right.lent, right.status) == (6.0, ("Other",), "pass")
    assert (strict.score, strict.lent, strict.status) == (5.0, ("Other",), "fail")
    assert strict.results[:2] == right.results[:2], "what is the student's own is left alone"
    assert strict.results[2].message.startswith("no points: the library's own rule was used here")


@pytest.mark.parametrize("strict", [False, True])
def test_every_format_names_exercises_solved_by_the_library(right: Report, strict: bool):
    told = {form: write(right.strict() if strict else right) for form, write in FORMATS.items()}
    assert json.loads(told["own"])["borrowed"] == ["Other"]
    gradescope = json.loads(told["gradescope"])
    assert gradescope["output"].startswith("5 of 5 points\nHidden tests also count."), "the test of Other is hidden"
    shown = replace(right, results=tuple(replace(result, hidden=False) for result in right.results))
    assert json.loads(FORMATS["gradescope"](shown))["output"].endswith("\nAnswered by the library's own rule: Other")
    assert [test["tags"][1:] for test in gradescope["tests"]] == [[], [], ["borrowed"]]
    suite = ElementTree.fromstring(told["junit"]).find("testsuite/properties/property")
    assert suite is not None
    assert suite.attrib == {"name": "borrowed", "value": "Other"}


def test_partial_credit_is_kept_though_the_test_fails(report: Report):
    assert [result.earned for result in report.results] == [2.0, 1.0, 1.0]
    assert statuses(report) == ["pass", "fail", "pass"]


@pytest.mark.parametrize(
    ("damage", "said"),
    [
        ("1 / 0", "submission.py, line 1: ZeroDivisionError: division by zero"),
        ("import nothing_of_that_name", "No module named 'nothing_of_that_name'"),
        ("raise SystemExit(0)", "SystemExit: 0"),
        ("def (", "submission.py, line 1: SyntaxError"),
    ],
)
def test_a_statement_that_no_exercise_needs_costs_no_points_but_is_named(tiny: Lesson, damage: str, said: str):
    report = graded(tiny, "return n", before=damage)
    assert (report.status, report.score) == ("pass", 6.0)
    (note,) = report.notes
    assert said in note
    assert "Traceback" not in note


def test_a_class_that_was_renamed_is_missed_by_name(tiny: Lesson):
    report = graded(tiny, "return n", after="del Other")
    assert statuses(report) == ["pass", "pass", "fail"]
    assert report.results[2].message.splitlines() == [
        "submission.py has no class Other. Was it renamed or deleted?",
        "  This command puts it back:",
        "  consensus-lab learn reset 01_tiny 2",
    ]


def test_a_test_outside_a_class_is_titled_by_its_file(tiny: Lesson):
    """Since Python 3.14 None has a docstring."""
    more = tiny.folder / "more.py"
    more.write_text("def test_mine(exercise):\n    pass\n", "utf-8")
    assert graded(tiny, "return n", tests=more, own=True).results[0].title == "test_more_more.py"


def test_a_loop_that_never_ends_costs_its_own_test_only(tiny: Lesson):
    (tiny.folder / "test_exercise.py").write_text(TESTS.replace("SECONDS", "0.2"), "utf-8")
    report = graded(tiny, "while n == 1: pass\n        return n")
    assert statuses(report) == ["fail", "pass", "pass"]
    assert "is there a loop that never ends?" in report.results[0].message


def test_a_lesson_that_runs_out_of_time_keeps_its_points(tiny: Lesson):
    report = graded(tiny, "while n == 2: pass\n        return n", patience=2)
    assert statuses(report) == ["pass", "fail", "fail"]
    assert "is there a loop that never ends?" in report.results[1].message
    assert report.results[2].message == "it was not run: the time limit for the whole lesson had already been reached"


def test_code_that_ends_the_process_fails_only_its_exercise(tiny: Lesson):
    report = graded(tiny, "import os; os._exit(0)", start=cold)
    assert statuses(report) == ["fail", "fail", "pass"]
    assert [result.message for result in report.results[:2]] == [child_process.EXITED, child_process.NOT_RUN]


def test_a_call_that_never_returns_costs_its_own_exercise_only_and_is_named(tiny: Lesson):
    """No signal of Python's reaches it."""
    report = graded(tiny, "return sum(iter(int, 1))", start=cold)
    assert statuses(report) == ["fail", "fail", "pass"]
    assert report.results[0].message.startswith(f"count ({tiny.folder / 'submission.py'}, line 4) calls something")


def test_a_loop_that_fills_the_memory_costs_its_own_test_only(tiny: Lesson):
    report = graded(tiny, "full = [n]\n        while n == 1: full += full\n        return n", memory=400, start=cold)
    assert statuses(report) == ["fail", "pass", "pass"]
    assert report.results[0].message.startswith("MemoryError")


@pytest.mark.soak_only(ci_runs="test_code_that_ends_the_process_fails_only_its_exercise")
def test_a_test_killed_by_the_system_is_run_again_and_then_counts_as_not_judged(tiny: Lesson):
    report = graded(tiny, "import os; open('tried', 'a').write('x'); os.kill(os.getpid(), 9)", before=HERE, start=cold)
    assert (tiny.folder / "tried").read_text("utf-8") == "xxxx"
    assert statuses(report) == ["unjudged", "unjudged", "pass"]
    assert (report.status, report.score) == ("unjudged", 1.0)
    assert report.results[0].message == child_process.KILLED
    (told,) = advice(Workbook(tiny, tiny.folder / "submission.py"), report)
    assert told.startswith("  Some tests could not be judged, but your earlier passes still count. Try again: ")


def test_the_output_of_a_submission_is_in_the_report(tiny: Lesson):
    report = graded(tiny, "print(f'{n=}'); return n")
    assert [result.printed for result in report.results] == ["n=1\n", "n=2\n", ""]


def test_a_long_output_begins_with_a_whole_line_and_says_what_is_missing(tiny: Lesson):
    report = graded(tiny, "print('twelve chars\\n' * 999, end=''); return n")
    notice, *lines = report.results[0].printed.splitlines()
    assert set(lines) == {"twelve chars"}
    assert notice == f"... {13 * (999 - len(lines))} characters before ..."


def test_one_exercise_can_be_graded_alone_with_more_tests(tiny: Lesson, tmp_path: Path):
    hidden = TESTS.replace("SECONDS", "9").replace("points(1,", "points(4,")
    (tmp_path / "hidden.py").write_text(hidden, "utf-8")
    report = graded(tiny, "return n", only="Other", tests=tmp_path / "hidden.py")
    assert [(result.exercise, result.points) for result in report.results] == [("Other", 1.0), ("Other", 4.0)]
    assert report.score == 5.0


def test_an_exercise_has_both_its_visible_and_its_hidden_tests(tiny: Lesson, tmp_path: Path):
    hidden = "class TestCounter:\n    def test_one(self, exercise):\n        assert exercise.Counter().count(1) == 1\n"
    (tmp_path / "hidden.py").write_text(hidden, "utf-8")
    report = graded(tiny, "return 1", tests=tmp_path / "hidden.py")
    assert [result.status for result in report.exercises["Counter"]].count("pass") == 2
    assert report.passed == ("Other",), "a visible test of Counter has failed"


def test_a_hidden_test_without_points_counts_one(tiny: Lesson, tmp_path: Path):
    hidden = "class TestOther:\n    def test_hidden(self, exercise):\n        assert exercise.Other is None\n"
    (tmp_path / "hidden.py").write_text(hidden, "utf-8")
    report = graded(tiny, "return n", only="Other", tests=tmp_path / "hidden.py")
    assert (report.status, report.score, report.max_score) == ("fail", 1.0, 2.0)


WITHOUT_POINTS = """
import os, pytest
prepared = []

class TestCounter:
    def test_ends_the_process(self):
        os._exit(1)

    def test_prepares_and_fails(self):
        prepared.append(1)
        assert False

    @pytest.mark.points(2)
    def test_counts(self, exercise):
        assert exercise.Counter().count(len(prepared)) == 1

def test_is_the_last():
    assert False
"""


def test_a_test_of_the_lesson_without_points_runs_and_decides_nothing(tiny: Lesson):
    (tiny.folder / "test_exercise.py").write_text(WITHOUT_POINTS, "utf-8")
    report = graded(tiny, "return n", briefly=True)
    assert (statuses(report), report.score) == (["pass"], 2.0)


def test_a_test_that_cannot_be_run_here_costs_nothing(tiny: Lesson):
    tests = tiny.folder / "test_exercise.py"
    tests.write_text(tests.read_text("utf-8").replace("hidden=True", "available=False"), "utf-8")
    report = graded(tiny, "return n")
    assert (report.status, report.score, report.max_score) == ("pass", 5.0, 5.0)


def test_skipping_a_test_earns_nothing(tiny: Lesson):
    report = graded(tiny, "import pytest; pytest.skip('not today')")
    assert (report.status, statuses(report)) == ("fail", ["skip", "skip", "pass"])
    assert report.score == 2.0  # the third test's, and what trying earned


def test_tests_that_the_student_changed_change_nothing(tmp_path: Path):
    book = started(find_lesson(NAME), tmp_path)
    for name in ("test_exercise.py", "conftest.py"):
        (book.exercise.parent / name).write_text("def test_everything(): pass\n", "utf-8")
    (book.exercise.parent / "pytest.ini").write_text("[pytest]\naddopts = --collect-only\n", "utf-8")
    assert grade(book).score == 0.0


# -- reports -----------------------------------------------------------------------------------------------------------


def test_the_json_report_is_complete(report: Report):
    told = json.loads(FORMATS["own"](report))
    assert (told["format"], told["version"], told["status"]) == ("consensus-lab-grade", 1, "fail")
    assert (told["score"], told["max_score"]) == (4.0, 6.0)
    assert [(test["id"].split("::")[-1], test["hidden"]) for test in told["tests"]][2] == ("test_three", True)


def test_the_scores_for_gradescope_have_the_right_sum(report: Report):
    told = json.loads(FORMATS["gradescope"](report))
    assert told["score"] == sum(test["score"] for test in told["tests"]) == 4.0
    assert [test["status"] for test in told["tests"]] == ["passed", "failed", "passed"]
    assert [test["visibility"] for test in told["tests"]] == ["visible", "visible", "after_published"]


def test_junit_carries_the_points(report: Report):
    suite = ElementTree.fromstring(FORMATS["junit"](report)).find("testsuite")
    assert suite is not None
    assert (suite.get("tests"), suite.get("failures")) == ("3", "1")
    points = [entry.get("value") for entry in suite.iter("property") if entry.get("name") == "points"]
    assert points == ["2", "3", "1"]


# -- the command -------------------------------------------------------------------------------------------------------


@pytest.fixture
def here(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.chdir(tmp_path)
    return tmp_path


def invoke(*arguments: str) -> Result:
    return CliRunner().invoke(main, list(arguments))


def test_a_new_lesson_is_pending_and_shows_its_questions(here: Path):
    invoke("learn", "start", NAME)
    said = invoke("grade", "two-phase-commit")
    assert said.exit_code == 1
    assert "· not begun     0/" in said.output
    assert "failed" not in said.output
    assert "not written yet: CountingCoordinator.count_vote asks: " in said.output
    assert said.output.count("consensus-lab ") == 1
    assert said.output.rstrip().endswith(f"For a hint: consensus-lab learn hint {NAME} 1")


@pytest.mark.long
def test_a_report_that_ends_with_a_run_names_the_hint_before_it(here: Path):
    invoke("learn", "start", "00", "mine")
    file = here / "mine" / "exercise.py"
    file.write_text(re.sub(UNWRITTEN, "pass", file.read_text("utf-8")), "utf-8")
    said = invoke("grade", "mine", "2").output
    assert "For a hint, use learn hint mine 2, or press h in learn." in said
    assert said.count("consensus-lab play ") == said.count("consensus-lab ") == 1


def test_the_next_command_names_the_graded_copy(here: Path):
    """Also where its folder has a name of its own; with a space in it, a shell must not take it apart."""
    began = invoke("learn", "start", NAME, "my answers")
    assert "consensus-lab grade 'my answers'\n" in began.output
    assert "consensus-lab learn hint 'my answers'\n" in began.output
    graded = invoke("grade", "my answers")
    assert graded.output.rstrip().endswith("For a hint: consensus-lab learn hint 'my answers' 1")


def test_a_file_alone_is_graded_by_the_lesson_it_names(here: Path):
    shutil.copyfile(find_lesson(NAME).template, here / "mine.py")
    (here / "mine.py").write_text((here / "mine.py").read_text("utf-8") + "\ndef (\n", "utf-8")
    said = invoke(
        "grade", "mine.py", "--json", "a.json", "--report", "junit", "b.xml", "--report", "gradescope", "c.json"
    )
    assert said.exit_code == 1
    assert "mine.py, line " in said.output
    assert "SyntaxError" in said.output
    told = json.loads((here / "a.json").read_text("utf-8"))
    assert (told["status"], told["score"]) == ("fail", 0.0)
    assert len(told["tests"]) == len(json.loads((here / "c.json").read_text("utf-8"))["tests"]) > 20
    assert ElementTree.parse(here / "b.xml").getroot().tag == "testsuites"


@pytest.mark.parametrize(
    ("argument", "said"),
    [
        ("no-such-lesson", "lessons: 00_ping, 01_two_phase_commit, "),
        ("empty", "empty has no exercise.py"),
        ("stray.py", "stray.py does not say which lesson it belongs to"),
        ("stray.py", "'consensus-lab learn start NAME FOLDER --force' restores them"),
    ],
)
def test_an_unknown_lesson_is_refused_with_a_sentence(here: Path, argument: str, said: str):
    (here / "empty").mkdir()
    (here / "stray.py").write_text("x = 1\n", "utf-8")
    refused = invoke("grade", argument)
    assert (refused.exit_code, refused.stdout) == (2, "")
    assert said in refused.stderr


def test_a_report_that_cannot_be_written_is_refused_with_a_sentence(here: Path):
    shutil.copyfile(find_lesson(NAME).template, here / "mine.py")
    refused = invoke("grade", "mine.py", "--json", "no/such/folder/grade.json")
    assert refused.exit_code == 2
    assert "cannot write" in refused.stderr


def test_a_syntax_error_in_a_module_that_the_tests_import_is_placed_there(tiny: Lesson, tmp_path: Path):
    (tmp_path / "roles.py").write_text("\n\ndef (\n", "utf-8")
    tests = f"import sys\nsys.path.append({str(tmp_path)!r})\nimport roles\n"
    (tiny.folder / "test_exercise.py").write_text(tests, "utf-8")
    with pytest.raises(grading.GraderFailed, match=r"roles\.py, line 3"):
        graded(tiny, "return n")


def test_tests_that_cannot_be_started_are_the_graders_failure(tiny: Lesson):
    (tiny.folder / "test_exercise.py").write_text("def (\n", "utf-8")
    with pytest.raises(grading.GraderFailed, match=r"could not be started: test_exercise\.py.*SyntaxError"):
        graded(tiny, "return n")


def test_a_module_that_the_tests_miss_is_named_with_the_remedy(tiny: Lesson):
    (tiny.folder / "test_exercise.py").write_text("import not_installed.part\n", "utf-8")
    with pytest.raises(grading.GraderFailed, match=r"module not_installed is missing.*Tell your teacher") as failure:
        graded(tiny, "return n")
    assert "pip install" not in str(failure.value), "anybody may have published a package of that name"


def test_the_librarys_rule_earns_points_only_from_a_lenient_grader(here: Path):
    invoke("learn", "start", "ping")
    file = here / "00_ping" / "exercise.py"
    lines = file.read_text("utf-8").splitlines(keepends=True)
    rule = next(number for number, line in enumerate(lines) if line.startswith("    def "))
    end = next(number for number in range(rule + 1, len(lines)) if lines[number].strip() and lines[number][:4].strip())
    lines[rule:end] = ["    def send_request(self, seat, ctx):\n        super().send_request(seat, ctx)\n"]
    file.write_text("".join(lines), "utf-8")
    outputs = {}
    for how in ((), ("--strict",), ("--lenient",)):
        shown = invoke("grade", str(file), "1", *how, "--json", "own.json", "--report", "gradescope", "scores.json")
        assert "Answered by the library's own rule: SendingCaller" in shown.output
        outputs[how] = [json.loads((here / name).read_text())["score"] for name in ("own.json", "scores.json")]
    assert outputs == {(): [0, 0], ("--strict",): [0, 0], ("--lenient",): [2, 2]}
    assert "gradescope and junit reports are strict" in " ".join(invoke("grade", "--help").output.split())


def test_the_coverage_of_a_lessons_tests_is_shown_on_request(tmp_path: Path):
    book = started(find_lesson(NAME), tmp_path)
    text = book.exercise.read_text("utf-8").partition("class PromisingParticipant")[0]
    book.exercise.write_text(text.replace("raise NotImplementedError", "print"), "utf-8")
    report = grade(book, coverage=True)
    assert report.coverage[0].split()[:3] == ["CountingCoordinator", "INIT", "WAIT"]
    assert "  count_vote: nothing to be seen" in "\n".join(report.coverage)
    assert report.coverage[-1].startswith("faults:   ")
    assert grade(book, briefly=True).coverage == ()


@pytest.mark.soak(in_ci=["except"], covering="the handler that catches everything")
@pytest.mark.parametrize("handler", ["except", "except Exception"])
def test_a_statement_that_never_ends_is_set_aside_even_with_a_broad_handler(tiny: Lesson, handler: str):
    stubborn = f"def spin():\n    while True: pass\nwhile True:\n    try: spin()\n    {handler}: pass"
    report = graded(tiny, "return n", before=stubborn)
    assert statuses(report) == ["pass"] * 3
    assert "submission.py, line 2: TimeLimit: it ran for 2 seconds" in report.notes[0]
