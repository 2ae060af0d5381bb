"""What ``consensus-lab learn pack`` does: it chooses the files, packs them, and says what the pack is worth."""

import os
import sys
import tempfile
import unicodedata
import zlib
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path

import click

from consensus_lab.cli import is_terminal
from consensus_lab.cli.assignment_report import assignment_lines, grade_assignment
from consensus_lab.cli.grade_report import indented, offer_absent_exercises, print_lines, tell
from consensus_lab.cli.progress_line import ProgressLine
from consensus_lab.course.steps.units import units
from consensus_lab.course.work import progress
from consensus_lab.course.work.ancestry import ancestor_with
from consensus_lab.course.work.archives import Allowance, unzip
from consensus_lab.course.work.assignments import Assignment, name_of
from consensus_lab.course.work.combining import Combination, combined
from consensus_lab.course.work.folders import Folders
from consensus_lab.course.work.left_out import left_out_of_course, left_out_of_lesson, on_lost_work, place_of
from consensus_lab.course.work.loading_check import check_by_loading
from consensus_lab.course.work.opening import (
    all_workbooks,
    how_to_start,
    names_a_path,
    open_workbook,
    open_workbooks,
    workbook_of,
)
from consensus_lab.course.work.packs import (
    ANSWERS,
    ancestors_of_a_copy,
    files_of,
    name_in_pack,
    name_of_pack,
    pack,
    pack_lessons,
)
from consensus_lab.course.work.reader import opened
from consensus_lab.course.work.rivals import (
    Rivals,
    Standing,
    lost_work,
    remember_choice,
    results_now,
    unsettled_rivals,
    untested_answers,
)
from consensus_lab.course.work.taking import take_progress
from consensus_lab.course.work.unit_progress import progress_lines
from consensus_lab.course.work.written import is_blank, is_untouched
from consensus_lab.exit_codes import ExitCode
from consensus_lab.grading.grade import GraderFailed, grade
from consensus_lab.grading.lessons import course
from consensus_lab.grading.own_modules import imports_that_cannot_travel
from consensus_lab.grading.projects.used_files import own_modules, used_files
from consensus_lab.grading.runner.stray_bytes import encoding_trouble
from consensus_lab.grading.workbook import PRIVATE, Workbook, relative_to_cwd, writing
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.command_lines import shell_line
from consensus_lab.language.escaping import one_line
from consensus_lab.language.sentences import tr
from consensus_lab.scenarios.reading_once import reading_once
from consensus_lab.user_code.user_files import read_text
from consensus_lab.whole_files import write_whole

NOT_A_NAME = (
    "the last argument must be your own name, and not {name!r}. Put it in quotes, and separate units with commas"
)
ONLY_GRADED = "{file} was taken because it has been graded on this computer. Make sure that it is yours."
KEPT = "The earlier {file} may have work that the new one lacks, so it was kept as {backup}."
CANNOT_BE_PACKED = (
    "Your answers import {path}, but a pack can hold only plain Python files from the lesson's folder. Move that code "
    "into such a file beside exercise.py."
)
WHICH_FILE = "You have several files for {lesson}, and another one has passed an exercise that the first doesn't pass."
COMBINED = "{files}, combined in the pack only"
ONLY_YOUR_OWN = "Hand in only your own work. Your choice is remembered until one of these files changes."
ONE_COMMAND_EACH = "Run one command for each of these lessons. The last one writes the pack, with all your choices."
NO_PACK = "No pack was written. Any earlier pack is outdated, so don't hand it in."


@dataclass(frozen=True)
class Request:
    """What the user has typed."""

    student: str
    source: str  # the argument that names the work, or empty
    taken: Sequence[str]  # the values of --take
    options: Sequence[str]  # the words that say which lessons to pack and to grade

    def command_taking(self, book: Workbook) -> str:
        """The same command, with a further --take for this file, or for each one that it combines."""
        words = ["learn", "pack", *self.options]
        if self.source:
            words.append(self.source)
        for file in (*self.taken, *(source.exercise for source in _sources_of(book))):
            words += ["--take", str(file)]
        return f"consensus-lab {shell_line([*words, self.student])}"


def _sources_of(book: Workbook) -> Sequence[Workbook]:
    return book.sources if isinstance(book, Combination) else [book]


def require_a_name(student: str) -> None:
    """Refuse the placeholder from our own advice, and a lesson or unit that has slipped into the name's place."""
    is_placeholder = student.strip().lower() in ("", "name", "your name", tr("Your name").lower())
    parts_of_course = {*map(name_of, units()), *(name for lesson in course() for name in (lesson.name, lesson.short))}
    if is_placeholder:
        raise BadInput(tr('end the command with your own name, such as "Ada Lovelace"'))
    # A student may well be called Ping, but won't write that in lowercase.
    if student in parts_of_course:
        raise BadInput(tr(NOT_A_NAME, name=student))


# -- which files are packed --------------------------------------------------------------------------------------------


def pack_course(request: Request, assignment: Assignment | None) -> None:
    """Pack all lessons in the request's source, or else all of the user's own. Raises BadInput."""
    taken = _files_to_take(request)
    folders = Folders.of_user()
    with folders.searching_once():
        if request.source:
            books = _settled(request, {}, all_workbooks(request.source, tell, without=taken), taken, folders)
        else:
            with reading_once():
                found = {lesson.name: workbook_of(lesson, folders=folders) for lesson in course()}
            books = _settled(request, found, {}, taken, folders)
        _pack_all_lessons(books, request.student, request.source, assignment, folders)


def pack_named(request: Request) -> None:
    """Pack the lesson that the request's source names, or all those in its path. Raises BadInput."""
    source = request.source
    taken = _files_to_take(request)
    notices: list[str] = []
    books = {book.lesson.name: book for book in open_workbooks(source, notices.append)}
    for name in sorted(taken.keys() - books.keys()):
        sentence = "{file} belongs to lesson {lesson}. To pack several lessons, use --all"
        raise BadInput(tr(sentence, file=taken[name].exercise, lesson=name))

    first = next(iter(books.values()))
    # A lesson's name is also that of its usual folder, and leads elsewhere if that folder has no answers.
    leads_elsewhere = source == first.lesson.name and not first.exercise.is_relative_to(source)
    folders = Folders.of_user()
    if names_a_path(source) and not leads_elsewhere:
        settled = _settled(request, {}, books, taken, folders)
    else:
        settled = _settled(request, books, {}, taken, folders)
    if settled == books:  # Otherwise they would name a file that is not packed.
        for notice in notices:
            tell(notice)

    if len(settled) > 1:
        _pack_all_lessons(settled, request.student, source, assignment=None, folders=folders)
        return
    (book,) = settled.values()
    if not book.started:
        raise BadInput(how_to_start(book.lesson))
    _pack_one_lesson(book, request.student, source)


def _files_to_take(request: Request) -> dict[str, Workbook]:
    """The files of --take, by their lessons. Several for one lesson are combined. Raises BadInput."""
    by_lesson: dict[str, list[Workbook]] = {}
    for path in request.taken:
        if not os.path.exists(path):
            raise BadInput(tr("there is no file or folder {path}", path=path))
        book = open_workbook(os.path.join(os.curdir, path), to_change=True)  # It is never a lesson's name.
        books = by_lesson.setdefault(book.lesson.name, [])
        if not any(earlier.exercise.samefile(book.exercise) for earlier in books):
            books.append(book)
        if len(books) > 1 and book.lesson.is_project:
            sentence = "--take names two files for lesson {lesson}, but a pack holds only one: {files}"
            raise BadInput(tr(sentence, lesson=book.lesson.name, files=tr(", ").join(map(_file_of, books))))
    return {name: books[0] if len(books) == 1 else _combination_of(books) for name, books in by_lesson.items()}


def _settled(
    request: Request,
    found: Mapping[str, Workbook],
    named: Mapping[str, Workbook],
    taken: Mapping[str, Workbook],
    folders: Folders,
) -> dict[str, Workbook]:
    """The file to pack for each lesson. Only those that we have `found` ourselves can raise a question."""
    for name in taken.keys() & found.keys():
        remember_choice(taken[name], folders, [found[name]])
    books = {name: folders.as_chosen(book) for name, book in found.items()} | dict(named) | dict(taken)

    questions = {}
    for name, book in books.items():
        may_ask = name in found and name not in taken
        rivals = unsettled_rivals(book, folders) if may_ask else None
        if _has_doubtful_answers(book, folders, has_rivals=rivals is not None):
            _grade_untested(book, folders)
            rivals = rivals and unsettled_rivals(book, folders)
        if rivals is not None:
            questions[name] = rivals
        elif may_ask:
            books[name] = _with_chosen_partners(book, folders)

    if questions and not (is_terminal(sys.stdin) and is_terminal(sys.stdout)):
        print_lines(*_refusal(request, books, questions, folders))
        sys.exit(ExitCode.BAD_INPUT)
    for name, rivals in questions.items():
        answer = _ask(books[name], rivals, folders)
        remember_choice(answer, folders, [found[name], books[name], *rivals.all])
        books[name] = answer
    return books


def _with_chosen_partners(book: Workbook, folders: Folders) -> Workbook:
    """This file, or its combination with others, as long as the user's choice of that holds."""
    choice = folders.known.choice_among(book.lesson)
    if choice is None or not choice.combined_with or choice.taken != book.exercise.resolve():
        return book
    return _combination_of([book, *(Workbook(book.lesson, relative_to_cwd(file)) for file in choice.combined_with)])


def _combination_of(sources: Sequence[Workbook]) -> Combination:
    """It lasts until the command ends. Raises BadInput."""
    scratch = tempfile.TemporaryDirectory(prefix="consensus-lab-", ignore_cleanup_errors=True)
    return combined(sources, Path(click.get_current_context().with_resource(scratch)))


def _choices(book: Workbook, rivals: Rivals) -> list[Workbook]:
    """Each of the files, and then each combination with the first one that passes more than both of its parts."""
    choices = [book, *rivals.offered]
    for rival in rivals.offered if book.passed and not book.lesson.is_project else ():
        with suppress(BadInput):  # A file in an old encoding cannot be merged.
            both = _combination_of([book, rival])
            if both.passed - book.passed and both.passed - rival.passed:
                choices.append(both)
    return choices


def _has_doubtful_answers(book: Workbook, folders: Folders, *, has_rivals: bool) -> bool:
    """Whether grading a file could spare the user a question or a warning, or show its true points in the question."""
    if book.lesson.is_project or not book.started:  # A project may take minutes, so its stages stay untested.
        return False
    if has_rivals:
        return bool(untested_answers(book))
    lost = lost_work(book.lesson, results_now(book, folders), folders)
    missed = {name for results in lost.values() for name in results}
    return bool(missed) and not missed.isdisjoint(untested_answers(book))


def _grade_untested(book: Workbook, folders: Folders) -> None:
    """If that fails, the answers stay untested, and packing says what is wrong with the file."""
    with suppress(BadInput, GraderFailed), ProgressLine(with_time=False) as line:
        line.show(tr("Grading the untested answers in {file} …", file=book.exercise))
        report = grade(book, assigned=untested_answers(book))
        folders.remember_grading(book, report.own_work())


# -- the question ------------------------------------------------------------------------------------------------------


def _ask(book: Workbook, rivals: Rivals, folders: Folders) -> Workbook:
    """There is no default answer. Raises click.Abort for Ctrl-C, and at the end of the input."""
    choices = {str(number): each for number, each in enumerate(_choices(book, rivals), 1)}
    print_lines(tr(WHICH_FILE, lesson=book.lesson.name))
    for number, choice in choices.items():
        click.echo(f"  {number}  {_file_of(choice)}")  # A path stays whole, so that it can be copied.
        print_lines(*indented(_standing_lines(choice, folders), 5))
    print_lines(*_on_files_not_offered(book, rivals, folders), tr(ONLY_YOUR_OWN))
    question = tr("Which file should be packed? Type a number from 1 to {last}", last=len(choices))
    typed = ""
    try:
        while typed not in choices:
            typed = unicodedata.normalize("NFKC", click.prompt(question)).strip()  # Chinese input has wide digits.
    except click.Abort:
        print_lines("", tr(NO_PACK))
        raise
    click.echo()
    return choices[typed]


def _refusal(
    request: Request, books: Mapping[str, Workbook], questions: Mapping[str, Rivals], folders: Folders
) -> Iterator[str]:
    """What is printed in place of the questions if nobody can answer them."""
    settled = {name: book for name, book in books.items() if name not in questions and not is_blank(book)}
    if settled:
        yield tr("These files would be packed:")
        yield from indented(_origin_lines(settled, request.source))
        yield ""
    for name, rivals in questions.items():
        yield tr(WHICH_FILE, lesson=name)
        for choice in _choices(books[name], rivals):
            yield f"  {_file_of(choice)}"
            yield from indented([*_standing_lines(choice, folders), request.command_taking(choice)], 4)
        yield from _on_files_not_offered(books[name], rivals, folders)
        yield ""
    yield tr(ONE_COMMAND_EACH) if len(questions) > 1 else tr("To choose a file, run the command below it.")
    yield tr(ONLY_YOUR_OWN)
    yield tr(NO_PACK)


def _file_of(book: Workbook) -> str:
    if isinstance(book, Combination):
        return tr(COMBINED, files=" + ".join(map(_file_of, book.sources)))
    return one_line(str(relative_to_cwd(book.exercise))) if book.started else tr("no file")


def _standing_lines(book: Workbook, folders: Folders) -> Iterator[str]:
    if is_blank(book):
        yield tr("It has no answers, so this lesson would be left out.")
        return
    standing = Standing.of(book, folders)
    last_save = max(source.exercise.stat().st_mtime for source in _sources_of(book))
    saved_at = datetime.fromtimestamp(last_save).astimezone()
    values = {"points": standing.points, "passed": len(standing.passed), "time": f"{saved_at:%Y-%m-%d %H:%M}"}
    if book.lesson.is_project:
        yield tr("points: {points:g}, stages passed: {passed}, saved: {time}", **values)
    else:
        yield tr("points: {points:g}, exercises passed: {passed}, saved: {time}", **values)
    if standing.is_outdated:
        yield tr("Some of its code has not been tested as it is now, so its points may differ.")


def _on_files_not_offered(book: Workbook, rivals: Rivals, folders: Folders) -> Iterator[str]:
    """If the user's real work has been moved, none of the offered files may be the right one."""
    yield from on_lost_work(book.lesson, results_now(book, folders), folders)
    if rivals.further:
        sentence = "Further such files: {count}, in {folder}. To pack one of them, add --take FILE."
        yield tr(sentence, count=len(rivals.further), folder=place_of([book.exercise for book in rivals.further]))


# -- packing -----------------------------------------------------------------------------------------------------------


def _pack_one_lesson(book: Workbook, student: str, source: str) -> None:
    """`source` is the argument that has named the work. Raises BadInput."""
    file = _write_pack(name_of_pack(student, name_in_pack(book)), pack(book, student), source, [book])
    with _extracted(file) as folder:
        packed = Workbook(book.lesson, folder / ANSWERS)
        warnings = [*_warnings_on(book, packed), *left_out_of_lesson(book, packed, Folders.of_user())]
        done = tr("; ").join(progress_lines({book.lesson.name: packed}))
    if is_untouched(book):
        click.echo(tr("{file} has been packed, but {source} has no answers yet.", file=file, source=book.exercise))
    elif warnings:
        click.echo(tr("{file} has been packed; {done}.", file=file, done=done))
    else:
        click.echo(tr("{file} is ready to hand in; {done}.", file=file, done=done))
    if not is_untouched(book):
        print_lines(tr("It was taken from {file}.", file=_origin_of(book, source)))
    print_lines(*warnings, *offer_absent_exercises(_sources_of(book)[0]))


def _pack_all_lessons(
    books: Mapping[str, Workbook], student: str, source: str, assignment: Assignment | None, folders: Folders
) -> None:
    """Pack every lesson that has answers, so that no choice of units can leave any out. Raises BadInput."""
    written = {name: book for name, book in books.items() if book.started and not is_untouched(book)}
    if not written:
        print_lines(*left_out_of_course({}, {}, folders))
        raise BadInput(tr("there are no answers to pack. If they are in another folder, name it before your name"))
    names = {name: name_in_pack(book) for name, book in written.items()}
    file = _write_pack(name_of_pack(student), _pack_of(written, names, student), source, written.values())
    with _extracted(file) as folder:
        packed = {name: Workbook(book.lesson, folder / names[name] / ANSWERS) for name, book in written.items()}
        reports = grade_assignment(assignment, packed) if assignment else []
        if assignment:  # The new verdicts belong in the student's folders, and in the pack for another computer.
            for name, book in written.items():
                take_progress(book, packed[name])
                folders.known.note_grading(book)
            _write_pack(file.name, _pack_of(packed, names, student), "", packed.values())
        warnings = [warning for name, book in written.items() for warning in _warnings_on(book, packed[name])]
        with reading_once():
            left_out = list(left_out_of_course(written, packed, folders))
            click.echo(tr("{file} has this work of yours:", file=file))
            print_lines(*indented(progress_lines(packed)))
    print_lines(tr("It was taken from these files:"), *indented(_origin_lines(written, source)))
    if not source:
        doubtful = [book for book in written.values() if folders.is_only_graded(book)]
        print_lines(*(tr(ONLY_GRADED, file=book.exercise) for book in doubtful))
    # A sentence that several lessons share comes once, after the last of them.
    print_lines(*reversed(dict.fromkeys(reversed(warnings))), *left_out)
    if assignment:
        lines = [line.replace(f"{folder}{os.sep}", "") for line in assignment_lines(assignment, reports, written)]
        print_lines("", *lines, "")
    else:
        print_lines(tr("To see your points for the units that your teacher has assigned, add --path or --unit NAMES."))
    click.echo(tr("Hand in this one file: {file}", file=file))


def _pack_of(books: Mapping[str, Workbook], names: Mapping[str, str], student: str) -> bytes:
    return pack_lessons({names[name]: files_of(book) for name, book in books.items()}, student)


def _origin_lines(books: Mapping[str, Workbook], source: str) -> list[str]:
    return [tr("{name}: {title}", name=name, title=_origin_of(book, source)) for name, book in books.items()]


def _origin_of(book: Workbook, source: str) -> str:
    """The files of a lesson as the student knows them. One from an archive is only a hidden copy."""
    if isinstance(book, Combination):
        return _file_of(book)
    if PRIVATE in book.exercise.parts:
        return source
    return tr(", ").join(map(str, [book.exercise, *own_modules(book.lesson, book.exercise)]))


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
    ancestors = {name_in_pack(book): ancestors_of_a_copy(book) for book in books}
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
