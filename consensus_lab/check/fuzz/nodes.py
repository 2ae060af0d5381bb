"""Computes the effect of an event on a node: its next state, and its messages, timers, records and decisions.

The kernel's `Node` runs the rule, and `NodeEngine` sorts the rule's effects into a `StepResult`. `sim.draft` and
`sim.faults` define what effects and faults mean, and tests/check/fuzz/test_agreement.py compares every step with a
`World`.

There are three engines, which compute the same steps:

- `NodeEngine` runs each step on a copy of the process, so the old state stays valid. Most rules touch only a few of a
  process's containers, so `lazy_copy` copies a container only when the rule reads it. The other containers are shared
  by many states, and are compared only once (see `engine.freeze`). States are interned: equal states are one object.
- `CachedNodes` also remembers each step, so that it need not run the rule again.
- `NodesInPlace` changes the process itself, which is faster when few steps repeat.

A node's journal is not part of its `NodeState`. A running node cannot read its disk, so the journal matters only when
the node restarts. Two nodes that differ only in their journals can therefore share their cached steps.

Messages, timers, records and decisions are the protocol's own objects, so their type is `Any`.
"""

from collections.abc import Hashable, Iterable, Sequence
from dataclasses import dataclass, fields, is_dataclass
from functools import cache, lru_cache
from typing import Any, NamedTuple

from consensus_lab.check.engine.freeze import freeze_message, freeze_pending, freeze_process
from consensus_lab.check.engine.local_states import LocalStates, NotDeterministic, Packet, Repeater, RuleRaised, ignores
from consensus_lab.check.incremental import InternedSequence, Item, ObservedNode, Snapshot
from consensus_lab.kernel import (
    CLIENT,
    Address,
    CancelTimer,
    Cast,
    Decide,
    Decision,
    Disconnected,
    Effect,
    Force,
    Node,
    Note,
    Recovered,
    Send,
    SetTimer,
)
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.kernel.failure import unknown_receiver_error
from consensus_lab.kernel.notation import render
from consensus_lab.kernel.state.copying import as_received
from consensus_lab.sim import Choice, Crash, Deliver, Fire, Recover, RuleFailed, Submit, Sync, World
from consensus_lab.sim.append_only import Growing
from consensus_lab.sim.coverage import watcher
from consensus_lab.sim.lazy_copy import completed, lazy_copy
from consensus_lab.sim.machine import Armed, Disk, Machine, booted, microseconds
from consensus_lab.user_code.breakpoints import breakpoints

# -- events ------------------------------------------------------------------------------------------------------------
# Events are compared by identity, which makes them fast dictionary keys. So code that uses them as keys must create
# only one object for each distinct event. The `choice` of an event is the same event in the form that the stepping
# simulator (`World`) accepts. A run is recorded as a list of choices, so that a `World` can replay it.


class Delivery:
    """The arrival of a message. On a connection, that is always the oldest message in flight."""

    __slots__ = ("link", "message", "sender", "to")

    def __init__(self, sender: Address, to: Address, message: Any) -> None:
        self.sender = sender
        self.to = to
        self.message = message
        self.link = (sender, to)

    @property
    def choice(self) -> Choice:
        return Deliver(self.sender, self.to, self.message)


class Request(Delivery):
    """The arrival of a client's request."""

    __slots__ = ()

    @property
    def choice(self) -> Choice:
        return Submit(self.to, self.message)


@dataclass(slots=True, eq=False)
class Timeout:
    """A timer of a node fires."""

    node: Address
    timer: Any

    @property
    def choice(self) -> Choice:
        return Fire(self.node, self.timer)


@dataclass(slots=True, eq=False)
class DiskSync:
    """A node's unwritten records become durable: the first `choice.only` of them, or all of them if that is 0."""

    choice: Sync


@dataclass(slots=True, eq=False)
class NodeCrash:
    """A node loses its memory, and some of the records that are not durable yet."""

    choice: Crash


@dataclass(slots=True, eq=False)
class Restart:
    """A node starts again and reads its journal."""

    choice: Recover


Event = Delivery | Timeout | DiskSync | NodeCrash | Restart
"""Something that happens to one node."""


@cache
def disk_sync(node: Address, only: int = 0) -> DiskSync:
    """Return the event in which a disk writes its first `only` records, or all of them if that is 0.

    Equal arguments give the same object.
    """
    return DiskSync(Sync(node, only))


@cache
def node_crash(node: Address, kept: int, torn: bool) -> NodeCrash:
    """Return the event for a crash. Equal arguments give the same object.

    The first `kept` of the node's unwritten records survive. With `torn`, half of the next one reaches the disk, too.
    """
    return NodeCrash(Crash(node, kept, torn))


# -- states and steps --------------------------------------------------------------------------------------------------

TimerSetting = tuple[Timeout, int, int]
"""A timer that was set, as (event, min_wait, span). It fires after `min_wait` to `min_wait + span` microseconds."""


class NodeState(ObservedNode):
    """One node at one moment, without its journal. `node` and `process` are None while the node is down."""

    __slots__ = ("node", "steps", "timers", "unwritten")

    def __init__(self, address: Address, node: Node | None, timers: frozenset[Timeout] | set[Timeout]) -> None:
        super().__init__(address, node.process if node else None)
        self.node = node
        self.timers = timers  # the timers that are running
        self.unwritten = len(node.unwritten) if node else 0  # the number of records that are not durable yet
        self.steps: dict[object, StepResult] = {}  # `CachedNodes` stores the steps from this state here, by their event


class Activity(NamedTuple):
    """How much a node has written and answered in one step.

    The statistics count this. Some faults also wait for it, for example to cut a server off just when it writes.
    """

    records: int  # records added to the journal, whether forced or not
    forced: int  # records that were forced
    answers: int  # messages sent to CLIENT


class StepResult(NamedTuple):
    """The effect of one event: the next state of the node, and its messages, timers, records and decisions."""

    after: NodeState
    sent: Sequence[Delivery] = ()
    timers_set: tuple[TimerSetting, ...] = ()
    timers_stopped: tuple[Timeout, ...] = ()
    busy_disk_change: int = 0  # +1 if the disk was idle and has records to write, -1 if it has become idle, else 0
    written: tuple[Item, ...] = ()  # the records that have become durable
    decided: tuple[Item, ...] = ()  # the new decisions; an `Item` is a value with a key for comparing it
    activity: Activity | None = None  # None if the node has neither added a record nor answered


SortedEffects = tuple[list[Delivery], tuple[TimerSetting, ...], tuple[Timeout, ...], tuple[Item, ...], Activity | None]
"""The fields of a `StepResult` that follow from the effects: (sent, timers_set, timers_stopped, decided, activity).
It is a plain tuple for speed."""


# -- steps on copies ---------------------------------------------------------------------------------------------------


class NodeEngine:
    """Computes the steps of one cast's nodes, each on a copy of the process. One engine serves many runs.

    The attributes whose names begin with `first_` describe how the cast starts, exactly as in a `World`.
    """

    def __init__(self, cast: Cast) -> None:
        self.cast = cast
        # Events are compared by identity, so all runs share these objects.
        self.syncs = {address: disk_sync(address) for address in cast.addresses}
        self.restarts = {address: Restart(Recover(address)) for address in cast.addresses}
        self._valid_receivers = frozenset({CLIENT, *cast.addresses})
        self._nodes_that_handle_disconnects = {
            address for address, process in cast.processes.items() if process.hears(Disconnected)
        }
        self._interned_states: dict[Hashable, NodeState] = {}
        self._interned_timeouts: dict[Hashable, Timeout] = {}
        self._item_keys: dict[Hashable, int] = {}  # a number for each distinct record or decision
        self._steps_taken = 0
        self._read_start_from(World.of(cast))

    def _read_start_from(self, world: World) -> None:
        """Copy the initial journals, decisions, timers, states, messages and requests into the `first_` attributes."""
        self.first_journals = {address: InternedSequence() for address in self.cast.addresses}
        self._no_decisions = InternedSequence()
        decided = [self._item(decision, decision.value, decided_by=decision.node) for decision in world.decisions]
        self.first_decisions = self._no_decisions.plus(decided)

        self.first_timers: list[TimerSetting] = []
        self._first_states: dict[Address, NodeState] = {}
        for address, machine in world.machines.items():
            running_timers = []
            for armed in machine.timers:
                timeout = self.timeout(address, armed.timer)
                running_timers.append(timeout)
                span = armed.high - armed.low  # the timer fires after `low` to `high` microseconds
                self.first_timers.append((timeout, armed.low, span))
            self._first_states[address] = self._state(address, machine.node, frozenset(running_timers))

        self.first_sent = [
            self.delivery(envelope.sender, envelope.to, envelope.message) for envelope in world.network.flight
        ]
        self.first_requests = [self.delivery(CLIENT, receiver, request) for receiver, request in world.requests]

    # -- states --------------------------------------------------------------------------------------------------------

    def first_states(self) -> dict[Address, NodeState]:
        """Return the state in which each node begins a new run."""
        return dict(self._first_states)

    def _state(self, address: Address, node: Node | None, timers: frozenset[Timeout]) -> NodeState:
        """Return the one shared `NodeState` with these parts, and create it if it is new.

        The lookup key has a *frozen*, hashable copy of the node. Raises Unfreezable if a field has no such form.
        """
        frozen_node = None
        if node is not None:
            # `is_settled` promises that the process will not change any more, so its frozen fields may be cached.
            frozen_node = (freeze_process(node.process, is_settled=True), freeze_pending(node))
        key = (address, timers, frozen_node)
        state = self._interned_states.get(key)
        if state is None:
            state = NodeState(address, node, timers)
            self._interned_states[key] = state
        return state

    @property
    def is_full(self) -> bool:
        """Whether this engine holds so much memory that the caller should `free` it and continue with a new one."""
        return False

    def free(self) -> None:
        """Break the reference cycles among states and steps, which the garbage collector would take seconds to find."""
        self._no_decisions.free()
        for journal in self.first_journals.values():
            journal.free()
        self._forget_steps()

    def _forget_steps(self) -> None:
        for state in self._interned_states.values():
            state.steps.clear()

    def forget_observations(self) -> None:
        """Delete what the invariant checker (`check.incremental`) has cached about the fields of each state."""
        for state in self._interned_states.values():
            state.observations.clear()

    # -- events --------------------------------------------------------------------------------------------------------

    def timeout(self, address: Address, timer: Any) -> Timeout:
        """Return the event in which this timer of this node fires. Equal timers give the same object."""
        # Most timers have no fields. Their class identifies them, which is much faster than freezing them.
        timer_class: type = type(timer)
        timeout = self._interned_timeouts.get((address, timer_class))
        if timeout is not None:
            return timeout
        # This timer has fields, or it is the first of its class at this node.
        identity = timer_class if _has_no_fields(timer_class) else freeze_message(timer)
        key = (address, identity)
        timeout = self._interned_timeouts.get(key)
        if timeout is None:
            timeout = Timeout(address, timer)
            self._interned_timeouts[key] = timeout
        return timeout

    def delivery(self, sender: Address, to: Address, message: Any) -> Delivery:
        """Return the event in which this message arrives."""
        if sender == CLIENT:
            return Request(sender, to, message)
        return Delivery(sender, to, message)

    def reset_notice(self, peer: Address, to: Address) -> Delivery | None:
        """Return the event that tells `to` that its connection to `peer` broke, or None if it has no rule for that."""
        if to not in self._nodes_that_handle_disconnects:
            return None
        return self.delivery(peer, to, Disconnected(peer))

    # -- steps ---------------------------------------------------------------------------------------------------------

    def step(self, before: NodeState, event: Event, journal: InternedSequence) -> StepResult:
        """Compute what an event does to a node with this state and journal. Raises RuleRaised if a rule raises."""
        if isinstance(event, NodeCrash):
            assert before.node is not None, "a node that is down cannot crash"
            surviving_records = before.node.unwritten[: event.choice.kept]
            return self._make_step(before, node=None, timers=(), effects=(), durable_records=surviving_records)
        if isinstance(event, Restart):
            return self._restart(before, event, journal)
        if isinstance(event, Delivery) and ignores(before.process, event.message):
            return StepResult(after=before, sent=[])

        assert before.node is not None, "a node that is down handles nothing"
        # The copy is lazy: each list or dict is copied only when the rule reads it. Without `few=0`, a process with
        # only a few of them would be copied at once.
        process_copy = lazy_copy(before.node.process, few=0)
        node = before.node.copy(process_copy)
        if isinstance(event, DiskSync):
            records = node.take_records(event.choice.only or None)  # the first `only` records; 0 means all
            released_effects = node.durable(len(records))  # the messages and decisions that waited for them
            return self._make_step(before, node, before.timers, released_effects, durable_records=records)
        if isinstance(event, Timeout):
            effects = self._run_rule(node, event.node, as_received(event.timer, process_copy), event)
            return self._make_step(before, node, before.timers - {event}, effects)
        effects = self._run_rule(node, event.sender, as_received(event.message, process_copy), event)
        return self._make_step(before, node, before.timers, effects)

    def _run_rule(self, node: Node, sender: Address, message: Any, event: Event) -> tuple[Effect, ...]:
        """Run the node's rule, that is its handler, for a message. Return the effects that need not wait for the disk.

        Raises RuleRaised if the rule raises an exception, or sends to an address that does not exist.
        """
        try:
            all_effects, immediate_effects = node.handle(sender, message)
            for effect in all_effects:
                if type(effect) is Send and effect.to not in self._valid_receivers:
                    raise unknown_receiver_error(effect.to, self.cast.processes, node.process, node.rule)
        except (Exception, SystemExit, TimeLimit) as error:  # a `World` catches the same exceptions
            # If no rule was chosen, the error came from the method that chooses it.
            method_name = node.rule.method if node.rule else "rule_for"
            process = completed(node.process)  # turns a lazy copy into an ordinary process
            failure = RuleFailed(node.me, process, method_name, render(message), error)
            failure.__cause__ = error
            raise RuleRaised(event.choice, failure) from error
        return immediate_effects

    def _restart(self, before: NodeState, event: Restart, journal: InternedSequence) -> StepResult:
        """Replay the journal into a fresh process, and then run the process's rule for `Recovered`, if it has one."""
        address = before.address
        try:
            node = booted(address, self.cast.fresh(address), Growing(journal.items))  # `Growing` is an immutable list
        except RuleFailed as failure:
            raise RuleRaised(event.choice, failure) from failure
        effects: tuple[Effect, ...] = ()
        if node.process.hears(Recovered):
            effects = self._run_rule(node, address, Recovered(), event)
        return self._make_step(before, node, timers=(), effects=effects)

    def _make_step(
        self,
        before: NodeState,
        node: Node | None,
        timers: Iterable[Timeout],
        effects: Iterable[Effect],
        durable_records: Iterable[Any] = (),
    ) -> StepResult:
        """Build the step that leads from the state `before` to `node`, which is None after a crash.

        `timers` are the timers that are running before the `effects` are applied.
        """
        running_timers = set(timers)
        sorted_effects = self._sort_effects(before.address, effects, running_timers)
        sent, timers_set, timers_stopped, decided, activity = sorted_effects
        if node is None:
            timers_stopped = tuple(before.timers)  # a crash stops all timers
        else:
            node.process = completed(node.process)  # turns a lazy copy into an ordinary process
        after = self._state(before.address, node, frozenset(running_timers))

        disk_was_busy = before.unwritten > 0
        disk_is_busy = after.unwritten > 0
        busy_disk_change = disk_is_busy - disk_was_busy  # +1 if it has become busy, -1 if it has become idle
        written = self._record_items(durable_records)
        return StepResult(after, sent, timers_set, timers_stopped, busy_disk_change, written, decided, activity)

    def _item(self, value: Any, content: Any, decided_by: Address = "") -> Item:
        """Return (key, value) for a record or a decision. The key is a small integer that is cheap to compare.

        Two values get the same key if their `content` and their `decided_by` are equal. Journals and lists of decisions
        use the keys to recognize a sequence that they have seen before.
        """
        identity = (decided_by, freeze_message(content))
        key = self._item_keys.setdefault(identity, len(self._item_keys))
        return key, value

    def _record_items(self, records: Iterable[Any]) -> tuple[Item, ...]:
        """Pair each record with its key for comparisons."""
        return tuple([self._item(record, content=record) for record in records])

    def _sort_effects(self, address: Address, effects: Iterable[Effect], running_timers: set[Timeout]) -> SortedEffects:
        """Sort the effects of one step by their kind, and update `running_timers` in place.

        This runs for every step, so it is written for speed. A `match` statement would take four times as long.
        """
        sent: list[Delivery] = []
        timer_effects: list[SetTimer | CancelTimer] = []
        decided: tuple[Item, ...] = ()
        records = 0
        forced = 0
        answers = 0
        for effect in effects:
            if type(effect) is Send:
                if effect.to == CLIENT:
                    answers += 1  # a message to the outside world is only counted, and never delivered
                else:
                    sent.append(self.delivery(address, effect.to, effect.message))
            elif type(effect) is SetTimer or type(effect) is CancelTimer:
                timer_effects.append(effect)
            elif type(effect) is Decide:
                decision = Decision(address, effect.value)
                decided += (self._item(decision, effect.value, address),)
            elif type(effect) is not Note:  # only Append and Force are left
                records += 1
                if type(effect) is Force:
                    forced += 1

        activity = None
        if records or answers:
            activity = tuple.__new__(Activity, (records, forced, answers))  # a faster way to call Activity(...)
        if not timer_effects:
            return sent, (), (), decided, activity
        timers_set, timers_stopped = self._apply_timer_effects(address, timer_effects, running_timers)
        return sent, timers_set, timers_stopped, decided, activity

    def _apply_timer_effects(
        self, address: Address, effects: Sequence[SetTimer | CancelTimer], running_timers: set[Timeout]
    ) -> tuple[tuple[TimerSetting, ...], tuple[Timeout, ...]]:
        """Update `running_timers`, and return the timers that the effects have set and the timers that they stopped.

        The run draws a duration for each timer in the order in which it is returned here. So that order must not depend
        on the iteration order of a set: restarted timers come first, and then the timers that were not running.
        """
        first_effect = effects[0]
        if len(effects) == 1 and type(first_effect) is SetTimer:  # a shortcut for the most common case
            timeout = self.timeout(address, first_effect.timer)
            min_wait, span = _min_wait_and_span(first_effect.low, first_effect.high)
            running_timers.add(timeout)
            setting = (timeout, min_wait, span)
            return (setting,), ()  # one timer is set, and none is stopped

        restarted: dict[Timeout, TimerSetting] = {}
        started: dict[Timeout, TimerSetting] = {}
        stopped: tuple[Timeout, ...] = ()
        for effect in effects:
            timeout = self.timeout(address, effect.timer)
            if isinstance(effect, SetTimer):
                min_wait, span = _min_wait_and_span(effect.low, effect.high)
                settings = restarted if timeout in running_timers else started
                settings[timeout] = (timeout, min_wait, span)
            else:
                stopped += (timeout,)
                running_timers.discard(timeout)
                restarted.pop(timeout, None)
                started.pop(timeout, None)
        running_timers.update(started)
        return (*restarted.values(), *started.values()), stopped


@lru_cache(maxsize=1024)
def _min_wait_and_span(low: float, high: float) -> tuple[int, int]:
    """Convert a timer's range from seconds to microseconds: its shortest wait, and how much longer it may take."""
    min_wait = microseconds(low)
    return min_wait, microseconds(high) - min_wait


@cache
def _has_no_fields(message_class: type) -> bool:
    return is_dataclass(message_class) and not fields(message_class)


# -- cached steps ------------------------------------------------------------------------------------------------------

MOST_STEPS = 400_000
"""The capacity of the cache of steps. A step takes 2 to 5 KB."""
MOST_STEPS_THAT_DO_NOT_REPEAT = 20_000
"""The capacity of a cache that misses more than half of the time, and so is not worth much memory."""
MOST_MISSES = 0.4
"""A campaign abandons the cache if it misses for more than this fraction of all steps, plus FIRST_MISSES."""
FIRST_MISSES = 300
"""The misses that are forgiven because the cache starts empty. Staying with the cache for that long has a second use:
it computes the first steps twice, and so notices rules that are not deterministic."""


class CachedNodes(NodeEngine):
    """Computes each step once and remembers it, so that most steps of a campaign are a dictionary lookup.

    What an event does to a node depends only on the node's state and on the event, and the seeds of a small cast reach
    the same states again and again. With the default cast of Paxos, six of seven steps are cached after 800 seeds. In a
    replicated log with many requests, however, most steps are new: see `misses_too_often`.
    """

    def __init__(self, cast: Cast) -> None:
        self.cached_steps = 0  # this is also the number of cache misses
        self._interned_deliveries: dict[Hashable, Delivery] = {}
        self._repeater = Repeater()
        # The model checker's table of states. It is needed only while somebody measures the coverage of the rules.
        self._coverage_states: LocalStates | None = None
        if watcher.get() is not None:
            self._coverage_states = LocalStates(cast, remembers=False)  # its states leave out decisions
        super().__init__(cast)

    def __del__(self) -> None:
        # If a node's state never repeats, the cached steps link all states of a run into one long chain. Python would
        # free that chain by recursion, which overflows the stack of a browser.
        if hasattr(self, "_interned_states"):  # An error may have ended the constructor early.
            self._forget_steps()

    @property
    def is_full(self) -> bool:
        """Whether the cache has reached its capacity, which is smaller if the cache misses most of the time."""
        worthwhile_size = max(MOST_STEPS_THAT_DO_NOT_REPEAT, self._steps_taken // 2)
        return self.cached_steps > min(MOST_STEPS, worthwhile_size)

    @property
    def misses_too_often(self) -> bool:
        """Whether so few steps repeat that the campaign should switch to `NodesInPlace`."""
        if self._coverage_states is not None:
            return False  # only this engine can measure coverage
        return self.cached_steps > self._steps_taken * MOST_MISSES + FIRST_MISSES

    def delivery(self, sender: Address, to: Address, message: Any) -> Delivery:
        """Return the same event for equal messages, so that the event can serve as a key of the cache."""
        key = (sender, to, freeze_message(message))
        delivery = self._interned_deliveries.get(key)
        if delivery is None:
            delivery = super().delivery(sender, to, message)
            self._interned_deliveries[key] = delivery
        return delivery

    def step(self, before: NodeState, event: Event, journal: InternedSequence) -> StepResult:
        """Look the step up, or compute and cache it. Raises NotDeterministic if a rule gives two different results."""
        self._steps_taken += 1
        key = (event, journal) if isinstance(event, Restart) else event  # only a node that restarts reads its journal
        step = before.steps.get(key)
        if step is not None:
            return step

        step = super().step(before, event, journal)
        before.steps[key] = step
        self.cached_steps += 1
        # A cache is correct only for deterministic rules. To test that, the first steps of a user's process are
        # computed twice. The repeater keeps count, and says whether this is one of them.
        if self._repeater.wants(before.process):
            with breakpoints():  # A debugger has already stopped in this step.
                second_result = super().step(before, event, journal)
            if step != second_result:
                raise NotDeterministic.of_step(before.process, event.choice)
        if self._coverage_states is not None:
            _count_coverage(self._coverage_states, before, event, journal)
        return step


def _count_coverage(checker_states: LocalStates, before: NodeState, event: Event, journal: InternedSequence) -> None:
    """Let the model checker take the same step, because it counts the rules and effects that a step reaches."""
    # The checker wants a `Machine`: the node with its disk, its running timers, and a number for each effect that is
    # held back for the disk. Coverage does not depend on these numbers or on any time, so they are all 0.
    timers = tuple(Armed(serial=0, timer=timeout.timer, low=0, high=0, since=0) for timeout in before.timers)
    held_count = len(before.node.held) if before.node else 0
    machine = Machine(before.node, Disk(Growing(journal.items)), timers, held=(0,) * held_count)
    checker_state = checker_states.find(before.address, machine, decided=())
    packet = Packet(event.sender, event.to, event.message) if isinstance(event, Delivery) else None
    checker_states.step(checker_state, event.choice, packet)


# -- steps in place ----------------------------------------------------------------------------------------------------

MOST_STEPS_IN_PLACE = 200_000
"""After this many steps the engine is replaced. That frees the journals and decisions of old runs, and the cached
results of the invariants."""
NO_EFFECTS: SortedEffects = ([], (), (), (), None)
"""A step that sends nothing, sets and stops no timer, decides nothing, and writes nothing."""


class NodesInPlace(NodeEngine):
    """Runs each step on the process itself, as a real host does. Nothing is copied, compared or remembered.

    For each new step, `CachedNodes` copies the process and compares all its fields, which takes five times as long as
    the rule. That pays off while most steps repeat. In a replicated log they do not, so a campaign switches to this
    engine after its first runs.

    A seed gives the same run on both engines, with one exception. If one of the library's classes keeps a list in two
    fields, a copy turns it into two lists, whereas here it stays one. A `World` copies, so a seed that fails here is
    always repeated on `CachedNodes`.
    """

    @property
    def is_full(self) -> bool:
        return self._steps_taken > MOST_STEPS_IN_PLACE

    def first_states(self) -> dict[Address, NodeState]:
        """Give a new run its own copies of the initial states, because the run will change them."""
        states = {}
        for address, initial in self._first_states.items():
            node = initial.node.copy() if initial.node else None
            states[address] = self._state(address, node, initial.timers)
        return states

    def _state(self, address: Address, node: Node | None, timers: Iterable[Timeout]) -> NodeState:
        """Create a mutable state. Its snapshot lets the invariants find out which fields a step has changed."""
        state = NodeState(address, node, set(timers))
        state.snapshot = Snapshot()
        return state

    def _item(self, value: Any, content: Any, decided_by: Address = "") -> Item:
        if self.cast.service:
            # The clients of a service make random requests, so journals and decisions hardly ever repeat. Computing a
            # key to recognize equal ones would be wasted time.
            return None, value  # no key
        return super()._item(value, content, decided_by)

    def step(self, before: NodeState, event: Event, journal: InternedSequence) -> StepResult:
        """Apply an event to the state itself. Only a crash and a restart create a new state."""
        self._steps_taken += 1
        state = before
        node = state.node
        assert isinstance(state.timers, set), "`_state` gives each state a mutable set of timers"
        assert state.snapshot is not None, "`_state` gives each state a snapshot"
        if node is None:  # the event is a restart
            return super().step(state, event, journal)

        durable_records: tuple[Hashable, ...] = ()
        if isinstance(event, Delivery):
            state.snapshot.may_differ = True  # tells the invariants that the rule may change fields
            effects = self._run_rule(node, event.sender, event.message, event)
        elif isinstance(event, Timeout):
            state.snapshot.may_differ = True
            state.timers.discard(event)
            effects = self._run_rule(node, event.node, event.timer, event)
        elif isinstance(event, DiskSync):
            durable_records = node.take_records(event.choice.only or None)  # the first `only` records; 0 means all
            effects = node.durable(len(durable_records))  # the messages and decisions that waited for them
        else:  # the event is a crash
            return super().step(state, event, journal)

        disk_was_busy = state.unwritten > 0
        state.unwritten = len(node.unwritten)
        disk_is_busy = state.unwritten > 0
        busy_disk_change = disk_is_busy - disk_was_busy  # +1 if it has become busy, -1 if it has become idle

        sorted_effects = self._sort_effects(node.me, effects, state.timers) if effects else NO_EFFECTS
        sent, timers_set, timers_stopped, decided, activity = sorted_effects
        written = self._record_items(durable_records) if durable_records else ()
        step_fields = (state, sent, timers_set, timers_stopped, busy_disk_change, written, decided, activity)
        return tuple.__new__(StepResult, step_fields)  # a faster way to call Step(...)
