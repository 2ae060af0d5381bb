"""Chooses the columns of a grid that are in sight, if there is no room for all of them.

The columns that a round changes and those that its sentence names come first, even if others between them must go.
"""

import re
from collections.abc import Iterator, Sequence
from itertools import pairwise
from typing import Any, NamedTuple

from consensus_lab.board.slide import Frame
from consensus_lab.presentation.picture import Grid

ELLIPSIS = 2
"""The width of the mark that stands for hidden columns between two that are in sight."""
ENTRIES_BEFORE_TIMERS = 3
"""So many of the latest entries of a log get their room before the timers beside it."""
NAME = re.compile(r"\w+(?:[.=]\w+)+|\b[A-Z][a-z]*\b", re.ASCII)
"""The name of a ballot, an entry or an account, such as 2.p1, x=red, B or Ann."""
NUMBER = re.compile(r"(?<![\w.])\d+(?!\.?\w)", re.ASCII)


class Window(NamedTuple):
    """The columns that one scene has in sight."""

    indexes: Sequence[int]  # into the keys, in ascending order
    hides_columns: bool = False
    hides_news: bool = False  # a hidden column has changed, or the sentence names it
    after_gaps: Sequence[int] = ()  # those of the indexes before which an ellipsis stands


def windows_of(frame: Frame, keys: Sequence[Any], widths: Sequence[int], room: int) -> Iterator[Window]:
    """The window of each scene. It stays as it is until something outside of it matters."""
    shown: Sequence[int] = ()
    for number, scene in enumerate(frame.scenes):
        grid = scene.board.body if isinstance(scene.board.body, Grid) else Grid((), {}, {})
        present = [index for index, key in enumerate(keys) if key in grid.columns]
        end = max(present, default=-1) + 1
        if sum(widths[:end]) <= room:
            shown = range(end)
            yield Window(shown)
            continue
        sentence, narration = frame.texts[number] if frame.texts else ("", "")
        news = [*_named(grid, sentence), *_changed(grid)]
        news += [group.column for group in grid.groups if group.column in grid.columns]
        news += _named(grid, narration)
        timers = [key for (_, key), chip in grid.cells.items() if chip.gauge is not None and key in grid.columns]
        news += timers[:1]
        wanted = [*news, *_numbered(grid, sentence), *_named(grid, scene.bubble.text if scene.bubble else "")]
        if timers and timers[0] in grid.asides:
            latest_first = [keys[index] for index in reversed(present) if keys[index] not in grid.asides]
            wanted += latest_first[:ENTRIES_BEFORE_TIMERS]
        wanted.sort(key=lambda key: key in grid.asides)
        shown = _chosen(present, [keys.index(key) for key in wanted], shown, widths, room)
        hides_news = any(keys.index(key) not in shown for key in news if key not in grid.asides)
        after_gaps = [right for left, right in pairwise(present) if right in shown[1:] and left not in shown]
        yield Window(shown, len(shown) < len(present), hides_news, after_gaps)


def _changed(grid: Grid) -> list[Any]:
    """The keys of the columns in which this round has changed a cell, the last one first."""
    changed = {
        key
        for (_, key), chip in grid.cells.items()
        if chip.gauge is None and (chip.new or chip.settled or chip.look == "gone")
    }
    return [key for key in reversed(list(grid.columns)) if key in changed]


def _named(grid: Grid, text: str) -> list[Any]:
    """The keys of the columns with a head or a cell that a text names."""
    names = set(NAME.findall(text))
    chips = [(key, column.head) for key, column in grid.columns.items()]
    chips += [(key, chip) for (_, key), chip in grid.cells.items() if key in grid.columns]
    return list(dict.fromkeys(key for key, chip in chips if not names.isdisjoint(chip.text.split())))


def _numbered(grid: Grid, text: str) -> list[Any]:
    """The keys of the columns whose numbers occur in a text. Such a number may also mean something else."""
    numbers = NUMBER.findall(text)
    return [key for key, column in grid.columns.items() if column.head.text in numbers]


def _chosen(
    present: list[int], wanted: list[int], before: Sequence[int], widths: Sequence[int], room: int
) -> list[int]:
    """As many of the `wanted` columns as fit, and then their neighbors, preferably those that were in sight before."""
    place_of = {index: place for place, index in enumerate(present)}

    def width_of_all(indexes: set[int]) -> int:
        gaps = sum(place_of[right] - place_of[left] > 1 for left, right in pairwise(sorted(indexes)))
        return sum(widths[index] for index in indexes) + ELLIPSIS * gaps

    chosen: set[int] = set()
    for index in wanted or [index for index in before if index in place_of] or present[-1:]:
        if width_of_all(chosen | {index}) <= room:
            chosen.add(index)
    while True:
        places = {place_of[index] + step for index in chosen for step in (-1, 1)}
        neighbors = {present[place] for place in places if 0 <= place < len(present)} - chosen
        fitting = [index for index in neighbors if width_of_all(chosen | {index}) <= room]
        if not fitting:
            return sorted(chosen)
        chosen.add(max(fitting, key=lambda index: (min(chosen) < index < max(chosen), index in before, index)))
