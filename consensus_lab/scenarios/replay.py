"""Repeats a recorded trace with the code as it is now, and finds the first difference.

A difference can be a mistake or a correction, so this module does not judge it.
"""

import os
import re
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from pathlib import Path

from consensus_lab.kernel import Cast, Process, Violation
from consensus_lab.kernel.cast import unquoted
from consensus_lab.kernel.notation import parts_of, same_values
from consensus_lab.kernel.trace import BadText, Record, StepLine, read
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.typed_text import version_in
from consensus_lab.migrations import late_lock
from consensus_lab.migrations.earlier_casts import EARLIER_ATTRIBUTES, EARLIER_CLASSES
from consensus_lab.plugins.catalogue import make_cast, words_of
from consensus_lab.scenarios.scenario import Scenario
from consensus_lab.scenarios.script_runner import Stage, switched_on
from consensus_lab.scenarios.spacetime import JSON_FORMAT, read_export
from consensus_lab.sim import RuleFailed, World, WorldStep, WorldTrace
from consensus_lab.sim.invariant_checker import InvariantChecker
from consensus_lab.sim.pickers import Diverged, Replay, steps_of
from consensus_lab.sim.printing import Printed
from consensus_lab.user_code.user_files import BadCast, decoded, read_text
from consensus_lab.user_code.user_modules import located

NOTE = re.compile(r"[:;] note\b.*?(?=; (?:send|hold|force|append|timer|cancel|decide) |$)")
"""A note in the text of a step's outcome. It reaches up to the next effect, or to the end."""
NESTED = re.compile(r"\([^();]*\([^;]*\)")
"""The parenthesized fields of a message, if they contain further parentheses."""


@dataclass(frozen=True)
class Replayed:
    """A trace as the present code repeats it."""

    record: Record
    start: World
    trace: WorldTrace
    diverged: str | None  # why it could not be repeated to its end
    changed: StepLine | None  # the first line that now has another result
    raised: RuleFailed | None = None  # if it ended because a rule failed
    printed: dict[int, str] = field(default_factory=dict)  # what rules have printed, by step number; 0 is the start

    def violations(self) -> Iterator[Violation]:
        """Yield the violated invariants at the start and after each step."""
        return (violation for _, violation in self.violations_by_step())

    def violations_by_step(self) -> Iterator[tuple[int, Violation]]:
        """Like `violations`, but each with the index of the step that led to it, or -1 for the start.

        The trace of a run that made no progress ends with many steps in which nothing is achieved. Of those we check
        only the last world.
        """
        stall_lines = self.record.failed.then  # the lines of those last steps
        if stall_lines:
            steps_before_stall = sum(line.number < stall_lines[0].number for line in self.record.lines)
        else:
            steps_before_stall = len(self.trace)
        worlds = {-1: self.start} | {index: step.world for index, step in enumerate(self.trace[:steps_before_stall])}
        if len(self.trace) > steps_before_stall:
            worlds[len(self.trace) - 1] = self.trace[-1].world
        checker = InvariantChecker(self.start.cast)
        for index, world in worlds.items():
            for violation in checker.violations(world):
                yield index, violation

    @property
    def change(self) -> str | None:
        """The first changed line, and what happens now instead. None if nothing has changed."""
        if self.changed is None:
            return None
        index = self.record.lines.index(self.changed)
        return change_in(self.changed, self.trace[index])


def load_trace(path: Path) -> tuple[Record, Cast]:
    """Read a trace, as text or as the JSON of `run --json`, and make its cast. Raises BadInput with file and line."""
    text = read_text(path)
    is_json = text.lstrip().startswith("{")
    try:
        record = read_export(text) if is_json else read(text)
    except BadText as error:
        raise BadInput(f"{path}, {error}" if error.line else f"{path}: {error}") from None

    # The files that a trace names are looked for beside it, and in the folder above.
    folder = path.absolute().parent
    protocol = located(record.header.protocol, folder, folder.parent)
    parameters = tuple((name, located(value, folder, folder.parent)) for name, value in record.header.cast)
    try:
        with_earlier_rules = _as_in_earlier_release(record, protocol, parameters)  # None for most traces
        return with_earlier_rules or (record, _cast_that_fits(record, protocol, parameters))
    except BadInput as error:
        key = "cast" if isinstance(error, BadCast) else "protocol"
        file_is_missing = key == "protocol" and protocol.endswith(".py") and not os.path.exists(unquoted(protocol))
        advice = ": put the file of the protocol there, or write its path in this line" if file_is_missing else ""
        raise BadInput(f"{path}, line {_line_with_key(text, key)}: {error}{advice}") from None


def _line_with_key(text: str, key: str) -> int:
    """The number of the line ``KEY: ...`` in the header of a trace, or 1 if there is none."""
    for number, line in enumerate(text.splitlines(), 1):
        if line.startswith(f"{key}:"):
            return number
    return 1


def _as_in_earlier_release(
    record: Record, protocol: str, parameters: tuple[tuple[str, str], ...]
) -> tuple[Record, Cast] | None:
    """If a trace fits only the rules of an earlier release, return it with a cast that has those rules. Otherwise None.

    A trace does not name its release, so we replay it to find out. Two things have changed. In 0.4.0, three-phase
    commit took its lock later (`late_lock`). And some classes that a parameter can name have been replaced
    (`EARLIER_CLASSES`).
    """
    if late_lock.may_have_late_lock(record) and replay(record, make_cast(protocol, parameters)).changed:
        with_late_lock = (*parameters, late_lock.PARAMETER)
        return _with_parameters(record, with_late_lock), make_cast(protocol, with_late_lock)

    earlier_parameters = tuple((name, EARLIER_CLASSES.get(value, value)) for name, value in parameters)
    if earlier_parameters == parameters or _replays_to_its_end(record, make_cast(protocol, parameters)):
        return None
    earlier_cast = make_cast(protocol, earlier_parameters)
    if not _replays_to_its_end(record, earlier_cast):
        return None
    return _with_parameters(record, earlier_parameters), earlier_cast


def _cast_that_fits(record: Record, protocol: str, parameters: tuple[tuple[str, str], ...]) -> Cast:
    """Make the cast of a trace. Its processes get their `EARLIER_ATTRIBUTES` if the trace fits only with these."""
    cast = make_cast(protocol, parameters)
    if not any(map(_earlier_attributes, cast.processes.values())) or _replays_unchanged(record, cast):
        return cast
    earlier_processes = {address: cast.fresh(address) for address in cast.processes}
    for process in earlier_processes.values():
        vars(process).update(_earlier_attributes(process))
    earlier_cast = replace(cast, processes=earlier_processes)
    return earlier_cast if _replays_unchanged(record, earlier_cast) else cast


def _earlier_attributes(process: Process) -> dict[str, object]:
    attributes: dict[str, object] = {}
    for base in type(process).__mro__:
        attributes.update(EARLIER_ATTRIBUTES.get(f"{base.__module__}:{base.__qualname__}", {}))
    return attributes


def _replays_unchanged(record: Record, cast: Cast) -> bool:
    replayed = replay(record, cast)
    return replayed.diverged is None and replayed.changed is None


def _replays_to_its_end(record: Record, cast: Cast) -> bool:
    return replay(record, cast).diverged is None


def _with_parameters(record: Record, parameters: tuple[tuple[str, str], ...]) -> Record:
    return replace(record, header=replace(record.header, cast=parameters))


def replay(record: Record, cast: Cast) -> Replayed:
    """Repeat the record as far as possible. Raises CannotStart if a rule fails at the start."""
    steps: list[WorldStep] = []
    has_started = False
    diverged = None
    raised = None

    def current_step() -> int:
        """The number of the step to which printed output belongs. 0 stands for the start of the nodes."""
        return len(steps) + 1 if has_started else 0

    with Printed(current_step) as printed:
        start = switched_on(cast)
        has_started = True
        try:
            picker = Replay(record.lines, words_of(cast))
            # `extend` appends step by step, so the steps before an error are kept.
            steps.extend(steps_of(start, picker, steps=len(record.lines)))
        except Diverged as error:
            diverged = str(error)
        except RuleFailed as error:
            failed_line = record.lines[len(steps)]
            diverged = f"line {failed_line.number}: {error}"
            raised = error
    changed = _first_changed_line(record, steps)
    return Replayed(record, start, WorldTrace(steps), diverged, changed, raised, printed.text)


def _first_changed_line(record: Record, steps: list[WorldStep]) -> StepLine | None:
    for line, step in zip(record.lines, steps, strict=False):
        if change_in(line, step):
            return line
    return None


def recorded_scenario(path: Path) -> Scenario:
    """A trace as a scenario: its script repeats the recorded steps. Raises BadInput as `load_trace` does."""
    record, cast = load_trace(path)

    def script(stage: Stage) -> None:
        stage.picker = Replay(record.lines, stage.words)
        for index in range(len(record.lines) + 1):  # captions may also follow the last step
            for sentence in record.captions.get(index, ()):
                stage.say(sentence)
            if index < len(record.lines):
                stage.run(steps=1)

    return Scenario(record.header.scenario or path.name, cast, script, name=str(path), path=path)


def is_trace(target: str) -> bool:
    """Whether this is the file of a recorded trace, as text or as JSON."""
    text = beginning(target)
    if version_in(text, "trace") is not None:
        return True
    return text.lstrip().startswith("{") and f'"{JSON_FORMAT}"' in text


def beginning(target: str) -> str:
    """The first characters of a file; empty if there is none."""
    if not os.path.isfile(target):
        return ""
    try:
        with open(target, "rb") as file:
            return decoded(file.read(1000), "replace")
    except OSError as error:
        raise BadInput(f"cannot read {target}: {error.strerror}") from None


def change_in(line: StepLine, step: WorldStep) -> str | None:
    """A sentence that says how a repeated step differs from its recorded line. None if they are the same."""
    choice = str(step.choice)
    line_omits_fields = choice.startswith(f"{line.choice}(")  # a line may give only the name of a message
    # An old line may lack fields that a message has gained since. `same_values` needs the values to know their
    # defaults.
    if not line_omits_fields and not same_values(line.choice, choice, parts_of(step.choice)):
        return _difference(line.number, line.choice, choice)
    if not line.outcome:
        return None
    effects = (*step.asked, *step.freed)  # those of the rule, and those that have waited for the disk until now
    values = (part for effect in effects for part in parts_of(effect))
    outcome = step.outcome
    if same_values(_without_notes(line.outcome), _without_notes(outcome), values):
        return None
    return _difference(line.number, line.outcome, outcome)


def _difference(number: int, old: str, new: str) -> str:
    """Quote the old and the new text of a line. The fields of nested messages are left out, unless only they differ."""
    old_outline = NESTED.sub("(…)", old)
    new_outline = NESTED.sub("(…)", new)
    if old_outline != new_outline:
        old, new = old_outline, new_outline
    return f"from line {number} on it differs from the record: there it was '{old}', and now it is '{new}'"


def _without_notes(outcome: str) -> str:
    """An outcome in a form for comparing. Notes are removed, because they change nothing in a run."""
    without_notes = NOTE.sub("", outcome)
    # An outcome reads "rule: effect; effect". If the first effect was a note, removing it has left "rule; effect". So
    # we always write a semicolon after the rule, and both forms compare as equal.
    return re.sub(r"^(\S+): ", r"\1; ", without_notes)
