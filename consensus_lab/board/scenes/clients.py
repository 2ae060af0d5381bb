"""Tells apart the clients for which the single figure of the outside world stands."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from string import ascii_uppercase

from consensus_lab.board.slide import Card, Scene
from consensus_lab.kernel import CLIENT, Send
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Chip
from consensus_lab.sim import Submit, WorldStep


def with_named_client(scene: Scene, own_steps: Sequence[WorldStep], steps: Sequence[WorldStep]) -> Scene:
    """Name the client of a round that has these `own_steps`, if there is exactly one.

    The clients are A, B and so on, in the order in which their sessions first appear among the run's `steps`.
    """
    sessions = set(sessions_in(own_steps))
    has_arrow = any(CLIENT in (arrow.sender, arrow.to) for arrow in scene.arrows)
    if len(sessions) != 1 or not has_arrow:
        return scene
    letters = dict(zip(dict.fromkeys(sessions_in(steps)), ascii_uppercase, strict=False))
    card = Card(CLIENT, tr("client"), Chip(letters.get(sessions.pop(), "")), is_client=True)
    return replace(scene, cards=(card, *(other for other in scene.cards if other.name != CLIENT)))


def sessions_in(steps: Sequence[WorldStep]) -> Iterator[object]:
    """The attribute `session` of each request from the outside world, and of each answer to it."""
    for step in steps:
        messages = [step.choice.request] if isinstance(step.choice, Submit) else []
        messages += [effect.message for effect in step.asked if isinstance(effect, Send) and effect.to == CLIENT]
        yield from (message.session for message in messages if hasattr(message, "session"))
