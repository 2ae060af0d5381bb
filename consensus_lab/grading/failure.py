"""A failed test as data. Each interface shows the parts that it has room for.

The process of the tests sends a `Failure` to the grader as JSON. Its texts are in the student's language.
"""

import os
import re
from pathlib import Path
from typing import Any, NamedTuple

from consensus_lab.kernel.python_errors import followed
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.facts import SENTENCE_END
from consensus_lab.sim.trace_files import command

LOOK = "Look at it: {command}"
COLON = re.compile(": |：")


class SavedRun(NamedTuple):
    """The trace file of a failure, and the step at which to open it."""

    trace: str
    step: int

    @classmethod
    def at(cls, path: Path, step: int) -> SavedRun:
        is_in_current_folder = path.resolve().is_relative_to(Path.cwd())
        return cls(os.path.relpath(path) if is_in_current_folder else str(path), step)

    @property
    def invitation(self) -> str:
        """The line with the command that opens this run."""
        return tr(LOOK, command=command(Path(self.trace), self.step))


class Failure(NamedTuple):
    """Why a test has not passed. Any part but the `reason` may be empty."""

    reason: str  # what has happened and why that is wrong, in one line
    plain_reason: str = ""  # the same for a screen, beginning with one plain sentence about the mistake
    advice: str = ""  # a guess at the cause, such as a missing call
    question: str = ""  # what a rule that is not written yet asks the student
    has_raised: bool = False  # whether the test has ended with an exception, as opposed to a failed check

    notes: tuple[str, ...] = ()  # further lines of the reason, with their own indentation
    case: str = ""  # which rule fails, and when
    setting: str = ""  # how the run was made; it introduces the `steps` or the `account`
    steps: tuple[str, ...] = ()  # the simulator's last steps, which a board shows better
    account: tuple[str, ...] = ()  # the run as its subject or its requirement tells it
    printed: tuple[str, ...] = ()  # the output of the student's code, with a heading
    difference: tuple[str, ...] = ()  # where the library first acts differently; the last line says what it does
    why_unsaved: str = ""  # why there is no `run`, if its trace could not be written
    run: SavedRun | None = None
    unwritten_rule: str = ""  # the rule that has raised NotImplementedError, as Class.method

    @classmethod
    def of(cls, text: str) -> Failure:
        """A failure of which only a text is known, such as the message of an `assert`."""
        reason, *notes = text.split("\n")
        return cls(reason, notes=tuple(notes))

    @property
    def headline(self) -> str:
        """What a student reads first."""
        return self._with_advice(self.plain_reason or self.reason)

    @property
    def summary(self) -> str:
        """Only what has happened, for a single line. An exception loses its message and its place in the file."""
        sentence = SENTENCE_END.split(self.headline, maxsplit=1)[0]
        return COLON.split(sentence, maxsplit=1)[0] if self.has_raised else sentence

    @property
    def details(self) -> list[str]:
        """The indented lines below the headline. They lack the command, because a screen has a key or a button."""
        parts = [self.case, self.setting, *self.steps, *self.account, *self.printed, *self.difference, self.why_unsaved]
        lines = list(self.notes)
        for part in filter(None, parts):
            lines += f"  {part}".split("\n")
        return lines

    @property
    def message(self) -> str:
        """The whole failure as a text, for pytest and for the reports that other programs read."""
        lines = [self._with_advice(self.reason), *self.details]
        if self.run:
            lines.append(f"  {self.run.invitation}")
        return "\n".join(lines)

    def _with_advice(self, reason: str) -> str:
        return followed(reason, self.advice) if self.advice else reason

    def without_answer(self) -> Failure:
        """Hide what the library does, because that often gives the answer away."""
        if not self.difference:
            return self
        pointer = "  " + tr("The last hint shows what our rule does there.")
        return self._replace(difference=(*self.difference[:-1], pointer))

    def beside_board(self) -> Failure:
        """The parts for a screen that draws the run itself, and keeps the difference for its last hint."""
        return self._replace(setting="" if self.steps else self.setting, steps=(), difference=())


def failure_from_json(data: Any) -> Failure | None:
    """Read a failure from the list that JSON has made of it. None if the data is anything else.

    The student's code has run in the process that wrote it, so each part is converted to its proper type.
    """
    try:
        untrusted = Failure(*data)
        parts: dict[str, Any] = {}
        for name, default in Failure._field_defaults.items():
            value = getattr(untrusted, name)
            if isinstance(default, tuple):
                parts[name] = tuple(map(str, value))
            elif isinstance(default, str):
                parts[name] = str(value)
        if untrusted.run:
            trace, step = untrusted.run
            parts["run"] = SavedRun(str(trace), int(step))
        return Failure(str(untrusted.reason), has_raised=bool(untrusted.has_raised), **parts)
    except TypeError, ValueError, OverflowError:
        return None
