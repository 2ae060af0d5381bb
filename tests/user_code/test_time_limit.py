"""How long somebody's own rule may run."""

import gc
import itertools
import math
import sys
from threading import Event
from types import SimpleNamespace

import pytest

from consensus_lab.kernel import Context
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.protocols import two_phase_commit
from consensus_lab.protocols.two_phase_commit.coordinator import Coordinator
from consensus_lab.protocols.two_phase_commit.messages import Yes
from consensus_lab.sim import RuleFailed, World
from consensus_lab.sim.pickers import Seeded, steps_of
from consensus_lab.user_code import time_limit
from consensus_lab.user_code.time_limit import rule_limit, ticking_by_thread


class Endless(Coordinator):
    def count_vote(self, yes: Yes, ctx: Context) -> None:
        while True:
            pass


class Waiting(Coordinator):
    def count_vote(self, yes: Yes, ctx: Context) -> None:
        Event().wait()


def stopped(endless: set[str], coordinator: type = Endless) -> str:
    """How it is told that this coordinator was stopped."""
    world = World.of(two_phase_commit.cast(2, coordinator=coordinator))
    with rule_limit(endless), pytest.raises(RuleFailed) as failure:
        list(steps_of(world, Seeded(1), steps=100))
    assert failure.value.never_ends
    return str(failure.value)


@pytest.mark.long
def test_a_rule_that_was_stopped_before_is_not_waited_for_as_long_again(monkeypatch: pytest.MonkeyPatch) -> None:
    """A lesson has many tests, and each of them may meet it."""
    monkeypatch.setattr(time_limit, "PATIENCE", 0.3)
    met: set[str] = set()
    assert "it ran for 0.3 seconds" in stopped(met)
    assert "it ran for 0.03 seconds" in stopped(met)
    assert "it ran for 0.3 seconds" in stopped(set())


def test_a_rule_that_waited_before_is_not_waited_for_as_long_again(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(time_limit, "IDLE", 0.5)
    met: set[str] = set()
    assert "it waited for 0.5 seconds" in stopped(met, Waiting)
    assert "it waited for 0.1 seconds" in stopped(met, Waiting)


def test_code_that_waits_is_stopped_though_it_uses_no_processor_time(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(time_limit, "IDLE", 0.2)
    with pytest.raises(TimeLimit, match=r"it waited for 0\.2 seconds; does it sleep"), rule_limit(in_all=1):
        Event().wait()


def test_only_rules_and_limited_blocks_are_stopped(monkeypatch: pytest.MonkeyPatch) -> None:
    """A command that waits for other processes has neither."""
    monkeypatch.setattr(time_limit.time, "process_time", lambda: 0.0)
    watch = time_limit._Watch(set(), math.inf, (Coordinator,), None)
    for _ in range(1_000):
        watch.look(None)


@pytest.mark.long
def test_without_a_system_timer_a_thread_checks_the_time() -> None:
    watch = time_limit._Watch(set(), 0.2, (), None)
    with pytest.raises(TimeLimit, match=r"it ran for 0\.2 seconds"), ticking_by_thread(watch.look, watch.pause):
        loop_forever()


def test_only_processor_time_counts(monkeypatch: pytest.MonkeyPatch) -> None:
    """On a busy machine a test may take minutes on the wall clock: here 100 s, of which it has 5 ms in 100."""
    clock = itertools.count(0.0, 0.005)
    monkeypatch.setattr(time_limit, "time", SimpleNamespace(process_time=lambda: next(clock)))
    watch = time_limit._Watch(set(), 10.0, (), None)

    def looks(count: int) -> None:
        for _ in range(count):
            watch.look(None)

    looks(1_000)
    with pytest.raises(TimeLimit, match="it ran for 10 seconds"):
        looks(1_001)


@pytest.mark.long
def test_other_code_is_stopped_when_the_total_time_is_over() -> None:
    with pytest.raises(TimeLimit, match=r"it ran for 0\.2 seconds"), rule_limit(in_all=0.2):
        loop_forever()


class Looking:
    """A rule in which the clock looks once after each of these stretches of processor time."""

    def rule(self, watch: time_limit._Watch, clock: list[float], stretches: list[float]) -> None:
        for seconds in stretches:
            clock[0] += seconds
            watch.look(sys._getframe())


@pytest.mark.parametrize("in_all", [math.inf, 1.0])
def test_a_long_pause_of_the_garbage_collector_is_no_endless_loop(monkeypatch, in_all) -> None:
    clock = [0.0]
    monkeypatch.setattr(time_limit, "time", SimpleNamespace(process_time=lambda: clock[0]))
    watch = time_limit._Watch(set(), in_all, (Looking,), None)
    Looking().rule(watch, clock, [0.01, 3.0, 0.01])
    with pytest.raises(TimeLimit):
        Looking().rule(watch, clock, [0.1] * 11)


def test_nothing_is_raised_in_a_callback_of_the_collector_where_it_would_be_lost(monkeypatch) -> None:
    clock = [0.0]
    monkeypatch.setattr(time_limit, "time", SimpleNamespace(process_time=lambda: clock[0]))
    watch = time_limit._Watch(set(), 1.0, (Looking,), None)

    def callback(phase, info):
        Looking().rule(watch, clock, [0.1] * 20)

    gc.callbacks.append(callback)
    try:
        callback("stop", {})
    finally:
        gc.callbacks.remove(callback)
    with pytest.raises(TimeLimit):
        Looking().rule(watch, clock, [0.1] * 11)


def test_the_time_that_a_server_is_idle_is_not_charged_to_its_next_rule(monkeypatch: pytest.MonkeyPatch):
    clock = [0.0]
    monkeypatch.setattr(time_limit, "processor_time", lambda: clock[0])
    watch = time_limit._Watch(set(), math.inf, (Looking,), None)
    looks = round(2 * time_limit.IDLE / watch.pause)
    for _ in range(looks):
        watch.look(sys._getframe())
    Looking().rule(watch, clock, [0.0])
    with pytest.raises(TimeLimit, match="it waited"):
        Looking().rule(watch, clock, [0.0] * looks)


def loop_forever() -> None:
    """The loop needs a frame of its own, as a user's code has.

    Python 3.14 inlines `all`, and an error that a signal raises in that loop can bypass a `with` of the same frame.
    """
    all(True for _ in itertools.count())


class Printing:
    """Rules that print, in which the clock looks after every tenth of a second."""

    def __init__(self, watch: time_limit._Watch) -> None:
        self.look = lambda: watch.look(sys._getframe())

    def all_the_time(self) -> None:
        for _ in range(20):
            print(self.look())

    def only_at_first(self) -> None:
        print(self.look())
        for _ in range(20):
            self.look()


@pytest.mark.parametrize(("in_all", "roles"), [(math.inf, (Printing,)), (1.0, ())], ids=["a rule", "a block"])
def test_code_that_runs_out_of_time_while_it_prints_is_told_so(
    monkeypatch: pytest.MonkeyPatch, in_all: float, roles: tuple[type, ...]
) -> None:
    clock = itertools.count(0.0, 0.1)
    monkeypatch.setattr(time_limit, "time", SimpleNamespace(process_time=lambda: next(clock)))
    with pytest.raises(TimeLimit, match="1 second; does it print too much, or is there a loop that never ends"):
        Printing(time_limit._Watch(set(), in_all, roles, None)).all_the_time()
    with pytest.raises(TimeLimit, match="1 second; is there a loop that never ends"):
        Printing(time_limit._Watch(set(), in_all, roles, None)).only_at_first()
