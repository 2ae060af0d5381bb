"""Guards: what a rule must not do in any stage, whatever the protocol.

A guard that is broken fails the stage, with a sentence that names the rule and its line. It raises inside the rule, so
that the run ends there. The sentence is also kept: the student's code may catch the error, and the fuzzer may take a
rule that cannot be repeated for something else.

Loops are stopped by `scenarios.time_limit`, as in every lesson. The other guards are `clocks`, `floods` and
`check.shared_state`. A recipe for ZooKeeper has no rules that could be run twice: there it is refused that a coroutine
uses a shared variable which has changed.
"""

from __future__ import annotations

import ast
import copy
import io
import math
import os
import sys
import traceback
from collections.abc import Callable, Iterator
from contextlib import contextmanager, redirect_stdout
from contextvars import ContextVar
from functools import wraps
from types import ModuleType
from typing import Any

from consensus_lab.check.engine.freeze import Unfreezable, freeze_process
from consensus_lab.check.shared_state import Variable, as_at_first, put_back, variables_of
from consensus_lab.grading.findings import Refuted
from consensus_lab.grading.projects.clocks import Clocks
from consensus_lab.grading.projects.floods import Floods
from consensus_lab.grading.projects.lines import Text, changes, first_place, mentions, place
from consensus_lab.kernel import Context, Process
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.language.sentences import tr
from consensus_lab.scenarios.time_limit import too_long

SHARES = (
    "{rule} depends on {name}, which all servers share ({place}). Real servers have no common memory, and a crash "
    "empties theirs. Make it a field of your class, such as 'votes: set[str] = field(default_factory=set)'."
)
LOOPS = "{rule} does not return ({place}). Is there a loop that never ends? A rule must not wait: set a timer instead."
NO_MEMORY = "{rule} has used up the memory ({place})."
TOO_SLOW = (
    "This stage was stopped after {seconds:g} seconds of processor time, many times what it should take. Do your rules "
    "copy or send something that grows with every step?"
)
NOT_MADE = (
    "Your class cannot be made as the README says: {error}. Does it have @dataclass, and the fields that it was "
    "shipped with? Each further field needs a default."
)
NOT_THE_STUDENTS = ("test_", "conftest.")

_first_contents: dict[ModuleType, list[Variable]] = {}
"""A file is loaded once for all stages, but each stage must find it as it was."""


class GuardBroken(Exception):
    """Ends the run in which a guard is broken."""


class Guards:
    """The guards of one test. Those that are not `on` watch nothing."""

    def __init__(self, *, on: bool, seconds: float = math.inf) -> None:
        self.on = on
        self._seconds = seconds  # the limit of the whole test, for which no single rule is to blame
        self.broken = ""  # the sentence of the first guard that was broken
        self._texts: list[Text] = []
        self._modules: list[ModuleType] = []
        self._variables: list[Variable] = []
        self._clocks = Clocks(self._note)
        self.floods = Floods(self._texts)
        self._is_busy = False  # with a rule: a process inside it is part of that rule
        self._is_pending = False  # a guard was broken in the rule that is running

    def watch(self, submission: ModuleType) -> None:
        """Guard a file of the student's, and the modules that were imported from its folder."""
        modules = [each for each in _modules_beside(submission) if each not in self._modules] if self.on else []
        self._modules += modules
        kinds = (kind for module in modules for kind in vars(module).values() if isinstance(kind, type))
        own = [kind for kind in dict.fromkeys(kinds) if any(kind.__module__ == each.__name__ for each in modules)]
        for kind in own:
            if issubclass(kind, Process):
                _wrap(kind)
        for module in modules:
            self._texts.append(text := Text.of(module))
            self._clocks.watch(text)
            if module not in _first_contents:
                _first_contents[module] = variables_of(module)
            self._variables += _first_contents[module]

    def end(self) -> None:
        self._clocks.end()
        changed = self._changed()
        self._look_at_coroutines(changed)
        put_back(changed)

    @contextmanager
    def resting(self) -> Iterator[None]:
        """Judge nothing while a run is repeated for its report. The shared variables begin anew."""
        put_back(self._changed())
        self._is_busy = True
        try:
            yield
        finally:
            self._is_busy = False

    # -- one step ----------------------------------------------------------------------------------------------------

    def step(self, run: Callable[..., Any], process: Process, message: Any, ctx: Context) -> Any:
        """Run a rule, and judge it. Raises GuardBroken."""
        if self._is_busy or not self.on:
            return run(process, message, ctx)
        self._is_busy, self._is_pending, before = True, False, len(ctx._effects)
        try:
            changed = self._changed()
            twin = copy.copy(process).clone() if changed else None
            result = run(process, message, ctx)
            rule = ctx._rule.method if ctx._rule else "receive" if ctx.me else "restore"
            effects = ctx._effects[before:]
            if found := self.floods.judge(process, rule, effects):
                self._note(found)
            elif twin is not None:
                done, named = (tuple(effects), _state(process)), f"{type(process).__name__}.{rule}"
                self._compare(lambda: _outcome(run, twin.clone(), message, ctx) != done, named, changed)
        except (TimeLimit, MemoryError) as error:
            ctx._effects.clear()
            self.broken = self.broken or self.explain(error)
            raise
        finally:
            self._is_busy = False
        if self._is_pending:
            raise GuardBroken(self.broken)
        return result

    def _changed(self) -> list[Variable]:
        return [variable for variable in self._variables if variable.has_changed()]

    def _compare(self, goes_otherwise: Callable[[], bool], rule: str, changed: list[Variable]) -> None:
        """Refuse a step that would have gone otherwise with the shared variables as they were at first."""
        every = list(dict.fromkeys([*changed, *self._changed()]))
        names = {variable: variable.changed_names() for variable in every}

        def matter(variables: list[Variable]) -> bool:
            with as_at_first(variables), redirect_stdout(io.StringIO()):
                return goes_otherwise()

        if matter(every):
            suspects = [variable for variable in every if matter([variable])] + every
            self._note(self._sharing(rule, next((name for each in suspects for name in names[each]), "?")))

    def _sharing(self, rule: str, name: str) -> str:
        words = name.split(".")[::-1]
        where = first_place(self._texts, "", *map(changes, words), *map(mentions, words))
        return tr(SHARES, rule=rule, name=name, place=where)

    def _look_at_coroutines(self, changed: list[Variable]) -> None:
        for name in (name for variable in changed for name in variable.changed_names()):
            for text in self._texts:
                for function in (each for each in text.functions if isinstance(each, ast.AsyncFunctionDef)):
                    if text.depends_on(function, name.rpartition(".")[2]):
                        self._note(self._sharing(function.name, name))

    def _note(self, sentence: str) -> None:
        self.broken, self._is_pending = self.broken or sentence, True

    def explain(self, error: TimeLimit | MemoryError) -> str:
        """The line of the student's at which time or memory ran out. Empty if none of theirs was running."""
        if self.on and str(error) == too_long(self._seconds):
            return tr(TOO_SLOW, seconds=self._seconds)
        files = {text.source.file for text in self._texts}
        frames = [each for each in traceback.walk_tb(error.__traceback__) if each[0].f_code.co_filename in files]
        if not frames:
            return ""
        (rule, _), (innermost, line) = frames[0], frames[-1]
        facts = {"rule": rule.f_code.co_qualname, "place": place(innermost.f_code.co_filename, line)}
        return tr(NO_MEMORY, **facts) if isinstance(error, MemoryError) else tr(LOOPS, **facts)


def _wrap(kind: Any) -> None:
    """Let `GUARDS`, those of the test that is running, see each step. So a class is wrapped once, and stays so."""
    if hasattr(vars(kind).get("receive"), "is_guarded"):
        return
    own_receive, own_restore = vars(kind).get("receive"), vars(kind).get("restore")

    def unguarded(process: Process, message: Any, ctx: Context) -> Any:
        return own_receive(process, message, ctx) if own_receive else super(kind, process).receive(message, ctx)

    def receive(self: Process, message: Any, ctx: Context) -> Any:
        return GUARDS.get().step(unguarded, self, message, ctx)

    def restore(self: Process, record: Any) -> None:
        GUARDS.get().step(lambda process, record, _: own_restore(process, record), self, record, Context("", ""))

    receive.__annotations__ = {}  # an error message must not take it for a method of the student's
    kind.receive = wraps(own_receive)(receive) if own_receive else receive
    kind.receive.is_guarded = True
    if own_restore:
        kind.restore = wraps(own_restore)(restore)


def _outcome(run: Callable[..., Any], process: Process, message: Any, like: Context) -> Any:
    """The effects of a step, and the state after it."""
    ctx = Context(like.me, like.sender, like.now)
    try:
        run(process, message, ctx)
    except Exception as error:
        return type(error)
    return ctx.effects, _state(process)


def _state(process: Process) -> Any:
    try:
        return freeze_process(copy.copy(process))
    except Unfreezable:
        return None


def _modules_beside(submission: ModuleType) -> list[ModuleType]:
    folder = os.path.dirname(os.path.abspath(str(submission.__file__)))
    files = (
        (module, vars(module).get("__file__")) for module in list(sys.modules.values()) if type(module) is ModuleType
    )
    near = ((module, os.path.split(os.path.abspath(file))) for module, file in files if isinstance(file, str))
    own = (module for module, (home, name) in near if home == folder and not name.startswith(NOT_THE_STUDENTS))
    return list(dict.fromkeys([submission, *own]))


GUARDS: ContextVar[Guards] = ContextVar("guards", default=Guards(on=False))  # noqa: B039 - it watches nothing


@contextmanager
def guarding(submission: ModuleType | None, seconds: float = math.inf) -> Iterator[Guards]:
    """Guard this file while a test runs. Raises Refuted if a guard was broken, whatever else the test has found."""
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
        cause = guards.broken or (guards.explain(error) if isinstance(error, TimeLimit | MemoryError) else "")
        if guards.on and isinstance(error, TypeError) and ".__init__() " in str(error):
            cause = cause or tr(NOT_MADE, error=error)
        if not cause or str(error).startswith(cause):
            raise
        raise Refuted(cause) from None
    if guards.broken:
        raise Refuted(guards.broken)
