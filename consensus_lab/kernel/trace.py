"""A trace: the steps of a run, and their text, one line for each step.

The text is for people and for diffs. It contains no classes, so it can be replayed after the code has changed: `read`
returns lines, and `sim.pickers.Replay` looks for the choice whose text fits best. If a message was edited, its name
is enough, and a field that a line lacks means its default.
"""

import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from consensus_lab.kernel.cast import Cast, cast_words, protocol_reference
from consensus_lab.kernel.context import Append, CancelTimer, Decide, Effect, Force, Note, Send, SetTimer
from consensus_lab.kernel.message import value
from consensus_lab.kernel.notation import render
from consensus_lab.language.bad_input import BadInput, cited
from consensus_lab.language.typed_text import QUOTED, key_of, newer, plain, plain_if_edited, version_in

VERSION = 1
FORMAT = f"consensus-lab trace {VERSION}"
LEFT_OUT = "Left out: "
"""The beginning of the last caption of a trace that lacks some of what real servers have recorded."""
SECOND = 1_000_000
"""One second of virtual time, which is counted in whole microseconds so that it is the same on every machine."""
NO_RULE = ("", "no rule", "_application_begins")
"""The values of `Step.rule` if no rule of the protocol ran. The last is a stand-in rule that does nothing."""


@value
class Step[ChoiceT, WorldT]:
    """One step: the choice, the rule that ran, the effects that it asked for, and the world afterwards."""

    choice: ChoiceT
    now: int  # virtual time in microseconds
    rule: str  # the method that ran; empty if the process has no rule, or refused the message
    asked: tuple[Effect, ...]  # the effects that the rule asked for, in order
    held: tuple[Effect, ...]  # ... those of them that wait for the disk
    freed: tuple[Effect, ...]  # the effects that waited for an fsync and happen in this step
    world: WorldT
    refusal: str = ""  # why the message was refused, for screens; see kernel/display.py

    def __str__(self) -> str:
        line = f"{seconds(self.now)}  {self.choice}"
        outcome = self.outcome
        return f"{line}  | {outcome}" if outcome else line

    @property
    def outcome(self) -> str:
        """The effects as text: ``vote: force Prepared(...); hold Yes(T1) -> coordinator``."""
        # Effects are compared by identity, because an equal message may be sent while this one waits.
        held_ids = {id(effect) for effect in self.held}
        texts = [describe(effect, held=id(effect) in held_ids) for effect in self.asked]
        texts += [describe(effect) for effect in self.freed]
        effects = "; ".join(texts)
        if not self.rule:
            return effects
        return f"{self.rule}: {effects}".removesuffix(": ")


class Trace[ChoiceT, WorldT](tuple[Step[ChoiceT, WorldT], ...]):
    """Steps in order, without the world before the first."""

    def text(self, header: Header, captions: dict[int, list[str]] | None = None) -> str:
        """The text of the file: a header and a line for each step. `captions[i]` are sentences before step i."""
        captions = captions or {}
        lines = list(header.lines())
        for index in range(len(self) + 1):  # captions may also follow the last step
            for sentence in captions.get(index, ()):
                lines += [f"# {line}" for line in sentence.splitlines()]
            if index < len(self):
                lines.append(str(self[index]))
        return "\n".join(lines) + "\n"


def header_for(cast: Cast, scenario: str = "", picker: object = "") -> Header:
    """The header of a trace of this cast."""
    return Header(protocol_reference(cast), cast_words(cast.parameters), scenario, str(picker))


def seconds(now: int) -> str:
    """Virtual time in seconds, from microseconds: ``1.250000``."""
    return f"{now // SECOND}.{now % SECOND:06d}"


def describe(effect: Effect, *, held: bool = False) -> str:
    """One effect as a few words."""
    match effect:
        case Send(to, message, eager):
            verb = "send eagerly" if eager else "send"
            return f"{'hold' if held else verb} {render(message)} -> {to}"
        case Force(record):
            return f"force {render(record)}"
        case Append(record):
            return f"append {render(record)}"
        case SetTimer(timer, low, high):
            delay = f"{low:g}" if high == low else f"{low:g} to {high:g}"
            return f"timer {render(timer)} in {delay} s"
        case CancelTimer(timer):
            return f"cancel {render(timer)}"
        case Decide(value):
            return f"{'hold decision' if held else 'decide'} {render(value)}"
        case Note(text):
            return f"note {' '.join(text.split())}".rstrip()  # one line, also if the note has several


@dataclass(frozen=True)
class Header:
    """The protocol and the cast of a trace, so that a replay can make the cast. `scenario` and `picker` say how the
    trace was made, if that is known."""

    protocol: str
    cast: tuple[tuple[str, str], ...] = ()
    scenario: str = ""
    picker: str = ""

    def lines(self) -> Iterator[str]:
        """The header as text, with an empty line at the end."""
        yield FORMAT
        yield f"protocol: {self.protocol}"
        yield f"cast: {write_parameters(self.cast)}".rstrip()
        if self.scenario:
            yield f"scenario: {self.scenario}"
        if self.picker:
            yield f"picker: {self.picker}"
        yield ""


class StepLine(NamedTuple):
    """One step as read from a file: its line number, its time, its choice, and its effects."""

    number: int
    now: int
    choice: str
    outcome: str


class Failed(NamedTuple):
    """How a run has failed, so that a replay can judge it again.

    A trace file has this in lines that begin with ``#!``, which earlier releases read as captions.
    """

    claim: str = ""  # the name of the violated invariant or goal, RAISED or TESTED; empty if the run has not failed
    # For a run that has stopped making progress (a stall): the number of steps after which no more faults come.
    calm: int | None = None
    # The steps that follow the trace, and that only a replay needs: the one that raises, or the rest of a stall.
    then: tuple[StepLine, ...] = ()

    def text(self) -> str:
        """The lines for the end of a trace file. There are none if the run has not failed."""
        lines = []
        if self.claim:
            lines.append(f"failed: {self.claim}")
        if self.calm is not None:
            lines.append(f"calm: {self.calm}")
        for step in self.then:
            line = f"then: {seconds(step.now)}  {step.choice}  | {step.outcome}"
            lines.append(line.rstrip("| "))  # a step without an outcome needs no bar
        return "".join(f"#! {line}\n" for line in lines)

    @classmethod
    def by_raising(cls, choice: object, at: int | None) -> Failed:
        """The failure of a run in which a rule raises when this choice is taken at the time `at`."""
        raising_step = StepLine(number=0, now=at or 0, choice=str(choice), outcome="")
        return cls(RAISED, then=(raising_step,))


# These stand in `Failed.claim` if no invariant has failed, but a rule has raised an error, or a test's own check fails.
RAISED = "a rule raised"
TESTED = "a check of its test"
NOT_FAILED = Failed()
FAILURE = re.compile(r"#! (?:failed: (?P<claim>.+)|calm: (?P<calm>\d{1,9})|then: (?P<then>.+))")
"""One line of `Failed.text`."""


@dataclass(frozen=True)
class Record:
    """A trace file as read: the header, the lines, and the captions before each line."""

    header: Header
    lines: tuple[StepLine, ...]
    captions: dict[int, list[str]] = field(default_factory=dict)
    failed: Failed = NOT_FAILED


class BadText(BadInput):
    """A file that cannot be read. The text says which line is wrong and what was expected there."""

    def __init__(self, sentence: str, line: int | None = None) -> None:
        super().__init__(sentence if line is None else f"line {line}: {sentence}")
        self.line = line


STEP = re.compile(rf"(?P<time>\d+\.\d{{6}})  (?P<choice>\S(?:{QUOTED}|.)*?)(?:  \| (?P<outcome>.*))?$")
"""A step as the program writes it: ``0.001000  fire p1 Overdue()  | give_up: decide Abort()``."""
TYPED_STEP = re.compile(rf"(?P<time>\d+(?:\.\d{{1,6}})?) (?P<choice>\S(?:{QUOTED}|.)*?)(?: \| ?(?P<outcome>.*))?$")
"""A step as people type it, after `typed_text.plain`: it has single blanks, and its time may have fewer digits."""
NOTE = re.compile(r"(?:^|[:;] )note ")
"""The beginning of a note among the effects of a step."""
HEADER_REMARK = re.compile(r"\s\s+#.*")
"""A comment at the end of a line of the header. It needs two blanks before it, because a path may contain a #."""
HEADER_KEYS = ("cast", "picker", "protocol", "scenario")

NumberedLine = tuple[int, str]
"""A line of a file after its number, which counts from 1."""


def read(text: str) -> Record:
    """Read the text of a trace. Raises BadText with the line that is not a header, a caption or a step."""
    version = version_in(text, "trace")
    if version is None:
        raise BadText(f"not a trace: it must begin with {FORMAT!r}", 1)
    if version > VERSION:
        raise BadText(newer("trace", version, VERSION))
    header_lines, body = _split_after_header(text)
    header = read_header(header_lines or body[:1])  # without a header, the error names the line in its place

    steps: list[StepLine] = []
    captions: dict[int, list[str]] = {}
    claim = ""
    calm = None  # for a run without progress: the number of steps after which no more faults come
    later_steps = []  # the steps after the trace that are needed to repeat its failure
    for number, line in body:
        failure = FAILURE.fullmatch(line.rstrip())  # a line that begins with "#!"
        if failure and failure["claim"]:
            claim = failure["claim"]
        elif failure and failure["calm"]:
            calm = int(failure["calm"])
        elif failure:
            later_steps.append(_read_step(number, failure["then"]))
        elif line.startswith("#"):
            captions.setdefault(len(steps), []).append(line[1:].strip())
        else:
            steps.append(_read_step(number, line))
    return Record(header, tuple(steps), captions, Failed(claim, calm, tuple(later_steps)))


def _split_after_header(text: str) -> tuple[list[NumberedLine], list[NumberedLine]]:
    """Return the ``key: value`` lines after the line with the format, and all lines after those, except empty ones."""
    lines = [(number, line) for number, line in enumerate(text.splitlines(), 1) if line.strip()]
    # Comments may stand before the line with the format.
    format_index = next(index for index, (_, line) in enumerate(lines) if version_in(line, "trace") is not None)
    rest = lines[format_index + 1 :]
    for index, (_, line) in enumerate(rest):
        if not key_of(line):
            return rest[:index], rest[index:]
    return rest, []


def _read_step(number: int, line: str) -> StepLine:
    match = STEP.fullmatch(line.rstrip()) or TYPED_STEP.fullmatch(plain(line))
    if match is None:
        expected = "'SECONDS  CHOICE  | OUTCOME', such as '0.001000  fire p1 Overdue'"
        raise BadText(f"expected {expected}, got {cited(line)}", number)
    whole_seconds, _, fraction = match["time"].partition(".")
    now = int(whole_seconds) * SECOND + int(fraction.ljust(6, "0"))
    outcome = match["outcome"] or ""
    # `plain_if_edited` cleans up what a person has typed into the line. A note is free text, and must stay as it is.
    if not NOTE.search(outcome):
        outcome = plain_if_edited(outcome)
    return StepLine(number, now, plain_if_edited(match["choice"]), outcome)


def read_header(numbered: Iterable[NumberedLine]) -> Header:
    """Read `key: value` lines. Raises BadText for an unknown key, or if the protocol is missing."""
    values: dict[str, Any] = {}
    number = 1  # for the last error, if there are no lines
    for number, line in numbered:
        key, text = key_of(line) or ("", "")
        if key not in HEADER_KEYS:
            allowed = ", ".join(f"{known}:" for known in HEADER_KEYS)
            raise BadText(f"expected one of {allowed}, got {cited(line)}", number)
        text = HEADER_REMARK.sub("", text)
        values[key] = read_parameters(text, number) if key == "cast" else text
    if not values.get("protocol"):
        raise BadText("the header does not say 'protocol: NAME'", number)
    return Header(**values)


def write_parameters(parameters: Iterable[tuple[str, str]]) -> str:
    """Write the parameters of a cast as a header has them: ``participants=2, variant=basic``."""
    return ", ".join(f"{name}={value}" for name, value in parameters)


def read_parameters(text: str, line: int | None = None) -> tuple[tuple[str, str], ...]:
    """The inverse of `write_parameters`. Raises BadText for a word without '='."""
    words = [word.strip() for word in text.split(",") if word.strip()]
    parameters = []
    for word in words:
        if "=" not in word:
            raise BadText(f"a cast's parameter is written NAME=VALUE, got {cited(word)}", line)
        name, _, value_text = word.partition("=")
        parameters.append((name.strip(), value_text.strip()))
    return tuple(parameters)
