"""Finds a learner's work on a lesson by the lesson's name, and creates a folder for it as `learn start` does.

**Written work counts before an untouched copy, and otherwise the copy in the more usual place counts,** as in
`work.answers`. A copy that the user has named always counts.

**Answers in the template, lessons/NAME/exercise.py, are work too.** They count if there are more of them than in the
copy, or just as many and they were saved later. We never write there. A step, `learn` and `learn start` take the
answers into the copy, and any other command that would change the file is refused.

**If two files have different answers, a command says which one it has used, and a pack which one it has left out.**
"""

from __future__ import annotations

import errno
import glob
import os
import shutil
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from itertools import chain, count
from pathlib import Path
from uuid import uuid4

from consensus_lab.grading.lessons import DEFINED, HOMES, PATH, SOLUTIONS, Lesson, lessons, named_in
from consensus_lab.grading.projects.used_files import own_modules
from consensus_lab.grading.workbook import ORIGINAL, PRIVATE, Workbook, local_copy, relative_to_cwd, start, writing
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.scenarios.user_files import read_text
from consensus_lab.steps.methods import method_in
from consensus_lab.steps.preferences import Preferences
from consensus_lab.whole_files import write_whole
from consensus_lab.work.taking import take_answers, take_progress
from consensus_lab.work.written import answered, answers_only_in, is_blank, steps_or_none

FILE = "exercise.py"
SPARE_HOME = "consensus-lab"
"""The folder in the user's home that takes the work if the working folder cannot."""
TAKEN_ALONG = "Your answers in {template} were taken along into {copy}. Go on in that copy."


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
    """Finds the work on each lesson: in the working folder, in the course's repository, or where it was saved last."""

    def __init__(self, preferences: Preferences) -> None:
        self._preferences = preferences
        self._chosen: dict[str, Path] = {}  # the files that the user has named in a command, by lesson
        self._nearby: dict[str, Path] = {}  # the files beside the lesson that the user is working on
        self._news: dict[str, str] = {}  # what `open` has done that the user has not been told yet, by lesson
        self._found: dict[Lesson, Workbook | None] | None = None  # only within `searching_once`

    @classmethod
    def of_user(cls) -> Folders:
        return cls(Preferences.of_user())

    def suggest(self, book: Workbook) -> None:
        """Prefer this copy of its lesson to any other that is no further along."""
        self._nearby[book.lesson.name] = book.exercise

    def choose(self, book: Workbook) -> None:
        """Use this copy of its lesson, whatever other copies there are."""
        if not book.is_template and book.exercise.resolve() != (book.lesson.folder / FILE).resolve():
            self._chosen[book.lesson.name] = book.exercise

    @contextmanager
    def searching_once(self) -> Iterator[None]:
        """In this block, which must not create or move any work, `find` searches the disk only once for each lesson."""
        self._found = {}
        try:
            yield
        finally:
            self._found = None

    def find(self, lesson: Lesson) -> Workbook | None:
        """The learner's work on a lesson: a copy, or the template with answers in it. None if there is none yet."""
        if self._found is None:
            return self._search(lesson)
        if lesson not in self._found:
            self._found[lesson] = self._search(lesson)
        return self._found[lesson]

    def _search(self, lesson: Lesson) -> Workbook | None:
        chosen = self._chosen.get(lesson.name)
        if chosen is not None and os.path.isfile(chosen):
            return Workbook(lesson, self._after_move(chosen))
        copy = self._find_copy(lesson)
        templates = self._answered_templates(lesson)
        if not templates:
            return copy
        return max([copy, *templates] if copy else templates, key=_how_far)

    def _find_copy(self, lesson: Lesson) -> Workbook | None:
        files = self._copies(lesson)
        if len(files) < 2:
            return Workbook(lesson, files[0]) if files else None
        written = (file for file in files if not is_blank(Workbook(lesson, file)))
        writable = (file for file in files if is_writable(file))
        return Workbook(lesson, next(chain(written, writable, files)))

    def _copies(self, lesson: Lesson) -> list[Path]:
        """The learner's copies of a lesson, beginning with the most usual place."""
        by_path: dict[Path, Path] = {}
        for file in map(self._after_move, filter(os.path.isfile, self._candidates(lesson))):
            by_path.setdefault(file.resolve(), file)
        renamed = [self._after_move(file) for file in _copies_under_other_names(lesson)]
        if len(renamed) == 1:
            by_path.setdefault(renamed[0].resolve(), renamed[0])
        return [file for file in by_path.values() if not Workbook(lesson, file).is_template]

    def _answered_templates(self, lesson: Lesson) -> list[Workbook]:
        """The templates with answers. We look in this installation, above the working folder, and where pytest ran."""
        folders = [lesson.folder]
        with suppress(OSError):  # The working folder may have been deleted.
            folders += [above / "lessons" / lesson.name for above in (Path.cwd(), *Path.cwd().parents)]
        files = [folder / FILE for folder in folders]
        for setting in ("templates", "work"):  # Up to release 0.10.0, a step could save its work in a template.
            remembered = self._remembered(setting).get(lesson.name)
            if isinstance(remembered, str):
                files.append(Path(remembered))
        existing = dict.fromkeys(file.resolve() for file in files if os.path.isfile(file))
        books = [Workbook(lesson, relative_to_cwd(file)) for file in existing]
        return [book for book in books if book.is_edited_template and not is_blank(book)]

    def files_of_lessons(self) -> list[str]:
        """The absolute paths of the learner's files for the built-in lessons, without the projects."""
        books = [self.find(lesson) for lesson in lessons() if not lesson.is_project]
        return [os.path.abspath(book.exercise) for book in books if book is not None]

    def open(self, lesson: Lesson) -> Workbook:
        """The learner's copy of a lesson, to write in. It is created if necessary. Raises BadInput."""
        found = self.find(lesson)
        template = found if found and found.is_template else None
        book = self._find_copy(lesson) if template else found
        if book is None:
            try:
                book = start(lesson, self._usual_folder(lesson))
            except BadInput:
                book = start(lesson, _spare_folder(lesson))
        if isinstance(lesson, LessonInPlace):
            lesson.keep_original()
        elif lesson.own and book.exercise.parent.resolve() == self._usual_folder(lesson).resolve():
            with suppress(BadInput):
                refresh_authors_copy(book)
        if template is not None:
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

    def news_on(self, lesson: Lesson) -> str:
        """If `open` has taken answers along, the sentences that say so. They are returned only once."""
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
        others = tr(", ").join(map(str, self.answers_elsewhere(book)))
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
        """If the working folder has copies of a lesson besides the one in use, a sentence that names them."""
        book = self.find(lesson)
        in_use = book.exercise.resolve() if book else None
        others = [file for file in _copies_under_other_names(lesson) if self._after_move(file).resolve() != in_use]
        if book is not None and (notice := self._notice_of_hidden_blank(book)):
            return notice
        if lesson.name in self._chosen:
            return ""
        if not others:
            return self.notice_of_choice(book) if book else ""
        sentence = "This lesson is also in {folders}. To work there, run: consensus-lab learn steps FOLDER"
        return tr(sentence, folders=tr(", ").join(str(file.parent) for file in others[:3]))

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
        move = {os.path.abspath(book.exercise): str(moved.exercise)}
        self._preferences.remember("moved", self._remembered("moved") | move)
        self._chosen[book.lesson.name] = moved.exercise
        self.remember(moved)
        return moved

    def _after_move(self, file: Path) -> Path:
        """The file in which the work has gone on, if this one was once read-only."""
        moved = self._remembered("moved").get(os.path.abspath(file))
        return Path(moved) if isinstance(moved, str) and os.path.isfile(moved) else file

    def newer_copy(self, book: Workbook) -> Path | None:
        """The file in which the steps last saved this lesson, if it is newer than this workbook's and differs."""
        remembered = self._remembered("work").get(book.lesson.name)
        if not isinstance(remembered, str):
            return None
        other = Path(remembered)
        with suppress(OSError):
            is_newer = other.stat().st_mtime_ns >= book.exercise.stat().st_mtime_ns
            if (
                is_newer
                and other.read_bytes() != book.exercise.read_bytes()
                and not is_blank(Workbook(book.lesson, other))
            ):
                return other
        return None

    def answers_elsewhere(self, book: Workbook) -> dict[Path, list[str]]:
        """The learner's other files for this lesson, each with its answers that this workbook lacks or has changed."""
        templates = [template.exercise for template in self._answered_templates(book.lesson)]
        elsewhere = {}
        for file in (*self._copies(book.lesson), *templates):
            if file.resolve() == book.exercise.resolve():
                continue
            with suppress(BadInput):  # Whoever opens a file says why it cannot be read.
                names = answers_only_in(Workbook(book.lesson, file), book)
                if names:
                    elsewhere[file] = names
        return elsewhere

    def move_notice(self, book: Workbook) -> str:
        if str(book.exercise) not in self._remembered("moved").values():
            return ""
        return tr("Your file was read-only, so your work has moved. Hand in {file}.", file=book.exercise)

    def _candidates(self, lesson: Lesson) -> Iterator[Path]:
        if lesson.name in self._nearby:
            yield self._nearby[lesson.name]
        if isinstance(lesson, LessonInPlace):
            yield lesson.folder / FILE
        elif not lesson.own:
            local = local_copy(lesson)
            if local is not None:
                yield local.exercise
        yield self._usual_folder(lesson) / FILE
        remembered = self._remembered("work").get(lesson.name)
        if isinstance(remembered, str):
            yield Path(remembered)

    def _usual_folder(self, lesson: Lesson) -> Path:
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

    def _remembered(self, setting: str) -> dict[str, object]:
        files = self._preferences.get(setting)
        return files if isinstance(files, dict) else {}

    def remember(self, book: Workbook) -> None:
        """Note where the work on a lesson is. An untouched copy does not make us forget a written one."""
        if book.is_template:
            if book.is_edited_template:
                place = {book.lesson.name: os.path.abspath(book.exercise)}
                self._preferences.remember("templates", self._remembered("templates") | place)
            return
        known = self._remembered("work").get(book.lesson.name)
        is_elsewhere = isinstance(known, str) and known != os.path.abspath(book.exercise) and os.path.isfile(known)
        if is_elsewhere and is_blank(book) and not is_blank(Workbook(book.lesson, Path(str(known)))):
            return
        self._preferences.remember(
            "work", self._remembered("work") | {book.lesson.name: os.path.abspath(book.exercise)}
        )


def _how_far(book: Workbook) -> tuple[bool, int, int]:
    """Whether a file has any work, how many answers it has, and when it was saved."""
    try:
        answers = answered(read_text(book.exercise), book.lesson, steps_or_none(book.lesson))
    except BadInput:
        answers = []  # Whoever opens the file says why it cannot be read.
    return not is_blank(book), len(answers), book.exercise.stat().st_mtime_ns


def is_writable(file: Path) -> bool:
    """Whether a file may be replaced, which needs a new file beside it."""
    if not file.exists():
        return True  # Only the attempt can tell.
    return os.access(file, os.W_OK) and os.access(file.parent, os.W_OK)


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


def _copies_under_other_names(lesson: Lesson) -> list[Path]:
    """The learner's files of this lesson in subfolders of the working folder, such as week1/exercise.py."""
    if lesson.own:
        return []  # Beside an author's lesson, these would be the copies for the students.
    copies = []
    for file in map(Path, sorted(glob.glob(f"*/{FILE}"))):
        with suppress(BadInput, OSError):
            is_candidate = file.parent.name != lesson.name and file.is_file() and not file.with_name(SOLUTIONS).exists()
            if is_candidate and named_in(file) == lesson.name:
                copies.append(file)
    return copies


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
        copy = book.exercise.with_name(name)
        if name == "exercise.py" or not original.is_file():
            continue
        with writing(copy):
            content = original.read_bytes()
            if copy.is_file():
                if copy.read_bytes() == content:
                    continue
                book.back_up(copy)
            write_whole(copy, content)
