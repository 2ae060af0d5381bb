"""Sums up what has happened to the nodes in a round, for the headline of a picture in which nobody speaks."""

from consensus_lab.board.slide import Card, Scene
from consensus_lab.language.sentences import tr, translated


def _has_new_status(card: Card) -> bool:
    return card.has_just_stopped or card.has_event("return")


def main_events(scene: Scene) -> dict[str, str]:
    """The events that stand out, by their nodes. A change of status always does, and others only if nobody speaks."""
    changes = {card.name: card.event for card in scene.cards if card.event and _has_new_status(card)}
    if scene.bubble or changes:
        return changes
    return {card.name: card.event for card in scene.cards if card.event}


def news_of_nodes(scene: Scene) -> list[str]:
    """Each main event with the names of its nodes."""
    names_by_event: dict[str, list[str]] = {}
    for node, event in main_events(scene).items():
        name = tr("leader {node}", node=node) if node in scene.crashed_leaders else translated(node)
        names_by_event.setdefault(event, []).append(name)
    return [
        tr("{speaker}: {speech}", speaker=tr(", ").join(names), speech=event) for event, names in names_by_event.items()
    ]
