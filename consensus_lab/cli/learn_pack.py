"""What ``consensus-lab learn pack`` does: it writes the file to hand in, and says what that file is worth."""

from __future__ import annotations

import os
import tempfile
import zlib
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager, suppress
from pathlib import Path

import click

from consensus_lab.cli.assignment_report import assignment_lines, grade_assignment
from consensus_lab.cli.grade_report import indented, offer_absent_exercises, print_lines
from consensus_lab.grading.lessons import course
from consensus_lab.grading.own_modules import imports_that_cannot_travel
from consensus_lab.grading.projects.used_files import used_files
from consensus_lab.grading.runner.stray_bytes import encoding_trouble
from consensus_lab.grading.workbook import PRIVATE, Workbook, writing
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.scenarios.user_files import read_text
from consensus_lab.steps.units import units
from consensus_lab.whole_files import write_whole
from consensus_lab.work import progress
from consensus_lab.work.ancestry import ancestor_with
from consensus_lab.work.archives import Allowance, unzip
from consensus_lab.work.assignments import Assignment, name_of
from consensus_lab.work.folders import Folders
from consensus_lab.work.left_out import left_out_of_course, left_out_of_lesson
from consensus_lab.work.loading_check import check_by_loading
from consensus_lab.work.packs import ANSWERS, ancestors_of_a_copy, files_of, name_of_pack, pack, pack_lessons
from consensus_lab.work.reader import opened
from consensus_lab.work.taking import take_progress
from consensus_lab.work.unit_progress import progress_lines
from consensus_lab.work.written import is_untouched

NOT_A_NAME = (
    "the last argument must be your own name, and not {name!r}. Put it in quotes, and separate units with commas"
)
ONLY_GRADED = "{file} was taken because it has been graded on this computer. Make sure that it is yours."
KEPT = "The earlier {file} may have work that the new one lacks, so it was kept as {backup}."
CANNOT_BE_PACKED = (
    "Your answers import {path}, but a pack can hold only plain Python files from the lesson's folder. Move that code "
    "into such a file beside exercise.py."
)


def require_a_name(student: str) -> None:
    """Refuse the placeholder from our own advice, and a lesson or unit that has slipped into the name's place."""
    is_placeholder = student.strip().lower() in ("", "name", "your name", tr("Your name").lower())
    parts_of_course = {*map(name_of, units()), *(name for lesson in course() for name in (lesson.name, lesson.short))}
    if is_placeholder:
        raise BadInput(tr('end the command with your own name, such as "Ada Lovelace"'))
    # A student may well be called Ping, but won't write that in lowercase.
    if student in parts_of_course:
        raise BadInput(tr(NOT_A_NAME, name=student))


def pack_one_lesson(book: Workbook, student: str, source: str) -> None:
    """`source` is the argument that has named the work. Raises BadInput."""
    file = _write_pack(name_of_pack(student, book.lesson.name), pack(book, student), source, [book])
    with _extracted(file) as folder:
        packed = Workbook(book.lesson, folder / ANSWERS)
        warnings = [*_warnings_on(book, packed), *left_out_of_lesson(book, Folders.of_user())]
        done = tr("; ").join(progress_lines({book.lesson.name: packed}))
    if is_untouched(book):
        click.echo(tr("{file} has been packed, but {source} has no answers yet.", file=file, source=book.exercise))
    elif warnings:
        click.echo(tr("{file} has been packed; {done}.", file=file, done=done))
    else:
        click.echo(tr("{file} is ready to hand in; {done}.", file=file, done=done))
    if not is_untouched(book):
        print_lines(tr("It was taken from {file}.", file=_origin_of(book, source)))
    print_lines(*warnings, *offer_absent_exercises(book))


def pack_all_lessons(books: Mapping[str, Workbook], student: str, source: str, assignment: Assignment | None) -> None:
    """Pack every lesson that has answers, so that no choice of units can leave any out. Raises BadInput."""
    written = {name: book for name, book in books.items() if not is_untouched(book)}
    folders = Folders.of_user()
    if not written:
        print_lines(*left_out_of_course({}, folders))
        raise BadInput(tr("there are no answers to pack. If they are in another folder, name it before your name"))
    file = _write_pack(name_of_pack(student), _pack_of(written, student), source, written.values())
    with _extracted(file) as folder:
        packed = {name: Workbook(book.lesson, folder / name / ANSWERS) for name, book in written.items()}
        reports = grade_assignment(assignment, packed) if assignment else []
        if assignment:  # The new verdicts belong in the student's folders, and in the pack for another computer.
            for name, book in written.items():
                take_progress(book, packed[name])
                folders.known.note_grading(book)
            _write_pack(file.name, _pack_of(packed, student), "", packed.values())
        warnings = [warning for name, book in written.items() for warning in _warnings_on(book, packed[name])]
        click.echo(tr("{file} has this work of yours:", file=file))
        print_lines(*indented(progress_lines(packed)))
    origins = [tr("{name}: {title}", name=name, title=_origin_of(book, source)) for name, book in written.items()]
    print_lines(tr("It was taken from these files:"), *indented(origins))
    if not source:
        doubtful = [book for book in written.values() if folders.is_only_graded(book)]
        print_lines(*(tr(ONLY_GRADED, file=book.exercise) for book in doubtful))
    # A sentence that several lessons share comes once, after the last of them.
    print_lines(*reversed(dict.fromkeys(reversed(warnings))), *left_out_of_course(written, folders))
    if assignment:
        lines = [line.replace(f"{folder}{os.sep}", "") for line in assignment_lines(assignment, reports, written)]
        print_lines("", *lines, "")
    else:
        print_lines(tr("To see your points for the units that your teacher has assigned, add --path or --unit NAMES."))
    click.echo(tr("Hand in this one file: {file}", file=file))


def _pack_of(books: Mapping[str, Workbook], student: str) -> bytes:
    return pack_lessons({name: files_of(book) for name, book in books.items()}, student)


def _origin_of(book: Workbook, source: str) -> str:
    """The file of a lesson as the student knows it. One from an archive is only a hidden copy."""
    if PRIVATE in book.exercise.parts:
        return source
    return str(book.exercise)


@contextmanager
def _extracted(file: Path) -> Iterator[Path]:
    """Provide a folder with nothing but the pack's files, which is all that the teacher will have."""
    with tempfile.TemporaryDirectory(prefix="consensus-lab-", ignore_cleanup_errors=True) as scratch:
        folder = Path(scratch).resolve() / "pack"
        unzip(file, folder, Allowance())
        yield folder


def _write_pack(name: str, data: bytes, source: str, books: Iterable[Workbook]) -> Path:
    if not name:
        raise BadInput("give your name: consensus-lab learn pack LESSON NAME")
    file = Path(name)
    if os.path.exists(source) and file.exists() and file.samefile(source):
        raise BadInput(tr("{file} is already the file to hand in, so it was not changed", file=file))
    with writing(file):
        if file.is_file() and not _was_packed_from(books, file):
            print_lines(tr(KEPT, file=file, backup=_back_up(file)))
        write_whole(file, data)
    return file


def _was_packed_from(books: Iterable[Workbook], file: Path) -> bool:
    """Whether these copies continue all that a pack has. The site and other computers give theirs the same name."""
    ancestors = {book.lesson.name: ancestors_of_a_copy(book) for book in books}
    with suppress(BadInput), opened(file) as earlier:
        texts = {each.lesson: read_text(each.file, "replace") for each in earlier.answers}
        return all(ancestor_with({ANSWERS: texts[name]}, ancestors.get(name, ())) for name in earlier.main_lessons)
    return False


def _back_up(file: Path) -> Path:
    """The copy is hidden, so that nobody hands it in by mistake. Raises OSError."""
    data = file.read_bytes()
    backup = Path(PRIVATE, "backups", f"{file.stem}-{zlib.crc32(data):08x}{file.suffix}")
    backup.parent.mkdir(parents=True, exist_ok=True)
    write_whole(backup, data)
    return backup


def _warnings_on(book: Workbook, packed: Workbook) -> Iterator[str]:
    """Yield the reasons why the teacher's grader may give less for the `packed` copy than the student expects."""
    for place in imports_that_cannot_travel(book.exercise, book.lesson):
        yield tr(CANNOT_BE_PACKED, path=place)
    yield from _check_by_loading(packed)
    # A project may build on the student's answers to earlier lessons, which belong in the pack.
    for missing in sorted(set(book.lesson.uses) - used_files(book.lesson, book.exercise).keys()):
        yield tr("It is missing your file from lesson {lesson}, which some stages need.", lesson=missing)


def _check_by_loading(packed: Workbook) -> list[str]:
    """Return a warning of each part that does not load. In this scratch copy, such a part also loses its pass."""
    trouble = encoding_trouble(packed)
    if trouble:
        packed.remember(passed=[])
        return [trouble]
    for module in packed.lesson.modules:  # The grader has these, too.
        write_whole(packed.exercise.with_name(module), packed.lesson.read(module))
    notes, remainder = check_by_loading(packed.lesson.name, packed.exercise)
    if remainder is None or not packed.can_run(remainder):
        packed.remember(passed=[])
        return [*notes, tr("As it is, your work on {lesson} earns no points.", lesson=packed.lesson.name)]
    packed.remember(passed=sorted(packed.once_passed - remainder.lost.keys()))
    return [*notes, progress.cost_of_half_written()] if notes else []
