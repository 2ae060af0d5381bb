"""Scenarios as plain text: a header, and then one step on each line.

    title: The acknowledgement is lost
    protocol: two-phase-commit
    cast: participants=2

    submit coordinator Begin
    deliver coordinator -> p1 VoteRequest
    > What the reader should notice now.
    run until p1 decided Commit(T1)
    expect quiet

A step is narration (``>``), a choice, ``run``, ``expect``, a question, or a word on the rounds (`narration`).
``#`` at the beginning or after a blank starts a remark.
Letter case, blanks and the signs that editors write for ``->`` and ``:`` make no difference (`language.typed_text`).
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path

from consensus_lab.kernel import Cast
from consensus_lab.kernel.trace import BadText, read_parameters
from consensus_lab.language.bad_input import cited
from consensus_lab.language.typed_text import key_of, plain, prose
from consensus_lab.scenarios import narration
from consensus_lab.scenarios.catalogue import make_cast, protocol_with
from consensus_lab.scenarios.claims import BadClaim, read_claim, read_cost_limit
from consensus_lab.scenarios.narration import FORM, BadPoll, read_poll
from consensus_lab.scenarios.releases import defaults_in, read_release
from consensus_lab.scenarios.script_runner import Stage, Unmet
from consensus_lab.scenarios.user_files import BadCast, BadInput, nearest, whole_number
from consensus_lab.scenarios.user_modules import located
from consensus_lab.sim import Impossible, RuleFailed
from consensus_lab.sim.conditions import CALM, BadConditions, Conditions, read_conditions
from consensus_lab.sim.reading import USAGE, BadChoice

HEADER = ("title", "protocol", "cast", "seed", "conditions", "invariants", "summary", "board", "release")
PROSE = ("title", "summary")
POLL_SIGNS = str.maketrans("｜＊", "|*")
UNITS = {"ms": 0.001, "s": 1, "sec": 1, "second": 1, "seconds": 1, "min": 60, "minute": 60, "minutes": 60}
RUN = re.compile(
    r"run(?: (?P<steps>[0-9]{1,9})(?: steps?)?"
    rf"| for (?P<seconds>[0-9]{{1,9}}(?:\.[0-9]{{1,9}})?) ?(?P<unit>{'|'.join(UNITS)})"
    r"| until (?P<until>.+))?"
)
BEATS = {
    ">": "> NARRATION",
    "run": "run [COUNT | for SECONDS s | until CLAIM]",
    "expect": "expect CLAIM",
    "ask": FORM,
    **narration.FORMS,
    **USAGE,
}
"""How a step is written, by its first word. The help of `consensus-lab run` shows them all."""


class ScriptError(BadInput, Unmet):
    """A line that cannot be read, or a step that cannot happen, with the file and the line."""

    def __init__(self, where: str, number: int, sentence: str) -> None:
        super().__init__(f"{where}, line {number}: {sentence}")
        self.line = number


@dataclass(frozen=True)
class Beat:
    """One line of a script."""

    number: int
    text: str


@dataclass(frozen=True)
class TextScript:
    """A text scenario as read."""

    where: str
    title: str
    cast: Cast
    summary: str = ""
    seed: int = 1
    conditions: Conditions = CALM
    beats: tuple[Beat, ...] = ()
    board: str = ""
    release: str = ""

    def perform(self, stage: Stage) -> None:
        """Take every step. Raises ScriptError at the first that cannot happen."""
        for beat in self.beats:
            try:
                _play(beat.text, stage)
            except (Impossible, BadChoice, BadClaim, Unmet, RuleFailed) as error:
                raise ScriptError(self.where, beat.number, str(error)) from error


def _play(text: str, stage: Stage) -> None:
    run = RUN.fullmatch(text)
    verb, _, rest = text.partition(" ")
    if text.startswith(">"):
        stage.say(text[1:].strip())
    elif run:
        steps = int(run["steps"]) if run["steps"] else None
        seconds = float(run["seconds"]) * UNITS[run["unit"]] if run["seconds"] else None
        stage.run(steps=steps, seconds=seconds, until=run["until"])
    elif verb in narration.FORMS or (rest and verb in ("expect", "ask")):  # the stage has a method of that name
        getattr(stage, verb)(*filter(None, [rest]))
    else:
        stage.take(text)


def read_script(text: str, where: str, release: str = "") -> TextScript:
    """Read a text scenario. Raises ScriptError for the first line that is wrong.

    `release` counts only if the header names none.
    """
    header, steps = header_of(text)
    read = _interpret(_read_header(header, where), _beats(steps), where, release)
    for beat in read.beats:
        try:
            _check(beat.text)
        except (BadPoll, BadClaim, BadChoice) as error:
            raise ScriptError(where, beat.number, str(error)) from None
    return read


def header_of(text: str) -> tuple[list[tuple[int, str]], list[tuple[int, str]]]:
    """The lines ``key: value`` at the beginning of a file, and all other lines, with their numbers."""
    lines = [(number, line) for number, line in enumerate(text.splitlines(), 1) if not line.lstrip().startswith("#")]
    end = next((at for at, (_, line) in enumerate(lines) if line.strip() and key_of(line) is None), len(lines))
    return [(number, line) for number, line in lines[:end] if line.strip()], lines[end:]


def read_beats(text: str) -> tuple[Beat, ...]:
    """The steps of a script without a header, numbered by line."""
    return _beats(enumerate(text.splitlines(), 1))


def _beats(numbered: Iterable[tuple[int, str]]) -> tuple[Beat, ...]:
    return tuple(Beat(number, text) for number, line in numbered if (text := _step_in(line)))


def _step_in(line: str) -> str:
    """A step in plain signs. Narration is not changed, because it may contain '#', as in transaction #1."""
    typed = line.strip()
    if typed[:1] in (">", "＞", "》"):
        return f">{typed[1:]}"
    text = plain(line)
    verb, blank, rest = text.partition(" ")
    if verb.lower() == "ask":  # the audience reads it as it was typed
        rest = " ".join(prose(typed).translate(POLL_SIGNS).split()[1:])
    elif verb.lower() == "fold":
        rest = " ".join(prose(typed).split()[1:])
    elif verb.lower() == "unfold":
        rest = rest.lower()
    return f"{verb.lower()}{blank}{rest}" if verb.lower() in BEATS else text


def _check(text: str) -> None:
    """Refuse a line that is no step, before anything is played."""
    verb, run = text.split()[0], RUN.fullmatch(text)
    is_fold = narration.is_well_formed(verb, text.partition(" ")[2])
    if verb == "ask":
        read_poll(text.removeprefix("ask"))
    elif verb == "expect":
        if read_cost_limit(claim := text.removeprefix("expect ")) is None:
            read_claim(claim)
    elif run and run["until"]:
        read_claim(run["until"])
    elif not (run or is_fold or text.startswith(">") or (verb in USAGE and verb != text)):
        raise BadChoice(f"cannot read {cited(text)}: {_how_written(verb)}")


def _how_written(verb: str) -> str:
    """The correct form for a line that is not a step, by its first word."""
    if verb in BEATS:
        return f"it is written '{BEATS[verb]}'"
    near = nearest(verb, BEATS)
    meant = f"did you mean '{BEATS[near[0]]}'?" if near else f"a line begins with one of {', '.join(BEATS)}."
    return f"{meant} 'consensus-lab run --help' shows how each is written"


def _read_header(numbered: list[tuple[int, str]], where: str) -> dict[str, tuple[int, str]]:
    """The line number and the value of each key."""
    words: dict[str, tuple[int, str]] = {}
    for number, line in numbered:
        key, value = key_of(line) or ("", "")
        if key not in HEADER:
            keys = ", ".join(f"{word}:" for word in HEADER)
            raise ScriptError(where, number, f"expected one of {keys} and then the steps; got {cited(line)}")
        if key in words:
            raise ScriptError(where, number, f"the header says '{key}:' a second time")
        words[key] = (number, prose(value) if key in PROSE else plain(value))
    if not numbered:
        raise ScriptError(where, 1, "there is no text here; a story begins with 'title: ...'")
    for needed in ("title", "protocol"):
        if needed not in words:
            raise ScriptError(where, numbered[-1][0], f"the header does not say '{needed}: ...'")
    return words


def _interpret(words: dict[str, tuple[int, str]], beats: tuple[Beat, ...], where: str, release: str) -> TextScript:
    def value(key: str, default: str = "") -> str:
        return words.get(key, (0, default))[1]

    try:
        release = read_release(value("release")) if "release" in words else release
    except BadInput as error:
        raise ScriptError(where, words["release"][0], str(error)) from None
    try:
        folder = Path(where).absolute().parent
        cast_words = [(word, located(text, folder)) for word, text in read_parameters(value("cast"))]
        name, own = protocol_with(located(value("protocol"), folder))
        unsaid = [pair for pair in defaults_in(release, name).items() if pair[0] not in dict(cast_words)]
        cast = make_cast(name, [*cast_words, *own, *unsaid])
    except BadInput as error:
        known = "cast" if isinstance(error, BadCast | BadText) else "protocol"
        raise ScriptError(where, words.get(known, words["protocol"])[0], str(error)) from None
    try:
        seed = whole_number("seed", value(key := "seed", "1"))
        conditions = read_conditions(value(key := "conditions"))
        if strangers := sorted({*conditions.slow, *conditions.clocks} - set(cast.addresses)):
            raise BadConditions(f"conditions name {', '.join(strangers)}; here are {', '.join(cast.addresses)}")
        cast = claiming(cast, value(key := "invariants", "all"))
    except (BadInput, BadConditions) as error:
        raise ScriptError(where, words[key][0], str(error)) from None
    board = value("board").lower()
    return TextScript(where, value("title"), cast, value("summary"), seed, conditions, beats, board, release)


def claiming(cast: Cast, names: str) -> Cast:
    """The cast held to the invariants of these names (``AC1, AC2``; ``all``). Raises BadInput for an unknown one."""
    if names.strip() == "all":
        return cast
    known = {invariant.name: invariant for invariant in cast.invariants}
    named = known | {invariant.formerly: invariant for invariant in cast.invariants}
    wanted = [name for name in map(str.strip, names.split(",")) if name]
    if strangers := [name for name in wanted if name not in named]:
        raise BadInput(f"{cast.protocol} claims no invariant {strangers[0]!r}; it claims {', '.join(known)}, or all")
    return cast.claiming(*(named[name] for name in wanted))
