"""What one server stores: its log, and the state machine to which it applies the log.

The log has the server's votes, the decisions that it knows, and a snapshot that
replaces old slots. Acceptor and replica both use it.

The state machine is a key-value store with a client table, so that each request takes
effect once. A client numbers its requests and waits for each answer, so its last reply
is enough to recognize a repetition. The table is part of the state: it depends on the
log alone, is equal on all replicas, and is in every snapshot. Its name is from Liskov
and Cowling, Viewstamped Replication Revisited (2012), section 4.
"""

from dataclasses import dataclass, field

from consensus_lab.kernel import Address, Process
from consensus_lab.protocols.multi_paxos.key_value import Store, execute
from consensus_lab.protocols.multi_paxos.messages import (
    Accept,
    Command,
    Reply,
    Request,
    Snapshot,
)

EMPTY = Snapshot(0, (), ())
"""The state before the first slot, which has number 1."""


@dataclass(kw_only=True)
class Log(Process):
    """The slots that this server knows. Slots up to that of the snapshot are only in
    the snapshot.

    Lamport, Paxos Made Simple (2001), section 3; on snapshots Chandra, Griesemer and
    Redstone (2007), section 5.5.
    """

    # This server's latest vote in each slot.
    votes: dict[int, Accept] = field(default_factory=dict)
    # The chosen command of each slot for which this server knows it.
    decisions: dict[int, Command] = field(default_factory=dict)
    snapshot: Snapshot = EMPTY

    def votes_from(self, slot: int) -> tuple[Accept, ...]:
        """The votes in this slot and later ones, in order."""
        return tuple(self.votes[voted] for voted in sorted(self.votes) if voted >= slot)

    def forget_up_to(self, slot: int) -> None:
        """Remove slots that the snapshot replaces."""
        self.votes = {voted: vote for voted, vote in self.votes.items() if voted > slot}
        self.decisions = {
            decided: command
            for decided, command in self.decisions.items()
            if decided > slot
        }


@dataclass(kw_only=True)
class StateMachine(Process):
    """The state after a slot. Lamport, Paxos Made Simple (2001), section 3."""

    # The last slot that is applied. In Paxos Made Moderately Complex: slot_out - 1.
    applied: int = 0
    store: Store = field(default_factory=dict)
    # The last reply to each client, by which a repeated request is recognized.
    client_table: dict[Address, Reply] = field(default_factory=dict)

    def perform(self, request: Request) -> Reply:
        """Execute a request unless it has already run, and return the reply."""
        if not self.is_done(request):
            result = execute(self.store, request.operation)
            self.client_table[request.client] = Reply(
                request.client, request.number, result, self.applied
            )
        return self.client_table[request.client]

    def is_done(self, request: Request) -> bool:
        """Whether this request, or a later one of the same client, has been done."""
        last = self.client_table.get(request.client)
        return last is not None and last.number >= request.number

    def make_snapshot(self) -> Snapshot:
        """A snapshot of the whole state."""
        replies = tuple(
            self.client_table[client] for client in sorted(self.client_table)
        )
        return Snapshot(self.applied, tuple(sorted(self.store.items())), replies)

    def adopt(self, snapshot: Snapshot) -> None:
        """Replace the state with that of a snapshot."""
        self.applied = snapshot.slot
        self.store = dict(snapshot.store)
        self.client_table = {reply.client: reply for reply in snapshot.replies}
