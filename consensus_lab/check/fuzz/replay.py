"""Plays a part of a run again in a `World`, and adapts the later choices to what was left out.

Without an early election every later message has a lower term, and without one request every later entry has a lower
index. A replay that asked for the very same messages would end there, and little could be left out. So a delivery
means "the message of this kind on this link", best the one that the same step has sent.
"""

from __future__ import annotations

from collections.abc import Container, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

from consensus_lab.kernel import Address, Cast, Links
from consensus_lab.sim import Choice, Crash, Deliver, Fire, Pick, RuleFailed, World, WorldStep
from consensus_lab.sim.moves import OfEnvelope
from consensus_lab.sim.network import Envelope


class Move(NamedTuple):
    """One step of a run. `origin` is the place of the step that sent its message, or -1.

    If its rule raised, `step` is None, `raised` says why, and `world` is the one before. That ends the run.
    """

    pick: Pick
    origin: int
    world: World
    step: WorldStep | None
    raised: RuleFailed | None = None


Moves = list[Move]


class Player:
    """Plays the runs of one cast, and counts the events that it has played. `clocks`: see `Conditions`."""

    def __init__(self, cast: Cast, clocks: Mapping[Address, float] | None = None) -> None:
        self.start = World.of(cast)
        self.clocks = clocks or {}
        self.events = 0
        self.raised: RuleFailed | None = None  # by the last rule that did
        self.punctual: Container[type] = ()  # the kinds of timers that must not fire late

    def world_after(self, moves: Sequence[Move]) -> World:
        return moves[-1].world if moves else self.start

    def exactly(self, picks: Sequence[Pick]) -> Moves:
        """These picks, as far as they are possible."""
        moves: Moves = []
        for pick in picks:
            if self.world_after(moves).refusal(pick.choice) is None and not self.add(moves, pick):
                break
        return moves

    def add(self, moves: Moves, pick: Pick) -> bool:
        """Take one more step. False if its rule raises."""
        world = self.world_after(moves)
        origin = self._origin(pick.choice.envelope(world)) if isinstance(pick.choice, OfEnvelope) else -1
        self.events += 1
        try:
            step = world.step(*pick)
        except RuleFailed as failure:
            self.raised = failure
            moves.append(Move(pick, origin, world, None, failure))
            return False
        moves.append(Move(pick, origin, step.world, step))
        return True

    def _origin(self, envelope: Envelope) -> int:
        return envelope.step if envelope.serial > self.start.serial else -1

    def without(self, run: Moves, gone: set[int]) -> Moves:
        """The run without the steps at these places, and without those that are impossible then."""
        first = min(gone)
        moves = run[:first]
        places: dict[int, int] = {}  # the new place of each later step
        for place in range(first, len(run)):
            if place in gone:
                continue
            pick, origin = run[place][:2]
            for adapted in self._adapted(moves, pick, origin if origin < first else places.get(origin)):
                if self.world_after(moves).refusal(adapted.choice) is None:
                    places[place] = len(moves)
                    if not self.add(moves, adapted):
                        return moves
        return moves

    def _adapted(self, moves: Moves, pick: Pick, origin: int | None) -> Iterator[Pick]:
        """What stands for a pick now. The caller takes each of these before it asks for the next."""
        choice, at = pick
        if self.punctual and choice.actor:
            yield from self._overdue(self.world_after(moves), choice, at or 0)
        world = self.world_after(moves)
        if isinstance(choice, Deliver):
            yield from (Pick(each, at) for each in self._deliveries(world, choice, origin))
        elif isinstance(choice, Fire):
            machine = world.machines[choice.node]
            alike = (armed for armed in machine.timers if type(armed.timer) is type(choice.timer))
            if armed := machine.armed(choice.timer) or next(alike, None):
                earliest = armed.since + int(armed.low / self.clocks.get(choice.node, 1.0))
                yield Pick(Fire(choice.node, armed.timer), max(at or 0, earliest))
        elif isinstance(choice, Crash):
            unwritten = len(world.machines[choice.node].unwritten)
            kept = min(choice.kept, unwritten)
            yield Pick(replace(choice, kept=kept, torn=choice.torn and kept < unwritten), at)
        else:
            yield pick

    def _overdue(self, world: World, choice: Choice, at: int) -> Iterator[Pick]:
        """A lease is only right if its timer fires in time. A run that lets it fire late would show another mistake."""
        me = str(choice.actor)
        for armed in world.machines[me].timers:
            due = Fire(me, armed.timer)
            if type(armed.timer) in self.punctual and armed.since + armed.high < max(at, world.now) and due != choice:
                yield Pick(due, armed.since + armed.high)

    def _deliveries(self, world: World, choice: Deliver, origin: int | None) -> list[Choice]:
        """The message that is most like this one; on a FIFO link after all that are before it."""
        flight = list(world.network.on((choice.sender, choice.to)))
        alike = [envelope for envelope in flight if type(envelope.message) is type(choice.message)]
        if not alike:
            return []
        in_order = world.network.links is Links.FIFO
        equal = [envelope for envelope in alike if envelope.message == choice.message]
        related = [envelope for envelope in equal or alike if self._origin(envelope) == origin]
        meant = (related or equal or (alike if in_order else alike[-1:]))[0]
        arriving = [each for each in flight if each.serial <= meant.serial] if in_order else [meant]
        return [Deliver(choice.sender, choice.to, envelope.message) for envelope in arriving]


def steps_of(moves: Sequence[Move]) -> list[WorldStep]:
    """The steps that were taken: all but one whose rule raised."""
    return [move.step for move in moves if move.step is not None]


def changes_process(before: World, step: WorldStep) -> bool:
    """Whether a step has changed a field of the node that acts."""
    me = step.choice.actor
    old, new = (world.machines[me].node if me else None for world in (before, step.world))
    if old is None or new is None:
        return old is not new
    return vars(old.process) != vars(new.process)
