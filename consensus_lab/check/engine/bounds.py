"""The bound of a search: how often each kind of fault may happen, on which network. Every verdict states it."""

from __future__ import annotations

import sys
import time
from collections.abc import Callable
from dataclasses import dataclass, field, fields, replace
from pathlib import Path
from typing import Literal, get_args

NetworkKind = Literal["bag", "set", "fifo"]
NETWORKS: tuple[str, ...] = get_args(NetworkKind)
Timers = Literal["any", "late"]
TIMERS: tuple[str, ...] = get_args(Timers)

HOW_NETWORK = {
    "bag": "messages arrive in any order, each once",
    "set": "messages arrive in any order, any number of times or never",
    "fifo": "messages arrive in the order of their link",
}

HOW_TIMED = {
    "any": "timers fire at any time",
    "late": "a timer fires only when nothing else can happen",
}

WHY = {
    "set": "every message may be lost and repeated anyway",
    "fifo": "a link delivers each message once, until its connection is lost (resets)",
}


@dataclass(frozen=True)
class Bound:
    """How often each kind of fault may happen in a whole run. `timeouts=None`: any number of timers may fire.

    `copies`: how many equal messages may be in flight at once on a bag network or a FIFO link, not counting duplicates.
    A step that would exceed it is not taken, and the verdict says so. `skip_ignored`: leave messages and timers without
    a rule where they are, instead of removing them as a World does; that saves states. `timers`: they fire at "any"
    time, or "late", only when nothing else can happen. `recover`: whether a crashed node may restart. `steps`: the
    longest run.

    Raises ValueError, with a sentence, for a bound that makes no sense.
    """

    crashes: int = 0
    losses: int = 0
    duplicates: int = 0
    cuts: int = 0
    resets: int = 0
    wipes: int = 0
    timeouts: int | None = None
    network: NetworkKind = "bag"
    copies: int = 1
    skip_ignored: bool = False
    timers: Timers = "any"
    recover: bool = True
    steps: int | None = None

    def __post_init__(self) -> None:
        for what, word, words in (("network", self.network, NETWORKS), ("timers", self.timers, TIMERS)):
            if word not in words:
                raise ValueError(f"{what} must be one of {', '.join(words)}, not {word!r}")
        for name in (*FAULTS, "timeouts", "copies", "steps"):
            count = getattr(self, name)
            if count is not None and (isinstance(count, bool) or not isinstance(count, int) or count < 0):
                raise ValueError(f"{name} must be a whole number of at least 0, not {count!r}")
        if self.copies < 1:
            raise ValueError(f"copies must be at least 1, not {self.copies}")
        if self.network != "bag" and (self.losses or self.duplicates):
            raise ValueError(f"losses and duplicates must be 0 on a {self.network} network: there {WHY[self.network]}")
        if self.resets and self.network != "fifo":
            raise ValueError(f"resets must be 0 on a {self.network} network: only fifo links are connections")
        if self.wipes and not self.crashes:
            raise ValueError("wipes must be 0 unless nodes may crash: only the disk of one that is down is lost")

    def goes_on_after(self, steps: int) -> bool:
        """Whether a run of this length may take another step."""
        return self.steps is None or steps < self.steps

    def __str__(self) -> str:
        struck = [count(getattr(self, name), one, many) for name, (one, many) in FAULTS.items() if getattr(self, name)]
        faults = ", ".join(struck) or "no faults"
        down = "" if self.recover else ", and no node restarts"
        counted = "" if self.timeouts is None else f"{count(self.timeouts, 'timeout')}"
        timers = ", ".join(filter(None, [counted, HOW_TIMED[self.timers] * (self.timers == "late" or not counted)]))
        ignored = "; messages without a rule stay in flight" if self.skip_ignored and self.network != "set" else ""
        steps = f"; {count(self.steps, 'step')} at most" if self.steps is not None else ""
        return f"{faults}{down}; {timers}; {HOW_NETWORK[self.network]}{ignored}{steps}"


FAULTS = {
    "crashes": ("crash", "crashes"),
    "losses": ("loss", "losses"),
    "duplicates": ("duplicate", "duplicates"),
    "cuts": ("cut", "cuts"),
    "resets": ("reset", "resets"),
    "wipes": ("disk loss", "disk losses"),
}
assert FAULTS.keys() <= {field.name for field in fields(Bound)}


def count(number: int, one: str, many: str = "") -> str:
    """``1 crash``, ``2 crashes``. `many` may be left out if the plural only adds an s."""
    return f"{number:,} {one if number == 1 else many or f'{one}s'}"


@dataclass(frozen=True)
class Budget:
    """When to give up: after this many distinct states, seconds, or megabytes of memory. Then nothing is proved."""

    states: int | None = 2_000_000
    seconds: float | None = None
    memory: float | None = None
    begun: float | None = None  # see `started`
    clock: Callable[[], float] = field(default=time.monotonic, compare=False)  # the seconds are those on the wall

    def __post_init__(self) -> None:
        for name in ("states", "seconds", "memory"):
            most = getattr(self, name)
            if most is not None and not most > 0:
                raise ValueError(f"{name} must be more than 0, not {most!r}")

    def started(self, begun: float | None = None) -> Budget:
        """The same budget, with its seconds counted from `begun`, or else from now on, unless they are counted already.

        Several searches in a row then share them.
        """
        if self.begun is not None:
            return self
        return replace(self, begun=self.clock() if begun is None else begun)

    def out_of_time(self, begun: float, needed: float = 0.0) -> bool:
        """Whether the seconds are spent, or will be after work that takes `needed` seconds.

        `begun`: when the search began, for a budget that was not started.
        """
        since = begun if self.begun is None else self.begun
        return self.seconds is not None and self.clock() - since + needed >= self.seconds

    @property
    def time_limit(self) -> str:
        """The limit in seconds, as words."""
        return f"the limit of {self.seconds:g} seconds"

    def spent(self, states: int, seconds: float, memory: int = 0) -> str | None:
        """The limit that was reached, as words; None if none was. `memory` is in bytes."""
        if self.begun is not None:
            seconds = self.clock() - self.begun
        if self.states is not None and states >= self.states:
            return f"the limit of {self.states:,} states"
        if self.seconds is not None and seconds >= self.seconds:
            return self.time_limit
        if self.memory is not None and memory >= self.memory * MEGABYTE:
            return f"the limit of {self.memory:,g} MB of memory"
        return None


MEGABYTE = 1_000_000
_STATUS = Path("/proc/self/statm")


def held() -> int:
    """Bytes in use now on Linux and Windows, the maximum so far elsewhere, and 0 where the system does not tell."""
    try:
        import resource
    except ImportError:  # not a Unix
        return _held_on_windows()
    try:
        return int(_STATUS.read_text(encoding="ascii").split()[1]) * resource.getpagesize()
    except OSError:  # not Linux
        unit = 1 if sys.platform == "darwin" else 1024
        return resource.getrusage(resource.RUSAGE_SELF).ru_maxrss * unit


def _held_on_windows() -> int:
    """The working set. PROCESS_MEMORY_COUNTERS is two numbers of 32 bits and eight sizes, of which it is the second."""
    try:
        import ctypes

        ask = vars(ctypes)["windll"].kernel32.K32GetProcessMemoryInfo
    except (ImportError, KeyError):  # nor is it Windows, as in a browser
        return 0
    size = ctypes.sizeof(ctypes.c_size_t)
    counters, this_process = ctypes.create_string_buffer(8 + 8 * size), ctypes.c_void_p(-1)
    ask(this_process, counters, len(counters))
    return int.from_bytes(counters.raw[8 + size : 8 + 2 * size], "little")
