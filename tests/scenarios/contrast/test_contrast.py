"""One fault script on five protocols: who decides, who blocks, and the price, against the textbooks (N3, E12, N15)."""

from functools import cache
from pathlib import Path

import pytest
from click.testing import CliRunner

from consensus_lab.cli import main
from consensus_lab.language.bad_input import BadInput
from consensus_lab.protocols.two_phase_commit.messages import Abort, Commit
from consensus_lab.scenarios.contrast import Player, Result, load_contrast, perform, rows, shipped
from consensus_lab.scenarios.contrast.players import players
from consensus_lab.scenarios.contrast.script import read_contrast
from consensus_lab.scenarios.scenario import load_scenario

PLAYERS = tuple(players())
NAMES = [player.name for player in PLAYERS]
OF_THE_CHAPTER = ("two-phase-commit", "three-phase-commit", "paxos", "multi-paxos", "zab")
"""The protocols of which the chapter says who blocks. A further one only has to play every script."""


@cache
def results(script: str) -> dict[str, Result]:
    found = {result.player.name: result for result in rows(load_contrast(script))}
    return {name: found[name] for name in OF_THE_CHAPTER}


@pytest.mark.parametrize("player", PLAYERS, ids=NAMES)
def test_a_run_without_faults_costs_what_the_textbook_says(player: Player):
    result = perform(load_contrast("nothing-fails"), player)
    assert result.cost == player.formula, f"the formula of the Player must be {result.cost!r}: {player.source}"
    assert set(result.decided) == set(player.cast.addresses)


@pytest.mark.parametrize("script", ["lost-before-anyone-heard", "lost-after-one-heard"])
def test_only_two_phase_commit_blocks_when_a_leader_that_has_decided_crashes(script: str):
    for name, result in results(script).items():
        assert bool(result.blocked) == (name == "two-phase-commit"), name
        assert result.down == (result.leader,)
        assert not result.violations
        assert {type(value) for value in result.decided.values()} & {Abort} == set(), "the decision stands"


@pytest.mark.long
def test_a_node_without_its_coordinator_blocks_only_in_two_phase_commit():
    blocked = [name for name, result in results("cut-off-before-anyone-heard").items() if result.blocked]
    assert blocked == ["two-phase-commit"]


@pytest.mark.long
def test_a_partition_splits_only_three_phase_commit():
    found = results("cut-off-undecided")
    assert {type(value) for value in found["three-phase-commit"].decided.values()} == {Commit, Abort}
    broken = {name: [v.invariant.name for v in result.violations] for name, result in found.items()}
    assert {name: names for name, names in broken.items() if names} == {"three-phase-commit": ["NONBLOCKING", "AC1"]}


@pytest.mark.long
@pytest.mark.parametrize("name", ["multi-paxos", "raft"])
def test_a_longer_wait_costs_no_more_heartbeats(name: str):
    player = next(each for each in PLAYERS if each.name == name)
    script = "ask the leader\ncut off the leader\nwait {0} s\nheal\nwait {0} s\nask another\nwait 1 s"
    short, long = (perform(read_contrast(script.format(seconds), "test"), player) for seconds in (3, 6))
    assert not short.blocked
    assert short.cost.delays == long.cost.delays
    assert long.cost.messages <= short.cost.messages + 2, "the repair may meet the protocol at another point"


@pytest.mark.long
def test_a_restarted_node_keeps_its_decision():
    for name, result in results("lost-and-found").items():
        assert (result.blocked, result.down, result.violations) == ((), (), ()), name


def test_an_outcome_from_a_snapshot_counts_for_the_cost():
    """A new leader has to be elected first, whether or not somebody else has heard of the decision."""
    heard, unheard = (results(f"lost-{when}-heard")["zab"].cost for when in ("after-one", "before-anyone"))
    assert (heard.messages, heard.forced) == (unheard.messages, unheard.forced)
    assert heard.delays > 2 * results("nothing-fails")["zab"].cost.delays


@pytest.mark.long
def test_the_table_has_a_row_for_every_script():
    result = CliRunner().invoke(main, ["contrast"])
    assert result.exit_code == 0
    for name in shipped():
        assert load_contrast(name).title in result.output
    assert result.output.count("two-phase-commit") == len(shipped())


@pytest.mark.parametrize(
    ("text", "sentence"),
    [
        ("title: x\n\nask the king\n", "line 3: expected 'wait SECONDS s' or one of ask the leader; "),
        ("colour: red\n\nheal\n", "line 1: expected one of title:, summary:, got 'colour: red'"),
        ("", "line 1: the script has no actions: write 'wait SECONDS s' or one of ask the leader; "),
        ("title: x\n\n# heal\n", "line 3: the script has no actions"),
        ("title: x\n\nheal\n", "line 3: cannot heal all: no link is cut"),
        ("title: x\n\nwait until one other has decided\n", "line 3: with paxos this never happened: one"),
    ],
)
def test_a_script_that_cannot_be_played_is_refused_with_its_line(text: str, sentence: str, tmp_path: Path):
    path = tmp_path / "mine.txt"
    path.write_text(text)
    with pytest.raises(BadInput, match=r"mine\.txt") as refused:
        [perform(load_contrast(str(path)), player) for player in PLAYERS if player.name in OF_THE_CHAPTER]
    assert sentence in str(refused.value)


def test_a_textbook_is_held_against_one_request_carried_to_its_end_and_nothing_else(tmp_path: Path):
    path = tmp_path / "mine.txt"
    for beats in ("wait 1 s", "ask the leader", "ask the leader\nask the leader\nwait until nothing is owed"):
        path.write_text(f"title: x\n\n{beats}\n")
        result = CliRunner().invoke(main, ["contrast", str(path)])
        assert result.exit_code == 0, result.output


def test_an_unknown_script_is_refused_with_a_list_of_all():
    with pytest.raises(
        BadInput, match=r"there is no fault script or .txt file 'storm'.*nothing-fails, lost-before-anyone-heard"
    ):
        load_contrast("storm")


def test_multi_paxos_breaks_the_order_of_a_primary_with_two_proposals_under_way_and_zab_keeps_it():
    broken = load_scenario("multi-paxos/primary-order").perform()
    assert [v.invariant.name for v in broken.end.violations()] == ["LocalPrimaryOrder"]
    kept = load_scenario("zab/primary-order").perform()
    assert "LocalPrimaryOrder" in {claim.name for claim in kept.end.cast.invariants}
    assert kept.end.violations() == ()
