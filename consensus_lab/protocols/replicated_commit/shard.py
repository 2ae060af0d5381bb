"""The state machine of a participant's group, which keeps one account."""

from dataclasses import dataclass, field
from typing import Any

from consensus_lab.kernel import Address, Context, upon
from consensus_lab.protocols.replicated_commit.machine import StateMachine
from consensus_lab.protocols.replicated_commit.messages import (
    COORDINATOR,
    OPENING_BALANCE,
    Lock,
    Locked,
    Reply,
    Request,
    number_of,
)
from consensus_lab.protocols.two_phase_commit.messages import (
    Abort,
    Commit,
    DecisionOverdue,
    VoteRequest,
    Yes,
)
from consensus_lab.protocols.two_phase_commit.participant import Participant


@dataclass
class Shard(StateMachine):
    """It keeps a `Participant` for each transaction that may not have ended yet."""

    balance: int = OPENING_BALANCE
    lock: Lock | None = None  # the request of the transaction that holds the account
    participants: dict[str, Participant] = field(default_factory=dict)
    oldest: int = 1  # All transactions with a lower number have ended.

    @upon(Lock)
    def vote(self, lock: Lock, ctx: Context) -> None:
        """Lock the account and vote yes, or vote no if it is already locked.

        A shard never waits for a lock, so there can be no deadlock.
        """
        self.forget_below(lock.oldest)
        if self.is_new(lock.tx):
            is_free = self.lock is None
            self.participants[lock.tx] = Participant(COORDINATOR, lock.tx, is_free)
            if is_free:
                self.lock = lock
        self.take_part(VoteRequest(lock.tx), ctx)

    @upon(Abort)
    def abort(self, abort: Abort, ctx: Context) -> None:
        """Abort. Remember an Abort that overtakes its Lock, which must not lock."""
        if self.is_new(abort.tx):
            self.participants[abort.tx] = Participant(COORDINATOR, abort.tx, False)
        self.take_part(abort, ctx)

    @upon((Commit, DecisionOverdue))
    def take_part(self, message: Any, ctx: Context) -> None:
        """Hand a message or a timeout to the participant of its transaction."""
        participant = self.participants.get(message.tx)
        if participant is None:
            return  # The transaction has ended, so nobody waits for an answer.
        decision = self.play(participant, message, ctx)
        if decision is None or self.lock is None or self.lock.tx != decision.tx:
            return
        if isinstance(decision, Commit):
            self.balance += self.lock.change
        self.lock = None

    @upon(Request)
    def read(self, request: Request, ctx: Context) -> None:
        """Tell a client the balance, unless the account is locked.

        The transaction that holds the lock may have committed already, so the balance
        may be out of date. The client will ask again.
        """
        if self.lock is None:
            ctx.reply(Reply(request.number, self.balance))

    def is_new(self, tx: str) -> bool:
        return tx not in self.participants and number_of(tx) >= self.oldest

    def forget_below(self, oldest: int) -> None:
        """Forget the transactions that have ended.

        Their number is enough to recognize a late copy of one of their messages.
        """
        self.oldest = max(self.oldest, oldest)
        for tx in list(self.participants):
            if number_of(tx) < self.oldest:
                del self.participants[tx]

    def with_numbers(self, sent: Any, to: Address) -> Any:
        """Turn a Yes into a Locked."""
        if not isinstance(sent, Yes):
            return sent
        assert self.lock is not None, "a participant votes yes only with the lock"
        return Locked(sent.tx, self.balance + self.lock.change)
