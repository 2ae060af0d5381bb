"""Every step fits the window of a small laptop and of a tablet, and the result of each move fits a phone.

test_core_path.py checks the laptop's window for the verdicts of tests, which need Python.
"""

import pytest

from consensus_lab.course.steps.units import units
from tests.site.conftest import look
from tests.site.steps.learner import LAPTOP, ON_ANOTHER_PAGE, OUT_OF_SIGHT, PATIENCE, TABLET, WITHOUT_PYTHON

pytestmark = pytest.mark.long

# The page does the clicking itself, which costs a fraction of what the driver's commands would.
VISIT = """
  const frame = document.getElementById(`step-${arguments[0]}`);
  const part = (selector) => frame.querySelector(selector);
  const misfits = [];
  async function appeared(selector) {
    while (!part(selector)) await new Promise((resolve) => setTimeout(resolve, 20));
  }
  async function expectInSight(moment, ...selectors) {
    for (const selector of selectors) await appeared(selector);
    misfits.push(...outOfSight(frame, selectors).map((misfit) => `${frame.id}, ${moment}: ${misfit}`));
  }

  if (part(".step-terminal")) return misfits; // It has only the commands for a terminal.
  await part("lesson-step").ready;
  frame.scrollIntoView({ behavior: "instant" });
  const { shell, story, turn, exercise } = part("lesson-step").view.facts;
  if (shell) await expectInSight("shell", "tree-shell", ".step-bar");
  if (story) {
    await appeared(".tp-board svg");
    part(".step-tab[data-part=story]").click();
    await expectInSight("story", ".tp-board svg", ".tp-controls");
  }
  if (turn) {
    part(".step-tab[data-part=turn]").click();
    await expectInSight("question", ".step-viewpoint svg", ".step-asked", ".step-moves");
    for (const move of frame.querySelectorAll(".step-move")) {
      move.click();
      await appeared(".step-playing .step-heading");
      await expectInSight(move.dataset.move, ".step-stage .tp-board svg", ".step-moves", ".step-playing .step-bar");
    }
  }
  if (exercise?.isRule) {
    part(".step-tab[data-part=exercise]").click();
    await expectInSight("editor", "code-editor", ".step-run");
  }
  return misfits;
"""


def steps_by_page() -> dict[str, list[str]]:
    pages: dict[str, list[str]] = {}
    for unit in units():
        page = unit.file.page if unit.file else unit.whole_lesson.short
        for _, step in unit.all:
            pages.setdefault(ON_ANOTHER_PAGE.get(step.name, page), []).append(step.name)
    return pages


def assert_all_steps_fit(browser, address: str, page: str, window: dict[str, int]) -> None:
    look(browser, **window)
    browser.set_script_timeout(PATIENCE)
    browser.get(f"{address}{page}.html")
    browser.execute_script(WITHOUT_PYTHON)
    misfits = []
    for name in steps_by_page()[page]:
        misfits += browser.execute_script(OUT_OF_SIGHT + VISIT, name)
    assert not misfits, "\n".join(misfits)
    assert browser.execute_script("return document.documentElement.scrollWidth") <= window["width"]


@pytest.mark.parametrize("page", steps_by_page())
def test_the_picture_is_in_sight_with_the_moves_and_the_code_with_its_button(newcomer, address, page):
    assert_all_steps_fit(newcomer, address, page, LAPTOP)


@pytest.mark.soak(in_ci=["locks"], covering="tall pictures, and an editor with two methods")
@pytest.mark.parametrize("page", steps_by_page())
def test_a_tablet_shows_as_much_as_a_laptop(newcomer, address, page):
    assert_all_steps_fit(newcomer, address, page, TABLET)


# As a reader does, this scrolls down to a move. The run then plays, and its end is reached only afterwards.
PLAY_MOVES = """
  const misfits = [];
  for (const card of document.querySelectorAll("lesson-step:has(.step-turn)")) {
    async function appeared(selector) {
      while (!card.querySelector(selector)) await new Promise((resolve) => setTimeout(resolve, 20));
    }
    await card.ready;
    card.scrollIntoView({ behavior: "instant" });
    card.querySelector(".step-tab[data-part=turn]").click();
    await appeared(".step-viewpoint svg");
    for (const move of card.querySelectorAll(".step-move")) {
      move.scrollIntoView({ block: "center", behavior: "instant" });
      move.click();
      await appeared(".step-playing .step-skip");
      card.querySelector(".step-skip").click();
      await appeared(".step-playing .step-heading");
      const hidden = outOfSight(card, [".step-stage .tp-board svg", ".step-playing .step-heading"]);
      misfits.push(...hidden.map((misfit) => `${card.parentElement.id}, ${move.dataset.move}: ${misfit}`));
    }
  }
  return misfits;
"""
HOLD_RUNS = """
  const player = customElements.get("trace-player").prototype;
  const { rest } = player;
  player.rest = function (round) { if (!this.closest(".step-stage")) rest.call(this, round); };
"""
"""Without motion, a run would be at its end at once. This holds it until the test skips to the end."""


@pytest.mark.soak(in_ci=["locks"], covering="tall pictures, with runs of one round and of several")
@pytest.mark.parametrize("page", steps_by_page())
def test_on_a_phone_a_move_ends_with_its_picture_and_its_verdict_in_sight(newcomer, address, page):
    look(newcomer, width=390, height=664)
    newcomer.set_script_timeout(PATIENCE)
    newcomer.get(f"{address}{page}.html")
    misfits = newcomer.execute_script(OUT_OF_SIGHT + HOLD_RUNS + PLAY_MOVES)
    assert not misfits, "\n".join(misfits)
