"""Changes of members, one server at a time.

If two configurations differ by one server, every majority of one overlaps every
majority of the other. So the servers need not switch at the same moment: a
configuration is an entry in the log, and each server uses the latest one that it has,
committed or not. Here a new server counts at once. That is safe, but it can stop the
cluster, so `catch_up` adds a step before it.
"""

from consensus_lab.kernel import Address, Context, upon
from consensus_lab.protocols.raft.messages import (
    AddServer,
    AppendEntriesReply,
    ElectionTimeout,
    Entry,
    RemoveServer,
    State,
)
from consensus_lab.protocols.raft.pre_vote import LoyalServer


class MembershipServer(LoyalServer):
    """A server whose cluster can change. `servers` is only its first configuration.

    Ongaro (2014), sections 4.1 and 4.2, with his fix of 2015.
    """

    def members_at(self, index: int) -> tuple[Address, ...]:
        """The members according to the latest configuration in the log up to `index`.

        If a new leader overwrites that entry, the configuration before it counts again.
        """
        earlier = reversed(self.log[: self.position(index) + 1])
        for entry in earlier:
            if entry.members:
                return entry.members
        return super().members_at(index)  # these entries have no change of members

    @upon(AddServer, when=State.LEADER)
    def add_server(self, request: AddServer, ctx: Context) -> None:
        """Append a configuration with one more server."""
        self.change_members({*self.members, request.server}, ctx)

    @upon(RemoveServer, when=State.LEADER)
    def remove_server(self, request: RemoveServer, ctx: Context) -> None:
        """Append a configuration without this server, which may be the
        leader itself.
        """
        self.change_members({*self.members} - {request.server}, ctx)

    def change_members(self, members: set[Address], ctx: Context) -> None:
        """Begin a change, if it cannot compete with another. Otherwise the
        administrator must ask again later.
        """
        if not self.refuses_change(members, ctx):
            for newcomer in sorted(members - {*self.members, self.me}):
                self.assume_empty_log(newcomer)
            self.append_configuration(members, ctx)

    def refuses_change(self, members: set[Address], ctx: Context) -> bool:
        """Whether there is a reason not to change to these members now."""
        if not members:
            ctx.refuse("is the last member")
        elif members == {*self.members}:
            ctx.refuse("already has these members")
        elif self.is_changing():
            ctx.refuse("has not committed the previous change yet")
        elif not self.has_committed_in_term():
            ctx.refuse(f"has not committed an entry of term {self.current_term} yet")
        else:
            return False
        return True

    def assume_empty_log(self, newcomer: Address) -> None:
        """A new server gets the log from its first entry on."""
        self.next_index[newcomer] = 1
        self.match_index[newcomer] = 0

    def append_configuration(self, members: set[Address], ctx: Context) -> None:
        """Append the entry that makes these servers the members."""
        configuration = tuple(sorted(members))
        entry = Entry(self.current_term, command=None, members=configuration)
        self.append(entry, ctx)

    def is_changing(self) -> bool:
        """Whether the latest configuration is not known to be committed."""
        return any(entry.members for entry in self.entries_from(self.commit_index + 1))

    def has_committed_in_term(self) -> bool:
        """Whether an entry of the current term is committed.

        Waiting for that is the fix of 2015, which the dissertation lacks.

        An earlier leader may have left a change that this one has never seen. That
        change and a new one each differ from the old configuration by one server, but
        from each other by two, so their majorities need not overlap. Once an entry of
        this term is committed, no server with the unseen change can win an election.
        """
        return self.term_at(self.commit_index) == self.current_term

    def advance_commit_index(self, ctx: Context) -> None:
        """A leader that has removed itself leads until that is committed, without
        counting its own copy.
        """
        super().advance_commit_index(ctx)
        if self.is_outside():
            self.step_down(ctx)

    def start_election(self, timeout: ElectionTimeout, ctx: Context) -> None:
        """Stand for election, unless the cluster is known to do without this server."""
        if not self.is_outside():
            super().start_election(timeout, ctx)

    def is_outside(self) -> bool:
        """Whether this server is no member, according to a committed configuration.

        While its removal is not committed, it must still stand for election, because it
        may be the only server whose log is new enough to win.
        """
        return self.me not in self.members and not self.is_changing()

    def count_copy(self, reply: AppendEntriesReply, ctx: Context) -> None:
        """Count the copy of a member. A server that was removed may still answer, but
        gets no more entries.
        """
        if ctx.sender in self.peers:
            super().count_copy(reply, ctx)
