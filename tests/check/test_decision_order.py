"""The order of decisions is kept up to what commutes: one sequence stands for all that are equivalent to it."""

from itertools import permutations

from hypothesis import given
from hypothesis import strategies as st

from consensus_lab.check.engine.packed_state import DecisionOrder, Field
from consensus_lab.kernel import Decision
from consensus_lab.kernel.invariant import Commute

FIELD = Field(3, 16)
decisions = st.lists(st.builds(Decision, st.sampled_from("abc"), st.integers(0, 2)), max_size=6)


def is_even(one: Decision, other: Decision) -> bool:
    return one.value % 2 == other.value % 2


def number(order: DecisionOrder, sequence: list[Decision]) -> int:
    return FIELD.read(sum_of(order, sequence))


def sum_of(order: DecisionOrder, sequence: list[Decision]) -> int:
    state = 0
    for decision in sequence:
        state += order.change(state, order.numbers_of([decision]))
    return state


def equivalents(sequence: list[Decision], commute: Commute) -> set[tuple[Decision, ...]]:
    """Every sequence that comes of changing places, found by trying."""
    known, todo = {tuple(sequence)}, [tuple(sequence)]
    while todo:
        one = todo.pop()
        for at in range(len(one) - 1):
            a, b = one[at], one[at + 1]
            swapped = (*one[:at], b, a, *one[at + 2 :])
            if a.node != b.node and commute(a, b) and swapped not in known:
                known.add(swapped)
                todo.append(swapped)
    return known


@given(decisions)
def test_equivalent_sequences_have_the_same_number(sequence: list[Decision]) -> None:
    order = DecisionOrder(is_even, FIELD)
    same = equivalents(sequence, is_even)
    for other in list(permutations(sequence))[:60]:
        assert (number(order, list(other)) == number(order, sequence)) == (other in same)


@given(decisions)
def test_if_nothing_commutes_the_order_is_kept(sequence: list[Decision]) -> None:
    order = DecisionOrder(lambda one, other: False, FIELD)
    assert order.decisions(sum_of(order, sequence)) == sequence


@given(decisions)
def test_the_visible_order_is_a_possible_one(sequence: list[Decision]) -> None:
    order = DecisionOrder(is_even, FIELD)
    assert tuple(order.decisions(sum_of(order, sequence))) in equivalents(sequence, is_even)


@given(decisions)
def test_decisions_can_be_added_together_or_one_by_one(sequence: list[Decision]) -> None:
    order = DecisionOrder(is_even, FIELD)
    assert order.change(0, order.numbers_of(sequence)) == sum_of(order, sequence)
