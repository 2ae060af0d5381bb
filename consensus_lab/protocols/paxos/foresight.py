"""An acceptor that predicts its answers. An exercise uses it to check whether a student
understands the rules.
"""

from dataclasses import dataclass

from consensus_lab.kernel import Context, Send, message
from consensus_lab.protocols.paxos.acceptor import Acceptor
from consensus_lab.protocols.paxos.messages import (
    Accept,
    Accepted,
    Nack,
    Prepare,
    Promise,
)

Answer = Promise | Accepted | Nack | None
"""An acceptor's answer to a request. None means that it does not answer."""


@message
class Surprise:
    """A wrong prediction, with the real answer. Lamport (2001), section 2.2."""

    foreseen: Answer
    answered: Answer


@dataclass(kw_only=True)
class ForesightedAcceptor(Acceptor):
    """An acceptor by the rules of Paxos Made Simple (2001), section 2.2, which also
    predicts its answers.
    """

    surprises: tuple[Surprise, ...] = ()

    def promise(self, prepare: Prepare, ctx: Context) -> None:
        """Phase 1b, with a prediction."""
        foreseen = self.foresee(prepare)
        super().promise(prepare, ctx)
        self.compare(foreseen, ctx)

    def accept(self, accept: Accept, ctx: Context) -> None:
        """Phase 2b, with a prediction."""
        foreseen = self.foresee(accept)
        super().accept(accept, ctx)
        self.compare(foreseen, ctx)

    def foresee(self, request: Prepare | Accept) -> Answer:
        """Predict the answer from what this acceptor has promised and accepted.

        None means that it refuses the request without sending a Nack.
        """
        if isinstance(request, Prepare) and request.ballot > self.promised:
            return Promise(request.ballot, self.accepted)
        if isinstance(request, Accept) and request.ballot >= self.promised:
            return Accepted(request.ballot, request.value)
        if self.nacks and request.ballot < self.promised:
            return Nack(request.ballot, self.promised)
        return None

    def compare(self, foreseen: Answer, ctx: Context) -> None:
        """Record the answer if it differs from the prediction."""
        sent = [effect.message for effect in ctx.effects if isinstance(effect, Send)]
        answered = sent[0] if sent else None
        if foreseen != answered:
            self.surprises += (Surprise(foreseen, answered),)
