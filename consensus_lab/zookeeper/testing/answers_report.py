"""The results of `lose_each_answer`, both as values and as a report for the user."""

import subprocess
import traceback
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from traceback import FrameSummary

from consensus_lab.language.escaping import escaped
from consensus_lab.language.sentences import counted, tr
from consensus_lab.zookeeper.testing.causes import (
    connection_loss_behind,
    has_class_named,
    is_wrong_result,
    most_informative,
)
from consensus_lab.zookeeper.testing.relay import Exchange, Traffic
from consensus_lab.zookeeper.testing.user_run import UserRun, user_frames
from consensus_lab.zookeeper.wire.opcodes import OpCode

# How many lines of a run's log are shown before the lost answer, and after it.
LINES_BEFORE = 3
LINES_AFTER = 8

MAX_LISTED = 12
"""The most lines in any list of a report: of requests, frames, threads, or a program's output."""


@dataclass
class Case:
    """A run in which the answer to request `number` was lost. The requests are numbered from 1."""

    number: int
    request: Exchange
    error: BaseException | None
    hung: bool  # the test did not end within its time limit
    allowed: bool  # the error is one that the user allows
    run: UserRun = field(repr=False)
    log: Traffic = field(repr=False)

    @property
    def failed(self) -> bool:
        """Whether the test hung, or raised an error that the user does not allow."""
        return self.hung or (self.error is not None and not self.allowed)

    @property
    def unhandled(self) -> bool:
        """Whether the test failed only because the program let the ConnectionLoss escape, and not at an assertion."""
        return self.error is not None and connection_loss_behind(most_informative(self.error)) is not None

    def outcome(self) -> str:
        """Say in a word or two how this case has failed."""
        if self.error is None:
            return tr("hangs")
        error = most_informative(self.error)
        return tr("wrong result") if is_wrong_result(error) else type(error).__name__


@dataclass
class Tried:
    """The `requests` of the run without a fault, and the `cases` in which the answer to one of them was lost."""

    requests: list[Exchange]
    cases: list[Case] = field(default_factory=list)
    # The numbers of the requests that could not be tried, because no later run made them again.
    missed: list[int] = field(default_factory=list)
    # The source lines of requests that were not tried, because another thread or task made them while the test was
    # in a block `with undisturbed():`.
    hidden: list[FrameSummary] = field(default_factory=list)

    @property
    def all_ended_early(self) -> bool:
        """Whether every run ended with an allowed error, so that the test's checks never ran after a lost answer.

        Runs that lost the answer to closing a session don't count, because that request comes after the checks.
        """
        cases = [case for case in self.cases if case.request.type != OpCode.close_session]
        return bool(cases) and all(case.allowed for case in cases)

    def hidden_lines(self) -> list[str]:
        """Return the report's lines about the requests that `undisturbed` has kept from being tried, if any."""
        if not self.hidden:
            return []
        frame_by_line = {(frame.filename, frame.lineno): frame for frame in self.hidden}  # to show each line only once
        return [
            tr("Not tried, because another thread or task made them while the test was under undisturbed():"),
            *_frame_lines(list(frame_by_line.values())),
            tr("Give the test a client of its own on `zookeeper.hosts`, in place of that block."),
        ]

    @property
    def failures(self) -> list[Case]:
        return [case for case in self.cases if case.failed]

    def __str__(self) -> str:
        counts = tr(
            "Requests: {requests}. Tried: {tried}. Failed: {failed}.",
            requests=len(self.requests),
            tried=len(self.cases),
            failed=len(self.failures),
        )
        lines = [counts]
        lines += _truncated([f"{case.number:>4}  {case.request}: {case.outcome()}" for case in self.failures])
        allowed_numbers = [str(case.number) for case in self.cases if case.allowed]
        if allowed_numbers:
            lines.append(tr("Ended early with an allowed error: {numbers}.", numbers=", ".join(allowed_numbers)))
        if self.all_ended_early:
            lines.append(tr("No check has run after a lost answer. Catch the error in the test, and then check."))
        if self.missed:
            lines.append(tr("Not tried, because later runs did not make these requests:"))
            lines += _truncated([f"{number:>4}  {self.requests[number - 1]}" for number in self.missed])
        lines += self.hidden_lines()
        return escaped("\n".join(lines))


class LostAnswerError(AssertionError):
    """A test failed after a lost answer, or could not be tried. `tried` has the details."""

    __module__ = "consensus_lab.zookeeper.testing"  # where users import it from; pytest prints it before the message

    def __init__(self, message: str, tried: Tried | None = None) -> None:
        super().__init__(escaped(message))
        self.tried = tried or Tried([])


class NotTriedWarning(UserWarning):
    """No run failed, but the answers to some requests were never lost, or no check has followed a loss."""

    __module__ = "consensus_lab.zookeeper.testing"


def worst_failure(tried: Tried) -> Case:
    """Pick the failed run to show in full.

    A wrong result or a hang is preferred to a ConnectionLoss that the program did not catch. Among equals, the run with
    the lowest request number is picked.
    """
    return min(tried.failures, key=lambda case: (case.unhandled, case.number))  # False sorts before True


def report(tried: Tried, time_limit: float, left_out: int) -> str:
    """Describe one failed run in full, and then list all failed runs.

    `left_out` is the number of requests that were not tried, because the search stops at a run that hangs.
    """
    case = worst_failure(tried)
    title = "the test hangs after request {number}" if case.hung else "the test fails after request {number}"
    lines = [tr(title, number=case.number), ""]

    lines.append(tr("The server answered this request, but the answer was lost:"))
    lines.append(f"    {case.request}")
    if case.request.where:
        lines += _frame_lines([case.request.where])
    lines += ["", tr("The requests around it, with their answers:"), *_log_excerpt(case), ""]

    if case.error is None:
        lines += still_waiting(case.run, time_limit)
    else:
        lines.append(tr("Then the test failed:"))
        lines += _frame_lines(case.run.frames)
        lines += _error_lines(most_informative(case.error))
    lines += case.run.timeouts  # the lines about sessions that have timed out

    lines += ["", str(tried)]
    if left_out:
        lines.append(tr("Not tried, because the run that hangs could disturb them: {count} more.", count=left_out))
    lines += ["", *_advice_for_all(tried.failures)]
    lines.append(tr("To run this case alone: lose_each_answer(..., only={number})", number=case.number))
    return "\n".join(lines)


def _advice_for_all(failures: list[Case]) -> list[str]:
    """Collect the advice for these failures, without repeating a sentence."""
    sentences: list[str] = []
    if any(_stale_indexes(failure) for failure in failures):
        sentences += [
            tr("A STALE read has missed the client's own write, as it can after reconnecting to Apache's ensemble."),
            tr("Call sync before you read to find out whether a write has worked."),
            tr(
                "If the read is inside kazoo's Lock, Semaphore or Election, use the SyncingClient from the page "
                '"The test fixtures".'
            ),
            tr("If the request is the test's own, put it under `with zookeeper.undisturbed():`."),
        ]
    for failure in failures:
        if failure.error is None:
            continue
        for sentence in _advice(most_informative(failure.error)):
            if sentence not in sentences:
                sentences.append(sentence)
    return sentences


def _advice(error: BaseException) -> Iterator[str]:
    """Yield advice on an error that goes back to a ConnectionLoss. There is none for other errors."""
    name = type(error).__name__
    connection_loss = connection_loss_behind(error)
    if connection_loss is not None:
        if connection_loss is not error:
            yield tr("{error} was raised from a ConnectionLoss, and counts as one.", error=name)
        yield tr("ConnectionLoss reached the test: the program did not handle it. That is not yet a wrong result.")
        yield _how_to_allow(type(connection_loss))
        yield tr("If the request is the test's own, put it under `with zookeeper.undisturbed():`.")
    elif connection_loss_behind(error, implicit=True) is not None:
        yield tr("{error} was raised while the program handled a ConnectionLoss.", error=name)
        # Suggest `allow` only for an error class of the program's own. A built-in error, or an error from the server,
        # is probably a bug in the program's `except` block, and allowing it would hide that bug.
        is_built_in = type(error).__module__ == "builtins"
        if not is_built_in and not has_class_named(error, "ZookeeperError"):
            yield _how_to_allow(type(error))


def _how_to_allow(error_class: type[BaseException]) -> str:
    """Return the advice to pass this class as `allow`, with its module: each client has its own ConnectionLoss."""
    # Users import our errors from the package, and not from the module inside it.
    module = error_class.__module__.replace("consensus_lab.zookeeper.client.errors", "consensus_lab.zookeeper.client")
    return tr(
        "If the program's caller is meant to handle it, pass allow={error} (`from {module} import {error}`).",
        error=error_class.__name__,
        module=module,
    )


def still_waiting(run: UserRun, time_limit: float) -> list[str]:
    """Return the lines that show where a run hangs, in each of its threads."""
    lines = [tr("After {seconds:g} s (time_limit), the test still waited:", seconds=time_limit)]
    lines += _frame_lines(run.frames)
    if run.handling is not None:  # the test hangs in an `except` or a `finally`, while it handles this error
        lines.append(tr("This error led to that point:"))
        lines += _frame_lines(user_frames(traceback.extract_tb(run.handling.__traceback__)))
        lines += _error_lines(run.handling)
    for name, frame in list(run.others.items())[:MAX_LISTED]:
        lines.append(tr("The thread {name} was here:", name=name))
        lines += _frame_lines([frame])
    if run.blockers:
        names = ", ".join(run.blockers)
        lines.append(
            tr("Python cannot exit until these threads end, since they are not daemons: {names}.", names=names)
        )
    return lines


def _frame_lines(frames: list[FrameSummary]) -> list[str]:
    """Show each of the innermost frames in a line such as ``test_visits.py:9: counter += 1``."""
    lines = []
    for frame in frames[-MAX_LISTED:]:
        source = frame.line or frame.name
        lines.append(f"    {_relative_path(frame.filename)}:{frame.lineno}: {source}")
    return lines


def _relative_path(file: str) -> str:
    """Shorten the path of a file that is inside the working directory."""
    with suppress(ValueError, OSError):
        return str(Path(file).relative_to(Path.cwd()))
    return file


def _stale_indexes(case: Case) -> list[int]:
    """Return the places in a case's log of the reads that have missed the write whose answer was lost."""
    return [index for index, entry in enumerate(case.log) if isinstance(entry, Exchange) and entry.stale]


def _log_excerpt(case: Case) -> list[str]:
    """Show the traffic around the lost answer, and the client's retry of that request.

    Other clients can be busy meanwhile, so the retry is shown even if it comes much later.
    """
    lost_index = case.log.index(case.request)
    label_by_index = {lost_index: "LOST"} | dict.fromkeys(_stale_indexes(case), "STALE")
    for index in range(lost_index + 1, len(case.log)):
        entry = case.log[index]
        if isinstance(entry, Exchange) and entry.repeats(case.request):
            label_by_index[index] = "AGAIN"
            break
    shown_indexes = {*range(lost_index - LINES_BEFORE, lost_index + LINES_AFTER + 1), *label_by_index}

    lines = []
    for index, entry in enumerate(case.log):
        if index in shown_indexes:
            label = label_by_index.get(index, "")
            text = f"{entry} -> {entry.result()}" if isinstance(entry, Exchange) else str(entry)
            lines.append(f"    {label:<6}{text}")
        elif index == 0 or index - 1 in shown_indexes:  # a gap begins here
            lines.append("          ...")
    return lines


def _error_lines(error: BaseException) -> list[str]:
    """Show an error without its traceback. For a program that has failed, add the end of its output."""
    lines = "".join(traceback.format_exception_only(error)).splitlines()
    if isinstance(error, subprocess.CalledProcessError):
        for output in (error.stdout, error.stderr):
            if output:
                text = output.decode("utf-8", "replace") if isinstance(output, bytes) else output
                lines += text.splitlines()[-MAX_LISTED:]
    return [f"    {line}" for line in lines]


def _truncated(request_lines: list[str]) -> list[str]:
    """Cut off a long list of requests, and say how many it has in all."""
    if len(request_lines) <= MAX_LISTED:
        return request_lines
    total = counted(len(request_lines), "request")
    return [*request_lines[:MAX_LISTED], f"      ... ({total})"]
