"""The pytest plugin of the lessons. It provides points, the student's classes, time limits, and a log for the grader.

A lesson's conftest.py loads it for plain `pytest`, and `consensus-lab grade` loads it with ``-p``. It is not registered
as an entry point, so no other run of pytest ever meets it. This module has the fixture and the options.

- `submission` loads the student's file, and `items` reads a test's name, exercise and points.
- `ledger` limits each test and records its points, in both kinds of run.
- `logged_run` has the hooks for `grade`. They write the log from which `grading.grade` makes the report.
- `plain_run` has the hooks for plain pytest, which give it the same verdict as `grade`.
- `early_process` starts the process of its tests, `selection` applies -k, and `background_grading` gets the results.
- `debugger` lets pytest's debugger stop in the student's rules.
- `cli.pytest_summary` prints the end of a plain run, with the words of `grade`.

Begin with `submission` and `ledger`.
"""

import gc

from consensus_lab.grading.pytest_plugin.libraries import require_libraries
from consensus_lab.grading.pytest_plugin.shadowing import is_loading_a_lesson, prevent_shadowing

prevent_shadowing()  # The imports below need modules such as `queue`.
require_libraries()

from consensus_lab.grading.pytest_plugin.early_process import start_process_for_tests

RARE_COLLECTIONS = 20_000
"""A threshold for the garbage collector. At Python's usual one, it takes a tenth of a grading."""

if is_loading_a_lesson():
    start_process_for_tests()
    gc.set_threshold(RARE_COLLECTIONS)  # The imports below create many objects, but hardly any garbage.

from collections.abc import Iterator
from importlib import import_module
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from consensus_lab.grading.credit.signed_log import Orders, orders_for
from consensus_lab.grading.difference_from_library import taught
from consensus_lab.grading.findings import omitted_runs, title
from consensus_lab.grading.lessons import Lesson, lesson_of
from consensus_lab.grading.pictures.failures import taught_in
from consensus_lab.grading.pytest_plugin.items import describe_test, exercise_of, trace_name
from consensus_lab.grading.pytest_plugin.ledger import LIMIT, Ledger
from consensus_lab.grading.pytest_plugin.submission import Submission, exercise_beside, load_for
from consensus_lab.grading.workbook import PRIVATE, Workbook
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.catalogue import choose
from consensus_lab.sim.trace_files import Filing, filing
from consensus_lab.user_code.time_limit import in_browser

if TYPE_CHECKING:
    from consensus_lab.grading.pytest_plugin.logged_run import LoggedRun

# The names under which two of the plugins are registered with pytest.
LEDGER = "consensus-lab-ledger"
LOGGED = "consensus-lab-logged-run"
SUMMARY = "consensus_lab.cli.pytest_summary"
"""This plugin belongs to the layer of the commands. A lesson's conftest.py names only us, so we load it by its name."""


@pytest.fixture
def exercise(request: pytest.FixtureRequest) -> Iterator[Submission]:
    """The classes of exercise.py: the one being graded, or the one beside the test."""
    path = exercise_beside(request.path, request.config)
    traces_folder = Path(request.config.getoption("lab_traces", None) or _traces_for(path))
    # While the test runs, these context variables tell a failure where to save its trace and what its test is called.
    filing_token = filing.set(Filing(traces_folder, trace_name(request.node)))
    title_token = title.set(describe_test(request.node)["name"])
    logged_run: LoggedRun | None = request.config.pluginmanager.get_plugin(LOGGED)  # None in a plain run of pytest
    try:
        # The orders are the grader's settings for this process, such as the methods that the student must write.
        all_orders = logged_run.orders if logged_run else orders_for(lesson_of(path))
    except BadInput:  # Plain pytest also runs on a file whose lesson is not known.
        all_orders = Orders()
    # The submission can reach this copy of the orders, so it must not contain the key that signs the log.
    orders = Orders(lesson=all_orders.lesson, bases=all_orders.bases, rules=all_orders.rules, given=all_orders.given)
    taught_token = taught.set(_words_of(orders.lesson))
    omitted_token = omitted_runs.set(all_orders.omitted_runs if logged_run else "unwritten")
    try:
        module = logged_run.load(path) if logged_run else load_for(exercise_of(request.node), path)
        yield Submission(path, module, orders)
    finally:
        filing.reset(filing_token)
        title.reset(title_token)
        taught.reset(taught_token)
        omitted_runs.reset(omitted_token)


def _traces_for(exercise: Path) -> Path:
    """The folder for the traces of a test that runs in pytest's own process."""
    try:
        return Workbook(lesson_of(exercise), exercise).traces.absolute()
    except BadInput:
        return exercise.parent / PRIVATE


def _words_of(lesson_folder: str) -> frozenset[str] | None:
    """The words that a lesson introduces. None if the lesson is not known, or has no handout."""
    try:
        return taught_in(Lesson(Path(lesson_folder))) if lesson_folder else None
    except BadInput, OSError:
        return None


def pytest_addoption(parser: pytest.Parser) -> None:
    group = parser.getgroup("consensus-lab")
    group.addoption("--lab-exercise", metavar="FILE", help="Test the classes in this file.")
    group.addoption("--lab-traces", metavar="FOLDER", help="Save the traces of failing runs in this folder.")
    group.addoption("--lab-log", metavar="FILE", help="Write the log to this file, with a signed event on each line.")
    group.addoption("--lab-orders", metavar="FILE", help="Read the grader's orders from this file, and delete it.")


def pytest_configure(config: pytest.Config) -> None:
    """Register the plugins. Each conftest.py that loads this module calls this again, but they are registered once."""
    prevent_shadowing()  # One run may test several lessons.
    keywords = f"rubric='', hidden=False, seconds={LIMIT:g}, programs=False, server=False, available=True"
    config.addinivalue_line("markers", f"points(n, {keywords}): the points of a test")
    if config.pluginmanager.has_plugin(LEDGER) or config.getoption("lab_waits", False):  # see `runner.ready_session`
        return
    if not in_browser():
        choose()  # Choose the language. In a browser, Python has the page's language from its start.
        gc.set_threshold(RARE_COLLECTIONS)
    ledger = Ledger()
    config.pluginmanager.register(ledger, LEDGER)
    # A process needs the hooks of only one kind of run, and does not wait for the imports of the other.
    if config.getoption("lab_log", None):
        from consensus_lab.grading.pytest_plugin.logged_run import LoggedRun

        config.pluginmanager.register(LoggedRun(ledger, config), LOGGED)
    else:
        from consensus_lab.grading.pytest_plugin.debugger import DebuggerHooks
        from consensus_lab.grading.pytest_plugin.plain_run import PlainRun

        plain_run = PlainRun(ledger)
        config.pluginmanager.register(plain_run)
        config.pluginmanager.register(DebuggerHooks())
        config.pluginmanager.register(import_module(SUMMARY).PlainRunSummary(plain_run, config))
