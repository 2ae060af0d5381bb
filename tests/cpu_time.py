"""A plugin for pytest that prints the CPU time of each folder of tests, including that of child processes.

`make test` and `make test-all` load it. A fixture that several tests share, such as the built site, is charged to the
first test that needs it. No test fails because of its time.

With `--cpu-times=FILE`, it also saves the time of every case, as a table with tabs between its columns.
"""

import os
from collections import Counter
from collections.abc import Iterable, Iterator
from contextlib import suppress
from pathlib import Path

import psutil
import pytest

MOST_FOR_A_QUICK_TEST = 4.0
"""The seconds above which a case is reported as too slow for `make test`. Grading one lesson has to fit."""
WORTH_A_SEARCH = 0.5
"""Searching for running children is slow, so it happens only after a test of this many seconds, and after each file."""
ENDS_ITS_FILE = pytest.StashKey[bool]()
COSTLIEST_SHOWN = 10


class Meter:
    """Measures this process and its descendants, whether they have ended or still run, as a shared browser does."""

    def __init__(self) -> None:
        self.own = 0.0
        self.of_ended_children = 0.0
        self.of_all_children = 0.0
        self.of_daemons = 0.0

    def lap(self, *, search: bool) -> float:
        """The CPU seconds since the last call. Without a search, those of running children count toward a later one."""
        times = os.times()
        own = times.user + times.system
        of_ended_children = times.children_user + times.children_system
        of_all_children = self.of_all_children
        if search or of_ended_children != self.of_ended_children:
            of_all_children = of_ended_children + seconds_of(psutil.Process().children(recursive=True))
        # The sum falls when a process that was counted earlier ends without its parent waiting for it.
        children_used = max(of_all_children - self.of_all_children, 0)
        used = own - self.own + children_used + self.of_daemons
        self.own = own
        self.of_ended_children = of_ended_children
        self.of_all_children = of_all_children
        self.of_daemons = 0.0
        return used

    def charge_daemon(self, pid: int) -> None:
        """Count a process that has detached itself from ours, as tmux does. Call this just before you end it."""
        with suppress(psutil.Error):
            daemon = psutil.Process(pid)
            self.of_daemons += seconds_of([daemon, *daemon.children(recursive=True)])


meter = Meter()


def seconds_of(processes: Iterable[psutil.Process]) -> float:
    """The CPU time of these processes, and of the children that they have waited for."""
    seconds = 0.0
    for process in processes:
        with suppress(psutil.Error):  # It may have ended meanwhile.
            times = process.cpu_times()
            seconds += times.user + times.system + times.children_user + times.children_system
    return seconds


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--cpu-times", type=Path, metavar="FILE", help="save the CPU time of every case in this file")


def pytest_configure(config: pytest.Config) -> None:
    if hasattr(config, "workerinput"):
        return
    if file := config.getoption("--cpu-times"):
        config.pluginmanager.register(TimesFile(file))
    config.pluginmanager.register(Summary())


def pytest_collection_finish() -> None:
    meter.lap(search=False)  # so that the first test isn't charged for the collection


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_teardown(item: pytest.Item, nextitem: pytest.Item | None) -> None:
    item.stash[ENDS_ITS_FILE] = nextitem is None or nextitem.path != item.path


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item: pytest.Item, call: pytest.CallInfo) -> Iterator[None]:
    """Put the time into the report, which xdist carries to the process that prints the summary."""
    report = yield
    report.cpu_seconds = meter.lap(search=call.duration > WORTH_A_SEARCH or item.stash.get(ENDS_ITS_FILE, False))
    return report


class TimesFile:
    """Writes a row as soon as a case has ended, so that an interrupted run leaves its figures, too.

    The setup has a column of its own, because removing a test doesn't save the time of a fixture that others share.
    """

    def __init__(self, path: Path) -> None:
        self.path = path
        self.in_all: Counter[str] = Counter()
        self.in_setup: Counter[str] = Counter()
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text("CPU seconds\tof which in setup\ttest\n", encoding="utf-8")

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        seconds = getattr(report, "cpu_seconds", 0.0)
        self.in_all[report.nodeid] += seconds
        if report.when == "setup":
            self.in_setup[report.nodeid] = seconds

    def pytest_runtest_logfinish(self, nodeid: str) -> None:
        with self.path.open("a", encoding="utf-8") as file:
            file.write(f"{self.in_all[nodeid]:.2f}\t{self.in_setup[nodeid]:.2f}\t{nodeid}\n")

    def pytest_terminal_summary(self, terminalreporter: pytest.TerminalReporter) -> None:
        terminalreporter.line(f"The CPU time of every case is in {self.path}")


class Summary:
    """Adds up the reports of all workers."""

    def __init__(self) -> None:
        self.of_folders: Counter[str] = Counter()
        self.of_functions: Counter[str] = Counter()
        self.too_slow: Counter[str] = Counter()

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        seconds = getattr(report, "cpu_seconds", 0.0)  # The report on a crashed worker has none.
        function = report.nodeid.partition("[")[0]
        folders = function.split("/")[:-1]
        self.of_folders["/".join(folders[:2])] += seconds
        self.of_functions[function] += seconds
        if report.when == "call" and "long" not in report.keywords and seconds > MOST_FOR_A_QUICK_TEST:
            self.too_slow[report.nodeid] = seconds

    def pytest_terminal_summary(self, terminalreporter: pytest.TerminalReporter) -> None:  # pytest 8.0 lacks the name
        if not self.of_folders:
            return
        folders = [*self.of_folders.most_common(), ("in all", self.of_folders.total())]
        costliest = self.of_functions.most_common(COSTLIEST_SHOWN)
        tables = {
            "CPU time of each folder, including child processes": folders,
            "the costliest tests, with all their cases": [row for row in costliest if row[1] > MOST_FOR_A_QUICK_TEST],
            "too slow for `make test`: make them quicker, or mark them long": self.too_slow.most_common(),
        }
        for title, rows in tables.items():
            if rows:
                terminalreporter.section(title)
            for name, seconds in rows:
                terminalreporter.line(f"{seconds:7.1f} s  {name}")
