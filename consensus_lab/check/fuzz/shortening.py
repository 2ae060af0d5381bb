"""Shortens a random run that fails, for `fuzz` and for the grader alike. Its budget counts events, not time, so that
the result is the same on every machine.

Large things go first, because each makes all later attempts cheaper: heartbeats, faults, requests, whole nodes, and
stretches of time. Then single steps go, until each is needed or the budget is spent. The result need not be the
shortest run that fails: the checker's search finds that.
"""

from __future__ import annotations

from collections.abc import Callable, Container, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

from consensus_lab.check.delta_debugging import halving, try_without_each
from consensus_lab.kernel import Address, Append, Cast, Decide, Force, Invariant, Links
from consensus_lab.sim import (
    Choice,
    Crash,
    Deliver,
    Duplicate,
    Fire,
    Pick,
    Recover,
    Reset,
    RuleFailed,
    Submit,
    Sync,
    World,
    WorldStep,
)
from consensus_lab.sim.moves import OfEnvelope
from consensus_lab.sim.network import Envelope

# -- playing a run again -----------------------------------------------------------------------------------------------
# Plays a part of a run again in a `World`, and adapts the later choices to what was left out.
#
# Without an early election every later message has a lower term, and without one request every later entry has a lower
# index. A replay that asked for the very same messages would end there, and little could be left out. So a delivery
# means "the message of this kind on this link", best the one that the same step has sent.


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


# -- leaving steps out -------------------------------------------------------------------------------------------------

Fails = Callable[[Moves], bool]
"""Whether a run still shows the failure."""
Places = set[int]
OF_NODES = (Deliver, Fire, Submit, Sync, Crash, Recover)


def raising(rule: str) -> Fails:
    """The failure in which this rule raises."""
    return lambda run: bool(run) and run[-1].raised is not None and run[-1].raised.rule == rule


def refuting(claim: Invariant, player: Player) -> Fails:
    """The failure in which this claim does not hold after the last step."""
    return lambda run: not (run and run[-1].raised) and claim.refute(player.world_after(run)) is not None


def failing_prefix(run: Moves, fails: Fails) -> Moves:
    """The shortest prefix of the run that fails, or else all of it."""
    return next((run[:end] for end in range(len(run)) if fails(run[:end])), run)


class Shortener:
    """Holds the shortest run that is known to fail. `earlier` has the longer ones, the longest first."""

    def __init__(self, player: Player, run: Moves, fails: Fails, events: int) -> None:
        self.player = player
        self.run = run
        self.fails = fails
        self.earlier: list[Moves] = []
        self._last_event = player.events + events

    @property
    def is_spent(self) -> bool:
        return self.player.events >= self._last_event

    def shorten(self) -> Moves:
        """Leave out all that the failure does not need."""
        before = len(self.run) + 1
        while len(self.run) < before and not self.is_spent:
            before = len(self.run)
            self._leave_out(self._faults_of_links())
            self._leave_out(self._idle_steps())
            for groups in (self._nodes, self._requests, self._crashes):
                self._leave_out_each(groups)
            for size in halving(lambda: len(self.run)):
                if self._try_stretches(self._leave_out, size):
                    self._leave_out(self._idle_steps())
            self._try_stretches(self._leave_out_step, 1)
        return self.run

    def _leave_out(self, places: Iterable[int]) -> bool:
        """Try the run without these steps, and keep the result if it is shorter and still fails."""
        gone = {place for place in places if place < len(self.run)}  # a success may have taken earlier steps with it
        if not gone or self.is_spent:
            return False
        shorter = self.player.without(self.run, gone)
        self.player.events += 1  # an attempt that plays no step has its price, too
        if len(shorter) >= len(self.run) or not self.fails(shorter):
            return False
        self.earlier.append(self.run)
        self.run = shorter
        return True

    def _leave_out_each(self, groups: Callable[[], Iterator[Places]]) -> None:
        """Try each group, the last first. The places change with every success, so the groups are made again."""
        needed = 0
        while needed < len(left := list(groups())) and not self.is_spent:
            needed += not self._leave_out(left[-1 - needed])

    def _try_stretches(self, leave_out: Callable[[Sequence[int]], bool], size: int) -> bool:
        """From the end, because the steps before a stretch need not be played again."""
        return try_without_each(range(len(self.run)), leave_out, size, from_the_end=True)

    def _leave_out_step(self, step: Sequence[int]) -> bool:
        """Try to remove a step with its effects. If that fails, remove only the step: another message may do."""
        thread = self._with_consequences({*step})
        return self._leave_out(thread) or (len(thread) > 1 and self._leave_out(step))

    # -- what may be left out together --------------------------------------------------------------------------------

    def _where(self, holds: Callable[[Move], bool]) -> Places:
        return {place for place, move in enumerate(self.run) if holds(move)}

    def _with_consequences(self, places: Places) -> Places:
        found = set(places)
        for place in range(min(places), len(self.run)):
            if self.run[place].origin in found:
                found.add(place)
        return found

    def _faults_of_links(self) -> Places:
        """A message that is never delivered is as good as lost, so most runs need no step that loses or delays it."""
        return self._where(lambda move: not isinstance(move.pick.choice, (*OF_NODES, Duplicate, Reset)))

    def _idle_steps(self) -> Places:
        """The steps that change nothing, and send nothing that leads to a change: heartbeats and their replies."""
        idle: Places = set()
        needed = {len(self.run) - 1}
        for place in reversed(range(len(self.run))):
            move = self.run[place]
            if place not in needed and _is_idle(self.run[place - 1].world if place else self.player.start, move):
                idle.add(place)
            elif isinstance(move.pick.choice, Deliver):
                needed.add(move.origin)
        return idle

    def _nodes(self) -> Iterator[Places]:
        for me in self.player.start.cast.addresses:
            if places := {place for place, move in enumerate(self.run) if move.pick.choice.actor == me}:
                yield places

    def _requests(self) -> Iterator[Places]:
        """Each request, wherever and however often it was submitted."""
        found: dict[object, Places] = {}
        for place, move in enumerate(self.run):
            if isinstance(move.pick.choice, Submit):
                found.setdefault(move.pick.choice.request, set()).add(place)
        return map(self._with_consequences, found.values())

    def _crashes(self) -> Iterator[Places]:
        """The restart goes with its crash, because it is impossible without."""
        return ({place} for place in sorted(self._where(lambda move: isinstance(move.pick.choice, Crash | Reset))))


def _is_idle(before: World, move: Move) -> bool:
    step = move.step
    if step is None or not isinstance(step.choice, Deliver | Fire | Submit):
        return False
    if any(isinstance(effect, Force | Append | Decide) for effect in step.asked) or step.held:
        return False
    old, new = ({armed.timer for armed in each.machines[step.choice.actor].timers} for each in (before, step.world))
    return old == new and not changes_process(before, step)
