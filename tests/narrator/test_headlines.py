"""A round's headline fits one row, and no sentence about a round misleads."""

import pytest

from consensus_lab.presentation.facts import DETAIL, RESULT, ROW, fact, first_sentences, headline_of
from tests.board.test_scenes import SPLIT, story

FILLER = "{who} {who:hears|hear} something that takes a good many words to tell, and more."
RIVALS = """\
unfold waves
fire s1 ElectionTimeout
fire s3 ElectionTimeout
sync s1
sync s3
deliver s1 -> s2 RequestVote
deliver s3 -> s2 RequestVote
deliver s1 -> s3 RequestVote
deliver s3 -> s1 RequestVote
sync s2
deliver s2 -> s1 RequestVoteReply
deliver s3 -> s1 RequestVoteReply
deliver s2 -> s3 RequestVoteReply
deliver s1 -> s3 RequestVoteReply
"""
ELECTED = "fire s1 ElectionTimeout\nrun until s1.commit_index = 1\n"


def raft(script, servers=3):
    return story("raft", script, f"cast: servers={servers}, clients=0, commands=0")


def said(deck):
    return " ".join(deck.sentence(at) for at in range(deck.last + 1))


def test_a_headline_prefers_results_keeps_the_order_and_has_no_details():
    facts = [
        fact(FILLER, who="s1"),
        fact("s2 votes."),
        fact("Now s1 is the leader of term 1.", RESULT),
        fact("Hm.", DETAIL),
    ]
    assert headline_of(facts) == "s2 votes. Now s1 is the leader of term 1."


def test_a_long_result_loses_a_clause_that_only_adds_but_never_one_that_restricts():
    beginning = "s1 has received the entry from the leader of term 2 and stores it"
    assert headline_of([fact(f"{beginning}, and tells the leader so.", RESULT), fact("Hm.")]) == f"{beginning}."
    restricted = f"{beginning}, but only in its memory."
    assert headline_of([fact(restricted, RESULT), fact("Hm.")]) == restricted


@pytest.mark.parametrize(
    ("first", "second"), [("n1 logs 1.2.", " " + "Word " * 14 + "end."), ("甲写入。", "字" * 38 + "。")]
)
def test_an_authors_text_is_cut_only_between_sentences(first, second):
    assert first_sentences(first + second) == first
    assert first_sentences(first + second[:3]) == first + second[:3]


def test_a_crash_says_which_messages_it_interrupts():
    deck = story("three-phase-commit", f"{SPLIT}deliver coordinator -> p1 PreCommit\ncrash coordinator reaching nobody")
    slide = deck.slide(deck.last)
    assert slide.headline == "The coordinator crashes while sending. The PreCommit to p2 is lost."
    assert len(slide.headline) <= ROW < len(slide.sentence)
    assert "p1" not in slide.sentence


def test_a_server_that_has_just_won_is_not_said_to_have_led_before():
    text = said(raft(RIVALS))
    assert "s1 is the leader of term 1" in text
    assert "was the leader" not in text


def test_a_leader_that_hears_nobody_is_the_one_without_a_quorum():
    cuts = "".join(f"cut s{number} -> s1\n" for number in range(2, 6))
    deck = raft(f'{ELECTED}{cuts}submit s1 Submit(b"x")\nrun for 1 s', servers=5)
    assert deck.scene(deck.last).stuck.endswith(
        "So s1 has no quorum, but its messages still arrive, which can prevent an election."
    )


@pytest.mark.parametrize(("before_crash", "is_lost"), [("", True), ("sync s1\n", False)])
def test_a_write_is_called_lost_when_its_last_copy_is_gone(before_crash, is_lost):
    deck = raft(f'{ELECTED}partition s1 | s2 s3\nsubmit s1 Submit(b"x")\n{before_crash}crash s1')
    assert ("The write of x is lost" in said(deck)) is is_lost
