"""Guards: what a student's rule must not do in any stage of a project, whatever the protocol.

A rule must not read a clock or random numbers (`Clocks`), flood the network or the memory (`Floods`), or depend on a
variable that all servers share (`Guards`, with the help of `check.shared_state`). Endless loops are stopped by
`user_code.time_limit`, as in every lesson.

A broken guard fails the stage, with a sentence that names the rule and its line. The guard raises an error at the end
of the rule, so that the run ends there. The sentence is also kept in `Guards.broken`, because the student's code may
catch the error, and the fuzzer may misread a rule that cannot be repeated.

State that the servers share, or that cannot be copied, makes the runs meaningless. Such a stage is not judged.
"""

import ast
import io
import math
import os
import sys
import traceback
from collections import Counter, deque
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import contextmanager, redirect_stdout
from contextvars import ContextVar
from functools import cached_property, partial, wraps
from operator import length_hint
from pathlib import Path
from types import FrameType, ModuleType
from typing import Any, cast

from consensus_lab.check.engine.freeze import Unfreezable, freeze_process
from consensus_lab.check.lint.processes import CLOCK, RANDOMNESS, changed_by, lint_source
from consensus_lab.check.lint.source import Finding, Source, assignments
from consensus_lab.check.shared_state import Variable, as_at_first, put_back, variables_of
from consensus_lab.grading.exercise_text import Function
from consensus_lab.grading.findings import NotJudged, Refuted
from consensus_lab.grading.judged import notes
from consensus_lab.grading.runner import probes
from consensus_lab.kernel import Append, Context, Decide, Effect, Force, Process, Send, SetTimer
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.kernel.notation import field_names
from consensus_lab.kernel.state.freezing import TooLarge
from consensus_lab.kernel.state.layout import UnsupportedState, attributes_of, is_helper
from consensus_lab.language.sentences import tr
from consensus_lab.net.framing import LONGEST
from consensus_lab.user_code.breakpoints import breakpoints
from consensus_lab.user_code.time_limit import too_long, was_stopped_while_printing
from consensus_lab.user_code.user_files import read_text

# The sentences with which a student's test (a "stage" of the project) fails.
SHARES = (
    "{rule} depends on {name}, which all servers share ({place}). Real servers do not share memory, and each one "
    "loses its memory in a crash. Make it a field of your class, such as 'votes: set[str] = "
    "field(default_factory=set)'."
)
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

StepFunction = Callable[[Process, Any, Context], Any]
"""Lets a process handle one message, or restore one record."""

_module_variables: dict[ModuleType, list[Variable]] = {}
"""The variables of each student's module, which remember their initial contents.

A module is loaded only once for all stages, but each stage must find it as it was right after loading.
"""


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
        self._shared_variables: list[Variable] = []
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
            if module not in _module_variables:
                _module_variables[module] = variables_of(module)
            self._shared_variables += _module_variables[module]

    def end(self) -> None:
        """Stop watching, and reset the shared variables for the next test."""
        self._clocks.end()
        changed = self._changed_variables()
        self._check_coroutines(changed)
        put_back(changed)  # gives them their initial contents

    @contextmanager
    def resting(self) -> Iterator[None]:
        """Reset the shared variables, and switch the guards off in this block. This is for replaying a known run."""
        put_back(self._changed_variables())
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
            changed = self._changed_variables()
            process_before = self._copy_of(process) if changed else None
            result = run(process, message, ctx)

            method = "receive" if ctx.me else "restore"  # `restore` gets a dummy context without an address
            rule = ctx._rule.method if ctx._rule else method
            effects = ctx._effects[earlier_effect_count:]
            # A sentence if the step has made too much, or else "".
            if flood := self.floods.judge(process, rule, effects):
                self._record_violation(flood)
            elif process_before is not None:
                outcome = (tuple(effects), _frozen_state(process))
                repeat_step = partial(_outcome_of_step, run, process_before, message, ctx)
                self._check_shared_variables(f"{type(process).__name__}.{rule}", outcome, repeat_step, changed)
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

    # -- shared variables ----------------------------------------------------------------------------------------------
    # All simulated servers live in one Python process, so they share the variables of the student's modules and
    # classes. Real servers could not do that. But a cache or a counter for debugging does no harm, so a variable is
    # rejected only if a step would have gone differently with the variable's initial contents.

    def _changed_variables(self) -> list[Variable]:
        return [variable for variable in self._shared_variables if variable.has_changed()]

    def _check_shared_variables(
        self, rule: str, outcome: object, repeat_step: Callable[[], object], changed_before_step: list[Variable]
    ) -> None:
        """Record a violation if the step that has just run depends on a shared variable that has changed.

        To find out, the step is repeated with the variables' initial contents. `outcome` has the real step's effects
        and the state after it. `repeat_step` runs the step again, and returns the outcome to compare with.
        """
        changed = list(changed_before_step)
        for variable in self._changed_variables():
            if variable not in changed:
                changed.append(variable)
        changed_names = {variable: variable.changed_names() for variable in changed}

        def step_depends_on(variables: list[Variable]) -> bool:
            # Give these variables their initial contents for the repetition, and hide what the rule prints again.
            with as_at_first(variables), redirect_stdout(io.StringIO()), breakpoints():
                return repeat_step() != outcome

        if not step_depends_on(changed):
            return
        # Blame a variable that makes the difference on its own. If there is none, blame the first that has changed.
        culprits = [variable for variable in changed if step_depends_on([variable])]
        names: list[str] = []
        for variable in culprits + changed:
            names += changed_names[variable]
        self._record_violation(self._describe_sharing(rule, names[0] if names else "?"), is_about_state=True)

    def _check_coroutines(self, changed: list[Variable]) -> None:
        """Record a violation if the source of a coroutine reads a shared variable that has changed.

        A client of ZooKeeper is written as coroutines. Unlike a message handler, a coroutine cannot be repeated to see
        whether the variable matters, so we can only inspect its source.
        """
        for variable in changed:
            for dotted_name in variable.changed_names():
                self._check_coroutines_for(dotted_name)

    def _check_coroutines_for(self, dotted_name: str) -> None:
        """Record a violation for each coroutine that reads this one variable, such as ``Worker.tasks``."""
        name = dotted_name.rpartition(".")[2]
        for file in self._files:
            for function in file.functions:
                if isinstance(function, ast.AsyncFunctionDef) and file.depends_on(function, name):
                    self._record_violation(self._describe_sharing(function.name, dotted_name), is_about_state=True)

    def _describe_sharing(self, rule: str, dotted_name: str) -> str:
        """Say that a rule depends on a shared variable, such as ``Server.votes``, and name a line that uses it."""
        # Prefer a line that changes the variable to one that reads it. For ``Server.votes``, look for `votes` first.
        parts = list(reversed(dotted_name.split(".")))
        patterns = [changes(part) for part in parts] + [mentions(part) for part in parts]
        location = first_place(self._files, "", *patterns)  # "" searches all functions
        return tr(SHARES, rule=rule, name=dotted_name, place=location)


def _outcome_of_step(run: StepFunction, process_before: Process, message: Any, original_ctx: Context) -> object:
    """Take a step on a copy of a process. Return its effects and the state after it, or the class of its exception."""
    process = process_before.clone()
    ctx = Context(original_ctx.me, original_ctx.sender, original_ctx.now)
    try:
        run(process, message, ctx)
    except Exception as error:
        return type(error)
    return ctx.effects, _frozen_state(process)


def _frozen_state(process: Process) -> object:
    """Return the state of a process as a value that can be compared, or None if it has no such form."""
    try:
        return freeze_process(process)
    except Unfreezable:
        return None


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


# -- clocks and random numbers -----------------------------------------------------------------------------------------

READS_A_CLOCK = (
    "{rule} reads a clock: {what} ({place}). Time is simulated here, and a run must be repeatable. Set a timer with "
    "ctx.set_timer(timer, seconds), and write a rule for it."
)
READS_RANDOM_NUMBERS = (
    "{rule} uses random numbers: {what} ({place}). A run must be repeatable. Give a timer a range with "
    "ctx.set_timer(timer, low, high), and the simulator will pick the moment."
)


class Clocks:
    """Calls `report` with a sentence whenever a rule reads a clock or random numbers.

    The lint finds the lines that would read them. But a stage should fail only if it really runs such a line, so a
    trace function (see `sys.settrace`) waits for those lines. Tracing is slow, so it begins only if a file has one.
    """

    def __init__(self, report: Callable[[str], None]) -> None:
        self._report = report
        self._forbidden: dict[str, dict[int, Finding]] = {}  # by file, and then by line number
        self._previous_tracer: probes.TraceFunction | None = None

    def watch(self, file: StudentFile) -> None:
        """Wait for the forbidden lines of this file to run, if it has any."""
        findings_by_line = _forbidden_lines(file)
        if not findings_by_line:
            return
        probes.require(probes.TRACING)  # leaves the test unjudged if tracing does not work in this Python
        is_tracing = bool(self._forbidden)
        if not is_tracing:
            self._previous_tracer = cast("probes.TraceFunction | None", sys.gettrace())
            sys.settrace(self._trace_call)
        self._forbidden[file.source.file] = findings_by_line

    def end(self) -> None:
        """Stop tracing."""
        if self._forbidden:
            sys.settrace(self._previous_tracer)

    def _trace_call(self, frame: FrameType, event: str, _: object) -> probes.TraceFunction | None:
        """Python calls this when any function begins. The result traces that function's lines, unless it is None."""
        if frame.f_code.co_filename in self._forbidden:
            return self._trace_line
        return None

    def _trace_line(self, frame: FrameType, event: str, _: object) -> probes.TraceFunction:
        """Python calls this before each line of a traced function. It reports the line if that is forbidden."""
        if event == "line":
            finding = self._forbidden[frame.f_code.co_filename].get(frame.f_lineno)
            if finding is not None:
                self._report(_describe_forbidden_line(frame.f_code.co_qualname, finding))
        return self._trace_line


def _describe_forbidden_line(rule: str, finding: Finding) -> str:
    """Turn the lint's finding about a clock or random numbers into a sentence that names the rule and the line."""
    # The lint's text ends with the forbidden call, after a colon. Only its text about ctx.now has no colon.
    expression = finding.what.partition(": ")[2] or "ctx.now"
    location = place(finding.file, finding.line)
    if finding.remedy == CLOCK:
        return tr(READS_A_CLOCK, rule=rule, what=expression, place=location)
    return tr(READS_RANDOM_NUMBERS, rule=rule, what=expression, place=location)


def _forbidden_lines(file: StudentFile) -> dict[int, Finding]:
    """Find the lines inside functions that read a clock or random numbers, or a variable that was filled from them."""
    findings_by_line: dict[int, Finding] = {}
    for finding in lint_source(file.source, *file.source.defined):
        is_clock_or_random = finding.remedy in (CLOCK, RANDOMNESS)  # The lint's advice tells what it has found.
        if not is_clock_or_random or finding.line in file.logging_lines:
            continue
        if file.is_inside_function(finding.line):
            findings_by_line[finding.line] = finding
            continue
        # A line such as ``STARTED = time.time()`` has run during the import, so wait for the lines that use the name.
        for name, value in assignments(file.statements):
            if finding.line in _lines_of(value):
                for line in file.matching_lines(file.functions, mentions(name)):
                    findings_by_line[line] = finding
    return findings_by_line


# -- floods ------------------------------------------------------------------------------------------------------------
# These limits say how many effects (messages, disk writes, timers) one step may have, and how much a node may store.
# They count items and bytes instead of measuring time or memory, so that all machines agree.

MOST_EFFECTS = 20_000
"""The most effects in one step. A leader that sends its whole log to all others, entry by entry, needs thousands."""
MOST_KEPT = 64 << 20
"""The limit for one field of a process, in bytes."""
BYTES_PER_ITEM = 256
"""Each item of a container in a field counts as this many bytes, in addition to its contents."""
DEPTH = 6
"""Values are measured down to this depth of nesting."""
NUMBERS = frozenset({int, bool, float, type(None)})
TEXTS = frozenset({bytes, str, bytearray})
CONTAINERS = (tuple, list, frozenset, set, dict, deque)

CONTENT: dict[type, str] = {Send: "message", Force: "record", Append: "record", SetTimer: "timer", Decide: "value"}
"""For each class of effects, the field that holds its content."""
VERBS: dict[type, tuple[str, ...]] = {
    Send: ("send", "broadcast", "reply"),
    Force: ("force",),
    Append: ("append",),
    SetTimer: ("set_timer",),
    Decide: ("decide",),
}
"""For each class of effects, the methods of `ctx` that ask for it."""

TOO_MANY = "{rule} floods the system: it asks for {count:,} effects in one step, most of them {kind} ({place})."
TOO_LARGE = (
    "{rule} creates a {kind} of more than {most} MB ({place}). No run here needs a message or a record of that "
    "size. Split it into several smaller ones."
)
TOO_MUCH = "{rule} fills the memory: the field {field} has grown far larger than any run here needs ({place})."


class Floods:
    """Rejects a step that asks for too many effects, makes a huge message, or lets a field grow too large.

    It also counts which rules make which messages, so that an endless run can be blamed on one of them.
    """

    def __init__(self, files: list[StudentFile]) -> None:
        self._files = files
        self._step_count = 0
        # How often each rule has had each effect. A key is, for example, (Vote, Send, "Server", "on_request").
        self._effect_counts: Counter[tuple[type, type, str, str]] = Counter()

    def judge(self, process: Process, rule: str, effects: Sequence[Effect]) -> str:
        """Say what is wrong with this step, or return "". This runs for every step, so it is written for speed."""
        class_name = type(process).__name__
        if len(effects) > MOST_EFFECTS:
            return self._describe_too_many(class_name, rule, effects)

        previous_content = None
        for effect in effects:
            content = effect.message if type(effect) is Send else content_in(effect)
            if content is previous_content:  # a broadcast sends one object many times, and counts once
                continue
            previous_content = content
            self._effect_counts[type(content), type(effect), class_name, rule] += 1
            # LONGEST is the size of the largest message that a real server sends in one frame.
            if type(effect) is not SetTimer and is_larger(content, limit=LONGEST, bytes_per_item=1):
                return self._describe_too_large(class_name, rule, effect)

        # Measuring the fields is slow. It is done only every few steps, unless the mere length of a field is alarming.
        self._step_count += 1
        steps_between_checks = 16 if self._step_count < 5_000 else 128
        longest_field = max(map(length_hint, vars(process).values()), default=0)
        # MOST_KEPT is the limit in bytes for one field.
        if longest_field * BYTES_PER_ITEM > MOST_KEPT or self._step_count % steps_between_checks == 0:
            for field, value in vars(process).items():
                if type(value) in NUMBERS:
                    continue
                if is_larger(value, limit=MOST_KEPT, bytes_per_item=BYTES_PER_ITEM):
                    return self._describe_huge_field(class_name, rule, field)
        return ""

    def _describe_too_many(self, class_name: str, rule: str, effects: Sequence[Effect]) -> str:
        """Say that a rule has had too many effects in one step, and name the most frequent kind and its line."""
        counts = Counter((type(content_in(effect)), type(effect)) for effect in effects)
        most_common_pair, _ = counts.most_common(1)[0]
        content_class, effect_class = most_common_pair
        location = self.place_of(rule, content_class, effect_class)
        return tr(
            TOO_MANY, rule=f"{class_name}.{rule}", count=len(effects), kind=content_class.__name__, place=location
        )

    def _describe_too_large(self, class_name: str, rule: str, effect: Effect) -> str:
        """Say that a rule has made a message or a record that is too large, and name its line."""
        content_class = type(content_in(effect))
        location = self.place_of(rule, content_class, type(effect))
        megabytes = LONGEST >> 20
        return tr(TOO_LARGE, rule=f"{class_name}.{rule}", kind=content_class.__name__, most=megabytes, place=location)

    def _describe_huge_field(self, class_name: str, rule: str, field: str) -> str:
        """Say that a field of a process has grown too large, and blame a rule that writes to it."""
        writers = []
        for file in self._files:
            for function in file.functions:
                if function.name != "restore" and file.matching_lines([function], changes(field)):
                    writers.append(function.name)
        # The fields are not measured after every step, so the rule that has just run may be innocent.
        if writers and rule not in writers:
            rule = writers[0]
        # Name a line of the rule that changes the field, or else one that mentions it.
        location = first_place(self._files, rule, changes(field), mentions(field))
        return tr(TOO_MUCH, rule=f"{class_name}.{rule}", field=field, place=location)

    def maker_of(self, content_classes: Sequence[type]) -> dict[str, str]:
        """Find the rule to blame for a flood of messages or timers. `content_classes` lists their classes, worst first.

        We take the first class of which any rule has made an instance, and the rule that has made it most often.
        Returns the values for a sentence's placeholders `kind`, `rule` and `place`, or {} if no rule has made any.
        """
        for wanted_class in content_classes:
            for key, _ in self._effect_counts.most_common():
                content_class, effect_class, class_name, rule = key
                if content_class is wanted_class:
                    location = self.place_of(rule, content_class, effect_class)
                    return {"kind": content_class.__name__, "rule": f"{class_name}.{rule}", "place": location}
        return {}

    def place_of(self, rule: str, content_class: type, effect_class: type) -> str:
        """Name the line where a rule makes such a message, timer or record, or else where it passes one to `ctx`."""
        constructor_call = calls(content_class.__name__)
        # Such as `ctx.send` for the effect Send.
        context_calls = [calls(method) for method in VERBS.get(effect_class, ())]
        return first_place(self._files, rule, constructor_call, *context_calls)


def content_in(effect: Effect) -> Any:
    """Return the message, record, timer or value that an effect carries. Any other effect is returned itself."""
    field = CONTENT.get(type(effect))
    return effect if field is None else getattr(effect, field)


def is_larger(value: object, limit: int, bytes_per_item: int) -> bool:
    """Whether a value has more than `limit` bytes. Counting is slow, so a quick estimate must say so first."""
    return _estimate_size(value, bytes_per_item, DEPTH) > limit and _count_size(value, bytes_per_item, limit) > limit


def _estimate_size(value: Any, bytes_per_item: int, depth: int) -> int:
    """Estimate the bytes of any value, assuming that all items of a container are as large as one sample.

    This runs for every message, so it is written for speed: numbers and texts in fields need no recursive call.
    """
    value_type: type = type(value)
    if value_type in TEXTS:
        return len(value)
    if depth == 0:
        return 0

    names = field_names(value_type)
    if names:  # a dataclass, such as a message
        size = 0
        for name in names:
            field_value: Any = getattr(value, name, None)  # a student's dataclass may hold anything
            if type(field_value) in NUMBERS:
                continue
            if type(field_value) in TEXTS:
                size += len(field_value)
            else:
                size += _estimate_size(field_value, bytes_per_item, depth - 1)
        return size

    if not isinstance(value, CONTAINERS):
        parts = attributes_of(value).values() if names is None and is_helper(value) else ()
        return sum(_estimate_size(part, bytes_per_item, depth - 1) for part in parts) if parts else 0
    if not value:
        return 0
    items: Any = value.values() if isinstance(value, dict) else value
    # The sample is the last item. A set has no order, so any of its items will do.
    sample = next(iter(items)) if isinstance(value, (set, frozenset)) else next(reversed(items))
    return len(value) * (bytes_per_item + _estimate_size(sample, bytes_per_item, depth - 1))


def _count_size(value: object, bytes_per_item: int, limit: int) -> int:
    """Count the bytes of any value, one level of nesting after another. Stop as soon as they exceed the limit."""
    size = 0
    level: list[Any] = [value]
    seen_ids: set[int] = set()
    for _ in range(DEPTH):
        next_level: list[Any] = []
        for part in level:
            if isinstance(part, bytes | str | bytearray):
                size += len(part)
            elif isinstance(part, CONTAINERS):
                items: Collection[Any] = part.values() if isinstance(part, dict) else part
                size += bytes_per_item * len(items)
                if size <= limit:  # do not copy a container that is already too large
                    next_level += items
            elif is_helper(part):
                if id(part) not in seen_ids:  # many objects may refer to one helper
                    seen_ids.add(id(part))
                    next_level += attributes_of(part).values()
            else:
                names = field_names(part.__class__) or ()
                next_level += [getattr(part, name, None) for name in names]
            if size > limit:
                return size
        level = next_level
    return size


# -- finding the line that a guard names -------------------------------------------------------------------------------

LOGGING = frozenset(("print", "pprint", "debug", "info", "warning", "error", "exception", "critical", "note"))
"""The names of functions and methods that only print or log."""

NodePattern = Callable[[ast.AST], bool]
"""Says whether a node of a syntax tree is what we are looking for."""


class StudentFile:
    """The source of one of the student's modules."""

    def __init__(self, module: ModuleType) -> None:
        # Stack frames carry the path that the loader was given. Unlike `__file__`, that path may be relative.
        path_in_frames = str(getattr(module.__loader__, "path", module.__file__))
        text = read_text(Path(str(module.__file__)), "replace")
        self.source = Source(path_in_frames, text)

    @cached_property
    def statements(self) -> list[ast.stmt]:
        """All statements, including nested ones."""
        return [node for node in ast.walk(self.source.tree) if isinstance(node, ast.stmt)]

    @cached_property
    def functions(self) -> list[Function]:
        """All functions and methods, in the order of the file."""
        functions = [statement for statement in self.statements if isinstance(statement, Function)]
        return sorted(functions, key=lambda function: function.lineno)

    def is_inside_function(self, line: int) -> bool:
        """Whether this line belongs to the body of a function. Default values and decorators do not."""
        for function in self.functions:
            first_line = function.body[0].lineno
            last_line = function.end_lineno or 0
            if first_line <= line <= last_line:
                return True
        return False

    @cached_property
    def logging_lines(self) -> frozenset[int]:
        """The lines that only print or log. They may read anything, because no run depends on them."""
        logging_lines: set[int] = set()
        other_lines: set[int] = set()
        for statement in self.statements:
            if self._only_logs(statement):
                logging_lines.update(_lines_of(statement))
            else:
                other_lines.add(statement.lineno)
        # A line such as ``if is_late(): print("late")`` is in both sets, and does more than print.
        return frozenset(logging_lines - other_lines)

    def _only_logs(self, statement: ast.stmt) -> bool:
        if not isinstance(statement, ast.Expr) or not isinstance(statement.value, ast.Call):
            return False
        called_name = name_of(statement.value.func)
        if called_name not in LOGGING:
            return False
        # If the student has defined a function of that name, it could do anything.
        return all(function.name != called_name for function in self.functions)

    def reached_from(self, rule: str) -> list[Function]:
        """Return a rule, followed by the functions that it mentions, directly or through other functions."""
        reached = [function for function in self.functions if function.name == rule]
        for function in reached:  # a breadth-first search: the list grows while the loop runs
            mentioned_names = {name_of(node) for node in ast.walk(function)}
            for other in self.functions:
                if other.name in mentioned_names and other not in reached:
                    reached.append(other)
        return reached

    def matching_lines(self, functions: list[Function], pattern: NodePattern) -> list[int]:
        """Return the lines in these functions' bodies that have a matching node, except lines that only log."""
        lines: list[int] = []
        for function in functions:
            lines_of_function: set[int] = set()
            for statement in function.body:
                for node in ast.walk(statement):
                    if hasattr(node, "lineno") and pattern(node):
                        lines_of_function.add(node.lineno)
            lines += sorted(lines_of_function - self.logging_lines)
        return lines

    def depends_on(self, function: Function, name: str) -> bool:
        """Whether a function uses this variable for anything other than to change it or to print it."""
        writing_lines = set()
        for node in ast.walk(function):
            if isinstance(node, ast.Expr | ast.AugAssign | ast.Assign) and _only_changes(node, name):
                writing_lines.add(node.lineno)
        using_lines = self.matching_lines([function], mentions(name))
        return any(line not in writing_lines for line in using_lines)


def _lines_of(node: ast.stmt | ast.expr) -> range:
    """Return the numbers of all lines over which a statement or an expression extends."""
    return range(node.lineno, (node.end_lineno or 0) + 1)


def _only_changes(statement: ast.Expr | ast.AugAssign | ast.Assign, name: str) -> bool:
    """Whether a statement writes to this variable and to no other, as ``name.add(x)`` and ``name[key] = x`` do."""
    if isinstance(statement, ast.Expr):
        changes_variable = changes(name)
        return changes_variable(statement.value)
    targets = statement.targets if isinstance(statement, ast.Assign) else [statement.target]
    return all(_contains_name(target, name) for target in targets)


def first_place(files: list[StudentFile], rule: str, *patterns: NodePattern) -> str:
    """Find the line to blame in the student's files, and name it as in "exercise.py, line 7".

    It is the first line in the method `rule`, or in a helper of it, that matches one of the patterns. Earlier patterns
    are preferred. If no line matches, it is the line where the method begins. If `rule` is empty, all functions are
    searched.
    """
    functions_by_file = {}
    for file in files:
        functions_by_file[file] = file.reached_from(rule) if rule else file.functions

    for pattern in patterns:
        for file, functions in functions_by_file.items():
            if lines := file.matching_lines(functions, pattern):
                return place(file.source.file, lines[0])
    for file, functions in functions_by_file.items():
        if functions:
            return place(file.source.file, functions[0].lineno)
    return tr("in a class that yours inherits from")


def place(file: str, line: int) -> str:
    """Name a line for the student, such as ``exercise.py, line 7``."""
    return tr("{file}, line {line}", file=os.path.basename(file), line=line)


def name_of(node: ast.AST) -> str:
    """Return ``votes`` for both ``votes`` and ``self.votes``, and "" for a node that is no name or attribute."""
    if isinstance(node, ast.Name):
        return node.id
    if isinstance(node, ast.Attribute):
        return node.attr
    return ""


def _contains_name(expression: ast.AST, name: str) -> bool:
    return any(name_of(node) == name for node in ast.walk(expression))


def calls(name: str) -> NodePattern:
    """Return a pattern that matches ``name(...)`` and ``something.name(...)``."""
    return lambda node: isinstance(node, ast.Call) and name_of(node.func) == name


def mentions(name: str) -> NodePattern:
    """Return a pattern that matches ``name`` and ``something.name``."""
    return lambda node: name_of(node) == name


def changes(name: str) -> NodePattern:
    """Return a pattern that matches ``name = ...``, ``self.name += ...``, ``name[key].add(...)`` and the like."""

    def matches(node: ast.AST) -> bool:
        is_assigned = isinstance(getattr(node, "ctx", None), ast.Store)  # only some classes of nodes have a `ctx`
        if is_assigned and name_of(node) == name:
            return True
        mutated_values = changed_by(node)  # such as `seen` in ``seen.add(x)``
        return any(_contains_name(mutated, name) for mutated in mutated_values)

    return matches


GUARDS: ContextVar[Guards] = ContextVar("guards", default=Guards(on=False))  # noqa: B039 - it watches nothing
"""The guards of the test that is running. This comes last in the file, because its default needs the classes above."""
