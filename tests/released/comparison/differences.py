"""Finds the differences between two meanings, and tells the intended ones from the others."""

import tomllib
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from fnmatch import fnmatchcase
from pathlib import Path
from typing import Any, NamedTuple

INTENDED_FILE = Path(__file__).with_name("intended.toml")
MISSING = "(missing)"
LONGEST_SHOWN = 300
KEY_FIELDS = "key fields"
"""The keys of a table with this name are private. One that is gone may have been renamed, which is no difference."""


class Difference(NamedTuple):
    """`part` is a path into the meaning, such as ``run/steps/3``."""

    part: str
    then: Any
    now: Any

    def __str__(self) -> str:
        return f"{self.part}\n  then: {str(self.then)[:LONGEST_SHOWN]}\n  now:  {str(self.now)[:LONGEST_SHOWN]}"


def differences(then: Any, now: Any, part: str = "") -> Iterator[Difference]:
    """All that a release had and that today's code lacks or has changed. A new key of a table breaks nothing."""
    prefix = f"{part}/" if part else ""
    if isinstance(then, dict) and isinstance(now, dict):
        for key, value in then.items():
            if key in now:
                yield from differences(value, now[key], f"{prefix}{key}")
            elif not part.endswith(KEY_FIELDS):
                yield Difference(f"{prefix}{key}", value, MISSING)
    elif isinstance(then, list) and isinstance(now, list):
        for place in range(min(len(then), len(now))):
            yield from differences(then[place], now[place], f"{prefix}{place}")
        if len(then) > len(now):
            yield Difference(f"{prefix}{len(now)}", then[len(now)], MISSING)
        elif len(now) > len(then):
            yield Difference(f"{prefix}{len(then)}", MISSING, now[len(then)])
    elif then != now:
        yield Difference(part, then, now)


@dataclass(frozen=True)
class Intended:
    """An entry of intended.toml, which explains these fields."""

    reason: str
    upgrade_note: str
    cases: Sequence[str]
    parts: Sequence[str]
    becomes: dict[str, str] = field(default_factory=dict)

    def is_about(self, case: str) -> bool:
        return any(fnmatchcase(case, pattern) for pattern in self.cases)

    def explains(self, difference: Difference) -> bool:
        if not any(fnmatchcase(difference.part, pattern) for pattern in self.parts):
            return False
        return not self.becomes or self.becomes.get(str(difference.then)) == str(difference.now)


def intended_differences() -> list[Intended]:
    entries = tomllib.loads(INTENDED_FILE.read_text("utf-8")).get("difference", [])
    return [Intended(**entry) for entry in entries]


def objections(case: str, found: Sequence[Difference], intended: Sequence[Intended]) -> list[str]:
    """What is wrong with a case: each difference that is not listed, and each listed one that does not occur."""
    expected = [each for each in intended if each.is_about(case)]
    unlisted = [difference for difference in found if not any(each.explains(difference) for each in expected)]
    absent = [each for each in expected if not any(map(each.explains, found))]
    return [
        *(f"This differs, and {INTENDED_FILE.name} does not list it: {difference}" for difference in unlisted),
        *(f"{INTENDED_FILE.name} lists a difference that does not occur here: {each.reason}" for each in absent),
    ]
