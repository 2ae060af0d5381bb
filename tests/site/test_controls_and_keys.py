"""A figure starts with few controls, and the keys that the text mentions reach the figure that is in view."""

import pytest
from selenium.webdriver import ActionChains
from selenium.webdriver.common.by import By
from selenium.webdriver.common.keys import Keys

from tests.site.player import Player, open_figures
from tests.site.waiting import until

pytestmark = pytest.mark.long

TALL = '<div style="height: 300vh"></div>'
WIDE_LISTING = '<pre id="wide" tabindex="0" style="overflow: auto"><span style="margin-left: 300vw">x</span></pre>'


def controls_of(player: Player) -> list[str]:
    controls = player.root.find_elements(By.CSS_SELECTOR, ".tp-controls :is(button, select, input)")
    return [control.accessible_name for control in controls if control.value_of_css_property("display") != "none"]


def press(browser, *keys: str) -> None:
    """Press keys wherever the focus happens to be."""
    ActionChains(browser).send_keys(*keys).perform()


def test_a_figure_starts_with_three_controls_and_those_that_its_section_names(browser, address):
    named = "<p>Press <strong>Take over\nhere</strong>.</p><h2>Next section</h2><p><strong>Details</strong></p>"
    open_figures(browser, address, "ping/answered")
    player = Player(browser, "answered", "untouched")
    assert controls_of(player) == ["Watch from the start", "Round", "More"]
    player.find(".tp-unfold").click()
    assert {"Play", "Speed", "Whole run", "Details", "Text", "Steps", "Take over here"} <= set(controls_of(player))
    player.find(".tp-unfold").click()
    assert len(controls_of(player)) == 3

    open_figures(browser, address, "ping/answered", more=named)
    assert controls_of(Player(browser, "answered", "untouched"))[3:] == ["Take over here"]


def test_the_arrows_move_the_figure_in_view_even_if_another_one_has_the_focus(browser, address):
    open_figures(browser, address, "ping/answered", "ping/refused", more=TALL)
    first = Player(browser, "answered", "untouched")
    press(browser, Keys.ARROW_RIGHT, Keys.ARROW_RIGHT)
    assert first.round == 1
    first.press("Next round")
    press(browser, Keys.ARROW_LEFT)
    assert first.round == 1, "a figure that has the focus gets each key only once"

    second = Player(browser, "refused", "untouched")
    press(browser, Keys.ARROW_RIGHT, Keys.ARROW_RIGHT, Keys.ARROW_RIGHT)
    assert (first.round, second.round) == (1, 2)
    browser.execute_script("document.activeElement.blur(); scrollBy({ top: innerHeight, behavior: 'instant' })")
    press(browser, Keys.ARROW_RIGHT)
    assert (first.round, second.round) == (1, 2), "no figure is in view"


def test_no_key_is_taken_from_a_field_the_search_or_from_scrolling(browser, address):
    fields = '<input id="line"><textarea id="area"></textarea><div id="rich" contenteditable>text</div>'
    open_figures(browser, address, "ping/answered", more=fields + WIDE_LISTING + TALL)
    player = Player(browser, "answered", "board")
    for selector in ("#line", "#area", "#rich", "#wide", ".md-search__input"):
        browser.execute_script("document.querySelector(arguments[0]).focus({ preventScroll: true })", selector)
        press(browser, Keys.ARROW_RIGHT)
        assert player.round == 0, selector
    press(browser, Keys.ESCAPE)
    until(lambda: browser.execute_script("return document.activeElement === document.body"))
    until(lambda: press(browser, Keys.ARROW_RIGHT) or player.round)  # once the search has stopped covering the figure

    top = browser.execute_script("return scrollY")
    press(browser, Keys.SPACE)
    until(lambda: browser.execute_script("return scrollY") > top)
    assert player.run("return player.timer") is None
    browser.get("about:blank")  # The page may still be scrolling.
