"""The Chinese pages of the built site, in a browser: the way from language to language, figures, search."""

import re

import pytest
from selenium.webdriver.common.keys import Keys

from tests.site.conftest import look
from tests.site.player import Player, in_playground

pytestmark = pytest.mark.long

HAN = re.compile(r"[\u4e00-\u9fff]")


def test_every_page_is_there_in_both_languages_and_leads_to_the_other(site):
    english, chinese = ({page.name for page in folder.glob("*.html")} for folder in (site, site / "zh"))
    assert chinese == english
    for name in english - {"404.html"}:
        assert f'<a href="zh/{name}" hreflang="zh"' in (site / name).read_text("utf-8")
        assert f'<a href="../{name}" hreflang="en"' in (site / "zh" / name).read_text("utf-8")


def test_steps_scripts_and_the_simulator_are_there_once(site):
    assert {"figures", "laboratory", "player"} <= {path.name for path in site.iterdir()}
    assert not {"laboratory", "player"} & {path.name for path in (site / "zh").iterdir()}
    own = {path.name.removeprefix("paxos.duel") for path in (site / "zh" / "figures").glob("paxos.duel.*")}
    assert {name for name in own if not name.endswith(".svg")} == {".rounds.js"}, (
        "only the boards have words of their own"
    )


@pytest.mark.soak_only(
    ci_runs="test_a_search_finds_words_in_the_text_and_a_terms_chapter_first", in_file="tests/site/test_search.py"
)
def test_on_a_phone_a_figure_speaks_chinese_and_so_does_the_search_behind_a_cut_link(browser, address):
    """A browser keeps the snapshot of Python for one language, so this comes before the English figures."""
    look(browser, width=390, height=844)
    browser.get(address + "zh/distribution.html")
    player = Player(browser, "answered", "board")
    player.keys(Keys.ARROW_RIGHT)
    assert HAN.search(player.text(".tp-caption .tp-sentence"))
    assert HAN.search(player.text(".tp-board"))
    player.keys("s")
    assert HAN.search(player.text(".tp-caption"))
    assert player.find(".tp-node-head strong").text.isascii(), "a node keeps its name"
    figure = in_playground(browser, address + "zh/", "copies/partition-consistent")
    figure.find(".lab-check").click()
    figure.said(".lab-verdict", "在这个范围内已证明")
    assert figure.find(".lab-text").rect["y"] > figure.find("svg.board").rect["y"]
    assert browser.execute_script("return document.documentElement.scrollWidth") <= 390
