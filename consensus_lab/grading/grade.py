"""Grades a student's file with the tests of its lesson.

The tests come from the package, so editing the student's copy of them changes nothing. They run in a child process,
which only logs the result of each test. The report is made here, even if that process dies.

Hidden tests run last, in a process of their own. A submission can put whatever it finds into the message of a test, so
the process whose messages a student reads must never have held them. `grading.credit` has the other precautions.
"""

import importlib.util
import math
import re
import tempfile
import threading
import time
from collections.abc import Callable, Sequence
from contextlib import nullcontext
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from typing import Any, Protocol

from consensus_lab.grading.credit.internals import borrowed, reaches_in
from consensus_lab.grading.credit.other_user import let_read, other_user
from consensus_lab.grading.credit.signed_log import Orders, orders_for
from consensus_lab.grading.half_written import JudgedFile
from consensus_lab.grading.lessons import Lesson
from consensus_lab.grading.reports import Report, with_safety_first, without_repeats
from consensus_lab.grading.runner.child_process import ChildProcesses, Start, last_line, started
from consensus_lab.grading.runner.control import excuse_faults, has_control, our_answer
from consensus_lab.grading.runner.events import Ending, Events, results_of
from consensus_lab.grading.runner.later_release import with_later_release_excused
from consensus_lab.grading.runner.stages import StagesInParallel
from consensus_lab.grading.runner.stray_bytes import encoding_trouble, with_encoding_excused
from consensus_lab.grading.runner.warm_process import warm_start
from consensus_lab.grading.tasks import stages_with_parts
from consensus_lab.grading.workbook import Workbook
from consensus_lab.installation import command_to_install
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.user_code.user_files import python_source, read_text

PATIENCE = 300.0  # seconds of CPU time for a whole lesson; each test also has a limit of its own
MEMORY = 2_000.0  # megabytes that the tests may hold
ABSENT = "not judged, and no points: the file has no exercise {exercise}"
NOT_STARTED = "not judged, because the tests of {name} could not be started: {last_line}"
NO_MODULE = (
    "the tests of {name} could not be started, because the Python module {module} is missing. Your file is not the "
    "cause. Tell your teacher, or reinstall consensus-lab if this is one of the course's lessons."
)
NO_TEST = " has no test: a test's name must begin with test_, and its class's name with Test"
MISSING_MODULE = re.compile(r"No module named '(\w+)")
LESSON_TESTS = "test_exercise.py"
NOT_IN_MODULE_NAMES = re.compile(r"\W")


class GraderFailed(RuntimeError):
    """The grader itself could not run. The text says why, and what to do."""


Teller = Callable[[Report], None]
"""Takes an interim report while the tests run."""


@dataclass(frozen=True)
class Credit:
    """The settings for grading that counts toward a student's official grade.

    The submission then runs as another user of the operating system, if that is possible. It must be a copy in a
    temporary folder of its own, because that user is given access to the folder.
    """

    seconds: float = math.inf  # of wall-clock time, which the lesson's tests and the hidden ones share equally
    tell: Teller | None = None  # Each of its reports may turn out to be the last one, if the grader is killed.
    closed: tuple[Path, ...] = ()  # further files that the submission must not open


Follower = Callable[[str, int, int], None]
"""Takes the name of what is being tested, how many pieces of the work are done, and how many there are."""


class Listener(Protocol):
    """Follows the grading of a project, to show each verdict at once."""

    def stage_has_ended(self, report: Report) -> None:
        """Take the report on one stage. An extra stage that ends later may still find a fault with this one."""

    def still_running(self, stages: Sequence[str]) -> None:
        """Take the names of the stages that are running. This is called several times a second."""


def grade(
    book: Workbook,
    *,
    start: Start = started,
    credit: Credit | None = None,
    strict: bool = False,
    tests: Path | None = None,
    own: bool = False,
    follow: Follower | None = None,
    tell: Teller | None = None,
    stop: threading.Event | None = None,
    **order_fields: Any,
) -> Report:
    """Run the lesson's tests on a student's file, and return the report.

    - `start` starts the child process in which the tests run.
    - `tests` is an additional file of tests, which are hidden. With `own`, only that file runs, and it is not hidden.
    - With `strict`, `credit` or hidden tests, the submission may not read solutions, change the grader or start
      programs.
    - `follow` is told which exercise is being tested, a few times a second at most.
    - `tell` gets interim reports. A test is "unjudged" there until it has ended, and its failure can't be excused.
    - Once another thread sets `stop`, the tests are ended, and this raises GradingStopped.
    - `order_fields` are further settings for the child process, such as `only` and `briefly`: see `Orders`.

    Raises GraderFailed if the tests could not be run at all, and BadInput for a mistake in the file `tests`.
    """
    _require_pytest()
    plain_orders = _with_usual_limits(book.lesson, order_fields)
    # With `own`, the user is trying out the file `tests`, so there is nothing to hide.
    hidden_files = [str(tests.absolute())] if tests and not own else []
    grading = Grading(book, typed="" if own or credit else book.typed, tests=tests, is_copy=credit is not None)
    orders = _with_precautions(plain_orders, book, hidden_files, credit, strict)
    credit = credit or Credit()
    has_listener = credit.tell or tell or follow
    on_progress = partial(grading.tell, credit.tell, tell, follow) if has_listener else None
    stop = stop or threading.Event()

    test_files = _read_test_files(book.lesson, tests, own)
    for name, text in test_files.items():
        is_additional = name != LESSON_TESTS
        deadline = time.monotonic() + credit.seconds / len(test_files)
        file_orders = replace(orders, is_additional=is_additional)
        is_controlled = orders.explain and not own and has_control(book)
        control_orders = replace(plain_orders, is_additional=is_additional, briefly=False) if is_controlled else None
        template = ChildProcesses(book, file_orders, start, name, text, deadline, tell=on_progress, stop=stop)
        children = grading.run(template, control_orders)
        _require_started(children, children.events, tests)
    report = grading.report(grading.runs)
    # Only official marks are given on another installation than the student's own.
    return with_later_release_excused(report) if orders.strict else report


def grade_stages(
    book: Workbook,
    listener: Listener | None = None,
    *,
    workers: int,
    stages: Sequence[str] = (),
    strict: bool = False,
    tell: Teller | None = None,
    stop: threading.Event | None = None,
    **order_fields: Any,
) -> Report:
    """Grade these `stages` of a project, or else all, as `grade` does. Up to `workers` of them run at a time."""
    _require_pytest()
    lesson = book.lesson
    plain_orders = _with_usual_limits(lesson, order_fields)
    orders = _with_precautions(plain_orders, book, hidden_files=[], credit=None, strict=strict)
    grading = Grading(book, typed=book.typed)
    chosen = [orders.only] if orders.only else stages
    stages = chosen or [stage.name for stage in lesson.exercises]
    workers = min(workers, len(stages))
    stop = stop or threading.Event()

    def report_on(events: Events) -> Report:
        report = grading.report([events])
        return with_later_release_excused(report) if strict else report

    # A warm process saves each stage the second that a new interpreter needs for its imports.
    starting = warm_start(lesson.folder / LESSON_TESTS, workers) if len(stages) > 1 else nullcontext(started)
    with starting as start:
        template = ChildProcesses(book, orders, start, LESSON_TESTS, lesson.read(LESSON_TESTS), stop=stop)
        parallel = StagesInParallel(template, partial(_run_stage, plain_orders), workers)
        if listener is not None:
            parallel.on_end = lambda events: listener.stage_has_ended(report_on(events))
            parallel.on_tick = listener.still_running
        if tell is not None:
            parallel.on_progress = lambda events: tell(report_on(events))
        events = parallel.run(stages)
    # Tests that stand outside of all stages can only be run together with the rest.
    has_other_tests = not chosen and not set(events.offered) <= set(stages)
    if has_other_tests or events.has_failed_to_load:  # Only `grade` sets broken code aside.
        return grade(book, strict=strict, tell=tell, stop=stop, **order_fields)
    return report_on(events)


def _run_stage(control_orders: Orders, children: ChildProcesses) -> Events:
    events = children.run()
    if not events.offered:  # Otherwise the file of tests has loaded, even if this stage has no test yet.
        _require_started(children, events, additional=None)
    if has_control(children.book):
        excuse_faults(events, partial(control_run, children, control_orders))
    return events


def _require_pytest() -> None:
    if importlib.util.find_spec("pytest") is None:
        raise GraderFailed(tr("grading needs pytest: {command}", command=command_to_install("pytest>=8.4.2,<10")))


def _with_usual_limits(lesson: Lesson, order_fields: dict[str, Any]) -> Orders:
    """The orders with these fields, which may set other limits of time and memory."""
    fields: dict[str, Any] = {"patience": PATIENCE, "memory": MEMORY} | order_fields
    return orders_for(lesson, **fields)


def _with_precautions(
    orders: Orders, book: Workbook, hidden_files: list[str], credit: Credit | None, strict: bool
) -> Orders:
    """Add the precautions against cheating to the child process's orders, such as the files that it must not open.

    For `credit`, the submission runs as another user if possible, who is given read access to its folder here.
    """
    if credit is None:  # The grading is only for practice.
        return replace(orders, hidden=hidden_files, strict=strict or bool(hidden_files), modules=modules_for(book))
    closed_files = hidden_files + [str(file) for file in credit.closed]  # The submission must not open these.
    user = other_user(book.lesson)
    if user:
        let_read(book.exercise.parent)
    return replace(orders, hidden=closed_files, strict=True, user=user)


def _read_test_files(lesson: Lesson, additional: Path | None, only_additional: bool) -> dict[str, str]:
    """The texts of the files of tests, by the names under which they will run.

    They are all read before any code of the submission runs, because that code could change them.
    """
    files: dict[str, str] = {}
    if not only_additional:
        files[LESSON_TESTS] = lesson.read(LESSON_TESTS)
    if additional is not None:
        module_name = NOT_IN_MODULE_NAMES.sub("_", additional.stem)
        files[f"test_more_{module_name}.py"] = read_text(additional, errors="replace")
    return files


def _require_started(children: ChildProcesses, events: Events, additional: Path | None) -> None:
    """Raise an error if a file of tests did not run.

    That is BadInput if the user's `additional` file cannot be imported or has no test, and otherwise GraderFailed.
    """
    is_additional = children.name != LESSON_TESTS
    if is_additional and (events.import_error or events.has_tests is False):
        raise BadInput(f"{additional}{events.import_error or NO_TEST}")
    if events.collected or events.left_out:
        return  # pytest has found tests in the file.
    # If there are two files of tests, it is no error that one of them has no test for the selected exercise.
    was_collected = events.has_tests is not None  # None means that pytest did not get that far.
    was_loaded = was_collected and not events.import_error
    if was_loaded and additional:
        return
    cause = f"{children.name}{events.import_error}" if events.import_error else children.output
    raise GraderFailed(why_not_started(children.book.lesson, cause))


def grade_text(lesson: Lesson, text: str, **options: Any) -> Report:
    """Grade this text as an exercise.py, with these options of `grade`."""
    with tempfile.TemporaryDirectory(prefix="consensus-lab-lesson-", ignore_cleanup_errors=True) as folder:
        file = Path(folder, "exercise.py")
        file.write_text(text, encoding="utf-8")
        return grade(Workbook(lesson, file), **options)


def try_tests(lesson: Lesson, tests: Path) -> None:
    """Check that a teacher's file of tests can run, by trying it on the unsolved exercises. Raises as `grade` does."""
    # `own` runs only this file of tests, and `briefly` stops each exercise at its first failure.
    grade_text(lesson, lesson.read("exercise.py"), tests=tests, own=True, briefly=True)


def control_run(original: ChildProcesses, orders: Orders, tests: list[str]) -> Events:
    """Run some tests again with our own solution in place of the student's file, to see whether they still fail."""
    with tempfile.TemporaryDirectory(prefix="consensus-lab-", ignore_cleanup_errors=True) as folder:
        book = our_answer(original.book.lesson, Path(folder))
        return original.like(book, replace(orders, selected=tests)).run()


class Grading:
    """Collects what is known about one submission while its tests run, and makes the report.

    `typed` is how a command names the student's file. If the student could not repeat this grading with the same file
    and tests, it is empty, and the report suggests no commands. `is_copy` says that the file may be changed.
    """

    def __init__(self, book: Workbook, typed: str, tests: Path | None = None, *, is_copy: bool = False) -> None:
        self._book = book
        self._typed = typed
        self.runs: list[Events] = []  # the log of the visible tests, and then the log of the hidden ones
        self._began = time.monotonic()
        # The text of the submission is examined before it runs, because it could rewrite itself.
        self._versions = book.versions  # a checksum of the code of each exercise
        self._encoding_trouble = encoding_trouble(book)
        self._judged = JudgedFile(book, secret_files=[tests] if tests else [], is_disposable=is_copy)
        loadable = self._judged.book
        # These exercises leave their work to the library's solution.
        self._borrowed = set(borrowed(loadable)) - self._judged.remainder.lost.keys()
        try:
            # These are remarks for the teacher on lines that use the grader's internals.
            source = python_source(loadable.exercise.read_bytes())
            self._suspicious = reaches_in(source, book.lesson.read("exercise.py"))
        except SyntaxError, ValueError:
            self._suspicious = []

    def run(self, template: ChildProcesses, control_orders: Orders | None) -> ChildProcesses:
        """Run a file of tests on all of the submission that can be loaded. Return the processes that have done it.

        If an error recurs with our own solution under the `control_orders`, it is not the student's fault.
        """
        while True:
            book = self._judged.book
            orders = template.orders if book == self._book else replace(template.orders, modules=modules_for(book))
            children = template.like(book, orders)
            children.tell = template.tell
            events = children.run()
            if control_orders:  # This comes first, so that the import of a broken library is not set aside.
                excuse_faults(events, partial(control_run, children, control_orders))
            # What hidden tests find must not change the results that the student has been shown.
            if self.runs or not self._judged.set_aside_more(events):
                self.runs.append(events)
                return children
            self._suspicious += events.suspicious  # The statement may have failed because the guard has stopped it.

    def tell(self, of_all: Teller | None, of_settled: Teller | None, follow: Follower | None, so_far: Events) -> None:
        """Give out interim reports, with all results or only the settled ones, and name the test that is running.

        `so_far` has the events of the file of tests that is still running.
        """
        if of_settled is not None:
            of_settled(self.report([*self.runs, so_far.without_doubtful_results()]))
        if of_all is not None:
            of_all(self.report([*self.runs, so_far]))
        for done, test in enumerate(so_far.collected):
            if follow is not None and test["id"] == so_far.interrupted:
                follow(test["exercise"], done, len(so_far.collected))

    def report(self, runs: list[Events]) -> Report:
        """Make the report from these logs. What the hidden tests found is kept apart from what the student is shown."""
        lesson = self._book.lesson
        visible = runs[0]
        hidden = runs[1] if len(runs) > 1 else Events()
        # `collected` has an entry for each test. Mark those of the hidden tests as such.
        hidden.collected = [entry | {"hidden": True} for entry in hidden.collected]
        for entry in visible.collected:
            entry["title"] = lesson.heading_of_tests(entry["exercise"], entry["title"])
        for events in (visible, hidden):
            self._judged.explain(events)
            events.excuse_newer_python()
            excuse_absent(self._book, events)

        results = with_safety_first(list(results_of(lesson, [visible, hidden])), stages_with_parts(lesson))
        errors = [result.message for result in results_of(lesson, [visible]) if result.status == "error"]
        absent = {result.exercise for result in results if result.status == "absent"}
        present = [exercise.name for exercise in lesson.exercises if exercise.name not in absent]
        # An exercise is "borrowed" if it calls the library's solution. Its text can show that, and so can its run.
        visibly_borrowed = self._borrowed | visible.borrowed
        report = Report(
            lesson.name,
            str(self._book.exercise),
            results,
            errors=without_repeats(errors),
            execution_time=round(time.monotonic() - self._began, 3),
            borrowed=tuple(name for name in present if name in visibly_borrowed),
            coverage=tuple(visible.coverage),
            left_out=tuple(visible.left_out),
            warnings=(*visible.warnings, *self._judged.notes(errors)),
            borrowed_in_hidden=tuple(name for name in present if name in hidden.borrowed),
            suspicious=without_repeats([*self._suspicious, *visible.suspicious, *hidden.suspicious]),
            versions=self._versions,
            typed=self._typed,
        )
        return with_encoding_excused(report, self._encoding_trouble) if self._encoding_trouble else report


def excuse_absent(book: Workbook, events: Events) -> None:
    """Give the status "absent" instead of "fail" to exercises that are newer than the student's copy of the lesson.

    Two things must hold: the student's file never mentions the exercise's class, and a test has failed to find that
    class. The first alone is not enough, because ``from helpers import *`` can supply a class without naming it.
    """
    not_mentioned_in_file = {exercise.name for exercise in book.absent}
    not_found_by_tests = {ending.missing_class for ending in events.ended.values()}
    for name in not_mentioned_in_file & not_found_by_tests:
        tests = [entry["id"] for entry in events.collected if entry["exercise"] == name]
        events.end(tests, Ending("absent", tr(ABSENT, exercise=name)))  # replaces the results of these tests


def modules_for(book: Workbook) -> str:
    """The folder from which to import the modules that a lesson brings with it. Empty if the lesson has none.

    If the student's copies are unchanged, they are used, so that traces name files in the student's folder. A module
    may open any file beside it, so the student must also have the same data, and the lesson must keep nothing back.
    """
    lesson_folder = book.lesson.folder
    student_folder = book.exercise.parent
    names = book.lesson.modules
    if not names:
        return ""
    if book.lesson.contents.left_out:
        return str(lesson_folder)
    for name in (*names, *book.lesson.contents.used_by(["exercise.py", LESSON_TESTS])):
        copy = student_folder / name
        if not copy.is_file() or copy.read_bytes() != (lesson_folder / name).read_bytes():
            return str(lesson_folder)
    return str(student_folder.resolve())


def why_not_started(lesson: Lesson, output: str) -> str:
    """Explain why the tests of a lesson did not load. The error is in the last line of the `output`."""
    cause = last_line(output)
    missing = MISSING_MODULE.search(cause)
    if missing and missing[1] != "consensus_lab":
        return tr(NO_MODULE, name=lesson.name, module=missing[1])
    return tr(NOT_STARTED, name=lesson.name, last_line=cause)
