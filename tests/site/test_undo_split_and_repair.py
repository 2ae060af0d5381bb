"""In a real browser: Undo and the split by dragging in the playground, and the repair of a story's rule."""

import pytest
from selenium.webdriver import ActionChains
from selenium.webdriver.common.keys import Keys

from tests.site.player import Figure, in_playground

pytestmark = pytest.mark.long


def sides_of(partition: str) -> set[str]:
    return set(partition.removeprefix("partition ").split(" | "))


def change(board: Figure, element) -> None:
    """Press a button, and wait until the run in sight has other steps."""
    before = board.choices
    element.send_keys(Keys.ENTER)
    board.until(lambda: board.choices != before and not board.do("laboratory.changing"))


@pytest.mark.soak_only(
    ci_runs="test_the_board_goes_on_as_the_reader_chooses_and_keeps_every_run", in_file="tests/site/test_laboratory.py"
)
def test_a_split_is_dragged_or_ticked_and_undo_takes_changes_back(browser, address):
    browser.get(address + "playground.html?board=raft")
    board = Figure(browser).started()
    undo = board.find(".lab-take-back")
    assert undo.get_dom_attribute("aria-disabled") == "true"

    upper, lower = board.find("[data-node=s2]").rect, board.find("[data-node=s3]").rect
    half_a_lane = round((lower["y"] - upper["y"]) / 2)
    drag = ActionChains(browser).move_to_element_with_offset(board.find("[data-node=s2]"), 0, half_a_lane)
    drag.click_and_hold().move_by_offset(40, 0).move_by_offset(40, 0).release().perform()
    board.until(lambda: board.choices and not board.do("laboratory.changing"))
    assert sides_of(board.choices[-1]) == {"s1 s2", "s3 s4 s5"}
    change(board, undo)
    assert board.choices == []

    for node in ("s1", "s4"):
        board.find(f".lab-split input[value={node}]").send_keys(Keys.SPACE)
    change(board, board.find(".lab-split-button"))
    assert sides_of(board.choices[-1]) == {"s1 s4", "s2 s3 s5"}
    split_run = board.choices

    board.do("act('back')")
    board.until(lambda: board.find(".lab-repair").get_dom_attribute("aria-disabled") == "true")
    change(board, board.find(".lab-switches [data-key=s3] button"))
    assert len(board.texts(".lab-branch")) == 2
    change(board, undo)
    assert (board.choices, len(board.texts(".lab-branch"))) == (split_run, 1)
    change(board, undo)
    change(board, board.find(".tp-do-step"))
    assert not [choice for choice in board.choices if choice.startswith(("crash", "partition"))]


@pytest.mark.soak_only(
    ci_runs="test_a_changed_rule_sends_the_same_steps_another_way", in_file="tests/site/test_laboratory.py"
)
def test_a_repair_pays_off(browser, address):
    figure = in_playground(browser, address, "raft/figure-8-without-rule")
    rule = "CommitsOldTerms.may_commit"
    assert figure.find(".lab-text").get_dom_attribute("data-rule") == rule
    figure.find(".lab-play").click()
    figure.said(".lab-repair-verdict", "The harm is still there.")
    figure.edit(rule, "def may_commit(self, index):\n    return super().may_commit(index)")
    figure.said(".lab-repair-verdict", "The harm is gone in this run.")

    last_round = figure.do("round")
    figure.find(".lab-difference").click()
    figure.until(lambda: figure.do("round") < last_round)
    figure.do("stop()")

    figure.choose("[data-node=s2]", "crash it")
    figure.until(lambda: "harm" not in figure.find(".lab-repair-verdict").text)
    figure.find(".lab-repeat").click()
    figure.said(".lab-repair-verdict", "The harm is gone in this run.")
