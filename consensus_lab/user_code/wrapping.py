"""Lets a watcher see each call of a learner's rules, so that it can count the call, record it, or handle its failure.

A watcher gets the rule and the arguments of one call. It calls the rule itself, and returns the result:

    >>> class Mine:
    ...     def majority(self, servers): return servers // 2 + 1
    >>> def announce(rule, arguments, keywords):
    ...     print("calling", rule.__name__)
    ...     return rule(*arguments, **keywords)
    >>> with wrap_rules(Mine, {"majority": announce}):
    ...     Mine().majority(5)
    calling majority
    3
"""

from collections.abc import Callable, Mapping
from contextlib import ExitStack
from functools import wraps
from inspect import getattr_static
from typing import Any

type Method = Callable[..., Any]
type Arguments = tuple[Any, ...]  # They begin with `self`, if the rule takes it.
type Keywords = dict[str, Any]
type Watcher = Callable[[Method, Arguments, Keywords], Any]


def wrap_rules(kind: type, watchers: Mapping[str, Watcher]) -> ExitStack:
    """Send each call of these methods of a class through the watcher for its name. Other names are skipped.

    This changes the class itself, but neither its bases nor the order of its rules. To watch only for a while, use the
    result in a ``with`` statement, at whose end the class is as it was.
    """
    undo = ExitStack()
    for name, watcher in watchers.items():
        method = getattr(kind, name, None)
        if not callable(method):
            continue
        member = getattr_static(kind, name)  # Unlike `getattr`, this shows a static method or a class method as such.
        if name in vars(kind):
            undo.callback(setattr, kind, name, member)
        else:
            undo.callback(delattr, kind, name)
        if isinstance(member, staticmethod | classmethod):
            setattr(kind, name, type(member)(_through(watcher, member.__func__)))
        else:
            setattr(kind, name, _through(watcher, method))
    return undo


def _through(watcher: Watcher, rule: Method) -> Method:
    # With `wraps`, reports and the grader's tripwires still find the rule's name and code.
    @wraps(rule)
    def wrapper(*arguments: Any, **keywords: Any) -> Any:
        return watcher(rule, arguments, keywords)

    return wrapper
