"""Refuses to hand out a lesson that would give an answer away, or that would not work with the files students get."""

import re
import tempfile
from collections.abc import Iterable, Iterator
from pathlib import Path

from consensus_lab.grading.findings import PROBE
from consensus_lab.grading.grade import GraderFailed, grade, grade_text
from consensus_lab.grading.handing_out import in_brief
from consensus_lab.grading.lesson_files import HANDED_OUT, is_named_like_a_solution
from consensus_lab.grading.lessons import FILES, SOLUTIONS, Lesson
from consensus_lab.grading.own_modules import imported_files
from consensus_lab.grading.projects.bank import Answer, hand_in
from consensus_lab.grading.workbook import Workbook, relative_to_cwd
from consensus_lab.language.bad_input import BadInput
from consensus_lab.user_code.user_files import read_text

HAS_ANSWERS = (
    "{file} cannot be handed out, because students would get an answer with it: {names}. Take that code out, and run "
    "this command again"
)
FAILS = "the solution fails with only the files that students get: {reason}"
HOW_TO_NAME = (
    "If students need a further file, keep it in the lesson's folder and name it in test_exercise.py, as in "
    f'{HANDED_OUT} = ("cases.json", "helpers.py").'
)
TEMPORARY_FOLDER = re.compile(r"'[^']*consensus-lab-\w+[/\\]+")
"""Matches the beginning of a quoted path in the folder in which the tests have run."""
LACKS_A_FILE = re.compile(r"FileNotFoundError|ModuleNotFoundError|No such file")


def require_ready(lessons: Iterable[Lesson], hidden_tests: Path | None = None) -> None:
    """Raise BadInput unless these lessons can be handed out. A built-in lesson in a tidy folder is not run at all.

    With `hidden_tests`, the solution must also pass those, with the further files that they use.
    """
    for lesson in dict.fromkeys(lessons):
        problem = "\n".join(missing_files(lesson, hidden_tests))
        if problem:
            raise BadInput(f"{lesson.name} cannot be handed out: {problem}")
        require_blank(lesson)


# -- answers in the template -------------------------------------------------------------------------------------------


def require_blank(lesson: Lesson) -> None:
    """Raise BadInput if a template that has no original has a teacher's answers."""
    if lesson.original is not None or not lesson.may_have_answers:
        return
    # In a lesson of her own, a teacher may let students begin with a faulty rule.
    answered = answered_exercises(lesson, even_wrongly=lesson.lacks_original)
    if answered:
        raise BadInput(HAS_ANSWERS.format(file=relative_to_cwd(lesson.template), names=", ".join(answered)))


def answered_exercises(lesson: Lesson, *, even_wrongly: bool) -> list[str]:
    """Grade a template. Raises BadInput if it does not load.

    An attempt at a project that earns no points can't be told from starting code.
    """
    lesson.parsed("exercise.py")  # This raises BadInput with the line of a syntax error.
    probe = "" if lesson.is_project else f"\n{PROBE} = True\n"
    report = grade_text(lesson, lesson.read("exercise.py") + probe, explain=False)
    if report.errors:
        raise BadInput(f"{relative_to_cwd(lesson.template)} does not load: {report.errors[0]}")
    # The tests of a warm-up may have 0 points.
    answered = [
        result for result in report.results if result.earned or (result.status == "pass" and not lesson.is_project)
    ]
    if even_wrongly and not lesson.is_project:
        # The tests of a wrong rule fail, but not with the exercise's question.
        failed = [result for result in report.results if result.status == "fail"]
        answered += [result for result in failed if result.written and not result.has_leftover_raise]
    # However a test reacts to a rule that only asks its question, that rule is no answer.
    blank = lesson.blank_exercises
    return list(dict.fromkeys(result.exercise for result in answered if result.exercise not in blank))


# -- the solution, run from the list -----------------------------------------------------------------------------------


def missing_files(lesson: Lesson, hidden_tests: Path | None = None) -> Iterator[str]:
    """Yield sentences on what students would lack. Nothing is yielded if the list of files is complete."""
    absent = [name for name in FILES if not (lesson.folder / name).is_file()]
    if absent:
        yield f"{absent[0]} is missing."
        return
    for pattern in lesson.contents.named_but_missing:
        yield f"{HANDED_OUT} in test_exercise.py names {pattern}, but the lesson's folder has no such file."
    if not (lesson.folder / SOLUTIONS).is_file() or not _may_lack_a_file(lesson):
        return
    reason = _why_list_is_too_short(lesson, hidden_tests)
    if reason:
        yield FAILS.format(reason=reason)
        if lesson.contents.solutions_in_use:
            yield f"A solution or a copy of one is never handed out: {in_brief(lesson.contents.solutions_in_use)}."
        if lesson.contents.left_out:
            yield f"These files are left out: {in_brief(lesson.contents.left_out)}."
        if lesson.contents.kept_back:
            yield "A file that hidden_tests.py uses is handed out only if the visible tests import or name it, too."
        yield HOW_TO_NAME
        if hidden_tests is not None:
            yield f"If only your hidden tests need it, put {HANDED_OUT} into their file, and students won't get it."


def _may_lack_a_file(lesson: Lesson) -> bool:
    if lesson.original is None or lesson.contents.solutions_in_use:
        return True
    return any(
        not name.endswith(("~", "#")) and not is_named_like_a_solution(name) for name in lesson.contents.left_out
    )


def _why_list_is_too_short(lesson: Lesson, hidden_tests: Path | None) -> str:
    """The first line of a failure that a missing file has caused, or "". Other failures are for `lesson check`."""
    with tempfile.TemporaryDirectory(prefix="consensus-lab-", ignore_cleanup_errors=True) as scratch:
        copy = Lesson(Path(scratch, "handed-out", lesson.name), own=True)
        for name in files_with(lesson, hidden_tests):
            (copy.folder / name).parent.mkdir(parents=True, exist_ok=True)
            (copy.folder / name).write_bytes(lesson.shipped_bytes(name))
        solution = solution_in(Path(scratch, "solved"), lesson)
        failures = _failures(Workbook(copy, solution), hidden_tests)
        if not failures:
            return ""
        failures_with_all_files = _failures(Workbook(lesson, solution), hidden_tests)
    for test, message in failures.items():
        if test not in failures_with_all_files or LACKS_A_FILE.search(message):
            first_line = message.partition("\n")[0]
            return TEMPORARY_FOLDER.sub("'", first_line.replace(str(copy.folder), lesson.name))
    return ""


def files_with(lesson: Lesson, hidden_tests: Path | None) -> tuple[str, ...]:
    """The files that a grader needs. Besides the list, these are the files that its hidden tests use."""
    if hidden_tests is None:
        return lesson.files
    for_hidden_tests = lesson.contents.used_by_code(read_text(hidden_tests, "replace"))
    return tuple(dict.fromkeys([*lesson.files, *for_hidden_tests]))


def solution_in(folder: Path, lesson: Lesson) -> Path:
    """Write the solution into a new folder as a student would hand it in, with the modules that only it needs."""
    if lesson.is_project:
        hand_in(lesson, Answer(Path(SOLUTIONS).stem), folder)
    else:
        folder.mkdir()
        (folder / "exercise.py").write_text(lesson.read(SOLUTIONS), encoding="utf-8")
    handed_out = lesson.files
    for module in imported_files(lesson.folder / SOLUTIONS):
        if module.name not in handed_out:
            (folder / module.name).write_bytes(module.read_bytes())
    return folder / "exercise.py"


def _failures(book: Workbook, hidden_tests: Path | None) -> dict[str, str]:
    """The message of each test that does not pass, by its id. The id "" stands for tests that do not even load."""
    try:
        report = grade(book, tests=hidden_tests, explain=False)
    except (GraderFailed, BadInput) as error:
        return {"": str(error)}
    return {result.id: result.message for result in report.results if result.status != "pass"}
