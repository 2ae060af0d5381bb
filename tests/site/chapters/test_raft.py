"""What the chapter on Raft and the comparison of the three logs say is true of real runs."""

import re

import pytest

from consensus_lab.board.rules_card import card_file
from consensus_lab.course.steps.files import steps_of
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.plugins.catalogue import scenario_files
from consensus_lab.protocols import raft
from consensus_lab.protocols.raft import messages as m
from consensus_lab.protocols.raft.server import ELECTION_TIMEOUT, HEARTBEAT
from consensus_lab.protocols.raft.teaching.widgets import figure_eight, raft_append, raft_vote
from consensus_lab.scenarios.contrast.players import players
from consensus_lab.scenarios.contrast.result import perform
from consensus_lab.scenarios.contrast.script import load_contrast
from consensus_lab.scenarios.costs import forced_by_node, messages_by_name, settled
from consensus_lab.sim import Submit
from consensus_lab.sim.pickers import Rounds, play
from consensus_lab.site.figures import performed
from consensus_lab.site.sources import SOURCES
from consensus_lab.site.widgets.runs import played

PAGE = (SOURCES / "pages" / "raft.md").read_text("utf-8")
ALONE = "clients=0, commands=0"


def test_every_story_is_a_figure():
    in_steps = {step.story for step in steps_of(find_lesson("raft")).all if step.story}
    shown = set(re.findall(r"<!-- trace: (\S+)", PAGE)) | in_steps
    assert shown == {name for name in scenario_files() if name.startswith("raft/")}


def test_the_card_has_the_timeouts_and_the_fields_of_the_code():
    card = card_file("raft").read_text("utf-8") + PAGE.partition("<!-- card: raft -->")[2].partition("\n## ")[0]
    assert "{} to {} s".format(*ELECTION_TIMEOUT) in card
    assert f"every {HEARTBEAT} s" in card
    names = {re.sub("[A-Z]", lambda big: f"_{big[0].lower()}", name) for name in re.findall(r"`([a-z]\w+)`", card)}
    sent = {*m.RequestVote.__annotations__, *m.AppendEntries.__annotations__} - {"term"}
    assert sent <= names <= {*sent, *vars(raft.cast().processes["s1"])}


def test_a_check_of_the_length_fails_with_one_of_the_three_logs():
    rules, logs = (control.values for control in raft_append.controls())
    shown = {(rule, log): raft_append.show(rule=rule, log=log) for rule in rules for log in logs}
    wrong = [position for position in shown if shown[position].sentence.startswith("Wrong")]
    assert wrong == [("skips-consistency-check", "12")]
    cells = shown[wrong[0]].picture.board.body.cells
    entries = [cells[me, (0, 2)] for me in ("s1", "s2", "s3")]
    assert [(entry.text, entry.look) for entry in entries] == [("t3", "solid"), ("t2", "solid"), ("t3", "solid")]


@pytest.mark.long
def test_the_longer_log_protects_a_command_only_until_the_old_leader_has_two_commands():
    rules, counts = (control.values for control in raft_vote.controls())
    shown = [[raft_vote.show(rule=rule, taken=taken) for taken in counts] for rule in rules]
    verdicts = [" ".join(each.sentence[:4] for each in row) for row in shown]
    assert verdicts == ["Lost Lost Lost Lost", "Safe Safe Lost Lost", "Safe Safe Safe Safe"]
    for each in (each for row in shown for each in row):
        cells = each.picture.board.body.cells
        entry = cells["s3", (0, 3)]
        assert (entry.text, entry.label, entry.look) == ("A", "t2", "solid")


def test_in_figure_7_three_logs_are_longer_and_four_lose_entries():
    run = performed("raft/figure-7")
    before, after = ({me: server.log for me, server in world.processes.items()} for world in (run.start, run.end))
    assert sum(len(log) > len(before["s1"]) for log in before.values()) == 3
    assert [me for me, log in before.items() if after[me][: len(log)] != log] == ["s4", "s5", "s6", "s7"]


def test_nobody_who_is_up_knows_that_the_command_is_committed_when_the_voters_protect_it():
    worlds = (step.world for step in performed("raft/election-restriction").trace)
    servers = next(world for world in worlds if world.processes["s5"].current_term == 2).processes
    assert {me: (len(it.log), it.commit_index) for me, it in servers.items() if it.log[-1].command} == {
        "s2": (2, 1),
        "s3": (2, 1),
    }


@pytest.mark.parametrize("servers", [3, 5])
def test_the_table_of_costs(servers):
    world, pair = settled(raft.cast(servers, clients=0, commands=0, reads=True)), 2 * (servers - 1)
    leader = next(me for me, server in world.processes.items() if server.leads)

    def steps(request):
        first = world.step(Submit(leader, request))
        return [first, *play(first.world, Rounds(), until=lambda world: world.at_rest)]

    command, read = steps(m.Submit(b"x")), steps(m.Read(1))
    assert messages_by_name(command).total() == pair + pair
    assert forced_by_node(command) == dict.fromkeys(world.processes, 1)
    assert next(it.world.machines[leader].depth for it in command if it.world.processes[leader].commit_index == 2) == 2
    assert (messages_by_name(read).total(), forced_by_node(read).total()) == (pair, 0)
    election = played("raft", f"servers={servers}, {ALONE}", ("fire s1 ElectionTimeout", "run for 0.1 s")).trace
    assert messages_by_name(election)["RequestVote"] + messages_by_name(election)["RequestVoteReply"] == pair
    assert PAGE.count("| 2(*n* − 1) | 1 |") == 3


@pytest.mark.long
def test_three_of_the_five_logs_of_the_first_question_can_win():
    def wins(me):
        lines = (f"fire {me} ElectionTimeout", "run for 0.05 s")
        return played("raft", f"servers=5, {ALONE}, logs=1122+112+113+11+1", lines).end.processes[me].leads

    assert [me for me in ("s1", "s2", "s3", "s4", "s5") if wins(me)] == ["s1", "s2", "s3"]


@pytest.mark.long
def test_the_same_crashes_leave_red_in_multi_paxos_blue_in_raft_and_neither_in_zab():
    def rows(step):
        grid = figure_eight.show(step=step).picture.body
        cells = [[grid.cells[row, letter] for letter in "ABC"] for row in grid.rows]
        return [", ".join(chip.text + "!" * (chip.look == "solid") for chip in row) for row in cells]

    assert [rows(step) for step in (1, 2, 3, 4)] == [
        ["★ red 1, –, –", "★ red (1), (1), (1)", "★ red 1, –, –"],
        ["✗ red 1, ★ blue 2, –", "✗ red (1), ★ blue (2), (2)", "✗ red 1, ★ blue 2, –"],
        ["★ red 3!, ✗ blue 2, red 3!", "(3), ✗ blue (2), ★ (3)", "★ red 1, ✗ blue 2, red 1"],
        ["✗ red 3, ★ red 3!, red 3!", "★ (4), (4), ✗ (3)", "✗ red 1, ★ blue 2, blue 2"],
    ]


@pytest.mark.long
@pytest.mark.parametrize(
    "script", ["nothing-fails", "lost-undecided", "lost-before-anyone-heard", "cut-off-before-anyone-heard"]
)
def test_the_costs_under_the_same_faults_compare_as_the_chapter_says(script):
    known = {player.name: player for player in players()}
    results = [perform(load_contrast(script), known[name]) for name in ("multi-paxos", "raft", "zab")]
    assert not any(it.blocked or it.violations for it in results)
    costs = [result.cost for result in results]
    if script == "nothing-fails":
        assert [(cost.messages, cost.delays, cost.forced) for cost in costs] == [(6, 3, 3), (8, 3, 3), (6, 3, 3)]
    else:
        assert [cost.delays for cost in costs] == [6, 8, 10]
