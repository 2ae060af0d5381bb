"""Starts pytest for the grader where there is only one process.

The grader needs processes that are new, and that may die without taking it along. So the page asks the same question
several times, each time with Python's memory put back as it was, and with the records of the processes so far. The
grader runs from its beginning, and each process that has a record is replayed. At the first one that has none, pytest
runs right here and sends its log to the page as it goes, and the grader is abandoned. Once no record is lacking, the
grader gets to its end, in a Python that has run no code of the student's.
"""

from __future__ import annotations

import json
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import pytest

from consensus_lab.grading.child_process import Running
from consensus_lab.grading.credit.signed_log import SignedLog, signed_events
from consensus_lab.scenarios import time_limit


class AskAgain(Exception):
    """Pytest has run in this Python. The page has its record."""


@dataclass
class Record:
    """What the page has heard of one process. It stands for that process, which has ended."""

    log: list[dict[str, Any]]
    traces: dict[str, str]  # their texts by their names
    stack: str = ""  # where it was stuck, if the page had to end it
    returncode: int = 0

    def wait(self, timeout: float | None = None) -> int:
        return self.returncode


@contextmanager
def replaying(records: Iterator[Record], depth: int, command: list[str], output: Path) -> Iterator[Running]:
    """A `child_process.Start`, once it has the records and the limit of recursion. Raises AskAgain."""
    arguments = command[command.index("pytest") + 1 :]
    options = {name: Path(value) for name, _, value in (word.partition("=") for word in arguments)}
    log, key = options["--lab-log"], json.loads(options["--lab-orders"].read_bytes())["key"]
    record = next(records, None)
    if record is None:
        sys.setrecursionlimit(depth)
        pytest.main([*arguments, "-p", "no:faulthandler"], [_Sender(log, key, options["--lab-traces"].absolute())])
        raise AskAgain
    with log.open("ab") as file:
        signed = SignedLog(file, key)
        for event in record.log:
            signed.write(event)
    Path(f"{log}.stack").write_text(record.stack, encoding="utf-8")
    yield record


@dataclass(eq=False)
class _Sender:
    """A plugin that sends the page what is new before each test, for the worker may not outlive the test."""

    log: Path
    key: str
    traces: Path
    events_sent: int = 0
    traces_sent: set[Path] = field(default_factory=set)

    @pytest.hookimpl(trylast=True)
    def pytest_runtest_logstart(self) -> None:
        self._send()

    def pytest_unconfigure(self) -> None:
        self._send()

    def _send(self) -> None:
        events, traces = signed_events(self.log.read_bytes(), self.key), set(self.traces.glob("*.trace"))
        texts = {path.name: path.read_text(encoding="utf-8") for path in traces - self.traces_sent}
        assert time_limit.web_worker is not None
        time_limit.web_worker.tell(json.dumps({"log": events[self.events_sent :], "traces": texts}))
        self.events_sent, self.traces_sent = len(events), traces
