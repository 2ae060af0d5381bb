"""What has happened in a round without any message. If nobody speaks, it takes the row of speech as a headline."""

from __future__ import annotations

from consensus_lab.board.scenes import cuts_in_words
from consensus_lab.board.slide import FAILURE, Card, Scene
from consensus_lab.board.svg.parts import NETWORK, Canvas, flow, text
from consensus_lab.board.svg.seats import guest_name, side_of
from consensus_lab.board.svg.shapes import Box
from consensus_lab.board.svg.symbols import marked
from consensus_lab.language.sentences import tr


def _has_new_status(card: Card) -> bool:
    return card.has_just_stopped or card.event in (tr("just restarted"), tr("just woke up"))


def main_events(scene: Scene) -> dict[str, str]:
    """The events that stand out, by their nodes. A change of status always does, and others only if nobody speaks."""
    changes = {card.name: card.event for card in scene.cards if card.event and _has_new_status(card)}
    if scene.bubble or changes:
        return changes
    return {card.name: card.event for card in scene.cards if card.event}


def news_of_network(scene: Scene) -> tuple[str, str]:
    """The words and the tone for the links that were repaired or cut in this round. A partition has its tear."""
    if scene.new_cuts and not scene.sides:
        return cuts_in_words(scene), FAILURE
    return scene.event, "green"


def _news_of_nodes(scene: Scene) -> list[str]:
    """Each main event with the names of its nodes, unless one of them is beyond a tear from the headline."""
    names_by_event: dict[str, list[str]] = {}
    for name, event in main_events(scene).items():
        if side_of(name, scene) not in (0, None):
            return []
        names_by_event.setdefault(event, []).append(guest_name(name))
    return [
        tr("{speaker}: {speech}", speaker=tr(", ").join(names), speech=event) for event, names in names_by_event.items()
    ]


def draw_headline(canvas: Canvas, scene: Scene, place: Box) -> bool:
    """Draw the news in the row of speech, if that is empty and large enough. Return whether it was drawn."""
    if scene.bubble:
        return False
    size = canvas.size
    news = [(words, "ink") for words in _news_of_nodes(scene)]
    news.append(news_of_network(scene))
    for font in (size.font + 4, size.font, size.least):
        pieces = [marked(text(words, font, tone, size.inner, bold=True, align=0.5)) for words, tone in news]
        headline = flow(pieces, size.inner, gap=24, align=0.5)
        if 0 < headline.height <= place.height - 2:
            x, y = place.middle
            canvas.put("headline", headline, x - headline.width / 2, y - headline.height / 2, NETWORK)
            return True
    return False
