"""The model checker in a project's stage reports like the fuzzer, and claims no more than it has searched."""

from dataclasses import dataclass
from pathlib import Path

import pytest

from consensus_lab.grading.findings import Refuted
from consensus_lab.grading.judged import notes, tally
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.projects.searches import survives_every_schedule
from consensus_lab.kernel import upon
from consensus_lab.protocols.atomic_commit import Abort, cast
from consensus_lab.user_code.user_modules import load_module

SOLUTION = load_module(find_lesson("commit").folder / "solution.py")
VOTE_REQUESTS: list[str] = []


@pytest.fixture(autouse=True)
def in_a_new_folder(tmp_path: Path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    tally.clear()
    notes.clear()
    yield
    tally.clear()
    notes.clear()


@dataclass
class GivesUp(SOLUTION.Server):
    @upon(SOLUTION.Overdue)
    def lose_patience(self, timer, ctx):
        self.conclude(Abort(), ctx)


@dataclass
class Raises(SOLUTION.Server):
    @upon(SOLUTION.Overdue)
    def lose_patience(self, timer, ctx):
        raise KeyError("patience")


@dataclass
class KeepsStatistics(SOLUTION.Server):
    @upon(SOLUTION.VoteRequest)
    def vote(self, request, ctx):
        VOTE_REQUESTS.append(self.me)
        super().vote(request, ctx)


@dataclass
class WritesEveryRequest(SOLUTION.Server):
    @upon(SOLUTION.VoteRequest)
    def vote(self, request, ctx):
        if self.prepared:
            ctx.force(SOLUTION.Prepared())
        super().vote(request, ctx)


def test_a_protocol_with_infinitely_many_states_gets_a_smaller_search_and_is_told_so():
    survives_every_schedule([cast(2, server=WritesEveryRequest)], states=4_000, crashes=1, timeouts=2)
    (remark,) = notes.remarks
    assert "so it ran a smaller one" in remark
    assert tally["searches"] == 0


@dataclass
class NeverGivesUp(SOLUTION.Server):
    """Every timeout repeats all messages, with a backoff, so very many equal messages can be in flight."""

    delay: float = 1.0

    @upon(SOLUTION.Overdue)
    def lose_patience(self, timer, ctx):
        ctx.broadcast(self.others, SOLUTION.Question())
        if self.me == self.servers[0]:
            ctx.broadcast(self.others, SOLUTION.VoteRequest())
        if self.prepared:
            ctx.send(self.servers[0], SOLUTION.Yes())
        self.delay = min(2 * self.delay, 8.0)
        ctx.set_timer(SOLUTION.Overdue(), self.delay)


def test_a_protocol_that_keeps_resending_is_searched_to_the_end_within_a_small_budget():
    survives_every_schedule([cast(3, server=NeverGivesUp)], states=60_000, crashes=1, timeouts=2)
    assert (tally["searches"], notes.remarks) == (1, [])


def test_a_complete_search_is_counted_and_needs_no_remark():
    survives_every_schedule([cast(2, server=SOLUTION.Server)], crashes=1, timeouts=1)
    assert (tally["searches"], notes.remarks) == (1, [])


def test_a_violation_is_reported_with_its_suspect_its_origin_and_a_trace():
    with pytest.raises(Refuted, match=r"^Split decision") as refuted:
        survives_every_schedule([cast(2, server=GivesUp)], timeouts=1)
    report = str(refuted.value)
    assert refuted.value.unsafe
    assert "It runs lose_patience on Overdue." in report
    assert "The model checker found this run." in report
    assert "Look at it: consensus-lab play" in report.splitlines()[-1]


def test_a_rule_that_raises_fails_the_test_without_counting_as_unsafe():
    with pytest.raises(Refuted, match="lose_patience raised KeyError") as refuted:
        survives_every_schedule([cast(2, server=Raises)], timeouts=1)
    assert not getattr(refuted.value, "unsafe", False)


def test_searches_that_reach_their_budget_are_not_counted_and_say_so_once():
    casts = [cast(count, server=SOLUTION.Server) for count in (2, 3)]
    survives_every_schedule(casts, states=50, crashes=1, timeouts=1)
    (remark,) = notes.remarks
    assert "too many states" in remark
    assert tally["searches"] == 0


def test_a_search_that_cannot_judge_is_not_counted_and_gives_the_reason():
    survives_every_schedule([cast(2, server=KeepsStatistics)], timeouts=1)
    (remark,) = notes.remarks
    assert "could not judge" in remark
    assert "VOTE_REQUESTS" in remark
    assert tally["searches"] == 0
