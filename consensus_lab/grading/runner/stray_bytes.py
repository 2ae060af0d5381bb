"""Notices a student's file that may have been broken by the escapes that stand for its stray bytes.

That happens if a file in an old encoding has a name such as ``côté``, or a Chinese character whose second byte is a
backslash. The answer may well be right, so **the tests that it does not pass are not judged.**
"""

from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

from consensus_lab.grading.exercise_text import syntax_error_in
from consensus_lab.grading.projects.used_files import companions
from consensus_lab.grading.workbook import Workbook
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.user_code.user_files import MOST_CHARACTERS, line_with_stray_byte, python_text, read_whole

if TYPE_CHECKING:
    from consensus_lab.grading.reports import Report  # It imports the simulator, which the start page does without.

WRONG_ENCODING = (
    "The encoding of {file} is not UTF-8 (see line {line}), and Python cannot read the file. Save it with the UTF-8 "
    "encoding, so that it can be judged."
)


def encoding_trouble_of(file: Path) -> str:
    """A sentence with the cure if a Python file has stray bytes and does not parse. Otherwise it is empty."""
    with suppress(BadInput):  # Whoever opens the file says why it cannot be read.
        data = read_whole(file, MOST_CHARACTERS)
        line = line_with_stray_byte(data)
        if line and syntax_error_in(python_text(data)):
            return tr(WRONG_ENCODING, file=file.name, line=line)
    return ""


def encoding_trouble(book: Workbook) -> str:
    """The same for a student's answers and the files that are graded with them."""
    files = (book.exercise, *companions(book.lesson, book.exercise).values())
    return next(filter(None, map(encoding_trouble_of, files)), "")


def with_encoding_excused(report: Report, trouble: str) -> Report:
    """The same report, except that this sentence explains each failed test, which does not count as judged."""
    results = []
    for result in report.results:
        if result.status in ("fail", "error"):
            # Python's own error stays, because the file may also have an ordinary mistake.
            message = f"{trouble}\n{result.message}" if result.status == "error" else trouble
            results.append(replace(result, status="unjudged", message=message, parts=None, picture=None))
        else:
            results.append(result)
    if tuple(results) == report.results:  # Every test has passed, so only a note tells of the code that was left out.
        return replace(report, warnings=(*report.warnings, trouble))
    return replace(report, results=tuple(results), errors=())
