"""A newcomer walks from the tour to their own Paxos, in a laptop's window.

test_laptop.py plays every wrong move, and tests/course/steps/ runs every faulty rule, so this tries only one of each in
a lesson. test_own_zookeeper.py has the end of the path.
"""

import pytest

from consensus_lab.course.steps.files import CourseStep, steps_of
from consensus_lab.course.steps.methods import starting_method
from consensus_lab.course.steps.own_rules import own_boards
from consensus_lab.course.turns.files import load_turn
from consensus_lab.grading.lessons import Lesson, find_lesson
from tests.site.conftest import look
from tests.site.steps.learner import LAPTOP, VERDICT, Place, StepOnPage
from tests.site.waiting import until

pytestmark = pytest.mark.long


def take_the_tour(page: Place) -> None:
    for _ in range(40):  # more than the tour has rounds
        if page.all(".tour-end"):
            break
        page.click(".tour-next")
    page.click(".tour-end .md-button")


def answer_the_story(card: StepOnPage) -> None:
    """Only a step without a turn asks its story's question, and not every story has one."""
    card.find(".step-story .tp-board svg")
    if card.all(".tp-answer"):
        card.click("button.tp-answer")


def take_the_turn(card: StepOnPage, step: CourseStep, *, errs: bool) -> None:
    if step.story:
        card.click(".step-story .step-onward")
    card.find(".step-viewpoint svg")
    turn = load_turn(step.turn)
    if errs:
        verdicts = (card.move(move.name) for move in turn.moves if not move.is_protocols)
        assert any(verdict.startswith("✗") for verdict in verdicts)
    assert card.move(turn.protocols_move.name).startswith("✓")


def write_the_rule(card: StepOnPage, lesson: Lesson, step: CourseStep, *, errs: bool) -> None:
    if step.story or step.turn:
        card.click(".step-onward")
    assert card.text == starting_method(lesson, step).rstrip()
    if errs:
        assert card.run().startswith("✗")
        assert not card.all(".step-onward")
        card.find(".step-result .step-failed svg")
        assert not card.out_of_sight("code-editor", VERDICT, ".step-result-title")

    card.write(lesson.solution(step.exercise_in(lesson)).rule)
    assert card.run().startswith("✓")
    if step.replayed_story:
        run = card.find(".step-result:has(.tp-board svg)").rect
        verdict = card.find(VERDICT).rect
        assert (run["x"], run["y"]) == pytest.approx((verdict["x"], verdict["y"] + verdict["height"]), abs=1)
        until(lambda: not card.out_of_sight(VERDICT, ".step-result .tp-board svg"))
    else:
        assert not card.out_of_sight("code-editor", VERDICT)


def take_the_step(browser, lesson: Lesson, step: CourseStep, *, errs: bool) -> None:
    card = StepOnPage(browser, step.name)
    main = steps_of(lesson).main
    assert card.numbers(".step-place") == [main.index(step) + 1, len(main)]
    if step.story:
        answer_the_story(card)
    if step.turn:
        take_the_turn(card, step, errs=errs)
    if step.exercise:
        write_the_rule(card, lesson, step, errs=errs)
    card.click(".step-onward")
    has_skipped_nothing = "return document.activeElement.previousElementSibling.id === arguments[0]"
    assert browser.execute_script(has_skipped_nothing, f"step-{step.name}")


def run_my_protocol(browser, lesson: Lesson) -> None:
    ending = Place(browser, f"#run-my-{lesson.short}")
    rule_count = sum(bool(step.exercise) for step in steps_of(lesson).main)
    ending.find("li[data-state=passed]")
    assert len(ending.all("li[data-state=passed]")) == rule_count
    assert ending.read(".step-run-mine") == own_boards(lesson)[0].offer
    ending.click(".step-run-mine")
    ending.find(".step-own .lab-side")
    assert "with your rules" in ending.find(".step-own figure").get_property("textContent")
    ending.click(".step-own .tp-do-step")
    player = ending.find(".step-own trace-player:not([data-round='0'])")
    assert player.get_attribute("data-branches") == "1", "letting a run go on does not branch it"


def take_the_lesson(browser, lesson: Lesson) -> None:
    until(lambda: f"{lesson.short}.html" in browser.current_url)
    steps = steps_of(lesson).main
    first_with_all_parts = next(step for step in steps if step.turn and step.start)
    for step in steps:
        take_the_step(browser, lesson, step, errs=step == first_with_all_parts)
    run_my_protocol(browser, lesson)


@pytest.mark.soak(in_ci=["two-phase-commit"], covering="the tour, a whole lesson, and the way on to Paxos")
@pytest.mark.parametrize("last_lesson", ["two-phase-commit", "paxos"])
def test_a_newcomer_gets_from_the_tour_to_their_own_protocol(newcomer, address, last_lesson):
    look(newcomer, **LAPTOP)
    newcomer.get(f"{address}index.html")
    take_the_tour(Place(newcomer, "body"))
    take_the_lesson(newcomer, find_lesson("two-phase-commit"))

    newcomer.refresh()
    ending = Place(newcomer, "lesson-ending")
    ending.click(".step-words")
    ending.find("li[data-state=passed]")
    assert not ending.all("li[data-state]:not([data-state=passed])")
    assert not ending.all(".step-remaining a"), "further exercises are no missing work"
    assert ending.numbers(".step-points") == [20, 20]
    assert "three-phase-commit.html" in ending.find(".step-next").get_attribute("href")
    ending.click("a.step-link")  # This skips three-phase commit.
    until(lambda: "paxos.html" in newcomer.current_url)
    if last_lesson == "paxos":
        take_the_lesson(newcomer, find_lesson("paxos"))
        assert "election.html" in ending.find(".step-next").get_attribute("href")
