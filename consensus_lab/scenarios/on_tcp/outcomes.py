"""Which decisions each node of a running cluster knows: because it decided them, or because it received a snapshot.

The nodes' reports may come in any order. `Cast.stands_for` says which message contains which decision.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping
from typing import Any

from consensus_lab.kernel import Address, Cast
from consensus_lab.net.events import Decided, Event, Ran

Expected = Mapping[Address, Counter[type]]
"""For each node, the number of decisions of each kind that it must know."""


class Outcomes:
    """`decided`: what each node decided. `given`: what it received by snapshot. Both in the order of the reports."""

    def __init__(self, cast: Cast) -> None:
        self._stands_for = cast.stands_for
        self._decisions: list[Any] = []  # of all nodes, each once
        self._words: dict[Address, list[Any]] = {address: [] for address in cast.addresses}
        self.decided: dict[Address, list[Any]] = {address: [] for address in cast.addresses}
        self.given: dict[Address, list[Any]] = {address: [] for address in cast.addresses}

    def hear(self, event: Event) -> None:
        """Take note of a decision, or of a snapshot that contains decisions."""
        match event:
            case Decided(node, value):
                self.decided[node].append(value)
                self._hear_word(node, value)
                self._hear_decision(value)
            case Ran(node, _, message, rule) if rule:
                self._hear_word(node, message)

    def known(self, node: Address) -> list[Any]:
        """Every decision that a node knows, each once."""
        decided = self.decided[node]
        return [*decided, *(value for value in self.given[node] if value not in decided)]

    def suffice(self, expected: Expected) -> bool:
        """Whether every node knows as many decisions as expected.

        A decision of another kind counts, too: an abort may come in place of the expected commit. But more decisions
        of one kind than expected, as from a second election, do not count for another kind.
        """
        return all(self._known(node, kinds) >= kinds.total() for node, kinds in expected.items())

    def _known(self, node: Address, expected: Counter[type]) -> int:
        kinds = Counter(type(value) for value in self.known(node))
        return sum(min(count, expected[kind]) if kind in expected else count for kind, count in kinds.items())

    def _hear_word(self, node: Address, word: Any) -> None:
        self._words[node].append(word)
        for decision in self._decisions:
            self._give(node, word, decision)

    def _hear_decision(self, decision: Any) -> None:
        if decision in self._decisions:
            return
        self._decisions.append(decision)
        for node, words in self._words.items():
            for word in words:
                self._give(node, word, decision)

    def _give(self, node: Address, word: Any, decision: Any) -> None:
        if self._stands_for(word, decision) and decision not in self.given[node]:
            self.given[node].append(decision)
