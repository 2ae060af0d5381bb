"""Measure how much of a protocol a search, a run or a test suite has reached.

It counts which message arrived in which state, which rules ran with which outcomes, and which faults struck. An outcome
is the effects that a rule asked for, and the new state. Lines of code are not counted: that would slow down every
step, and a rule has few lines but many outcomes. Any stream of steps can be measured.
"""

from collections import Counter
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import is_dataclass
from enum import Enum
from typing import Any, NamedTuple

from consensus_lab.kernel import CancelTimer, Cast, Effect, Process, Recovered, SetTimer, Start
from consensus_lab.kernel.notation import parts_of
from consensus_lab.sim import Choice, Deliver, Fire, Recover, Submit, World, WorldStep
from consensus_lab.sim.choice import content_of
from consensus_lab.sim.faults import Crash, Cut, Delay, Drop, Duplicate, Partition, Pause, Reset
from consensus_lab.sim.machine import booted

ANY = "any"
"""What a report calls the state of a process that has no field `state`."""
FAULTS = tuple(fault.verb for fault in (Crash, Pause, Drop, Duplicate, Delay, Cut, Partition, Reset))
EFFECT_NAMES: dict[type, str] = {SetTimer: "timer", CancelTimer: "cancel"}
"""The effects that a report does not call by the name of their class."""


class Pair(NamedTuple):
    """A message of this kind, received by a process of this class in this state. All three are given by name."""

    role: str
    state: str
    kind: str


class Coverage:
    """Counts of what was reached. In a run they count steps; in a search, different situations of one node.

    A *role* is the name of a class of processes.
    """

    def __init__(self) -> None:
        self.roles: dict[str, type[Process]] = {}
        self.pairs: Counter[Pair] = Counter()
        self.rules: Counter[tuple[str, str]] = Counter()  # by (role, rule)
        self.outcomes: Counter[tuple[str, str, str]] = Counter()  # by (role, rule, outcome)
        self.verbs: Counter[str] = Counter()  # the choices that were taken, by their verb
        self.struck: Counter[str] = Counter()  # the faults that the fuzzer has injected, by its names for them
        self._started: set[tuple[str, str]] = set()  # the (role, address) of each node whose Start was counted

    # -- counting -----------------------------------------------------------------------------------------------------

    def expect(self, cast: Cast) -> None:
        """Register the processes of a cast, so that the report can also name their rules that never ran.

        The rules for Start run before the first step, so we count them here, once for each node.
        """
        for address in cast.addresses:
            process = cast.fresh(address)
            role = type(process).__name__
            start_rule = process.rule_for(Start())
            self.roles.setdefault(role, type(process))
            if start_rule is not None and (role, address) not in self._started:
                self.pairs[Pair(role, _state_of(process), "Start")] += 1
                self.rules[role, start_rule.method] += 1
            self._started.add((role, address))

    def note(self, before: Process | None, step: WorldStep) -> None:
        """Count one step. `before` is the process that takes it, as it was before; None if its node was down."""
        self.verbs[step.choice.verb] += 1
        message = received_by(step.choice)
        process = before
        if isinstance(step.choice, Recover):  # the process gets Recovered after it has replayed its journal
            me = step.choice.node
            journal = step.world.machines[me].disk.records
            process = booted(me, step.world.cast.fresh(me), journal).process
        if message is None or process is None:
            return
        role = type(process).__name__
        rule = process.rule_for(message)
        self.pairs[Pair(role, _state_of(process), type(message).__name__)] += 1
        if rule is not None:
            self.rules[role, rule.method] += 1
            self.outcomes[role, rule.method, _outcome(process, step)] += 1

    # -- reporting ----------------------------------------------------------------------------------------------------

    def lines(self) -> Iterator[str]:
        """The whole report as text: a table and the outcomes for each role, and then the summary."""
        for role, process_class in self.roles.items():
            yield from self._table(role, process_class)
            for (outcome_role, rule, outcome), count in sorted(self.outcomes.items()):
                if outcome_role == role:
                    yield f"  {rule}: {outcome} ({count:,})"
            yield ""
        yield from self.summary()

    def summary(self) -> Iterator[str]:
        """How much was reached, and which rules never ran."""
        all_rules = []
        all_pairs = []  # each combination of a state and a message for which there is a rule
        for role, process_class in self.roles.items():
            methods = dict.fromkeys(rule.method for rule in process_class.RULES)  # a method may serve several rules
            all_rules += [(role, method) for method in methods]
            all_pairs += ruled_pairs(role, process_class)

        never_ran = [f"{role}.{method}" for role, method in all_rules if not self.rules[role, method]]
        line = f"rules:    {len(all_rules) - len(never_ran)} of {len(all_rules)} ran"
        yield f"{line}; never {', '.join(never_ran)}" if never_ran else line

        reached_pairs = [pair for pair in all_pairs if self.pairs[pair]]
        yield f"pairs:    {len(reached_pairs)} of {len(all_pairs)} (state, message) with a rule"
        yield f"outcomes: {len(self.outcomes)} different ones"

        faults = [verb for verb in FAULTS if self.verbs[verb]]
        faults += [name for name in sorted(self.struck) if name not in faults]  # those that the fuzzer has injected
        yield f"faults:   {', '.join(faults) or 'none'}"

    def _table(self, role: str, process_class: type[Process]) -> Iterator[str]:
        """A table with a row for each message and a column for each state."""
        pairs_with_rule = set(ruled_pairs(role, process_class))
        states = _states_in_rules(process_class)
        message_names = dict.fromkeys(rule.kind.__name__ for rule in process_class.RULES)  # each once, in order
        rows = [[role, *states]]
        for name in message_names:
            cells = [self._cell(Pair(role, state, name), pairs_with_rule) for state in states]
            rows.append([name, *cells])
        yield from _aligned(rows)

    def _cell(self, pair: Pair, pairs_with_rule: set[Pair]) -> str:
        """A cell of a table: how often a message arrived in a state. It is in parentheses if no rule handles it."""
        count = self.pairs[pair]
        if pair in pairs_with_rule:
            return f"{count:,}" if count else "never"
        return f"({count:,})" if count else "·"


LEGEND = (
    "A number shows how often a rule ran for this message in this state; never: a rule exists but never ran; "
    "(number): the message arrived but has no rule; ·: it never arrived and has no rule."
)


def ruled_pairs(role: str, kind: type[Process]) -> list[Pair]:
    """Every pair of a state and a message for which a class of processes has a rule."""
    pairs = []
    for rule in kind.RULES:
        if rule.when:
            states = [state_name(state) for state in rule.when]
        elif rule.kind is Start:  # it can arrive only in the initial state
            states = [_state_of(kind)]
        else:
            states = _states_in_rules(kind)
        pairs += [Pair(role, state, rule.kind.__name__) for state in states]
    return list(dict.fromkeys(pairs))  # a rule for one state may overlap with one for all states


def _states_in_rules(process_class: type[Process]) -> list[str]:
    """The names of the states in which some rule of this class applies.

    We do not list the whole enum of the field `state`, because several roles may share one enum.
    """
    if not isinstance(process_class.state, Enum):
        return [ANY]
    all_states = type(process_class.state)
    return [state.name for state in all_states if any(state in rule.when for rule in process_class.RULES)]


def _state_of(process: Process | type[Process]) -> str:
    """The name of a process's state. For a class, this is the initial state."""
    return state_name(process.state) if isinstance(process.state, Enum) else ANY


def state_name(state: object) -> str:
    return state.name if isinstance(state, Enum) else str(state)


def received_by(choice: Choice) -> Any:
    """The message that a node receives by this choice; None if it receives none."""
    if isinstance(choice, Recover):
        return Recovered()
    if isinstance(choice, Deliver | Submit | Fire):
        return content_of(choice)
    return None


def _outcome(before: Process, step: WorldStep) -> str:
    """The kinds of effects that a rule asked for, each once, and the new state: ``send Yes, to PREPARED``."""
    parts = list(dict.fromkeys(map(_effect_label, step.asked)))
    after = step.world.processes[step.choice.actor or ""]
    if _state_of(after) != _state_of(before):
        parts.append(f"to {_state_of(after)}")
    return ", ".join(parts) or "nothing to be seen"


def _effect_label(effect: Effect) -> str:
    """An effect with the class of its message, record or timer, but without its values: ``send Commit``."""
    verb = EFFECT_NAMES.get(type(effect), type(effect).__name__.lower())
    class_names = [type(part).__name__ for part in parts_of(effect) if is_dataclass(part)]
    return " ".join([verb, *class_names])


def _aligned(rows: list[list[str]]) -> Iterator[str]:
    """The lines of a table whose first column is aligned to the left, and all others to the right."""
    columns = zip(*rows, strict=True)
    widths = [max(map(len, column)) for column in columns]
    for label, *cells in rows:
        aligned_cells = [cell.rjust(width) for cell, width in zip(cells, widths[1:], strict=True)]
        yield "  ".join([label.ljust(widths[0]), *aligned_cells]).rstrip()


# -- measuring steps that other code takes -----------------------------------------------------------------------------

watcher: ContextVar[Coverage | None] = ContextVar("watcher", default=None)
"""The coverage that is being measured at present, if any. Engines report their steps to it."""


@contextmanager
def watching(coverage: Coverage | None = None) -> Iterator[Coverage]:
    """Measure everything that is searched, staged or played in this block."""
    coverage = coverage or Coverage()
    token = watcher.set(coverage)
    try:
        yield coverage
    finally:
        watcher.reset(token)


def watched(start: World, steps: Iterable[WorldStep]) -> Iterator[WorldStep]:
    """Return the same steps, and count them if coverage is being measured."""
    coverage = watcher.get()
    world = start
    if coverage is not None:
        coverage.expect(start.cast)
    for step in steps:
        if coverage is not None:
            process_before = world.processes.get(step.choice.actor or "")
            coverage.note(process_before, step)
        world = step.world
        yield step
