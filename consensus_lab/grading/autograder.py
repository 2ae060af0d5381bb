"""Grades one submission where Gradescope has put it, and writes the results where Gradescope reads them.

Run it as ``python -m consensus_lab.grading.autograder /autograder LESSON``. It always writes a results.json, even for
an invalid submission, because without this file Gradescope shows the student nothing. It rewrites the file as tests
finish, so the points earned so far survive if the grader dies. After Gradescope's own time limit, though, a submission
gets 0.
"""

from __future__ import annotations

import json
import shutil
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path

from consensus_lab.grading.credit.other_user import why_no_other_user
from consensus_lab.grading.grade import Credit, GraderFailed, grade
from consensus_lab.grading.lessons import Lesson, find_lesson, recognized
from consensus_lab.grading.projects.used_files import companions
from consensus_lab.grading.reports import Report, gradescope, suspicion
from consensus_lab.grading.runner.later_release import why_release_cannot_judge
from consensus_lab.grading.workbook import Workbook
from consensus_lab.scenarios.user_files import BadInput, python_name

# By default Gradescope gives a container 768 MB, and ends it after ten minutes. Our own limits are lower, because they
# fail only the affected tests and tell the student why, whereas Gradescope's end the whole grading.
MEMORY = 600.0  # megabytes for the tests; the grader itself needs the rest
PATIENCE = 240.0  # seconds of CPU time
SECONDS = 540.0  # seconds of wall-clock time


def submission_in(folder: Path, lesson: Lesson | None = None) -> Path:
    """Find the file to grade: exercise.py, or else the only Python file. Raises BadInput if the choice is not clear."""
    python_files = [path for path in folder.rglob("*") if python_name(path) and _is_plain_file(path)]
    candidates = sorted(path for path in python_files if not path.name.startswith(("test_", "conftest")))
    if lesson is not None and lesson.uses:
        # A project may be handed in together with the answers to the lessons that it builds on.
        candidates = [path for path in candidates if recognized(path) not in lesson.uses]
    named_exercise = [path for path in candidates if python_name(path).lower() == "exercise"]
    if named_exercise:
        candidates = named_exercise
    if len(candidates) == 1:
        return candidates[0]
    listing = ", ".join(str(path.relative_to(folder)) for path in candidates) or "no Python file"
    raise BadInput(f"hand in a single file, exercise.py; found {listing}")


def _is_plain_file(path: Path) -> bool:
    """Whether this is a regular file. A symbolic link is not accepted, because it could point to the hidden tests."""
    return path.is_file() and not path.is_symlink()


def copied(lesson: Lesson, handed_in: Path, folder: Path) -> Workbook:
    """Copy the submission into `folder`, with the Python files beside it and those of the lessons that it uses."""
    submission = submission_in(handed_in, lesson)
    siblings = {file.name: file for file in submission.parent.glob("*.py") if _is_plain_file(file)}
    other_files = companions(lesson, submission) | siblings
    for name, file in other_files.items():
        shutil.copyfile(file, folder / name)
    copy = folder / f"{python_name(submission)}.py"
    shutil.copyfile(submission, copy)
    return Workbook(lesson, copy)


def without_tests(output: str) -> str:
    """The text of a results.json that gives no points and shows only this message."""
    return json.dumps({"score": 0.0, "output": output, "tests": []}) + "\n"


def results(home: Path, lesson: str, so_far: Callable[[str], None] = lambda text: None) -> str:
    """Grade the submission, and return the text of results.json. `so_far` receives interim versions of that text.

    `home` is Gradescope's folder, /autograder.
    """
    hidden_tests = home / "source" / "hidden_tests.py"
    tests = hidden_tests if hidden_tests.is_file() else None
    metadata = home / "submission_metadata.json"  # It has the results of earlier submissions, including hidden ones.
    for secret_file in (hidden_tests, metadata):
        if secret_file.is_file():
            secret_file.chmod(0o600)
    # The settings for official marks: `tell` gets each interim report, and the submission cannot open `closed` files.
    credit = Credit(seconds=SECONDS, tell=lambda report: so_far(_as_text(report)), closed=(metadata,))
    # Only teachers see what is printed below. Students see the returned text.
    try:
        with tempfile.TemporaryDirectory(prefix="consensus-lab-") as folder:
            book = copied(find_lesson(lesson), home / "submission", Path(folder))
            # For safety, the submission should run as a user without privileges. The reason is empty if it can.
            reason = why_no_other_user(book.lesson)
            if reason:
                print(f"The submission runs as the grader's user: {reason}.")
            else:
                print("The submission runs as nobody.")  # That is the name of Unix's user without privileges.
            report = grade(book, tests=tests, patience=PATIENCE, memory=MEMORY, credit=credit)
    except (BadInput, GraderFailed) as error:
        print(error)
        return without_tests(_message_for_student(error, tests))
    for line in suspicion(report):  # signs of cheating
        print(line)
    return _as_text(report)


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
    reason = why_release_cannot_judge(report)
    # In a `strict` report, the exercises that the file lacks, or leaves to the library, have failed.
    text = without_tests(reason) if reason else gradescope(report.strict())
    return text.replace(f"{temporary_folder}/", "")


def main(home: Path, lesson: str) -> None:
    """Grade the submission below `home`, and keep results/results.json up to date while the tests run."""
    file = home / "results" / "results.json"
    file.parent.mkdir(parents=True, exist_ok=True)
    file.parent.chmod(0o700)

    def write(text: str) -> None:
        """Replace the file atomically, so that it is complete whenever the container is stopped."""
        draft = file.with_suffix(".new")
        draft.write_text(text, encoding="utf-8")
        draft.replace(file)

    # This first version remains only if the grader dies before it has any result.
    write(without_tests("Grading was stopped before the first test finished. Run the autograder again."))
    write(results(home, lesson, so_far=write))


if __name__ == "__main__":
    main(Path(sys.argv[1]), sys.argv[2])
