"""The adversary of Fischer, Lynch and Paterson: it delays no message for ever, and still prevents a decision.

Impossibility of Distributed Consensus with One Faulty Process (1985): while two different decisions are possible, every
message can be delivered in such an order that both stay possible (lemma 3). The paper calls such a state *bivalent*.

A *choice* is a possible step, such as the delivery of a message. The adversary takes the oldest one, which has
been possible for the longest time. If that would settle the decision, it lets other nodes act first until it no longer
does. As in the paper, it finds out which decisions are possible by playing on while one node is silent.
"""

from collections.abc import Hashable, Iterator
from dataclasses import dataclass, field
from typing import NamedTuple

from consensus_lab.kernel import Address, Cast
from consensus_lab.kernel.notation import render
from consensus_lab.sim import Choice, Deliver, Fire, Sync, World
from consensus_lab.sim.moves import every_move
from consensus_lab.sim.pickers import Rounds
from consensus_lab.sim.world import Pick

MOST_STEPS_TO_DECIDE = 150
"""The number of steps in which the other nodes must decide without the silent one."""
LONGEST_DETOUR = 40
"""The most steps of other nodes that the adversary puts before the oldest choice."""
MOST_REMEMBERED = 1_000
"""The number of worlds whose results the adversary remembers."""


class SilentRun(NamedTuple):
    """How a run goes on while one node is silent."""

    choices: tuple[Choice, ...]
    decision: str | None  # what the other nodes decide, as text; None if they do not decide


UNDECIDED = SilentRun((), None)


@dataclass
class Adversary:
    """Picks choices after which two decisions are still possible, so that no node decides.

    It picks None if there is no such choice. It remembers its result for each world, and picks the same there again.
    """

    cast: Cast
    # The planned choice, by the key of the world in which to take it.
    _plan: dict[Hashable, Choice] = field(default_factory=dict, repr=False)
    # The runs that were played already, by the key of their first world and their silent node.
    _silent_runs: dict[tuple[Hashable, Address], SilentRun] = field(default_factory=dict, repr=False)
    # The two nodes whose silence last led to different decisions. They are likely to do so again.
    _pivotal_nodes: tuple[Address, ...] = field(default=(), repr=False)

    def pick(self, world: World) -> Pick | None:
        planned = self._plan.get(key_of_world(world))
        if planned is None or world.refusal(planned):  # there is no plan, or its choice is impossible here
            self._make_plan(world)
            planned = self._plan.get(key_of_world(world))
        return None if planned is None else Pick(planned)

    def __str__(self) -> str:
        return "flp"  # after Fischer, Lynch and Paterson

    def _make_plan(self, world: World) -> None:
        """Plan the next choices: the oldest one if both decisions stay possible, else other choices before it."""
        moves = by_age(world)
        if not moves:
            return
        if len(self._plan) > MOST_REMEMBERED:
            self._plan.clear()
            self._silent_runs.clear()
        for choice in self._find_plan(world, oldest=moves[0]):
            self._plan[key_of_world(world)] = choice
            world = world.take(choice)

    def _find_plan(self, world: World, oldest: Choice) -> tuple[Choice, ...]:
        """Find choices that end with the `oldest` one, and after which two different decisions are still possible.

        The result is empty if there are none.
        """
        if self.stays_bivalent(world, oldest):
            return (oldest,)
        # The pivotal nodes are two nodes such that the run decides differently, depending on which of them is silent.
        if not self._pivotal_nodes:  # we know of no two possible decisions, so there is nothing to keep open
            return ()
        for silent in (*self._pivotal_nodes, *self.cast.addresses):
            detour = self._find_detour(world, oldest, silent)
            if detour:
                return detour
        # So far `stays_bivalent` has tried to silence only the two nodes that worked last time. Let it try all nodes.
        self._pivotal_nodes = ()
        return self._find_plan(world, oldest)

    def _find_detour(self, world: World, oldest: Choice, silent: Address) -> tuple[Choice, ...] | None:
        """Let all nodes but `silent` act until the `oldest` (longest waiting) choice would not settle the decision.

        Returns their choices followed by that one, or None if no such detour is found.
        """
        detour: list[Choice] = []
        for choice, after in play_without(world, silent, postponed=oldest):
            detour.append(choice)
            if len(detour) > LONGEST_DETOUR or after.decisions:
                return None
            if after.refusal(oldest) is None and self.stays_bivalent(after, oldest):
                return (*detour, oldest)
        return None

    def stays_bivalent(self, world: World, choice: Choice) -> bool:
        """Whether two different decisions are still possible after this choice.

        We play on several times, each time with another node silent, and see whether two of these runs decide
        differently.
        """
        after = world.take(choice)
        silent_by_decision: dict[str, Address] = {}
        for silent in self._pivotal_nodes or self.cast.addresses:
            run = self._silent_run_after(world, choice, after, silent)
            self._silent_runs[key_of_world(after), silent] = run
            if run.decision is not None:
                silent_by_decision.setdefault(run.decision, silent)
            if len(silent_by_decision) == 2:
                self._pivotal_nodes = tuple(silent_by_decision.values())
                return True
        return False

    def _silent_run_after(self, world: World, choice: Choice, after: World, silent: Address) -> SilentRun:
        """Find out how the run goes on from the world `after` while one node is silent.

        `choice` leads from `world` to `after`. If possible, we reuse the cached run that begins in `world`.
        """
        cached = self._silent_runs.get((key_of_world(world), silent), UNDECIDED)
        if cached.decision is not None:
            if choice.actor == silent:  # the other nodes do not notice what a silent node does
                return cached
            if cached.choices[:1] == (choice,):  # the cached run begins with this very choice
                return SilentRun(cached.choices[1:], cached.decision)
        return decided_without(after, silent)


def key_of_world(world: World) -> Hashable:
    """A key that is different for each world of a run and its branches."""
    # Two branches can have the same counters, so the key also has all choices that are possible.
    return (world.steps, world.now, world.serial, world.timeouts, world.faults, *map(str, by_age(world)))


def by_age(world: World) -> list[Choice]:
    """The choices without a fault, the oldest first."""
    return sorted(every_move(world), key=lambda choice: _waiting_since(world, choice))


def _waiting_since(world: World, choice: Choice) -> int:
    """The virtual time from which this choice has been possible."""
    match choice:
        case Deliver():
            return choice.envelope(world).sent
        case Sync(node):
            return world.machines[node].dirty  # since when its oldest unwritten record has waited
        case Fire():
            return choice.earliest(world)
    return 0  # a client has waited from the beginning


# -- runs in which one node is silent ----------------------------------------------------------------------------------


def play_without(world: World, silent: Address, postponed: Choice | None = None) -> Iterator[tuple[Choice, World]]:
    """Play in rounds while one node neither acts nor is heard. Yields each choice with the world after it."""
    while True:
        moves = [move for move in every_move(world) if not _involves(move, silent) and move != postponed]
        choice = Rounds().among(world, moves)  # disks first, then the oldest messages, and timers last
        if choice is None:
            return
        world = world.take(choice)
        yield choice, world


def _involves(move: Choice, node: Address) -> bool:
    return move.actor == node or (isinstance(move, Deliver) and move.sender == node)


def decided_without(world: World, silent: Address) -> SilentRun:
    """Play until the other nodes decide while this one is silent."""
    choices: list[Choice] = []
    for choice, after in play_without(world, silent):
        choices.append(choice)
        if after.decisions:
            return SilentRun(tuple(choices), render(after.decisions[0].value))
        if len(choices) > MOST_STEPS_TO_DECIDE:
            break
    return UNDECIDED
