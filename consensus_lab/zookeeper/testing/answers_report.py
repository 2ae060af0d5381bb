"""What `lose_each_answer` found, as a value and in words."""

from __future__ import annotations

import subprocess
import traceback
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from traceback import FrameSummary

from consensus_lab.language.escaping import escaped
from consensus_lab.language.sentences import counted, tr
from consensus_lab.zookeeper.testing.causes import innermost, is_named, is_wrong_result, loss_behind
from consensus_lab.zookeeper.testing.relay import Exchange, Return
from consensus_lab.zookeeper.testing.user_run import UserRun, of_user
from consensus_lab.zookeeper.wire.opcodes import OpCode

BEFORE, AFTER = 3, 8
"""How many lines of a run's log are shown before the lost answer, and after it."""
MOST_LISTED = 12
"""The longest list of requests, and the most lines of a program's output."""


@dataclass
class Case:
    """A run in which the answer to request `number` was lost. The requests are numbered from 1."""

    number: int
    request: Exchange
    error: BaseException | None
    hung: bool
    allowed: bool  # the error is one that the user allows
    run: UserRun = field(repr=False)
    log: list[Exchange | Return] = field(repr=False)

    @property
    def failed(self) -> bool:
        return self.hung or (self.error is not None and not self.allowed)

    @property
    def unhandled(self) -> bool:
        """Whether ConnectionLoss reached the test. Then nobody has seen a wrong result."""
        return self.error is not None and loss_behind(innermost(self.error)) is not None

    def outcome(self) -> str:
        if self.error is None:
            return tr("hangs")
        error = innermost(self.error)
        return tr("wrong result") if is_wrong_result(error) else type(error).__name__


@dataclass
class Tried:
    """The `requests` of the run without a fault, and the `cases` in which the answer to one of them was lost."""

    requests: list[Exchange]
    cases: list[Case] = field(default_factory=list)
    missed: list[int] = field(default_factory=list)  # the numbers of requests that did not come again
    hidden: list[FrameSummary] = field(default_factory=list)  # lines of other threads that `undisturbed` has spared

    @property
    def all_ended_early(self) -> bool:
        """Whether each run ended with an allowed error. The close of a session comes after the checks, if at all."""
        cases = [case for case in self.cases if case.request.type != OpCode.close_session]
        return bool(cases) and all(case.allowed for case in cases)

    def hidden_lines(self) -> list[str]:
        if not self.hidden:
            return []
        return [
            tr("Not tried, because another thread or task made them while the test was under undisturbed():"),
            *places(list({(frame.filename, frame.lineno): frame for frame in self.hidden}.values())),
            tr("Give the test a client of its own on `zookeeper.hosts`, in place of that block."),
        ]

    @property
    def failures(self) -> list[Case]:
        return [case for case in self.cases if case.failed]

    def __str__(self) -> str:
        lines = [
            tr(
                "Requests: {requests}. Tried: {tried}. Failed: {failed}.",
                requests=len(self.requests),
                tried=len(self.cases),
                failed=len(self.failures),
            )
        ]
        lines += _listed([f"{case.number:>4}  {case.request}: {case.outcome()}" for case in self.failures])
        if allowed := [case.number for case in self.cases if case.allowed]:
            lines.append(tr("Ended early with an allowed error: {numbers}.", numbers=", ".join(map(str, allowed))))
        if self.all_ended_early:
            lines.append(tr("No check has run after a lost answer. Catch the error in the test, and then check."))
        if self.missed:
            lines.append(tr("Not tried, because later runs did not make these requests:"))
            lines += _listed([f"{number:>4}  {self.requests[number - 1]}" for number in self.missed])
        return escaped("\n".join(lines + self.hidden_lines()))


class LostAnswerError(AssertionError):
    """A test failed after a lost answer, or could not be tried. `tried` has the details."""

    __module__ = "consensus_lab.zookeeper.testing"  # where users import it from; pytest prints it before the message

    def __init__(self, message: str, tried: Tried | None = None) -> None:
        super().__init__(escaped(message))
        self.tried = tried or Tried([])


class NotTriedWarning(UserWarning):
    """No run failed, but the answers to some requests were never lost, or no check has followed a loss."""

    __module__ = "consensus_lab.zookeeper.testing"


def worst(tried: Tried) -> Case:
    """The failure to show in full: a wrong result or a hang says more than a ConnectionLoss that nobody caught."""
    return min(tried.failures, key=lambda case: (case.unhandled, case.number))


def report(tried: Tried, time_limit: float, left_out: int) -> str:
    """One failure in full, and all in a line each. `left_out` requests were not tried because a run hung."""
    case = worst(tried)
    title = "the test hangs after request {number}" if case.hung else "the test fails after request {number}"
    lines = [tr(title, number=case.number), "", tr("The server answered this request, but the answer was lost:")]
    lines += [f"    {case.request}", *places([case.request.where] if case.request.where else [])]
    lines += ["", tr("The requests around it, with their answers:"), *_around(case), ""]
    if case.error is None:
        lines += still_waiting(case.run, time_limit)
    else:
        lines += [tr("Then the test failed:"), *places(case.run.frames), *_error_lines(innermost(case.error))]
    lines += [*case.run.timeouts, "", str(tried)]
    if left_out:
        lines.append(tr("Not tried, because the run that hangs could disturb them: {count} more.", count=left_out))
    errors = [innermost(failure.error) for failure in tried.failures if failure.error is not None]
    lines += ["", *dict.fromkeys(line for error in errors for line in _advice(error))]
    lines.append(tr("To run this case alone: lose_each_answer(..., only={number})", number=case.number))
    return "\n".join(lines)


def _advice(error: BaseException) -> Iterator[str]:
    """What to do about an error that goes back to a ConnectionLoss."""
    name = type(error).__name__
    if (loss := loss_behind(error)) is not None:
        if loss is not error:
            yield tr("{error} was raised from a ConnectionLoss, and counts as one.", error=name)
        yield tr("ConnectionLoss reached the test: the program did not handle it. That is not yet a wrong result.")
        yield _how_to_allow(type(loss))
        yield tr("If the request is the test's own, put it under `with zookeeper.undisturbed():`.")
    elif loss_behind(error, implied=True) is not None:
        yield tr("{error} was raised while the program handled a ConnectionLoss.", error=name)
        # An error of Python or an answer of the server is rather the handler's bug, and allow would hide it.
        if type(error).__module__ != "builtins" and not is_named(error, "ZookeeperError"):
            yield _how_to_allow(type(error))


def _how_to_allow(kind: type[BaseException]) -> str:
    """Each client has a ConnectionLoss of its own, so the name alone is not enough."""
    return tr(
        "If the program's caller is meant to handle it, pass allow={error} (`from {module} import {error}`).",
        error=kind.__name__,
        module=kind.__module__.replace("consensus_lab.zookeeper.client.errors", "consensus_lab.zookeeper.client"),
    )


def still_waiting(run: UserRun, time_limit: float) -> list[str]:
    """Where a run hangs, in each of its threads."""
    lines = [tr("After {seconds:g} s (time_limit), the test still waited:", seconds=time_limit), *places(run.frames)]
    if run.handling is not None:
        frames = of_user(traceback.extract_tb(run.handling.__traceback__))
        lines += [tr("This error had led there:"), *places(frames), *_error_lines(run.handling)]
    for name, place in list(run.others.items())[:MOST_LISTED]:
        lines += [tr("The thread {name} was here:", name=name), *places([place])]
    if run.blockers:
        names = ", ".join(run.blockers)
        lines.append(tr("Python cannot exit until these threads end, since they are no daemons: {names}.", names=names))
    return lines


def places(frames: list[FrameSummary]) -> list[str]:
    """``test_visits.py:9: counter += 1`` for each frame."""
    return [
        f"    {_near(frame.filename)}:{frame.lineno}: {frame.line or frame.name}" for frame in frames[-MOST_LISTED:]
    ]


def _near(file: str) -> str:
    with suppress(ValueError, OSError):
        return str(Path(file).relative_to(Path.cwd()))
    return file


def _around(case: Case) -> list[str]:
    """Other clients can be busy meanwhile, so the repeat is shown also if it comes much later."""
    at = case.log.index(case.request)
    later = (n for n, entry in enumerate(case.log) if n > at and isinstance(entry, Exchange))
    repeat = next((n for n in later if case.log[n].repeats(case.request)), at)  # type: ignore[union-attr]
    shown = {*range(at - BEFORE, at + AFTER + 1), repeat}
    lines = []
    for place, entry in enumerate(case.log):
        if place in shown:
            mark = "LOST" if place == at else "AGAIN" if place == repeat else ""
            text = f"{entry} -> {entry.result()}" if isinstance(entry, Exchange) else str(entry)
            lines.append(f"    {mark:<6}{text}")
        elif place == 0 or place - 1 in shown:
            lines.append(f"{'':<10}...")
    return lines


def _error_lines(error: BaseException) -> list[str]:
    lines = "".join(traceback.format_exception_only(error)).splitlines()
    if isinstance(error, subprocess.CalledProcessError):
        for output in filter(None, (error.stdout, error.stderr)):
            text = output.decode("utf-8", "replace") if isinstance(output, bytes) else output
            lines += text.splitlines()[-MOST_LISTED:]
    return [f"    {line}" for line in lines]


def _listed(lines: list[str]) -> list[str]:
    if len(lines) <= MOST_LISTED:
        return lines
    return [*lines[:MOST_LISTED], f"{'':<6}... ({counted(len(lines), 'request')})"]
