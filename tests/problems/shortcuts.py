"""How far guessing gets on each kind of problem: ``python -m tests.problems.shortcuts [KIND ...]``."""

import sys
from collections import Counter
from collections.abc import Sequence
from itertools import islice
from typing import NamedTuple

from consensus_lab.problems.catalogue import Kind, _draws, balanced_problem, kinds_of, name_of, problems_of
from consensus_lab.problems.problem import BALANCE_OF, Problem, ProblemRandom
from tests.problems.guesser import Guesser

STUDIED_DRAWS = 200
NEW_DRAWS = 100
PROBLEMS = 400
"""How many problems are put together from each of the two sets of draws."""
MOST_ADVANTAGE = 0.15
"""By how much the guesser may beat chance."""


class Result(NamedTuple):
    """All fields are shares between 0 and 1."""

    solved: float  # the new problems that the guesser has solved
    chance: float
    cases_solved: float
    branch_shares: dict[str, float]  # for each branch of the rule, the cases whose answer it decides

    @property
    def advantage(self) -> float:
        return self.solved - self.chance


def usable_draws(kind: Kind, seed: str, count: int) -> list[Problem]:
    """Return draws from which a sheet could take its problems. They lose their runs, which take much memory."""
    rng = ProblemRandom(f"{seed}/{kind.__name__}")
    draws: list[Problem] = []
    while len(draws) < count:
        draw = next(_draws(kind, rng))
        if BALANCE_OF[kind].case_count > 1 or not draw.is_easy:
            draws.append(draw._replace(run=None))
    return draws


def problems_from(draws: Sequence[Problem], kind: Kind) -> list[Problem]:
    """Put problems together as a sheet does, but from these draws. A sheet would discard many runs for each."""
    rng = ProblemRandom(0)
    problems = []
    for _ in range(PROBLEMS):
        supply = (rng.choice(draws) for _ in range(10_000))
        problems.append(balanced_problem(supply, BALANCE_OF[kind], rng))
    return problems


def sample(kind: Kind, seed: str, count: int) -> list[Problem]:
    """Return problems that are made of `count` draws."""
    if kind in BALANCE_OF:
        return problems_from(usable_draws(kind, seed, count), kind)
    problems = problems_of(kind, seed)
    first = next(problems)
    return [first, *islice(problems, count // len(first.parts))]


def judge(studied: Sequence[Problem], new: Sequence[Problem]) -> Result:
    guesser = Guesser(studied)
    new_cases = [case for problem in new for case in problem.parts]
    all_cases = [case for problem in [*studied, *new] for case in problem.parts]
    branch_counts = Counter(branch for case in all_cases for branch in set(case.branches))
    shares = {branch: count / len(all_cases) for branch, count in branch_counts.items()}
    return Result(guesser.share_solved(new), guesser.chance(new), guesser.share_solved(new_cases), shares)


def measure(kind: Kind, seed: object) -> Result:
    studied = sample(kind, f"{seed}/studied", STUDIED_DRAWS)
    new = sample(kind, f"{seed}/new", NEW_DRAWS)
    return judge(studied, new)


def main() -> None:
    print(f"{'kind':24} guesser  chance  single cases  rarest branch")
    for kind in kinds_of(sys.argv[1:]):
        result = measure(kind, 0)
        rarest = min(result.branch_shares.values(), default=0)
        print(
            f"{name_of(kind):24} {result.solved:7.0%} {result.chance:7.0%} {result.cases_solved:13.0%} {rarest:14.0%}"
        )


if __name__ == "__main__":
    main()
