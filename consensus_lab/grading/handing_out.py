"""Says what students get from a lesson's folder, wherever that could surprise the teacher who hands it out."""

from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path

from consensus_lab.grading.lessons import Lesson
from consensus_lab.grading.originals import code_put_aside, is_taken_as_shipped
from consensus_lab.grading.workbook import relative_to_cwd
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.command_lines import shell_word
from consensus_lab.language.escaping import one_line, shortened
from consensus_lab.language.sentences import tr
from consensus_lab.user_code.user_files import read_text

REWORDED = "{file} is handed out as you wrote it, because only its comments, docstrings or questions have changed."
LEFT_OUT = (
    "The changes in {file} are left out, because they may be answers. If they are meant for students, adopt them and "
    "build again: {command}"
)
NO_ORIGINAL = "{file} has no original with the same exercises. To give it one, run: {command}"
UNUSED = "Left out of {folder}, because the lesson does not use them: {files}"
SOLUTIONS_IN_USE = "Left out of {folder}, because solutions and their copies are never handed out: {files}"
KEPT_BACK = "Students don't get these files of {folder}, because they belong to your hidden tests: {files}"
BROUGHT_IN = "Students get these files of {folder}, because a folder or a pattern in HANDED_OUT has them: {files}"
MOST_NAMED = 40


def notes_on(lessons: Iterable[Lesson], hidden_tests: Path | None = None) -> Iterator[str]:
    """Yield a sentence on each template that differs from its original, and on the files that are left out."""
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
        yield from notes_on_files(lesson, hidden_tests)


def notes_on_files(lesson: Lesson, hidden_tests: Path | None = None) -> Iterator[str]:
    """Yield the sentences on what is left out, and what a pattern brings in. An autograder may have `hidden_tests`."""
    folder = relative_to_cwd(lesson.folder)
    withheld = lesson.contents.solutions_in_use
    kept_back = lesson.contents.kept_back
    folders_kept_back = {f"{folder.as_posix()}/" for name in kept_back for folder in Path(name).parents}
    explained = {*withheld, *kept_back, *folders_kept_back}
    unused = [name for name in lesson.contents.left_out if name not in explained]
    if hidden_tests is not None:
        used = lesson.contents.used_by_code(read_text(hidden_tests, "replace"))
        in_autograder = [hidden_tests.resolve(), *((lesson.folder / name).resolve() for name in used)]
        places = {name: (lesson.folder / name).resolve() for name in unused}
        unused = [name for name in unused if not any(file.is_relative_to(places[name]) for file in in_autograder)]
    if brought_in := lesson.contents.brought_in_unnamed:
        yield tr(BROUGHT_IN, folder=folder, files=in_brief(brought_in))
    if unused:
        yield tr(UNUSED, folder=folder, files=in_brief(unused))
    if kept_back:
        yield tr(KEPT_BACK, folder=folder, files=in_brief(kept_back))
    if withheld:
        yield tr(SOLUTIONS_IN_USE, folder=folder, files=in_brief(withheld))


def in_brief(names: Sequence[str]) -> str:
    """List some files, of which only the first ones are named if there are very many."""
    named = ", ".join(map(one_line, names[:MOST_NAMED]))
    if len(names) <= MOST_NAMED:
        return named
    return tr("{files} and {count} more", files=named, count=len(names) - MOST_NAMED)


def _on_code_in_comments(lesson: Lesson) -> list[str]:
    """A teacher who has only added comments would not know why they are left out."""
    try:
        comments = code_put_aside(read_text(lesson.folder / "exercise.py"), lesson.read("exercise.py"))
    except BadInput:
        return []
    return [tr("This looks like code: {text}", text=shortened(one_line(comments[0])))] if comments else []


def _command_to_adopt(lesson: Lesson) -> str:
    return f"consensus-lab lesson adopt {shell_word(relative_to_cwd(lesson.folder))}"
