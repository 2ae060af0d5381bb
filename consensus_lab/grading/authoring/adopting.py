"""Makes a teacher's changes to a template part of the course.

`grading.originals` states which file is a lesson's template.
"""

from pathlib import Path

from consensus_lab.grading.authoring.readiness import answered_exercises
from consensus_lab.grading.lessons import PATH, Lesson, lesson_in
from consensus_lab.grading.originals import original_file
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
    answered = answered_exercises(as_written, even_wrongly=True)
    if answered:
        raise BadInput(NOT_BLANK.format(file=file, names=", ".join(answered)))
    original = original_file(as_written.folder)
    with writing(original):
        if original.is_file() and original.read_bytes() != file.read_bytes():
            Workbook(Lesson(as_written.folder), file).back_up(original)
        original.parent.mkdir(exist_ok=True)
        write_whole(original, file.read_bytes())
