"""Raft with the additions that a service on real machines needs."""

from dataclasses import dataclass

from consensus_lab.kernel import Context
from consensus_lab.protocols.raft.check_quorum import CheckQuorumServer
from consensus_lab.protocols.raft.lost_disk import RejoiningServer
from consensus_lab.protocols.raft.messages import (
    LogRecord,
    RequiredLog,
    SnapshotChunkReply,
    State,
    Submit,
    TermRecord,
)
from consensus_lab.protocols.raft.pipelining import PipelinedServer
from consensus_lab.protocols.raft.pre_vote import PreVoteServer
from consensus_lab.protocols.raft.snapshot_chunks import ChunkingServer


@dataclass
class CompleteServer(
    RejoiningServer, CheckQuorumServer, PreVoteServer, ChunkingServer, PipelinedServer
):
    """The server that `zk ensemble --log raft` runs.
    Ongaro (2014), sections 5.1, 6.2, 9.6 and 10.2.2.
    """

    def accept_command(self, submit: Submit, ctx: Context) -> None:
        """Append a command, unless it is already in an uncommitted entry."""
        uncommitted = self.entries_from(self.commit_index + 1)
        if submit.command not in [entry.command for entry in uncommitted]:
            super().accept_command(submit, ctx)

    def send_next_chunk(self, reply: SnapshotChunkReply, ctx: Context) -> None:
        """For check-quorum, a follower that is fetching the snapshot has answered."""
        if self.state is State.LEADER and reply.term == self.current_term:
            self.answered |= {ctx.sender}
        super().send_next_chunk(reply, ctx)

    def compacted_journal(self) -> list[object]:
        """The few records that can replace the whole journal: `restore` makes the same
        persistent state of them.
        """
        required_term, required_index = self.required_log
        first_index = self.snapshot.last_included_index + 1
        return [
            RequiredLog(required_index, required_term),
            TermRecord(self.current_term, self.voted_for),
            self.snapshot,
            LogRecord(first_index, tuple(self.log)),
        ]
