"""Reads the lines of a script, and the words of a line."""

from __future__ import annotations

import codecs
import re
import shlex
from collections.abc import Iterator
from contextlib import suppress
from itertools import chain
from typing import BinaryIO

from consensus_lab.kernel.bad_input import BadInput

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
