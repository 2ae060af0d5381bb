"""A picture shows both numbers that a node compares. With details, its arrows have the names of the books."""

import re

import pytest

from consensus_lab.board.deck import deck_of
from consensus_lab.board.svg.export import export_round
from consensus_lab.board.terminal import draw_picture
from consensus_lab.scenarios.scenario import load_scenario


def slide_of(story, at, details=False):
    return deck_of(load_scenario(story).perform()).slide(at, details)


def words_on_the_site(slide):
    return " ".join(re.findall(r">([^<>]+)</t(?:ext|span)>", str(export_round(slide, 0))))


@pytest.mark.parametrize(
    ("story", "at", "numbers"),
    [
        ("paxos/duel", 7, ("1.p1", "1.p2")),
        ("paxos/adversary", 8, ("1.p2", "2.p1")),
        ("paxos/distinguished-crashes", 11, ("1.p1", "1.p2")),
        ("multi-paxos/two-leaders", 7, ("1.s1", "2.s2")),
        ("multi-paxos/old-entry-new-ballot", 10, ("2.s2", "3.s1")),
        ("election/vote-of-an-earlier-round", 5, ("round 1", "round 2")),
        ("zab/commit-survives", 6, ("0.0", "1.1")),
        ("raft/leader-stays", 5, ("term 1", "term 2")),
    ],
)
def test_both_numbers_are_in_the_picture_without_its_caption(story, at, numbers):
    slide = slide_of(story, at)
    for words in (draw_picture(slide, 80, 20).plain(), words_on_the_site(slide)):
        assert all(number in words for number in numbers), words


@pytest.mark.parametrize(
    ("story", "at", "plain", "name"),
    [
        ("three-phase-commit/commits", 4, "lean commit", "PreCommit"),
        ("zab/one-write", 5, "stored 1.1", "ACK 1.1"),
        ("zab/normal", 5, "0 writes", "DIFF"),
    ],
)
def test_details_put_the_name_on_the_arrow_in_place_of_the_plain_words(story, at, plain, name):
    assert re.search(rf"━[(\[]{plain}", draw_picture(slide_of(story, at), 100, 24).plain())
    detailed = slide_of(story, at, details=True)
    picture = draw_picture(detailed, 100, 24).plain()
    assert re.search(rf"[━┏┣┗][(\[]{name}", picture)
    assert not re.search(rf"[(\[]{plain}[)\]]", picture), "no legend translates the plain words"
    assert name in words_on_the_site(detailed)
