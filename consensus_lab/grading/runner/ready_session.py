"""Does the first half of a run of pytest before anybody asks for a grade: it starts pytest and collects the tests.

That half is the same for every answer, and takes longer than most tests do. The second half runs the tests. Between the
two, no code of pytest is running and none of its files is open, so the process may fork, and a browser may copy its
memory. No test has run at that point, and no file of a student has been read.

`pytest.main` cannot pause, so this module calls its steps one by one, and three of them are private to pytest. If the
first half fails, or if a grading differs from what was prepared, `run_pytest` uses `pytest.main` instead.
"""

import json
import sys
import traceback
from collections.abc import Sequence
from contextlib import suppress
from importlib import import_module
from pathlib import Path
from typing import Any

import pytest

from consensus_lab.grading import pytest_plugin
from consensus_lab.grading.credit.guard import originals, read_ahead
from consensus_lab.grading.credit.signed_log import Orders, orders_for
from consensus_lab.grading.lessons import HOMES, Lesson
from consensus_lab.grading.runner.child_process import lab_options, prepare_tests

_prepared: list[ReadySession] = []
"""The session that `get_ready` has prepared in this process, until it is used."""


def get_ready(tests: Path, folder: Path) -> None:
    """Collect a lesson's tests for the next `run_pytest`, from a copy in this empty folder.

    Only the course's lessons are prepared. The tests of another lesson may import files that their author is editing.
    """
    lesson = Lesson(tests.parent)
    if lesson.folder.parent not in HOMES or lesson.modules or lesson.files_for_tests:
        return
    session = ReadySession(folder / tests.name)
    try:
        session.collect(lesson.read(tests.name))
        read_ahead(orders_for(lesson))
    except Exception:  # The ordinary run will report a mistake in the lesson.
        session.discard()
    else:
        _prepared.append(session)


def run_pytest(arguments: list[str], plugins: Sequence[object] = ()) -> int:
    """Do what ``pytest.main`` does with the arguments from `ChildProcesses`, in the prepared session if that fits."""
    if _prepared:
        session = _prepared.pop()
        if session.fits(arguments):
            return session.run(arguments, plugins)
        session.discard()
    return int(pytest.main(arguments, plugins=list(plugins)))


class ReadySession:
    """A run of pytest in two halves, `collect` and `run`. `tests` is the path for its own copy of the tests."""

    _session: pytest.Session

    def __init__(self, tests: Path) -> None:
        self._tests = tests
        self._text = ""
        self._config: pytest.Config | None = None

    def collect(self, text: str) -> None:
        """Start pytest, and collect the tests in this text."""
        self._text = text
        # The plugin faulthandler would keep a copy of the present standard error open.
        arguments = ["-p", "no:faulthandler", *prepare_tests(self._tests, text)]
        config: pytest.Config = import_module("_pytest.config")._prepareconfig(arguments)
        self._config = config
        config.option.lab_waits = True  # Our plugin does not start yet, because it needs the grader's orders.
        self._session = pytest.Session.from_config(config)
        config._do_configure()
        config.hook.pytest_sessionstart(session=self._session)
        config.hook.pytest_collection(session=self._session)
        if self._session.testsfailed:
            raise pytest.UsageError("the tests cannot be collected")
        self._capture.stop_global_capturing()

    @property
    def _capture(self) -> Any:
        """The plugin that collects what a test prints. While it is on, it holds copies of the standard streams."""
        return self._session.config.pluginmanager.get_plugin("capturemanager")

    def fits(self, arguments: list[str]) -> bool:
        """Whether these arguments ask for the collected tests, in a grading for practice."""
        tests = Path(arguments[-1])
        if tests.name != self._tests.name or tests.read_text(encoding="utf-8") != self._text:
            return False
        orders = Orders(**json.loads(Path(lab_options(arguments)["lab_orders"]).read_bytes()))
        # Strict grading protects the folder of its own copy of the tests. The other orders affect their import.
        return not (orders.strict or orders.is_additional or orders.modules or orders.coverage)

    def run(self, arguments: list[str], plugins: Sequence[object]) -> int:
        """Run the collected tests as the grader orders in these arguments, and return pytest's exit code."""
        session = self._session
        config = session.config
        vars(config.option).update(lab_options(arguments), lab_waits=False)
        self._capture.start_global_capturing()
        self._capture.suspend_global_capture()  # pytest resumes it for each test
        try:
            for plugin in plugins:
                config.pluginmanager.register(plugin)
            pytest_plugin.pytest_configure(config)
            # Our plugin has missed the end of the collection, at which it selects tests and starts to watch them.
            config.hook.pytest_collection_modifyitems(session=session, config=config, items=session.items)
            config.hook.pytest_collection_finish(session=session)
            config.hook.pytest_runtestloop(session=session)
            exit_code = pytest.ExitCode.TESTS_FAILED if session.testsfailed else pytest.ExitCode.OK
        except (
            BaseException
        ):  # such as a KeyboardInterrupt that a rule raises; `pytest.main` does not pass it on either
            traceback.print_exc()
            exit_code = pytest.ExitCode.INTERRUPTED
        config.hook.pytest_sessionfinish(session=session, exitstatus=exit_code)
        config._ensure_unconfigure()
        return int(exit_code)

    def discard(self) -> None:
        """Undo `collect`, so that pytest can start again and import another file with the same name."""
        if self._config is not None:
            with suppress(Exception):
                self._config._ensure_unconfigure()
        originals.cache_clear()  # Other tests may import further modules, which the snapshot must cover.
        sys.modules.pop(self._tests.stem, None)
        sys.path[:] = [folder for folder in sys.path if Path(folder) != self._tests.parent]
