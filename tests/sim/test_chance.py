"""Chance without a dice: a draw depends on its seed and its purpose only, and is the same on every machine."""

from hypothesis import given
from hypothesis import strategies as st

from consensus_lab.sim.chance import Chance, Stream, openings

seeds = st.integers(-(2**70), 2**70)
purposes = st.lists(st.one_of(st.text(max_size=8), st.integers(0, 2**64)), min_size=1, max_size=4)


@given(seeds, purposes)
def test_a_draw_is_the_same_whenever_it_is_made(seed: int, purpose: list[str | int]):
    assert Chance(seed).unit(*purpose) == Chance(seed).unit(*purpose)
    assert 0 <= Chance(seed).unit(*purpose) < 1


@given(seeds, st.dictionaries(st.text(max_size=8), st.floats(0, 1)), st.integers(0, 2**40))
def test_several_draws_at_once_are_the_same_as_one_by_one(seed: int, likely: dict[str, float], start: int):
    odds, chance = Chance(seed).odds(likely), Chance(seed)
    for number in range(start, start + 20):
        assert list(odds.of(number)) == [what for what in likely if chance.unit(what, number) < likely[what]]


@given(seeds, st.text(max_size=8), st.integers(0, 2**40))
def test_draws_in_blocks_are_the_same_as_one_by_one(seed: int, purpose: str, start: int):
    many, chance = Chance(seed).many(purpose), Chance(seed)
    for number in range(start, start + 20):
        assert many[number] == chance.unit(purpose, number)


def test_draws_are_pinned():
    # A change here changes every seeded trace that anybody has saved.
    purposes = ((0, "a", 0), (7, "latency", 1), (7, "é", 2))
    drawn = [round(Chance(seed).unit(word, number), 9) for seed, word, number in purposes]
    assert drawn == [0.397377026, 0.728027377, 0.359015415]


def test_random_numbers_depend_on_each_word_and_on_their_order():
    chance = Chance(1)
    drawn = [chance.unit("a", 1), chance.unit("a", 2), chance.unit("b", 1), chance.unit(1, "a"), Chance(2).unit("a", 1)]
    assert len(set(drawn)) == len(drawn)


def test_a_coin_shows_heads_as_often_as_it_should():
    chance = Chance(3)
    assert all(0.0 <= chance.unit("coin", n) < 1.0 for n in range(100))
    assert 250 < sum(chance.unit("coin", n) < 0.3 for n in range(1000)) < 350


@given(seeds, st.integers(1, 100), purposes)
def test_a_number_below_a_count_is_below_it(seed: int, count: int, purpose: list[str | int]):
    assert 0 <= Chance(seed).below(count, *purpose) < count


def test_a_stream_that_is_drawn_many_at_once_is_that_of_its_recurrence():
    stream, many = Stream.of(7), Stream.of(7).many()
    assert [many() for _ in range(100)] == [stream.bits() for _ in range(100)]


@given(st.integers(0, 2**63), st.integers(1, 30))
def test_streams_that_are_opened_side_by_side_are_those_of_their_seeds(seed: int, count: int):
    for place, state in enumerate(openings(seed, count)):
        alone = Stream.of(seed + place)
        assert state >> 32 == alone.bits()
        assert Stream(state).bits() == alone.bits()
