"""Every step that a story can take, and what each one costs within a bound.

This module is the specification against which the checker is tested, so it uses only the simulator. It does not use
`World.choices` either, because that list leaves out steps that a story can take. Instead it writes down every step
that the notation allows, and lets the world refuse the impossible ones.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import combinations, permutations

from consensus_lab.kernel import Address
from consensus_lab.sim import (
    Choice,
    Crash,
    Cut,
    Deliver,
    Drop,
    Duplicate,
    Fire,
    Heal,
    HealAll,
    Partition,
    Recover,
    Reset,
    Submit,
    Sync,
    Wipe,
    World,
)
from consensus_lab.sim.faults import CrashLosing, CrashWhileSending

COUNTED = {
    "crash": "crashes",
    "cut": "cuts",
    "drop": "losses",
    "duplicate": "duplicates",
    "fire": "timeouts",
    "partition": "cuts",
    "reset": "resets",
    "wipe": "wipes",
}
"""The verbs that a bound limits, each with the name of its limit."""
FREE = {"deliver", "heal", "recover", "submit", "sync"}
"""The verbs that a run may use any number of times."""
ONLY_TIMING = {"delay", "pause", "resume"}
"""These verbs only put other steps off. A search tries every order anyway, unless it assumes that timers are late."""
CHANGES_THE_CAST = {"start"}
"""After `start heartbeats` other processes are running, so a search needs the cast that has heartbeats."""


@dataclass(frozen=True)
class Limits:
    """What a run may do. The fields are named like the arguments of `explore`."""

    crashes: int = 0
    losses: int = 0
    duplicates: int = 0
    cuts: int = 0
    resets: int = 0
    wipes: int = 0
    timeouts: int = 0
    timers: str = "any"
    recover: bool = True


def cost(choice: Choice, world: World) -> Counter[str]:
    """Return how much of each limit this step uses up."""
    if choice.verb not in COUNTED:
        return Counter()
    if isinstance(choice, Drop) and is_in_outage(choice, world):
        return Counter()
    if isinstance(choice, Partition):
        return Counter(cuts=sum(not world.network.is_cut(link) for link in choice.links(world)))
    return Counter([COUNTED[choice.verb]])


def is_in_outage(drop: Drop, world: World) -> bool:
    """A crash or a cut has been counted already, and so have the datagrams that it loses."""
    has_both_ends = world.machines[drop.sender].up and world.machines[drop.to].up
    return not has_both_ends or world.network.is_cut((drop.sender, drop.to))


def steps_within(limits: Limits, used: Counter[str], world: World) -> Iterator[tuple[Choice, Counter[str]]]:
    """Yield each step that may come next, together with all that the run has used after it."""
    possible = [choice for choice in _written_steps(limits, used, world) if world.refusal(choice) is None]
    timers_wait = limits.timers == "late" and any(isinstance(choice, Deliver | Sync) for choice in possible)
    for choice in possible:
        if timers_wait and isinstance(choice, Fire):
            continue
        price = cost(choice, world)
        if all(used[limit] + amount <= getattr(limits, limit) for limit, amount in price.items()):
            yield choice, used + price if price else used


def _written_steps(limits: Limits, used: Counter[str], world: World) -> Iterator[Choice]:
    """Yield the steps that a story could name. To save time, this skips the kinds whose limit is used up."""
    in_flight = dict.fromkeys((envelope.sender, envelope.to, envelope.message) for envelope in world.network.flight)
    for sender, to, message in in_flight:
        yield Deliver(sender, to, message)
        yield Drop(sender, to, message)
        if used["duplicates"] < limits.duplicates:
            yield Duplicate(sender, to, message)
    for to, request in dict.fromkeys(world.requests):
        yield Submit(to, request)

    for node, machine in world.machines.items():
        yield Sync(node)
        yield from (Sync(node, only) for only in range(1, len(machine.unwritten)))
        yield from (Fire(node, armed.timer) for armed in machine.timers)
        if used["crashes"] < limits.crashes and node not in world.cast.clients:  # a verdict says that clients stay up
            yield from _crashes(node, world)
        if not machine.up:
            yield Wipe(node)
            if limits.recover:
                yield Recover(node)

    if limits.cuts or limits.resets:
        yield from _steps_on_links(list(world.machines))


def _crashes(node: Address, world: World) -> Iterator[Choice]:
    others = [other for other in world.machines if other != node]
    for kept in range(len(world.machines[node].unwritten) + 1):
        yield Crash(node, kept)
        yield Crash(node, kept, torn=True)
        for reached in _subsets(others):
            yield CrashWhileSending(node, kept, reached=reached)
        for envelope in world.network.flight:
            if envelope.sender == node:  # The loss of several messages is that of one, followed by ordinary drops.
                yield CrashLosing.of(Crash(node, kept), [envelope], world.network)


def _steps_on_links(nodes: Sequence[Address]) -> Iterator[Choice]:
    for sender, to in permutations(nodes, 2):
        yield from (Cut(sender, to), Heal(sender, to), Reset(sender, to))
    yield HealAll()
    for side in _subsets(nodes[1:]):
        if side:
            yield Partition((frozenset(side), frozenset(nodes) - frozenset(side)))


def _subsets(nodes: Sequence[Address]) -> Iterator[tuple[Address, ...]]:
    for size in range(len(nodes) + 1):
        yield from combinations(nodes, size)
