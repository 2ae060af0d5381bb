"""A script that does what a step's screen does when a learner pastes a rule and presses Ctrl-R.

Its arguments are the lesson, the exercise and the rule. It prints the file and the points, as `grade --json` does.
"""

import json
import sys
from contextlib import closing

from consensus_lab.course.steps.files import steps_of
from consensus_lab.course.work.folders import Folders
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.tui.course.draft import Draft
from consensus_lab.tui.course.examiner import Examiner


def main(lesson_name: str, exercise: str, rule: str) -> None:
    lesson = find_lesson(lesson_name)
    step = next(step for step in steps_of(lesson).all if step.exercise == exercise)
    folders = Folders.of_user()
    with closing(Examiner(lesson)) as examiner, closing(Draft(lesson, step, folders)) as draft:
        draft.edit(rule)
        assert draft.is_saved, draft.warning
        verdict = examiner.judge(draft.book.runnable(), exercise)
        verdict.store_in(draft.book, folders)
    score = sum(result.earned for result in verdict.results)
    print(json.dumps({"submission": str(draft.book.exercise), "score": score}))


if __name__ == "__main__":
    main(*sys.argv[1:])
