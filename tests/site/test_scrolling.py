"""What a reader of a chapter gets from a figure with a question, with scripts and without them."""

import re
from html import escape

import pytest
from selenium.webdriver.common.by import By
from selenium.webdriver.common.keys import Keys

from consensus_lab.board.deck import deck_of
from consensus_lab.language.catalogue import speaking
from consensus_lab.site.figures import cover_of, figure, performed
from tests.site.conftest import look
from tests.site.player import Player, open_figures

pytestmark = pytest.mark.long

STORY = "paxos/value-adopted"


def cover(name: str = STORY):
    return cover_of(deck_of(performed(name)))


def test_a_figure_rests_on_its_question_and_the_events_of_the_still_open_the_board(browser, address):
    open_figures(browser, address, "two-phase-commit/aborts-alone lock")
    player = Player(browser, "aborts-alone", "untouched")
    assert player.round == cover("two-phase-commit/aborts-alone").question_round
    player.press("Watch from the start")
    player.find(".tp-unfold").click()
    player.find(".tp-whole").click()
    events = player.root.find_elements(By.CSS_SELECTOR, ".still [role=button]")
    next(event for event in events if "timeout" in event.get_property("textContent")).click()
    assert "p2 times out" in player.text(".tp-caption")
    player.find(".tp-whole").click()
    player.find(".still [tabindex='0']").send_keys(Keys.ARROW_DOWN, Keys.ARROW_DOWN, Keys.ENTER)
    assert "A client asks the coordinator" in player.text(".tp-caption")


def test_on_paper_the_question_comes_before_the_picture_and_the_answer_after_it():
    before, after = figure(STORY).partition('"story-picture"')[2].partition("<details")[0].split("<picture>")
    assert "Which value will p2 propose?" in before
    assert "Answer: red" in after
    assert escape(cover().narration) in after


@pytest.mark.parametrize("name", ["zookeeper/cut-and-expired", "election/groups", "zab/observer"])
def test_the_answer_is_not_shown_by_a_round_that_is_about_something_else(name):
    assert cover(name).result_round == cover(name).question_round + 1 != deck_of(performed(name)).decisive


def test_python_does_not_scroll_sideways_on_a_phone(browser, address):
    look(browser, width=360, height=780)
    browser.get(address + "tree.html")
    beyond = """for (const each of document.querySelectorAll("details")) each.open = true;
      return [...document.querySelectorAll(".language-python code")].map((it) => it.scrollWidth - it.clientWidth)"""
    assert set(browser.execute_script(beyond)) == {0}


@pytest.mark.parametrize(
    "name",
    [
        "paxos/without-p1a",
        "paxos/vote-forgotten",
        "paxos/ballot-reused",
        "zookeeper/late-write",
        "multi-paxos/stale-read",
        "multi-paxos/own-log-trusted",
    ],
)
def test_the_violation_in_a_chinese_figure_is_wholly_chinese(name):
    with speaking("zh"):
        deck = deck_of(performed(name))
        alarm = deck.scene(cover_of(deck).result_round).alarm + deck.scene(deck.last).alarm
    assert alarm
    assert not re.search("[a-z]+ [a-z]+", alarm), alarm
