"""Runs a cast to find rules that depend on something besides their state and their message.

Every step is taken twice from the same world. If the results differ, something from outside had an influence. If a
process reaches the same state with a dict or a set that was filled in another order, the step is taken from both,
because a search treats them as one. Finally, two interpreters with different hash seeds must do the same (see
`differences`).
"""

from __future__ import annotations

import ast
import copy
import inspect
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field, replace
from functools import cache
from textwrap import dedent
from typing import Any

from consensus_lab.check.engine.freeze import Unfreezable, freeze_process
from consensus_lab.check.lint.source import Finding
from consensus_lab.kernel import Cast, Process
from consensus_lab.kernel.failure import where_raised
from consensus_lab.kernel.notation import render
from consensus_lab.kernel.process import constants
from consensus_lab.sim import Choice, Impossible, RuleFailed, World, WorldStep
from consensus_lab.sim.conditions import STORMY
from consensus_lab.sim.pickers import Seeded

SEEDS, STEPS = 12, 150

STATE = "A rule may depend on its own fields and its message only: keep what it needs in a field."
ORDER = "A set of text has another order in every run: iterate over sorted(...), or use min and max."
FILLED = "Equal dicts and sets can have different orders: iterate over sorted(...), or keep a list."
FIELDS = "Keep numbers, text, tuples, sets, dicts, lists, Enums or a @message in a field."
ALIKE = "True == 1 and 1 == 1.0 in Python: use one type for one thing, and an Enum rather than a bool or a number."
RETURN = "A node does nothing else until its rule returns: wait for a message or a timer, not in a loop."
FACTS = "Build a new message instead: other nodes may have the same object."


@dataclass(frozen=True)
class TrialStep:
    """A step as text, with the position of its rule. Two interpreters must produce the same lines."""

    file: str
    line: int
    rule: str
    text: str


@dataclass
class Trial:
    """The result of a trial. `repeats`: every step ended, and did the same when it was repeated."""

    lines: list[TrialStep] = field(default_factory=list)
    findings: list[Finding] = field(default_factory=list)
    repeats: bool = True


def try_out(cast: Cast, *, seeds: int = SEEDS, steps: int = STEPS) -> Trial:
    """Play this many seeds with faults. A rule that raises ends its seed; that is not a problem for lint.

    A rule that does not end, if there is a time limit, ends the trial, because every other seed would wait for it, too.
    """
    trial = Trial()
    watch = StepChecker(trial)
    try:
        for seed in range(1, seeds + 1):
            _play(cast, seed, steps, watch)
    except RuleFailed as endless:
        trial.findings.append(stuck(endless))
        trial.repeats = False
    trial.findings += watch.confusable()
    return trial


def _play(cast: Cast, seed: int, steps: int, watch: StepChecker) -> None:
    picker = Seeded(seed, STORMY)
    watch.sent.clear()
    try:
        world = World.of(cast)
        for _ in range(steps):
            pick = picker.pick(world)
            if pick is None:
                return
            world = watch.step(world, pick.choice, pick.at)
    except Impossible:
        return
    except RuleFailed as error:
        if error.never_ends:
            raise


def stuck(endless: RuleFailed) -> Finding:
    """The line at which a rule was stopped."""
    stopped = endless.__cause__
    assert stopped is not None
    frame = where_raised(endless.process, endless.rule, stopped)
    assert frame is not None
    what = f"{type(endless.process).__name__}.{endless.rule} does not return: {stopped}"
    return Finding(frame.filename, frame.lineno or 0, what, RETURN)


class StepChecker:
    """Takes each step twice, and compares the messages."""

    def __init__(self, trial: Trial) -> None:
        self.trial = trial
        self.sent: dict[int, tuple[Any, Any, CodePosition]] = {}  # by id: the message, a copy as it was sent, its rule
        self.values: dict[Any, dict[str, tuple[Any, CodePosition]]] = {}  # equal values, by their text
        self.filled: dict[Any, Process] = {}  # the first process that was in each state
        self.reported: set[str] = set()  # problems that were reported already: one difference is enough

    def step(self, world: World, choice: Choice, at: int | None) -> World:
        step = world.step(choice, at)
        again = world.step(choice, at)
        place = place_of(world, step)
        text = self._describe(step, place)
        self.trial.lines.append(TrialStep(place.file, place.line, place.rule, text))
        if text != (other := self._describe(again, place)):
            self.trial.repeats = False
            self._tell(place, f"{place.rule} does not do the same twice", _difference(text, other), STATE)
        elif (twin := self._filled_otherwise(world, choice)) and text != (
            other := self._describe(twin.step(choice, at), place)
        ):
            what = f"{place.rule} depends on the order in which a dict or a set was filled"
            self._tell(place, what, _difference(text, other), FILLED)
        self._remember(step, place)
        self._see_changes(place)
        return step.world

    def _tell(self, place: CodePosition, what: str, shown: str, remedy: str) -> None:
        if what not in self.reported:
            self.reported.add(what)
            self.trial.findings.append(place.found(f"{what}: {shown}", remedy))

    def _filled_otherwise(self, world: World, choice: Choice) -> World | None:
        """The same world, but the acting node has filled its dicts and sets in another order.

        None if no other order is known.
        """
        machine = world.machines.get(choice.actor or "")
        if machine is None or machine.node is None:
            return None
        try:
            first = self.filled.setdefault(freeze_process(machine.node.process), machine.node.process)
        except Unfreezable:  # `_describe` reports it
            return None
        if repr(first) == repr(machine.node.process):
            return None
        node = machine.node.copy()
        node.process = first.clone()
        return replace(world, machines={**world.machines, node.me: replace(machine, node=node)})

    def _describe(self, step: WorldStep, place: CodePosition) -> str:
        process = step.world.processes.get(step.choice.actor or "")
        if process is None:
            return str(step)
        try:
            freeze_process(process)
        except Unfreezable as error:
            where = field_of(process, str(error).partition(" ")[0].rpartition(".")[2])
            self.trial.findings.append(where.found(str(error).partition(",")[0], FIELDS))
            return str(step)  # the text of such a state has addresses, which differ each time
        return f"{step}  {render(state_of(process))}"

    def _remember(self, step: WorldStep, place: CodePosition) -> None:
        for effect in step.asked:
            for name in ("message", "record", "timer", "value"):
                message = getattr(effect, name, None)
                if message is not None and id(message) not in self.sent:
                    self.sent[id(message)] = (message, copied(message), place)
                    self._compare(message, place)

    def _compare(self, message: Any, place: CodePosition) -> None:
        self.values.setdefault(message, {}).setdefault(render(message), (message, place))

    def confusable(self) -> Iterator[Finding]:
        """Messages that are equal, but have different texts."""
        for alike in self.values.values():
            (first, _), *others = alike.items()
            for text, (_, place) in others:
                yield place.found(f"{place.rule} uses {text}, which equals {first}", ALIKE)

    def _see_changes(self, place: CodePosition) -> None:
        for key, (message, before, sender) in self.sent.items():
            if message != before:
                whose = "" if sender.rule == place.rule else f", which {sender.rule} had sent"
                self.trial.findings.append(place.found(f"{place.rule} changed {type(message).__name__}{whose}", FACTS))
                self.sent[key] = (message, copied(message), sender)


def copied(message: Any) -> Any:
    """A deep copy; the message itself if it cannot be copied."""
    try:
        return copy.deepcopy(message)
    except Exception:  # any error of a student's class
        return message


def state_of(process: Process) -> dict[str, Any]:
    """Every attribute that the cast did not set, also those that are not declared as fields."""
    given = constants(type(process))
    return {name: value for name, value in sorted(vars(process).items()) if name not in given}


def _difference(one: str, other: str) -> str:
    """Where two texts begin to differ, with a few words of each."""
    at = next((i for i, (a, b) in enumerate(zip(one, other, strict=False)) if a != b), min(len(one), len(other)))
    start = one.rfind(" ", 0, max(0, at - 20)) + 1
    return f"once '{_words(one, start, at + 30)}', then '{_words(other, start, at + 30)}'"


def _words(text: str, start: int, end: int) -> str:
    end = text.find(" ", end) % (len(text) + 1)  # to the end if no blank follows
    return f"{'... ' * (start > 0)}{text[start:end]}{' ...' * (end < len(text))}"


@dataclass(frozen=True)
class CodePosition:
    """Where a rule or a field is defined."""

    file: str
    line: int
    rule: str

    def found(self, what: str, remedy: str) -> Finding:
        return Finding(self.file, self.line, what, remedy)


def place_of(world: World, step: WorldStep) -> CodePosition:
    """The rule that ran, or the class of the node that acted."""
    process = world.processes.get(step.choice.actor or "") or world.cast.processes.get(step.choice.actor or "")
    if process is None:
        return CodePosition("", 0, step.rule)
    code: Any = getattr(type(process), step.rule, None) or type(process)
    return CodePosition(*_position_of(code), f"{type(process).__name__}.{step.rule}".rstrip("."))


def field_of(process: Process, name: str) -> CodePosition:
    """Where a field of a process is declared."""
    for kind in type(process).__mro__:
        if name in _fields(kind):
            return CodePosition(inspect.getsourcefile(kind) or "", _fields(kind)[name], name)
    code: Any = type(process)
    return CodePosition(*_position_of(code), name)


@cache
def _fields(kind: type) -> dict[str, int]:
    """The line of each field that a class declares, from its source: Python 3.14 keeps annotations elsewhere."""
    try:
        lines, start = inspect.getsourcelines(kind)
        body = ast.parse(dedent("".join(lines))).body[0]
    except (OSError, TypeError, SyntaxError):
        return {}
    declared = [node for node in getattr(body, "body", ()) if isinstance(node, ast.AnnAssign)]
    return {node.target.id: start + node.lineno - 1 for node in declared if isinstance(node.target, ast.Name)}


@cache
def _position_of(code: Any) -> tuple[str, int]:
    try:
        return inspect.getsourcefile(code) or "", inspect.getsourcelines(code)[1]
    except (OSError, TypeError):
        return "", 0


def differences(one: Sequence[TrialStep], other: Sequence[TrialStep]) -> list[Finding]:
    """The first step in which two interpreters differ."""
    for first, second in zip(one, other, strict=False):
        if first.text != second.text:
            what = f"{first.rule} depends on the order of a set: {_difference(first.text, second.text)}"
            return [Finding(first.file, first.line, what, ORDER)]
    return []
