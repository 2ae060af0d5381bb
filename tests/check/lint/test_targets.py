"""``consensus-lab lint``: shipped classes are clean, and a student's class is told what it must not depend on."""

from pathlib import Path

import pytest
from click.testing import CliRunner, Result

from consensus_lab.check.lint.targets import lint_file
from consensus_lab.cli import main
from consensus_lab.cli.grade_report import report_lines
from consensus_lab.course.work.opening import open_workbook
from consensus_lab.grading.lessons import Lesson, find_lesson, lessons
from consensus_lab.grading.reports import Report
from consensus_lab.plugins.catalogue import protocols
from tests.shipped_lessons import copy_lesson

pytestmark = pytest.mark.long

MINE = """\
import time

from consensus_lab.kernel import Context
from consensus_lab.protocols.two_phase_commit.coordinator import Coordinator
from consensus_lab.protocols.two_phase_commit.messages import Commit, Yes


class Mine(Coordinator):
    def count_vote(self, yes: Yes, ctx: Context) -> None:
        self.began = time.time()
        super().count_vote(yes, ctx)


class Unordered(Coordinator):
    def count_vote(self, yes: Yes, ctx: Context) -> None:
        self.votes |= {ctx.sender}
        if self.votes == self.participants:
            ctx.note(" ".join({"alpha", "beta", "gamma", "delta", "epsilon"}))
            self.conclude(Commit(yes.tx), ctx)
"""


@pytest.fixture
def mine(tmp_path: Path) -> Path:
    file = tmp_path / "mine.py"
    file.write_text(MINE)
    return file


def invoke(*arguments: object) -> Result:
    return CliRunner().invoke(main, list(map(str, arguments)))


@pytest.mark.soak(in_ci=["election"], covering="rules that iterate over sets and dicts")
@pytest.mark.parametrize("name", protocols())
def test_the_shipped_protocols_are_clean(name: str) -> None:
    shown = invoke("lint", name)
    assert (shown.exit_code, shown.output) == (0, "nothing found\n")


@pytest.mark.parametrize("lesson", lessons(), ids=lambda lesson: lesson.name)
def test_so_is_the_text_of_the_exercises(lesson: Lesson, tmp_path) -> None:
    assert lint_file(copy_lesson(lesson, tmp_path) / "exercise.py") == []


@pytest.mark.soak(in_ci=["00_ping", "09_sessions"], covering="a lesson on a protocol and a lesson on ZooKeeper")
@pytest.mark.parametrize("lesson", lessons(), ids=lambda lesson: lesson.name)
def test_so_are_the_exercises_when_they_are_tried_out(lesson: Lesson, pytestconfig, monkeypatch, tmp_path) -> None:
    if not pytestconfig.getoption("--soak"):  # each class would start two interpreters
        monkeypatch.setattr("consensus_lab.check.lint.targets.trial_elsewhere", lambda *_: [])
    log = find_lesson("21_log").template
    needed = ("--cast", f"log={log}:Server") if lesson.name == "22_store" else ()
    assert invoke("lint", copy_lesson(lesson, tmp_path) / "exercise.py", *needed).output == "nothing found\n"


def test_a_file_is_read_and_its_classes_are_tried_out_under_two_orders_of_sets(mine: Path) -> None:
    shown = invoke("lint", mine)
    assert shown.exit_code == 1
    assert f"{mine}:10: reads a clock: time.time\n    Set a timer" in shown.output
    assert f"{mine}:9: Mine.count_vote behaves differently when it runs again: once '" in shown.output
    assert f"{mine}:15: Unordered.count_vote depends on the order of a set: once '" in shown.output


def test_the_folder_of_a_lesson_means_its_exercises(tmp_path: Path) -> None:
    exercise = tmp_path / "exercise.py"
    exercise.write_text(f'"""Lesson 01_two_phase_commit."""\n\n{MINE.partition("class Unordered")[0]}')
    shown = invoke("lint", tmp_path)
    assert shown.exit_code == 1
    assert f"{exercise}:12: reads a clock: time.time\n" in shown.output


def test_one_class_of_a_file(mine: Path) -> None:
    shown = invoke("lint", f"{mine}:Unordered", "--cast", "participants=3")
    assert shown.output.startswith(f"{mine}:15: Unordered.count_vote depends on the order of a set")
    assert "Mine" not in shown.output


def test_a_search_first_reports_findings_in_the_source(mine: Path) -> None:
    shown = invoke("check", f"{mine}:Mine", "--states", "50")
    assert shown.stderr.startswith(f"{mine}:10: reads a clock: time.time\n    Set a timer")


def test_a_grade_report_contains_the_findings(mine: Path) -> None:
    mine.write_text(f'"""Lesson 01_two_phase_commit."""\n\n{MINE}')
    book = open_workbook(str(mine))
    lines = list(report_lines(book, Report(book.lesson.name, str(mine), ()), False))
    assert f"  lint: {mine}:12: reads a clock: time.time" in [line.partition("\n")[0] for line in lines]


@pytest.mark.parametrize(
    ("target", "why"),
    [
        ("nothing.py", "cannot read nothing.py: No such file or directory"),
        ("{mine}:Nobody", "has no class Nobody; it has Mine, Unordered"),
        ("chord", "there is no story 'chord', nor a file of that name"),
        ("{mine.parent}", "has no exercise.py; 'consensus-lab learn start LESSON' creates one"),
    ],
)
def test_an_invalid_target_is_refused_in_a_sentence(mine: Path, target: str, why: str) -> None:
    shown = invoke("lint", target.format(mine=mine))
    assert shown.exit_code == 2
    assert why in shown.output


def test_a_file_that_is_no_python_is_refused_with_its_line(tmp_path: Path) -> None:
    (tmp_path / "broken.py").write_text("x = 1\ndef f(:\n")
    shown = invoke("lint", tmp_path / "broken.py")
    assert shown.exit_code == 2
    assert f"{tmp_path / 'broken.py'}, line 2: SyntaxError" in shown.output


def test_a_rule_that_never_ends_is_found_with_the_line_at_which_it_was_stopped(
    mine: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("consensus_lab.user_code.time_limit.PATIENCE", 0.1)
    mine.write_text(MINE.replace("self.began = time.time()", "while True: pass"))
    shown = invoke("lint", f"{mine}:Mine")
    assert shown.exit_code == 1
    assert f"{mine}:10: Mine.count_vote does not return: it ran for 0.1 seconds; is there a loop" in shown.output
