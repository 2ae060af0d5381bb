"""What a reader does with a page: read its tables on a phone, copy its commands, follow a link to a single step."""

import re

import pytest
from selenium.webdriver.common.by import By
from selenium.webdriver.support.ui import WebDriverWait

from consensus_lab.site.build import SOURCES
from tests.patience import PATIENCE
from tests.site.conftest import look

pytestmark = pytest.mark.long

CUT_WORDS = r"""
  const cut = [], range = document.createRange();
  for (const cell of document.querySelectorAll(".md-typeset :is(td, th)")) {
    const texts = document.createTreeWalker(cell, NodeFilter.SHOW_TEXT);
    for (let text = texts.nextNode(); text; text = texts.nextNode()) {
      for (const word of text.data.matchAll(/\w+/g)) {
        range.setStart(text, word.index);
        range.setEnd(text, word.index + word[0].length);
        const lines = [...range.getClientRects()].filter((box) => box.width > 1).map((box) => Math.round(box.top));
        if (new Set(lines).size > 1) cut.push(word[0]);
      }
    }
  }
  return [cut, document.documentElement.scrollWidth <= innerWidth];
"""
STEP = re.compile(r"\]\(([\w-]+)\.md\?step=(\d+)#story-([\w-]+)\)")


@pytest.mark.parametrize("page", ["lesson-ping", "paxos", "zookeeper", "scenario-files", "zh/lesson-ping"])
@pytest.mark.soak(in_ci=["zh/lesson-ping"], covering="Chinese text mixed with names from the code")
def test_a_table_on_a_phone_keeps_words_whole(browser, address, page):
    look(browser, width=390, height=844)
    browser.get(f"{address}{page}.html")
    assert browser.find_elements(By.CSS_SELECTOR, ".md-typeset td")
    assert browser.execute_script(CUT_WORDS) == [[], True]


def test_a_table_is_seen_whole_where_there_is_room_and_so_is_every_tab(browser, address, site, amount):
    others = sorted({page.name for page in site.glob("*.html")} - {"side-by-side.html"})
    for page in ["side-by-side.html", *others][: amount(1, soak=1000)]:
        browser.get(address + page)
        cut = """return [...document.querySelectorAll(".md-typeset__scrollwrap")]
                 .filter((frame) => frame.scrollWidth > frame.clientWidth + 1).map((frame) => frame.textContent)"""
        assert browser.execute_script(cut) == [], page
    cut = "const l = document.querySelector('.md-tabs__list'); return l.scrollWidth - l.clientWidth"
    assert browser.execute_script(cut) <= 0
    last = "return [...document.querySelectorAll('.md-tabs__item')].at(-1).getBoundingClientRect().right"
    assert 0 < browser.execute_script(last) < 1280


def test_what_is_copied_from_a_terminal_can_be_pasted(browser, address):
    browser.execute_cdp_cmd("Browser.grantPermissions", {"permissions": ["clipboardReadWrite"]})
    browser.get(address + "your-own-protocol.html")
    block = browser.find_element(By.CSS_SELECTOR, ".highlight:has(.gp):has(.go)")
    assert block.text.startswith("$ consensus-lab new protocol raft\nraft has")
    browser.execute_script("arguments[0].scrollIntoView({block: 'center'})", block)
    block.find_element(By.CSS_SELECTOR, ".md-code__button").click()
    copied = browser.execute_async_script("navigator.clipboard.readText().then(arguments[0])")
    assert copied == "consensus-lab new protocol raft"


def test_a_teachers_link_opens_a_figure_at_its_step(browser, address, amount):
    links = STEP.findall((SOURCES / "pages" / "lectures.md").read_text("utf-8"))
    assert len(links) == 3
    for page, step, story in links[: amount(1, soak=3)]:
        browser.get(f"{address}{page}.html?step={step}#story-{story}")
        opened = f"#story-{story} trace-player[data-position='{step}']"
        WebDriverWait(browser, PATIENCE).until(lambda page, at=opened: page.find_elements(By.CSS_SELECTOR, at))


RENDERED = """
  const seen = (element) => element.checkVisibility({ contentVisibilityAuto: true });
  return [...document.querySelectorAll(".md-content *")].filter(seen).length;
"""


@pytest.mark.parametrize("page", ["two-phase-commit", "zab"])
@pytest.mark.soak(in_ci=["zab"], covering="a long chapter with steps")
def test_little_is_loaded_and_drawn_before_the_first_figure(browser, address, site, page):
    """This many elements took 0.3 s of the main thread on a slow machine. No page is tested by a clock."""
    assert (site / f"{page}.html").stat().st_size < 460_000  # The largest chapter has about two thirds of this.
    browser.get(f"{address}{page}.html")
    first = browser.find_element(By.TAG_NAME, "trace-player")
    browser.execute_script("arguments[0].scrollIntoView()", first)
    WebDriverWait(browser, PATIENCE).until(lambda _: first.get_attribute("data-position"))
    assert browser.execute_script("return document.querySelectorAll('.tp').length") <= 2
    assert browser.find_elements(By.TAG_NAME, "trace-player")[-1].get_attribute("data-position") is None
    assert browser.execute_script(RENDERED) < 1000
    loaded = browser.execute_script("return performance.getEntriesByType('resource').map((each) => each.name)")
    assert not any("search_index" in name for name in loaded), "the index waits until somebody searches"


def test_long_lines_of_code_fit_the_page_and_are_copied_as_they_are(browser, address):
    browser.execute_cdp_cmd("Browser.grantPermissions", {"permissions": ["clipboardReadWrite"]})
    browser.get(address + "services.html")
    block = browser.find_element(By.CSS_SELECTOR, ".language-python:not(:has(.filename))")
    browser.execute_script("arguments[0].scrollIntoView({block: 'center'})", block)
    code = block.find_element(By.TAG_NAME, "code")
    WebDriverWait(browser, PATIENCE).until(lambda _: code.text)
    assert code.get_property("scrollWidth") <= code.get_property("clientWidth")
    block.find_element(By.CSS_SELECTOR, ".md-code__button").click()
    copied = browser.execute_async_script("navigator.clipboard.readText().then(arguments[0])")
    assert f"```python\n{copied}\n```" in (SOURCES / "pages" / "services.md").read_text("utf-8")
