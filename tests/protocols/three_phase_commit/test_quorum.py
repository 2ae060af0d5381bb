"""Three-phase commit with quorums keeps its invariants under every fault, and blocks only where Skeen's must."""

from itertools import combinations, product

import pytest

from consensus_lab.board.partition_sides import verdicts_of
from consensus_lab.check import explore
from consensus_lab.grading.exercise_checks import script, storm
from consensus_lab.protocols.three_phase_commit import cast
from consensus_lab.protocols.three_phase_commit.quorum import (
    QuorumCoordinator,
    QuorumParticipant,
    abort_quorum_of,
    commit_quorum_of,
)
from consensus_lab.protocols.two_phase_commit.invariants import termination
from consensus_lab.sim import World
from tests.protocols.three_phase_commit.running import PRECOMMIT_SENT


@pytest.mark.parametrize("size", range(1, 7))
def test_of_any_two_sides_exactly_one_can_reach_its_quorum(size: int):
    """So the quorums always meet, and participants that can all talk to each other are never blocked."""
    everyone = frozenset(f"p{number}" for number in range(size))
    for count in range(size + 1):
        for side in combinations(sorted(everyone), count):
            can_commit = commit_quorum_of(everyone).reached(side)
            others_can_abort = abort_quorum_of(everyone).reached(everyone - set(side))
            assert can_commit != others_can_abort


def test_one_class_with_quorums_brings_the_other_role_along():
    assert type(cast(participant=QuorumParticipant).processes["coordinator"]) is QuorumCoordinator
    assert type(cast(coordinator=QuorumCoordinator).processes["p1"]) is QuorumParticipant


def test_the_sides_of_a_partition_count_only_participants():
    world = World.of(cast(3, variant="quorum"))
    verdicts = verdicts_of(world, [("coordinator", "p1"), ("p2", "p3")])
    texts = [verdict.text for verdict in verdicts]
    assert texts == ["1 of 3 participants: no majority", "2 of 3 participants: a majority"]


@pytest.mark.long
@pytest.mark.parametrize("has_precommit", list(product((True, False), repeat=3)), ids=str)
@pytest.mark.parametrize("alone", ["p1", "p3"])
def test_after_one_partition_the_majority_finishes_and_the_minority_waits(has_precommit: tuple[bool, ...], alone: str):
    participants = ("p1", "p2", "p3")
    majority = [node for node in participants if node != alone]
    lines = [PRECOMMIT_SENT, "crash coordinator"]
    for node, is_told in zip(participants, has_precommit, strict=True):
        lines.append(f"{'deliver' if is_told else 'drop'} coordinator -> {node} PreCommit")
    majority_knows = any(has_precommit[participants.index(node)] for node in majority)
    verdict = "Commit(T1)" if majority_knows else "Abort(T1)"
    lines += [f"partition {alone} coordinator | {' '.join(majority)}", "run for 8 s", f"expect {alone} undecided"]
    lines += [f"expect {node} decided {verdict}" for node in majority]
    lines += ["heal all", "run for 8 s", f"expect {alone} decided {verdict}"]
    script(cast(3, variant="quorum"), "\n".join(line.strip() for line in "\n".join(lines).splitlines()))


@pytest.mark.long
@pytest.mark.parametrize("participants", range(1, 6))
def test_storms_split_nothing_and_all_decide_after_the_repair(participants: int, amount):
    storm(cast(participants, variant="quorum"), seeds=amount(20, soak=1_000), eventually=[termination])


@pytest.mark.long
def test_it_does_not_block_when_all_have_crashed_and_are_back():
    nodes = ("coordinator", "p1", "p2", "p3")
    crashes = [f"crash {node}" for node in nodes]
    restarts = [f"recover {node}" for node in nodes]
    ending = ["run for 20 s", *(f"expect {node}.lock = nothing" for node in nodes[1:])]
    beginning = [line.strip() for line in PRECOMMIT_SENT.splitlines()]
    script(cast(3, variant="quorum"), "\n".join([*beginning, *crashes, *restarts, *ending]))


@pytest.mark.long
def test_two_competing_backups_agree():
    """The default bound has a single timeout, and so a single backup. With two participants there is room for more."""
    assert explore(cast(2, variant="quorum"), timeouts=2).always().proved
