"""Makes a teacher's changes to a template part of the course.

`grading.originals` states which file is a lesson's template.
"""

from __future__ import annotations

from pathlib import Path

from consensus_lab.grading.findings import PROBE
from consensus_lab.grading.grade import grade_text
from consensus_lab.grading.lessons import PATH, Lesson, lesson_in
from consensus_lab.grading.originals import original_file
from consensus_lab.grading.projects.project_check import graded
from consensus_lab.grading.workbook import Workbook, writing
from consensus_lab.language.bad_input import BadInput
from consensus_lab.whole_files import write_whole

NOT_BLANK = (
    "{file} was not adopted, because students would get an answer with it: {names}. Take that code out in your "
    "editor, because a reset would also undo your other changes there, and run this command again"
)


def adopt(folder: Path) -> None:
    """Make the exercise.py in a folder of lessons/ its lesson's original. Raises BadInput unless the file is blank."""
    file = folder / "exercise.py"
    as_written = lesson_in(folder)  # Such a lesson is read without its original.
    if as_written is None or not as_written.folder.with_name(PATH).is_file():
        raise BadInput(f"{folder} is not a lesson in the course's lessons/. No other lesson needs to be adopted")
    if Workbook(Lesson(as_written.folder), file).is_inside_package:
        raise BadInput(f"{folder} is inside the installed package. Name the lesson's folder in your lessons/ instead")
    answered = _answered_exercises(as_written)
    if answered:
        raise BadInput(NOT_BLANK.format(file=file, names=", ".join(answered)))
    original = original_file(as_written.folder)
    with writing(original):
        if original.is_file() and original.read_bytes() != file.read_bytes():
            Workbook(Lesson(as_written.folder), file).back_up(original)
        original.parent.mkdir(exist_ok=True)
        write_whole(original, file.read_bytes())


def _answered_exercises(lesson: Lesson) -> list[str]:
    """Grade a template. An attempt at a project that earns no points can't be told from starting code."""
    lesson.parsed("exercise.py")  # This raises BadInput with the line of a syntax error.
    if lesson.is_project:
        report = graded(lesson, None)
        answered = [result for result in report.results if result.earned]
    else:
        report = grade_text(lesson, f"{lesson.read('exercise.py')}\n{PROBE} = True\n", explain=False)
        # A wrong rule is an answer, too. Its tests fail, but not with the exercise's question.
        failed = [result for result in report.results if result.status == "fail"]
        wrong = [result for result in failed if result.written and not result.has_leftover_raise]
        answered = [result for result in report.results if result.earned] + wrong
    if report.errors:
        raise BadInput(f"{lesson.folder / 'exercise.py'} was not adopted, because it does not load: {report.errors[0]}")
    return list(dict.fromkeys(result.exercise for result in answered))
