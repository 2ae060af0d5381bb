"""Chooses the server that a learner connects to.

This is the leader, or for an observer any follower if observerMasterPort is set. (Apache:
QuorumPeer.findLearnerMaster.)
"""

from __future__ import annotations

from random import sample

from consensus_lab.zookeeper.serve.ensemble.known import Known


class Masters:
    """Knows where a learner can connect. All servers have the same `port` for observers."""

    def __init__(self, known: Known, sid: int, port: int) -> None:
        self.port = port
        self._known, self._sid = known, sid
        self.chosen = -1  # the server that this one tried to follow last
        self._next: list[int] = []  # voters to try next, in random order, so that observers are spread evenly

    @property
    def _observes(self) -> bool:
        own = self._known.active.members.get(self._sid)
        return self.port > 0 and own is not None and own.observer

    @property
    def listens(self) -> bool:
        """Whether observers may connect to this server."""
        return self.port > 0 and not self._observes

    def describe(self, leader: int) -> str:
        """Return what the log calls the server that this one tried to follow last."""
        return f"{'the leader' if self.chosen == leader else 'the observer master'}, server {self.chosen},"

    def places_of(self, leader: int) -> list[tuple[str, int]]:
        """Return the addresses to try next."""
        self.chosen = leader
        if not self._observes:
            return [(place.host, place.quorum_port) for place in self._known.places(leader)]
        voters = [sid for sid in self._known.active.voters if sid != leader]
        self._next = [sid for sid in self._next if sid in voters] or sample(voters, len(voters)) or [leader]
        self.chosen = self._next.pop()
        return [(place.host, self.port) for place in self._known.places(self.chosen)]
