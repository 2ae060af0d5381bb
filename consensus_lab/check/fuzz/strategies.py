"""The three ways to look for a failing run, behind one interface. The page "How the fuzzer finds bugs" compares them.

    RandomFaults("crash lazy-disk | power", seeds=24)    faults at random moments, or at a write or an answer
    Plot(stumbles, seeds=4, entries=(3, 70))             a chain of faults in a fixed order
    Adversary(Relay, short_commands, steps=60_000)       a search that chooses every step

Each is a `Strategy`, which only proposes *trials*: a schedule, and the seeds to play with it. A `Campaign` plays them,
so all strategies have the same checks and the same deadlines, and none of them can give a verdict of its own.
"""

from abc import ABC, abstractmethod
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from functools import partial
from itertools import product
from typing import NamedTuple

from consensus_lab.check.fuzz.fault_profile import FAULT_SCRIPTS
from consensus_lab.check.fuzz.plots import Directed, Director, FaultScript
from consensus_lab.check.fuzz.schedules import SCHEDULES, Mix, Schedule
from consensus_lab.check.fuzz.search import Ask, BaseSearch, Suspect, time_for_a_turn
from consensus_lab.kernel import Address, Cast
from consensus_lab.kernel.trace import SECOND
from consensus_lab.sim import Pick


class PlannedRuns(NamedTuple):
    """Some runs to be played: one for each seed, with the faults of this schedule."""

    schedule: Schedule
    seeds: Sequence[int]
    suspect: Suspect | None = None  # the run of a search that the schedule repeats, if it does


class Strategy(ABC):
    """A way to look for a failing run."""

    @property
    @abstractmethod
    def name(self) -> str:
        """The name under which the benchmarks count what this strategy has found."""

    @abstractmethod
    def trials(self, cast: Cast, seed_offset: int, played: Counter[str]) -> Iterator[PlannedRuns]:
        """Yield the trials for this cast. The caller adds `seed_offset` to their seeds, if a teacher wants other runs.

        A strategy that plays runs itself adds the offset to its own seed, and counts those runs in `played`.
        """


def mix_of(faults: str) -> Mix:
    """Read a text such as "crash lazy-disk | power". Every run has the kinds before the bar, and some the others."""
    always, _, sometimes = faults.partition("|")
    return Mix.of(always, sometimes)


@dataclass(frozen=True)
class RandomFaults(Strategy):
    """Plays so many seeds with these kinds of faults: see `mix_of`, and `KINDS` for what each kind does.

    In each run the faults last for one of the times in `seconds`, unless a kind is a built-in plot, such as "outage".
    """

    faults: str
    seeds: int
    seconds: tuple[float, ...] = (2.5, 5.0)

    @property
    def name(self) -> str:
        built_in_plots = [kind for kind in mix_of(self.faults).always if kind in FAULT_SCRIPTS]
        return f"plot {built_in_plots[0]}" if built_in_plots else "random faults"

    def trials(self, cast: Cast, seed_offset: int, played: Counter[str]) -> Iterator[PlannedRuns]:
        schedule = Schedule(name="", sentence="", mixes=(mix_of(self.faults),), seconds=self.seconds)
        yield PlannedRuns(schedule, range(1, self.seeds + 1))


class Plot(Strategy):
    """Plays a fault script (see `plots`) with every combination of its arguments, and with so many seeds for each.

    `choices` has the values to try for each parameter of the script. `faults` names conditions that hold meanwhile,
    such as "lazy-disk".
    """

    def __init__(
        self, script: Callable[..., FaultScript], seeds: int = 1, *, faults: str = "", **choices: Sequence[object]
    ) -> None:
        self.script = script
        self.seeds = seeds
        self.faults = faults
        self.choices = choices

    @property
    def name(self) -> str:
        function = self.script
        while isinstance(function, partial):
            function = function.func
        return f"plot {function.__name__}"

    def trials(self, cast: Cast, seed_offset: int, played: Counter[str]) -> Iterator[PlannedRuns]:
        election = time_for_a_turn(cast) / SECOND
        for index, values in enumerate(product(*self.choices.values())):
            arguments = dict(zip(self.choices, values, strict=True))
            script = partial(self.script, **arguments)
            schedule = Directed("", "", (mix_of(self.faults),), minority_down=False, plot=script, election=election)
            first_seed = 1 + index * self.seeds  # so that each combination has seeds of its own
            yield PlannedRuns(schedule, range(first_seed, first_seed + self.seeds))


@dataclass(frozen=True)
class Adversary(Strategy):
    """Lets a search of this `kind` play so many steps, and proposes each run that seems to fail (see `search`).

    `ask` makes the clients' requests.
    """

    kind: type[BaseSearch]
    ask: Ask
    steps: int
    seed: int = 1

    @property
    def name(self) -> str:
        return f"search {self.kind.name}"

    def trials(self, cast: Cast, seed_offset: int, played: Counter[str]) -> Iterator[PlannedRuns]:
        yield PlannedRuns(
            SCHEDULES["calm"], [self.seed]
        )  # A search would tell little if the nodes fail without any fault.
        search = self.kind(cast, self.ask, self.seed + seed_offset)
        for suspect in search.suspects(self.steps):
            yield PlannedRuns(repeating(suspect.picks, suspect.down), [self.seed], suspect)
        played.update(games=search.runs, crashes=search.crashes)


def repeating(picks: Sequence[Pick], down: Sequence[Address]) -> Schedule:
    """Return the schedule that takes these steps, and then demands progress of all servers that are not `down`."""
    script = partial(Director.follow, picks=picks, down=down)
    no_random_faults = (Mix(),)
    return Directed(name="", sentence="", mixes=no_random_faults, minority_down=False, plot=script)
