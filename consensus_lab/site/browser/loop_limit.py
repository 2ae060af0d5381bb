"""Ends a loop of the reader's that never ends.

A page has no signals, so `scenarios.time_limit` cannot help. From Python 3.12 on the interpreter can report each jump
in chosen code (sys.monitoring): the turns of the reader's own loops are counted, and nothing else is slower. A loop
inside C, such as ``sum(itertools.count())``, is not seen: the page ends the whole worker after a while.
"""

from __future__ import annotations

import sys
from collections.abc import Iterator
from types import CodeType
from typing import Any

from consensus_lab.kernel.failure import TimeLimit

MOST_TURNS = 200_000
"""Turns of all loops in one call of a method."""
TOOL = 4  # one of the numbers that sys.monitoring leaves to programs

_turns = 0


def limit_loops(code: CodeType) -> None:
    """Raise TimeLimit in a call of this code whose loops take too many turns. Before Python 3.12: do nothing."""
    monitoring: Any = getattr(sys, "monitoring", None)
    if monitoring is None:
        return
    if monitoring.get_tool(TOOL) is None:
        monitoring.use_tool_id(TOOL, "consensus_lab")
        monitoring.register_callback(TOOL, monitoring.events.JUMP, _turned)
        monitoring.register_callback(TOOL, monitoring.events.PY_START, _began)
    for part in _parts(code):
        monitoring.set_local_events(TOOL, part, monitoring.events.JUMP | monitoring.events.PY_START)


def _parts(code: CodeType) -> Iterator[CodeType]:
    """The code, and that of every function inside it."""
    yield code
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _parts(constant)


def _began(code: CodeType, offset: int) -> None:
    global _turns
    _turns = 0


def _turned(code: CodeType, offset: int, destination: int) -> None:
    global _turns
    _turns += 1
    if _turns > MOST_TURNS:
        _turns = 0
        raise TimeLimit(f"a loop took {MOST_TURNS:,} turns; does it ever end?")
