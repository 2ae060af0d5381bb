"""A sentence is true of each node that it names, and what is not on disk never looks decided."""

import re
from functools import cache
from itertools import product
from random import Random

import pytest

from consensus_lab.board import style
from consensus_lab.board.deck import Deck, StoryNarration, deck_of
from consensus_lab.language.catalogue import speaking
from consensus_lab.presentation.facts import DETAIL, RESULT, fact, told, with_articles
from consensus_lab.protocols.paxos.teaching import board as paxos_board
from consensus_lab.scenarios.scenario import load_scenario
from consensus_lab.sim import Deliver, Fire
from consensus_lab.sim.faults import Crash, Drop
from tests.board.true_sentences import untruths

GIVES = "{senders} {senders:gives|give} {what} to {who}."


@cache
def story(name):
    return deck_of(load_scenario(name).perform())


def crashed(deck, cursor, node):
    return Deck(deck.start, [*deck.steps[:cursor], deck.steps[cursor - 1].world.step(Crash(node))])


def test_joined_facts_say_exactly_what_the_single_ones_say(first_seed):
    chance, possible = Random(first_seed), list(product(("a1", "a2", "a3"), ("x1", "x2"), ("b1", "b2", "b3")))
    for _ in range(100):
        true = chance.sample(possible, chance.randint(1, len(possible)))
        text = told((fact(GIVES, senders=a, what=x, who=b) for a, x, b in true), room=10_000)
        heard = [
            each
            for sentence in text.split(".")
            for clause in sentence.split(", and ")
            for each in product(re.findall(r"a\d", sentence), re.findall(r"x\d", clause), re.findall(r"b\d", clause))
        ]
        assert sorted(heard) == sorted(true), text


def test_equal_facts_become_one_sentence():
    pairs = product(("a10", "a9"), repeat=2)
    assert told(fact(GIVES, senders=a, what="x", who=b) for a, b in pairs) == "a9 and a10 give x to each other."
    assert (
        told([fact(GIVES, senders="coordinator", what="x", who="coordinator")]) == "The coordinator gives x to itself."
    )


def test_the_lightest_sentence_is_left_out_first():
    facts = [fact("One."), fact("Two.", DETAIL), fact("Three."), fact("Four.", RESULT)]
    assert [told(facts, room) for room in (20, 12, 1)] == ["One. Three. Four.", "One. Four.", "One."]


def test_only_a_bare_coordinator_gets_an_article():
    said = with_articles("coordinator used 1.coordinator, but coordinator is not the coordinator")
    assert said == "the coordinator used 1.coordinator, but the coordinator is not the coordinator"


def test_only_the_acceptor_that_has_voted_reports_a_vote():
    deck = story("paxos/chosen-but-unknown")
    assert deck.sentence(8) == (
        "a2 and a3 promise ballot 1.p2. a2 reports red from ballot 1.p1. "
        "p2 proposes red, because a2 reported a vote for it."
    )
    [objection] = untruths(deck, 8, "a2 and a3 promise ballot 1.p2, and report red.")
    assert "'report red' is not true of a3" in objection


def test_the_heartbeats_of_two_leaders_are_told_apart():
    world, steps = story("multi-paxos/deposed-leader-reads").world(3), []
    for leader in ("s1", "s3"):
        world = world.take(Fire(leader, world.machines[leader].timers[0].timer))
    start = world
    for each in start.network.flight:
        if type(each.message).__name__ == "Commit":
            fate = Drop if "s1" in (each.sender, each.to) else Deliver
            steps.append(world.step(fate(each.sender, each.to, each.message)))
            world = steps[-1].world
    deck = Deck(start, steps, StoryNarration())
    assert deck.sentence(1).startswith("s3 tells s2 that the log is chosen")
    assert not untruths(deck, 1)
    [objection] = untruths(deck, 1, "s3 tells s2 that all up to slot 2 is chosen. Commit never reaches s1, s2 and s3.")
    assert "never reaches s2:" in objection


@pytest.mark.parametrize(
    ("name", "at", "lie"),
    [
        ("commits", 3, "p1 and p2 vote yes. The coordinator commits."),
        ("commits", 3, "p1 votes no."),
        ("commits", 2, "coordinator asks p1 and p2 to vote."),
        ("commits", 4, "The coordinator is still writing the decision to disk."),
        ("vote-times-out", 3, "p1 votes yes. Yes T1 never reaches the coordinator."),
        ("vote-times-out", 3, "p1 and p2 vote yes."),
        ("one-votes-no", 2, "The coordinator asks p1 and p2 to vote."),
        ("a-peer-not-yet-asked", 5, "p1 asks p2 for the decision, and aborts."),
        ("a-peer-not-yet-asked", 5, "p1 asks p2 for the decision, and it aborts."),
    ],
)
def test_the_listener_objects_to_a_false_sentence(name, at, lie):
    deck = story(f"two-phase-commit/{name}")
    assert untruths(deck, at, lie)
    assert not untruths(deck, at)


def test_a_commit_that_is_not_on_disk_is_drawn_so_and_a_crash_says_that_it_is_lost():
    deck = story("two-phase-commit/commits")
    decisions = [deck.scene(at).board.standings["coordinator"].facts[0] for at in (3, 4)]
    assert [(chip.text, chip.tone) for chip in decisions] == [("commit", "amber"), ("commit", "green")]
    assert decisions[0].label == "writing"
    branch = crashed(deck, deck.cursor_of(3), "coordinator")
    assert branch.sentence(4) == 'The coordinator crashes, and loses what was not yet on disk: the decision "commit".'
    assert untruths(branch, 4, "The coordinator crashes.")
    with speaking("zh"):
        said = crashed(deck, deck.cursor_of(3), "coordinator").sentence(4)
    assert said == "协调者崩溃了，丢失了尚未落盘的内容：“提交”的决定。"


def claim_of(chip):
    """What a box says. Whether its label has the word "ballot" depends on the other boxes."""
    return chip and chip._replace(label=chip.label.removeprefix("ballot "), label_topic="")


@pytest.mark.parametrize(
    "name",
    [
        *("ping/answered", "copies/both-agree", "transactions/commits", "voting/ballots", "paxos/one-proposer"),
        *("two-phase-commit/commits", "two-phase-commit/one-votes-no", "two-phase-commit/presumed-abort"),
        *("three-phase-commit/commits", "three-phase-commit/backup-finishes", "multi-paxos/no-slot-twice"),
    ],
)
def test_no_box_depends_on_a_write_that_a_crash_can_lose(name):
    """A box that is there after a crash only if the write has reached the disk must have said "writing" before."""
    deck, warnings = story(name), 0
    [board] = style.style_of(deck.start.cast).boards.values()
    for world in (step.world for step in deck.steps):
        for node, machine in world.machines.items():
            if machine.unwritten:
                now = board(world).body.cells
                lost, kept = (board(world.take(Crash(node, n))).body.cells for n in (0, len(machine.unwritten)))
                differing = [key for key in now if key[0] == node and lost.get(key) != kept.get(key)]
                # A box that says the same when the write is lost shows an earlier write.
                at_stake = [now[key] for key in differing if claim_of(now[key]) != claim_of(lost.get(key))]
                assert not [chip for chip in at_stake if chip.look in ("hollow", "solid") and chip.tone != "amber"]
                warnings += sum(chip.unsaved or chip.label == "writing" for chip in at_stake)
    assert warnings


def test_a_say_of_one_s_own_can_build_on_that_of_a_protocol(monkeypatch):
    usual = paxos_board.say
    deck = story("paxos/one-proposer")
    monkeypatch.setattr(paxos_board, "say", lambda event: f"Look! {usual(event)}")
    assert Deck(deck.start, deck.steps, deck.telling).sentence(3) == f"Look! {deck.sentence(3)}"
