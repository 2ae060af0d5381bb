"""The model checker refutes each wrong answer within the bound at its class, in the steps that stand there."""

from typing import Any

import pytest

from consensus_lab.check import Falsified, NotProved, Ruling, explore
from consensus_lab.check.wrong_variants import Mutant, bank
from consensus_lab.check.wrong_variants.searching import exploration
from consensus_lab.protocols.paxos import cast
from tests.check.wrong_variants.asking import ask
from tests.check.wrong_variants.banks import protocols_with_bank
from tests.check.wrong_variants.equivalents import OF_PAXOS, Equivalent

pytestmark = pytest.mark.long

SEARCHED = [(name, mutant) for name in protocols_with_bank() for mutant in bank(name) if mutant.search]
EACH_KIND_OF_SEARCH = [
    "ping-FailsOnSilence",
    "copies-ReadsTheOldValue",
    "two-phase-commit-ForgetsTheLock",
    "two-phase-commit-AbortsAndTellsNobody",
    "three-phase-commit-CommitsAfterOneRound",
    "three-phase-commit-AsksForVotesAgain",
    "paxos-PromiseOnlyOnce",
    "multi-paxos-LeadsOnAfterACrash",
    "election-AnswersEveryone",
    "zab-AcknowledgesBeforeItLogs",
]


def bounds() -> list[tuple[str, Mutant]]:
    """For each bound, the wrong answer that takes the most steps in it."""
    longest: dict[tuple[Any, ...], tuple[str, Mutant]] = {}
    for name, mutant in SEARCHED:
        search = mutant.search
        parameters = {**mutant.cast, **search.cast}
        asked = (search.invariant, search.quiescent, search.at_rest, search.reaches, search.eventually)
        key = (name, tuple(parameters.items()), tuple(search.bound.items()), asked, search.after)
        if key not in longest or longest[key][1].search.steps < search.steps:
            longest[key] = (name, mutant)
    return list(longest.values())


def each(cases: list[tuple[str, Mutant]]) -> pytest.MarkDecorator:
    return pytest.mark.parametrize(
        ("protocol", "mutant"), cases, ids=[f"{name}-{mutant.name}" for name, mutant in cases]
    )


def test_every_wrong_answer_that_a_lesson_uses_has_a_search():
    assert {mutant.name for name in protocols_with_bank() for mutant in bank(name) if not mutant.search} <= {
        "NoPrepare",
        "SmallPromiseQuorum",
    }


@pytest.mark.soak(in_ci=EACH_KIND_OF_SEARCH, covering="each protocol, with invariants and goals")
@each(SEARCHED)
def test_the_shortest_run_that_refutes_it_has_so_many_steps(protocol: str, mutant: Mutant):
    searched = exploration(protocol, mutant)
    with pytest.raises(Falsified) as refused:
        ask(mutant.search, searched)
    story = refused.value.verdict.story
    assert story is None or len(story.trace) - len(searched.beginning.choices) == mutant.search.steps


@pytest.mark.soak(in_ci=EACH_KIND_OF_SEARCH, covering="each protocol, with invariants and goals")
@each(bounds())
def test_the_reference_survives_the_same_search(protocol: str, mutant: Mutant):
    """Invariants of every state are searched as far as the longest run that refutes a wrong answer there."""
    steps = max(mutant.search.steps, 1)  # A wrong answer can be refuted at the start, but no verdict rests on 0 steps.
    try:
        searched = exploration(protocol, mutant, reference=True, steps=steps)
        verdict = ask(mutant.search, searched)
    except ValueError:  # an invariant of the end cannot be judged in so many steps
        verdict = ask(mutant.search, exploration(protocol, mutant, reference=True))
    except NotProved as idle:  # in so few steps the wrong answer decides, but the reference cannot
        verdict = idle.verdict
        assert verdict.unjudged
        assert all("could not fail" in claim.why for claim in verdict.unjudged)
    assert verdict.proved or verdict.ruling is Ruling.NOT_JUDGED
    assert verdict.story is None or len(verdict.story.trace) - len(searched.beginning.choices) == steps


@pytest.mark.parametrize("equivalent", OF_PAXOS, ids=lambda equivalent: equivalent.name)
def test_an_equivalent_class_is_refuted_in_the_other_cast_only(equivalent: Equivalent):
    here = explore(cast(**{"learners": 1, **equivalent.parameters}), timeouts=0, steps=13)
    assert here.always(next(each for each in here.cast.invariants if each.name == "Agreement")).proved
    with pytest.raises(Falsified) as refused:
        explore(cast(**{"learners": 1, **equivalent.killed_in}), timeouts=0).always()
    assert len(refused.value.verdict.story.trace) == equivalent.steps
