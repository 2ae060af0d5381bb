"""Writes one HTML page on what a class got wrong, with example runs for the next lecture. The page names no student.

An example run is played by a student's code, so the page needs a copy of that code. The copy has no comments or
docstrings, because that is where students sign their work. If the student's name is still in it, another student's code
is used. The copy is graded once more, so that the message and the trace on the page belong to the copy.
"""

import ast
import re
from collections import defaultdict
from html import escape
from pathlib import Path
from string import Template
from typing import NamedTuple

from consensus_lab.course.classroom.submissions import Submissions
from consensus_lab.course.sweep.outputs import Outputs
from consensus_lab.course.sweep.sweep import Sweep
from consensus_lab.course.sweep.work import Row
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.workbook import writing
from consensus_lab.language.sentences import language, tr
from consensus_lab.sim.trace_files import command
from consensus_lab.user_code import syntax_trees

MAX_FAILURES = 10
"""The page shows this many of the most frequent failures."""
IDENTIFYING_WORD = re.compile(r"[^\W\d_][^\W_]+|\d{4,}|[一-鿿]")
"""A word of at least two characters, a number of at least four digits, or a Chinese character. A single letter or a
small number identifies nobody, because it occurs in any program."""


class PageInterrupted(Exception):
    """The user has pressed Ctrl-C while the examples were being graded."""


class Attempt(NamedTuple):
    """One student's result in one exercise."""

    submission: Row  # the student's row in the sweep's tally
    exercise: Row  # one of that row's "exercises"


def class_page(sweep: Sweep, submissions: Submissions, runs: Path, outputs: Outputs) -> str:
    """Return an HTML page on what a class got wrong, from the results of grading its `submissions`.

    The example runs that the page mentions are written into the folder `runs`. Raises BadInput, and
    PageInterrupted after Ctrl-C.
    """
    rows = sorted(sweep.tally.rows, key=lambda row: row["student"])
    frequent_failures = sorted(_group_by_failure(rows), key=len, reverse=True)[:MAX_FAILURES]
    examples = _make_examples(sweep, frequent_failures, submissions, runs, outputs)
    failure_sections = [
        _failure_section(attempts, examples.get(rank, "")) for rank, attempts in enumerate(frequent_failures, start=1)
    ]
    headings = (tr("Exercise"), tr("Passed"), tr("Wrong"), tr("Not written"), tr("Does not load"), tr("Not judged"))
    graded_count = len([row for row in rows if row["exercises"]])

    template = Template(Path(__file__).with_suffix(".html").read_text(encoding="utf-8"))
    return template.substitute(
        language=language(),
        title=tr("What the class got wrong"),
        count=tr(
            "Files graded: {graded} of {count}, one for each student and lesson.",
            graded=graded_count,
            count=len(submissions),
        ),
        headings="".join(f"<th>{heading}</th>" for heading in headings),
        shares="\n".join(_table_row(attempts) for attempts in _group_by_exercise(rows)),
        frequent=tr("The most frequent failures") if frequent_failures else "",
        caution=tr("Playing a run executes a student's code with your permissions, so read the code first.")
        if examples
        else "",
        failures="\n".join(failure_sections),
    )


def _group_by_exercise(rows: list[Row]) -> list[list[Attempt]]:
    """Return the attempts at each exercise, in the order of lessons and exercises."""
    groups: dict[tuple[str, int, str], list[Attempt]] = defaultdict(list)
    for row in rows:
        for exercise in row["exercises"]:
            groups[row["lesson"], exercise["number"], exercise["title"]].append(Attempt(row, exercise))
    return [groups[key] for key in sorted(groups)]


def _group_by_failure(rows: list[Row]) -> list[list[Attempt]]:
    """Group the failed attempts that violate the same property in the same exercise.

    That property is the row's "promise": the name of an invariant, or the failure's reason without concrete values.
    """
    groups: dict[tuple[str, int, str], list[Attempt]] = defaultdict(list)
    for row in rows:
        already_counted: set[str] = set()
        for exercise in row["exercises"]:
            if exercise["status"] != "fail" or exercise["promise"] in already_counted:
                continue
            requirement = exercise["promise"]  # the property that the attempt violates
            groups[row["lesson"], exercise["number"], requirement].append(Attempt(row, exercise))
            if find_lesson(row["lesson"]).is_project:
                already_counted.add(requirement)  # one bug in a project fails its later stages too, so count it once
    return list(groups.values())


# -- HTML --------------------------------------------------------------------------------------------------------------


def _exercise_title(attempt: Attempt) -> str:
    """Return the title of the attempt's exercise as HTML, with the numbers of the lesson and the exercise."""
    lesson_number = attempt.submission["lesson"][:2]  # as in 01_two_phase_commit
    return escape(f"{lesson_number}.{attempt.exercise['number']} {attempt.exercise['title']}")


def _table_row(attempts: list[Attempt]) -> str:
    """Return the table's row for one exercise: a bar for the students who passed, and a count for each other status."""
    statuses = [attempt.exercise["status"] for attempt in attempts]
    passed = statuses.count("pass")
    percent = 100 * passed // len(attempts)
    bar = f'<progress value="{passed}" max="{len(attempts)}"></progress> {percent} % ({passed})'
    other_counts = [statuses.count(status) for status in ("fail", "unwritten", "error", "unjudged")]
    cells = "".join(f"<td>{cell}</td>" for cell in (_exercise_title(attempts[0]), bar, *other_counts))
    return f"<tr>{cells}</tr>"


def _failure_section(attempts: list[Attempt], example_html: str) -> str:
    """Return the section on one frequent failure, which all these attempts share."""
    if not example_html:
        example_html = f"<p>{tr('There is no example that can be shown.')}</p>"
    first = attempts[0]
    heading = f"<h3><b>{len(attempts)} ×</b> {escape(first.exercise['test_title'])}</h3>"
    return f"<section><small>{_exercise_title(first)}</small>{heading}{example_html}</section>"


def _folded(title: str, text: str) -> str:
    """Return a text as a block that the reader can unfold. An empty text gives no block."""
    if not text.strip():
        return ""
    return f"<details><summary>{title}</summary><pre>{escape(text)}</pre></details>"


# -- examples ----------------------------------------------------------------------------------------------------------


def _make_examples(
    sweep: Sweep, failures: list[list[Attempt]], submissions: Submissions, runs: Path, outputs: Outputs
) -> dict[int, str]:
    """Grade an anonymous example of each failure. Return the HTML of the examples, by the failure's rank from 1."""
    copies: dict[int, Row] = {}
    for rank, attempts in enumerate(failures, start=1):
        copy = _anonymous_copy(attempts, submissions)
        if copy is not None:
            copies[rank] = copy | {"student": str(rank)}  # the rank takes the place of the student's name

    regrading = Sweep(sweep.work, sweep.engine).run(list(copies.values()), batch=1)
    if regrading.interrupted:
        raise PageInterrupted
    # A row has a "message" only if the selected test has failed with the anonymous copy, too.
    results_that_fail_again = {row["student"]: row for row in regrading.tally.rows if "message" in row}

    examples = {}
    for rank, copy in copies.items():
        result = results_that_fail_again.get(copy["student"])
        if result is not None:
            examples[rank] = _publish_example(copy, result, runs / str(rank), outputs)
    return examples


def _publish_example(copy: Row, result: Row, folder: Path, outputs: Outputs) -> str:
    """Write the code and the trace of an example into a folder, if it has a trace. Return the example's HTML.

    `copy` is the anonymous submission, with its main file as "text" and its other files as "beside". `result` is the
    outcome of grading it.
    """
    headline, _, rest_of_report = result["message"].partition("\n")
    html = f"<p>{escape(headline)}</p>"
    if result["trace"]:
        files = {**copy["beside"], "exercise.py": copy["text"], "run.trace": result["trace"]}
        with writing(folder):
            folder.mkdir(parents=True, exist_ok=True)
        for name, text in files.items():
            outputs.write_bytes(folder / name, text.encode(errors="backslashreplace"))
        play_command = command(folder / "run.trace", step=0)
        html += f"<p><code>{escape(play_command)}</code></p>"
    html += _folded(tr("The report"), rest_of_report)
    html += _folded(tr("The code"), _code_of_exercise(copy))
    return html


def _code_of_exercise(copy: Row) -> str:
    """Return the class that answers the failed exercise, or the whole file if no class has the exercise's name."""
    for node in ast.parse(copy["text"]).body:
        if isinstance(node, ast.ClassDef) and node.name == copy["exercise"]:
            return ast.unparse(node)
    whole_file: str = copy["text"]
    return whole_file


def _anonymous_copy(attempts: list[Attempt], submissions: Submissions) -> Row | None:
    """Copy the first of these submissions that can be made anonymous. The copy also names the test that it fails."""
    for row, exercise in attempts:
        is_hidden_test = not exercise["test"]
        may_have_cheated = "suspicious" in row
        if is_hidden_test or may_have_cheated:
            continue
        try:
            original = submissions.of(row["student"])
            docstring = f'"""Lesson {row["lesson"]}: an example"""\n'
            text = docstring + _without_comments(original["text"])
            other_files = {name: _without_comments(code) for name, code in original.get("beside", {}).items()}
        except SyntaxError, ValueError:
            continue  # the code cannot be parsed, so its comments cannot be removed
        all_text = " ".join([text, *other_files.keys(), *other_files.values()])
        if not _mentions_student(all_text, row):
            # The file's name and the time of submission could identify the student, too. "beside" has the other files.
            return exercise | {
                "file": "exercise.py",
                "timestamp": "",
                "lesson": row["lesson"],
                "text": text,
                "beside": other_files,
            }
    return None


def _mentions_student(text: str, row: Row) -> bool:
    """Whether a text contains a part of the name, ID or email address of this row's student, or of a group member."""
    details = []
    for person in (row, *row.get("members", ())):
        for field in ("student", "id", "first_name", "last_name", "email"):
            details.append(person.get(field, "").partition("@")[0])  # the domain of an address identifies nobody
    identifying_words = IDENTIFYING_WORD.findall(" ".join(details).casefold())
    text = text.casefold()
    # A word counts only if it is not part of a longer one, but an underscore separates words, as in `ada_helper`.
    return any(re.search(rf"(?<![a-z\d]){word}(?![a-z\d])", text) for word in identifying_words)


def _without_comments(code: str) -> str:
    """Remove the comments and docstrings from Python code. Parsing and unparsing drops the comments."""
    tree = syntax_trees.parse(code)
    for node in ast.walk(tree):
        if isinstance(node, ast.Module | ast.ClassDef | ast.FunctionDef | ast.AsyncFunctionDef):
            if ast.get_docstring(node) is not None:
                node.body = node.body[1:]
            if not node.body:
                node.body = [ast.Pass()]
    return ast.unparse(tree) + "\n"
