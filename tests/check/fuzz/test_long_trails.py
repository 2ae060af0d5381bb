"""The adversary's record of a long run is complete, and is not nested so deeply that a browser cannot free it."""

from consensus_lab.check.fuzz.search_state import SearchState
from consensus_lab.protocols.replicated_log import cast

STEPS = 500


def after_many_timeouts():
    state = SearchState(cast(), lambda bound: 0, None)
    for _ in range(STEPS):
        assert state.fire(["s1"])
    return state


def depth_of(values):
    """How deeply these values nest tuples."""
    depth = 0
    while tuples := [value for value in values if type(value) is tuple]:
        values = [item for value in tuples for item in value]
        depth += 1
    return depth


def test_no_field_nests_tuples_as_deeply_as_the_run_is_long():
    assert depth_of(vars(after_many_timeouts()).values()) < 300


def test_a_fork_has_all_choices_in_their_order_and_adds_none_to_the_original():
    state = after_many_timeouts()
    fork = state.fork()
    for _ in range(STEPS):
        fork.fire(["s2"])
    assert [pick.choice.actor for pick in fork.picks()] == ["s1"] * STEPS + ["s2"] * STEPS
    times = [pick.at for pick in fork.picks()]
    assert times == sorted(times)
    assert state.picks() == fork.picks()[:STEPS]
