"""The header of a text scenario, which a list can read without loading the simulator."""

import re
from itertools import islice

from consensus_lab.language.bad_input import cited
from consensus_lab.language.typed_text import key_of, plain, prose
from consensus_lab.scenarios.script_errors import ScriptError

HEADER = (
    "title", "protocol", "cast", "seed", "conditions", "invariants", "summary", "board", "variant", "goals", "release",
)  # fmt: skip
"""The keys that the header may have."""
PROSE = ("title", "summary", "variant")
"""The keys whose values are for people to read, and so keep their punctuation."""
MOST_STORY_STEPS = 500_000
"""As many steps as the largest trace has, so that any branch of one can be saved as a story. They take about 1 GB."""
MOST_LINES = 4 * MOST_STORY_STEPS
INSTRUCTION = re.compile(r"^[ \t]*+[A-Za-z]++(?!:)", re.MULTILINE)
"""The beginning of a line that is not blank, a remark, narration or a part of the header."""


def title_and_summary(text: str, where: str) -> tuple[str, str]:
    """Read only the header of a text scenario, which imports no protocol. Raises ScriptError."""
    refuse_too_long(text, where)
    header_lines, _ = header_of(text)
    header = ScriptHeader(header_lines, where)
    return header.get("title"), header.get("summary")


def header_of(text: str) -> tuple[list[tuple[int, str]], list[tuple[int, str]]]:
    """Split a file into the lines ``key: value`` at its beginning and all later lines, each with its number.

    Lines that are only a comment are left out.
    """
    lines = [(number, line) for number, line in enumerate(text.splitlines(), 1) if not line.lstrip().startswith("#")]
    header: list[tuple[int, str]] = []
    for index, (number, line) in enumerate(lines):
        if not line.strip():
            continue
        if key_of(line) is None:
            return header, lines[index:]
        header.append((number, line))
    return header, []


def refuse_too_long(text: str, where: str) -> None:
    """Raise ScriptError for a text that is too long. Reading and playing its lines would take minutes and gigabytes."""
    if text.count("\n") > MOST_LINES:
        raise ScriptError(where, MOST_LINES + 1, f"a story can have at most {MOST_LINES:,} lines")
    beyond_the_limit = islice(INSTRUCTION.finditer(text), MOST_STORY_STEPS, None)
    first_too_many = next(beyond_the_limit, None)
    if first_too_many is not None:
        number = text.count("\n", 0, first_too_many.start()) + 1
        raise ScriptError(where, number, f"a story can have at most {MOST_STORY_STEPS:,} steps and other instructions")


class ScriptHeader:
    """The lines ``key: value`` of a script. It remembers their numbers, so that an error can name the right line."""

    def __init__(self, numbered_lines: list[tuple[int, str]], where: str) -> None:
        """Raises ScriptError for a key that is unknown, repeated or missing."""
        self.where = where
        self.values: dict[str, str] = {}
        self.line_numbers: dict[str, int] = {}
        if not numbered_lines:
            raise ScriptError(where, 1, "there is no text here; a story begins with 'title: ...'")
        for number, line in numbered_lines:
            key, value = key_of(line) or ("", "")
            if key not in HEADER:
                keys = ", ".join(f"{allowed}:" for allowed in HEADER)
                raise ScriptError(where, number, f"expected one of {keys} and then the steps; got {cited(line)}")
            if key in self.values:
                raise ScriptError(where, number, f"the header says '{key}:' a second time")
            self.values[key] = prose(value) if key in PROSE else plain(value)
            self.line_numbers[key] = number
        last_number, _ = numbered_lines[-1]
        for required in ("title", "protocol"):
            if required not in self.values:
                raise ScriptError(where, last_number, f"the header does not say '{required}: ...'")

    def get(self, key: str, default: str = "") -> str:
        return self.values.get(key, default)
