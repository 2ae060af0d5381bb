"""How steps become rounds, and what a story can say about that."""

import pytest

from consensus_lab.board.deck import Deck, deck_of
from consensus_lab.language.bad_input import BadInput
from consensus_lab.protocols import paxos
from consensus_lab.scenarios.scenario import load_scenario
from consensus_lab.sim import World
from consensus_lab.sim.conditions import read_conditions
from consensus_lab.sim.pickers import Seeded, steps_of

INTERLEAVED = """
submit coordinator Begin
deliver coordinator -> p1 VoteRequest
sync p1
deliver p1 -> coordinator Yes
{here}
deliver coordinator -> p2 VoteRequest
sync p2
deliver p2 -> coordinator Yes
sync coordinator
"""


@pytest.fixture
def deck(tmp_path):
    def told(here="", first="", head=""):
        file = tmp_path / "story.txt"
        file.write_text(f"title: T\nprotocol: two-phase-commit\n{head}\n{first}\n{INTERLEAVED.format(here=here)}")
        return deck_of(load_scenario(str(file)).perform())

    return told


def numbers(deck):
    return [one.numbers for one in deck.rounds[1:]]


def test_interleaved_steps_are_sorted_into_their_rounds(deck):
    assert numbers(deck()) == [[0], [1, 2, 4, 5], [3, 6, 7]]


def test_a_round_shows_its_own_steps_and_no_later_one(deck):
    sorted_ = deck()
    assert sorted_.cursor_of(2) == 6
    assert sorted_.steps[5].world.processes["coordinator"].votes == {"p1"}
    assert sorted_.world(2).processes["coordinator"].votes == set()


def test_a_step_number_leads_to_the_first_round_that_shows_all_up_to_it(deck):
    assert [deck().round_of(cursor) for cursor in range(10)] == [0, 1, 2, 2, 3, 3, 3, 3, 3, 3]


@pytest.mark.parametrize("line", ["> So far.", "ask What next? | *this | that", "rounds", "highlight"])
def test_nothing_moves_across_a_word_of_the_story(deck, line):
    assert numbers(deck(line)) == [[0], [1, 2], [3], [4, 5], [6, 7]]


def test_narration_and_questions_stand_at_the_round_that_ends_there(deck):
    told = deck("> So far.\nask What next? | *this | that\nhighlight")
    assert [at for at in range(6) if told.slide(at).narration] == [3]
    assert [at for at in range(6) if told.slide(at).question] == [3]
    assert told.decisive == 3


def test_nothing_moves_across_a_fault(deck):
    assert numbers(deck("pause p1")) == [[0], [1, 2], [3], [4], [5, 6], [7, 8]]


def test_a_fold_is_one_round_with_its_own_sentence_up_to_the_next_narration(deck):
    folded = deck("> So far.", first="FOLD  p1 votes: #1 of 2.")
    assert numbers(folded) == [[0, 1, 2, 3], [4, 5], [6, 7]]
    assert folded.sentence(1).startswith("p1 votes:")


def test_unfolded_steps_are_a_round_each(deck):
    assert numbers(deck("rounds", first="Unfold Steps")) == [[0], [1], [2], [3], [4, 5], [6, 7]]


@pytest.mark.parametrize("line", ["fold", "unfold everything", "rounds 3", "highlight this"])
def test_a_malformed_word_is_refused_with_its_form(deck, line):
    with pytest.raises(BadInput, match=f"line 10: cannot read .* it is written '{line.split()[0]}"):
        deck(line)


def test_an_unknown_board_is_refused_with_those_that_there_are(deck):
    with pytest.raises(BadInput, match=r"no board 'tree'.*state"):
        deck(head="board: tree")


def test_more_steps_leave_the_rounds_so_far_as_they_are(deck):
    whole = deck()
    growing = Deck(whole.start, whole.steps[:4])
    growing.extend(whole.steps[4:])
    assert numbers(growing) == [[0], [1, 2], [3], [4, 5], [6, 7]]


def test_in_a_storm_each_round_is_a_world_that_its_path_reaches(first_seed, amount):
    for seed in range(first_seed, first_seed + amount(2, soak=200)):
        start = World.of(paxos.cast())
        steps = list(steps_of(start, Seeded(seed, read_conditions("stormy")), steps=80))
        storm = Deck(start, steps)
        assert sorted(number for one in numbers(storm) for number in one) == list(range(len(steps)))
        for at in range(storm.last + 1):
            kept, picks = storm.path_to(at)
            world = steps[kept - 1].world if kept else start
            for pick in picks:
                world = world.take(*pick)
            assert world.steps == sum(map(len, numbers(storm)[:at]))
            assert world.processes == storm.world(at).processes
