"""Chooses the few messages that are drawn in a fold, a round into which an author has merged many steps."""

from collections.abc import Sequence

from consensus_lab.board.scenes.arrows import arrow_of_step, is_client, slot_of
from consensus_lab.board.slide import Arrow
from consensus_lab.kernel import Address, Disconnected, Send
from consensus_lab.narrator.events import content_of, is_heartbeat
from consensus_lab.sim import Choice, Deliver, Submit, World, WorldStep
from consensus_lab.sim.faults import Drop
from consensus_lab.sim.network import Link

MOST_CLIENTS = 3
"""If more clients than this make requests in a fold, only its last wave is drawn."""


def last_wave(steps: Sequence[WorldStep], after: World, kind: str = "") -> list[WorldStep]:
    """The steps that get arrows in a fold, which is a round into which an author has merged many steps.

    All of its messages together would be unreadable. So we take the last one that has arrived and is not routine, or
    else the last that a cut link has lost, or else the last from a node that has crashed, or else the last request.
    With a `kind`, only that class of messages counts.
    """
    if kind:
        candidates = [step for step in steps if type(content_of(step.choice)).__name__ == kind]
    else:
        candidates = [step for step in steps if not is_heartbeat(content_of(step.choice))]
    arrived = [step for step in candidates if _is_still_plausible(step.choice, after)]
    lost = [step for step in candidates if _is_lost_at_cut(step.choice, after)]
    from_crashed = [step for step in candidates if _has_outlived_its_sender(step.choice, after)]
    if arrived or lost or from_crashed:
        return _fan_of_last(arrived or lost or from_crashed)
    requests = [step for step in candidates if isinstance(step.choice, Submit)]
    return requests[-1:]


def _fan_of_last(steps: Sequence[WorldStep]) -> list[WorldStep]:
    """The last of these messages, with those of its class that have the same sender, or else the same receiver."""
    last = steps[-1].choice
    assert isinstance(last, Deliver | Drop)
    from_same_sender: dict[Address, WorldStep] = {}
    to_same_receiver: dict[Address, WorldStep] = {}
    # Of the messages about slots of a log, the one with the highest slot counts as the last on its link.
    for step in sorted(steps, key=lambda step: slot_of(content_of(step.choice)) or 0):
        choice = step.choice
        if not isinstance(choice, Deliver | Drop) or type(choice.message) is not type(last.message):
            continue
        if choice.sender == last.sender:
            from_same_sender[choice.to] = step
        if choice.to == last.to:
            to_same_receiver[choice.sender] = step
    return list(max(from_same_sender, to_same_receiver, key=len).values())


def _is_lost_at_cut(choice: Choice, after: World) -> bool:
    return isinstance(choice, Drop) and after.network.is_cut((choice.sender, choice.to))


def _is_still_plausible(choice: Choice, after: World) -> bool:
    """Whether this is a delivery whose arrow fits the picture of a later world, and so leads through no cut link."""
    if not isinstance(choice, Deliver) or choice.sender == choice.to or isinstance(choice.message, Disconnected):
        return False
    are_up = all(after.machines[node].up for node in (choice.sender, choice.to) if node in after.machines)
    return are_up and not after.network.is_cut((choice.sender, choice.to))


def _has_outlived_its_sender(choice: Choice, after: World) -> bool:
    """Whether this delivers a message whose sender is down in a later world, while its receiver and its link are up."""
    if not isinstance(choice, Deliver) or isinstance(choice.message, Disconnected):
        return False
    down = {node for node, machine in after.machines.items() if not machine.up}
    return choice.sender in down and choice.to not in down and not after.network.is_cut((choice.sender, choice.to))


def questions_before(wave: Sequence[WorldStep], steps: Sequence[WorldStep], after: World) -> tuple[Arrow, ...]:
    """If the `wave` of a fold is a single message, the arrow for the message that it answers.

    We leave out one of a broadcast, or one of several replies, because it would seem to be the only one.
    """
    if len(wave) != 1 or not isinstance(wave[0].choice, Deliver):
        return ()
    answer = wave[0].choice
    if is_heartbeat(answer.message):  # Its cause would take the bubble from it.
        return ()
    for step in reversed(steps):
        question = step.choice
        if not isinstance(question, Deliver) or (question.to, question.sender) != (answer.sender, answer.to):
            continue
        sent = [(effect.to, effect.message) for effect in step.asked if isinstance(effect, Send)]
        if (answer.to, answer.message) in sent:
            is_worth_drawing = _is_still_plausible(question, after) and not is_heartbeat(question.message)
            return _asides([step]) if is_worth_drawing and not _is_in_fan(question, steps) else ()
    return ()


def _is_in_fan(delivery: Deliver, steps: Sequence[WorldStep]) -> bool:
    """Whether these steps deliver another message of its class that shares only its sender, or only its receiver."""
    for step in steps:
        other = step.choice
        if not isinstance(other, Deliver) or type(other.message) is not type(delivery.message):
            continue
        shares_one_end = (other.sender == delivery.sender) != (other.to == delivery.to)
        if shares_one_end and other.sender != other.to:
            return True
    return False


def losses_after(wave: Sequence[WorldStep], steps: Sequence[WorldStep], after: World) -> tuple[Arrow, ...]:
    """The arrows for the lost messages with which the receiver of a fold's `wave` has reacted to it.

    A message to a node that is down, or on a cut link, is left out: the picture shows anyway that it cannot arrive.
    So is one to a member of a group, because it would seem to be lost for the whole group.
    """
    reactions = []
    for step in wave:
        reactions += [(step.choice.actor, send.to, send.message) for send in step.asked if isinstance(send, Send)]
    losses = {}
    for step in steps:
        choice = step.choice
        if not isinstance(choice, Drop) or (choice.sender, choice.to, choice.message) not in reactions:
            continue
        could_arrive = after.machines[choice.to].up and not _is_lost_at_cut(choice, after)
        is_to_a_group = after.cast.group_of(choice.to) != choice.to
        if could_arrive and not is_to_a_group and not is_heartbeat(choice.message):
            losses[choice.sender, choice.to] = step
    return _asides(list(losses.values()))


def requests_beside(wave: Sequence[WorldStep], steps: Sequence[WorldStep], after: World) -> tuple[Arrow, ...]:
    """If the `wave` of a fold is a client's request, the arrows for the last requests of the other clients.

    Otherwise, the changes that they have made would seem to be the work of the one client that has an arrow.
    """
    requests = [step.choice for step in wave if isinstance(step.choice, Deliver)]
    if not requests or not is_client(requests[0].sender, after):
        return ()
    drawn_senders = {request.sender for request in requests}
    last_steps: dict[Address, WorldStep] = {}
    for step in steps:
        choice = step.choice
        if not isinstance(choice, Deliver) or choice.to != requests[0].to or choice.sender in drawn_senders:
            continue
        if is_client(choice.sender, after) and _is_still_plausible(choice, after) and not is_heartbeat(choice.message):
            last_steps[choice.sender] = step
    if len(drawn_senders) + len(last_steps) > MOST_CLIENTS:
        return ()
    return _asides(list(last_steps.values()))


def _asides(steps: Sequence[WorldStep]) -> tuple[Arrow, ...]:
    """The arrows of these steps, marked so that the bubble stays with what the round is about."""
    arrows = [arrow_of_step(step) for step in steps]
    return tuple(arrow._replace(is_routine=True) for arrow in arrows if arrow is not None)


def _is_always_drawn(step: WorldStep) -> bool:
    return bool(getattr(content_of(step.choice), "is_always_drawn", False))


def last_answers(steps: Sequence[WorldStep], drawn: Sequence[Arrow]) -> list[WorldStep]:
    """The steps of a fold that deliver a message with `is_always_drawn`, as far as they fit the `drawn` arrows.

    Such a message must be the last between its two nodes. We also leave it out if it follows a request that is not
    drawn, because it would seem to answer another one.
    """
    drawn_kinds = {(arrow.sender, arrow.to): arrow.kind for arrow in drawn}
    last_requests: dict[Link, type] = {}
    answers: dict[Link, WorldStep] = {}  # by the link of their requests
    for step in steps:
        choice = step.choice
        if not isinstance(choice, Deliver) or is_heartbeat(choice.message):
            continue
        if _is_always_drawn(step):
            answers[choice.to, choice.sender] = step
        else:
            last_requests[choice.sender, choice.to] = type(choice.message)
            answers.pop((choice.sender, choice.to), None)
    return [step for link, step in answers.items() if last_requests.get(link) is drawn_kinds.get(link)]
