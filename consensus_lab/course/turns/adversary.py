"""Random continuations of a run, which look for a violated invariant.

Harm usually needs a few decisive faults with calm stretches between them, which steps drawn one at a time rarely
produce. So a continuation consists of *episodes*. In each, a node may crash, and then some of the nodes go on alone.
"""

from collections.abc import Iterator, Sequence
from random import Random
from typing import NamedTuple

from consensus_lab.kernel import Address, Disconnected
from consensus_lab.sim import (
    Choice,
    Crash,
    Deliver,
    Drop,
    Fire,
    Recover,
    Reset,
    RuleFailed,
    Submit,
    Sync,
    World,
    WorldStep,
)

BUDGET = 5_000
"""The number of steps that one search may take. Unlike a time limit, it gives the same result on every machine."""
MOST_EPISODES = 4
LONGEST_EPISODE = 80  # steps
SIMULTANEOUS = 100_000
"""Timers that are due within this many microseconds of each other may fire in either order. A step takes 1,000."""


class Faults(NamedTuple):
    """The faults that a search may inject."""

    victims: tuple[Address, ...]  # the nodes that may crash
    breaks_connections: bool


def violating_steps(start: World, node: Address, is_synchronous: bool, faults: Faults) -> list[WorldStep] | None:
    """Steps that lead from `start` to a violation, or None if the budget finds none. `node` has just moved."""
    adversary = _Adversary(node, is_synchronous, faults)
    budget = BUDGET
    while budget > 0:
        budget -= 1
        steps: list[WorldStep] = []
        try:
            for step in adversary.continuation(start):
                steps.append(step)
                budget -= 1
                if step.world.violations():
                    return steps
        except RuleFailed:
            continue  # An assertion of the protocol has noticed the wrong move, so this run cannot go on.
    return None


def is_timely(start: World, steps: Sequence[WorldStep]) -> bool:
    """Whether these steps could happen on a synchronous network, on which only crashes lose messages."""
    world = start
    last_before_timeout = -1  # the serial number of the last message that was sent before the latest timeout
    for step in steps:
        choice = step.choice
        if isinstance(choice, Fire):
            if choice not in _timely_moves(world):
                return False
            last_before_timeout = world.serial
        elif isinstance(choice, Deliver):
            # A message to a crashed node stays in flight. It would be late if it arrived after the restart.
            if choice.envelope(world).serial <= last_before_timeout:
                return False
        elif isinstance(choice, Drop):
            if world.machines[choice.sender].up and world.machines[choice.to].up:
                return False
        elif choice.fault and not isinstance(choice, Crash):
            return False
        world = step.world
    return True


def timely_steps(world: World) -> Iterator[WorldStep]:
    """Continue a run on a synchronous network, without faults or requests, for as long as anything can happen."""
    while True:
        moves = [move for move in _timely_moves(world) if not isinstance(move, Submit)]
        if not moves:
            return
        step = world.step(moves[0])
        yield step
        world = step.world


def _timely_moves(world: World) -> list[Choice]:
    """The possible steps if a timer fires only after all messages have arrived, and no later timer fires first."""
    moves = world.moves()
    if any(isinstance(move, Deliver | Sync) for move in moves):
        return [move for move in moves if not isinstance(move, Fire)]
    deadlines = {move: move.earliest(world) for move in moves if isinstance(move, Fire)}
    latest = min(deadlines.values(), default=0) + SIMULTANEOUS
    return [move for move in moves if not isinstance(move, Fire) or deadlines[move] <= latest]


class _Adversary:
    def __init__(self, node: Address, is_synchronous: bool, faults: Faults) -> None:
        self._allowed = faults
        self._node = node
        self._is_synchronous = is_synchronous
        self._chance = Random(1)
        self._known_steps: dict[int, list[WorldStep]] = {}  # by the `id` of the world in which they were taken

    def _step(self, world: World, choice: Choice) -> WorldStep:
        """Take a step, or reuse it, because many continuations begin alike. Keeping it also keeps its `id` unique."""
        known = self._known_steps.setdefault(id(world), [])
        for step in known:
            if step.choice == choice:
                return step
        known.append(world.step(choice))
        return known[-1]

    def continuation(self, world: World) -> Iterator[WorldStep]:
        for _ in range(self._chance.randint(1, MOST_EPISODES)):
            left_out = self._left_out(world)
            for fault in self._faults(world, left_out):
                if world.refusal(fault) is None:
                    step = self._step(world, fault)
                    yield step
                    world = step.world
            for step in self._calm_stretch(world, left_out):
                yield step
                world = step.world

    def _left_out(self, world: World) -> list[Address]:
        """Choose the servers from which nothing is heard in an episode. They are at most half of each role."""
        if self._is_synchronous:
            return []
        cast = world.cast
        by_role: dict[str, list[Address]] = {}
        for server in cast.servers:
            by_role.setdefault(cast.processes[server].role, []).append(server)
        left_out = []
        for servers in by_role.values():
            left_out += self._chance.sample(servers, self._chance.choice((0, len(servers) // 2, len(servers) // 2)))
        return left_out

    def _faults(self, world: World, left_out: Sequence[Address]) -> Iterator[Choice]:
        """Yield the faults and repairs with which an episode begins. Some of them may be impossible."""
        servers = world.cast.servers
        # On a synchronous network, harm needs a crash at just the right moment, so crashes are more frequent.
        victims = self._allowed.victims
        if victims and self._chance.random() < (0.7 if self._is_synchronous else 0.4):
            aims_at_mover = self._chance.random() < 0.5 and self._node in victims
            victim = self._node if aims_at_mover else self._chance.choice(victims)
            yield Crash(victim)
            for envelope in world.network.flight:
                if self._is_synchronous and envelope.sender == victim and self._chance.random() < 0.5:
                    yield Drop(envelope.sender, envelope.to, envelope.message)
        if self._is_synchronous:
            yield from self._timely_restarts(world)
            return
        inside = [server for server in servers if server not in left_out]
        yield from map(Recover, inside)
        if self._allowed.breaks_connections:  # On a connection, silence is noticed as its loss.
            yield from (Reset(server, other) for server in left_out for other in inside)

    def _timely_restarts(self, world: World) -> Iterator[Choice]:
        """Restart some of the crashed servers. What was sent to them in the meantime is lost, rather than late."""
        for server in world.cast.servers:
            if not world.machines[server].up and self._chance.random() < 0.3:
                for envelope in world.network.flight:
                    if envelope.to == server:
                        yield Drop(envelope.sender, envelope.to, envelope.message)
                yield Recover(server)

    def _calm_stretch(self, world: World, left_out: Sequence[Address]) -> Iterator[WorldStep]:
        """Let the other nodes run. A timer fires or a request comes only a few times, when nothing else can happen."""
        impulses = self._chance.randint(0, 8)
        is_brief = self._chance.random() < (0.7 if self._is_synchronous else 0.4)
        for _ in range(self._chance.randint(1, 8) if is_brief else LONGEST_EPISODE):
            possible = _timely_moves(world) if self._is_synchronous else world.moves()
            moves = [move for move in possible if not _involves(move, left_out)]
            urgent: list[Choice] = [move for move in moves if isinstance(move, Deliver | Sync)]
            if not urgent:
                impulses -= 1
                if impulses < 0 or not moves:
                    return
            step = self._step(world, self._chance.choice(urgent or moves))
            yield step
            world = step.world


def _involves(move: Choice, nodes: Sequence[Address]) -> bool:
    if move.actor in nodes:
        return True
    # The notice of a lost connection only carries the peer's name, and does not come from it.
    return isinstance(move, Deliver) and move.sender in nodes and not isinstance(move.message, Disconnected)
