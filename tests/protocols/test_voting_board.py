"""What the board of the attempts before Paxos shows."""

from consensus_lab.board.deck import deck_of
from consensus_lab.course.steps.rerun import rerun
from consensus_lab.plugins.catalogue import part_of
from consensus_lab.protocols import voting
from consensus_lab.protocols.paxos.proposer import Proposer as PaxosProposer
from consensus_lab.scenarios.scenario import load_scenario


def story(name):
    return deck_of(load_scenario(f"voting/{name}").perform())


def tally(deck, at, node):
    return next(card.standing.tally for card in deck.scene(at).cards if card.name == node)


def test_two_majorities_are_framed_and_meet_in_one_acceptor():
    deck = story("accept-every")
    groups = deck.scene(deck.last).board.body.groups
    assert {group.caption.text: group.rows for group in groups} == {
        "red is chosen": ("a1", "a2"),
        "blue is chosen": ("a2", "a3"),
    }


def test_a_proposer_counts_its_own_votes_and_refusals():
    deck = story("three-proposers")
    last = tally(deck, deck.last, "p1")
    assert (last.counted, last.against, last.reached) == (("a1",), ("a2", "a3"), False)


def test_the_majority_that_a_proposer_cannot_rule_out_is_only_a_question():
    deck = story("one-report")
    scene = deck.scene(deck.decisive)
    (feared,) = scene.board.body.groups
    assert (feared.rows, feared.caption.text, feared.caption.look) == (("a1", "a3"), "a majority for red?", "dashed")
    assert scene.bubble.text == "The highest reported vote is for red, so I propose red."
    assert tally(deck, deck.decisive, "p2").text == "2 reports"


def test_a_proposer_of_paxos_lends_its_rule_to_voting_but_still_belongs_to_paxos():
    story = load_scenario("voting/older-report").perform()
    assert story.end.processes["p3"].proposal.value == "red"
    run = rerun(story, voting.cast(3, variant="asking", proposer=PaxosProposer))
    assert run.world.processes["p3"].proposal.value == "blue"
    assert part_of(PaxosProposer) == ("paxos", "proposer")
