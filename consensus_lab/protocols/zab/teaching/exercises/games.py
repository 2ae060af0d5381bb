"""The games of the adversary exercises on ZAB.

A game is a puzzle: one rule of the protocol is wrong, and the student must write a
schedule that violates an invariant.
"""

from functools import cache

from consensus_lab.grading.schedules import Game
from consensus_lab.grading.stories.games import against


@cache
def zab_games() -> tuple[Game, ...]:
    """The games, each from its title, its protocol, and the name of a wrong variant."""
    return (
        against(
            "a commit that is on one disk by followers that are too quick",
            "zab",
            "AcknowledgesBeforeItLogs",
        ),
        against(
            "a follower with a gap by leaders that leave out proposals",
            "zab",
            "LeavesOutWhatIsOutstanding",
        ),
    )
