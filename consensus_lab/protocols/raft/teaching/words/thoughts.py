"""What a server thinks when it rejects a message, gets a reply, or stops leading."""

from consensus_lab.language.sentences import tr
from consensus_lab.presentation.facts import Arrival
from consensus_lab.protocols.raft import messages as m
from consensus_lab.protocols.raft.server import Server
from consensus_lab.protocols.raft.surroundings import entries_of
from consensus_lab.protocols.raft.teaching.words import votes


def reaction(step: Arrival) -> str | None:
    """The reason for a step, if the picture would not show it otherwise."""
    old, new = step.old, step.new
    if not isinstance(old, Server) or not isinstance(new, Server):
        return None
    if old.leads and new.current_term > old.current_term:
        return _on_newer_term(step, old, new)
    if isinstance(step.message, m.QuorumDue) and old.leads and not new.leads:
        return tr("No majority has answered me for too long, so I stop leading.")
    if isinstance(step.message, m.AppendEntriesReply) and old.leads and new.leads:
        return _conclusion_from_reply(step, old, new)
    return _why_rejected(step, old) if step.refusal else None


def _on_newer_term(step: Arrival, old: Server, new: Server) -> str:
    """What a leader thinks that has heard of a later term."""
    names = {"sender": step.sender, "term": new.current_term, "own": old.current_term}
    if new.leads:
        text = "{sender}'s term {term} is newer than my term {own}, but I still lead."
        return tr(text, **names)
    if isinstance(step.message, m.AppendEntriesReply) and not step.message.success:
        text = "{sender} is in term {term}, and rejects my term {own}. I step down."
        return tr(text, **names)
    text = "{sender}'s term {term} is newer than my term {own}, so I stop leading."
    return tr(text, **names)


def _conclusion_from_reply(step: Arrival, old: Server, new: Server) -> str | None:
    """What a leader learns from a reply, unless that is only one more copy."""
    reply = step.message
    follower = step.sender
    if not reply.success:
        if step.sends(m.InstallSnapshot):
            text = "{sender} needs entries that I have replaced with a snapshot."
            return tr(text, sender=follower)
        if new.next_index.get(follower, 0) < old.next_index.get(follower, 0):
            text = "{sender} said no, so I try an earlier entry."
            return tr(text, sender=follower)
        return None
    counted = new.match_index.get(follower, 0)
    if counted > max(reply.index, old.match_index.get(follower, 0)):
        text = "{sender}'s OK is for entry {index}, but I count it for entry {last}."
        return tr(text, sender=follower, index=reply.index, last=counted)
    entry = entries_of(new).get(new.commit_index)
    if new.commit_index > old.commit_index and entry and entry.members:
        holders = set(new.holders_of(new.commit_index)) & set(new.members)
        text = "{count} of my {all} members have the change, so I commit it."
        return tr(text, count=len(holders), all=len(new.members))
    return None


def _why_rejected(step: Arrival, server: Server) -> str | None:
    request = step.message
    match request:
        case m.RequestVote() | m.AppendEntries() if request.term < server.current_term:
            text = "{sender} sent that in term {term}. I am in term {own}, so I say no."
            own_term = server.current_term
            return tr(text, sender=step.sender, term=request.term, own=own_term)
        case m.RequestVote() | m.PreVote() if not server.is_up_to_date(request):
            return votes.thought_of_outdated_log(step.sender, request, server)
        case m.AppendEntries(prev_log_index=index, prev_log_term=term):
            if request.entries and not server.has_entry(index, term):
                text = "I lack {sender}'s entry {index}, so I can't store what follows."
                return tr(text, sender=step.sender, index=index)
        case m.AddServer() | m.RemoveServer() if server.leads:
            if not step.old.has_committed_in_term():
                return tr("Not yet: I must first commit an entry of my own term.")
    return None
