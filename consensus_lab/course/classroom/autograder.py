"""Grades one submission where Gradescope has put it, and writes the results where Gradescope reads them.

Run it as ``python -m consensus_lab.course.classroom.autograder /autograder LESSON``, or with ``--unit A,B`` for
LESSON. It always writes a results.json, even for an invalid submission, because without this file Gradescope shows the
student nothing.

It rewrites the file as grading goes on, so the points earned so far survive if the grader dies. After Gradescope's own
time limit, though, a submission gets 0.
"""

import json
import shutil
import sys
import tempfile
import time
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import Any

from consensus_lab.course.work.answers import Answers, Work
from consensus_lab.course.work.assignments import Assignment
from consensus_lab.course.work.course_files import is_course_secret
from consensus_lab.course.work.reader import chosen_in, opened
from consensus_lab.grading.credit.other_user import why_no_other_user
from consensus_lab.grading.grade import Credit, GraderFailed, grade
from consensus_lab.grading.lessons import Lesson, find_lesson
from consensus_lab.grading.projects.used_files import companions
from consensus_lab.grading.reports import Report, gradescope, suspicion
from consensus_lab.grading.workbook import Workbook
from consensus_lab.language.bad_input import BadInput
from consensus_lab.user_code.user_files import python_name
from consensus_lab.whole_files import write_whole

# By default Gradescope gives a container 768 MB, and ends it after ten minutes. Our own limits are lower, because they
# fail only the affected tests and tell the student why, whereas Gradescope's end the whole grading.
MEMORY = 600.0  # megabytes for the tests; the grader itself needs the rest
PATIENCE = 240.0  # seconds of CPU time
SECONDS = 540.0  # seconds of wall-clock time
SECONDS_PER_LESSON = 30.0  # of those, which each lesson of an assignment is sure to get
STOPPED_EARLY = "Grading was stopped before the last lesson. Run the autograder again."


def answers_for(lesson: Lesson, work: Work) -> Answers:
    """The file to grade. A single Python file is taken whatever it looks like. Raises BadInput."""
    if len(work.answers) == 1 and work.answers[0].archive is None and not work.repositories:
        return work.answers[0]
    return work.answers_to(lesson)


def copied(lesson: Lesson, submission: Path, folder: Path) -> Workbook:
    """Copy a file of answers into `folder`, with the Python files beside it and those of the lessons that it uses."""
    # A symbolic link is not accepted, because it could point to the hidden tests.
    siblings = {file.name: file for file in submission.parent.glob("*.py") if file.is_file() and not file.is_symlink()}
    siblings = {name: file for name, file in siblings.items() if not is_course_secret(file)}
    other_files = companions(lesson, submission) | siblings
    for name, file in other_files.items():
        shutil.copyfile(file, folder / name)
    copy = folder / f"{python_name(submission)}.py"
    shutil.copyfile(submission, copy)
    return Workbook(lesson, copy)


def without_tests(output: str) -> str:
    """The text of a results.json that gives no points and shows only this message."""
    return json.dumps({"score": 0.0, "output": output, "output_format": "text", "tests": []}) + "\n"


def results(home: Path, assigned: str | Assignment, so_far: Callable[[str], None] = lambda text: None) -> str:
    """Grade the submission, and return the text of results.json. `so_far` receives interim versions of that text.

    `home` is Gradescope's folder, /autograder. What is `assigned` is the name of a lesson, or some units.
    """
    hidden_tests = home / "source" / "hidden_tests.py"
    tests = hidden_tests if hidden_tests.is_file() else None
    metadata = home / "submission_metadata.json"  # It has the results of earlier submissions, including hidden ones.
    for secret_file in (hidden_tests, metadata):
        if secret_file.is_file():
            secret_file.chmod(0o600)
    # The settings for official marks: the submission cannot open `closed` files.
    credit = Credit(seconds=SECONDS, closed=(metadata,))
    # Only teachers see what is printed below. Students see the returned text.
    try:
        with opened(chosen_in(home / "submission"), follows_links=False) as work:
            if isinstance(assigned, Assignment):
                report = _report_on_units(assigned, work, credit, so_far)
                text = gradescope(report)
            else:
                lesson = find_lesson(assigned)
                answers = answers_for(lesson, work)
                credit = replace(credit, tell=lambda report: so_far(_as_text(report)))
                report = _graded(Workbook(lesson, answers.file), credit, tests=tests)
                report = replace(report, warnings=(*report.warnings, *_notes_on(work, [answers])))
                text = _as_text(report)
    except (BadInput, GraderFailed) as error:
        print(error)
        text = without_tests(_message_for_student(error, tests))
    else:
        for line in suspicion(report):  # signs of cheating
            print(line)
    return text.replace(f"{home}/", "")


def _graded(book: Workbook, credit: Credit, **options: Any) -> Report:
    """Grade a copy of the student's file, in a temporary folder of its own."""
    # For safety, the submission should run as a user without privileges. The reason is empty if it can.
    reason = why_no_other_user(book.lesson)
    if reason:
        print(f"The submission runs as the grader's user: {reason}.")
    else:
        print("The submission runs as nobody.")  # That is the name of Unix's user without privileges.
    with tempfile.TemporaryDirectory(prefix="consensus-lab-") as folder:
        copy = copied(book.lesson, book.exercise, Path(folder))
        return grade(copy, patience=PATIENCE, memory=MEMORY, credit=credit, **options)


def _report_on_units(assignment: Assignment, work: Work, credit: Credit, so_far: Callable[[str], None]) -> Report:
    lessons = assignment.lessons
    chosen = [answers for lesson in lessons if (answers := work.chosen(lesson.name))]
    books = {answers.lesson: Workbook(find_lesson(answers.lesson), answers.file) for answers in chosen}
    deadline = time.monotonic() + SECONDS
    reports: list[Report] = []

    def grade_lesson(book: Workbook, exercises: list[str]) -> Report:
        # A rule that never returns must not use up the time of the later lessons.
        reserved = SECONDS_PER_LESSON * (len(lessons) - len(reports) - 1)
        seconds = max(deadline - time.monotonic() - reserved, SECONDS_PER_LESSON)
        report = _graded(book, replace(credit, seconds=seconds), assigned=exercises).strict()
        return _with_folder_named(report, book.lesson.name)

    for report in assignment.reports(books, grade_lesson):
        reports.append(report)
        so_far(gradescope(replace(assignment.joined(reports, ""), warnings=(STOPPED_EARLY,))))
    whole = assignment.joined(reports, "")
    return replace(whole, warnings=(*whole.warnings, *_notes_on(work, chosen)))


def _notes_on(work: Work, chosen: list[Answers]) -> list[str]:
    """Sentences on the files that were handed in, but not graded."""
    return [*work.troubles, *(note for answers in chosen for note in work.notes_on(answers))]


def _with_folder_named(report: Report, name: str) -> Report:
    """Let the sentences of a report call the temporary folder by this name."""
    folder = str(Path(report.submission).parent)

    def renamed(text: str) -> str:
        return text.replace(folder, name)

    results = []
    for result in report.results:
        message = renamed(result.failure.without_answer().message)
        results.append(replace(result, message=message, parts=None))
    errors, warnings = (tuple(map(renamed, texts)) for texts in (report.errors, report.warnings))
    return replace(report, results=tuple(results), errors=errors, warnings=warnings)


def _message_for_student(error: BadInput | GraderFailed, hidden_tests: Path | None) -> str:
    """Say why a submission could not be graded, without giving the hidden tests away."""
    is_graders_fault = isinstance(error, GraderFailed)
    # The error may quote the hidden tests, or what the submission printed while they were loaded.
    is_secret = hidden_tests is not None and (is_graders_fault or str(hidden_tests) in str(error))
    reason = "ask your teacher why" if is_secret else str(error)
    reassurance = "Not judged, and your file is not the cause. " if is_graders_fault else ""
    return f"{reassurance}It could not be graded: {reason}"


def _as_text(report: Report) -> str:
    """The report in Gradescope's format. The temporary folder means nothing to a student, so paths leave it out."""
    temporary_folder = Path(report.submission).parent
    # In a `strict` report, the exercises that the file lacks, or leaves to the library, have failed.
    text = gradescope(report.strict())
    return text.replace(f"{temporary_folder}/", "")


def main(home: Path, arguments: list[str]) -> None:
    """Grade the submission below `home`, and keep results/results.json up to date while the tests run."""
    file = home / "results" / "results.json"
    file.parent.mkdir(parents=True, exist_ok=True)
    file.parent.chmod(0o700)

    def write(text: str) -> None:
        """Replace the file atomically, so that it is complete whenever the container is stopped."""
        write_whole(file, text)

    # This first version remains only if the grader dies before it has any result.
    write(without_tests("Grading was stopped before the first test finished. Run the autograder again."))
    assigned = Assignment.of(arguments[1].split(",")) if arguments[0] == "--unit" else arguments[0]
    write(results(home, assigned, so_far=write))


if __name__ == "__main__":
    main(Path(sys.argv[1]), sys.argv[2:])
