"""The stages of this project. You can read them, but you do not need to change them.

Clients call your store, and the grader asks whether one server could have given all their answers. It knows nothing
of your messages, records and fields. `check.fuzz.KINDS` says what each kind of fault does.
"""

from dataclasses import replace

import pytest

from consensus_lab.check.fuzz.campaign import Campaign, Failure
from consensus_lab.check.fuzz.fault_profile import CALM
from consensus_lab.check.fuzz.schedules import PATIENCE, SCHEDULES, Mix, Schedule
from consensus_lab.check.incremental.monitor import ClaimFailed
from consensus_lab.grading.exercise_checks import begin, perform, trace_of
from consensus_lab.grading.findings import Refuted
from consensus_lab.grading.projects import stage
from consensus_lab.grading.projects.runs import costs_of, refute, seed_offset, survives
from consensus_lab.kernel.service import stall
from consensus_lab.language.sentences import tr
from consensus_lab.scenarios.script import ScriptError
from consensus_lab.scenarios.store_cast import cast
from consensus_lab.sim import Crash, HealAll, Pick
from consensus_lab.sim.pickers import Seeded

points = pytest.mark.points

USES = ("21_log",)
EVENTS_OF_A_RUN = 2_500
"""A store that takes more events than this on average plays fewer runs, so that grading ends in time."""


def stores(exercise, servers=3, clients=3, **more):
    """Your store on your log."""
    __tracebackhide__ = True
    try:
        return cast(servers, clients, server=exercise.Store, log=exercise.of_lesson("21_log").Server, **more)
    except ValueError as error:
        raise Refuted(str(error)) from None


def withstands(exercise, faults, seeds, *, servers=(3,), **more):
    """Play runs with the kinds of faults before the bar, and now and then with those behind it."""
    __tracebackhide__ = True
    schedule = Schedule("", "", (Mix.of(*faults.split("|")),), (2.5, 5.0))
    casts = [stores(exercise, count, **more) for count in servers]
    survives(casts, schedule, seeds, events=seeds * EVENTS_OF_A_RUN)


def reads_write_nothing(exercise):
    """Twenty reads, one after the other. A new leader may write a little before its first one."""
    __tracebackhide__ = True
    for count in (3, 5):
        costs = costs_of(stores(exercise, count, 1, reads=True))
        if costs.forced > 2 * count:
            sentence = tr(
                "{count} servers force {forced} records for {reads} reads, and may force {most}. Does a read still go "
                "through the log?",
                count=count,
                forced=costs.forced,
                reads=costs.requests,
                most=2 * count,
            )
            raise Refuted(sentence)
        if (spent := 1000 * costs.seconds / costs.requests) > 90:
            sentence = tr(
                "A read takes {spent:.0f} ms, and may take 90. Does it wait for a heartbeat, or for a retry?",
                spent=spent,
            )
            raise Refuted(sentence)


@stage
class TestNoFaults:
    """Nothing fails. Does every client get the right answer?"""

    @points(15, rubric="safety")
    def test_the_answers_are_those_of_one_server(self, exercise):
        survives([stores(exercise, count) for count in (3, 5)], "calm", 6)
        operations = "Put(k, 0); Get(k); Add(k, -5); Add(k, 5); Get(k); Put(x, 0); Get(x); Get(z); Add(z, 0); Get(z)"
        operations += "; Add(k, 1); Add(k, 1); Get(k)"  # the same operation again is no retry
        script = [f"submit c2 Call({operation})" for operation in operations.split("; ")]
        answers_all(stores(exercise, calls=0, first=9), script, 1)
        for key in ("a b", "", "s1 leads in 1", "a:b,c|d=e/f"):  # a command of your own must carry these, too
            calls = (f"Put({key!r}, 1)", f"Add({key!r}, 2)", f"Get({key!r})")
            answers_all(stores(exercise, calls=0), [f"submit c2 Call({each})" for each in calls], 1)


@stage
class TestRetries:
    """Requests and replies are lost or late, and clients ask again. Does each request count once?"""

    @points(20, rubric="safety")
    def test_a_repeated_request_counts_once(self, exercise):
        withstands(exercise, "reset | loss delay", 8)
        withstands(exercise, "slow-links | slow-disk pause", 12)
        withstands(exercise, "cut-writer | cut hold", 8)
        survives(stores(exercise), replace(SCHEDULES["calm"], seconds=(1.0, 1.5), minority_down=True), 10)
        for write in ("Add(x, 10)", "Add(x, -1)", "Put(x, 5)"):  # 0 and None are results, too
            loses_a_reply(stores(exercise, calls=0), lambda leader, others: [], write=write)
        loses_a_reply(stores(exercise, calls=0), lambda leader, others: [f"crash {leader}"])
        loses_a_reply(stores(exercise, calls=0), comes_back)
        loses_a_reply(stores(exercise, calls=0), lambda leader, others: comes_back(leader, others[::-1]))
        delivers_old_requests(stores(exercise, calls=0))
        loses_a_reply(stores(exercise, clients=6, calls=0), much_later)


@stage
class TestRestarts:
    """Servers crash, and lose their memory. Do they still know which requests they have done?"""

    @points(15, rubric="safety")
    def test_a_request_counts_once_across_a_restart(self, exercise):
        withstands(exercise, "power lazy-disk | crash-sender", 20)
        withstands(exercise, "leader crash-writer | crash reset", 9, servers=(3, 3, 5))
        loses_a_reply(stores(exercise, calls=0), restart_all)


@stage
class TestFastReads:
    """A read writes nothing to disk. Is it still right after a restart or a change of the leader?"""

    @points(20, rubric="costs")
    def test_a_read_needs_no_entry(self, exercise):
        reads_write_nothing(exercise)
        withstands(exercise, "power | lazy-disk reset", 10)
        withstands(exercise, "leader | rolling reset", 10)
        loses_what_a_read_sends(stores(exercise, calls=0))
        reopens_a_read(stores(exercise, calls=0))
        delivers_an_old_read(stores(exercise, calls=0))
        leads_again(stores(exercise, clients=5, calls=0))


@stage
class TestOldLeaders:
    """A leader is replaced, and does not know it. Does it answer a read with an old value?"""

    @points(30, rubric="safety")
    def test_a_replaced_leader_gives_no_old_value(self, exercise):
        reads_write_nothing(exercise)
        for count, seed, before in ((3, 1, "Get(x)"), (3, 2, "Get(x)"), (5, 1, "Get(x)"), (3, 1, "Put(y, 1)")):
            oversleeps(stores(exercise, count, calls=0), seed, before)
        for write in ("Put(x, 1)", "Add(x, 0)"):  # they change nothing, as far as the old leader knows
            oversleeps(stores(exercise, calls=0), 1, after=write)
        oversleeps(stores(exercise, calls=0), 1, splits=True)
        oversleeps(stores(exercise, calls=0), 1, rereads=False)  # the first read stays open, and is confirmed
        oversleeps(stores(exercise, calls=0), 1, earlier=("c2", "c3"))  # their reads have the same number
        oversleeps(stores(exercise, calls=0), 1, during="Put(y, 1)")
        withstands(exercise, "hand-over | hold", 16, servers=(3, 3, 3, 5), clients=8, calls=0)
        withstands(exercise, "outage", 2, clients=6, calls=0, first=9)
        withstands(exercise, "partition reset reach | hold pause skew", 12, servers=(3, 5))
        withstands(exercise, "cut-answerer reach | cut-writer hold reset", 6, servers=(3, 3, 5))
        withstands(exercise, "pause reach | clock delay", 12)


# -- runs that random faults seldom hit, as scripts --------------------------------------------------------------------


def call(client, operation):
    return [f"submit {client} Call({operation})", f"run until {client}.open = None"]


def links(verb, senders, receivers):
    return [f"{verb} {sender} -> {to}" for sender in senders for to in receivers]


def restart_all(leader, others):
    return [f"{verb} {server}" for verb in ("crash", "recover") for server in (leader, *others)]


def much_later(leader, others):
    """A table that forgets old rows, by their age or by their number, has forgotten that of c1 after this."""
    return [line for turn in range(16) for line in (*call(f"c{2 + turn % 5}", "Add(y, 1)"), "run for 2 s")]


def comes_back(leader, others):
    """The leader is replaced without a crash. If `others[0]` succeeds it, it then has the best log, and leads again."""
    script = [*links("cut", [leader], others), *links("cut", others, [leader]), *call("c2", "Add(y, 1)")]
    script += [*links("heal", [leader], others), *links("heal", others, [leader]), "run for 1.5 s"]
    script += [f"cut {others[0]} -> {others[1]}", "submit c3 Call(Add(y, 1))", "run for 0.15 s"]
    return [*script, f"crash {others[0]}"]


def picks_of(trace):
    return [Pick(step.choice, step.world.now) for step in trace]


def opening(second="Get(x)"):
    return [*call("c1", "Put(x, 1)"), *call("c1", second), "run for 0.5 s"]


def performed(played, script, seed, second="Get(x)"):
    """The trace of a script, which begins when two requests were served. Raises Refuted for a broken promise."""
    __tracebackhide__ = True
    return judged(played, [*opening(second), *script], seed + seed_offset())


def repaired_at_its_stall(played, lines, seed):
    """If the script waits in vain for a reply: its lines up to there, and then the end of all cuts and pauses."""
    run = begin(played.claiming(), Seeded(seed))
    try:
        perform(run, "\n".join(lines))
    except ScriptError as error:
        if lines[error.line - 1].startswith("run until"):
            paused = [name for name, machine in run.world.machines.items() if machine.up and not machine.running]
            repairs = [f"resume {name}" for name in paused] + ["heal all"] * bool(run.world.network.cuts)
            return [*lines[: error.line - 1], *(["run for 3 s", *repairs] if repairs else [])]
    return None


def judged(played, lines, seed):
    """A reply is due only after the faults have ended, so a script that stalls ends with a repair and the deadline."""
    __tracebackhide__ = True
    try:
        trace = trace_of(played.claiming(), "\n".join(lines), seed=seed)
    except Refuted as error:
        has_raised = type(error) is not Refuted or error.finding is None or error.finding.raised
        if has_raised or not (shorter := repaired_at_its_stall(played, lines, seed)):
            raise
        return meets_the_deadline(played, shorter, seed)
    for violation in trace[-1].world.violations(played.invariants):
        refute(Campaign(played, ()), Failure(seed, CALM, ClaimFailed(violation), picks_of(trace)))
    return trace


def leader_first(played, seed):
    """The servers, as they are when a script begins."""
    __tracebackhide__ = True
    processes = performed(played, [], seed)[-1].world.processes
    return sorted(played.servers, key=lambda server: not processes[server].leads)


def loses_a_reply(played, meanwhile, seed=1, write="Add(x, 10)"):
    """The reply to a write is lost. Another client changes the value, and more may happen, before the retry arrives."""
    __tracebackhide__ = True
    servers = leader_first(played, seed)
    script = [*links("cut", servers, ["c1"]), f"submit c1 Call({write})", "run for 0.15 s"]
    script += [*links("cut", ["c1"], servers), *call("c2", "Add(x, 100)"), "run for 0.5 s"]
    script += [*links("reset", servers, ["c1"]), *meanwhile(servers[0], servers[1:]), "heal all"]
    performed(played, [*script, "run until c1.open = None", *call("c2", "Get(x)")], seed)


def delivers_old_requests(played, seed=1):
    """Two writes of one client reach the leader at once, and the others only when one of them has taken its place."""
    __tracebackhide__ = True
    leader, *others = leader_first(played, seed)
    script = [*links("cut", ["c1"], others), "submit c1 Call(Add(x, 10))", "submit c1 Call(Add(x, 100))"]
    script += ["run for 0.5 s", f"crash {leader}", *call("c2", "Add(x, 1000)"), "heal all", "run for 0.5 s"]
    performed(played, [*script, *call("c2", "Get(x)")], seed)


def loses_what_a_read_sends(played, seed=1):
    """The connections between the servers break in the middle of a read. It must be answered all the same."""
    __tracebackhide__ = True
    leader, *others = leader_first(played, seed)
    script = [*links("cut", [leader], others), *links("cut", ["c2"], others), "submit c2 Call(Get(x))"]
    script += ["run for 0.05 s", *links("reset", [leader], others), "heal all"]
    answers_all(played, script, seed)


def reopens_a_read(played, seed=1):
    """A retry arrives after its read was answered, and what it sends is lost. It must not block the next read."""
    __tracebackhide__ = True
    leader, *others = servers = leader_first(played, seed)
    script = [*links("cut", servers, ["c2"]), "submit c2 Call(Get(x))", "run for 0.15 s", f"cut c2 -> {leader}"]
    script += ["run for 0.7 s", *links("heal", servers, ["c2"]), "run for 0.05 s", *links("cut", [leader], others)]
    script += [f"heal c2 -> {leader}", "run for 0.05 s", *links("reset", [leader], others), "heal all"]
    answers_all(played, [*script, "submit c2 Call(Get(x))"], seed)


def delivers_an_old_read(played, seed=1):
    """An old read reaches a new leader while its client is retrying a later write, which must still count once."""
    __tracebackhide__ = True
    leader, *others = servers = leader_first(played, seed)
    script = [*links("cut", ["c1"], others), "submit c1 Call(Get(x))", "run for 0.15 s", *links("cut", servers, ["c1"])]
    script += ["submit c1 Call(Add(x, 10))", "run for 0.15 s", f"reset {leader} -> c1", f"crash {leader}"]
    script += [*call("c2", "Get(x)"), *links("heal", ["c1"], others), "run for 1 s", "heal all"]
    answers_all(played, [*script, "submit c2 Call(Get(x))"], seed)


def answers_all(played, script, seed):
    """Every request of the script must be answered before the deadline."""
    __tracebackhide__ = True
    meets_the_deadline(played, [*opening(), *script], seed + seed_offset())


def meets_the_deadline(played, lines, seed):
    """The long wait is split up, because one line of a script may take only so many steps."""
    __tracebackhide__ = True
    for waits in ([1], [3], [1, *[PATIENCE / 5] * 5]):
        trace = judged(played, [*lines, *(f"run for {seconds:g} s" for seconds in waits)], seed)
        if not (waiting := played.service.waiting(trace[-1].world, ())):
            return trace
    healed = next((place for place, step in enumerate(trace) if isinstance(step.choice, HealAll)), 0)
    return refute(Campaign(played, ()), Failure(seed, CALM, ClaimFailed(stall(waiting), healed), picks_of(trace)))


def leads_again(played, seed=1):
    """A former leader is elected again. It has the last write on its disk, but has not heard that it is committed.

    Reads arrive one after the other from the moment of its election. That moment depends on the log, so the script
    is first played without them. If the log elects the other server, there is nothing to see.
    """
    __tracebackhide__ = True
    first, *others = leader_first(played, seed)
    script = [f"crash {first}", *call("c1", "Put(x, 2)"), f"recover {first}", "run for 1.5 s"]
    processes = performed(played, script, seed)[-1].world.processes
    second, third = sorted(others, key=lambda server: not processes[server].leads)
    script += [*links("cut", [first, third], [second]), f"cut {second} -> {third}", "submit c1 Call(Put(x, 3))"]
    script += ["run for 0.07 s", f"cut {second} -> {first}", f"heal {first} -> {second}", "run for 0.07 s"]
    script += [f"crash {second}"]
    trace = performed(played, [*script, "run for 2 s"], seed)
    crashed = max(place for place, step in enumerate(trace) if isinstance(step.choice, Crash))
    steps = next((count for count, step in enumerate(trace[crashed:]) if step.world.processes[first].leads), 0)
    reads = [line for client in played.clients[1:] for line in (f"submit {client} Call(Get(x))", "run for 0.02 s")]
    for loss in ([], links("reset", [first], [third])):  # without its first messages, a read overtakes its election
        performed(played, [*script, f"run {steps}", *loss, *reads, "run for 0.2 s"], seed)


def oversleeps(
    played, seed, before="Get(x)", during="Get(x)", after="Get(x)", splits=False, rereads=True, earlier=("c3",)
):
    """The leader stands still in the middle of a read, while the others elect a new one and change the value.

    When it wakes, it gets `after` from another client and the next read of the same one. Only then come its timers,
    and what the others have sent for the first read. With five servers, one follower sleeps with it, and still takes
    it for the leader. If only writes come `before`, it stands still in its very first read. If it stands
    still `during` a write instead, it commits that write after the reads arrive, which does not prove that it leads.
    """
    __tracebackhide__ = True
    servers = leader_first(played, seed)
    few, many = servers[: len(servers) // 2], servers[len(servers) // 2 :]
    script = [line for client in earlier for line in call(client, before)]
    script += [*links("cut", [*many, "c1"], few), f"submit c2 Call({during})", "run for 0.07 s"]
    script += [*links("cut", ["c2"], few), *links("cut", few, many), *(f"pause {server}" for server in few)]
    script += [*call("c1", "Put(x, 2)"), "run until c2.open = None", *links("cut", ["c2", "c3"], many)]
    script += [*links("reset", ["c2"], few), *links("heal", ["c2"], few)]  # the retries of the first read are lost
    if splits:  # the others lose their new leader, too, so only their promises tell of it
        script += [*links("cut", many[:1], many[1:]), *links("cut", many[1:], many[:1]), "run for 2 s"]
    script += [f"submit c3 Call({after})", *["submit c2 Call(Get(x))"] * rereads]
    script += [*(f"resume {server}" for server in few), f"deliver c3 -> {few[0]} Request"]
    script += ["run for 0.06 s", *links("heal", many, few), *links("heal", few, many)]
    performed(played, [*script, "run for 0.5 s", "submit c1 Call(Get(x))", "run for 0.2 s"], seed, before)
