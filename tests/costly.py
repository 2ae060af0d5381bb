"""Lets a plain `make test` leave the costliest of the quick tests to CI. They are listed in costly.txt.

Of a listed test with several cases, only the one that its line names is run. A listed test without cases is left out.
Every file keeps at least one test, and whatever the list does not know is run, so an outdated list only costs time.

Unlike long tests, these still run on the other systems and Pythons, and whenever you select tests by path or name.
`make test ARGS=--costly=all` runs all quick tests, and `--costly=measure` also writes the list anew.
"""

import os
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping
from pathlib import Path

import pytest

LIST = Path(__file__).with_suffix(".txt")
MOST_FOR_ALL_CASES = 0.1
MOST_WITHOUT_CASES = 0.15
"""The seconds of processor time above which a test is listed."""
CLOCK = "processor time with children"


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--costly", choices=("few", "all", "measure"), default="all", help="see tests/costly.py")


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    if config.option.costly != "few" or config.option.record or is_a_selection(config):
        return
    unwanted = left_to_ci([item.nodeid for item in items], LIST.read_text("utf-8").splitlines())
    config.hook.pytest_deselected(items=[item for item in items if item.nodeid in unwanted])
    items[:] = [item for item in items if item.nodeid not in unwanted]


def is_a_selection(config: pytest.Config) -> bool:
    return bool(config.option.file_or_dir or config.option.keyword or config.getoption("lf", False))


def left_to_ci(tests: Collection[str], listed: Iterable[str]) -> set[str]:
    """The IDs of the tests that `make test` does not run, given the lines of the list."""
    cases_of = grouped_before("[", tests)
    unwanted: set[str] = set()
    for test in set(listed).intersection(tests):
        function, _, case = test.partition("[")
        unwanted.update(cases_of[function])
        if case:
            unwanted.remove(test)
    for tests_of_file in grouped_before("::", tests).values():
        if unwanted.issuperset(tests_of_file):
            unwanted.remove(tests_of_file[0])
    return unwanted


def grouped_before(separator: str, tests: Iterable[str]) -> dict[str, list[str]]:
    groups = defaultdict(list)
    for test in tests:
        groups[test.partition(separator)[0]].append(test)
    return groups


def lines_for(seconds: Mapping[str, float]) -> Iterator[str]:
    """Yield the cheapest case of each costly test."""
    for function, cases in sorted(grouped_before("[", seconds).items()):
        limit = MOST_WITHOUT_CASES if cases == [function] else MOST_FOR_ALL_CASES
        if sum(seconds[case] for case in cases) > limit:
            yield min(cases, key=seconds.__getitem__)


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item: pytest.Item) -> None:
    note_the_clock(item)


@pytest.hookimpl(trylast=True)
def pytest_runtest_call(item: pytest.Item) -> None:
    note_the_clock(item)


def note_the_clock(item: pytest.Item) -> None:
    if item.config.option.costly == "measure":
        times = os.times()
        item.user_properties.append((CLOCK, times.user + times.system + times.children_user + times.children_system))


def pytest_terminal_summary(terminalreporter: "pytest.TerminalReporter", config: pytest.Config) -> None:
    """Replace the lines of the tests that were measured. After a selection, all other lines stay."""
    if config.option.costly != "measure" or hasattr(config, "workerinput"):
        return
    seconds = {}
    for report in terminalreporter.stats.get("passed", ()):
        begun, ended = (time for name, time in report.user_properties if name == CLOCK)
        seconds[report.nodeid] = ended - begun
    old_lines = LIST.read_text("utf-8").splitlines() if is_a_selection(config) else []
    measured = grouped_before("[", seconds)
    kept = [line for line in old_lines if line.partition("[")[0] not in measured]
    lines = sorted([*kept, *lines_for(seconds)])
    LIST.write_text("".join(f"{line}\n" for line in lines), "utf-8", newline="\n")
