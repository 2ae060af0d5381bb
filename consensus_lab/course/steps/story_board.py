"""Opens a free board for a lesson that brings its own protocol, for which `own_rules` knows no board.

The board has the nodes of the story that the lesson's last main step replays.
"""

from dataclasses import replace

from consensus_lab.course.steps.exercise_code import ExerciseCode
from consensus_lab.course.steps.files import CourseStep, Steps
from consensus_lab.course.steps.replay import replay
from consensus_lab.grading.workbook import Workbook
from consensus_lab.language.sentences import tr
from consensus_lab.scenarios.free.boards import without_script
from consensus_lab.scenarios.scenario import Scenario


def written_step(book: Workbook, steps: Steps) -> CourseStep | None:
    """The last main step that has both a story and a rule of the learner's."""
    code = ExerciseCode(book.lesson, book.text)
    for step in reversed(steps.main):
        if step.exercise and step.replayed_story and code.written_rules(step.exercise):
            return step
    return None


def board_of_story(book: Workbook, step: CourseStep) -> Scenario:
    """The nodes of a step's story without its script, and with the learner's class. Raises BadInput."""
    run = replay(book.lesson, step, book.exercise)
    assert run is not None
    board = without_script(run.deck.start.cast)
    rules = tr(", ").join(book.lesson.exercise_named(step.exercise).rules)
    title = tr("{protocol} with your rules ({rules})", protocol=book.lesson.title, rules=rules)
    return replace(board, title=title)
