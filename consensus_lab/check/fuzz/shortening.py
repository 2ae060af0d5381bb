"""Shortens a random run that fails, for `fuzz` and for the grader alike. Its budget counts events, not time, so that
the result is the same on every machine.

Large things go first, because each makes all later attempts cheaper: heartbeats, faults, requests, whole nodes, and
stretches of time. Then single steps go, until each is needed or the budget is spent. The result need not be the
shortest run that fails: the checker's search finds that.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence

from consensus_lab.check.delta_debugging import halving, try_without_each
from consensus_lab.check.fuzz.replay import Move, Moves, Player, changes_process
from consensus_lab.kernel import Append, Decide, Force, Invariant
from consensus_lab.sim import Crash, Deliver, Duplicate, Fire, Recover, Reset, Submit, Sync, World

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
