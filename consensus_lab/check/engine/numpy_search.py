"""Breadth-first search by whole levels, in numpy arrays, for spaces of millions of states.

It finds what `search.BreadthFirstSearch` finds, with the same counts. A packed state is too wide for numpy, so here a
state is a row of small numbers, and is recognized by a fingerprint of 63 bits. Only new states get a row. If two states
have the same fingerprint, the second one is missed. The verdict states the probability of that.

With several workers, forked helpers share the invariants (see `parallel`). Rules run, and new moves are found, only in
this process, because each new local state needs a number that the whole search agrees on. Splitting the states among
processes would not help much: each half of the states of Paxos, ZAB or two-phase commit contains two thirds or more of
all local states, so both processes would run most of the rules.

In numpy, ``a.take(indices)`` is a faster ``a[indices]``, and ``flatnonzero(flags)`` lists the indices of true flags.
"""

from collections import defaultdict
from collections.abc import Callable, Hashable, Sequence
from contextlib import closing
from dataclasses import dataclass, replace
from functools import reduce
from operator import itemgetter, or_
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from consensus_lab.check.engine.bounds import Budget
from consensus_lab.check.engine.evaluator import StateEvaluator
from consensus_lab.check.engine.hash_tables import (
    MIXING,
    UNKNOWN,
    KeyMap,
    Keys,
    KeyTable,
    Numbers,
    Rows,
    fingerprint,
    paired,
    plus,
)
from consensus_lab.check.engine.packed_state import AT_REST_BIT, CachedByPart, DecisionNumbers, LimitReached, Numbering
from consensus_lab.check.engine.parallel import Helpers
from consensus_lab.check.engine.search import ChunkedSearch, FoundRun, Progress, ProgressCallback, rule_error_in
from consensus_lab.check.engine.state_space import CachedMove, Space
from consensus_lab.sim import Choice

# -- states ------------------------------------------------------------------------------------------------------------
# A packed state is one wide integer. The bits of it on which one node's moves depend are that node's *part* of the
# state (`masked_state` in the code). Each distinct part gets a small number.
#
# The states of a level form a table with one column for each node, whose entries are these numbers. If the order of
# decisions is tracked, a last column holds the number of that order.
#
#                 node a   node b
#     state 0          0        0      The state is `parts of a[0] | parts of b[0]`.
#     state 1          1        2      The state is `parts of a[1] | parts of b[2]`.
#
# The nodes' masks overlap, and together they cover the whole state, so each state has exactly one row. What a move adds
# to a part has a number, too, and the sum of each part and each addition is computed only once.

Flags = NDArray[np.bool_]
NO_ADDITION = 0
"""The number of the addition that changes nothing."""


class GrowingArray:
    """A numpy array that can be extended at its end, like a list."""

    def __init__(self, dtype: type[np.generic] = np.int32) -> None:
        self.length = 0
        self._storage: NDArray[Any] = np.zeros(256, dtype)

    def extend(self, values: Sequence[int] | NDArray[Any]) -> None:
        new_length = self.length + len(values)
        if new_length > len(self._storage):
            more_room = np.zeros(new_length, self._storage.dtype)  # this at least doubles the storage
            self._storage = np.concatenate([self._storage, more_room])
        self._storage[self.length : new_length] = values
        self.length = new_length

    @property
    def array(self) -> NDArray[Any]:
        """The whole array. Write to it only before the next `extend`, which may move it."""
        return self._storage[: self.length]


class LookupTable[Entry]:
    """Caches ``compute(entry)`` for each entry of a list that keeps growing, in an array for fast lookups."""

    def __init__(
        self, entries: list[Entry], compute: Callable[[Entry], int], dtype: type[np.generic] = np.int32
    ) -> None:
        self._entries = entries
        self._compute = compute
        self._results = GrowingArray(dtype)

    def of(self, numbers: Numbers | Rows) -> NDArray[Any]:
        """Return the results for the entries with these numbers."""
        new_entries = self._entries[self._results.length :]  # appended to the list since the last call
        self._results.extend([self._compute(entry) for entry in new_entries])
        results: NDArray[Any] = self._results.array.take(numbers)
        return results


class Column[Part: Hashable]:
    """One column of the table of states. It gives a small number to each *part*, a node's share of a state's bits.

    A move changes a part by an *addition*, and additions are numbered, too. `add` computes a part plus an addition.
    Each such sum is computed once, and then looked up by the two numbers.
    """

    def __init__(self, add: Callable[[Part, Any], Part]) -> None:
        self.numbers = Numbering[Part]()
        self.parts = self.numbers.by_number
        self._add = add
        self._addition_numbers = Numbering[Any](None)  # None occupies the number NO_ADDITION
        self._sums = KeyMap()  # the number of the resulting part, for each pair of a part and an addition

    def number_of_addition(self, addition: Any) -> int:
        """Return the number of an amount that a move adds to a part of this column."""
        return self._addition_numbers[addition] if addition else NO_ADDITION

    def after(self, part_numbers: Numbers, addition_numbers: Numbers) -> Numbers:
        """For each i, add the addition ``addition_numbers[i]`` to the part ``part_numbers[i]``.

        The numbers of the resulting parts overwrite `part_numbers`, which is also returned.
        """
        changing = np.flatnonzero(addition_numbers != NO_ADDITION)
        parts = part_numbers.take(changing)
        additions = addition_numbers.take(changing)

        def compute_sums(new_pairs: Rows) -> list[int]:
            """Return the number of the sum for the pairs at these indices, which are not cached yet."""
            sums = []
            for part, addition in zip(parts[new_pairs].tolist(), additions[new_pairs].tolist(), strict=True):
                new_part = self._add(self.parts[part], self._addition_numbers.by_number[addition])
                sums.append(self.numbers[new_part])
            return sums

        part_numbers[changing] = self._sums.get(paired(parts, additions), compute_sums)
        return part_numbers


class Columns:
    """Converts between states as wide integers and states as rows of small numbers.

    A row has a column for each node, with the number of that node's *part*: the bits of the state on which its moves
    depend. If the order of decisions is tracked, a last column has the number of that order.
    """

    def __init__(self, space: Space) -> None:
        self.space = space
        self.nodes: list[Column[int]] = [Column(int.__add__) for _ in space.masks]
        self.all: list[Column[int]] = list(self.nodes)
        if space.decision_order:
            self.all.append(Column(space.decision_order.after))

    def row(self, state: int) -> list[int]:
        """Convert a packed state into a row of numbers."""
        row = [column.numbers[state & mask] for column, mask in zip(self.nodes, self.space.masks, strict=True)]
        if self.space.decision_order:
            sequence_number = self.space.decision_order.field.read(state)
            # The last column is that of the order of decisions.
            row.append(self.all[-1].numbers[sequence_number])
        return row

    def states(self, table: Sequence[Numbers], rows: Rows, other_parts: Sequence[list[int]] = ()) -> list[int]:
        """Convert these rows of a table into states as integers, by joining the bits of each node's part with `|`.

        `table[node][row]` is an index into that node's list of parts. To look these indices up in other lists, such as
        those with only the bits that invariants can see, pass one list for each node as `other_parts`.
        """
        parts_by_node = other_parts or [column.parts for column in self.nodes]
        states = [0] * len(rows)
        for node, parts in enumerate(parts_by_node):
            # For speed, `map` does the loop ``states[i] |= parts[part_numbers[i]]``.
            part_numbers = table[node][rows].tolist()
            parts_of_rows = map(parts.__getitem__, part_numbers)
            states = list(map(or_, states, parts_of_rows, strict=False))
        if self.space.decision_order:
            # The last column has the order of decisions. Multiplying by `unit` shifts its number into its field.
            sequence_numbers = self.all[-1].parts
            unit = self.space.decision_order.field.unit
            for position, part_number in enumerate(table[-1][rows].tolist()):
                states[position] += sequence_numbers[part_number] * unit
        return states

    def test_for_any_node(self, test: Callable[[int], int]) -> Callable[[Sequence[Numbers]], Flags]:
        """Return a function that flags each row of a table of states in which `test` is true for some node.

        `test` gets the node's share of the state's bits. It runs only once for each distinct share.
        """
        results_by_node = [LookupTable(column.parts, lambda part: bool(test(part)), np.bool_) for column in self.nodes]

        def flag_rows(table: Sequence[Numbers]) -> Flags:
            flags_by_node = (results.of(table[node]) for node, results in enumerate(results_by_node))
            flags: Flags = reduce(or_, flags_by_node)
            return flags

        return flag_rows


# -- moves -------------------------------------------------------------------------------------------------------------
# A state is an integer, and a move adds a number to it. That number, with the node that moves and its decisions, is the
# move's *effect*. Equal effects share a small number. There are few of them: a thousand serve a million states.


class Effect(NamedTuple):
    """What a move adds to a state."""

    node: int  # the node that moves
    delta: int  # added to the packed state
    decided: DecisionNumbers = ()  # appended to the order of decisions


MoveList = tuple[int, list[int]]
"""How many moves a node has in some state, and the numbers of the effects of those moves that change the state."""
ListMoves = Callable[[int, int], MoveList]
"""Computes the moves from the number of a node and its part of a state: the bits on which its moves depend."""


class MoveLists:
    """Stores a list of moves for each state of each node, so that numpy can gather many lists at once.

    A move is given by the number of its effect. All lists lie end to end in one array: [7, 8], [] and [9] are stored as
    [7, 8, 9], with the lengths [2, 0, 1] and the ends [2, 2, 3].
    """

    def __init__(self) -> None:
        # All four arrays have the type of an index, because `take` would convert any other type each time.
        self._effects = GrowingArray(np.intp)
        # By the number of a list: its count of moves, its count of effects, and where these end in `_effects`.
        self._move_counts = GrowingArray(np.intp)
        self._lengths = GrowingArray(np.intp)
        self._ends = GrowingArray(np.intp)
        # For each function and node: the number of each part's list, or UNKNOWN.
        self._list_numbers: defaultdict[tuple[ListMoves, int], GrowingArray] = defaultdict(GrowingArray)
        self._store([(0, [])])  # the empty list has the number 0

    def numbers_for(self, list_moves: ListMoves, node: int, parts: list[int], part_numbers: Numbers) -> Numbers:
        """Return the number of the stored list of moves for each entry of `part_numbers`.

        These entries are indices into `parts`, which has each share of a state's bits that this node has had so far.
        For a part that has no list yet, `list_moves` computes one.
        """
        list_numbers = self._list_numbers[list_moves, node]
        list_numbers.extend(np.full(len(parts) - list_numbers.length, UNKNOWN))
        has_no_list = list_numbers.array.take(part_numbers) == UNKNOWN
        new_parts = np.unique(part_numbers[has_no_list])
        new_lists = [list_moves(node, parts[number]) for number in new_parts.tolist()]
        list_numbers.array[new_parts] = self._store(new_lists)
        found: NDArray[np.int32] = list_numbers.array.take(part_numbers)
        return found

    def _store(self, lists: Sequence[MoveList]) -> Rows:
        """Append new lists of moves to the arrays, and return their numbers. Each is a count and a list of effects."""
        first_number = self._move_counts.length
        lengths = np.array([len(effects) for _, effects in lists], np.int32)
        self._ends.extend(self._effects.length + np.cumsum(lengths))
        self._lengths.extend(lengths)
        self._move_counts.extend([move_count for move_count, _ in lists])
        all_effects: list[int] = []
        for _, effects in lists:
            all_effects += effects
        self._effects.extend(all_effects)
        return np.arange(first_number, self._move_counts.length)

    def concatenate(self, list_numbers: Rows) -> tuple[int, Rows, Rows]:
        """Join the stored lists with these numbers. Return the total of their moves, and two arrays of equal length.

        The second array has all their entries (numbers of effects). The first says from which list each entry comes, as
        an index into `list_numbers`. The lists [7, 8], [] and [9] give the owners [0, 0, 2] and the effects [7, 8, 9].
        """
        lengths = self._lengths.array.take(list_numbers)
        owners = np.repeat(np.arange(len(list_numbers)), lengths)
        # Entry i of the result is ``_effects[i + offset]``. The offset is the same for all entries of one list: it is
        # the list's end in `_effects` minus its end in the result.
        offsets = self._ends.array.take(list_numbers) - np.cumsum(lengths)
        positions = offsets.take(owners)
        positions += np.arange(len(owners))
        move_count = int(self._move_counts.array.take(list_numbers).sum())
        return move_count, owners, self._effects.array.take(positions)


class MovesOfRows(NamedTuple):
    """All moves out of the states of a table. Each array has one entry for each move that changes the state."""

    total: int  # the count of all moves, including those that change nothing
    rows: Rows  # the row out of which the move leads
    effects: Rows  # the number of the move's `Effect`
    fingerprints: Keys  # the hash of the state to which it leads


class MoveEffects:
    """Finds the moves out of a whole table of states, and the rows and fingerprints (hashes) of their successors.

    A move is represented by the number of its `Effect`, which says what it adds to a state.
    """

    def __init__(self, columns: Columns) -> None:
        self.columns = columns
        self.space = columns.space
        self._move_lists = MoveLists()
        self._effect_numbers = Numbering[Effect]()
        self._effects = self._effect_numbers.by_number
        # A shortcut for effects without decisions: their numbers, by node and delta.
        self._numbers_by_delta: list[dict[int, int]] = [{} for _ in columns.nodes]
        self._effect_fingerprints = LookupTable(self._effects, lambda effect: fingerprint(effect.delta), np.uint64)

        # ``_additions_by_effect[effect][column]`` is the number of what an effect adds to a column of the table.
        # `_additions_by_column` has the same numbers as one numpy array for each column.
        self._additions_by_effect: list[list[int]] = []
        self._additions_by_column = [
            LookupTable(self._additions_by_effect, itemgetter(column)) for column in range(len(columns.all))
        ]

        # For each order of decisions: its share of a state's fingerprint, and the negative of that share. Both tables
        # are unused unless the order is tracked.
        orders = columns.all[-1].parts
        # Multiplying an order's number by `unit` shifts it into its field of the state.
        unit = self.space.decision_order.field.unit if self.space.decision_order else 0
        self._order_fingerprints = LookupTable(orders, lambda order: fingerprint(order * unit), np.uint64)
        self._negated_order_fingerprints = LookupTable(orders, lambda order: fingerprint(-order * unit), np.uint64)

    def moves(self, table: Sequence[Numbers], fingerprints: Keys) -> MovesOfRows:
        """Return all moves out of the states in this table, which have these fingerprints.

        A move adds a number to a state, and fingerprints can be added, too. So the fingerprint of each successor is
        computed without building the successor.
        """
        list_columns = self._move_lists_of(table)
        lists_row_by_row = np.stack(list_columns, 1, dtype=np.intp).ravel()
        move_count, rows, effects = self._move_lists.concatenate(lists_row_by_row)
        rows //= len(list_columns)  # each row has this many lists, so this turns the index of a list into its row

        successor_fingerprints = plus(fingerprints.take(rows), self._effect_fingerprints.of(effects))
        if self.space.decision_order:
            # A move that decides also changes the order of decisions, in a way that depends on the old order. So
            # subtract the old order from its successor's fingerprint, and add the new one.
            # The last column of the table has the order.
            order_additions = self._additions_by_column[-1].of(effects)
            deciding = np.flatnonzero(order_additions)
            old_orders = table[-1][rows[deciding]]
            new_orders = self.columns.all[-1].after(old_orders.copy(), order_additions[deciding])
            difference = plus(self._order_fingerprints.of(new_orders), self._negated_order_fingerprints.of(old_orders))
            successor_fingerprints[deciding] = plus(successor_fingerprints[deciding], difference)
        return MovesOfRows(move_count, rows, effects, successor_fingerprints)

    def _move_lists_of(self, table: Sequence[Numbers]) -> list[Numbers]:
        """Return an array for each node, which says for each state of the table which stored list has the node's moves.

        If timers are "late", and so fire only when no node has anything else to do, their moves have lists of their
        own. The result then has a second array for each node.
        """
        move_lists = self._move_lists
        list_columns = []
        for node, column in enumerate(self.columns.nodes):
            list_columns.append(move_lists.numbers_for(self._list_moves, node, column.parts, table[node]))
        if self.space.bound.timers == "late":
            idle_rows = self._idle_rows(table)
            for node, column in enumerate(self.columns.nodes):
                timer_lists = np.zeros(len(table[node]), np.int32)  # all other rows get the empty list
                idle_parts = table[node][idle_rows]
                timer_lists[idle_rows] = move_lists.numbers_for(self._list_late_timers, node, column.parts, idle_parts)
                list_columns.append(timer_lists)
        return list_columns

    def _idle_rows(self, table: Sequence[Numbers]) -> Rows:
        """Return the rows of the states in which no node has a message, request or disk write pending."""
        is_busy = np.zeros(len(table[0]), np.bool_)
        for node, column in enumerate(self.columns.nodes):
            busy_states = self.space.memos[node].busy_states
            distinct_parts, part_of_row = np.unique(table[node], return_inverse=True)
            part_is_busy = [column.parts[number] in busy_states for number in distinct_parts.tolist()]
            is_busy |= np.array(part_is_busy, np.bool_)[part_of_row]
        return np.flatnonzero(~is_busy)

    def after(self, table: Sequence[Numbers], rows: Rows, effects: Rows) -> list[Numbers]:
        """Apply the move ``effects[i]`` to the state in row ``rows[i]``, and return the successors as a new table."""
        new_table = []
        for column, part_numbers, additions in zip(self.columns.all, table, self._additions_by_column, strict=True):
            new_table.append(column.after(part_numbers.take(rows), additions.of(effects)))
        return new_table

    def move(self, effect_number: int, state: int) -> CachedMove:
        """Turn the number of an effect back into a move: the first out of this state that changes it in that way."""
        effect = self._effects[effect_number]
        masked_state = state & self.space.masks[effect.node]
        for move in self.space.moves(effect.node, masked_state):
            if move.allowed and move.delta == effect.delta and move.decided == effect.decided:
                return move
        raise AssertionError("the search has found this effect in this state")

    # -- the effects of a new part -------------------------------------------------------------------------------------

    def _list_moves(self, node: int, masked_state: int) -> MoveList:
        """Return how many moves a node has, and the number of each move's effect. "Late" timers are left out.

        `masked_state` is a state reduced to the bits on which this node's moves depend. A delta is what a move adds.
        """
        known_numbers = self._numbers_by_delta[node]
        move_count, deltas, deciding_moves = self.space.memos[node][masked_state]
        # `known_numbers` is only a shortcut. `_number_of` gives the same number, and makes one for a new effect.
        effects = [known_numbers.get(delta) or self._number_of(masked_state, Effect(node, delta)) for delta in deltas]
        for delta, decided in deciding_moves:
            effects.append(self._number_of(masked_state, Effect(node, delta, decided)))
        return move_count, effects

    def _list_late_timers(self, node: int, masked_state: int) -> MoveList:
        """Like `_list_moves`, for the timers of this node that fire only when no node has anything else to do."""
        # The verdict warns of rules that never ran, so note that the rules of these timers can run.
        self.space.count_timer_rules_as_run(masked_state, [self.space.cast.addresses[node]])
        timer_moves = self.space.memos[node].late_timer_moves[masked_state]
        effects = []
        for delta, decided in timer_moves:
            if delta or decided:  # a move that neither adds to the state nor decides changes nothing
                effects.append(self._number_of(masked_state, Effect(node, delta, decided)))
        return len(timer_moves), effects

    def _number_of(self, masked_state: int, effect: Effect) -> int:
        """Return the number of an effect. For a new one, also work out what it adds to each column of the table.

        `masked_state` has the bits on which the moving node's moves depend, taken from a state that has this move.
        """
        number = self._effect_numbers[effect]
        is_new = number == len(self._additions_by_effect)
        if is_new:
            self._additions_by_effect.append(self._additions_of(masked_state, effect))
            if not effect.decided:
                self._numbers_by_delta[effect.node][effect.delta] = number
        return number

    def _additions_of(self, masked_state: int, effect: Effect) -> list[int]:
        """Split what a move adds to a state into what it adds to each column, and return the numbers of these amounts.

        A node's column stands for the bits in that node's mask. To find each amount, the move is applied to
        `masked_state`, the moving node's bits of one state that has the move. Any other such state would give the same
        amounts, because a move subtracts only from fields that its node sees, so no field borrows from another one.
        """
        after = masked_state + effect.delta
        changed_bits = masked_state ^ after
        additions = []
        for column, mask in zip(self.columns.nodes, self.space.masks, strict=True):
            if changed_bits & mask:
                additions.append(column.number_of_addition((after & mask) - (masked_state & mask)))
            else:
                additions.append(NO_ADDITION)
        if self.space.decision_order:
            additions.append(self.columns.all[-1].number_of_addition(effect.decided))
        return additions


# -- invariants, evaluated once for all rows that look the same to them ------------------------------------------------

Question = Callable[[int], bool]
"""A test such as "is an invariant violated?". It gets the bits of a state that invariants can see."""
AT_REST_KEY = np.uint64(0x5851F42D4C957F2D)
"""An arbitrary number that is added to the key of a row in which nothing is in flight."""


class VisibleParts:
    """For each local state of one node: the bits that invariants can see, and a hash of those bits.

    `parts` lists these local states, each as the node's bits of a packed state. Those that look the same to the
    invariants are replaced by one of them, so they get the same hash.
    """

    def __init__(self, node: int, parts: list[int], evaluator: StateEvaluator) -> None:
        self._representatives = CachedByPart(lambda visible: evaluator.representative(visible, node))
        self._visible_mask = evaluator.mask
        self.visible: list[int] = []  # by the number of the part. A lookup in `fingerprints` extends it
        self.fingerprints = LookupTable(parts, self._add_part, np.uint64)

    def _add_part(self, part: int) -> int:
        """Store what is visible of the next part, and return its fingerprint."""
        visible = self._representatives[part & self._visible_mask]
        self.visible.append(visible)
        return fingerprint(visible)


class RowEvaluator:
    """Applies a test, such as "is an invariant violated?", to each state in a table.

    The test runs only once for all states that look the same to the invariants.
    """

    def __init__(self, columns: Columns, evaluator: StateEvaluator, test: Question, workers: int) -> None:
        self._columns = columns
        self._evaluator = evaluator
        self._test = test
        self._has_messages_in_flight = columns.test_for_any_node(lambda part: part & columns.space.network.mask)
        self.helpers = Helpers(self._answer, lambda: evaluator.version, workers)
        self._reset()

    def _reset(self) -> None:
        """Forget all cached results. They are stored under hashes of what the invariants were known to read."""
        self._version = self._evaluator.version  # it increases whenever an invariant reads something new
        self._visible_parts = [
            VisibleParts(node, column.parts, self._evaluator) for node, column in enumerate(self._columns.nodes)
        ]
        self._results = KeyMap()

    def ask(self, table: list[Numbers]) -> Flags:
        """Return the test's result for each row. If an invariant reads something new meanwhile, start over."""
        while True:
            answers = self._ask_once(table)
            if self._version == self._evaluator.version:
                return answers
            self._reset()

    def _ask_once(self, table: list[Numbers]) -> Flags:
        """Return the test's result for each row. Rows with the same key share one cached result."""
        # The key of a row is a hash of all that invariants can see of its state: each node, the order of decisions, and
        # whether anything is in flight. It starts at 1, because 0 marks a free slot in the cache.
        keys: Keys = np.ones(len(table[0]), np.uint64)
        for node, visible_parts in enumerate(self._visible_parts):
            keys += visible_parts.fingerprints.of(table[node])
        if self._columns.space.decision_order:
            keys += table[-1].astype(np.uint64) * MIXING  # the last column has the order of decisions
        is_at_rest: Flags = np.zeros(len(keys), np.bool_)
        if self._evaluator.shows_rest:  # some invariant reads whether anything is in flight
            is_at_rest = ~self._has_messages_in_flight(table)
        keys[is_at_rest] += AT_REST_KEY

        def test_new_rows(rows: Rows) -> list[bool]:
            """Run the test for these rows, whose keys are not cached, perhaps on several cores."""
            visible_by_node = [visible_parts.visible for visible_parts in self._visible_parts]
            visible_states = self._columns.states(table, rows, visible_by_node)
            for position in np.flatnonzero(is_at_rest[rows]).tolist():
                visible_states[position] |= AT_REST_BIT
            return self.helpers.answers(visible_states)

        results_as_numbers = self._results.get(keys, test_new_rows)  # the cache stores True as 1
        return np.asarray(results_as_numbers == 1, np.bool_)

    def _answer(self, visible: int) -> bool:
        """Run the test on the visible bits of one state, in this process or in a forked helper process."""
        if self._columns.space.decision_order:
            # A helper process does not know the orders of decisions that were found after its fork. This lookup then
            # raises, and the helper skips the state. Inside an invariant, the same error might be caught and hidden.
            self._columns.space.decision_order.decisions(visible)
        return self._test(visible)


# -- the search --------------------------------------------------------------------------------------------------------


@dataclass
class Level:
    """Some states of one depth. Each array has one entry for each state."""

    table: list[Numbers]  # the states: an array for each column, in which each state has a small number
    fingerprints: Keys  # the hash of each state
    state_numbers: Rows  # a search numbers all of its states in the order in which it finds them

    def __len__(self) -> int:
        return len(self.state_numbers)

    def __getitem__(self, rows: Rows | slice) -> Level:
        return Level([column[rows] for column in self.table], self.fingerprints[rows], self.state_numbers[rows])


def joined(levels: Sequence[Level]) -> Level:
    """Join these levels into one."""
    table = []
    for column in range(len(levels[0].table)):
        table.append(np.concatenate([level.table[column] for level in levels]))
    fingerprints = np.concatenate([level.fingerprints for level in levels])
    state_numbers = np.concatenate([level.state_numbers for level in levels])
    return Level(table, fingerprints, state_numbers)


def keep_freed_memory() -> None:
    """Make the C library keep the memory of freed arrays for the next ones.

    glibc gives large blocks back to the system at once, and each new array then causes a page fault for every 4 KB.
    After it has seen a block of up to 32 MB being freed, it keeps all smaller ones (see M_MMAP_THRESHOLD in mallopt).
    """
    np.empty(30_000_000, np.uint8)


class LevelSearch(ChunkedSearch[Level]):
    """A breadth-first search that keeps each level as a table in numpy, and recognizes states by their hashes."""

    usual_chunk = 1 << 16  # enough rows to keep numpy busy, and few enough to need little memory

    def __init__(
        self,
        space: Space,
        evaluator: StateEvaluator,
        budget: Budget,
        on_progress: ProgressCallback,
        roots: Sequence[int] | None,
        workers: int,
    ) -> None:
        super().__init__(space, evaluator, budget, on_progress, roots)
        self.columns = Columns(space)
        self.effects = MoveEffects(self.columns)
        # These flag the rows that violate an invariant or reach the goal, and the rows at which the search stops.
        self._settles_test = RowEvaluator(self.columns, evaluator, self._settles_in_time, workers)
        self._prune_test = RowEvaluator(self.columns, evaluator, evaluator.prunes, workers)
        network = space.network
        # A state has a counter of copies for each message in flight, and `guard` has one bit above each counter.
        # Adding `bias` makes exactly those counters overflow into that bit which have too many copies.
        self._has_too_many_copies = self.columns.test_for_any_node(lambda part: (part + network.bias) & network.guard)
        self._seen = KeyTable()  # the fingerprints of all states so far
        # For each state after the roots: the number of the state from which it was first reached, and by which effect.
        self._parents = GrowingArray(np.uint32)
        self._parent_effects = GrowingArray()
        self._steps = 0  # the distance from the roots to `_next_level`
        self._next_level: list[Level] = []  # in pieces, one for each chunk

    def _settles_in_time(self, visible: int) -> bool:
        """Ask the claim, unless the time is up. A single chunk can have thousands of new states for a slow claim."""
        if self.budget.begun is not None and self.budget.out_of_time(self.budget.begun):
            raise LimitReached(self.budget.time_limit)
        return self.evaluator.settles(visible)

    @property
    def _distinct(self) -> int:
        """The number of different states so far. Each state but a root has one entry in `_parents`."""
        return len(self._roots) + self._parents.length

    @property
    def progress(self) -> Progress:
        in_next_level = sum(len(piece) for piece in self._next_level)
        # The depth counts the levels that have any state, including the level of the roots.
        depth = self._steps + 1 if in_next_level else max(self._steps, 1)
        frontier = self._unexpanded + in_next_level
        progress = self._progress_with(self._distinct, self._generated, depth, frontier, self._left_out)
        return replace(progress, by_fingerprint=True)

    def _search(self) -> None:
        """Expand one level after the other, until a run is found, no state is left, or a limit is reached."""
        keep_freed_memory()
        level = self._level_of_roots()
        self._seen.add(level.fingerprints)
        with closing(self._settles_test.helpers), closing(self._prune_test.helpers):
            is_over = self._settles_claim(level)
            while not is_over and len(level) and self.space.bound.goes_on_after(self._steps):
                self._steps += 1
                no_rows = np.arange(0)
                self._next_level = [level[no_rows]]  # `joined` needs at least one piece
                if self.evaluator.prune:
                    is_pruned = self._prune_test.ask(level.table)
                    level = level[np.flatnonzero(~is_pruned)]
                is_over = self._expand(level)
                if not is_over and self.space.bound.goes_on_after(self._steps):
                    level = self._join_next_level()

    def _join_next_level(self) -> Level:
        """Join the pieces of the next level, and return it. Raises LimitReached if there is no memory for that."""
        # For a moment the level exists twice, and it may hold most of the states so far.
        copied_bytes = sum(column.nbytes for piece in self._next_level for column in piece.table)
        if copied_bytes and not self.budget.has_room_for(copied_bytes):
            raise LimitReached(self.budget.memory_limit)
        level = joined(self._next_level)
        self._next_level = [level]  # drops the pieces, so that their memory is freed
        return level

    def _level_of_roots(self) -> Level:
        rows = [self.columns.row(root) for root in self._roots]
        table = [np.array(column, np.int32) for column in zip(*rows, strict=True)]
        # The state 0 is common, but the fingerprint 0 marks a free slot in `_seen`. So this search hashes `state + 1`.
        fingerprints: Keys = np.array([fingerprint(root + 1) for root in self._roots], np.uint64)
        return Level(table, fingerprints, np.arange(len(self._roots)))

    def _chunk_size(self) -> int:
        """Take fewer rows when the limit of states is near, so that the search does not go far beyond it."""
        if not self.budget.states:
            return self._chunk
        states_left = self.budget.states - self._distinct
        smallest_chunk = self.usual_chunk // 4
        return min(self._chunk, max(smallest_chunk, states_left // 2))

    def _add_successors(self, states: Level) -> Level:
        """Find the new successors of these states, add them to the next level, and return them."""
        moves = self.effects.moves(states.table, states.fingerprints)
        self._generated += moves.total
        # Each move comes with the hash of its successor, so rows need to be built only for the new successors.
        new_moves = self._seen.add(moves.fingerprints)  # the indices of the moves that lead to them
        table = self.effects.after(states.table, moves.rows.take(new_moves), moves.effects.take(new_moves))

        if self.space.network.guard:  # the network counts equal messages, so drop the states that have too many
            has_too_many_copies = self._has_too_many_copies(table)
            if has_too_many_copies.any():
                allowed = np.flatnonzero(~has_too_many_copies)
                self._left_out += len(new_moves) - len(allowed)
                new_moves = new_moves.take(allowed)
                table = [column.take(allowed) for column in table]

        state_numbers = np.arange(len(new_moves)) + self._distinct
        successors = Level(table, moves.fingerprints.take(new_moves), state_numbers)
        self._next_level.append(successors)
        parent_rows = moves.rows.take(new_moves)
        self._parents.extend(states.state_numbers.take(parent_rows))
        self._parent_effects.extend(moves.effects.take(new_moves))
        return successors

    def _settles_claim(self, states: Level) -> bool:
        """Return whether one of these states violates an invariant or reaches the goal. If so, set `found`."""
        # The quick test selects the candidates, and `decides` confirms them.
        rows = np.flatnonzero(self._settles_test.ask(states.table))
        candidates = self.columns.states(states.table, rows)
        for state_number, state in zip(states.state_numbers[rows], candidates, strict=True):
            if self.evaluator.decides(state):  # this also checks for quiescence, if the claim needs that
                root, trail = self._trail_to(state_number)
                self.found = FoundRun(state, trail, root=root)
                return True
        return False

    def _record_rule_error(self, states: Level) -> None:
        """A rule has raised an exception in one of these states. Find that state, and set `found` to the run there."""
        packed_states = self.columns.states(states.table, np.arange(len(states)))
        for state_number, state in zip(states.state_numbers, packed_states, strict=True):
            error = rule_error_in(self.space, state)
            if error is not None:
                root, trail = self._trail_to(state_number)
                self.found = FoundRun(state, (*trail, error.choice), error.failure, root)
                return
        raise AssertionError("a rule has raised in one of these states")

    def _trail_to(self, state_number: int) -> tuple[int, tuple[Choice, ...]]:
        """Return the root from which the search reached the state with this number, and the choices from there."""
        # Follow the parents back to a root, and collect the effect of each move. The roots have the lowest numbers.
        effects: list[int] = []
        while state_number >= len(self._roots):
            position = int(state_number) - len(self._roots)
            effects.append(self._parent_effects.array[position])
            state_number = self._parents.array[position]
        root = self._roots[state_number]

        # Go forward again, and find a move for each effect.
        state = root
        choices = []
        for effect in reversed(effects):
            move = self.effects.move(effect, state)
            state = self.space.after(state, move)
            choices.append(move.choice)
        return root, tuple(choices)
