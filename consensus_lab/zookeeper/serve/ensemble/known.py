"""The members of the ensemble that this server knows. Without reconfiguration these are the ones in zoo.cfg."""

from collections.abc import Mapping
from dataclasses import dataclass

from consensus_lab.language.bad_input import BadInput
from consensus_lab.zookeeper.quorum.membership import Member, Membership, Place, read_text
from consensus_lab.zookeeper.quorum.peer import QuorumPeer


@dataclass
class KnownMembers:
    """Holds the active and the latest configuration. `process` is set only if the ensemble can be reconfigured."""

    configured: Membership
    process: QuorumPeer | None = None

    @property
    def active(self) -> Membership:
        """The configuration that is in force."""
        # ZAB's rules allow other kinds of configuration, but that of a running server is always a `Membership`.
        if self.process is not None and isinstance(self.process.configuration, Membership):
            return self.process.configuration
        return self.configured

    @property
    def latest(self) -> Membership:
        """The last proposed configuration, or the active one if there is none."""
        if self.process is not None and isinstance(self.process.proposed, Membership):
            return self.process.proposed
        return self.active

    @property
    def members(self) -> Mapping[int, Member]:
        """The servers in either of the two configurations."""
        active = self.active
        latest = self.latest
        if latest is active:
            return active.members
        return {**active.members, **latest.members}

    def places(self, sid: int) -> list[Place]:
        """Return a server's addresses in the active and in the latest proposed configuration.

        A reconfiguration may give the server new addresses, but it moves to them only when it hears of the commit.
        """
        places: list[Place] = []
        for configuration in (self.active, self.latest):
            member = configuration.members.get(sid)
            if member is None:
                continue
            for place in member.places:
                if place not in places:
                    places.append(place)
        return places

    def later(self, text: str) -> Membership | None:
        """Parse the configuration in a vote. Return it if reconfiguration is on and it is newer than the active one."""
        if self.process is None or not text:
            return None
        try:
            membership = read_text(text)
        except BadInput:
            return None
        is_newer = membership.version > self.active.version
        return membership if is_newer and membership.members else None
