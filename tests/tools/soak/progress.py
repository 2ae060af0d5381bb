"""A plugin for pytest that remembers the result of each test, so that an interrupted soak can resume.

With `--progress FILE`, pytest leaves out the tests that the file lists as passed, and appends a line of JSON for each
test that ends. A test that failed, was skipped or was interrupted runs again the next time.
"""

import json
import subprocess
from collections import defaultdict
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any

import pytest


@dataclass(frozen=True)
class Result:
    """How one test ended, and at which commit."""

    test: str
    outcome: str  # "passed", "failed" or "skipped"
    seconds: float
    commit: str
    report: str = ""  # what pytest says of a failure. It would print that only at the end of the part


def read_results(file: Path) -> dict[str, Result]:
    """The latest result of each test."""
    results: dict[str, Result] = {}
    lines = file.read_text("utf-8").splitlines() if file.exists() else []
    for line in lines:
        try:
            result = Result(**json.loads(line))
        except json.JSONDecodeError:
            continue  # The run was killed while it wrote this line.
        results[result.test] = result
    return results


def current_commit() -> str:
    """The commit of the working folder, with "-dirty" if it has changes. Empty outside a repository."""
    command = ["git", "describe", "--always", "--dirty"]
    try:
        return subprocess.run(command, capture_output=True, text=True, check=False).stdout.strip()
    except FileNotFoundError:
        return ""


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--progress", type=Path, help="leave out the tests that this file lists as passed, and add to it")


def pytest_configure(config: pytest.Config) -> None:
    file = config.getoption("--progress")
    if file is None:
        return
    if hasattr(config, "workerinput"):
        config.pluginmanager.register(Resuming(config.workerinput["passed earlier"]))
        return
    passed = [result.test for result in read_results(file).values() if result.outcome == "passed"]
    config.pluginmanager.register(Resuming(passed))
    config.pluginmanager.register(Recording(file))


class Resuming:
    """Leaves out the tests that have passed."""

    def __init__(self, passed: list[str]) -> None:
        self.passed = passed

    @pytest.hookimpl(optionalhook=True)
    def pytest_configure_node(self, node: Any) -> None:
        # All workers of xdist must collect the same tests. The file grows during the run, so they don't read it.
        node.workerinput["passed earlier"] = self.passed

    @pytest.hookimpl(trylast=True)
    def pytest_collection_modifyitems(self, config: pytest.Config, items: list[pytest.Item]) -> None:
        passed = set(self.passed)
        config.hook.pytest_deselected(items=[item for item in items if item.nodeid in passed])
        items[:] = [item for item in items if item.nodeid not in passed]


class Recording:
    """Appends a result to the file when a test has ended, including its teardown."""

    def __init__(self, file: Path) -> None:
        self.file = file
        self.commit = current_commit()
        self.phases: dict[str, list[pytest.TestReport]] = defaultdict(list)

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        self.phases[report.nodeid].append(report)
        if report.when in ("setup", "call"):
            return
        # This is the teardown, or the only report that xdist makes for a test whose worker has crashed.
        phases = self.phases.pop(report.nodeid)
        seconds = sum(phase.duration for phase in phases)
        failures = "\n".join(phase.longreprtext for phase in phases if phase.failed)
        result = Result(report.nodeid, outcome_of(phases), round(seconds, 3), self.commit, failures)
        self.file.parent.mkdir(parents=True, exist_ok=True)
        with self.file.open("a", encoding="utf-8") as lines:
            lines.write(json.dumps(asdict(result)) + "\n")


def outcome_of(phases: list[pytest.TestReport]) -> str:
    if any(phase.failed for phase in phases):
        return "failed"
    was_called = any(phase.when == "call" and phase.passed for phase in phases)
    return "passed" if was_called else "skipped"
