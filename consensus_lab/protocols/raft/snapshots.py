"""Snapshots: a server replaces the beginning of its log with the state that those
entries have led to.

Each server does so when its own state machine offers a state. Only committed entries go
into a snapshot, so snapshots never conflict. But a leader may have discarded an entry
that a follower still needs, and then it sends its snapshot.
"""

from dataclasses import dataclass
from typing import Any

from consensus_lab.kernel import Address, Context, Recovered, Start, upon
from consensus_lab.protocols.raft.messages import (
    AppendEntriesReply,
    Compact,
    Install,
    InstallSnapshot,
    Snapshot,
)
from consensus_lab.protocols.raft.server import Server

NO_SNAPSHOT = Snapshot(
    last_included_index=0, last_included_term=0, state=b"", members=()
)


@dataclass
class SnapshotServer(Server):
    """Its `log` has only the entries after its snapshot.
    Ongaro and Ousterhout (2014), section 7 and Figure 13.
    """

    snapshot: Snapshot = NO_SNAPSHOT  # persistent

    # -- a log that begins later -------------------------------------------------------

    def position(self, index: int) -> int:
        return index - self.snapshot.last_included_index - 1

    @property
    def last_log_index(self) -> int:
        return self.snapshot.last_included_index + len(self.log)

    def term_at(self, index: int) -> int:
        """The snapshot keeps the term of its last entry, for elections and for
        the consistency check.
        """
        if index == self.snapshot.last_included_index:
            return self.snapshot.last_included_term
        return super().term_at(index)

    def has_entry(self, index: int, term: int) -> bool:
        """An entry inside the snapshot is committed, so the current
        leader has the same one.
        """
        is_in_snapshot = index < self.snapshot.last_included_index
        return is_in_snapshot or super().has_entry(index, term)

    def members_at(self, index: int) -> tuple[Address, ...]:
        # Before the first snapshot, `snapshot.members` is empty.
        return self.snapshot.members or super().members_at(index)

    # -- taking a snapshot -------------------------------------------------------------

    @upon(Compact)
    def take_snapshot(self, offer: Compact, ctx: Context) -> None:
        """Keep the state in place of the entries up to its index, unless a newer
        snapshot has come meanwhile.
        """
        index = offer.index
        if self.snapshot.last_included_index < index <= self.last_applied:
            term = self.term_at(index)
            members = self.members_at(index)
            self.save_snapshot(Snapshot(index, term, offer.state, members), ctx)

    def save_snapshot(self, snapshot: Snapshot, ctx: Context) -> None:
        """Write the snapshot to disk, and discard the entries that it replaces."""
        self.discard_entries(snapshot)
        ctx.force(snapshot)

    def discard_entries(self, snapshot: Snapshot) -> None:
        """Keep what follows the snapshot's last entry, if the log has that entry.
        Otherwise none of the log fits.
        """
        index, term = snapshot.last_included_index, snapshot.last_included_term
        if self.has_entry(index, term):
            self.log = list(self.entries_from(index + 1))
        else:
            self.log = []
        self.snapshot = snapshot

    def restore(self, record: Any) -> None:
        if isinstance(record, Snapshot):
            self.discard_entries(record)
        else:
            super().restore(record)

    def begin(self, why: Start | Recovered, ctx: Context) -> None:
        """Load the snapshot, and wait for a leader."""
        self.load_snapshot(ctx)
        super().begin(why, ctx)

    def load_snapshot(self, ctx: Context) -> None:
        """Reset the state machine to the snapshot, if that is ahead of it."""
        if self.last_applied < self.snapshot.last_included_index:
            self.commit_index = self.last_applied = self.snapshot.last_included_index
            ctx.decide(Install(self.last_applied, self.snapshot.state))

    # -- sending it --------------------------------------------------------------------

    def replicate(self, follower: Address, ctx: Context) -> None:
        """Send the snapshot in place of discarded entries, and then the later entries.

        If the snapshot is lost, the follower rejects those entries. Its next index then
        goes back, and the snapshot is sent again.
        """
        if self.next_index[follower] <= self.snapshot.last_included_index:
            ctx.send(follower, InstallSnapshot(self.current_term, self.snapshot))
            self.next_index[follower] = self.snapshot.last_included_index + 1
        super().replicate(follower, ctx)

    @upon(InstallSnapshot)
    def install_snapshot(self, request: InstallSnapshot, ctx: Context) -> None:
        """Take the leader's snapshot, unless this server has already
        applied all that is in it.
        """
        index = request.snapshot.last_included_index
        success = self.recognize_leader(request.term, ctx)
        if success and index > self.last_applied:
            self.save_snapshot(request.snapshot, ctx)
            self.load_snapshot(ctx)
        ctx.reply(AppendEntriesReply(self.current_term, success, index))
