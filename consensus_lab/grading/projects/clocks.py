"""Notices that a rule reads a clock or random numbers.

Lint finds the lines that would. But only a stage that really runs such a line shall fail, so a tracing function waits
for them. It is installed only if a file has such a line: a right protocol loses no time to it.
"""

from __future__ import annotations

import ast
import sys
from collections.abc import Callable, Iterator
from types import FrameType
from typing import Any

from consensus_lab.check.lint import Finding, lint_source
from consensus_lab.check.lint.rules import CLOCK, DICE
from consensus_lab.check.lint.source import assignments
from consensus_lab.grading.projects.lines import Text, mentions, place
from consensus_lab.grading.same_marks import probes
from consensus_lab.language.sentences import tr

READS_A_CLOCK = (
    "{rule} reads a clock: {what} ({place}). Time is simulated here, and a run must be repeatable. Set a timer with "
    "ctx.set_timer(timer, seconds), and write a rule for it."
)
READS_DICE = (
    "{rule} uses random numbers: {what} ({place}). A run must be repeatable. Give a timer a range with "
    "ctx.set_timer(timer, low, high): the simulator draws the moment."
)


class Clocks:
    """Calls `report` with a sentence whenever such a line runs."""

    def __init__(self, report: Callable[[str], None]) -> None:
        self._report = report
        self._lines: dict[str, dict[int, Finding]] = {}  # by file and line
        self._before: Any = None

    def watch(self, text: Text) -> None:
        if lines := dict(_forbidden_lines(text)):
            probes.require(probes.TRACING)
            if not self._lines:
                self._before = sys.gettrace()
                sys.settrace(self._called)
            self._lines[text.source.file] = lines

    def end(self) -> None:
        if self._lines:
            sys.settrace(self._before)

    def _called(self, frame: FrameType, event: str, _: Any) -> Any:
        return self._ran if frame.f_code.co_filename in self._lines else None

    def _ran(self, frame: FrameType, event: str, _: Any) -> Any:
        found = self._lines[frame.f_code.co_filename].get(frame.f_lineno) if event == "line" else None
        if found is not None:
            what = found.what.partition(": ")[2] or "ctx.now"
            facts = {"rule": frame.f_code.co_qualname, "what": what, "place": place(found.file, found.line)}
            self._report(tr(READS_A_CLOCK, **facts) if found.remedy == CLOCK else tr(READS_DICE, **facts))
        return self._ran


def _forbidden_lines(text: Text) -> Iterator[tuple[int, Finding]]:
    """The lines inside functions that read a clock or random numbers, or a variable that was filled from them."""
    for finding in lint_source(text.source, *text.source.defined):
        if finding.remedy not in (CLOCK, DICE) or finding.line in text.logging:
            continue
        if any(each.body[0].lineno <= finding.line <= (each.end_lineno or 0) for each in text.functions):
            yield finding.line, finding
            continue
        statements = (node for node in ast.walk(text.source.tree) if isinstance(node, ast.stmt))
        for name, value in assignments(list(statements)):
            if value.lineno <= finding.line <= (value.end_lineno or 0):
                yield from ((line, finding) for line in text.lines(text.functions, mentions(name)))
