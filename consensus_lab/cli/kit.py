"""``consensus-lab kit``: autograders for Gradescope and GitHub, and a package without solutions."""

import os
from collections.abc import Sequence
from pathlib import Path

import click

from consensus_lab.cli import exit_on, group_with_examples
from consensus_lab.cli.arguments import FOLDER, assignment_from, assignment_options, hidden_tests_options
from consensus_lab.cli.output_options import (
    OutputFile,
    refuse_destructive_outputs,
    zip_that_has,
)
from consensus_lab.cli.tests_that_count import HiddenTests
from consensus_lab.course.work.assignments import Assignment
from consensus_lab.course.work.opening import lesson_named
from consensus_lab.exit_codes import ExitCode
from consensus_lab.grading.authoring.given_away import notes_on_answers
from consensus_lab.grading.authoring.kits import (
    github_repository,
    github_repository_for_units,
    gradescope_zip,
    gradescope_zip_for_units,
    lessons_in_wheel,
    wheel,
)
from consensus_lab.grading.authoring.package_files import drafts, package_files
from consensus_lab.grading.grade import GraderFailed, try_tests
from consensus_lab.grading.handing_out import in_brief, notes_on
from consensus_lab.grading.lessons import Lesson, find_lesson
from consensus_lab.grading.workbook import writing
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.whole_files import write_whole

INSTRUCTIONS = (
    "The main steps of these units count:\n\n{units}\n"
    "To do them in this folder, run `consensus-lab learn steps .` here. If you work on the course's site, press Hand "
    "in there, and add that file to this folder instead. To see your points before you push, run `{command}`.\n"
)


@group_with_examples(
    "kit gradescope two-phase-commit autograder.zip", "kit github two-phase-commit assignment/", "kit package handout/"
)
def command() -> None:
    """Hand out lessons as a package without solutions, or create an autograder for them."""


@command.subcommand(
    "Create an autograder to upload to Gradescope.",
    "kit gradescope 01 autograder.zip --tests hidden.py",
    "kit gradescope --unit paxos,zab autograder.zip",
)
@click.argument("lesson", metavar="[LESSON]", default="")
@click.argument("file", metavar="FILE", required=False)
@hidden_tests_options
@assignment_options
@exit_on(GraderFailed, code=ExitCode.INCONCLUSIVE)
def gradescope(
    lesson: str, file: str | None, tests: Path | None, no_tests: bool, whole_path: bool, units: tuple[str, ...]
) -> None:
    """Create an autograder for LESSON, and write it to FILE as a zip that you can upload to Gradescope.

    With --path or --unit in place of LESSON, it grades the main steps of those units.

    The autograder needs Ubuntu 22.04 or newer as its base image. Students hand in the file that "learn pack" or the
    site has made, or their exercise.py. Their code runs as the user 'nobody'.
    """
    assignment = assignment_from(whole_path, units, tests)
    target = target_of(lesson, file, "FILE", OutputFile(zip_that_has("run_autograder")), assignment)
    hidden_tests = HiddenTests(tests, no_tests)
    if assignment is not None:
        hidden_tests.refuse_in(assignment)
        name = assignment.name
        kit = gradescope_zip_for_units(assignment.lessons, assignment.options)
    else:
        chosen_lesson = lesson_named(lesson)
        tests = hidden_tests.of(chosen_lesson)
        if tests is not None:
            try_tests(chosen_lesson, tests)  # Broken hidden tests would cost every student all points.
        name = chosen_lesson.name
        kit = gradescope_zip(chosen_lesson, tests)
    with writing(target):
        write_whole(target, kit)
    click.echo(f"{target} grades {name}. Upload it to Gradescope, and choose Ubuntu 22.04 or newer as the base image.")
    graded = assignment.lessons if assignment else [chosen_lesson]
    for line in hidden_tests.lines(graded):
        click.echo(line)
    print_notes(graded, tests)


def print_notes(handed_out: Sequence[Lesson], hidden_tests: Path | None = None, *, with_package: bool = True) -> None:
    """Say which of the teacher's changes and files the kit has, and which it lacks."""
    for note in notes_on(dict.fromkeys(handed_out), hidden_tests):
        click.echo(note, err=True)
    for note in notes_on_answers(dict.fromkeys(handed_out)):
        click.echo(note, err=True)
    left_out = package_files(handed_out).left_out if with_package else []
    if left_out:
        click.echo(f"Left out of consensus_lab, because the package does not use them: {in_brief(left_out)}", err=True)


def print_notes_on_wheel(named: Sequence[Lesson]) -> None:
    """The same for a wheel, which has the whole course besides the `named` lessons."""
    handed_out = lessons_in_wheel(*named)
    print_notes(handed_out)
    left_out = [draft.name for draft in drafts() if draft not in handed_out]
    if left_out:
        click.echo(f"Left out, because these lessons are neither named nor adopted: {in_brief(left_out)}", err=True)


def target_of(first: str, second: str | None, name: str, kind: click.Path, assignment: Assignment | None) -> Path:
    """The path of the kit, which is the second argument, or the only one if there is an assignment."""
    if assignment is not None and second is not None:
        raise click.UsageError("Give either a LESSON, or --path or --unit.")
    if not first or (assignment is None and second is None):
        raise click.UsageError(f"Missing argument '{name}'.")
    context = click.get_current_context()
    parameter = next(parameter for parameter in context.command.params if parameter.name == name.lower())
    target = Path(os.fsdecode(kind.convert(first if second is None else second, parameter, context)))
    context.params["lesson"] = "" if second is None else first  # The only argument is the output, and not an input.
    refuse_destructive_outputs(context)
    return target


@command.subcommand(
    "Create a starter repository that GitHub grades.", "kit github 01 assignment/", "kit github --path assignment/"
)
@click.argument("lesson", metavar="[LESSON]", default="")
@click.argument("folder", metavar="FOLDER", required=False)
@click.option(
    "--package",
    metavar="REQUIREMENT",
    help="The requirement that pip installs on GitHub, such as git+https://... (default: this version, which is added "
    "to FOLDER).",
)
@assignment_options
@exit_on(GraderFailed, code=ExitCode.INCONCLUSIVE)
def github(lesson: str, folder: str | None, package: str | None, whole_path: bool, units: tuple[str, ...]) -> None:
    """Write LESSON's files and a workflow to FOLDER, which you can push as an assignment's starter repository.

    With --path or --unit in place of LESSON, the repository has a folder for each lesson of those units.

    GitHub Actions grades each push and shows the points in the run's summary. Because students can change the workflow,
    use 'sweep submissions' when you grade for credit.
    """
    assignment = assignment_from(whole_path, units)
    target = target_of(lesson, folder, "FOLDER", FOLDER, assignment)
    refuse_lesson_as_output(target, example="kit github LESSON assignment/")
    with writing(target):
        if assignment is not None:
            name = assignment.name
            github_repository_for_units(
                assignment.lessons, assignment.options, instructions_for(assignment), target, package
            )
        else:
            chosen_lesson = lesson_named(lesson)
            name = chosen_lesson.name
            github_repository(chosen_lesson, target, package)
    click.echo(f"{target} is the starter repository for {name}. Make it a template repository on GitHub.")
    assigned = assignment.lessons if assignment else [chosen_lesson]
    if package:
        print_notes(assigned, with_package=False)
    else:
        print_notes_on_wheel(assigned)


def refuse_lesson_as_output(folder: Path, example: str) -> None:
    """Raise BadInput if a lesson stands in the place of the output folder, which is easy to forget."""
    if os.path.isfile(folder / "exercise.py"):
        raise BadInput(
            f"{folder} is a lesson or a student's work, so nothing was written there. Name a separate folder for the "
            f"kit, as in: consensus-lab {example}"
        )


def instructions_for(assignment: Assignment) -> str:
    """The README of a starter repository, which tells students what counts."""
    units = "".join(f"- {unit.title}\n" for unit in assignment.units)
    command_line = " ".join(["consensus-lab grade .", *assignment.options])
    return tr(INSTRUCTIONS, units=units, command=command_line)


@command.subcommand(
    "Build this package for students, without solutions.", "kit package handout/", "kit package handout/ 41_my_raft"
)
@click.argument("folder", type=FOLDER)
@click.argument("lessons", nargs=-1)
@exit_on(GraderFailed, code=ExitCode.INCONCLUSIVE)
def package(folder: Path, lessons: tuple[str, ...]) -> None:
    """Build a wheel of consensus-lab without the solutions, and write it to FOLDER for students to install with pip.

    The wheel contains all of the course's lessons, plus any LESSONS of your own that you name. Of each, it has only the
    files that the lesson uses. Its version has the name of FOLDER and a checksum, so installing a corrected wheel
    replaces the earlier one. Students see that version with 'consensus-lab --version'.
    """
    refuse_lesson_as_output(folder, example="kit package handout/ LESSON")
    own_lessons = [find_lesson(name) for name in lessons]
    built = wheel(*own_lessons, label=folder.resolve().name)
    file = folder / built.file_name
    with writing(folder):
        folder.mkdir(parents=True, exist_ok=True)
        write_whole(file, built.content)
    click.echo(f"{file} contains no solutions. Students install it with one of these commands:")
    click.echo(f"  uv tool install {file.name}\n  python -m pip install {file.name}")
    print_notes_on_wheel(own_lessons)
