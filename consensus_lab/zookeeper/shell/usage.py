"""Reads what is typed: the lines of a script, their words, and the arguments of a command.

A command's usage line, such as ``create [-s] [-t ttl] path [data]``, is the only description of its arguments. Its
help, its parser and the completion of its options are made from this line.
"""

import codecs
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import chain
from typing import BinaryIO

from consensus_lab.language.bad_input import MOST_CITED, BadInput, cited
from consensus_lab.language.decoding import encoding_of, line_of_error
from consensus_lab.language.sentences import tr
from consensus_lab.zookeeper.wire.numbers import MAX_INT, MAX_LONG

PART = re.compile(
    r"""
      \[ - (?P<option>\w+) (?:\ (?P<value>\w+))? \]    # [-s] or [-t ttl]
    | \[ (?P<optional>\w+) \]                          # [data]
    | (?P<required>\w+)                                # path
    """,
    re.VERBOSE,
)
"""Matches one part of a usage line."""


@dataclass(frozen=True)
class ParsedArguments:
    """The parsed arguments of a command.

    For ``create -s -t 500 /a``, `options` is ``{"s": "", "t": "500"}``, and `words` is ``{"path": "/a"}``.
    """

    options: Mapping[str, str]
    words: Mapping[str, str]

    def __getitem__(self, name: str) -> str:
        """Return the positional argument with this name, or "" if it was left out."""
        return self.words.get(name, "")

    def has(self, option: str) -> bool:
        return option in self.options

    def number(self, option: str, default: int = -1, least: int = -MAX_LONG - 1, most: int = MAX_LONG) -> int:
        """Return an option's value as a whole number. Raises BadInput."""
        text = self.options.get(option, str(default))
        if not re.fullmatch(r"[+-]?[0-9]+", text):
            raise BadInput(f"-{option} takes a whole number, not {cited(text)}")
        # `int` raises an error for a very long number, so check the length first. MOST_CITED, the longest text that an
        # error message quotes, is more than any valid number needs.
        if len(text) > MOST_CITED or not least <= int(text) <= most:
            raise BadInput(f"-{option} takes a whole number from {least} to {most}, not {cited(text)}")
        return int(text)

    def version(self) -> int:
        """Return the value of -v, or -1 for any version. Raises BadInput."""
        return self.number("v", least=-MAX_INT - 1, most=MAX_INT)


class Usage:
    """A command's usage line, which can parse the arguments of that command."""

    def __init__(self, text: str) -> None:
        self.text = text
        self.name, _, parameters = text.partition(" ")
        # Maps each option to the name of its value, or to None if it takes no value.
        self.options: dict[str, str | None] = {}
        # The names of the positional arguments.
        self.required: list[str] = []
        self.optional: list[str] = []
        for part in PART.finditer(parameters):
            if part["option"]:
                self.options[part["option"]] = part["value"]
            elif part["optional"]:
                self.optional.append(part["optional"])
            else:
                self.required.append(part["required"])

    def read(self, typed: Sequence[str]) -> ParsedArguments:
        """Parse the words after the command's name. Raises BadInput with the usage line if they do not fit.

        As in zkCli, options may stand anywhere before the word ``--``. Unlike zkCli, we take an unknown option for an
        argument, such as the data -5, and we refuse a surplus word instead of dropping it.
        """
        options, positional = self._separate(typed)
        names = self.required + self.optional
        if not len(self.required) <= len(positional) <= len(names):
            raise BadInput(self.text)
        return ParsedArguments(options, dict(zip(names, positional, strict=False)))

    def has_split_data(self, typed: Sequence[str]) -> bool:
        """Return whether the data seems to be several words without quotes, because more than an ACL follows it."""
        names = self.required + self.optional
        if "data" not in names:
            return False
        _, positional = self._separate(typed)
        after_data = positional[names.index("data") + 1 :]
        is_acl = "acl" in names and len(after_data) == 1 and after_data[0].count(":") >= 2
        return bool(after_data) and not is_acl

    def _separate(self, typed: Sequence[str]) -> tuple[dict[str, str], list[str]]:
        """Return the options with their values, and the other words. Raises BadInput if an option lacks its value."""
        options: dict[str, str] = {}
        positional: list[str] = []
        words = iter(typed)
        for word in words:
            if word == "--":
                positional.extend(words)
                break
            found = self._options_in(word)
            if not found:
                positional.append(word)
            for option, joined_value in found:
                value_name = self.options[option]
                value = (joined_value or next(words, "")) if value_name else ""
                if value_name and not value:
                    raise BadInput(f"-{option} needs its {value_name}: {self.text}")
                options.setdefault(option, value)  # If an option is repeated, its first value counts.
        return options, positional

    def _options_in(self, word: str) -> list[tuple[str, str]]:
        """Return the options in a word, each with the value that is joined to it. Any other word has none.

        For example, ``-es`` means ``-e -s``, and both ``-t500`` and ``-t=500`` mean ``-t 500``.
        """
        if not word.startswith("-"):
            return []
        letters = word[1:]
        if letters in self.options:
            return [(letters, "")]
        name, _, value = letters.partition("=")
        if value and self.options.get(name):
            return [(name, value)]
        found: list[tuple[str, str]] = []
        for position, letter in enumerate(letters):
            if letter not in self.options:
                return []
            takes_value = self.options[letter] is not None
            if takes_value:
                return [*found, (letter, letters[position + 1 :])]
            found.append((letter, ""))
        return found


# -- the lines of a script, and the words of a line --------------------------------------------------------------------

WORD = re.compile(
    r"""
      "[^"]*"           # "two words"
    | '[^']*'           # 'two words'
    | (?P<plain> \S+ )
    """,
    re.VERBOSE | re.ASCII,
)
"""Matches one word of a command."""
QUOTES = ('"', "'")
CURLY_OPENING = ("“", "\u2018", "„", "\uff02", "\uff07")
CURLY_CLOSING = ("”", "\u2019", "“", "\uff02", "\uff07")
"""The quotes that word processors and input methods produce: double, single, German and full-width ones."""


def script_lines(script: BinaryIO) -> Iterator[str]:
    """Yield each line of a script in UTF-8 or UTF-16. Raises BadInput for any other encoding.

    This is `decoding.decode` for a stream: a program at the other end of a pipe may wait for the answer to each line.
    """
    beginning = script.readline()
    lines_read = 0
    unfinished_line = ""
    try:
        for text in codecs.iterdecode(chain([beginning], script), encoding_of(beginning)):
            *lines, unfinished_line = (unfinished_line + text).split("\n")
            yield from lines
            lines_read += len(lines)
    except UnicodeDecodeError as error:
        number = lines_read + line_of_error(error)
        raise BadInput(f"line {number} of the script is not UTF-8; save the file in that encoding") from None
    if unfinished_line:
        yield unfinished_line


def words_of(line: str) -> list[str]:
    """Split a line into words as zkCli does. Raises BadInput for a quote that is never closed, which zkCli drops.

    Only a quote at the beginning of a word is special, and a backslash never is. So ``{"a":"b"}`` and ``C:\\data``
    stay as they are, and ``'two words'`` is one word without its quotes.
    """
    words = []
    for match in WORD.finditer(line):
        if match["plain"] is None:
            words.append(match[0][1:-1])
        elif match["plain"].startswith(QUOTES):
            raise BadInput(f"No closing quotation for {cited(match[0])}")
        else:
            words.append(match["plain"])
    return words


def curly_quoted(words: Sequence[str]) -> str:
    """Return the text that the user seems to have enclosed in curly quotes instead of straight ones, or else "".

    That is either a path or several words. Curly quotes around any other single word may well be part of the data.
    """
    for first, opening_word in enumerate(words):
        if not opening_word.startswith(CURLY_OPENING):
            continue
        for last in range(first, len(words)):
            if words[last].endswith(CURLY_CLOSING):
                is_path = opening_word.startswith("/", 1)
                return " ".join(words[first : last + 1]) if is_path or last > first else ""
        return ""
    return ""


def advice_on_curly_quotes(words: Sequence[str]) -> str:
    """Return a sentence for a user who seems to have typed curly quotes instead of straight ones, or else ""."""
    quoted = curly_quoted(words)
    if not quoted:
        return ""
    return tr("{text} is in curly quotes, which are ordinary characters here: use ' or \"", text=cited(quoted))


def advice_on_spaces() -> str:
    """Return a sentence for a user whose data is several words without quotes."""
    return tr("Data with spaces needs quotes, as in: 'two words'")
