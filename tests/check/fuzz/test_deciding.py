"""A report shows the state that decided: fields with zeros, and the suspect step with its message."""

from dataclasses import dataclass, make_dataclass, replace

from consensus_lab.check.fuzz.counterexample import Counterexample, accusation, end_states
from consensus_lab.check.fuzz.shortening import Stall
from consensus_lab.check.linearizability.models import KeyValue
from consensus_lab.check.linearizability.service import with_service
from consensus_lab.kernel import Cast, Invariant, Process, Recovered, Service, Start, message, upon
from consensus_lab.kernel.client import Request
from consensus_lab.kernel.service import Waiting, stall
from consensus_lab.narrator.origins import Origins
from consensus_lab.narrator.runs import facts_of
from consensus_lab.narrator.suspects import Suspect
from consensus_lab.protocols.replicated_log.application import with_application
from consensus_lab.protocols.replicated_log.store import Get, OnLog
from consensus_lab.sim import Crash, Deliver, Recover, Sync, World
from consensus_lab.sim.pickers import Seeded, play


@message
class Count:
    left: int
    total: int


@dataclass
class Forgetful(Process):
    """It counts down with its peer, and then announces a number that it has never saved."""

    number: int = 0
    unused: int = 0

    @upon(Start)
    def start(self, _, ctx):
        self.number = 7
        if ctx.me == "a":
            ctx.send("b", Count(3, 3))

    @upon(Recovered)
    def resume(self, _, ctx):
        pass

    @upon(Count)
    def count(self, count, ctx):
        if count.left:
            ctx.reply(Count(count.left - 1, count.total))
        else:
            ctx.force(count)
            ctx.decide(self.number)


SEVEN = Invariant("SEVEN", "all decide 7", lambda view: "not 7" if any(v != 7 for _, v in view.decisions) else None)
CAST = Cast("forgetful", {"a": Forgetful(), "b": Forgetful()}, invariants=(SEVEN,))


def run_with_a_restart(after, cast=CAST):
    choices = [*(Deliver(*("ab" if left % 2 else "ba"), Count(left, 3)) for left in (3, 2, 1, 0)), Sync("a")]
    choices[after:after] = Crash("a"), Recover("a")
    world, steps = World.of(cast), []
    for choice in choices:
        steps.append(world.step(choice))
        world = steps[-1].world
    return steps


def test_the_report_marks_the_restart_and_not_the_later_decision_and_keeps_zeros():
    assert Counterexample(CAST, run_with_a_restart(2), "", "").lines(50)[-7:] == [
        "► Most likely at fault (a guess): a in step 4.",
        "  It runs resume on Recovered.",
        "  Before the crash it had number=7, and that value is not restored from its disk.",
        "At the end:",
        "  all unused=0",
        "    a number=0",
        "    b number=7",
    ]


def test_a_step_that_is_no_cause_of_the_violation_is_left_out():
    class Bystander(Forgetful):
        @upon(Start)
        def start(self, _, ctx):
            ctx.send(ctx.me, Count(9, 9))

        @upon(Count)
        def count(self, count, ctx):
            ctx.append(count)

    cast = replace(CAST, processes={**CAST.processes, "idle": Bystander()}, service=Service())
    steps = [World.of(cast).step(Deliver("idle", "idle", Count(9, 9)))]
    for step in run_with_a_restart(2, cast):
        steps.append(steps[-1].world.step(step.choice))
    report = "\n".join(Counterexample(cast, steps, "", "").lines(50)).partition("At the end")[0]
    assert ("idle" in report, "a crashes" in report, "decides 0" in report) == (False, True, True)


def test_a_server_that_is_down_shows_nothing_that_it_had_only_in_memory():
    assert end_states(World.of(CAST).take(Crash("a"))) == ["    a down", "    b number=7, unused=0"]


def test_a_stall_names_every_kind_of_message_that_repeats():
    kinds = [make_dataclass(f"Kind{letter}", [], frozen=True) for letter in "ABCDEFGHIJKLMNOPQ"]

    @dataclass
    class Chatter(Process):
        @upon(Start)
        def start(self, _, ctx):
            for kind in kinds:
                ctx.send(ctx.me, kind())

        def receive(self, heard, ctx):
            return super().receive(heard, ctx) if isinstance(heard, Start) else ctx.reply(heard) or True

    cast = Cast("chatter", {"a": Chatter()})
    steps = list(play(World.of(cast), Seeded(1), steps=300))
    report = "\n".join(
        Counterexample(cast, steps[:5], "", "", Stall(steps, 0, stall([Waiting("a", None)]), ())).lines(55)
    )
    assert [kind.__name__ for kind in kinds if kind.__name__ not in report] == []


def test_a_process_inside_another_is_told_by_its_fields():
    store = OnLog("a", ("a",), Forgetful(number=7))
    assert facts_of(store, every=True) == {"log.number": 7, "log.unused": 0}


def test_the_deciding_message_says_whose_request_it_carries():
    class Asking(Forgetful):
        @upon(Start)
        def start(self, _, ctx):
            ctx.send("a", Count(0, Request("c2", 4, Get("x"))))

    world = World.of(with_service(Cast("asking", {"a": Asking()}), KeyValue(), lambda _: (Get("x"),), calls=0))
    step = world.step(next(each for each in world.moves() if isinstance(each, Deliver)))
    assert "Request(client=c2, number=4," in " ".join(accusation(Origins(world, [step]), Suspect(1, "", "a")))


def test_the_fields_of_an_inner_log_give_way_to_those_of_the_store():
    log = make_dataclass("Log", [(f"field_{number}", int, 0) for number in range(30)], bases=(Process,))
    store = make_dataclass("Store", [("replies", str, "x" * 40)], bases=(OnLog,))
    assert "replies=" in " ".join(end_states(World.of(Cast("store", {"a": store("a", ("a",), log())}))))


def test_a_restart_for_which_a_log_has_no_rule_names_none():
    cast = Cast("idle", {"a": with_application(Process)()})
    crash = World.of(cast).step(Crash("a"))
    run = Origins(World.of(cast), [crash, crash.world.step(Recover("a"))])
    assert list(accusation(run, Suspect(2, "Why.", "a"))) == [
        "► Most likely at fault (a guess): a in step 2.",
        "  Why.",
    ]
