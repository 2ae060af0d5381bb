"""The stages of this project. You can read them, but you do not need to change them.

`survives` plays random runs with the faults of a schedule, and judges the promises of the README in each. `resists`
lets an adversary search for a run that breaks one. Neither knows what your messages, records and fields mean.
`check.fuzz.KINDS` says what each kind of fault does.
"""

import dis
from dataclasses import replace
from functools import partial
from itertools import product
from types import CodeType, FunctionType

import log_plots as plots
import pytest

from consensus_lab.check.fuzz.adversary import Search
from consensus_lab.check.fuzz.duel import Duel
from consensus_lab.check.fuzz.plots import Directed
from consensus_lab.check.fuzz.relay import Relay
from consensus_lab.check.fuzz.schedules import SCHEDULES, Mix, Schedule
from consensus_lab.grading.exercise_checks import trace_of
from consensus_lab.grading.findings import NotWritten, Refuted
from consensus_lab.grading.projects import stage
from consensus_lab.grading.projects.runs import (
    beyond,
    costs_of,
    refute_run,
    seed_offset,
    survives,
    survives_script,
    survives_search,
)
from consensus_lab.kernel import Append, Force, Process, Send
from consensus_lab.kernel.notation import render
from consensus_lab.kernel.service import ANSWERED
from consensus_lab.kernel.trace import MICROSECOND
from consensus_lab.language.sentences import tr
from consensus_lab.protocols.replicated_log import Compact, cast
from consensus_lab.protocols.replicated_log.client import Burst
from consensus_lab.protocols.replicated_log.invariants import Deliveries, caught_up, one_leads
from consensus_lab.sim import Pick

points = pytest.mark.points

LIBRARY = (
    "consensus_lab.protocols.replicated_log.multi_paxos:MultiPaxos",
    "consensus_lab.protocols.multi_paxos.server:Server",
    "consensus_lab.protocols.zab.peer:Peer",
    "consensus_lab.protocols.raft.server:Server",
)
EVENTS_OF_A_RUN = 2_000
"""A protocol that takes more events than this on average plays fewer runs, so that grading ends in time."""
plays = partial(survives, cached=False)


def withstands(server, faults, seeds, *, servers=(3,), clients=3, seconds=(2.5, 5.0), compact_every=0):
    """Play runs with the kinds of faults before the bar, and now and then with those behind it."""
    __tracebackhide__ = True
    casts = [cast(count, clients, commands=0, compact_every=compact_every, server=server) for count in servers]
    plays(casts, Schedule("", "", (Mix.of(*faults.split("|")),), seconds), seeds, events=seeds * EVENTS_OF_A_RUN)


def outlasts(server, plot, seeds, *, servers=(3,), **more):
    """Play a chain of faults from `check.fuzz.plots`. It needs idle clients, to make commands at the right moments."""
    __tracebackhide__ = True
    casts = [cast(count, 8, commands=0, server=server, **more) for count in servers]
    plays(casts, Schedule("", "", (Mix.of(*plot.split("|")),)), seeds, events=(4 + 0.7 * seeds) * EVENTS_OF_A_RUN)


def sweeps(server, plot, *arguments, seeds=1, servers=3, **more):
    """Play a plot of log_plots.py with each combination of these arguments. The addresses are s9, s10 and so on."""
    __tracebackhide__ = True
    played = cast(servers, 2, commands=0, first=9, server=server, **more)
    for place, chosen in enumerate(product(*arguments)):
        bound = partial(lambda chosen, world: plot(world, *chosen), chosen)
        schedule = Directed("", "", (Mix.of("lazy-disk"),), minority_down=False, plot=bound)
        plays(played, schedule, range(1 + place * seeds, 1 + (place + 1) * seeds), events=seeds * EVENTS_OF_A_RUN)


def short(server, number, below):
    return [("c1", Burst(server, (1, 1, 1, 2, 3)[below(5)]))]


def large(server, number, below):
    """One or two of these fill a piece of 500 kB. There are so few that one message of 16 MB can hold them all."""
    count, size = ((1, 600_000), (2, 600_000), (1, 600_000), (2, 600_000), (3, 260_000))[below(5)]
    return [("c1", Burst(server, count, size if number < 7 else 0))]


def many(limits, server, number, below):
    """Pieces, windows and buffers of a fixed size show their mistakes only with a backlog that fills them."""
    counts = (5, 12, 35, 70, *limits, *(limit + 1 for limit in limits))
    return [("c1", Burst(server, counts[below(len(counts))] if number < 5 and below(5) < 3 else 1))]


def overflowing(count, server, number, below):
    """The first requests fill a message, whether a design counts its entries or allows it a few megabytes."""
    return [("c1", Burst(server, count, 3_000_000 // count) if number < 3 else Burst(server, 1))]


def limits_of(server):
    """The numbers from 4 to 256 in the code of a design. Any of them may be the most entries in a message."""
    values = []
    for kind in server.__mro__:
        if kind not in Process.__mro__:
            # Since Python 3.13 a class also knows the number of its first line.
            values += [value for name, value in vars(kind).items() if name != "__firstlineno__"]
    for function in [value for value in values if isinstance(value, FunctionType)]:
        values += values_in(function.__code__, function.__globals__)
    return sorted({value for value in values if type(value) is int and 4 <= value <= 256})


def values_in(code, global_names):
    """The constants and the global values that this code uses. All versions of Python must give the same numbers."""
    values = [global_names.get(name) for name in code.co_names]
    for instruction in dis.get_instructions(code):
        if isinstance(instruction.argval, CodeType):  # Before Python 3.12, each comprehension has its own code.
            values += values_in(instruction.argval, global_names)
        elif isinstance(instruction.argval, slice):  # Since Python 3.14, [:16] is a single constant.
            values += [instruction.argval.start, instruction.argval.stop, instruction.argval.step]
        elif instruction.opname in ("LOAD_CONST", "RETURN_CONST", "LOAD_SMALL_INT"):
            values.append(instruction.argval)
    return values


def resists(server, commands, thousands, *, servers=3, kind=Search, **more):
    """Let the adversary search for so many thousand steps: see `check.fuzz.adversary`."""
    __tracebackhide__ = True
    played = cast(servers, 1, commands=0, server=server, **more)
    survives_search(played, commands, 1000 * thousands, kind=kind)


def repairs(server, entries):
    __tracebackhide__ = True
    ends = (1, 2, 3, "delivers", "commits")
    sweeps(server, plots.far_apart, [entries], (False, True), (None, "stands", "commits"), ends)


@stage
class TestNoFaults:
    """Nothing fails. Does every server deliver the same commands in the same order?"""

    @points(10, rubric="progress")
    def test_all_servers_deliver_the_same_log(self, exercise):
        casts = [cast(count, 3, server=exercise.Server) for count in (3, 5)]
        survives([replace(each, eventually=(ANSWERED, caught_up)) for each in casts], "calm", 8)
        odd = cast(3, 1, commands=9, odd=True, server=exercise.Server)
        plays(replace(odd, eventually=(ANSWERED, caught_up)), "calm", 1)


@stage
class TestLeader:
    """A minority stops for good. Do the others find a leader, and go on?"""

    @points(15, rubric="progress")
    def test_a_majority_goes_on_alone(self, exercise):
        casts = [cast(count, 3, server=exercise.Server) for count in (3, 5)]
        plays(casts, replace(SCHEDULES["calm"], seconds=(0.3, 1.0, 1.5), minority_down=True), 26)
        renamed = cast(3, 3, first=9, server=exercise.Server)
        survives(renamed, replace(SCHEDULES["calm"], seconds=(1.0,), minority_down=True), 4)
        sweeps(exercise.Server, plots.after_a_quiet_minute)
        keeps_a_leader(exercise.Server)


def keeps_a_leader(server):
    """All other runs end as soon as one server leads, so they would not see it lose its office a moment later."""
    __tracebackhide__ = True
    idle = cast(3, 1, server=server)
    trace = trace_of(idle, "run for 1 s\n" * 25, seed=1 + seed_offset())
    for place, step in enumerate(trace):
        if step.world.now > 20 * MICROSECOND and one_leads.refute(step.world):
            sentence = tr(
                "After 20 s without a fault the servers are still changing their leader. This violates OneLeads. Does "
                "a leader without commands send heartbeats, and do they keep the others from standing?"
            )
            refute_run(idle, picks_of(trace)[: place + 1], sentence)


@stage
class TestLoss:
    """Connections break, and lose their messages. Does every server catch up?"""

    @points(10, rubric="progress")
    def test_lost_messages_leave_no_gap(self, exercise):
        casts = [cast(count, 3, server=exercise.Server) for count in (3, 3, 5)]
        plays(casts, replace(SCHEDULES["loss"], seconds=(1.0, 2.5)), 24)
        quiet = [cast(3, 1, commands=0, server=exercise.Server)]
        plays(quiet, replace(SCHEDULES["loss"], seconds=(1.5,)), 50)


@stage
class TestCrashes:
    """Servers crash, and lose all that is not on disk. Is every delivered entry still there?"""

    @points(15, rubric="safety")
    def test_no_entry_is_lost_in_a_crash(self, exercise):
        withstands(exercise.Server, "crash lazy-disk | power leader crash-writer", 24, servers=(3, 3, 5))
        withstands(exercise.Server, "power lazy-disk | crash-sender crash-writer", 24)
        withstands(exercise.Server, "power cut-answerer", 30, clients=1, seconds=(2.5,))
        withstands(exercise.Server, "crash-unwritten slow-disk", 10)
        withstands(exercise.Server, "tear cut-answerer lazy-disk | leader", 28, seconds=(5.0,))
        withstands(exercise.Server, "reset-writer crash-unwritten lazy-disk", 15, clients=5, seconds=(2.5,))
        withstands(exercise.Server, "crash-sender crash-writer | slow-disk slow-links rolling pause reset", 14)
        crashes_in_a_repair(exercise.Server)
        odd = cast(3, 1, commands=9, odd=True, server=exercise.Server)
        plays(odd, Schedule("", "", (Mix.of("crash power"),), (5.0,)), 4)


def crashes_in_a_repair(server):
    """A former leader crashes between the records that repair its log, and the only other full copy is lost, too.

    The right moments depend on the design, so each is found by playing the script so far. If one never comes, as when
    a repair takes a single record, there is nothing to see.
    """
    __tracebackhide__ = True
    played, script = cast(3, 1, commands=9, server=server), []

    def until(lines, condition):
        script.extend(lines)
        play = partial(trace_of, played.claiming(), seed=1 + seed_offset())
        past = len(play("\n".join(script)))
        for count, step in enumerate(play("\n".join([*script, "run for 2 s"]))[past:], 1):
            if condition(step.world):
                script.append(f"run {count}")
                return step.world
        return None

    if not (world := until(["run 1"], lambda world: world.processes["c1"].number > 1)):
        return
    old, new, third = sorted(played.servers, key=lambda name: not world.processes[name].leads)
    diverge = [f"cut {old} -> {third}", "run for 0.2 s", f"cut {old} -> {new}", "run for 0.15 s", f"crash {old}"]
    if not until([*diverge, "heal all"], lambda world: world.processes[new].leads):
        return
    world = until([f"crash {third}", f"recover {old}"], lambda world: len(world.machines[old].unwritten) > 1)
    for kept in range(1, len(world.machines[old].unwritten))[:3] if world else ():
        end = [f"crash {old} keeping {kept}", f"crash {new}", f"recover {old}", f"recover {third}", "run for 2 s"]
        survives_script(played, "\n".join([*script, *end]))


@stage
class TestPartitions:
    """The network splits, and holds messages back. Is there still only one log?"""

    @points(15, rubric="safety")
    def test_an_old_leader_does_no_harm(self, exercise):
        halves_wait(exercise.Server)
        withstands(exercise.Server, "partition | cut hold skew race", 36, servers=(3, 4, 5))
        withstands(exercise.Server, "cut-answerer skew | hold", 10)
        withstands(exercise.Server, "cut-writer", 8, servers=(4, 5), seconds=(2.5,))
        withstands(exercise.Server, "cut-follower", 20, seconds=(2.5,))
        withstands(exercise.Server, "delay-voter", 30)
        outlasts(exercise.Server, "outage", 3, servers=(3, 3, 5))
        outlasts(exercise.Server, "blackout", 1)
        outlasts(exercise.Server, "backlog", 1)
        outlasts(exercise.Server, "old-orders hold", 6)
        sweeps(exercise.Server, plots.stumbles, (3, 70), seeds=4)
        repairs(exercise.Server, 3)
        repairs(exercise.Server, 4 + max([106, *limits_of(exercise.Server)]))


def halves_wait(server):
    """Four servers begin in two halves, each with a client. Half is no majority, so they must not both go on."""
    __tracebackhide__ = True
    second = "run for 1 s\n"
    for seed, sides in enumerate(("s1 s2 c1 | s3 s4 c2", "s1 s3 c2 | s2 s4 c1", "s1 s4 c2 | s2 s3 c1"), 1):
        survives_script(cast(4, 2, server=server), f"partition {sides}\n{4 * second}heal all\n{2 * second}", seed=seed)


@stage
class TestAimedFaults:
    """Faults strike just when a server has written or delivered. Does the log survive the worst moments?"""

    @points(15, rubric="safety")
    def test_a_leader_is_lost_at_the_worst_moment(self, exercise):
        resists(exercise.Server, short, 60, kind=Relay)
        resists(exercise.Server, short, 90)
        resists(exercise.Server, short, 10, odd=True)
        resists(exercise.Server, large, 6, kind=Relay)
        backlog = max([70, *limits_of(exercise.Server)])
        resists(exercise.Server, partial(overflowing, backlog), 8 + backlog // 12, kind=Relay)
        resists(exercise.Server, large, 20)
        resists(exercise.Server, partial(many, limits_of(exercise.Server)), 15)
        withstands(exercise.Server, "cut-writer cut-answerer | hold skew crash-sender", 12, seconds=(5.0,))
        sweeps(exercise.Server, plots.answers_of_a_past_reign, (True, False), (True, False), seeds=6, servers=5)

    @points(10, rubric="safety")
    def test_two_servers_stand_at_once(self, exercise):
        resists(exercise.Server, short, 25, kind=Duel)
        resists(exercise.Server, short, 15, servers=5, kind=Duel)
        resists(exercise.Server, short, 10, servers=4)
        resists(exercise.Server, short, 90, servers=5, kind=Relay)
        resists(exercise.Server, short, 15, servers=5)
        outlasts(exercise.Server, "minorities", 24, servers=(5,))


def picks_of(trace):
    return [Pick(step.choice, step.world.now) for step in trace]


@stage
class TestCosts:
    """Nothing fails. How many messages, records and milliseconds does a command take?"""

    @points(3, rubric="costs")
    def test_a_command_takes_few_messages_and_records(self, exercise):
        for count in (3, 5):
            costs = costs_of(cast(count, 1, server=exercise.Server))
            kinds = ", ".join(f"{times / costs.requests:.1f} {kind}" for kind, times in costs.kinds.items())
            if costs.messages > 6 * count * costs.requests:
                sentence = tr(
                    "{count} servers send more than {most} messages for a command: {kinds}.",
                    count=count,
                    most=6 * count,
                    kinds=kinds,
                )
                raise Refuted(sentence)
            if costs.forced > 3 * count * costs.requests:
                sentence = tr(
                    "{count} servers force {spent:.1f} records for a command, and may force {most}.",
                    count=count,
                    spent=costs.forced / costs.requests,
                    most=3 * count,
                )
                raise Refuted(sentence)
            if costs.idle > 50 * count:
                sentence = tr(
                    "{count} servers send {spent} messages in a second without commands, and may send {most}.",
                    count=count,
                    spent=costs.idle,
                    most=50 * count,
                )
                raise Refuted(sentence)

    @points(4, rubric="costs")
    def test_followers_deliver_at_once(self, exercise):
        costs = costs_of(cast(3, 1, server=exercise.Server))
        if (spent := 1000 * costs.seconds / costs.requests) > 90:
            sentence = tr(
                "It takes {spent:.0f} ms until every server has delivered a command, and may take 90. Does a proposal "
                "or a commit wait for the next heartbeat?",
                spent=spent,
            )
            raise Refuted(sentence)

    @points(3, rubric="costs")
    def test_old_commands_are_not_sent_or_written_again(self, exercise):
        twelve = cast(3, 1, commands=12, server=exercise.Server)
        trace = trace_of(twelve, "run until c1.number = 12\nrun for 0.1 s")
        late = [place for place, step in enumerate(trace) if step.world.processes["c1"].number > 10]
        for place in late:
            for effect in trace[place].asked:
                payload = effect.message if isinstance(effect, Send) else getattr(effect, "record", None)
                if isinstance(effect, Send | Force | Append) and "b'a1'" in render(payload):
                    sentence = tr(
                        "After ten commands {kind} still carries the first one, so it grows with the log.",
                        kind=type(payload).__name__,
                    )
                    refute_run(twelve, picks_of(trace)[: place + 1], sentence)


@stage(extra=True)
class TestSnapshots:
    """The application offers its state. Can the log forget its beginning?"""

    @points(10, rubric="safety")
    def test_a_snapshot_takes_the_place_of_old_entries(self, exercise):
        if not exercise.Server.hears(Compact):
            raise NotWritten(tr("Server has no rule for Compact yet."))
        restarts_from_its_snapshot(exercise.Server)
        with beyond(lambda played: cast(**{**played.parameters, "compact_every": 0, "server": exercise.Server})):
            compacts(exercise.Server)


def compacts(server):
    __tracebackhide__ = True
    resists(server, short, 38, compact_every=1, padded=True)
    resists(server, short, 20, compact_every=2, kind=Relay)
    resists(server, short, 10, compact_every=2)
    resists(server, partial(many, limits_of(server)), 10, compact_every=7, padded=True)
    outlasts(server, "rejoin", 36, compact_every=1)
    withstands(server, "reset-midway crash crash-sender", 10, seconds=(5.0,), compact_every=2)
    sweeps(server, plots.stumbles, [110], seeds=3, compact_every=50)


def restarts_from_its_snapshot(server):
    """After twelve commands all servers restart. Each was offered a state that has most of them."""
    __tracebackhide__ = True
    compacting = cast(3, 1, commands=12, compact_every=3, server=server)
    plays(compacting, "calm", 1)  # if the commands are not served, this tells why
    restarts = "".join(f"crash {name}\nrecover {name}\n" for name in compacting.servers)
    trace = trace_of(compacting, f"run until c1.number = 12\nrun for 1 s\n{restarts}run for 5 s")
    for name, life in Deliveries(trace[-1].world.decisions).latest.items():
        if life.installed < 6:
            sentence = tr(
                "{server} got Compact, but after a restart it does not begin with Install of that state.", server=name
            )
            refute_run(compacting, picks_of(trace), sentence)
