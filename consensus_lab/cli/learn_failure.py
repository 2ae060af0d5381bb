"""A failure as ``consensus-lab learn`` shows it: the cause, and as much of the rest as the terminal has room for.

The raw steps of a run are left to the key o, for the board draws them and tells them in plain sentences. Of a run that
is told in sentences already, the end is shown: in its beginning all is still well.
"""

from __future__ import annotations

import re
import signal
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path

import click

from consensus_lab.cli.terminal_lines import broken
from consensus_lab.grading.difference_from_library import difference_in
from consensus_lab.grading.findings import command_in, without_steps, without_the_run
from consensus_lab.grading.reports import Result
from consensus_lab.language.sentences import tr

INDENT = "  "
STEP = re.compile(r" *\d+\. ")


def rows_of(lines: Sequence[str], width: int) -> list[str]:
    """The rows that these lines take in a terminal."""
    return [row for line in lines for row in broken(line, width).split("\n")]


def short_failure(result: Result, width: int, height: int) -> list[str]:
    """The failure in so many rows. Its first sentence is always whole."""
    message = without_steps(result.message) if result.written else without_the_run(result.message)
    headline, *details = message.splitlines() or [""]
    left_out = difference_in(result.message)
    details = [line for line in details if line.strip() not in left_out and not command_in(line)]
    cause = rows_of([f"{INDENT}{result.number} {result.name}", INDENT + click.style(headline, bold=True)], width)
    has_run = result.written and command_in(result.message)
    key = rows_of([INDENT + tr("Press o to watch this run.")] if has_run else [], width)
    rest, room = rows_of([INDENT + line for line in details], width), height - len(cause) - len(key)
    if len(rest) > max(room, 0):
        rest = _part_of(details, width, room) if room > 0 else []
    return [*cause, *rest, *key]


def _part_of(details: list[str], width: int, room: int) -> list[str]:
    """The first rows. A run loses its first steps instead: its end and the states after it have decided."""
    more = click.style(INDENT + tr("... 'consensus-lab grade' shows the rest."), dim=True)
    lines = [rows_of([INDENT + line], width) for line in details]
    run = lines[: max((at + 1 for at, line in enumerate(details) if STEP.match(line)), default=0)]
    after = [row for rows in lines[len(run) :] for row in rows]
    if not run:
        return [*after[: room - 1], more]
    while len(run) > 1 and sum(map(len, run)) + len(after) >= room:
        del run[0]
    return [more, *(row for rows in run for row in rows), *after][:room]


def debug_case(file: Path, number: int) -> None:
    """Run the failing case in the debugger, and wait until its end has been read. Ctrl-C is the debugger's."""
    before = signal.signal(signal.SIGINT, lambda *_: None)
    try:
        subprocess.run([sys.executable, "-m", "consensus_lab", "grade", file, str(number), "--debug"], check=False)
    finally:
        signal.signal(signal.SIGINT, before)
    click.pause(tr("Press any key to go back."))
