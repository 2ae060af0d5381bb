"""Up to symmetry: as many states as there are orbits, the same verdicts, and real runs under real names."""

from collections import Counter
from collections.abc import Hashable, Iterator, Mapping
from itertools import chain, permutations, product
from typing import Any

import pytest

from consensus_lab.check import Exploration, Falsified, explore
from consensus_lab.check.engine.bounds import Budget
from consensus_lab.check.engine.freeze import freeze_message
from consensus_lab.check.engine.search import BreadthFirstSearch
from consensus_lab.check.engine.state_space import Space
from consensus_lab.check.stages import used_of_bound, world_of
from consensus_lab.check.symmetry import Family, families, freeze_by_destination
from consensus_lab.check.wrong_variants import Mutant, bank
from consensus_lab.check.wrong_variants.searching import exploration
from consensus_lab.kernel import Cast, Context, View, upon
from consensus_lab.protocols import multi_paxos, paxos, three_phase_commit, two_phase_commit
from consensus_lab.protocols.two_phase_commit.messages import State, VoteRequest
from consensus_lab.protocols.two_phase_commit.participant import Participant
from consensus_lab.sim import World
from tests.check.models import two_phase
from tests.check.toys import fine
from tests.check.wrong_variants.asking import ask

pytestmark = pytest.mark.long


@pytest.mark.soak(in_ci=["3 managers", "5 managers"], covering="the two sizes whose full counts are published")
@pytest.mark.parametrize(
    ("managers", "counts"),
    [(3, (80, 318, 11)), (4, (166, 869, 14)), (5, (314, 2_048, 17)), (6, (553, 4_328, 20)), (7, (920, 8_410, 23))],
    ids=[f"{managers} managers" for managers in range(3, 8)],
)
def test_two_phase_has_as_many_orbits_as_tlc_finds_with_its_symmetry_set(
    managers: int, counts: tuple[int, ...]
) -> None:
    progress = explore(two_phase.cast(managers), network="set").symmetric().always().progress
    assert (progress.distinct, progress.generated, progress.depth) == counts


# -- counted by brute force --------------------------------------------------------------------------------------------


class Everything:
    """Judges nothing, so that all is searched."""

    def first_decisive(self, states: object) -> None: ...

    def expandable(self, states: list[int]) -> list[int]:
        return states


def worlds(cast: Cast, bound: Exploration) -> Iterator[tuple[World, Mapping[str, int]]]:
    """Every world of the full search, and how much of the bound was used up."""
    space = Space(cast, bound.bound)
    search = BreadthFirstSearch(space, Everything(), Budget())
    search.run()
    assert not search.stopped
    for state in chain.from_iterable(search._levels):
        yield world_of(space, state), used_of_bound(space, state)


def look(world: World, spent: Mapping[str, int]) -> Hashable:
    """All that can matter of a world, as nested tuples and sets of texts and numbers."""
    nodes = [
        (
            me,
            freeze_by_destination(me, machine),
            tuple(freeze_message(d.value) for d in world.decisions if d.node == me),
        )
        for me, machine in world.machines.items()
    ]
    flight = Counter((e.sender, e.to, freeze_message(e.message)) for e in world.network.flight)
    requests = Counter((to, freeze_message(request)) for to, request in world.requests)
    parts: list[Any] = [nodes, flight.items(), requests.items(), ((link, "cut") for link, _ in world.network.cuts)]
    return (*map(frozenset, parts), frozenset(spent.items()))


def called(frozen: Any, names: Mapping[str, str]) -> Any:
    if isinstance(frozen, str):
        return names.get(frozen, frozen)
    if isinstance(frozen, tuple | frozenset):
        return type(frozen)(called(part, names) for part in frozen)
    return frozen


def all_names(exchangeable: tuple[Family, ...]) -> list[dict[str, str]]:
    """Every way in which the members of these families can change places."""
    return [
        {
            old: new
            for family, order in zip(exchangeable, orders, strict=True)
            for one, other in zip(family, order, strict=True)
            for old, new in zip(one, other, strict=True)
        }
        for orders in product(*map(permutations, exchangeable))
    ]


@pytest.mark.soak(in_ci=["2PC, a cut", "3PC, FIFO links"], covering="cuts and queues, which belong to pairs of nodes")
@pytest.mark.parametrize(
    ("cast", "bound"),
    [
        pytest.param(two_phase_commit.cast(2), {"crashes": 1, "timeouts": 1}, id="2PC, a crash"),
        pytest.param(two_phase_commit.cast(2), {"losses": 1, "duplicates": 1, "timeouts": 0}, id="2PC, bad links"),
        pytest.param(two_phase_commit.cast(2, variant="cooperative"), {"cuts": 1, "timeouts": 0}, id="2PC, a cut"),
        pytest.param(three_phase_commit.cast(3), {"timeouts": 0}, id="3PC"),
        pytest.param(three_phase_commit.cast(2), {"timeouts": 1, "network": "fifo", "resets": 1}, id="3PC, FIFO links"),
        pytest.param(paxos.cast(1, 3, 2), {"timeouts": 0}, id="Paxos"),
    ],
)
def test_there_are_as_many_states_as_orbits(cast: Cast, bound: dict[str, Any]) -> None:
    exploration = explore(cast, **bound)
    names = all_names(families(cast))
    assert len(names) > 1
    left = {look(*world) for world in worlds(cast, exploration)}
    orbits = 0
    while left:
        orbits += 1
        one = next(iter(left))
        alike = {called(one, name) for name in names}
        assert alike <= left, "whoever takes another's place can come to the same"
        left -= alike
    assert exploration.symmetric().always(fine).progress.distinct == orbits


# -- the same verdicts -------------------------------------------------------------------------------------------------


WHOLE = [pytest.param(mutant, id=mutant.name) for mutant in bank("two-phase-commit") if not mutant.search.after]
"""The wrong answers that are searched from the first step on."""


@pytest.mark.soak(
    in_ci=["CommitsAtTheFirstYes", "WritesLazily", "CommitsAlone", "WaitsForEver"],
    covering="violations after no fault, a crash and a timeout, and a node that never decides",
)
@pytest.mark.parametrize("mutant", WHOLE)
def test_every_wrong_answer_is_refuted_in_as_many_steps(mutant: Mutant) -> None:
    with pytest.raises(Falsified) as refused:
        ask(mutant.search, exploration("two-phase-commit", mutant).symmetric())
    story = refused.value.verdict.story
    assert story is not None
    assert len(story.trace) == mutant.search.steps


# -- nothing on trust --------------------------------------------------------------------------------------------------


class Favours(Participant):
    """Votes no if it is called p2."""

    @upon(VoteRequest, when=State.INIT)
    def vote(self, request: VoteRequest, ctx: Context) -> None:
        self.willing = ctx.me != "p2"
        super().vote(request, ctx)


def test_a_rule_that_treats_equal_nodes_differently_disables_the_symmetry() -> None:
    played = two_phase_commit.cast(3, participant=Favours)
    verdict = explore(played, timeouts=0).symmetric().always(fine)
    assert "p1, p2, p3 are not exchanged, because 'deliver coordinator -> p1" in verdict.bounded_by
    assert verdict.progress.distinct == explore(played, timeouts=0).always(fine).progress.distinct


def test_a_claim_may_name_a_single_node() -> None:
    def p2_never_votes(view: View) -> bool:
        return view.processes["p2"].state is not State.READY

    with pytest.raises(Falsified) as refused:
        explore(two_phase_commit.cast(3)).symmetric().always(p2_never_votes)
    story = refused.value.verdict.story
    assert story is not None
    assert [str(step.choice) for step in story.trace] == [
        "submit coordinator Begin(T1)",
        "deliver coordinator -> p2 VoteRequest(T1)",
    ]


def test_values_are_exchanged_with_the_clients_that_wish_for_them() -> None:
    asked = multi_paxos.cast(1, 2, wishes=("red", "blue"))
    assert families(asked) == ((("c1", "x", "red"), ("c2", "x", "blue")),)
    assert families(paxos.cast(2)) == ((("a1",), ("a2",), ("a3",)), (("l1",), ("l2",))), "proposers have ranks"


def test_symmetry_works_with_one_stage_only() -> None:
    with pytest.raises(ValueError, match="symmetry cannot be combined with"):
        explore(two_phase_commit.cast(2)).symmetric().depth_first()
    with pytest.raises(ValueError, match="eventually cannot be combined with symmetry"):
        explore(two_phase_commit.cast(2)).symmetric().eventually(fine)
