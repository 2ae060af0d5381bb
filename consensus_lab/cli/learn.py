"""``consensus-lab learn``: work through a lesson, with hints and solutions."""

import json
import os
import subprocess
import sys
from contextlib import suppress
from functools import partial
from pathlib import Path

import click

from consensus_lab.cli import Group, exit_on, fail, group_with_examples, is_terminal, paragraphs
from consensus_lab.cli.arguments import FOLDER, assignment_from, assignment_options
from consensus_lab.cli.grade_report import (
    added_lines,
    indented,
    offer_absent_exercises,
    point_out_missing_dot,
    print_lines,
    tell,
)
from consensus_lab.cli.learn_reading import part_for_hints
from consensus_lab.cli.learn_session import LearnSession, how_to_begin, run_dialogue
from consensus_lab.cli.progress_line import ProgressLine
from consensus_lab.course.steps.earlier_work import fill_in
from consensus_lab.course.steps.first_attempts import give_attempt
from consensus_lab.course.steps.first_stages import opens_with_first_stage
from consensus_lab.course.steps.own_rules import own_board, own_command
from consensus_lab.course.steps.path import lesson_after, path_lessons, stops
from consensus_lab.course.steps.preferences import Preferences
from consensus_lab.course.steps.units import Unit, listed_units
from consensus_lab.course.work.folders import Folders, notice_of_changes
from consensus_lab.course.work.opening import (
    how_to_start,
    names_a_path,
    open_workbook,
    open_workbooks,
    workbook_of,
)
from consensus_lab.course.work.progress import Count, half_written_notes
from consensus_lab.course.work.reader import is_archive, opened
from consensus_lab.course.work.unit_progress import progress_lines, units_of
from consensus_lab.course.work.unpacking import Unpacked, unpack
from consensus_lab.course.work.written import answered_in, is_untouched
from consensus_lab.exit_codes import ExitCode
from consensus_lab.grading.authoring.readiness import require_ready
from consensus_lab.grading.failure import LOOK
from consensus_lab.grading.grade import GraderFailed
from consensus_lab.grading.handing_out import notes_on_files
from consensus_lab.grading.lessons import Lesson, course, find_lesson, lessons, names_of, usual_spelling
from consensus_lab.grading.runner.stray_bytes import encoding_trouble
from consensus_lab.grading.workbook import Workbook, start
from consensus_lab.installation import python_command
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.line_breaks import padded
from consensus_lab.language.sentences import tr
from consensus_lab.plugins.usual_names import protocol_called
from consensus_lab.scenarios.reading_once import reading_once
from consensus_lab.sim.trace_files import command as play_command
from consensus_lab.user_code.breakpoints import breakpoints
from consensus_lab.user_code.user_files import nearest

NOT_A_SOURCE = (
    "there is no file or folder {path}. Put a name with spaces in quotes, and separate units with commas but no spaces"
)
NOTHING_TO_RESET = "{file} has no answers, so it was not changed. Its comments stay, since they may be a teacher's."
OTHER_STUDENT = "{path} is the work of {student}, but your lessons' folders have that of {known}."


class LearnGroup(Group):
    """The group of `learn` commands. If a user types a lesson in the place of a command, it continues that lesson."""

    def resolve_command(
        self, ctx: click.Context, args: list[str]
    ) -> tuple[str | None, click.Command | None, list[str]]:
        name = args[0]
        if name not in self.commands:
            spellings = {usual_spelling(name), protocol_called(name)}
            if any(spellings.intersection(names_of(lesson)) for lesson in course()):
                args = ["continue", *args]
        return super().resolve_command(ctx, args)


@group_with_examples(
    "learn",
    "learn steps",
    "learn list",
    "learn start two-phase-commit",
    "learn hint two-phase-commit 1",
    cls=LearnGroup,
    invoke_without_command=True,
)
@click.pass_context
def command(ctx: click.Context) -> None:
    """Work through a lesson one exercise at a time. Your answer is graded whenever you save the file.

    The command continues where you left off in this folder, or starts the first lesson. Name a lesson to work on that
    one. If you are new here, try 'consensus-lab learn steps', which shows why each rule is needed, and has an editor of
    its own.
    """
    if ctx.invoked_subcommand is None:
        work_on(workbook_of(present_workbook().lesson, tell, only_own=True))


@command.subcommand("Continue a lesson.", "learn continue two-phase-commit")
@click.argument("lesson")
@click.option("--returns", is_flag=True, hidden=True)  # The screen passes it, because q leads back there.
def continue_command(lesson: str, returns: bool) -> None:
    """Continue LESSON one exercise at a time. Your answer is graded whenever you save the file."""
    if is_archive(Path(lesson)):
        books = unpack_archive(Path(lesson)).books
        work_on(next((book for book in books if not book.is_finished), books[-1]), returns=returns)
    else:
        work_on(open_workbook(lesson, tell, only_own=True), returns=returns)


def require_same_student(path: Path, student: str) -> None:
    """Keep a teacher from mixing the answers of two students in one folder. Raises BadInput or click.Abort."""
    preferences = Preferences.of_user()
    known = preferences.get("student", student)
    if known != student:
        warning = tr(OTHER_STUDENT, path=path, student=student, known=known)
        if not is_terminal(sys.stdin):
            raise BadInput(warning)
        click.confirm(f"{warning} {tr('Add its answers to them anyway?')}", abort=True)
    preferences.remember("student", student)


def unpack_archive(path: Path) -> Unpacked:
    """Bring the work in an archive into the student's folders, and say what went where. Raises BadInput."""
    with opened(path) as work:
        for student in {answers.pack.about.student for answers in work.answers if answers.pack} - {""}:
            require_same_student(path, student)
        unpacked = unpack(work, Folders.of_user())
    print_lines(*unpacked.notes)
    if not unpacked.books:
        raise BadInput(tr("{path} has no answers to unpack", path=path))
    click.pause()  # The screen would cover these lines. Without a terminal, this does nothing.
    return unpacked


@command.subcommand(
    "Learn by doing, in steps.",
    "learn steps",
    "learn steps paxos",
    "learn steps tree",
    "learn steps .",
    "learn steps consensus-lab-progress.json",
)
@click.argument("lesson", required=False)
def steps_command(lesson: str | None) -> None:
    """Open the steps of LESSON: see a run fail, take the place of one node, and write the missing rule.

    LESSON is the name of a lesson or of a unit, such as tree or tree-server, or a folder. Without it, you continue
    where you left off. Each rule is saved in its lesson's exercise.py, so the other commands and your own editor see
    it, too.

    LESSON can also be a file from the site, or one that was packed for handing in. It is unpacked into your lessons'
    folders, and you continue where that work ends. Work that continues yours is taken whole. If you have edited both
    copies, the better answer stays. The other version is always backed up.
    """
    from consensus_lab import tui
    from consensus_lab.cli.play import require_screen
    from consensus_lab.tui.course.progress import Progress

    work: Unit | list[Workbook] | None = None
    if lesson and is_archive(Path(lesson)):
        unpacked = unpack_archive(Path(lesson))
        Progress(Preferences.of_user()).continue_in(unpacked.books, unpacked.export)
        if not is_terminal(sys.stdout):
            return
    elif lesson:
        work = unit_or_workbooks(lesson)
    with breakpoints():  # No debugger can run while the screen has the terminal.
        require_screen()
        tui.learn(work)


def unit_or_workbooks(name: str) -> Unit | list[Workbook]:
    """A user's folder or lesson keeps its name, but a unit comes before a built-in lesson. Raises BadInput."""
    by_name = {unit.name: unit for unit in listed_units()}
    by_name |= {stop.entrance.lower(): by_name[stop.unit] for stop in stops() if stop.entrance and stop.unit in by_name}
    unit = by_name.get(name.lower())
    is_path = names_a_path(name)
    may_hold_archives = is_path and os.path.isdir(name) and not os.path.isfile(Path(name, "exercise.py"))
    try:
        books = open_workbooks(name, to_change=may_hold_archives, only_own=True)
    except BadInput as error:
        if unit is not None:
            return unit
        similar = nearest(name, list(by_name))
        if similar and not os.path.exists(name):
            raise BadInput(f"there is no lesson or unit {name!r}; did you mean {similar[0]}?") from error
        raise
    is_users = is_path or books[0].lesson not in lessons()
    return books if unit is None or is_users else unit


def present_workbook() -> Workbook:
    """Choose the lesson to continue, and return the student's folder for it (its workbook).

    That is the unfinished lesson whose file was saved last. If all started lessons are finished, it is the one after
    them, and if none is started, the first lesson of the path.
    """
    own_workbook = partial(workbook_of, only_own=True)
    books = [own_workbook(lesson) for lesson in course()]
    started = [book for book in books if book.started]
    unfinished = [book for book in started if not book.is_finished]
    if unfinished:
        return max(unfinished, key=lambda book: book.exercise.stat().st_mtime)

    for book in sorted(started, key=lambda book: book.exercise.stat().st_mtime, reverse=True):
        next_lesson = lesson_after(book.lesson)
        if next_lesson and not own_workbook(next_lesson).started:
            return own_workbook(next_lesson)
    return next(map(own_workbook, path_lessons()), books[0])


def work_on(book: Workbook, *, returns: bool = False) -> None:
    """Go through the exercises of a lesson, after starting it if necessary. Without a terminal, grade only one."""
    has_terminal = is_terminal(sys.stdin) and is_terminal(sys.stdout)
    if not book.started:
        if not has_terminal:
            sentence = "no lesson has been started here: to start one, run 'consensus-lab learn start {name}'"
            raise BadInput(tr(sentence, name=book.lesson.name))
        book = ask_to_start(book)
    elif book.is_template and has_terminal:  # Some keys of the dialogue write into the file.
        book = file_for_template(book)

    session = LearnSession.of(book)
    session.returns = returns
    if has_terminal:
        if not book.lesson.own:
            Folders.of_user().remember(book)
        run_dialogue(session)
        return
    session.grade(asking=False)
    print_lines(*session.lines(has_keys=False))
    if not session.has_passed:
        sys.exit(ExitCode.FAILED if session.is_judged else ExitCode.INCONCLUSIVE)


def ask_to_start(book: Workbook) -> Workbook:
    """Copy the lesson into a new folder if the student agrees, and return its workbook. Raises click.Abort if not."""
    folder = Folders.of_user().usual_folder(book.lesson)
    question = tr("Begin '{title}' in the folder {folder}?", title=book.lesson.title, folder=folder)
    click.confirm(question, default=True, abort=True)
    started_book = start(book.lesson, folder)
    if not opens_with_first_stage(book.lesson):
        click.echo(how_to_begin(started_book))
        click.pause()
    return started_book


def file_for_template(template: Workbook) -> Workbook:
    """Return the file in which to go on. If that is a copy, say that it has got the answers in the template."""
    folders = Folders.of_user()
    folders.remember(template)
    copy = folders.open(template.lesson)
    if not copy.exercise.samefile(template.exercise):
        print_lines(folders.news_on(template.lesson) or tr("Using {file}.", file=copy.exercise))
        click.pause()
    return copy


@command.subcommand("List the lessons and your progress.", "learn list", "learn list --json")
@click.option(
    "--json",
    "as_json",
    is_flag=True,
    help="Print JSON with the keys name, title, project, exercises, passed, absent and folder.",
)
@reading_once()
def list_command(as_json: bool) -> None:
    """List the lessons, and show your progress in the ones that you have started."""
    mistakes = {lesson: mistake_in(lesson) for lesson in course()}
    books = [workbook_of(lesson) for lesson, mistake in mistakes.items() if not mistake]
    if as_json:
        click.echo(json.dumps([json_row(book) for book in books], indent=2, ensure_ascii=False))
    else:
        print_list(books)
    if any(mistakes.values()):
        raise BadInput("\n".join(filter(None, mistakes.values())))


def print_list(books: list[Workbook]) -> None:
    for book in books:
        click.echo(f"{book.lesson.name:<24} {padded(progress_text(book), 18)} {book.lesson.title}")
        print_lines(*indented(place_lines(book)))
        if book.started:
            with suppress(BadInput):  # Whoever opens the file says why it cannot be read.
                trouble = encoding_trouble(book)
                print_lines(*indented([trouble] if trouble else half_written_notes(book.lesson.name, book.text)))
        print_lines(*indented(offer_absent_exercises(book)))
    with_units = {book.lesson.name: book for book in books if book.started and book.passed and units_of(book.lesson)}
    if with_units:
        print_lines(
            "", tr("The counts above are for whole lessons, with their further exercises. These are your units:")
        )
        print_lines(*indented(progress_lines(with_units)))


def mistake_in(lesson: Lesson) -> str:
    """Why a lesson's exercises cannot be read, which must cost only its own row. Empty if they can."""
    try:
        _ = lesson.exercises
    except BadInput as error:
        return str(error)
    return ""


def place_lines(book: Workbook) -> list[str]:
    """Say where the listed work is, unless it is in the usual place and no other file has different answers."""
    if not book.started:
        return []
    choice = Folders.of_user().notice_of_choice(book)
    if choice:
        return [choice]
    if book.is_template or not book.exercise.resolve().is_relative_to(Path.cwd().resolve()):
        return [tr("in {folder}", folder=book.exercise.parent)]
    return []


def progress_text(book: Workbook) -> str:
    return Count.of(book).short if book.started else tr("not started here")


def json_row(book: Workbook) -> dict[str, object]:
    """Describe a lesson and the student's progress for `learn list --json`."""
    exercises = []
    for exercise in book.lesson.exercises:
        description: dict[str, object] = {
            "number": exercise.number,
            "class": exercise.name,
            "rule": exercise.rule,
            "rules": exercise.rules,
            "question": exercise.question,
        }
        if book.lesson.is_project or exercise.extra:
            description["extra"] = exercise.extra
        exercises.append(description)
    return {
        "name": book.lesson.name,
        "title": book.lesson.title,
        "project": book.lesson.is_project,
        "exercises": exercises,
        "passed": sorted(book.passed),
        "absent": [exercise.name for exercise in book.absent],  # those that the student's file does not have
        "folder": str(book.exercise.parent) if book.started else None,
    }


@command.subcommand(
    "Copy a lesson into a folder where you can work on it.", "learn start two-phase-commit", "learn start 01 here"
)
@click.argument("lesson")
@click.argument("folder", required=False, type=FOLDER)
@click.option(
    "--force", is_flag=True, help="Replace your files if you have already started the lesson. They are backed up first."
)
def start_command(lesson: str, folder: Path | None, force: bool) -> None:
    """Copy LESSON into FOLDER, where you will write your answers. By default, the folder is named after the lesson."""
    chosen = find_lesson(lesson)
    target = Workbook(chosen, (folder or Path(chosen.name)) / "exercise.py")
    given_up = answered_in(target)
    is_authors = chosen.own and bool(chosen.secrets)
    if is_authors:
        with exit_on(GraderFailed, code=ExitCode.INCONCLUSIVE):
            require_ready([chosen])
    book = start(chosen, target.exercise.parent, force=force)
    if chosen.is_project:
        heading = tr("{title}: {exercises} stages\n", title=chosen.title, exercises=len(chosen.exercises))
    elif len(chosen.exercises) == 1:
        heading = tr("{title}: 1 exercise\n", title=chosen.title)
    else:
        heading = tr("{title}: {exercises} exercises\n", title=chosen.title, exercises=len(chosen.exercises))
    click.secho(heading, bold=True)
    readme = book.exercise.with_name(chosen.in_my_language("README.md"))
    click.echo("  " + tr("Read    {with_name}", with_name=readme))
    click.echo("  " + tr("Write   {exercise}", exercise=book.exercise))
    # `book.typed` is what the student types to name this copy of the lesson, usually its folder.
    click.echo("  " + tr("Grade   consensus-lab grade {typed}", typed=book.typed))
    click.echo("  " + tr("Ask     consensus-lab learn hint {typed}", typed=book.typed))
    if not chosen.own:  # An author starts copies for the students.
        print_lines(*after_starting(book, len(given_up), force=force))
    elif is_authors:
        for note in notes_on_files(chosen):
            click.echo(note, err=True)


def after_starting(book: Workbook, answers_before: int, *, force: bool) -> list[str]:
    """Put a new copy on the list of files, and return what to say about earlier work on its lesson."""
    folders = Folders.of_user()
    if answers_before:
        folders.known.note_reset(book, answers_before)
    own = folders.find(book.lesson)
    if own is not None and own.is_template and not is_untouched(own) and not force:
        sentence = folders.take_along(own, book)
    else:
        sentence = notice_of_changes(book.lesson)
    folders.remember(book)
    earlier = folders.find_to_grade(book.lesson)
    if earlier is not None and not earlier.exercise.samefile(book.exercise) and not is_untouched(earlier):
        leads_there = "You already have work on this lesson in {folder}. The lesson's name still leads there."
        sentence = tr(leads_there, folder=earlier.exercise.parent)
    return ["", sentence] if sentence else []


@command.subcommand("Add new exercises and corrections to your copy.", "learn add election", "learn add .")
@click.argument("lesson")
def add_command(lesson: str) -> None:
    """Bring your copy of LESSON up to date, with any new exercises and corrections. Your answers are not changed.

    If the lesson's README, hints, tests or data have changed, they are replaced. Each file is backed up first.
    """
    book = open_workbook(lesson, tell, to_change=True)
    require_started(book)
    added = book.add_absent()
    if added:
        print_lines(*added_lines(book, added))
        return
    print_lines(tr("The lesson has no new exercise."))
    updated = book.update_files()
    if updated:
        print_lines(tr("These files are now up to date: {files}", files=tr(", ").join(updated)))
    for name, backup in updated.items():
        if backup is not None:
            print_lines(tr("Anything that you wrote in {file} is kept in {backup}.", file=name, backup=backup))


@command.subcommand("Fill in the exercises that repeat your earlier work.", "learn fill ensemble")
@click.argument("lesson")
def fill_command(lesson: str) -> None:
    """Fill in the blanks of LESSON that repeat your work from earlier lessons. Your answers are not changed."""
    book = open_workbook(lesson, tell, to_change=True)
    require_started(book)
    print_lines(fill_in(book, LearnSession.of(book).all_work()))


@command.subcommand("Begin an exercise from a faulty first attempt.", "learn attempt locks 1", "learn attempt .")
@click.argument("lesson")
@click.argument("named", metavar="[EXERCISE]", default="")
def attempt_command(lesson: str, named: str) -> None:
    """Put the faulty rule with which the step of EXERCISE begins into your file, so that you can repair it.

    If you have already written something there, the rule is only printed. EXERCISE defaults to the first exercise that
    has not passed.
    """
    book = open_workbook(lesson, tell, to_change=True)
    require_started(book)
    click.echo("\n".join(give_attempt(book, book.lesson.exercise_named(named) if named else book.next)))


@command.subcommand("Show the next hint for an exercise.", "learn hint two-phase-commit", "learn hint . 3")
@click.argument("lesson")
@click.argument("named", metavar="[EXERCISE]", default="")
@click.option("--all", "every", is_flag=True, help="Show all hints for the exercise at once.")
def hint(lesson: str, named: str, every: bool) -> None:
    """Show the next hint for EXERCISE, which defaults to the first exercise that has not passed.

    If you have already graded the exercise, you also see the first step at which your rule behaved differently from the
    library's.
    """
    book = open_workbook(lesson, tell)
    if not named:
        point_out_missing_dot("learn hint", lesson, book)
    exercise = book.lesson.exercise_named(named) if named else book.next
    part = "" if every else part_for_hints(book, exercise)
    all_hints = book.lesson.hints(exercise, part)
    shown_hints = all_hints if every else book.hint(exercise, part)  # `hint` reveals one more with each call.
    print_lines(click.style(f"{exercise.number} {exercise.name}: {exercise.question}", bold=True))
    for text in shown_hints:
        print_lines("", *paragraphs(text))

    hints_left = len(all_hints) - len(shown_hints)
    no_more = tr("That was the last hint for part {part}.", part=part) if part else tr("That was the last hint.")
    footer = tr("{left} more: ask again.", left=hints_left) if hints_left else no_more
    click.secho("\n" + footer, dim=True)
    if exercise in book.absent:
        print_lines(*offer_absent_exercises(book))
    storage_error = book.remember()
    if storage_error:
        print_lines(tr("Your progress was not saved: {not_stored}", not_stored=storage_error))

    # The last grading has stored where the student's rule first differed from our solution. That reveals more than any
    # hint, so show it only after the last one.
    if not hints_left:
        difference = book.difference(exercise)
        if difference:
            click.echo("\n" + tr("When you last graded it:"))
            print_lines(*indented(difference))


@command.subcommand("Search for a complete run in which your rule does harm.", "learn harm raft 3")
@click.argument("lesson")
@click.argument("named", metavar="[EXERCISE]", default="")
def harm_command(lesson: str, named: str) -> None:
    """Search for a complete run in which your answer to EXERCISE does harm, and save that run.

    The search gives your rule to every node. It tries the protocol's stories, random runs with faults, and any of the
    exercise's tests that play complete runs. EXERCISE defaults to the first exercise that has not passed.

    The exit code is 1 if a harmful run is found. It is 3 if none is found, which does not prove that the rule is safe.
    """
    from consensus_lab.course.steps.harm import search_for_harm  # It loads the model checker.

    book = open_workbook(lesson, tell)
    require_started(book)
    exercise = book.lesson.exercise_named(named) if named else book.next
    with ProgressLine() as line:
        line.show(tr("Searching for a run in which your rule does harm …"))
        harm = search_for_harm(book, exercise)
    print_lines(harm.sentence)
    if harm.error:
        print_lines(harm.error)
    if harm.trace is None:
        sys.exit(ExitCode.INCONCLUSIVE)
    click.echo(tr(LOOK, command=play_command(harm.trace, step=0)))
    sys.exit(ExitCode.FAILED)


@command.subcommand("Experiment with your own rules on a free board.", "learn run raft")
@click.argument("lesson")
@click.argument("named", metavar="[EXERCISE]", default="")
def run_command(lesson: str, named: str) -> None:
    """Run the rules that you wrote in LESSON on a free board, where you send the requests and cause the crashes.

    Each ZooKeeper recipe has its own board. Name an EXERCISE to open the board on which that exercise runs.
    """
    from consensus_lab import tui
    from consensus_lab.cli.play import require_screen
    from consensus_lab.tui.opening import free_session

    book = open_workbook(lesson, tell)
    require_started(book)
    if book.lesson.command:  # The student's code runs on real servers, which no free board shows.
        child = python_command("-m", "consensus_lab", *own_command(book), with_working_folder=True)
        sys.exit(subprocess.run(child, check=False).returncode)
    with breakpoints():  # No debugger can run while the screen has the terminal.
        board = own_board(book, book.lesson.exercise_named(named) if named else None)
        require_screen()
        tui.show(free_session(board))


@command.subcommand(
    "Restore exercise.py to its original state.", "learn reset two-phase-commit 2", "learn reset . --yes"
)
@click.argument("lesson")
@click.argument("named", metavar="[EXERCISE]", default="")
@click.option("--yes", is_flag=True, help="Do not ask for confirmation.")
def reset(lesson: str, named: str, yes: bool) -> None:
    """Restore exercise.py, or a single EXERCISE in it, to its original state. Your file is backed up first."""
    book = open_workbook(lesson, tell, to_change=True)
    only = book.lesson.exercise_named(named) if named else None
    if only and book.lesson.is_project:
        raise BadInput(f"all stages of {book.lesson.name} test the same file, so only the whole file can be reset")
    what = tr("{name} in {exercise}", name=only.name, exercise=book.exercise) if only else f"{book.exercise}"
    if names_a_path(lesson) and book.is_template and not book.is_edited_template:
        print_lines(tr(NOTHING_TO_RESET, file=book.exercise))
        return
    require_started(book)
    if not yes and not user_agrees(tr("Restore {what} to its original state?", what=what)):
        fail(tr("{exercise} was not changed", exercise=book.exercise))
    answers_before = len(answered_in(book))
    backup = book.reset(only)
    click.echo(tr("{what} has been restored; your version is saved as {reset}", what=what, reset=backup))
    folders = Folders.of_user()
    folders.known.note_reset(book, answers_before)
    for file, names in folders.answers_elsewhere(book.lesson, book):
        if only is None or only.name in names:
            print_lines(tr("{file} still has an answer, which was not changed.", file=file))


def user_agrees(question: str) -> bool:
    """Ask the user for yes or no. Raises BadInput without a terminal, and click.Abort for Ctrl-C."""
    try:
        return click.confirm(question)
    except click.Abort:  # Click raises this for Ctrl-C, but also at the end of the input.
        if is_terminal(sys.stdin):
            raise
        raise BadInput("cannot ask for confirmation without a terminal: use --yes to confirm") from None


@command.subcommand("Show and explain the solution to an exercise.", "learn solution two-phase-commit 1")
@click.argument("lesson")
@click.argument("named", metavar="[EXERCISE]", default="")
@click.option("--anyway", is_flag=True, help="Show the solution even if your answer has not passed yet.")
def solution(lesson: str, named: str, anyway: bool) -> None:
    """Show and explain the solution to EXERCISE. Your own answer must pass first.

    A project has a single solution for all of its stages, so you don't name an EXERCISE, and every stage must pass
    first.
    """
    book = open_workbook(lesson, tell)
    if book.lesson.is_project:
        show_whole_solution(book, anyway)
        return
    if not named:
        raise click.UsageError(f"Missing argument 'EXERCISE'. Give a number from 1 to {len(book.lesson.exercises)}.")
    exercise = book.lesson.exercise_named(named)
    our_solution = book.lesson.solution(exercise)
    if exercise.name not in book.once_passed and not anyway:
        grade_command = f"consensus-lab grade {lesson} {exercise.number}"
        sentence = "exercise {number} has not passed yet: run '{grading}' first, or add --anyway"
        fail(tr(sentence, number=exercise.number, grading=grade_command))
    # `asked` names the methods to write. A solution has its explanation in `reasons`, and its code in `rule`.
    click.secho(f"{exercise.asked}: {exercise.question}\n", bold=True)
    print_lines(*paragraphs(our_solution.reasons), "", our_solution.rule)


def show_whole_solution(book: Workbook, anyway: bool) -> None:
    """Print the solution of a project. Its code is not wrapped, so that it can be saved and run."""
    our_solution = book.lesson.solution(book.next)  # All stages have the same solution.
    if not book.is_finished and not anyway:
        grade_command = f"consensus-lab grade {book.typed}"
        fail(tr("not all stages have passed yet: run '{grading}' first, or add --anyway", grading=grade_command))
    print_lines(*paragraphs(our_solution.reasons))
    click.echo(f"\n{our_solution.rule}")


@command.subcommand(
    "Pack your answers into a file to hand in.",
    "learn pack --all 'Ada Lovelace'",
    "learn pack --unit paxos,zab 'Ada Lovelace'",
    "learn pack two-phase-commit ada",
    "learn pack . 'Ada Lovelace'",
    "learn pack --all --take week2/exercise.py 'Ada Lovelace'",
)
@click.argument("lesson", metavar="[LESSON]", default="")
@click.argument("name", metavar="NAME", required=False)
@click.option("--all", "every", is_flag=True, help="Pack your answers to all lessons.")
@click.option(
    "--take",
    "taken",
    multiple=True,
    metavar="FILE",
    help="Pack this file for its lesson, whatever other files you have for it. May be repeated. Several files for one "
    "lesson are combined in the pack, and stay as they are.",
)
@assignment_options
def pack_command(
    lesson: str, name: str | None, every: bool, taken: tuple[str, ...], whole_path: bool, units: tuple[str, ...]
) -> None:
    """Pack your answers, together with your NAME, into a single file to hand in.

    LESSON is a lesson's name, a folder, or a file from the site. With --all you can leave it out, and the file gets
    your answers to all lessons. The same goes for --path and --unit, which also show the points that your teacher's
    grader will give for those units.

    If another of your files has passed an exercise that the one to be packed doesn't pass, you are asked which to take.
    Without a terminal, no pack is written then, and the exit code is 2. Use --take to answer beforehand.

    Teachers grade these files with "consensus-lab sweep submissions".
    """
    from consensus_lab.cli.learn_pack import Request, pack_course, pack_named, require_a_name

    assignment = assignment_from(whole_path, units)
    is_for_course = every or assignment is not None
    if name is None and not is_for_course:
        raise click.UsageError("Give a LESSON and your NAME, or pack all lessons with: learn pack --all NAME")
    source, student = ("", lesson) if name is None else (lesson, name)
    if is_for_course and source and not os.path.exists(source):
        raise BadInput(tr(NOT_A_SOURCE, path=source))
    require_a_name(student)

    options = ["--all"] if every else []
    if whole_path:
        options.append("--path")
    for names in units:
        options += ["--unit", names]
    request = Request(student, source, taken, options)
    with exit_on(GraderFailed, code=ExitCode.INCONCLUSIVE):
        if is_for_course:
            pack_course(request, assignment)
        else:
            pack_named(request)


def require_started(book: Workbook) -> None:
    """Raise BadInput if the lesson has no folder here."""
    if not book.started:
        raise BadInput(how_to_start(book.lesson))
