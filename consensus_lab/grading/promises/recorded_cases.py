"""The cases that hypothesis is known to draw for a requirement, so that they can be played without drawing them again.

Drawing a case takes hypothesis about twice as long as playing it. But as long as no case fails, what it draws depends
only on its version, the seed, the number of cases, and what the earlier cases have asked for. If a requirement makes
all its random choices with `pick` and similar functions, then all that it asks for is a series of indices, each below
some count. A recording lists those counts, together with the indices that hypothesis has answered.

A recording is followed only while the requirement asks for exactly the recorded counts. At the first difference,
hypothesis takes over (see `judge._CaseSearch`). So a recording that is missing or out of date costs time, but never
changes a case. It holds the cases of the pinned version, whichever version is installed.

The recording of the requirement NAME is the file `cases/NAME.txt` beside its module. It has a heading, and then one
line for each case. There, ``2/5`` means that index 2 was drawn from 5 options, and ``-/5`` that hypothesis abandoned
the case at this point for being too long. tests/grading/test_recorded_cases.py writes these files.
"""

from collections.abc import Callable
from pathlib import Path
from types import FunctionType
from typing import NoReturn

from consensus_lab.grading.promises import HYPOTHESIS

ABANDONED = "-"
END = "end"
"""The last line of a recording. Without it, a file that was cut off would pass for a complete search."""


class Abandoned(BaseException):
    """Ends a case at the point at which hypothesis has abandoned it."""


class NotRecorded(BaseException):
    """Ends a case that asks for something else than the recorded one did."""


class RecordedCase:
    """One line of a recording. It answers the draws of a `Trial` in the place of hypothesis."""

    def __init__(self, line: str) -> None:
        self._draws = line.split()
        self.counts: list[int] = []  # the number of options in each draw so far

    def draw_index(self, count: int) -> int:
        """Return the next recorded index, provided that it was drawn from the same number of options."""
        if self.is_used_up:
            raise NotRecorded
        index, _, recorded_count = self._draws[len(self.counts)].partition("/")
        if int(recorded_count) != count:
            raise NotRecorded
        self.counts.append(count)
        if index == ABANDONED:
            raise Abandoned
        return int(index)

    def draw(self, pool: object) -> NoReturn:
        """Values from pools are not recorded."""
        raise NotRecorded

    @property
    def is_used_up(self) -> bool:
        return len(self.counts) == len(self._draws)


def file_of(requirement: FunctionType) -> Path:
    """The place for the recording of a requirement."""
    return Path(requirement.__code__.co_filename).with_name("cases") / f"{requirement.__name__}.txt"


def heading(seed: int, cases: int) -> str:
    """The first line of a recording, which names the settings for which it holds."""
    return f"{cases} cases from the seed {seed}, as hypothesis {HYPOTHESIS} draws them"


def recorded_cases(requirement: Callable[..., object], seed: int, cases: int) -> list[RecordedCase]:
    """Return the cases of a search with these settings, in order. The list is empty if there is no such recording."""
    if not isinstance(requirement, FunctionType):
        return []
    try:
        lines = file_of(requirement).read_text(encoding="utf-8").splitlines()
    except OSError, ValueError:
        return []
    if not lines or lines[0] != heading(seed, cases) or lines[-1] != END:
        return []
    return [RecordedCase(line) for line in lines[1:-1]]
