"""The games of the adversary exercises on the election.

A game is a puzzle: one rule of the protocol is wrong, and the student must write a
schedule that violates an invariant.
"""

from functools import cache

from consensus_lab.grading.schedules import Game
from consensus_lab.grading.stories.games import against
from consensus_lab.language.sentences import tr
from consensus_lab.protocols.election.invariants import leader_of, leaders
from consensus_lab.sim import World


@cache
def election_games() -> tuple[Game, ...]:
    """The games, each from its title, its protocol, and the name of a wrong variant."""
    return (
        against(
            "a leader with an old log by servers that prefer large numbers",
            "election",
            "LargestNumberFirst",
            describe=_who_leads,
        ),
        against(
            "a leader without a quorum by servers that believe it alone",
            "election",
            "BelievesTheLeaderAlone",
            describe=_who_has_settled,
        ),
    )


def _who_leads(world: World) -> str:
    """Explain why HIGHEST holds."""
    leading = leaders(world)
    if not leading:
        return tr("No server has become the leader yet.")
    return tr(
        "{leader} has become the leader, but its log is good enough for that.",
        leader=leading[0],
    )


def _who_has_settled(world: World) -> str:
    """Explain why QUORUM holds."""
    settled = [server for server in world.cast.addresses if leader_of(world, server)]
    if not settled:
        return tr("No server has settled on a leader yet.")
    return tr(
        "Each server that has settled on a leader ({servers}) has seen a quorum of "
        "votes for it. To win, make a server settle without a quorum.",
        servers=tr(", ").join(settled),
    )
