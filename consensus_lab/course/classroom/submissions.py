"""Lists the files that a sweep grades for a class: one for each submission and lesson.

`classroom.ownership` decides what makes a submission, and whose it is.
"""

import os
import tempfile
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import NamedTuple

from consensus_lab.course.classroom import Row
from consensus_lab.course.classroom.class_list import Student, candidates_for, owners_of, students_called
from consensus_lab.course.classroom.downloads import Downloads
from consensus_lab.course.classroom.ownership import Collector, Submission
from consensus_lab.course.work.answers import Answers, Work, is_named_exercise
from consensus_lab.language.bad_input import BadInput
from consensus_lab.scenarios.reading_once import reading_once
from consensus_lab.user_code.user_files import portable_text

NO_SUBMISSION = (
    "there is no submission here: expected packs, files named STUDENT.py, or folders that contain STUDENT/exercise.py"
)


@dataclass(frozen=True)
class Unreadable:
    """A file that a student has handed in, and that cannot be read. It gets a result that says why."""

    shown: Path
    reason: str
    lesson: str = ""


class HandedIn(NamedTuple):
    submission: Submission
    files: list[str]  # the keys of its files in `Submissions.files`


@dataclass(frozen=True)
class Submissions:
    """The files of a class, by student. Each is read when its turn comes, so a large class needs no more memory.

    If a student has several, their names are numbered, as in ``ada / 2``.
    """

    files: dict[str, Answers | Unreadable]
    shown: Callable[[Path | str], str] = str  # turns the paths in a text into those that the user knows
    left_out: dict[Path, str] = field(default_factory=dict)  # the student of each other version, which is not graded
    ignored: tuple[Path, ...] = ()  # files and folders that hold no submission
    handed_in: dict[str, HandedIn] = field(default_factory=dict)  # by student, and numbered in the same way
    entries: frozenset[Path] = frozenset()  # the files and folders that lie directly in the folder of a class
    uploads: dict[str, list[str]] = field(default_factory=dict)  # the names in a download, by uploader

    @property
    def lessons(self) -> list[str]:
        """The names of the lessons that will be graded."""
        return sorted({file.lesson for file in self.files.values()} - {""})

    def __len__(self) -> int:
        return len(self.files)

    def __iter__(self) -> Iterator[Row]:
        return (self.of(student) for student in self.files)

    def annotate(self, rows: list[Row], students: Sequence[Student]) -> None:
        """Note in each file's result if it is "late" or a "draft", and if its "name_in_pack" is another student's."""
        late = {file for submission, files in self.handed_in.values() if submission.is_late for file in files}
        late_in_list = {student for student in students if student.is_late}
        has_drafts = any(student.draft_status for student in students)
        for row in rows:
            is_late_in_list = late_in_list and late_in_list.intersection(owners_of(row["student"], students))
            if row["student"] in late or is_late_in_list:
                row["late"] = True
            if has_drafts:
                for owner in owners_of(row["student"], students):
                    if owner.draft_status:
                        row["draft"] = owner.draft_status
            answers = self.files[row["student"]]
            name = answers.pack.about.student if isinstance(answers, Answers) and answers.pack else ""
            named = set(students_called(name, students))
            label = row["student"]
            if named and named.isdisjoint(candidates_for(label, students) or owners_of(label, students)):
                row["name_in_pack"] = name

    def of(self, student: str) -> Row:
        """Read a submission into a row for a worker. The row's "beside" has the texts of the student's modules."""
        answers = self.files[student]
        row: Row = {"student": student, "file": self.shown(answers.shown), "timestamp": "", "text": ""}
        if isinstance(answers, Unreadable):
            return row | {"unreadable": self.shown(answers.reason)}
        try:
            row |= {"text": portable_text(answers.file), "timestamp": answers.timestamp}
        except (BadInput, OSError) as error:
            return row | {"unreadable": self.shown(str(error))}
        row["lesson"] = answers.lesson
        if answers.file.resolve() in self.entries and not is_named_exercise(answers.file):
            return row  # The files beside it are those of other students.
        other_files = answers.other_texts()
        return row | {"beside": other_files} if other_files else row


@contextmanager
def downloaded(
    paths: Sequence[Path], students: Sequence[Student] = (), assigned: Collection[str] = ()
) -> Iterator[Submissions]:
    """Provide the submissions in these files, folders and downloads. Raises BadInput if none can be read.

    `students` is the class list. If any lessons are `assigned`, the others are not graded.
    """
    with tempfile.TemporaryDirectory(prefix="consensus-lab-class-") as scratch:
        downloads = Downloads(students)
        folders = []
        for index, path in enumerate(paths):
            # The sorted folder keeps the teacher's name for it, because a bare exercise.py goes by that of its folder.
            name = Path(os.path.abspath(path)).name.removesuffix(".zip")
            folders.append(downloads.sort(path, Path(scratch, f"{index}.download", name)))
        collector = Collector(Path(scratch), students, downloads)
        try:
            with reading_once():
                for folder in folders:
                    collector.add_path(folder)
                everyone = _listed(collector, assigned)
        except BadInput as error:
            raise BadInput(downloads.with_real_names(str(error))) from None
        ignored = tuple(Path(downloads.with_real_names(entry)) for entry in collector.ignored)
        yield replace(everyone, shown=downloads.with_real_names, ignored=ignored, uploads=downloads.uploads)


def _listed(collector: Collector, assigned: Collection[str]) -> Submissions:
    """Give each submission and each of its files a name. Raises BadInput if nothing can be read."""
    by_student = collector.submissions()
    all_work = [submission.work for claims in by_student.values() for submission in claims]
    if not any(work.answers for work in all_work):
        raise BadInput(all_work[0].troubles[0] if all_work else NO_SUBMISSION)

    files: dict[str, Answers | Unreadable] = {}
    handed_in = {}
    left_out = dict(collector.left_out)
    for student, claims in by_student.items():
        to_grade = {submission: _files_to_grade(submission.work, assigned) for submission in claims}
        file_names = iter(_numbered(student, sum(map(len, to_grade.values()))))
        for name, submission in zip(_numbered(student, len(claims)), claims, strict=True):
            own_files = {next(file_names): file for file in to_grade[submission]}
            files |= own_files
            handed_in[name] = HandedIn(submission, list(own_files))
            for file in own_files.values():
                if isinstance(file, Answers):
                    others = [other.shown for other in submission.work.versions(file.lesson) if other != file]
                    left_out |= dict.fromkeys(others, student)
    return Submissions(files, left_out=left_out, handed_in=handed_in, entries=frozenset(collector.entries))


def _files_to_grade(work: Work, assigned: Collection[str]) -> list[Answers | Unreadable]:
    lessons = [name for name in work.lessons if name in ("", *assigned)] if assigned else work.main_lessons
    if not assigned and all(each.is_template and each.is_untouched for each in work.answers):
        lessons = lessons[:1]  # One row is enough to show that a student's lessons/ has no answer.
    unreadable = [Unreadable(file, reason) for file, reason in work.unreadable.items()]
    return [*(work.versions(lesson)[0] for lesson in lessons), *unreadable]


def _numbered(student: str, count: int) -> list[str]:
    return [student] if count == 1 else [f"{student} / {number}" for number in range(1, count + 1)]
