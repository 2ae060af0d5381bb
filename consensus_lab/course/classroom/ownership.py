"""Decides whose each file of a class is, and which files make one submission.

**A row has the points and the time of one submission, and every file is accounted for.**

1. A *submission* is a pack, an export, a student's folder or a single file. Its gaps are never filled from another one.
   A whole repository is one student's folder, and so is a lessons/.
2. It belongs to its uploader in Moodle or Canvas, or else to the student of the class list after whom its file or
   folder is named, or else to the student in its pack.json. Without any of these, it keeps the name of its file.
   A group's pack stays the group's if its file is named after a member.
3. Only the files of one uploader are joined, and packs of single lessons that have the same name, and only if they
   share no lesson. A name that the class list has twice joins nothing.
4. A guessed uploader (`classroom.downloads`) must fit the other evidence. Packs with different names are never joined
   on a guess, and what may be an unlisted uploader's copy never competes with a student's own submission.
5. One student's identical copies count once. An untouched copy, or a backup beside a student's exercise.py, makes no
   row either. All of these are listed as left out.

If a student then has two submissions, both get a row, and `class_list.identify` gives the student neither.
"""

import hashlib
import json
import os
import re
from collections import defaultdict
from collections.abc import Hashable, Iterable, Sequence
from dataclasses import dataclass, field
from itertools import combinations
from pathlib import Path

from consensus_lab.course.classroom.cells import letters
from consensus_lab.course.classroom.class_list import Student, author, mention_in, owners_of, students_called
from consensus_lab.course.classroom.downloads import Downloads, Uploader
from consensus_lab.course.work.answers import Answers, Work, is_named_exercise
from consensus_lab.course.work.archives import ABOUT, LIBRARY_FOLDERS
from consensus_lab.course.work.course_files import is_copy_of_course, is_course_file
from consensus_lab.course.work.packs import ANSWERS, ONE_LESSON
from consensus_lab.course.work.reader import may_be_work, read_work
from consensus_lab.grading.own_modules import imported_files
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.user_code.user_files import python_name

NAME_ENDING = re.compile(r"(\.json)?\.\w+$", re.IGNORECASE)  # Windows may have added .txt to the name of an export.
PACK_ENDING = re.compile(r"-(consensus-lab|\d\d_[a-z_]+)( ?\(\d+\))?$")
"""What packing adds to a student's name, and a browser to a second download, as in "Ada-Li-consensus-lab (1)"."""
LONG_ID = 5
"""An ID with so many characters is unlikely to be a year or the number of a course."""


@dataclass(eq=False)
class Submission:
    student: str
    work: Work
    sources: list[Path]  # its files and folders, by their names for people
    is_joined: bool = False  # whether these were handed in separately
    uploader: Uploader | None = None
    is_late: bool = False

    @property
    def written(self) -> list[Answers]:
        return [each for each in self.work.answers if not each.is_untouched]

    @property
    def name_in_pack(self) -> str:
        return next((each.pack.about.student for each in self.work.answers if each.pack), "")

    @property
    def is_pack_of_one_lesson(self) -> bool:
        versions = {each.pack.about.version if each.pack else None for each in self.work.answers}
        return versions == {ONE_LESSON}

    @property
    def timestamp(self) -> str:
        return max((each.timestamp for each in self.work.answers), default="")


@dataclass
class Collector:
    """Collects the submissions of a class. An *entry* is a file or folder in the folder of the class."""

    scratch: Path  # where archives are extracted
    students: Sequence[Student]
    downloads: Downloads
    left_out: dict[Path, str] = field(default_factory=dict)  # the student of each backup or copy that makes no row
    ignored: list[Path] = field(default_factory=list)  # entries that hold no submission
    entries: set[Path] = field(default_factory=set)
    _found: list[Submission] = field(default_factory=list)

    def add_path(self, path: Path) -> None:
        """Add a student's file, or the folder of a class. Raises BadInput."""
        if path.is_file() or is_copy_of_course(path):
            self._add_entry(path)
            return
        if not path.is_dir():
            raise BadInput(f"there is no file or folder {path}")
        entries = {entry for entry in path.glob("[!.]*") if entry.name not in LIBRARY_FOLDERS}
        damaged = {_entry_of(file, path) for file in self.downloads.damaged if file.is_relative_to(path)}
        if path / ABOUT in entries:
            entries -= self._add_unzipped_pack(path)
        if path / ANSWERS in entries:  # It is a lesson's folder.
            entries -= {entry for entry in entries if python_name(entry) and is_course_file(entry)}
        for entry in sorted(entries | damaged):
            if entry in damaged or entry.is_dir() or may_be_work(entry):
                self._add_entry(entry)
            else:
                self.ignored.append(entry)

    def submissions(self) -> dict[str, list[Submission]]:
        """The submissions of each student, with the earliest first."""
        by_student: dict[str, list[Submission]] = defaultdict(list)
        self._give_back_copies()
        for submission in sorted(self._without_identical(), key=lambda each: (each.student, each.timestamp)):
            by_student[submission.student].append(submission)
        for student, claims in by_student.items():
            if len(claims) == 1 or len(students_called(student, self.students)) > 1:
                continue
            remaining = self._without_untouched(claims)
            packs = [each for each in remaining if each.is_pack_of_one_lesson]
            if len({each.name_in_pack for each in packs}) == 1:
                remaining = _joined_if_disjoint(packs, among=remaining, is_announced=True)
            by_student[student] = remaining
        return by_student

    def _give_back_copies(self) -> None:
        """Give a file back to its guessed uploader, if the student in its name has a surer submission."""
        with_upload: set[Student] = set()
        with_sure_file: set[Student] = set()
        for submission in self._found:
            owners = owners_of(submission.student, self.students)
            if submission.uploader and not submission.uploader.is_guess:
                with_upload.update(owners)
            if not (submission.uploader and submission.uploader.may_be_copy):
                with_sure_file.update(owners)
        for submission in self._found:
            uploader = submission.uploader
            if uploader and uploader.named:
                surer = with_sure_file if uploader.may_be_copy else with_upload
                if surer.intersection(owners_of(submission.student, self.students)):
                    submission.student = uploader.name

    def _without_identical(self) -> list[Submission]:
        """All submissions, but only the earliest of one student's that have the same answers."""
        copies = set()
        originals: dict[Hashable, Submission] = {}
        # A copy usually has the longer name, such as "ada (1).zip".
        for each in sorted(self._found, key=lambda each: (each.timestamp, len(str(each.sources)))):
            # Namesakes may well have the same answers. Only a class list, or the time of packing, tells them apart.
            person = tuple(owners_of(each.student, self.students)) or (each.student, each.name_in_pack, each.timestamp)
            answers = frozenset(map(_contents_of, each.written or each.work.answers))
            original = each if each.work.unreadable else originals.setdefault((person, answers), each)
            if original is not each:
                copies.add(each)
                self.left_out |= dict.fromkeys(each.sources, original.student)
        return [each for each in self._found if each not in copies]

    # -- reading an entry ----------------------------------------------------------------------------------------------

    def _read(self, entry: Path) -> Work:
        try:
            work = read_work(entry, self.scratch)
        except BadInput as error:
            work = Work(entry, unreadable={entry: str(error)})
        for file in self.downloads.damaged:
            if file.is_relative_to(entry):
                work.unreadable[file] = tr("{path} cannot be unzipped: download it again", path=file)
        return work

    def _add_unzipped_pack(self, folder: Path) -> set[Path]:
        """Add the pack whose pack.json is in this folder, and return the entries that it consists of."""
        answers = [each for each in self._read(folder).answers if each.pack and each.pack.shown == folder]
        if not answers:
            return set()
        self._add_work(Work(folder, answers))
        files = [folder / ABOUT]
        for each in answers:
            files += [each.file, *imported_files(each.file)]
        return {_entry_of(file, folder) for file in files}

    def _add_entry(self, entry: Path) -> None:
        real_path = Path(os.path.realpath(entry))
        if real_path in self.entries:  # The teacher's paths may overlap.
            return
        self.entries.add(real_path)
        work = self._read(entry)
        if not work.answers and not work.unreadable:
            self.ignored.append(entry)
        elif self._is_folder_of_students(work):
            self.add_path(entry)
        else:
            self._add_work(work)

    def _is_folder_of_students(self, work: Work) -> bool:
        """Whether a folder such as late/ has no lessons of its own, but files that say whose they are."""
        folder = work.source
        if not os.path.isdir(folder) or folder in self.downloads.uploaders or self._is_listed(_name_of(folder)):
            return False
        if is_copy_of_course(folder) or any(_source_of(each, work) == folder for each in work.answers):
            return False
        if work.repositories and self._names_a_student(_name_of(folder)):  # A pack may lie beside the repository.
            return False
        for repository in work.repositories:
            if any(map(self._names_a_student, repository.relative_to(folder).parts)):
                return True
        repositories = {work.repository_of(each) for each in work.answers}
        if len(repositories) == 1 and None not in repositories:  # The packs and names in it are its one student's.
            return False
        for each in work.answers:
            inner_names = each.shown.relative_to(folder).parts
            if each.pack or any(self._is_listed(NAME_ENDING.sub("", name)) for name in inner_names):
                return True
        return False

    # -- whose it is ---------------------------------------------------------------------------------------------------

    def _is_listed(self, name: str) -> bool:
        return len(students_called(name, self.students)) == 1

    def _names_a_student(self, file_name: str) -> bool:
        name = NAME_ENDING.sub("", file_name)
        mention = mention_in(name, self.students)
        return self._is_listed(name) or bool(mention and mention.has_name and mention.has_id)

    def _student_of(self, entry: Path, name_in_pack: str = "") -> str:
        # If the file's name and the pack agree, the pack's name is used: it is as it was typed, or it is their group's.
        in_pack = set(owners_of(_row_name(name_in_pack), self.students))
        uploader = self.downloads.uploaders.get(entry)
        if uploader:
            # One student's packs and other files must all get the same name, so that they can be joined.
            if in_pack.intersection(uploader.named) and (len(in_pack) > 1 or not uploader.is_clear):
                return _row_name(name_in_pack)
            return uploader.named[0].label if uploader.is_clear else uploader.name
        file_name = PACK_ENDING.sub("", _name_of(entry))
        mention = None if self._is_listed(file_name) else mention_in(file_name, self.students)
        if mention and mention.has_name and mention.has_id:  # Among other words, either one alone may be chance.
            file_name = mention.student.label
        if self._is_listed(file_name) and in_pack.isdisjoint(students_called(file_name, self.students)):
            return _row_name(file_name)
        if in_pack:
            return _row_name(name_in_pack)
        if mention and mention.has_id and len(mention.student.id) >= LONG_ID:
            return mention.student.label
        return author(name_in_pack or _name_of(entry))

    # -- the submissions in an entry -----------------------------------------------------------------------------------

    def _add_work(self, work: Work) -> None:
        entry = work.source
        uploader = self.downloads.uploaders.get(entry)
        is_upload = uploader is not None
        parts = _parts_of(work, is_upload=is_upload)
        names_in_packs = {letters(part.name_in_pack) for part in parts} - {""}
        is_doubted = uploader is not None and uploader.is_guess and len(names_in_packs) > 1
        for part in parts:
            part.student = self._student_of(entry, part.name_in_pack)
            if is_doubted and not self.students:  # With a list, the name in a pack could cancel a classmate's mark.
                real_name = _name_of(Path(self.downloads.with_real_names(_entry_of(part.sources[0], entry))))
                part.student = author(part.name_in_pack or real_name)
        if len(parts) > 1 and not is_doubted:
            parts = self._without_copies(parts, entry)
            # Packs and exports are complete in themselves. All other files of a student's folder belong together.
            joinable = [part for part in parts if is_upload or not _is_complete(part)]
            parts = _joined_if_disjoint(joinable, among=parts, is_announced=is_upload)

        if work.unreadable:
            student = self._student_of(entry)
            own_parts = [part for part in parts if part.student == student]
            if len(own_parts) != 1:
                own_parts = [Submission(student, Work(entry), [])]
                parts += own_parts
            own_parts[0].work.unreadable = work.unreadable
            own_parts[0].sources += work.unreadable
        for part in parts:
            part.uploader = uploader
            part.is_late = entry in self.downloads.late
        self._found += parts

    def _without_copies(self, parts: list[Submission], entry: Path) -> list[Submission]:
        """Leave out each part whose lessons another part of the same student has in a better place."""
        names_in_packs = {part.name_in_pack for part in parts} - {""}
        kept: list[Submission] = []
        for part in sorted(parts, key=lambda part: min(each.precedence for each in part.work.answers)):
            # `learn pack` leaves its file in the student's folder, whose name may differ from the one in the pack.
            may_be_own_pack = names_in_packs == {part.name_in_pack} and not students_called(part.student, self.students)
            others = [other for other in kept if other.student == part.student or may_be_own_pack]
            if part.name_in_pack and entry not in self.downloads.uploaders:
                others = [other for other in others if not other.name_in_pack]  # That may be a namesake's.
            originals = [answers for other in others for answers in other.work.answers]
            if all(self._is_copy(each, originals, entry) for each in part.written or part.work.answers):
                self.left_out |= dict.fromkeys(part.sources, others[0].student)
            else:
                kept.append(part)
        return kept

    def _is_copy(self, answers: Answers, originals: Iterable[Answers], entry: Path) -> bool:
        for original in originals:
            if original.lesson != answers.lesson:
                continue
            if answers.is_untouched or _contents_of(answers) == _contents_of(original):
                return True
            # Nobody uploads a backup by itself, so a second upload is a second version.
            is_upload = entry in self.downloads.uploaders
            if is_upload and _entry_of(answers.shown, entry) != _entry_of(original.shown, entry):
                continue
            is_working_copy = is_named_exercise(original.file) and not original.is_from_all_lessons
            if is_working_copy and original.precedence < answers.precedence:
                return True
        return False

    def _without_untouched(self, claims: list[Submission]) -> list[Submission]:
        """Leave out the submissions without an answer, if their student has answered those lessons elsewhere."""
        answered = {answers.lesson for each in claims for answers in each.written}
        kept = []
        for each in claims:
            if each.written or each.work.unreadable or answered.isdisjoint(each.work.lessons):
                kept.append(each)
            else:
                self.left_out |= dict.fromkeys(each.sources, each.student)
        return kept


def _row_name(name: str) -> str:
    """In the name of a row, a number in parentheses is that of Moodle or Canvas, and not a student ID."""
    return author(re.sub(r" ?\((\w+)\)$", r" \1", name))


def _name_of(entry: Path) -> str:
    """The name of a file or folder, without its ending. An exercise.py goes by the name of its folder."""
    if os.path.isdir(entry):
        return entry.absolute().name
    if is_named_exercise(entry):
        return entry.absolute().parent.name
    return python_name(entry) or NAME_ENDING.sub("", entry.name)


def _entry_of(file: Path, folder: Path) -> Path:
    """The file or subfolder of `folder` that holds this file."""
    return folder.joinpath(*file.relative_to(folder).parts[:1])


def _source_of(answers: Answers, work: Work) -> Path:
    """The pack, export, repository or folder of lessons that a file belongs to. A loose file is its own source."""
    if answers.pack is not None:
        return answers.pack.shown
    if answers.archive is not None and answers.archive.export is not None:
        return answers.archive.shown
    repository = work.repository_of(answers)
    if repository is not None:
        return repository
    folder = answers.shown.parent
    if folder.name == answers.lesson:
        return folder.parent
    return folder if is_named_exercise(answers.file) else answers.shown


def _parts_of(work: Work, *, is_upload: bool) -> list[Submission]:
    """Divide the work in an entry by its sources, so that it is clear in each part which file counts for a lesson."""
    by_source: dict[Path, Work] = {}
    for answers in work.answers:
        source = _source_of(answers, work)
        is_single_upload = is_upload and answers.shown.parent == work.source
        if is_single_upload or not source.is_relative_to(work.source):
            source = answers.shown
        by_source.setdefault(source, Work(source)).answers.append(answers)

    parts = []
    for part in by_source.values():
        parts.append(Submission("", part, [part.source]))
        for lesson in part.lessons:
            for rival in part.likeliest(lesson)[1:]:
                part.answers.remove(rival)
                parts.append(Submission("", Work(rival.shown, [rival]), [rival.shown]))
    return parts


def _is_complete(part: Submission) -> bool:
    return any(each.pack or each.is_from_all_lessons for each in part.work.answers)


def _contents_of(answers: Answers) -> Hashable:
    """Two files with the same text may still differ in the modules that they import."""
    modules = json.dumps(answers.other_texts(), sort_keys=True)
    return answers.lesson, answers.digest, hashlib.sha256(modules.encode()).digest()


def _joined_if_disjoint(parts: list[Submission], *, among: list[Submission], is_announced: bool) -> list[Submission]:
    """Return the list `among`, in which these parts have become one submission unless two of them share a lesson."""
    if len(parts) < 2:
        return among
    lessons = [{each.lesson for each in part.written or part.work.answers} for part in parts]
    if any(one & other for one, other in combinations(lessons, 2)):
        return among
    whole = Submission(parts[0].student, Work(parts[0].work.source), [], is_joined=is_announced)
    for part in parts:
        whole.work.answers += part.work.answers
        whole.work.unreadable |= part.work.unreadable
        whole.sources += part.sources
        whole.is_late |= part.is_late
    return sorted([whole, *(each for each in among if each not in parts)], key=lambda each: each.timestamp)
