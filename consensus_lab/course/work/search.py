"""Decides which of a learner's files a lesson's name leads to.

1. A file that the user has named always counts. `work.folders` sees to that.
2. Next comes work in or beside the working folder, if it is written or has just been reset. Among copies, the one in
   the more usual place counts. Answers in lessons/NAME/exercise.py count instead if there are more of them than in the
   learner's copy, or just as many and they were saved later.
3. Only then does the list of known files decide: by the most answers, and for a project by the latest.

**A copy that is known only because it was graded may be a friend's.** A search for a file to write in passes over it.
It also gives way to the learner's own written copy, unless it was moved or copied from such a folder.

A teacher may have graded the files of a whole class. Reading answers is slow, so among many files only the latest and
the most successful ones are read: see `_worth_reading`.
"""

import glob
import os
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import cached_property, lru_cache
from pathlib import Path

from consensus_lab.course.work.known_files import Entry, KnownFiles
from consensus_lab.course.work.written import answered_in, answers_only_in, is_blank
from consensus_lab.grading.lessons import PATH, SOLUTIONS, Lesson, lessons, named_in, recognized
from consensus_lab.grading.projects.used_files import own_modules
from consensus_lab.grading.workbook import Workbook, relative_to_cwd
from consensus_lab.language.bad_input import BadInput

FILE = "exercise.py"
FEW = 3
"""Among many files, so many of the latest are read, and so many of those that have passed the most."""


@dataclass(eq=False)
class Candidate:
    """One of the files that may have a lesson's work. Nothing is read from it until a choice depends on it."""

    book: Workbook
    entry: Entry

    @cached_property
    def is_template(self) -> bool:
        return self.book.is_template

    @property
    def is_own_copy(self) -> bool:
        return self.entry.is_worked_in and not self.is_template

    @cached_property
    def is_written(self) -> bool:
        return not is_blank(self.book)

    @property
    def passes(self) -> int:
        return sum(map(bool, self.entry.results.values()))

    @cached_property
    def saved_at(self) -> int:
        """A project's work may be in any of its modules."""
        files = [self.book.exercise]
        with suppress(BadInput, OSError):
            if self.book.lesson.is_project:
                files += own_modules(self.book.lesson, self.book.exercise)
            return max(file.stat().st_mtime_ns for file in files)
        return 0


class Search:
    """All the files for one lesson that we can find from the working folder."""

    def __init__(self, lesson: Lesson, usual_places: Iterable[Path], known: KnownFiles) -> None:
        """`usual_places` begins with the most usual one."""
        self._lesson = lesson
        self._known = known
        self._entries = known.entries
        self._by_path: dict[Path, Candidate] = {}
        self._usual = [each for each in self._candidates(usual_places) if not each.is_template]
        folders_here = _lesson_folders_around()
        renamed = self._candidates(_copies_under_other_names(lesson, folders_here))
        self._renamed = [each for each in renamed if each not in self._usual and not each.is_template]
        self._templates_here = [each for each in self._candidates(_templates_around(lesson)) if each.is_template]
        installed = [] if lesson.own else [relative_to_cwd(lesson.folder / FILE)]
        self._installed = self._candidates(installed)
        listed = [file for file, entry in self._entries.items() if entry.lesson == lesson.name]
        self._listed = self._candidates(map(relative_to_cwd, filter(os.path.isfile, listed)))
        if not lesson.own:
            # These may be a friend's, and have never been graded here. So they never count, but a pack names them.
            for folder in _lesson_folders_of(self._entries) - set(folders_here):
                self._candidates([folder / lesson.name / FILE, *_renamed_in(folder, lesson)])

    def _candidates(self, files: Iterable[Path]) -> list[Candidate]:
        """The files that exist. Each has one candidate, under the first path by which it was found."""
        candidates = []
        for found in filter(os.path.isfile, files):
            file = found
            path = found.resolve()
            moved_to = self._entries.get(path, Entry()).moved_to
            if os.path.isfile(moved_to):  # This file was once read-only, and the work has gone on in another.
                file = Path(moved_to)
                path = file.resolve()
            if path not in self._by_path:
                self._by_path[path] = Candidate(Workbook(self._lesson, file), self._entries.get(path, Entry()))
            candidates.append(self._by_path[path])
        return list(dict.fromkeys(candidates))

    # -- all files -----------------------------------------------------------------------------------------------------

    @property
    def everything(self) -> list[Workbook]:
        """Every file, whether it counts or not. Those that are more likely the learner's own come first."""
        at_hand = {*self._usual, *self._templates_here}

        def rank(candidate: Candidate) -> tuple[bool, int, int]:
            is_own = candidate in at_hand or candidate.entry.is_worked_in
            return is_own, candidate.passes, candidate.book.exercise.stat().st_mtime_ns

        started = [each for each in self._by_path.values() if each not in self._installed or each.book.started]
        ranked = sorted(started, key=rank, reverse=True)
        return [*self._returned_to, *(each.book for each in ranked)]

    @cached_property
    def _returned_to(self) -> list[Workbook]:
        """The files that were read-only, and in which the learner has written again."""
        moved = {file: entry for file, entry in self._entries.items() if entry.moved_to}
        files = [file for file, entry in moved.items() if entry.lesson == self._lesson.name]
        return [Workbook(self._lesson, file) for file in files if _is_newer(file, moved[file].moved_to)]

    @cached_property
    def _readable(self) -> list[Candidate]:
        at_hand = {*self._usual, *self._templates_here, *self._installed}
        others = [each for each in self._by_path.values() if each not in at_hand]
        readable = at_hand.union(_worth_reading(others))
        return [each for each in self._by_path.values() if each in readable]

    @property
    def read(self) -> list[Workbook]:
        """The files whose answers are looked at. These are all, unless there are very many."""
        return [each.book for each in self._readable]

    @property
    def unread(self) -> list[Path]:
        return [each.book.exercise for each in self._by_path.values() if each not in self._readable]

    @property
    def written(self) -> Iterator[Workbook]:
        """Each file with work among those that are `read`."""
        yield from (each.book for each in self._readable if each.is_written)
        yield from self._returned_to

    def other_folders(self, *, with_graded: bool) -> list[Workbook]:
        """The copies under other names here, and perhaps the graded ones anywhere. A step works there if it is told."""
        copies = list(self._renamed)
        if with_graded:
            graded = _worth_reading([each for each in self._listed if not each.is_own_copy])
            copies += [each for each in graded if each.is_written and not each.is_template]
        return [each.book for each in dict.fromkeys(copies) if each not in self._usual]

    def is_own_template(self, book: Workbook) -> bool:
        """False if this template has only been graded from outside its repository, which may be a submission."""
        candidate = self._by_path[book.exercise.resolve()]
        return candidate in (*self._templates_here, *self._installed) or candidate.entry.is_worked_in

    # -- the choice ----------------------------------------------------------------------------------------------------

    def best(self, *, to_write: bool, with_templates: bool = True) -> Workbook | None:
        """The file that counts. If none has any work, that is an untouched copy, or else None."""
        has_others = any(each not in self._usual and each.book.started for each in self._by_path.values())
        if len(self._usual) == 1 and not has_others:
            return self._usual[0].book  # This is the common case, which needs no look at the answers.
        templates = self._with_work(self._templates_here) if with_templates else []
        own_copies = self._with_work(each for each in self._listed if each.is_own_copy)

        copies = self._copies_here(own_copies, to_write=to_write)
        if templates and not copies:
            copies = own_copies  # A step may have taken the template's answers into a copy that is far from here.
        if copies or templates:
            return self._furthest([*copies, *templates])

        listed = self._work_on_the_list(own_copies, to_write=to_write) if with_templates else own_copies
        return self._furthest(listed) if listed else self._untouched_copy()

    def _copies_here(self, own_copies: list[Candidate], *, to_write: bool) -> list[Candidate]:
        """The copies with work in the most usual place around the working folder that has any."""
        usual = self._with_work(self._usual)
        if usual:
            return usual[:1]
        if own_copies:  # Then a folder here in which the learner has never worked is more likely a friend's.
            return [each for each in own_copies if each in self._renamed]
        return self._with_work(self._likely_renamed(to_write=to_write))

    def _work_on_the_list(self, own_copies: list[Candidate], *, to_write: bool) -> list[Candidate]:
        own = own_copies + self._with_work(self._installed)
        graded = _worth_reading([each for each in self._listed if not each.is_own_copy])
        if to_write:
            # A step works in such a template, or takes its answers along. But those must not mix with other work.
            return own or self._with_work(each for each in graded if each.is_template)
        if any(each.is_written for each in own_copies):
            graded = [each for each in graded if each.is_template or self._known.comes_from_own_copy(each.book)]
        return own + self._with_work(graded)

    def _likely_renamed(self, *, to_write: bool) -> list[Candidate]:
        """A single folder of another name is probably the learner's, but several may be those of a whole class."""
        without_solutions = [each for each in self._renamed if not each.book.exercise.with_name(SOLUTIONS).exists()]
        if len(without_solutions) == 1:
            return without_solutions
        if to_write:
            return []  # A folder with solutions may be a student's copy by hand, but also an author's own lesson.
        if len(self._renamed) == 1:
            return self._renamed
        return [each for each in self._renamed if each in self._listed]

    def _untouched_copy(self) -> Workbook | None:
        started = [each for each in self._listed if each.is_own_copy]
        started.sort(key=lambda each: (each not in self._renamed, -each.saved_at))
        copies = [each.book for each in (*self._usual, *started, *self._likely_renamed(to_write=True))]
        writable = [book for book in copies if is_writable(book.exercise)]
        return next(iter(writable or copies), None)

    def _with_work(self, candidates: Iterable[Candidate]) -> list[Candidate]:
        return [each for each in _worth_reading(list(candidates)) if each.is_written or self._is_just_reset(each)]

    def _is_just_reset(self, candidate: Candidate) -> bool:
        """A reset lasts until the learner saves work in another file."""
        if candidate.entry.answers_before_reset is None:
            return False
        return not any(each.saved_at > candidate.saved_at and each.is_written for each in self._by_path.values())

    def _furthest(self, candidates: Sequence[Candidate]) -> Workbook:
        if len(candidates) == 1:
            return candidates[0].book
        best = max(candidates, key=self._how_far)
        if not best.is_own_copy:
            # A fresh backup is the later file, but must not take over from the copy that it was made of.
            is_renamed = best in self._renamed
            originals = [each for each in candidates if each.is_own_copy or (each.is_template and is_renamed)]
            for own in (each for each in originals if each.is_written):
                with suppress(BadInput):
                    if best.is_written and not answers_only_in(best.book, own.book):
                        return own.book
        return best.book

    def _how_far(self, candidate: Candidate) -> tuple[int, int]:
        """How many answers a file has, and when it was saved. Every file of a project answers all of its stages."""
        answers = len(answered_in(candidate.book))
        if not candidate.is_template and self._is_just_reset(candidate):
            # Otherwise an older file would bring back the very answers that the learner has given up.
            answers = max(answers, candidate.entry.answers_before_reset or 0)
        return answers, candidate.saved_at


def _worth_reading(candidates: Sequence[Candidate]) -> list[Candidate]:
    """All of a few files, or else the latest and the best. Files that were only graded never crowd out own ones."""
    if len(candidates) <= 2 * FEW:
        return list(candidates)
    own = [each for each in candidates if each.entry.is_worked_in]
    others = [each for each in candidates if not each.entry.is_worked_in]
    kept: set[Candidate] = set()
    for group in (own, others):
        latest_first = sorted(group, key=lambda each: each.saved_at, reverse=True)
        best_of_the_rest = sorted(latest_first[FEW:], key=lambda each: each.passes, reverse=True)
        kept.update(latest_first[:FEW], best_of_the_rest[:FEW])
    return [each for each in candidates if each in kept]


def is_writable(file: Path) -> bool:
    """Whether a file may be replaced, which needs a new file beside it."""
    if not file.exists():
        return True  # Only the attempt can tell.
    return os.access(file, os.W_OK) and os.access(file.parent, os.W_OK)


def _is_newer(file: Path, other: str) -> bool:
    with suppress(OSError):
        return os.path.getmtime(file) > os.path.getmtime(other)
    return False


def _templates_around(lesson: Lesson) -> list[Path]:
    """Where the lesson's template is if the working folder is in a repository."""
    if lesson.own:
        return []
    with suppress(OSError):  # The working folder may have been deleted.
        here = Path.cwd()
        return [relative_to_cwd(above / "lessons" / lesson.name / FILE) for above in (here, *here.parents)]
    return []


def _lesson_folders_around() -> list[Path]:
    """The lessons/ of each repository that the working folder is in."""
    with suppress(OSError):  # The working folder may have been deleted.
        here = Path.cwd()
        return [above / "lessons" for above in (here, *here.parents) if os.path.isfile(above / "lessons" / PATH)]
    return []


def _lesson_folders_of(entries: Mapping[Path, Entry]) -> set[Path]:
    """Each lessons/ that has a listed file. If there are many, they are those of a class, and none is returned."""
    folders = {file.parents[1] for file in entries if file.parts[-3:-2] == ("lessons",)}
    return folders if len(folders) <= FEW else set()


def _copies_under_other_names(lesson: Lesson, lesson_folders: Iterable[Path]) -> list[Path]:
    """The files of this lesson in subfolders of the working folder, such as week1/exercise.py, or of a lessons/."""
    if lesson.own:
        return []  # Beside an author's lesson, these would be the copies for the students.
    here = [Path(name) for name in sorted(glob.glob(f"*/{FILE}"))]
    copies = [file for file in here if file.parent.name != lesson.name and _lesson_in(file) == lesson.name]
    for folder in lesson_folders:
        copies += _renamed_in(folder, lesson)
    return copies


def _renamed_in(lesson_folder: Path, lesson: Lesson) -> list[Path]:
    """The files of this lesson in a lessons/ whose folders have other names, such as lessons/12_locks_done."""
    usual_names = {each.name for each in lessons()}
    with suppress(OSError):
        files = [lesson_folder / name / FILE for name in sorted(set(os.listdir(lesson_folder)) - usual_names)]
        return [relative_to_cwd(file) for file in files if _lesson_in(file, may_guess=True) == lesson.name]
    return []


def _lesson_in(file: Path, *, may_guess: bool = False) -> str:
    """The lesson that a file names at its top, or perhaps the one that its code resembles. Empty if there is none."""
    with suppress(BadInput, OSError):
        if os.path.isfile(file):
            status = os.stat(file)
            return _lesson_in_version(os.path.abspath(file), (status.st_mtime_ns, status.st_size), may_guess)
    return ""


@lru_cache(maxsize=4096)
def _lesson_in_version(path: str, _version: tuple[int, int], may_guess: bool) -> str:
    """The search for each lesson asks about the same files."""
    file = Path(path)
    return named_in(file) or (recognized(file) if may_guess else "")
