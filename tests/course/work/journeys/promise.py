"""Keeps account of the points that were earned on a computer, and says how a submission falls short of them.

It knows only what the commands have printed, and where the signed answers lie. It never asks the product where work is.
These rules keep it fair:

- Points are owed for an answer in the file in which it earned them, for as long as it stays there. They follow a move,
  but not a copy, so a backup that was never graded is owed nothing.
- Nobody can know where a file has gone, so until it is graded in its new place, a pack may name an old one. It may even
  be silent, if the teacher gives the pack all the points that the missing file had earned.
- If a folder is handed in, only the answers in that folder are owed.
"""

import re
import zipfile
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

from tests.course.work.journeys.answers import PROJECT, Answer, answers_below, answers_in, answers_in_text
from tests.course.work.journeys.computers import Computer, Marks

SHARED_HELPER = "shared_helpers"
"""The module at the top of a repository. No submission can be expected to bring it along."""
SOURCE_LINE = re.compile(r"^ +\d\d_\w+: .*$", re.MULTILINE)
"""Says what was packed. A new file may be where a missing one was, so such a line names nothing as left out."""


@dataclass
class GradedFile:
    path: Path
    points: dict[Answer, float] = field(default_factory=dict)
    old_places: list[Path] = field(default_factory=list)  # since it was last graded

    @property
    def owed(self) -> dict[Answer, float]:
        still_there = answers_in(self.path)
        return {answer: points for answer, points in self.points.items() if answer in still_there}

    @property
    def needs_shared_helper(self) -> bool:
        return SHARED_HELPER in self.path.read_text("utf-8")


class Ledger:
    def __init__(self, computer: Computer) -> None:
        self._computer = computer
        self._files: list[GradedFile] = []
        self.outcomes: set[str] = set()  # the ways in which the promise was kept

    # -- what happens on the way ---------------------------------------------------------------------------------------

    def note_points(self, path: Path, answer: Answer, points: float) -> None:
        file = self._file_at(path)
        if file is None:
            file = GradedFile(path)
            self._files.append(file)
        file.points[answer] = points
        file.old_places.clear()

    def _file_at(self, path: Path) -> GradedFile | None:
        return next((file for file in self._files if file.path == path), None)

    def note_move(self, old: Path, new: Path) -> None:
        for file in self._files:
            if file.path.is_relative_to(old):
                file.old_places.append(file.path)
                file.path = new / file.path.relative_to(old)

    # -- what is handed in ---------------------------------------------------------------------------------------------

    def faults_of_pack(self, pack: Path, said: str, marks: Marks) -> Iterator[str]:
        packed = answers_in_pack(pack)
        said = SOURCE_LINE.sub("", said)
        yield from _unearned(marks, packed)
        for file in self._files:
            shown = self._computer.shown(file.path)
            for answer, points in file.owed.items():
                if answer not in packed:
                    if self._is_named(file, said):
                        self.outcomes.add("named")
                    elif not _is_replaced(file, marks):
                        yield f"LEFT OUT: nothing names {shown}, which has {answer}"
                elif marks.points.get(_task(answer), 0) >= points:
                    self.outcomes.add("handed in")
                elif SHARED_HELPER in said:
                    self.outcomes.add("warned of a helper")
                else:
                    yield f"WORTH LESS: {answer} earned {points:g} in {shown}, but less in the pack, without a warning"

    def faults_of_folder(self, folder: Path, marks: Marks) -> Iterator[str]:
        """If the folder has several files with answers to one lesson, the teacher has to grade only one of them."""
        written = answers_below(folder)
        yield from _unearned(marks, set().union(*written.values()))
        if len(marks.students) > 1:
            yield f"SPLIT: the teacher takes the folder for the work of {len(marks.students)} students"
        for lesson in sorted({_lesson_of(answers) for answers in written.values()}):
            rivals = [path for path, answers in written.items() if _lesson_of(answers) == lesson]
            if not any(self._gets_its_points(path, marks) for path in rivals):
                yield f"NO MARK: the teacher gives less than {self._computer.shown(rivals[0])} has earned"

    def _gets_its_points(self, path: Path, marks: Marks) -> bool:
        file = self._file_at(path)
        if file is None or file.needs_shared_helper or not file.owed:
            return True
        self.outcomes.add("owed in a folder")
        return all(marks.points.get(_task(answer), 0) >= points for answer, points in file.owed.items())

    def _is_named(self, file: GradedFile, said: str) -> bool:
        """Whether a text has a path of the file, or the whole path of its folder."""
        spellings = []
        for place in (file.path, *file.old_places):
            spellings.append(self._computer.typed(place))
            for path in (place, place.parent):
                spellings += [str(path), self._computer.shown(path)]
        return any(re.search(rf"(?<![\w/\\.-]){re.escape(path)}(?![\w/\\-])", said) for path in spellings)


def _is_replaced(file: GradedFile, marks: Marks) -> bool:
    has_all_points = all(marks.points.get(_task(answer), 0) >= points for answer, points in file.owed.items())
    return bool(file.old_places) and has_all_points


def answers_in_pack(pack: Path) -> set[Answer]:
    if not pack.exists():
        return set()
    with zipfile.ZipFile(pack) as archive:
        texts = [archive.read(name).decode() for name in archive.namelist() if name.endswith("/exercise.py")]
    return answers_in_text("".join(texts))


def _unearned(marks: Marks, answers: set[Answer]) -> Iterator[str]:
    has_project = any(answer.lesson == PROJECT for answer in answers)  # One answer serves all of its stages.
    for (lesson, exercise), points in marks.points.items():
        is_answered = has_project if lesson == PROJECT else (lesson, exercise) in map(_task, answers)
        if points and not is_answered:
            yield f"UNEARNED: the teacher gives points in {lesson} for what nobody has written"


def _task(answer: Answer) -> tuple[str, str]:
    return answer.lesson, answer.exercise


def _lesson_of(answers: set[Answer]) -> str:
    return min(answers).lesson
