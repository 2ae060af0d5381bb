"""Keeps what rules print during a run, with the step and the node's name."""

from __future__ import annotations

import io
import sys
import traceback
from collections import Counter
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


class Printed(io.TextIOBase):
    """Standard output while a run is played. `step` says which step is being played."""

    echo: ClassVar[TextIO | None] = None
    """Gets each line at once, too: somebody who is in a debugger cannot wait for the end of the run."""

    def __init__(self, step: Callable[[], int]) -> None:
        self.text: dict[int, str] = {}
        self._step = step
        self._dropped: Counter[int] = Counter()
        self._redirected = redirect_stdout(self)

    def __enter__(self) -> Printed:
        self._redirected.__enter__()
        return self

    def __exit__(self, *raised: object) -> None:
        self._redirected.__exit__(None, None, None)
        for step, count in self._dropped.items():
            more = tr("... {count} more characters. Print less in one step to see them.", count=count)
            self.text[step] = f"{self.text[step].rstrip()}\n{more}\n"

    def writable(self) -> bool:
        return True

    def write(self, text: str) -> int:
        step = self._step()
        known = self.text.get(step, "")
        kept = text[: max(0, MOST - len(known))]
        if len(kept) < len(text):
            self._dropped[step] += len(text) - len(kept)
        for line in kept.splitlines(keepends=True):
            node = node_of(sys._getframe()) if known[-1:] in ("", "\n") else ""
            self.text[step] = known = known + (f"{node}: {line}" if node else line)
        if self.echo is not None:
            self.echo.write(text)
        return len(text)

    def muted(self) -> redirect_stdout[io.StringIO]:
        """Drop the output of code that repeats earlier steps. `ObjectState` looks for this on `sys.stdout`."""
        return redirect_stdout(io.StringIO())

    def show(self) -> None:
        """Print all of it again: to be called after the run."""
        sys.stdout.write("".join(self.text.values()))


def node_of(frame: FrameType) -> str:
    """The node in whose step this frame runs. The stack is asked, so that a step that prints nothing pays nothing."""
    outermost = ""  # the adversary of recipes has clients with a name, but no `Node`
    for each, _ in traceback.walk_stack(frame):
        owner = each.f_locals.get("self") if "self" in each.f_code.co_varnames else None
        if isinstance(owner, Node):
            return owner.me
        if not is_users_file(each.f_code.co_filename) and isinstance(me := getattr(owner, "me", None), str):
            outermost = me
    return outermost


def printed_in(before: World, step: WorldStep) -> list[str]:
    """The lines that a step prints. It is taken once more, which changes no world."""
    with Printed(lambda: 0) as printed, suppress(RuleFailed, Impossible):
        before.step(step.choice, step.now)
    return printed.text.get(0, "").splitlines()
