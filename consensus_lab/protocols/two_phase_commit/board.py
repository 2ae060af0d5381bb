"""Two-phase commit on the board: the picture of all commit protocols, and a sentence for each round."""

from __future__ import annotations

from consensus_lab.kernel.picture import Event
from consensus_lab.language.sentences import tr
from consensus_lab.protocols import commitment_board
from consensus_lab.protocols.commitment_board import board
from consensus_lab.protocols.two_phase_commit import messages as m

__all__ = ["board", "phase", "say"]


def phase(message: object) -> str | None:
    """Yes and no come in the same round."""
    return tr("votes") if isinstance(message, m.Yes | m.No) else None


def say(event: Event) -> str | None:
    """One sentence for a round."""
    if isinstance(event.message, m.VoteRequest):
        asked = event.tr("{senders} asks {who} to vote")
        return commitment_board.say(event, asked)
    return commitment_board.say(event, commitment_board.of_both(event, m) or _of_paxos_commit(event))


def _of_paxos_commit(event: Event) -> str | None:
    match event.message:
        case m.Prepare():
            return event.tr("{senders} {senders:asks|ask} {who} for the votes")
        case m.Promise():
            return event.tr("{senders} {senders:reports|report} the known votes to {who}")
        case m.Accept():
            return event.tr("{senders} {senders:proposes|propose} these votes to the coordinators")
        case m.Accepted():
            return event.tr("{senders} {senders:confirms|confirm} that the votes are on disk")
    return None
