"""Looks for a run in which nothing fails, but rivals keep interrupting each other.

Random latencies soon end most duels by luck. So here each class of messages always
takes either the shortest or the longest time that the handout allows. If rejections are
quick and promises slow, a proposer that retries at once never lets its rival finish.
Timers still draw their waits at random, because a design may rely on that.
"""

from consensus_lab.kernel import Cast
from consensus_lab.kernel.trace import SECOND
from consensus_lab.sim import Choice, Deliver, Pick, Submit, World
from consensus_lab.sim.chance import Stream, Uniform
from consensus_lab.sim.conditions import Conditions
from consensus_lab.sim.pickers import Seeded

MOST_MESSAGES = 1_000
"""A run is a duel if the servers exchange so many messages and none of them decides."""
SLOWEST = Conditions(latency=Uniform(0.02, 0.02))
HEAD_START = 10_000
"""The microseconds by which a quick message is faster than the slowest."""
LATEST_RIVAL = 60
"""Each proposal comes up to so many milliseconds after the one before."""


class SteadyNetwork:
    """Picks the steps of a run in which each class of messages has one latency."""

    def __init__(self, cast: Cast, seed: int) -> None:
        self._stream = Stream.of(seed)
        self._slowest = Seeded(seed, SLOWEST)
        self._is_quick: dict[type, bool] = {}
        self._proposals: list[tuple[int, Choice]] = []
        due = 0
        for server, proposal in cast.requests:
            self._proposals.append((due, Submit(server, proposal)))
            due += 1_000 * self._stream.below(LATEST_RIVAL)

    def pick(self, world: World) -> Pick | None:
        agenda = self._proposals[:1]
        for due, choice in self._slowest.agenda(world):
            agenda.append((due - self._head_start(choice), choice))
        if not agenda:
            return None
        due, choice = min(agenda, key=lambda event: event[0])
        if isinstance(choice, Submit):
            del self._proposals[0]
        return Pick(choice, due)

    def _head_start(self, choice: Choice) -> int:
        if not isinstance(choice, Deliver):
            return 0
        kind = type(choice.message)
        if kind not in self._is_quick:
            # A slow first reply leaves the widest gap for a rival's quick request.
            fixed_speeds = {0: True, 1: False}
            by_chance = self._stream.below(2) == 1
            self._is_quick[kind] = fixed_speeds.get(len(self._is_quick), by_chance)
        return HEAD_START if self._is_quick[kind] else 0


def duel_in(cast: Cast, seed: int) -> list[Pick] | None:
    """Play one seed, and return its steps if it is a duel. Raises RuleFailed.

    The run ends when the clients would repeat their proposals, which may end a duel.
    """
    assert cast.service is not None
    first_repeat = cast.service.retry * SECOND
    network = SteadyNetwork(cast, seed)
    world = World.of(cast)
    picks: list[Pick] = []
    messages = 0
    while not world.decisions and len(picks) < 10 * MOST_MESSAGES:
        pick = network.pick(world)
        if pick is None or world.now >= first_repeat:
            return None
        picks.append(pick)
        world = world.step(*pick).world
        if isinstance(pick.choice, Deliver) and pick.choice.sender != pick.choice.to:
            messages += 1
        if messages > MOST_MESSAGES:
            return picks
    return None
