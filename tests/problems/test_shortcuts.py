"""No kind can be solved from its surface, and each branch of its rule gets its share."""

from collections import Counter

import pytest

from consensus_lab.problems.catalogue import all_kinds, problems_of
from consensus_lab.problems.problem import BALANCE_OF, Balance, Problem
from tests.problems.shortcuts import MOST_ADVANTAGE, judge, measure, sample

KINDS = all_kinds()

pytestmark = pytest.mark.long


@pytest.mark.soak(
    in_ci=["three-outcomes", "decide-alone", "after-the-timeout", "who-can-win"],
    covering="ping, both commit protocols and an election",
)
@pytest.mark.parametrize("name", KINDS)
def test_a_guesser_hardly_beats_chance_and_no_branch_is_rare(name):
    # The seed is fixed, because the result is an estimate: on new seeds, one of so many kinds would fail by bad luck.
    result = measure(KINDS[name], seed=0)
    assert result.advantage <= MOST_ADVANTAGE, result

    branches = BALANCE_OF[KINDS[name]].branches
    least_share = 1 / 6 if len(branches) <= 3 else 1 / len(branches) / 2
    assert set(result.branch_shares) == set(branches)
    assert min(result.branch_shares.values()) >= least_share, result


@pytest.mark.soak(in_ci=["after-the-timeout-60"], covering="a kind whose present edition must resist the guesser in CI")
@pytest.mark.parametrize(
    ("name", "draws"),
    [
        ("after-the-timeout", 60),
        ("what-the-follower-does", 120),
        ("fill-the-slots", 30),
        ("who-can-win", 24),
        ("expiry-bucket", 24),
    ],
)
def test_the_guesser_finds_the_shortcuts_of_edition_2(name, draws):
    studied = sample(KINDS[name], "studied", draws, edition=2)
    new = sample(KINDS[name], "new", draws // 2, edition=2)
    assert judge(studied, new).advantage > MOST_ADVANTAGE


def test_a_branch_in_which_the_misconception_is_right_gets_its_share(monkeypatch):
    def toss(rng):
        side = "edge" if rng.random() < 0.05 else rng.choice(("heads", "tails"))
        table = [("", ""), ("throw", rng.random())]
        options = ["heads", "tails", "edge"]
        return Problem(None, "", table, "", "", [side], options, mistakes={"It is heads.": ["heads"]}, branches=[side])

    monkeypatch.setitem(BALANCE_OF, toss, Balance(("heads", "tails", "edge"), case_count=3))
    problems = [next(problems_of(toss, str(seed))) for seed in range(100)]
    counts = Counter(case.right[0] for problem in problems for case in problem.cases)
    assert not any(problem.is_easy for problem in problems)
    assert min(counts[side] for side in ("heads", "tails", "edge")) >= counts.total() / 4
