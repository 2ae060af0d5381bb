"""What a student's rules have printed, as a part of a report."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from consensus_lab.language.sentences import tr
from consensus_lab.scenarios.time_limit import in_browser
from consensus_lab.sim.printing import Printed

__all__ = ["Printed", "printed_lines"]


def printed_lines(printed: Mapping[int, str], most: int = 20) -> Iterator[str]:
    """The last lines, each with the number of its step. The others are counted."""
    lines = [f"{step or '':>4}  {line}" for step, text in printed.items() for line in text.splitlines()]
    if lines:
        yield tr("It printed:")
    if len(lines) > most:
        how = tr("Print less to see them.") if in_browser() else tr("With --again, grade shows them all.")
        yield f"     {tr('... {count} lines before ...', count=len(lines) - most)} {how}"
    yield from lines[-most:]
