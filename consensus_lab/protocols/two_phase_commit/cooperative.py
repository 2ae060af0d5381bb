"""Cooperative termination: a participant in doubt asks the other participants, too.

A peer that knows the decision tells it; a peer that has not voted yet aborts. This does
not help if all participants that are up are in doubt. Bernstein, Hadzilacos and Goodman
(1987), section 7.4.
"""

from collections.abc import Iterator
from dataclasses import dataclass, field

from consensus_lab.kernel import Address, Context, upon
from consensus_lab.kernel.display import Awaited
from consensus_lab.protocols.two_phase_commit.messages import (
    Abort,
    Commit,
    DecisionRequest,
    State,
)
from consensus_lab.protocols.two_phase_commit.participant import Participant


@dataclass
class CooperativeParticipant(Participant):
    """A participant that asks its peers, and answers them. Bernstein, Hadzilacos and
    Goodman (1987), section 7.4.
    """

    peers: frozenset[Address] = field(kw_only=True)

    def ask(self, request: DecisionRequest, ctx: Context) -> None:
        ctx.broadcast(self.peers | {self.coordinator}, request)

    @upon(DecisionRequest, when=State.COMMIT)
    def confirm_commit(self, request: DecisionRequest, ctx: Context) -> None:
        """Tell the peer that the transaction has committed."""
        ctx.reply(Commit(request.tx))

    @upon(DecisionRequest, when=State.ABORT)
    def confirm_abort(self, request: DecisionRequest, ctx: Context) -> None:
        """Tell the peer that the transaction has aborted: this participant voted no,
        gave up, or was told.
        """
        ctx.reply(Abort(request.tx))

    @upon(DecisionRequest, when=State.INIT)
    def abort_for_peer(self, request: DecisionRequest, ctx: Context) -> None:
        """Abort, because this participant has not voted yet, and tell the peer, which
        is then no longer in doubt.
        """
        self.conclude(Abort(request.tx), ctx)
        ctx.reply(Abort(request.tx))

    # -- for screens and checks, not for the rules -------------------------------------

    def waits_for(self) -> Iterator[Awaited]:
        """Tell the screens that a peer can end the wait, too."""
        for awaited in super().waits_for():
            yield awaited._replace(also_asks=self.peers)
