"""Advice for a rule that has failed: the call that it lacks, a line that never ran, or a small slip such as a typo.

Slips are found by reading the source. A missing call takes an experiment. If the library's rule makes a call that the
student's rule does not make, that alone proves nothing, because other answers are right, too. So the failing case is
played again, and one call of the library is added wherever the student's rule makes none like it. The call is named
only if the case then gets further. Even so, it is stated as a fact only if the failed check has demanded its effect,
and is otherwise put as a question. A `SubjectCase` gives its own advice.
"""

import ast
import sys
from collections.abc import Callable, Container, Iterator
from contextlib import contextmanager, suppress
from copy import copy
from dataclasses import dataclass, field, is_dataclass, replace
from difflib import get_close_matches
from functools import partial
from inspect import iscoroutinefunction, isfunction
from itertools import pairwise
from pathlib import Path
from traceback import walk_stack, walk_tb
from types import CodeType, FrameType, ModuleType
from typing import TYPE_CHECKING, Any, NamedTuple

from consensus_lab.check.lint.source import name_of
from consensus_lab.grading.difference_from_library import library_class, own_classes
from consensus_lab.grading.exercise_checks import REPAIRED, SimulatedRun, UntilViolated, begin, perform
from consensus_lab.grading.exercise_text import parse
from consensus_lab.grading.findings import Finding, Refuted, SubjectCase, failure_of
from consensus_lab.grading.lessons import Lesson
from consensus_lab.grading.pictures.failures import names_in, taught_in
from consensus_lab.grading.projects.floods import content_in
from consensus_lab.grading.promises.missing_awaits import missing_awaits
from consensus_lab.grading.runner.probes import TraceFunction, tracing
from consensus_lab.kernel import Cast, Context, Process
from consensus_lab.kernel.context import Decide, Effect, Force, Send, SetTimer, TimeLimit
from consensus_lab.kernel.introspection import signature_of
from consensus_lab.kernel.python_errors import advice_on
from consensus_lab.language.sentences import tr
from consensus_lab.scenarios.script import ScriptError
from consensus_lab.sim import Sync, World, WorldStep
from consensus_lab.sim.pickers import Seeded
from consensus_lab.user_code.debugging import unnoticed
from consensus_lab.user_code.user_files import python_source

if TYPE_CHECKING:
    from consensus_lab.grading.promises.trial import Trial

METHODS: dict[type, list[str]] = {
    Decide: ["decide"],
    Force: ["force"],
    Send: ["send", "reply", "broadcast"],
    SetTimer: ["set_timer"],
}
"""The methods of `ctx` that ask for each class of effects. Missing calls are tried in this order."""
DEMAND_KINDS: dict[type, tuple[str, ...]] = {
    Decide: ("decides",),
    Force: ("writes", "on disk"),
    Send: ("sends",),
    SetTimer: ("sets",),
}
"""The kinds of demands (see `due`) that ask for each class of effects."""
MOST_MESSAGES = 300
"""A case is given up after this many messages. It has a backlog or no end, and would take seconds to play again."""
BLOCK_ENDINGS = (ast.Return, ast.Raise, ast.Continue, ast.Break)

Progress = list[int]
"""How far a case gets before it fails. Python compares lists item by item, and the greater list has come further."""
PASSED: Progress = [sys.maxsize]
"""The progress of a case that does not fail."""

TracedLines = dict[tuple[CodeType, int], None]
"""Pairs of a function's code and a line number. They are the keys of a dict because a set would lose their order."""


def add_advice(failure: Refuted, file: Path, exercise: str, loaded: ModuleType, lesson_folder: str = "") -> None:
    """Guess the mistake in a student's code, and append advice on it to the first line of the failure's message.

    We look for a small slip first, such as a missing `await`, and then for a missing call. The advice goes into the
    first line, because some reports show no other. `loaded` is the module that was imported from the student's `file`.

    If there is no advice, but an earlier step has left a field wrong, the message is replaced by one about that step.
    """
    # The student's code runs again, and may do anything. If that goes wrong, the failure simply gets no advice.
    with suppress(Exception, SystemExit, TimeLimit), unnoticed():  # `unnoticed` hides what that code prints
        module = parse(python_source(file.read_bytes()))
        code = _code_of_exercise(module, exercise)
        # Advice may use the names that the lesson has introduced, and those that the student has written.
        known_names = names_in(ast.unparse(code))
        if lesson_folder:
            known_names |= taught_in(Lesson(Path(lesson_folder)))
        parts = failure_of(failure)
        missing_await = _find_missing_await(code, loaded, file.name)
        if missing_await:
            parts = parts._replace(reason=_without_general_advice(parts.reason, failure))
        advice = (
            _find_needless_async(code, loaded, file.name)
            or missing_await
            or _find_dead_line(code, file.name)
            or _find_misspelled_field(code, module, loaded, file.name)
            or _find_shared_collection(code, file.name)
            or _advice_from_case(failure, code, file, known_names)
        )
        if advice:
            failure.describe(parts._replace(advice=advice))
        elif _is_short_generated_case(failure):
            _report_earlier_step(failure, known_names)


def _without_general_advice(first_line: str, failure: Refuted) -> str:
    """Remove what we usually say about the error behind this failure. After a missing `await`, that would mislead."""
    error = failure.case.error if isinstance(failure.case, SubjectCase) else failure.__context__
    general_advice = advice_on(error) if error else ""
    return first_line.replace(f" {general_advice}", "") if general_advice else first_line


def _is_short_generated_case(failure: Refuted) -> bool:
    """Whether a property-based test has failed on a single node, in a case that is short enough to play again."""
    # Such a test leaves a `Trial`. Importing that class would load hypothesis, so we match attributes.
    match failure.case:
        case object(played=(_, _), clock=clock) if clock and type(failure) is Refuted:
            return bool(clock() < MOST_MESSAGES)  # `clock()` is the number of its steps
    return False


def _report_earlier_step(failure: Refuted, known_names: Container[str]) -> None:
    """If a generated case has failed only because of an earlier step, make the failure's message describe that step."""
    from consensus_lab.grading.promises.first_difference import earlier_failure  # This loads hypothesis.

    found = earlier_failure(failure.case, known_names)
    if found:
        trial, error = found
        failure.describe(trial.failure(error).failure)
        failure.case.earlier_failure = trial


def _find_shared_collection(code: ast.AST, file_name: str) -> str:
    """Name an empty collection in the body of a class that a method fills. It carries values from test to test."""
    filled = set()
    for node in ast.walk(code):
        match node:
            case ast.Attribute(value=target, attr="add" | "append" | "extend" | "update" | "setdefault"):
                filled.add(ast.unparse(target))
            case ast.Subscript(value=target, ctx=ast.Store()):
                filled.add(ast.unparse(target))
    attributes = [node for node in ast.walk(code) if isinstance(node, ast.Attribute)]
    assigned = {ast.unparse(node) for node in attributes if isinstance(node.ctx, ast.Store)}
    for statement in code.body if isinstance(code, ast.ClassDef) else ():
        match statement:
            case ast.Assign(targets=[ast.Name(id=name)], value=value) if f"self.{name}" in filled - assigned:
                if ast.unparse(value) in ("set()", "[]", "{}", "list()", "dict()"):
                    sentence = (
                        "{name} belongs to the class, so all nodes share it, and it keeps its values from earlier "
                        "tests. Use a field of the node instead ({file}, line {number})."
                    )
                    return tr(sentence, name=name, file=file_name, number=statement.lineno)
    return ""


def _code_of_exercise(module: ast.Module, exercise: str) -> ast.AST:
    """Return the student's class for this exercise. A stage of a project has no class, so it gets the whole module."""
    for node in module.body:
        if isinstance(node, ast.ClassDef) and node.name == exercise:
            return node
    return module


# -- slips that show in the source -------------------------------------------------------------------------------------
# Each of these functions returns its advice, or "" if it has none.


def _find_dead_line(code: ast.AST, file_name: str) -> str:
    """Find a statement that follows a `return`, `raise`, `continue` or `break` in the same block."""
    for block in _child_lists(code):
        for previous, statement in pairwise(block):
            # Students often leave the `raise` that the exercise came with below their answer, where it does no harm.
            is_harmless = isinstance(statement, (*BLOCK_ENDINGS, ast.Pass))
            if isinstance(previous, BLOCK_ENDINGS) and not is_harmless:
                keyword = type(previous).__name__.lower()
                dead = "One line never runs, because it follows a {word} in the same block ({file}, line {number})."
                return tr(dead, word=keyword, file=file_name, number=statement.lineno)
    return ""


def _child_lists(code: ast.AST) -> Iterator[list[Any]]:
    """Yield every list in a syntax tree. All blocks of statements are among them."""
    for node in ast.walk(code):
        for _, child in ast.iter_fields(node):
            if isinstance(child, list):
                yield child


def _find_needless_async(code: ast.AST, loaded: ModuleType, file_name: str) -> str:
    """Find an `async def` that replaces a plain method of the library. Its caller never awaits it."""
    if not isinstance(code, ast.ClassDef):
        return ""
    library_base = getattr(loaded, code.name).__mro__[1]
    for method in code.body:
        if not isinstance(method, ast.AsyncFunctionDef):
            continue
        replaced = getattr(library_base, method.name, None)
        if isfunction(replaced) and not iscoroutinefunction(replaced):
            sentence = "{rule} never runs, because it is an async def. Write it as a plain def ({file}, line {number})."
            return tr(sentence, rule=method.name, file=file_name, number=method.lineno)
    return ""


def _find_missing_await(code: ast.AST, loaded: ModuleType, file_name: str) -> str:
    """Find a call or a variable that lacks its `await`."""
    for node in missing_awaits(code, loaded):
        place = {"file": file_name, "number": node.lineno}
        if isinstance(node, ast.Name):
            return tr("An await is missing before {name} ({file}, line {number}).", name=node.id, **place)
        if corrected := _with_function_passed(node, code, loaded):
            called = "Pass the function and its arguments separately: {corrected} ({file}, line {number})."
            return tr(called, corrected=corrected, **place)
        missing = "An await is missing before {call}(...) ({file}, line {number})."
        return tr(missing, call=ast.unparse(node.func), **place)
    return ""


def _with_function_passed(call: ast.Call, code: ast.AST, loaded: ModuleType) -> str:
    """Turn ``retry(f(x))`` into ``retry(f, x)``, if `call` is that ``f(x)`` and `retry` wants a function."""
    for outer in ast.walk(code):
        if not isinstance(outer, ast.Call) or outer.args[:1] != [call]:
            continue
        function = getattr(loaded, ast.unparse(outer.func), None)
        if not isfunction(function):
            continue
        match list(signature_of(function).parameters.values()):
            case [first, second, *_] if "Callable" in str(first.annotation) and second.kind is second.VAR_POSITIONAL:
                arguments = [call.func, *call.args, *outer.args[1:]]
                return ast.unparse(ast.Call(outer.func, arguments, [*call.keywords, *outer.keywords]))
    return ""


def _find_misspelled_field(code: ast.AST, module: ast.Module, loaded: ModuleType, file_name: str) -> str:
    """Find an attribute of `self` that is never read, and whose name is close to the name of a field.

    For ``self.vote = ...``, Python silently creates a new attribute, and the field `votes` stays as it was.
    """
    read_names = {node.attr for node in _attributes_in(module) if isinstance(node.ctx, ast.Load)}
    for definition in ast.walk(code):
        if not isinstance(definition, ast.ClassDef) or not hasattr(loaded, definition.name):
            continue
        student_class = getattr(loaded, definition.name)
        field_names = _field_names_of(student_class)
        valid_names = read_names | field_names | set(dir(student_class))
        for node in _attributes_in(definition):
            if name_of(node.value) != "self" or node.attr in valid_names:
                continue
            if similar_names := get_close_matches(node.attr, field_names, n=1, cutoff=0.75):
                unread = "self.{name} is set ({file}, line {number}), but never read. Did you mean self.{meant}?"
                return tr(unread, name=node.attr, file=file_name, number=node.lineno, meant=similar_names[0])
    return ""


def _attributes_in(code: ast.AST) -> list[ast.Attribute]:
    return [node for node in ast.walk(code) if isinstance(node, ast.Attribute)]


def _field_names_of(student_class: type) -> set[str]:
    """Return the fields of a dataclass, together with all names that the constructors of its base classes use."""
    names: set[str] = set(getattr(student_class, "__dataclass_fields__", ()))
    for base in student_class.__mro__[1:]:
        constructor = vars(base).get("__init__")
        if isfunction(constructor):
            names.update(constructor.__code__.co_names)
    return names


# -- the call that a rule lacks ----------------------------------------------------------------------------------------


def _advice_from_case(failure: Refuted, code: ast.AST, file: Path, known_names: Container[str]) -> str:
    """Replay a failed test to find a call that the student's code lacks. `code` is the student's class in `file`.

    A method that has raised an error gets no such advice, because the student should look at that error first.
    """
    if type(failure) is not Refuted:  # a subclass such as NotWritten or NeverEnds says enough
        return ""
    if isinstance(failure.case, SubjectCase):
        return failure.case.advice(code, file)
    replay = _replay_of(failure)
    gap = _find_missing_call(replay) if replay else None
    if gap is None:
        return ""
    demands = getattr(failure.case, "demands", ())  # Only a generated case has them.
    kinds = DEMAND_KINDS[gap.call_kind.effect_class]
    is_demanded = any(demand.mode == "must" and demand.kind in kinds for demand in demands)
    return gap.advice(code, file, known_names, is_demanded=is_demanded)


def _replay_of(failure: Refuted) -> Callable[[GapFiller], Progress] | None:
    """Each kind of check leaves other data in `failure.case`, and is replayed in its own way."""
    if _is_short_generated_case(failure):
        return partial(_replay_trial, failure.case)
    match failure.case, failure.finding:
        # A scripted run. `own_classes` is empty unless a node has a class of the student's.
        case (Cast() as cast, script, seed), Finding(raised=None) if own_classes(cast):
            return partial(_replay_story, cast, script, seed)
        # A random run.
        case Cast() as cast, Finding(raised=None, steps=steps) if own_classes(cast):
            return partial(_replay_random_run, cast, steps)
    return None


def _find_missing_call(replay: Callable[[GapFiller], Progress]) -> Gap | None:
    """Find a call of the library's method that the student's method lacks and needs. Returns None if there is none.

    The failing case is replayed once to collect the gaps, which are steps in which only the library makes some call.
    Then it is replayed with one kind of call added at a time. If it gets further than before, that call was missing.
    """
    observer = GapFiller(call_kind=None)
    unaided_progress = replay(observer)  # how far the case gets if no call is added
    if unaided_progress >= PASSED:
        return None  # The failure did not recur, so there is nothing to compare with.
    last_gaps = {gap.call_kind: gap for gap in observer.gaps}  # the last gap of each kind
    effect_order = list(METHODS)
    for call_kind in sorted(last_gaps, key=lambda call_kind: effect_order.index(call_kind.effect_class)):
        if replay(GapFiller(call_kind)) > unaided_progress:
            return last_gaps[call_kind]
    return None


class CallKind(NamedTuple):
    """A kind of call that a rule may lack. For ``ctx.send(to, Vote())``, the classes are `Send` and `Vote`."""

    effect_class: type
    content_class: type


@dataclass
class GapFiller:
    """Compares each step of a student's class with the same step of the library's class, to find missing calls.

    A gap is a step in which the library makes a call, such as ``ctx.send(to, Vote())``, and the student makes none like
    it. All gaps are recorded. If a gap is of the kind `call_kind`, the library's call is added to the student's step.
    """

    call_kind: CallKind | None = None  # with None, nothing is added
    # Progress is counted in messages, because a count of steps would also grow by the disk write of an added record.
    message_count: int = 0
    gaps: list[Gap] = field(default_factory=list)

    def wrap_class(self, student_class: type[Process]) -> type[Process]:
        """Return a subclass that compares each of its steps with the library's, and adds the missing call."""

        def receive(process: Process, message: Any, ctx: Context) -> bool:
            self.message_count += 1
            if self.message_count > MOST_MESSAGES:
                raise OverflowError  # Give up the replay, which would take too long.
            # The simulator may pass a lazy copy. `copy` makes it a plain process, whose class can later be swapped.
            before = copy(process).clone()
            has_rule = student_class.receive(process, message, ctx)
            self._compare_with_library(student_class, before, message, ctx)
            return has_rule

        namespace = {"receive": receive, "__module__": student_class.__module__}
        subclass = type(student_class.__name__, (student_class,), namespace)
        # A class that once exceeds the time limit gets less time afterward, and is recognized by its qualified name.
        # This subclass is slow, so it gets another name. Otherwise the student's own class could be penalized.
        subclass.__qualname__ += ".helped"
        return subclass

    def wrap_cast(self, cast: Cast) -> Cast:
        """Return a copy of a run's nodes (the cast) in which each of the student's classes is wrapped."""
        subclasses = {student_class: self.wrap_class(student_class) for student_class in own_classes(cast).values()}
        processes = {address: cast.fresh(address) for address in cast.addresses}
        for process in processes.values():
            process.__class__ = subclasses.get(type(process), type(process))
        return replace(cast, processes=processes)

    def _compare_with_library(self, student_class: type[Process], before: Process, message: Any, ctx: Context) -> None:
        """Record the calls that the library would have made in this step and the student has not. Add the chosen kind.

        `ctx` has the effects of the student's step, and `before` is the state in which that step began.
        """
        # A class without a base in the library is compared with a plain `Process`, which has no rules.
        library_effects = _effects_of(library_class(student_class) or Process, before, message, ctx)
        for effect_class in METHODS:
            expected = [effect for effect in library_effects if type(effect) is effect_class]
            actual = [effect for effect in ctx.effects if type(effect) is effect_class]
            if not _is_gap(expected, actual):
                continue
            gap = Gap(student_class, before, message, ctx, expected, actual)
            self.gaps.append(gap)
            if gap.call_kind == self.call_kind:
                kept = [effect for effect in ctx.effects if effect not in actual]
                # Add the library's effects to the student's step. A forced disk write goes first, because only the
                # messages after it wait for the disk.
                ctx._effects = expected + kept if effect_class is Force else kept + expected


def _is_gap(expected: list[Effect], actual: list[Effect]) -> bool:
    """Whether the student's effects of one class (`actual`) lack what the library's (`expected`) have.

    They do if there are none, or if they carry only a plain value such as "yes" where a message object is expected.
    """
    if not expected:
        return False
    if not actual:
        return True
    expects_message = is_dataclass(content_in(expected[0]))
    has_message = any(is_dataclass(content_in(effect)) for effect in actual)
    return expects_message and not has_message


def _effects_of(process_class: type[Process], before: Process, message: Any, original_ctx: Context) -> list[Effect]:
    """Return the effects that this class would ask for if it received the message in the state `before`."""
    process = before.clone()
    ctx = Context(original_ctx.me, original_ctx.sender, original_ctx.now)
    process.__class__ = process_class
    with suppress(Exception):  # the library's rule may fail in a state that the student's rule has left behind
        process.receive(message, ctx)
    return list(ctx.effects)


@dataclass
class Gap:
    """A step in which the library's rule asks for the `expected` effects, and the student's rule for none like them."""

    student_class: type[Process]
    before: Process  # the state in which the step began
    message: Any
    ctx: Context
    expected: list[Effect]  # all of one class
    actual: list[Effect]  # the student's effects of that class: none, or with a text or number in place of a message

    @property
    def call_kind(self) -> CallKind:
        first_effect = self.expected[0]
        return CallKind(type(first_effect), type(content_in(first_effect)))

    def advice(self, code: ast.AST, file: Path, known_names: Container[str], *, is_demanded: bool) -> str:
        """Tell the student that a call is missing, has a wrong argument, or is in a branch that did not run.

        `code` is the syntax tree of the student's class. A call is named only if it is among the `known_names`.
        `is_demanded` says whether the failed check has asked for the effect of that call.
        """
        calls = self._calls_of_library()
        if not calls:  # The effect comes from the library's other code, so the student's rule need not call anything.
            return ""
        context_methods = METHODS[self.call_kind.effect_class]
        helpers = [name for name in calls if name not in context_methods]
        context_call = f"ctx.{calls[len(helpers)]}"
        content_names = [type(content_in(effect)).__name__ for effect in self.expected]
        if self.actual:  # The student has made the call, but not with a message or a record.
            found = content_in(self.actual[0])
            is_plain = isinstance(found, str | bytes | int | float | None)
            plain = "{found!r} is a plain value, but here {call} needs a value built with {kind}(...)."
            is_helpful = is_plain and content_names[0] in known_names
            return tr(plain, found=found, call=context_call, kind=content_names[0]) if is_helpful else ""

        with traced_lines() as student_lines:
            _effects_of(self.student_class, self.before, self.message, self.ctx)
        student_calls = _function_names_in(student_lines)
        if "broadcast" in calls and "broadcast" in student_calls:
            return tr("ctx.broadcast ran, but the collection of its receivers was empty.")
        if any(helper in student_calls for helper in helpers):
            return ""  # The call was made. It has had no effect for some other reason.

        # The student may have written the call, but in a branch that this step did not take.
        written_calls = _matching_calls(code, context_methods + helpers, content_names)
        executed_lines = lines_in_file(file, student_lines)
        if len(written_calls) == 1 and written_calls[0].lineno not in executed_lines:
            return _advice_on_skipped(written_calls[0], code, executed_lines)
        if written_calls:
            return ""  # We cannot tell which of them was meant for this step, or whether another one is needed.

        # A helper usually does more than its call of `ctx`, so that call could not take its place.
        candidates = [f"self.{helper}" for helper in helpers if helper in known_names]
        if not helpers:
            # The lesson may have introduced another method for the same effect, such as `send` instead of `reply`.
            alternatives = [context_call, *(f"ctx.{method}" for method in context_methods if method != "reply")]
            candidates = [call for call in alternatives if call in known_names]
        if not candidates:
            return ""
        missing = "A call to {call} is missing." if is_demanded else "Is a call to {call} missing?"
        return tr(missing, call=candidates[0])

    def _calls_of_library(self) -> list[str]:
        """The chain of calls by which the library's version of the student's rule asks for the first expected effect.

        It ends with the methods of `ctx`, as in ``["conclude", "tell", "broadcast"]``. It is empty if the effect is
        asked for outside that rule.
        """
        library_process = library_class(self.student_class) or Process
        context_functions = [getattr(Context, name).__code__ for name in METHODS[self.call_kind.effect_class]]
        chains: list[list[str]] = []

        def trace(frame: FrameType, event: str, _: object) -> TraceFunction | None:
            if frame.f_code not in context_functions:
                return None
            if event == "return" and self.expected[0] in frame.f_locals["self"].effects:
                chains.append([caller.f_code.co_name for caller, _ in walk_stack(frame)])
            return trace

        with tracing(trace):
            _effects_of(library_process, self.before, self.message, self.ctx)
        names = chains[0] if chains else []  # It begins with the innermost call.
        for depth, name in enumerate(names[: names.index("_effects_of")] if names else []):
            if getattr(self.student_class, name, None) is not getattr(library_process, name, None):
                return names[:depth][::-1]
        return []


def _advice_on_skipped(call: ast.Call, code: ast.AST, executed_lines: Container[int]) -> str:
    """Say that a call never ran. We blame no line, because a right condition may have got a wrong input.

    If another branch has run in its place, then that branch may be the one that lacks the call, and we say nothing.
    """
    for node in ast.walk(code):
        if not isinstance(node, ast.If) or node.test.lineno not in executed_lines:
            continue
        for branch, other_branch in ((node.body, node.orelse), (node.orelse, node.body)):
            has_call = any(call in ast.walk(statement) for statement in branch)
            if not has_call or any(statement.lineno in executed_lines for statement in branch):
                continue
            if any(statement.lineno in executed_lines for statement in other_branch):
                return ""
    return tr("The line with {call} was not reached.", call=ast.unparse(call.func))


def _matching_calls(code: ast.AST, methods: list[str], content_names: list[str]) -> list[ast.Call]:
    """Return the calls of these methods in the code, except those that construct another class of messages."""
    calls = []
    for node in ast.walk(code):
        if not isinstance(node, ast.Call) or not isinstance(node.func, ast.Attribute) or node.func.attr not in methods:
            continue
        # In ``ctx.reply(Vote(len(log)))`` the argument calls `Vote`. A name in lower case is a function, not a class.
        called_names = [name_of(argument.func) for argument in node.args if isinstance(argument, ast.Call)]
        constructed = [name for name in called_names if name and not name.islower()]
        if all(name in content_names for name in constructed):
            calls.append(node)
    return calls


# -- replaying each kind of failed check -------------------------------------------------------------------------------


def _replay_trial(trial: Trial, filler: GapFiller) -> Progress:
    """Replay the failing case of a property-based test, with the calls that `filler` adds.

    Returns how far the case gets: the number of messages handled, followed by the line of the check that fails.
    """
    from consensus_lab.grading.promises.trial import Broken, Trial  # a project need not load hypothesis

    assert trial.played is not None
    requirement, arguments = trial.played
    drawn_values = iter(trial.drawn)
    try:
        wrapped_class = filler.wrap_class(trial.kind)  # `kind` is the student's class
        # The new trial repeats the recorded random values (`drawn`) and choices (`picked`) of the old one.
        new_trial = Trial(wrapped_class, trial.rule, draw=lambda pool: next(drawn_values), plan=trial.picked)
        requirement(new_trial, **arguments)
    except Broken as broken:
        # The check may be in a helper of the requirement, so the line of each frame counts, from the outside in.
        failing_lines = [line for _, line in walk_tb(broken.__traceback__)]
        return [filler.message_count, *failing_lines]
    except Exception:  # for example, the case has come so far that it wants more values than were drawn
        if filler.call_kind is None:
            # Nothing was added, so the student's own code raises this error. PASSED ends the search for a missing call.
            return PASSED
        return [filler.message_count]
    return PASSED


def _replay_story(cast: Cast, script: str, seed: int, filler: GapFiller) -> Progress:
    """Replay a script with the calls that `filler` adds. Returns how far it gets, as the number of the failing line."""
    try:
        stage = begin(filler.wrap_cast(cast), Seeded(seed), UntilViolated)
        perform(stage, script)
    except ScriptError as error:
        return [error.line]
    return PASSED


def _replay_random_run(cast: Cast, steps: tuple[WorldStep, ...], filler: GapFiller) -> Progress:
    """Replay the steps of a random run with the calls that `filler` adds. Returns PASSED if the run then ends well.

    The recorded steps are used, and not the seed. With an added call the seed would give another run, which proves
    nothing.
    """
    failed: Progress = [0]  # The result for any failure: here only passing counts as getting further.
    cast = filler.wrap_cast(cast)
    world = World.of(cast)
    for step in steps:
        is_impossible = world.refusal(step.choice) is not None
        if is_impossible:
            if isinstance(step.choice, Sync):
                continue  # the records may already have been written along with an added one
            return failed
        earlier_gap_count = len(filler.gaps)
        world = world.take(step.choice, step.now)
        missing_calls = [gap.call_kind for gap in filler.gaps[earlier_gap_count:]]
        if any(call == filler.call_kind and call.effect_class is Force for call in missing_calls):
            # Write the added record at once, so that the messages behind it are in flight when the run needs them.
            node = filler.gaps[-1].ctx.me
            world = world.take(Sync(node))
        if world.violations():
            return failed

    # No invariant was violated. Continue without further faults, to see whether the run also reaches its goals.
    last_step = replace(steps[-1], world=world)
    picker = Seeded(1, REPAIRED)  # chooses the next steps, on a network without faults
    continuation = SimulatedRun(cast, picker, how="", prefix=(last_step,))  # `how` is for a report, and we make none
    return failed if continuation.refuted_by(cast.eventually) else PASSED


# -- the lines that run ------------------------------------------------------------------------------------------------


@contextmanager
def traced_lines() -> Iterator[TracedLines]:
    """Collect each line that runs in a call from this block, with its function, in the order of their first runs."""
    lines: TracedLines = {}

    def trace(frame: FrameType, event: str, _: object) -> TraceFunction:
        lines[frame.f_code, frame.f_lineno] = None
        return trace

    with tracing(trace):
        yield lines


def lines_in_file(file: Path, traced: TracedLines) -> set[int]:
    """Return the numbers of those traced lines that are in this file."""
    return {line for code, line in traced if code.co_filename == str(file)}


def _function_names_in(traced: TracedLines) -> list[str]:
    """Return the names of the functions that have run, each once, in the order of their first calls."""
    names: list[str] = []
    for code, _ in traced:
        if code.co_name not in names:
            names.append(code.co_name)
    return names
