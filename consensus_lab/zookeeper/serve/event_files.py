"""Files to which a server appends events while another process reads them.

Each line is a JSON list that begins with the time in microseconds, such as ``[1700000000000000,"killed"]``. The
recordings for the board have this format, and so do the warnings of a server on a replicated log.
"""

import json
import time
from collections.abc import Sequence
from pathlib import Path
from typing import Any


def line_of(fact: Sequence[Any]) -> bytes:
    """Return the line for an event that happens now. `fact` is the type of the event, followed by its details."""
    microseconds = time.time_ns() // 1000
    text = json.dumps([microseconds, *fact], separators=(",", ":"))
    return f"{text}\n".encode()


class Reader:
    """Reads a recording while it grows. `offset` is the number of bytes that it has read."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self.offset = 0
        self.is_at_end = True  # False if the last read has stopped at its limit

    def lines(self, most_bytes: int | None = None) -> list[bytes]:
        """Return the complete lines that were added since the last call. Raises OSError.

        With `most_bytes`, the last line is the one in which that limit is reached.
        """
        with self.path.open("rb") as file:
            file.seek(self.offset)
            data = file.read(most_bytes)
            is_at_limit = len(data) == most_bytes
            if is_at_limit and not data.endswith(b"\n"):
                data += file.readline()
        self.is_at_end = not is_at_limit
        # The writer may be in the middle of a line. Leave that line for the next call.
        complete_lines = data[: data.rfind(b"\n") + 1]
        self.offset += len(complete_lines)
        return complete_lines.splitlines()

    def news(self) -> list[Any]:
        """Return the events that were added since the last call. Raises OSError, or ValueError for a damaged file."""
        return [json.loads(line) for line in self.lines()]
