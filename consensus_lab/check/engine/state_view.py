"""The view that a claim has of a state: a kernel `View` made from local states.

Of a million states most look the same to a claim, which sees neither timers nor messages. So it is asked once for each
visible part of a state. Whether anything is in flight, and how many faults and timeouts there were, belongs to that
part only if some claim reads it. A search that learns this late begins again: see `kept`.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Mapping, Sequence
from typing import Any, NoReturn, TypeVar

from consensus_lab.check.engine.aspects import (
    MOST_ORDERS,
    WHOLE_ORDER,
    Aspect,
    AspectNotTracked,
    Aspects,
    AtLeast,
    Ordered,
    is_shipped,
    orders_in,
    try_other_decisions,
)
from consensus_lab.check.engine.freeze import freeze, freeze_message, freeze_process
from consensus_lab.check.engine.local_states import LocalState
from consensus_lab.check.engine.packed_state import RESTING
from consensus_lab.check.engine.state_space import LOCAL_BITS, Space
from consensus_lab.kernel import Address, Cast, Decision, Process
from consensus_lab.kernel.invariant import Commute, Unseen
from consensus_lab.sim.world import lacks

T = TypeVar("T")
Sees = Callable[[Process], object]
"""The part of a process that the claims read, as a value: see `explore`."""
LOCAL_MASK = (1 << LOCAL_BITS) - 1
NOT_IN_A_SET: dict[Aspect, str] = {
    "at_rest": "the messages in flight, which a set network does not keep",
    "faults": "the faults of the run, which a set network does not count",
}


class StateView:
    """The view that claims have of one state (a kernel `View`).

    Without a decision order, the decisions of each node are in its own order, node after node in the cast's order, and
    the same decision twice in a row counts once, unless a claim can tell the difference.
    """

    def __init__(self, viewer: StateViewer, visible: int, locals_: Sequence[LocalState]) -> None:
        self._viewer = viewer
        self._sight = visible
        self._locals = locals_
        self._derived: dict[Hashable, Any] = {}
        self.read_decisions = False

    @property
    def cast(self) -> Cast:
        return self._viewer.space.cast

    @property
    def processes(self) -> Mapping[Address, Process]:
        return {local.me: local.process for local in self._locals if local.process is not None}

    @property
    def decisions(self) -> Sequence[Decision]:
        self.read_decisions = True
        history = self._viewer.space.decision_order
        if history:
            return history.decisions(self._sight)
        return [Decision(local.me, value) for local in self._locals for value in local.decided]

    @property
    def chronicle(self) -> Sequence[Decision]:
        if not self._viewer.space.has_chronicle:
            raise AspectNotTracked(WHOLE_ORDER)
        return self.decisions

    def chronicle_up_to(self, commute: Commute) -> Sequence[Decision]:
        aspects = self._viewer.aspects
        if Ordered(commute) not in aspects and WHOLE_ORDER not in aspects:
            raise AspectNotTracked(Ordered(commute) if len(orders_in(aspects)) < MOST_ORDERS else WHOLE_ORDER)
        return self.decisions

    def journal(self, address: Address) -> Sequence[Any]:
        if not self._viewer.has_journals:
            raise Unseen("whole journals, which a search for cycles does not keep here", "use fuzz")
        return next(local.machine.disk.records for local in self._locals if local.me == address)

    @property
    def at_rest(self) -> bool:
        self._viewer.ask("at_rest")
        return bool(self._sight & RESTING) and not any(local.machine.unwritten for local in self._locals)

    @property
    def faults(self) -> int:
        self._viewer.ask("faults")
        space = self._viewer.space
        return space.past.faults + sum(field.read(self._sight) for field in space.used.values() if field)

    @property
    def undisturbed(self) -> bool:
        return not self.faults

    @property
    def timeouts(self) -> int:
        self._viewer.ask("timeouts")
        space, counted = self._viewer.space, self.counted_timeouts
        if space.bound.timeouts is None and counted == space.most_timeouts:
            return AtLeast(space.past.timeouts + counted, space.past.timeouts)  # type: ignore[return-value]
        return space.past.timeouts + counted

    @property
    def counted_timeouts(self) -> int:
        """The timeouts since the search began, as far as it counts them."""
        field = self._viewer.space.timeouts
        return field.read(self._sight) if field else 0

    def derive(self, summary: Callable[..., T], *about: Hashable) -> T:
        if (summary, about) not in self._derived:
            self._derived[summary, about] = summary(self, *about)
        derived: T = self._derived[summary, about]
        return derived

    def __getattr__(self, name: str) -> NoReturn:
        lacks(name)


class StateViewer:
    """Makes views of states. `aspects`: what claims are known to read besides the nodes."""

    def __init__(self, space: Space, aspects: Aspects, sees: Sees | None = None, *, has_journals: bool = True) -> None:
        self.has_journals = has_journals
        self.space = space
        self.aspects = aspects
        self.reads_more_than_nodes = bool(aspects or space.decision_order)
        self.sees = sees
        shown = [*space.at.values(), *([space.decision_order.field] if space.decision_order else [])]
        if "faults" in aspects:
            shown += filter(None, space.used.values())
        if "timeouts" in aspects and space.timeouts:
            shown.append(space.timeouts)
        self.mask = sum(field.mask for field in shown)
        self.nodes = [(space.locals.known[address], field.offset) for address, field in space.at.items()]
        self.look: Callable[[LocalState], Hashable] | None = None  # see `learn`
        self.version = 0  # changes when local states that looked the same may not do so any more
        self._representatives: list[list[int]] = [[] for _ in space.at]  # by node and local state
        self._numbers: list[dict[Hashable, int]] = [{} for _ in space.at]

    def learn(self, look: Callable[[LocalState], Hashable]) -> None:
        """From now on local states look the same if `look` returns the same for them. Before, all of them counts."""
        self.look = look
        self.forget_looks()

    def forget_looks(self) -> None:
        """Claims read more than was known.

        The answers so far stay right: an answer depends only on what was read for it. But a part that was
        `representative` for a state need not be any more, so what was worked out with it must be asked again.
        """
        self.version += 1
        self._representatives = [[] for _ in self.nodes]
        self._numbers = [{} for _ in self.nodes]

    def ask(self, aspect: Aspect) -> None:
        """Note that a claim reads this. Raises AspectNotKept if it is not kept, and Unseen if it cannot be."""
        if aspect in NOT_IN_A_SET and self.space.bound.network == "set":
            raise Unseen(NOT_IN_A_SET[aspect], "leave out --network set")
        if aspect not in self.aspects:
            raise AspectNotTracked(aspect)

    def visible(self, state: int) -> int:
        """The part of this state that claims can see, as a number."""
        resting = "at_rest" in self.aspects and not state & self.space.network.mask
        return state & self.mask | (RESTING if resting else 0)

    def distinct(self, states: Sequence[int]) -> set[int]:
        """The distinct visible parts of these states. Faster than `visible` for each."""
        if "at_rest" in self.aspects:
            return set(map(self.visible, states))
        mask = self._useful_mask()
        return {state & mask for state in states}

    def _useful_mask(self) -> int:
        """The mask without the nodes whose local states, as far as they are known, all look the same."""
        mask = self.mask
        for node, (known, offset) in enumerate(self.nodes):
            self._first_equal(node, len(known) - 1)
            if len(self._numbers[node]) == 1:
                mask &= ~(LOCAL_MASK << offset)
        return mask

    def representative(self, visible: int, *nodes: int) -> int:
        """The first known visible part that looks the same to claims. With `nodes`: of these nodes only."""
        for node in nodes or range(len(self.nodes)):
            index = (visible >> self.nodes[node][1]) & LOCAL_MASK
            first = self._representatives[node]
            alike = first[index] if index < len(first) else self._first_equal(node, index)
            if alike != index:
                visible += (alike - index) << self.nodes[node][1]
        return visible

    def _first_equal(self, node: int, index: int) -> int:
        """The first local state of this node that looks the same as this one."""
        known, _ = self.nodes[node]
        while len(self._representatives[node]) <= index:
            local, version = known[len(self._representatives[node])], self.version
            look = self._visible_of(local)
            if version == self.version:  # otherwise the claims have just read more, and this begins again
                self._representatives[node].append(self._numbers[node].setdefault(look, local.index))
        return self._representatives[node][index]

    def _visible_of(self, local: LocalState) -> Hashable:
        """Everything that claims can see of a local state. Of its process: only what `sees` returns, if it is given."""
        waits = "at_rest" in self.aspects and bool(local.machine.unwritten)
        if self.look:
            return self.look(local), waits
        process = local.process
        seen = None if process is None else freeze(self.sees(process)) if self.sees else freeze_process(process)
        journal, decided = (tuple(map(freeze_message, items)) for items in (local.machine.disk.records, local.decided))
        return process is None, seen, journal, decided, waits

    def view_of(self, visible: int) -> StateView:
        """The view for this visible part."""
        return StateView(self, visible, self.locals_of(visible))

    def answer(self, visible: int, question: Callable[[Any], bool], code: object) -> bool:
        """Ask about this visible part. `code`: the claim's own function behind `question`."""
        view = self.view_of(visible)
        answer = question(view)
        if view.read_decisions and not is_shipped(code):
            try_other_decisions(view, question, answer, self.space.lacking)
        return answer

    def locals_of(self, visible: int) -> list[LocalState]:
        """The local state of each node."""
        return [known[(visible >> offset) & LOCAL_MASK] for known, offset in self.nodes]
