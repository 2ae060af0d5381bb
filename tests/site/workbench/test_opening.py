"""Where the page of a lesson opens: on the editor, at a place in its handout, or at a project's stage."""

import pytest

from tests.site.chapters.test_first_stages import FIRST_COMMIT
from tests.site.conftest import look
from tests.tools.bench.projects_audit import Attempt

pytestmark = pytest.mark.long

STORED = "return localStorage['consensus-lab:/course/:lesson:06_zab']"
CODE_IN_SIGHT = """
  const frame = document.querySelector(".work code-editor").getBoundingClientRect();
  const inSight = (box) => box.top >= frame.top && box.bottom <= Math.min(frame.bottom, innerHeight);
  const lines = [...document.querySelectorAll(".work .cm-line")];
  return lines.filter((line) => inSight(line.getBoundingClientRect())).map((line) => line.textContent).join("\\n");
"""


def arrive(student, address: str) -> None:
    student.browser.get("about:blank")
    student.browser.get(student.address + address)
    student.find(".work-step[aria-current]")


def test_a_lesson_with_steps_opens_on_its_editor_and_keeps_its_anchors(student):
    browser = student.browser
    arrive(student, "lesson-zab.html")
    assert student.sees(".work code-editor")
    assert "zab.html" in student.find(".work-way a").get_attribute("href")
    assert student.find(".work-state").text == ""  # Python has not been asked for.
    assert not browser.execute_script("return Boolean(ConsensusLab.lesson.bench.engine.started)")
    student.paste("# mine\n" + student.text)
    stored = browser.execute_script(STORED)

    for width, height in ((1366, 650), (390, 664)):
        look(browser, width=width, height=height)
        arrive(student, "lesson-zab.html#hints")
        assert student.until(lambda: student.sees("#panel-handout #hints"))
        browser.execute_script("location.hash = 'how-to-begin'")
        assert student.until(lambda: student.sees("#panel-handout #how-to-begin"))
    assert student.text.startswith("# mine\n")
    assert browser.execute_script(STORED) == stored

    look(browser)
    browser.execute_script("location.hash = 'do&exercise=2'")
    student.until(lambda: "Exercise 2 of" in student.find("#panel-task").text)
    browser.execute_cdp_cmd("Emulation.setEmulatedMedia", {"media": "print"})
    on_paper = [student.find(part).is_displayed() for part in ("#how-to-begin", "#panel-task", ".work code-editor")]
    browser.execute_cdp_cmd("Emulation.setEmulatedMedia", {"media": ""})
    look(browser)
    assert on_paper == [True, False, False]


@pytest.mark.soak_only(ci_runs="test_a_lesson_with_steps_opens_on_its_editor_and_keeps_its_anchors")
def test_a_project_opens_at_its_first_stage_which_leads_to_the_second(student):
    arrive(student, "lesson-commit.html#stage-1")
    first_stage = student.read("#panel-task")
    assert "@message" in first_stage
    assert "ctx.force" not in first_stage
    student.paste(FIRST_COMMIT)
    assert "Passed" in student.run()
    student.click(".work-next")
    assert "Give each of these waits a timer" in student.read("#panel-task")
    student.click("#panel-task a[href$='the-promises']")
    assert student.sees("#handout-the-promises")


def test_a_project_opens_at_its_class_offers_real_servers_and_shows_one_part_at_a_time(student):
    look(student.browser, width=1366, height=650)
    arrive(student, "lesson-log.html#stage-1")
    assert "raise NotImplementedError" in student.until(lambda: student.browser.execute_script(CODE_IN_SIGHT))

    student.paste(Attempt("21", "1").text())
    assert "Passed" in student.run()
    offer = student.read(".work-live")
    assert "consensus-lab zk show --port 0 --log exercise.py:Server" in offer
    assert "the service stops" in offer

    student.click(".work-next")
    assert student.read(".work-parts [aria-current]").endswith("2.1 One server is elected")
    assert "Ping" not in student.read("#panel-task")
    assert "Your code: No leader" in student.until(lambda: student.find(".work-first-failure").text)
    student.click(".work-more")
    assert "2.1 A question" in student.read(".work-hint")
    student.paste(Attempt("21", "2.1").text())
    assert "On to part 2.2" in student.run()
    assert not student.all(".work-hint")
    student.click(".work-watch-failure")
    assert student.find("#panel-board svg")
    student.click(".work-why")
    assert "No leader" in student.read(".work-verdict")

    student.visit("lesson-log")
    ticks = [part.text.split()[0][0] for part in student.all(".work-parts li")]
    assert ticks == ["✓", "·", "·", "·"]
    assert "Ping(epoch, last)" in student.read("#panel-task")
    assert "FollowMe" not in student.read("#panel-task")
    look(student.browser)
