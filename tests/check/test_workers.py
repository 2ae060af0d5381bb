"""A search on several cores finds what a search on one finds, whatever becomes of its helpers, and leaves nothing."""

import os
import signal
from collections.abc import Callable, Iterator
from contextlib import closing
from dataclasses import replace
from types import SimpleNamespace
from typing import Any

import pytest

from consensus_lab.check import Budget, Exploration, Ruling, Verdict, explore
from consensus_lab.check.claims import Always, Claim, Sometimes, as_invariant
from consensus_lab.check.engine import parallel, select_engine
from consensus_lab.check.engine.evaluator import StateEvaluator
from consensus_lab.check.engine.numpy_search import Columns, RowEvaluator
from consensus_lab.check.engine.parallel import Helpers
from consensus_lab.check.engine.state_space import Space
from consensus_lab.check.wrong_variants import bank
from consensus_lab.protocols import election, paxos, three_phase_commit, two_phase_commit
from tests.check.models import single_copy, two_phase
from tests.check.models.registers import commute
from tests.check.toys import Raises, counters, fine

NUMBERS = range(40)


@pytest.fixture(autouse=True)
def forked(monkeypatch: pytest.MonkeyPatch) -> Iterator[list[int]]:
    """Shares even the smallest work. Lists the helpers, and checks afterwards that they have ended."""
    helpers, fork = [], os.fork

    def listed_fork() -> int:
        helpers.append(fork())
        return helpers[-1]

    monkeypatch.setattr(os, "fork", listed_fork)
    thresholds = {"FEWEST_QUESTIONS": 1, "FORK_SECONDS": 0, "FORK_SECONDS_PER_BYTE": 0, "LEAST_SAVED_SHARE": 0}
    for name, value in thresholds.items():
        monkeypatch.setattr(parallel, name, value)
    yield helpers
    for helper in helpers:
        with pytest.raises(ChildProcessError):
            os.waitpid(helper, os.WNOHANG)


# -- whole searches ---------------------------------------------------------------------------------------------------


def found(exploration: Exploration, claim: Claim, workers: int) -> tuple[Any, ...]:
    """All of a verdict but time and memory. The clock stands still, because it sets the size of chunks."""
    on_cores = replace(exploration, engine="numpy", workers=workers, budget=Budget(20_000, clock=lambda: 0.0))
    verdict: Verdict = on_cores.judge(claim)
    run = [str(step) for step in verdict.story.trace] if verdict.story else None
    return verdict.ruling, verdict.finding, replace(verdict.progress, memory=0), run


def all_down(view: Any) -> bool:
    return not view.processes


SEARCHES = {
    "a crash": lambda: explore(two_phase_commit.cast(2), crashes=1),
    "a loss and a duplicate": lambda: explore(two_phase_commit.cast(1), losses=1, duplicates=1),
    "late timers": lambda: explore(three_phase_commit.cast(2), crashes=1, timers="late", recover=False),
    "FIFO links": lambda: explore(election.cast(2), crashes=1, timeouts=1),
    "up to a limit": lambda: explore(paxos.cast(2), timeouts=0),
    "a set of messages": lambda: explore(two_phase.cast(4), network="set"),
    "the order of decisions": lambda: explore(single_copy.cast(2, 1), commute=commute, skip_ignored=True, copies=3),
    "pruned": lambda: explore(two_phase_commit.cast(1), crashes=2, prune=all_down),
}


@pytest.mark.soak(
    in_ci=["FIFO links", "the order of decisions"],
    covering="states in which the order of messages or of decisions matters",
)
@pytest.mark.parametrize("name", SEARCHES)
def test_the_verdict_and_the_counts_do_not_depend_on_the_number_of_workers(name: str, forked: list[int]) -> None:
    exploration = SEARCHES[name]()
    claim = Always(exploration.cast.invariants)
    alone = found(exploration, claim, 1)
    assert not forked
    assert found(exploration, claim, 3) == alone
    assert forked


@pytest.mark.soak(in_ci=["WritesLazily"], covering="a counterexample with a crash")
@pytest.mark.parametrize("name", ["CommitsWithAMajority", "WritesLazily", "AbortsAfterACrash"])
def test_several_workers_find_the_same_counterexample(name: str) -> None:
    mutant = next(mutant for mutant in bank("two-phase-commit") if mutant.name == name)
    exploration = explore(two_phase_commit.cast(**mutant.cast, **{mutant.role: mutant.kind}), crashes=1)
    claim = Always(exploration.cast.invariants)
    shared = found(exploration, claim, 3)
    assert shared[0] is Ruling.FALSIFIED
    assert shared == found(exploration, claim, 1)


def reads_more_late(view: Any) -> bool:
    """It looks at b only when a has counted to 2."""
    return view.processes["a"].count < 2 or view.processes["b"].count < 2


@pytest.mark.long
@pytest.mark.parametrize(
    "claim", [Always((as_invariant(reads_more_late),)), Sometimes(lambda view: view.processes["a"].count == 3)]
)
def test_several_workers_settle_a_claim_in_the_same_state(claim: Claim) -> None:
    shared = found(explore(counters(requests=2)), claim, 2)
    assert shared[-1]
    assert shared == found(explore(counters(requests=2)), claim, 1)


def test_a_helper_does_not_show_a_claim_an_order_of_decisions_that_it_does_not_know() -> None:
    """The claim might catch the error, and answer that all is well."""
    asked = []
    exploration = SEARCHES["the order of decisions"]()
    space = Space(exploration.cast, exploration.bound, commute=commute)
    answers = RowEvaluator(Columns(space), StateEvaluator(space, Always((fine,))), asked.append, 1)
    with pytest.raises(IndexError):
        answers._answer(1_000 * space.decision_order.field.unit)
    assert not asked


def test_a_rule_that_raises_is_reported_with_its_run() -> None:
    ruling, finding, _, run = found(explore(counters(Raises, requests=2)), Always((fine,)), 3)
    assert (ruling, len(run)) == (Ruling.FALSIFIED, 3)
    assert "twice is too often" in finding


def test_a_search_uses_no_more_cores_than_there_are(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(select_engine, "available_cores", lambda: 6)
    assert [explore(counters(), workers=wanted).workers for wanted in (None, 4, 100)] == [6, 4, 6]
    assert explore(counters()).workers == 1
    with pytest.raises(ValueError, match="workers must be a whole number of at least 1, not 0"):
        explore(counters(), workers=0)


# -- helpers ----------------------------------------------------------------------------------------------------------


def with_a_helper(in_helper: Callable[[int], bool], version: Callable[[], int] = int) -> tuple[list[bool], list[int]]:
    """Ask which numbers are odd, with a helper that is first. Returns the answers, and what this process was asked.

    The helper ends at number 20 at the latest. This process waits for that at its first question.
    """
    search, asked = os.getpid(), []
    ended, alive = os.pipe()

    def question(number: int) -> bool:
        if os.getpid() != search:
            return in_helper(number) if number > 20 else os._exit(0)
        if not asked:
            os.close(alive)
            os.read(ended, 1)
            os.close(ended)
        asked.append(number)
        return is_odd(number)

    with closing(Helpers(question, version, 2)) as helpers:
        return helpers.answers(NUMBERS), asked


def is_odd(number: int) -> bool:
    return number % 2 == 1


ODD = list(map(is_odd, NUMBERS))


def test_this_process_does_not_ask_what_a_helper_has_answered() -> None:
    assert with_a_helper(is_odd) == (ODD, list(range(21)))


def test_a_helper_passes_over_a_question_that_raises() -> None:
    assert with_a_helper(lambda number: is_odd(number) if number != 30 else [][0]) == (ODD, [*range(21), 30])


def test_the_questions_of_a_killed_helper_are_answered() -> None:
    def dies(number: int) -> bool:
        return is_odd(number) if number > 30 else os.kill(os.getpid(), signal.SIGKILL)

    assert with_a_helper(dies) == (ODD, list(range(31)))


def test_a_helper_that_has_learned_something_passes_on_no_answer() -> None:
    learned = []

    def learns(number: int) -> bool:
        learned.extend([number] * (number == 30))
        return is_odd(number)

    assert with_a_helper(learns, lambda: len(learned)) == (ODD, list(range(31)))


def test_answers_of_an_earlier_round_do_not_count(monkeypatch: pytest.MonkeyPatch) -> None:
    with closing(Helpers(is_odd, int, 3)) as helpers:
        assert helpers.answers(NUMBERS) == ODD
        monkeypatch.setattr(parallel, "FORK_SECONDS", 1e9)  # the same helpers go on
        for first in range(30):
            assert helpers.answers(range(first, first + 500)) == list(map(is_odd, range(first, first + 500)))


def test_a_search_goes_on_alone_if_it_cannot_fork(monkeypatch: pytest.MonkeyPatch) -> None:
    def refuse() -> int:
        raise BlockingIOError

    monkeypatch.setattr(os, "fork", refuse)
    with closing(Helpers(is_odd, int, 3)) as helpers:
        assert helpers.answers(NUMBERS) == ODD


# -- when to fork -----------------------------------------------------------------------------------------------------


def ask_useless_helpers(monkeypatch: pytest.MonkeyPatch, *, seconds_of_rules: float) -> None:
    """Run 30 rounds with 2.5 seconds of questions each. A fork costs one second, and its helper answers nothing."""
    search = os.getpid()
    seconds: list[float] = []
    monkeypatch.setattr(parallel, "time", SimpleNamespace(process_time=lambda: sum(seconds)))
    monkeypatch.setattr(parallel, "FORK_SECONDS", 1)
    monkeypatch.setattr(parallel, "LEAST_SAVED_SHARE", 0.1)

    def question(number: int) -> bool:
        if os.getpid() != search:
            os._exit(0)
        seconds.append(2.5 / len(NUMBERS))
        return is_odd(number)

    with closing(Helpers(question, int, 2)) as helpers:
        for _ in range(30):
            seconds.append(seconds_of_rules)
            assert helpers.answers(NUMBERS) == ODD


def test_a_search_that_spends_its_time_in_rules_forks_no_helper(
    monkeypatch: pytest.MonkeyPatch, forked: list[int]
) -> None:
    ask_useless_helpers(monkeypatch, seconds_of_rules=20)
    assert not forked


def test_helpers_that_save_nothing_are_forked_less_and_less_often(
    monkeypatch: pytest.MonkeyPatch, forked: list[int]
) -> None:
    ask_useless_helpers(monkeypatch, seconds_of_rules=0)
    assert len(forked) == 3  # after a loss of 1, 4 and 16 seconds
