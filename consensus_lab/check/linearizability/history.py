"""A history is a list of clients' calls, with their times and answers. This module records and reads histories."""

import re
from collections.abc import Callable
from dataclasses import dataclass, replace
from decimal import Decimal
from enum import Enum
from typing import Any, NamedTuple

from consensus_lab.kernel.notation import parse, render
from consensus_lab.kernel.trace import BadText
from consensus_lab.language.bad_input import cited
from consensus_lab.language.typed_text import QUOTED, first_line, key_of, newer, plain, version_in


class Unknown(Enum):
    """The type of UNKNOWN, which stands for an answer that nobody saw."""

    UNKNOWN = "?"

    def __repr__(self) -> str:
        return self.value


UNKNOWN = Unknown.UNKNOWN
Moment = int | Decimal
"""A time in any unit. Moments are only compared, and that must be exact: as floats, two times of day with nanoseconds
can be equal, and two operations that followed each other would count as concurrent."""


@dataclass(frozen=True, slots=True)
class Operation:
    """One call of one client. `called` and `returned` are moments on one clock.

    An operation that never returned may have taken effect at any moment after its call, or never; its answer is
    UNKNOWN. The answer of an operation that returned can be UNKNOWN, too, if it was not recorded.
    Raises ValueError if it returned before it was called.
    """

    client: str
    verb: str
    arguments: tuple[Any, ...]
    called: Moment
    returned: Moment | None = None
    answer: Any = UNKNOWN

    def __post_init__(self) -> None:
        if self.returned is not None and self.returned < self.called:
            raise ValueError(f"{self.call} returned at {self.returned}, before it was called at {self.called}")
        if self.returned is None and self.answer is not UNKNOWN:
            raise ValueError(f"{self.call} has an answer, {render(self.answer)}, but never returned")

    @property
    def call(self) -> str:
        """The call as text, such as ``write(7)``."""
        arguments = ", ".join(render(argument) for argument in self.arguments)
        return f"{self.verb}({arguments})"

    def __str__(self) -> str:
        """Return ``write(7)`` if the answer is None, ``read() -> 7`` if it is known, and else ``read() -> ?``."""
        if self.answer is None:
            return self.call
        answer = "?" if self.answer is UNKNOWN else render(self.answer)
        return f"{self.call} -> {answer}"

    def unanswered(self) -> Operation:
        """Return the same operation as if it had never returned."""
        return replace(self, returned=None, answer=UNKNOWN)


History = tuple[Operation, ...]


class Recorder:
    """Records a history. `clock` returns whole numbers that never decrease, such as `time.monotonic_ns`.

    Each client has at most one open call.
    """

    def __init__(self, clock: Callable[[], int]) -> None:
        self._clock = clock
        self._past_operations: list[Operation] = []  # those that have returned, or that their client has given up
        self._open_calls: dict[str, Operation] = {}  # by client

    def called(self, client: str, verb: str, *arguments: Any) -> None:
        """Record that a client calls now. If its previous call got no answer, that call stays in the history."""
        if client in self._open_calls:
            self._past_operations.append(self._open_calls.pop(client))
        self._open_calls[client] = Operation(client, verb, arguments, self._clock())

    def returned(self, client: str, answer: Any = None) -> None:
        """Record that the answer has arrived now. Pass UNKNOWN if the client knows only that the call has ended."""
        call = self._open_calls.pop(client)
        self._past_operations.append(replace(call, returned=self._clock(), answer=answer))

    def withdrawn(self, client: str) -> None:
        """Leave the client's open call out of the history, because it is known to have had no effect."""
        del self._open_calls[client]

    @property
    def history(self) -> History:
        """All operations so far, in the order of their calls. The open calls count as never having returned."""
        operations = [*self._past_operations, *self._open_calls.values()]
        return tuple(sorted(operations, key=lambda operation: operation.called))


# -- as text -----------------------------------------------------------------------------------------------------------
# A history file has a header, and then a line for each operation:
#
#     consensus-lab history 1
#     model: register
#     initial: 0
#
#     c1   0..100  write(100)
#     c2  25..75   read() -> 100
#     c3  30..60   read() -> ?
#     c4  40..     cas(100, 7)
#
# A line has the client, the moments of call and return on any one clock, and the operation. A moment is a whole number
# or has decimals, as in ``10.5..20.25``. An operation that never returned has no second moment. The answer is left out
# if it is None, and a question mark if nobody saw it. Values are written as in traces. The header may name the model
# and its initial state. A line may end in a comment after ``#``. The constants of other languages, such as ``true``
# and ``null``, stand for Python's.

VERSION = 1
FORMAT = f"consensus-lab history {VERSION}"
KEYS = ("model", "initial")
"""The keys that the header may have."""
TEXT = rf"(?:{QUOTED}|[^'\"#])*?"
"""Matches arguments or an answer: any text in which a # occurs only between quotes."""
DOTS = r"\s?(?:\.\.|…+|。。)"
"""Matches the two dots between the moments, also as word processors and Chinese input methods write them."""
MOMENT = r"-?\d+(?:\.\d+)?(?:[eE][-+]?\d{1,3})?"
"""Matches a number. A decimal point needs a digit on both sides, because ``1...5`` could mean 1. to 5, or 1 to .5. An
exponent is allowed because Python prints 0.00001 as ``1e-05``.
"""
WITH_COMMA = re.compile(rf"\S+\s+(?:{MOMENT}{DOTS}\s?)?(-?\d+,\d+)")
"""Matches the beginning of a line in which one of the two moments has a comma, and captures that moment."""
LINE = re.compile(
    r"(?P<client>\S+)\s+"  # c2
    rf"(?P<called>{MOMENT}){DOTS}(?P<returned>\s?{MOMENT}|)\s+"  # 25..75
    rf"(?P<verb>\w+)\((?P<arguments>{TEXT})\)"  # read()
    rf"(?:\s*->\s*(?P<answer>{TEXT}))?"  # -> 100
    r"\s*(?:#.*)?"  # a comment
)
CONSTANTS = {"true": True, "false": False, "none": None, "null": None, "nil": None, "undefined": None}
"""The words that other languages print for True, False and None. Their letter case makes no difference."""
STRING_OR_WORD = re.compile(rf"{QUOTED}|\w+")
EXPECTED = "expected 'CLIENT  CALLED..RETURNED  VERB(ARGUMENTS) -> ANSWER', such as 'c2 25..75 read() -> 100'"


@dataclass(frozen=True)
class HistoryFile:
    """A history that was read from a file, with its model and initial state if the file names them."""

    history: History
    model: str = ""
    # `(state,)` if the file names an initial state, and `()` if not. None cannot mean "not named": it is a valid state.
    initial: tuple[Any, ...] = ()


class NumberedLine(NamedTuple):
    """A line of a file, with the number by which an error refers to it."""

    number: int
    text: str


def is_history(text: str) -> bool:
    """Return whether a file begins like a history. It may leave out the format's name and begin with an operation."""
    if version_in(text, "history") is not None:
        return True
    line = plain(first_line(text))
    return bool(LINE.fullmatch(line) or WITH_COMMA.match(line))


def read(text: str) -> HistoryFile:
    """Read the text of a history. Raises BadText, which names the line that is neither a header nor an operation."""
    if not is_history(text):
        raise BadText(f"not a history: it must begin with {FORMAT!r}", 1)
    version = version_in(text, "history")  # None if the file leaves out the line with the format's name
    if version is not None and version > VERSION:
        too_new_message = newer("history", version, VERSION)
        raise BadText(too_new_message)
    lines = _nonempty_lines(text)
    if version is not None:
        lines = lines[1:]  # the first line is the name of the format
    header, operation_lines = _split_off_header(lines)
    _refuse_ambiguous_constants(operation_lines)

    try:
        initial = (_parse_value(header["initial"]),) if "initial" in header else ()
    except ValueError as error:
        raise BadText(str(error), 1) from None
    operations = []
    for line in operation_lines:
        try:
            operations.append(_parse_operation(line.text))
        except ValueError as error:
            raise BadText(str(error), line.number) from None
    return HistoryFile(tuple(operations), header.get("model", ""), initial)


def _nonempty_lines(text: str) -> list[NumberedLine]:
    """Return the lines without comments and extra blanks, each with its line number. Empty lines are left out."""
    lines = [NumberedLine(number, plain(line)) for number, line in enumerate(text.splitlines(), 1)]
    return [line for line in lines if line.text]


def _refuse_ambiguous_constants(lines: list[NumberedLine]) -> None:
    """Raise BadText if a word such as null may be meant as a text, like any other word without quotes.

    That is possible if the file also has the word in quotes. It is also possible if a call stores the word, and the
    file spells the constant as Python does elsewhere. We cannot tell then whether the file means one value or two.
    """
    first_lines: dict[str, int] = {}  # for each word or quoted string in a value, the first line that has it
    in_arguments: set[str] = set()
    for line in lines:
        match = LINE.fullmatch(line.text)
        if match:
            in_arguments.update(STRING_OR_WORD.findall(match["arguments"]))
            for token in STRING_OR_WORD.findall(f"{match['arguments']} {match['answer'] or ''}"):
                first_lines.setdefault(token, line.number)

    for word, number in first_lines.items():
        constant = repr(CONSTANTS[word.lower()]) if word.lower() in CONSTANTS else word
        if constant == word:
            continue
        is_also_quoted = f"'{word}'" in first_lines or f'"{word}"' in first_lines
        if is_also_quoted or (word in in_arguments and constant in first_lines):
            advice = f"write {constant} for the constant, and '{word}' for the text"
            raise BadText(f"{word} could be a constant or a text in this file: {advice}", number)


def _split_off_header(lines: list[NumberedLine]) -> tuple[dict[str, str], list[NumberedLine]]:
    """Return the keys and values of the header, whose lines may stand anywhere, and all other lines."""
    header = {}
    other_lines = []
    for line in lines:
        key, value = key_of(line.text) or ("", "")  # splits "model: register"
        if key in KEYS:
            header[key] = value
        else:
            other_lines.append(line)
    return header, other_lines


def _parse_operation(line: str) -> Operation:
    """Parse a line such as ``c2 25..75 read() -> 100``. Raises ValueError, with a sentence, for any other line."""
    match = LINE.fullmatch(line)
    if match is None:
        comma = WITH_COMMA.match(line)
        if comma:  # we do not guess what it means: 1,500 is 1500 in English, but 1.5 in German
            raise ValueError(f"the time {cited(comma[1])} has a comma: write decimals as 10.5, and thousands as 1000")
        raise ValueError(f"{EXPECTED}, got {cited(line)}")

    arguments = _parse_arguments(match["arguments"].strip())
    returned = _parse_moment(match["returned"]) if match["returned"] else None
    answer_text = (match["answer"] or "").strip()
    answer: Any
    if answer_text == UNKNOWN.value:
        answer = UNKNOWN
    elif not answer_text:
        # A line without "-> ANSWER" means that the call returned None, unless it never returned at all.
        answer = UNKNOWN if returned is None else None
    elif returned is None:
        raise ValueError(f"{match['verb']} has the answer {answer_text}, but never returned")
    else:
        answer = _parse_value(answer_text)
    return Operation(match["client"], match["verb"], arguments, _parse_moment(match["called"]), returned, answer)


def _parse_arguments(text: str) -> tuple[Any, ...]:
    if not text:
        return ()
    # With exactly one comma at its end, the text is a tuple even if it has only one argument.
    arguments: tuple[Any, ...] = _parse_value(f"({text.removesuffix(',')},)")
    return arguments


def _parse_value(text: str) -> Any:
    """Parse a value, in which a word such as ``true`` or ``null`` stands for a constant unless it is quoted."""

    def in_python(token: re.Match[str]) -> str:
        word = token[0].lower()
        return repr(CONSTANTS[word]) if word in CONSTANTS else token[0]

    # A history has only plain values, so `parse` is given no classes of messages.
    return parse(STRING_OR_WORD.sub(in_python, text), words={})


def _parse_moment(text: str) -> Moment:
    is_whole_number = text.lstrip(" -").isdecimal()
    return int(text) if is_whole_number else Decimal(text)
