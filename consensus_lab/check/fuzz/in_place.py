"""Runs each step on the process itself, as a real host does: no copy, no comparison, nothing remembered.

`cached_nodes` pays for a step that it has not seen yet with a copy of the process and a comparison of all its fields,
which take five times as long as the rule. That is worth it while most steps repeat. In a replicated log they do not, so
a campaign changes to these nodes after its first runs.

A seed is the same run on both, with one exception. If two fields of a process hold one list, a copy makes two lists of
it, and here it stays one. A `World` copies, so a seed that fails here is always repeated on `CachedNodes`.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable
from typing import Any

from consensus_lab.check.fuzz.events import Delivery, DiskSync, Event, Timeout
from consensus_lab.check.fuzz.nodes import Beginning, NodeEngine, NodeState, Performed, Step
from consensus_lab.check.incremental.observed import InternedSequence, Item
from consensus_lab.check.incremental.snapshots import Snapshot
from consensus_lab.kernel import Address, Cast, Node

MOST_STEPS = 200_000
"""After so many steps the journals and decisions of old runs are forgotten, and with them the answers of the claims."""
NOTHING: Performed = ([], (), (), (), None)


class NodesInPlace(NodeEngine):
    """Each run gets its own states, and a step changes one of them."""

    def __init__(self, cast: Cast) -> None:
        super().__init__(cast)
        self._taken_steps = 0
        self._beginning = super().begin()

    @property
    def is_full(self) -> bool:
        return self._taken_steps > MOST_STEPS

    def begin(self) -> Beginning:
        first = self._beginning.states.items()
        states = {me: self._state(me, state.node and state.node.copy(), state.timers) for me, state in first}
        return self._beginning._replace(states=states)

    def _state(self, address: Address, node: Node | None, timers: Iterable[Timeout]) -> NodeState:
        state = NodeState(address, node, set(timers))
        state.snapshot = Snapshot()
        return state

    def _item(self, item: Any, content: Any, by: Address = "") -> Item:
        """The journals and decisions of a service differ from run to run, so nobody gains from comparing them."""
        return (None, item) if self.cast.service else super()._item(item, content, by)

    def step(self, before: NodeState, event: Event, journal: InternedSequence) -> Step:
        self._taken_steps += 1
        node, timers, snapshot = before.node, before.timers, before.snapshot
        assert isinstance(timers, set), "each run has its own"
        assert snapshot is not None, "`_state` gives one to each"
        if node is None:
            return super().step(before, event, journal)
        records: tuple[Hashable, ...] = ()
        if isinstance(event, Delivery):
            snapshot.may_differ = True
            free = self._handle(node, event.sender, event.message, event)
        elif isinstance(event, Timeout):
            snapshot.may_differ = True
            timers.discard(event)
            free = self._handle(node, event.node, event.timer, event)
        elif isinstance(event, DiskSync):
            records = node.take_records(event.choice.only or None)
            free = node.durable(len(records))
        else:
            return super().step(before, event, journal)
        had_work, before.unwritten = bool(before.unwritten), len(node.unwritten)
        sent, timers_set, stopped, decided, activity = self._performed(node.me, free, timers) if free else NOTHING
        disk, written = bool(before.unwritten) - had_work, self._items(records) if records else ()
        return tuple.__new__(Step, (before, sent, timers_set, stopped, disk, written, decided, activity))
