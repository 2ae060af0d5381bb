"""Keeps a client's program in step with a story, although it makes other requests than the story's program.

A learner's recipe may read once more before it writes, or try again after a rejection. On a connection, each such
message would block all that the story delivers behind it, and the story's faults would hit the wrong request. So we let
these additional messages arrive, but only where the story holds nothing back.

A class of messages may name its `family`, such as "read" or "write". Those of one family can stand for each other.
"""

from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress

from consensus_lab.kernel import Address
from consensus_lab.sim import Choice, Deliver, Fire, RuleFailed, Sync, World, WorldStep
from consensus_lab.sim.network import Link

Pause = tuple[Link, str]
"""The link and the family of a message that a node sends to itself, as a client does while it works."""
READ = "read"
WRITE = "write"
LONGEST_DETOUR = 16
"""The number of steps that a program may take to arrive at a message that the story delivers."""
SIMULTANEOUS = 100_000
"""Additional steps shift a program's timers a little, so times count as equal within this many microseconds."""


def family_of(message: object) -> str:
    return getattr(message, "family", type(message).__name__)


def way_to(original: Deliver, story_world: World, world: World) -> list[Choice]:
    """The choices that deliver what stands for a message of the story, after whatever must come before it.

    The list is empty if the program has no such message on its way.
    """
    wanted = original.message
    if family_of(wanted) == WRITE:  # A program may prepare this very write with others, such as creating its parent.
        way = _way(original, story_world, world, lambda message: message == wanted)
        if way:
            return way
    return _way(original, story_world, world, lambda message: family_of(message) == family_of(wanted))


def _way(original: Deliver, story_world: World, world: World, fits: Callable[[object], bool]) -> list[Choice]:
    link = (original.sender, original.to)
    way: list[Choice] = []
    with suppress(RuleFailed):  # The caller meets the same error when it takes the last choice.
        for _ in range(LONGEST_DETOUR):
            delivery = _next_delivery(link, world)
            if delivery and fits(delivery.message):
                return [*way, delivery]
            detour = _detour(original, story_world, world)
            if detour is None:
                return []
            way.append(detour)
            world = world.take(detour, world.now)
        return []
    return way


def _detour(original: Deliver, story_world: World, world: World) -> Choice | None:
    """One more step of the conversation to which `original` belongs. None if that would run ahead of the story."""
    link = (original.sender, original.to)
    if delivery := _next_delivery(link, world):
        comes_later = [family_of(envelope.message) for envelope in story_world.network.on(link)][1:]
        is_ahead = family_of(delivery.message) == WRITE and family_of(original.message) == READ
        return None if is_ahead or family_of(delivery.message) in comes_later else delivery
    for node in link:
        if sync := _additional_sync(node, story_world, world):
            return sync
    way_back = (original.to, original.sender)
    delivery = _next_delivery(way_back, world)
    if delivery is None or family_of(delivery.message) == WRITE or _is_in_use(way_back, story_world):
        return None
    return delivery


def pauses_in(steps: Iterable[WorldStep]) -> set[Pause]:
    """The pauses that nodes make in these steps."""
    envelopes = (envelope for step in steps for envelope in step.world.network.flight)
    return {(envelope.link, family_of(envelope.message)) for envelope in envelopes if envelope.sender == envelope.to}


def additional_choices(story_world: World, world: World, until: int, later_pauses: set[Pause]) -> Iterator[Choice]:
    """Yield what can happen only in `world`, and should happen before the story's next step at the time `until`.

    A program that begins its work earlier than the story's does not also finish it earlier, or it would escape a crash.
    """
    for node in world.machines:
        if sync := _additional_sync(node, story_world, world):
            yield sync
    for envelope in world.network.flight:
        if (envelope.link, family_of(envelope.message)) in later_pauses:
            continue
        if _is_idle(envelope.link, story_world) and (delivery := _next_delivery(envelope.link, world)):
            yield delivery
    timers = [move for move in world.moves() if isinstance(move, Fire)]
    for fire in sorted(timers, key=lambda fire: fire.earliest(world)):
        is_additional = story_world.machines[fire.node].armed(fire.timer) is None
        if is_additional and fire.earliest(world) + SIMULTANEOUS < until:
            yield fire


def _is_idle(link: Link, world: World) -> bool:
    """Whether neither end of a link has a message for the other, either in flight or waiting for its disk."""
    sender, receiver = link
    is_writing = any(world.machines[node].unwritten for node in link)
    return not (is_writing or _is_in_use(link, world) or _is_in_use((receiver, sender), world))


def _is_in_use(link: Link, world: World) -> bool:
    return any(envelope.link == link for envelope in world.network.flight)


def _next_delivery(link: Link, world: World) -> Deliver | None:
    oldest = next(iter(world.network.on(link)), None)
    if oldest is None:
        return None
    delivery = Deliver(oldest.sender, oldest.to, oldest.message)
    return delivery if world.refusal(delivery) is None else None


def _additional_sync(node: Address, story_world: World, world: World) -> Sync | None:
    is_additional = not story_world.machines[node].unwritten and world.refusal(Sync(node)) is None
    return Sync(node) if is_additional else None
