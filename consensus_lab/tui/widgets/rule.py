"""The source code of the rule that ran in the last step."""

from __future__ import annotations

import inspect
import sys
import textwrap
from functools import lru_cache
from types import FrameType
from typing import Any

from rich.text import Text

from consensus_lab.language.sentences import tr
from consensus_lab.sim import World, WorldStep
from consensus_lab.tui.colours import Colours
from consensus_lab.tui.view_model import ViewModel
from consensus_lab.tui.widgets.pane import Line, Pane, wrapped

OF_CODE = (
    ("Comment", "dim"),
    ("Literal.String", "holds"),
    ("Keyword", "disk"),
    ("Operator.Word", "disk"),
    ("Name.Function", "key"),
    ("Name.Decorator", "timer"),
)
"""Kinds of words in Python code, and their colours. Everything else is plain text."""


class Rule(Pane):
    """The method as `inspect` finds it, or why there is none. ▸ marks the lines that ran."""

    def __init__(self, id: str = "rule") -> None:
        super().__init__(id, tr("rule"))

    def compose_lines(self, model: ViewModel, colours: Colours, width: int) -> list[Line]:
        step, processes = model.session.step, model.session.start.cast.processes
        if step is None or not step.rule or step.rule == "no rule" or step.choice.actor not in processes:
            return [(Text(f" {tr('No rule ran in this step.')}", colours["dim"]), None)]
        kind: type = type(processes[str(step.choice.actor)])
        name = step.rule
        lines = highlighted(kind, name, colours)
        ran = lines_run(model.before, step, getattr(kind, name))
        marked = (Text("▸" if n in ran else " ", colours["key"]).append_text(line) for n, line in enumerate(lines))
        fitted = (part for line in marked for part in _fitted(line, width))
        where = f"{getattr(kind, name).__qualname__}{'' if lines else ': ' + tr('its source is not here')}"
        return [(Text(f" {where}", colours["dim"]), None), *((part, None) for part in fitted)]


def _fitted(line: Text, width: int) -> list[Text]:
    """A line of code. A long one goes on in the next lines, further to the right than it begins."""
    return [line] if len(line) <= width else wrapped(line, width, len(line) - len(line.plain.lstrip("▸ ")) + 4)


def lines_run(before: World, step: WorldStep, method: Any) -> frozenset[int]:
    """The lines of this method that ran in the step, counted from its first decorator.

    A step does not record them. But rules are deterministic, so it is taken once more, with a tracer.
    """
    code = getattr(inspect.unwrap(method), "__code__", None)
    ran: set[int] = set()

    def trace(frame: FrameType, event: str, argument: Any) -> Any:
        if frame.f_code is not code:
            return None
        if event == "line":
            ran.add(frame.f_lineno - frame.f_code.co_firstlineno)
        return trace

    other = sys.gettrace()
    sys.settrace(trace)
    try:
        before.step(step.choice, step.world.now)
    except Exception:  # a recording of real servers cannot always be repeated; then no line is marked
        ran.clear()
    finally:
        sys.settrace(other)
    return frozenset(ran)


@lru_cache(maxsize=256)
def highlighted(kind: type, name: str, colours: Colours) -> tuple[Text, ...]:
    """The lines of a method; none when there is no source."""
    from pygments.lexers.python import PythonLexer  # imported here: it is slow, and the screen is drawn before

    try:
        code = textwrap.dedent(inspect.getsource(getattr(kind, name)))
    except (OSError, TypeError):
        return ()
    text = Text()
    for token, words in PythonLexer(stripnl=False).get_tokens(code.rstrip()):
        colour = next((colour for kind_of, colour in OF_CODE if str(token).startswith(f"Token.{kind_of}")), "text")
        text.append(words, colours[colour])
    return tuple(Text(" ").append_text(line) for line in text.split("\n") if line or len(text))
