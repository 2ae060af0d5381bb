"""Builds a server's classes from a user's, counts the calls of their rules, and ends the process if a rule fails.

A rule that raises or loops may leave a change half done, and a clean shutdown would call more rules. So the process
ends on the spot, as in a power failure, from which a server can recover. Its last line names the user's line of code.
"""

import os
import sys
import threading
import time
import traceback
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from inspect import unwrap
from pathlib import Path
from traceback import FrameSummary
from typing import Any, NoReturn

from consensus_lab.exit_codes import ExitCode
from consensus_lab.kernel import Process
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.kernel.failure import WrongReturn, is_users_file
from consensus_lab.kernel.python_errors import error_text
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.escaping import shortened
from consensus_lab.language.sentences import in_english, tr
from consensus_lab.user_code.joining import join
from consensus_lab.user_code.time_limit import IDLE, PATIENCE, rule_limit, too_long
from consensus_lab.user_code.wrapping import Arguments, Keywords, Method, wrap_rules
from consensus_lab.zookeeper.own_parts import OwnParts
from consensus_lab.zookeeper.quorum.peer import QuorumPeer
from consensus_lab.zookeeper.serve.ensemble.user_rules import server_of
from consensus_lab.zookeeper.serve.errors import BrokenError, ServeError
from consensus_lab.zookeeper.serve.own_rules.counts import counters
from consensus_lab.zookeeper.serve.own_rules.sources import ClassSource, is_peer, load_classes
from consensus_lab.zookeeper.wire.errors import KeeperError

MAY_REFUSE = frozenset({"numbered", "next_version", "grants", "all_or_nothing", "find", "missed", "close_session"})
"""The rules whose callers expect a KeeperError, such as BADVERSION, so that it is no failure of the rule."""


@contextmanager
def watched(sources: Sequence[ClassSource], folder: Path | None) -> Iterator[tuple[type[QuorumPeer], OwnParts]]:
    """Give the block the classes for a server with these rules, whose calls are counted in a file in `folder`.

    The server must run within the block, in a process of its own. Raises BadInput.
    """
    classes = load_classes(sources)
    rules = list(dict.fromkeys(rule for source in sources for rule in source.rules))
    with counters(rules, folder) as counts, rule_limit(roles=(Process, WatchedRule)):
        of_peer: dict[str, memoryview] = {}
        parts: list[type] = []
        for kind, source in zip(classes, sources, strict=True):
            own_counts = {rule: counts[rule] for rule in source.rules}
            if is_peer(kind):
                of_peer |= own_counts
            else:
                parts.append(_with_counts(kind, own_counts))
        # A subclass of `QuorumPeer` takes no shortcut for batches, so its rules see every write.
        peer = _with_counts(server_of(filter(is_peer, classes)), of_peer)
        try:
            yield peer, OwnParts(parts)
        except ServeError, BadInput:
            raise
        except Exception as error:
            problem = f"{type(error).__name__}: {error_text(error)}"
            raise BrokenError(
                f"the server failed with {problem}; has one of your rules returned a wrong value?"
            ) from error


def _with_counts[T](kind: type[T], counts: Mapping[str, memoryview]) -> type[T]:
    """Return a subclass in which a `WatchedRule` makes each call of these rules. `kind` itself may be the library's."""
    subclass = join(kind, ())
    wrap_rules(subclass, {rule: WatchedRule(rule, count).watch for rule, count in counts.items()})
    return subclass


class WatchedRule:
    """One rule of a user's. The time limit applies to the methods of this class, and so to each call of the rule."""

    def __init__(self, name: str, count: memoryview) -> None:
        self._name = name
        self._count = count
        self._main_thread = threading.get_ident()

    def watch(self, rule: Method, arguments: Arguments, keywords: Keywords) -> Any:
        if threading.get_ident() == self._main_thread:
            return self._call(rule, arguments, keywords)
        with self._limit_in_this_thread(rule):
            return self._call(rule, arguments, keywords)

    def _call(self, rule: Method, arguments: Arguments, keywords: Keywords) -> Any:
        self._count[0] += 1
        began = time.monotonic()
        try:
            return rule(*arguments, **keywords)
        except TimeLimit as error:
            if time.monotonic() - began < PATIENCE / 2:
                raise  # This call is short, so the loop is in a rule that keeps calling this one.
            self._stop(rule, self._was_stopped(str(error)), traceback.extract_tb(error.__traceback__)[1:])
        except WrongReturn as error:
            _end_process(f"rule {error}")
        except (Exception, SystemExit) as error:
            if isinstance(error, ServeError) or (isinstance(error, KeeperError) and self._name in MAY_REFUSE):
                raise
            text = shortened(f"{type(error).__name__}: {self._text_of(rule, error, arguments)}")
            with in_english():  # like the whole log; a screen that shows this sentence translates it
                problem = tr("rule {rule} raised {error}", rule=self._name, error=text)
            self._stop(rule, problem, traceback.extract_tb(error.__traceback__)[1:])

    def _text_of(self, rule: Method, error: BaseException, arguments: Sequence[object]) -> str:
        """A server combines many classes under the name of one, so we name the class that has this rule instead."""
        text = error_text(error)
        owner, _, _ = getattr(rule, "__qualname__", "").rpartition(".")
        if owner and arguments and isinstance(error, AttributeError) and error.obj is arguments[0]:
            return text.replace(f"'{type(error.obj).__name__}' object", f"'{owner}' object")
        return text

    @contextmanager
    def _limit_in_this_thread(self, rule: Method) -> Iterator[None]:
        """The usual time limit can interrupt only the main thread, but a server also reads its logs in others."""
        thread = threading.get_ident()

        def stop() -> None:
            frames = traceback.extract_stack(sys._current_frames()[thread])
            self._stop(rule, self._was_stopped(too_long(IDLE)), frames)

        timer = threading.Timer(IDLE, stop)
        timer.start()
        try:
            yield
        finally:
            timer.cancel()

    def _was_stopped(self, reason: str) -> str:
        with in_english():
            return tr("rule {rule} was stopped: {reason}", rule=self._name, reason=reason)

    def _stop(self, rule: Method, problem: str, frames: Sequence[FrameSummary]) -> NoReturn:
        code = unwrap(rule).__code__
        own_frames: list[FrameSummary] = []
        for frame in frames:
            if own_frames and frame.filename == __file__:
                break  # Here this rule calls another one.
            if is_users_file(frame.filename):
                own_frames.append(frame)
        # If the rule has the wrong parameters, none of its lines has run.
        place = own_frames[-1] if own_frames else FrameSummary(code.co_filename, code.co_firstlineno, self._name)
        _end_process(f"{problem} ({place.filename}, line {place.lineno})")


def _end_process(reason: str) -> NoReturn:
    try:
        sys.stdout.flush()  # what the user's rules have printed
        print("consensus-lab:", *reason.splitlines(), file=sys.stderr, flush=True)
    finally:
        os._exit(ExitCode.FAILED)
