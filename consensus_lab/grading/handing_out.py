"""Says what students get from a lesson's folder, wherever that could surprise the teacher who hands it out."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from pathlib import Path

from consensus_lab.grading.lessons import Lesson, is_secret
from consensus_lab.grading.originals import code_put_aside, is_taken_as_shipped
from consensus_lab.grading.workbook import relative_to_cwd
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.command_lines import shell_word
from consensus_lab.language.escaping import one_line, shortened
from consensus_lab.language.sentences import tr
from consensus_lab.scenarios.user_files import read_text

REWORDED = "{file} is handed out as you wrote it, because only its comments, docstrings or questions have changed."
LEFT_OUT = (
    "The changes in {file} are left out, because they may be answers. If they are meant for students, adopt them and "
    "build again: {command}"
)
NO_ORIGINAL = (
    "{file} has no original with the same exercises, so it is handed out as it is, with any answers in it. To give it "
    "one, run: {command}"
)
UNUSED = "{file} is left out, because neither the lesson's template nor its tests or steps use it."


def notes_on(lessons: Iterable[Lesson]) -> Iterator[str]:
    """Yield a sentence on each file of these lessons that differs from what the course has shipped or adopted."""
    for lesson in lessons:
        if is_taken_as_shipped(lesson.folder):
            continue
        file = relative_to_cwd(lesson.folder / "exercise.py")
        if lesson.lacks_original:
            yield tr(NO_ORIGINAL, file=file, command=_command_to_adopt(lesson))
        elif lesson.template == lesson.original:
            yield tr(LEFT_OUT, file=file, command=_command_to_adopt(lesson))
            yield from _on_code_in_comments(lesson)
        elif lesson.is_changed:
            yield tr(REWORDED, file=file)
        for unused in unused_files(lesson):
            yield tr(UNUSED, file=relative_to_cwd(unused))


def _on_code_in_comments(lesson: Lesson) -> list[str]:
    """A teacher who has only added comments would not know why they are left out."""
    try:
        comments = code_put_aside(read_text(lesson.folder / "exercise.py"), lesson.read("exercise.py"))
    except BadInput:
        return []
    return [tr("This looks like code: {text}", text=shortened(one_line(comments[0])))] if comments else []


def _command_to_adopt(lesson: Lesson) -> str:
    return f"consensus-lab lesson adopt {shell_word(relative_to_cwd(lesson.folder))}"


def unused_files(lesson: Lesson) -> list[Path]:
    """The code that lies in a built-in lesson's folder without belonging to it, such as helpers.py or exercise.py~."""
    if lesson.original is None:
        return []
    own_files = lesson.files
    files = filter(Path.is_file, sorted(lesson.folder.glob("*.py*")))
    return [file for file in files if file.name not in own_files and not is_secret(file.name)]
