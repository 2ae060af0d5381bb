"""Scenarios as plain text: a header, and then one step on each line.

    title: The acknowledgement is lost
    protocol: two-phase-commit
    cast: participants=2

    submit coordinator Begin
    deliver coordinator -> p1 VoteRequest
    > What the reader should notice now.
    run until p1 decided Commit(T1)
    expect quiet

A line is narration (``>``), a choice such as ``deliver``, ``run``, ``expect``, a question for the audience, or an
instruction on how to group steps into slides, or on what they show (see `narration`).
``#`` at the beginning or after a blank starts a remark.
Letter case, blanks and the signs that editors write for ``->`` and ``:`` make no difference (`language.typed_text`).
"""

import re
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from consensus_lab.kernel import Cast
from consensus_lab.kernel.trace import BadText, read_parameters
from consensus_lab.language.bad_input import BadInput, cited
from consensus_lab.language.typed_text import plain, prose
from consensus_lab.plugins.catalogue import make_cast, protocol_with
from consensus_lab.scenarios import narration
from consensus_lab.scenarios.claims import BadClaim, read_claim, read_cost_limit
from consensus_lab.scenarios.narration import FORM, BadPoll, read_poll
from consensus_lab.scenarios.releases import defaults_in, read_release
from consensus_lab.scenarios.script_errors import ScriptError as ScriptError
from consensus_lab.scenarios.script_errors import Unmet
from consensus_lab.scenarios.script_header import ScriptHeader, header_of, refuse_too_long
from consensus_lab.scenarios.script_runner import Stage
from consensus_lab.sim import Impossible, RuleFailed
from consensus_lab.sim.conditions import CALM, BadConditions, Conditions, read_conditions
from consensus_lab.sim.reading import USAGE, BadChoice
from consensus_lab.user_code.user_files import BadCast, nearest, whole_number
from consensus_lab.user_code.user_modules import located

POLL_SIGNS = str.maketrans("｜＊", "|*")
"""In a line ``ask``, "|" separates the answers and "*" marks the right one. Chinese keyboards type both wider."""
UNITS = {"ms": 0.001, "s": 1, "sec": 1, "second": 1, "seconds": 1, "min": 60, "minute": 60, "minutes": 60}
"""The units of time in ``run for 5 s``, in seconds."""
RUN = re.compile(
    r"run(?: (?P<steps>[0-9]{1,9})(?: steps?)?"
    rf"| for (?P<seconds>[0-9]{{1,9}}(?:\.[0-9]{{1,9}})?) ?(?P<unit>{'|'.join(UNITS)})"
    r"| until (?P<until>.+))?"
)
BEATS = {
    ">": "> NARRATION",
    "run": "run [COUNT | for SECONDS s | until CLAIM]",
    "expect": "expect CLAIM",
    "ask": FORM,  # a question for the audience
    "think": narration.THINK_FORM,  # what a node thinks of the step before this line
    "show": narration.SHOW_FORM,  # introduces the ideas that the pictures may show
    "hide": narration.HIDE_FORM,  # puts them away again
    **narration.FORMS,  # the lines that group steps into rounds, such as "fold"
    **USAGE,  # the choices, such as "deliver" and "crash"
}
"""How each kind of line in a script is written, by its first word. The help of `consensus-lab run` shows them all."""
OTHER_WORDS = {
    "restart": "recover",
    "reboot": "recover",
    "kill": "crash",
    "receive": "deliver",
    "lose": "drop",
    "timeout": "fire",
    "wake": "resume",
    "split": "partition",
    "disconnect": "reset",
}
"""Reports tell a step in everyday words, such as "s1 restarts". This has the first word of the line for each."""


@dataclass(frozen=True)
class Beat:
    """One line of a script, such as ``crash p1``, with its line number."""

    number: int
    text: str


@dataclass(frozen=True)
class TextScript:
    """A text scenario that has been read and checked. `where` names its file in errors."""

    where: str
    title: str
    cast: Cast
    summary: str = ""
    seed: int = 1
    conditions: Conditions = CALM
    beats: tuple[Beat, ...] = ()
    board: str = ""
    release: str = ""
    variant: str = ""
    goals: tuple[tuple[str, str], ...] = ()

    def perform(self, stage: Stage) -> None:
        """Take every step. Raises ScriptError at the first that cannot happen."""
        for beat in self.beats:
            try:
                _play(beat.text, stage)
            except (Impossible, BadChoice, BadClaim, Unmet, RuleFailed) as error:
                raise ScriptError(self.where, beat.number, str(error)) from error


def _play(text: str, stage: Stage) -> None:
    """Carry out one line of a script, by calling the method of the `Stage` that it stands for."""
    run = RUN.fullmatch(text)
    verb, _, argument = text.partition(" ")
    methods_for_rounds: dict[str, Callable[..., None]] = {
        "fold": stage.fold,
        "draw": stage.draw,
        "unfold": stage.unfold,
        "rounds": stage.rounds,
        "highlight": stage.highlight,
    }
    if text.startswith(">"):
        stage.say(text[1:].strip())
    elif run:
        steps = int(run["steps"]) if run["steps"] else None
        seconds = float(run["seconds"]) * UNITS[run["unit"]] if run["seconds"] else None
        stage.run(steps=steps, seconds=seconds, until=run["until"])
    elif verb == "expect" and argument:
        stage.expect(argument)
    elif verb == "ask" and argument:
        stage.ask(argument)
    elif verb == "think" and (thought := narration.THOUGHT.fullmatch(argument)):
        stage.think(plain(thought["node"]), thought["text"])
    elif verb == "show" and argument:
        stage.show(argument)
    elif verb == "hide" and argument:
        stage.hide(argument)
    elif verb in methods_for_rounds:
        arguments = [argument] if argument else []
        methods_for_rounds[verb](*arguments)
    else:
        stage.take(text)


def read_script(text: str, where: str, release: str = "") -> TextScript:
    """Read a text scenario. Raises ScriptError for the first line that is wrong.

    `release` is the release that the text was written for. A line ``release:`` in the header overrides it.
    """
    refuse_too_long(text, where)
    header_lines, step_lines = header_of(text)
    if step_lines and not header_lines:
        number, line = step_lines[0]
        advice = "a story begins with 'title: ...', so any line above that must begin with #"
        raise ScriptError(where, number, f"expected the header, got {cited(line)}; {advice}")
    header = _Header(header_lines, where)
    script = _make_script(header, _beats(step_lines), release)
    for beat in script.beats:
        try:
            _check(beat.text)
        except (BadPoll, BadClaim, BadChoice) as error:
            raise ScriptError(where, beat.number, str(error)) from None
    return script


def read_beats(text: str) -> tuple[Beat, ...]:
    """Read a script without a header. Returns a `Beat` (a line with its number) for each line that is not empty."""
    return _beats(enumerate(text.splitlines(), 1))


def _beats(numbered_lines: Iterable[tuple[int, str]]) -> tuple[Beat, ...]:
    beats = []
    for number, line in numbered_lines:
        text = _normalized(line)
        if text:
            beats.append(Beat(number, text))
    return tuple(beats)


def _normalized(line: str) -> str:
    """Bring a line into a standard form: plain punctuation, a lowercase verb, and no comment.

    Text that the audience will read, such as narration and questions, keeps its punctuation.
    """
    typed = line.strip()
    if typed.startswith((">", "＞", "》")):
        return f">{typed[1:]}"  # narration may even contain "#", as in "transaction #1"
    text = plain(line)  # ASCII punctuation, single blanks, and no comment
    first_word, space, argument = text.partition(" ")
    verb = first_word.lower()
    if verb not in BEATS:
        return text
    # `prose` removes only the comment, and keeps the punctuation.
    if verb == "ask":
        argument = _without_first_word(prose(typed).translate(POLL_SIGNS))
    elif verb in ("fold", "think"):
        argument = _without_first_word(prose(typed))
    elif verb == "unfold":
        argument = argument.lower()
    return f"{verb}{space}{argument}"


def _without_first_word(text: str) -> str:
    return " ".join(text.split()[1:])


def _check(text: str) -> None:
    """Raise an error for a line that has none of the known forms, so that it is refused before anything is played."""
    verb = text.split()[0]
    argument = text.partition(" ")[2]
    run = RUN.fullmatch(text)
    if verb == "ask":
        read_poll(text.removeprefix("ask"))
    elif verb == "expect":
        claim = text.removeprefix("expect ")
        if read_cost_limit(claim) is None:
            read_claim(claim)
    elif run:
        if run["until"]:
            read_claim(run["until"])
    else:
        is_narration = text.startswith(">")
        is_choice = verb in USAGE and text != verb  # its arguments can be checked only in the world where it is taken
        if not (is_narration or is_choice or narration.is_well_formed(verb, argument)):
            raise BadChoice(f"cannot read {cited(text)}: {_how_written(verb)}")


def _how_written(verb: str) -> str:
    """Advice for a line that cannot be read, by its first word."""
    if verb in BEATS:
        return f"it is written '{BEATS[verb]}'"
    similar = [OTHER_WORDS.get(word, word) for word in nearest(verb, [*BEATS, *OTHER_WORDS])]
    advice = f"did you mean '{BEATS[similar[0]]}'?" if similar else f"a line begins with one of {', '.join(BEATS)}."
    return f"{advice} 'consensus-lab run --help' shows how each is written"


# -- the header --------------------------------------------------------------------------------------------------------


class _Header(ScriptHeader):
    """A header whose values are being interpreted."""

    @contextmanager
    def blaming(self, key: str) -> Iterator[None]:
        """Turn an error about the input in this block into a ScriptError at the line of this key."""
        try:
            yield
        except (BadInput, BadConditions) as error:
            raise ScriptError(self.where, self.line_numbers[key], str(error)) from None


def _make_script(header: _Header, beats: tuple[Beat, ...], release: str) -> TextScript:
    """Make a script from its header and its other lines. A line ``release:`` in the header overrides `release`."""
    if "release" in header.values:
        with header.blaming("release"):
            release = read_release(header.get("release"))
    cast = _cast_of(header, release)
    with header.blaming("seed"):
        seed = whole_number("seed", header.get("seed", "1"))
    with header.blaming("conditions"):
        conditions = read_conditions(header.get("conditions"))
        unknown_nodes = sorted({*conditions.slow, *conditions.clocks} - set(cast.addresses))
        if unknown_nodes:
            raise BadConditions(
                f"conditions name {', '.join(unknown_nodes)}; the nodes are {', '.join(cast.addresses)}"
            )
    with header.blaming("invariants"):
        cast = claiming(cast, header.get("invariants", "all"))
    with header.blaming("goals"):
        goals = _goals_of(header, cast)
    return TextScript(
        where=header.where,
        title=header.get("title"),
        cast=cast,
        summary=header.get("summary"),
        seed=seed,
        conditions=conditions,
        beats=beats,
        board=header.get("board").lower(),
        release=release,
        variant=header.get("variant"),
        goals=goals,
    )


def _goals_of(header: _Header, cast: Cast) -> tuple[tuple[str, str], ...]:
    """Each node that the line ``goals:`` names, with its goal. Raises BadInput."""
    try:
        goals = narration.read_goals(header.get("goals"))
    except ValueError as error:
        raise BadInput(str(error)) from None
    for node, _ in goals:
        if node not in cast.addresses:
            raise BadInput(f"goals name {node}; the nodes are {', '.join(cast.addresses)}")
    return goals


def _cast_of(header: _Header, release: str) -> Cast:
    """Make the cast that the lines ``protocol:`` and ``cast:`` describe, with the defaults of this release."""
    try:
        folder = Path(header.where).absolute().parent  # the files that the header names are looked for here
        given = [(name, located(value, folder)) for name, value in read_parameters(header.get("cast"))]
        # The line may name a user's class. Then `users_class` has the parameter that puts it into its protocol.
        protocol, users_class = protocol_with(located(header.get("protocol"), folder))
        given_names = {name for name, _ in given}
        defaults = [(name, value) for name, value in defaults_in(release, protocol).items() if name not in given_names]
        given += [setting for setting in users_class if setting not in given]  # Both lines may name that class.
        return make_cast(protocol, [*given, *defaults])
    except BadInput as error:
        blames_cast = isinstance(error, BadCast | BadText) and "cast" in header.values
        number = header.line_numbers["cast" if blames_cast else "protocol"]
        raise ScriptError(header.where, number, str(error)) from None


def claiming(cast: Cast, names: str) -> Cast:
    """The cast with only the invariants of these names (``AC1, AC2``, or ``all``). Raises BadInput for a wrong name."""
    if names.strip() == "all":
        return cast
    by_name = {invariant.name: invariant for invariant in cast.invariants}
    by_former_name = {invariant.formerly: invariant for invariant in cast.invariants}  # old files may use these
    by_any_name = by_name | by_former_name
    wanted = [name.strip() for name in names.split(",") if name.strip()]
    for name in wanted:
        if name not in by_any_name:
            raise BadInput(f"{cast.protocol} claims no invariant {name!r}; it claims {', '.join(by_name)}, or all")
    return cast.claiming(*(by_any_name[name] for name in wanted))
