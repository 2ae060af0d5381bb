"""The playground in a real browser, and the links that hold a run."""

import base64
import json
import zlib

import pytest
from selenium.webdriver import ActionChains
from selenium.webdriver.common.by import By
from selenium.webdriver.common.keys import Keys
from selenium.webdriver.support.ui import Select

from consensus_lab.board.legend import marks
from consensus_lab.scenarios.scenario import load_scenario
from tests.project.released.test_files import FOURTH
from tests.site.conftest import look
from tests.site.player import Figure, in_playground
from tests.site.test_access import RUN, SETTLE, axe  # noqa: F401

pytestmark = pytest.mark.long

FOLLOW = """
  const [page, run] = arguments, branch = document.querySelector("#board trace-player")?.laboratory?.branch;
  if (location.origin + location.pathname !== page || location.hash === `#${run}` || !branch) return false;
  branch.isLeft = true;
  location.hash = run;
  return true;
"""


def packed(**run) -> str:
    data = zlib.compress(json.dumps({"version": 2, "story": "zab", "edits": {}, "taken": []} | run).encode(), wbits=-15)
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


def visit(browser, link: str) -> Figure:
    browser.get("about:blank")
    browser.get(link)
    return Figure(browser)


def follow(browser, link: str) -> Figure:
    """Open a link, and wait for its run. If the page is open already, it stays, and so does its Python."""
    page, _, run = link.partition("#")
    if not browser.execute_script(FOLLOW, page, run):
        return visit(browser, link).started()
    board = Figure(browser)
    board.until(lambda: not board.do("laboratory.branch.isLeft"))
    return board.started()


def switch_to(board: Figure, name: str) -> None:
    Select(board.find(".lab-boards")).select_by_value(name)
    board.said(".story-command", name)


@pytest.mark.soak_only(ci_runs="test_a_typed_value_stays_text_and_the_run_is_downloaded")
def test_it_plays_by_itself_waits_for_the_reader_and_goes_on_after_a_fault(browser, address):
    look(browser, prefers_reduced_motion="no-preference")
    board = visit(browser, address + "playground.html").started()
    Select(board.find(".tp-speed")).select_by_value("16")
    board.said(".lab-status", "waits for you")
    board.find(".lab-line").send_keys("half a requ")
    assert not board.do("laboratory.held"), "the run goes on while the reader types"
    board.find(".lab-switches [data-key=n3] button").send_keys(Keys.ENTER)
    board.wait_for_leader("n2")
    board.said(".lab-status", "waits for you")
    assert browser.switch_to.active_element.text == "Restart", "the keyboard has kept its place"

    choices, last = board.choices, board.do("round")
    board = visit(browser, board.link()).started()
    assert (board.choices, board.do("round")) == (choices, last)
    board.find(".tp-board").send_keys(Keys.HOME)
    board.said(".tp-caption", "Nothing has happened yet")
    board.find(".tp-view").click()
    board.until(lambda: board.do("view") == "steps")
    for step in (1, choices.index("crash n3") + 1):  # too far apart for one answer
        board.do(f"go({step})")
        board.said(".tp-fact", choices[step - 1].replace("->", "→"))
    browser.execute_script("ConsensusLab.python.end('')")
    assert board.choose(".lab-network", "cut n1 off").startswith("partition"), "a new Python is told the run"


def test_a_typed_value_stays_text_and_the_run_is_downloaded(browser, address, tmp_path):
    board = visit(browser, address + "playground.html?board=paxos").started()
    Select(board.find("[name=nodes]")).select_by_value("5")
    board.until(lambda: board.find(".lab-switches [data-key=a5]"))
    board.find(".lab-line").send_keys("<u>饺子</u>", Keys.ENTER)
    board.said(".tp-caption", "<u>饺子</u>")
    assert board.texts("u") == []
    board.find(".lab-experiments [data-key=add]").click()
    browser.switch_to.active_element.send_keys("sushi", Keys.ENTER)
    board.until(lambda: board.choices[-1] == "submit p3 Propose(sushi)")
    choices = board.choices

    switch_to(board, "zookeeper")
    board.said(".lab-examples", "create")
    board.find(".lab-line").send_keys("fly /moon", Keys.ENTER)
    board.said(".lab-status", "The commands here are")
    board.find(".lab-experiments [data-key=add]").click()
    board.until(lambda: board.find(".lab-switches [data-key=c3]"))

    switch_to(board, "paxos")
    browser.execute_cdp_cmd("Browser.setDownloadBehavior", {"behavior": "allow", "downloadPath": str(tmp_path)})
    board.find(".lab-download").click()
    file = tmp_path / "paxos.txt"
    board.until(lambda: file.exists() and file.stat().st_size)
    performance = load_scenario(str(file)).perform()
    assert [str(step.choice) for step in performance.trace] == choices
    assert "a5" in performance.start.machines


@pytest.mark.parametrize(
    ("folder", "width", "scheme"), [("", 1440, "light"), ("zh/", 360, "dark")], ids=["en-laptop", "zh-phone"]
)
@pytest.mark.soak(in_ci=["en-laptop"], covering="the layout with the panels beside the board")
def test_a_released_link_opens_and_axe_finds_nothing_on_the_board(browser, address, axe, folder, width, scheme):  # noqa: F811
    look(browser, width=width, prefers_color_scheme=scheme, prefers_reduced_motion="no-preference")
    board = follow(browser, address + folder + (FOURTH / "playground.link").read_text().strip())
    assert "crash n3" in board.choices
    if not folder:
        board.wait_for_leader("n2")
        an_old_link_keeps_three_phase_commit_without_termination(browser, address)

    run = packed(origin={"fresh": True, "variants": ["window=1"]}, taken=[["crash n1", 0]])
    board = follow(browser, f"{address}{folder}playground.html#board&run={run}")
    board.find(".lab-rules summary").click()
    browser.execute_script(axe)
    browser.execute_async_script(SETTLE)
    assert browser.execute_async_script(RUN) == []
    assert browser.execute_script("return document.documentElement.scrollWidth") <= width
    board.find(".tp-explain").send_keys(Keys.ENTER)
    board.until(lambda: browser.find_element(By.CSS_SELECTOR, ".tp-key[open]"))
    assert (marks()["lost"].meaning in browser.find_element(By.CSS_SELECTOR, ".tp-key").text) == (not folder)
    assert browser.execute_async_script(RUN) == []
    ActionChains(browser).send_keys(Keys.ESCAPE).perform()
    assert browser.switch_to.active_element == board.find(".tp-explain")


def an_old_link_keeps_three_phase_commit_without_termination(browser, address):
    taken = [["submit coordinator Begin(T1)", 0], ["crash coordinator reaching p1", 0]]
    for version, title in ((2, "without termination"), (3, "with termination")):
        run = packed(version=version, story="three-phase-commit", taken=taken)
        board = follow(browser, f"{address}playground.html#board&run={run}")
        board.said(".lab-variant", title)
        assert board.choices[-1] == taken[-1][0]


def test_a_bad_link_gets_a_sentence_and_starts_no_python(browser, address):
    board = visit(browser, f"{address}playground.html#board&run=")
    for run, sentence in [
        (packed(version=5), "newer version"),
        (packed()[:-9], "damaged"),
        (packed(padding=" " * 20_000_000), "too long"),
        (packed(story="mine.py"), "damaged"),
        (packed(taken=[None] * 20_001), "too long"),
        (packed(edits={"Leader.submit": ["code"]}), "damaged"),
        (packed(edits={"Leader.submit": "# harmless\rprint(1)"}), "invisible characters"),
    ]:
        browser.execute_script("location.hash = arguments[0]", f"board&run={run}")
        board.said(".lab-note", sentence)
    assert not browser.execute_script("return ConsensusLab.python.life")


WORKERS_FAIL = """
  window.RealWorker = Worker;
  window.Worker = class { constructor() { throw new Error("no workers today"); } };
"""


def test_after_a_failed_start_the_button_opens_the_board_that_was_asked_for(browser, address):
    added = browser.execute_cdp_cmd("Page.addScriptToEvaluateOnNewDocument", {"source": WORKERS_FAIL})
    try:
        board = visit(browser, f"{address}playground.html?board=two-phase-commit/commits")
    finally:
        browser.execute_cdp_cmd("Page.removeScriptToEvaluateOnNewDocument", added)
    board.said(".lab-note", "The simulator cannot start here")
    browser.execute_script("window.Worker = RealWorker")
    assert board.take_over().find("[data-node=coordinator]")


def test_a_verdict_is_withdrawn_while_the_bounds_the_nodes_or_the_variant_are_others(browser, address):
    look(browser, width=1440)
    figure = in_playground(browser, address, "two-phase-commit/commits")

    def prove():
        figure.find(".lab-check").click()
        figure.said(".lab-verdict", "proved within this bound")

    def ruling():
        return figure.find(".lab-verdict").get_dom_attribute("data-ruling")

    prove()
    bound = figure.find(".lab-schedules [type=number]")
    bound.send_keys(Keys.ARROW_UP)
    assert not ruling()
    bound.send_keys(Keys.ARROW_DOWN)
    assert ruling() == "proved"

    Select(figure.find("[name=nodes]")).select_by_value("1")
    figure.find(".lab-start").click()
    figure.said(".lab-verdict", "Check again")
    prove()
    figure.do("laboratory.anew(1, ['variant=presumed-abort'])")
    figure.said(".lab-verdict", "Check again")
    assert not ruling()
