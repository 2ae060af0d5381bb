"""A default ensemble runs each rule that lessons 05 and 06 have a student write: it goes wrong if the rule is broken.

The rule is replaced in the library's own class, so the servers are no subclass of a user, and their batches stay on. A
second implementation of a rule would keep them right, and fail this test. Each run also goes well with the rule intact.
"""

import ast
from collections.abc import Callable
from typing import Any

import pytest

from consensus_lab.grading.lessons import find_lesson
from consensus_lab.kernel import Context
from consensus_lab.protocols.election.elector import Elector
from consensus_lab.protocols.election.messages import FinalizeWait, Notification, NotificationTimeout
from consensus_lab.protocols.election.teaching import wrong_variants as election
from consensus_lab.protocols.zab.invariants import peers
from consensus_lab.protocols.zab.messages import ACKEPOCH, NEWLEADER, ConnectTimeout, ZabState
from consensus_lab.protocols.zab.peer import Peer
from consensus_lab.protocols.zab.teaching import wrong_variants as zab
from consensus_lab.scenarios.scenario import load_scenario
from consensus_lab.sim import Choice, Crash, Deliver, Fire, Recover, Submit, Sync, World
from consensus_lab.zookeeper.quorum.peer import QuorumPeer
from consensus_lab.zookeeper.teaching.simulation.whole_servers import Hears, Says, whole_ensemble
from consensus_lab.zookeeper.wire.framing import framed
from consensus_lab.zookeeper.wire.jute import encode
from consensus_lab.zookeeper.wire.records import ConnectRequest
from tests.protocols.zab.running import take

TIMERS = (FinalizeWait, ConnectTimeout, NotificationTimeout)  # the short ones, in the order in which they fire
MOST_TIMERS = 20  # in one wait; an intact ensemble needs a handful


class Run:
    """Whole servers, with every invariant of ZAB checked after every step. The largest number leads at first."""

    def __init__(self, servers: int = 3) -> None:
        self.world = World.of(whole_ensemble(servers))
        self.writes = 0
        assert all(isinstance(peer, QuorumPeer) and peer.in_batches for peer in peers(self.world).values())
        self.settle()

    def take(self, *choices: Choice) -> None:
        for choice in choices:
            self.world = take(self.world, choice)

    def go_on(self, held: Callable[[Any], bool] = lambda move: False) -> None:
        """Deliver messages and write disks, except what is `held`. A timer fires only if nothing else can happen."""
        for _ in range(MOST_TIMERS):
            while move := next((m for m in self.world.moves() if isinstance(m, Deliver | Sync) and not held(m)), None):
                self.take(move)
            timers = [move for move in self.world.moves() if isinstance(move, Fire) and not held(move)]
            if not (due := [move for kind in TIMERS for move in timers if isinstance(move.timer, kind)]):
                return
            self.take(due[0])

    def settle(self) -> None:
        self.go_on()
        up = peers(self.world)
        idle = [address for address, peer in up.items() if peer.zab_state is not ZabState.BROADCAST]
        assert not idle, f"no service at {', '.join(idle)}"
        assert len({peer.replica for peer in up.values()}) == 1, "the trees differ"

    def write(self, server: str) -> None:
        """Let a new client ask for a session, which is a write."""
        self.writes += 1
        self.take(Submit(server, Says(self.writes, framed(encode(ConnectRequest(0, 0, 10_000, 0, bytes(16), False))))))

    def write_and_wait(self, server: str) -> None:
        self.write(server)
        self.settle()
        self.expect_answer()

    def expect_answer(self) -> None:
        heard = [each.message for each in self.world.answers if isinstance(each.message, Hears)]
        assert any(each.connection == self.writes and each.data for each in heard), "the write is not answered"

    def write_to_the_leaders_disk_alone(self) -> None:
        """Afterwards all three servers are down."""
        self.write("n3")
        self.take(Sync("n3"), Crash("n1"), Crash("n2"), Crash("n3"))


def one_write() -> None:
    Run().write_and_wait("n1")


def a_slow_follower() -> None:
    run = Run()
    run.take(Crash("n2"))
    run.write("n3")
    run.go_on(held=lambda move: move == Sync("n1"))
    run.settle()
    run.expect_answer()


def the_leader_comes_back() -> None:
    """The others have elected a leader in a later round than its first."""
    run = Run()
    run.take(Crash("n3"))
    run.settle()
    run.take(Recover("n3"))
    run.write_and_wait("n1")


def a_server_that_is_behind_meets_one_that_is_not() -> None:
    """It has the larger number, and is in an earlier round."""
    run = Run()
    run.take(Crash("n2"))
    run.write_and_wait("n1")
    run.take(Crash("n3"))
    run.go_on()
    run.take(Recover("n2"))
    run.settle()


def followers_tell_of_a_dead_leader() -> None:
    run = Run(5)
    run.take(Crash("n1"))
    run.settle()
    run.take(Crash("n5"), Recover("n1"))
    run.go_on(held=lambda move: not isinstance(getattr(move, "message", None), Notification))
    assert peers(run.world)["n1"].leader != "n5", "n1 follows a server that is down"
    run.settle()


def a_write_is_discarded() -> None:
    run = Run()
    run.write_and_wait("n3")
    run.write_to_the_leaders_disk_alone()
    run.take(Recover("n1"), Recover("n2"))
    run.settle()
    run.take(Recover("n3"))
    run.settle()


def a_write_survives_on_a_slow_disk() -> None:
    run = Run()
    run.write_to_the_leaders_disk_alone()
    run.take(Recover("n1"), Recover("n3"))
    run.go_on(held=lambda move: isinstance(getattr(move, "message", None), NEWLEADER))
    run.take(next(move for move in run.world.moves() if isinstance(move, Deliver)), Sync("n1", only=1))
    run.go_on(held=lambda move: move == Sync("n1"))
    run.settle()


def a_follower_joins_during_a_write() -> None:
    run = Run()
    run.take(Crash("n1"), Recover("n1"))
    run.go_on(held=lambda move: isinstance(getattr(move, "message", None), ACKEPOCH))
    run.write("n3")
    run.go_on(held=lambda move: move == Sync("n2"))
    run.expect_answer()


def a_write_is_committed_after_the_votes() -> None:
    """Five servers take the steps of the story zab/compares-the-logs, from its first fault to its partition."""
    run = Run(5)
    run.write_and_wait("n5")
    choices = [step.choice for step in load_scenario("zab/compares-the-logs").perform().trace]
    faults = [index for index, choice in enumerate(choices) if choice.fault]
    for choice in choices[faults[0] : faults[-1] + 1]:
        if isinstance(choice, Submit):
            run.write("n5")
        elif isinstance(choice, Deliver):
            # The messages differ from the story's, but each link delivers its oldest one.
            link = (choice.sender, choice.to)
            run.take(next(m for m in run.world.moves() if isinstance(m, Deliver) and (m.sender, m.to) == link))
        else:
            run.take(choice)
    run.expect_answer()
    run.go_on()


# The wrong answers of these two names call ``super()``, which has no such rule in the library's own class.


class KeepsToItsRound:
    def compare(self: Any, heard: Notification, ctx: Context, intact: Any = Elector.compare) -> None:
        if heard.election_epoch == self.logical_clock:
            intact(self, heard, ctx)


class JoinsOnlyItsOwnRound:
    def join(self: Any, heard: Notification, ctx: Context, intact: Any = Elector.join) -> None:
        if heard.election_epoch == self.logical_clock:
            intact(self, heard, ctx)


BROKEN = {  # the rule: a wrong answer that has it, a run that needs it, and what goes wrong then
    "answer": (election.AnswersForItself, the_leader_comes_back, "no service at n3"),
    "succeeds": (election.LargestNumberFirst, a_server_that_is_behind_meets_one_that_is_not, "no service at n1, n2"),
    "compare": (KeepsToItsRound, a_server_that_is_behind_meets_one_that_is_not, "no service at n1, n2"),
    "check_leader": (election.BelievesFollowers, followers_tell_of_a_dead_leader, "follows a server that is down"),
    "join": (JoinsOnlyItsOwnRound, the_leader_comes_back, "no service at n3"),
    "next_epoch": (zab.LeadsInAnEpochThatWasAccepted, one_write, "no service at n1, n2, n3"),
    "log_proposal": (zab.AcknowledgesBeforeItLogs, a_slow_follower, "Durable"),
    "may_commit": (zab.CommitsOnOneDisk, a_slow_follower, "Durable"),
    "truncate": (zab.KeepsWhatItWasToldToCut, a_write_is_discarded, "PrimaryIntegrity"),
    "enter_epoch": (zab.AcknowledgesBeforeTheDisk, a_write_survives_on_a_slow_disk, "Durable"),
    "synchronise": (zab.LeavesOutWhatIsOutstanding, a_follower_joins_during_a_write, "the write is not answered"),
    "is_ahead": (zab.TrustsTheElection, a_write_is_committed_after_the_votes, "Durable"),
}


def rules_of_the_lessons() -> list[str]:
    """Return the methods of the servers in the two files that a student fills in."""
    files = [find_lesson(lesson).read("exercise.py") for lesson in ("05_election", "06_zab")]
    classes = [each for text in files for each in ast.parse(text).body if isinstance(each, ast.ClassDef)]
    servers = [each for each in classes if "Peer" in map(ast.unparse, each.bases)]
    return [each.name for server in servers for each in server.body if isinstance(each, ast.FunctionDef)]


def break_in_the_library(rule: str, patched: pytest.MonkeyPatch) -> None:
    """Put the wrong answer's method in the place of the rule, in the class that defines the rule."""
    owner = next(kind for kind in Peer.__mro__ if rule in vars(kind))
    patched.setattr(owner, rule, vars(BROKEN[rule][0])[rule])


def test_every_rule_of_the_lessons_is_broken_once() -> None:
    assert rules_of_the_lessons() == list(BROKEN)


@pytest.mark.parametrize(
    "rule", [pytest.param(rule, marks=pytest.mark.long) if rule == "is_ahead" else rule for rule in BROKEN]
)
def test_a_default_ensemble_goes_wrong_with_a_broken_rule(rule: str, monkeypatch: pytest.MonkeyPatch) -> None:
    _, run, sentence = BROKEN[rule]
    run()
    break_in_the_library(rule, monkeypatch)
    with pytest.raises(AssertionError, match=sentence):
        run()
