"""Walks the path in a real terminal: from an empty profile, through the tour, to the learner's own servers. A second
walk begins at ZooKeeper, and leads to the lock. tests/project/compatibility/test_students_way.py takes the two visits.

The units' steps drive a walk, and it takes the default choice at every ending. A thorough learner reads every page,
makes a wrong move at every turn, and runs a wrong rule in every exercise. Once, the program is killed in mid-line.
"""

from collections.abc import Iterator
from contextlib import closing

import pytest

from consensus_lab.board.tour import tour_stops
from consensus_lab.course.steps.files import CourseStep, steps_of
from consensus_lab.course.steps.own_rules import board_for
from consensus_lab.course.steps.path import path_lessons, path_units
from consensus_lab.course.steps.units import unit_named
from consensus_lab.course.work.opening import workbook_of
from consensus_lab.grading.lessons import Lesson
from consensus_lab.tui.course.progress import has_rule
from consensus_lab.zookeeper.teaching.own_server.parts import RULES
from tests.tui.course.terminal_learner import Learner, take_the_step

pytestmark = pytest.mark.long


@pytest.fixture
def learner(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Learner]:
    folder = tmp_path_factory.mktemp("tmux")  # The path of a socket must be short.
    with closing(Learner(folder, will_be_killed=True)) as learner:
        yield learner


def take_the_tour(learner: Learner) -> None:
    learner.sees("Enter", "tour")
    stops = tour_stops()
    for number in range(1, len(stops) + 1):
        learner.press("Enter", f" {number}/{len(stops)}")
    learner.press("Enter", "Enter: begin the steps")


def take_the_lesson(learner: Learner, lesson: Lesson, *, is_thorough: bool, is_whole: bool) -> list[CourseStep]:
    """Go to a lesson's ending, either through all of its steps or only as far as its first rule. Return those steps."""
    steps = list(steps_of(lesson).main)
    first_rule = next(index for index, step in enumerate(steps) if has_rule(step, lesson))
    taken = steps if is_whole else steps[: first_rule + 1]
    for step in taken:
        take_the_step(learner, lesson, step, is_thorough)
    if taken != steps:
        learner.sees(f"step {len(taken) + 1} of {len(steps)}")
        learner.press("Escape", "n to the end")
        learner.terminal.keys("n")
    if unit_named(lesson.name).diagram:
        learner.sees(unit_named(lesson.name).diagram.title)
        learner.terminal.keys("Enter")
    learner.sees("What next?")
    assert workbook_of(lesson).passed == {step.exercise for step in taken if step.exercise}, "`learn` sees the work"
    return taken


def run_my_protocol(learner: Learner, lesson: Lesson) -> None:
    learner.sees(f"Enter: {board_for(lesson, None).offer}")
    learner.press("Enter", "with your rules", "esc: back to the steps")
    if lesson == path_lessons()[0]:
        learner.press("s", "Submit which request?")
        learner.press("1", " 1/1")
        learner.press("Right", " 2/2")
    learner.press("Escape", "Enter: Go on to")


@pytest.mark.soak_only(
    ci_runs="test_a_student_repairs_rules_runs_them_on_real_servers_and_hands_them_in",
    in_file="tests/project/compatibility/test_students_way.py",
    cases=["brisk"],
)
@pytest.mark.parametrize("pace", ["brisk", "thorough"])
def test_a_beginner_gets_from_an_empty_profile_to_the_own_zookeeper(learner: Learner, pace: str):
    lessons = [unit.whole_lesson for unit in path_units() if unit.whole_lesson]
    take_the_tour(learner)
    written = set()
    for lesson in lessons:
        learner.terminal.keys("Enter")
        is_thorough = pace == "thorough" or lesson == lessons[0]
        taken = take_the_lesson(learner, lesson, is_thorough=is_thorough, is_whole=is_thorough or lesson == lessons[-1])
        written |= {(lesson.name, step.exercise) for step in taken}
        if lesson != lessons[-1]:
            run_my_protocol(learner, lesson)

    learner.sees("Enter: Run my ZooKeeper", "q leave")
    own_rules = [rule for rule in RULES if (rule.lesson, rule.exercise) in written]
    learner.press("Enter", "Enter: visit", f" {len(own_rules)} of ", f" {len(RULES)} rules")
    learner.press("q", "What next?")


@pytest.mark.soak_only(
    ci_runs="test_a_student_repairs_rules_runs_them_on_real_servers_and_hands_them_in",
    in_file="tests/project/compatibility/test_students_way.py",
)
def test_a_programmer_gets_from_the_start_page_to_the_own_lock(learner: Learner):
    learner.sees("9 · The tree (or begin here)")
    learner.terminal.keys("9")
    for unit in map(unit_named, ("tree", "sessions", "watches", "locks")):
        learner.terminal.keys("Enter")
        for lesson, step in unit.main:
            take_the_step(learner, lesson, step, is_thorough=True)
        learner.sees("What next?", "Enter: Run my lock" if unit.name == "locks" else "Enter: Go on to")
        assert all(step.exercise in workbook_of(lesson).passed for lesson, step in unit.main if step.exercise)
