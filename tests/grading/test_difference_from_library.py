"""Hints that nobody has written: the same schedule with the library's class, and where the two first part."""

import pytest

from consensus_lab.check.wrong_variants import Mutant, bank
from consensus_lab.grading.difference_from_library import (
    Difference,
    first_difference,
    with_library_classes,
)
from consensus_lab.grading.exercise_checks import Refuted, script, storm
from consensus_lab.kernel import Context
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.plugins.catalogue import protocol
from consensus_lab.protocols.two_phase_commit import cast
from consensus_lab.protocols.two_phase_commit.cooperative import CooperativeParticipant
from consensus_lab.protocols.two_phase_commit.coordinator import Coordinator
from consensus_lab.protocols.two_phase_commit.teaching.wrong_variants import (
    CommitsAtTheFirstYes,
    CountsMessagesInsteadOfVoters,
    ForgetsTheLock,
)
from consensus_lab.sim import World
from consensus_lab.sim.pickers import Seeded, play
from tests.check.wrong_variants.banks import protocols_with_bank

pytestmark = pytest.mark.usefixtures("traces")


def difference(**parts: type) -> Difference | None:
    players = cast(2, **parts)
    return first_difference(players, play(World.of(players), Seeded(1), steps=30))


def test_a_differing_rule_is_named_with_both_outcomes():
    found = difference(coordinator=CommitsAtTheFirstYes)
    assert found is not None
    assert (found.rule, found.reference) == ("count_vote", "count_vote")
    assert found.choice.endswith("-> coordinator Yes(T1)")
    assert found.yours.startswith("count_vote: force Commit(T1); ")


def test_a_state_that_is_left_otherwise_is_a_difference_too():
    found = difference(participant=ForgetsTheLock)
    assert found is not None
    assert (found.yours, found.reference) == ("leaves lock = None", "leaves lock = T1")


def test_only_the_first_difference_is_reported():
    found = difference(coordinator=CountsMessagesInsteadOfVoters)
    assert found is not None
    assert (found.yours, found.reference.partition(" = ")[0]) == ("leaves votes = {}", "leaves votes")


def test_the_library_does_not_differ_from_itself():
    class Same(Coordinator):
        pass

    assert difference() is None
    assert difference(coordinator=Same) is None


def test_a_class_is_compared_with_the_one_that_it_derives_from():
    class Helpful(CooperativeParticipant):
        def abort_for_peer(self, request: object, ctx: Context) -> None:
            pass

    library = with_library_classes(cast(2, participant=Helpful))
    assert library is not None
    assert type(library.fresh("p1")) is CooperativeParticipant


def test_a_violation_shows_the_difference_before_the_command():
    with pytest.raises(Refuted) as refused:
        script(cast(2, coordinator=CommitsAtTheFirstYes), "submit coordinator Begin\npause p2\nrun for 1 s")
    lines = [line.strip() for line in str(refused.value).splitlines()]
    assert lines[-1].startswith("Look at it: ")
    assert lines[-4:-1] == [line.strip() for line in refused.value.failure.difference]
    assert lines[-4].startswith("The first difference from the library: step ")
    assert lines[-2] == "library: count_vote"


class Raising(Coordinator):
    def count_vote(self, vote: object, ctx: Context) -> None:
        raise KeyError("p1")


class Endless(Coordinator):
    def count_vote(self, vote: object, ctx: Context) -> None:
        raise TimeLimit("its time is up")


@pytest.mark.parametrize("check", [storm, lambda players: script(players, "submit coordinator Begin\nrun for 1 s")])
@pytest.mark.parametrize(("kind", "told"), [(Raising, "raises KeyError"), (Endless, "does not terminate")])
def test_a_rule_that_raises_is_shown_beside_what_the_library_does(check, kind: type, told: str):
    with pytest.raises(Refuted) as refused:
        check(cast(2, coordinator=kind))
    where, here, library = [line.strip() for line in refused.value.failure.difference]
    step = len(refused.value.finding.steps) + 1
    assert f"step {step} of {step}, 'deliver p" in where
    assert where.endswith(", in count_vote.")
    assert here == f"here:    {told}"
    assert library.startswith("library: leaves votes = {p")
    assert str(refused.value).endswith(f" {step - 1}"), "the screen opens at the last step that could be taken"


MUTANTS = [(name, mutant) for name in protocols_with_bank() for mutant in bank(name)]


@pytest.mark.long
@pytest.mark.parametrize(("name", "mutant"), MUTANTS, ids=[f"{name}-{mutant.name}" for name, mutant in MUTANTS])
def test_in_its_own_story_every_mutant_is_seen_to_differ(name: str, mutant: Mutant):
    with pytest.raises(Refuted) as refused:
        script(protocol(name).cast(**mutant.cast, **{mutant.role: mutant.kind}), mutant.script)
    assert len(refused.value.failure.difference) == 3
