"""Grades a lesson in the browser: the report as its page shows it, and the run of a failure for the board."""

import json
import re
import sys
import textwrap
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path
from typing import Any

import pytest

from consensus_lab.board.svg.comparison import NARROW_PICTURE, WIDE_PICTURE, WIDE_REPORT, comparison_svg
from consensus_lab.board.svg.export import Rendition
from consensus_lab.grading.credit.signed_log import SignedLog, signed_events
from consensus_lab.grading.grade import grade
from consensus_lab.grading.loading import loadable
from consensus_lab.grading.pictures.failures import details_beside
from consensus_lab.grading.reports import Result
from consensus_lab.grading.runner.child_process import KILLED, Running, lab_options
from consensus_lab.grading.runner.events import Events
from consensus_lab.grading.runner.ready_session import run_pytest
from consensus_lab.grading.workbook import Workbook
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.comparison import Comparison
from consensus_lab.scenarios.replay import recorded_scenario
from consensus_lab.site.browser.lesson_boards import with_prints
from consensus_lab.user_code import time_limit

Json = dict[str, Any]
FILE_AND_LINE = re.compile(
    r"(?<![\w/])(?P<file>\w+\.py)\W{0,2}(?P<word>lines? |第 ?)(?P<number>\d+)(?:(?P<to> to | 到 )(?P<last>\d+))?"
)
"""Matches a place in the student's folder. The errors of the kernel and of the loader give it only in their text."""
ANY_LINE = re.compile(rf"{FILE_AND_LINE.pattern}|(?P<python_word>(?:on|at) line )(?P<python_number>\d+)")
"""The same, or a line that Python names inside a syntax error, as in "after 'if' statement on line 33"."""
CRASHED = (
    "The browser could not finish this test, but the installed program can. Download the folder as a zip, and run "
    "`{command}`."
)
CRASHED_IN_STEP = (
    'The browser could not finish this test, but the installed program can. Follow the link "Saved in this browser '
    'only", download the folder as a zip there, and run `{command}`.'
)


def verdict(
    workbook: Workbook, records: list[Json], depth: int, editor: Json | None = None, **options: Any
) -> Json | None:
    """Grade the student's work with these options of `grade`, and return the report for the page.

    A browser cannot start processes, so each call of this function can run pytest only once. In that case it returns
    None, and the page calls it again with one more entry in `records`, which has the results of the runs of pytest so
    far. `depth` is the recursion limit for the next run. See "pytest without processes" below.

    The editor of a step holds only a part of the file. `editor` then has the `first` and the `last` line of that part,
    the line of the `next` statement, and the number that the editor shows at its `top`. The report counts as it does.
    """
    processes = [Record(**record) for record in records]
    # The grader first runs the student's code, and may then make control runs for comparison. Read the records in
    # reverse, so that the entries about the student's code overwrite those of the control runs.
    events = Events()
    traces: dict[str, str] = {}
    for process in reversed(processes):
        events.read(process.log)
        traces.update(process.traces)

    start_process = partial(replaying, iter(processes), depth)
    try:
        # In a `strict` report, an exercise fails if it is missing, or if it calls the library's own solution.
        report = grade(workbook, start=start_process, **options).strict()
    except AskAgain:
        return None
    explained = [_with_crash_explained(result, report.lesson, is_step=bool(editor)) for result in report.results]
    tests = [_test_entry(result, traces, editor) for result in explained]
    exercises = {
        name: {"passed": name in report.passed, "earned": sum(result.earned for result in results)}
        for name, results in report.exercises.items()
    }
    outputs = [result.printed for result in report.results if result.printed]
    return {
        "points": report.points,
        "exercises": exercises,
        "versions": report.versions,
        "offered": events.offered,  # for each exercise, the points that can be earned and those that were left out
        "tests": tests,
        "survived": workbook.survived(report),  # a sentence on the runs and faults that passed exercises have survived
        "warnings": (*report.halved, *report.warnings),  # `halved` tells where a safety violation cost half the points
        "halved": report.halved,  # A step shows no points, so it leaves these warnings out.
        "printed": outputs[0] if outputs else "",
    }


def _with_crash_explained(result: Result, lesson: str, *, is_step: bool) -> Result:
    """The page reports a crash of its Python as a killed process, for which the grader would blame the memory."""
    if result.status != "unjudged" or result.message != tr(KILLED):
        return result
    sentence = CRASHED_IN_STEP if is_step else CRASHED
    command = f"consensus-lab grade {lesson}.zip {result.exercise_number}"
    return replace(result, message=tr(sentence, command=command))


def _test_entry(result: Result, traces: dict[str, str], editor: Json | None) -> Json:
    """Describe the result of one test for the page."""
    failure = result.shown
    printed = result.printed
    if editor and failure.printed:  # A step folds the details away, so it shows these lines under its own heading.
        printed = textwrap.dedent("\n".join(failure.printed[1:]))
        failure = failure._replace(printed=())
    folder = f"{Path.cwd()}/"
    sentence = failure.headline.replace(folder, "")
    details = textwrap.dedent("\n".join(details_beside(failure, result.picture))).replace(folder, "")
    file, line_number = _place_in_students_code([sentence, details])
    editor_lines: list[int] = []
    if editor:
        sentence, editor_lines = _renumbered(sentence, editor)
        details, lines_in_details = _renumbered(details, editor)
        editor_lines += lines_in_details
    return result.as_json() | {
        "sentence": sentence,
        "summary": failure.summary.replace(folder, ""),
        "question": failure.question,
        "details": details,
        "printed": printed,
        "file": file,
        "line": line_number,
        "line_in_editor": editor_lines[0] if editor_lines else None,
        "has_raised": failure.has_raised,
        "run": None if editor else _failed_run(result, traces),  # A step shows only runs that end in harm.
        "picture": _drawn_picture(result.picture, editor) if result.picture else None,
    }


def _drawn_picture(picture: Comparison, editor: Json | None) -> Json:
    """The three panels of a failure in both layouts, and whether its own run already shows the harm."""
    if editor:
        picture = _with_editors_lines(picture, editor)
    return {
        "wide": comparison_svg(picture, WIDE_REPORT if picture.sections else WIDE_PICTURE),
        "narrow": comparison_svg(picture, NARROW_PICTURE),
        "is_whole_run": picture.is_whole_run,
    }


def _with_editors_lines(picture: Comparison, editor: Json) -> Comparison:
    """Count every line that a picture names as the editor does."""
    lines = [line._replace(number=_in_editor(line.number, editor) or line.number) for line in picture.path.lines]
    actions = []
    for action in picture.yours.actions:
        text, _ = _renumbered(action.text, editor)
        actions.append(action._replace(text=text))
    reason, _ = _renumbered(picture.reason, editor)
    return picture._replace(
        path=picture.path._replace(lines=tuple(lines)),
        yours=picture.yours._replace(actions=tuple(actions)),
        reason=reason,
    )


def _in_editor(line: int, editor: Json) -> int | None:
    """The number that the editor shows for a line of the file. None if it does not hold that line."""
    return line - editor["first"] + editor["top"] if editor["first"] <= line <= editor["last"] else None


def _renumbered(sentence: str, editor: Json) -> tuple[str, list[int]]:
    """Count the lines that a sentence names as the editor does. Also return those of them that the editor holds."""
    lines = []

    def renumber(match: re.Match[str]) -> str:
        number = int(match["number"] or match["python_number"])
        # Python notices a missing block only at the next statement, which is below the method.
        if number == editor["next"] and "expected an indented block" in sentence:
            number = editor["last"]
        line = _in_editor(number, editor)
        if line is None or match["file"] not in (None, "exercise.py"):
            return match[0]
        lines.append(line)
        place = f"{match['word'] or match['python_word']}{line}"
        if match["last"]:
            place += f"{match['to']}{line + int(match['last']) - number}"
        return place.capitalize() if match.start() == 0 else place

    return ANY_LINE.sub(renumber, sentence), lines


def _place_in_students_code(lines: list[str]) -> tuple[str, int] | tuple[None, None]:
    """Return the first of the student's files that a message names, and the line number that it gives."""
    for line in lines:
        for match in FILE_AND_LINE.finditer(line):
            file, line_number = match.group("file", "number")
            if file != "test_exercise.py" and Path(file).is_file():
                return file, int(line_number)
    return None, None


def _failed_run(result: Result, traces: dict[str, str]) -> Json | None:
    """Return the trace of a failed test, and the step at which to open it. None if the test has left no trace."""
    run = result.failure.run
    trace = traces.get(Path(run.trace).name) if run else None
    return {"title": result.name, "trace": trace, "step": run.step} if run and trace else None


def drawn(workbook: Workbook, trace: str, step: int, rendition: Rendition | None = None) -> Json:
    """Play a trace with the student's own classes, for the site's player."""
    loadable(workbook)  # If the tests have run a copy without broken code, the trace refers to that copy.
    file = workbook.traces / "failure.trace"
    file.write_text(trace, encoding="utf-8")
    performance = recorded_scenario(file).perform()
    return with_prints(performance, rendition) | {"step": min(step, len(performance.trace))}


# -- pytest without processes ------------------------------------------------------------------------------------------
# The grader runs pytest in new processes, which may die without taking the grader along. In a browser, Python
# cannot start processes.
#
# So the page asks the same question several times. Each time, it resets Python's memory and passes the records of the
# processes so far. The grader runs from its beginning, and each process that has a record is replayed. At the first
# process without a record, pytest runs right here and sends its log to the page as it goes, and the grader is
# abandoned. Once every process has a record, the grader reaches its end in a Python that has run no student's code.


class AskAgain(Exception):
    """Pytest has run in this Python, and the page has received its record."""


@dataclass
class Record:
    """What the page has received from one run of pytest. To the grader, it looks like a process that has ended."""

    log: list[dict[str, Any]]
    traces: dict[str, str]  # the text of each trace file, by its name
    stack: str = ""  # where the run was stuck, if the page had to end it
    returncode: int = 0

    def wait(self, timeout: float | None = None) -> int:
        return self.returncode


@contextmanager
def replaying(records: Iterator[Record], depth: int, command: list[str], output: Path) -> Iterator[Running]:
    """Stand in for starting pytest as the process `command`, which a browser cannot do.

    If there is a further record of an earlier run, present it as a process that has ended. Otherwise run pytest in this
    Python, with the recursion limit `depth`, and raise AskAgain. With its first two arguments bound, this function is a
    `child_process.Start`.
    """
    arguments = command[command.index("pytest") + 1 :]
    paths = {option: Path(value) for option, value in lab_options(arguments).items()}
    log = paths["lab_log"]
    # The grader's instructions for pytest include the key with which each event in the log must be signed.
    signing_key = json.loads(paths["lab_orders"].read_bytes())["key"]

    record = next(records, None)
    if record is None:
        sys.setrecursionlimit(depth)
        sender = _Sender(log, signing_key, paths["lab_traces"].absolute())
        run_pytest(["-p", "no:faulthandler", *arguments], plugins=[sender])
        raise AskAgain

    # Write the files that the process would have left, and sign its events with the key that the grader expects.
    with log.open("ab") as file:
        signed_log = SignedLog(file, signing_key)
        for event in record.log:
            signed_log.write(event)
    Path(f"{log}.stack").write_text(record.stack, encoding="utf-8")
    yield record


@dataclass(eq=False)
class _Sender:
    """A pytest plugin that sends new events and traces to the page before each test, since a test may never end."""

    log: Path
    key: str  # with which the events in the log are signed
    traces: Path  # the folder into which the tests write the traces of failed runs
    events_sent: int = 0
    traces_sent: set[Path] = field(default_factory=set)

    @pytest.hookimpl(trylast=True)
    def pytest_runtest_logstart(self) -> None:
        self._send()

    def pytest_unconfigure(self) -> None:
        self._send()

    def _send(self) -> None:
        """Send the events and the trace files that have appeared since the last call."""
        events = signed_events(self.log.read_bytes(), self.key)  # only those with a valid signature
        trace_files = set(self.traces.glob("*.trace"))
        new_events = events[self.events_sent :]
        new_traces = {file.name: file.read_text(encoding="utf-8") for file in trace_files - self.traces_sent}
        assert time_limit.web_worker is not None
        # This Python runs in a web worker, which passes the text on to the page.
        time_limit.web_worker.tell(json.dumps({"log": new_events, "traces": new_traces}))
        self.events_sent = len(events)
        self.traces_sent = trace_files
