"""Two-phase commit on the board: the picture of all commit protocols, and a sentence for each round."""

from __future__ import annotations

from collections.abc import Iterator

from consensus_lab.language.sentences import tr
from consensus_lab.presentation.facts import Arrival, Fact, Wording
from consensus_lab.protocols import commitment_board
from consensus_lab.protocols.commitment_board import board
from consensus_lab.protocols.paxos.sentences import refusal
from consensus_lab.protocols.two_phase_commit import messages as m

__all__ = ["WORDING", "board", "phase", "say"]


def phase(message: object) -> str | None:
    """Yes and no come in the same round."""
    return tr("votes") if isinstance(message, m.Yes | m.No) else None


def _of_step(step: Arrival) -> Iterator[Fact]:
    """All but the first case are those of Paxos Commit."""
    yield from commitment_board.of_step(step, m)
    match step.message:
        case m.VoteRequest():
            yield from commitment_board.asked_to_vote(step, m.No)
        case m.Prepare():
            yield step.fact("{senders} {senders:asks|ask} {who} for the votes.")
        case m.Promise():
            yield step.fact("{senders} {senders:reports|report} the known votes to {who}.")
            for proposal in step.sends(m.Accept):
                for node in sorted(step.new.participants - proposal.message.value):
                    yield step.fact("The first majority's latest votes lack a yes from {what}.", what=node)
        case m.Accept():
            yield step.fact("{senders} {senders:asks|ask} {who} to accept the reported votes.")
        case m.Accepted():
            yield step.fact("{senders} {senders:tells|tell} {who} that the votes are on disk.")
    if step.sends(m.Prepare):
        yield step.fact("{who} {who:begins|begin} a new ballot.")
    if isinstance(step.message, m.Prepare | m.Accept):
        yield from refusal(step)
    yield from commitment_board.overtaken(step, m.VoteRequest, m.Yes, m.DecisionRequest, m.Prepare)


WORDING = Wording(_of_step, commitment_board.of_results, commitment_board.of_record)
say = WORDING.say
