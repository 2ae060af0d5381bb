"""Every page can be read and used by everybody: axe-core finds nothing, in light and dark, on a phone and on a desk."""

import re
from collections.abc import Iterator
from itertools import cycle, islice, product
from pathlib import Path

import pytest
import yaml
from selenium.webdriver.common.by import By

from consensus_lab.site.build import SOURCES
from consensus_lab.site.fetching.npm import npm_package
from consensus_lab.site.menu import with_menu
from tests.conftest import missing
from tests.site.conftest import look
from tests.site.menu import pages_in
from tests.site.player import Player, open_figures

pytestmark = pytest.mark.long

ALWAYS = {"light": ("index.html", "time-and-order.html"), "dark": ("index.html", "zh/time-and-order.html")}
"""The pages that CI looks at: the home page, which has the colours of both paths, and a chapter with figures."""
SETTLE = """
    const done = arguments[arguments.length - 1], style = document.createElement("style");
    style.textContent = ".md-content__inner > * { content-visibility: visible !important; }";
    document.head.append(style);
    const ends = () => document.getAnimations().filter((each) => each.effect.getComputedTiming().endTime < Infinity)
        .map((each) => each.finished.catch(() => 0));
    requestAnimationFrame(() => requestAnimationFrame(() => Promise.all(ends()).then(() => done())));
"""
"""Everything is laid out, also what is out of sight: else parts move while axe looks at what lies behind a word.

Scrolling fades the page's title in, and a word that is half faded in has too little contrast. The animations
themselves are not handed back: the cluster of ZooKeeper's servers goes on, and removes their elements.
"""
RUN = """
    const done = arguments[arguments.length - 1];
    axe.run(document, { resultTypes: ["violations"] }).then((found) => done(found.violations.map(
        (rule) => `${rule.id}: ${rule.nodes.slice(0, 3).map((node) => node.target.join(" ")).join(", ")}`)));
"""
RUN_RULE = RUN.replace("{ resultTypes", "{ runOnly: [arguments[0]], resultTypes")
"""The same for the one rule that the argument names."""


@pytest.fixture(scope="module")
def axe() -> str:
    package = npm_package("axe-core", "4.14.1")
    if isinstance(package, str):
        missing(package)
    return (package / "axe.min.js").read_text("utf-8")


def visits() -> dict[tuple[int, str], list[str]]:
    """Which pages are looked at in which way: each page of both languages once, each part of the menu in every way."""
    found: dict[tuple[int, str], list[str]] = {way: [] for way in product((1440, 390), ("light", "dark"))}
    menu = yaml.safe_load(with_menu((SOURCES / "mkdocs.yml").read_text("utf-8")))["nav"]
    for part in menu:
        english = [Path(page).with_suffix(".html").name for page in pages_in(part)]
        pages = [*english, *(f"zh/{page}" for page in english)]
        for way, page in zip(cycle(found), islice(cycle(pages), max(len(pages), len(found))), strict=False):
            found[way].append(page)
    return found


@pytest.fixture
def anew(browser) -> Iterator[None]:
    """Each page follows the colours that the browser asks for, and not those that an earlier page has stored.

    To clear the storage is not enough: a page that is still open stores its colours again when the browser's change.
    """
    browser.get("about:blank")
    forgetful = "Storage.prototype.getItem = () => null; Storage.prototype.setItem = () => {};"
    told = browser.execute_cdp_cmd("Page.addScriptToEvaluateOnNewDocument", {"source": forgetful})
    yield
    browser.execute_cdp_cmd("Page.removeScriptToEvaluateOnNewDocument", told)


@pytest.mark.parametrize(("width", "scheme"), visits())
@pytest.mark.soak(in_ci=["1440-light", "390-dark"], covering="each width and each color scheme")
def test_no_page_has_a_violation(browser, anew, address, axe, width, scheme, amount):
    look(browser, width=width, prefers_color_scheme=scheme, prefers_reduced_motion="reduce")
    found = {}
    others = [page for page in visits()[width, scheme] if page not in ALWAYS[scheme]]
    for page in (*ALWAYS[scheme], *others[: amount(0, soak=len(others))]):
        browser.get(address + page)
        body = browser.find_element(By.TAG_NAME, "body")
        assert body.get_attribute("data-md-color-scheme") == {"light": "default", "dark": "slate"}[scheme], page
        for figure in browser.find_elements(By.CSS_SELECTOR, "figure.story")[:2]:
            browser.execute_script("arguments[0].scrollIntoView()", figure)
        browser.execute_async_script(SETTLE)
        browser.execute_script(axe)
        violations = browser.execute_async_script(RUN)
        if violations:
            found[page] = violations
    assert not found, "\n".join(f"{page}: {violations}" for page, violations in found.items())


@pytest.mark.parametrize(("protocol", "story"), [("ping", "answered"), ("zab", "four-ways")])
def test_an_event_of_a_still_is_named_by_the_words_that_it_shows(browser, address, axe, protocol, story):
    """Somebody who controls the page by voice says these words. An event with a note has its number and its text."""
    open_figures(browser, address, f"{protocol}/{story}")
    Player(browser, story, "untouched").run("player.act('whole')")
    browser.execute_async_script(SETTLE)
    events = browser.find_elements(By.CSS_SELECTOR, "svg.still [role=button]")
    names = [event.accessible_name for event in events]
    assert [name for name in names if re.match(r"2 \w", name)], names
    browser.execute_script(axe)
    assert browser.execute_async_script(RUN_RULE, "label-content-name-mismatch") == []


def test_no_section_of_a_page_is_named_like_a_part_of_the_menu(browser, address, axe):
    """On a phone the page's contents are inside the menu, so a screen reader would list two landmarks of one name."""
    look(browser, width=390)
    browser.get(address + "client-api.html")
    browser.execute_script(axe)
    assert browser.execute_async_script(RUN_RULE, "landmark-unique") == []


def test_code_stays_within_reach_of_the_keyboard(browser, address):
    """The theme takes a block's tabindex away while its text fits, and does not notice when the text grows wider."""
    look(browser, width=390)
    browser.get(address + "lesson-store.html")
    browser.execute_script("document.querySelector('.md-code__content').removeAttribute('tabindex')")
    browser.execute_async_script(SETTLE)
    assert browser.find_elements(By.CSS_SELECTOR, ".md-typeset pre > code:not([tabindex])") == []
