"""Lends the terminal to another command: a real system on the learner's rules, or `learn` for a whole lesson."""

import os
from pathlib import Path
from tempfile import TemporaryDirectory

from consensus_lab.course.steps.files import steps_of
from consensus_lab.course.steps.methods import is_unwritten
from consensus_lab.course.work.folders import Folders
from consensus_lab.course.work.search import FILE
from consensus_lab.grading.lessons import Lesson, lessons
from consensus_lab.grading.workbook import Workbook
from consensus_lab.plugins.descriptor import OwnSystem
from consensus_lab.tui.course.progress import Place
from consensus_lab.tui.screens import again


def run_own_system(system: OwnSystem, folders: Folders) -> Place | None:
    """Run a system on all of the learner's work. Return the place that the learner has picked there, if any."""
    words = list(system.command)
    for file in folders.files_of_lessons():
        words += [system.work_option, file]
    with TemporaryDirectory() as folder:
        choice_file = Path(folder, "lesson.txt")
        again.open_screen([*words, system.choice_option, str(choice_file)])
        picked = choice_file.read_text("utf-8").strip() if choice_file.is_file() else ""
    name, _, exercise = picked.partition("\n")
    return next((_place_of(exercise, lesson, folders) for lesson in lessons() if lesson.name == name), None)


def _place_of(exercise: str, lesson: Lesson, folders: Folders) -> Place:
    """The editor of a rule that is begun, or the start of its step. Without such a step, the list of steps."""
    book = folders.find(lesson)
    step = next((step for step in steps_of(lesson).all if exercise and step.exercise == exercise), None)
    if step is None:
        return Place(lesson)
    is_begun = book is not None and not is_unwritten(book.text, lesson, exercise)
    return Place(lesson, step.name, is_writing=is_begun)


def run_learn(book: Workbook, folders: Folders) -> None:
    """Let `learn` grade a lesson, and remember the folders of the further lessons that the learner begins there."""
    known = [lesson for lesson in lessons() if folders.find(lesson)]
    again.open_screen(["learn", "continue", str(book.exercise), "--returns"])
    for neighbor in workbooks_beside(book):
        if neighbor.lesson not in known:
            folders.suggest(neighbor)
            folders.open(neighbor.lesson)


def workbooks_beside(book: Workbook) -> list[Workbook]:
    """The copies of built-in lessons beside this one's folder, which is where `learn` begins the next lesson."""
    parent = Path(os.path.abspath(book.exercise)).parent.parent
    books = [Workbook(lesson, parent / lesson.name / FILE) for lesson in lessons()]
    return [other for other in books if os.path.isfile(other.exercise) and not other.is_template]
