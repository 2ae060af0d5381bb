"""What a long log needs on real machines. None of it changes what may be committed, or
who may lead.

The leader of Figure 2 sends all that a follower has not acknowledged, again with every
new entry, and after a refusal it goes back by a single entry. This one sends each entry
once, in messages of a limited size, and goes back by a term.

If one message is lost, the follower refuses all that were sent behind it. Answering
each of these refusals with the rest of the log would cost a quadratic number of
entries. So after a refusal the leader only *probes*: it sends no entries until the
follower confirms a place where the two logs agree.
"""

from dataclasses import dataclass, field

from consensus_lab.kernel import Address, Context
from consensus_lab.protocols.raft.messages import (
    AppendEntries,
    AppendEntriesReply,
    Entry,
)
from consensus_lab.protocols.raft.server import Server


@dataclass
class PipelinedServer(Server):
    """A leader that sends entries without waiting for the answers to earlier ones.
    Ongaro (2014), sections 3.5 and 10.2.2.
    """

    # On a leader: the followers whose last answer was a refusal.
    probed: frozenset[Address] = field(default=frozenset(), kw_only=True)

    most_entries = 1000  # in one message
    most_bytes = 500_000  # a message ends with the command that reaches this size
    probes = True  # False shows what a lost message costs without the probe state

    def replicate(self, follower: Address, ctx: Context) -> None:
        """Send the next batch, and expect it to arrive. If it does not, the follower
        refuses the one after it.
        """
        previous = self.next_index[follower] - 1
        entries = () if follower in self.probed else self.batch_from(previous + 1)
        request = AppendEntries(
            self.current_term,
            previous,
            self.term_at(previous),
            entries,
            self.commit_index,
        )
        ctx.send(follower, request)
        self.next_index[follower] += len(entries)

    def batch_from(self, index: int) -> tuple[Entry, ...]:
        """The entries from this index on that fit into one message."""
        start, size = self.position(index), 0
        entries = self.log[start : start + self.most_entries]
        for count, entry in enumerate(entries, 1):
            size += len(entry.command or b"")
            if size >= self.most_bytes:
                return tuple(entries[:count])
        return tuple(entries)

    def count_copy(self, reply: AppendEntriesReply, ctx: Context) -> None:
        """Count the copy, and send the next batch to a follower that is
        still behind.
        """
        super().count_copy(reply, ctx)
        if (
            reply.success
            and reply.term == self.current_term
            and self.is_behind(ctx.sender)
        ):
            self.replicate(ctx.sender, ctx)

    def update_indexes(self, follower: Address, reply: AppendEntriesReply) -> None:
        """Begin to probe after a refusal, and end it after a success."""
        if reply.success:
            self.probed -= {follower}
        elif self.probes:
            self.probed |= {follower}
            # The follower may have lost its disk, and with it entries that it had
            # confirmed. A lower match index is always safe, as it only delays commits.
            self.match_index[follower] = min(self.match_index[follower], reply.index)
        super().update_indexes(follower, reply)

    def step_down(self, ctx: Context) -> None:
        super().step_down(ctx)
        self.probed = frozenset()

    def is_behind(self, follower: Address) -> bool:
        """Whether this server leads, and has entries that it has not
        sent to the follower.
        """
        return (
            follower in self.next_index
            and self.next_index[follower] <= self.last_log_index
        )

    def retry_after(self, refused_index: int) -> int:
        """Where the leader should look for a match next, after this follower's refusal.

        That is the end of this log if it is too short. Otherwise the leader skips all
        entries of the conflicting term.
        """
        if refused_index > self.last_log_index:
            return self.last_log_index
        index = refused_index - 1
        while index > self.commit_index:
            if self.term_at(index) != self.term_at(refused_index):
                break
            index -= 1
        return index
