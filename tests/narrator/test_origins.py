"""A report tells where a failure began, and marks the step that ``--debug`` stops in."""

import inspect
import re
from dataclasses import dataclass

import pytest

from consensus_lab.check.fuzz.counterexample import Counterexample
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.projects.bank import Answer, known_bugs
from consensus_lab.kernel import Address, Process, Start, message, upon
from consensus_lab.protocols.raft import server as raft_server
from consensus_lab.protocols.replicated_log import Deliver, Install
from consensus_lab.protocols.replicated_log.application import state_of
from consensus_lab.protocols.replicated_log.cast import cast
from consensus_lab.sim import Fire, World
from tests.tools.bench.projects_marks import marked


@pytest.fixture(autouse=True)
def here(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def mark_of(lesson, name):
    project = find_lesson(lesson)
    (bug,) = (each for each in known_bugs(project) if each.name == name)
    return marked(project, bug)


SYMPTOMS = ("no timer running", "the wait goes on", "only 1 of", "leads directly")
"""These reasons are seldom right about a new bug, so a report tells them as facts."""
REASONS = [
    ("20", "VotesBeforeItWrites", "is sent before Prepared is on disk"),
    ("20", "MajorityIsEnough", "may be against it"),
    ("20", "VotesAfterItsAbort", "contradicts step"),
    ("20", "PresumesAbortTooSoon", "sends Abort, although it has not made that decision"),
    ("20", "AnnouncesBeforeItWrites", "before its record is on disk"),
    ("20", "WaitsForAUsualVote", "sets a timer"),
    ("20", "WaitsForEver", "no timer running"),
    ("20", "TiresOfAnswering", "the wait goes on"),
    ("20", "OnlyS1Coordinates", "No message arrives after it"),
    ("21", "LeadsOnAfterACrash", "right after its restart"),
    ("21", "TruncatesAlways", "discards an entry"),
    ("21", "ResetsTimerEagerly", "the wait goes on"),
    ("21", "VoteNotSaved", "had voted_for="),
    ("21", "ForgetsVoteOnStepDown", "clears voted_for="),
    ("21", "CountsOldVotes", "acts on a message with term="),
    ("21", "CommitsWithoutAQuorum", "only 1 of"),
    ("21", "CommitsOldTerm", "older than its own election"),
    ("21", "KeepsTheLeadersSnapshotInMemory", "changes snapshot without writing a record"),
    ("21", "InstallsALateSnapshot", "It announces index"),
    ("22", "ReadsAtAnyServer", "leads directly"),
]


@pytest.mark.soak(
    in_ci=[
        "VotesBeforeItWrites",
        "MajorityIsEnough",
        "WaitsForEver",
        "VoteNotSaved",
        "CommitsWithoutAQuorum",
        "ReadsAtAnyServer",
    ],
    covering="a guess for a commit protocol and for a log, and symptoms of a stall and of a violation",
)
@pytest.mark.parametrize(("lesson", "name", "reason"), REASONS, ids=[name for _, name, _ in REASONS])
def test_the_marked_step_runs_the_faulty_rule_and_is_called_a_guess(lesson, name, reason):
    report, suspect, is_right, _ = mark_of(lesson, name)
    assert is_right
    assert reason in suspect.reason
    assert suspect.heading in report, "the debugger must stop where the report points"
    assert suspect.is_symptom == (reason in SYMPTOMS)
    if suspect.is_symptom:
        assert "►" not in report
        assert "at fault" not in report
    else:
        assert "► Most likely at fault (a guess)" in report
        assert re.findall(r"►(\d+)\.", report) == [str(suspect.number)] * bool(suspect.number)


@pytest.mark.long
def test_a_lost_entry_is_followed_from_its_delivery_to_the_step_that_overwrites_it():
    report, suspect, is_right, _ = mark_of("21", "VotesForAnyLog")
    told = re.search(
        r"In step (\d+), (\w+) delivers (\w+ at index \d+)\. At that moment it is on disk at (.*)\.\s+"
        r"In step (\d+), (\w+) becomes the leader without \3\.\s+In step (\d+), (\w+) overwrites \3\.",
        report,
    )
    delivered, _, _, holders, elected, leader, overwritten, loser = told.groups()
    assert (leader in holders, loser in holders, suspect.node in holders, is_right) == (False, True, True, True)
    assert int(delivered) < suspect.number < int(elected) < int(overwritten)
    assert re.search(rf"\b{elected}\. {leader} .* becomes the leader", report)
    assert re.search(rf"\b{overwritten}\. {loser} .* LogRecord", report)


@pytest.mark.soak_only(ci_runs="test_a_lost_entry_is_followed_from_its_delivery_to_the_step_that_overwrites_it")
def test_a_stall_that_comes_from_a_lost_entry_is_traced_to_the_loss(monkeypatch):
    monkeypatch.setattr("consensus_lab.grading.projects.runs._is_stall", lambda failure: False)  # tell it at once
    report, suspect, is_right, _ = mark_of("21", "TruncatesAlways")
    assert "This violates CaughtUp" in report
    assert "discards an entry" in suspect.reason
    assert is_right


def in_raft(right, wrong):
    """An edit of project 21's solution, which inherits its rules: it overrides the method that has the right line."""
    methods = (each for name, each in vars(raft_server.Server).items() if inspect.isfunction(each) and name[0] != "_")
    (method,) = (text for text in map(inspect.getsource, methods) if right in text)
    head = "class Server(SnapshotServer, PipelinedServer):\n"
    return head, f"from {raft_server.__name__} import *\n{head}{method.replace(right, wrong)}"


@pytest.mark.soak(in_ci=["no counts", "no cut"], covering="a commit protocol and a log")
@pytest.mark.parametrize(
    ("lesson", "right", "wrong", "rule", "reason"),
    [
        ("20", "not vote.yes:", "False:", "count", "differs from the other replies"),
        ("21", "frozenset({self.me})", "self.votes_granted | {self.me}", "start_election", "asks again"),
        ("21", "None, ctx)\n            self.step_down(ctx)", "None, ctx)", "", "remains the leader"),
        ("21", "save_entries(index,", "save_entries(self.last_log_index + 1,", "append_entries", "itself lacks"),
        ("21", "self.begin_term(ctx)", "self.replicate_to_all(None, ctx)", "count_vote", "the logs agree"),
    ],
    ids=["no counts", "old votes", "no step down", "no cut", "no empty entry"],
)
def test_one_wrong_line_in_a_solution_is_found(lesson, right, wrong, rule, reason):
    if lesson == "20":
        answer, edit = Answer("solution_presumed_commit", stage="NoFaults"), (right, wrong)
    else:
        stage = "Crashes" if reason == "itself lacks" else "AimedFaults"  # there the follower misleads its leader
        answer, edit = Answer("solution_raft", stage=stage), in_raft(right, wrong)
    report, suspect, *_ = marked(find_lesson(lesson), answer, edit)
    assert reason in suspect.reason
    assert f"It runs {rule}" in report


@message
class Due:
    pass


@dataclass
class TwoSnapshots(Process):
    me: Address
    servers: tuple[Address, ...]
    snapshot: bytes = state_of([None])
    leads = False

    @upon(Start)
    def start(self, start, ctx):
        ctx.set_timer(Due(), 1.0)

    @upon(Due)
    def announce(self, due, ctx):
        wrong = Install(1, state_of([b"other"]))
        ctx.decide({"s1": Deliver(1, None), "s2": Install(1, self.snapshot), "s3": wrong}[self.me])


def test_two_snapshots_that_differ_are_not_told_as_entries():
    world, steps = World.of(three := cast(3, server=TwoSnapshots)), []
    for me in three.servers:
        steps.append(world.step(Fire(me, Due())))
        world = steps[-1].world
    report = "\n".join(Counterexample(three, steps, "", "").lines(50))
    assert "(a guess)" in report
    assert "In step" not in report
