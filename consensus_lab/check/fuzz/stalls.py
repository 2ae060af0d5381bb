"""Shortens a run that makes no progress, so that it still makes none.

Any run that simply ends too early has a client that waits. So a shorter run counts only if the waiting goes on when
the run is continued fairly: the links work, the nodes that were up at the end are up, every message arrives and every
timer fires. A livelock may depend on who draws the short waits, so each node's timers keep to the part of their range
that they used in the run that failed.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import product

from consensus_lab.check.delta_debugging import try_without_each
from consensus_lab.check.fuzz.shortening import Move, Moves, Player, Shortener, steps_of
from consensus_lab.kernel import Address, Decide, Invariant, Links, Violation
from consensus_lab.kernel.service import ANSWERED, Asked, Waiting, stall
from consensus_lab.kernel.trace import MICROSECOND
from consensus_lab.sim import (
    Choice,
    Crash,
    Deliver,
    Drop,
    Fire,
    HealAll,
    Pick,
    Recover,
    Resume,
    Submit,
    Sync,
    World,
    WorldStep,
)

LATENCY = 5_000
"""Microseconds that a message or a disk takes after the repair, on average."""
GLANCE = 500
"""An attempt counts as a stall after so many events. The result is then played for as long as the seed was."""
MOST_EVENTS = 5_000
"""... but for no more events than this."""
LEAST_PATIENCE = 20 * MICROSECOND
LATE = (0.8, 1.0)
"""The part of their range for the timers of a node on which none fired."""


@dataclass(frozen=True)
class Stall:
    """A run that ends in waiting. From the step at `since` on, nothing fails."""

    steps: list[WorldStep]
    since: int
    violation: Violation
    waiting: tuple[Waiting, ...]


class Waiter:
    """Continues the beginnings of one failed run fairly, and sees whether they stall as it did."""

    def __init__(self, player: Player, whole: Moves, since: int, violation: Violation) -> None:
        self.player, self.whole, self.since, self.violation = player, whole, since, violation
        self.claim: Invariant = violation.invariant
        self.service = player.start.cast.service
        end = player.world_after(whole)
        self.down = {me for me, machine in end.machines.items() if not machine.up}
        self.patience = max(end.now - player.world_after(whole[:since]).now, LEAST_PATIENCE)
        self.loses = end.network.links is Links.BAG and any(isinstance(move.pick.choice, Drop) for move in whole)
        self.shares = _shares(whole, since)
        # if somebody waits before any request, a run without its requests would stall for no fault of the protocol
        self.needs_every_request = not self._is_about_answers or bool(self._waiting([], ()))

    def as_it_was(self) -> Stall:
        """The whole run of the seed."""
        faults = [place for place, move in enumerate(self.whole) if _is_fault_or_repair(move.pick.choice)]
        since = max(self.since, faults[-1] + 1 if faults else 0)
        return Stall(steps_of(self.whole), since, self.violation, self._waiting(self.whole, _asked(self.whole)))

    def shortened(self, events: int) -> Stall:
        """The shortest beginning that was found to stall, or else the whole run."""
        run = self.whole[: self.since]
        for to, request in dict.fromkeys(_asked(self.whole[self.since :])):
            if self.player.world_after(run).machines[to].running:
                self.player.add(run, Pick(Submit(to, request), self.player.world_after(run).now))
        # A stall may depend on the order of what happened after the repair. Then that belongs to its beginning.
        calm = enumerate(self.whole[: self.since + GLANCE])
        late = max((place + 1 for place, move in calm if _is_progress(move)), default=0)
        beginnings = [run, self.whole[:late]] if late > self.since else [run]
        for beginning, loses in product(beginnings, dict.fromkeys((self.loses, False))):
            self.loses = loses
            if self._is_stuck(beginning):
                return self._shortened(beginning, events)
        return self.as_it_was()

    def _shortened(self, run: Moves, events: int) -> Stall:
        shortener = Shortener(self.player, run, self._is_stuck, events)
        run = shortener.shorten()
        found = self._with_fewer_down(run)
        longer = shortener.earlier
        while found is None and longer:  # it was slow, not stuck
            found, longer = self.continued(longer[len(longer) // 2], MOST_EVENTS), longer[: len(longer) // 2]
        return found or self.as_it_was()

    def _with_fewer_down(self, run: Moves) -> Stall | None:
        """The stall of this run, with no node down that need not be."""
        down = self.down

        def leave_up(nodes: Sequence[Address]) -> bool:
            before, self.down = self.down, self.down.difference(nodes)
            if not (is_stuck := self._is_stuck(run)):
                self.down = before
            return is_stuck

        try_without_each(sorted(down), leave_up)
        found = self.continued(run, MOST_EVENTS)
        if found is None and self.down != down:
            self.down = down
            return self.continued(run, MOST_EVENTS)
        return found

    def _is_stuck(self, run: Moves) -> bool:
        return self.continued(run, GLANCE) is not None

    def continued(self, run: Moves, events: int) -> Stall | None:
        """The run, repaired and played on. None if the waiting ends, or a rule raises."""
        moves = list(run)
        if (moves and moves[-1].raised) or not all(self.player.add(moves, pick) for pick in self._repairs(moves)):
            return None
        since, asked = len(moves), _asked(moves)
        world = self.player.world_after(moves)
        end, decided = world.now + self.patience, -1
        picks = self._fair_picks(moves, asked)
        while True:
            world = self.player.world_after(moves)
            if not self._is_about_answers or len(world.decisions) != decided:
                decided, violation = len(world.decisions), self._violation(moves, asked)
            if violation is None:
                return None
            pick = next(picks, None)
            if pick is None or (pick.at or 0) > end or len(moves) - since >= events:
                return Stall(steps_of(moves), since, violation, self._waiting(moves, asked))
            if not self.player.add(moves, pick):
                return None

    @property
    def _is_about_answers(self) -> bool:
        return self.claim is ANSWERED and self.service is not None

    def _waiting(self, moves: Moves, asked: Asked) -> tuple[Waiting, ...]:
        return self.service.waiting(self.player.world_after(moves), asked) if self.service else ()

    def _violation(self, moves: Moves, asked: Asked) -> Violation | None:
        if self._is_about_answers:
            return stall(waiting, self.service) if (waiting := self._waiting(moves, asked)) else None
        return self.claim.refute(self.player.world_after(moves))

    def _repairs(self, moves: Moves) -> list[Pick]:
        """What is still in flight is lost, if the seed lost messages. Then all is as at the end of the seed."""
        world = self.player.world_after(moves)
        choices: list[Choice] = [Drop(e.sender, e.to, e.message) for e in world.network.flight if self.loses]
        choices += [choice for choice in repairs(world) if choice.actor not in self.down]
        choices += [Crash(me) for me in sorted(self.down) if world.machines[me].up]
        return [Pick(choice, world.now) for choice in choices]

    def _fair_picks(self, moves: Moves, asked: Asked) -> Iterator[Pick]:
        """Whatever is due first, for as long as anything is. The caller adds each to `moves`."""
        repaired = retried = self.player.world_after(moves).now
        retry = round(self.service.retry * MICROSECOND) if self.service else 0
        while True:
            world = self.player.world_after(moves)
            due = min(self._due(world, repaired), key=lambda pick: pick.at or 0, default=None)
            if self.service and retry and (due is None or (due.at or 0) > retried + retry):
                retried += retry
                again = [Submit(*each) for each in self.service.again(world, asked) if each[0] not in self.down]
                yield from (Pick(choice, retried) for choice in again)
                if again or due:
                    continue
            if due is None:
                return
            yield due

    def _due(self, world: World, repaired: int) -> Iterator[Pick]:
        for each in world.network.next_ones():
            kind = Drop if each.to in self.down else Deliver
            if kind is Deliver or world.network.links is Links.BAG:
                latency = round(LATENCY * (0.5 + _spread(each.serial)))
                yield Pick(kind(each.sender, each.to, each.message), each.sent + latency)
        for me, machine in world.machines.items():
            if machine.unwritten:
                yield Pick(Sync(me), machine.dirty + LATENCY)
            least, most = self.shares.get(me, LATE)
            for armed in machine.timers:
                share = least + (most - least) * _spread(armed.serial)
                yield Pick(Fire(me, armed.timer), armed.since + armed.low + round(share * (armed.high - armed.low)))
        if self.needs_every_request:
            yield from (Pick(Submit(to, request), repaired) for to, request in world.requests if to not in self.down)


def _spread(serial: int) -> float:
    """A number from 0 to 1 that looks random, so that no two timers stay in step."""
    return pow(serial + 12_345, 7, 1_000_003) / 1_000_003


def _shares(whole: Moves, since: int) -> dict[Address, tuple[float, float]]:
    """For each node, the least and the greatest part of their range that its timers waited while nothing failed."""
    seen: defaultdict[Address, list[float]] = defaultdict(list)
    for before, move in zip(whole[max(since - 1, 0) :], whole[max(since, 1) :], strict=False):
        choice = move.pick.choice
        armed = before.world.machines[choice.node].armed(choice.timer) if isinstance(choice, Fire) else None
        if armed and armed.high > armed.low:
            share = (move.world.now - armed.since - armed.low) / (armed.high - armed.low)
            seen[str(choice.actor)] += [share] if 0 <= share <= 1 else []
    return {me: (min(shares), max(shares)) if len(shares) > 4 else (0, 1) for me, shares in seen.items()}


def _asked(moves: Sequence[Move]) -> list[tuple[Address, object]]:
    return [(choice.to, choice.request) for move in moves if isinstance(choice := move.pick.choice, Submit)]


def _is_progress(move: Move) -> bool:
    effects = move.step.asked if move.step else ()
    return isinstance(move.pick.choice, Submit | Sync) or any(isinstance(effect, Decide) for effect in effects)


def _is_fault_or_repair(choice: Choice) -> bool:
    """A message to a node that is down is lost, but that is no new fault."""
    return not isinstance(choice, Deliver | Fire | Sync | Submit | Drop)


def repairs(world: World) -> list[Choice]:
    """The choices that repair all faults: links are healed, nodes restarted or resumed."""
    nodes: list[Choice] = [
        Resume(me) if machine.up else Recover(me) for me, machine in world.machines.items() if not machine.running
    ]
    return [*([HealAll()] if world.network.cuts else []), *nodes]
