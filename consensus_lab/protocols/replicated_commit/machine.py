"""What the state machines of the coordinator and of a shard have in common."""

from dataclasses import dataclass
from typing import Any

from consensus_lab.kernel import (
    Address,
    CancelTimer,
    Context,
    Decide,
    Process,
    Send,
    SetTimer,
)
from consensus_lab.protocols.two_phase_commit.messages import Verdict


@dataclass
class StateMachine(Process):
    """A process that keeps one role of two-phase commit for each transaction.

    It has no disk, because its group's log can rebuild it. It must be deterministic, so
    that all servers of the group compute the same state from that log.
    """

    def play(self, role: Process, message: Any, ctx: Context) -> Verdict | None:
        """Run a role's rule, and carry out its effects. Return its decision, if any.

        The role's records are dropped: the message that caused them is in the log.
        """
        role_ctx = Context(ctx.me, ctx.sender)
        role.receive(message, role_ctx)
        decision: Verdict | None = None
        for effect in role_ctx.effects:
            match effect:
                case Send(to, sent):
                    ctx.send(to, self.with_numbers(sent, to))
                case SetTimer(timer, low, high):
                    ctx.set_timer(timer, low, high)
                case CancelTimer(timer):
                    ctx.cancel_timer(timer)
                case Decide(verdict):
                    ctx.decide(verdict)
                    decision = verdict
        return decision

    def with_numbers(self, sent: Any, to: Address) -> Any:
        """The message that travels in place of one that a role has sent."""
        return sent
