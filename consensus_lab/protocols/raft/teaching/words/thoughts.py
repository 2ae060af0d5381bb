"""What a server thinks when it rejects a message or gives up its office."""

from __future__ import annotations

from consensus_lab.language.sentences import tr
from consensus_lab.presentation.facts import Arrival
from consensus_lab.protocols.raft import messages as m
from consensus_lab.protocols.raft.server import Server


def reaction(step: Arrival) -> str | None:
    """The reason for a step, if the picture would not show it otherwise."""
    old, new = step.old, step.new
    if not isinstance(old, Server) or not isinstance(new, Server):
        return None
    if old.leads and new.current_term > old.current_term:
        if new.leads:
            text = "{sender} is in the newer term {term}, but I go on leading."
            return tr(text, sender=step.sender, term=new.current_term)
        text = "{sender} is in the newer term {term}, so I stop leading."
        return tr(text, sender=step.sender, term=new.current_term)
    if isinstance(step.message, m.QuorumDue) and old.leads and not new.leads:
        return tr("No majority has answered me for too long, so I stop leading.")
    return _why_rejected(step, old) if step.refusal else None


def _why_rejected(step: Arrival, server: Server) -> str | None:
    request = step.message
    match request:
        case m.RequestVote() | m.AppendEntries() if request.term < server.current_term:
            text = "{sender}'s term {term} is older than mine, so I say no."
            return tr(text, sender=step.sender, term=request.term)
        case m.RequestVote() | m.PreVote() if not server.is_up_to_date(request):
            text = "{sender}'s log is less up to date than mine, so I say no."
            return tr(text, sender=step.sender)
        case m.AddServer() | m.RemoveServer() if server.leads:
            if not step.old.has_committed_in_term():
                return tr("Not yet: I must first commit an entry of my own term.")
    return None
