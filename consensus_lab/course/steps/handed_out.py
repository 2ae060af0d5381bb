"""Finds the files that a step needs but that a student's copy of the lesson would lack.

A student gets only `Lesson.files`. A step that needs any other file works for its author and for nobody else.
"""

import os
import sys
from collections.abc import Iterator
from pathlib import Path

from consensus_lab.course.steps.files import CourseStep
from consensus_lab.course.turns.files import load_story, load_turn
from consensus_lab.course.turns.moments import moment_of
from consensus_lab.grading.lessons import Lesson
from consensus_lab.kernel import Cast
from consensus_lab.plugins.descriptor import descriptors
from consensus_lab.user_code.user_modules import CurrentSource, files_of


def missing_for_students(lesson: Lesson, step: CourseStep) -> list[Path]:
    """The files of a step that are neither handed out nor part of an installed protocol. Raises BadInput."""
    handed_out = {_whole(lesson.folder / name) for name in lesson.files}
    installed = [_whole(subject.folder) for subject in descriptors() if subject.folder]
    missing = []
    for file in dict.fromkeys(map(_whole, _needed_files(step))):
        if file not in handed_out and not any(file.is_relative_to(folder) for folder in installed):
            missing.append(file)
    return missing


def _whole(path: Path) -> Path:
    return Path(os.path.abspath(path))


def _needed_files(step: CourseStep) -> Iterator[Path]:
    for story in (step.story, step.replay):
        if story:
            yield from _files_of_story(story)
    if step.turn:
        turn = load_turn(step.turn)
        yield turn.path
        yield from _files_of_story(turn.story)
        moment = moment_of(turn)
        for move in turn.moves:
            yield from _files_of_cast(moment.cast_for(move))


def _files_of_story(name: str) -> Iterator[Path]:
    story = load_story(name)
    if story.path:
        yield story.path
    yield from _files_of_cast(story.cast)


def _files_of_cast(cast: Cast) -> Iterator[Path]:
    """Yield the user's Python files that define the classes of a cast, and the user's files that those import."""
    for process in cast.processes.values():
        module = sys.modules.get(type(process).__module__)
        loader = getattr(module, "__loader__", None)
        if isinstance(loader, CurrentSource):  # only a user's file has this loader
            yield from files_of(Path(loader.path))
