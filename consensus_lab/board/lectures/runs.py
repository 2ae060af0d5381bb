"""Plays the stories of a lecture before it begins, so that a mistake in the file does not turn up in the hall."""

from __future__ import annotations

import os
from collections.abc import Callable
from functools import cache
from typing import NamedTuple

from consensus_lab.board.deck import Deck, deck_of
from consensus_lab.board.lectures.reading import Lecture, Segment, Stretch, at_line
from consensus_lab.language.sentences import tr, translated
from consensus_lab.scenarios.free.boards import free_board
from consensus_lab.scenarios.scenario import Performance, load_scenario
from consensus_lab.scenarios.time_limit import rule_limit
from consensus_lab.scenarios.user_files import BadInput


class Run(NamedTuple):
    """A stretch as it plays today. `source` is the name of its story or board, or the path of a file."""

    source: str
    title: str
    performance: Performance
    deck: Deck
    rounds: range


def runs_of(lecture: Lecture, perform: Callable[[str], Performance] | None = None) -> list[list[Run]]:
    """The runs of each part. `perform` may know stories that were played already. Raises BadInput."""
    play = perform or cache(lambda name: load_scenario(name).perform())
    runs = []
    for part in lecture.parts:
        with at_line(lecture.path, part.line), rule_limit():
            runs.append([_run(lecture, part, stretch, play) for stretch in part.stretches])
    return runs


def _run(lecture: Lecture, part: Segment, stretch: Stretch, play: Callable[[str], Performance]) -> Run:
    name, folder, is_free = stretch.name, lecture.path.parent, part.kind == "free"
    source = str(folder / name) if os.path.isfile(folder / name.partition(":")[0]) else name
    performance = free_board(source, None, stretch.parameters).perform() if is_free else play(source)
    if performance.failure:
        raise BadInput(f"{name}: {performance.failure}")
    deck, title = deck_of(performance), translated(performance.scenario.title)
    rounds = range(stretch.first, (deck.last if stretch.last is None else stretch.last) + 1)
    if not rounds or rounds[-1] > deck.last:
        raise BadInput(tr("{name} has the rounds 0-{last}", name=name, last=deck.last))
    if any(each.at not in rounds for each in part.what_ifs):
        raise BadInput(tr("a 'what if:' names a round that this slide does not show"))
    return Run(source, tr("Free board: {title}", title=title) if is_free else title, performance, deck, rounds)
