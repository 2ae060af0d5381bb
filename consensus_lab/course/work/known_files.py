"""The one list of the files that have been graded or worked in on this computer. It is stored with the settings.

The list lets a command find work from any folder, and miss work that has been moved. **Grading is no claim of
ownership,** because teachers and friends grade each other's files. So each entry says whether the learner has also
worked in the file. Packs, the files of a sweep and our solutions go on no list.

A teacher's list may have hundreds of files, so nothing here reads a file unless it is asked about that one.
"""

import hashlib
import os
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import asdict, dataclass, field, replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

from consensus_lab.course.steps.preferences import Preferences
from consensus_lab.course.work.archives import ABOUT
from consensus_lab.course.work.written import answered_in, is_blank
from consensus_lab.grading.code_versions import project_checksum
from consensus_lab.grading.lessons import SOLUTIONS, Lesson, is_secret
from consensus_lab.grading.projects.used_files import own_modules
from consensus_lab.grading.workbook import ORIGIN, PRIVATE, Workbook

if TYPE_CHECKING:
    from consensus_lab.grading.reports import Report

SETTING = "files"
CHOICES = "pack_choices"
"""The setting that has, for each lesson, the file that the learner has chosen to hand in among several."""
FIELD_TYPES = {
    "lesson": str,
    "is_worked_in": bool,
    "has_had_work": bool,
    "results": dict,
    "answers_before_reset": int,
    "moved_to": str,
}

Results = Mapping[str, bool]
"""The exercises that have earned points, each with whether it has passed."""


@dataclass(frozen=True)
class Entry:
    """What we know about a file. The list has it under the file's real path."""

    lesson: str = ""
    is_worked_in: bool = False  # false if it has only been graded, unless it is a template graded in its repository
    has_had_work: bool = False
    results: Results = field(default_factory=dict)
    answers_before_reset: int | None = None  # None unless it has been reset
    moved_to: str = ""  # the file in which the work has gone on, because this one was read-only

    @classmethod
    def read(cls, stored: Mapping[str, Any]) -> Entry:
        """The settings may have been edited, so a value of the wrong type counts as missing."""
        return cls(**{name: stored[name] for name, kind in FIELD_TYPES.items() if isinstance(stored.get(name), kind)})


@dataclass(frozen=True)
class Choice:
    """Which of several files the learner wants to hand in. The paths are real paths."""

    taken: Path
    files: frozenset[Path]  # all that there were to choose from
    combined_with: tuple[Path, ...] = ()  # the files whose answers a pack adds to those of the `taken` one

    def has_considered(self, book: Workbook) -> bool:
        return book.exercise.resolve() in self.files


class KnownFiles:
    def __init__(self, preferences: Preferences) -> None:
        self._preferences = preferences
        self._entries: dict[Path, Entry] = {}
        self._entries_read_from: object = self  # the value of the setting, which is replaced whenever it changes

    # -- reading -------------------------------------------------------------------------------------------------------

    @property
    def entries(self) -> dict[Path, Entry]:
        setting = self._preferences.get(SETTING)
        if setting is not self._entries_read_from:
            self._entries = self._read_entries()
            self._entries_read_from = setting
        return self._entries

    def _read_entries(self) -> dict[Path, Entry]:
        stored = {path: Entry.read(entry) for path, entry in self._table(SETTING).items() if isinstance(entry, dict)}
        return {Path(path): entry for path, entry in (self._of_earlier_releases() | stored).items() if _is_path(path)}

    def _of_earlier_releases(self) -> dict[str, Entry]:
        """Up to 0.11.0 there were three tables. They stay as they are, because an older installation may use them."""
        entries = {}
        for setting in ("templates", "work"):  # Each has one file for each lesson.
            for lesson, path in self._table(setting).items():
                if _is_path(path):
                    entries[os.path.realpath(path)] = Entry(lesson, is_worked_in=setting == "work", has_had_work=True)
        for path, new_path in self._table("moved").items():
            if _is_path(path) and _is_path(new_path):
                entries[os.path.realpath(path)] = Entry(moved_to=new_path)
        return entries

    def _table(self, setting: str) -> dict[str, Any]:
        table = self._preferences.get(setting)
        return table if isinstance(table, dict) else {}

    def of_lesson(self, lesson: Lesson) -> dict[Path, Entry]:
        return {file: entry for file, entry in self.entries.items() if entry.lesson == lesson.name}

    def entry_of(self, file: Path) -> Entry:
        """An empty entry if the file is not on the list."""
        return self.entries.get(Path(os.path.realpath(file)), Entry())

    def comes_from_own_copy(self, book: Workbook) -> bool:
        """Whether a file's folder was moved or copied from one in which the learner has worked."""
        origins = {_origin_of(file) for file, entry in self.entries.items() if entry.is_worked_in}
        return book.exercise.name == "exercise.py" and str(book.progress.get(ORIGIN)) in origins

    def lost(self, lesson: Lesson, books: Iterable[Workbook]) -> dict[Path, Results]:
        """The results of each file that is gone, and those that one of these workbooks no longer has answers for."""
        lost = {}
        for file, entry in self.of_lesson(lesson).items():
            if entry.has_had_work and not entry.moved_to and not os.path.isfile(file):
                lost[file] = entry.results
        for book in books:
            if results := _lost_results(self.entry_of(book.exercise), book):
                lost[book.exercise.resolve()] = results
        return lost

    def results_of(self, book: Workbook) -> Results:
        """What a file earned when it was last graded. Its answers are not read, and may have changed since.

        The progress beside a file moves with it. The list adds what a partial grading has shown, and has all the
        results of a file that can store no progress.
        """
        has_progress = book.exercise.name == "exercise.py"
        progress = book.progress if has_progress else {}
        mentioned = {*progress.get("versions", ()), *progress.get("failed", ())}
        listed = self.entry_of(book.exercise).results
        only_listed = {name: has_passed for name, has_passed in listed.items() if name not in mentioned}
        return only_listed | _results_in(progress)

    # -- the choice among several files --------------------------------------------------------------------------------

    def choice_among(self, lesson: Lesson) -> Choice | None:
        """The learner's last answer to the question which file to hand in, unless one of the files has changed."""
        match self._table(CHOICES).get(lesson.name):
            case {"taken": str(taken), "checksums": dict(checksums), **rest} if all(map(_is_path, [taken, *checksums])):
                present = [Workbook(lesson, Path(file)) for file in checksums if os.path.isfile(file)]
                is_unchanged = all(_checksum_of(book) == checksums[str(book.exercise)] for book in present)
                if is_unchanged and os.path.isfile(taken):
                    files = frozenset(book.exercise for book in present)
                    listed = rest.get("combined_with")
                    partners = [file for file in sorted(files) if isinstance(listed, list) and str(file) in listed]
                    return Choice(Path(taken), files, tuple(partners))
        return None

    def note_choice(self, taken: Workbook, others: Iterable[Workbook], combined_with: Sequence[Workbook] = ()) -> None:
        checksums = {str(book.exercise.resolve()): _checksum_of(book) for book in (taken, *others, *combined_with)}
        choice: dict[str, object] = {"taken": str(taken.exercise.resolve()), "checksums": checksums}
        if combined_with:
            choice["combined_with"] = [str(book.exercise.resolve()) for book in combined_with]
        self._preferences.remember(CHOICES, self._table(CHOICES) | {taken.lesson.name: choice})
        self.note_grading(taken)  # A later pack must find it, even if it has never been graded.

    # -- writing -------------------------------------------------------------------------------------------------------

    def note_work(self, book: Workbook) -> None:
        """The learner has started this file, or has opened it for writing. A step calls this at each key."""
        entry = self.entry_of(book.exercise)
        if not (entry.is_worked_in and entry.has_had_work):
            self._update(book, replace(entry, is_worked_in=True))
        origin = _origin_of(book.exercise)
        is_copy = book.exercise.name == "exercise.py" and not book.is_template
        if is_copy and book.progress.get(ORIGIN) != origin:
            book.remember(**{ORIGIN: origin})

    def note_grading(self, book: Workbook, report: Report | None = None) -> None:
        """Call this after the `report` has been stored with the file's progress."""
        if not _may_be_own_work(book):
            return
        entry = self.entry_of(book.exercise)
        if book.is_template and Path.cwd().resolve().is_relative_to(book.exercise.resolve().parents[2]):
            entry = replace(entry, is_worked_in=True)
        if report is not None:  # A file with another name than exercise.py has no stored progress.
            earned = {result.exercise: result.exercise in report.passed for result in report.results if result.earned}
            failed = {result.exercise for result in report.results if result.status == "fail"}
            no_longer_passed = {name: False for name in failed if name in entry.results}
            entry = replace(entry, results={**entry.results, **_only_answered(no_longer_passed | earned, book)})
        self._update(book, entry)

    def note_reset(self, book: Workbook, answers_before: int) -> None:
        """The learner has given up some answers, so they are not missing."""
        reset = Entry(
            lesson=book.lesson.name,
            is_worked_in=not book.is_template,
            has_had_work=not is_blank(book),
            results=_only_answered(self.entry_of(book.exercise).results, book),
            answers_before_reset=answers_before,
        )
        self._store(book.exercise, reset)

    def note_move(self, old: Workbook, new: Workbook) -> None:
        self._store(old.exercise, replace(self.entry_of(old.exercise), moved_to=os.path.abspath(new.exercise)))
        self.note_work(new)

    def _update(self, book: Workbook, entry: Entry) -> None:
        """Store an entry along with what the file and its progress now show."""
        has_had_work = entry.has_had_work or not is_blank(book)
        results = {**entry.results, **_only_answered(_stored_results(book), book)}
        self._store(book.exercise, replace(entry, lesson=book.lesson.name, has_had_work=has_had_work, results=results))

    def _store(self, file: Path, entry: Entry) -> None:
        self._preferences.remember(SETTING, self._table(SETTING) | {os.path.realpath(file): asdict(entry)})


def _is_path(value: object) -> bool:
    return isinstance(value, str) and "\0" not in value and os.path.isabs(value)


def _origin_of(file: Path) -> str:
    """The progress in a folder may be handed in with it, so it gets a checksum instead of the student's path."""
    return hashlib.sha256(os.fsencode(os.path.realpath(file))).hexdigest()[:16]


def _checksum_of(book: Workbook) -> str:
    """It covers the student's own modules, too. Empty if a file cannot be read."""
    with suppress(OSError):
        files = (book.exercise, *own_modules(book.lesson, book.exercise))
        return project_checksum(file.read_bytes() for file in files)
    return ""


def _may_be_own_work(book: Workbook) -> bool:
    is_in_lessons_folder = book.exercise.parent.resolve() == book.lesson.folder.resolve()
    is_authors_template = book.lesson.own and is_in_lessons_folder and (book.lesson.folder / SOLUTIONS).is_file()
    is_ours = not book.started or is_secret(book.exercise.name) or is_authors_template
    is_extracted = PRIVATE in book.exercise.parts
    return not (is_ours or is_extracted or _is_as_packed(book.exercise))


def _is_as_packed(file: Path) -> bool:
    """Whether a file belongs to an unzipped pack, and has not been edited since. Its pack.json is unzipped last."""
    for folder in file.absolute().parents[:2]:
        with suppress(OSError):
            return file.stat().st_mtime_ns <= (folder / ABOUT).stat().st_mtime_ns
    return False


def _only_answered(results: Results, book: Workbook) -> Results:
    answered = answered_in(book) if results else []
    return {name: has_passed for name, has_passed in results.items() if name in answered}


def _stored_results(book: Workbook) -> Results:
    if book.exercise.name != "exercise.py":
        return {}  # The progress beside it is that of another file.
    return _results_in(book.progress)


def _results_in(progress: Mapping[str, Any]) -> dict[str, bool]:
    results = {name: False for name, points in progress.get("points", {}).items() if points > 0}
    return results | dict.fromkeys(progress.get("passed", ()), True)


def _lost_results(entry: Entry, book: Workbook) -> Results:
    """What was earned at this path, if another file has taken its place since, as after a move and a new start.

    A learner who has only taken an answer out still has the progress that mentions it.
    """
    if not entry.results:
        return {}
    known = {*answered_in(book), *_stored_results(book), *book.progress.get("versions", ())}
    exercises = {exercise.name for exercise in book.lesson.exercises}
    return {name: has_passed for name, has_passed in entry.results.items() if name in exercises - known}
