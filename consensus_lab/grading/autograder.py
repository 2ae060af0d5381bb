"""Grade one submission where Gradescope has put it, and write the results where it reads them.

``python -m consensus_lab.grading.autograder /autograder LESSON``. It always writes a results.json, also for an invalid
submission: without this file, Gradescope shows the student nothing.
"""

from __future__ import annotations

import json
import sys
from pathlib import Path

from consensus_lab.grading.grade import GraderFailed, grade
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.reports import gradescope
from consensus_lab.grading.workbook import Workbook
from consensus_lab.scenarios.user_files import BadInput, python_name


def submission_in(folder: Path) -> Path:
    """The file to grade: exercise.py, or the only Python file. Raises BadInput if that is not clear."""
    python = (path for path in folder.rglob("*") if python_name(path))
    files = sorted(path for path in python if not path.name.startswith(("test_", "conftest")))
    named = [path for path in files if python_name(path).lower() == "exercise"] or files
    if len(named) == 1:
        return named[0]
    there = ", ".join(str(path.relative_to(folder)) for path in named) or "no Python file"
    raise BadInput(f"hand in one file, exercise.py; here is {there}")


def results(home: Path, lesson: str) -> str:
    """The text of results.json."""
    hidden = home / "source" / "hidden_tests.py"
    try:
        book = Workbook(find_lesson(lesson), submission_in(home / "submission"))
        report = grade(book, tests=hidden if hidden.is_file() else None)
    except (BadInput, GraderFailed) as error:
        return json.dumps({"score": 0.0, "output": f"It could not be graded: {error}", "tests": []}) + "\n"
    return gradescope(report.strict())


def main(home: Path, lesson: str) -> None:
    file = home / "results" / "results.json"
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(results(home, lesson), encoding="utf-8")


if __name__ == "__main__":
    main(Path(sys.argv[1]), sys.argv[2])
