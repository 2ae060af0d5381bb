"""Plays a failing case again, and records the step of the node, or the call of the rule, in which it fails.

Recording every case would make grading slow, and nearly all cases pass. So only the smallest failure is played again,
twice: once to find the moment that matters, and once to read the state around that moment.
"""

import inspect
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import ExitStack, contextmanager, nullcontext, suppress
from dataclasses import dataclass, field
from typing import Any

from consensus_lab.grading.pictures.paths import PathTracer
from consensus_lab.grading.pictures.values import Reader, State, facts_of_case, is_collection, shown_part
from consensus_lab.grading.promises.single_node import SingleNode
from consensus_lab.grading.promises.trial import Broken, Trial
from consensus_lab.grading.runner.probes import tracing
from consensus_lab.kernel import Address, Context
from consensus_lab.kernel.context import Effect
from consensus_lab.kernel.introspection import signature_of
from consensus_lab.user_code.wrapping import Arguments, Keywords, Method, wrap_rules


@dataclass
class Moment:
    """One step of the judged node, or one call of the student's rule by the requirement."""

    judged: object  # the process, or the object whose method is called
    steps_before: int  # how many steps the requirement had described when this began
    node: SingleNode | None = None  # None for a call
    sender: Address = ""
    message: Any = None
    is_described: bool = False  # whether the requirement has described this step itself
    rule: str = ""  # the student's method that ran last
    ctx: Context | None = None  # it collects the effects of the rule
    has_returned: bool = False
    result: object = None
    error: Exception | None = None

    # These are read only at the moment that the picture shows.
    arguments: State = field(default_factory=dict)
    before: State = field(default_factory=dict)  # as the student's rule finds it, if that rule runs
    after: State = field(default_factory=dict)
    journal_before: Sequence[object] = ()
    timers_before: Sequence[object] = ()
    facts: Sequence[str] = ()  # what is special about the message

    @property
    def effects(self) -> Sequence[Effect]:
        return self.ctx.effects if self.ctx else ()


class Recording:
    """One more play of a failing case. The state is read around the moment with the index `focus`.

    The `tracer` follows the student's code in that moment alone.
    """

    def __init__(
        self,
        failed: Trial,
        rules: Iterable[str],
        reader: Reader,
        focus: int | None = None,
        tracer: PathTracer | None = None,
    ) -> None:
        self.moments: list[Moment] = []
        self.node: SingleNode | None = None  # the judged node, if the requirement has one
        self._reader = reader
        self._focus = focus
        self._tracer = tracer
        self._demanded = [demand.detail for demand in failed.demands if demand.kind == "has"]
        self._running: Moment | None = None
        self._has_entered_rule = False  # in the moment that is in focus

        self.trial = failed.repeated()
        self.trial.on_step = self._step
        self.error = self._play(failed, rules)

    def _play(self, failed: Trial, rules: Iterable[str]) -> BaseException | None:
        """Play the case with a recorder around each of the student's rules. Return the error that ends it."""
        assert failed.played is not None
        requirement, arguments = failed.played
        recorders = {rule: self._record for rule in rules if _is_plain_method(failed.kind, rule)}
        with wrap_rules(failed.kind, recorders):
            try:
                requirement(self.trial, **arguments)
            except (Exception, Broken) as error:
                return error
        return None

    def decisive_index(self) -> int | None:
        """The index of the moment at which the case has failed. None if no step or call belongs to the failure."""
        if not self.moments:
            return None
        last = len(self.moments) - 1
        if any(demand.kind == "returns" for demand in self.trial.demands):
            # After a wrong answer, a requirement may take a few silent steps, which only complete the saved run.
            for index in range(last, -1, -1):
                moment = self.moments[index]
                if moment.node is None or moment.is_described:
                    return index
        is_earlier_call = self.moments[last].node is None and self.moments[last].steps_before < self.trial.length
        return None if is_earlier_call else last

    def _step(self, node: SingleNode, message: Any, ctx: Context) -> None:
        """Let the node handle a message, as `SingleNode` would."""
        self.node = node
        has_new_description = bool(self.moments) and self.trial.length > self.moments[-1].steps_before
        moment = Moment(node.process, self.trial.length, node, ctx.sender, message, ctx=ctx)
        moment.is_described = node.describes_steps and has_new_description
        if len(self.moments) == self._focus:
            moment.journal_before = tuple(node.journal)
            moment.timers_before = tuple(node.timers)
            with suppress(Exception):  # The student's code may have put anything into the fields.
                moment.facts = self.trial.facts or facts_of_case(node.process, message, ctx.sender)
        with self._during(moment):
            node.process.receive(message, ctx)

    def _record(self, rule: Method, all_arguments: Arguments, keywords: Keywords) -> object:
        """Call the student's `rule`, and record the call."""
        judged = all_arguments[0]
        arguments = all_arguments[1:]
        with ExitStack() as stack:
            moment = self._running
            if moment is None:  # The call is no part of a node's step, or of another call.
                moment = self._call(rule, judged, arguments, keywords)
                stack.enter_context(self._during(moment))
            elif moment.node and len(self.moments) - 1 == self._focus and not self._has_entered_rule:
                self._enter_rule(moment, _named(rule, arguments, keywords))
            moment.result = rule(judged, *arguments, **keywords)
            moment.rule = rule.__name__
            moment.has_returned = True
            return moment.result

    def _call(
        self, rule: Callable[..., object], judged: object, arguments: tuple[object, ...], keywords: dict[str, object]
    ) -> Moment:
        """Begin the record of a call, with its arguments."""
        moment = Moment(judged, self.trial.length, rule=rule.__name__)
        if len(self.moments) != self._focus:
            return moment
        for name, value in _named(rule, arguments, keywords).items():
            if isinstance(value, Context):
                moment.ctx = value
            else:
                moment.arguments |= self._reader.rows(name, shown_part(judged, name, value))
        return moment

    def _enter_rule(self, moment: Moment, arguments: dict[str, object]) -> None:
        """Read the state again, because what the library has done earlier in this step is not the student's doing."""
        self._has_entered_rule = True
        with tracing(None):  # Reading a property may run the student's code, which is no part of the path.
            moment.before = self._reader.state(moment.judged, self._demanded)
            for name, value in arguments.items():
                if is_collection(value):  # Any other argument is the message or a part of it, which is shown anyway.
                    moment.arguments |= self._reader.rows(name, shown_part(moment.judged, name, value))

    @contextmanager
    def _during(self, moment: Moment) -> Iterator[None]:
        """Record the moment that happens in this block."""
        is_in_focus = len(self.moments) == self._focus
        self.moments.append(moment)
        if is_in_focus:
            moment.before = self._reader.state(moment.judged, self._demanded)
        self._running = moment
        try:
            with self._tracer.tracing() if self._tracer and is_in_focus else nullcontext():
                yield
        except Exception as error:
            moment.error = error
            raise
        finally:
            if is_in_focus:
                moment.after = self._reader.state(moment.judged, self._demanded)
            self._running = None


def _named(rule: Callable[..., object], arguments: Sequence[object], keywords: dict[str, object]) -> dict[str, object]:
    """The arguments of a call by the names of their parameters."""
    _self, *parameters = signature_of(rule).parameters
    return dict(zip(parameters, arguments, strict=False)) | keywords


def _is_plain_method(kind: type, name: str) -> bool:
    """Whether this method takes the judged object, and has done its work when it returns."""
    method = inspect.getattr_static(kind, name, None)
    return inspect.isfunction(method) and not inspect.iscoroutinefunction(method)
