"""The moves that the turns offer, besides those in wrong_variants.py.

Each class replaces the rule that runs at one turn.
"""

from consensus_lab.protocols.election.messages import Vote
from consensus_lab.protocols.election.peer import Peer


class KeepsItsVote(Peer):
    """Never changes its vote, as if the vote were a promise."""

    def succeeds(self, new: Vote, old: Vote) -> bool:
        return False
