"""A what-if hides nothing: not the messages of a paused node, a request without a result, or a decision."""

import random

import pytest

from consensus_lab.board.branches import as_seen
from consensus_lab.board.drawn import was_drawn
from consensus_lab.board.prepared_what_ifs import play_what_if
from consensus_lab.protocols.zab.messages import WriteRequest
from consensus_lab.sim import Deliver, Pause, Submit, World
from consensus_lab.sim.faults import sent_by
from consensus_lab.sim.reading import read_choice
from tests.board.what_if.every_fault import inject
from tests.board.what_if.test_branches import branch, gone_on, story_of
from tests.sim.worlds import after, gossip


def said(deck, first=0):
    return " ".join(f"{deck.sentence(at)} {deck.scene(at).stuck}" for at in range(first, deck.last + 1))


@pytest.mark.parametrize("story", ["two-phase-commit/commits", "paxos/one-proposer", "raft/normal", "zab/normal"])
def test_a_pause_holds_the_messages_that_were_never_drawn(story):
    told = story_of(story)
    pauses = 0
    for at in range(told.last + 1):
        world = told.world(at)
        for node in world.processes:
            sent = [each for each in sent_by(node, world.network) if each.to != node]
            undrawn = {each.serial for each in sent if not was_drawn(told, at, each, False)}
            if not undrawn:
                continue
            pauses += 1
            deck = branch(story, at, str(as_seen(told, at, Pause(node))), rounds=3)
            assert undrawn <= {each.serial for each in deck.world(deck.last).network.undelivered}, (at, node)
    assert pauses


def test_held_messages_arrive_after_the_node_resumes():
    deck = play_what_if(story_of("two-phase-commit/commits"), 1, ["pause coordinator", "2 rounds"]).deck
    assert "The last messages of the coordinator have not left yet." in said(deck)
    assert not any(isinstance(step.choice, Deliver) for step in deck.steps)
    inject(deck, "resume coordinator")
    assert any(str(step.choice).startswith("deliver coordinator -> p1 VoteRequest") for step in gone_on(deck, 3).steps)


def test_a_lectures_what_if_can_still_drop_a_message_of_the_node_that_it_has_paused():
    deck = play_what_if(story_of("multi-paxos/normal"), 11, ["pause s1", "drop s1 -> s2 Accept"]).deck
    assert deck.steps[-1].choice.verb == "drop"
    assert "s3" in {each.to for each in deck.world(deck.last).network.unsent}


@pytest.mark.parametrize(("at", "fault"), [(2, "crash n3"), (3, "partition n3 | n1 n2")])
def test_even_a_headline_says_that_a_client_has_lost_its_connection(at, fault):
    deck = branch("zab/one-write", at, fault, rounds=16)
    assert any("The client of n3 loses its connection" in deck.headline(each) for each in range(deck.last + 1))


def test_a_plain_pause_holds_nothing_and_a_crash_loses_what_is_held():
    sent = after(World.of(gossip()), "submit a Go(1)")

    def receivers(world):
        return [choice.to for choice in world.moves() if isinstance(choice, Deliver)]

    assert receivers(after(sent, "pause a")) == ["b", "c"]  # Stored runs rely on this.
    assert str(read_choice("pause a holding b:1", sent)) == "pause a holding b:1"
    held = after(sent, "pause a holding b:1")
    assert receivers(held) == ["c"]
    assert sorted(receivers(after(held, "resume a"))) == ["b", "c"]
    assert receivers(after(held, "crash a\nrecover a")) == ["c"]


def test_the_storys_next_write_waits_for_the_election_that_is_coming():
    deck = branch("zab/normal", 6, "partition n3 | n1 n2", rounds=30)
    assert "commits 2.1" in said(deck)
    assert unanswered(deck) == []


def unanswered(deck):
    """The writes of a run that have got no result."""
    requests = [step.choice.request for step in deck.steps if isinstance(step.choice, Submit)]
    answers = [answer.message for answer in deck.world(deck.last).answers]
    results = {(answer.session, answer.cxid) for answer in answers if type(answer).__name__ != "ConnectionLoss"}
    return [each for each in requests if isinstance(each, WriteRequest) and (each.session, each.cxid) not in results]


@pytest.mark.long
@pytest.mark.parametrize("story", ["zab/normal", "zab/commit-survives", "zab/acknowledged-anew"])
def test_no_write_goes_without_a_result_in_silence(story, first_seed, amount):
    told = story_of(story)
    chance = random.Random(first_seed)
    for _ in range(amount(5, soak=60)):
        at = chance.randrange(told.last + 1)
        node = chance.choice(sorted(told.world(at).processes))
        others = " ".join(each for each in told.start.machines if each != node)
        fault = chance.choice([f"crash {node}", f"partition {node} | {others}"])
        deck = branch(story, at, fault, rounds=30)
        if set(unanswered(deck)) - set(unanswered(told)):
            assert " connection" in said(deck, at) or "still waiting for an answer" in said(deck, at), (at, fault)


def test_a_caption_names_a_decision_before_a_duplicate():
    told = story_of("two-phase-commit/commits")
    deck = play_what_if(told, 4, ["duplicate coordinator -> p2 Commit", "2 rounds"]).deck
    (sentence,) = [deck.sentence(at) for at in range(5, deck.last + 1) if " commit." in deck.sentence(at)]
    assert sentence.index(" commit.") < sentence.index("duplicate")
