"""Whatever run a learner sees after a failed test, it ends in harm, and all that it says is true.

The wrong rules are those that `lesson check` tries: the authors' own, the protocols' variants, and generated mutants.
"""

import re

import pytest

from consensus_lab.course.steps.files import steps_of
from consensus_lab.course.steps.harm import search_for_harm
from consensus_lab.course.steps.methods import with_method
from consensus_lab.course.steps.replay import replay
from consensus_lab.course.steps.searchable import can_search
from consensus_lab.grading.authoring.lesson_check import with_answers
from consensus_lab.grading.lessons import lessons
from consensus_lab.grading.workbook import start
from consensus_lab.plugins.stand_ins import StandIn
from consensus_lab.scenarios.claims import read_claim
from consensus_lab.scenarios.replay import recorded_scenario
from consensus_lab.sim import Deliver
from tests.grading.failures import exercises_with_code, wrong_rules

STEPS = {
    f"{lesson.short}/{step.name}": (lesson, step)
    for lesson in lessons()
    for step in steps_of(lesson).all
    if step.exercise in exercises_with_code(lesson)
    and (step.replayed_story or can_search(lesson, step.exercise_in(lesson)))
}
REASSURANCE = re.compile("has held|gets past|play out as written")
VIOLATED = re.compile(r"This violates (\S+) \(")
QUORUM_REASONS = {
    r"(?P<who>\w+) has a quorum of ACKs, and commits (?:.* )?(?P<what>\d+\.\d+)": ("ACK", lambda ack: ack.zxid),
    r"(?P<who>\w+) learns that a quorum has elected (?P<what>\w+)": (
        "Notification",
        lambda heard: heard.vote.candidate,
    ),
    r"(?P<who>\w+) counts enough votes, and learns that (?P<what>\w+)": ("Accepted", lambda vote: vote.value),
}
"""The captions that give a quorum as a reason. Each has the class of the messages that count, and what they are for."""


def false_reasons(deck) -> list[str]:
    """The captions that claim a quorum, although the node has not received the messages of one."""
    false = []
    for at in range(1, deck.last + 1):
        choices = [step.choice for step in deck.steps[: deck.cursor_of(at)]]
        for pattern, (kind, subject_of) in QUORUM_REASONS.items():
            for reason in re.finditer(pattern, deck.sentence(at)):
                received = [each for each in choices if isinstance(each, Deliver) and each.to == reason["who"]]
                counted = [each for each in received if type(each.message).__name__ == kind]
                senders = {each.sender for each in counted if str(subject_of(each.message)) == reason["what"]}
                node = deck.start.cast.processes[reason["who"]]
                if kind == "Notification" and deck.world(at).processes[reason["who"]].candidate == reason["what"]:
                    senders.add(reason["who"])  # A server counts its own vote without a message.
                quorum = node.accept_quorum if kind == "Accepted" else node.quorum
                if not quorum.reached(senders):
                    false.append(reason[0])
    return false


def untruths(run, step, end) -> list[str]:
    """What is wrong with this run as the picture of a failed rule. `end` is its last world, by another route."""
    deck = run.deck
    ending = deck.slide(deck.last)
    problems = false_reasons(deck)
    if REASSURANCE.search(f"{ending.sentence} {ending.narration}"):
        problems.append(f"it ends with reassurance: {ending.narration}")
    if any(isinstance(process, StandIn) for process in end.cast.processes.values()):
        problems.append("it has stand-ins")
    if any(re.search("receives (Call|Age) ", deck.sentence(at)) for at in range(deck.last + 1)):
        problems.append("it takes an order of the test for a client's message")
    if not (ending.scene.alarm or ending.narration):
        problems.append("its last picture names no harm")

    if named := VIOLATED.search(run.harm):
        claims = (*deck.start.cast.invariants, *deck.start.cast.eventually)
        if named[1] not in {violation.invariant.name for violation in end.violations(claims)}:
            problems.append(f"{named[1]} holds at its end")
    elif run.is_stuck and read_claim(step.goal).holds(end):
        problems.append("it is not stuck")
    return problems


@pytest.mark.soak(
    in_ci=[
        "two-phase-commit/in-doubt",
        "three-phase-commit/decide-alone",
        "znodes/check-the-version",
        "watches/miss-nothing",
    ],
    covering="a missed goal, a story that stalls, a part of the server, and a recipe",
)
@pytest.mark.parametrize("name", STEPS)
def test_every_run_beside_a_failed_test_ends_in_harm_that_is_true(name, tmp_path):
    lesson, step = STEPS[name]
    exercise = step.exercise_in(lesson)
    problems = []
    for number, answer in enumerate(answer for answer in wrong_rules(lesson) if answer.exercise == exercise.name):
        book = start(lesson, tmp_path / str(number) / lesson.name)
        book.write(with_answers(lesson, [answer]))
        story = replay(lesson, step, book.exercise)
        if story and story.is_stuck:
            problems += [(answer.what, problem) for problem in untruths(story, step, story.deck.world(story.deck.last))]
        elif (story and story.shows_harm) or can_search(lesson, exercise):
            found = search_for_harm(book, exercise)  # It begins with the story, and saves what it finds.
            assert found.run or not (story and story.shows_harm), answer.what
            if found.run:
                saved = recorded_scenario(found.trace).perform()
                assert len(saved.trace) == len(found.run.deck.steps), answer.what
                problems += [(answer.what, problem) for problem in untruths(found.run, step, saved.end)]
    assert problems == []


@pytest.mark.long
def test_a_server_that_joins_without_a_quorum_is_not_said_to_have_heard_one(tmp_path):
    lesson, step = STEPS["election/joining"]
    mistake = "without the condition self.is_established(heard, self.out_of_election"
    book = start(lesson, tmp_path / lesson.name)
    book.write(with_answers(lesson, [next(answer for answer in wrong_rules(lesson) if mistake in answer.what)]))
    deck = search_for_harm(book, step.exercise_in(lesson)).run.deck
    assert "joins" in deck.sentence(deck.last)
    assert false_reasons(deck) == []


@pytest.mark.long
def test_a_missed_goal_is_told_without_its_name_and_the_picture_turns_to_the_stuck_node(tmp_path):
    lesson, step = STEPS["two-phase-commit/in-doubt"]
    book = start(lesson, tmp_path / lesson.name)
    asks_once = "def inquire(self, reason, ctx):\n    self.ask(DecisionRequest(self.tx), ctx)\n"
    book.write(with_method(book.text, lesson, step.exercise, asks_once))
    found = search_for_harm(book, step.exercise_in(lesson))
    ending = found.run.deck.slide(found.run.deck.last)
    assert found.sentence.startswith("p1 has not decided.")
    assert found.sentence in ending.narration
    assert "AC5" not in found.sentence
    assert ending.scene.board.thought.node == "p1"
