"""The lines that `grade` prints for an exercise."""

import subprocess
import sys
from importlib import import_module
from pathlib import Path

import pytest

from consensus_lab.cli import grade_report
from consensus_lab.grading.lessons import find_lesson
from tests.cli.test_commands import invoke

pytestmark = pytest.mark.long

SHIPPED = find_lesson("ping").read("exercise.py")


@pytest.mark.soak(in_ci=["zh"], covering="a report that is also translated")
@pytest.mark.parametrize("language", ["en", "zh"])
def test_what_a_rule_prints_is_shown_also_if_an_earlier_exercise_fails(tmp_path: Path, language: str) -> None:
    before, _, _ = SHIPPED.rpartition("raise NotImplementedError")
    (tmp_path / "exercise.py").write_text(f"{before}print('I was', 'here')\n", "utf-8")
    command = [sys.executable, "-m", "consensus_lab", "--lang", language, "grade", tmp_path / "exercise.py"]
    assert b"I was here" in subprocess.run(command, capture_output=True, check=False).stdout


def test_the_marks_are_printed_before_lint_begins(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    printed: list[str] = []
    printed_before_lint: list[str] = []

    def lint(path: Path) -> list[object]:
        printed_before_lint.extend(printed)
        return []

    import_module("consensus_lab.cli.grade")  # If it were first imported below, it would keep the stand-in for good.
    monkeypatch.setattr(grade_report, "print_lines", lambda *lines: printed.extend(lines))
    monkeypatch.setattr(grade_report, "lint_file", lint)
    (tmp_path / "exercise.py").write_text(SHIPPED, "utf-8")
    assert invoke("grade", str(tmp_path / "exercise.py")).exit_code == 1
    assert any("0 of 9 points" in line for line in printed_before_lint), printed
