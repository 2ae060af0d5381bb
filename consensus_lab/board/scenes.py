"""Adds to a protocol's board what every protocol has: its nodes, the messages of the round, cut links, and an alarm."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any

from consensus_lab.board.default import role_of
from consensus_lab.board.rounds import content_of
from consensus_lab.board.slide import Arrow, Card, Fate, Scene
from consensus_lab.kernel import CLIENT, Address, Send
from consensus_lab.kernel.display import message_text
from consensus_lab.kernel.picture import Board, Chip, Grid
from consensus_lab.language.sentences import tr, translated
from consensus_lab.scenarios.progress import waits
from consensus_lab.sim import Deliver, Submit, World, WorldStep
from consensus_lab.sim.faults import Drop, Reset


def scene_of(board: Board, world: World, arrows: tuple[Arrow, ...], is_sound: bool = False) -> Scene:
    """The picture of a world. `is_sound`: it is known to violate no invariant."""
    rows = board.body.rows if isinstance(board.body, Grid) else ()
    drawn = [node for node in world.cast.addresses if node in board.badges or node in rows]
    cards = tuple(_card(world, node, board.badges.get(node, Chip())) for node in drawn)
    cuts = frozenset(link for link, _ in world.network.cuts)
    arrows = tuple(arrow for arrow in arrows if not _is_inside_a_client(arrow, world))
    return Scene(board, cards, arrows, cuts, _sides(world.cast.addresses, cuts), "" if is_sound else _alarm(world))


def _is_inside_a_client(arrow: Arrow, world: World) -> bool:
    """A request to a node that is a client itself is a call of its own program, and no message."""
    ends = (world.cast.processes.get(end) for end in (arrow.sender, arrow.to))
    return CLIENT in (arrow.sender, arrow.to) and any(end is not None and end.role == "client" for end in ends)


def with_blocked(board: Board, world: World) -> Board:
    """Mark who is blocked, if the grid asks for it. A protocol cannot: it depends on links and messages in flight."""
    grid = board.body
    if not isinstance(grid, Grid) or grid.blocked_in not in grid.columns:
        return board
    stuck = {(wait.node, grid.blocked_in) for wait in waits(world) if wait.blocked and wait.node in grid.rows}
    return board._replace(
        body=grid._replace(cells={**grid.cells, **dict.fromkeys(stuck, Chip(tr("blocked"), "red", "dashed"))})
    )


def _card(world: World, node: Address, badge: Chip) -> Card:
    machine, role = world.machines[node], translated(role_of(world.cast.processes[node]))
    if not machine.up:
        return Card(node, role, Chip(tr("✗ down"), "red"), "down")
    if machine.paused:
        return Card(node, role, Chip(tr("‖ paused"), "amber"), "paused")
    return Card(node, role, badge)


def _sides(nodes: Sequence[Address], cuts: frozenset[tuple[Address, Address]]) -> tuple[tuple[Address, ...], ...]:
    """The groups that can talk among themselves, if exactly the links between them are cut."""
    if not cuts:
        return ()
    reach = {node: tuple(other for other in nodes if (node, other) not in cuts) for node in nodes}
    is_clean = all(reach[other] == side for side in reach.values() for other in side)
    return tuple(dict.fromkeys(reach.values())) if is_clean else ()


def cuts_in_words(scene: Scene) -> str:
    """Which links are cut; empty if none is."""
    if scene.sides:
        return tr("✂ The network is split: {sides}", sides="  │  ".join(" ".join(side) for side in scene.sides))
    links = [
        f"{sender} ↔ {to}" if (to, sender) in scene.cuts else f"{sender} → {to}"
        for sender, to in sorted(scene.cuts)
        if sender < to or (to, sender) not in scene.cuts
    ]
    return tr("✂ Cut: {links}", links=tr(", ").join(links)) if links else ""


def _alarm(world: World) -> str:
    """The first violated invariant with its witness, and the names of the others."""
    violations = world.violations()
    if not violations:
        return ""
    first, *others = violations
    violation = tr("✗ {name} is violated: {why}", name=first.invariant.in_words, why=translated(first.witness))
    more = tr(", ").join(other.invariant.name for other in others)
    return tr("{violation} (also {names})", violation=violation, names=more) if more else violation


def arrows_of(shown: Sequence[WorldStep], steps: Sequence[WorldStep], after: World) -> tuple[Arrow, ...]:
    """The messages that arrived or were lost in a round; if there are none, those that it sent. Then the answers.

    Of several messages between two nodes the first stands for all, unless the same kind goes both ways.
    """
    found = [arrow for step in shown if (arrow := _arrow_of(step))]
    if not found:
        found += _sent(steps, after)
    answers = [_arrow(sender, CLIENT, message, "arrived") for sender, to, message in _sends(steps) if to == CLIENT]
    kept: dict[tuple[Address, Address], Arrow] = {}
    for arrow in found + answers:
        back = kept.get((arrow.to, arrow.sender))
        if arrow.sender != arrow.to and (back is None or back.name == arrow.name):
            kept.setdefault((arrow.sender, arrow.to), arrow)
    return tuple(kept.values())


def lost_with_connection(before: World, step: WorldStep) -> Iterator[Arrow]:
    """If a connection breaks in this step: the first message that was on its way in each direction."""
    if isinstance(step.choice, Reset):
        ends = step.choice.sender, step.choice.to
        for sender, to in (ends, ends[::-1]):
            if lost := next(before.network.on((sender, to)), None):
                yield _arrow(sender, to, lost.message, "lost")


def _arrow_of(step: WorldStep) -> Arrow | None:
    choice = step.choice
    if not isinstance(choice, Deliver | Drop | Submit):
        return None
    fate: Fate = "lost" if isinstance(choice, Drop) else "refused" if step.refusal else "arrived"
    return _arrow(CLIENT if isinstance(choice, Submit) else choice.sender, choice.to, content_of(choice), fate)


def _sent(steps: Sequence[WorldStep], after: World) -> Iterator[Arrow]:
    """What these steps sent and is still on its way, or could not leave."""
    for sender, to, message in _sends(steps):
        if to == CLIENT or to not in after.machines:
            continue
        if after.network.is_cut((sender, to)) or not after.machines[to].up:
            is_waiting = after.network.find(sender, to, message) is not None
            yield _arrow(sender, to, message, "flying" if is_waiting else "lost")
        elif after.network.find(sender, to, message):
            yield _arrow(sender, to, message, "flying")


def _sends(steps: Sequence[WorldStep]) -> Iterator[tuple[Address, Address, Any]]:
    for step in steps:
        held = set(map(id, step.held))
        for effect in (*step.asked, *step.freed):
            if isinstance(effect, Send) and id(effect) not in held:
                yield str(step.choice.actor), effect.to, effect.message


def _arrow(sender: Address, to: Address, message: Any, fate: Fate) -> Arrow:
    label = message_text(message)
    return Arrow(sender, to, label, label.partition(" ")[0], fate)
