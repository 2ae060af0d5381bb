"""Warns of the lines in a script for `zk shell` that meant something else up to release 0.5.0.

Those releases split a line into words as a Unix shell does, so a backslash or a quote was special anywhere. Today's
shell splits it as zkCli does. An old script may therefore still run, but store other bytes.
"""

from __future__ import annotations

import re
import shlex
import sys
from collections.abc import Iterable, Iterator
from itertools import zip_longest

from consensus_lab.language.bad_input import MOST_CITED, BadInput
from consensus_lab.language.escaping import one_line
from consensus_lab.language.sentences import tr
from consensus_lab.zookeeper.shell.usage import words_of

ORDINARY_CHARACTERS = re.compile(r"""[^ \t\r\n'"\\]+""")


def with_warnings(lines: Iterable[str]) -> Iterator[str]:
    """Yield the lines of a script. Before each one whose words have changed, print a warning on standard error."""
    for number, line in enumerate(lines, 1):
        change = describe_change(line)
        if change:
            print(tr("warning: line {number}: {change}", number=number, change=change), file=sys.stderr)
        yield line


def describe_change(line: str) -> str:
    """Say how release 0.5.0 read the first word that is read differently today. Return "" if there is none."""
    if line.lstrip().startswith("#"):
        return ""
    try:
        old_words = _old_words_of(line)
    except ValueError:  # Release 0.5.0 rejected this line, so no working script has it.
        return ""
    try:
        words = words_of(line)
    except BadInput:
        words = []
    if words == old_words:
        return ""

    has_password = old_words[:1] == ["addauth"]
    changed_words = [old for old, new in zip_longest(old_words, words) if old is not None and old != new]
    if has_password or not words or not changed_words:
        return tr("release 0.5.0 read the quotes and backslashes in this line differently. They now work as in zkCli")
    old_word = changed_words[0]
    if len(old_word) > MOST_CITED:
        old_word = f"{old_word[:MOST_CITED]}…"
    return tr(
        "quotes and backslashes now work as in zkCli, but release 0.5.0 read one word of this line as: {word}",
        word=one_line(old_word),
    )


def _old_words_of(line: str) -> list[str]:
    """Split a line as release 0.5.0 did. Raises ValueError for an unclosed quote or a backslash at the end."""
    # `shlex.split` takes quadratic time for a long word. So it gets a single x in place of each run of ordinary
    # characters, and the runs are put back afterward.
    runs = iter(ORDINARY_CHARACTERS.findall(line))
    short_words = shlex.split(ORDINARY_CHARACTERS.sub("x", line))
    return [re.sub("x", lambda _: next(runs), word) for word in short_words]
