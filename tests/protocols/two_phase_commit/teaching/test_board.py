"""The picture of two-phase commit says only what is true, also of edited rules."""

import pytest

from consensus_lab.board.deck import deck_of
from consensus_lab.plugins.catalogue import words_of
from consensus_lab.protocols import two_phase_commit
from consensus_lab.protocols.two_phase_commit.coordinator import Coordinator
from consensus_lab.protocols.two_phase_commit.messages import Commit
from consensus_lab.protocols.two_phase_commit.teaching.board import board, plain_witness
from consensus_lab.protocols.two_phase_commit.teaching.lanes import DATA, VOTE
from consensus_lab.scenarios.scenario import load_scenario
from consensus_lab.sim import World
from consensus_lab.sim.reading import read_choice

ASK_BOTH = """submit coordinator Begin(T1); deliver coordinator -> p1 VoteRequest; sync p1;
deliver coordinator -> p2 VoteRequest; sync p2"""


def board_after(steps, **parameters):
    world = World.of(two_phase_commit.cast(**parameters))
    for line in steps.split(";"):
        world = world.take(read_choice(line.strip(), world, words_of(world.cast)))
    return board(world)


class CommitsAtOnce(Coordinator):
    def request_votes(self, begin, ctx):
        self.conclude(Commit(begin.tx), ctx)


class TakesNoForYes(Coordinator):
    def accept_refusal(self, no, ctx):
        self.count_vote(no, ctx)


def test_a_vote_that_was_never_cast_is_not_called_forgotten():
    vote = board_after("submit coordinator Begin(T1)", coordinator=CommitsAtOnce).body.cells["p1", VOTE]
    assert (vote.label, vote.text) == ("disk holds", "no yes")


def test_a_no_stays_a_no_if_the_coordinator_counts_it_as_a_yes():
    picture = board_after(f"{ASK_BOTH}; deliver p2 -> coordinator No", coordinator=TakesNoForYes, unwilling=["p2"])
    assert picture.body.cells["p2", VOTE].text == "no"


def test_the_tally_counts_the_votes_that_have_arrived_and_needs_all():
    tally = board_after(f"{ASK_BOTH}; deliver p1 -> coordinator Yes", participants=3).standings["coordinator"].tally
    assert (tally.counted, tally.needed, tally.reached) == (("p1",), 3, False)


def test_a_no_that_has_arrived_is_marked_in_the_tally():
    picture = board_after(f"{ASK_BOTH}; deliver p2 -> coordinator No", unwilling=["p2"])
    assert picture.standings["coordinator"].tally.against == ("p2",)


def test_an_acknowledgement_is_not_taken_for_a_no():
    steps = """submit coordinator Begin(T1); fire coordinator VotesOverdue; sync coordinator;
    deliver coordinator -> p2 Abort; sync p2; deliver p2 -> coordinator Ack"""
    tally = board_after(steps).standings["coordinator"].tally
    assert tally is None


def test_only_a_commit_changes_an_account():
    steps = f"""{ASK_BOTH}; deliver p1 -> coordinator Yes; deliver p2 -> coordinator Yes; sync coordinator;
    deliver coordinator -> p1 Commit"""
    cells = board_after(steps, participants=2).body.cells
    assert [cells[node, DATA].text for node in ("p1", "p2")] == ["paid 30", "locked"]


def deck_for(story):
    return deck_of(load_scenario(f"two-phase-commit/{story}").perform())


@pytest.mark.parametrize(
    ("participants", "badges", "accounts"),
    [
        (1, ["participant"], ["unchanged"]),
        (2, ["Ann's bank", "Bob's bank"], ["to pay 30", "to get 30"]),
        (3, ["Ann's bank", "Bob's bank", "Carol's bank"], ["to pay 30", "to get 20", "to get 10"]),
        (4, ["participant"] * 4, ["unchanged"] * 4),
    ],
)
def test_the_board_tells_the_chapters_example_where_it_fits(participants, badges, accounts):
    picture = board_after("submit coordinator Begin(T1)", participants=participants)
    assert [picture.badges[node].text for node in picture.body.rows] == badges
    assert [picture.body.cells[node, DATA].text for node in picture.body.rows] == accounts


def test_an_account_does_not_give_away_that_it_will_vote_no():
    begin = "submit coordinator Begin(T1)"
    assert board_after(begin, unwilling=["p1"]) == board_after(begin)


def test_a_split_marks_the_accounts_that_disagree():
    deck = deck_for("aborts-alone")
    world = deck.world(deck.last)
    accounts = [board(world).body.cells[node, DATA][:3] for node in ("p1", "p2")]
    assert accounts == [("paid 30", "red", "dashed"), ("got 0", "red", "dashed")]
    assert plain_witness(world, "AC1") == "p1 committed, but p2 aborted"
    assert plain_witness(deck.world(deck.last - 1), "AC1") == ""


def test_a_coordinator_is_marked_while_no_participant_shares_its_decision():
    world = deck_for("tells-before-writing").world(8)
    assert board(world).standings["coordinator"].facts[0][:3] == ("abort", "red", "dashed")
    assert plain_witness(world, "AC1") == "p1 committed, but the coordinator aborted"


def test_the_question_about_a_restart_shows_the_decision_on_disk():
    deck = deck_for("crash-before-telling")
    (asking,) = [at for at in range(deck.last + 1) if deck.slide(at).question]
    (card,) = [card for card in deck.scene(asking).cards if card.name == "coordinator"]
    assert card.status == "down"
    assert [(fact.label, fact.text) for fact in card.standing.facts] == [("disk:", "commit")]


def test_only_one_node_of_paxos_commit_is_called_coordinator():
    badges = board_after("submit coordinator Begin(T1)", variant="paxos-commit").badges
    assert [badges[node].text for node in ("coordinator", "b1", "b2")] == ["", "backup", "backup"]


def test_a_coordinator_blames_a_missing_vote_only_after_a_timeout():
    one_yes = f"{ASK_BOTH}; deliver p1 -> coordinator Yes"
    timeout = board_after(f"{one_yes}; fire coordinator VotesOverdue; sync coordinator")
    refusal = board_after(f"{one_yes}; deliver p2 -> coordinator No; sync coordinator", unwilling=["p2"])
    assert timeout.thought.text == "A vote is still missing, so I abort."
    assert refusal.thought[:2] == ("p2", "I cannot do my part of the transfer. I abort.")


def test_a_participant_explains_only_an_abort_of_its_own():
    begin = "submit coordinator Begin(T1)"
    alone = board_after(f"{begin}; fire p2 RequestOverdue; sync p2")
    timeout = "fire coordinator VotesOverdue; sync coordinator"
    told = board_after(f"{begin}; {timeout}; deliver coordinator -> p2 Abort; sync p2")
    assert alone.thought[:2] == ("p2", "I have no record of voting yes, so I may abort.")
    assert told.thought is None
