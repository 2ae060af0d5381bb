"""Runs a lesson's tests in a child process. If that process dies, the remaining tests run in a new one.

A student's code can end the process, hang in a call into C, or fill the memory. Then its exercise fails, and the other
exercises are tested in the next process. If the system kills a process, or the machine gives it no time, the cause is
unknown. The test is then run once more, and if the same happens again, it counts as not judged. So does one that
fails while the grader's own files can't be written.
"""

import math
import re
import secrets
import subprocess
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager, suppress
from copy import deepcopy
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Protocol

from consensus_lab.grading.credit.signed_log import Orders, signed_events
from consensus_lab.grading.runner import full_disk
from consensus_lab.grading.runner.events import STOPPED, Ending, Events
from consensus_lab.grading.runner.launcher import surroundings
from consensus_lab.grading.runner.process_limits import SPAN_BY_THE_CLOCK
from consensus_lab.grading.workbook import Workbook
from consensus_lab.installation import python_command
from consensus_lab.language.sentences import tr
from consensus_lab.migrations.moved_modules import with_present_imports
from consensus_lab.net.platforms.processes import end_group, start_group
from consensus_lab.user_code.user_files import read_at_most, read_text

PLUGIN = "consensus_lab.grading.pytest_plugin"
SILENCE = 600.0
"""The seconds without a new log entry after which a process is given up. Only a very busy machine is that slow."""
LOOK_INTERVAL = 0.2  # the seconds between two looks at the log of a running process
SLICES = 20  # into which each such interval is divided
MOST_BYTES = 32 << 20  # At most 32 MiB are read of any file that the process writes.
KILLED_CODE = -9  # the return code of a process that SIGKILL has ended
KILLED = "the system killed the process in which it ran; is there enough memory?"
STARVED = "it did not respond for {seconds:g} seconds; is this machine very busy?"
EXITED = "it ended the process in which it ran; does it call exit?"
NOT_RUN = "it was not run: an earlier test ended the process in which it ran"
TIME_IS_UP = "it was not run: the time limit for the whole lesson had already been reached"
GRADER_FAILED = "not judged, because the grader itself has failed: {error}"
NO_ROOM = "it cannot write its files in {folder}; is the disk full?"
NOT_BEGUN = "not judged: pytest ended before the first test ({output})"
FRAME = re.compile(r'\s*File "(?P<file>.*)", line (?P<line>\d+) in (?P<rule>\w+)')
"""Matches one line of a stack as `faulthandler` writes it."""
BY_THE_CLOCK = "Timeout"
"""Its report begins with this word if the wall clock has ended the process, as on Windows, and not the CPU time."""
STACK_HEADING = "(most recent call first):"
"""That report has the stack of each thread below such a heading. The main thread comes last."""


class GradingStopped(Exception):
    """Another thread has asked for the end of this grading."""


class Running(Protocol):
    """The part of `subprocess.Popen` that is needed here."""

    @property
    def returncode(self) -> int | None: ...

    def wait(self, timeout: float | None = None) -> int: ...


Start = Callable[[list[str], Path], AbstractContextManager[Running]]
"""A function that starts a command, with its output going to a file. `started` is the usual one.

When the context ends, so does the process, together with all the processes that it started.
"""


@dataclass
class ChildProcesses:
    """Runs one file of tests on one submission in a child process, and starts another process whenever one dies."""

    book: Workbook  # the student's file and its lesson
    orders: Orders  # the settings that are passed to each process
    start: Start  # starts a process
    name: str  # the name of the file of tests
    text: str  # its contents
    deadline: float = math.inf  # a value of `time.monotonic`
    tell: Callable[[Events], None] | None = None  # receives the results so far, whenever the log has grown
    stop: threading.Event = field(default_factory=threading.Event)  # Once it is set, `run` raises GradingStopped.
    events: Events = field(default_factory=Events)  # the tests and their results, from the logs of all processes
    output: str = ""  # what the last process printed
    _retried: set[str] = field(default_factory=set)  # the tests that could not be judged at their first attempt

    def like(self, book: Workbook, orders: Orders) -> ChildProcesses:
        """New processes that run the same tests in the same way, but on this file and with these orders."""
        return ChildProcesses(book, orders, self.start, self.name, self.text, self.deadline, stop=self.stop)

    def run(self) -> Events:
        """Start processes until every test has a result. If pytest could not start, the events list no tests."""
        while True:
            progress_before = self._progress()
            try:
                cause_of_death = self._run_one()
            except OSError as error:  # The grader's files or pipes have failed, or no process could be started.
                self.output = str(error)
                self.events.end(self.events.unfinished, Ending("unjudged", tr(GRADER_FAILED, error=error)))
                return self.events
            if self.orders.collects_only:
                self.events.end(self.events.unfinished, Ending("skip", "", is_skipped=True))
            elif time.monotonic() > self.deadline:
                self.events.end(self.events.unfinished, Ending("fail", tr(TIME_IS_UP), cut_short=True))
            elif self.events.interrupted is not None:  # The process died in the middle of this test.
                self._fail_or_retry(self.events.interrupted, cause_of_death)
            elif self._progress() == progress_before:  # The process died before any test began.
                reason = tr(NOT_BEGUN, output=last_line(self.output))
                self.events.end(self.events.unfinished, Ending("unjudged", reason))
            if not self.events.unfinished:
                return self.events

    def _progress(self) -> int:
        """A number that grows whenever a test gets its result or uses up its first attempt."""
        return len(self.events.ended) + len(self._retried)

    def _run_one(self) -> Ending:
        """Run one process until it ends, and add its log to `events`.

        Returns the result that a test should get if the process has died in the middle of it. Each process gets a new
        folder and a new key for signing its log, so nothing that a submission leaves behind is run or trusted.
        """
        with tempfile.TemporaryDirectory(prefix="consensus-lab-", ignore_cleanup_errors=True) as folder:
            log = Path(folder, "log")
            stack_file = Path(folder, "log.stack")  # The watchdog writes to it when it ends the process.
            output = Path(folder, "output")
            for file in (log, stack_file, output):
                file.touch(0o600)
            key = secrets.token_hex()
            command = self._prepare(log, key)
            with self.start(command, output) as process:
                has_exited = self._wait_for(process, log, key)
            self.output = _read(output).decode(errors="replace")
            earlier_results = set(self.events.ended)
            self.events.read(signed_events(_read(log), key))
            stack = _read(stack_file).decode(errors="replace")
            no_room = self._excuse_full_disk(process, log.parent, earlier_results)
        if no_room:
            return no_room
        if not has_exited:
            return Ending("unjudged", tr(STARVED, seconds=SILENCE))
        if stack.startswith(BY_THE_CLOCK) and self.events.interrupted not in self._retried:
            # A machine that stalls looks like a call that hangs. Only the call will hang in the same test again.
            return Ending("unjudged", tr(STARVED, seconds=SPAN_BY_THE_CLOCK))
        if stack:
            return Ending("fail", self._describe_hang(stack), cut_short=True)
        if process.returncode == KILLED_CODE:
            return Ending("unjudged", tr(KILLED))
        # With `suspect`, the test is repeated with our own solution, to see whether the student's code is to blame.
        return Ending("fail", tr(EXITED), suspect=tr(EXITED), cut_short=True)

    def _excuse_full_disk(self, process: Running, folder: Path, earlier_results: set[str]) -> Ending | None:
        """Withdraw this process's failures if a full disk may have caused them.

        If the disk is full, this returns the result for a test in which the process has died.
        """
        ended = self.events.ended
        failed = [test for test in ended.keys() - earlier_results if ended[test].has_failed]
        has_trouble = failed or self.events.unfinished
        is_full = process.returncode == full_disk.CANNOT_WRITE or (has_trouble and not full_disk.has_room(folder))
        reason = tr(NO_ROOM, folder=folder.parent)
        no_room = Ending("unjudged", tr(GRADER_FAILED, error=reason))
        if not is_full:
            self.events.end([test for test in failed if full_disk.reports_failed_write(ended[test].message)], no_room)
            return None
        self.events.end(failed, no_room)
        self.output = reason
        return no_room

    def _prepare(self, log: Path, key: str) -> list[str]:
        """Write the tests and the process's settings into the log's folder. Return the command that runs pytest."""
        folder = log.parent
        tests_file = folder / self.name
        pytest_arguments = prepare_tests(tests_file, self.text)
        copied = self._copy_data_into(folder)
        hidden_files = list(self.orders.hidden)
        if self.orders.is_additional:  # These tests are not the lesson's, so the submission must not read them.
            hidden_files.append(str(tests_file))
        kept_back = self._kept_back(folder, copied) if self.orders.strict else []
        orders = replace(self.orders, key=key, hidden=hidden_files, kept_back=kept_back, done=list(self.events.ended))
        orders_file = folder / "orders"
        orders.leave(orders_file)  # writes the settings to a file that only this user can read
        if orders.user:
            # The submission will run as another user, who may enter the folder, but not list it or read hidden tests.
            tests_file.chmod(0o600 if orders.is_additional else 0o644)
            folder.chmod(0o711)

        command = python_command("-m", "pytest")
        command += [f"--lab-exercise={self.book.exercise}", f"--lab-traces={self.book.traces}"]
        command += [f"--lab-orders={orders_file}", f"--lab-log={log}"]
        return command + pytest_arguments

    def _kept_back(self, folder: Path, copied: set[str]) -> list[str]:
        """The paths of the hidden tests and of what only they use, in the lesson's folder and beside the tests."""
        lesson = self.book.lesson
        contents = lesson.contents
        names = set(contents.kept_back)
        if lesson.hidden_tests is not None:
            names.update(contents.data_within_reach_of(read_text(lesson.hidden_tests, "replace")))
        if self.orders.is_additional:
            names.update(copied.difference(contents.handed_out))
        return [str(place.absolute() / name) for name in sorted(names) for place in (lesson.folder, folder)]

    def _copy_data_into(self, folder: Path) -> set[str]:
        """Put the lesson's data beside the tests, where they look for it. Modules are imported from their own place.

        Returns the names of both.
        """
        lesson = self.book.lesson
        names = set(lesson.files_for_tests)
        if self.orders.is_additional:
            names.update(lesson.contents.used_by_code(self.text))
        # Students read the messages of the visible tests, so those must not come upon data that is kept back.
        keeps_data_back = bool(self.orders.hidden or lesson.contents.patterns or lesson.contents.kept_back)
        if self.orders.is_additional or not keeps_data_back:
            closed = [Path(path).resolve() for path in self.orders.hidden]
            for name in lesson.contents.data_within_reach_of(self.text):
                if not any(map((lesson.folder / name).resolve().is_relative_to, closed)):
                    names.add(name)
        for name in names:
            copy = folder / name
            is_module = name.endswith(".py") and "/" not in name
            if is_module or copy.exists():  # The grader's own files stay.
                continue
            copy.parent.mkdir(parents=True, exist_ok=True)
            copy.write_bytes(lesson.shipped_bytes(name))
            # The tests may run as another user.
            copy.chmod(0o644)
            for subfolder in Path(name).parents[:-1]:
                (folder / subfolder).chmod(0o755)
        return names

    def _wait_for(self, process: Running, log: Path, key: str) -> bool:
        """Wait until a process exits. Returns False if its log is silent for SILENCE seconds, or at the deadline."""
        log_size = 0
        last_growth = time.monotonic()
        while time.monotonic() <= min(last_growth + SILENCE, self.deadline):
            if self._exits_soon(process):
                return True
            logged = _read(log)
            if len(logged) == log_size:
                continue
            log_size = len(logged)
            last_growth = time.monotonic()
            if self.tell is not None:
                # An interim report must have a result for every test, in case it turns out to be the last report.
                so_far = deepcopy(self.events)
                so_far.read(signed_events(logged, key))
                so_far.end(so_far.unfinished, Ending("unjudged", tr(STOPPED)))
                self.tell(so_far)
        return False

    def _exits_soon(self, process: Running) -> bool:
        """Wait in many short slices, because during a long wait `Popen` looks at its process only every 50 ms."""
        for _ in range(SLICES):
            if self.stop.is_set():
                raise GradingStopped
            with suppress(subprocess.TimeoutExpired):
                process.wait(timeout=LOOK_INTERVAL / SLICES)
                return True
        return False

    def _fail_or_retry(self, test: str, ending: Ending) -> None:
        """Deal with the test during which a process has died.

        If the machine may be at fault, the test is tried once more. If the student's code is, the test gets the result
        `ending`, and the remaining tests of its exercise fail without being run.
        """
        if ending.status == "unjudged" and test not in self._retried:
            self._retried.add(test)  # It still has no result, so the next process runs it again.
            return
        self.events.end([test], ending)
        if ending.status == "fail":
            remaining = [other for other in self.events.tests_in_same_exercise(test) if other not in self.events.ended]
            self.events.end(remaining, Ending("fail", tr(NOT_RUN), is_skipped=True))

    def _describe_hang(self, stack: str) -> str:
        """Say where the process hung: in the innermost frame of the student's file, or else in the main thread's."""
        in_students_file = [place for place in _places_in(stack) if f"({self.book.exercise}," in place]
        _, _, main_thread = stack.rpartition(STACK_HEADING)
        candidates = in_students_file or _places_in(main_thread)
        rule = candidates[0] if candidates else tr("a rule")
        return tr("{rule} calls something that does not return; does it count forever?", rule=rule)


def _places_in(stack: str) -> list[str]:
    """The function, the file and the line of each frame. The innermost one comes first."""
    places = []
    for line in stack.splitlines():
        frame = FRAME.match(line)
        if frame:
            places.append(f"{frame['rule']} ({frame['file']}, line {frame['line']})")
    return places


def prepare_tests(file: Path, text: str) -> list[str]:
    """Write a file of tests, and return the arguments for pytest that are the same for every submission.

    The file's folder gets its own pytest.ini, so no ini file or conftest.py of the student's has any effect.
    """
    file.write_text(with_present_imports(text), encoding="utf-8")
    ini_file = file.with_name("pytest.ini")
    ini_file.write_text("[pytest]\naddopts = --strict-markers\n", encoding="utf-8")
    arguments = ["-q", "--no-header", "--tb=no", "-p", "no:cacheprovider", "-p", PLUGIN]
    arguments += ["-p", "no:unraisableexception"]  # That plugin would collect all garbage five times at the end.
    arguments += ["-p", "no:debugging"]  # That one would import pdb, and no debugger can stop in this process.
    return [*arguments, "-c", str(ini_file), f"--rootdir={file.parent}", str(file)]


def lab_options(arguments: list[str]) -> dict[str, str]:
    """The values of our plugin's options among pytest's arguments. That of ``--lab-log=FILE`` has the key lab_log."""
    options = {}
    for argument in arguments:
        if argument.startswith("--lab-"):
            option, _, value = argument.removeprefix("--").partition("=")
            options[option.replace("-", "_")] = value
    return options


@contextmanager
def started(command: list[str], output: Path) -> Iterator[Running]:
    """Start a process. When the context ends, the process is ended together with all that it started."""
    with output.open("wb") as file:
        process = start_group(command, env=surroundings(), stdin=subprocess.DEVNULL, stdout=file, stderr=file)
    try:
        yield process
    finally:
        end_group(process)


def _read(file: Path) -> bytes:
    """Read a file, allowing for a submission that has deleted it or made it huge."""
    try:
        return read_at_most(file, MOST_BYTES)
    except OSError:
        return b""


def last_line(output: str) -> str:
    """The last line of pytest's output that is not blank, which usually has the error."""
    lines = [line.strip() for line in output.splitlines() if line.strip()]
    return lines[-1] if lines else tr("pytest printed nothing")
