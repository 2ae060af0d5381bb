"""A figure asks what happens next before it shows the answer, once, and never holds up a reader who goes on."""

import pytest
from selenium.webdriver.common.by import By
from selenium.webdriver.common.keys import Keys

from consensus_lab.plugins.catalogue import scenario_files
from consensus_lab.scenarios.scenario import load_scenario
from consensus_lab.site.figures import performed
from tests.site.conftest import look
from tests.site.player import Player, open_figures

pytestmark = pytest.mark.long

LADDER = (
    "ping",
    "copies",
    "two-phase-commit",
    "three-phase-commit",
    "paxos",
    "multi-paxos",
    "election",
    "zab",
    "zookeeper",
)


@pytest.fixture
def player(browser, address) -> Player:
    open_figures(browser, address, "paxos/value-adopted")
    return Player(browser, "value-adopted")


def asked(player: Player) -> bool:
    return player.find(".tp-question").is_displayed()


def hidden(player: Player) -> bool:
    """Whether the steps ahead are out of sight."""
    ahead = "[...player.querySelectorAll('.tp-diagram > .tp-future')]"
    return set(player.run(f"return {ahead}.map((each) => getComputedStyle(each).opacity)")) == {"0"}


@pytest.mark.parametrize("protocol", LADDER)
def test_every_protocol_of_the_course_asks(protocol):
    stories = [name for name in scenario_files() if name.startswith(f"{protocol}/")]
    assert any("\nask " in path.read_text("utf-8") for name, path in scenario_files().items() if name in stories)


def test_the_answer_is_hidden_until_the_reader_has_chosen(player):
    look(player.browser, prefers_reduced_motion="no-preference")
    while not asked(player):
        player.press("Next sentence")
    at = player.position
    performance = performed("paxos/value-adopted")
    assert at == next(iter(performance.polls))
    assert "Which value will p2 propose?" in player.text(".tp-question")
    newest = max(after for after in performance.captions if after <= at)
    assert player.text(".tp-caption") == "\n".join(performance.captions[newest])
    player.until(lambda: hidden(player))
    player.root.find_element(By.XPATH, ".//button[text()='blue']").click()
    assert "Your answer is wrong." in player.text(".tp-question")
    assert player.text(".tp-right") == "red"
    player.until(lambda: not hidden(player))
    player.find(".tp-do-step:focus").click()
    assert (player.position, asked(player)) == (at + 1, False)
    player.press("Step back")
    assert not asked(player), "nobody is asked twice"


def test_a_figure_that_plays_waits_for_the_answer_and_the_reader_may_pass_over_the_question(player):
    at = next(iter(performed("paxos/value-adopted").polls))
    player.run("player.go(arguments[1])", at - 1)
    player.press("Play")
    player.until(lambda: asked(player))
    assert player.position == at
    assert player.find('button[aria-label="Play"]')
    player.keys(Keys.ARROW_RIGHT)
    assert (player.position, asked(player), hidden(player)) == (at + 1, False, False)


def test_on_the_board_nothing_in_sight_has_the_answer_until_the_reader_has_chosen(browser, address):
    story = load_scenario("zookeeper/watch-fires-once")
    after, poll = next(iter(story.perform().polls.items()))
    browser.get(address + "watches.html")
    player = Player(browser, "watch-fires-once", "untouched")
    figure = player.root.find_element(By.XPATH, "..")
    assert (player.position, asked(player)) == (after, True), "it rests on its question"
    player.press("Watch from the start")
    assert player.round == 0
    while not asked(player):
        assert [text for text in (story.summary, "invariant") if text in figure.text] == []
        player.keys(Keys.ARROW_RIGHT)
    assert (player.position, story.title in figure.text) == (after, True)
    assert poll.question in player.text(".tp-question")
    height, at = figure.size["height"], player.round
    player.root.find_elements(By.CSS_SELECTOR, "button.tp-answer")[poll.right].click()
    assert ("Right." in player.text(".tp-question"), figure.size["height"]) == (True, height)
    player.find(".tp-do-step").click()
    assert (player.round, asked(player)) == (at + 1, False)
