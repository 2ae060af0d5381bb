"""Runs a user's test once for each of its requests, and loses the answer to that request.

The first run has no fault, and gives the list of requests. A later run need not make the same list: threads take turns
in another order, and paths contain random names. So a request is not recognized by its place in the list, but by its
shape, which is its operation and its paths, and by how many requests of that shape came before it.

Which names are random is learned on the way. Suppose that the first run creates /jobs/a81f, and the second /jobs/07c3.
The second run never makes the wanted request, so it is another run without a fault, and it shows that "a81f" is random.
From then on, the shape of that request is "create /jobs/<any random name>".

If all these runs pass, each write after which the client has read without `sync` gets one more run, with stale reads.
"""

import logging
import warnings
from collections.abc import Callable, Iterable, Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext
from typing import TYPE_CHECKING

from consensus_lab.language.catalogue import ENGLISH, speaking, wanted
from consensus_lab.language.sentences import language, tr
from consensus_lab.zookeeper.testing.answers_report import (
    MAX_LISTED,
    Case,
    LostAnswerError,
    NotTriedWarning,
    Tried,
    report,
    still_waiting,
    worst_failure,
)
from consensus_lab.zookeeper.testing.causes import causes, is_skip, most_informative, timeouts_in
from consensus_lab.zookeeper.testing.lagging import READS
from consensus_lab.zookeeper.testing.relay import Exchange, Relay, Traffic
from consensus_lab.zookeeper.testing.user_run import Test, UserRun, kazoo_clients
from consensus_lab.zookeeper.wire.opcodes import OpCode

if TYPE_CHECKING:
    from consensus_lab.zookeeper.testing.servers import Servers

__tracebackhide__ = True  # pytest shows the user's frames, not these

ATTEMPTS = 3
"""How many runs may pass without the wanted request before it counts as not tried."""

EXPECTED_WARNINGS = ("Connection dropped", "Transition to CONNECTING", "Session has expired")
"""What kazoo logs in each run that loses an answer, and after each reset."""

Errors = type[BaseException] | tuple[type[BaseException], ...]


def lose_each_answer(
    servers: Servers, test: Test, only: int | Iterable[int] | None, allow: Errors, time_limit: float, max_requests: int
) -> Tried:
    """Implement `Servers.lose_each_answer`, which describes the arguments."""
    # A user who asks for a single case is debugging it, and may want kazoo's whole log.
    log_filter: AbstractContextManager[None] = nullcontext() if isinstance(only, int) else _quiet_kazoo()
    with _users_language(), log_filter:
        _check_arguments(test, allow, time_limit)
        if servers._relay is not None:  # the relay is the proxy that loses answers, and exists only during a run
            raise RuntimeError(tr("lose_each_answer is already running: call it outside the test that it runs"))
        return LostAnswerSearch(servers, test, allow, time_limit).try_requests(only, max_requests)


class LostAnswerSearch:
    """The state of one call of `lose_each_answer`, which searches for an answer whose loss makes the test fail."""

    def __init__(self, servers: Servers, test: Test, allow: Errors, time_limit: float) -> None:
        self._servers = servers
        self._test = test
        self._allow = allow
        self._time_limit = time_limit
        self._tried = Tried([])
        # The parts of paths, such as "jobs" in /jobs/a81f, that every run without a fault has used. All other parts are
        # taken to be random.
        self._stable_names: set[str] = set()
        # Each run begins with a reset, which removes the sessions and nodes that the caller has prepared. Remember
        # them, so that the report can name that as a likely reason if the test fails.
        self._had_sessions = servers._has_sessions()
        self._prepared_nodes = servers._top_nodes()
        self._callers_clients = kazoo_clients()  # they existed before this call, so it must not stop them

    def try_requests(self, only: int | Iterable[int] | None, max_requests: int) -> Tried:
        """Lose the answer to each chosen request, in a run of its own. Raises LostAnswerError if any run fails."""
        tried = self._list_requests()
        numbers = _numbers_to_try(tried, only, max_requests)
        for tried_count, number in enumerate(numbers, start=1):
            case = self._lose_answer_to(number)
            if case is None:  # no later run has made this request again
                tried.missed.append(number)
                continue
            tried.cases.append(case)
            if case.hung:  # a thread cannot be ended from outside, and it could disturb the later runs
                raise LostAnswerError(report(tried, self._time_limit, left_out=len(numbers) - tried_count), tried)

        if not tried.failures:
            self._try_stale_reads()
        if tried.failures:
            # A test that fails whenever it is run again says nothing about lost answers, so rule that out first.
            self._run_without_fault(is_first=False)
            # A user who asks for a single case is debugging it, and gets the traceback of its error, too.
            is_single_case = only is not None and len(numbers) == 1
            cause = worst_failure(tried).error if is_single_case else None
            raise LostAnswerError(report(tried, self._time_limit, left_out=0), tried) from cause
        if not tried.cases:
            raise LostAnswerError(tr("no answer was lost, so nothing was tested") + f"\n{tried}", tried)
        # No run has failed. Warn if some requests could not be tried (`missed` and `hidden`), or if no check has run
        # after a lost answer.
        if tried.missed or tried.hidden or tried.all_ended_early:
            warnings.warn(NotTriedWarning(str(tried)), stacklevel=4)  # level 4 is the user's call
        return tried

    def _list_requests(self) -> Tried:
        """Run the test without a fault, to learn which requests it makes."""
        log = self._run_without_fault(is_first=True)
        self._tried = Tried(_candidates(log))
        for exchange in _exchanges(log):
            # Collect the requests that other threads made while the test was in `undisturbed`. They cannot be tried.
            self._tried.hidden.extend(exchange.background)
        self._stable_names = _names_in_paths(log)  # at first, no part of a path is taken to be random
        _demand_requests(self._tried, log)  # raises an error if the test has made none
        return self._tried

    def _try_stale_reads(self) -> None:
        """Repeat with stale reads each case in which they are possible. A run that fails replaces its case."""
        tried = self._tried
        for index, case in enumerate(tried.cases):
            if not _reads_after_lost_write(case):
                continue
            stale_case = self._lose_answer_to(case.number, stale_reads=True)
            if stale_case is None:
                tried.missed.append(case.number)
            elif stale_case.failed:
                tried.cases[index] = stale_case
                if stale_case.hung:
                    left_out = sum(map(_reads_after_lost_write, tried.cases[index + 1 :]))
                    raise LostAnswerError(report(tried, self._time_limit, left_out), tried)

    def _lose_answer_to(self, number: int, stale_reads: bool = False) -> Case | None:
        """Run the test, lose the answer to the request with this number, and return the outcome.

        A run may not make that request, for example because its paths have random names. Return None if that happens in
        all attempts.
        """
        for _ in range(ATTEMPTS):
            run, log = self._run(self._recognizer(number), stale_reads)
            for request in _candidates(log):
                if request.lost:
                    return Case(number, request, run.error, run.hung, self._is_allowed(run.error), run, log)
            # The request did not come, so no answer was lost and the test must have passed. A part of a path that this
            # run has not used is random, so the next attempt will accept any name in its place.
            self._demand_pass(run, is_first=False)
            self._stable_names &= _names_in_paths(log)
        return None

    def _is_allowed(self, error: BaseException | None) -> bool:
        """Return whether the user allows this error, or an error that it was raised from."""
        if error is None:
            return False
        return any(isinstance(cause, self._allow) for cause in causes(most_informative(error)))

    def _recognizer(self, number: int) -> Callable[[Exchange], bool]:
        """Return a function that is shown a run's requests in order, and returns True for the one with this number.

        Another run may order its requests differently. So a request is recognized by its *shape*, which is its
        operation and its paths without random names, and by a count: for example, as the second "delete /jobs/*".
        """
        shapes = [request.shape(self._stable_names) for request in self._tried.requests[:number]]
        wanted_shape = shapes[-1]
        wanted_occurrence = shapes.count(wanted_shape)
        occurrences = 0

        def is_wanted(request: Exchange) -> bool:
            nonlocal occurrences
            if request.shape(self._stable_names) != wanted_shape:
                return False
            occurrences += 1
            return occurrences == wanted_occurrence

        return is_wanted

    def _run_without_fault(self, is_first: bool) -> Traffic:
        """Run the test without losing an answer, and return its requests. If the test fails, raise its error."""
        run, log = self._run(should_lose=lambda request: False)
        self._demand_pass(run, is_first)
        return log

    def _demand_pass(self, run: UserRun, is_first: bool) -> None:
        """If a run has failed although no answer was lost, raise its error, with a note on the likely reasons."""
        if not run.failed:
            return
        if run.error is not None and is_skip(run.error):
            raise run.error

        notes = [tr("No answer was lost in this run: the test fails without any fault.")]
        if not is_first:
            notes.append(tr("Its first run passed. Does it depend on timing, or keep something from run to run?"))
        if self._had_sessions:
            notes.append(tr("lose_each_answer has ended the sessions that were open: make clients inside the test."))
        if is_first and self._prepared_nodes:
            paths = ", ".join(self._prepared_nodes[:MAX_LISTED])
            if len(self._prepared_nodes) > MAX_LISTED:
                paths += ", ..."
            emptied = "lose_each_answer has emptied the tree, which had {paths}: create nodes inside the test."
            notes.append(tr(emptied, paths=paths))
        notes += run.timeouts

        if run.error is None:  # the run hangs
            raise LostAnswerError("\n".join(notes + still_waiting(run, self._time_limit)), self._tried)
        run.error.add_note("\n".join(notes))
        raise run.error

    def _run(self, should_lose: Callable[[Exchange], bool], stale_reads: bool = False) -> tuple[UserRun, Traffic]:
        """Reset the servers, and run the test once through a new relay. Return the run, and the traffic that it had."""
        self._servers.reset()
        with Relay(self._servers.hosts, should_lose, stale_reads) as relay:
            run = UserRun(self._test, relay.hosts)
            # With these two functions, the relay finds the user's source lines that have made a request.
            relay.find_waiting_line = run.where
            relay.find_background_lines = run.besides
            self._servers._relay = relay
            try:
                run.run(self._time_limit)
                if run.failed:
                    run.timeouts = timeouts_in(self._servers.log)  # a session that timed out may explain the failure
            finally:
                self._servers._relay = None
                relay.test_is_over = True
                log = list(relay.log)
                self._clean_up(run, relay, log)
        return run, log

    def _clean_up(self, run: UserRun, relay: Relay, log: Traffic) -> None:
        """Stop the clients that a run may have left behind, whether they use the relay or the servers' own ports."""
        closed_clients = {exchange.client for exchange in _exchanges(log) if exchange.type == OpCode.close_session}
        has_unclosed_clients = len(closed_clients) < len(relay.client_numbers)
        server_ports = [int(host.rpartition(":")[2]) for host in self._servers.hosts.split(",")]
        clients_left = run.failed or has_unclosed_clients or self._servers._has_sessions()
        run.clean_up([*relay.ports, *server_ports], clients_left, spared=self._callers_clients)


def _exchanges(log: Traffic) -> list[Exchange]:
    return [entry for entry in log if isinstance(entry, Exchange)]


def _candidates(log: Traffic) -> list[Exchange]:
    """Return the requests whose answers may be lost."""
    return [exchange for exchange in _exchanges(log) if exchange.candidate]


def _reads_after_lost_write(case: Case) -> bool:
    """Return whether a write has lost its answer, and the next request of its client is a read by the program."""
    requests = [request for request in _exchanges(case.log) if request.client == case.request.client]
    later = requests[requests.index(case.request) + 1 :]
    return case.request.has_written() and bool(later) and later[0].type in READS and later[0].candidate


def _names_in_paths(log: Traffic) -> set[str]:
    """Return the components of the paths in all requests whose answers may be lost."""
    names: set[str] = set()
    for request in _candidates(log):
        for path in request.paths:
            names.update(path.split("/"))
    return names


def _demand_requests(tried: Tried, log: Traffic) -> None:
    """Raise LostAnswerError, with the likely reason, if the test has made no request except closing its session."""
    if any(request.type != OpCode.close_session for request in tried.requests):
        return
    problem = tr("the test made no request, so no answer could be lost")
    if tried.hidden:  # other threads have made requests, but only while the test was in `undisturbed`
        advice = tried.hidden_lines()
    elif any(exchange.type != OpCode.close_session for exchange in _exchanges(log)):
        advice = [tr("Those under undisturbed() do not count. Move the program's requests out of that block.")]
    else:
        advice = [tr("Connect to the `hosts` that the test is given, not to `zookeeper.hosts`.")]
    raise LostAnswerError("\n".join([problem, *advice]), tried)


def _numbers_to_try(tried: Tried, only: int | Iterable[int] | None, max_requests: int) -> list[int]:
    """Return the numbers of the requests to try. Like a slice, a range may reach past the last request."""
    total = len(tried.requests)
    if only is None:
        if total > max_requests:
            problem = tr("the test makes {total} requests, and each takes a run of its own", total=total)
            advice = tr("Pass max_requests={total}, or try a part, such as only=range(1, 51).", total=total)
            raise LostAnswerError(f"{problem}\n{advice}", tried)
        return list(range(1, total + 1))

    if isinstance(only, range):
        numbers = list(range(only.start, min(only.stop, total + 1), only.step))
    elif isinstance(only, Iterable):
        numbers = list(only)
    else:
        numbers = [only]
    if not numbers or not all(isinstance(number, int) and 1 <= number <= total for number in numbers):
        raise ValueError(tr("only={only!r}: the test's requests have the numbers 1 to {total}", only=only, total=total))
    return sorted(set(numbers))


def _check_arguments(test: object, allow: object, time_limit: object) -> None:
    if not callable(test):
        raise TypeError(tr("pass the function itself, without calling it: lose_each_answer(test)"))
    allowed_classes = allow if isinstance(allow, tuple) else (allow,)
    if not all(isinstance(allowed, type) and issubclass(allowed, BaseException) for allowed in allowed_classes):
        raise TypeError(tr("allow takes an exception class or a tuple of them, such as allow=ConnectionLoss"))
    if issubclass(AssertionError, allowed_classes):
        raise ValueError(tr("this allow would let a failed assertion pass: name the error, as in allow=ConnectionLoss"))
    if not isinstance(time_limit, int | float) or not time_limit > 0:
        raise ValueError(tr("time_limit takes the seconds that one run may take, such as time_limit=60"))


@contextmanager
def _quiet_kazoo() -> Iterator[None]:
    """Hide the warnings that kazoo logs in every run. pytest would print so many that the report scrolls away."""

    def is_unexpected(record: logging.LogRecord) -> bool:
        return not str(record.msg).startswith(EXPECTED_WARNINGS)

    logger = logging.getLogger("kazoo.client")
    logger.addFilter(is_unexpected)
    try:
        yield
    finally:
        logger.removeFilter(is_unexpected)


def _users_language() -> AbstractContextManager[None]:
    """Switch to the language that the user wants. Our commands do that when they start, but none runs in a test."""
    if language() == ENGLISH and wanted() != ENGLISH:
        return speaking(wanted())
    return nullcontext()
