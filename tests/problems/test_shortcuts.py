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


def longest_option_is_right(rng):
    options = [f"s{rng.randrange(9)} waits", f"s{rng.randrange(9)} asks the others, and then decides", "nothing"]
    right = options[1]
    rng.shuffle(options)
    return Problem(None, "", [("", ""), ("seed", rng.random())], "", "", [right], options)


def a_word_gives_it_away(rng):
    event, right = rng.choice([("a timeout", "Abort"), ("a message", "Commit")])
    return Problem(None, "", [("", ""), ("event", event), ("seed", rng.random())], "", "", [right], ["Abort", "Commit"])


@pytest.mark.parametrize("kind", [longest_option_is_right, a_word_gives_it_away])
def test_the_guesser_finds_a_shortcut(kind):
    assert judge(sample(kind, "studied", 60), sample(kind, "new", 30)).advantage > MOST_ADVANTAGE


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
