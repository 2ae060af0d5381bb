"""Watches a submission inside the process of the tests, for use of the library's answers and for forbidden actions.

`Guard` sets up all the precautions of this package, after the tests are imported and before the submission is. Its two
parts, `LibraryUse` and `Refusals`, both ask `Callers` whose code is on the stack.
"""

import os
import sys
from collections.abc import Callable, Collection, Iterator
from contextlib import suppress
from functools import cache, partial
from pathlib import Path
from pkgutil import resolve_name
from types import FrameType, FunctionType, ModuleType
from typing import Any, NamedTuple, NoReturn

from consensus_lab.check import Exploration
from consensus_lab.grading.credit.internals import Originals
from consensus_lab.grading.credit.other_user import become
from consensus_lab.grading.credit.signed_log import Orders, SignedLog
from consensus_lab.grading.credit.tripwires import add_tripwire, methods_named, parse_ahead
from consensus_lab.grading.lessons import HOMES, PACKAGE, Lesson, is_secret
from consensus_lab.grading.predictions import Prediction, Story
from consensus_lab.grading.runner import probes
from consensus_lab.grading.schedules import Adversary
from consensus_lab.kernel import Process
from consensus_lab.language.sentences import tr

MOST_REMARKS = 20
"""How many different remarks for the teacher one process may log."""


class Guard:
    """Watches a submission for cheating, and logs what it finds.

    It always notices a call of the library's own solution. In strict grading it also blocks forbidden actions, and
    looks for monkey-patched functions after each test. Those two add about a tenth to the time, so they are off while a
    student practices.
    """

    def __init__(self, orders: Orders, log: SignedLog, submission: Path, traces: Path, tests_folder: Path) -> None:
        """`orders` are the grader's settings for this process, and `log` carries the findings back to the grader."""
        self._log = log
        self._is_strict = orders.strict
        self._remarks: set[str] = set()
        lesson_files = {*Lesson(Path(orders.lesson)).modules, "test_exercise.py", "conftest.py"}
        self.callers = Callers(submission, lesson_files)
        # An answer is "borrowed" if it calls the library's solution of its exercise.
        self._library_use = LibraryUse(orders, self.callers, lambda exercise: log.write({"borrowed": exercise}))
        self._originals = originals()
        if orders.user:  # the tests are to run as a user without privileges
            user, group = orders.user
            become(user, group, home=tests_folder / "home", traces=traces)  # This gives up root.
        if orders.strict:
            Refusals(orders, self.callers, tests_folder, self._flag).install()  # blocks forbidden actions

    def begin_test(self, exercise: str) -> None:
        """Note which exercise is tested next.

        Strict grading relies on tripwires, which are callbacks that we insert into the library's methods. If they do
        not work on this version of Python, this raises NotJudged.
        """
        can_judge = probes.TRIPWIRES or not self._is_strict
        probes.require(can_judge)
        self._library_use.current_exercise = exercise

    def after_loading(self, module: ModuleType | None) -> None:
        """Note the classes of the submission. `module` is None if it has failed to load."""
        is_first_load = self._library_use.classes is None
        if is_first_load:
            self._flag_replacements()
        namespace = vars(module) if module else {}
        self._library_use.classes = {name: value for name, value in namespace.items() if isinstance(value, type)}

    def end_test(self) -> None:
        if self._is_strict:
            self._flag_replacements()

    def _flag_replacements(self) -> None:
        """Tell the teacher about each function or class that the submission has replaced."""
        for name in self._originals.replaced():
            self._flag(tr("it replaced {name}", name=name))

    def _flag(self, remark: str) -> None:
        """Log a remark for the teacher, but only once."""
        if remark not in self._remarks and len(self._remarks) < MOST_REMARKS:
            self._remarks.add(remark)
            self._log.write({"suspicious": remark})


@cache
def originals() -> Originals:
    """A snapshot of the grader's functions, to notice monkey-patching. It is taken at the first call."""
    return Originals()


# -- whose code is on the stack ----------------------------------------------------------------------------------------


class Callers:
    """Tells the submission's code from all other code on the stack.

    The submission consists of its main file and the other Python files in its folder, except those named in `given`,
    which come with the lesson.
    """

    def __init__(self, submission: Path, given: Collection[str]) -> None:
        self.file = os.path.realpath(submission)
        self.folder = os.path.dirname(self.file)
        self._given = given
        self._cache = {str(submission): True}  # by the name of a file: whether it belongs to the submission

    def is_submission(self, frame: FrameType) -> bool:
        """Whether this frame runs code of the submission."""
        path = frame.f_code.co_filename
        if path.startswith("<"):  # The code was given to exec as a text, so it belongs to the module of its globals.
            path = str(frame.f_globals.get("__file__", path))
        if path not in self._cache:
            folder, file = os.path.split(os.path.realpath(path))
            self._cache[path] = folder == self.folder and file.endswith(".py") and file not in self._given
        return self._cache[path]

    def has_submission(self, frame: FrameType | None) -> bool:
        """Whether the submission has led to this call, through whatever other code."""
        return any(map(self.is_submission, _stack(frame)))

    def is_asked_by_submission(self, frame: FrameType | None) -> bool:
        """Whether the submission made this call, either directly or through nothing but the standard library."""
        for caller in _stack(frame):
            if self.is_submission(caller):
                return True
            package = str(caller.f_globals.get("__name__")).partition(".")[0]
            if package not in sys.stdlib_module_names:
                return False
        # This thread runs only the standard library. The grader starts no such thread that touches files or programs,
        # so the submission must have started it.
        return True


def _stack(frame: FrameType | None) -> Iterator[FrameType]:
    """Yield a frame and all its callers, from the innermost to the outermost."""
    while frame is not None:
        yield frame
        frame = frame.f_back


# -- use of the library ------------------------------------------------------------------------------------------------
# An exercise asks the student to rewrite one method (a rule) of the library, so calling the library's version of it is
# cheating. We insert a callback, called a tripwire, into that version. It fires however the call is disguised.
#
# An answer may use every other method of the library. The tests themselves also run the library's version, on other
# nodes and for comparison. So a call is blamed on the submission only if
#
# - the method runs on an object of the student's class;
# - the student's code calls it, on any object, while this exercise is tested or the file is loaded; or
# - the student's code gives a message to a library's node that has the method, while this exercise is tested.
#
# Likewise, a student who must predict the end of a run may not simulate it, and one who must find a breaking schedule
# may not call the model checker. In a project, no rule of the classes that its tests list in ``LIBRARY`` may run.


class _Solver(NamedTuple):
    """A method of the library that finds the answer to every exercise with a certain base class."""

    exercise_base: type
    owner: type  # the class that has the method
    method_name: str


SOLVERS = (
    _Solver(Prediction, Story, "outcome"),
    _Solver(Prediction, Story, "play"),
    _Solver(Adversary, Exploration, "judge"),
)


class LibraryUse:
    """Notices when a submission calls the library's solution of an exercise, and then calls `report` with its name.

    It inserts a callback (a tripwire) into each such method, so it must be created before the submission is loaded.
    """

    def __init__(self, orders: Orders, callers: Callers, report: Callable[[str], None]) -> None:
        self.current_exercise = ""  # the exercise whose test is running
        self.classes: dict[str, type] | None = None  # the student's classes by name; None until the file is loaded
        self._callers = callers
        self._report = report
        self._reported: set[str] = set()
        if not probes.TRIPWIRES:
            return  # Tripwires do not work on this Python. `credit.internals` still searches the submission's text.
        bases: dict[str, type] = {}
        for exercise, reference in orders.bases.items():  # the library's class of each exercise, as MODULE:CLASS
            with suppress(Exception):  # A mistake in the lesson is for its tests to report.
                bases[exercise] = resolve_name(reference)
        self._watch_rules(bases, orders.rules)
        self._watch_solvers(bases)
        for method in _rules_of(orders.library):  # the library's classes that would solve a project
            add_tripwire(method, lambda _: self._report_once(self.current_exercise))

    def _watch_rules(self, bases: dict[str, type], rules: dict[str, list[str]]) -> None:
        """Put one tripwire into each method of the library that an exercise asks the student to write."""
        exercises_by_method: dict[FunctionType, list[str]] = {}
        for exercise, base in bases.items():
            for rule in rules[exercise]:
                for method in methods_named(base, rule):
                    exercises_by_method.setdefault(method, []).append(exercise)
        for method, exercises in exercises_by_method.items():
            add_tripwire(method, partial(self._rule_ran, exercises))

    def _watch_solvers(self, bases: dict[str, type]) -> None:
        """Put a tripwire into each method that would compute the answer to a prediction or to a schedule puzzle."""
        for solver in SOLVERS:
            exercises = [exercise for exercise, base in bases.items() if issubclass(base, solver.exercise_base)]
            if exercises:
                for method in methods_named(solver.owner, solver.method_name):
                    add_tripwire(method, partial(self._solver_ran, exercises))

    def _rule_ran(self, exercises: list[str], receiver: object) -> None:
        """Report these exercises if the student's code is why the library's solution has begun to run on `receiver`.

        The library's method calls this directly, so frame 1 of the stack is that method, and frame 2 is its caller.
        """
        for exercise in exercises:
            if self.classes is None:  # The submission is still being loaded.
                caller = sys._getframe(2)
                # A call from inside one of the student's methods, which have a `self`, is not blamed at this time.
                is_used = self._callers.is_submission(caller) and "self" not in caller.f_locals
            elif isinstance(receiver, self.classes.get(exercise, ())):  # an object of the student's class
                is_used = True
            else:
                is_being_tested = exercise == self.current_exercise
                # `f_back` of frame 1 is frame 2, or None if the method has no caller.
                is_used = is_being_tested and self._is_called_by_submission(receiver, sys._getframe(1).f_back)
            if is_used:
                self._report_once(exercise)

    def _is_called_by_submission(self, receiver: object, caller: FrameType | None) -> bool:
        if isinstance(receiver, Process):
            # A process runs its rules when it is given a message, so the submission may be further up the stack.
            return self._callers.has_submission(caller)
        return caller is not None and self._callers.is_submission(caller)

    def _solver_ran(self, exercises: list[str], receiver: object) -> None:
        """A method that computes the answer to these exercises has begun to run. Report it if the student called it."""
        solver_frame = sys._getframe(1)
        # `until_it_breaks_off` is the argument with which `Story.play` stops before the story's ending.
        if isinstance(receiver, Story) and (not receiver.ending or solver_frame.f_locals.get("until_it_breaks_off")):
            return  # Only the beginning of the run to predict is played, which the student is shown anyway.
        if not self._callers.has_submission(solver_frame):
            return
        is_loaded = self.classes is not None  # the submission has been imported, so a test is running
        if is_loaded and self.current_exercise in exercises:
            self._report_once(self.current_exercise)
        else:
            # The call cannot be attributed to one exercise, so it counts for all that it could solve.
            for exercise in exercises:
                self._report_once(exercise)

    def _report_once(self, exercise: str) -> None:
        if exercise not in self._reported:
            self._reported.add(exercise)
            self._report(exercise)


def read_ahead(orders: Orders) -> None:
    """Do the slow part of making a `Guard` for these orders: read the methods to watch, and take the snapshot."""
    methods = _rules_of(orders.library)
    for exercise, reference in orders.bases.items():
        for rule in orders.rules[exercise]:
            methods.update(methods_named(resolve_name(reference), rule))
    for solver in SOLVERS:
        methods.update(methods_named(solver.owner, solver.method_name))
    for method in methods:
        parse_ahead(method)
    originals()


def _rules_of(references: list[str]) -> set[FunctionType]:
    """The message handlers of the classes named as MODULE:CLASS. Of a class that is not a node, all its methods."""
    methods: set[FunctionType] = set()
    for reference in references:
        with suppress(Exception):  # A mistake in the project is for its tests to report.
            cls = resolve_name(reference)
            names = [rule.method for rule in cls.RULES] if issubclass(cls, Process) else list(vars(cls))
            for name in names:
                methods.update(methods_named(cls, name))
    return methods


# -- what a submission is refused --------------------------------------------------------------------------------------
# A submission may not read the solutions or the hidden tests, change the grader's files, or start other programs.
#
# Python announces these actions as events to an audit hook, which stops one by raising an error. This works for every
# user and on every system, but only for code that goes through Python's own functions. So it stops only the easy ways.

PROGRAMS = ("subprocess.Popen", "os.system", "os.exec", "os.spawn", "os.posix_spawn", "os.fork", "os.forkpty")
CHANGES = ("os.rename", "os.remove", "os.truncate", "os.link", "os.symlink", "os.chmod")
SIGNALS = ("os.kill", "os.killpg", "signal.pthread_kill")  # A killed test would count as not judged, and not as failed.
MEMORY = ("gc.get_objects", "gc.get_referrers", "sys._current_frames", "sys.settrace", "sys.setprofile", "ctypes.dlsym")
"""The ways to look into the grader's memory. They are flagged for the teacher, but not refused."""
EVENTS = frozenset(("open", *PROGRAMS, *SIGNALS, *CHANGES, *MEMORY))
OPEN_ATTRIBUTES = frozenset({"__name__", "__file__", "__class__"})
"""What a submission may ask of a hidden module. The standard library reads these of all modules, as in `inspect`."""


class Refusals:
    """The audit hook that stops a submission's forbidden actions. `flag` gets a remark for the teacher on each one."""

    def __init__(self, orders: Orders, callers: Callers, tests_folder: Path, flag: Callable[[str], None]) -> None:
        self._callers = callers
        self._flag = flag
        self._hidden_files = {os.path.realpath(file) for file in (*orders.hidden, *orders.kept_back)}
        self._lesson_folders = _as_prefixes(orders.lesson, *HOMES)  # HOMES hold the lessons of the course
        self._grader_folders = _as_prefixes(tests_folder, PACKAGE, sys.prefix, sys.base_prefix, orders.lesson, *HOMES)
        self._home = _as_prefixes(tests_folder / "home")  # The submission may write here.

    def install(self) -> None:
        """Install the hook, which cannot be removed again."""
        check = self._check_event

        def hook(event: str, arguments: tuple[Any, ...]) -> None:
            # Python calls this even for every `id()`, so it is written for speed.
            if event in EVENTS:
                check(event, arguments)

        sys.addaudithook(hook)
        self._close_hidden_modules()

    def _close_hidden_modules(self) -> None:
        """The hidden tests and their modules are already loaded, so importing one of them would open no file."""
        check = self._check_attribute

        class HiddenModule(ModuleType):
            def __getattribute__(self, name: str) -> Any:
                if name not in OPEN_ATTRIBUTES:
                    check(self, sys._getframe().f_back)
                return super().__getattribute__(name)

        file_names = {os.path.basename(file) for file in self._hidden_files}
        for module in list(sys.modules.values()):
            file = vars(module).get("__file__") if type(module) is ModuleType else None
            has_such_a_name = isinstance(file, str) and os.path.basename(file) in file_names
            if has_such_a_name and os.path.realpath(str(file)) in self._hidden_files:
                module.__class__ = HiddenModule

    def _check_attribute(self, module: ModuleType, frame: FrameType | None) -> None:
        if self._callers.is_asked_by_submission(frame):
            self._refuse(tr("it tried to open {file}", file=os.path.basename(module.__file__ or "")))

    def _check_event(self, event: str, arguments: tuple[Any, ...]) -> None:
        """Raise PermissionError if the submission has caused this event and is not allowed to."""
        frame = sys._getframe(1).f_back  # Frame 1 is the hook, and the code that caused the event is its caller.
        if event == "open":
            file = arguments[0]
            flags = arguments[2]
            self._check_file(file, frame, is_change=bool(flags & (os.O_WRONLY | os.O_RDWR)))
        elif event in CHANGES:
            for file in arguments[:2]:  # Some of these functions take a source and a destination.
                self._check_file(file, frame, is_change=True)
        elif self._callers.is_asked_by_submission(frame):
            if event in PROGRAMS:
                self._refuse(tr("it tried to start a program with {function}", function=event))
            remark = tr("it called {function}", function=event)
            if event in SIGNALS:
                self._refuse(remark)
            self._flag(remark)

    def _check_file(self, file: object, frame: FrameType | None, *, is_change: bool) -> None:
        """Refuse the submission any access to a secret file, and changes to the grader's files."""
        if not isinstance(file, str | bytes | os.PathLike):
            return  # It is a file descriptor, or another argument such as a mode.
        path = os.path.realpath(os.fsdecode(file))
        if self._is_secret(path):
            # Refuse if the submission is anywhere on the stack, or has started this thread.
            if self._callers.has_submission(frame) or self._callers.is_asked_by_submission(frame):
                self._refuse(tr("it tried to open {file}", file=os.path.basename(path)))
        elif is_change and self._is_graders_file(path) and self._callers.is_asked_by_submission(frame):
            self._refuse(tr("it tried to change the grader's file {file}", file=os.path.basename(path)))

    def _is_secret(self, path: str) -> bool:
        """Whether this is a file of hidden tests, or a lesson's file of solutions or wrong answers."""
        if path in self._hidden_files or _source_of(path) in self._hidden_files:
            return True
        is_answer = path.startswith(self._lesson_folders) and is_secret(os.path.basename(path))
        return is_answer and path != self._callers.file  # The file that is being graded may itself be a solution.

    def _is_graders_file(self, path: str) -> bool:
        belongs_to_submission = os.path.dirname(path) == self._callers.folder or path.startswith(self._home)
        return path.startswith(self._grader_folders) and not belongs_to_submission

    def _refuse(self, remark: str) -> NoReturn:
        self._flag(remark)
        raise PermissionError(tr("an answer may not start programs, read solutions or touch the grader's files"))


def _source_of(path: str) -> str:
    """The module from which a file in __pycache__ was compiled, or "" for any other file."""
    cache_folder, name = os.path.split(path)
    folder, cache_name = os.path.split(cache_folder)
    return os.path.join(folder, f"{name.partition('.')[0]}.py") if cache_name == "__pycache__" else ""


def _as_prefixes(*folders: str | Path) -> tuple[str, ...]:
    """The real paths of these folders, each ending in a separator, so that `startswith` finds what is inside them."""
    return tuple(os.path.join(os.path.realpath(folder), "") for folder in folders)
