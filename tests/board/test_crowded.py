"""A free board with many nodes, long values and faults is still a whole picture at 80x24."""

from dataclasses import replace
from random import Random

import pytest

from consensus_lab.board.branches import next_round
from consensus_lab.board.deck import Deck, story_narration_of
from consensus_lab.board.slide import Frame
from consensus_lab.board.terminal import draw
from consensus_lab.presentation.picture import Chip
from consensus_lab.scenarios.free.boards import free_board, free_boards, size_of
from consensus_lab.scenarios.free.typed import LONGEST_VALUE, receivers, request_of
from consensus_lab.sim.faults import Crash, HealAll, Partition, Pause, Recover, Resume
from tests.board.whole_picture import flaws

TYPED = {
    **dict.fromkeys(("paxos", "voting", "copies"), "{0}"),
    "multi-paxos": "set {0} {0}",
    "zab": "add 1000000",
    "zookeeper": "create -e -s /{0}{0}{0} {0}",
}


def crowded(name, nodes, seed, rounds):
    """Yields the deck after each round."""
    dice, size = Random(seed), size_of(free_board(name).cast)
    performance = free_board(name, size and min(nodes, size.most)).perform()
    deck = Deck(performance.start, [], story_narration_of(performance).up_to(0))
    for at in range(rounds):
        deck.extend(next_round(deck))
        yield deck
        world = deck.world(deck.last)
        node, everyone = dice.choice(world.cast.addresses), frozenset(world.cast.addresses)
        choices = [kind(node) for kind in (Crash, Recover, Pause, Resume)]
        choices += [HealAll(), Partition((everyone - {node}, frozenset({node})))]
        if at % 5 < 4:
            text = TYPED.get(name, "").format(f"v{at}".ljust(LONGEST_VALUE, "w"))
            running = [each for each in receivers(world) if world.machines[each].running]
            choices = [request_of(text, each, world, deck.steps) for each in running if text and at % 2]
        if possible := [choice for choice in choices if world.refusal(choice) is None]:
            deck.extend([world.step(dice.choice(possible))])


@pytest.mark.soak(
    in_ci=["two-phase-commit-9", "paxos-7", "raft-5", "zookeeper-5"],
    covering="each number of nodes, and long values in ballots, logs and a tree",
)
@pytest.mark.parametrize("nodes", [5, 7, 9])
@pytest.mark.parametrize("name", free_boards())
def test_every_round_is_whole_on_every_board(name, nodes, first_seed, amount):
    for deck in crowded(name, nodes, first_seed, amount(12, soak=40)):
        assert not flaws(deck.slide(deck.last)), deck.last
    for board in deck.boards[1:]:
        assert not flaws(deck.showing(board).slide(deck.last)), board


def test_a_full_tree_leaves_a_row_for_speech():
    *_, deck = crowded("zookeeper:queue", 9, 0, 2)
    slide = deck.slide(2)
    assert not flaws(slide)
    assert slide.scene.bubble.text in draw(slide, 80, 24, keys="q").plain()


def with_note(text):
    """A slide of nine servers, with details and with this note."""
    *_, deck = crowded("multi-paxos", 9, 1, 1)
    slide = deck.slide(deck.last, details=True)
    scene = replace(slide.scene, board=slide.scene.board._replace(note=Chip(text, "grey")))
    return slide._replace(scene=scene, frame=Frame((scene,)))


def test_a_note_with_long_values_fits_and_still_says_who_has_which():
    note = "; ".join(f"k={'w' * 60}{number} at s{number}" for number in range(1, 10))
    slide = with_note(note)
    assert not flaws(slide)
    shown = " ".join(draw(slide, 80, 24, keys="q").plain().split())
    assert all(f"w{number} at s{number}" in shown for number in range(1, 10))
    assert note in " ".join(draw(slide, 120, 50).plain().split()), "a large window has room for all of it"


def test_a_note_of_any_length_fits_and_says_that_it_goes_on():
    slide = with_note(" ".join(f"k{number}=1" for number in range(500)))
    assert not flaws(slide)
    shown = " ".join(draw(slide, 80, 24, keys="q").plain().split())
    assert "k0=1 k1=1" in shown
    assert "=1 … (the rest needs a larger window)" in shown
