"""Whoever runs the tests may have answered in lessons/. CI has not, so it would miss a test that reads those files."""

import re

from consensus_lab.grading.lessons import lessons
from consensus_lab.grading.originals import is_taken_as_shipped
from tests.conftest import REPO

FOLDER = r"(?:\b(?:lesson|project|[A-Z_]+)|find_lesson\([^()]*\)|lessons\(\)\[\w+\])\.folder"
"""Matches the usual ways to name a built-in lesson's folder."""
IN_CHECKOUT = r'(?:\bLESSONS|\b(?:REPO|ROOT|root) / f?"lessons)'
READS_ANSWERS = re.compile(
    rf'(?:{FOLDER} / "|{IN_CHECKOUT}[^,]*)\bexercise\.py"(?!\)\.write_)'
    rf"|copytree\((?:{FOLDER}|{IN_CHECKOUT})"
    r'|"lessons/\*/\*?(?:exercise)?\.py"'
)


def test_no_test_sees_an_answer_in_lessons():
    assert all(is_taken_as_shipped(lesson.folder) for lesson in lessons())
    found = []
    for file in sorted((REPO / "tests").rglob("*.py")):
        if file.name != "shipped_lessons.py":
            lines = file.read_text("utf-8").splitlines()
            found += [f"{file.relative_to(REPO)}: {line.strip()}" for line in lines if READS_ANSWERS.search(line)]
    assert found == [], "use Lesson.read, Lesson.template or Lesson.load_blanks, or copy with tests/shipped_lessons.py"
