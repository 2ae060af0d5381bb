"""A figure on a phone, and on paper: what belongs together is seen together."""

import base64
import io
import re
import unicodedata
from xml.etree import ElementTree

import pytest
from selenium.webdriver.common.by import By

from consensus_lab.board.deck import deck_of
from consensus_lab.board.svg import svg
from consensus_lab.site.figures import cover_of, performed, still_picture
from tests.conftest import missing
from tests.site.conftest import look
from tests.site.player import Player, open_figures

pytestmark = pytest.mark.long

TOGETHER = """
  const head = document.querySelector(".md-header").getBoundingClientRect().bottom;
  const box = (selector) => arguments[0].querySelector(selector).getBoundingClientRect();
  scrollBy({ top: box(".tp-stage").top - head, behavior: "instant" });
  const frame = box(".tp-nodes"), card = box(".tp-acts"), name = box(".tp-acts strong"), button = box(".tp-do-step");
  return {
    button: button.bottom <= innerHeight && button.right <= innerWidth,
    drawing: box(".tp-now").top >= box(".tp-field").top && box(".tp-now").bottom <= box(".tp-field").bottom,
    state: frame.bottom <= innerHeight && name.top >= frame.top && name.bottom <= frame.bottom
      && card.left >= frame.left && card.right <= frame.right + 1,
  };
"""


@pytest.mark.soak(in_ci=["zab-normal"], covering="a figure with logs")
@pytest.mark.parametrize(("page", "story"), [("two-phase-commit", "commits"), ("paxos", "duel"), ("zab", "normal")])
def test_a_phone_shows_the_button_the_step_and_the_state_together(browser, address, page, story):
    look(browser, width=390, height=844)
    open_figures(browser, address, f"{page}/{story}")
    player = Player(browser, story)
    for position in range(1, player.length, 5):
        browser.execute_script("arguments[0].go(arguments[1])", player.root, position)
        if player.root.find_elements(By.CSS_SELECTOR, ".tp-acts"):
            shown = browser.execute_script(TOGETHER, player.root)
            assert shown == {"button": True, "drawing": True, "state": True}, position


def test_on_paper_each_figure_has_its_title_and_its_picture_on_one_page(browser, address):
    try:
        from pypdf import PdfReader
    except ImportError:
        missing("needs pypdf: pip install -e '.[test]'")
    browser.get(address + "time-and-order.html")
    Player(browser, "on-arrival")  # the last figure has never been in sight
    printed = browser.execute_cdp_cmd("Page.printToPDF", {"printBackground": True})["data"]
    pages = [letters(page.extract_text()) for page in PdfReader(io.BytesIO(base64.b64decode(printed))).pages]
    for story in ("on-arrival", "happens-before", "by-stamp"):
        deck = deck_of(performed(f"clocks/{story}"))
        slide = deck.slide(cover_of(deck).result_round)
        still = still_picture(f"clocks/{story}")
        drawn = [each.text or "" for each in ElementTree.fromstring(still or svg(slide)).iterfind(".//{*}text")]
        wanted = [letters(text) for text in (slide.title, "" if still else cover_of(deck).narration, *drawn)]
        assert any(all(text in page for text in wanted) for page in pages), story


def letters(text: str) -> str:
    """A PDF has spaces of its own, and joins f and i."""
    return re.sub(r"[^A-Za-z0-9]", "", unicodedata.normalize("NFKC", text))


def test_a_wide_drawing_stays_legible_on_a_phone_and_scrolls_by_itself(browser, address):
    look(browser, width=360, height=780)
    browser.get(address + "lesson-log.html")
    drawings = browser.find_elements(By.CSS_SELECTOR, ".text-drawing code")
    assert min(float(each.value_of_css_property("font-size").removesuffix("px")) for each in drawings) >= 10
    assert any(
        browser.execute_script("arguments[0].scrollLeft = 50; return arguments[0].scrollLeft", it) for it in drawings
    )
    assert browser.execute_script("return document.documentElement.scrollWidth <= innerWidth")


def test_a_figure_inside_a_fold_fits_a_phone(browser, address):
    look(browser, width=390, height=844)
    browser.get(f"{address}paxos.html#story-lost-disk")
    figure = Player(browser, "lost-disk", "untouched").root.find_element(By.XPATH, "ancestor::figure").rect
    assert 0 <= figure["x"] < figure["x"] + figure["width"] <= 390
    assert browser.execute_script("return document.documentElement.scrollWidth") <= 390
