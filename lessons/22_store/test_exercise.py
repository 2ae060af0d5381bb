"""The stages of this project. You can read them, but you do not need to change them.

Clients call your store, and the grader checks whether a single server could have
produced all of the replies that they receive. The grader knows nothing about your
messages, records and fields. `check.fuzz.KINDS` describes each kind of fault.
"""

from dataclasses import replace
from functools import partial

import pytest
import store_plots as plots
from consensus_lab.check.fuzz.moves import MoveSearch
from consensus_lab.check.fuzz.schedules import SCHEDULES
from consensus_lab.check.fuzz.strategies import Adversary, Plot, RandomFaults
from consensus_lab.grading.findings import Refuted
from consensus_lab.grading.judged import notes
from consensus_lab.grading.projects import stage
from consensus_lab.grading.projects.runs import costs_of, survives
from consensus_lab.kernel.client import Call
from consensus_lab.language.sentences import tr
from consensus_lab.protocols.replicated_log.store import Add, Get, Put
from consensus_lab.protocols.replicated_log.teaching.store_cast import cast

points = pytest.mark.points

USES = ("21_log",)
BOARD = ("{exercise}", "log={21_log}:Server")
"""The free board that `consensus-lab learn run` opens on your code."""


def stores(exercise, servers=3, clients=3, **options):
    """Make a cast in which your store runs on your log."""
    __tracebackhide__ = True
    try:
        return cast(
            servers,
            clients,
            server=exercise.Store,
            log=exercise.of_lesson("21_log").Server,
            **options,
        )
    except ValueError as error:
        raise Refuted(str(error)) from None


def withstands(exercise, faults, seeds, *, servers=(3,), **options):
    """Play so many seeds with random `faults`, such as "reset | loss delay".

    Each run has the kinds of faults before the bar, and some runs have those behind it.
    The runs take turns with the numbers of `servers`.
    """
    __tracebackhide__ = True
    casts = [stores(exercise, count, **options) for count in servers]
    survives(casts, RandomFaults(faults, seeds))


def plays(exercise, plot, seeds=1, *, servers=3, clients=4, first=1, **arguments):
    """Play a plot of store_plots.py with so many seeds, and with these arguments.

    `first` is the number in the address of the first server.
    """
    __tracebackhide__ = True
    played = stores(exercise, servers, clients, calls=0, first=first)
    # Shortening a failed run with many writes would take a minute, and gain little.
    shrinks = arguments.get("writes", 0) < 50
    survives(played, Plot(partial(plot, **arguments), seeds), shrinks=shrinks)


def resists(exercise, operations, steps, *, servers=3):
    """Let the adversary search for so many steps: see `check.fuzz.moves`.

    `operations` is one of the two functions below, which make its requests.
    """
    __tracebackhide__ = True
    played = stores(exercise, servers, clients=3, calls=0)
    survives(played, Adversary(MoveSearch, operations, steps))


def call_of_next_client(number, operation):
    """The three clients take turns with the requests."""
    return [(f"c{1 + number % 3}", Call(operation))]


def writes_only(server, number, below):
    """Make the write with this number. Each sum shows which writes have taken effect.

    `below(n)` draws a random number from 0 to n - 1. A client asks all servers, so the
    `server` that the adversary has in mind does not matter.
    """
    operation = Put("x", 1000 * number) if below(4) == 0 else Add("x", number)
    return call_of_next_client(number, operation)


def reads_and_writes(server, number, below):
    """Make the request with this number. Half of all requests are reads."""
    if below(2) == 0:
        return call_of_next_client(number, Get("x"))
    return writes_only(server, number, below)


def one_write(number):
    """Return the only choice for the request with this number, which changes x."""
    return (Put("x", number),)


def any_reads(number):
    """Return the choices for the request with this number: one write, and then reads.

    Some reads ask for a key that has no value.
    """
    if number == 1:
        return (Put("x", 1),)
    return (Get("x"), Get(f"k{number}"))


def reads_write_nothing(exercise):
    """Measure the forced records and the time of twenty reads, one after the other.

    A few records are allowed, because a new leader may write before its first read.
    Returns the measured costs as sentences.
    """
    __tracebackhide__ = True
    measured = []
    for count, clients in ((3, 1), (5, 6)):
        played = stores(exercise, count, clients, calls=0)
        reading_service = replace(played.service, operations=any_reads)
        costs = costs_of(replace(played, service=reading_service))
        if costs.forced > 2 * count:
            sentence = tr(
                "{count} servers force {forced} records for {reads} reads, but the "
                "limit is {most}. Does a read still go through the log?",
                count=count,
                forced=costs.forced,
                reads=costs.requests,
                most=2 * count,
            )
            raise Refuted(sentence)
        milliseconds = 1000 * costs.seconds / costs.requests
        if milliseconds > 90:
            sentence = tr(
                "A read takes {spent:.0f} ms, but the limit is 90. Does it wait for a "
                "heartbeat, or for a retry?",
                spent=milliseconds,
            )
            raise Refuted(sentence)
        sentence = tr(
            "{count} servers force {forced} records for {reads} reads, "
            "and a read takes {spent:.0f} ms.",
            count=count,
            forced=costs.forced,
            reads=costs.requests,
            spent=milliseconds,
        )
        measured.append(sentence)
    return measured


@stage
class TestNoFaults:
    """Nothing fails. Does every client get the right answer?"""

    @points(12, rubric="safety")
    def test_the_answers_are_those_of_one_server(self, exercise):
        """The answers are the same as a single server's"""
        survives([stores(exercise, count) for count in (3, 5)], "calm", seeds=6)
        plays(exercise, plots.odd_operations, clients=2, first=9)
        plays(exercise, plots.odd_keys, clients=1)
        plays(exercise, plots.crowd, clients=20)

    @points(3, rubric="safety")
    def test_a_write_reaches_the_disks(self, exercise):
        played = stores(exercise, clients=1, calls=0)
        writing_service = replace(played.service, operations=one_write)
        costs = costs_of(replace(played, service=writing_service))
        if costs.forced < costs.requests:
            sentence = tr(
                "Your store answered {writes} writes, but its servers forced only "
                "{forced} records to disk. Does every write go through the log?",
                writes=costs.requests,
                forced=costs.forced,
            )
            raise Refuted(sentence)


@stage
class TestRetries:
    """Requests and replies are lost or late, and clients ask again.
    Does each request count once?
    """

    @points(20, rubric="safety")
    def test_a_repeated_request_counts_once(self, exercise):
        plays(exercise, plots.logged_twice, seeds=8, clients=2)
        meanwhile = (plots.nothing, plots.leader_stops, plots.leader_returns)
        plays(exercise, plots.lost_replies, seeds=30, meanwhile=meanwhile)
        withstands(exercise, "reset | loss delay", seeds=6)
        withstands(exercise, "slow-links | slow-disk pause", seeds=10)
        withstands(exercise, "cut-writer | cut hold", seeds=6)
        calm = replace(SCHEDULES["calm"], seconds=(1.0, 1.5), minority_down=True)
        survives(stores(exercise), calm, seeds=10)
        # A retry comes after a long time, after many clients, or after many writes.
        plays(exercise, plots.much_later, clients=12, writes=12, seconds=57)
        plays(exercise, plots.much_later, clients=70, writes=70, seconds=0)
        plays(exercise, plots.much_later, clients=2, writes=270, seconds=0)


@stage
class TestRestarts:
    """Servers crash, and lose their memory. Do they still know which requests they have
    executed?
    """

    @points(15, rubric="safety")
    def test_a_request_counts_once_across_a_restart(self, exercise):
        plays(exercise, plots.lost_replies, seeds=16, meanwhile=[plots.all_restart])
        withstands(exercise, "power lazy-disk | crash-sender", seeds=20)
        faults = "leader crash-writer | crash reset"
        withstands(exercise, faults, seeds=9, servers=(3, 3, 5))
        after_a_restart = partial(plots.much_later, meanwhile=plots.all_restart)
        plays(exercise, after_a_restart, clients=2, writes=110, seconds=0)
        resists(exercise, writes_only, steps=25_000)


@stage
class TestFastReads:
    """A read writes nothing to disk. Is it still correct after a restart or a leader
    change?
    """

    @points(15, rubric="costs")
    def test_a_read_needs_no_entry(self, exercise):
        notes.remarks += reads_write_nothing(exercise)
        plays(exercise, plots.lagging_followers, seeds=12, clients=5)
        plays(exercise, plots.new_leader, seeds=6, clients=5)
        plays(exercise, plots.logged_twice, seeds=4, clients=2, reads=True)
        plays(exercise, plots.broken_reads, seeds=16, clients=2)
        plays(exercise, plots.broken_reads, seeds=6, servers=5, clients=2)
        meanwhile = [plots.leader_stops]
        plays(exercise, plots.lost_replies, seeds=24, meanwhile=meanwhile, reads=True)
        three_new_leaders = partial(plots.in_turn, plots=[plots.new_leader], times=3)
        plays(exercise, three_new_leaders, seeds=12, clients=5)
        withstands(exercise, "power | lazy-disk reset", seeds=10)
        withstands(exercise, "leader | rolling reset", seeds=10)

    @points(5, rubric="costs")
    def test_a_leader_catches_up_again_in_its_second_term(self, exercise):
        reads_write_nothing(exercise)
        plays(exercise, plots.second_term, seeds=6)


@stage
class TestOldLeaders:
    """A leader is replaced, and does not know it. Does it answer a read
    with an old value?
    """

    @points(30, rubric="safety")
    def test_a_replaced_leader_gives_no_old_value(self, exercise):
        """A deposed leader returns no stale value"""
        reads_write_nothing(exercise)

        # The old leader wakes up to late replies, or to new connections without any.
        late = partial(plots.old_leader, meanwhile=[plots.stay])
        reconnected = partial(
            plots.old_leader,
            meanwhile=[plots.stay, plots.split, plots.restart],
            reconnects=True,
        )
        plays(exercise, late, seeds=40, clients=5)
        plays(exercise, reconnected, seeds=18, clients=3)
        plays(exercise, late, seeds=14, servers=5)
        plays(exercise, reconnected, seeds=5, servers=5, clients=3)

        # The leader changes several times in one run.
        changes = [late, late, reconnected, partial(plots.new_leader, crashes=False)]
        plays(exercise, plots.in_turn, seeds=12, plots=changes, times=3, first=9)
        plays(exercise, plots.in_turn, seeds=1, plots=changes, times=12)

        faults = "hand-over | hold"
        withstands(exercise, faults, seeds=8, servers=(3, 3, 3, 5), clients=8, calls=0)
        withstands(exercise, "outage", seeds=2, clients=6, calls=0, first=9)
        faults = "partition reset reach | hold pause skew"
        withstands(exercise, faults, seeds=12, servers=(3, 5))
        faults = "cut-answerer reach | cut-writer hold reset"
        withstands(exercise, faults, seeds=6, servers=(3, 3, 5))
        withstands(exercise, "pause reach | clock delay", seeds=12)

        # Links stay slow or held while the leader changes several times.
        resists(exercise, reads_and_writes, steps=70_000)
        resists(exercise, reads_and_writes, steps=25_000, servers=5)
