"""A fault of the grader or of a library is "not judged", and no submission can pass its own mistake off as one."""

import hashlib
import json
import subprocess
import sys
import tomllib
from importlib import import_module
from pathlib import Path
from xml.etree import ElementTree

import hypothesis
import pytest
from click.testing import CliRunner

from consensus_lab.cli import main
from consensus_lab.grading.credit.internals import JUDGES
from consensus_lab.grading.findings import NotJudged
from consensus_lab.grading.grade import grade
from consensus_lab.grading.lessons import PACKAGE, SOLUTIONS, Lesson, find_lesson
from consensus_lab.grading.promises import HYPOTHESIS, pools
from consensus_lab.grading.promises.judge import keeps, works_off
from consensus_lab.grading.reports import gradescope, junit
from consensus_lab.grading.runner import probes
from consensus_lab.grading.runner.control import our_answer, typo_in
from consensus_lab.grading.workbook import Workbook, start

long = pytest.mark.long

ANSWER = "class Adder:\n    def double(self, n):\n        {}\n"
TESTS = """
import pytest

class TestAdder:
    @pytest.mark.points(1)
    def test_that_works(self, exercise):
        assert abs(exercise.Adder().double(2)) == 4

    @pytest.mark.points(1)
    def test_with_a_bug(self, exercise):
        assert exercise.Adder().double(3) == {}["six"]
"""


@pytest.fixture
def graded(tmp_path: Path):
    """Grades a rule in a lesson whose second test has a bug."""
    files = {"test_exercise.py": TESTS, "exercise.py": ANSWER.format("..."), SOLUTIONS: ANSWER.format("return 2 * n")}
    for name, text in files.items():
        (tmp_path / name).write_text(text, "utf-8")
    book = Workbook(Lesson(tmp_path), tmp_path / "student" / "exercise.py")
    book.exercise.parent.mkdir()

    def graded(rule: str):
        book.exercise.write_text(ANSWER.format(rule), "utf-8")
        book.remember(passed=["Adder"])
        book.remember_report(report := grade(book))
        return report, book.passed

    return graded


@long
def test_a_bug_in_a_test_is_not_judged_in_any_report_and_keeps_the_progress(graded):
    report, passed = graded("return n + n")
    assert ([result.status for result in report.results], passed) == (["pass", "unjudged"], {"Adder"})
    assert "the problem is in the test or in a library (KeyError: 'six')" in json.loads(gradescope(report))["output"]
    assert len(ElementTree.fromstring(junit(report)).findall(".//error")) == 1


@long
@pytest.mark.parametrize(
    ("rule", "second"),
    [
        ("return None", "unjudged"),  # the first test raises a TypeError of its own
        ("import builtins; builtins.abs = ord; return 4", "unjudged"),
        ("raise KeyError('six')", "fail"),
        ("from consensus_lab.grading.findings import NotJudged; raise NotJudged('trust me')", "fail"),
    ],
)
def test_an_error_that_the_submission_causes_is_its_failure(graded, rule: str, second: str):
    report, passed = graded(rule)
    assert ([result.status for result in report.results], passed) == (["fail", second], set())


@pytest.mark.parametrize(
    ("line", "is_typo"),
    [("no_such_name", True), ("lesson.titel", True), ("answer.doubled", False), ("nothing.items", False)],
)
def test_a_misspelt_name_in_a_test_needs_no_control_run(line: str, is_typo: bool):
    """An attribute that the student's object or result lacks may be the student's mistake."""
    names = {"lesson": Lesson(Path()), "answer": type("Answer", (Lesson,), {})(Path()), "nothing": None}
    with pytest.raises((NameError, AttributeError)) as raised:
        exec(compile(line, "test_exercise.py", "exec"), names)
    assert ("test_exercise.py, line 1" in typo_in("test_exercise.py", raised.value)) is is_typo
    assert typo_in("other_tests.py", raised.value) == ""


def broken(folder: Path, monkeypatch: pytest.MonkeyPatch, code: str) -> None:
    """Let every new Python run this code first."""
    (folder / "start").mkdir()
    (folder / "start" / "sitecustomize.py").write_text(code, "utf-8")
    monkeypatch.setenv("PYTHONPATH", str(folder / "start"))


@pytest.fixture
def solved(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Workbook:
    monkeypatch.chdir(tmp_path)
    book = start(find_lesson("00"), Path("class/ada"))
    book.exercise.write_text(book.lesson.read(SOLUTIONS), "utf-8")
    return book


@pytest.mark.soak_only(ci_runs="test_every_command_ends_with_3_if_a_library_is_missing")
@long
def test_a_broken_library_is_not_judged_even_where_no_solution_is_installed(solved, tmp_path: Path, monkeypatch):
    broken(tmp_path, monkeypatch, "from consensus_lab.kernel import Context; Context.send = lambda *_: [][0]")
    kit = start(solved.lesson, tmp_path / "00_ping")
    report = grade(Workbook(Lesson(kit.exercise.parent), solved.exercise), only=solved.next.name, briefly=True)
    assert report.status == "unjudged"


@long
def test_a_hypothesis_without_its_private_function_is_not_judged(solved: Workbook, tmp_path: Path, monkeypatch):
    code = "import hypothesis.internal.conjecture.providers as p, hypothesis as h; del p._get_local_constants"
    broken(tmp_path, monkeypatch, f"{code}; h.__version__ = '7'")
    ran = CliRunner().invoke(main, ["grade", "class/ada", "1"])
    assert (ran.exit_code, "failed" in ran.output) == (3, False)
    assert "the grader cannot generate its cases with hypothesis 7" in ran.output
    assert "hypothesis 7 is installed, and may generate different cases" in ran.output


@long
def test_every_command_ends_with_3_if_a_library_is_missing(solved: Workbook, tmp_path: Path, monkeypatch):
    broken(tmp_path, monkeypatch, "import sys; sys.modules['hypothesis'] = None")
    for words in ("learn continue class/ada", "sweep submissions class --workers 1 --csv grades.csv"):
        ran = CliRunner().invoke(main, words.split())
        assert (ran.exit_code, "hypothesis" in ran.output) == (3, True), ran.output
    assert ",,0.0,class" in Path("grades.csv").read_text("utf-8"), "no score"
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")  # hypothesis has a plugin
    ran = subprocess.run([sys.executable, "-m", "pytest"], cwd="class/ada", capture_output=True, text=True, check=False)
    assert (ran.returncode, "hypothesis is missing" in ran.stdout) == (3, True), ran.stdout


@pytest.mark.parametrize("solution", [[], [SOLUTIONS]])
def test_a_project_whose_other_lessons_are_not_installed_is_tried_as_shipped(tmp_path: Path, solution: list[str]):
    project = find_lesson("23")
    for name in ("test_exercise.py", "exercise.py", *solution):
        (tmp_path / name).write_text(project.read(name).replace('"21_log"', '"99_gone"'), "utf-8")
    (tmp_path / "ours").mkdir()
    assert our_answer(Lesson(tmp_path), tmp_path / "ours").text == Lesson(tmp_path).read("exercise.py")


# -- the internals of Python and of libraries --------------------------------------------------------------------------


def test_the_probes_pass_on_this_python():
    assert (probes.TRIPWIRES, probes.TRACING, probes.RECURSION) == (True, True, True)


def test_the_probes_notice_a_python_that_ignores_them(monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(probes, "add_tripwire", lambda *_: None)
    monkeypatch.setattr(sys, "settrace", lambda _: None)
    monkeypatch.setattr(sys, "setrecursionlimit", lambda _: None)
    assert not any(map(probes._works, (probes._tripwires_work, probes._tracing_works, probes._recursion_limit_works)))
    monkeypatch.setattr(probes, "RECURSION", False)
    with pytest.raises(NotJudged):
        works_off(bool, lambda trial: None)


@long
def test_marks_for_credit_are_not_given_without_tripwires(graded, tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    broken(tmp_path, monkeypatch, "from consensus_lab.grading.runner import probes; probes.TRIPWIRES = False")
    report = grade(Workbook(Lesson(tmp_path), tmp_path / SOLUTIONS), strict=True)
    assert {result.status for result in report.results} == {"unjudged"}


def test_the_private_modules_of_pytest_that_the_grader_names_exist():
    assert all(map(import_module, JUDGES))
    assert all(import_module(f"_pytest.{name}") for name in import_module("_pytest.config").default_plugins)


def test_the_pinned_hypothesis_draws_the_recorded_cases():
    """If a new pin changes the digest, marks can change: run `lesson check` on all lessons, and tell the teachers."""
    project = tomllib.loads((PACKAGE.parent / "pyproject.toml").read_text("utf-8"))["project"]
    assert f"hypothesis=={HYPOTHESIS}" in project["dependencies"]
    assert hypothesis.__version__ == HYPOTHESIS
    cases = []
    drawn = {name: getattr(pools, name) for name in ("flags", "longs", "paths", "zxids", "timeouts")}
    drawn |= {"steps": pools.steps(pools.words), "names": pools.some(pools.node_names, unique=True)}
    keeps(bool, lambda trial, **case: cases.append(case), cases=20, **drawn)
    assert hashlib.sha256(repr(cases).encode()).hexdigest()[:16] == "b9806276d28300d2"
