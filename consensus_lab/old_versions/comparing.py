"""The lessons of 0.2.0 asked a student's rule the same questions as the library's own, and compared the answers."""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterable
from contextlib import suppress
from typing import Any

from consensus_lab.grading.exercise_checks import trace_of
from consensus_lab.grading.findings import NotWritten, Refuted, overridden_by
from consensus_lab.grading.recipe_checks import ASKED, CALM, LIBRARY, PROBE, clients, not_written
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.language.sentences import tr
from consensus_lab.sim import Deliver, RuleFailed
from consensus_lab.zookeeper.simulation.messages import Event
from consensus_lab.zookeeper.wire.errors import KeeperError


def same_answers(kind: type, ask: Callable[[Any, Any], Any], questions: Iterable[Any], *, rule: str = "") -> None:
    """Compare a student's class with ZooKeeper's class: `ask(kind, question)` gives the answer of a class. `rule` names
    the method that is asked, if the class has several.

    Raises Refuted at the first question to which the answers differ, and NotWritten.
    """
    __tracebackhide__ = True
    library = next(base for base in kind.__mro__[1:] if base.__module__.startswith(LIBRARY))
    if hasattr(sys.modules.get(kind.__module__), PROBE):
        questions = list(questions)
        _each_calls_the_rule(kind, ask, questions)
    for question in questions:
        expected = _answer(ask, library, question, trusted=True)
        given = _answer(ask, kind, question)
        if given != expected:
            raise Refuted(
                tr(
                    "{rule} makes it {given}, where ZooKeeper has {expected}\n  {asked} {question}",
                    rule=f"{kind.__name__}.{rule}" if rule else overridden_by(kind),
                    given=given,
                    expected=expected,
                    asked=tr(ASKED),
                    question=question,
                )
            )


def _each_calls_the_rule(kind: type, ask: Callable[[Any, Any], Any], questions: Iterable[Any]) -> None:
    """Raise Refuted for a question that is answered although the rule is not written: every answer would pass it."""
    for question in questions:
        with suppress(NotWritten):
            _answer(ask, kind, question)
            raise Refuted(tr("this case never calls {rule}: {question}", rule=overridden_by(kind), question=question))


def _answer(ask: Callable[[Any, Any], Any], kind: type, question: Any, *, trusted: bool = False) -> str:
    """The result or the error, as text. If a `trusted` class raises one of Python's own errors, the test is wrong, and
    every class would get the same error.
    """
    __tracebackhide__ = True
    try:
        return repr(ask(kind, question))
    except NotImplementedError as error:
        raise not_written(error, question) from None
    except RuleFailed as failed:
        if isinstance(failed.__cause__, NotImplementedError):
            raise not_written(failed.__cause__, question) from None
        return str(failed)
    except (Exception, TimeLimit) as error:
        if trusted and type(error).__module__ == "builtins":
            raise
        return " ".join([type(error).__name__, *map(str, error.args if isinstance(error, KeeperError) else ())])


def events_heard(recipe: type, number: int) -> int:
    """The number of watch events until all clients have finished, in a run without faults."""
    __tracebackhide__ = True
    trace = trace_of(clients(recipe, number), CALM)
    return sum(isinstance(step.choice, Deliver) and isinstance(step.choice.message, Event) for step in trace)
