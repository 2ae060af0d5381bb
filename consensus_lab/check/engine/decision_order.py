"""The order in which different nodes decided, as a number in a state. It is kept only if a claim needs it.

Two decisions that commute may change places. Of all sequences that arise in this way one represents the others: the
normal form of a trace (Mazurkiewicz, 1977; Anisimov and Knuth, 1979). If no decisions commute, it is the real order.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable
from functools import partial

from consensus_lab.check.engine.freeze import freeze_message
from consensus_lab.check.engine.packed_state import CachedByPart, Field
from consensus_lab.kernel import Decision
from consensus_lab.kernel.invariant import Commute

DecisionNumbers = tuple[int, ...]
"""Decisions, each as a number."""


class DecisionOrder:
    """Every sequence of decisions met so far, each with its number. The empty one is 0."""

    def __init__(self, commute: Commute, field: Field) -> None:
        self.field = field
        self._commute = commute
        self._commuting: dict[tuple[int, int], bool] = {}
        self._decisions: list[Decision] = []
        self._numbers: dict[Hashable, int] = {}  # of decisions
        self._sequences: list[DecisionNumbers] = [()]
        self._sequence_numbers: dict[DecisionNumbers, int] = {(): 0}
        self.changes: dict[DecisionNumbers, CachedByPart[int]] = {}  # for all decisions ever made in one step

    def numbers_of(self, decisions: Iterable[Decision]) -> DecisionNumbers:
        """These decisions as numbers."""
        numbers = tuple(map(self._number, decisions))
        if numbers not in self.changes:
            self.changes[numbers] = CachedByPart(partial(self._addition, numbers))
        return numbers

    def _number(self, decision: Decision) -> int:
        number = self._numbers.setdefault((decision.node, freeze_message(decision.value)), len(self._decisions))
        if number == len(self._decisions):
            self._decisions.append(decision)
        return number

    def change(self, state: int, decided: DecisionNumbers) -> int:
        """The addition of these decisions to this state."""
        return self.changes[decided][state & self.field.mask]

    def _addition(self, decided: DecisionNumbers, past: int) -> int:
        before = self.field.read(past)
        return (self.after(before, decided) - before) * self.field.unit

    def decisions(self, state: int) -> list[Decision]:
        """The decisions of this state, in an order in which they may have been made."""
        return [self._decisions[number] for number in self._sequences[self.field.read(state)]]

    def after(self, before: int, decided: DecisionNumbers) -> int:
        """The number of the sequence that these decisions make of the sequence with the number `before`."""
        sequence = self._sequences[before]
        for decision in decided:
            sequence = self._inserted(sequence, decision)
        number = self._sequence_numbers.setdefault(sequence, len(self._sequences))
        if number == len(self._sequences):
            self._sequences.append(sequence)
        return number

    def _inserted(self, sequence: DecisionNumbers, new: int) -> DecisionNumbers:
        """Add a decision to a normal form, so that the result is one.

        The decision goes as far to the front as it commutes, and there before the first one with a larger number.
        """
        start = len(sequence)
        while start and self._do_commute(sequence[start - 1], new):
            start -= 1
        place = next((at for at in range(start, len(sequence)) if sequence[at] > new), len(sequence))
        return (*sequence[:place], new, *sequence[place:])

    def _do_commute(self, one: int, other: int) -> bool:
        if (one, other) not in self._commuting:
            first, second = self._decisions[one], self._decisions[other]
            self._commuting[one, other] = first.node != second.node and self._commute(first, second)
        return self._commuting[one, other]
