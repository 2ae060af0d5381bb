"""Finds a learner's work on a lesson by the lesson's name, and creates a folder for it as `learn start` does.

**If an answer has earned points on this computer and is still on disk, `learn pack --all` hands it in with all that it
needs, or names the file that it leaves out. A file of the course that merely lies in a submitted folder earns
nothing.**

To keep this promise, every grading goes through `Folders.remember_grading`, which puts the file on the list in
`work.known_files`. `work.search` picks one file for each lesson. If another has passed more, the learner chooses
(`work.rivals`), and a pack names the rest (`work.left_out`). `work.course_files` tells the course's files from a
student's.

**Work stays in the file in which it began.** If the learner has answered in a template, lessons/NAME/exercise.py, the
steps and `learn` write there. A template without answers gets a copy instead. So does one whose lesson already has a
copy with answers, or for which the learner runs `learn start`. That copy then takes the template's answers.
"""

import errno
import os
import shutil
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from itertools import count, islice
from pathlib import Path
from typing import TYPE_CHECKING
from uuid import uuid4

from consensus_lab.course.steps.methods import method_in
from consensus_lab.course.steps.preferences import Preferences
from consensus_lab.course.work.known_files import KnownFiles
from consensus_lab.course.work.search import FILE, Search, is_writable
from consensus_lab.course.work.taking import take_answers, take_progress
from consensus_lab.course.work.written import answers_only_in, is_blank, opened_for_work
from consensus_lab.grading.lessons import DEFINED, HOMES, PATH, SOLUTIONS, Lesson, lessons
from consensus_lab.grading.projects.used_files import own_modules
from consensus_lab.grading.workbook import ORIGINAL, PRIVATE, Workbook, local_copy, relative_to_cwd, start, writing
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.user_code.user_files import read_text
from consensus_lab.whole_files import write_whole

if TYPE_CHECKING:
    from consensus_lab.grading.reports import Report

SPARE_HOME = "consensus-lab"
"""The folder in the user's home that takes the work if the working folder cannot."""
TAKEN_ALONG = "Your answers in {template} were taken along into {copy}. Go on in that copy."
ALSO_IN = "This lesson is also in {folders}. To work there, run: consensus-lab learn steps FOLDER"
MOST_NAMED = 3
"""How many other files a notice names. A pack names more."""


class LessonInPlace(Lesson):
    """A lesson that is not installed, so that its only exercise.py is the one in which the learner writes.

    `learn start` keeps a copy of that file. If the folder came in another way, we copy the file as we first see it. The
    blanks are read from the copy, so a half-typed line cannot keep the lesson from opening.
    """

    @property
    def _original(self) -> Path:
        return self.folder / PRIVATE / ORIGINAL

    def read(self, file: str) -> str:
        text = super().read(file)
        if file != FILE or not self._original.is_file():
            return text
        original = read_text(self._original)
        new_names = set(DEFINED.findall(text)) - set(DEFINED.findall(original))
        has_new_exercises = any("NotImplementedError" in (method_in(text, name) or "") for name in new_names)
        return text if has_new_exercises else original

    def keep_original(self) -> None:
        with suppress(OSError):
            self._original.parent.mkdir(exist_ok=True)
            write_whole(self._original, self.read(FILE))


def for_learner(lesson: Lesson) -> Lesson:
    """A user's folder that has the solutions is its author's, whose blanks must stay. Any other is worked in."""
    is_in_place = lesson.own and not (lesson.folder / SOLUTIONS).is_file()
    return LessonInPlace(lesson.folder, own=True) if is_in_place else lesson


class Folders:
    """Finds the work on each lesson: in the working folder, in the course's repository, or on the list of files."""

    def __init__(self, preferences: Preferences) -> None:
        self.known = KnownFiles(preferences)
        self._chosen: dict[str, Path] = {}  # the files that the user has named in a command, by lesson
        self._nearby: dict[str, Path] = {}  # the files beside the lesson that the user is working on
        self._news: dict[str, str] = {}  # what `open` has done that the user has not been told yet, by lesson
        self._found: dict[Lesson, Workbook | None] | None = None  # only within `searching_once`
        self._searches: dict[Lesson, Search] = {}  # likewise

    @classmethod
    def of_user(cls) -> Folders:
        return cls(Preferences.of_user())

    def suggest(self, book: Workbook) -> None:
        """Prefer this copy of its lesson to any other that is no further along."""
        self._nearby[book.lesson.name] = book.exercise

    def choose(self, book: Workbook) -> None:
        """Use this copy of its lesson, whatever other copies there are."""
        if book.is_template:
            self.remember(book)  # A copy that has answers still comes first.
        elif book.exercise.resolve() != (book.lesson.folder / FILE).resolve():
            self._chosen[book.lesson.name] = book.exercise

    @contextmanager
    def searching_once(self) -> Iterator[None]:
        """In this block, which must not create or move any work, the disk is searched only once for each lesson."""
        self._found = {}
        try:
            yield
        finally:
            self._found = None
            self._searches.clear()

    def find(self, lesson: Lesson) -> Workbook | None:
        """The learner's own work on a lesson: a copy, or a template with answers. None if there is none yet."""
        if self._found is None:
            return self._best(lesson, to_write=True)
        if lesson not in self._found:
            self._found[lesson] = self._best(lesson, to_write=True)
        return self._found[lesson]

    def find_to_grade(self, lesson: Lesson) -> Workbook | None:
        """The file that is graded and handed in. Unlike with `find`, it may be one that has only been graded here."""
        return self._best(lesson, to_write=False)

    def _best(self, lesson: Lesson, *, to_write: bool) -> Workbook | None:
        chosen = self._chosen.get(lesson.name)
        if chosen is not None and os.path.isfile(chosen):
            return Workbook(lesson, self._after_move(chosen))
        best = self.search(lesson).best(to_write=to_write)
        if best is None or to_write:
            return best
        taken = self.as_chosen(best)
        return taken if taken.started else best

    def as_chosen(self, book: Workbook) -> Workbook:
        """This file, or the one that the learner has chosen to hand in instead, as long as that choice holds."""
        choice = self.known.choice_among(book.lesson)
        if choice is None or not choice.has_considered(book) or choice.taken == book.exercise.resolve():
            return book
        return Workbook(book.lesson, relative_to_cwd(choice.taken))

    def search(self, lesson: Lesson) -> Search:
        search = self._searches.get(lesson) or Search(lesson, self._usual_places(lesson), self.known)
        if self._found is not None:
            self._searches[lesson] = search
        return search

    def files_of_lessons(self) -> list[str]:
        """The absolute paths of the learner's files for the built-in lessons, without the projects."""
        books = [self.find(lesson) for lesson in lessons() if not lesson.is_project]
        return [os.path.abspath(book.exercise) for book in books if book is not None]

    def open(self, lesson: Lesson) -> Workbook:
        """The learner's file for a lesson, to write in. A copy is created if necessary. Raises BadInput."""
        found = self.find(lesson)
        template = found if found and found.is_template else None
        book = self.search(lesson).best(to_write=True, with_templates=False) if template else found
        if template is not None and (book is None or is_blank(book)) and self.search(lesson).is_own_template(template):
            in_use = opened_for_work(template)
            if in_use.is_in_use:
                self.remember(in_use)
                return in_use
        if book is None:
            try:
                book = start(lesson, self.usual_folder(lesson))
            except BadInput:
                book = start(lesson, _spare_folder(lesson))
            self._news[lesson.name] = notice_of_changes(lesson)
        if isinstance(lesson, LessonInPlace):
            lesson.keep_original()
        elif lesson.own and book.exercise.parent.resolve() == self.usual_folder(lesson).resolve():
            with suppress(BadInput):
                refresh_authors_copy(book)
        if template is not None and not is_blank(template):
            self._news[lesson.name] = self.take_along(template, book)
        self.remember(book)
        return book

    def take_along(self, template: Workbook, copy: Workbook) -> str:
        """Bring the answers in a template into a copy, and return the sentences that say so. Raises BadInput."""
        was_blank = is_blank(copy)
        details = take_answers(copy, template, other_lessons=copy.lesson.uses)
        take_progress(copy, template)
        with suppress(OSError):
            copy.exercise.touch()  # From now on it is the later file, even if all of its own answers have stayed.
        self.choose(copy)
        sentence = tr(TAKEN_ALONG, template=template.exercise, copy=copy.exercise)
        return sentence if was_blank else " ".join([sentence, *details])

    # -- what to tell the learner --------------------------------------------------------------------------------------

    def news_on(self, lesson: Lesson) -> str:
        """What `open` has taken along or left behind. The sentences are returned only once."""
        return self._news.pop(lesson.name, "")

    def notice_of(self, book: Workbook) -> str:
        """If `find` has had a choice, or has returned a file in an unusual place, a sentence that names the file."""
        if choice := self.notice_of_choice(book):
            return choice
        local = local_copy(book.lesson)
        if local is not None and local.exercise.resolve() == book.exercise.resolve():
            return ""
        return self._notice_of_hidden_blank(book) or tr("Using your work in {folder}.", folder=book.exercise.parent)

    def notice_of_choice(self, book: Workbook) -> str:
        """If other files have different answers, a sentence that says which file is used."""
        files = islice(self.answers_elsewhere(book.lesson, book), MOST_NAMED)
        others = tr(", ").join(str(file) for file, _ in files)
        return tr("Using {file}, and not {other}.", file=book.exercise, other=others) if others else ""

    def _notice_of_hidden_blank(self, book: Workbook) -> str:
        local = None if book.lesson.own else local_copy(book.lesson)
        if local is None or local.is_template or self._after_move(local.exercise).resolve() == book.exercise.resolve():
            return ""
        if not is_blank(local) or is_blank(book):
            return ""
        sentence = "Using your work in {folder}, because {file} has no answers yet."
        return tr(sentence, folder=book.exercise.parent, file=local.exercise)

    def other_copies_notice(self, lesson: Lesson) -> str:
        """If a lesson has copies besides the one that a step would write in, a sentence that names them."""
        book = self.find(lesson)
        if book is not None and (notice := self._notice_of_hidden_blank(book)):
            return notice
        if lesson.name in self._chosen:
            return ""
        in_use = book.exercise.resolve() if book else None
        copies = self.search(lesson).other_folders(with_graded=book is None or is_blank(book))
        others = [other for other in copies if other.exercise.resolve() != in_use]
        if not others:
            return self.notice_of_choice(book) if book else ""
        return tr(ALSO_IN, folders=tr(", ").join(other.typed for other in others[:MOST_NAMED]))

    def move_notice(self, book: Workbook) -> str:
        if not any(entry.moved_to == str(book.exercise) for entry in self.known.entries.values()):
            return ""
        return tr("Your file was read-only, so your work has moved. Hand in {file}.", file=book.exercise)

    def answers_elsewhere(self, lesson: Lesson, book: Workbook | None) -> Iterator[tuple[Path, list[str]]]:
        """Yield each other file for a lesson with its answers that the workbook lacks or has changed."""
        for other in self.search(lesson).written:
            if book is None or other.exercise.resolve() != book.exercise.resolve():
                with suppress(BadInput):  # Whoever opens a file says why it cannot be read.
                    if names := answers_only_in(other, book):
                        yield other.exercise, names

    def is_only_graded(self, book: Workbook) -> bool:
        """Whether nothing but a grading tells us that this file may be the learner's."""
        choice = self.known.choice_among(book.lesson)
        is_chosen = choice is not None and choice.taken == book.exercise.resolve()
        if is_chosen or not self.known.entry_of(book.exercise).lesson:
            return False
        own = self.find(book.lesson)
        if own is not None and own.exercise.resolve() == book.exercise.resolve():
            return False
        return not self.known.comes_from_own_copy(book)

    # -- places --------------------------------------------------------------------------------------------------------

    def writable(self, book: Workbook, *, was_refused: bool) -> Workbook:
        """This workbook, or a copy in a new folder if it is read-only. Raises BadInput.

        A save that `was_refused` only makes us look closer, because the file may just have been in use.
        """
        if is_writable(book.exercise) and not (was_refused and _refuses_new_files(book.exercise.parent)):
            return book
        moved = start(book.lesson, _spare_folder(book.lesson))
        with writing(moved.exercise):
            if book.exercise.is_file():
                write_whole(moved.exercise, book.exercise.read_bytes())
            for module in own_modules(book.lesson, book.exercise):
                write_whole(moved.exercise.with_name(module.name), module.read_bytes())
            for backup in book.backups.glob("*.py"):
                moved.backups.mkdir(exist_ok=True)
                shutil.copy2(backup, moved.backups)
        moved.remember(**book.progress)
        self.known.note_move(book, moved)
        self._chosen[book.lesson.name] = moved.exercise
        return moved

    def _after_move(self, file: Path) -> Path:
        """The file in which the work has gone on, if this one was once read-only."""
        moved_to = self.known.entry_of(file).moved_to
        return Path(moved_to) if os.path.isfile(moved_to) else file

    def _usual_places(self, lesson: Lesson) -> Iterator[Path]:
        if lesson.name in self._nearby:
            yield self._nearby[lesson.name]
        if isinstance(lesson, LessonInPlace):
            yield lesson.folder / FILE
        elif not lesson.own:
            local = local_copy(lesson)
            if local is not None:
                yield local.exercise
        yield self.usual_folder(lesson) / FILE

    def usual_folder(self, lesson: Lesson) -> Path:
        """Where a new copy of a lesson belongs. That is never inside lessons/, or inside another lesson."""
        if lesson.own:
            return lesson.folder.with_name(f"my_{lesson.name}")
        try:
            here = Path.cwd().resolve()
        except OSError:  # The working folder has been deleted.
            return Path.home() / SPARE_HOME / lesson.name
        around = [folder for folder in (here, *here.parents) if os.path.isfile(folder / PATH)]  # a clone's lessons/
        shipped_folders = (*HOMES, lesson.folder.parent, *around)
        if any(here.is_relative_to(folder.resolve()) for folder in shipped_folders):
            return Path.home() / SPARE_HOME / lesson.name
        is_in_another_lesson = os.path.isfile(FILE) and os.path.isfile("test_exercise.py")
        return here.parent / lesson.name if is_in_another_lesson else Path(lesson.name)

    # -- the list of files ---------------------------------------------------------------------------------------------

    def remember(self, book: Workbook) -> None:
        """Note that the learner works in this file."""
        if book.started and PRIVATE not in book.exercise.parts:  # Such a copy has been extracted from an archive.
            self.known.note_work(book)

    def remember_grading(self, book: Workbook, report: Report) -> str:
        """Store the results of a grading, and where they were earned. Returns a sentence if they can't be stored."""
        error = book.remember_report(report)
        self.known.note_grading(book, report)
        return error


def notice_of_changes(lesson: Lesson) -> str:
    """What a new copy lacks if a teacher has handed out lessons/ with changes that she has not adopted."""
    template = Workbook(lesson, relative_to_cwd(lesson.folder / FILE))
    if not template.is_edited_template or not is_blank(template):
        return ""
    return tr("{template} has changes outside of its exercises, which your copy lacks.", template=template.exercise)


def _refuses_new_files(folder: Path) -> bool:
    """On Windows, `os.access` calls every folder writable, so we have to try."""
    probe = folder / f".{uuid4().hex}.new"
    try:
        probe.touch()
    except OSError as error:
        return isinstance(error, PermissionError) or error.errno == errno.EROFS
    with suppress(OSError):
        probe.unlink()
    return False


def _spare_folder(lesson: Lesson) -> Path:
    """A folder in the user's home that does not exist yet."""
    home = Path.home() / SPARE_HOME
    names = (lesson.name if number == 1 else f"{lesson.name}-{number}" for number in count(1))
    return next(home / name for name in names if not os.path.lexists(home / name))


def refresh_authors_copy(book: Workbook) -> None:
    """Bring the copy in which an author tries a lesson up to date, except for its answers. Raises BadInput.

    A run on the author's rule uses the modules and stories of that copy. A replaced file goes to the backups.
    """
    for name in book.lesson.files:
        original = book.lesson.folder / name
        copy = book.exercise.parent / name
        if name == "exercise.py" or not original.is_file():
            continue
        with writing(copy):
            content = book.lesson.shipped_bytes(name)
            if copy.is_file():
                if copy.read_bytes() == content:
                    continue
                book.back_up(copy)
            copy.parent.mkdir(parents=True, exist_ok=True)
            write_whole(copy, content)
