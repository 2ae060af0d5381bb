"""The fuzzer asks a claim again only if something that it reads has changed; a `World` asks all claims after each step.

Both must find the same violation after the same event.
"""

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from consensus_lab.check.engine.local_states import RuleRaised
from consensus_lab.check.fuzz.fault_profile import menu_of, profile_of
from consensus_lab.check.fuzz.nodes import CachedNodes, NodeEngine
from consensus_lab.check.incremental import InvariantIndex, InvariantViolated
from consensus_lab.check.wrong_variants import bank
from consensus_lab.kernel import Cast
from consensus_lab.plugins.catalogue import protocol, protocols
from consensus_lab.sim import Delay, Drop, Duplicate, Pick, World
from tests.check.fuzz.runs import play_with_faults

pytestmark = pytest.mark.long

STEPS = 120
SEEDS = st.integers(1, 2**32)
BUSY = {"zab": {"writes": 3}}
WRONG = [(name, mutant.name) for name in ("paxos", "multi-paxos", "election", "zab") for mutant in bank(name)]


def played(cast: Cast, seed: int, nodes: NodeEngine, claims: InvariantIndex) -> tuple[list[Pick], str | None]:
    """The choices of a seed up to the first violation, and the violation."""
    trail: list[Pick] = []
    try:
        play_with_faults(seed, nodes, claims, profile_of(seed, cast, menu_of(cast)), STEPS, trail)
    except InvariantViolated as error:
        return trail, str(error)
    except RuleRaised:
        return trail[:-1], None
    return trail, None


def check_against_a_world(cast: Cast, seed: int, nodes: NodeEngine, claims: InvariantIndex) -> None:
    """A `World` finds the same violation after the last choice, and none before."""
    trail, violation = played(cast, seed, nodes, claims)
    world = World.of(cast)
    for pick in trail:
        if not isinstance(pick.choice, Drop | Duplicate | Delay):  # these belong to the event that sent the message
            assert not world.violations(), f"seed {seed}: before '{pick.choice}', {world.violations()[0]}"
        world = world.take(pick.choice, pick.at)
    assert violation == next(map(str, world.violations()), None), f"seed {seed}"


@pytest.mark.soak(
    in_ci=[
        "paxos-ForgetAccepted",
        "paxos-VoteOnlyOnce",
        "multi-paxos-CommitsWhatItProposes",
        "multi-paxos-AnswersFromItsStore",
        "election-HalfIsEnough",
        "election-SpeaksOnce",
        "zab-AcknowledgesWithoutItsDisk",
    ],
    covering="each protocol, with mistakes in disks, quorums, reads and progress",
)
@pytest.mark.parametrize(("name", "mutant"), WRONG)
def test_a_wrong_answer_fails_at_the_same_event(name: str, mutant: str, first_seed: int, amount) -> None:
    wrong = next(each for each in bank(name) if each.name == mutant)
    cast = protocol(name).cast(**{**BUSY.get(name, {}), **wrong.cast, wrong.role: wrong.kind})
    nodes, claims = CachedNodes(cast), InvariantIndex(cast, cast.invariants, cast.eventually)
    for seed in range(first_seed, first_seed + amount(1, soak=3)):
        check_against_a_world(cast, seed, nodes, claims)


@pytest.mark.parametrize("name", protocols())
@settings(max_examples=4)
@given(seed=SEEDS)
def test_the_reference_fails_at_no_event(name: str, seed: int) -> None:
    cast = protocol(name).cast(**BUSY.get(name, {}))
    check_against_a_world(cast, seed, CachedNodes(cast), InvariantIndex(cast, cast.invariants, cast.eventually))
