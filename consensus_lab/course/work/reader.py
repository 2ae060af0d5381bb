"""Finds a student's answers in a file, a lesson's folder, a folder of lessons, a pack, or the site's zip or export.

Students hand in all sorts of things, so there may be several files for one lesson. The reader keeps them all, and
`work.answers` decides which one counts. It passes over the course's own files (`work.course_files`), and over untouched
templates unless there is nothing else.
"""

import os
import re
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import replace
from itertools import filterfalse
from pathlib import Path

from consensus_lab.course.work import archives
from consensus_lab.course.work.answers import Answers, Archive, Pack, Work, is_named_exercise
from consensus_lab.course.work.archives import ABOUT, HEAD, LIBRARY_FOLDERS, ZIP_ERRORS, Allowance
from consensus_lab.course.work.course_files import Layout, is_course_file, is_course_secret
from consensus_lab.course.work.exports import Export, files_of_record, read_export, write_files
from consensus_lab.course.work.packs import ANSWERS, read_about, require_whole
from consensus_lab.course.work.written import answered_in
from consensus_lab.grading.lessons import DEFINED, SOLUTIONS, is_secret, lesson_of, recognized, template_of
from consensus_lab.grading.own_modules import imported_files
from consensus_lab.grading.projects.used_files import handed_in_as
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.scenarios.reading_once import reading_once
from consensus_lab.user_code.user_files import python_name, read_at_most, read_text, read_whole

DEEPEST_ARCHIVE = 3
"""How many archives may enclose each other, as with a pack in a zipped folder that was uploaded in a zip."""
MENTIONS_COURSE = re.compile(r"consensus_lab|Lesson \d\d_")
ONLY_OF_THE_COURSE = "{path} has no exercise.py, and its other Python files are those of the course"


@contextmanager
def opened(path: Path, *, follows_links: bool = True) -> Iterator[Work]:
    """Provide the work in a path, which has at least one file of answers. Raises BadInput, with the cause."""
    with tempfile.TemporaryDirectory(prefix="consensus-lab-", ignore_cleanup_errors=True) as scratch:
        work = read_work(path, Path(scratch), follows_links=follows_links)
        if not work.answers:
            nothing = tr("{path} has no exercise.py, and no other Python file", path=path)
            if work.has_course_files:
                nothing = tr(ONLY_OF_THE_COURSE, path=path)
            raise BadInput(work.troubles[0] if work.troubles else nothing)
        yield work


@reading_once()
def read_work(path: Path, scratch: Path, *, follows_links: bool = True) -> Work:
    """Find the answers in a path. Archives are extracted below `scratch`. Raises BadInput if the path is unreadable."""
    reader = _Reader(Work(path), scratch, follows_links)
    with _naming(path):
        if os.path.isdir(path):
            reader.read_folder(path, path, archive=None, nesting=0)
        elif is_archive(path):
            reader.read_archive(path, path, nesting=0)
        else:
            reader.read_file(path)
    work = reader.work
    work.answers = [each for each in work.answers if not (each.is_template and each.is_untouched)] or work.answers
    return work


def chosen_in(uploads: Path) -> Path:
    """The path to read for a folder of uploaded files. A solution that comes alone was picked, as if by its name."""
    match list(uploads.glob("*")):
        case [file] if is_secret(file.name) and python_name(file) and file.is_file() and not file.is_symlink():
            return file
    return uploads


def is_archive(file: Path) -> bool:
    """Whether a file is a zip or an export, by its name or by its first bytes. Nothing may write into such a file."""
    return archives.has_json_name(file) or _is_zip(file) or _is_export(file)


def may_be_work(file: Path) -> bool:
    """Whether a file in a class's folder is worth reading."""
    return bool(python_name(file)) or _is_packed_work(file)


def _is_packed_work(file: Path) -> bool:
    is_export = archives.has_json_name(file) and (archives.EXPORT_FORMAT in file.name or _is_export(file))
    return archives.has_zip_name(file) or is_export


def _head_of(file: Path) -> bytes:
    with suppress(OSError):
        if file.is_file():  # Reading a pipe would wait.
            return read_at_most(file, HEAD)
    return b""


def _is_zip(file: Path) -> bool:
    return archives.has_zip_name(file) or _head_of(file).startswith(b"PK\x03\x04")


def _is_export(file: Path) -> bool:
    return archives.begins_like_export(_head_of(file))


class _Unreadable(BadInput):
    """Its sentence already names the file."""


@contextmanager
def _naming(shown: Path) -> Iterator[None]:
    """Turn whatever goes wrong in reading a file into a sentence with its name and the cause."""
    try:
        yield
    except _Unreadable:
        raise
    except (BadInput, *ZIP_ERRORS) as error:
        if isinstance(error, UnicodeEncodeError):
            cause = tr("this locale cannot encode the names in it: set PYTHONUTF8=1")
        elif isinstance(error, archives.DAMAGE):
            cause = tr("it is not a complete zip file, and has to be packed and handed in again")
        else:
            cause = getattr(error, "strerror", None) or str(error)
        raise _Unreadable(tr("cannot read {path}: {cause}", path=shown, cause=cause)) from None


class _Reader:
    """Adds whatever it reads to one `Work`. The methods raise BadInput, and any of ZIP_ERRORS."""

    def __init__(self, work: Work, scratch: Path, follows_links: bool) -> None:
        self.work = work
        self._scratch = scratch
        self._follows_links = follows_links
        self._allowance = Allowance()
        self._allowance_of_folder = Allowance()  # It is separate, so that a huge zip can't hide the files beside it.

    def read_file(self, file: Path) -> None:
        """A file that a user has named may have any name, as long as it has the code of a lesson."""
        self._count(file)
        if not python_name(file) and not _has_answers(file, recognized(file)):
            raise BadInput(tr("it is not a Python file with answers, a zip, or the site's export"))
        self.work.answers.append(Answers(file, recognized(file), file))

    def _count(self, file: Path) -> None:
        size = file.stat().st_size
        if size > self._allowance.most_code:
            raise BadInput(tr("it is larger than {megabytes} MB", megabytes=self._allowance.most_code // 1_000_000))
        self._allowance_of_folder.count_code(size)

    def read_archive(self, file: Path, shown: Path, nesting: int) -> None:
        if nesting >= DEEPEST_ARCHIVE:
            raise BadInput(tr("it is inside too many other zip files"))
        if nesting == 0:
            self._allowance = Allowance()  # A huge zip must not use up the allowance of the zips beside it.
        folder = Path(tempfile.mkdtemp(dir=self._scratch))
        if not _is_zip(file):
            self._read_export(file, shown, folder, nesting)
            return
        archives.unzip(file, folder, self._allowance)
        if archives.holds_a_pack(file):
            require_whole(folder)
        self.read_folder(folder, shown, Archive(shown, nesting), nesting + 1)

    def _read_export(self, file: Path, shown: Path, folder: Path, nesting: int) -> None:
        if nesting == 0:  # Otherwise it was counted when it was unzipped.
            self._allowance.count_export(file.stat().st_size)
        export = read_export(read_whole(file, archives.MOST_OF_EXPORTS))
        lessons = {lesson: files_of_record(lesson, record) for lesson, record in export.records.items()}
        for files in lessons.values():
            for data in files.values():
                self._allowance.count_file()
                self._allowance.count_code(len(data))
        # Only the steps and the place are kept, so that the texts of a whole class are not held in memory.
        steps = {lesson: {"steps": record.get("steps")} for lesson, record in export.records.items()}
        archive = Archive(shown, nesting, Export(steps, export.last_work, export.has_appended_code))
        exported_at = file.stat().st_mtime
        for lesson, files in lessons.items():
            write_files(files, folder / lesson)
            os.utime(folder / lesson / ANSWERS, (exported_at, exported_at))
            self.work.answers.append(Answers(folder / lesson / ANSWERS, lesson, shown / lesson, archive=archive))

    def read_folder(self, root: Path, shown_root: Path, archive: Archive | None, nesting: int) -> None:
        """Take the files of answers, and all archives. One bad file does not hide the rest."""
        files, layout = self._files_below(root, is_counted=archive is not None)
        self.work.repositories += [shown_root.joinpath(*folder) for folder in sorted(layout.copies)]
        packs = _packs_among(files, root, shown_root)
        sure: list[Answers] = []
        doubtful: list[Answers] = []
        for file in files:
            relative = file.relative_to(root)
            shown = shown_root / relative
            try:
                with _naming(shown):
                    if _is_packed_work(file):
                        self.read_archive(file, shown, nesting)
                    elif python_name(file) and is_course_file(file):
                        self.work.has_course_files = True
                    elif python_name(file):
                        answers = _in_its_pack(self._read_python(file, shown, len(relative.parts) - 1, archive), packs)
                        answers = replace(answers, is_template=_is_template(file, root, layout))
                        if not _is_module(answers):
                            (sure if _surely_has_answers(answers) else doubtful).append(answers)
            except BadInput as error:
                self.work.unreadable[shown] = str(error)
        self.work.answers += _compared_with_templates(sure)
        if doubtful and not any(each.shown.is_relative_to(shown_root) for each in self.work.answers):
            self.work.answers += _last_resort(doubtful)

    def _read_python(self, file: Path, shown: Path, depth: int, archive: Archive | None) -> Answers:
        if file.stat().st_size > self._allowance.most_code:
            self._count(file)  # It refuses the file before anything reads it.
        # Recognizing a file is slow, and a folder may hold thousands that have nothing to do with the course.
        may_be_answers = is_named_exercise(file) or MENTIONS_COURSE.search(read_text(file, "replace"))
        lesson = recognized(file) if may_be_answers else ""
        if lesson and archive is None:
            self._count(file)
        if archive is not None and is_secret(file.name):  # When it was unzipped, it passed for the course's.
            self._allowance.count_code(file.stat().st_size)
        return Answers(file, lesson, shown, depth, archive)

    def _files_below(self, root: Path, *, is_counted: bool) -> tuple[list[Path], Layout]:
        """The visible files, without installed libraries and the course's code. Links to folders are not followed."""
        listing = Allowance(most_files=archives.MOST_FILES_WITH_COURSE)
        paths = []
        for folder, subfolders, names in os.walk(root):
            subfolders[:] = sorted(name for name in subfolders if name[0] != "." and name not in LIBRARY_FOLDERS)
            folder_parts = Path(folder).relative_to(root).parts
            for name in sorted(names):
                listing.count_file()
                paths.append((*folder_parts, name))

        layout = Layout(paths)
        files = []
        for parts in filterfalse(layout.is_course_code, paths):
            if not is_counted:
                self._allowance_of_folder.count_file()
            file = root.joinpath(*parts)
            if file.name[0] != "." and os.path.isfile(file) and (self._follows_links or not file.is_symlink()):
                files.append(file)
        return files, layout


def _is_template(file: Path, root: Path, layout: Layout) -> bool:
    if file.name != ANSWERS:
        return False
    is_in_lessons = file.parent != root and file.parents[1].relative_to(root).parts in layout.lesson_folders
    solution = file.with_name(SOLUTIONS)
    return is_in_lessons or (solution.is_file() and is_course_secret(solution))


def _compared_with_templates(files: list[Answers]) -> list[Answers]:
    """Mark each copy at the top of a repository if its student has got further in lessons/."""
    templates = {each.file: each for each in files if each.is_template}
    compared = []
    for each in files:
        template = templates.get(each.file.parent.parent / "lessons" / each.lesson / ANSWERS)
        is_behind = template is not None and _how_far(each) < _how_far(template)
        compared.append(replace(each, is_behind_template=True) if is_behind else each)
    return compared


def _how_far(answers: Answers) -> tuple[bool, int, float]:
    """Whether a file has any work, how many answers it has, and when it was saved."""
    try:
        count = len(answered_in(answers.book))
    except BadInput:
        count = 0  # Whoever grades the file says what is wrong with it.
    return not answers.is_untouched, count, answers.file.stat().st_mtime


def _packs_among(files: list[Path], root: Path, shown_root: Path) -> dict[Path, Pack]:
    """The packs below `root`, by the folders that have their pack.json."""
    packs = {}
    for file in files:
        if file.name == ABOUT:
            with suppress(BadInput):  # Another program may have a file of that name.
                packs[file.parent] = Pack(shown_root / file.parent.relative_to(root), read_about(file.parent))
    return packs


def _in_its_pack(answers: Answers, packs: dict[Path, Pack]) -> Answers:
    """A pack.json speaks for the lessons beside it, including those that the student has added since."""
    folder = answers.file.parent
    has_usual_name = answers.file.name == ANSWERS
    # On the disk, other students' files may lie around an unzipped pack.
    if folder in packs and (has_usual_name or answers.archive is not None):
        return replace(answers, pack=packs[folder])
    pack = packs.get(folder.parent)
    if pack is None or folder.name not in (answers.lesson, *pack.about.folders.values()):
        return answers
    # In a zip of its own, a pack of all lessons is level with a pack of one, although its files are a folder deeper.
    is_whole_zip = answers.archive is not None and answers.archive.shown == pack.shown
    depth = 0 if is_whole_zip else answers.depth
    # A student may have renamed the folder of a teacher's lesson. Its file still has the lesson's real name.
    is_renamed = bool(answers.lesson) and not re.match(r"\d\d_", folder.name)
    lesson = folder.name if has_usual_name and not is_renamed else answers.lesson
    return replace(answers, pack=pack, depth=depth, lesson=lesson)


def _is_module(answers: Answers) -> bool:
    """Whether a file only serves the exercise.py beside it, and so is no version of its own."""
    main_file = answers.file.with_name(ANSWERS)
    if answers.file == main_file or not answers.lesson or not main_file.is_file():
        return False
    is_used_by_a_project = answers.pack is not None and answers.file.name == handed_in_as(answers.lesson)
    return is_used_by_a_project or answers.file in imported_files(main_file)


def _surely_has_answers(answers: Answers) -> bool:
    if _begins_like_exercise(answers):
        return bool(answers.lesson) or answers.pack is not None
    return _has_answers(answers.file, answers.lesson)


def _last_resort(files: list[Answers]) -> list[Answers]:
    """If no file surely has answers, these are taken, so that the grader can say what is wrong with them."""
    with_usual_name = [each for each in files if _begins_like_exercise(each)]
    naming_a_lesson = [each for each in files if each.lesson]
    least_depth = min(each.depth for each in files)
    return with_usual_name or naming_a_lesson or [each for each in files if each.depth == least_depth]


def _begins_like_exercise(answers: Answers) -> bool:
    return answers.file.name.lower().startswith("exercise")


def _has_answers(file: Path, lesson: str) -> bool:
    """Whether a file defines something that its lesson asks for. A student's tests or notes may name a lesson, too."""
    if not lesson:
        return False
    try:
        blank = template_of(lesson_of(file))
    except BadInput:
        return False
    text = read_text(file, "replace")
    return "\0" not in text and not set(DEFINED.findall(blank)).isdisjoint(DEFINED.findall(text))
