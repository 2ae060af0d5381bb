"""The outcomes of a round, as marks for a sequence diagram.

An *outcome* is something that the board has begun to show as final or as harmful, such as "commit", "chosen", "blocked"
or a truncated entry. We find outcomes by comparing two boards, so the two views use the same words and colors, and a
protocol needs no code for its diagram.
"""

from bisect import bisect_left
from collections.abc import Callable, Iterator, Sequence
from functools import cache, partial
from itertools import groupby
from typing import Literal, NamedTuple

from consensus_lab.board.deck import Deck
from consensus_lab.board.slide import Scene, in_order, is_at_stake, words_of
from consensus_lab.board.stills.compared import NUMBER
from consensus_lab.board.stills.events import BOXES, StillEvent
from consensus_lab.board.text import width_of
from consensus_lab.kernel import Address
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Board, Chip, Grid, Tree

MOST_LISTED = 3
"""A mark for more entries of a log than this names only the first and the last."""
LONGEST_MEANING = 10
"""If the board's legend explains a solid box in at most this many cells, such as "committed", the mark says it."""

Source = Literal["cell", "column", "fact", "leader", "item"]


class Result(NamedTuple):
    """Something that one board shows, and that would be an outcome if the board before had not shown it."""

    source: Source
    node: Address  # empty for a column of a grid, or an item of a tree
    place: object  # tells apart the results that have the same text
    text: str


def with_outcomes(events: Sequence[StillEvent], deck: Deck, at: int) -> list[StillEvent]:
    """The events of a round and its outcomes, each of which replaces the decisions of its node."""
    outcomes = _outcomes_of(deck, at)
    # The board turns a decision red if it violates an invariant. Here its own color shows the disagreement.
    boxes = [event for event in events if event.kind == "decision" and event.chips]
    for box in boxes:
        alike = [mark for mark in outcomes if mark.lane == box.lane and mark.text.endswith(box.text)]
        recolored = [mark for mark in alike if is_at_stake(mark.chips[0])]
        outcomes = [mark._replace(chips=box.chips) if mark in recolored else mark for mark in outcomes]
    deciders = {outcome.lane for outcome in outcomes if outcome.chips[0].look != "gone"}
    kept = []
    for event in events:
        if event.kind != "decision":
            kept.append(event)
        elif event.lane not in deciders:
            kept.append(_in_words_of_board(event, deck.scene(at)))
    return [*kept, *outcomes, *_news_of_decision(deck, at, kept)]


def is_blocking(event: StillEvent) -> bool:
    """Whether this is the mark of a node that has become blocked."""
    return event.name == "cell" and any(map(is_at_stake, event.chips))


def _news_of_decision(deck: Deck, at: int, events: Sequence[StillEvent]) -> Iterator[StillEvent]:
    """A node that only hears of a decision may get the same badge as one that has made it, such as "learned red"."""
    if at == 0 or deck.is_burst(at):
        return
    badges = deck.scene(at).board.badges
    earlier = deck.scene(at - 1).board.badges
    latest = deck.world(at).decisions[-len(badges) :]
    worded = {badges[node].text for node, value in latest if _is_badge_for(value, badges.get(node, Chip()))}
    deciders = {event.lane for event in events if event.kind == "decision"}

    def has_badge(node: Address, step: int) -> bool:
        return deck.board_after(step).badges.get(node, Chip()).text == badges[node].text

    for node, badge in badges.items():
        is_new = badge.text != earlier.get(node, Chip()).text
        if badge.text in worded and is_new and node in deck.start.machines and node not in deciders:
            yield _mark(_first_step(deck, at, partial(has_badge, node)), node, badge._replace(look="solid"))


def _is_badge_for(decided: object, badge: Chip) -> bool:
    return isinstance(decided, str) and badge.text.endswith(f" {decided}")


def _outcomes_of(deck: Deck, at: int) -> list[StillEvent]:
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


def _in_words_of_board(decision: StillEvent, scene: Scene) -> StillEvent:
    """Word a decision that is no outcome of its round. The board may show it in another round, or as a badge."""
    board = scene.board
    if any((result.node, result.text) == (decision.lane, decision.text) for result in _results_on(board)):
        return decision._replace(routine=True)
    cells = board.body.cells if isinstance(board.body, Grid) else {}
    for (row, _), chip in cells.items():
        if row == decision.lane and chip.unsaved and chip.text == decision.text:
            text = tr("{fact} ({state})", fact=chip.text, state=chip.label)
            return decision._replace(text=text, chips=(chip,))
    badge = board.badges.get(decision.lane, Chip())
    if _is_badge_for(decision.value, badge):
        return decision._replace(text=badge.text)
    return decision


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
                results[Result("fact", node, None, fact.text)] = fact._replace(text=_words_of_fact(fact))
    if isinstance(board.body, Grid):
        grid = board.body.in_fact or board.body
        results |= _results_in_cells(grid)
        results |= _results_of_columns(grid)
    elif isinstance(board.body, Tree):
        for path, item in board.body.items.items():
            if item.chip.look in BOXES:
                results[Result("item", "", path, "")] = Chip(f"+ {item.chip.text}", item.chip.tone)
    return results


def _words_of_fact(fact: Chip) -> str:
    """A mark follows its node's name and a colon, so the board's "disk: commit" would have a second one."""
    return tr("{record} is on disk", record=fact.text) if fact.label == tr("disk:") else words_of(fact)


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

    def lacks(places: Sequence[tuple[str, object]], text: str, step: int) -> bool:
        boxes = [_boxes_on(board_after(step)).get(place, Chip()) for place in places]
        return all(box.text != text or box.look == "gone" for box in boxes)

    gone: dict[tuple[Address, int], list[str]] = {}
    for place, chip in _boxes_on(scene.board).items():
        if chip.look == "gone" and earlier.get(place, Chip()).look != "gone":
            row, _ = place
            places = [place]
            if row and earlier.get(place, Chip()).text != chip.text:  # It has moved aside for its replacement.
                places += [old for old, box in earlier.items() if old[0] == row and box.text == chip.text]
            step = _first_step(deck, at, partial(lacks, places, chip.text))
            step = _own_step(deck, at, row, earliest=step)
            texts = gone.setdefault((row or _holder_of_tree(deck, scene, step), step), [])
            if not (chip.joins and chip.text in texts):  # One box may span several cells.
                texts.append(chip.text)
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
