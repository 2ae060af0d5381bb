"""Reads what is typed: the lines of a script, their words, and the arguments of a command.

A command's usage line, such as ``create [-s] [-t ttl] path [data]``, is the only description of its arguments. Its
help, its parser and the completion of its options are made from this line.
"""

from __future__ import annotations

import codecs
import re
import shlex
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from itertools import chain
from typing import BinaryIO

from consensus_lab.language.bad_input import MOST_CITED, BadInput, cited
from consensus_lab.zookeeper.wire.numbers import MAX_INT, MAX_LONG

PART = re.compile(r"\[-(?P<option>\w+)(?: (?P<value>\w+))?\]|\[(?P<maybe>\w+)\]|(?P<needed>\w+)")


@dataclass(frozen=True)
class Given:
    """The parsed arguments: options by letter, and the other words by name. An option without a value has ''."""

    options: Mapping[str, str]
    words: Mapping[str, str]

    def __getitem__(self, name: str) -> str:
        return self.words.get(name, "")

    def has(self, option: str) -> bool:
        return option in self.options

    def number(self, option: str, otherwise: int = -1, least: int = -MAX_LONG - 1, most: int = MAX_LONG) -> int:
        """An option's value as a whole number. Raises BadInput."""
        text = self.options.get(option, str(otherwise))
        if not re.fullmatch(r"-?[0-9]+", text):
            raise BadInput(f"-{option} takes a whole number, not {cited(text)}")
        if len(text) > MOST_CITED or not least <= int(text) <= most:
            raise BadInput(f"-{option} takes a whole number from {least} to {most}, not {cited(text)}")
        return int(text)

    def version(self) -> int:
        """The value of -v, or -1 for any version. Raises BadInput."""
        return self.number("v", least=-MAX_INT - 1, most=MAX_INT)


class Usage:
    """The arguments of one command."""

    def __init__(self, text: str) -> None:
        self.text = text
        self.name, _, rest = text.partition(" ")
        self.options: dict[str, str | None] = {}  # the name of its value, if it has one
        self.needed: list[str] = []
        self.maybe: list[str] = []
        for part in PART.finditer(rest):
            if part["option"]:
                self.options[part["option"]] = part["value"]
            elif part["maybe"]:
                self.maybe.append(part["maybe"])
            else:
                self.needed.append(part["needed"])

    def read(self, typed: Sequence[str]) -> Given:
        """Parse these words. Raises BadInput with the usage line if they are wrong."""
        options: dict[str, str] = {}
        others: list[str] = []
        rest = iter(typed)
        for word in rest:
            letter = word[1:] if word.startswith("-") else ""
            if letter not in self.options:
                others.append(word)
                continue
            options[letter] = next(rest, "") if self.options[letter] else ""
            if self.options[letter] and not options[letter]:
                raise BadInput(f"-{letter} needs its {self.options[letter]}: {self.text}")
        names = self.needed + self.maybe
        if not len(self.needed) <= len(others) <= len(names):
            raise BadInput(self.text)
        return Given(options, dict(zip(names, others, strict=False)))


# -- the lines of a script, and the words of a line --------------------------------------------------------------------

PLAIN = re.compile(r"""[^ \t\r\n'"\\]+""")


def script_lines(script: BinaryIO, encoding: str) -> Iterator[str]:
    """Yield each line as it arrives: in UTF-8, in UTF-16 as PowerShell saves it, or else in the system's `encoding`."""
    first = script.readline()
    if first.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        yield from (first + script.read()).decode("utf-16", "replace").split("\n")
        return
    for number, line in enumerate(chain([first], script), 1):
        for attempt in ("utf-8-sig", encoding):
            with suppress(UnicodeDecodeError):
                yield line.decode(attempt)
                break
        else:
            raise BadInput(f"line {number} of the script is not UTF-8; save the file in that encoding")


def words_of(line: str) -> list[str]:
    """`shlex.split` takes quadratic time for a long word, so it gets one letter for each run of plain ones."""
    runs = iter(PLAIN.findall(line))
    return [re.sub("x", lambda _: next(runs), word) for word in shlex.split(PLAIN.sub("x", line))]
