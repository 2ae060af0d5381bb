"""A history as text: a line for each operation, such as ``c2  25..75  read() -> 100``.

    consensus-lab history 1
    model: register
    initial: 0

    c1   0..100  write(100)
    c2  25..75   read() -> 100
    c3  30..60   read() -> ?
    c4  40..     cas(100, 7)

A line has the client, the moments of call and return on any one clock, and the operation. A moment is a whole number or
has decimals, as in ``10.5..20.25``. An operation that never returned has no second moment. The answer is left out if it
is None, and a question mark if nobody saw it. Values are written as in traces. The header may name the model and its
initial state. A line may end in a comment after ``#``.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from decimal import Decimal
from typing import Any

from consensus_lab.check.linearizability.history import UNKNOWN, History, Moment, Operation
from consensus_lab.kernel.notation import parse
from consensus_lab.kernel.trace import BadText
from consensus_lab.language.bad_input import cited
from consensus_lab.language.typed_text import QUOTED, first_line, key_of, newer, plain, version_in

VERSION = 1
FORMAT = f"consensus-lab history {VERSION}"
KEYS = ("model", "initial")
TEXT = rf"(?:{QUOTED}|[^'\"#])*?"
DOTS = r"\s?(?:\.\.|…+|。。)"  # also as word processors and Chinese input methods write them
MOMENT = r"-?\d+(?:\.\d+)?(?:[eE][-+]?\d{1,3})?"
"""A point needs a digit on both sides: ``1...5`` could be 1. to 5, or 1 to .5. Python prints 0.00001 as ``1e-05``."""
WITH_COMMA = re.compile(rf"\S+\s+(?:{MOMENT}{DOTS}\s?)?(-?\d+,\d+)")
LINE = re.compile(
    rf"(?P<client>\S+)\s+(?P<called>{MOMENT}){DOTS}(?P<returned>\s?{MOMENT}|)\s+(?P<verb>\w+)\((?P<arguments>{TEXT})\)"
    rf"(?:\s*->\s*(?P<answer>{TEXT}))?\s*(?:#.*)?"
)
EXPECTED = "expected 'CLIENT  CALLED..RETURNED  VERB(ARGUMENTS) -> ANSWER', such as 'c2 25..75 read() -> 100'"


@dataclass(frozen=True)
class HistoryFile:
    """A history that was read, with its model and initial state if the file names them."""

    history: History
    model: str = ""
    initial: tuple[Any, ...] = ()  # empty, or the one state


def is_history(text: str) -> bool:
    """Whether a file begins as a history. A short one may leave out its first line and begin with an operation."""
    line = plain(first_line(text))
    return version_in(text, "history") is not None or bool(LINE.fullmatch(line) or WITH_COMMA.match(line))


def read(text: str) -> HistoryFile:
    """Read the text of a history. Raises BadText, which names the line that is neither a header nor an operation."""
    if not is_history(text):
        raise BadText(f"not a history: it must begin with {FORMAT!r}", 1)
    version = version_in(text, "history")
    if version is not None and version > VERSION:
        raise BadText(newer("history", version, VERSION))
    numbered = [(number, plain(line)) for number, line in enumerate(text.splitlines(), 1)]
    content = [(number, line) for number, line in numbered if line][version is not None :]
    header = {key: value for _, line in content for key, value in [key_of(line) or ("", "")] if key in KEYS}
    operations = [(number, line) for number, line in content if (key_of(line) or ("",))[0] not in KEYS]
    initial = (_value(header["initial"], 1),) if "initial" in header else ()
    return HistoryFile(tuple(_operations(operations)), header.get("model", ""), initial)


def _operations(numbered: Iterable[tuple[int, str]]) -> Iterator[Operation]:
    for number, line in numbered:
        found = LINE.fullmatch(line)
        if found is None:
            raise BadText(_why_not(line), number)
        try:
            yield _operation(found, number)
        except ValueError as error:
            raise error if isinstance(error, BadText) else BadText(str(error), number) from None


def _why_not(line: str) -> str:
    comma = WITH_COMMA.match(line)
    if comma:  # 1,500 is a different number in English and in German
        return f"the time {cited(comma[1])} has a comma: write decimals as 10.5, and thousands as 1000"
    return f"{EXPECTED}, got {cited(line)}"


def _moment(text: str) -> Moment:
    return int(text) if text.lstrip(" -").isdecimal() else Decimal(text)


def _operation(found: re.Match[str], number: int) -> Operation:
    arguments = found["arguments"].strip()
    values = _value(f"({arguments.removesuffix(',')},)", number) if arguments else ()
    returned = _moment(found["returned"]) if found["returned"] else None
    return Operation(found["client"], found["verb"], values, _moment(found["called"]), returned, _answer(found, number))


def _answer(found: re.Match[str], number: int) -> Any:
    written = (found["answer"] or "").strip()
    if written == UNKNOWN.value or not found["returned"]:
        if written not in ("", UNKNOWN.value):
            raise BadText(f"{found['verb']} has the answer {written}, but never returned", number)
        return UNKNOWN
    return _value(written, number) if written else None


def _value(text: str, number: int) -> Any:
    try:
        return parse(text, {})
    except ValueError as error:
        raise BadText(str(error), number) from None
