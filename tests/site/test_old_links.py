"""Links of earlier releases in a real browser."""

import pytest
from selenium.webdriver.common.by import By

from tests.conftest import REPO
from tests.project.released.test_formats_of_0_5 import run_in
from tests.site.browser.test_old_links import COMMITS, GIVE_UP, HASTY, TIMEOUT, link
from tests.site.conftest import drain
from tests.site.player import Figure
from tests.site.test_access import RUN, axe  # noqa: F401
from tests.site.test_playground import packed, switch_to, visit
from tests.site.waiting import until

pytestmark = pytest.mark.long

STORED_LINK = REPO / "tests/project/released/0.6.0/edited_rule.link"
LOST_RULE = {"Coordinator.<i>hurry</i>": "def hurry(self):\n    return '</textarea><i>快</i> &amp;'"}
CHECK_REPORT = RUN.replace("axe.run(document", "axe.run('.lab-link-report'")
RECORD_COPIES = "navigator.clipboard.writeText = async (text) => { window.copied = text; }"
REFUSE_COPIES = "navigator.clipboard.writeText = () => Promise.reject(new Error())"
HURRY_PYTHON = """
  const { python } = ConsensusLab, { ask } = Object.getPrototypeOf(python);
  const hurried = (options) => (options.edited ? { ...options, patience: 1 } : options);
  python.ask = (question, options) => ask.call(python, question, hurried(options));
"""
"""Lets the page give up on edited rules after one second instead of thirty."""


def archives_fetched(browser) -> list[str]:
    """The archives for old links that the page has asked for since the last call."""
    complaints, requests = drain(browser)
    assert complaints == []
    names = [url.rpartition("/")[2] for url in requests]
    return [name for name in names if name.startswith("stories-")]


def go_to(browser, figure_id: str, run: str) -> None:
    """Follow a link to the page that is open, which keeps its Python."""
    browser.execute_script("location.hash = arguments[0]", f"{figure_id}&run={run}")


def agree(board: Figure) -> None:
    board.until(lambda: board.find(".lab-agree"))
    board.find(".lab-agree").click()


def report_on(board: Figure, run: dict) -> str:
    """Follow a link with edited rules that cannot run, and return what the page says about it."""
    go_to(board.browser, "board", packed(**run))
    agree(board)
    board.until(lambda: board.find(".lab-link-report"))
    assert rules_to_copy(board) == run["edits"]
    return board.find(".lab-link-report").text


def rules_to_copy(board: Figure) -> dict[str, str]:
    fields = board.root.find_elements(By.CSS_SELECTOR, ".lab-link-report textarea")
    return {field.accessible_name: field.get_property("value") for field in fields}


def test_an_old_edited_rule_runs_on_todays_rules_or_else_is_shown_with_the_reason(browser, address, axe):  # noqa: F811
    """The parts share one page, because each page has to start Python again."""
    board = a_stored_link_moves_to_the_playground_and_takes_all_its_steps(browser, address)
    a_rule_that_fails_in_a_step_ends_the_run_there(board)
    a_rule_that_does_not_compile_can_be_corrected_and_takes_the_steps(board)
    a_lost_rule_keeps_all_rules_out_of_the_run_and_stays_text(board)
    browser.execute_script(axe)
    assert browser.execute_async_script(CHECK_REPORT) == []
    the_text_can_be_copied_and_stays_until_it_is_closed(board)
    a_link_without_edits_says_that_its_run_is_cut_short(board)


def a_stored_link_moves_to_the_playground_and_takes_all_its_steps(browser, address) -> Figure:
    stored = STORED_LINK.read_text("utf-8").strip()
    run = run_in(stored)
    browser.get(address + stored)
    until(lambda: "playground.html#board&run=" in browser.current_url)
    board = Figure(browser)
    agree(board)
    board.started().said(".lab-note", "release 0.6.0")
    assert archives_fetched(browser) == ["stories-0.6.0.tgz"]
    assert board.choices == [choice for choice, _ in run["taken"]]
    assert "and commits" in board.do("deck.rounds.at(-1).sentence"), "the original rule aborts"
    assert board.texts(".lab-link-report") == []

    new_run = run_in(board.link())
    assert (new_run["version"], new_run["story_release"], new_run["edits"]) == (4, "0.6.0", run["edits"])
    return board


def a_rule_that_fails_in_a_step_ends_the_run_there(board: Figure) -> None:
    report = report_on(board, link(3, TIMEOUT, {"Coordinator.give_up": GIVE_UP + "self.lost_helper()"}))
    assert "release 0.5.0" in report
    assert f"step 2 of 3 could not be taken: {TIMEOUT[1]}" in report
    assert "no attribute 'lost_helper'" in report
    assert board.choices == TIMEOUT[:1]


def a_rule_that_does_not_compile_can_be_corrected_and_takes_the_steps(board: Figure) -> None:
    edits = {"Coordinator.give_up": f"@upon(Lateness)\n{GIVE_UP}pass"}
    report = report_on(board, link(3, TIMEOUT, edits))
    assert "Line 1 of your rule: NameError: name 'Lateness' is not defined" in report
    board.edit("Coordinator.give_up", HASTY["Coordinator.give_up"])
    board.until(lambda: board.choices == TIMEOUT)
    assert rules_to_copy(board) == edits


def a_lost_rule_keeps_all_rules_out_of_the_run_and_stays_text(board: Figure) -> None:
    report = report_on(board, link(2, TIMEOUT, HASTY | LOST_RULE))
    assert "release 0.4.0" in report
    assert "without its edited rules and without its steps" in report
    assert "this figure has no rule Coordinator.<i>hurry</i>" in report
    assert board.texts(".lab-link-report i") == []
    assert board.do("laboratory.edits") == {}
    assert not board.do("deck.rounds.at(-1).alarm")


def the_text_can_be_copied_and_stays_until_it_is_closed(board: Figure) -> None:
    browser = board.browser
    old_link = browser.current_url
    browser.execute_script(RECORD_COPIES)
    board.find(".lab-copy-rule").click()
    board.said(".lab-link-report", "Rule copied")
    assert browser.execute_script("return window.copied") == HASTY["Coordinator.give_up"]

    switch_to(board, "paxos")
    assert rules_to_copy(board) == HASTY | LOST_RULE
    assert browser.current_url == old_link, "a reload brings the text back"

    browser.execute_script(REFUSE_COPIES)
    board.find(".lab-copy-rule").click()
    board.said(".lab-link-report", "The rule is selected")
    assert browser.switch_to.active_element.get_property("selectionEnd") == len(HASTY["Coordinator.give_up"])
    board.find(".lab-link").click()
    board.said("#board > .lab-status", "address bar")
    assert rules_to_copy(board) == HASTY | LOST_RULE

    board.find(".lab-close-report").click()
    assert rules_to_copy(board) == {}
    browser.back()
    board.said(".lab-consent", "def hurry")


def a_link_without_edits_says_that_its_run_is_cut_short(board: Figure) -> None:
    go_to(board.browser, "board", packed(**link(3, [TIMEOUT[0], "fire coordinator LostTimer(T1)"])))
    board.said(".lab-link-report", "step 2 of 2 could not be taken")
    assert "release 0.5.0" in board.find(".lab-link-report").text
    assert board.choices == TIMEOUT[:1]


@pytest.mark.soak_only(ci_runs="test_an_old_edited_rule_runs_on_todays_rules_or_else_is_shown_with_the_reason")
def test_the_text_of_a_rule_is_shown_if_it_hangs_python_or_if_its_story_is_missing(browser, address):
    board = visit(browser, f"{address}playground.html").started()
    report = report_on(board, link(3, [], HASTY, story="two-phase-commit/no-such-story"))
    assert "the picture does not show its run" in report
    assert "in release 0.5.0" in report

    browser.execute_script(HURRY_PYTHON)
    report = report_on(board, link(2, TIMEOUT, {"Coordinator.give_up": "while True:\n    pass"}))
    assert "release 0.4.0" in report
    assert "check that your rule terminates" in report
    assert board.do("laboratory.story") == COMMITS


@pytest.mark.soak_only(ci_runs="test_an_old_edited_rule_runs_on_todays_rules_or_else_is_shown_with_the_reason")
def test_a_link_finds_its_figure_by_the_story_or_else_opens_in_the_playground(browser, address):
    run = packed(**link(3, ["crash n1"], story="zab/commit-survives"))
    browser.get(f"{address}side-by-side.html#story-primary-order&run={run}")
    assert Figure(browser, "commit-survives").started().choices == ["crash n1"]
    assert archives_fetched(browser) == ["stories-0.5.0.tgz"]

    go_to(browser, "story-commits", packed(**link(3, TIMEOUT, story=COMMITS)))
    until(lambda: "playground.html#board&run=" in browser.current_url)
    board = Figure(browser).started()
    assert board.choices == TIMEOUT
    board.said(".lab-variant", "A branch of the story")  # its own title says that the transaction commits


def test_a_link_to_a_figure_that_has_moved_takes_its_step_and_its_run_along(browser, address):
    browser.get(f"{address}guarantees.html?step=3#story-stale-read&run=cut-off")
    until(lambda: browser.current_url == f"{address}watches.html?step=3#story-stale-read&run=cut-off")
