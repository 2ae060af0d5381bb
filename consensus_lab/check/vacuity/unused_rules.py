"""Finds the rules in a user's file that a search or a campaign never ran, because its verdict says nothing about them.

`sim.coverage` would slow the fuzzer down, and it does not see a helper such as `choose_value`, which may be all that a
student has written. So the user's methods are wrapped for a while, and those of the library stay as they are.
"""

from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from types import FunctionType
from typing import Any, NamedTuple

from consensus_lab.check.engine.local_states import LocalState
from consensus_lab.check.shared_state import RAN
from consensus_lab.kernel import Cast
from consensus_lab.kernel.cast import PACKAGE_PREFIX
from consensus_lab.kernel.failure import is_users_file
from consensus_lab.language.sentences import in_clauses, tr
from consensus_lab.user_code.wrapping import Arguments, Keywords, Method, wrap_rules

FOR_SCREENS = {"displays", "facts", "waits_for", "arrival", "deed"}
"""Methods that only describe a process to a reader. A search is not expected to run them."""


class UsersRule(NamedTuple):
    """A method in a user's file, and the class that defines it."""

    owner: type
    name: str
    method: FunctionType


@contextmanager
def unused_rules(cast: Cast) -> Iterator[Callable[[], set[str]]]:
    """Watch the user's rules during a ``with`` block. The block gets a function that names those that have not run.

    Rules that run in other operating-system processes are not noticed.
    """
    rules = _users_rules(cast)

    def names_of_unused() -> set[str]:
        return {rule.method.__qualname__ for rule in rules} - RAN

    RAN.clear()  # each wrapped method adds its name to this set when it runs
    with ExitStack() as undo:
        for rule in rules:
            undo.enter_context(wrap_rules(rule.owner, {rule.name: _note_as_run}))
        yield names_of_unused


def warning(unused: set[str], seeds: int | None = None) -> str:
    """Return the warning about unused rules: for a search, or for a campaign if the number of its `seeds` is given."""
    rules = tr(", ").join(sorted(unused))
    if seeds is None:
        text = tr("{rules} never ran within this bound: allow more faults, or change --cast", rules=rules)
    else:
        text = tr("{rules} never ran (seeds watched: {count}): change --faults or --cast", rules=rules, count=seeds)
    return in_clauses(f"  weak:     {text}")


def _users_rules(cast: Cast) -> list[UsersRule]:
    """Return the user's methods that handle a message or override a method of the library, each once."""
    classes: list[type] = [type(process) for process in cast.processes.values()]
    classes += [value for value in cast.parameters.values() if isinstance(value, type)]  # such as a recipe
    rules: list[UsersRule] = []
    for cls in dict.fromkeys(classes):
        for name in _names_of_rules(cls):
            # Find the class that defines the method, because that is where it must be replaced by its wrapper.
            owner = next(base for base in cls.__mro__ if name in vars(base))
            method = vars(owner)[name]
            if name.startswith("__") or not isinstance(method, FunctionType):
                continue
            rule = UsersRule(owner, name, method)
            if is_users_file(method.__code__.co_filename) and rule not in rules:
                rules.append(rule)
    return rules


def _names_of_rules(cls: type) -> set[str]:
    """Return the names of the class's rules, and all names that its base classes from the library define."""
    library_names: set[str] = set()
    for base in cls.__mro__:
        if base.__module__.startswith(PACKAGE_PREFIX):
            library_names.update(vars(base))
    handler_names = {rule.method for rule in getattr(cls, "RULES", ())}  # only processes have RULES
    return (library_names - FOR_SCREENS) | handler_names  # methods that only draw need not run


def _note_as_run(rule: Method, arguments: Arguments, keywords: Keywords) -> Any:
    RAN.add(rule.__qualname__)
    return rule(*arguments, **keywords)


class RanInTimers(dict[LocalState, set[Any]]):
    """For each state of a node, the user's rules that have run only for timers which may not be allowed to fire.

    A search computes what each timer would do even where the bound does not let it fire, because it must know whether
    the node is blocked. Such a rule should still be reported as unused. So it is kept here, and moves into `RAN`, the
    set of rules that have run, only when the timer can really fire.
    """

    def compute_firings(self, local: LocalState) -> None:
        """Run the rules for this node's timers, and move those that run for the first time from `RAN` to this dict.

        Call this before anything else reads `local.firings`, because the rules run only on the first read.
        """
        if "firings" in vars(local):  # they are cached already
            return
        ran_before = set(RAN)
        firings = local.firings  # reading this property runs the rules
        if not firings:
            return
        ran_only_here = RAN - ran_before  # `RAN` is the global set of the user's rules that count as having run
        if ran_only_here:
            self[local] = ran_only_here
            RAN.difference_update(ran_only_here)

    def count_as_run(self, local: LocalState) -> None:
        """Count the timers' rules of this local state as having run, because its timers can really fire."""
        RAN.update(self.pop(local, ()))
