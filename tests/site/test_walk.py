"""Seeded walks through the keys, menus, dialogs and editors of the slides and of a figure, in a real browser.

After every key and click, a walk waits until the page is at rest, and checks that

- no key ends the slides unless the bar says so, and Escape closes only one thing,
- the caption belongs to the step or the round in sight, and
- no verdict stands under code that has changed, and no typed code is lost.

Each pass makes every kind of move once, in a random order, so even a short walk meets them all.
"""

import json
import re
from collections.abc import Callable
from random import Random
from typing import Any

import pytest
from selenium.webdriver import ActionChains, Keys
from selenium.webdriver.common.by import By
from selenium.webdriver.support.ui import Select

from consensus_lab.narrator.steps import sentence
from consensus_lab.site.browser.live_story import LiveStory
from tests.site.conftest import look
from tests.site.player import STARTS, in_playground
from tests.site.waiting import until

pytestmark = pytest.mark.long

# Playback would make a walk depend on the clock. A second window or a full screen would take its keys away.
HOLD_STILL = """
  customElements.get("trace-player").prototype.advance = () => {};
  window.asked = [];
  window.open = () => { asked.push("s"); return null; };
  Element.prototype.requestFullscreen = () => { asked.push("f"); };
"""
# Returns what the page shows, or null while it is still waiting for something.
STATE_AT_REST = """
  const done = arguments[0], one = (selector) => document.querySelector(selector);
  const player = one(".hall trace-player, .playground trace-player"), laboratory = player?.laboratory;
  const turn = laboratory?.turn, editor = laboratory?.panel?.editor;
  Promise.resolve(turn).then(() => setTimeout(() => {
    const isWaiting = player && (!laboratory?.branch || turn !== laboratory.turn || laboratory.button.disabled
      || laboratory.going || laboratory.fetching || laboratory.changing || laboratory.panel.schedules?.searching
      || one(".slide-awaited")
      || (editor?.rule.value && editor.text.dataset.rule !== editor.rule.value));
    if (isWaiting) return done(null);
    const round = player?.deck.rounds[player.round];
    done({
      address: location.hash, asked: asked.splice(0), isShowing: Boolean(one(".hall[open]")),
      isBlank: Boolean(one(".hall-blank")), hasMenu: Boolean(one(".lab-menu")),
      hasLegend: Boolean(one(".tp-key[open]")),
      bar: [...document.querySelectorAll(".slide-bar button:not([hidden])")].map((button) => button.textContent),
      focused: document.activeElement.matches("button") ? document.activeElement.textContent : "",
      slideWords: one(".slide-words")?.textContent,
      figure: player && {
        view: player.view, step: player.position, caption: player.caption.textContent,
        lead: ConsensusLab.captionOf(round, player.showsDetails).lead,
        story: laboratory.story, saved: laboratory.branch.saved, edits: laboratory.edits,
      },
      rule: editor?.rule.value, code: editor?.text.value,
      hasRuling: Boolean(one(".lab-verdict")?.dataset.ruling),
      hasRepairRuling: Boolean(one(".lab-repair-verdict[data-ruling]:not([hidden])")),
    });
  }));
"""
VISIBLE = "return [...document.querySelectorAll(arguments[0])].filter((each) => each.checkVisibility())"
LECTURE = "ConsensusLab.fetchStory('lecture', document.querySelector('.lecture').dataset.file).then(arguments[0])"
KEY_NAMES = {value: name for name, value in vars(Keys).items() if name.isupper()}
FORWARD = (Keys.ARROW_RIGHT, Keys.PAGE_DOWN, Keys.SPACE)
OF_FIGURES = (Keys.ARROW_RIGHT, Keys.ARROW_LEFT, Keys.HOME, Keys.END, Keys.SPACE, *"ndes")
OF_SLIDES = (*OF_FIGURES, Keys.PAGE_DOWN, Keys.PAGE_UP, Keys.ESCAPE, Keys.TAB, Keys.ENTER, *"[].fp/129")


class Walk:
    """The moves and the checks that all figures share."""

    def __init__(self, browser, seed: int) -> None:
        self.browser = browser
        self.random = Random(seed)
        self.log = [f"seed {seed}"]
        self.checked_steps = 0
        browser.execute_script(HOLD_STILL)
        self.state = self.state_at_rest()

    def run(self, moves: list[Callable[[], None]], passes: int) -> None:
        try:
            for _ in range(passes):
                for move in self.random.sample(moves, len(moves)):
                    self.log.append(f"\n{move.__name__}:")
                    move()
        except Exception as error:
            error.add_note(" ".join(self.log))
            raise
        assert self.checked_steps > 0

    def state_at_rest(self) -> dict[str, Any]:
        return until(lambda: self.browser.execute_async_script(STATE_AT_REST), STARTS)

    def did(self, what: str) -> None:
        self.log.append(what)
        self.state = self.state_at_rest()
        self.check()

    def press(self, key: str) -> None:
        ActionChains(self.browser, duration=0).send_keys(key).perform()
        self.did(KEY_NAMES.get(key, key))

    def press_some(self, keys: tuple[str, ...], count: int) -> None:
        for key in self.random.choices(keys, k=count):
            self.press(key)

    def any_of(self, selector: str):
        return self.random.choice(self.browser.execute_script(VISIBLE, selector))

    def activate(self, selector: str) -> None:
        """Move the focus to one of these elements, and press Enter."""
        self.browser.execute_script("arguments[0].focus()", self.any_of(selector))
        self.log.append(selector)
        self.press(Keys.ENTER)

    def focus_figure(self, view: str = "") -> None:
        self.browser.execute_script("arguments[0].focusPicture()", self.any_of("trace-player"))
        self.state = self.state_at_rest()
        if view and self.state["figure"]["view"] != view:
            self.press("e")

    def check(self) -> None:
        figure = self.state["figure"]
        if figure and figure["view"] == "board":
            assert figure["lead"] in figure["caption"]
        elif figure and figure["step"] > 0:
            self.check_caption_of_step(figure)

    def check_caption_of_step(self, figure: dict[str, Any]) -> None:
        """Take the page's steps again. The caption is the story's newest narration, or else describes the last step."""
        story = LiveStory(figure["story"], figure["edits"])
        with story.edits.in_force():
            story.follow(figure["saved"] | {"taken": figure["saved"]["taken"][: figure["step"]]}, lambda progress: None)
        [run] = story.runs
        narrations = ["".join(lines) for _, lines in sorted(run.telling.captions.items()) if lines]
        is_still_the_story = run.narrated == figure["step"] and run.telling.captions
        if is_still_the_story and figure["caption"] in narrations[-1:]:
            return
        if is_still_the_story and not narrations:
            assert not figure["caption"]
            return
        assert figure["caption"].startswith(sentence(run.steps[-1]))
        self.checked_steps += 1

    # -- moves ---------------------------------------------------------------------------------------------------------

    def open_menu(self, of: str = ".lab-choice") -> None:
        self.focus_figure()
        self.activate(of)
        assert self.state["hasMenu"]
        self.press_some((Keys.ARROW_DOWN, Keys.ARROW_UP), self.random.randrange(3))

    def leave_a_menu(self) -> None:
        self.open_menu()
        self.press(Keys.ESCAPE)
        assert not self.state["hasMenu"]

    def choose_from_a_menu(self) -> None:
        self.open_menu()
        while self.state["hasMenu"]:  # The entry may be "more …".
            self.press(Keys.ENTER)

    def read_the_legend(self) -> None:
        self.focus_figure("board")
        self.activate(".tp-explain")
        until(lambda: self.browser.find_element(By.CSS_SELECTOR, ".tp-key[open]"))
        self.did("(it has opened)")
        self.press(Keys.ESCAPE)
        assert not self.state["hasLegend"]

    def step_through_a_branch(self) -> None:
        self.choose_from_a_menu()
        self.focus_figure("steps")
        for key in (Keys.END, Keys.ARROW_RIGHT, Keys.ARROW_RIGHT, Keys.ARROW_LEFT, Keys.ARROW_LEFT):
            self.press(key)


class SlidesWalk(Walk):
    def __init__(self, browser, seed: int) -> None:
        super().__init__(browser, seed)
        self.slides = browser.execute_async_script(LECTURE)

    @property
    def moves(self) -> list[Callable[[], None]]:
        in_figures = [self.leave_a_menu, self.choose_from_a_menu, self.read_the_legend, self.step_through_a_branch]
        return [*in_figures, self.press_any_keys, self.play_a_what_if, self.use_the_bars_keys, self.blank_the_screen]

    def press(self, key: str) -> None:
        before = self.state
        super().press(key)
        after = self.state
        has_layer = before["hasMenu"] or before["hasLegend"] or before["isBlank"]
        if key == Keys.ESCAPE and has_layer:
            assert (after["address"], after["figure"]) == (before["address"], before["figure"])
        if not after["isShowing"]:
            is_named = key == Keys.ESCAPE and not has_layer and "End the slides (Esc)" in before["bar"]
            presses_button = key in (Keys.ENTER, Keys.SPACE) and before["focused"].startswith("End the slides")
            assert is_named or presses_button, "the key has ended the slides"
            self.open_slide(before["address"])

    def check(self) -> None:
        super().check()
        place = re.fullmatch(r"#slide-(\d+)(?:\.\d+)?-what-if-(\d+)\.(\d+)", self.state["address"])
        if place and not self.state["figure"]:
            slide, what_if, round_number = map(int, place.groups())
            shown = self.slides[slide - 1]["what_ifs"][what_if - 1]["rounds"][round_number]
            leads = (shown.get("headline"), shown["sentence"], (shown.get("caption") or {}).get("lead"))
            assert any(lead in self.state["slideWords"] for lead in leads if lead)

    def open_slide(self, address: str) -> None:
        until(
            lambda: self.browser.execute_script(
                "return !document.querySelector('.presenting > body > .hall:not([open])')"
            )
        )
        opening = "history.replaceState(null, '', arguments[0]); dispatchEvent(new Event('hashchange'))"
        self.browser.execute_script(opening, address)
        self.did(address)

    def open_slide_with_what_ifs(self) -> dict[str, Any]:
        self.clear_screen()
        number = self.random.choice([number for number, slide in enumerate(self.slides, 1) if slide["what_ifs"]])
        self.open_slide(f"#slide-{number}.{self.random.randrange(8)}")
        return self.slides[number - 1]

    def clear_screen(self) -> None:
        while self.state["isBlank"] or self.state["hasMenu"] or self.state["hasLegend"]:
            self.press(Keys.ESCAPE)

    def focus_figure(self, view: str = "") -> None:
        self.clear_screen()
        if not self.state["figure"]:
            self.open_slide_with_what_ifs()
            self.press("w")
        super().focus_figure(view)

    def press_any_keys(self) -> None:
        self.press_some(OF_SLIDES, 12)

    def play_a_what_if(self) -> None:
        what_ifs = self.open_slide_with_what_ifs()["what_ifs"]
        self.press(str(self.random.randint(1, len(what_ifs))))
        assert "-what-if-" in self.state["address"]
        self.press_some((*FORWARD, Keys.PAGE_UP, Keys.END, "d"), 5)

    def use_the_bars_keys(self) -> None:
        self.focus_figure(self.random.choice(["board", "steps"]))
        figure = self.state["figure"]
        for key in "fs":
            self.press(key)
            assert (self.state["asked"], self.state["figure"]) == ([key], figure)
        self.press(Keys.HOME)
        self.press(Keys.SPACE)
        after_space = self.state["figure"]["step"]
        self.press(Keys.HOME)
        self.press(Keys.ARROW_RIGHT)
        assert self.state["figure"]["step"] == after_space

    def blank_the_screen(self) -> None:
        self.focus_figure()
        before = self.state
        self.press(".")
        assert self.state["isBlank"]
        self.press(self.random.choice(OF_SLIDES))
        assert self.state == before | {"asked": []}


class PlaygroundWalk(Walk):
    def __init__(self, browser, seed: int) -> None:
        super().__init__(browser, seed)
        self.typed: dict[str, str] = {}  # the text of each rule into which the walk has typed
        self.checked: dict[str, str] | None = None  # `typed` at the last check of every schedule
        self.replayed: dict[str, str] | None = None
        browser.find_element(By.CSS_SELECTOR, ".lab-schedules [type=checkbox]").send_keys(Keys.SPACE)  # "from here on"

    @property
    def moves(self) -> list[Callable[[], None]]:
        in_figures = [self.leave_a_menu, self.read_the_legend, self.step_through_a_branch, self.press_any_keys]
        return [*in_figures, self.check_and_type, self.replay_and_type, self.look_at_another_rule, self.restore]

    def check(self) -> None:
        super().check()
        code = self.state["code"]
        assert code == self.typed.get(self.state["rule"], code), "typed code is lost"
        assert not self.state["hasRuling"] or self.typed == self.checked, "the verdict is about other code"
        assert not self.state["hasRepairRuling"] or self.typed == self.replayed, "the verdict is about other code"

    def press_any_keys(self) -> None:
        self.focus_figure()
        self.press_some(OF_FIGURES, 6)

    def type(self) -> None:
        editor = self.browser.find_element(By.CSS_SELECTOR, ".lab-text")
        self.browser.execute_script("arguments[0].focus()", editor)
        text = self.random.choice(["  # idea", "  # idea", " )"])
        to_the_end = ActionChains(self.browser, duration=0).key_down(Keys.CONTROL).send_keys(Keys.END)
        to_the_end.key_up(Keys.CONTROL).send_keys(text).perform()
        expected_length = len(self.state["code"].rstrip()) + len(text.strip())
        until(
            lambda: (
                editor.get_property("value").endswith(text[-2:])
                and len(editor.get_property("value")) >= expected_length
            )
        )
        self.typed[self.state["rule"]] = editor.get_property("value")
        self.did(json.dumps(text))

    def check_and_type(self) -> None:
        self.focus_figure()
        self.press(Keys.END)  # A search from the end of a run is short.
        self.checked = self.replayed = dict(self.typed)
        self.activate(".lab-check")
        assert self.state["hasRuling"]
        self.type()

    def replay_and_type(self) -> None:
        self.replayed = dict(self.typed)
        self.activate(".lab-play")
        self.type()

    def look_at_another_rule(self) -> None:
        self.type()
        rules = Select(self.browser.find_element(By.CSS_SELECTOR, ".lab-rule"))
        first = self.state["rule"]
        others = [option.get_property("value") for option in rules.options if not option.is_selected()]
        for rule in (self.random.choice(others), first, self.random.choice([first, *others])):
            rules.select_by_value(rule)
            self.did(rule)

    def restore(self) -> None:
        typed = self.typed.pop(self.state["rule"], None)
        self.replayed = dict(self.typed)
        self.activate(".lab-undo")
        assert self.state["code"] != typed


def test_a_walk_through_the_slides(browser, address, first_seed, amount):
    look(browser, width=1280, height=720)
    browser.get("about:blank")
    browser.get(f"{address}lecture-two-phase-commit.html#slide-1")
    until(lambda: browser.find_element(By.CSS_SELECTOR, ".hall[open] .slide-card"))
    walk = SlidesWalk(browser, first_seed)
    walk.run(walk.moves, passes=amount(1, soak=30))


def test_a_walk_through_a_figure_and_its_editor(browser, address, first_seed, amount):
    """The story has a faulty rule, so it also gets verdicts on repairs."""
    look(browser, width=1440)
    in_playground(browser, address, "two-phase-commit/commits-at-the-first-yes")
    walk = PlaygroundWalk(browser, first_seed)
    walk.run(walk.moves, passes=amount(1, soak=30))
