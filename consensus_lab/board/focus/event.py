"""Makes the bubble, the bright arrows and the tallies of a picture tell the same story."""

from collections.abc import Sequence
from dataclasses import replace

from consensus_lab.board.slide import Arrow, Card, Scene
from consensus_lab.kernel import CLIENT
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Standing

WIDE_BROADCAST = 3
"""The arrows to so many receivers leave no way back that crosses none of them."""


def with_one_event(scene: Scene) -> Scene:
    """Let the arrows fade that the bubble is not about, and hide the tallies that count something else."""
    main = _main_arrow(scene)
    arrows = tuple(arrow._replace(is_faint=not _belongs_to(main, arrow, scene)) for arrow in scene.arrows)
    bright = [arrow for arrow in arrows if not arrow.is_faint]
    arrows = tuple(arrow for arrow in arrows if not (arrow.is_faint and _is_answered(arrow, bright)))
    cards = [_without_other_tally(card, bright) for card in scene.cards]
    return replace(scene, arrows=arrows, cards=_with_tallies_of_receivers(cards, bright))


def _is_answered(aside: Arrow, bright: Sequence[Arrow]) -> bool:
    """Whether a message has only led to a bright one, whose line it would cross. A mere reply needs its request."""
    answers = [arrow for arrow in bright if (arrow.sender, arrow.to) == (aside.to, aside.sender)]
    is_mere_cause = aside.is_routine and aside.fate == "arrived" and not aside.is_always_drawn
    return is_mere_cause and any(not answer.is_always_drawn for answer in answers)


def without_false_arrivals(scene: Scene) -> Scene:
    """Leave out an older message if a different one reaches its receiver. On their common line, both seem to arrive."""
    arrived = [arrow for arrow in scene.arrows if arrow.fate == "arrived"]
    receivers = {arrow.to for arrow in arrived}
    hidden = [arrow for arrow in scene.arrows if arrow.is_earlier and arrow.to in receivers]
    arrows = [arrow for arrow in scene.arrows if arrow not in hidden or _is_rest_of_wave(arrow, arrived, scene)]
    return replace(scene, arrows=tuple(arrows))


def with_messages_of_question(scene: Scene, asked: Sequence[Arrow]) -> Scene:
    """Draw the messages that a question is about brightly, in place of all others that are in flight."""
    links = {(arrow.sender, arrow.to) for arrow in asked}
    others = [arrow for arrow in scene.arrows if not arrow.is_earlier and (arrow.sender, arrow.to) not in links]
    return replace(scene, arrows=(*others, *asked))


def without_echoes(scene: Scene) -> Scene:
    """Leave out a faint arrow whose token a bright one brings to the same node, unless that node counts them."""
    counters = {card.name for card in scene.cards if card.standing.tally}
    arrived = [arrow for arrow in scene.arrows if not arrow.is_faint and arrow.fate == "arrived"]
    brought = {(arrow.to, arrow.token) for arrow in arrived if arrow.token.text and arrow.to not in counters}
    asides = [arrow for arrow in scene.arrows if arrow.is_faint and arrow.fate in ("arrived", "flying")]
    echoes = [arrow for arrow in asides if (arrow.to, arrow.token) in brought]
    return replace(scene, arrows=tuple(arrow for arrow in scene.arrows if arrow not in echoes))


def without_leftovers(scene: Scene, narration: str) -> Scene:
    """Leave out the older messages that are still in flight, unless they help to understand this round.

    They do if they are the rest of the round's own wave. So do messages of one class in a round that has none of its
    own, unless its event concerns other nodes. The `narration` may speak of them, too, which we assume if it names
    their class or the sender of the only one.
    """
    bright = [arrow for arrow in scene.arrows if not arrow.is_faint]
    older = [arrow for arrow in scene.arrows if arrow.is_earlier]
    names = {arrow.technical_name for arrow in older}
    is_narrated = any(name in narration for name in names) or (len(older) == 1 and older[0].sender in narration)
    affected = {card.name for card in scene.cards if card.event}
    is_beside_the_point = bool(affected) and any(affected.isdisjoint((arrow.sender, arrow.to)) for arrow in older)
    if len(names) == 1 and (is_narrated or not (bright or is_beside_the_point)):
        return scene
    arrows = [arrow for arrow in scene.arrows if not arrow.is_earlier or _is_rest_of_wave(arrow, bright, scene)]
    return replace(scene, arrows=tuple(arrows))


def without_crossing_replies(scene: Scene) -> Scene:
    """Leave out the incidental replies to a wide broadcast. They would cross its arrows, and the tally names them."""
    wave = [arrow for arrow in scene.arrows if arrow.fate == "arrived" and not (arrow.is_routine or arrow.is_faint)]
    if len(wave) < WIDE_BROADCAST or len({arrow.sender for arrow in wave}) > 1:
        return scene
    ways_back = {(arrow.to, arrow.sender) for arrow in wave}
    arrows = []
    for arrow in scene.arrows:
        is_incidental = arrow.is_routine and arrow.fate == "arrived" and not arrow.is_always_drawn
        if not (is_incidental and (arrow.sender, arrow.to) in ways_back):
            arrows.append(arrow)
    return replace(scene, arrows=tuple(arrows))


def _is_rest_of_wave(older: Arrow, wave: Sequence[Arrow], scene: Scene) -> bool:
    """Whether it is the same message as one of the wave, or an answer like those that its receiver is counting."""
    alike = [arrow for arrow in wave if arrow.kind is older.kind and arrow.token.text == older.token.text]
    is_counting = scene.board.standings.get(older.to, Standing()).tally is not None
    if is_counting and any(arrow.to == older.to for arrow in alike):
        return True
    return any(arrow.label == older.label and (arrow.to == older.to or arrow.sender == older.sender) for arrow in alike)


def _with_tallies_of_receivers(cards: Sequence[Card], bright: Sequence[Arrow]) -> tuple[Card, ...]:
    """If the arrows lead to a node that counts them, hide the tallies of the nodes that receive nothing."""
    receivers = {arrow.to for arrow in bright if arrow.fate == "arrived"}
    if not any(card.standing.tally and card.name in receivers for card in cards):
        return tuple(cards)
    return tuple(card if card.name in receivers else _without_tally(card) for card in cards)


def _without_tally(card: Card) -> Card:
    return card._replace(standing=card.standing._replace(tally=None))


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


def _belongs_to(main: Arrow | None, arrow: Arrow, scene: Scene) -> bool:
    """Whether an arrow is part of the event: a message like the `main` one, or its direct cause or effect."""
    if arrow.is_earlier or arrow.is_surplus or scene.is_lost_in_crash(arrow):
        return False
    if main is None:
        return True
    if arrow.kind is main.kind:
        return arrow.fate == main.fate or arrow.sender == main.sender or arrow.to == main.to
    is_reaction = arrow.sender == main.to and (arrow.fate == "lost" or arrow.is_always_drawn)
    if is_reaction:
        return True
    # The messages of one wave may have different classes, as a "yes" and a "no" do.
    shares_an_end = arrow.to == main.to or (arrow.sender == main.sender and CLIENT not in (main.to, arrow.to))
    is_in_wave = shares_an_end and not arrow.is_routine
    is_request = main.to == CLIENT and (arrow.sender, arrow.to) == (CLIENT, main.sender)
    is_counted_by_speaker = arrow.to == main.sender and _is_newly_counted(arrow, scene)
    return is_in_wave or is_request or is_counted_by_speaker


def _is_newly_counted(arrow: Arrow, scene: Scene) -> bool:
    tally = scene.board.standings.get(arrow.to, Standing()).tally
    if tally is None or arrow.sender not in tally.newly_counted:
        return False
    return not tally.about or arrow.technical_name in tally.about


def _without_other_tally(card: Card, arrows: Sequence[Arrow]) -> Card:
    """Hide a tally that was full before this round, or whose node is now busy with other messages."""
    tally = card.standing.tally
    if tally is None:
        return card
    exchanged = {arrow.technical_name for arrow in arrows if card.name in (arrow.sender, arrow.to)}
    received = {arrow.technical_name for arrow in arrows if arrow.to == card.name}
    # A full tally still explains why a late answer changes nothing.
    is_old_news = tally.reached and not tally.newly_counted and tally.about.isdisjoint(received)
    is_about_others = bool(tally.about and exchanged) and tally.about.isdisjoint(exchanged)
    # Beside answers about other slots, a full tally would seem to count those.
    slots = {arrow.slot for arrow in arrows if arrow.to == card.name and arrow.fate == "arrived"} - {None}
    is_about_other_slot = tally.reached and bool(slots) and tally.slot not in (None, *slots)
    return _without_tally(card) if is_old_news or is_about_others or is_about_other_slot else card


def with_surplus_explained(scene: Scene) -> Scene:
    """Say on its token why an answer is not counted."""
    arrows = []
    for arrow in scene.arrows:
        if arrow.is_surplus:
            arrow = arrow._replace(token=arrow.token._replace(label=tr("not needed:")))
        arrows.append(arrow)
    return replace(scene, arrows=tuple(arrows))
