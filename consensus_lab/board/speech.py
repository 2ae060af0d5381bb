"""What a message looks like on its line, what it says, and which message of a round gets the one speech bubble.

A class of messages may have the methods `token` and `speech` (see `presentation.labels.shown`). They only draw, so an
error in one of them stops nothing: the message is then shown like one whose class has neither.
"""

from collections import Counter
from typing import Any

from consensus_lab.board.slide import Arrow, Bubble, Scene
from consensus_lab.board.style import check_chip
from consensus_lab.board.text import name_in, width_of
from consensus_lab.board.topics import Topics
from consensus_lab.kernel import CLIENT
from consensus_lab.narrator.rounds import FAILURES
from consensus_lab.presentation.picture import Chip, Standing, Thought, tone_of
from consensus_lab.user_code.time_limit import PATIENCE, time_limit

LONGEST_NAME = 8
"""A message without a token of its own travels under its name, or under its initials if the name is wider than this."""


def answer_of(message: Any, method_name: str) -> object:
    """Call an optional method of a message. Returns None if its class has no such method, or if the method fails."""
    # We look at the class, because a message may have a field of the same name, such as a fencing `token`.
    if not callable(getattr(type(message), method_name, None)):
        return None
    try:
        with time_limit(PATIENCE):
            return getattr(message, method_name)()
    except FAILURES:
        return None


def token_of(message: Any, name: str, label: str) -> Chip:
    """What travels along the line of a message that has this name and this label."""
    token = answer_of(message, "token_on_line") or answer_of(message, "token")
    if isinstance(token, str):
        token = Chip(token)
    if not isinstance(token, Chip):
        return _default_token(name, label)
    try:
        check_chip(token)
    except TypeError, ValueError:
        return _default_token(name, label)
    return token


def _default_token(name: str, label: str) -> Chip:
    """The name of a message, in the color of the value that it carries."""
    tone = tone_of(label)
    if width_of(name) <= LONGEST_NAME:
        return Chip(name, tone)
    initials = "".join(letter for letter in name if letter.isupper())
    has_telling_initials = 1 < len(initials) <= LONGEST_NAME
    return Chip(initials if has_telling_initials else f"{name[: LONGEST_NAME // 2]}…", tone)


def speech_of(message: Any, label: str) -> str:
    """What a message means in plain words, or else its label. Empty if its class wants no bubble for it."""
    speech = answer_of(message, "speech")
    return speech if isinstance(speech, str) else label


def bubble_of(scene: Scene, topics: Topics, earlier_thought: Thought | None = None) -> Bubble | None:
    """Choose the one bubble of a round. A thought that differs from that of the round before wins over all messages."""
    stopped = {card.name for card in scene.cards if card.status != "up"}
    thought = scene.board.thought
    if thought and thought != earlier_thought and thought.node not in stopped:
        return Bubble(thought.node, thought.text, is_thought=True)

    arrow = _most_telling_arrow(scene)
    if arrow is None:
        return None
    name = arrow.technical_name
    is_label = name_in(arrow.speech) == name  # the class has no speech, and we need not say its name twice
    shows_name = topics.has_name_of(arrow) and not is_label
    return Bubble(arrow.sender, arrow.speech, name if shows_name else "", to=arrow.to)


def _most_telling_arrow(scene: Scene) -> Arrow | None:
    """The message of this round whose words explain the picture best. None if no message that is drawn has any."""
    drawn = {card.name for card in scene.cards}
    down = {card.name for card in scene.cards if card.status == "down"}
    in_sight = [arrow for arrow in scene.arrows if arrow.sender in drawn or arrow.to in drawn]
    # A board without nodes, such as the inside of a server, has no lines. Its bubble still says what was asked.
    if not drawn:
        in_sight = [arrow for arrow in scene.arrows if not arrow.is_routine]
    candidates = [arrow for arrow in in_sight if arrow.speech and not arrow.is_earlier]
    candidates = [arrow for arrow in candidates if not scene.is_lost_in_crash(arrow)]
    has_only_sent = all(arrow.is_routine or arrow.fate in ("flying", "held") for arrow in candidates)
    told_to_nodes = {arrow.speech for arrow in candidates if arrow.to != CLIENT}
    speech_counts = Counter(arrow.speech for arrow in candidates)
    tallied_slots = {card.standing.tally.slot for card in scene.cards if card.standing.tally} - {None}

    def importance(arrow: Arrow) -> tuple[int, ...]:
        return (
            not arrow.is_routine or (has_only_sent and arrow.is_always_drawn),
            # The answer to a request is what the whole run is for, unless it only passes on what others are told.
            arrow.to == CLIENT and arrow.speech not in told_to_nodes,
            arrow.fate in ("arrived", "refused"),  # it has caused what the picture shows
            not arrow.is_surplus,
            arrow.sender not in down,
            _changes_a_tally(arrow, scene),
            arrow.slot in tallied_slots,  # the bubble and the tally are about the same thing
            speech_counts[arrow.speech],  # it speaks for most of the tokens
        )

    return max(candidates, key=importance, default=None)


def _changes_a_tally(arrow: Arrow, scene: Scene) -> bool:
    tally = scene.board.standings.get(arrow.to, Standing()).tally
    return tally is not None and arrow.sender in (*tally.newly_counted, *tally.against)
