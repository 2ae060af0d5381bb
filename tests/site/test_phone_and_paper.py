"""A figure on a phone, and on paper: what belongs together is seen together."""

import base64
import io
import re

import pytest
from selenium.webdriver.common.by import By

from tests.conftest import missing
from tests.site.conftest import look
from tests.site.test_player import Player

pytestmark = pytest.mark.long

TOGETHER = """
  const head = document.querySelector(".md-header").getBoundingClientRect().bottom;
  const box = (selector) => arguments[0].querySelector(selector).getBoundingClientRect();
  scrollBy({ top: box(".tp-controls").top - head, behavior: "instant" });
  const frame = box(".tp-nodes"), card = box(".tp-acts"), name = box(".tp-acts strong"), button = box(".tp-do-step");
  return {
    button: button.top >= head && button.right <= innerWidth,
    drawing: box(".tp-now").top >= box(".tp-field").top && box(".tp-now").bottom <= box(".tp-field").bottom,
    state: frame.bottom <= innerHeight && name.top >= frame.top && name.bottom <= frame.bottom
      && card.left >= frame.left && card.right <= frame.right + 1,
  };
"""


@pytest.mark.sample(every=3)
@pytest.mark.parametrize(("page", "story"), [("two-phase-commit", "commits"), ("paxos", "duel"), ("zab", "normal")])
def test_a_phone_shows_the_button_the_step_and_the_state_together(browser, address, page, story):
    look(browser, width=390, height=844)
    browser.get(address + page + ".html")
    player = Player(browser, story)
    for position in range(1, player.length, 5):
        browser.execute_script("arguments[0].go(arguments[1])", player.root, position)
        if player.root.find_elements(By.CSS_SELECTOR, ".tp-acts"):
            shown = browser.execute_script(TOGETHER, player.root)
            assert shown == {"button": True, "drawing": True, "state": True}, position


def test_each_printed_page_with_a_part_of_a_figure_names_its_lanes(browser, address):
    try:
        from pypdf import PdfReader
    except ImportError:
        missing("needs pypdf: pip install -e '.[test]'")
    browser.get(address + "two-phase-commit.html")
    printed = browser.execute_cdp_cmd("Page.printToPDF", {"printBackground": True})["data"]
    pages = [page.extract_text() for page in PdfReader(io.BytesIO(base64.b64decode(printed))).pages]
    drawn = [text for text in pages if re.search(r"^(VoteRequest|Yes|Commit|Abort|Ack) T1", text, re.MULTILINE)]
    assert len(drawn) > 19, "one for each story, and more for those that are long"
    assert [text for text in drawn if not re.search(r"^coordinator.* p1 p2", text, re.MULTILINE)] == []
