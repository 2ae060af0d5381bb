"""A larger window never shows less, and every pane can be reached."""

from hypothesis import given
from hypothesis import strategies as st

from consensus_lab.tui.step_view.layout import LEAST_COLUMN, arrange

WIDTHS, HEIGHTS, LANES = st.integers(20, 400), st.integers(5, 120), st.integers(1, 30)
OFFERED = st.sampled_from([(), ("display-0",), ("display-0", "display-1")])
MORE = st.tuples(st.integers(0, 200), st.integers(0, 60))


@given(WIDTHS, HEIGHTS, LANES, OFFERED, MORE)
def test_a_larger_window_has_every_pane_of_a_smaller_one(width, height, lanes, offered, more) -> None:
    small = arrange(width, height, lanes, offered)
    large = arrange(width + more[0], height + more[1], lanes, offered)
    assert small.fixed <= large.fixed
    assert len(small.shown("")) <= len(large.shown(""))


@given(st.integers(100, 400), HEIGHTS, LANES)
def test_beside_panes_the_diagram_never_gets_narrower(width: int, height: int, lanes: int) -> None:
    small, large = arrange(width, height, lanes), arrange(width + 1, height, lanes)
    assert small.diagram <= large.diagram or not small.columns


@given(st.integers(100, 400), HEIGHTS, LANES)
def test_the_lanes_have_as_much_room_beside_panes_as_in_a_window_of_80_columns(width, height, lanes) -> None:
    frame = 2
    assert arrange(width, height, lanes).diagram - frame >= arrange(80, height, lanes).diagram


@given(WIDTHS, HEIGHTS, LANES, OFFERED)
def test_every_pane_has_a_place_or_its_turn_and_every_column_is_wide_enough(width, height, lanes, offered) -> None:
    layout = arrange(width, height, lanes, offered)
    assert layout.fixed | set(layout.turns) == {"diagram", "nodes", "queue", "rule", "branches", *offered}
    assert not layout.fixed & set(layout.turns)
    assert width - layout.diagram >= layout.columns * LEAST_COLUMN
