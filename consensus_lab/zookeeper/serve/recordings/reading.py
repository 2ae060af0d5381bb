"""Reads the recordings of an ensemble's servers. `recording` describes the format."""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Any, NamedTuple

from consensus_lab.kernel import Address
from consensus_lab.language.bad_input import BadInput, cited

Fits = Callable[[Any], bool]


def is_number(fact: Any) -> bool:
    return type(fact) is int


def is_text(fact: Any) -> bool:
    return type(fact) is str


def are_servers(fact: Any) -> bool:
    return isinstance(fact, tuple) and all(map(is_server, fact))


def is_server(fact: Any) -> bool:
    return is_text(fact) and re.fullmatch(r"n[0-9]{1,9}", fact) is not None


def are_numbers(count: int) -> Fits:
    """Return a check for a tuple of `count` numbers."""
    return lambda fact: isinstance(fact, tuple) and len(fact) == count and all(map(is_number, fact))


def are_sides(fact: Any) -> bool:
    """Check the sides of a partition, each with the numbers of its servers. `zk ensemble` writes them."""
    return isinstance(fact, tuple) and all(isinstance(side, tuple) and all(map(is_number, side)) for side in fact)


def are_changes(fact: Any) -> bool:
    """Check what a write changes in the tree."""
    shape = (str, str, str, int)
    return isinstance(fact, tuple) and all(isinstance(one, tuple) and tuple(map(type, one)) == shape for one in fact)


SHAPES: dict[str, tuple[Fits, ...]] = {
    "up": (is_server, are_servers, are_servers, is_number, is_number, is_text),
    "down": (),
    "killed": (),
    "sides": (are_sides,),
    "state": (is_text,),
    "timer": (is_text,),
    "vote": (is_server, is_text, are_numbers(4), is_number),
    "hear": (is_server, is_text, lambda fact: fact is None or are_numbers(2)(fact)),
    "ask": (is_number, is_number),
    "write": (is_number, is_number, is_text, are_changes),
}
"""A check for each fact of each kind of event. A packet without a zxid has null in its place."""


ENDS = ("down", "killed")
"""The kinds of events that end a server's run. `zk ensemble` writes "killed", because a killed server cannot."""


class Entry(NamedTuple):
    """One line of a recording."""

    at: int  # microseconds since 1970
    node: Address
    kind: str
    facts: tuple[Any, ...]


def read_recordings(paths: Iterable[Path]) -> dict[Address, list[Entry]]:
    """Read one recording for each server of an ensemble. The servers are renamed to n1, n2 and so on.

    Raises BadInput.
    """
    found: dict[Address, list[Entry]] = {}
    for path in paths:
        recording = read_recording(path)
        if recording[0].node in found:
            raise BadInput(f"{path}: this is another recording of {recording[0].node}")
        found[recording[0].node] = recording
    _, voters, observers, *_ = next(iter(found.values()))[0].facts
    members = {*voters, *observers}
    if missing := members - found.keys():
        raise BadInput(f"there is no recording of {', '.join(sorted(missing))}: give the recordings of all servers")
    if strangers := found.keys() - members:
        raise BadInput(f"{', '.join(sorted(strangers))} belongs to another ensemble")
    names = {old: f"n{number}" for number, old in enumerate(sorted(found, key=sid_of), 1)}
    return {names[node]: [renamed(entry, names) for entry in recording] for node, recording in found.items()}


def read_recording(path: Path) -> list[Entry]:
    """Read one recording. An unfinished last line is ignored: the server may have been killed. Raises BadInput."""
    try:
        lines = path.read_text(encoding="utf-8").splitlines(keepends=True)
    except (OSError, UnicodeDecodeError) as error:
        raise BadInput(f"{path}: cannot be read: {getattr(error, 'strerror', 'it is not text')}") from None
    if lines and not lines[-1].endswith("\n"):
        lines.pop()
    me, found = "", list[Entry]()
    for number, line in enumerate(lines, 1):
        at, kind, facts = read_line(line, f"{path}, line {number}")
        me = me or (facts[0] if kind == "up" else "")
        if not me:
            break
        found.append(Entry(at, me, kind, facts))
    if not found:
        raise BadInput(f"{path}: this is not a recording of a server; `zk serve --trace` makes them")
    return found


def read_line(line: str, where: str) -> tuple[int, str, tuple[Any, ...]]:
    """Parse a line into its time, kind and facts. Raises BadInput."""
    try:
        at, kind, *facts = frozen(json.loads(line))
        if kind == "write" and len(facts) == len(SHAPES[kind]) - 1:
            facts.append(())  # version 0.2.0 did not record the changes
        fits = [is_so(fact) for is_so, fact in zip(SHAPES[kind], facts, strict=True)]
    except (ValueError, TypeError, KeyError, RecursionError):
        fits = [False]
    if not all(fits) or type(at) is not int:
        raise BadInput(f"{where}: this is no recorded event: {cited(line.strip())}")
    return at, kind, tuple(facts)


def frozen(value: Any) -> Any:
    """Return the value with tuples in place of lists, as messages have them."""
    return tuple(map(frozen, value)) if isinstance(value, list) else value


def sid_of(node: Address) -> int:
    """Return the number of a server, or -1 if the name has another form."""
    return int(node[1:]) if node[1:].isdecimal() else -1


def renamed(entry: Entry, names: dict[Address, Address]) -> Entry:
    """Return the event with the servers' new names."""

    def new(fact: Any) -> Any:
        return tuple(map(new, fact)) if isinstance(fact, tuple) else names.get(fact, fact)

    facts = tuple(map(new, entry.facts))
    if entry.kind == "vote":
        sender, state, (*logged, sid), epoch = facts
        facts = sender, state, (*logged, sid_of(names.get(f"n{sid}", f"n{sid}"))), epoch
    return Entry(entry.at, names[entry.node], entry.kind, facts)
