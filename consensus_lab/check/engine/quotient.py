"""Lets a search for cycles count certain states as one, as a protocol's `kernel.Recurrence` defines.

A protocol that counts its ballots up is never in the same state twice. But it does come back to a state that is the
same except that all ballots are higher by one amount. So each state is *normalized*: all of its counted numbers are
lowered until the lowest one is 1. Ballots 7 and 8, for example, become 1 and 2.

One step does not treat all such states alike: a node that knows no ballot yet begins at 1, which is behind 7 and 8 but
not behind 1 and 2. So before a search reports a proof, it is repeated with a quotient that `keeps_first_numbers`.

Journals never stop growing, either. So two journals count as equal if replaying them gives the same process.
"""

from collections.abc import Hashable
from functools import cache, partial
from typing import Any

from consensus_lab.check.engine.freeze import freeze_process
from consensus_lab.check.engine.local_states import LocalState, freeze_machine, freeze_open_work, rewritten_machine
from consensus_lab.check.engine.state_space import Space
from consensus_lab.kernel import Address, Cast, Process, Recurrence
from consensus_lab.kernel.process import variable_fields
from consensus_lab.sim.machine import Machine, booted


class Quotient:
    """Makes states equal that differ only in that all their ballots, or other *counted numbers*, are higher.

    It lowers these numbers until the lowest is 1. The work for one node is cached by its masked state: the bits of the
    state's integer that hold the node and the messages to it.
    """

    def __init__(self, space: Space, recurrence: Recurrence, apart: int, *, keeps_first_numbers: bool = False) -> None:
        """With `keeps_first_numbers`, numbers are lowered only when they are more than `apart` above 1.

        Up to there, states keep their real numbers. Beyond it, a node that begins at 1 is outside the bound anyway.
        """
        self.space = space
        self.recurrence = recurrence
        self.apart = apart  # the largest allowed difference between the counted numbers of one state
        self.keeps_first_numbers = keeps_first_numbers
        self.has_lowered = False  # whether any state was changed so far
        # Messages can be replaced only where each has a single counter: not in FIFO queues, and not with duplicates.
        can_replace_messages = space.bound.network != "fifo" and not space.bound.duplicates
        self.normalizes = bool(recurrence.counted) and can_replace_messages
        self._cached_extremes = cache(self._extremes)
        self._cached_lowering_delta = cache(self._lowering_delta)

    def lowest(self, state: int) -> tuple[int, int] | None:
        """Lower all counted numbers of a state (those that only grow, such as ballots) until the lowest is 1.

        Returns the new state and the amount: ballots 7 and 8 become 1 and 2, and the amount is 6. Returns None if the
        numbers differ by more than the limit `self.apart`, because the search leaves such a state out.
        """
        if not self.normalizes:
            return state, 0
        masked_states = [state & mask for mask in self.space.masks]  # for each node, the bits of it and its inbox
        numbers: list[int] = []
        for node, masked_state in enumerate(masked_states):
            numbers += self._cached_extremes(node, masked_state)
        if not numbers:
            return state, 0
        lowest_number = min(numbers)
        highest_number = max(numbers)
        if highest_number - lowest_number > self.apart:
            return None
        amount = max(highest_number - self.apart - 1, 0) if self.keeps_first_numbers else lowest_number - 1
        if amount:
            self.has_lowered = True
            for node, masked_state in enumerate(masked_states):
                state += self._cached_lowering_delta(node, masked_state, amount)
        return state, amount

    def _extremes(self, node: int, masked_state: int) -> tuple[int, ...]:
        """Return the lowest and the highest counted number, such as a ballot, in a node and in the messages to it.

        Return () if they contain none.
        """
        local = self.space.local(self.space.cast.addresses[node], masked_state)
        messages = [packet.message for packet, _ in self.space.network.inbox(node, masked_state)]
        numbers = self.recurrence.numbers((self._relevant_values(local), messages))
        return (min(numbers), max(numbers)) if numbers else ()

    def _relevant_values(self, local: LocalState) -> tuple[Any, ...]:
        """Return all values of a node in which a ballot, or another counted number, can still affect its future.

        The journal's records are not among them. They matter only through the process that a restart would give.
        """
        machine = local.machine
        replayed_fields = variable_fields(_replayed(self.space.cast, local.me, machine))
        timers = [armed.timer for armed in machine.timers]
        if machine.node is None:
            return replayed_fields, machine.unwritten, timers
        held_effects = [effect for _, effect in machine.node.held]
        return variable_fields(machine.node.process), held_effects, replayed_fields, machine.unwritten, timers

    def _lowering_delta(self, node: int, masked_state: int, amount: int) -> int:
        """Return what to add to a state's integer to lower the ballots, or other counted numbers, of one node.

        This replaces the node's local state, and each message to it, by one whose numbers are lower by `amount`.
        """
        space = self.space
        local = space.local(space.cast.addresses[node], masked_state)
        inbox = list(space.network.inbox(node, masked_state))

        # `shifted_machine` and `raised` add to every counted number, so a negative amount lowers them.
        lower_machine = shifted_machine(self.recurrence, local.machine, -amount)
        lower_decisions = self.recurrence.raised(local.decided, -amount)
        lower_local = space.locals.find(local.me, lower_machine, lower_decisions)
        # The state's integer holds the index of each local state, and a count for each message. Adding a field's `unit`
        # raises that field by 1.
        delta = (lower_local.index - local.index) * space.local_fields[local.me].unit

        for packet, copies in inbox:
            lower_message = self.recurrence.raised(packet.message, -amount)
            lower_packet = space.locals.packet(packet.sender, packet.to, lower_message)
            delta += copies * space.network.counter(lower_packet).unit
            delta -= copies * space.network.counter(packet).unit
        return delta


def shifted_machine(recurrence: Recurrence, machine: Machine, by: int) -> Machine:
    """Return a copy of the machine in which every counted number is higher by this amount."""
    return rewritten_machine(machine, partial(recurrence.raised, by=by))


def _replayed(cast: Cast, address: Address, machine: Machine) -> Process:
    """Return the process that this node would have after a restart from its disk."""
    return booted(address, cast.fresh(address), machine.disk.records).process


class RecurrenceFreezer:
    """Makes the key by which a search for cycles compares two states of a node.

    A state can only repeat if the key ignores two things. One is the journal, which only grows: the key has the process
    that a restart from it would give instead. The other is the "pacing" fields, which only set the length of timers.
    """

    def __init__(self, cast: Cast, recurrence: Recurrence) -> None:
        self.cast = cast
        self.pacing_fields = recurrence.pacing

    def __call__(self, me: Address, machine: Machine) -> Hashable:
        if not self.cast.recurrence:  # the protocol has not said what may be ignored
            return freeze_machine(machine)
        after_restart = self._freeze_without_pacing(_replayed(self.cast, me, machine))
        if machine.node is None:
            return after_restart
        running = self._freeze_without_pacing(machine.node.process)
        # The open work is what the machine still has to do: its unwritten records, waiting effects and timers.
        return (after_restart, running, *freeze_open_work(machine))

    def _freeze_without_pacing(self, process: Process) -> Hashable:
        clone = process.clone()
        for name in self.pacing_fields & vars(clone).keys():
            setattr(clone, name, None)
        return freeze_process(clone)
