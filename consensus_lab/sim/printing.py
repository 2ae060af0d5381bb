"""Keeps what rules print during a run, with the step and the node's name."""

import io
import sys
import traceback
from collections.abc import Callable
from contextlib import redirect_stdout, suppress
from types import FrameType
from typing import ClassVar, TextIO

from consensus_lab.kernel import Node
from consensus_lab.kernel.failure import is_users_file
from consensus_lab.language.sentences import tr
from consensus_lab.sim import Impossible, RuleFailed, World, WorldStep

MOST = 10_000
"""The number of characters that are kept of each step's output."""
LAST_LINES = 5
"""If a step prints more, these are kept as well. They show where an endless loop was when it was stopped."""


class _Excess:
    """The output of a step that has found no room, of which only the end is kept."""

    def __init__(self) -> None:
        self.length = 0
        self.end = ""

    def add(self, text: str) -> None:
        self.length += len(text)
        self.end = (self.end + text)[-MOST:]

    def after(self, beginning: str) -> str:
        """Return the step's output with a notice in place of its middle. A line is cut only if it is the first one."""
        whole_lines = beginning[: beginning.rfind("\n") + 1] or beginning
        if self.length == len(self.end):
            further_lines = (beginning.removeprefix(whole_lines) + self.end).splitlines(keepends=True)
        else:
            further_lines = self.end.splitlines(keepends=True)[1:]
        ending = "".join(further_lines[-LAST_LINES:])
        count = len(beginning) + self.length - len(whole_lines) - len(ending)
        if count == 0:
            return whole_lines + ending
        notice = tr("... {count} more characters. Print less in one step to see them.", count=count)
        return f"{whole_lines.rstrip()}\n{notice}\n{ending}"


class Printed(io.TextIOBase):
    """Replaces standard output in a `with` block, and collects what is printed in each step of a run.

    The function `step` returns the number of the step that is running. `text` has the output under these numbers.
    """

    echo: ClassVar[TextIO | None] = None
    """If set, a stream that also gets all output at once. Somebody in a debugger cannot wait for the end of the run."""

    def __init__(self, step: Callable[[], int]) -> None:
        self.text: dict[int, str] = {}
        self._step = step
        self._excess: dict[int, _Excess] = {}
        self._step_with_open_line: int | None = None  # `print` writes one line in several pieces
        self._redirected = redirect_stdout(self)

    def __enter__(self) -> Printed:
        self._redirected.__enter__()
        return self

    def __exit__(self, *raised: object) -> None:
        self._redirected.__exit__(None, None, None)
        for step, excess in self._excess.items():
            self.text[step] = excess.after(self.text[step])

    def writable(self) -> bool:
        return True

    def write(self, text: str) -> int:
        step = self._step()
        for piece in text.splitlines(keepends=True):
            node = "" if step == self._step_with_open_line else node_of(sys._getframe())
            self._keep(step, f"{node}: {piece}" if node else piece)
            self._step_with_open_line = None if piece.endswith("\n") else step
        if self.echo is not None:
            self.echo.write(text)
        return len(text)

    def _keep(self, step: int, piece: str) -> None:
        output = self.text.get(step, "")
        room = MOST - len(output)
        self.text[step] = output + piece[:room]
        if len(piece) > room:
            self._excess.setdefault(step, _Excess()).add(piece[room:])

    def muted(self) -> redirect_stdout[io.StringIO]:
        """Return a context manager that drops all output, for code that repeats earlier steps.

        ZooKeeper's simulation may not import this module, so it calls this as ``sys.stdout.muted()``.
        """
        return redirect_stdout(io.StringIO())

    def show(self) -> None:
        """Print all that was kept. Call this after the `with` block."""
        sys.stdout.write("".join(self.text.values()))


def node_of(frame: FrameType) -> str:
    """The name of the node in whose step this frame runs; empty if there is none.

    We search the call stack for it, so that the steps that print nothing need not record who is running.
    """
    fallback = ""
    for caller, _ in traceback.walk_stack(frame):
        owner = caller.f_locals.get("self") if "self" in caller.f_code.co_varnames else None
        if isinstance(owner, Node):
            return owner.me
        # The grader of ZooKeeper's recipes runs clients without a `Node`. They have their name in `me`, so if we find
        # no node, we take that attribute from the outermost of our own objects that has it.
        if not is_users_file(caller.f_code.co_filename):
            name = getattr(owner, "me", None)
            if isinstance(name, str):
                fallback = name
    return fallback


def printed_in(before: World, step: WorldStep) -> list[str]:
    """The lines that a step prints. It is taken once more, which changes no world."""
    with Printed(lambda: 0) as printed, suppress(RuleFailed, Impossible):  # all output counts as step 0
        before.step(step.choice, step.now)
    return printed.text.get(0, "").splitlines()
