"""The games of the adversary exercises on Multi-Paxos.

A game is a puzzle: one rule of the protocol is wrong, and the student must write a
schedule that violates an invariant.
"""

from functools import cache

from consensus_lab.grading.schedules import Game
from consensus_lab.grading.stories.games import against


@cache
def multi_paxos_games() -> tuple[Game, ...]:
    """The games, each from its title, its protocol, and the name of a wrong variant."""
    return (
        against(
            "two commands for one slot by replicas that apply what they have",
            "multi-paxos",
            "AppliesWhatItHas",
        ),
        against(
            "an old value from a leader that forgets earlier leaders",
            "multi-paxos",
            "ForgetsEarlierLeaders",
        ),
    )
