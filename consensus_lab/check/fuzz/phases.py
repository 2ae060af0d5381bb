"""Plays a run in three phases, and demands progress after the second and the third:

1. Faults happen, and clients submit requests.
2. All faults are repaired, except that a minority of the servers may stay down. Then nobody may be left waiting.
3. Clients submit new requests, which must be answered as well. After them come the service's last requests, if any.

Without the third phase, a protocol could pass that never gets going again, if it had answered everything before. And
if all servers came back, a protocol could pass that needs every server, so a minority stays down in half of the seeds.
If the cast has groups, that is a minority of each group. Both deadlines are in virtual time, and are therefore the same
on every machine.

The cast's `Service` makes the requests and says who still waits. A cast without a service saves the last third of its
own requests for the time after the repair. In every cast, all goals in `Cast.eventually` must come true.

A cast without a service gets a *plain* run instead, which has only random faults and their repair. The exception is a
run with *aimed* faults, which strike at a vulnerable moment and not at random.
"""

import typing
from collections import Counter
from collections.abc import Callable, Container, Mapping, Sequence
from contextlib import closing
from dataclasses import replace
from math import inf
from typing import Any, NamedTuple

from consensus_lab.check.fuzz.aimed import Nemesis
from consensus_lab.check.fuzz.fault_profile import CALM, FAULT_SCRIPTS
from consensus_lab.check.fuzz.faults import shuffled, start_faults
from consensus_lab.check.fuzz.nodes import Event, StepResult
from consensus_lab.check.fuzz.plots import BuiltInScripts, Directed, Director
from consensus_lab.check.fuzz.schedules import LONG_PATIENCE, SeedPlan
from consensus_lab.check.fuzz.simulation import SIDE_EFFECT, FuzzRun
from consensus_lab.check.incremental import InvariantViolated
from consensus_lab.kernel import CLIENT, Address, Cast, Decision, Process, View, Violation
from consensus_lab.kernel.client import Call, verb_and_arguments
from consensus_lab.kernel.service import Asked, Service, Waiting, stall
from consensus_lab.kernel.trace import SECOND
from consensus_lab.sim.machine import microseconds

MOST_TIME_WITH_FAULTS = 10 * SECOND
"""How long faults may happen in a plain run."""
MOST_EVENTS_TO_CONVERGE = 4_000
"""A plain run must reach its goals within this many events after the repair."""
REQUESTS_WITH_FAULTS = 40
"""The maximum number of new requests while faults happen."""
REQUESTS_AFTER_REPAIR = 2
"""The number of new requests in the last phase."""
MAX_REQUEST_DRAWS = 20
"""How many random requests are tried when a fault script needs a read or a write."""
POLL_INTERVAL = 50_000
"""The microseconds between two checks of who still waits. Each check is slow, because it reads all decisions."""


class Stalled(InvariantViolated):
    """A run made no progress, although its faults were over."""

    def __init__(
        self, violation: Violation, repaired: int, down: Sequence[Address], seconds: float, flooded: bool
    ) -> None:
        super().__init__(violation, repaired)  # `repaired` is the number of recorded steps before the faults ended
        self.down = tuple(down)  # the servers that were kept down
        self.seconds = seconds  # for how long the run waited for progress
        self.flooded = flooded  # whether the limit of events ended the wait, and not the deadline
        self.sent: Counter[str] = Counter()  # the messages between servers since the repair, by class name


class Costs(NamedTuple):
    """What it costs to serve some requests one after the other, without faults and after a warm-up request."""

    requests: int
    messages: int  # messages between servers, including heartbeats
    forced: int  # forced records
    seconds: float  # virtual time
    idle: int  # messages between servers in one second without requests
    kinds: Mapping[str, int]  # `messages`, broken down by class name


class ServiceView(NamedTuple):
    """The facts about a run from which a `Service` works out who still waits for an answer."""

    cast: Cast
    decisions: Sequence[Decision]
    chronicle: Sequence[Decision]  # the decisions in the order of time
    processes: Mapping[Address, Process]

    # With these two methods of a `View`, the adversary's searches can also ask whether a history is linearizable.

    def chronicle_up_to(self, commute: object) -> Sequence[Decision]:
        return self.chronicle

    def derive[T](self, work_out: Callable[..., T], *about: object) -> T:
        return work_out(self, *about)


# -- plain runs --------------------------------------------------------------------------------------------------------


def play_plainly(run: FuzzRun, steps: int, most_pending: float = inf) -> None:
    """Play `steps` events with random faults. If the cast has liveness goals, repair all faults and wait for these.

    The wait also ends when more than `most_pending` messages and writes are under way. Raises InvariantViolated or
    RuleRaised if the run fails.
    """
    with closing(run):
        start_faults(run)
        run.play_until(MOST_TIME_WITH_FAULTS, steps)
        if run.cast.eventually:
            _converge(run, most_pending)
        run.monitor.check_postponed()  # the invariants that are checked only at the end of a run


def _converge(run: FuzzRun, most_pending: float) -> None:
    """Repair all faults, and play on until all liveness goals hold at once. Raises InvariantViolated otherwise."""
    choices_before_repair = len(run.trail or ())
    run.repair()
    last_write_time = run.last_write_time()
    deadline = run.now + microseconds(LONG_PATIENCE)
    event_limit = run.events + MOST_EVENTS_TO_CONVERGE
    hard_event_limit = run.events + 5 * MOST_EVENTS_TO_CONVERGE

    monitor = run.monitor
    monitor.expect_the_end()  # from here on, each check lists the goals that do not hold in `monitor.missing`
    monitor.check()
    while monitor.missing and run.events < event_limit and run.pending <= most_pending:
        has_played_an_event = run.advance(deadline)
        if not has_played_an_event:
            break
        # A slow disk may need a minute for a write that began before the repair, and its node must wait for that. So
        # the event limit moves forward until the last such write has ended. It never moves beyond the hard limit,
        # because a timer of zero duration could fire forever without advancing the clock.
        if run.now <= last_write_time:
            event_limit = min(run.events + MOST_EVENTS_TO_CONVERGE, hard_event_limit)
    if monitor.missing:
        first_missing_goal = monitor.missing[min(monitor.missing)]  # the keys are the goals' positions in the cast
        raise InvariantViolated(first_missing_goal, choices_before_repair)


# -- runs in phases ----------------------------------------------------------------------------------------------------


class Phases:
    """Leads one run through its phases: faults, repair and new requests."""

    def __init__(self, run: FuzzRun, plan: SeedPlan) -> None:
        self.run = run
        self.schedule = plan.schedule
        self.plan = plan
        self.service = run.cast.service or Service()
        self._requests: list[tuple[Address, Any]] = list(run.cast.requests)  # all so far, each with its receiver
        self._last_request_number = len(run.cast.requests)
        self._choices_before_repair = 0
        self._message_counts: Counter[str] = Counter()  # messages between servers after the repair, by class name
        # `_who_waits` caches the service's last answer, together with the situation for which it holds.
        self._cached_situation: object = None
        self._cached_waiting: Sequence[Waiting] = ()

    def play(self) -> None:
        """Play all phases. Raises Stalled, another InvariantViolated, or RuleRaised if the run fails."""
        with closing(self.run):
            self._play_with_faults()
            self._repair()
            self._await_progress()

            has_new_requests = False
            for _ in range(REQUESTS_AFTER_REPAIR):
                if self._try_new_request():
                    has_new_requests = True
            if has_new_requests:
                self._await_progress()

            last_requests = self.service.last_requests(self.run.cast)
            if last_requests:
                self._submit_new(last_requests)
                self._await_progress()
            self.run.monitor.check_postponed()  # the invariants that are checked only at the end of a run

    def costs(self, requests: int) -> Costs:
        """Serve this many requests one by one without faults, and count what they cost.

        If the service cannot make new requests, the result describes the cast's own requests, from the run's start.
        """
        with closing(self.run) as run:
            self._repair()
            self._await_progress(poll_interval=0)  # checks continually, so that the measured time is exact
            if self._try_new_request():
                # That request was the warm-up, which may have paid for an election. Counting begins when it is served.
                self._await_progress(poll_interval=0)
                forced_before = run.forced_records
                start_time = run.now
                served, message_counts = self._serve_one_by_one(requests)
            else:
                forced_before = 0
                start_time = 0
                served = len(run.cast.requests)
                message_counts = self._message_counts
            forced = run.forced_records - forced_before
            seconds = (run.now - start_time) / SECOND

            # The last request may still cause messages in the first idle second, so only the second one is counted.
            self._idle_for_a_second()
            idle_messages = self._idle_for_a_second()
            run.monitor.check_postponed()
            messages_by_class = dict(message_counts.most_common())
            return Costs(served, message_counts.total(), forced, seconds, idle_messages, messages_by_class)

    def _serve_one_by_one(self, requests: int) -> tuple[int, Counter[str]]:
        """Serve up to this many new requests. Return how many were served, and the messages between servers."""
        served = 0
        total_counts: Counter[str] = Counter()
        while served < requests and self._try_new_request():
            self._message_counts = Counter()
            self._await_progress(poll_interval=0)
            total_counts += self._message_counts
            served += 1
        return served, total_counts

    def _idle_for_a_second(self) -> int:
        """Play one second without new requests. Return the number of messages between servers in that second."""
        run = self.run
        self._message_counts = Counter()
        end_time = run.now + SECOND
        run.play_until(end_time, run.events + self.schedule.most_events)
        run.now = end_time
        return self._message_counts.total()

    # -- the phases ----------------------------------------------------------------------------------------------------

    def _play_with_faults(self) -> None:
        """Play the first phase, with a grader's fault script, a built-in fault script, or random faults."""
        run = self.run
        plan = self.plan
        if isinstance(self.schedule, Directed):  # the schedule brings its own fault script
            director = Director(run, self._submit_new)  # the script injects faults and requests through this object
            fault_script = self.schedule.plot(director)  # `plot` is the function that makes the script
            director.play(fault_script, self.schedule.most_events, self.schedule.election)
            return

        # The nemesis watches the servers' steps, and injects aimed faults at vulnerable moments.
        nemesis = Nemesis(run, plan.strike_probability)
        script_kinds = [kind for kind in plan.profile.kinds if kind in FAULT_SCRIPTS]
        if script_kinds:
            script_kind = script_kinds[run.random_below(len(script_kinds))]
            scripts = BuiltInScripts(nemesis, script_kind, self._submit_new, self._request_read_or_write)
            scripts.play_own(self.schedule)  # plays the built-in script of this kind
            return

        has_aimed_faults = bool(nemesis.kinds)
        run.watch = nemesis.on_step if has_aimed_faults else None
        start_faults(run)
        run.schedule(self._keep_requesting, REQUESTS_WITH_FAULTS, after=run.random_below(plan.request_gap))
        # `steps` is an optional, earlier end of the faults.
        event_limit = self.schedule.steps or self.schedule.most_events
        run.play_until(plan.duration, event_limit)
        if run.events < event_limit:
            # The time is up, but the clock still shows the time of the last event.
            run.now = max(run.now, plan.duration)
        nemesis.stop()

    def _repair(self) -> None:
        """End all faults, except that a minority may stay down. Then submit the requests that were held back."""
        run = self.run
        self._choices_before_repair = len(run.trail or ())
        if self.plan.loses_a_minority:  # otherwise a fault script may have chosen which servers stay down
            run.kept_down = self._choose_minority()
        # CALM is the profile without faults. The `ranks` are kept, which say whose timers always fire first. A livelock
        # that depends on that order then continues, and is noticed.
        run.repair(replace(CALM, ranks=run.profile.ranks))
        for server in run.kept_down:
            if run.is_up(server):
                run.crash(server, SIDE_EFFECT)  # it merely follows from the plan, and is no fault of its own
                run.monitor.check()

        run.watch = self._count_messages  # called for every step from here on
        for request in run.late_requests:
            run.schedule(FuzzRun.submit, request, after=0)
        retry_seconds = self.service.retry  # 0 if requests are never resubmitted
        if retry_seconds:
            run.schedule(self._keep_retrying, microseconds(retry_seconds), after=0)

    def _choose_minority(self) -> list[Address]:
        """Choose a random minority of maximum size in each group, or else among all servers, to keep down.

        The receivers of held-back requests must stay up.
        """
        run = self.run
        needed_servers = {request.to for request in run.late_requests}
        minority: list[Address] = []
        for cluster in run.cast.clusters:
            candidates = [server for server in shuffled(cluster, run) if server not in needed_servers]
            minority_size = (len(cluster) - 1) // 2
            minority += candidates[:minority_size]
        return minority

    def _await_progress(self, poll_interval: int = POLL_INTERVAL) -> None:
        """Play until nobody waits and all goals hold. Raises Stalled if the time or the events run out first."""
        run = self.run
        start_time = run.now
        patience = self.schedule.patience_with(run.cast)
        deadline = run.last_write_time() + microseconds(patience)
        event_limit = run.events + self.schedule.most_events
        if not run.cast.service:
            # Checking only now and then is enough for answers to clients, because an answer is never taken back. A cast
            # without a service has other goals, which may hold only for a moment, so we check all the time.
            poll_interval = 0

        run.play_until(run.now, event_limit)  # the events that have waited for the repair are due now
        while True:
            violation = self._missing_progress()
            if violation is None:
                return
            next_event_time = run.next_due()
            is_flooded = run.events >= event_limit
            if next_event_time is None or next_event_time > deadline or is_flooded:
                seconds = (run.now - start_time) / SECOND if is_flooded else patience
                down = sorted(run.kept_down)
                stalled = Stalled(violation, self._choices_before_repair, down, seconds, flooded=is_flooded)
                stalled.sent = self._message_counts
                raise stalled
            run.play_until(min(next_event_time + poll_interval, deadline), event_limit)

    def _missing_progress(self) -> Violation | None:
        """Return a violation that says who still waits, or else the first goal that does not hold, or else None."""
        waiting = self._who_waits()
        if waiting:
            return stall(waiting, self.service)
        return self.run.monitor.unfulfilled()

    def _count_messages(self, sender: Address, event: Event, step: StepResult) -> None:
        """Count the messages that a server has sent to other servers in this step."""
        servers = self.run.servers
        if sender not in servers:
            return
        for delivery in step.sent:
            if delivery.to in servers and delivery.to != sender:
                self._message_counts[type(delivery.message).__name__] += 1

    # -- requests ------------------------------------------------------------------------------------------------------

    def _service_view(self) -> View:
        """Show the run to the service, which reads only the cast, the decisions and the processes that are up."""
        run = self.run
        processes = {address: state.process for address, state in run.states.items() if state.process is not None}
        # `run.chronicle` has all decisions in the order of time, so it serves for both fields.
        view = ServiceView(run.cast, decisions=run.chronicle, chronicle=run.chronicle, processes=processes)
        return typing.cast(View, view)

    def _who_waits(self) -> Sequence[Waiting]:
        """Return the nodes that wait for an answer. The service is asked again only if its answer could differ."""
        run = self.run
        is_down = [state.process is None for state in run.states.values()]
        decisions_id = run.decisions.number  # changes with every new decision
        situation = (decisions_id, len(self._requests), is_down)
        if situation != self._cached_situation:
            self._cached_waiting = self.service.waiting(self._service_view(), self._requests)
            self._cached_situation = situation
        return self._cached_waiting

    def _busy_clients(self) -> set[Address]:
        """Return the clients that still wait for an answer."""
        waiting_nodes = {node for node, _ in self._who_waits()}
        return waiting_nodes.intersection(self.run.cast.clients)

    def _keep_requesting(self, run: FuzzRun, requests_left: int) -> None:
        """Try to submit a new request, and schedule the next attempt, for as long as faults happen."""
        if not run.faults_enabled or not requests_left:
            return
        # A busy client gets no further request, because a queue of them would only prolong the end of the run.
        busy_clients = self._busy_clients() if run.cast.clients else ()
        if self._try_new_request(busy_clients):
            requests_left -= 1
        gap = 1 + run.random_below(2 * self.plan.request_gap)  # on average, that is about `request_gap`
        run.schedule(self._keep_requesting, requests_left, after=gap)

    def _request_read_or_write(self, wants_read: bool) -> None:
        """Submit a read or a write for a fault script. The service draws its requests at random, so try several."""
        busy_clients = self._busy_clients()
        if not self.run.faults_enabled:
            return
        for _ in range(MAX_REQUEST_DRAWS):
            if self._try_new_request(busy_clients, wants_read):
                return

    def _try_new_request(self, busy_clients: Container[Address] = (), wants_read: bool | None = None) -> bool:
        """Let the service draw its next request, and submit it if it is suitable. Return whether it was submitted.

        `wants_read` is True if only a read is suitable, False if only a write is, and None if both are.
        """
        submissions = self.service.request(self.run.cast, self._last_request_number + 1, self.run.random_below)
        is_read = any(_is_read(request) for _, request in submissions)
        if not submissions:
            return False
        if any(receiver in busy_clients for receiver, _ in submissions):
            return False
        if wants_read is not None and wants_read != is_read:
            return False
        self._submit_new(submissions)
        return True

    def _submit_new(self, submissions: Asked) -> None:
        """Submit one new request, which may be addressed to several nodes, and remember that it needs an answer."""
        self._last_request_number += 1
        self._requests += submissions
        self._submit(submissions)

    def _keep_retrying(self, run: FuzzRun, interval: int) -> None:
        """Resubmit the requests that the service may have lost, and do so again after each interval."""
        lost_requests = self.service.again(self._service_view(), self._requests)
        self._submit(lost_requests)
        run.schedule(self._keep_retrying, interval, after=interval)

    def _submit(self, submissions: Asked) -> None:
        """Hand requests to their nodes.

        If the service retries requests, one is lost when its node is down or paused, and sometimes at random. Otherwise
        a request is deferred until its node is back.
        """
        run = self.run
        for receiver, request in submissions:
            if self.service.retry:
                loss_probability = run.profile.unheard  # on the same scale as `random_bits`
                is_lost = receiver in run.absent or run.random_bits() < loss_probability
                if is_lost:
                    continue
            run.submit(run.engine.delivery(CLIENT, receiver, request))
            # If the receiver is down, `submit` puts the request into the run's queue under the number `current_entry`.
            # Two events must not have the same number. So we reset it to 0, which makes `submit` take a new one.
            run.current_entry = 0
            run.monitor.check()


def _is_read(request: object) -> bool:
    """Whether a request is a client's call of the operation "get"."""
    if not isinstance(request, Call):
        return False
    verb, _ = verb_and_arguments(request.operation)
    return verb == "get"
