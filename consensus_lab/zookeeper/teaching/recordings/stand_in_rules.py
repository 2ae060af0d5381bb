"""Gives the stand-ins of a live board a learner's rules for the election and ZAB.

The classes always come from the command line of `zk show`. A recording says only *that* its server had a user's rules,
so opening somebody else's recording never runs their code.

These rules run in the screen's process, both to repeat a step and to draw it. If one raises or loops there, the board
names the learner's line, and goes on with the library's version. The servers' own accounts then show whether the
picture is still true.
"""

import traceback
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import partial
from types import FunctionType
from typing import Any

from consensus_lab.kernel.context import TimeLimit
from consensus_lab.kernel.failure import is_users_file
from consensus_lab.kernel.python_errors import error_text
from consensus_lab.language.escaping import one_line, shortened
from consensus_lab.language.sentences import tr, translated
from consensus_lab.user_code.time_limit import call_with_limit
from consensus_lab.user_code.wrapping import Arguments, Keywords, Method, Watcher, wrap_rules
from consensus_lab.zookeeper.serve.ensemble.user_rules import layers_of, own_attributes, with_rules
from consensus_lab.zookeeper.teaching.recordings.forgetting import ForgetfulStandIn

Warn = Callable[[str], None]


def stand_in_with(classes: Sequence[type], warn: Warn) -> type[ForgetfulStandIn]:
    """Return the class of a stand-in with the rules of these classes. `warn` is told once of each rule that fails."""
    if not classes:
        return ForgetfulStandIn
    stand_in = with_rules(ForgetfulStandIn, classes)
    layers = [layer for user_class in classes for layer in layers_of(user_class)]
    guards: dict[str, Watcher] = {}
    for layer in layers:
        for name, attribute in own_attributes(layer).items():
            if isinstance(attribute, FunctionType):
                guards[name] = _RuleGuard(_library_method(stand_in, name, layers), warn).watch
    wrap_rules(stand_in, guards)
    return stand_in


def _library_method(stand_in: type, name: str, layers: Sequence[type]) -> Method | None:
    """Return the method that the user's `layers` have replaced, or None if it is a new one, such as a helper."""
    owners = (base for base in stand_in.__mro__ if base not in layers and name in vars(base))
    return next((getattr(owner, name) for owner in owners), None)


@dataclass
class _RuleGuard:
    """Runs one rule under a time limit, or the fallback once the rule has failed."""

    fallback: Method | None
    warn: Warn
    has_failed: bool = False

    def watch(self, rule: Method, arguments: Arguments, keywords: Keywords) -> Any:
        if self.has_failed and self.fallback is not None:
            return self.fallback(*arguments, **keywords)
        try:
            return call_with_limit(partial(rule, *arguments, **keywords))
        except (Exception, TimeLimit, SystemExit) as error:
            if self.fallback is None:
                raise
            # A stand-in that lags may get a message that makes no sense to it. Then the library's version raises, too,
            # and the learner is not blamed.
            result = self.fallback(*arguments, **keywords)
            self.has_failed = True
            self.warn(_failure_sentence(rule.__name__, error))
            return result


def _failure_sentence(rule: str, error: BaseException) -> str:
    problem = shortened(f"{type(error).__name__}: {translated(error_text(error))}")
    own_lines = [frame for frame in traceback.extract_tb(error.__traceback__) if is_users_file(frame.filename)]
    if own_lines:
        place = tr("{file}, line {number}", file=own_lines[-1].filename, number=own_lines[-1].lineno)
        problem = f"{problem} ({place})"
    sentence = "Your {rule} failed on the board, which now draws with the library's version. {problem}"
    return tr(sentence, rule=rule, problem=one_line(problem))
