"""The state machine of the coordinator's group, which runs every transaction."""

from dataclasses import dataclass, field
from typing import Any

from consensus_lab.kernel import Address, Context, upon
from consensus_lab.protocols.replicated_commit.machine import StateMachine
from consensus_lab.protocols.replicated_commit.messages import (
    SHARDS,
    Lock,
    Locked,
    Reply,
    Request,
    changes_of,
    number_of,
)
from consensus_lab.protocols.two_phase_commit.coordinator import Coordinator
from consensus_lab.protocols.two_phase_commit.messages import (
    Ack,
    AcksOverdue,
    Begin,
    Commit,
    DecisionRequest,
    No,
    State,
    VoteRequest,
    VotesOverdue,
    Yes,
)


@dataclass
class Attempt:
    """One transaction for a client's request. If it aborts, the client asks again."""

    request: Request
    coordinator: Coordinator
    balances: dict[Address, int] = field(default_factory=dict)  # from the yes votes

    def reply(self) -> Reply:
        """The answer for the client, once all shards have voted yes."""
        balances = tuple(self.balances[shard] for shard in SHARDS.values())
        return Reply(self.request.number, balances)


@dataclass
class TransactionManager(StateMachine):
    """It keeps a `Coordinator` for each transaction, until all know the decision."""

    begun: int = 0  # the number of the latest transaction
    attempts: dict[str, Attempt] = field(default_factory=dict)
    # The reply to each client's last committed request, so that none commits twice.
    replies: dict[Address, Reply] = field(default_factory=dict)

    @upon(Request)
    def serve(self, request: Request, ctx: Context) -> None:
        """Begin a transaction, unless the request is done or under way."""
        last_reply = self.replies.get(request.client)
        if last_reply is not None and last_reply.number >= request.number:
            ctx.reply(last_reply)
        elif not self.is_under_way(request):
            self.begin(request, ctx)

    def is_under_way(self, request: Request) -> bool:
        return any(
            attempt.request == request and attempt.coordinator.state is not State.ABORT
            for attempt in self.attempts.values()
        )

    def begin(self, request: Request, ctx: Context) -> None:
        """Give each attempt a new name, so that no late vote counts for another one."""
        self.begun += 1
        tx = f"T{self.begun}"
        self.attempts[tx] = Attempt(request, Coordinator(frozenset(SHARDS.values())))
        self.coordinate(Begin(tx), ctx)

    @upon(Locked)
    def count_vote(self, locked: Locked, ctx: Context) -> None:
        """Note the balance, and count the yes."""
        if locked.tx in self.attempts:
            self.attempts[locked.tx].balances[ctx.sender] = locked.balance
            self.coordinate(Yes(locked.tx), ctx)

    @upon((No, Ack, DecisionRequest, VotesOverdue, AcksOverdue))
    def coordinate(self, message: Any, ctx: Context) -> None:
        """Hand a message or a timeout to the coordinator of its transaction."""
        attempt = self.attempts.get(message.tx)
        if attempt is None:
            return  # The transaction has ended, so no shard is in doubt about it.
        decision = self.play(attempt.coordinator, message, ctx)
        if isinstance(decision, Commit):
            # The client need not wait for the shards. Their locks hide the old
            # balances until they have heard the decision.
            self.replies[attempt.request.client] = attempt.reply()
            ctx.send(attempt.request.client, attempt.reply())
        if attempt.coordinator.state is State.DONE:
            self.forget(message.tx)

    def forget(self, tx: str) -> None:
        """Forget a transaction whose decision all shards know."""
        del self.attempts[tx]

    def with_numbers(self, sent: Any, to: Address) -> Any:
        """Turn a VoteRequest into a Lock."""
        if not isinstance(sent, VoteRequest):
            return sent
        changes = changes_of(self.attempts[sent.tx].request.operation)
        oldest = min(map(number_of, self.attempts))
        return Lock(sent.tx, changes[to], oldest)
