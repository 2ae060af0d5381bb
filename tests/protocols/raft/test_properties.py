"""`check` proves the five properties of Figure 3 within a bound, and refutes every wrong variant."""

import pytest

from consensus_lab.check import Falsified, explore
from consensus_lab.check.fuzz import Campaign, investigate, menu_of
from consensus_lab.kernel import Context
from consensus_lab.protocols.raft import cast
from consensus_lab.protocols.raft.invariants import FIGURE_3
from consensus_lab.protocols.raft.messages import Committed, Elected
from consensus_lab.protocols.raft.pipelining import PipelinedServer
from consensus_lab.protocols.raft.server import Server
from consensus_lab.protocols.raft.variants import VARIANTS
from tests.protocols.raft.refutations import SEARCHES, fifo
from tests.protocols.raft.wrong_rules import WRONG_RULES

pytestmark = pytest.mark.long
EVERYTHING = {"servers": 5, "members": 3, "clients": 2, "snapshot_every": 2, "reads": True, "pre_vote": True}
RECOVERS = {"check_quorum": True, "catch_up": True}


class InSmallBatches(PipelinedServer):
    most_entries = 1


class AppliesTwice(Server):
    def commit(self, index: int, ctx: Context) -> None:
        super().commit(index, ctx)
        self.last_applied -= 1
        super().commit(index, ctx)


def test_the_properties_have_the_names_of_the_paper() -> None:
    names = ["ElectionSafety", "LeaderAppendOnly", "LogMatching", "LeaderCompleteness", "StateMachineSafety"]
    assert [each.name for each in FIGURE_3] == names
    assert cast().invariants[:5] == FIGURE_3


@pytest.mark.soak(in_ci=["two elections and a command"], covering="a new leader after a commit")
@pytest.mark.parametrize(
    ("parameters", "bound"),
    [
        pytest.param({"no_op": False}, fifo(2), id="two elections and a command"),
        pytest.param({"commands": 0}, fifo(2), id="two elections with their no-ops"),
        pytest.param({}, {"timeouts": 1}, id="a command, in any order"),
        pytest.param({"servers": 2}, {"timeouts": 2, "crashes": 1}, id="a crash of one of two"),
    ],
)
def test_check_proves_them(parameters: dict, bound: dict) -> None:
    assert explore(cast(clients=0, **parameters), **bound).always().proved


def test_the_bound_of_the_proof_has_a_leader_after_a_commit() -> None:
    def follows_a_commit(view) -> bool:
        return {(Committed, 1), (Elected, 2)} <= {(type(it), getattr(it, "term", 0)) for _, it in view.decisions}

    explore(cast(clients=0, no_op=False), **fifo(2)).sometimes(follows_a_commit)


def test_check_sees_an_entry_that_is_applied_twice_in_a_row() -> None:
    with pytest.raises(Falsified, match="delivers index 1 after index 1"):
        explore(cast(1, 0, commands=0, server=AppliesTwice), timeouts=1, copies=2).always()


def test_every_wrong_variant_has_a_search() -> None:
    assert SEARCHES.keys() == {*VARIANTS, *WRONG_RULES} - {"correct"}


@pytest.mark.soak(
    in_ci=[
        "votes-twice",
        "votes-for-longer-log",
        "keeps-conflicts",
        "commits-old-terms",
        "forgets-entries",
        "discards-whole-log",
        "reads-too-early",
        "changes-as-published",
    ],
    covering="mistakes in elections, replication, commits, disks, snapshots, reads and reconfiguration",
)
@pytest.mark.parametrize("variant", SEARCHES)
def test_check_refutes_a_wrong_variant(variant: str) -> None:
    with pytest.raises(Falsified, match=f"This violates {SEARCHES[variant].violated} "):
        SEARCHES[variant].of(variant).always()


@pytest.mark.soak(
    in_ci=["reads-locally", "reads-too-early", "overlaps-changes", "changes-as-published"],
    covering="reads and reconfiguration, which the proof above leaves out",
)
@pytest.mark.parametrize("variant", SEARCHES)
def test_the_same_search_finds_nothing_without_the_mistake(variant: str) -> None:
    assert SEARCHES[variant].of("correct").always().proved


@pytest.mark.parametrize(
    "parameters",
    [
        EVERYTHING,
        {**EVERYTHING, "servers": 4, "server": InSmallBatches},
        {"clients": 0, "members": 2, "reads": True},
        {"members": 3, "no_op": False, "snapshot_every": 1},
        {"servers": 1, "members": 1, "reads": True, "pre_vote": True, **RECOVERS},
        {**EVERYTHING, **RECOVERS},
        {"clients": 0, "members": 2, "server": InSmallBatches, **RECOVERS},
    ],
    ids=["every addition", "pipelined", "without clients", "without the no-op", "alone", "recovers", "catches up"],
)
def test_the_additions_survive_all_faults(parameters: dict, first_seed: int, amount) -> None:
    played = cast(**parameters)
    failure = Campaign(played, menu_of(played)).run(range(first_seed, first_seed + amount(15, soak=500)))
    assert failure is None, investigate(played, failure)
