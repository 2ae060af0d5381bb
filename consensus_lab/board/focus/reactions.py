"""Lets a node say why it has reacted to a message or a timer as it did.

A board shows only a state, which cannot tell a rejected message from a lost one. So the module of a board may also have
a function ``reaction(step)``. It gets an `Arrival`, and returns the receiver's thought as a text, or else None.
We ask it only about the main step of a round. A function ``reason_for_decision(step)`` has the same form, but is asked
about every step that decides something, however many others share its round.

If no receiver has a thought, ``reason_of_sender(steps)`` may say why a node has chosen to send these messages. It gets
those of one sender that the round draws as arrived. Their `before` and `after` enclose only their own step.
"""

from collections.abc import Callable, Sequence
from dataclasses import replace

from consensus_lab.board.slide import Arrow, Scene
from consensus_lab.board.style import style_of
from consensus_lab.kernel import CLIENT
from consensus_lab.kernel.context import Decide
from consensus_lab.narrator.events import content_of
from consensus_lab.presentation.facts import Arrival
from consensus_lab.presentation.picture import Thought
from consensus_lab.sim import Deliver, Fire, Submit, World, WorldStep

RECEIVED = ("arrived", "refused")


def with_reaction(scene: Scene, steps: Sequence[tuple[World, WorldStep]], start: World, end: World) -> Scene:
    """Add the thought about the main step of a round, if there is one. Each step comes with the world before it."""
    reaction = style_of(end.cast).reaction
    arrows = [arrow for arrow in scene.arrows if not arrow.is_earlier]
    arrivals = [
        _arrival(before, step, start, end) for before, step in steps if isinstance(step.choice, Deliver | Fire | Submit)
    ]
    has_one_actor = len({arrival.to for arrival in arrivals}) == 1
    # An arrow stands for the last message of its kind.
    latest = {(arrival.sender, arrival.to, type(arrival.message)): arrival for arrival in arrivals}
    for arrival in latest.values():
        if arrival.sender == arrival.to:
            is_only_sender = {arrow.sender for arrow in arrows} == {arrival.to}
            is_main = (has_one_actor or is_only_sender) and all(arrow.fate not in RECEIVED for arrow in arrows)
        else:
            is_main = _is_main_message(arrival, arrows)
        text = reaction(arrival) if is_main else None
        if text:
            return replace(scene, board=scene.board._replace(thought=Thought(arrival.to, text)))
    thought = _thought_of_sender(steps, arrows, style_of(end.cast).reason_of_sender)
    return replace(scene, board=scene.board._replace(thought=thought)) if thought else scene


def _thought_of_sender(
    steps: Sequence[tuple[World, WorldStep]], arrows: Sequence[Arrow], reason: Callable[[Sequence[Arrival]], str | None]
) -> Thought | None:
    """The first `reason` that the protocol gives for the messages of one sender."""
    drawn = {(arrow.sender, arrow.to, arrow.kind) for arrow in arrows if arrow.fate in RECEIVED}
    by_sender: dict[str, list[Arrival]] = {}
    for before, step in steps:
        choice = step.choice
        if isinstance(choice, Deliver) and (choice.sender, choice.to, type(choice.message)) in drawn:
            by_sender.setdefault(choice.sender, []).append(_arrival(before, step, before, step.world))
    for sender, arrivals in by_sender.items():
        text = reason(arrivals)
        if text:
            return Thought(sender, text)
    return None


def thought_of_decision(
    reason: Callable[[Arrival], str | None], steps: Sequence[tuple[World, WorldStep]], start: World, end: World
) -> Thought | None:
    """The first `reason` that the protocol gives for a decision in a round."""
    for before, step in steps:
        decides = any(isinstance(effect, Decide) for effect in step.asked)
        if decides and isinstance(step.choice, Deliver | Fire | Submit):
            arrival = _arrival(before, step, start, end)
            text = reason(arrival)
            if text:
                return Thought(arrival.to, text)
    return None


def _arrival(before: World, step: WorldStep, start: World, end: World) -> Arrival:
    choice = step.choice
    sender = node = str(choice.actor)  # A timer comes from its own node.
    if isinstance(choice, Deliver):
        sender = choice.sender
    elif isinstance(choice, Submit):
        sender = CLIENT
    old, new = before.processes.get(node), step.world.processes.get(node)
    return Arrival(sender, node, content_of(choice), step.refusal, step.asked, old, new, start, end)


def _is_main_message(step: Arrival, arrows: Sequence[Arrow]) -> bool:
    """Whether a message is drawn as rejected or as the only one to arrive, and its receiver has not changed since."""
    received = [arrow for arrow in arrows if arrow.fate in RECEIVED]
    way = (step.sender, step.to, type(step.message))
    drawn = [arrow for arrow in received if (arrow.sender, arrow.to, arrow.kind) == way]
    stands_out = any(arrow.fate == "refused" or len(received) == 1 for arrow in drawn)
    return stands_out and bool(step.new == step.after.processes.get(step.to))
