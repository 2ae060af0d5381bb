"""For problems whose answer is a schedule: the simulator plays every order of a few steps.

A sheet gives each step a letter, so a schedule is a word such as "CABD".
"""

from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from random import Random
from string import ascii_uppercase

from consensus_lab.language.sentences import tr
from consensus_lab.problems.problem import Run, Table

MOST_RIGHT_SCHEDULES = 4
"""A problem with more right answers would be tedious to mark on paper."""


def with_random_letters[Step](rng: Random, steps: Sequence[Step]) -> dict[str, Step]:
    """Give each step a letter that says nothing about its place. The result keeps the order of the steps."""
    letters = rng.sample(ascii_uppercase[: len(steps)], len(steps))
    return dict(zip(letters, steps, strict=True))


def table_of_steps(steps: Mapping[str, object], first_heading: str = "") -> Table:
    """List the steps by their letters. The text of a step is its `str`."""
    rows = [(letter, str(steps[letter])) for letter in sorted(steps)]
    return [(first_heading or tr("Letter"), tr("What happens")), *rows]


def play_every_schedule[Step](
    start: Run,
    steps: Mapping[str, Step],
    play: Callable[[Run, Step], None],
    may_follow: Callable[[Step, list[Step]], bool],
) -> dict[str, Run]:
    """Return the run of each schedule that takes a step at most once, the shorter ones first.

    `play` takes one step in a run. `may_follow` says whether a step is allowed after the given earlier ones.
    """
    runs = {"": start}
    schedules = [""]
    for schedule in schedules:  # The list grows while we go through it.
        earlier_steps = [steps[letter] for letter in schedule]
        for letter in sorted(steps):
            if letter in schedule or not may_follow(steps[letter], earlier_steps):
                continue
            run = runs[schedule].fork()
            play(run, steps[letter])
            run.note(str(steps[letter]))
            runs[schedule + letter] = run
            schedules.append(schedule + letter)
    return runs


def schedules_by_ending(ending_of: Mapping[str, str]) -> dict[str, list[str]]:
    """Group the schedules by their endings. An ending is a text that describes the state after a schedule."""
    schedules = defaultdict(list)
    for schedule in sorted(ending_of):
        schedules[ending_of[schedule]].append(schedule)
    return dict(schedules)


def outcomes_of(ending_of: Mapping[str, str], if_forbidden: str) -> dict[str, str]:
    """Return a problem's `outcomes`: what a student is told about each schedule, and about any other answer."""
    outcomes = {"": if_forbidden}
    for schedule, ending in ending_of.items():
        outcomes[schedule] = tr("Your schedule leads to this final state: {votes}.", votes=ending)
    return outcomes
