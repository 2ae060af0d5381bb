"""After the main steps, the learner's protocol runs, although the lesson's other exercises are still blank."""

import pytest

from consensus_lab.course.steps.files import steps_of
from consensus_lab.course.steps.methods import method_in, with_method
from consensus_lab.course.steps.own_rules import own_board
from consensus_lab.course.steps.units import units
from consensus_lab.grading.lessons import lessons
from consensus_lab.grading.workbook import start
from consensus_lab.kernel import Process
from consensus_lab.user_code.user_modules import load_module

WHOLE_LESSONS = [unit.whole_lesson for unit in units() if unit.whole_lesson in lessons()]
"""Their steps end on a free board. ZooKeeper's units end on real servers instead."""
FIRST_ATTEMPTS = {"UncertainParticipant"}
"""The rules that a later step replaces. In three-phase commit, a timeout ends up starting the election of a backup."""


@pytest.mark.parametrize("lesson", WHOLE_LESSONS, ids=lambda each: each.short)
def test_the_rules_of_the_main_steps_run_with_the_librarys_other_rules(lesson, tmp_path):
    book = start(lesson, tmp_path)
    written = {step.exercise for step in steps_of(lesson).main if step.exercise}
    for name in written:
        book.write(with_method(book.text, lesson, name, method_in(lesson.read("solution.py"), name)))
    processes = own_board(book).cast.processes.values()
    running = {base.__name__ for process in processes for base in type(process).__mro__}
    # A step's exercise may also be a prediction, which is no rule of a node.
    classes = vars(load_module(lesson.folder / "solution.py"))
    rules = {name for name in written if issubclass(classes[name], Process)}
    assert running & {exercise.name for exercise in lesson.exercises} == rules - FIRST_ATTEMPTS
