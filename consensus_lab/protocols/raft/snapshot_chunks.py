"""A large snapshot travels in chunks, because a real message has a limited size.

The leader has one chunk in flight to a follower, and sends the next one when that is
answered. Its heartbeats to that follower are empty chunks. They repeat the number of
the last real chunk, so their answer makes the leader go on if that chunk was lost.
"""

from dataclasses import dataclass, field, replace

from consensus_lab.kernel import Address, Context, upon
from consensus_lab.protocols.raft.messages import (
    InstallSnapshot,
    SnapshotChunk,
    SnapshotChunkReply,
    State,
)
from consensus_lab.protocols.raft.snapshots import SnapshotServer


@dataclass
class ChunkingServer(SnapshotServer):
    """It sends its snapshot in chunks.
    Ongaro and Ousterhout (2014), section 7 and Figure 13.
    """

    # On a leader: the number of the last chunk that it has sent to each follower.
    chunk_numbers: dict[Address, int] = field(default_factory=dict)
    # On a follower: the leader's term and the last index of the snapshot that is
    # arriving, and its chunks so far.
    arriving: tuple[int, int] = (0, 0)
    chunks: list[bytes] = field(default_factory=list)

    chunk_size = 500_000  # bytes

    # -- the leader --------------------------------------------------------------------

    def needs_snapshot(self, follower: Address) -> bool:
        """Whether the leader has discarded the next entry for this follower."""
        return self.next_index[follower] <= self.snapshot.last_included_index

    def replicate(self, follower: Address, ctx: Context) -> None:
        """Ask a follower that needs the snapshot how much of it has arrived."""
        if self.needs_snapshot(follower):
            self.send_chunk(follower, offset=0, size=0, ctx=ctx)
        else:
            super().replicate(follower, ctx)

    @upon(SnapshotChunkReply)
    def send_next_chunk(self, reply: SnapshotChunkReply, ctx: Context) -> None:
        """Send the chunk that the follower asks for.

        Only the first answer with the latest number counts. Otherwise every heartbeat
        would start one more stream of chunks.
        """
        self.update_term(reply.term, ctx)
        if self.state is not State.LEADER or reply.term != self.current_term:
            return
        follower = ctx.sender
        is_latest = reply.number == self.chunk_numbers.get(follower, 0)
        if is_latest and self.needs_snapshot(follower):
            self.chunk_numbers[follower] = reply.number + 1
            # If the leader has taken a newer snapshot, the transfer begins again.
            is_same = reply.last_included_index == self.snapshot.last_included_index
            offset = reply.received if is_same else 0
            self.send_chunk(follower, offset, self.chunk_size, ctx)

    def send_chunk(
        self, follower: Address, offset: int, size: int, ctx: Context
    ) -> None:
        """Send up to `size` bytes of the snapshot's state."""
        state = self.snapshot.state
        part = replace(self.snapshot, state=state[offset : offset + size])
        number = self.chunk_numbers.get(follower, 0)
        chunk = SnapshotChunk(self.current_term, number, part, offset, len(state))
        ctx.send(follower, chunk)

    def step_down(self, ctx: Context) -> None:
        super().step_down(ctx)
        self.chunk_numbers = {}

    # -- the follower ------------------------------------------------------------------

    @upon(SnapshotChunk)
    def store_chunk(self, chunk: SnapshotChunk, ctx: Context) -> None:
        """Keep the chunk in memory, and install the snapshot when it is complete."""
        index = chunk.part.last_included_index
        if not self.recognize_leader(chunk.term, ctx) or index <= self.last_applied:
            # The usual rule answers an old leader, or says that nothing is needed.
            self.install_snapshot(InstallSnapshot(chunk.term, chunk.part), ctx)
            return
        # Two servers may write the same state as different bytes, so chunks fit
        # together only if they are from one snapshot of one leader.
        if self.arriving != (chunk.term, index):
            self.arriving = (chunk.term, index)
            self.chunks = []
        if chunk.part.state and chunk.offset == self.bytes_received():
            self.chunks.append(chunk.part.state)

        received = self.bytes_received()
        if received < chunk.total_size:
            ctx.reply(SnapshotChunkReply(chunk.term, chunk.number, index, received))
        else:
            snapshot = replace(chunk.part, state=b"".join(self.chunks))
            self.chunks = []
            self.install_snapshot(InstallSnapshot(chunk.term, snapshot), ctx)

    def bytes_received(self) -> int:
        return sum(len(chunk) for chunk in self.chunks)
