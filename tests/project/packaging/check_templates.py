"""lessons/ has nobody's answers, and no change that has not been adopted.

Only `make check` runs this file. pytest does not collect it by itself, because the tests must pass with answers there.
"""

from consensus_lab.grading.lessons import lessons
from consensus_lab.grading.originals import original_file
from tests.conftest import REPO


def test_each_template_is_the_same_as_its_original():
    originals = {lesson: original_file(lesson.folder) for lesson in lessons()}
    changed = [lesson.name for lesson in originals if lesson.is_changed or lesson.lacks_original]
    assert not changed, (
        f"exercise.py differs from its original in {', '.join(changed)}. If you have changed the lesson itself, run "
        "'consensus-lab lesson adopt lessons/NAME'. If you have answered there, 'consensus-lab learn start NAME' takes "
        "your answers into a copy, and 'consensus-lab learn reset lessons/NAME' then restores the template."
    )
    assert set(originals.values()) == set(original_file(REPO / "lessons" / "NAME").parent.glob("*.py"))


def test_a_lessons_folder_has_no_file_that_the_lesson_does_not_use():
    used = {lesson.folder / name for lesson in lessons() for name in lesson.files}
    secrets = {file for lesson in lessons() for file in lesson.secrets}
    present = {file for lesson in lessons() for file in lesson.folder.glob("[!._]*")}
    assert present - used - secrets == set()
