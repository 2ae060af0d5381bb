"""What a picture shows on its way from one round to the next. It depends on a number from 0 to 1, and on no clock.

Cause precedes effect: time passes, the senders change, the tokens travel, and only then the receivers change.
"""

from collections.abc import Collection, Mapping
from dataclasses import replace
from typing import Any, Literal, NamedTuple

from consensus_lab.board.slide import Scene
from consensus_lab.kernel import CLIENT, Address
from consensus_lab.presentation.picture import Chip, Column, Grid

Part = Literal["time", "split", "travel"]
SECONDS: dict[Part, float] = {"time": 1.2, "split": 0.6, "travel": 1.0}
CellKey = tuple[str, Any]


class Moment(NamedTuple):
    """One frame of the motion. The defaults describe the still at its end."""

    scene: Scene  # with the nodes and cells that have not changed yet as they were before
    travel: float | None = 1  # how far the tokens have come; None while no message is drawn
    split: float = 1  # how far the sides have moved to their new rows


def _receivers(scene: Scene) -> set[Address]:
    """The nodes that change only after the tokens have traveled. A sender that crashes is one of them."""
    down = {card.name for card in scene.cards if card.status == "down"}
    late = {arrow.to for arrow in scene.arrows if arrow.fate in ("arrived", "refused")}
    return late | {arrow.sender for arrow in scene.arrows if arrow.sender in down}


def _drained(before: Scene, after: Scene) -> dict[CellKey, float]:
    """The share that is left of each timer's bar once the time of this round has passed."""
    old, new = before.board.body, after.board.body
    if not isinstance(old, Grid) or not isinstance(new, Grid):
        return {}
    contenders = {card.name for card in after.cards if card.standing.rank == "contender"} - _receivers(after)
    shares = {}
    for key, chip in old.cells.items():
        share = new.cells.get(key, Chip()).gauge
        if chip.gauge is None or share is None:
            continue
        if share < chip.gauge - 0.05:
            shares[key] = share
        elif share > chip.gauge and key[0] in contenders:  # its timer has run out, and has been started again
            shares[key] = 0
    return shares


def _parts(before: Scene, after: Scene) -> list[Part]:
    """The parts that the motion between two scenes has, in their order."""
    if type(before.board.body) is not type(after.board.body):
        return []
    happens: dict[Part, bool] = {
        "time": bool(_drained(before, after)),
        "split": before.sides != after.sides,
        "travel": any(not arrow.is_earlier for arrow in after.arrows),
    }
    return [part for part in SECONDS if happens[part]]


def seconds_between(before: Scene, after: Scene) -> float:
    """How long the motion should take. It is 0 if nothing moves."""
    return sum(SECONDS[part] for part in _parts(before, after))


def moment_between(before: Scene, after: Scene, progress: float) -> Moment:
    """The frame at this share of the motion."""
    elapsed = progress * seconds_between(before, after)
    for part in _parts(before, after):
        if elapsed < SECONDS[part]:
            return _moment_in(part, elapsed / SECONDS[part], before, after)
        elapsed -= SECONDS[part]
    return Moment(after)


def _moment_in(part: Part, share: float, before: Scene, after: Scene) -> Moment:
    everyone = {card.name for card in after.cards}
    if part == "time":
        scene = _with_drained_timers(_mixed(before, after, waiting=everyone), _drained(before, after), share)
        return Moment(scene, travel=None, split=0)
    were_down = {card.name for card in before.cards if card.status == "down"}
    waiting = _receivers(after) - were_down  # A node restarts before anything can reach it.
    scene = _without_early_commits(_mixed(before, after, waiting), before, waiting)
    if part == "split":
        return Moment(scene, travel=None, split=share)
    return Moment(_without_early_answers(scene), travel=share)


def _without_early_commits(scene: Scene, before: Scene, waiting: Collection[Address]) -> Scene:
    """Hold back a log's newly filled boxes while the leader, or a copy that it needs, is still as it was.

    A fold draws only one wave of its messages, so even their senders may show what has happened after that wave.
    """
    old, grid = before.board.body, scene.board.body
    if not isinstance(old, Grid) or not isinstance(grid, Grid):
        return scene
    leaders = [card.name for card in scene.cards if card.standing.rank == "leader" and card.name in grid.rows]
    if not leaders:
        return scene
    is_leader_waiting = any(leader in waiting for leader in leaders)
    waiting_rows = [row for row in grid.rows if row in waiting]
    cells = {}
    for (row, column), chip in grid.cells.items():
        lacks_a_copy = any((other, column) not in grid.cells for other in waiting_rows)
        if chip.look != "solid" or not (is_leader_waiting or lacks_a_copy):
            cells[row, column] = chip
        elif (row, column) in old.cells:
            cells[row, column] = old.cells[row, column]
    return replace(scene, board=scene.board._replace(body=grid._replace(cells=cells)))


def _without_early_answers(scene: Scene) -> Scene:
    """A node answers the outside client only once the messages from the other nodes have reached it."""
    listening = {arrow.to for arrow in scene.arrows if arrow.fate == "arrived" and arrow.sender != CLIENT}
    arrows = tuple(arrow for arrow in scene.arrows if not (arrow.to == CLIENT and arrow.sender in listening))
    is_speech_early = scene.bubble is not None and scene.bubble.to == CLIENT and scene.bubble.speaker in listening
    return replace(scene, arrows=arrows, bubble=None if is_speech_early else scene.bubble)


def _mixed(before: Scene, after: Scene, waiting: Collection[Address]) -> Scene:
    """The new scene, in which the `waiting` nodes and all that is no node's own are still as they were."""
    old_cards = {card.name: card for card in before.cards}
    cards = []
    for card in after.cards:
        old_card = old_cards.get(card.name, card)._replace(is_bystander=card.is_bystander)
        cards.append(old_card if card.name in waiting else card)
    old, new = before.board.body, after.board.body
    body = old
    if isinstance(old, Grid) and isinstance(new, Grid):
        changed = {card.name for card in after.cards} - set(waiting)
        cells = {key: chip for key, chip in old.cells.items() if key[0] not in changed and chip.look != "gone"}
        cells |= {key: chip for key, chip in new.cells.items() if key[0] in changed}
        columns = {key: old.columns.get(key, Column(column.head)) for key, column in new.columns.items()}
        body = new._replace(cells=cells, columns={**old.columns, **columns}, groups=(), limit=None)
    board = after.board._replace(body=body, beside=before.board.beside, phases=before.board.phases)
    return replace(after, board=board, cards=tuple(cards))


def _with_drained_timers(scene: Scene, targets: Mapping[CellKey, float], share: float) -> Scene:
    grid = scene.board.body
    assert isinstance(grid, Grid)
    cells = dict(grid.cells)
    for key, target in targets.items():
        start = cells[key].gauge or 0
        cells[key] = cells[key]._replace(gauge=start + (target - start) * share)
    return replace(scene, board=scene.board._replace(body=grid._replace(cells=cells)))
