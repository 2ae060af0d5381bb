"""Grades a lesson in the browser: the report as its page shows it, and the run of a failure for the board."""

from __future__ import annotations

import json
import re
import sys
import textwrap
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Any

import pytest

from consensus_lab.board.svg.comparison import NARROW_PICTURE, WIDE_PICTURE, comparison_svg
from consensus_lab.board.svg.export import Rendition
from consensus_lab.grading.credit.signed_log import SignedLog, signed_events
from consensus_lab.grading.difference_from_library import difference_in, without_the_answer
from consensus_lab.grading.findings import without_the_run
from consensus_lab.grading.grade import grade
from consensus_lab.grading.reports import Result, command_in
from consensus_lab.grading.runner.child_process import Running, lab_options
from consensus_lab.grading.runner.events import Events
from consensus_lab.grading.runner.ready_session import run_pytest
from consensus_lab.grading.workbook import Workbook
from consensus_lab.presentation.comparison import Comparison
from consensus_lab.scenarios import time_limit
from consensus_lab.scenarios.replay import recorded_scenario
from consensus_lab.site.browser.lesson_boards import with_prints

Json = dict[str, Any]
FILE_AND_LINE = re.compile(r"(?<![\w/])(\w+\.py)(?:, line |\W{0,2}第 ?)(\d+)")
"""Matches a file in the student's folder and a line number, as a message names them in English or in Chinese."""


def verdict(
    workbook: Workbook, records: list[Json], depth: int, editor: Json | None = None, **options: Any
) -> Json | None:
    """Grade the student's work with these options of `grade`, and return the report for the page.

    A browser cannot start processes, so each call of this function can run pytest only once. In that case it returns
    None, and the page calls it again with one more entry in `records`, which has the results of the runs of pytest so
    far. `depth` is the recursion limit for the next run. See "pytest without processes" below.

    The editor of a step holds only a part of the file. `editor` then has the `first` and the `last` line of that part,
    and the number that the editor shows at its `top`, so that the pictures can count as the editor does.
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
    tests = [_test_entry(result, traces, editor) for result in report.results]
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


def _test_entry(result: Result, traces: dict[str, str], editor: Json | None) -> Json:
    """Describe the result of one test for the page."""
    is_attempted = result.written  # False if the student has not written this exercise's rule yet.
    message = without_the_answer(result.message) if is_attempted else without_the_run(result.message)
    lines = message.replace(f"{Path.cwd()}/", "").split("\n")
    file, line_number = _place_in_students_code(lines)
    # The page has a button for the failed run, so it leaves out the terminal command that opens it.
    details = [line for line in lines[1:] if not command_in(line)]
    return result.as_json() | {
        "sentence": lines[0],
        "details": textwrap.dedent("\n".join(details)),
        "difference": difference_in(result.message),
        "file": file,
        "line": line_number,
        "run": _failed_run(result, traces),
        "picture": _drawn_picture(result.picture, editor) if result.picture else None,
    }


def _drawn_picture(picture: Comparison, editor: Json | None) -> Json:
    """The three panels of a failure in both layouts, and whether its own run already shows the harm."""
    if editor:
        lines = []
        for line in picture.path.lines:
            is_in_editor = editor["first"] <= line.number <= editor["last"]
            lines.append(line._replace(number=line.number - editor["first"] + editor["top"]) if is_in_editor else line)
        picture = picture._replace(path=picture.path._replace(lines=tuple(lines)))
    return {
        "wide": comparison_svg(picture, WIDE_PICTURE),
        "narrow": comparison_svg(picture, NARROW_PICTURE),
        "is_whole_run": picture.is_whole_run,
    }


def _place_in_students_code(lines: list[str]) -> tuple[str, int] | tuple[None, None]:
    """Return the first of the student's files that a message names, and the line number that it gives."""
    for line in lines:
        for match in FILE_AND_LINE.finditer(line):
            file, line_number = match.groups()
            if file != "test_exercise.py" and Path(file).is_file():
                return file, int(line_number)
    return None, None


def _failed_run(result: Result, traces: dict[str, str]) -> Json | None:
    """Return the trace of a failed test, and the step at which to open it. Return None if the test has left no trace.

    The test's message names both in a command such as ``consensus-lab play FOLDER/NAME.trace --step 7``.
    """
    # Only the last command is the grader's for sure. Earlier lines may quote a text that the student wrote.
    commands = [command_in(line) for line in result.message.split("\n") if command_in(line)]
    if not commands:
        return None
    match = re.fullmatch(r"play '?[^/]+/(?P<trace>[\w.-]+)'? --step (?P<step>\d+)", commands[-1])
    if match is None or match["trace"] not in traces:
        return None
    return {"title": result.name, "trace": traces[match["trace"]], "step": int(match["step"])}


def drawn(workbook: Workbook, trace: str, step: int, rendition: Rendition | None = None) -> Json:
    """Play a trace with the student's own classes, for the site's player."""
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
