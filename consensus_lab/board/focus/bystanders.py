"""Finds the nodes that have nothing to do with a round, so that a renderer can let them fade."""

from collections.abc import Collection, Iterable
from dataclasses import replace

from consensus_lab.board.slide import Card, Scene, is_at_stake, words_of
from consensus_lab.kernel import Address
from consensus_lab.narrator.stuck import named_in
from consensus_lab.presentation.facts import called
from consensus_lab.presentation.picture import Chip, Diagram, Grid


def with_bystanders(scene: Scene, texts: Iterable[str]) -> Scene:
    """Mark the nodes that take no part in a round's event, have no highlight, and are named by none of its `texts`.

    A round without an event, or with a new alarm that names nobody, is about all nodes. It has no bystanders.
    Nor has a diagram, which lacks the arrows that would show who takes part.
    """
    actors = _actors(scene)
    has_general_alarm = scene.alarm and not scene.has_old_alarm and not _named(scene.drawn_alarm, scene)
    if not actors or has_general_alarm or isinstance(scene.board.body, Diagram):
        return scene
    text = " ".join([*texts, scene.stuck, scene.drawn_alarm, scene.bubble.text if scene.bubble else ""])
    others = {card.name for card in scene.cards} - actors
    scene = _with_unmarked_stakes(scene, others)
    others -= _named(text, scene) | _marked_rows(scene)
    cards = tuple(card._replace(is_bystander=card.name in others and not _has_changed(card)) for card in scene.cards)
    return replace(scene, cards=cards)


def _actors(scene: Scene) -> set[Address]:
    """The nodes with a bright arrow, an event or the bubble. Failing those, the ends of the links that have changed."""
    actors = {end for arrow in scene.arrows if not arrow.is_faint for end in (arrow.sender, arrow.to)}
    actors |= {card.name for card in scene.cards if card.event}
    if scene.bubble:
        actors.add(scene.bubble.speaker)
    return actors or {end for link in scene.new_cuts | scene.repairs | scene.resets for end in link}


def _named(text: str, scene: Scene) -> set[Address]:
    nodes = [card.name for card in scene.cards]
    in_translation = {node for node in nodes if called(node) != node and called(node) in text}
    return in_translation.union(named_in(text, nodes))


def _with_unmarked_stakes(scene: Scene, nodes: Collection[Address]) -> Scene:
    """What is at stake at these nodes stays red, but loses its highlight."""

    def calmed(node: Address, chip: Chip) -> Chip:
        return chip._replace(new=False) if node in nodes and is_at_stake(chip) else chip

    cards = []
    for card in scene.cards:
        facts = tuple(calmed(card.name, fact) for fact in card.standing.facts)
        cards.append(card._replace(standing=card.standing._replace(facts=facts)))
    body = scene.board.body
    if isinstance(body, Grid):
        body = body._replace(cells={(row, key): calmed(row, chip) for (row, key), chip in body.cells.items()})
    return replace(scene, cards=tuple(cards), board=scene.board._replace(body=body))


def _has_changed(card: Card) -> bool:
    tally = card.standing.tally
    return card.badge.new or any(fact.new for fact in card.standing.facts) or bool(tally and tally.newly_counted)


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


def in_quiet_words(card: Card) -> Card:
    """A bystander's card as it is written: plain and gray, except for a fault, a timer and what is at stake."""
    if not card.is_bystander:
        return card
    badge = _quiet(card.badge) if card.status == "up" else card.badge
    facts = tuple(map(_quiet, card.standing.facts))
    return card._replace(badge=badge, standing=card.standing._replace(facts=facts))


def _quiet(chip: Chip) -> Chip:
    if not chip.text or is_at_stake(chip) or chip.gauge is not None or chip.look == "gone":
        return chip
    return chip._replace(text=words_of(chip), label="", tone="grey", look="plain")
