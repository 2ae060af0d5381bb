"""The diagram of steps in a browser that can reach nobody: controls, keys, what it shows, and how it fits a screen."""

import json

import pytest
from selenium.webdriver import ActionChains
from selenium.webdriver.common.by import By
from selenium.webdriver.common.keys import Keys
from selenium.webdriver.support.ui import Select

from consensus_lab.site.figures import performed
from tests.site.conftest import look
from tests.site.player import Player, open_figures

pytestmark = pytest.mark.long

STORIES = ("commits", "ack-lost", "coordinator-crashes-after-one")
NARRATION = performed("two-phase-commit/commits").captions
OVERLAPS = """
  const found = [];
  for (const player of document.querySelectorAll("trace-player")) {
    const words = [...player.querySelectorAll(".tp-diagram .tp-word, .tp-diagram .tp-number")];
    const boxes = words.map((word) => [word.textContent, word.getBoundingClientRect()]);
    boxes.forEach(([one, a], index) => boxes.slice(index + 1).forEach(([other, b]) => {
      const wide = Math.min(a.right, b.right) - Math.max(a.left, b.left);
      const apart = Math.abs(a.top + a.bottom - b.top - b.bottom) / 2;
      if (wide > 0 && apart < 10) found.push(`${player.story.data.scenario}: ${one} / ${other}`);
    }));
  }
  return found;
"""  # letters are some ten pixels high, however high the font's box is
OUTSIDE = """
  const found = [];
  for (const svg of document.querySelectorAll(".tp-diagram")) {
    const edge = svg.getBoundingClientRect();
    for (const word of svg.querySelectorAll("text")) {
      const box = word.getBoundingClientRect();
      const inside = box.left >= edge.left - 1 && box.right <= edge.right + 1 && box.bottom <= edge.bottom + 1;
      if (!inside) found.push(word.textContent);
    }
  }
  return found;
"""


@pytest.fixture
def page(browser, address):
    open_figures(browser, address, *(f"two-phase-commit/{story} lock" for story in STORIES))
    return browser


@pytest.fixture
def player(page) -> Player:
    return Player(page, "commits")


def test_the_buttons_move_by_one_step_or_sentence_and_stop_at_the_ends(player):
    player.press("Step back")
    assert player.position == 0
    player.press("Next sentence")
    player.press("Next sentence")
    at = sorted(NARRATION.keys() - {0})[1]
    assert (player.position, player.text(".tp-caption")) == (at, "\n".join(NARRATION[at]))
    player.press("Step back")
    assert player.position == at - 1
    player.press("Last")
    player.press("Step")
    assert player.position == player.length == 15
    player.press("First")
    assert player.position == 0
    marks = player.root.find_elements(By.CSS_SELECTOR, ".tp-marks i")
    assert len(marks) == sum(bool(frame["captions"]) for frame in frames(player))


def test_a_step_shows_its_narration_what_happened_and_what_changed(player):
    player.press("Step")
    classes = player.run("return [...player.querySelectorAll('.tp-arrow')].map((arrow) => arrow.classList.value)")
    assert sum("tp-flying" in each for each in classes) == 2, "what is on its way is dashed"
    assert sum("tp-future" in each for each in classes) == len(classes) - 2, "what is ahead stands back"
    player.press("Step")
    assert player.position == 2
    assert player.text(".tp-caption") == "\n".join(NARRATION[max(at for at in NARRATION if at <= 2)])
    assert "deliver coordinator → p1 VoteRequest(T1)" in player.text(".tp-fact")
    assert "vote: Vote yes or no." in player.text(".tp-fact")
    card = player.card("p1")
    assert "ready was init" in card
    assert "□ Prepared(tx=T1, undo=old, redo=T1)" in card
    player.press("Step")
    card = player.card("p1")
    assert "■ Prepared(tx=T1, undo=old, redo=T1)" in card
    assert "was init" not in card


def test_play_ends_with_the_story_begins_anew_and_goes_on_until_it_is_paused(player):
    look(player.browser, prefers_reduced_motion="no-preference")
    Select(player.find(".tp-speed")).select_by_value("4")
    player.keys(Keys.END, Keys.ARROW_LEFT)
    player.press("Play")
    player.until(lambda: player.position == player.length)
    player.press("Play")
    player.until(lambda: 2 <= player.position < player.length)
    player.press("Pause")
    assert player.find('button[aria-label="Play"]')
    assert player.run("return player.timer") is None


def test_players_do_not_disturb_each_other_and_one_plays_at_a_time(page):
    one, other = Player(page, "commits"), Player(page, "ack-lost")
    one.keys(Keys.ARROW_RIGHT, Keys.ARROW_RIGHT)
    other.keys(Keys.ARROW_RIGHT)
    assert (one.position, other.position) == (2, 1)
    ids = page.execute_script("return [...document.querySelectorAll('[id]')].map((element) => element.id)")
    assert len(ids) == len(set(ids))
    one.press("Play")
    other.press("Play")
    assert one.run("return player.timer") is None
    other.press("Pause")


def test_a_click_on_a_row_goes_to_its_step_and_the_slider_scrubs(player):
    number = player.find(".tp-diagram .tp-number:nth-of-type(1)")
    ActionChains(player.browser).move_to_element(number).click().perform()
    assert player.position == 1
    slider = player.find(".tp-scrub")
    ActionChains(player.browser).move_to_element(slider).click().perform()
    assert abs(player.position - player.length / 2) <= 1
    assert player.text(".tp-count") == f"{player.position} / {player.length}"


def test_keys_step_jump_and_play_wherever_in_the_player_the_focus_is(player):
    for place in (".tp-field", ".tp-scrub", ".tp-do-step"):
        control = player.find(place)
        control.send_keys(Keys.HOME)
        assert player.position == 0
        control.send_keys(Keys.ARROW_RIGHT, Keys.ARROW_RIGHT, Keys.ARROW_RIGHT, Keys.ARROW_LEFT)
        assert player.position == 2
        control.send_keys(Keys.END)
        assert player.position == player.length
    player.keys(Keys.SPACE)
    player.until(lambda: 0 < player.position < player.length)
    player.keys(Keys.SPACE)
    assert player.find('button[aria-label="Play"]')


def test_a_node_that_is_down_says_so_and_keeps_only_its_journal(page):
    player = Player(page, "coordinator-crashes-after-one")
    crash = next(step for step, frame in enumerate(frames(player), 1) if frame["verb"] == "crash")
    player.browser.execute_script("arguments[0].go(arguments[1])", player.root, crash)
    card = player.card("coordinator")
    assert "✗ down" in card
    assert "■ Commit(T1)" in card
    assert "votes" not in card


def frames(player: Player) -> list[dict]:
    return player.browser.execute_script("return arguments[0].story.frames", player.root)


def test_invariants_hold_until_one_is_refuted_and_then_the_witness_stays(player):
    assert player.text(".tp-alarm") == "✓ No invariant has been violated so far"
    player.browser.execute_script(
        """const data = structuredClone(arguments[0].story.data);
           data.failures.push({ witness: "p1 decided Commit(T1). This violates AC1.", changes: [3, 5] });
           arguments[0].tell(data, 0, arguments[0].deck, 0);""",
        player.root,
    )
    player.keys(Keys.ARROW_RIGHT, Keys.ARROW_RIGHT)
    assert player.text(".tp-alarm").startswith("✓")
    player.keys(Keys.ARROW_RIGHT, Keys.ARROW_RIGHT)
    assert player.text(".tp-alarm") == "✗ Step 3: p1 decided Commit(T1). This violates AC1. It does not hold now."
    player.keys(Keys.ARROW_RIGHT)
    assert player.text(".tp-alarm") == "✗ Step 3: p1 decided Commit(T1). This violates AC1. It holds again now."


@pytest.mark.soak(in_ci=["390-some"], covering="the crowded stories on a phone, where labels have the least room")
@pytest.mark.parametrize("extent", ["some", "all"])
@pytest.mark.parametrize("width", [1280, 800, 390])
def test_labels_never_collide_nor_leave_the_drawing_nor_widen_the_page(browser, address, width, extent):
    look(browser, width=width)
    browser.get(address + "two-phase-commit.html")
    stories = browser.execute_script(
        "return [...document.querySelectorAll('figure.story[id^=story-]')].map((each) => each.id)"
    )
    crowded = ["story-storm", "story-peers-help", "story-paxos-commit-gives-up"]  # with many faults, or many nodes
    for story in stories if extent == "all" else crowded:
        Player(browser, story.removeprefix("story-"))
    assert browser.execute_script(OVERLAPS) == []
    assert browser.execute_script(OUTSIDE) == []
    assert browser.execute_script("return document.scrollingElement.scrollWidth") <= width


def test_the_drawing_follows_the_size_of_the_window(player):
    player.keys(Keys.ARROW_RIGHT)
    wide = player.find(".tp-diagram").size["width"]
    look(player.browser, width=700)
    player.until(lambda: player.find(".tp-diagram").size["width"] != wide)
    assert player.position == 1


def test_every_control_and_picture_has_a_name_for_those_who_cannot_see_it(page):
    nameless = """
      const controls = "trace-player :is(.tp-button, input, select, svg[role], [tabindex])";
      const unnamed = [...document.querySelectorAll(controls)].filter((element) => !element.getAttribute("aria-label"));
      return unnamed.map((element) => element.outerHTML);"""
    player = Player(page, "commits")
    assert page.execute_script(nameless) == []
    player.keys(Keys.ARROW_RIGHT)
    assert player.find(".tp-scrub").get_attribute("aria-valuetext") == "1 of 15: submit coordinator Begin(T1)"
    assert player.find(".tp-words").get_attribute("aria-live") == "polite"
    player.find(".tp-read").click()
    assert NARRATION[max(NARRATION)][0] in player.text(".story-text ol")


@pytest.mark.parametrize("scheme", ["default", "slate"])
def test_it_is_legible_in_both_palettes(player, scheme):
    """That a page takes the palette which the browser asks for is checked in test_access.py."""
    browser = player.browser
    swap = "const was = document.body.dataset.mdColorScheme; document.body.dataset.mdColorScheme = arguments[0]"
    before = browser.execute_script(f"{swap}; return was", scheme)
    try:
        player.until(lambda: browser.execute_script("return document.getAnimations().length") == 0)
        assert contrast(browser, ".tp-diagram .tp-word") >= 7
        assert contrast(browser, ".tp-board .node text") >= 7
        assert contrast(browser, ".tp-legend") >= 4.5
        assert contrast(browser, ".tp-alarm p") >= 4.5
    finally:
        browser.execute_script(swap, before)


def contrast(browser, selector: str) -> float:
    """The contrast ratio (WCAG 2.1) of an element's ink against the page, as the browser paints both."""
    colours = """
      const paint = (colour) => {
        const context = Object.assign(document.createElement("canvas"), { width: 1, height: 1 }).getContext("2d");
        context.fillStyle = colour;
        context.fillRect(0, 0, 1, 1);
        return [...context.getImageData(0, 0, 1, 1).data].slice(0, 3);
      };
      const element = document.querySelector(arguments[0]), style = getComputedStyle(element);
      return [paint(element instanceof SVGElement ? style.fill : style.color),
              paint(getComputedStyle(document.body).backgroundColor)];"""
    lightness = sorted(luminance(colour) for colour in browser.execute_script(colours, selector))
    return (lightness[1] + 0.05) / (lightness[0] + 0.05)


def luminance(colour: list[int]) -> float:
    parts = [part / 255 for part in colour]
    red, green, blue = (part / 12.92 if part <= 0.03928 else ((part + 0.055) / 1.055) ** 2.4 for part in parts)
    return 0.2126 * red + 0.7152 * green + 0.0722 * blue


def test_nothing_moves_for_whoever_asks_for_less_motion(player):
    moving = "return getComputedStyle(player.querySelector('.tp-arrow')).transitionDuration"
    for wish, duration in (("reduce", "0s"), ("no-preference", "0.18s")):
        look(player.browser, prefers_reduced_motion=wish)
        assert player.run(moving) == duration


def test_search_knows_the_prose_and_not_the_traces(site):
    index = json.loads((site / "search" / "search_index.json").read_text("utf-8"))
    texts = [entry["text"] for entry in index["docs"]]
    assert any("commit point" in text for text in texts)
    assert not any("consensus-lab trace 1" in text for text in texts)


BEGUN = """
  const data = structuredClone(arguments[0].story.data);
  const first = data.frames.find((frame) => frame.sent.length);
  data.sent = first.sent.splice(0, 1); // as if it had been sent when all were switched on
  const story = new ConsensusLab.Story(data);
  const diagram = new ConsensusLab.Diagram(story, 600, (text) => 7 * text.length);
  const arrow = story.arrows.find((each) => each.id === data.sent[0].id);
  return [story.arrows.length, arguments[0].story.arrows.length, arrow.sent, diagram.svg.querySelector(".tp-way")
    .getAttribute("d")];
"""


def test_what_is_sent_before_the_first_step_leaves_at_the_top_of_its_lane(player):
    drawn, shipped, row, path = player.browser.execute_script(BEGUN, player.root)
    assert (drawn, row) == (shipped, -1), "no message is forgotten"
    assert path.split("H")[0].endswith(" 2"), "above the first row"


def test_a_label_is_never_cut(browser, address):
    browser.get(address + "locks.html")
    player = Player(browser, "exclusive-lock")
    words = player.run("return [...player.querySelectorAll('.tp-word')].map((word) => word.textContent)")
    assert any("/lock/c3__lock__0000000001" in word for word in words)
    assert [word for word in words if "…" in word] == []
    assert browser.execute_script(OVERLAPS) + browser.execute_script(OUTSIDE) == []


def test_the_pages_also_open_as_files(browser, site):
    browser.get((site / "time-and-order.html").as_uri())
    player = Player(browser, "on-arrival")
    player.keys(Keys.ARROW_RIGHT, Keys.END)
    assert player.position == player.length > 0
