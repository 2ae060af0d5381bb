"""The menu of faults: each of them strikes, is told by the World in which it is played again, and can be shrunk."""

from contextlib import suppress
from itertools import pairwise

import pytest

from consensus_lab.check.fuzz import Campaign, Failure, investigate, menu_of
from consensus_lab.check.fuzz.fault_profile import COUNTED, KINDS, OF_DATAGRAMS, profile_of
from consensus_lab.check.fuzz.nodes import CachedNodes
from consensus_lab.check.fuzz.phases import MOST_EVENTS_TO_CONVERGE
from consensus_lab.check.incremental import InvariantIndex, InvariantViolated
from consensus_lab.kernel import Cast, Context, Invariant, View, invariant, message, upon
from consensus_lab.plugins.catalogue import protocol
from consensus_lab.protocols.paxos.acceptor import Acceptor
from consensus_lab.protocols.paxos.messages import Accept
from consensus_lab.sim import Crash, Heal, Partition, Pick
from tests.check.fuzz.runs import as_steps, play_with_faults

VERBS = {
    "loss": {"drop"},
    "duplication": {"duplicate"},
    "delay": {"delay"},
    "late": {"crash"},
    "disk-error": {"crash"},
    "crash": {"crash"},
    "leader": {"crash"},
    "rolling": {"crash"},
    "power": {"crash"},
    "pause": {"pause"},
    "cut": {"cut"},
    "partition": {"partition", "cut"},
    "swizzle": {"partition"},
    "reset": {"reset"},
    "half-open": {"cut", "reset"},
    "wipe": {"crash", "wipe"},
}
"""What a kind of fault that strikes is made of, as the World calls it."""


def at_most(faults: int) -> Invariant:
    """Servers that claim never to have seen more."""

    @invariant("Lucky", "little goes wrong")
    def lucky(view: View) -> str | None:
        return f"{view.faults} faults" if view.faults > faults else None

    return lucky


def struck_by(kind: str, faults: int = 0) -> tuple[Cast, Failure]:
    """A seed in which this kind alone strikes more often than that."""
    name = "multi-paxos" if kind in OF_DATAGRAMS else "zab"
    cast = protocol(name).cast(**({"writes": 3} if name == "zab" else {})).claiming(at_most(faults))
    failure = Campaign(cast, menu_of(cast, [kind])).run(range(1, 200))
    assert failure is not None, f"{kind} never strikes"
    return cast, failure


def test_every_fault_consists_of_choices_of_a_world() -> None:
    assert VERBS.keys() == set(COUNTED) < KINDS.keys()


@pytest.mark.long
@pytest.mark.parametrize("kind", VERBS)
def test_each_kind_of_fault_happens_and_can_be_repeated(kind: str) -> None:
    cast, failure = struck_by(kind)
    finding = investigate(cast, failure)
    assert f"{kind} ({KINDS[kind]})" in str(finding)
    assert [step.choice.verb for step in finding.story.trace if step.choice.fault][-1] in VERBS[kind]
    assert {pick.choice.verb for pick in failure.trail if pick.choice.fault} <= VERBS[kind]


@pytest.mark.long
def test_a_fault_for_the_leader_hits_the_present_leader() -> None:
    cast, failure = struck_by("leader", faults=2)
    steps = as_steps(cast, failure.trail)
    before = [(step.choice, earlier.world) for earlier, step in pairwise(steps)]
    hit = [world.processes[choice.node] for choice, world in before if isinstance(choice, Crash)]
    assert len(hit) == 3
    assert all(process.leads for process in hit)


@pytest.mark.long
def test_nodes_that_are_cut_off_one_by_one_are_back_in_the_same_order_or_in_another() -> None:
    cast = protocol("zab").cast().claiming()
    nodes, claims = CachedNodes(cast), InvariantIndex(cast, cast.invariants, cast.eventually)
    first_off_is_first_back = set()
    for seed in range(1, 40):
        trail: list[Pick] = []
        play_with_faults(seed, nodes, claims, profile_of(seed, cast, ["swizzle"]), 200, trail)
        off = [min(pick.choice.sides, key=len) for pick in trail if isinstance(pick.choice, Partition)]
        back = [{pick.choice.sender, pick.choice.to} for pick in trail if isinstance(pick.choice, Heal)]
        if len(off) > 1 and back:
            first_off_is_first_back.add(off[0] <= back[0])
    assert first_off_is_first_back == {True, False}


@pytest.mark.long
def test_what_is_slow_when_the_faults_are_repaired_blocks_nobody() -> None:
    """Here a write would take longer than the events last in which the clients must be answered."""
    cast = protocol("multi-paxos").cast(reads="lease")
    menu = menu_of(cast, ["slow-disk", "slow-node"])
    assert Campaign(cast, menu, steps=60).run([570, 695, 2643]) is None


@message
class Tick:
    """A timer."""


class Spinning(Acceptor):
    """Once it has voted, its timer goes off again and again at the same time."""

    def accept(self, accept: Accept, ctx: Context) -> None:
        super().accept(accept, ctx)
        ctx.set_timer(Tick(), 0)

    @upon(Tick)
    def spin(self, tick: Tick, ctx: Context) -> None:
        ctx.set_timer(tick, 0)


@pytest.mark.long
def test_a_timer_that_never_rests_ends_a_run_also_beside_a_slow_disk() -> None:
    cast = protocol("paxos").cast(acceptor=Spinning)
    nodes, claims = CachedNodes(cast), InvariantIndex(cast, cast.invariants, cast.eventually)
    for seed in range(1, 4):
        trail: list[Pick] = []
        with suppress(InvariantViolated):
            play_with_faults(seed, nodes, claims, profile_of(seed, cast, ["slow-disk"]), 60, trail, to_the_end=True)
        assert len(trail) < 60 + 6 * MOST_EVENTS_TO_CONVERGE
