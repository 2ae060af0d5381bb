"""The picture of Paxos says only what is true, and shows what a proposer knows when it chooses its value."""

import pytest

from consensus_lab.board.deck import deck_of
from consensus_lab.board.terminal import draw
from consensus_lab.protocols.paxos.messages import Ballot
from consensus_lab.site.figures import performed
from tests.board.what_if.test_branches import branch

FIRST = Ballot(1, "p1")


def boards(story, details=False):
    deck = deck_of(performed(f"paxos/{story}"))
    return [deck.scene(at, details=details).board for at in range(deck.last + 1)]


def moment_of_choice(story):
    (board,) = [board for board in boards(story) if board.body.title.startswith("what")]
    return board


def frames(board):
    return [(group.rows, group.caption.text) for group in board.body.groups]


def test_a_majority_that_the_proposer_cannot_rule_out_is_a_question():
    board = moment_of_choice("value-adopted")
    assert board.body.title == "what p2 knows"
    assert frames(board) == [(("a1", "a3"), "chosen?")]
    assert board.body.cells["a3", FIRST].text == "red?"
    assert not board.body.columns[FIRST].foot.text
    assert board.badges["p2"].text == "proposes red"
    assert [fact.text for fact in board.standings["p2"].facts] == ["gave up blue"]


@pytest.mark.parametrize("story", ["highest-wins", "without-p2b", "learner-asks", "vote-survives-crash"])
def test_the_true_table_stays_unless_a_proposer_adopts_a_single_doubtful_vote(story):
    assert not any(board.body.in_fact for board in boards(story))


@pytest.mark.parametrize(
    ("story", "at", "node", "text"),
    [
        ("race-with-promises", 7, "a2", "I reject 1.p1, because I promised the higher ballot 1.p2."),
        ("all-learners", 5, "p1", "a1's promise comes late. I have enough, from a2 and a3."),
        ("learner-asks", 10, "p1", "a2's promise is for 1.p1, but I am in 2.p1, so I ignore it."),
        ("nack", 6, "p1", "I have waited too long for a result, so I begin ballot 4.p1."),
    ],
)
def test_a_node_gives_the_reason_for_its_reaction(story, at, node, text):
    bubble = deck_of(performed(f"paxos/{story}")).scene(at).bubble
    assert (bubble.speaker, bubble.text) == (node, text)


@pytest.mark.parametrize(
    ("story", "fact"), [("promise-forgotten", "forgot its promise"), ("promise-survives-crash", "promised 1.p2")]
)
def test_a_restarted_acceptor_shows_what_has_become_of_its_promise(story, fact):
    assert boards(story)[8].standings["a2"].facts[0].text == fact


def test_a_tally_counts_the_promises_that_have_arrived_and_not_those_that_were_made():
    tallies = [
        board.standings["p2"].tally
        for board in boards("value-adopted", details=True)
        if board.standings["a2"].facts[0].text == "promised 1.p2"
    ]
    assert [tally and tally.counted for tally in tallies[:3]] == [None, ("a1",), ("a1", "a2")]


def test_a_proposer_with_a_wrong_rule_does_not_claim_that_it_must_propose_its_value():
    thought = boards("without-p2b")[8].thought
    assert thought.text == "a2 reported red with the highest ballot, but I propose blue."


def test_two_chosen_values_are_both_framed():
    last = boards("quorums-that-do-not-meet")[-1]
    assert frames(last) == [(("a1", "a2"), "2 of 4"), (("a3", "a4"), "2 of 4")]


def test_a_duel_shows_promises_and_no_empty_ballots():
    board = boards("duel")[7]
    assert board.body.title == "1.p2 = p2's ballot 1"
    assert [chip.text for chip in board.body.cells.values()] == ["none"] * 3
    assert [board.standings[node].facts[0].text for node in board.body.rows] == ["promised 1.p2"] * 3


def test_the_last_vote_stands_out_from_the_older_ones():
    cells = boards("four-ballots")[-1].body.cells
    row = [(chip.label, chip.text, chip.tone) for (node, _), chip in cells.items() if node == "a1"]
    assert row == [("vote", "red", "grey"), ("vote", "blue", "blue")]


def test_a_chosen_vote_stays_in_sight_while_ballot_after_ballot_fails():
    deck = branch("paxos/chosen-but-unknown", 4, "crash a2", "crash a1", *["fire p1 Overdue"] * 7, rounds=0)
    assert list(deck.scene(deck.last).board.body.columns) == [FIRST]
    assert draw(deck.slide(deck.last), 80, 24).plain().count("║│") == 2


@pytest.mark.parametrize(
    ("story", "at", "headline"),
    [
        ("chosen-but-unknown", 8, "p2 proposes red, because a2 reported a vote for it."),
        ("highest-wins", 12, "p1 proposes blue, which a2 reported with the highest ballot."),
        ("without-p2b", 8, "p2 proposes blue, although a2 reported a vote for red."),
        ("race-with-promises", 7, "a2 has promised 1.p2, and rejects red in ballot 1.p1."),
    ],
)
def test_a_headline_keeps_the_reason(story, at, headline):
    assert deck_of(performed(f"paxos/{story}")).slide(at).headline == headline


def test_votes_that_linger_on_their_way_to_the_learners_are_drawn_only_with_details():
    deck = deck_of(performed("paxos/highest-wins"))
    before_the_choice = 11
    assert "Accepted" not in {arrow.name for arrow in deck.scene(before_the_choice).arrows}
    assert "Accepted" in {arrow.name for arrow in deck.scene(before_the_choice, details=True).arrows}


def test_a_request_does_not_mark_the_missing_votes_as_new():
    assert [chip.new for chip in boards("one-proposer")[1].body.cells.values()] == [False] * 3


def test_a_later_majority_for_the_same_value_says_that_it_is_not_the_first():
    columns = boards("learner-asks")[-1].body.columns.values()
    assert [column.foot.text for column in columns] == ["chosen", "chosen again"]


def test_a_vote_that_is_never_written_is_unsaved_and_then_forgotten():
    cells = boards("vote-forgotten")[7].body.cells
    assert (cells["a1", FIRST].label, cells["a1", FIRST].text) == ("unsaved", "red")
    assert (cells["a2", FIRST].label, cells["a2", FIRST].text) == ("vote", "forgotten")


def test_votes_in_different_ballots_do_not_seem_to_add_up():
    table = boards("four-ballots")[3].body
    assert table.title == "2.p1 = p1's ballot 2"
    assert [column.foot.text for column in table.columns.values()] == [""] * 3


def test_promises_show_what_they_report_and_an_unreported_vote_fades():
    scene = deck_of(performed("paxos/four-ballots")).scene(4)
    assert {arrow.sender: arrow.token.text for arrow in scene.arrows} == {"a1": "voted red", "a3": "voted blue"}
    assert scene.board.body.cells["a2", Ballot(2, "p1")].tone == "grey"


def test_a_learner_is_marked_once_it_has_added_up_two_ballots():
    facts = [board.standings["l1"].facts for board in boards("ballots-mixed")]
    assert not facts[3]
    assert facts[4][0].text == "mixed ballots"


def test_a_vote_below_an_earlier_one_is_marked():
    assert boards("vote-without-promise")[-1].body.cells["a3", FIRST].label == "late vote"


@pytest.mark.parametrize(
    ("story", "at", "node", "lapse"),
    [
        ("ballot-reused", 8, "p1", "crash erased ballot"),
        ("ballot-reused", 9, "p1", "reuses its ballot"),
        ("vote-without-promise", 4, "a3", "overwrote blue"),
    ],
)
def test_a_lapse_of_memory_is_marked_when_it_happens(story, at, node, lapse):
    before, after = boards(story)[at - 1 : at + 1]
    assert lapse not in str(before.standings)
    assert after.standings[node].facts[-1].text == lapse


def test_a_proposer_credits_each_vote_to_the_acceptor_that_reported_it():
    assert boards("highest-wins")[12].thought.text == "a2's blue in 1.p2 beats a1's red in 1.p1, so I take blue."
    assert boards("vote-without-promise")[7].thought.text == "a3 reported a vote for red, so I propose red."


def test_the_duplicate_of_a_counted_promise_is_not_called_late():
    deck = branch("paxos/ballot-reused", 4, "deliver a1 -> p1 Promise", rounds=0)
    assert "comes late" not in draw(deck.slide(deck.last), 80, 24).plain()


def test_a_reused_ballot_is_not_called_old():
    deck = branch(
        "paxos/ballot-reused",
        4,
        "crash p1",
        "recover p1",
        "fire l1 NothingLearned",
        "deliver l1 -> p1 Inquire",
        rounds=0,
    )
    assert not deck.scene(deck.last).board.reworded


def test_no_promise_is_shown_if_nobody_has_asked_for_one():
    assert "promised" not in str(boards("without-p2a")[-1].standings)


def test_the_roles_are_named_at_the_start():
    badges = boards("distinguished-learner")[0].badges
    assert (badges["a1"].text, badges["l1"].text) == ("acceptor", "distinguished learner")
