"""Typical mistakes. The fuzzer refutes each of them, as in

    consensus-lab fuzz replicated-commit --cast servers=1,shard=MODULE:ReadIgnoresLock

where MODULE is the name of this module. A mistake in a state machine shows soonest with
one server in each group. A mistake in a replica needs three.
"""

from dataclasses import dataclass, field, replace
from typing import Any

from consensus_lab.kernel import Context, Send
from consensus_lab.protocols.replicated_commit.manager import TransactionManager
from consensus_lab.protocols.replicated_commit.messages import (
    Due,
    Input,
    Lock,
    Locked,
    Reply,
    Request,
)
from consensus_lab.protocols.replicated_commit.replica import Replica
from consensus_lab.protocols.replicated_commit.shard import Shard
from consensus_lab.protocols.two_phase_commit.messages import (
    Abort,
    Ack,
    Commit,
    DecisionOverdue,
)

# -- a server of a group ---------------------------------------------------------------


class SpeaksBeforeLog(Replica):
    """The leader answers a message at once, while the log is still copying it."""

    def hear(self, message: Any, ctx: Context) -> None:
        if self.leads:
            entry = Input(self.group_of(ctx.sender), message)
            for effect in self.run(self.machine.clone(), entry):
                if isinstance(effect, Send):
                    self.carry_out(effect, ctx)
        super().hear(message, ctx)


class TimeoutBesideLog(Replica):
    """Each server acts on its own timer, without an entry in the log."""

    def time_out(self, due: Due, ctx: Context) -> None:
        entry = Input(self.group_of(self.me), due.timer)
        for effect in self.run(self.machine, entry):
            if self.leads or not isinstance(effect, Send):
                self.carry_out(effect, ctx)


# -- the coordinator's state machine ---------------------------------------------------


@dataclass
class VoteOfEarlierAttempt(TransactionManager):
    """A yes for an aborted attempt counts for the next attempt at the same request."""

    requests: dict[str, Request] = field(default_factory=dict)  # by transaction

    def begin(self, request: Request, ctx: Context) -> None:
        super().begin(request, ctx)
        self.requests[f"T{self.begun}"] = request

    def count_vote(self, locked: Locked, ctx: Context) -> None:
        voted_on = self.requests[locked.tx]
        attempts = [tx for tx, request in self.requests.items() if request == voted_on]
        super().count_vote(replace(locked, tx=attempts[-1]), ctx)


class TableGoesBack(TransactionManager):
    """A transaction that ends late overwrites the reply to a later request."""

    def forget(self, tx: str) -> None:
        attempt = self.attempts[tx]
        if isinstance(attempt.coordinator.verdict, Commit):
            self.replies[attempt.request.client] = attempt.reply()
        super().forget(tx)


# -- a shard's state machine -----------------------------------------------------------


class AbortForgotten(Shard):
    """An Abort that overtakes its Lock is acknowledged and forgotten."""

    def abort(self, abort: Abort, ctx: Context) -> None:
        if abort.tx in self.participants:
            super().abort(abort, ctx)
        else:
            ctx.reply(Ack(abort.tx))


class ForgetsTooSoon(Shard):
    """A shard forgets a transaction as soon as it has committed it."""

    def take_part(self, message: Any, ctx: Context) -> None:
        if not isinstance(message, Commit):
            super().take_part(message, ctx)
        elif message.tx in self.participants:
            super().take_part(message, ctx)
            del self.participants[message.tx]
        else:
            ctx.reply(Ack(message.tx))


class ReadIgnoresLock(Shard):
    """A shard tells the balance although the account is locked."""

    def read(self, request: Request, ctx: Context) -> None:
        ctx.reply(Reply(request.number, self.balance))


class AbortsAlone(Shard):
    """A shard in doubt aborts after a timeout, instead of asking for the decision."""

    def take_part(self, message: Any, ctx: Context) -> None:
        if isinstance(message, DecisionOverdue):
            message = Abort(message.tx)
        super().take_part(message, ctx)


class NeverPays(Shard):
    """A shard adds money to its account, but never takes any out."""

    def vote(self, lock: Lock, ctx: Context) -> None:
        super().vote(replace(lock, change=max(lock.change, 0)), ctx)


class NeverReads(Shard):
    """A shard does not answer a client that asks for its balance."""

    def read(self, request: Request, ctx: Context) -> None:
        pass


REFUTERS = {
    "ATOMIC": {"servers": 1, "shard": AbortsAlone},
    "MONEY": {"servers": 1, "shard": NeverPays},
    "AGREEMENT": {"servers": 2, "replica": TimeoutBesideLog},
    "LINEARIZABLE": {"servers": 1, "shard": ReadIgnoresLock},
    "ANSWERED": {"servers": 1, "shard": NeverReads},
}
"""For each invariant and goal, the parameters of a cast that breaks it."""
