"""Folds a burst of writes into one step, so that the screen gets about one round a second, however high the load is.

The simulator still takes every step of a burst. Only the world after the last one is kept. Elections, faults and
narration are never folded: they end a burst.
"""

from collections import deque
from collections.abc import Callable, Sequence
from itertools import groupby

from consensus_lab.board.scenes import Split
from consensus_lab.kernel import Address
from consensus_lab.kernel.trace import SECOND, Step
from consensus_lab.sim import World, WorldStep
from consensus_lab.sim.moves import Skipped


class Folding:
    """Takes the steps of a run, and gives out those that the screen shows. Their positions count only the latter.

    `is_routine` picks the steps that belong to ordinary writes. A burst has at least `busy_rate` of them in a second.
    `summarize` gets the worlds before and after a burst, and makes the choice that stands for it.
    """

    def __init__(
        self,
        start: World,
        is_routine: Callable[[WorldStep], bool],
        busy_rate: int,
        summarize: Callable[[World, World], Skipped],
    ) -> None:
        self.captions: dict[int, list[str]] = {}  # by the number of steps before them
        self.splits: list[Split] = []
        self.last_shown = start  # the world after the last step that is not held back
        self._is_routine = is_routine
        self._summarize = summarize
        self._recent_times: deque[int] = deque(maxlen=busy_rate)  # of the latest routine steps
        self._ready: list[WorldStep] = []
        self._count = 0  # the steps that are ready, or were taken
        self._end_of_burst: World | None = None  # None unless a burst is held back
        self._start_of_burst = 0  # in microseconds

    @property
    def is_in_burst(self) -> bool:
        return self._end_of_burst is not None

    def is_busy_at(self, now: int) -> bool:
        """Return whether a routine step at this time would belong to a burst, whatever follows it."""
        times = self._recent_times
        return len(times) == times.maxlen and now - times[0] <= SECOND

    def add(self, steps: Sequence[WorldStep]) -> None:
        """Add the next steps of the run."""
        for is_routine, group in groupby(steps, self._is_routine):
            run = list(group)
            if is_routine and self._is_dense(run):
                if not self.is_in_burst:
                    self._start_of_burst = run[0].now
                self.hold(run[-1].world)
            else:
                self.end_burst()
                self._show(run)

    def _is_dense(self, run: Sequence[WorldStep]) -> bool:
        """Note the times of these steps, and return whether they reach the rate of a burst at any point."""
        times = self._recent_times
        is_dense = False
        for step in run:
            times.append(step.now)
            if self.is_busy_at(step.now):
                is_dense = True
        return is_dense

    def hold(self, world: World) -> None:
        """Let the present burst end in this world. If there is none, begin one."""
        self._end_of_burst = world

    def end_burst(self) -> None:
        """Show the burst that is held back, if there is one, as one step."""
        world = self._end_of_burst
        if world is None:
            return
        self._end_of_burst = None
        choice = self._summarize(self.last_shown, world)
        self._show([Step(choice, world.now, rule="", asked=(), held=(), freed=(), world=world)])

    def _show(self, steps: Sequence[WorldStep]) -> None:
        self._ready += steps
        self._count += len(steps)
        self.last_shown = steps[-1].world

    def say(self, sentence: str) -> None:
        """Add narration about the last step."""
        self.end_burst()
        self.captions.setdefault(self._count, []).append(sentence)

    def split(self, sides: tuple[tuple[Address, ...], ...]) -> None:
        """Note that the network is partitioned after the last step, or whole again if there are no sides."""
        self.end_burst()
        self.splits.append((self._count, sides))

    def take(self, is_calm: bool) -> list[WorldStep]:
        """Return the steps to show since the last call. A burst waits until it has lasted a second, or it `is_calm`."""
        world = self._end_of_burst
        if world is not None and (is_calm or world.now - self._start_of_burst >= SECOND):
            self.end_burst()
        ready = self._ready
        self._ready = []
        return ready
