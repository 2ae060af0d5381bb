"""Each kind of step with which a story can break a protocol is searched, or else the verdict says that it is not."""

from dataclasses import dataclass, field, replace

import pytest
from click.testing import CliRunner

from consensus_lab.check import Falsified, NotProved, explore
from consensus_lab.cli import main
from consensus_lab.kernel import Cast, Context, Disconnected, Links, Process, Start, message, upon
from consensus_lab.protocols import three_phase_commit, two_phase_commit


@message
class Go:
    value: str = "x"


@message
class Note:
    value: str = "x"


@message
class Overdue:
    pass


@dataclass
class Sender(Process):
    @upon(Start)
    def begin(self, start: Start, ctx: Context) -> None:
        ctx.send("b", Note())


@dataclass
class Waiter(Process):
    """Decides on whatever comes first."""

    is_waiting: bool = True

    @upon(Start)
    def begin(self, start: Start, ctx: Context) -> None:
        ctx.set_timer(Overdue(), 1.0)

    @upon(Note)
    @upon(Go)
    @upon(Overdue)
    def settle(self, event: object, ctx: Context) -> None:
        if self.is_waiting:
            self.is_waiting = False
            ctx.decide(type(event).__name__)


def decisions(view):
    return [value for _, value in view.decisions]


def sender_and_waiter():
    return Cast("toy", {"a": Sender(), "b": Waiter()})


def run_to(exploration, goal):
    return [str(step.choice) for step in exploration.sometimes(goal).story.trace]


def test_one_crash_splits_the_first_attempt_at_three_phase_commit():
    with pytest.raises(Falsified) as refuted:
        explore(three_phase_commit.cast(2), crashes=1, timers="late").always()
    assert "is lost. The crash of the coordinator caused this loss." in str(refuted.value)


def test_a_late_timer_waits_for_a_message_that_nothing_can_lose():
    assert explore(sender_and_waiter(), timers="late").always(lambda view: "Overdue" not in decisions(view)).proved


def test_a_cut_loses_a_datagram_for_good():
    with pytest.raises(Falsified):
        explore(sender_and_waiter(), cuts=1, timeouts=0).always(lambda view: not view.at_rest or bool(view.decisions))


def test_a_late_timer_does_not_wait_for_a_message_on_a_set_network():
    exploration = explore(sender_and_waiter(), timers="late", network="set")
    assert run_to(exploration, lambda view: "Overdue" in decisions(view)) == ["fire b Overdue()"]
    proof = exploration.always(lambda view: len(view.decisions) < 2)
    assert "slower than a timer" not in str(proof)


def test_a_late_timer_does_not_wait_for_a_request():
    cast = Cast("toy", {"b": Waiter()}, (("b", Go()),))
    assert run_to(explore(cast, timers="late"), lambda view: "Overdue" in decisions(view)) == ["fire b Overdue()"]


def test_a_message_on_a_connection_can_outlive_its_sender():
    @dataclass
    class Witness(Process):
        @upon(Note)
        @upon(Disconnected)
        def note(self, event: object, ctx: Context) -> None:
            ctx.decide(type(event).__name__)

    def is_on_its_way_from_the_dead(view):
        return "a" not in view.processes and not view.decisions

    cast = Cast("toy", {"a": Sender(), "b": Witness()}, links=Links.FIFO)
    exploration = explore(cast, crashes=1, recover=False).until(is_on_its_way_from_the_dead)
    run = run_to(exploration, lambda view: decisions(view) == ["Note", "Disconnected"])
    assert run[0] == "crash a reaching b"


def test_a_disk_can_hold_only_the_first_of_two_records():
    @dataclass
    class WritesTwice(Process):
        @upon(Go)
        def write(self, go: Go, ctx: Context) -> None:
            ctx.force(Note("first"))
            ctx.force(Note("second"))

    cast = Cast("toy", {"a": WritesTwice()}, (("a", Go()),))
    assert run_to(explore(cast), lambda view: len(view.journal("a")) == 1)[-1] == "sync a only 1"


@dataclass
class Collector(Process):
    """Decides on the first of two values, once it has both."""

    seen: dict = field(default_factory=dict)
    also_seen: frozenset = frozenset()

    @upon(Go)
    def collect(self, go: Go, ctx: Context) -> None:
        self.seen[go.value] = True
        self.also_seen |= {go.value}
        if len(self.seen) == 2:
            ctx.send("a", Note())

    @upon(Note)
    def choose(self, note: Note, ctx: Context) -> None:
        ctx.decide(next(iter(self.seen), None))


def collector():
    return Cast("toy", {"a": Collector()}, (("a", Go("red")), ("a", Go("blue"))))


@pytest.mark.parametrize("first", ["red", "blue"])
def test_the_order_of_a_dict_tells_states_apart(first):
    assert explore(collector()).sometimes(lambda view: decisions(view) == [first]).proved


def test_a_message_that_a_crash_loses_counts_as_a_fault_as_in_a_world():
    exploration = explore(sender_and_waiter(), crashes=1)
    assert [choice.split()[0] for choice in run_to(exploration, lambda view: view.faults == 2)] == ["crash", "drop"]
    verdict = exploration.always(lambda view: view.faults + 1 <= 3)
    assert "each lost message and each cut link counts as a fault of its own" in str(verdict)


@pytest.mark.parametrize("setting", [{"network": "fifo"}, {"timers": "late"}])
def test_an_ignored_message_is_not_kept_where_that_would_hide_a_run(setting):
    verdict = explore(sender_and_waiter(), skip_ignored=True, **setting).always(lambda view: len(view.decisions) < 2)
    assert not verdict.bound.skip_ignored


def test_a_proof_names_what_it_has_not_tried():
    cast = replace(collector(), processes={"a": Collector(), "c": Collector()}, clients=("c",), heartbeats=print)
    verdict = explore(cast, crashes=1, cuts=1, timers="late", steps=20).always(lambda view: len(view.decisions) < 3)
    untried = [line for line in str(verdict).splitlines() if line.startswith("  untried:")]
    topics = ["requests", "crash of a client", "partition", "paused", "these steps", "heartbeats", "through a set"]
    assert len(untried) == len(topics)
    assert all(topic in line for topic, line in zip(topics, untried, strict=True))


def test_a_proof_names_nothing_that_does_not_apply():
    (only,) = explore(two_phase_commit.cast(1), timeouts=0, copies=2).always().untried
    assert only == "more requests from outside than the 1 that the cast lists"


@dataclass
class SendsTwice(Process):
    @upon(Go)
    def send(self, go: Go, ctx: Context) -> None:
        ctx.send(ctx.me, Note())
        ctx.send(ctx.me, Note())
        ctx.decide("sent")

    @upon(Overdue)
    def wake(self, overdue: Overdue, ctx: Context) -> None:
        ctx.decide("woken")


def test_a_proof_says_that_it_has_skipped_steps_with_too_many_equal_messages():
    cast = Cast("toy", {"a": SendsTwice()}, (("a", Go()), ("a", Overdue())))
    assert "raise --copies" in explore(cast).always(lambda view: "sent" not in decisions(view)).untried[0]
    assert explore(cast, copies=2).sometimes(lambda view: "sent" in decisions(view)).proved


def test_nothing_is_proved_if_the_limit_on_copies_forbids_every_step():
    with pytest.raises(NotProved, match=r"no step was taken.*raise --copies"):
        explore(Cast("toy", {"a": SendsTwice()}, (("a", Go()),))).always(lambda view: not view.decisions)


SELLS_TWICE = """
from dataclasses import dataclass
from consensus_lab.kernel import Cast, Process, invariant, message, upon

@message
class Sell:
    pass

@dataclass
class Shop(Process):
    sold: int = 0

    @upon(Sell)
    def sell(self, sell, ctx):
        self.sold += 1

@invariant("STOCK", "at most one is sold")
def stock(view):
    return "two are sold" if view.processes["shop"].sold > 1 else None

def cast():
    return Cast("shop", {"shop": Shop()}, requests=(("shop", Sell()),), invariants=(stock,))
"""


def test_the_search_of_a_story_has_each_request_as_often_as_the_story(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "shop.py").write_text(SELLS_TWICE)
    (tmp_path / "story.txt").write_text("title: Twice\nprotocol: shop.py\n\nsubmit shop Sell\nsubmit shop Sell\n")
    assert CliRunner().invoke(main, ["check", "shop.py"]).exit_code == 0
    assert CliRunner().invoke(main, ["check", "story.txt"]).exit_code == 1


@pytest.mark.long
def test_a_proof_for_the_cast_of_a_failing_story_says_that_the_story_fails():
    result = CliRunner().invoke(main, ["check", "three-phase-commit/crash-while-telling", "--timers", "late"])
    assert result.exit_code == 0
    assert "weak:     the story itself violates AC1, in a run that this search has not covered" in result.output
    assert "try --crashes 1" in result.output
