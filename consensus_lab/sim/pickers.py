"""Pickers choose what happens next: by a seed, in rounds, from a recorded trace, or as a person says.

A picker's choice depends on the world alone. So to go back and forward again gives the same run.
"""

from __future__ import annotations

import gc
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from typing import Protocol

from consensus_lab.kernel import Address, Cast
from consensus_lab.kernel.notation import Vocabulary
from consensus_lab.kernel.trace import StepLine
from consensus_lab.sim.choice import Choice, Impossible, RuleFailed
from consensus_lab.sim.moves import Deliver, Fire, Sync, delivery, every_move, firing, syncing
from consensus_lab.sim.reading import BadChoice, read_choice
from consensus_lab.sim.seeded import Seeded
from consensus_lab.sim.world import Pick, World, WorldStep, WorldTrace

__all__ = ["Diverged", "Human", "Picker", "Replay", "Rounds", "Seeded", "play", "steps_of"]


class Picker(Protocol):
    """Picks the next choice, or None if it has nothing more to pick."""

    def pick(self, world: World) -> Pick | None: ...


def play(
    world: World, picker: Picker, *, steps: int = 10_000, until: Callable[[World], bool] | None = None
) -> WorldTrace:
    """Let `picker` choose, for at most `steps` steps, or until a condition holds.

    Meanwhile Python does not search for objects that refer to each other in circles. The trace keeps all worlds, and
    there are no circles in them, so each search would look through the whole trace and find nothing.
    """
    searching = gc.isenabled()
    gc.disable()
    try:
        return WorldTrace(steps_of(world, picker, steps=steps, until=until))
    finally:
        if searching:
            gc.enable()


def steps_of(
    world: World, picker: Picker, *, steps: int = 10_000, until: Callable[[World], bool] | None = None
) -> Iterator[WorldStep]:
    """The same as `play`, one step at a time."""
    for _ in range(steps):
        if until is not None and until(world):
            return
        pick = picker.pick(world)
        if pick is None:
            return
        step = world.step(pick.choice, pick.at)
        yield step
        world = step.world


@dataclass(frozen=True)
class Rounds:
    """Plays in rounds: first disks, then every message of the oldest round, then requests.

    Timers fire when nothing else is left.
    """

    def pick(self, world: World) -> Pick | None:
        chosen = self._soonest(world) or self.among(world, list(every_move(world)))
        return None if chosen is None else Pick(chosen)

    def _soonest(self, world: World) -> Choice | None:
        """What `among` would choose from all moves, in the usual cases, without making all moves."""
        machines, network = world.machines, world.network
        for address, machine in machines.items():
            node = machine.node
            if node is not None and node.unwritten and not machine.paused:
                return syncing(address, 0)
        first = None
        for envelope in network.next_ones():
            if first is None or envelope.depth < first.depth:
                open_ = machines[envelope.to].running and not (network.cuts and network.is_cut(envelope.link))
                first = envelope if open_ else first
        if first is None:
            return None if world.requests else self._first_timer(world)
        if network.find(first.sender, first.to, first.message) is not first:
            return None  # of equal messages only the oldest can be chosen
        return delivery(first.sender, first.to, first.message)

    @staticmethod
    def _first_timer(world: World) -> Choice | None:
        """The timer that may fire first."""
        first, earliest = None, 0
        for address, machine in world.machines.items():
            for armed in () if machine.paused else machine.timers:
                if first is None or armed.since + armed.low < earliest:
                    first, earliest = (address, armed.timer), armed.since + armed.low
        return None if first is None else firing(*first)

    def among(self, world: World, moves: Sequence[Choice]) -> Choice | None:
        """The one of these moves that comes first; None if there are none."""
        ready = [move for move in moves if not isinstance(move, Fire)]
        chosen = min(ready, key=lambda move: self._rank(world, move), default=None)
        if chosen is None:
            timers = [move for move in moves if isinstance(move, Fire)]
            chosen = min(timers, key=lambda move: move.earliest(world), default=None)
        return chosen

    @staticmethod
    def _rank(world: World, move: Choice) -> tuple[int, int]:
        if isinstance(move, Deliver):
            return 1, move.envelope(world).depth
        return (0, 0) if isinstance(move, Sync) else (2, 0)

    def __str__(self) -> str:
        return "rounds"


@dataclass(frozen=True)
class Human:
    """Calls a function for each choice: `ask` gets the world and returns a choice, or None to stop."""

    ask: Callable[[World], Choice | None]

    def pick(self, world: World) -> Pick | None:
        choice = self.ask(world)
        return None if choice is None else Pick(choice)

    def __str__(self) -> str:
        return "human"


class Diverged(ValueError):
    """A replay that no longer fits. The message names the line, the reason, and what was possible instead."""

    def __init__(self, line: StepLine, reason: str) -> None:
        super().__init__(f"line {line.number}: the replay diverges: {reason}")
        self.line = line


@dataclass(frozen=True)
class Replay:
    """Takes the choices of a recorded trace, from the first step on.

    `words` are the messages that a client may have submitted beyond those of the cast.
    """

    lines: Sequence[StepLine]
    words: Vocabulary | None = None

    def pick(self, world: World) -> Pick | None:
        if world.steps >= len(self.lines):
            return None
        line = self.lines[world.steps]
        try:
            return Pick(read_choice(line.choice, world, self.words, by_name=True), line.now)
        except (Impossible, BadChoice) as error:
            raise Diverged(line, str(error)) from None

    def __str__(self) -> str:
        return "replay"


def deciders(cast: Cast) -> frozenset[Address]:
    """The nodes that decide in runs without faults; all nodes if a rule raises in one."""
    try:
        start = World.of(cast)
        ends = [step.world for seed in (1, 2, 3) for step in play(start, Seeded(seed), steps=1_000)[-1:]]
    except RuleFailed:
        return frozenset(cast.addresses)
    return frozenset(decision.node for world in (start, *ends) for decision in world.decisions)
