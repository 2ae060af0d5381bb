"""Counts the calls of a user's rules, in a file that the server maps into its memory.

The operating system keeps what a process has written there, so the counts survive a kill, and another process can
read them at any time. Each start of a server gets a new file.
"""

import struct
from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

COUNT_FILES = "calls-*.bin"
ENTRY = struct.Struct("=Q56s")  # the number of calls, and the rule's name
COUNT = struct.Struct("=Q")


@contextmanager
def counters(rules: Sequence[str], folder: Path | None) -> Iterator[dict[str, memoryview]]:
    """Give the block a counter for each rule, as a view of one number. Without a `folder`, there is no file."""
    if folder is None or not rules:
        yield {rule: memoryview(bytearray(COUNT.size)).cast("Q") for rule in rules}
        return
    import mmap  # The grader in a browser imports this module, but can't map files.

    earlier_starts = len(list(folder.glob(COUNT_FILES)))
    path = folder / COUNT_FILES.replace("*", str(earlier_starts + 1))
    path.write_bytes(b"".join(ENTRY.pack(0, rule.encode()) for rule in rules))
    with path.open("r+b") as file, mmap.mmap(file.fileno(), 0) as memory:
        views = {}
        for position, rule in enumerate(rules):
            start = position * ENTRY.size
            views[rule] = memoryview(memory)[start : start + COUNT.size].cast("Q")
        try:
            yield views
        finally:
            for view in views.values():
                view.release()  # The file cannot be closed while a view of it exists.


def calls_in(folder: Path) -> Counter[str]:
    """How often the server with this folder has called each rule, in all of its starts."""
    calls: Counter[str] = Counter()
    for path in folder.glob(COUNT_FILES):
        data = path.read_bytes()
        if len(data) % ENTRY.size == 0:  # Otherwise, the server is just creating the file.
            for count, name in ENTRY.iter_unpack(data):
                calls[name.rstrip(b"\0").decode()] += count
    return calls
