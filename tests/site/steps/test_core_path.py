"""A newcomer walks the core path in a browser, with a wrong move at every turn and a wrong rule in every exercise."""

import pytest

from consensus_lab.grading.lessons import Lesson
from consensus_lab.steps.files import Step, core_path, steps_of
from consensus_lab.steps.methods import starting_method
from consensus_lab.steps.own_rules import own_boards
from consensus_lab.turns.files import load_turn
from tests.site.steps.learner import Place, StepOnPage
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
        assert not card.shows_its_rule
        card.click("button.tp-answer")


def take_the_turn(card: StepOnPage, step: Step) -> None:
    assert not card.shows_its_rule
    if step.story:
        card.click(".step-story .step-onward")
    card.find(".step-viewpoint svg")
    turn = load_turn(step.turn)
    verdicts = (card.move(move.name) for move in turn.moves if not move.is_protocols)
    assert any(verdict.startswith("✗ This move can") for verdict in verdicts)
    assert card.find(".step-stage .tp-board svg")
    assert card.move(turn.protocols_move.name).startswith("✓ This is the protocol's move.")


def write_the_rule(card: StepOnPage, lesson: Lesson, step: Step) -> None:
    if step.story or step.turn:
        card.click(".step-onward")
    assert card.text == starting_method(lesson, step).rstrip()
    assert card.run().startswith("✗ Your rule fails a test." if step.start else "Not written yet")
    assert not card.all(".step-onward")
    if step.start:
        card.find(".step-failed svg")

    card.write(lesson.solution(step.exercise_in(lesson)).rule)
    assert card.run().startswith("✓ Your rule passes all")
    if step.replayed_story:
        card.find(".step-result .tp-board svg")


def take_the_step(browser, lesson: Lesson, step: Step) -> None:
    card = StepOnPage(browser, step.name)
    if step.story:
        answer_the_story(card)
    if step.turn:
        take_the_turn(card, step)
    if step.exercise:
        write_the_rule(card, lesson, step)
    if step.turn or step.exercise:
        card.click(".step-onward")
    assert card.shows_its_rule == bool(step.rule)


def run_my_protocol(browser, lesson: Lesson) -> None:
    ending = Place(browser, f"#run-my-{lesson.short}")
    rule_count = sum(bool(step.exercise) for step in steps_of(lesson).main)
    assert ending.read(".step-words") == "All of these rules are yours, and they pass their tests."
    assert len(ending.all("[data-state=passed]")) == rule_count
    assert ending.read(".step-run-mine") == own_boards(lesson)[0].offer
    ending.click(".step-run-mine")
    ending.find(".step-own .lab-side")
    assert "with your rules" in ending.find(".step-own figure").get_property("textContent")
    ending.click(".step-own .tp-do-step")
    player = ending.find(".step-own trace-player:not([data-round='0'])")
    assert player.get_attribute("data-branches") == "1", "letting a run go on does not branch it"


def test_a_newcomer_gets_from_the_tour_to_their_own_paxos(newcomer, address):
    page = Place(newcomer, "body")
    newcomer.get(f"{address}index.html")
    take_the_tour(page)
    first, *_, last = core_path()
    assert own_boards(last)[0].offer == "Run my Paxos"
    for lesson in core_path():
        until(lambda chapter=f"{lesson.short}.html": chapter in newcomer.current_url)
        steps = steps_of(lesson).main
        for number, step in enumerate(steps):
            if lesson == first and number == len(steps) // 2:
                newcomer.refresh()  # The ending shows whether the work so far has survived this.
            take_the_step(newcomer, lesson, step)
        run_my_protocol(newcomer, lesson)
        if lesson != last:
            page.click(".md-footer__link--next")
