"""What ``sweep submissions`` settles with the teacher before it grades a class, and the commands that it suggests."""

import sys
from collections.abc import Collection, Iterable, Sequence
from pathlib import Path

import click

from consensus_lab.cli import was_given
from consensus_lab.cli.output_options import refuse_unwritable, text_that_begins
from consensus_lab.cli.tests_that_count import HiddenTests
from consensus_lab.course.classroom.class_list import Student
from consensus_lab.course.classroom.feedback_archive import is_feedback_archive, return_addresses
from consensus_lab.course.classroom.gradebook import Upload, typed_name
from consensus_lab.course.classroom.submissions import Submissions
from consensus_lab.course.sweep.assigned import Choice, choices_among
from consensus_lab.course.sweep.feedback import INDEX
from consensus_lab.course.sweep.written_files import Graded, how_graded, standing_of
from consensus_lab.course.work.assignments import Assignment
from consensus_lab.exit_codes import ExitCode
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.workbook import writing
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.command_lines import shell_line
from consensus_lab.language.escaping import one_line
from consensus_lab.language.sentences import tr

SEVERAL_LESSONS = (
    "The submissions have several lessons, but the gradebook takes one grade for each student. Nothing was graded. "
    "To say what counts, run one of these commands:"
)
EDITED = (
    "{file} has been edited since it was written, so it is never replaced. Give the output another name, or move that "
    "file away first. The new table won't have your changes, so carry them over"
)
GRADED_OTHERWISE = (
    "{file} has results for which other units, lessons or hidden tests have counted. Nothing was graded. Give the "
    "outputs other names, or run one of these commands."
)
WHAT_COUNTS = ("whole_path", "units", "lesson", "tests", "no_tests")
"""The parameters that say what is graded."""
HOW_TO_REPLACE = "To replace those grades, run this command. Leave out each student whose grade should stay:"
NO_DOWNLOAD = (
    "--feedback {path} needs the download of an assignment from Moodle or Canvas, with its file names unchanged. For "
    "other submissions, name a folder, as in --feedback feedback"
)

UPLOAD = text_that_begins(r"(Student,ID,Section,.*|[^,\n]+,Name,[^,\n]+,[^,\n]+)\n(\Z|.*,\d+\.\d+\r?\n)")
"""An upload for Canvas or Moodle. Unlike a class list, it has only four columns, and a mark in its first row."""
CLASS_PAGE = text_that_begins(r"<!doctype html>[^\0]{,300}default-src 'none'; style-src 'unsafe-inline'")


def refuse_edited_tables(tables: Iterable[Path]) -> None:
    for table in tables:
        if standing_of(table) == "edited":
            raise BadInput(tr(EDITED, file=table))


def refuse_other_assignment(outputs: Iterable[Path], graded: Graded) -> None:
    """If other units or hidden tests have counted for one of these outputs, print the teacher's choices, and exit."""
    for path in outputs:
        earlier = how_graded(path)
        if earlier is not None and earlier.differs_from(graded):
            click.echo(one_line(tr(GRADED_OTHERWISE, file=path)), err=True)
            choices = {
                tr("To grade as before:"): _same_command_with(earlier.options, without=WHAT_COUNTS),
                tr("To grade in the new way, and replace those results:"): _same_command_with(["--overwrite"]),
            }
            for title, command in choices.items():
                click.echo(f"\n  {title}\n    {command}", err=True)
            sys.exit(ExitCode.BAD_INPUT)


def lesson_that_counts(everyone: Submissions, hidden_tests: HiddenTests) -> str:
    """The one lesson of the submissions. If there are several, print the teacher's choices, and exit."""
    lessons = everyone.lessons
    if len(lessons) < 2:
        return lessons[0] if lessons else ""
    click.echo(tr(SEVERAL_LESSONS), err=True)
    for choice in choices_among(lessons):
        its_lessons = [find_lesson(choice.name)] if choice.is_whole_lesson else Assignment.of([choice.name]).lessons
        has_hidden_tests = any(map(hidden_tests.of, its_lessons))
        if choice.is_whole_lesson or not has_hidden_tests:  # Hidden tests belong to a whole lesson.
            click.echo(f"\n  {_title_of(choice, has_hidden_tests)}", err=True)
            click.echo(f"    {_same_command_with(choice.options)}", err=True)
    sys.exit(ExitCode.BAD_INPUT)


def _title_of(choice: Choice, has_hidden_tests: bool) -> str:
    words = {"name": choice.name, "points": choice.points}
    if not choice.is_whole_lesson:
        return tr("The main steps of {name}, with {points:g} points:", **words)
    if has_hidden_tests:
        return tr("The whole lesson {name}, with {points:g} points and those of the hidden tests:", **words)
    return tr("The whole lesson {name}, with {points:g} points:", **words)


def show_how_to_replace(upload: Upload, students: Sequence[Student]) -> None:
    """Print the command that uploads the marks which were held back. It cancels no excuse."""
    accounts = {held.account for held in upload.held_back if not held.is_excused}
    options = []
    for student in students:
        if student.account in accounts:
            options += ["--replace", typed_name(student, students)]
    if options:
        click.echo(f"\n{tr(HOW_TO_REPLACE)}\n  {_same_command_with(options)}")


def _same_command_with(options: Sequence[str], without: Collection[str] = ()) -> str:
    """The command that the user has typed, with these options added, and `without` the parameters of those names."""
    context = click.get_current_context()
    arguments: list[object] = []
    typed_options: list[object] = []
    for parameter in context.command.params:
        if not parameter.name or not was_given(parameter.name) or parameter.name not in context.params:
            continue
        if parameter.name in without:
            continue
        value = context.params[parameter.name]
        if not isinstance(parameter, click.Option):
            arguments += value
        elif parameter.is_flag:
            typed_options.append(parameter.opts[0] if value else parameter.secondary_opts[0])
        else:
            for each in value if parameter.multiple else [value]:
                typed_options += [parameter.opts[0], each]
    return one_line(shell_line(["consensus-lab", "sweep", "submissions", *arguments, *typed_options, *options]))


def is_archive(feedback: Path) -> bool:
    """Whether --feedback names a zip file, and not a folder."""
    return feedback.suffix.lower() == ".zip" and not feedback.is_dir()


def is_feedback(path: Path) -> bool:
    """Whether a folder or a file has the reports of an earlier sweep."""
    return (path / INDEX).is_file() if path.is_dir() else is_feedback_archive(path)


def prepare_feedback(feedback: Path, everyone: Submissions, students: Sequence[Student]) -> None:
    """Raise BadInput if the reports could not be written, so that the teacher knows before the class is graded."""
    if not is_archive(feedback):
        with writing(feedback):
            feedback.mkdir(parents=True, exist_ok=True)
        return
    uploaders = {submission.student for submission, _ in everyone.handed_in.values()}
    if uploaders.isdisjoint(return_addresses(everyone.uploads, students)):
        raise BadInput(tr(NO_DOWNLOAD, path=feedback))
    refuse_unwritable(feedback)
