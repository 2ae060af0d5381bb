"""Finds the nodes that have nothing to do with a round, so that a renderer can let them fade."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace

from consensus_lab.board.slide import Card, Scene
from consensus_lab.kernel import Address
from consensus_lab.narrator.stuck import named_in
from consensus_lab.presentation.facts import called
from consensus_lab.presentation.picture import Grid


def with_bystanders(scene: Scene, texts: Iterable[str]) -> Scene:
    """Mark the nodes that neither send, receive nor change in a round, and that none of its `texts` names.

    A round without messages, or with an alarm, is about the state of all nodes. It has no bystanders.
    """
    involved = {end for arrow in scene.arrows if not arrow.is_earlier for end in (arrow.sender, arrow.to)}
    if not involved or scene.alarm:
        return scene
    involved |= _marked_rows(scene)
    if scene.bubble:
        involved.add(scene.bubble.speaker)
    text = " ".join([*texts, scene.stuck, scene.bubble.text if scene.bubble else ""])
    nodes = [card.name for card in scene.cards]
    involved.update(named_in(text, nodes))
    involved.update(node for node in nodes if called(node) != node and called(node) in text)  # a translated name
    cards = tuple(card._replace(is_bystander=card.name not in involved and _is_calm(card)) for card in scene.cards)
    return replace(scene, cards=cards)


def _is_calm(card: Card) -> bool:
    """Whether a node is a plain member, and nothing beside it has changed."""
    has_changed = card.badge.new or any(fact.new for fact in card.standing.facts)
    return card.standing.rank == "member" and not has_changed


def _marked_rows(scene: Scene) -> set[Address]:
    """The rows of a grid in which a cell has changed, or through which the frame of a group runs."""
    grid = scene.board.body
    if not isinstance(grid, Grid):
        return set()
    rows = {row for group in grid.groups for row in group.rows}
    for (row, _), chip in grid.cells.items():
        is_timer = chip.gauge is not None  # it changes in nearly every round
        if (chip.new or chip.settled or chip.look == "gone") and not is_timer:
            rows.add(row)
    return rows
