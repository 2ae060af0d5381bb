"""A newcomer who starts at ZooKeeper walks from the first znode to their own lock, and errs once wherever they can."""

import pytest
from selenium.webdriver.common.keys import Keys

from consensus_lab.course.steps.files import CourseStep
from consensus_lab.course.steps.units import unit_named
from tests.site.conftest import drain, look
from tests.site.steps.learner import LAPTOP, Place, StepOnPage
from tests.site.steps.test_core_path import answer_the_story, take_the_turn, write_the_rule
from tests.site.waiting import until

pytestmark = pytest.mark.long

PASTE_INTO_SHELL = """
  const clipboardData = new DataTransfer();
  clipboardData.setData("text/plain", arguments[1]);
  arguments[0].dispatchEvent(new ClipboardEvent("paste", { clipboardData, cancelable: true }));
"""


def try_the_shell(card: StepOnPage, step: CourseStep) -> None:
    assert "znodes" in card.read(".shell-welcome")
    card.press("create /app hello world\n")
    assert "needs quotes" in card.read(".shell-refused")
    for count, command in enumerate(step.shell, 2):
        assert command in card.read(".step-words")
        card.press(Keys.ENTER)
        card.find(f"tree-shell[data-commands='{count}']")
    card.find(".step-tab[data-done]")
    card.press("create ")
    card.browser.execute_script(PASTE_INTO_SHELL, card.find("input"), "/mine x\rset /mine <b>bold</b>\r\n")
    card.find(f"tree-shell[data-commands='{len(step.shell) + 3}']")
    assert [field.text for field in card.all("tr:has(mark) th")] == ["mzxid", "mtime", "version", "dataLength"]
    assert "<b>bold</b>" in card.find(".shell-tree").get_property("textContent")
    card.click(".step-onward")


def take_the_unit(browser, name: str) -> None:
    until(lambda: f"{name}.html" in browser.current_url)
    steps = unit_named(name).main
    for number, (lesson, step) in enumerate(steps, 1):
        card = StepOnPage(browser, step.name)
        assert card.numbers(".step-place") == [number, len(steps)]
        if step.shell:
            try_the_shell(card, step)
        if step.story:
            answer_the_story(card)
        if step.turn:
            take_the_turn(card, step, errs=True)
        if step.exercise:
            assert [label.text for label in card.all(".step-side")] == (
                ["In the store"] if step.side == "store" else []
            )
            write_the_rule(card, lesson, step, errs=True)


def let_python_fail_once(card: Place) -> None:
    """On a very busy computer, the page may give up on Python. The run then stays where it is."""
    picture = card.read(".trial-picture")
    card.browser.execute_script(
        """const { prototype } = ConsensusLab.Python, { ask } = prototype;
        const silence = Object.assign(new Error("No reply."), { died: "silent" });
        prototype.ask = async () => { prototype.ask = ask; throw silence; };"""
    )
    card.click(".trial-next")
    card.find(".trial-restart")
    assert card.read(".trial-next") == "Try again"
    assert card.read(".trial-picture") == picture


def run_my_lock(card: Place) -> None:
    card.click(".trial .step-words")
    until(lambda: card.numbers(".system-count")[:2] == [3, 3])
    results = {
        "Play the simulation": "c1 holds the lock",
        "Kill the holder": "c2 now holds the lock",
        "Kill the leader": "c2 still holds the lock",
        "Lose a reply": "Thanks to your rule stand_in_line()",
        "Pause the holder": "c3 holds the lock",
        "Wake c2 up": "your rule takes() rejected",
        "Release the lock": "have survived",
    }
    for action, result in results.items():
        assert card.read(".trial-next.step-primary") == action
        if action == "Kill the leader":
            let_python_fail_once(card)
        card.click(".trial-next")
        assert result in card.read(".trial .step-heading")
        assert not card.out_of_sight(".trial-picture", ".trial-next")
    assert "have not passed" not in card.read(".trial .step-words")
    assert not Place(card.browser, "#run-my-locks").all(".step-rules li"), "this card lists the rules already"
    assert "stand_in_line, before, takes" in card.read(".trial .step-words")
    assert "zk show --lock --peer progress-" in card.read(".system-real pre code")


def a_syntax_error_is_not_my_rule(browser, card: Place) -> None:
    StepOnPage(browser, "paused-holder").write("def takes(self, write):\n    return write.token >=")
    # When the card comes into sight, it drops the run of the earlier rule and shrinks, so a click could miss it.
    browser.execute_script("arguments[0].scrollIntoView({behavior: 'instant'})", card.find(".system-picture"))
    card.find(".system-part [data-state=broken]")
    until(lambda: card.numbers(".system-count")[:2] == [2, 3])


@pytest.mark.soak_only(
    ci_runs="test_a_newcomer_gets_from_the_tour_to_their_own_protocol",
    in_file="tests/site/steps/test_core_path.py",
    cases=["brisk"],
)
@pytest.mark.parametrize("pace", ["brisk", "thorough"])
def test_a_newcomer_gets_from_the_first_znode_to_their_own_lock(newcomer, address, pace):
    look(newcomer, **LAPTOP)
    page = Place(newcomer, "body")
    newcomer.get(f"{address}index.html")
    page.click(".home-words .md-button")
    take_the_unit(newcomer, "tree")

    newcomer.get(f"{address}index.html")
    assert page.read(".path-progress").startswith("1 of")
    assert "sessions.html" in page.find(".home-continue").get_attribute("href")
    page.click(".home-continue")
    for name in ("sessions", "watches"):
        if pace == "thorough":
            take_the_unit(newcomer, name)
        page.click(f"#run-my-{name} .step-next")
    take_the_unit(newcomer, "locks")
    card = Place(newcomer, "#run-my-lock")
    run_my_lock(card)
    a_syntax_error_is_not_my_rule(newcomer, card)

    card.click(".step-more > summary")
    card.click("a[href='locks.html#your-lock-at-work']")
    page.find("#your-lock-at-work")
    card.find("a[href='in-practice.html']")
    card.click(".step-next")
    page.find(".md-footer__link--prev[href='locks.html']")


@pytest.mark.soak_only(ci_runs="test_a_phone_opens_the_shell_and_a_lessons_editor_without_python")
def test_the_shell_has_the_keyboard_whether_or_not_its_scripts_are_cached(newcomer, address):
    look(newcomer, **LAPTOP)
    for _ in range(2):
        newcomer.get("about:blank")
        newcomer.get(f"{address}tree.html#step-first-znode")
        assert StepOnPage(newcomer, "first-znode").find("input") == newcomer.switch_to.active_element


def test_a_phone_opens_the_shell_and_a_lessons_editor_without_python(newcomer, address):
    look(newcomer, width=390, height=844)
    page = Place(newcomer, "body")
    newcomer.get(f"{address}lesson-znodes.html#do&exercise=1")
    page.find(".work-answer")
    page.click(".work-head a[href^='tree.html']")
    StepOnPage(newcomer, "first-znode").click("input")
    assert not [url for url in drain(newcomer)[1] if url.endswith(("manifest.json", ".tgz"))]
