"""Gives the stand-ins of a live board a learner's rules for the election and ZAB.

The classes always come from the command line of `zk show`. A recording says only *that* its server had a user's rules,
so opening somebody else's recording never runs their code.

These rules run in the screen's process, both to repeat a step and to draw it. If one raises or loops there, the board
names the learner's line, and goes on with the library's version. The servers' own accounts then show whether the
picture is still true.
"""

import traceback
from collections.abc import Callable, Sequence
from functools import partial, wraps
from types import FunctionType
from typing import Any

from consensus_lab.kernel.context import TimeLimit
from consensus_lab.kernel.failure import is_users_file
from consensus_lab.kernel.python_errors import error_text
from consensus_lab.language.escaping import one_line, shortened
from consensus_lab.language.sentences import tr, translated
from consensus_lab.user_code.time_limit import call_with_limit
from consensus_lab.zookeeper.serve.ensemble.user_rules import layers_of, own_attributes, with_rules
from consensus_lab.zookeeper.teaching.recordings.forgetting import ForgetfulStandIn

Method = Callable[..., Any]
Warn = Callable[[str], None]


def stand_in_with(classes: Sequence[type], warn: Warn) -> type[ForgetfulStandIn]:
    """Return the class of a stand-in with the rules of these classes. `warn` is told once of each rule that fails."""
    if not classes:
        return ForgetfulStandIn
    unguarded = with_rules(ForgetfulStandIn, classes)
    layers = [layer for user_class in classes for layer in layers_of(user_class)]
    namespace: dict[str, Any] = {"__module__": unguarded.__module__}
    for layer in layers:
        for name, attribute in own_attributes(layer).items():
            if isinstance(attribute, FunctionType):
                namespace[name] = _guarded(getattr(unguarded, name), _library_method(unguarded, name, layers), warn)
    return type(unguarded.__name__, (unguarded,), namespace)


def _library_method(stand_in: type, name: str, layers: Sequence[type]) -> Method | None:
    """Return the method that the user's `layers` have replaced, or None if it is a new one, such as a helper."""
    users_modules = {layer.__module__ for layer in layers}
    library = next(base for base in stand_in.__mro__ if base.__module__ not in users_modules)
    method: Method | None = getattr(library, name, None)
    return method


def _guarded(rule: Method, fallback: Method | None, warn: Warn) -> Method:
    """Return a method that runs the rule under a time limit, or the fallback once the rule has failed."""
    has_failed = False

    @wraps(rule, updated=())  # Without the marks of `@upon`, the subclass inherits the rules in their order.
    def run(*arguments: Any, **keywords: Any) -> Any:
        nonlocal has_failed
        if has_failed and fallback is not None:
            return fallback(*arguments, **keywords)
        try:
            return call_with_limit(partial(rule, *arguments, **keywords))
        except (Exception, TimeLimit, SystemExit) as error:
            if fallback is None:
                raise
            # A stand-in that lags may get a message that makes no sense to it. Then the library's version raises, too,
            # and the learner is not blamed.
            result = fallback(*arguments, **keywords)
            has_failed = True
            warn(_failure_sentence(rule.__name__, error))
            return result

    return run


def _failure_sentence(rule: str, error: BaseException) -> str:
    problem = shortened(f"{type(error).__name__}: {translated(error_text(error))}")
    own_lines = [frame for frame in traceback.extract_tb(error.__traceback__) if is_users_file(frame.filename)]
    if own_lines:
        place = tr("{file}, line {number}", file=own_lines[-1].filename, number=own_lines[-1].lineno)
        problem = f"{problem} ({place})"
    sentence = "Your {rule} failed on the board, which now draws with the library's version. {problem}"
    return tr(sentence, rule=rule, problem=one_line(problem))
