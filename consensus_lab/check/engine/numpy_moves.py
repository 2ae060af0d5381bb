"""The moves out of rows of numbers. What a move adds to a state is its effect, and equal effects share a number.

There are few effects: a thousand serve a million states.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import partial
from itertools import count
from operator import itemgetter
from typing import NamedTuple, TypeVar

import numpy as np

from consensus_lab.check.engine.cached_moves import CachedMove
from consensus_lab.check.engine.fingerprints import fingerprint, plus
from consensus_lab.check.engine.hash_tables import UNKNOWN, Keys, Numbers, Rows
from consensus_lab.check.engine.numpy_states import NOTHING, Columns, GrowingArray, PartValues
from consensus_lab.check.engine.threads import Threads

Result = TypeVar("Result")


class Effect(NamedTuple):
    """The addition of a move."""

    node: int  # the node that moves
    delta: int  # added to the state
    decided: tuple[int, ...] = ()  # added to the order of decisions


class MoveLists:
    """Lists of effects, end to end in one array. Each is the moves of a node that sees something, and has a number."""

    def __init__(self) -> None:
        self._counts, self._ends, self._lengths = (GrowingArray(np.intp) for _ in range(3))  # by list
        self._effects = GrowingArray(np.intp)  # `take` would convert any other kind of index each time
        self.extend([(0, [])])  # number 0 is the empty list

    def __len__(self) -> int:
        return self._counts.length

    def extend(self, lists: Sequence[tuple[int, list[int]]]) -> None:
        """Add lists: of each the number of moves, and the effects of those that have one."""
        lengths = np.array([len(effects) for _, effects in lists], np.int32)
        self._ends.extend(self._effects.length + np.cumsum(lengths))
        self._lengths.extend(lengths)
        self._counts.extend([moves for moves, _ in lists])
        self._effects.extend([effect for _, effects in lists for effect in effects])

    def moves(self, lists: Rows) -> tuple[int, Rows, Rows]:
        """The number of moves in these lists; and for each move with an effect, its list's index and the effect."""
        lengths = self._lengths.array.take(lists)
        which = np.repeat(np.arange(len(lists)), lengths)
        places = (self._ends.array.take(lists) - np.cumsum(lengths)).take(which)
        places += np.arange(len(which))
        return int(self._counts.array.take(lists).sum()), which, self._effects.array.take(places)


class MoveTable:
    """The list of moves of one node for everything that it may see. Views with the same moves share a list."""

    def __init__(
        self,
        lists: MoveLists,
        parts: list[int],
        essence: Callable[[int], int],
        find: Callable[[int], tuple[int, list[int]]],
    ) -> None:
        self._lists = lists
        self._parts = parts
        self._essence = essence  # the smallest part with the same moves
        self._find = find  # the number of moves, and their effects
        self._of_part = GrowingArray()  # the number of a list, by the number of the part
        self._of_essence: dict[int, int] = {}

    def lists_of(self, numbers: Numbers) -> Numbers:
        """The numbers of the lists of these parts."""
        self._of_part.extend(np.full(len(self._parts) - self._of_part.length, UNKNOWN))
        lists: Numbers = self._of_part.array.take(numbers)
        missing = np.flatnonzero(lists == UNKNOWN)
        if len(missing):
            new, back = np.unique(numbers[missing], return_inverse=True)
            self._of_part.array[new] = found = np.array(self._found([self._parts[number] for number in new.tolist()]))
            lists[missing] = found[back]
        return lists

    def _found(self, parts: list[int]) -> list[int]:
        """The numbers of the lists of parts that are met for the first time."""
        essences = list(map(self._essence, parts))
        new = [essence for essence in dict.fromkeys(essences) if essence not in self._of_essence]
        self._of_essence.update(zip(new, count(len(self._lists))))
        self._lists.extend(list(map(self._find, new)))
        return [self._of_essence[essence] for essence in essences]


class Moves(NamedTuple):
    """The moves out of some rows."""

    number: int  # those without an effect included
    rows: Rows  # for each move with an effect: out of which row
    effects: Rows
    fingerprints: Keys  # of the states that they lead to

    def only(self, which: Rows) -> tuple[Rows, Rows, Keys]:
        """The rows, effects and fingerprints of some of the moves."""
        return self.rows.take(which), self.effects.take(which), self.fingerprints.take(which)


class MoveEffects:
    """All effects of moves in one search, and the rows and fingerprints that they lead to."""

    def __init__(self, columns: Columns, threads: Threads) -> None:
        self.columns = columns
        self.space = columns.space
        self._threads = threads
        self._all: list[Effect] = []
        self._numbers: dict[Effect, int] = {}
        self._plain: list[dict[int, int]] = [{} for _ in columns.nodes]  # of moves without decisions, by node and delta
        self._added: list[list[int]] = []  # what each effect adds to each column
        self._fingerprints = PartValues(self._all, lambda effect: fingerprint(effect.delta), np.uint64)
        self._additions = [PartValues(self._added, itemgetter(place)) for place in range(len(columns.all))]
        histories = columns.all[-1].parts
        unit = self.space.decision_order.field.unit if self.space.decision_order else 0
        self._had = PartValues(histories, lambda number: fingerprint(number * unit), np.uint64)
        self._lacks = PartValues(histories, lambda number: fingerprint(-number * unit), np.uint64)
        self._lists = MoveLists()
        self._menus, self._late = self._tables(self._find), self._tables(self._find_late)

    def _tables(self, find: Callable[[int, int], tuple[int, list[int]]]) -> list[MoveTable]:
        nodes = enumerate(zip(self.columns.nodes, self.space.memos, strict=True))
        return [MoveTable(self._lists, seen.parts, memo.essence, partial(find, node)) for node, (seen, memo) in nodes]

    def moves(self, columns: Sequence[Numbers], before: Keys, then: Callable[[Moves], Result]) -> list[Result]:
        """The moves out of these rows, which have these fingerprints, row by row, in a piece for each thread.

        The thread passes its piece to `then`. Rules run only in `lists_of`, in the calling thread, where a time limit
        or Ctrl-C can stop them.
        """
        found = [menu.lists_of(numbers) for menu, numbers in zip(self._menus, columns, strict=False)]
        if self.space.bound.timers == "late":
            still = self._still(columns)
            for menu, numbers in zip(self._late, columns, strict=False):
                found.append(np.zeros(len(before), np.int32))
                found[-1][still] = menu.lists_of(numbers[still])
        additions = self._fingerprints.all()

        def expand(part: slice) -> Moves:
            table = np.stack([lists[part] for lists in found], 1, dtype=np.intp)
            number, rows, effects = self._lists.moves(table.ravel())
            rows //= len(found)
            rows += part.start
            return Moves(number, rows, effects, plus(before.take(rows), additions.take(effects)))

        if self.space.decision_order:  # it calls the user's `commute`, and numbers new orders
            moves = expand(slice(0, len(before)))
            self._add_decisions(moves, columns[-1])
            return [then(moves)]
        return self._threads.in_slices(lambda part: then(expand(part)), len(before), len(found))

    def _add_decisions(self, moves: Moves, histories: Numbers) -> None:
        """Correct the fingerprints after moves that change the order of decisions."""
        additions = self._additions[-1].of(moves.effects)
        decided = np.flatnonzero(additions)
        earlier = histories[moves.rows[decided]]
        later = self.columns.all[-1].sums(earlier, additions[decided])
        change = plus(self._had.of(later), self._lacks.of(earlier))
        moves.fingerprints[decided] = plus(moves.fingerprints[decided], change)

    def after(self, columns: Sequence[Numbers], rows: Rows, effects: Rows) -> list[Numbers]:
        """The rows after these effects. Threads look up the known sums. New ones need Python, and so one thread."""
        additions = [added.all() for added in self._additions]

        def known(place: int) -> tuple[Numbers, Rows]:
            numbers = self.columns.all[place].after(columns[place].take(rows), additions[place].take(effects))
            return numbers, np.flatnonzero(numbers == UNKNOWN)

        found = self._threads.map(known, range(len(columns)), len(columns) * len(rows))
        for column, before, added, (numbers, new) in zip(self.columns.all, columns, additions, found, strict=True):
            if len(new):
                numbers[new] = column.sums(before.take(rows.take(new)), added.take(effects.take(new)))
        return [numbers for numbers, _ in found]

    def move(self, number: int, state: int) -> CachedMove:
        """A move out of this state that has this effect."""
        effect = self._all[number]
        moves = self.space.moves(effect.node, state & self.space.masks[effect.node])
        return next(move for move in moves if move.allowed and (move.delta, move.decided) == effect[1:])

    def _still(self, columns: Sequence[Numbers]) -> Rows:
        """The rows in which no node acts, so that late timers fire."""
        acting = np.zeros(len(columns[0]), np.bool_)
        for memo, column, numbers in zip(self.space.memos, self.columns.nodes, columns, strict=False):
            seen, rows = np.unique(numbers, return_inverse=True)
            acting |= np.array([column.parts[number] in memo.acting for number in seen.tolist()], np.bool_)[rows]
        return np.flatnonzero(~acting)

    # -- finding ------------------------------------------------------------------------------------------------------

    def _find(self, node: int, seen: int) -> tuple[int, list[int]]:
        known = self._plain[node]
        moves, deltas, deciding = self.space.memos[node].of_essence(seen)
        effects = [known.get(delta) or self._number(seen, Effect(node, delta)) for delta in deltas]
        for decided in deciding:
            effects.append(self._number(seen, Effect(node, *decided)))
        return moves, effects

    def _find_late(self, node: int, seen: int) -> tuple[int, list[int]]:
        self.space.timers_may_fire(seen, [self.space.cast.addresses[node]])
        fired = self.space.memos[node].firing[seen]
        return len(fired), [self._number(seen, Effect(node, *move)) for move in fired if any(move)]

    def _number(self, seen: int, effect: Effect) -> int:
        """The number of an effect of a node that sees this."""
        number = self._numbers.setdefault(effect, len(self._all))
        if number == len(self._all):
            self._all.append(effect)
            self._added.append(self._to_columns(seen, effect))
            if not effect.decided:
                self._plain[effect.node][effect.delta] = number
        return number

    def _to_columns(self, seen: int, effect: Effect) -> list[int]:
        """What an effect adds to each column.

        It is the same for everything that the node may see, because a move only takes away what its node sees. So no
        field borrows from another one. tests/check/test_engines.py compares both engines state by state.
        """
        after = seen + effect.delta
        changed = seen ^ after
        added = [
            column.addition((after & mask) - (seen & mask)) if changed & mask else NOTHING
            for column, mask in zip(self.columns.nodes, self.space.masks, strict=True)
        ]
        return [*added, self.columns.all[-1].addition(effect.decided)] if self.space.decision_order else added
