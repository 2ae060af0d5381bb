"""Guards: what a student's rule must not do in any stage of a project, whatever the protocol.

A rule must not read a clock or random numbers (`clocks`), flood the network or the memory (`floods`), or depend on a
variable that all servers share (`shared_variables`). This module passes every step of a student's process through these
guards. Endless loops are stopped by `user_code.time_limit`, as in every lesson.

A broken guard fails the stage, with a sentence that names the rule and its line. The guard raises an error at the end
of the rule, so that the run ends there. The sentence is also kept in `Guards.broken`, because the student's code may
catch the error, and the fuzzer may misread a rule that cannot be repeated.

State that the servers share, or that cannot be copied, makes the runs meaningless. Such a stage is not judged.
"""

import math
import os
import sys
import traceback
from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from functools import partial, wraps
from types import ModuleType
from typing import Any

from consensus_lab.grading.findings import NotJudged, Refuted
from consensus_lab.grading.judged import notes
from consensus_lab.grading.projects.clocks import Clocks
from consensus_lab.grading.projects.floods import Floods
from consensus_lab.grading.projects.shared_variables import SharedVariables, StepFunction, frozen_state, outcome_of_step
from consensus_lab.grading.projects.student_source import StudentFile, place
from consensus_lab.kernel import Context, Process
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.kernel.state.freezing import TooLarge
from consensus_lab.kernel.state.layout import UnsupportedState
from consensus_lab.language.sentences import tr
from consensus_lab.user_code.time_limit import too_long, was_stopped_while_printing

# The sentences with which a student's test (a "stage" of the project) fails.
LOOPS = "{rule} does not return ({place}). Is there a loop that never ends? A rule must not wait: set a timer instead."
PRINTS = (
    "{rule} ran out of time while it was printing ({place}). Does it print too much, or is there a loop that never "
    "ends?"
)
NO_MEMORY = "{rule} ran out of memory ({place})."
TOO_SLOW = (
    "This stage was stopped after {seconds:g} seconds of CPU time, which is many times longer than it should take. Do "
    "your rules copy or send something that grows with every step?"
)
NOT_MADE = (
    "Your class cannot be instantiated as the README describes: {error}. Does it still have @dataclass and its "
    "original fields? Every field that you add needs a default."
)
NOT_THE_STUDENTS = ("test_", "conftest.")
"""Files whose names begin like this are tests, so they are not guarded even if they lie in the student's folder."""


class GuardBroken(Exception):
    """Ends the run in which a guard is broken."""


class Guards:
    """The checks on a student's code during one test of a project. Unless they are `on`, they watch nothing.

    They catch a message handler (a rule) that reads a clock, floods the network, or uses a variable that all servers
    share. `seconds` is the time limit of the whole test. If that limit is reached, no single rule is blamed.
    """

    def __init__(self, *, on: bool, seconds: float = math.inf) -> None:
        self.on = on
        self.broken = ""  # the message for the first violation, or "" if there was none
        self.is_about_state = False  # whether that violation is state which cannot be simulated, and so has no verdict
        self._test_time_limit = seconds
        self._files: list[StudentFile] = []
        self._modules: list[ModuleType] = []
        self._shared_variables = SharedVariables(self._files, partial(self._record_violation, is_about_state=True))
        self._clocks = Clocks(self._record_violation)
        self.floods = Floods(self._files)
        # Steps are not judged while this is set. If a rule calls an inner process, that call is part of the outer step.
        self._is_suspended = False
        self._step_broke_guard = False

    def watch(self, submission: ModuleType) -> None:
        """Guard a student's module, and the modules that were imported from its folder."""
        if not self.on:
            return
        new_modules = [module for module in _modules_beside(submission) if module not in self._modules]
        self._modules += new_modules
        for process_class in _process_classes_defined_in(new_modules):
            _wrap_with_guards(process_class)
        for module in new_modules:
            file = StudentFile(module)
            self._files.append(file)
            self._clocks.watch(file)
            self._shared_variables.watch(module)

    def end(self) -> None:
        """Stop watching, and reset the shared variables for the next test."""
        self._clocks.end()
        self._shared_variables.end()

    @contextmanager
    def resting(self) -> Iterator[None]:
        """Reset the shared variables, and switch the guards off in this block. This is for replaying a known run."""
        self._shared_variables.reset()
        self._is_suspended = True
        try:
            yield
        finally:
            self._is_suspended = False

    def step(self, run: StepFunction, process: Process, message: Any, ctx: Context) -> Any:
        """Call `run` to let a process handle one message, and check what it did. Raises GuardBroken for a violation.

        Every step of every run passes through here, so this method is written for speed.
        """
        if self._is_suspended or not self.on:
            return run(process, message, ctx)
        self._is_suspended = True
        self._step_broke_guard = False
        earlier_effect_count = len(ctx._effects)
        try:
            # If a shared variable has changed, the step will be repeated on a copy to see whether the change mattered.
            changed = self._shared_variables.changed()
            process_before = self._copy_of(process) if changed else None
            result = run(process, message, ctx)

            method = "receive" if ctx.me else "restore"  # `restore` gets a dummy context without an address
            rule = ctx._rule.method if ctx._rule else method
            effects = ctx._effects[earlier_effect_count:]
            # A sentence if the step has made too much, or else "".
            if flood := self.floods.judge(process, rule, effects):
                self._record_violation(flood)
            elif process_before is not None:
                outcome = (tuple(effects), frozen_state(process))
                repeat_step = partial(outcome_of_step, run, process_before, message, ctx)
                self._shared_variables.check_step(f"{type(process).__name__}.{rule}", outcome, repeat_step, changed)
        except (TimeLimit, MemoryError) as error:
            ctx._effects.clear()  # an endless loop may have filled the memory with effects
            self.broken = self.broken or self.explain(error)
            raise
        finally:
            self._is_suspended = False
        if self._step_broke_guard:
            raise GuardBroken(self.broken)
        return result

    def _copy_of(self, process: Process) -> Process | None:
        """Copy a process, or record why that is impossible, so that the error is not taken for one of the rule."""
        try:
            return process.clone()
        except UnsupportedState as error:
            self._record_violation(str(error), is_about_state=not isinstance(error, TooLarge))
            return None

    def _record_violation(self, sentence: str, *, is_about_state: bool = False) -> None:
        """Note that a guard is broken. Only the first sentence of a test is kept."""
        if not self.broken:
            self.broken = sentence
            self.is_about_state = is_about_state
        self._step_broke_guard = True

    def explain(self, error: TimeLimit | MemoryError) -> str:
        """Say at which line of the student's code time or memory ran out. Empty if none of that code was running."""
        was_printing = was_stopped_while_printing(error)
        # A single rule has a time limit, too. Only the seconds in the error's text tell the two limits apart.
        has_reached_limit_of_test = str(error) == too_long(self._test_time_limit, while_printing=was_printing)
        if self.on and has_reached_limit_of_test:
            return tr(TOO_SLOW, seconds=self._test_time_limit)

        student_paths = {file.source.file for file in self._files}
        student_frames = []
        for frame, line in traceback.walk_tb(error.__traceback__):
            if frame.f_code.co_filename in student_paths:
                student_frames.append((frame, line))
        if not student_frames:
            return ""

        # The outermost frame is the rule. The innermost frame may be a helper that the rule has called.
        rule_frame, _ = student_frames[0]
        innermost_frame, innermost_line = student_frames[-1]
        rule = rule_frame.f_code.co_qualname
        location = place(innermost_frame.f_code.co_filename, innermost_line)
        if isinstance(error, MemoryError):
            return tr(NO_MEMORY, rule=rule, place=location)
        if was_printing:
            return tr(PRINTS, rule=rule, place=location)
        return tr(LOOPS, rule=rule, place=location)


GUARDS: ContextVar[Guards] = ContextVar("guards", default=Guards(on=False))  # noqa: B039 - it watches nothing
"""The guards of the test that is running."""


# -- installing the guards ---------------------------------------------------------------------------------------------


@contextmanager
def guarding(submission: ModuleType | None, seconds: float = math.inf) -> Iterator[Guards]:
    """Check the student's module while a test runs, for reading a clock, flooding and sharing variables.

    Raises Refuted for a violation, which takes the place of any other failure of the test. With None, nothing is
    checked.
    """
    guards = Guards(on=submission is not None, seconds=seconds)
    token = GUARDS.set(guards)
    try:
        try:
            if submission is not None:
                guards.watch(submission)
            yield guards
        finally:
            guards.end()
            GUARDS.reset(token)
    except (Exception, TimeLimit) as error:
        cause = _cause_of(error, guards)
        if guards.broken or isinstance(error, TimeLimit | MemoryError):
            notes.is_cut_short = True
        if guards.is_about_state:
            raise _not_judged(guards.broken) from None
        if isinstance(error, UnsupportedState) and not cause:
            raise refusal_of(error) from None
        # A failure that already begins with the cause is kept, because it also shows the run.
        if not cause or str(error).startswith(cause):
            raise
        raise Refuted(cause) from None
    if guards.is_about_state:
        raise _not_judged(guards.broken)
    if guards.broken:
        raise Refuted(guards.broken)


def refusal_of(error: UnsupportedState) -> Refuted:
    """Return the error that ends a test whose state cannot be simulated. A field that grows without end is a fault."""
    return Refuted(str(error)) if isinstance(error, TooLarge) else _not_judged(str(error))


def _not_judged(reason: str) -> NotJudged:
    return NotJudged(tr("{reason} This stage cannot be judged until you change that.", reason=reason))


def _cause_of(error: BaseException, guards: Guards) -> str:
    """Return the sentence with which the guards explain a test's error. Empty if they know nothing about it."""
    if guards.broken:
        return guards.broken
    if isinstance(error, TimeLimit | MemoryError):
        return guards.explain(error)
    is_wrong_constructor = isinstance(error, TypeError) and ".__init__() " in str(error)
    if guards.on and is_wrong_constructor:
        return tr(NOT_MADE, error=error)
    return ""


def _modules_beside(submission: ModuleType) -> list[ModuleType]:
    """Return the submission, followed by the other loaded modules from its folder, except tests."""
    submission_folder = os.path.dirname(os.path.abspath(str(submission.__file__)))
    modules = [submission]
    for module in list(sys.modules.values()):
        if type(module) is not ModuleType:  # a library may put any object into sys.modules
            continue
        path = vars(module).get("__file__")
        if not isinstance(path, str):
            continue
        folder, file_name = os.path.split(os.path.abspath(path))
        is_students = folder == submission_folder and not file_name.startswith(NOT_THE_STUDENTS)
        if is_students and module not in modules:
            modules.append(module)
    return modules


def _process_classes_defined_in(modules: list[ModuleType]) -> list[type[Process]]:
    """Return the subclasses of `Process` in these modules, without those that were imported from elsewhere."""
    module_names = [module.__name__ for module in modules]
    classes: list[type[Process]] = []
    for module in modules:
        for value in vars(module).values():
            if not isinstance(value, type) or value.__module__ not in module_names:
                continue
            if issubclass(value, Process) and value not in classes:
                classes.append(value)
    return classes


def _wrap_with_guards(process_class: Any) -> None:
    """Replace `receive` and `restore` of a student's class, so that every call passes through `Guards.step`.

    The wrappers look up the guards of the running test in `GUARDS`. So a class is wrapped only once, and stays wrapped.
    """
    # These are `Any`, because a student's class may have anything under these names. They are None if inherited.
    students_receive: Any = vars(process_class).get("receive")
    students_restore: Any = vars(process_class).get("restore")
    if hasattr(students_receive, "is_guarded"):
        return  # An earlier test has wrapped this class.

    def unguarded_receive(process: Process, message: Any, ctx: Context) -> Any:
        if students_receive:
            return students_receive(process, message, ctx)
        return super(process_class, process).receive(message, ctx)

    def unguarded_restore(process: Process, record: Any, ctx: Context) -> Any:
        return students_restore(process, record)

    def receive(self: Process, message: Any, ctx: Context) -> Any:
        # The guards of the running test call it, and check what it did.
        return GUARDS.get().step(unguarded_receive, self, message, ctx)

    def restore(self: Process, record: Any) -> None:
        dummy_ctx = Context("", "")  # `restore` has no context, but `step` needs one.
        GUARDS.get().step(unguarded_restore, self, record, dummy_ctx)

    receive.__annotations__ = {}  # so that no error message mistakes the wrapper for a method of the student's
    process_class.receive = wraps(students_receive)(receive) if students_receive else receive
    process_class.receive.is_guarded = True
    if students_restore:
        process_class.restore = wraps(students_restore)(restore)
