"""How pictures show the messages and timers of Raft.

A `token` travels along a message's line, and `speech` is what its sender would say.
The messages of an election are worded in `votes`, which this module loads.
"""

from consensus_lab.language.sentences import tr
from consensus_lab.presentation.labels import shown
from consensus_lab.presentation.picture import Chip
from consensus_lab.protocols.raft import messages as m
from consensus_lab.protocols.raft.teaching.words import votes
from consensus_lab.protocols.raft.teaching.words.entries import (
    TONES,
    name_of_entry,
    tone_of_term,
)
from consensus_lab.protocols.replicated_log.messages import name_of


def _confirmation(success: bool) -> Chip:
    """A leader's tally counts these tokens by their name."""
    return Chip(tr("OK"), "green") if success else Chip(tr("no"), "red")


# -- the log ---------------------------------------------------------------------------


def _entries_on_arrow(request: m.AppendEntries) -> str:
    """The label of a request's arrow, such as "AppendEntries 3–5"."""
    if not request.entries:
        return tr("heartbeat")
    first = request.prev_log_index + 1
    last = request.prev_log_index + len(request.entries)
    if last > first:
        return f"AppendEntries {first}–{last}"
    return f"AppendEntries {first}"


def _entries_token(request: m.AppendEntries) -> Chip:
    """The entry that a request carries, or their number."""
    count = len(request.entries)
    if count == 0:
        return _heartbeat_token(request)
    last = request.entries[-1]
    index = request.prev_log_index + count
    if count > 1:
        text = tr("{count} entries", count=count)
    elif last.members:
        text = tr("members")
    elif last.command is None:
        text = tr("entry {index}", index=index)
    else:
        text = name_of_entry(last, index) or tr("entry {index}", index=index)
    return Chip(text, tone_of_term(last.term), "hollow")


def _heartbeat_token(request: m.AppendEntries) -> Chip:
    index = request.prev_log_index
    is_question = request.leader_commit < index
    text = tr("have {index}?", index=index) if is_question else tr("I lead")
    return Chip(text, tone_of_term(request.term))


def _entries_speech(request: m.AppendEntries) -> str:
    first = request.prev_log_index + 1
    last = request.prev_log_index + len(request.entries)
    if not request.entries:
        return _heartbeat_speech(request)
    if last > first:
        return tr("Store my entries {first} to {last}.", first=first, last=last)
    entry = request.entries[0]
    if entry.members:
        return tr("The members are now {members}.", members=" ".join(entry.members))
    if entry.command is None and entry.term == request.term:
        return tr(
            "Store a no-op (an empty entry) at index {index}, to start my term.",
            index=first,
        )
    if entry.command is None:
        return tr("Store an empty entry at index {index}.", index=first)
    command = name_of_entry(entry, first)
    if not command:
        return tr("Store my entry {index}.", index=first)
    return tr("Store {command} at index {index}.", command=command, index=first)


def _heartbeat_speech(request: m.AppendEntries) -> str:
    """A heartbeat also checks the follower's log, and carries the commit index."""
    index = request.prev_log_index
    if request.leader_commit < index:
        return tr("I lead. Do you have my entry {index}?", index=index)
    if index:
        return tr("I lead, and my log is committed up to index {index}.", index=index)
    return tr("I am the leader, and I am still here.")


def _reply_on_arrow(reply: m.AppendEntriesReply) -> str:
    return f"{tr('yes')} {reply.index}" if reply.success else tr("no")


def _reply_speech(reply: m.AppendEntriesReply) -> str:
    # A refusal doesn't say whether the term or the log was the reason.
    if not reply.success:
        text = "No, I reject your request. I am in term {term}."
        return tr(text, term=reply.term)
    if reply.index:
        return tr("I have your log up to index {index}.", index=reply.index)
    return tr("I follow you.")


shown(
    m.AppendEntries,
    name_on_arrow=_entries_on_arrow,
    token=_entries_token,
    speech=_entries_speech,
)
shown(
    m.AppendEntriesReply,
    name_on_arrow=_reply_on_arrow,
    token=lambda reply: _confirmation(reply.success),
    speech=_reply_speech,
)
shown(
    m.InstallSnapshot,
    name_on_arrow=lambda request: f"Snapshot {request.snapshot.last_included_index}",
    token=lambda _: Chip(tr("snapshot"), "grey", "solid"),
    speech=lambda request: tr(
        "Take this snapshot in place of the log up to index {index}.",
        index=request.snapshot.last_included_index,
    ),
)

# -- reads -----------------------------------------------------------------------------


def _confirmation_speech(reply: m.ConfirmLeaderReply) -> str:
    if reply.success:
        return tr("Yes, I still follow you.")
    return tr("No, I am already in term {term}.", term=reply.term)


def _value_token(reply: m.ReadReply) -> Chip:
    value = tr("no value") if reply.value is None else name_of(reply.value)
    return Chip(value, "green", "solid")


def _value_speech(reply: m.ReadReply) -> str:
    if reply.value is None:
        return tr("There is no value yet.")
    return tr("The value is {value}.", value=name_of(reply.value))


shown(
    m.Read,
    token=lambda _: Chip(tr("value?")),
    speech=lambda _: tr("What is the latest value?"),
)
shown(
    m.ConfirmLeader,
    token=lambda request: Chip(tr("still me?"), tone_of_term(request.term)),
    speech=lambda _: tr("Am I still your leader?"),
)
shown(
    m.ConfirmLeaderReply,
    name_on_arrow=lambda reply: votes.yes_or_no(reply.success).text,
    token=lambda reply: _confirmation(reply.success),
    speech=_confirmation_speech,
)
shown(m.ReadReply, token=_value_token, speech=_value_speech)

# -- members ---------------------------------------------------------------------------

shown(
    m.AddServer,
    token=lambda request: Chip(
        tr("add {server}", server=request.server), look="hollow"
    ),
    speech=lambda request: tr("Please make {server} a member.", server=request.server),
)
shown(
    m.RemoveServer,
    token=lambda request: Chip(
        tr("remove {server}", server=request.server), look="hollow"
    ),
    speech=lambda request: tr("Please remove {server}.", server=request.server),
)

# -- timers ----------------------------------------------------------------------------

shown(m.HeartbeatDue, on_clock=lambda *_: tr("the next heartbeat"))
shown(m.ElectionTimeout, on_clock=lambda *_: tr("the election timeout"))
shown(m.LeaderSilent, on_clock=lambda *_: tr("the shortest election timeout"))
shown(m.QuorumDue, on_clock=lambda *_: tr("the wait for a majority"))
shown(m.CatchUpDue, on_clock=lambda *_: tr("the wait for the new server"))
shown(m.InquiryDue, on_clock=lambda *_: tr("the wait for the missing answers"))

shown(m.Committed, on_lane=lambda done: tr("commits {index}", index=done.index))
