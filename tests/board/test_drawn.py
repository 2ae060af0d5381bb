"""Which messages in flight the class has seen."""

import pytest

from consensus_lab.board.deck import deck_of
from consensus_lab.board.drawn import was_drawn
from consensus_lab.language.catalogue import speaking
from consensus_lab.scenarios.scenario import load_scenario


def to_acceptors(sender, kind):
    return {f"{sender} {acceptor} {kind}" for acceptor in ("a1", "a2", "a3")}


@pytest.mark.parametrize(
    ("story", "at", "expected"),
    [
        ("three-phase-commit/commits", 3, set()),  # PreCommit has left, but no picture has shown it.
        ("three-phase-commit/commits", 4, {"coordinator p2 PreCommit"}),
        ("two-phase-commit/commits", 4, {"coordinator p1 Commit", "coordinator p2 Commit"}),
        ("paxos/one-proposer", 3, {"p1 a3 Prepare", *to_acceptors("p1", "Accept")}),  # "p1 proposes"
        ("paxos/duel-without-end", 4, {*to_acceptors("p1", "Accept"), *to_acceptors("p2", "Prepare")}),
        ("zab/acknowledges-before-it-logs", 3, {"n3 n1 PROPOSAL", "n2 n3 ACK"}),  # "n2 has already sent its ACK"
        ("three-phase-commit/quorum-partition", 1, set()),  # "the coordinator writes PreCommit"
        # The board has drawn this Prepare two rounds ago, and now draws the Accept to the other two acceptors.
        ("paxos/one-proposer", 4, {"p1 a3 Prepare", "p1 a3 Accept"}),
    ],
)
@pytest.mark.parametrize("language", ["en", "zh"])
def test_a_message_is_drawn_once_a_picture_or_a_caption_has_shown_it(story, at, expected, language):
    deck = deck_of(load_scenario(story).perform())
    flight = deck.world(at).network.flight
    assert flight
    with speaking(language):
        drawn = [envelope for envelope in flight if was_drawn(deck, at, envelope)]
    assert {f"{each.sender} {each.to} {type(each.message).__name__}" for each in drawn} == expected
