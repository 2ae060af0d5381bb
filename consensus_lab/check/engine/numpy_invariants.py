"""Checks a claim in states that are rows of numbers, once for all rows that look the same to it."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial

import numpy as np
from numpy.typing import NDArray

from consensus_lab.check.engine.claim_evaluator import ClaimEvaluator
from consensus_lab.check.engine.fingerprints import fingerprint
from consensus_lab.check.engine.hash_tables import MIXING, UNKNOWN, KeyMap, Keys, Numbers, Rows
from consensus_lab.check.engine.helper_processes import Helpers
from consensus_lab.check.engine.numpy_states import Columns, GrowingArray, PartValues
from consensus_lab.check.engine.packed_state import RESTING
from consensus_lab.check.engine.threads import Threads

Answers = NDArray[np.bool_]
Question = Callable[[int], bool]
"""A question about the visible part of a state."""
RESTING_KEY = np.uint64(0x5851F42D4C957F2D)
"""Added to the key of a row in which nothing is in flight."""


class VisibleParts:
    """What a claim sees of each part of one node's column, as far as its reads are known."""

    def __init__(self, node: int, parts: list[int], judge: ClaimEvaluator, ages: dict[tuple[int, int], int]) -> None:
        self._node = node
        self._parts = parts
        self._judge = judge
        self._ages = ages
        self._known: dict[int, tuple[int, int, int]] = {}  # the three values below, by the part under the claim's mask
        self.shown: list[int] = []  # by the number of the part
        self.keys, self.ages = GrowingArray(np.uint64), GrowingArray()

    def update(self) -> None:
        """Look at the parts that are new. This runs claims, so it belongs in the calling thread."""
        known, mask = self._known, self._judge.mask
        new = [known.get(part & mask) or self._look_at(part & mask) for part in self._parts[len(self.shown) :]]
        if new:
            shown, keys, ages = zip(*new, strict=True)
            self.shown += shown
            self.keys.extend(keys)
            self.ages.extend(ages)

    def _look_at(self, visible: int) -> tuple[int, int, int]:
        shown = self._judge.representative(visible, self._node)
        age = self._ages.setdefault((self._node, shown), -len(self._ages))
        found = self._known[visible] = shown, fingerprint(shown), age
        return found


class ClaimAnswers:
    """The answers to questions about rows. Each distinct visible part is asked about once."""

    def __init__(self, columns: Columns, judge: ClaimEvaluator, threads: Threads) -> None:
        self._columns = columns
        self._judge = judge
        self._threads = threads
        self._helpers: dict[Question, Helpers] = {}
        self._flying = [PartValues(column.parts, self._is_flying, np.bool_) for column in columns.nodes]
        self._begin()

    def _begin(self) -> None:
        """Forget all keys, which depend on what the claim is known to read."""
        ages: dict[tuple[int, int], int] = {}  # the later a node first looked like this, the lower
        nodes = enumerate(self._columns.nodes)
        self._version = self._judge.version
        self._visible = [VisibleParts(node, column.parts, self._judge, ages) for node, column in nodes]
        self._answers: dict[Question, KeyMap] = {}

    def _is_flying(self, part: int) -> bool:
        return bool(part & self._columns.space.network.mask)

    def ask(self, columns: list[Numbers], question: Question) -> Answers:
        """The answer to a question about each row."""
        while True:
            answers = self._ask(columns, question)
            if self._version == self._judge.version:
                return answers
            self._begin()

    def _ask(self, columns: list[Numbers], question: Question) -> Answers:
        known = self._answers.setdefault(question, KeyMap())
        for visible in self._visible:
            visible.update()
        looks = [visible.keys.array for visible in self._visible]
        resting = self._resting(columns)
        keys, answers = np.empty(len(resting), np.uint64), np.empty(len(resting), np.int32)

        def look_up(part: slice) -> None:
            keys[part] = self._keys([column[part] for column in columns], looks, resting[part])
            answers[part] = known.get(keys[part])

        self._threads.in_slices(look_up, len(keys))
        missing = np.flatnonzero(answers == UNKNOWN)
        if len(missing):
            rows = self._newest_first(columns, missing[np.unique(keys[missing], return_index=True)[1]])
            seen = self._columns.states(columns, rows, [visible.shown for visible in self._visible])
            for place in np.flatnonzero(resting[rows]).tolist():
                seen[place] |= RESTING
            known.set(keys[rows], np.array(self._helpers_for(question).answers(seen), np.int32))
            answers[missing] = known.get(keys[missing])
        return np.asarray(answers == 1, np.bool_)

    def _resting(self, columns: list[Numbers]) -> Answers:
        """For each row, whether claims see that nothing is in flight."""
        if not self._judge.shows_rest:
            return np.zeros(len(columns[0]), np.bool_)
        flying = [note.of(numbers) for numbers, note in zip(columns, self._flying, strict=False)]
        return np.asarray(~np.any(flying, 0), np.bool_)

    def _keys(self, columns: list[Numbers], looks: list[Keys], resting: Answers) -> Keys:
        """A key for the visible part of each row. `looks` has a key for each part of each node."""
        keys: Keys = np.ones(len(resting), np.uint64)  # 0 is not a key
        for numbers, look in zip(columns, looks, strict=False):
            keys += look.take(numbers)
        if self._columns.space.decision_order:
            keys += columns[-1].astype(np.uint64) * MIXING
        keys[resting] += RESTING_KEY
        return keys

    def _newest_first(self, columns: list[Numbers], rows: Rows) -> Rows:
        """Helpers begin at the end of a list of questions, and know only the local states that are older than they."""
        ages = [visible.ages.array[numbers[rows]] for numbers, visible in zip(columns, self._visible, strict=False)]
        return rows.take(np.argsort(np.min(ages, 0), kind="stable"))

    def _helpers_for(self, question: Question) -> Helpers:
        if question not in self._helpers:
            answer = partial(self._answer, question)
            self._helpers[question] = Helpers(answer, lambda: self._judge.version, self._threads.count)
        return self._helpers[question]

    def _answer(self, question: Question, visible: int) -> bool:
        """A helper must notice an order of decisions that it does not know before a claim can catch the error."""
        if self._columns.space.decision_order:
            self._columns.space.decision_order.decisions(visible)
        return question(visible)

    def close(self) -> None:
        """End the processes that help."""
        for helpers in self._helpers.values():
            helpers.close()
