"""No part of a picture seems to contradict another one."""

from functools import cache

from consensus_lab.board.deck import deck_of
from consensus_lab.board.slide import bars
from consensus_lab.board.terminal import draw
from consensus_lab.scenarios.scenario import load_scenario


@cache
def deck(story):
    return deck_of(load_scenario(story).perform())


def tally_at(scene, node):
    return next(card.standing.tally for card in scene.cards if card.name == node)


def test_a_commit_in_flight_does_not_look_like_a_write():
    arrows = deck("zab/commits-in-the-queue").scene(5, details=True).arrows
    plain_tokens = {arrow.to: arrow.shorter_tokens[-1] for arrow in arrows}
    assert {node: (token.label, token.text) for node, token in plain_tokens.items()} == {
        "n1": ("", "store 1.2"),
        "n2": ("commit", "1.2"),
    }


def test_a_bubble_and_a_full_tally_are_about_the_same_slot():
    deciding, late = (deck("multi-paxos/pipeline").scene(at) for at in (5, 6))
    assert deciding.bubble.text == "I voted for x+1 in slot 3."
    assert tally_at(deciding, "s1").text.startswith("slot 3:")
    assert late.bubble.text == "I voted for x+1 in slot 1."
    assert tally_at(late, "s1") is None


def test_an_answer_that_has_arrived_is_counted_or_says_that_it_is_extra():
    scene = deck("paxos/without-p1").scene(3)
    assert set(tally_at(scene, "p1").counted) == {"a1", "a3"}
    assert [arrow.sender for arrow in scene.arrows if arrow.is_surplus and arrow.is_faint] == ["a2"]


def test_an_old_promise_is_not_drawn_beside_a_proposer_that_waits_for_new_ones():
    assert [arrow.name for arrow in deck("paxos/learner-asks").scene(9).arrows] == ["Inquire"]


def test_a_deleted_write_is_not_called_stored():
    cells = deck("zab/proposal-discarded").scene(8).board.body.cells
    assert [(chip.label, chip.text) for chip in cells.values() if chip.look == "gone"] == [("deleted", "1.1")]


def test_a_follower_of_a_crashed_leader_shows_no_comparison_from_the_old_election():
    cells = deck("election/leader-lost").scene(4).board.body.cells
    assert [chip.text for (node, _), chip in cells.items() if node == "n2" and ":" in chip.text] == []


def test_a_bubble_does_not_stand_beside_another_node_than_its_speaker():
    lines = draw(deck("transactions/lost-update").slide(11), 80, 24).plain().splitlines()

    def row_of(words):
        return next(row for row, line in enumerate(lines) if words in line)

    assert row_of("I am done.") > row_of("│ store │")


def test_a_chosen_slot_names_its_command_if_the_votes_differ():
    foot = deck("multi-paxos/own-log-not-trusted").scene(6).board.body.columns[1].foot
    assert (foot.label, foot.text) == ("x=blue", "chosen")


def test_the_brace_of_committed_entries_does_not_claim_a_conflicting_one():
    assert deck("raft/figure-8").scene(12).board.body.brace is None  # s5 is still down.
    assert deck("raft/figure-8").scene(13).board.body.brace is None
    grid = deck("raft/figure-8").scene(14).board.body
    conflicting = grid.cells["s5", (0, 2)]
    assert (grid.brace, conflicting.text, conflicting.tone) == (None, "B, not A", "red")


def test_a_crashed_node_does_not_seem_to_speak():
    assert deck("two-phase-commit/a-peer-not-yet-asked").scene(3).bubble.text.startswith("(before the crash) ")


def test_one_snapshot_does_not_look_like_two():
    grid = deck("zab/too-much-and-too-little").scene(5).board.body
    texts = [chip.text for _, _, chip in bars(grid.cells, "n3", sorted(grid.columns))]
    assert texts == ["snapshot 4.1", "2.3", "2.4"]


def test_a_wide_tally_does_not_push_the_locked_accounts_out_of_sight():
    for at in (6, 7):
        assert "locked" in draw(deck("three-phase-commit/quorum-partition").slide(at), 80, 24).plain()


def test_the_follower_of_a_former_leader_does_not_seem_to_follow_the_present_one():
    [card] = [card for card in deck("zab/trusts-the-election").scene(4).cards if card.name == "n2"]
    assert "thinks n5 leads" in [fact.text for fact in card.standing.facts]
