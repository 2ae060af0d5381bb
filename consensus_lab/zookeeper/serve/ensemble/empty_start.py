"""Keeps a member that has started without data from electing a leader that lacks committed writes.

Such a member cannot tell whether it is new or has lost its disk. If it has, it may have acknowledged a write that only
one other server still has, and its vote for a third server would drop that write. So once it hears that the ensemble
has data, it waits for the votes of all other voters, and then supports only the newest data among them.

Nothing is delayed in a new ensemble, where nobody has data, and the member can always join a leader that the others
have elected. Apache's server has no such guard, only the stricter db.autocreate=false (see `quorum/lost_data.py`).
"""

from collections.abc import Iterable
from pathlib import Path

from consensus_lab.kernel import Address
from consensus_lab.protocols.election.messages import Notification, State, address_of
from consensus_lab.protocols.zab.messages import ZERO, Zxid
from consensus_lab.zookeeper.quorum.membership import Membership
from consensus_lab.zookeeper.serve.ensemble.role_log import numbers, servers
from consensus_lab.zookeeper.serve.log import LOG

Age = tuple[int, Zxid]
"""How new a candidate's data is: its epoch and its last zxid."""
NO_DATA: Age = (0, ZERO)


class EmptyStart:
    """Holds back the votes that the member `me` must not adopt. `mark_of_the_new` is the file that turns this off."""

    def __init__(self, me: Address, mark_of_the_new: Path) -> None:
        self._me = me
        self._mark_of_the_new = mark_of_the_new
        self._heard = {me}
        self._empty = {me}  # the voters that were heard to have no data
        self._newest = NO_DATA
        self._candidates: dict[int, Age] = {}  # the data of each server that was voted for, by its number
        self._held: dict[Address, Notification] = {}  # the latest vote of each sender, unless it was passed on
        self._has_explained = False

    def hear(self, sender: Address, heard: Notification, membership: Membership) -> list[tuple[Address, Notification]]:
        """Note a notification, and return those that the election may now see, each with its sender."""
        voters = set(map(address_of, membership.voters))
        self._held.pop(sender, None)
        if heard.state is not State.LOOKING or sender not in voters:
            return [(sender, heard)]

        self._heard.add(sender)
        if _age_of(heard) <= NO_DATA:
            self._empty.add(sender)
        self._candidates[heard.vote.sid] = _age_of(heard)
        self._newest = max(self._newest, _age_of(heard))
        if self._newest == NO_DATA:
            return [(sender, heard)]

        self._held[sender] = heard
        unheard = self._must_still_hear(membership)
        if unheard:
            self._explain(unheard)
            return []
        with_newest_data = [voter for voter, vote in self._held.items() if _age_of(vote) == self._newest]
        return [(voter, self._held.pop(voter)) for voter in with_newest_data]

    def why_it_waits(self, membership: Membership, running: Iterable[int]) -> str:
        """Return a sentence that names the servers without which this member won't vote, or "" if there are none.

        `running` has the numbers of the servers that it hears now. One that it heard earlier may have stopped since.
        """
        if self._newest == NO_DATA:
            return ""
        needs = []
        unheard = self._must_still_hear(membership)
        if unheard:
            needs.append(servers(numbers(unheard)))
        with_newest_data = {sid for sid, age in self._candidates.items() if age == self._newest}
        if with_newest_data and with_newest_data.isdisjoint(running):
            choices = " or ".join(f"server {sid}" for sid in sorted(with_newest_data))
            needs.append(f"{choices}, which has the newest data")
        if not needs:
            return ""
        return f"This server has no data. It does not vote until it has heard from {' and from '.join(needs)}"

    def _must_still_hear(self, membership: Membership) -> set[Address]:
        # Empty servers that form a quorum must not wait, or they would elect one of their own.
        if membership.quorum.reached(self._empty):
            return set()
        return set(map(address_of, membership.voters)) - self._heard

    def _explain(self, missing: set[Address]) -> None:
        if not self._has_explained:
            self._has_explained = True
            LOG.warning(
                "election: this server has no data, but others have, so it may have lost its disk. It does not vote "
                "until it has heard from %s. Only if it has never had data, you can create an empty file %s and start "
                "it again",
                servers(numbers(missing)),
                self._mark_of_the_new,
            )


def _age_of(notification: Notification) -> Age:
    return notification.vote.peer_epoch, notification.vote.zxid
