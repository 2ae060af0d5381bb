"""A type checker finds no error in an exercise file: neither as it is shipped, nor with right answers filled in."""

import ast
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from consensus_lab.grading.exercise_text import Function
from consensus_lab.grading.lessons import SOLUTIONS, Lesson, lessons

ROOT = Path(__file__).parents[3]
DEFAULTS = (
    "# mypy: allow-untyped-defs, allow-incomplete-defs, allow-untyped-calls, allow-any-generics\n"
    "# mypy: no-check-untyped-defs, no-warn-return-any, no-warn-unreachable\n"
)
"""Students need not annotate their code. Saying so in each file keeps the cache of `make check` valid."""


def answered(lesson: Lesson) -> str:
    """The shipped file, with its signatures and assertions, and our answer in the place of each `raise`."""
    if lesson.is_project:
        return lesson.read(SOLUTIONS)
    shipped, solved = lesson.parsed("exercise.py"), lesson.parsed(SOLUTIONS)
    answers = rules_in(solved)
    for name, rule in rules_in(shipped).items():
        if isinstance(rule.body[-1], ast.Raise):
            given = [ast.dump(line) for line in rule.body]
            own = (line for line in answers.pop(name).body if ast.dump(line) not in given)
            rule.body[-1:] = [line for line in own if not isinstance(line, ast.Assert)]
    for each in (node for node in shipped.body if isinstance(node, ast.ClassDef)):
        each.body += [helper for (owner, _), helper in answers.items() if owner == each.name]
    shipped.body[1:1] = [line for line in solved.body[1:] if not isinstance(line, ast.ClassDef)]
    return f"# mypy: disable-error-code=override\n{ast.unparse(shipped)}"  # signatures are checked in the shipped file


def rules_in(module: ast.Module) -> dict[tuple[str, str], Function]:
    classes = (node for node in module.body if isinstance(node, ast.ClassDef))
    return {(each.name, rule.name): rule for each in classes for rule in each.body if isinstance(rule, Function)}


@pytest.mark.long
def test_mypy_accepts_every_exercise_file(tmp_path: Path):
    for lesson in lessons():
        (tmp_path / f"shipped_{lesson.name}.py").write_text(DEFAULTS + lesson.read("exercise.py"), "utf-8")
        (tmp_path / f"answered_{lesson.name}.py").write_text(DEFAULTS + answered(lesson), "utf-8")
    if (ROOT / ".mypy_cache").is_dir():
        shutil.copytree(ROOT / ".mypy_cache", tmp_path / "cache")
    command = [sys.executable, "-m", "mypy", "--cache-dir", tmp_path / "cache", *sorted(tmp_path.glob("*.py"))]
    checked = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    assert checked.returncode == 0, checked.stdout + checked.stderr
