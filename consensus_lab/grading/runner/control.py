"""Decides whether an error in a test is a mistake of the student or a fault of the grader, by means of a control run.

The place of an error does not say whose fault it is: a rule that returns a wrong value makes the library raise, and a
broken library raises even under a correct rule. So a test that ends with an error outside the student's lines is run
again with our own answer, in a new process that holds nothing of the submission. The test counts as not judged only if
this control run ends with the same type of error. A submission cannot bring that about, whatever it raises or replaces.

Our answer is the lesson's solution. An installation for students may lack it, and then we fill the exercises with the
library's own rules. If the library has none either, as in a project, the control run finds only the faults that strike
before a rule runs.
"""

import builtins
import re
import traceback
from collections.abc import Callable, Iterator
from pathlib import Path
from types import FrameType

from consensus_lab.grading import is_of_grader
from consensus_lab.grading.credit.signed_log import orders_for
from consensus_lab.grading.findings import NeverEnds, NotWritten, Refuted
from consensus_lab.grading.lessons import SOLUTIONS, Lesson
from consensus_lab.grading.projects.bank import Answer, hand_in
from consensus_lab.grading.runner.events import Ending, Events
from consensus_lab.grading.workbook import Workbook
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.user_code.time_limit import in_browser

FAULT = (
    "not judged: this test fails even without your code, so the problem is in the test or in a library ({error}). "
    "Tell your teacher, or reinstall consensus-lab if this is one of the course's lessons."
)
FAULT_IN_BROWSER = (
    "not judged: in this browser the test fails even without your code ({error}). Tell your teacher, or download your "
    "folder and grade it with the installed program."
)
TYPO = "not judged: the lesson's test has a mistake ({file}, line {number}: {error}). Tell your teacher."


def typo_in(tests: str, error: BaseException) -> str:
    """If the error is a typo in the file `tests`, return a sentence that says so, and otherwise "".

    A typo is a name that does not exist, or an attribute that an object of the grader does not have. No answer can
    cause such an error, so it needs no control run.
    """
    for cause in _causes(error):
        is_unknown_name = _is_missing_from_grader(cause) or type(cause) is NameError
        if is_unknown_name and _is_in(_innermost_frame(cause), tests):
            number = traceback.extract_tb(cause.__traceback__)[-1].lineno
            return tr(TYPO, file=Path(tests).name, number=number, error=f"{type(cause).__name__}: {cause}")
    return ""


def _is_missing_from_grader(error: BaseException) -> bool:
    """Whether this is an AttributeError on an object whose classes all belong to the grader."""
    if not isinstance(error, AttributeError):
        return False
    classes = type(error.obj).__mro__[:-1]  # all but `object`
    return bool(classes) and all(is_of_grader(cls.__module__) for cls in classes)


def suspect_error(error: BaseException, tests: str, submission: str, is_submission: Callable[[FrameType], bool]) -> str:
    """The name of the error's type if the grader may be at fault, and otherwise "".

    The grader is not at fault if a check has failed, a limit was reached, or a line of the student's raised the error.
    `tests` and `submission` are the paths of the two files. `is_submission` tells whether a frame runs the student's
    code.
    """
    causes = list(_causes(error))
    if any(isinstance(cause, NotWritten | NeverEnds | TimeLimit | MemoryError) for cause in causes):
        return ""
    for cause in causes:
        frame = _innermost_frame(cause)
        is_raised_by_student = frame is not None and is_submission(frame)
        if is_raised_by_student and not isinstance(cause, ImportError):  # An import may fail on a broken library.
            return ""
        if isinstance(cause, SyntaxError) and cause.filename == submission:
            return ""
    if isinstance(error, Exception) and not _is_failed_check(error, tests):
        return type(error).__name__
    # A check may report an error from another process, which is then known only by its name in the message.
    first_line = str(error).partition("\n")[0]
    mentioned = PROGRAM_ERROR.search(first_line)
    return mentioned[0] if mentioned else ""


def _is_failed_check(error: BaseException, tests: str) -> bool:
    """Whether an error is the verdict of a check, such as Refuted, or comes from an `assert` in the file `tests`."""
    if type(error) is AssertionError:  # a plain `assert`, which is a check only if it stands in the tests
        return _is_in(_innermost_frame(error), tests)
    return isinstance(error, AssertionError)  # the verdicts of our checks are subclasses of it


def _causes(error: BaseException | None) -> Iterator[BaseException]:
    """Yield an error, then the error that led to it, and so on. The chain may contain a cycle."""
    seen: set[int] = set()
    while error is not None and id(error) not in seen:
        seen.add(id(error))
        yield error
        if isinstance(error, Refuted) and error.finding and error.finding.raised:
            error = error.finding.raised  # the error of the student's method that ended the run
        else:
            error = error.__cause__ or error.__context__


def _innermost_frame(error: BaseException) -> FrameType | None:
    """The frame in which an error was raised."""
    frames = [frame for frame, _ in traceback.walk_tb(error.__traceback__)]
    return frames[-1] if frames else None


def _is_in(frame: FrameType | None, file: str) -> bool:
    return frame is not None and frame.f_code.co_filename == file


def has_control(book: Workbook) -> bool:
    """Whether we can repeat a failed test with our own answer, in a control run.

    We cannot if the file being graded is the lesson's original exercise.py, and the lesson has no solution.py. The
    student may have edited the only copy, so we have no independent answer.
    """
    is_only_copy = book.exercise.resolve() == (book.lesson.folder / "exercise.py").resolve()
    return not is_only_copy or (book.lesson.folder / SOLUTIONS).is_file()


def our_answer(lesson: Lesson, folder: Path) -> Workbook:
    """Write our own answer into this folder: the lesson's solution, or else a file that uses the library's methods."""
    has_solution = (lesson.folder / SOLUTIONS).is_file()
    if lesson.is_project and has_solution:
        try:
            return hand_in(lesson, Answer(module=Path(SOLUTIONS).stem), folder)
        except BadInput:  # It needs the solution of another lesson, which is not installed.
            has_solution = False
    text = lesson.read(SOLUTIONS) if has_solution else _with_library_rules(lesson)
    file = folder / "exercise.py"
    file.write_text(text, encoding="utf-8")
    return Workbook(lesson, file)


def _with_library_rules(lesson: Lesson) -> str:
    """The unsolved exercise.py, with lines at its end that replace each method to write by that of the base class.

    Each added line has the effect of ``Voter.vote = Voter.__base__.vote``.
    """
    text = lesson.read("exercise.py")
    orders = orders_for(lesson)
    for name, base in orders.bases.items():
        if base.startswith("consensus_lab."):
            for rule in orders.rules[name]:
                # `getattr_static` keeps a property or a static method as it is. If the base has no such rule, the
                # class keeps its own.
                inherited = f"__import__('inspect').getattr_static({name}.__base__, {rule!r}, {name}.{rule})"
                text += f"\n{name}.{rule} = {inherited}"
    return text


def excuse_faults(events: Events, control: Callable[[list[str]], Events]) -> None:
    """Count a failed test as not judged if it raises the same type of error with our own answer.

    `control` takes the ids of tests, and runs them with that answer. Only tests whose error may be the grader's fault
    are repeated. The tests that were skipped because of an excused error are not judged either.
    """
    # `suspects` has the result of each test that the grader may have made fail. A result's `suspect` is the name of
    # the error's type, such as "KeyError".
    suspects = events.suspects
    # If the submission could not be loaded, all its tests have the same error, so it is enough to repeat the first.
    unloadable = [test for test, ending in suspects.items() if ending.unloadable]
    to_repeat = [test for test in suspects if test not in unloadable[1:]]
    if not to_repeat:
        return
    for test, control_ending in control(to_repeat).suspects.items():
        if control_ending.suspect != suspects[test].suspect:
            continue  # Our answer raises another error, so the student's failure stands.
        skipped = [other for other in events.tests_in_same_exercise(test) if events.ended[other].is_skipped]
        excused = unloadable if test in unloadable else [test, *skipped]
        error = _error_in(control_ending)
        reason = tr(FAULT_IN_BROWSER, error=error) if in_browser() else tr(FAULT, error=error)
        events.end(excused, Ending("unjudged", reason))


def _error_in(ending: Ending) -> str:
    """The first line of a failure's message, from the name of the error on, such as "KeyError: 'a'"."""
    first_line = ending.message.partition("\n")[0]
    before_the_error = rf"^.*?(?={re.escape(ending.suspect)})"
    from_the_error_on = re.sub(before_the_error, "", first_line)
    return from_the_error_on.removesuffix(").")  # The message may have had the error in parentheses.


# -- a wrong answer that merely crashes --------------------------------------------------------------------------------
# `lesson check` must not count such an answer as refuted. An answer that uses a field which does not exist fails every
# test, whatever the tests require, and so does one that breaks the library's own code. Neither shows that the tests
# would notice the mistake that its author had in mind.
#
# Only the message of a failure comes back from the process of the tests, so the message is what is examined here.

BUILTIN_ERRORS = [name for name, value in vars(builtins).items() if isinstance(value, type) and name.endswith("Error")]
PROGRAM_ERROR = re.compile(rf"(?<![A-Za-z])(?:{'|'.join(BUILTIN_ERRORS)}|JuteError)(?![A-Za-z])")
"""Matches the name of an error that indicates a bug. ZooKeeper's errors, such as NoNodeError, are normal replies."""
NO_SUCH_NAME = re.compile(r"NameError|ImportError|ModuleNotFoundError|AttributeError(?!.*'NoneType')")
"""Matches the use of something that does not exist. Forgetting that a value may be None is a real mistake instead."""
OWN_LINE = re.compile(r"exercise\.py|\(line \d")
"""Matches a reference to a line of the answer itself."""


def is_crash(message: str) -> bool:
    """Whether this failure is an error outside the answer's own lines, or the use of a name that does not exist."""
    first_line = message.partition("\n")[0]
    names_python_error = PROGRAM_ERROR.search(first_line) is not None
    if not names_python_error:
        return False
    is_in_answer = OWN_LINE.search(first_line) is not None
    uses_missing_name = NO_SUCH_NAME.search(first_line) is not None
    return uses_missing_name or not is_in_answer
