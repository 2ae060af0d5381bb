"""Counts equal states as one, as `kernel.Recurrence` defines for a protocol.

A protocol that counts its ballots up is never in the same state twice. But it comes back to states that are equal if
all ballots are lower by the same amount. So the lowest number of a state is reduced to 1, and two journals are equal if
a process that replays them ends up the same.
"""

from __future__ import annotations

from collections.abc import Hashable
from functools import cache, partial
from typing import Any

from consensus_lab.check.engine.freeze import freeze_process
from consensus_lab.check.engine.local_states import LocalState, Packet, freeze_machine, freeze_owed, rewritten_machine
from consensus_lab.check.engine.state_space import Space
from consensus_lab.kernel import Address, Cast, Process, Recurrence
from consensus_lab.sim.machine import Machine, booted


class Quotient:
    """Finds the representative of each state of a space.

    Where messages are queued (FIFO links) or duplicates counted apart, each state represents itself. What a node
    contributes depends only on what it sees of the state, so it is worked out once for each such view.
    """

    def __init__(self, space: Space, recurrence: Recurrence, apart: int) -> None:
        self.space = space
        self.recurrence = recurrence
        self.counts = recurrence.counted and not (space.bound.network == "fifo" or space.bound.duplicates)
        self.apart = apart  # the largest difference between the numbers of a state
        self._known_numbers, self._known_delta = cache(self._numbers), cache(self._delta)

    def lowest(self, state: int) -> tuple[int, int] | None:
        """The representative of a state, and how much lower its numbers are.

        None if the numbers of the state are too far apart.
        """
        if not self.counts:
            return state, 0
        views = [(node, state & mask) for node, mask in enumerate(self.space.masks)]
        numbers = [number for view in views for number in self._known_numbers(*view)]
        if not numbers:
            return state, 0
        by = min(numbers) - 1
        if max(numbers) - by > self.apart + 1:
            return None
        return state + sum(self._known_delta(*view, by) for view in views) if by else state, by

    def _numbers(self, node: int, seen: int) -> tuple[int, ...]:
        """The lowest and highest number in a node and in the messages to it."""
        local, inbox = self._look(node, seen)
        found = self.recurrence.numbers((self._remembered(local), [packet.message for packet, _ in inbox]))
        return (min(found), max(found)) if found else ()

    def _look(self, node: int, seen: int) -> tuple[LocalState, list[tuple[Packet, int]]]:
        me = self.space.cast.addresses[node]
        return self.space.local(me, seen), list(self.space.network.inbox(node, seen))

    def _remembered(self, local: LocalState) -> tuple[Any, ...]:
        """Everything in a node that may contain a number that still matters.

        Of the journal, the state after a replay.
        """
        machine = local.machine
        after_crash = booted(local.me, self.space.cast.fresh(local.me), machine.disk.records).process.facts()
        owed = (after_crash, machine.unwritten, [armed.timer for armed in machine.timers])
        if machine.node is None:
            return owed
        return (machine.node.process.facts(), [effect for _, effect in machine.node.held], *owed)

    def _delta(self, node: int, seen: int, by: int) -> int:
        """The number to add to a state to lower all numbers of a node, and of the messages to it, by this amount."""
        local, inbox = self._look(node, seen)
        delta = (self._lowered(local, by).index - local.index) * self.space.at[local.me].unit
        for packet, count in inbox:
            lowered = self.space.locals.packet(packet.sender, packet.to, self.recurrence.raised(packet.message, -by))
            delta += count * (self.space.network.place(lowered).unit - self.space.network.place(packet).unit)
        return delta

    def _lowered(self, local: LocalState, by: int) -> LocalState:
        decided = self.recurrence.raised(local.decided, -by)
        machine = shifted_machine(self.recurrence, local.machine, -by)
        return self.space.locals.find(local.me, machine, decided)


def shifted_machine(recurrence: Recurrence, machine: Machine, by: int) -> Machine:
    """The same machine with every counted number higher by this much."""
    return rewritten_machine(machine, partial(recurrence.raised, by=by))


class Freezer:
    """Makes a key from a machine: what it still has to do, its process, and what a replay makes of its journal.

    How long a timer waits does not count, nor how the journal came to say what it says.
    """

    def __init__(self, cast: Cast, recurrence: Recurrence) -> None:
        self.cast = cast
        self.pacing = recurrence.pacing

    def __call__(self, me: Address, machine: Machine) -> Hashable:
        if not self.cast.recurrence:
            return freeze_machine(machine)
        journal = self._process(booted(me, self.cast.fresh(me), machine.disk.records).process)
        return (journal, self._process(machine.node.process), *freeze_owed(machine)) if machine.node else journal

    def _process(self, process: Process) -> Hashable:
        """A process without the fields that only set its pace."""
        twin = process.clone()
        for name in self.pacing & vars(twin).keys():
            setattr(twin, name, None)
        return freeze_process(twin)
