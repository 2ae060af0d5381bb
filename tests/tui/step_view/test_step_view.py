"""What the panes of the step view say: whole words, and only what is true of the history in sight."""

import pytest
from rich.text import Text
from textual.theme import BUILTIN_THEMES

from consensus_lab.kernel.trace import NO_RULE
from consensus_lab.language.catalogue import speaking
from consensus_lab.sim import Crash
from consensus_lab.tui.colours import Colours
from consensus_lab.tui.opening import open_session
from consensus_lab.tui.step_view.view_model import Hidden, ViewModel
from consensus_lab.tui.step_view.widgets.pane import Pane, fitting, wrapped
from consensus_lab.tui.step_view.widgets.space_time import LaneHeads
from consensus_lab.tui.step_view.widgets.why import Rule, Why
from consensus_lab.tui.stops import offered_stops, read_stop
from tests.tui.screens import scenario
from tests.tui.step_view.test_diagram import AT_80_COLUMNS, assert_all_words_are_whole, drawn, ended

COLOURS = Colours(BUILTIN_THEMES["textual-dark"])


def said(pane: Pane, model: ViewModel, width: int = 80) -> list[str]:
    return [text.plain for text, _ in pane.compose_lines(model, COLOURS, width)]


def test_a_text_that_is_too_long_loses_whole_words() -> None:
    assert fitting("n3  writes Snapshot, CurrentEpoch", 26) == "n3  writes Snapshot, …"


def test_a_long_expression_is_broken_between_its_names() -> None:
    lines = [line.plain for line in wrapped(Text('f"{self.path}/{self.mine}")'), 22)]
    assert lines == ['f"{self.path}/{self.', 'mine}")']


@pytest.mark.parametrize("width", [50, 80])
def test_every_lane_has_its_whole_name(width: int) -> None:
    model = ViewModel(scenario("paxos-commit"))
    names = " ".join(said(LaneHeads("heads"), model, width)).split()
    assert {name.strip("[]") for name in names} == set(model.nodes)


def test_a_run_stops_at_a_timer_that_the_list_offers() -> None:
    model = ViewModel(scenario("coordinator-crashes-undecided"))
    offered = dict(offered_stops(model.nodes, model.labels.names))
    assert model.session.run_until(read_stop(offered["DecisionOverdue"], model.labels.names))
    assert model.session.step.choice.verb == "fire"


def test_the_story_is_not_told_on_another_branch() -> None:
    model = ViewModel(scenario())
    assert any("¶" in line for line in said(Why(), model))
    model.take(Crash("p1"))
    assert not any("¶" in line for line in said(Why(), model))


def test_a_hidden_node_is_named_where_its_messages_arrive() -> None:
    model = ViewModel(ended(scenario()), hidden=Hidden(nodes=frozenset({"p1"})))
    assert any("Yes T1 from p1" in row for row in drawn(model.session, AT_80_COLUMNS, model.hidden))
    assert any("Hidden in the diagram: p1" in line for line in said(Why(), model))


@pytest.mark.parametrize(("step", "concludes"), [(6, False), (7, True)])
def test_the_lines_of_a_rule_that_ran_are_marked(step: int, concludes: bool) -> None:
    ran = [line for line in said(Rule(), ViewModel(open_session("two-phase-commit/commits", step=step))) if "▸" in line]
    assert "self.votes |=" in ran[0]
    assert any("self.conclude" in line for line in ran) == concludes


def test_a_rule_of_the_log_inside_a_server_is_shown_with_its_own_class() -> None:
    session = open_session("replicated-commit/coordinator-crashes")
    session.load()
    processes = session.start.cast.processes
    steps = enumerate(session.steps, start=1)
    ruled = [(number, step) for number, step in steps if step.rule not in NO_RULE and step.choice.actor in processes]
    number, step = next(
        (number, step) for number, step in ruled if not hasattr(processes[step.choice.actor], step.rule)
    )
    session.goto(number)
    heading, *source = said(Rule(), ViewModel(session))
    assert heading.endswith(f".{step.rule}")
    assert any("▸" in line for line in source)


def test_chinese_labels_take_two_cells_and_leave_the_lanes_in_place() -> None:
    with speaking("zh"):
        session = ended(scenario("storm"))
        assert_all_words_are_whole(session, AT_80_COLUMNS)
        assert not any(word in row for row in drawn(session, AT_80_COLUMNS) for word in ("sync", "crash", "drop"))
