"""Holds back, for a moment, the votes that a follower gets from servers that look for a leader.

When a leader ends, its followers notice it some milliseconds apart. A follower that has not noticed it yet would answer
the first vote with the name of the old leader, and forget that vote. The other server repeats it only after 0.4 s, and
the election takes so much longer. So the follower hears the vote when it looks for a leader, too.

The configuration in a vote waits with it. A follower ignores that, and would then count the vote with an outdated one.
"""

from __future__ import annotations

from collections.abc import Callable

from consensus_lab.kernel import Address
from consensus_lab.protocols.election.messages import State
from consensus_lab.zookeeper.quorum.notifications import ReceivedVote

MOMENT = 0.03  # seconds


class EarlyVotes:
    """Passes votes to `deliver`, in their order. `follows` returns whether this server is a follower now."""

    def __init__(
        self,
        follows: Callable[[], bool],
        deliver: Callable[[Address, ReceivedVote], None],
        call_later: Callable[[float, Callable[[], None]], object],
    ) -> None:
        self._follows = follows
        self._deliver = deliver
        self._call_later = call_later
        self._held: list[tuple[Address, ReceivedVote]] = []

    def hear(self, sender: Address, vote: ReceivedVote) -> None:
        """Pass on a vote, now or in a moment."""
        if self._held:
            self._held.append((sender, vote))
        elif vote.notification.state is State.LOOKING and self._follows():
            self._held.append((sender, vote))
            self._call_later(MOMENT, self.release)
        else:
            self._deliver(sender, vote)

    def look(self) -> None:
        """Pass on the votes at once if this server has lost its leader."""
        if self._held and not self._follows():
            self.release()

    def release(self) -> None:
        """Pass on the votes."""
        held, self._held = self._held, []
        for sender, vote in held:
            self._deliver(sender, vote)
