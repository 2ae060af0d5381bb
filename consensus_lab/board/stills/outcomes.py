"""What a sequence diagram takes from the board: the outcomes of a round, and the numbers that its caption compares.

An *outcome* is something that the board has begun to show as final or as harmful, such as "commit", "chosen", "blocked"
or a truncated entry. We find outcomes by comparing two boards, so the two views use the same words and colors, and a
protocol needs no code for its diagram.
"""

from __future__ import annotations

import re
from bisect import bisect_left
from collections.abc import Callable, Iterator, Sequence
from functools import cache, partial
from itertools import groupby
from typing import Literal, NamedTuple

from consensus_lab.board.deck import Deck
from consensus_lab.board.slide import Scene, in_order, is_at_stake
from consensus_lab.board.stills.events import BOXES, StillEvent
from consensus_lab.board.text import width_of
from consensus_lab.kernel import Address
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Board, Chip, Column, Grid, Tree

MOST_LISTED = 3
"""A mark for more entries of a log than this names only the first and the last."""
LONGEST_MEANING = 10
"""If the board's legend explains a solid box in at most this many cells, such as "committed", the mark says it."""
NUMBER = re.compile(r"(?<![\d.])\d+\.[a-z]*\d+(?!\d)")
"""A ballot such as 2.p1, or a zxid such as 1.4."""
END = r"(?!\d|\.\w)"
"""The end of a number, which is not merely the beginning of a longer one."""
NAMED_NUMBER = re.compile(rf"[^\W\d]+ \d+{END}")
"""A number with its name, such as "term 2"."""

Source = Literal["cell", "column", "fact", "leader", "item"]


class Result(NamedTuple):
    """Something that one board shows, and that would be an outcome if the board before had not shown it."""

    source: Source
    node: Address  # empty for a column of a grid, or an item of a tree
    place: object  # tells apart the results that have the same text
    text: str


def outcomes_of(deck: Deck, at: int) -> list[StillEvent]:
    """A mark for each outcome of a round, dated with the step that has caused it."""
    if at == 0 or deck.is_burst(at):
        return []
    scene = deck.scene(at)
    earlier = _results_on(deck.scene(at - 1).board)
    # A crowded picture may drop a fact for a round, which is no news when it returns.
    of_details = _results_on(deck.scene(at - 1, details=True).board)
    earlier |= {result: chip for result, chip in of_details.items() if result.source == "fact"}
    results = _results_on(scene.board)

    @cache
    def results_after(step: int) -> dict[Result, Chip]:
        return _results_on(deck.board_after(step))

    def holds(result: Result, step: int) -> bool:
        return result in results_after(step)

    marks = []
    for result, chip in results.items():
        if result not in earlier:
            step = _first_step(deck, at, partial(holds, result))
            step = _own_step(deck, at, result.node, earliest=step)
            lane = _holder_of_tree(deck, scene, step) if result.source == "item" else result.node
            among = _nodes_in_column(scene.board, result, chip) if result.source == "column" else ()
            marks.append(_mark(step, lane, chip)._replace(name=result.source, among=among))
    marks = [*_with_entries_joined(marks, scene.board), *_deletions(deck, at, scene)]
    # A row of a grid need not be a node.
    return [mark for mark in marks if all(node in deck.start.machines for node in mark.among or [mark.lane])]


def _first_step(deck: Deck, at: int, is_done: Callable[[int], bool]) -> int:
    """The first step of a round after which a change is done.

    It is the last step for what only the picture of a whole round has, such as "blocked".
    """
    steps = sorted(index + 1 for index in deck.rounds[at].numbers)
    return steps[bisect_left(steps[:-1], True, key=is_done)]


def _own_step(deck: Deck, at: int, node: Address, earliest: int) -> int:
    """A board may show a result before its node has heard of it. The mark then waits for that node's next step."""
    own_steps = [index + 1 for index in deck.rounds[at].numbers if deck.steps[index].choice.actor == node]
    return min((step for step in own_steps if step >= earliest), default=earliest)


def _holder_of_tree(deck: Deck, scene: Scene, step: int) -> Address:
    """The node on whose lane a tree changes in this step."""
    host = scene.board.body.host if isinstance(scene.board.body, Tree) else ""
    return host or deck.steps[step - 1].choice.actor or ""


def _nodes_in_column(board: Board, result: Result, chip: Chip) -> tuple[Address, ...]:
    """The rows that have a box in the column of a final result, such as the voters of a ballot. Otherwise all rows."""
    assert isinstance(board.body, Grid)
    grid = board.body.in_fact or board.body
    keys = [key for key, column in grid.columns.items() if result.place in (key, column.head.text)]
    filled = [row for row in grid.rows for key in keys if grid.cells.get((row, key), Chip()).look in BOXES]
    return tuple(filled) if filled and chip.look == "solid" else grid.rows


def _mark(step: int, lane: Address, chip: Chip) -> StillEvent:
    return StillEvent("decision", step, lane, line=chip.text, text=chip.text, chips=(chip,))


def _words_of(chip: Chip) -> str:
    return f"{chip.label} {chip.text}".strip()


def _results_on(board: Board) -> dict[Result, Chip]:
    """The results on a board, each with the chip that a diagram draws for it."""
    results = {}
    for node, standing in board.standings.items():
        badge = board.badges.get(node, Chip())
        if standing.rank == "leader" and badge.text:
            text = badge.text if badge.text.startswith(("★", "☆")) else f"★ {badge.text}"
            results[Result("leader", node, None, "")] = Chip(text, standing.tone)
        for fact in standing.facts:
            if fact.look == "solid" or is_at_stake(fact):
                results[Result("fact", node, None, fact.text)] = fact._replace(text=_words_of(fact))
    if isinstance(board.body, Grid):
        grid = board.body.in_fact or board.body
        results |= _results_in_cells(grid)
        results |= _results_of_columns(grid)
    elif isinstance(board.body, Tree):
        for path, item in board.body.items.items():
            if item.chip.look in BOXES:
                results[Result("item", "", path, "")] = Chip(f"+ {item.chip.text}", item.chip.tone)
    return results


def _results_in_cells(grid: Grid) -> dict[Result, Chip]:
    results = {}
    for key in in_order(grid.columns):
        head = grid.columns[key].head.text
        for row in grid.rows:
            chip = grid.cells.get((row, key), Chip())
            is_blocked = key == grid.blocked_in and is_at_stake(chip)
            if chip.look == "solid" or is_blocked:
                place = None if chip.joins else key
                text = f"{head}: {chip.text}" if chip.text.isdecimal() and head else chip.text
                results[Result("cell", row, place, chip.text)] = Chip(text, chip.tone, chip.look)
    return results


def _results_of_columns(grid: Grid) -> dict[Result, Chip]:
    """What is true of several nodes together, and stands below their column: "chosen", for example."""
    results = {}
    for group in grid.groups:
        if group.caption.look == "solid":
            results[Result("column", "", group.column, group.caption.text)] = group.caption
    for key, column in grid.columns.items():
        foot = column.foot
        if not foot.text or foot.tone == "grey":  # A grey foot only counts.
            continue
        values = {chip.text for (_, place), chip in grid.cells.items() if place == key and chip.look in BOXES}
        chip = Chip(foot.text, foot.tone)
        if len(values) == 1 and foot.tone != "amber":  # An amber foot warns of the values, as "differ" does.
            value = values.pop()
            head = column.head.text
            text = f"{value} {foot.text} ({head})" if NUMBER.fullmatch(head) else f"{head}: {value} {foot.text}"
            chip = Chip(text.removeprefix(": "), foot.tone, "solid")
        results[Result("column", "", column.head.text, foot.text)] = chip
    return results


def _with_entries_joined(marks: Sequence[StillEvent], board: Board) -> Iterator[StillEvent]:
    """Give all entries that become final on one lane a single mark, at the step of the last one."""
    meaning = meaning_of_solid_boxes(board)
    entries = [mark for mark in marks if mark.name == "cell" and mark.chips[0].look == "solid"]
    yield from (mark for mark in marks if mark not in entries)
    for lane, group in groupby(sorted(entries, key=lambda mark: mark.lane), key=lambda mark: mark.lane):
        of_lane = list(group)
        text = _listed([mark.text for mark in of_lane])
        if width_of(meaning) <= LONGEST_MEANING:
            text = f"{text} {meaning}".strip()
        chip = of_lane[-1].chips[0]._replace(text=text)
        yield _mark(max(mark.step for mark in of_lane), lane, chip)._replace(name="cell")


def meaning_of_solid_boxes(board: Board) -> str:
    """What the board's legend says about them. Empty if it says nothing."""
    return next((entry.text for entry in board.legend if entry.look == "solid"), "")


def _listed(texts: Sequence[str]) -> str:
    return " ".join(texts) if len(texts) <= MOST_LISTED else f"{texts[0]} … {texts[-1]}"


def _deletions(deck: Deck, at: int, scene: Scene) -> Iterator[StillEvent]:
    """The marks for the boxes that the board strikes out in this round."""
    board_after = cache(deck.board_after)
    earlier = _boxes_on(deck.scene(at - 1).board)

    def lacks(place: tuple[str, object], text: str, step: int) -> bool:
        box = _boxes_on(board_after(step)).get(place, Chip())
        return box.text != text or box.look == "gone"

    gone: dict[tuple[Address, int], list[str]] = {}
    for place, chip in _boxes_on(scene.board).items():
        if chip.look == "gone" and earlier.get(place, Chip()).look != "gone":
            step = _first_step(deck, at, partial(lacks, place, chip.text))
            row, _ = place
            gone.setdefault((row or _holder_of_tree(deck, scene, step), step), []).append(chip.text)
    for (lane, step), texts in gone.items():
        yield _mark(step, lane, Chip(tr("✗ {entries} deleted", entries=_listed(texts)), "red", "gone"))


def _boxes_on(board: Board) -> dict[tuple[str, object], Chip]:
    """The cells of a grid from left to right, or the items of a tree, which are in no row."""
    body = board.body
    if isinstance(body, Tree):
        return {("", path): item.chip for path, item in sorted(body.items.items())}
    if not isinstance(body, Grid):
        return {}
    places = [(row, key) for key in in_order(body.columns) for row in body.rows]
    return {place: body.cells[place] for place in places if place in body.cells}


# -- the numbers that a caption compares -------------------------------------------------------------------------------


def compared_numbers(
    deck: Deck, at: int, drawn: Sequence[StillEvent], others: Sequence[StillEvent], above: Sequence[StillEvent]
) -> list[StillEvent]:
    """What a round must add to its `drawn` events, so that it has all numbers that its caption compares.

    A node rejects a ballot because of an earlier promise, for example, which may be folded or far above. We add a mark
    with the state that has such a number, or else one of the round's `others`, the messages that are not drawn.
    `above` has the events of the round before.
    """
    if at == 0 or deck.is_burst(at):
        return []
    bubble = deck.scene(at).bubble
    thinker = bubble.speaker if bubble and bubble.is_thought else ""
    caption = " ".join([deck.sentence(at), bubble.text if bubble and thinker else "", deck.narration(at)])
    # An earlier state stands above all events of the round, even above those messages that have left long ago.
    before = _state_on(deck.scene(at - 1, details=True).board, step=0)
    after = _state_on(deck.scene(at, details=True).board, step=deck.cursor_of(at))
    state = [mark for mark in (*before, *after) if mark.lane in deck.start.machines]

    in_sight = _numbers_of(drawn)
    known = in_sight | _numbers_of([*state, *others])
    compared = [number for number in sorted(known) if re.search(rf"(?<![\d.]){re.escape(number)}{END}", caption)]
    added = []
    for number in compared if len(compared) > 1 else ():
        holders = [mark for mark in state if number in numbers_in(mark.text)]
        is_fact = any(mark.name == "fact" for mark in holders)
        if number in in_sight or (number in _numbers_of(above) and not is_fact):
            continue
        if holders:
            added.append(_mark_of_holders(holders, thinker, caption))
        else:
            carriers = [event for event in others if number in numbers_in(event.text)]
            added.append(min(carriers, key=lambda event: event.fate == "lost"))
        in_sight |= _numbers_of(added)
    return added


def _numbers_of(events: Sequence[StillEvent]) -> set[str]:
    return {number for event in events for number in numbers_in(event.text)}


def numbers_in(text: str) -> set[str]:
    """The ballots, zxids, epochs and terms in a label."""
    return {*NUMBER.findall(text), *NAMED_NUMBER.findall(text)}


def _mark_of_holders(marks: Sequence[StillEvent], thinker: Address, caption: str) -> StillEvent:
    """Choose among the marks that have a number. One mark stands for all nodes of which it is true."""

    def remoteness(mark: StillEvent) -> tuple[bool, bool, bool, int]:
        is_named = re.search(rf"(?<![\w.]){re.escape(mark.lane)}\b", caption, re.ASCII)
        return mark.lane != thinker, not is_named, mark.name != "fact", mark.step

    best = min(marks, key=remoteness)
    return for_all_of([mark.lane for mark in marks if (mark.text, mark.step) == (best.text, best.step)], best)


def for_all_of(nodes: Sequence[Address], mark: StillEvent) -> StillEvent:
    """One mark in place of an equal one on the lane of each of these nodes."""
    if len(nodes) == 1:
        return mark
    return mark._replace(lane="", among=tuple(nodes), text=f"{' '.join(nodes)}: {mark.text}")


def _state_on(board: Board, step: int) -> Iterator[StillEvent]:
    """What a board says about each node, as marks that stand after this step."""
    for node, standing in board.standings.items():
        for fact in standing.facts:
            yield StillEvent("value", step, node, fact.text, _words_of(fact), name="fact")
    if not isinstance(board.body, Grid):
        return
    grid = board.body.in_fact or board.body
    for (row, key), chip in grid.cells.items():
        head = grid.columns.get(key, Column()).head.text
        if NUMBER.fullmatch(head):  # The column belongs to a ballot.
            text = f"{_words_of(chip)} ({head})"
        elif NUMBER.fullmatch(chip.text) and chip.look in BOXES:
            text = tr("has {entry}", entry=chip.text)
        elif chip.text.isdecimal():
            text = f"{chip.label or head} {chip.text}"
        else:
            text = _words_of(chip)
        if chip.look != "gone":
            yield StillEvent("value", step, row, text, text, name="cell")
