"""Runs a cast to find rules that depend on something besides their state and their message.

Every step is taken twice from the same world. If the results differ, something from outside had an influence. If a
process reaches the same state with a dict or a set that was filled in another order, the step is taken from both,
because Python calls them equal. Finally, two interpreters with different hash seeds must do the same (see
`differences`).
"""

import ast
import copy
import inspect
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field, replace
from functools import cache
from textwrap import dedent
from typing import Any, NamedTuple

from consensus_lab.check.engine.freeze import Unfreezable, freeze_process
from consensus_lab.check.lint.source import Finding
from consensus_lab.kernel import Cast, Process
from consensus_lab.kernel.failure import where_raised
from consensus_lab.kernel.notation import render
from consensus_lab.kernel.process import variable_fields
from consensus_lab.kernel.state.freezing import is_same_state
from consensus_lab.kernel.state.layout import UnsupportedState, is_immutable
from consensus_lab.language.sentences import tr
from consensus_lab.sim import Choice, Impossible, RuleFailed, World, WorldStep
from consensus_lab.sim.conditions import STORMY
from consensus_lab.sim.pickers import Seeded

SEEDS = 12  # the number of random runs in a trial
STEPS = 150  # the most steps in each of them
CONTENT_FIELDS = ("message", "record", "timer", "value")
"""Each kind of effect has its content in one of these fields."""

# A *remedy* is the advice that is printed below a finding. There is one for each kind of finding.
STATE = "A rule may depend only on its own fields and its message, so keep what it needs in a field."
ORDER = "A set of strings has a different order in every run. Iterate over sorted(...), or use min and max."
FILLED = "Equal dicts and sets can have different orders. Iterate over sorted(...), or keep a list."
ALIKE = (
    "In Python, True == 1 and 1 == 1.0. Always use the same type for the same thing, and prefer an Enum to a bool or "
    "a number."
)
RETURN = "A node does nothing else until its rule returns, so wait for a message or a timer instead of looping."
NEW_MESSAGE = "Build a new message instead, because other nodes may hold the same object."


@dataclass(frozen=True)
class TrialStep:
    """One step of a simulated run as text, with the file and line of the rule that handled it."""

    file: str
    line: int
    rule: str
    text: str = ""  # empty where only the position matters

    def found(self, what: str, remedy: str) -> Finding:
        """A finding at the position of this step's rule."""
        return Finding(self.file, self.line, what, remedy)


@dataclass
class TryoutReport:
    """The result of trying a protocol out in simulated runs: every step that was taken, and the problems found."""

    lines: list[TrialStep] = field(default_factory=list)
    findings: list[Finding] = field(default_factory=list)
    repeats: bool = True  # whether every step ended, and did the same when it was repeated


def try_out(cast: Cast, *, seeds: int = SEEDS, steps: int = STEPS) -> TryoutReport:
    """Play this many seeds with faults, and check every step for hidden inputs.

    A rule that raises an exception only ends its seed, because the lint does not look for such bugs. A rule that is
    stopped by the time limit ends the whole trial, because the other seeds would hang in it, too.
    """
    trial = TryoutReport()
    checker = StepChecker(trial)
    try:
        for seed in range(1, seeds + 1):
            _play(cast, seed, steps, checker)
    except RuleFailed as endless:  # `_play` lets this through only for a rule that never returns
        trial.findings.append(stuck(endless))
        trial.repeats = False
    trial.findings += checker.confusable()  # equal messages that look different, such as Vote(True) and Vote(1)
    return trial


def _play(cast: Cast, seed: int, steps: int, checker: StepChecker) -> None:
    """Play one seed with many faults, and let the checker take each step."""
    picker = Seeded(seed, STORMY)  # chooses each next event at random, with frequent faults
    checker.sent.clear()
    try:
        world = World.of(cast)
        for _ in range(steps):
            pick = picker.pick(world)
            if pick is None:
                return
            world = checker.step(world, pick.choice, pick.at)
    except UnsupportedState as error:
        processes = list(cast.processes.values())
        owners = [process for process in processes if type(process).__name__ in error.path]
        checker.report_unsupported((owners or processes)[0], error)
    except Impossible:
        return
    except RuleFailed as error:
        if error.never_ends:
            raise


def stuck(endless: RuleFailed) -> Finding:
    """The finding for a rule that never returns, at the line at which it was stopped."""
    stopped = endless.__cause__
    assert stopped is not None
    frame = where_raised(endless.process, endless.rule, stopped)
    assert frame is not None
    what = f"{type(endless.process).__name__}.{endless.rule} does not return: {stopped}"
    return Finding(frame.filename, frame.lineno or 0, what, remedy=RETURN)


def differences(one: Sequence[TrialStep], other: Sequence[TrialStep]) -> list[Finding]:
    """Compare the steps from two interpreters with different hash seeds. Report the first that differs, if any."""
    for first, second in zip(one, other, strict=False):
        if first.text != second.text:
            what = f"{first.rule} depends on the order of a set: {_difference(first.text, second.text)}"
            return [first.found(what, remedy=ORDER)]
    return []


# -- one step ----------------------------------------------------------------------------------------------------------


class SentMessage(NamedTuple):
    """A message that a rule has sent, a copy of it from that moment, and the step that sent it."""

    message: Any
    as_sent: Any
    sent_by: TrialStep


class StepChecker:
    """Takes each step twice and compares the results. It also watches the messages that were sent for changes."""

    def __init__(self, trial: TryoutReport) -> None:
        self.trial = trial
        self.sent: dict[int, SentMessage] = {}  # by the id of the message
        # Equal messages can look different, as Vote(True) and Vote(1) do. This maps a message to each of its texts, and
        # each text to the step that used it first.
        self.texts_by_value: dict[Any, dict[str, TrialStep]] = {}
        self.first_in_state: dict[Any, Process] = {}  # for each distinct state, the first process that was in it
        self.reported: set[str] = set()  # the problems so far, so that each is reported only once

    def step(self, world: World, choice: Choice, at: int | None) -> World:
        """Take a step, add what is wrong with it to the trial, and return the next world."""
        # A world is immutable, so both calls start from the same state and must give the same result.
        step = world.step(choice, at)
        again = world.step(choice, at)
        place = place_of(world, step)  # the file and line of the rule that ran
        text = self._describe(step)
        self.trial.lines.append(replace(place, text=text))

        text_again = self._describe(again)
        if text != text_again:
            self.trial.repeats = False  # the rule is not deterministic
            self._report(
                place,
                f"{place.rule} behaves differently when it runs again",
                _difference(text, text_again),
                remedy=STATE,
            )
        elif reordered_world := self._with_other_fill_order(world, choice):
            text_reordered = self._describe(reordered_world.step(choice, at))
            if text != text_reordered:
                what = f"{place.rule} depends on the order in which a dict or a set was filled"
                self._report(place, what, _difference(text, text_reordered), remedy=FILLED)

        self._remember_messages(step, place)
        self._report_changed_messages(place)
        return step.world

    def _report(self, place: TrialStep, what: str, shown: str, remedy: str) -> None:
        """Add a finding, unless this problem was reported before. `shown` quotes the two results that differ."""
        if what not in self.reported:
            self.reported.add(what)
            self.trial.findings.append(place.found(f"{what}: {shown}", remedy))

    def _with_other_fill_order(self, world: World, choice: Choice) -> World | None:
        """Return a copy of the world in which the acting node has an equal state, but its dicts or sets another order.

        ``{"a": 1, "b": 2}`` equals ``{"b": 2, "a": 1}``, but a loop over them differs. The other order comes from the
        first process that the trial saw in an equal state. Return None if that one has the same order.
        """
        machine = world.machines.get(choice.actor or "")
        if machine is None or machine.node is None:
            return None
        process = machine.node.process
        try:
            equal_process = self.first_in_state.setdefault(freeze_process(process, keeps_key_order=False), process)
        except Unfreezable:  # The state has no hashable form. `_describe` reports that.
            return None
        # The frozen form has the order of each dict, and the text also has that of each set.
        if repr(equal_process) == repr(process) and is_same_state(equal_process, process):
            return None
        node = machine.node.copy()
        node.process = equal_process.clone()
        return replace(world, machines={**world.machines, node.me: replace(machine, node=node)})

    def _describe(self, step: WorldStep) -> str:
        """Return the step and the new state of its node as text, for comparing two executions of the step.

        This also reports a field whose value the model checker could not compare, such as an open file.
        """
        process = step.world.processes.get(step.choice.actor or "")
        if process is None:
            return str(step)
        try:
            freeze_process(process)
        except UnsupportedState as error:
            self.report_unsupported(process, error)
            return str(step)
        return f"{step}  {render(state_of(process))}"

    def report_unsupported(self, process: Process, error: UnsupportedState) -> None:
        """Add a finding at the field of this process that holds something which cannot be copied or compared."""
        field_name = error.path[1] if len(error.path) > 1 else ""
        remedy = tr("Instead, {remedy}.", remedy=error.remedy)
        self.trial.findings.append(field_of(process, field_name).found(error.finding, remedy))

    def _remember_messages(self, step: WorldStep, place: TrialStep) -> None:
        """Keep a copy of each message, record, timer and decision in this step's effects, to notice later changes."""
        effects = step.asked
        for effect in effects:
            for field_name in CONTENT_FIELDS:
                message = getattr(effect, field_name, None)
                if message is not None and id(message) not in self.sent:
                    self.sent[id(message)] = SentMessage(message, copied(message), place)
                    places_by_text = self.texts_by_value.setdefault(message, {})
                    places_by_text.setdefault(render(message), place)

    def _report_changed_messages(self, place: TrialStep) -> None:
        """Report each message that the rule at this place has changed after it was sent."""
        for message_id, (message, as_sent, sent_by) in self.sent.items():
            # The frozen form of an immutable message is cached, so it would not show a change by force.
            is_as_sent = message == as_sent if is_immutable(message) else is_same_state(message, as_sent)
            if as_sent is not message and not is_as_sent:
                whose = "" if sent_by.rule == place.rule else f", which {sent_by.rule} had sent"
                what = f"{place.rule} changed {type(message).__name__}{whose}"
                self.trial.findings.append(place.found(what, remedy=NEW_MESSAGE))
                self.sent[message_id] = SentMessage(message, copied(message), sent_by)

    def confusable(self) -> Iterator[Finding]:
        """Find messages that are equal but are written differently, such as ``Vote(True)`` and ``Vote(1)``."""
        for places_by_text in self.texts_by_value.values():
            first, *other_texts = places_by_text
            for text in other_texts:
                place = places_by_text[text]
                yield place.found(f"{place.rule} uses {text}, which equals {first}", remedy=ALIKE)


def copied(message: Any) -> Any:
    """A deep copy of a message, or the message itself if it cannot be copied."""
    try:
        return copy.deepcopy(message)
    except Exception:  # A student's class may raise anything.
        return message


def state_of(process: Process) -> dict[str, Any]:
    """Return the attributes of a process that can change, by name, including those that no field declares."""
    return dict(sorted(variable_fields(process).items()))


def _difference(one: str, other: str) -> str:
    """A few words of each text, around the position at which they begin to differ."""
    first_difference = 0
    while first_difference < min(len(one), len(other)) and one[first_difference] == other[first_difference]:
        first_difference += 1
    # Both excerpts begin at a word, at least 20 characters before the difference.
    start = one.rfind(" ", 0, max(0, first_difference - 20)) + 1
    return f"once '{_words(one, start, first_difference + 30)}', then '{_words(other, start, first_difference + 30)}'"


def _words(text: str, start: int, least_end: int) -> str:
    """Return an excerpt of the text, from `start` to the first blank at or after `least_end`. Dots mark the cuts."""
    end = text.find(" ", least_end)
    before = "... " if start > 0 else ""
    if end == -1:
        return before + text[start:]
    return before + text[start:end] + " ..."


# -- positions in the source -------------------------------------------------------------------------------------------


def place_of(world: World, step: WorldStep) -> TrialStep:
    """Return the file and line of the rule that ran in this step. If no rule ran, return those of the node's class."""
    actor = step.choice.actor or ""
    process = world.processes.get(actor) or world.cast.processes.get(actor)
    if process is None:
        return TrialStep(file="", line=0, rule=step.rule)
    process_class = type(process)
    rule_or_class: Any = getattr(process_class, step.rule, None) or process_class
    file, line = _position_of(rule_or_class)
    # If no rule ran, `step.rule` is empty, and only the name of the class is left.
    return TrialStep(file, line, f"{process_class.__name__}.{step.rule}".rstrip("."))


def field_of(process: Process, name: str) -> TrialStep:
    """The position at which a field of a process is declared, or else that of its class."""
    for base in type(process).__mro__:
        line = _lines_of_fields(base).get(name)
        if line is not None:
            return TrialStep(inspect.getsourcefile(base) or "", line, name)
    process_class: Any = type(process)
    file, line = _position_of(process_class)
    return TrialStep(file, line, name)


@cache
def _lines_of_fields(process_class: type) -> dict[str, int]:
    """Map each field that a class declares to its line number. The result is empty if the source is not available."""
    try:
        lines, first_line = inspect.getsourcelines(process_class)
        definition = ast.parse(dedent("".join(lines))).body[0]
    except OSError, TypeError, SyntaxError:
        return {}
    lines_of_fields = {}
    for node in ast.iter_child_nodes(definition):
        if isinstance(node, ast.AnnAssign) and isinstance(node.target, ast.Name):
            lines_of_fields[node.target.id] = first_line + node.lineno - 1
    return lines_of_fields


@cache
def _position_of(code: Any) -> tuple[str, int]:
    """The file and the first line of a class or a function. Both are empty if it has no source."""
    try:
        return inspect.getsourcefile(code) or "", inspect.getsourcelines(code)[1]
    except OSError, TypeError:
        return "", 0
