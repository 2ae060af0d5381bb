"""Shortens a still in which the same events come again and again, such as a timeout and a resend to a crashed node."""

from collections.abc import Sequence

from consensus_lab.board.stills import Still
from consensus_lab.board.stills.events import StillEvent
from consensus_lab.language.sentences import tr

LONGEST_CYCLE = 24
"""The most events that one repetition may have."""
DRAWN = 2
"""How many repetitions stay in the picture. At least as many must be saved by leaving out the others."""


def without_repeats(still: Still) -> Still:
    """Replace the later repetitions of each cycle by a note that counts them. The still must have no notes yet."""
    lines = [event.line for event in still.events]
    kept: list[StillEvent] = []
    notes = []
    start = 0
    while start < len(lines):
        length, count = _cycle_at(lines, start)
        kept += still.events[start : start + length * min(count, DRAWN)]
        if count > 1:
            notes.append(tr("The same events happen {count} more times, which are not drawn.", count=count - DRAWN))
            kept[-1] = kept[-1]._replace(note=len(notes))
        start += length * count
    return still._replace(events=tuple(kept), notes=tuple(notes))


def _cycle_at(lines: Sequence[str], start: int) -> tuple[int, int]:
    """The length of the shortest cycle that begins here, and how often it comes. Both are 1 if there is none."""
    for length in range(1, LONGEST_CYCLE + 1):
        cycle = lines[start : start + length]
        count = 1
        while lines[start + count * length : start + (count + 1) * length] == cycle:
            count += 1
        if count >= 2 * DRAWN:
            return length, count
    return 1, 1
