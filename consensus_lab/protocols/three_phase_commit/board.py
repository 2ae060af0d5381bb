"""Three-phase commit on the board: the picture of all commit protocols, and a sentence for each round."""

from __future__ import annotations

from consensus_lab.kernel import View
from consensus_lab.kernel.picture import Board, Event
from consensus_lab.language.sentences import tr
from consensus_lab.protocols import commitment_board
from consensus_lab.protocols.three_phase_commit import messages as m


def board(view: View) -> Board:
    """Here a participant votes first, and locks its data only in the second phase."""
    return commitment_board.board(view, m.Promised)


def phase(message: object) -> str | None:
    """Yes and no come in the same round."""
    return tr("votes") if isinstance(message, m.Yes | m.No) else None


def say(event: Event) -> str | None:
    """One sentence for a round."""
    own = _of_messages(event) or _of_timers(event) or _of_termination(event)
    return commitment_board.say(event, own or commitment_board.of_both(event, m))


def _of_messages(event: Event) -> str | None:
    match event.message:
        case m.CanCommit():
            return event.tr("{senders} asks {who} to vote")
        case m.PreCommit():
            return event.tr("{senders} {senders:tells|tell} {who} that all have voted yes")
        case m.PreAck():
            return event.tr("{senders} {senders:acknowledges|acknowledge} PreCommit")
    return None


def _of_timers(event: Event) -> str | None:
    match event.message:
        case m.PreAcksOverdue():
            return event.tr("{who} {who:has|have} waited too long for an acknowledgement of PreCommit")
        case m.PreCommitOverdue():
            return event.tr("{who} {who:has|have} waited too long for PreCommit")
        case m.CommitOverdue():
            return event.tr("{who} {who:has|have} waited too long for the decision")
    return None


def _of_termination(event: Event) -> str | None:
    match event.message:
        case m.Election():
            return event.tr("{senders} {senders:asks|ask} {who} to take the coordinator's place")
        case m.Standing():
            return event.tr("{senders} {senders:tells|tell} {who} to step back")
        case m.ElectionOverdue():
            return event.tr("Nobody before {who} has answered in time")
        case m.StateRequest():
            return event.tr("{senders} {senders:asks|ask} how far {who} {who:has|have} come")
        case m.StateReport():
            return event.tr("{senders} {senders:reports|report} to {who}")
        case m.ReportsOverdue():
            return event.tr("{who} {who:goes|go} on without those that have not reported")
    return None
