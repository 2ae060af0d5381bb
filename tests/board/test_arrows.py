"""Which messages get an arrow or the bubble, where a round has too many or too few."""

import pytest

from consensus_lab.board.deck import deck_of
from consensus_lab.board.printed import printed
from consensus_lab.scenarios.scenario import load_scenario

HEADER = "title: A story\nprotocol: raft\ncast: servers=3, clients=0, commands=0\n"
ELECTION = "fire s1 ElectionTimeout\nrun until s1.commit_index = 1\n"


def performed(tmp_path, script):
    story = tmp_path / "story.txt"
    story.write_text(HEADER + script)
    return load_scenario(str(story)).perform()


def deck_for(tmp_path, script):
    performance = performed(tmp_path, script)
    assert not performance.failure
    return deck_of(performance)


def arrows_in(scene):
    return {(arrow.sender, arrow.technical_name, arrow.fate) for arrow in scene.arrows if not arrow.is_earlier}


def test_a_fold_draws_its_last_messages_that_are_not_routine(tmp_path):
    deck = deck_for(tmp_path, f"fold s1 leads.\n{ELECTION}run for 0.2 s\n")
    assert arrows_in(deck.scene(1)) == {("s1", "AppendEntries", "arrived")}
    assert deck.scene(1).bubble.text == "Store a no-op (an empty entry) at index 1, to start my term."


def test_an_author_chooses_the_messages_of_a_fold(tmp_path):
    chosen = deck_for(tmp_path, f"fold s1 leads.\ndraw RequestVote\n{ELECTION}")
    assert arrows_in(chosen.scene(1)) == {("s1", "RequestVote", "arrived")}
    assert not deck_for(tmp_path, f"fold s1 leads.\ndraw nothing\n{ELECTION}").scene(1).arrows


@pytest.mark.parametrize(
    ("script", "complaint"),
    [("draw RequestVote\n", "right after a fold"), ("fold s1 leads.\ndraw RequestVot\n", "no message 'RequestVot'")],
)
def test_a_wrong_line_draw_is_refused(tmp_path, script, complaint):
    assert complaint in performed(tmp_path, script + ELECTION).failure


def test_no_message_of_a_fold_arrives_through_a_link_that_is_cut_at_its_end(tmp_path):
    deck = deck_for(tmp_path, f"fold s1 leads, and is cut off.\n{ELECTION}partition s1 | s2 s3\n")
    assert not [arrow for arrow in deck.scene(1).arrows if arrow.fate == "arrived"]


def test_an_answer_that_a_tally_counts_has_an_arrow_even_if_its_round_is_about_something_else():
    deck = deck_of(load_scenario("paxos/one-proposer").perform())
    counted = 0
    for at in (at for at, round_ in enumerate(deck.rounds) if round_.opener == "message"):
        scene = deck.scene(at)
        links = {(arrow.sender, arrow.to) for arrow in scene.arrows}
        for card in (card for card in scene.cards if card.standing.tally):
            counted += len(card.standing.tally.newly_counted)
            assert {(voter, card.name) for voter in card.standing.tally.newly_counted} <= links
    assert counted


def test_a_client_speaks_to_a_server_that_has_no_box_and_a_watch_gets_an_arrow():
    deck = deck_of(load_scenario("zookeeper/exclusive-lock").perform())
    assert deck.scene(4).bubble.text == "I release the lock: delete my ticket."
    assert ("zk", "Event", "arrived") in arrows_in(deck.scene(4))


def test_a_read_that_is_answered_in_its_own_round_has_both_arrows():
    scene = deck_of(load_scenario("zab/stale-read").perform()).scene(3)
    assert {("client", "ReadRequest", "arrived"), ("n1", "Response", "arrived")} <= arrows_in(scene)


def test_the_printed_rounds_have_the_note(tmp_path):
    assert "s1 sends entries from next on" in "".join(printed(deck_for(tmp_path, ELECTION)))
