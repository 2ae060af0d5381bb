"""The conditions of a random run: how long things take, and how often faults strike.

A seed and its conditions determine the whole run. Loss, duplication and delay have a probability for each message, the
other faults for each step. The faults themselves are in `faults`.
"""

import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from typing import Any

from consensus_lab.kernel import Address
from consensus_lab.sim.chance import Distribution, Exponential, HeavyTail, Uniform

DATAGRAM = Uniform(0.010, 0.020)  # seconds
FSYNC = Uniform(0.002, 0.005)


@dataclass(frozen=True)
class Conditions:
    """Latencies, clocks and fault probabilities. The defaults are calm: messages take 10 to 20 ms, disks 2 to 5 ms."""

    latency: Distribution = DATAGRAM
    disk: Distribution = FSYNC
    outage: Distribution | None = None  # how long a crash, a pause or a cut lasts; None: it is not repaired by itself
    slow: Mapping[Address, float] = field(default_factory=dict)  # a node's disk and inbox are this many times slower
    clocks: Mapping[Address, float] = field(default_factory=dict)  # a clock of 2.0 fires timers in half their time
    loss: float = 0.0
    duplication: float = 0.0
    delay: float = 0.0
    crash: float = 0.0
    pause: float = 0.0
    cut: float = 0.0
    partition: float = 0.0
    reset: float = 0.0
    most_faults: int | None = None  # no new fault strikes after this many, but undeliverable messages are still lost

    @property
    def per_step(self) -> tuple[tuple[str, float], ...]:
        """The verb and the probability of each fault that is drawn for every step, and not for every message."""
        return (
            ("crash", self.crash),
            ("pause", self.pause),
            ("cut", self.cut),
            ("partition", self.partition),
            ("reset", self.reset),
        )


CALM = Conditions()
"""Short latencies, and no faults."""
IN_STEP = Conditions(latency=Uniform(0.01, 0.01))
"""Every message takes exactly 10 ms, so messages that are sent together also arrive together."""
STORMY = Conditions(
    latency=Exponential(0.030, low=0.005),
    outage=Uniform(0.5, 5.0),
    loss=0.08,
    duplication=0.08,
    delay=0.05,
    crash=0.02,
    pause=0.01,
    cut=0.01,
    partition=0.01,
    reset=0.02,
    most_faults=12,
)
"""Every kind of fault, with outages of several seconds. The numbers are probabilities."""
ROUGH = Conditions(
    latency=Uniform(0.01, 1.0), outage=Uniform(0.05, 0.5), crash=0.06, loss=0.03, delay=0.02, duplication=0.15
)
"""Very uneven latencies, many duplicates, and frequent short crashes."""

# The rest of this module reads conditions from a text, such as "stormy, loss=0.1".
NAMES: dict[str, Conditions] = {"calm": CALM, "stormy": STORMY}
PROBABILITIES = frozenset({"loss", "duplication", "delay", "crash", "pause", "cut", "partition", "reset"})
DURATIONS = frozenset({"latency", "disk", "outage"})
DISTRIBUTIONS: Mapping[str, Callable[..., Distribution]] = {
    "uniform": Uniform,
    "exponential": Exponential,
    "heavytail": HeavyTail,
}
WHOLE = re.compile(r"[0-9]+")
NUMBER = re.compile(r"([0-9]+\.?[0-9]*|\.[0-9]+)(e[+-]?[0-9]+)?", re.IGNORECASE)
MOST_SECONDS = 1e6  # about eleven days
MOST_FACTOR = 1e6  # by which a node or its clock may be slower or faster than the others
MOST_FAULTS = 1_000_000


class BadConditions(ValueError):
    """This text describes no conditions. The message shows how they are written."""


def read_conditions(text: str) -> Conditions:
    """Read a named set with changes to it: ``stormy``; ``loss=0.1, latency=exponential:0.05, slow=p3*200``.

    Raises BadConditions.
    """
    words = [word.strip() for word in text.split(",") if word.strip()]
    conditions = CALM
    if words and words[0] in NAMES:
        conditions = NAMES[words.pop(0)]
    for word in words:
        name, _, value = word.partition("=")
        try:
            conditions = replace(conditions, **{name: _read_value(name, value)})
        except ValueError, TypeError, KeyError:
            raise BadConditions(f"conditions are {', '.join(FORMS)}; not {word!r}") from None
    return conditions


def _read_value(name: str, text: str) -> Any:
    """Read the value of the field of `Conditions` that has this name."""
    if name in ("slow", "clocks"):
        return _read_factors(text)
    if name in DURATIONS:
        return _read_distribution(text)
    if name == "most_faults":
        return int(_read_number(text, 0, MOST_FAULTS, WHOLE))
    if name in PROBABILITIES:
        return _read_number(text, 0, 1)
    raise ValueError(name)


def _read_factors(text: str) -> dict[Address, float]:
    """Read a factor for each of some nodes: ``p1*2+p3*200``."""
    factors = {}
    for pair in text.split("+"):
        node, factor = pair.split("*")
        factors[node] = _read_number(factor, 1 / MOST_FACTOR, MOST_FACTOR)
    return factors


def _read_number(text: str, least: float, most: float, form: re.Pattern[str] = NUMBER) -> float:
    """Read a number within bounds. `float` alone would also accept "nan" and the digits of other scripts."""
    if form.fullmatch(text) and least <= float(text) <= most:
        return float(text)
    raise ValueError(text)


def _read_distribution(text: str) -> Distribution:
    """Read a distribution with its parameters in seconds: ``uniform:0.01:0.02``."""
    name, *parameters = text.split(":")
    seconds = [_read_number(parameter, 0, MOST_SECONDS) for parameter in parameters]
    takes_low_and_high = name != "exponential"
    if takes_low_and_high and seconds != sorted(seconds):
        raise ValueError(text)
    return DISTRIBUTIONS[name](*seconds)


FORMS = (
    *NAMES,
    *(f"{name}=PROBABILITY" for name in sorted(PROBABILITIES)),
    *(f"{name}=DISTRIBUTION" for name in sorted(DURATIONS)),
    "slow=NODE*FACTOR",
    "clocks=NODE*FACTOR",
    "most_faults=COUNT",
    "where a DISTRIBUTION of seconds is uniform:LOW:HIGH, exponential:MEAN[:LOW] or heavytail:LOW:HIGH",
    f"where no number is above {MOST_SECONDS:,.0f}",
)
