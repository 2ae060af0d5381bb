"""The guard against a rule that reads a clock or random numbers, either of which makes a run unrepeatable."""

import sys
from collections.abc import Callable
from types import FrameType
from typing import cast

from consensus_lab.check.lint.processes import CLOCK, RANDOMNESS, lint_source
from consensus_lab.check.lint.source import Finding, assignments
from consensus_lab.grading.projects.student_source import StudentFile, lines_of, mentions, place
from consensus_lab.grading.runner import probes
from consensus_lab.language.sentences import tr

READS_A_CLOCK = (
    "{rule} reads a clock: {what} ({place}). Time is simulated here, and a run must be repeatable. Set a timer with "
    "ctx.set_timer(timer, seconds), and write a rule for it."
)
READS_RANDOM_NUMBERS = (
    "{rule} uses random numbers: {what} ({place}). A run must be repeatable. Give a timer a range with "
    "ctx.set_timer(timer, low, high), and the simulator will pick the moment."
)


class Clocks:
    """Calls `report` with a sentence whenever a rule reads a clock or random numbers.

    The lint finds the lines that would read them. But a stage should fail only if it really runs such a line, so a
    trace function (see `sys.settrace`) waits for those lines. Tracing is slow, so it begins only if a file has one.
    """

    def __init__(self, report: Callable[[str], None]) -> None:
        self._report = report
        self._forbidden: dict[str, dict[int, Finding]] = {}  # by file, and then by line number
        self._previous_tracer: probes.TraceFunction | None = None

    def watch(self, file: StudentFile) -> None:
        """Wait for the forbidden lines of this file to run, if it has any."""
        findings_by_line = _forbidden_lines(file)
        if not findings_by_line:
            return
        probes.require(probes.TRACING)  # leaves the test unjudged if tracing does not work in this Python
        is_tracing = bool(self._forbidden)
        if not is_tracing:
            self._previous_tracer = cast("probes.TraceFunction | None", sys.gettrace())
            sys.settrace(self._trace_call)
        self._forbidden[file.source.file] = findings_by_line

    def end(self) -> None:
        """Stop tracing."""
        if self._forbidden:
            sys.settrace(self._previous_tracer)

    def _trace_call(self, frame: FrameType, event: str, _: object) -> probes.TraceFunction | None:
        """Python calls this when any function begins. The result traces that function's lines, unless it is None."""
        if frame.f_code.co_filename in self._forbidden:
            return self._trace_line
        return None

    def _trace_line(self, frame: FrameType, event: str, _: object) -> probes.TraceFunction:
        """Python calls this before each line of a traced function. It reports the line if that is forbidden."""
        if event == "line":
            finding = self._forbidden[frame.f_code.co_filename].get(frame.f_lineno)
            if finding is not None:
                self._report(_describe_forbidden_line(frame.f_code.co_qualname, finding))
        return self._trace_line


def _describe_forbidden_line(rule: str, finding: Finding) -> str:
    """Turn the lint's finding about a clock or random numbers into a sentence that names the rule and the line."""
    # The lint's text ends with the forbidden call, after a colon. Only its text about ctx.now has no colon.
    expression = finding.what.partition(": ")[2] or "ctx.now"
    location = place(finding.file, finding.line)
    if finding.remedy == CLOCK:
        return tr(READS_A_CLOCK, rule=rule, what=expression, place=location)
    return tr(READS_RANDOM_NUMBERS, rule=rule, what=expression, place=location)


def _forbidden_lines(file: StudentFile) -> dict[int, Finding]:
    """Find the lines inside functions that read a clock or random numbers, or a variable that was filled from them."""
    findings_by_line: dict[int, Finding] = {}
    for finding in lint_source(file.source, *file.source.defined):
        is_clock_or_random = finding.remedy in (CLOCK, RANDOMNESS)  # The lint's advice tells what it has found.
        if not is_clock_or_random or finding.line in file.logging_lines:
            continue
        if file.is_inside_function(finding.line):
            findings_by_line[finding.line] = finding
            continue
        # A line such as ``STARTED = time.time()`` has run during the import, so wait for the lines that use the name.
        for name, value in assignments(file.statements):
            if finding.line in lines_of(value):
                for line in file.matching_lines(file.functions, mentions(name)):
                    findings_by_line[line] = finding
    return findings_by_line
