"""Breadth-first search by whole levels, in numpy arrays, for spaces of millions of states.

It finds what `search.Search` finds, with the same counts. A state is a row of numbers (see `numpy_states`), and is
recognised by a fingerprint of 63 bits; only new states get a row. Two states can have the same fingerprint, and then
the second one is missed. The verdict states the probability.

With several workers, threads share the work on arrays (`threads`), and forked helpers share the claims
(`helper_processes`). Each level has the same states as with one worker. Rules run, and new moves are found, in the
calling thread only, because each new local state needs a number that the whole search agrees on. To split the states
among processes instead would not help much: each half of the states of Paxos, ZAB or two-phase commit contains two
thirds or more of all local states, so both processes would run most of the rules.
"""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import closing
from dataclasses import replace
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from consensus_lab.check.engine.bounds import Budget
from consensus_lab.check.engine.claim_evaluator import ClaimEvaluator
from consensus_lab.check.engine.fingerprints import fingerprint
from consensus_lab.check.engine.hash_tables import Keys, Numbers, Rows, SplitKeyTable
from consensus_lab.check.engine.local_states import RuleRaised
from consensus_lab.check.engine.network_encoding import LimitReached
from consensus_lab.check.engine.numpy_invariants import ClaimAnswers
from consensus_lab.check.engine.numpy_moves import MoveEffects
from consensus_lab.check.engine.numpy_states import Columns
from consensus_lab.check.engine.search import Found, LimitedSearch, Progress, Tell, raised, uncollected
from consensus_lab.check.engine.state_space import Space
from consensus_lab.check.engine.threads import Threads
from consensus_lab.sim import Choice

CHUNK = 1 << 16
"""Rows that a thread expands at a time: enough to keep numpy busy, and few enough to need little memory."""
MOST_CHUNKS = 8


Links = NDArray[np.uint32]


class Level(NamedTuple):
    """The states of one depth, and how each was first reached."""

    columns: list[Numbers]
    fingerprints: Keys
    parents: Links  # the row of the level before
    effects: Numbers  # of the move from there

    def part(self, rows: Rows | slice) -> Level:
        """Some of the states."""
        columns = [column[rows] for column in self.columns]
        return Level(columns, self.fingerprints[rows], self.parents[rows], self.effects[rows])

    @property
    def size(self) -> int:
        """The number of states."""
        return len(self.fingerprints)


def joined(levels: Sequence[Level], threads: Threads) -> Level:
    """These levels as one."""
    parts = list(zip(*((*level.columns, *level[1:]) for level in levels), strict=True))
    *columns, fingerprints, parents, effects = threads.map(np.concatenate, parts, sum(level.size for level in levels))
    return Level(columns, fingerprints, parents, effects)


def keep_freed_memory() -> None:
    """Let the C library keep the memory of freed arrays for the next ones.

    glibc gives large blocks back to the system at once, and each new array then causes a page fault for every 4 KB.
    After it has seen a block of up to 32 MB being freed, it keeps all smaller ones (see M_MMAP_THRESHOLD in mallopt).
    """
    np.empty(30_000_000, np.uint8)


class LevelSearch(LimitedSearch):
    """One search.

    `run` ends when a state settles the claim, when all states are searched, or when a limit is reached.
    """

    def __init__(
        self,
        space: Space,
        judge: ClaimEvaluator,
        budget: Budget,
        tell: Tell = None,
        roots: Sequence[int] | None = None,
        workers: int = 1,
    ) -> None:
        super().__init__(budget, tell)
        self.space = space
        self.judge = judge
        self.found: Found | None = None
        self.columns = Columns(space)
        self._threads = Threads(workers)
        self.effects = MoveEffects(self.columns, self._threads)
        self.answers = ClaimAnswers(self.columns, judge, self._threads)
        self._seen = SplitKeyTable(self._threads)
        self._links: list[tuple[Links, Numbers]] = []  # of each level: parents and effects
        self._roots = list(roots or [space.initial])
        self._distinct = self._generated = len(self._roots)
        self._left_out = 0
        self._chunk = self._usual_chunk = CHUNK * min(workers, MOST_CHUNKS)
        self._unexpanded = 0  # states of the second to last level that are not expanded yet
        self._next: list[Level] = []

    @property
    def progress(self) -> Progress:
        """How far it has come."""
        found = sum(level.size for level in self._next)
        depth, frontier = max(len(self._links) + bool(found), 1), self._unexpanded + found
        progress = self._progress(self._distinct, self._generated, depth, frontier, self._left_out)
        return replace(progress, by_fingerprint=True)

    def run(self) -> None:
        """Search level by level. The result is in `found` and `stopped`."""
        with uncollected(), closing(self._threads), closing(self.answers):
            keep_freed_memory()
            try:
                level = self._first()
                over = self._is_settled(level)
                while not over and level.size and self.space.bound.goes_on_after(len(self._links)):
                    self._links.append((level.parents, level.effects))
                    self._next = [level.part(np.arange(0))]
                    over = self._expand(level)
                    level = joined(self._next, self._threads)
                    self._next = [level]
            except LimitReached as full:
                self.stopped = str(full)

    def _first(self) -> Level:
        rows = [self.columns.row(root) for root in self._roots]
        columns = [np.array(numbers, np.int32) for numbers in zip(*rows, strict=True)]
        fingerprints: Keys = np.array([fingerprint(root + 1) for root in self._roots], np.uint64)  # 0 is not a key
        self._seen.add([self._seen.split(fingerprints)])
        nothing = np.zeros(len(rows), np.uint32)
        return Level(columns, fingerprints, nothing, nothing.astype(np.int32))

    def _expand(self, level: Level) -> bool:
        """Find the next level, in chunks. Returns True when the search is over."""
        rows = np.arange(level.size)
        if self.judge.prune:
            rows = rows[~self.answers.ask(level.columns, self.judge.prunes)]
            level = level.part(rows)
        start = 0
        while start < len(rows):
            chunk, begun = rows[start : start + min(self._chunk, self._before_the_limit())], self.budget.clock()
            part = level.part(slice(start, start + len(chunk)))
            start += len(chunk)
            self._unexpanded = len(rows) - start
            try:
                fresh = self._successors(part, chunk)
            except RuleRaised:
                self._stop_at_raise(part, chunk)
                return True
            self._distinct += fresh.size
            self._next.append(fresh)
            if self._is_settled(fresh) or self._spent():
                return True
            self._chunk = self._next_chunk(self._usual_chunk, len(chunk), begun)
        return False

    def _before_the_limit(self) -> int:
        """Rows to expand if the limit of states is near, so that the search does not go far beyond it."""
        most = self.budget.states
        return self._chunk if most is None else max(CHUNK // 4, (most - self._distinct) // 2)

    def _successors(self, level: Level, rows: Rows) -> Level:
        """The new states that these states lead to, without duplicates."""
        pieces = self.effects.moves(level.columns, level.fingerprints, lambda m: (m, self._seen.split(m.fingerprints)))
        self._generated += sum(moves.number for moves, _ in pieces)
        fresh = self._seen.add([split for _, split in pieces])
        new = self._threads.map(lambda n: pieces[n][0].only(fresh[n]), range(len(pieces)), sum(map(len, fresh)))
        out_of, effects, fingerprints = map(np.concatenate, zip(*new, strict=True))
        columns = self.effects.after(level.columns, out_of, effects)
        parents = rows.take(out_of).astype(np.uint32)
        return self._within_copies(Level(columns, fingerprints, parents, effects.astype(np.int32)))

    def _within_copies(self, level: Level) -> Level:
        """Leave out the states with too many equal messages in flight."""
        if not self.space.network.guard:
            return level
        nodes = range(len(self.columns.nodes))
        elements = len(nodes) * level.size
        crowded = self._threads.map(lambda node: self.columns.crowded(node, level.columns[node]), nodes, elements)
        within = np.flatnonzero(~np.any(crowded, 0))
        self._left_out += level.size - len(within)
        return level if len(within) == level.size else level.part(within)

    def _is_settled(self, level: Level) -> bool:
        rows = np.flatnonzero(self.answers.ask(level.columns, self.judge.settles))
        for index, state in zip(rows.tolist(), self.columns.states(level.columns, rows), strict=True):
            if self.judge.decides(state):
                root, trail = self._trail_to(level, index, index, len(self._links))
                self.found = Found(state, trail, root=root)
                return True
        return False

    def _stop_at_raise(self, level: Level, rows: Rows) -> None:
        """A rule raised.

        Find the first state from which one raises, which need not be the one that was asked first, and stop.
        """
        states = self.columns.states(level.columns, np.arange(level.size))
        index, state, broken = next(
            (index, state, broken) for index, state in enumerate(states) if (broken := raised(self.space, state))
        )
        root, trail = self._trail_to(level, index, int(rows[index]), len(self._links) - 1)
        self.found = Found(state, (*trail, broken.choice), broken.failure, root)

    # -- trails -------------------------------------------------------------------------------------------------------

    def _trail_to(self, level: Level, index: int, row: int, length: int) -> tuple[int, tuple[Choice, ...]]:
        """The state in which the search began, and the choices from there to this state.

        This state is row `row` of the level at depth `length`.
        """
        effects: list[int] = []
        parent, effect = level.parents[index], level.effects[index]
        for parents, found in reversed(self._links[:length]):
            effects.append(int(effect))
            row, parent, effect = int(parent), parents[parent], found[parent]
        state, choices = self._roots[row], []
        for number in reversed(effects):
            move = self.effects.move(number, state)
            state = self.space.after(state, move)
            choices.append(move.choice)
        return self._roots[row], tuple(choices)
