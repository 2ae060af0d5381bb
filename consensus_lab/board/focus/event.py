"""Makes the bubble, the bright arrows and the tallies of a picture tell the same story."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from consensus_lab.board.slide import Arrow, Card, Scene


def with_one_event(scene: Scene) -> Scene:
    """Let the arrows fade that the bubble is not about, and hide the tallies that count something else."""
    main = _main_arrow(scene)
    arrows = tuple(arrow._replace(is_faint=not _belongs_to(main, arrow)) for arrow in scene.arrows)
    bright = [arrow for arrow in arrows if not arrow.is_faint]
    cards = tuple(_without_other_tally(card, bright) for card in scene.cards)
    return replace(scene, arrows=arrows, cards=cards)


def _main_arrow(scene: Scene) -> Arrow | None:
    """The message that the bubble explains, or that has led to its thought. None if there is no such message."""
    bubble = scene.bubble
    if bubble is None:
        return None
    current = [arrow for arrow in scene.arrows if not arrow.is_earlier]
    if bubble.is_thought:
        candidates = [arrow for arrow in current if arrow.to == bubble.speaker]
        candidates += [arrow for arrow in current if arrow.sender == bubble.speaker]
    else:
        spoken = (bubble.speaker, bubble.to, bubble.text)
        candidates = [arrow for arrow in current if (arrow.sender, arrow.to, arrow.speech) == spoken]
    return candidates[0] if candidates else None


def _belongs_to(main: Arrow | None, arrow: Arrow) -> bool:
    """Whether an arrow is part of the event: a message of the same class, or another answer to the same node."""
    if arrow.is_earlier:
        return False
    if main is None or arrow.kind is main.kind:
        return True
    # A "yes" and a "no" may have classes of their own.
    return arrow.to == main.to and not arrow.is_routine


def _without_other_tally(card: Card, bright: Sequence[Arrow]) -> Card:
    """Hide a tally that was full before this round, or whose node is now busy with other messages."""
    tally = card.standing.tally
    if tally is None:
        return card
    exchanged = {arrow.technical_name for arrow in bright if card.name in (arrow.sender, arrow.to)}
    is_old_news = tally.reached and not tally.newly_counted
    is_about_others = bool(tally.about and exchanged) and tally.about.isdisjoint(exchanged)
    if is_old_news or is_about_others:
        return card._replace(standing=card.standing._replace(tally=None))
    return card
