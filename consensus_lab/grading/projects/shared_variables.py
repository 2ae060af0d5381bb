"""The guard against a rule that depends on a variable which all servers share.

All simulated servers live in one Python process, so they share the variables of the student's modules and classes.
Real servers could not do that. But a cache or a counter for debugging does no harm, so a variable is rejected only if
a step would have gone differently with the variable's initial contents. `check.shared_state` finds the variables.
"""

import ast
import io
from collections.abc import Callable
from contextlib import redirect_stdout
from types import ModuleType
from typing import Any

from consensus_lab.check.engine.freeze import Unfreezable, freeze_process
from consensus_lab.check.shared_state import Variable, as_at_first, put_back, variables_of
from consensus_lab.grading.projects.student_source import StudentFile, changes, first_place, mentions
from consensus_lab.kernel import Context, Process
from consensus_lab.language.sentences import tr
from consensus_lab.user_code.breakpoints import breakpoints

SHARES = (
    "{rule} depends on {name}, which all servers share ({place}). Real servers do not share memory, and each one "
    "loses its memory in a crash. Make it a field of your class, such as 'votes: set[str] = "
    "field(default_factory=set)'."
)

StepFunction = Callable[[Process, Any, Context], Any]
"""Lets a process handle one message, or restore one record."""

_module_variables: dict[ModuleType, list[Variable]] = {}
"""The variables of each student's module, which remember their initial contents.

A module is loaded only once for all stages, but each stage must find it as it was right after loading.
"""


class SharedVariables:
    """Calls `report` with a sentence whenever the code in the student's `files` depends on a shared variable."""

    def __init__(self, files: list[StudentFile], report: Callable[[str], None]) -> None:
        self._files = files
        self._report = report
        self._variables: list[Variable] = []

    def watch(self, module: ModuleType) -> None:
        """Watch the variables of this module and of its classes."""
        if module not in _module_variables:
            _module_variables[module] = variables_of(module)
        self._variables += _module_variables[module]

    def end(self) -> None:
        """Check the coroutines, and give all variables their initial contents for the next test."""
        changed = self.changed()
        self._check_coroutines(changed)
        put_back(changed)

    def reset(self) -> None:
        """Give all variables their initial contents."""
        put_back(self.changed())

    def changed(self) -> list[Variable]:
        """Return the variables that no longer have their initial contents."""
        return [variable for variable in self._variables if variable.has_changed()]

    def check_step(
        self, rule: str, outcome: object, repeat_step: Callable[[], object], changed_before_step: list[Variable]
    ) -> None:
        """Report a violation if the step that has just run depends on a shared variable that has changed.

        To find out, the step is repeated with the variables' initial contents. `outcome` has the real step's effects
        and the state after it. `repeat_step` runs the step again, and returns the outcome to compare with.
        """
        changed = list(changed_before_step)
        for variable in self.changed():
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
        self._report(self._describe_sharing(rule, names[0] if names else "?"))

    def _check_coroutines(self, changed: list[Variable]) -> None:
        """Report a violation if the source of a coroutine reads a shared variable that has changed.

        A client of ZooKeeper is written as coroutines. Unlike a message handler, a coroutine cannot be repeated to see
        whether the variable matters, so we can only inspect its source.
        """
        for variable in changed:
            for dotted_name in variable.changed_names():
                self._check_coroutines_for(dotted_name)

    def _check_coroutines_for(self, dotted_name: str) -> None:
        """Report a violation for each coroutine that reads this one variable, such as ``Worker.tasks``."""
        name = dotted_name.rpartition(".")[2]
        for file in self._files:
            for function in file.functions:
                if isinstance(function, ast.AsyncFunctionDef) and file.depends_on(function, name):
                    self._report(self._describe_sharing(function.name, dotted_name))

    def _describe_sharing(self, rule: str, dotted_name: str) -> str:
        """Say that a rule depends on a shared variable, such as ``Server.votes``, and name a line that uses it."""
        # Prefer a line that changes the variable to one that reads it. For ``Server.votes``, look for `votes` first.
        parts = list(reversed(dotted_name.split(".")))
        patterns = [changes(part) for part in parts] + [mentions(part) for part in parts]
        location = first_place(self._files, "", *patterns)  # "" searches all functions
        return tr(SHARES, rule=rule, name=dotted_name, place=location)


def outcome_of_step(run: StepFunction, process_before: Process, message: Any, original_ctx: Context) -> object:
    """Take a step on a copy of a process. Return its effects and the state after it, or the class of its exception."""
    process = process_before.clone()
    ctx = Context(original_ctx.me, original_ctx.sender, original_ctx.now)
    try:
        run(process, message, ctx)
    except Exception as error:
        return type(error)
    return ctx.effects, frozen_state(process)


def frozen_state(process: Process) -> object:
    """Return the state of a process as a value that can be compared, or None if it has no such form."""
    try:
        return freeze_process(process)
    except Unfreezable:
        return None
