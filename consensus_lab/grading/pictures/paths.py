"""The path that the student's own code takes in one step or call: its lines, their conditions, and their values.

A trace function (see `sys.settrace`) watches a repeat of that step, after the verdict. It evaluates nothing: a
condition was true if the next line is in its body. If anything is in doubt, the picture gets no path.

A coroutine leaves its frame at each `await`, and Python reports that like a return. So a recipe can be followed through
many blocks of `PathTracer.tracing`, one for each message that its client receives.
"""

import ast
import dis
import inspect
import os
import sys
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from types import FrameType
from typing import Any

from consensus_lab.grading.pictures.expressions import is_small_data, look_up, outermost, part_that_calls, parts_of
from consensus_lab.grading.pictures.own_code import OwnCode, Statement, own_code
from consensus_lab.grading.pictures.values import cut
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.comparison import CodePath, PathLine, abridged_heading
from consensus_lab.user_code.user_files import python_text

MOST_LINES = 8
MOST_VALUES = 6
SAY_NOTHING = (ast.Pass, ast.Break, ast.Continue)
YIELDS = inspect.CO_GENERATOR | inspect.CO_ASYNC_GENERATOR

Handler = Callable[[FrameType, str, Any], Any]
"""Gets a frame, the kind of an event, and its argument. For a call, it returns the handler of the new frame."""


@dataclass(eq=False)
class Visit:
    """One execution of a statement."""

    statement: Statement
    function: str  # as the picture names it
    depth: int  # how many of the student's functions are running
    parts: list[ast.expr]  # the expressions whose values may be shown
    texts: dict[ast.expr, str] = field(default_factory=dict)  # the values of those that are known
    caller: Visit | None = None  # the student's line that has called this function, perhaps through the library
    is_in_exercise: bool = True  # and not in another of the student's files
    outcome: str = ""
    is_true: bool | None = None  # of a condition whose outcome is known
    has_raised: bool = False
    changes_blamed_field: bool = False  # itself, or through a function that it calls
    is_told_by_caller: bool = False  # it returns a value that the calling line shows, too
    is_waiting: bool = False  # whether it is suspended in an `await`
    answer: str = ""  # the result of its only `await`
    rounds: int = 0  # of a loop: how often it has entered its body, this time included

    @property
    def decides(self) -> bool:
        return self.statement.is_branch or bool(self.outcome) or isinstance(self.statement.node, ast.Return | ast.Match)

    def line(self) -> PathLine:
        values = [f"{code} = {text}" for code, text in outermost(self.parts, self.texts).items()]
        code = cut(self.statement.code)
        return PathLine(self.function, self.statement.lines[0], code, self.outcome, self.listed(values))

    def listed(self, values: Sequence[str]) -> str:
        """Join the texts of this line's values. Beside ``n += 1``, a bare "n = 4" would look like the result."""
        text = tr(", ").join(values[:MOST_VALUES])
        if text and isinstance(self.statement.node, ast.AugAssign) and not self.outcome:
            return tr("before this line, {values}", values=text)
        return text


class PathTracer:
    """Records the path through the student's `files`, of which the exercise is the first.

    `write` gives the text of a value, or an empty one if the value is not to be shown.
    The `blamed_fields` of ``self`` are those that the failed check is about.
    """

    longest_value = 48
    # Tracing ends at either limit, because it is slow and suspends one of the guards against endless loops.
    most_lines_traced = 1_000
    most_calls_traced = 50_000

    def __init__(self, files: Sequence[Path], write: Callable[[Any], str], blamed_fields: Iterable[str] = ()) -> None:
        self.blamed_fields = [ast.Attribute(ast.Name("self"), name) for name in blamed_fields]
        self.visits: list[Visit] = []  # of a loop, only its last round
        self.history: list[Visit] = []  # with all rounds
        self.calls: list[_Call] = []  # the student's functions that are running
        self._suspended: dict[FrameType, _Call] = {}  # the student's coroutines that wait
        self._files = files
        self._write = write
        self._sources: dict[str, tuple[str, str]] = {}  # by real path: the text, and how to name the file
        self._real_paths: dict[str, str] = {}
        self._events_left = {"line": self.most_lines_traced, "call": self.most_calls_traced}
        self.is_complete = True  # whether nothing has run unseen in any block of `tracing`

    @contextmanager
    def tracing(self) -> Iterator[None]:
        """Record what runs in this block, unless a debugger or a tool for coverage is tracing already."""
        if not self.is_complete or sys.gettrace() is not None or not (self._sources or self._read_files()):
            self.is_complete = False
            yield
            return
        trace = partial(self._dispatch, self._on_call)
        sys.settrace(trace)
        try:
            yield
        finally:
            self.is_complete = sys.gettrace() is trace
            sys.settrace(None)

    def path(self, heading: str) -> CodePath:
        """The recorded path. Of a long one, only the most important lines are kept."""
        if not self.is_complete or not self.visits:
            return CodePath()
        kept = self._by_importance()[:MOST_LINES]
        if len(kept) < len(self.visits):
            heading = abridged_heading(heading)
        return CodePath(heading, tuple(visit.line() for visit in self.visits if visit in kept))

    def _by_importance(self) -> list[Visit]:
        """The lines that change a blamed field, the rule's last line, the decisions, and then the latest lines."""
        outer_first = sorted(self.visits, key=lambda visit: visit.depth)
        backwards = self.visits[::-1]
        latest_first = sorted(backwards, key=lambda visit: visit.depth)
        telling = [visit for visit in latest_first if not isinstance(visit.statement.node, SAY_NOTHING)]
        blamed = [visit for visit in telling if visit.changes_blamed_field]
        decisions = [visit for visit in outer_first if visit.decides]
        return list(dict.fromkeys([*blamed, *telling[:1], *decisions, *telling, *latest_first]))

    def forget(self) -> None:
        """Begin a new path. The limits on tracing hold for all paths together."""
        self.visits = []
        self.history = []

    def text_of(self, value: object) -> str:
        """Write a value at once, because later lines may change it. Empty if it cannot be shown."""
        text = self._write(value) if is_small_data(value) else ""
        return text if len(text) <= self.longest_value else ""

    def outcome_of_error(self, kind: type[BaseException]) -> str:
        return tr("raises {kind}", kind=kind.__name__)

    def _read_files(self) -> bool:
        for file in self._files:
            with suppress(OSError, ValueError):
                exercise = self._files[0]
                is_beside = file.absolute().parent == exercise.absolute().parent
                name = file.name if is_beside else f"{file.parent.name}/{file.name}"
                text = python_text(file.read_bytes())
                self._sources[os.path.realpath(file)] = text, "" if file == exercise else name
        return bool(self._sources)

    def _dispatch(self, handle: Handler, frame: FrameType, event: str, argument: Any) -> Handler | None:
        """The trace function. An error in it would be raised in the student's code, so it only ends the tracing."""
        with suppress(Exception):
            if event in self._events_left:
                self._events_left[event] -= 1
            if min(self._events_left.values()) >= 0:
                inner = handle(frame, event, argument)
                return partial(self._dispatch, inner) if inner else None  # None leaves a frame's tracer as it is.
        sys.settrace(None)
        return None

    def _on_call(self, frame: FrameType, event: str, argument: Any) -> Handler | None:
        code = frame.f_code
        # Lambdas and comprehensions belong to the line that has them, and Python calls methods like `__eq__` unasked.
        if code.co_name.startswith(("<", "__")) or code.co_flags & YIELDS:
            return self._follow_result(frame) if code.co_name == "__await__" else None
        if frame in self._suspended:
            self.calls.append(self._suspended.pop(frame))
            self.calls[-1].set_waiting(False)
            return self._on_own_event
        if _is_coroutine(frame) and not _begins(frame):  # The garbage collector is closing one of an earlier run.
            return None
        if code.co_filename not in self._real_paths:
            self._real_paths[code.co_filename] = os.path.realpath(code.co_filename)
        text, file = self._sources.get(self._real_paths[code.co_filename], ("", ""))
        if text:
            source = own_code(text)
            if not source.defines(code):
                raise LookupError("the file has changed since it was loaded")
            function = tr("{function}() of {file}", function=code.co_name, file=file) if file else f"{code.co_name}()"
            self.calls.append(_Call(self, frame, source, function, is_in_exercise=not file))
            return self._on_own_event
        return self._follow_result(frame)

    def _follow_result(self, frame: FrameType) -> Handler | None:
        if self.calls and frame.f_back is self.calls[-1].frame:
            frame.f_trace_lines = False  # Of the library's code, only the result is of interest.
            return self._on_result
        return None

    def _on_own_event(self, frame: FrameType, event: str, argument: Any) -> None:
        call = self.calls[-1]
        if event == "line":
            call.go_to(frame.f_lineno)
        elif event == "exception":
            ends_an_await = argument[0] is StopIteration and _awaits(frame)  # Python reports that as an exception.
            if not ends_an_await:
                call.fail(argument[0])
        elif event == "return" and _is_coroutine(frame):
            self.calls.pop()
            if _returns(frame):
                call.end(argument)
                self._on_result(frame, event, argument)
            else:  # It waits, or it has raised an error and never comes back.
                self._suspended[frame] = call
                call.set_waiting(True)
        elif event == "return":
            last_visit = call.visit
            call.end(argument)
            self.calls.pop()
            calling = self.calls[-1].visit if self.calls else None
            known_count = len(calling.texts) if calling else 0
            self._on_result(frame, event, argument)
            # A truth value keeps its line, because the reader wants to know which comparison has decided it.
            if last_visit and calling and not isinstance(argument, bool | None):
                last_visit.is_told_by_caller = len(calling.texts) > known_count

    def _on_result(self, frame: FrameType, event: str, result: Any) -> None:
        """Note what a method, a property or an `await` returns to a line of the student's."""
        caller = self.calls[-1] if self.calls else None
        if event != "return" or caller is None or frame.f_back is not caller.frame or not _returns(frame):
            return
        if _awaits(caller.frame):
            caller.receive(result)
        elif caller.visit:
            part = part_that_calls(caller.visit.parts, caller.frame, frame.f_code.co_name)
            text = self.text_of(result) if part else ""
            if part and text:
                caller.visit.texts[part] = text


def _returns(frame: FrameType) -> bool:
    """Whether a frame ends with a result. Python reports the return of None if it ends with an error, too."""
    return _instruction(frame).startswith("RETURN")


def _awaits(frame: FrameType) -> bool:
    return "SEND" in _instruction(frame)


def _instruction(frame: FrameType) -> str:
    return dis.opname[frame.f_code.co_code[frame.f_lasti]]


def _is_coroutine(frame: FrameType) -> bool:
    return bool(frame.f_code.co_flags & inspect.CO_COROUTINE)


def _begins(frame: FrameType) -> bool:
    """Whether a frame is entered for the first time. It is then still in its header, where nothing can be awaited."""
    return frame.f_lineno == frame.f_code.co_firstlineno


class _Call:
    """Follows one call of a student's function from line to line."""

    def __init__(
        self, tracer: PathTracer, frame: FrameType, source: OwnCode, function: str, *, is_in_exercise: bool
    ) -> None:
        self.frame = frame
        self.visit: Visit | None = None  # of the statement that is running
        self._tracer = tracer
        self._source = source
        self._function = function
        self._is_in_exercise = is_in_exercise
        self._caller = tracer.calls[-1].visit if tracer.calls else None
        self._latest_rounds: dict[Statement, Visit] = {}  # by loop
        self._looked_up: dict[ast.expr, str] = {}  # the values when the running statement began
        self._blamed_values: dict[ast.expr, str] = {}  # those of the blamed fields at that time

    def go_to(self, number: int) -> None:
        statement = self._source.statements.get(number)
        if self.visit and self.visit.statement is statement:  # It has several lines.
            return
        self._leave(number)
        if statement is not None:
            parts = [part for expression in statement.inputs for part in parts_of(expression)]
            self._looked_up = self._texts(parts)
            self._blamed_values = self._texts(self._tracer.blamed_fields)
            self.visit = Visit(statement, self._function, len(self._tracer.calls), parts, dict(self._looked_up))
            self.visit.caller = self._caller
            self.visit.is_in_exercise = self._is_in_exercise
            self._tracer.visits.append(self.visit)
            self._tracer.history.append(self.visit)

    def set_waiting(self, is_waiting: bool) -> None:
        if self.visit and not self.visit.has_raised:
            self.visit.is_waiting = is_waiting

    def receive(self, answer: object) -> None:
        if self.visit and self.visit.statement.await_count == 1:
            self.visit.answer = self._tracer.text_of(answer)

    def fail(self, kind: type[BaseException]) -> None:
        if self.visit is None:
            return
        ends_loop = isinstance(self.visit.statement.node, ast.For) and issubclass(kind, StopIteration)
        if not ends_loop:
            self.visit.has_raised = True
            self.visit.outcome = self._tracer.outcome_of_error(kind)

    def end(self, result: object) -> None:
        visit = self.visit
        self._leave(next_line=0)
        if visit is None or visit.outcome or not _returns(self.frame):
            return
        node = visit.statement.node
        if isinstance(node, ast.Return) and node.value and not isinstance(node.value, ast.Constant):
            text = self._tracer.text_of(result)
            if text:
                visit.outcome = tr("returns {value}", value=text)
                visit.parts = [part for part in visit.parts if part is not node.value]

    def _texts(self, parts: Sequence[ast.expr]) -> dict[ast.expr, str]:
        texts = {part: self._tracer.text_of(look_up(part, self.frame)) for part in parts}
        return {part: text for part, text in texts.items() if text}

    def _leave(self, next_line: int) -> None:
        """End the running statement. The next line tells whether a branch has entered its body."""
        visit = self.visit
        self.visit = None
        if visit is not None:
            visit.changes_blamed_field = self._texts(self._tracer.blamed_fields) != self._blamed_values
        if visit is None or visit.outcome or visit.statement.body is None:
            return
        # If the condition itself has changed a value, we cannot tell whether it has used the old or the new one.
        for part, _ in self._looked_up.items() - self._texts(visit.parts).items():
            del visit.texts[part]

        node = visit.statement.node
        enters = next_line in visit.statement.body
        if enters and isinstance(node, ast.For | ast.While):
            self._begin_round(visit)
        elif not isinstance(node, ast.For):
            visit.is_true = enters
            visit.outcome = tr("condition true") if enters else tr("condition false")
            if isinstance(node, ast.If | ast.While) and visit.texts.get(node.test) == str(enters):
                del visit.texts[node.test]  # That would only repeat the outcome.
        elif self._previous_round(visit):
            self._tracer.visits.remove(visit)  # The loop has only run out of items.
            self._tracer.history.remove(visit)
        else:
            visit.outcome = tr("nothing to loop over")

    def _previous_round(self, visit: Visit) -> Visit | None:
        """None if the loop has just begun. A new round of an outer loop has dropped the rounds of the inner one."""
        previous = self._latest_rounds.get(visit.statement)
        return previous if previous in self._tracer.visits else None

    def _begin_round(self, visit: Visit) -> None:
        """Fold a loop: its new round takes the place of the previous one."""
        visits = self._tracer.visits
        previous = self._previous_round(visit)
        if previous:
            del visits[visits.index(previous) : visits.index(visit)]
        self._latest_rounds[visit.statement] = visit
        visit.rounds = previous.rounds + 1 if previous else 1
        visit.outcome = (
            tr("the last of {count} iterations", count=visit.rounds) if previous else tr("the first iteration")
        )
        node = visit.statement.node
        if isinstance(node, ast.For):
            visit.parts = [name for name in ast.walk(node.target) if isinstance(name, ast.Name)]
            visit.texts = self._texts(visit.parts)
