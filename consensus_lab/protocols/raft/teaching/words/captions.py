"""The sentences that narrate the rounds of Raft.

They are made of facts about single steps (see `presentation.facts`).

A step takes the receiver of a message from `step.old` to `step.new`. In its facts,
{who} is that receiver and {senders} the sender. Equal facts about several nodes are
joined into one sentence, so each verb has two forms, as in {who:votes|vote}.
"""

from collections.abc import Iterator
from typing import cast

from consensus_lab.kernel import View
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.facts import (
    DETAIL,
    RESULT,
    Arrival,
    Fact,
    Wording,
    fact,
    new_decisions,
)
from consensus_lab.protocols.raft import messages as m
from consensus_lab.protocols.raft.catch_up import CatchUpServer
from consensus_lab.protocols.raft.server import Server
from consensus_lab.protocols.raft.surroundings import compacted, entries_of
from consensus_lab.protocols.raft.teaching.lost_writes import lost_write_facts
from consensus_lab.protocols.raft.teaching.words import votes
from consensus_lab.protocols.raft.teaching.words.entries import name_of_entry
from consensus_lab.protocols.reading import running
from consensus_lab.protocols.replicated_log import board as any_log
from consensus_lab.protocols.replicated_log.messages import name_of


def _step_facts(step: Arrival) -> Iterator[Fact]:
    """Yield all sentences about one step.

    DETAIL, USUAL and RESULT rank a sentence. If space runs out, details are dropped
    first. `step.refusal` is the receiver's reason, if it has rejected the message.
    """
    message = step.message
    from_leader = isinstance(
        message, m.AppendEntries | m.InstallSnapshot | m.ConfirmLeader
    )
    if from_leader and step.refusal and step.message.term < step.old.current_term:
        # We report only the rejection, so that even a crowded round has room for it.
        yield step.fact(
            "{who} {who:rejects|reject} {senders}, because term {t} is over.",
            RESULT,
            t=step.message.term,
        )
        return
    yield from _request_facts(step)
    yield from _timeout_facts(step)
    yield from votes.voter_facts(step)
    yield from votes.candidate_facts(step)
    yield from _follower_facts(step)
    yield from _reply_facts(step)
    yield from _read_facts(step)
    yield from _newcomer_facts(step)
    # `voter_facts` has already given the reason for a refused vote.
    if step.refusal and not isinstance(message, m.RequestVote | m.PreVote):
        yield _refusal_fact(step)
    yield from _new_term_facts(step)


def _refusal_fact(step: Arrival) -> Fact:
    """Say why the receiver refuses, in words that name no other node as "it"."""
    match step.message:
        case m.AppendEntries(prev_log_index=index, prev_log_term=term) if (
            step.refusal == f"has no entry of term {term} at index {index}"
        ):
            return step.fact(
                "{who} {who:has|have} no entry from term {term} at index {index}, and "
                "{who:rejects|reject} the "
                "request.",
                RESULT,
                term=term,
                index=index,
            )
    # The rule's own reason has a singular verb, so each server gets its own sentence.
    text = "{server} {why}, and rejects the message."
    return step.fact(text, RESULT, server=step.to, why=step.refusal)


def _new_term_facts(step: Arrival) -> Iterator[Fact]:
    """Say that the receiver has become a follower in a higher term."""
    if not isinstance(step.new, Server):
        return  # A client has no term.
    term = step.new.current_term
    if term <= step.old.current_term or step.new.state is not m.State.FOLLOWER:
        return
    if step.old.state in (m.State.LEADER, m.State.CANDIDATE):
        text = "{who} {who:learns|learn} of term {term}, and {who:steps|step} down."
        yield step.fact(text, RESULT, term=term)
        # Only a server with rules for reads has this field, and it may be a user's own.
        waiting_reads = getattr(step.old, "reads", None)
        if waiting_reads:
            text = "{who} {who:leaves|leave} every waiting read unanswered."
            yield step.fact(text, RESULT)
    elif step.new.voted_for is None:
        yield step.fact("{who} {who:moves|move} on to term {term}.", DETAIL, term=term)


def _request_facts(step: Arrival) -> Iterator[Fact]:
    """What a server does for a client, an administrator or its own state machine."""
    is_request = isinstance(
        step.message, m.Submit | m.Read | m.AddServer | m.RemoveServer
    )
    sends_nothing = not step.sends(object)  # every message is an `object`
    if is_request and not step.old.leads and sends_nothing:
        text = "{who} {who:is|are} not the leader, and cannot take the request."
        yield step.fact(text, DETAIL)
        return
    match step.message:
        case m.Submit(command) if step.new.last_log_index > step.old.last_log_index:
            text = "{who} appends {command} to its log at index {at}."
            yield step.fact(text, command=name_of(command), at=step.new.last_log_index)
        case m.Submit(command) if step.sends(m.Confirmation):
            text = "{who} {who:has|have} already applied {what}, and {who:says|say} so."
            yield step.fact(text, what=name_of(command))
        case m.AddServer(server):
            yield step.fact("{who} {who:is|are} asked to add {what}.", what=server)
        case m.RemoveServer(server):
            yield step.fact("{who} {who:is|are} asked to remove {what}.", what=server)
        case m.Compact(index) if compacted(step.new) > compacted(step.old):
            text = "{who} {who:takes|take} a snapshot of the log up to index {index}."
            yield step.fact(text, index=index)
        case m.Compact():
            yield step.fact("{who} already {who:has|have} a newer snapshot.", DETAIL)
        case _:
            yield from any_log.of_step(step)  # the sentences that all logs share


def _timeout_facts(step: Arrival) -> Iterator[Fact]:
    """What a server does when one of its timers fires.

    `step.old` and `step.new` are the server before and after. In a sentence it is
    {who}, and {who:times|time} picks the verb for one server or for several.
    """
    match step.message:
        case m.ElectionTimeout() if step.new.current_term > step.old.current_term:
            yield step.fact(
                "{who} {who:times|time} out, and {who:starts|start} an election for "
                "term {t}.",
                t=step.new.current_term,
            )
        case m.ElectionTimeout() if step.sends(m.PreVote):
            yield step.fact(
                "{who} {who:times|time} out, "
                "and {who:asks|ask} for pre-votes for term {t}.",
                t=step.new.current_term + 1,
            )
        case m.ElectionTimeout() if step.to not in step.new.members:
            yield step.fact(
                "{who} {who:times|time} out, but only members can start an election."
            )
        case m.HeartbeatDue() if _sends_entries(step):
            yield step.fact(
                "{who} {who:resends|resend} the entries that are not confirmed yet."
            )
        case m.HeartbeatDue():
            yield step.fact("{senders} {senders:sends|send} a heartbeat.", DETAIL)
        case m.QuorumDue() if step.new.leads:
            text = (
                "{who} {who:has|have} heard from a majority, "
                "and {who:continues|continue}."
            )
            yield step.fact(text, DETAIL)
        case m.QuorumDue():
            yield step.fact(
                "{who} {who:has|have} not heard from a majority lately, "
                "and {who:steps|step} down.",
                RESULT,
            )
        case m.LeaderSilent():
            yield step.fact(
                "{who} {who:has|have} not heard from a leader lately, "
                "and would listen to a candidate."
            )


def _sends_entries(step: Arrival) -> bool:
    return any(sent.message.entries for sent in step.sends(m.AppendEntries))


def _entry_range(first: int, last: int) -> str:
    if first == last:
        return tr("entry {index}", index=first)
    return tr("entries {first} to {last}", first=first, last=last)


def _with_command(entry: m.Entry, index: int) -> str:
    """An entry by its command, or by its index if it has none that people can read."""
    has_name = entry.command is not None and name_of_entry(entry, index)
    return name_of(entry.command) if has_name else _entry_range(index, index)


def _follower_facts(step: Arrival) -> Iterator[Fact]:
    """What a follower does with a leader's entries or snapshot."""
    message = step.message
    if isinstance(message, m.InstallSnapshot):
        yield step.fact(
            "{senders} {senders:sends|send} {who} "
            "a snapshot of the log up to index {at}.",
            at=message.snapshot.last_included_index,
        )
    elif isinstance(message, m.AppendEntries):
        # The sender is None if it is down.
        sender = cast("Server | None", step.before.processes.get(step.sender))
        if sender and not sender.leads and sender.me not in sender.members:
            # The sender has left the cluster since it sent this. Without a sentence,
            # the picture would seem to show a non-member that acts as leader.
            yield step.fact(
                "What arrives from {senders} was sent while {senders} "
                "{senders:was the leader|were leaders}.",
                RESULT,
            )
        if not message.entries:
            yield step.fact("{senders} {senders:sends|send} a heartbeat to {who}.")
        else:
            yield from _append_facts(step, message, sender)


def _append_facts(
    step: Arrival, request: m.AppendEntries, leader: Server | None
) -> Iterator[Fact]:
    """What a request with entries does to a follower's log."""
    last_index = request.prev_log_index + len(request.entries)
    sent_entries = _entry_range(request.prev_log_index + 1, last_index)
    had_them_already = not step.refusal and step.new.log == step.old.log
    leader_knows_that = (
        leader is not None
        and leader.current_term == request.term
        and leader.match_index.get(step.to, 0) >= last_index
    )
    if had_them_already and leader_knows_that:
        yield step.fact(
            "{who} {who:receives|receive} {entries} again, resent before the reply "
            "arrived.",
            entries=sent_entries,
        )
        return

    text = "{senders} {senders:sends|send} {entries} to {who}."
    if len(request.entries) == 1:  # The picture shows the command, so we name it, too.
        sent_entries = _with_command(request.entries[0], last_index)
    yield step.fact(text, entries=sent_entries)
    new_log = entries_of(step.new)
    deleted_indexes = [
        index
        for index, entry in entries_of(step.old).items()
        if new_log.get(index) != entry
    ]
    if deleted_indexes:
        text = "{who} {who:deletes its|delete their} own {entries}."
        yield step.fact(
            text, RESULT, entries=_entry_range(deleted_indexes[0], deleted_indexes[-1])
        )
    elif had_them_already:
        yield step.fact("{who} {who:has|have} nothing to append.", DETAIL)


def _reply_facts(step: Arrival) -> Iterator[Fact]:
    """What a leader does with a follower's reply.

    {who} is the leader and {senders} the follower. Equal sentences about several nodes
    are merged, so a verb has two forms, as in {who:gets|get}.
    """
    reply = step.message
    if not isinstance(reply, m.AppendEntriesReply | m.ConfirmLeaderReply):
        return
    old: Server = step.old
    new: Server = step.new
    has_stepped_down = reply.term == old.current_term and not old.leads
    is_late = reply.term < old.current_term or has_stepped_down
    goes_back = new.next_index.get(step.sender, 0) < old.next_index.get(step.sender, 0)

    if is_late and reply.success:
        text = "{who} {who:ignores|ignore} a late answer from {senders}."
        yield step.fact(text, DETAIL)
    elif is_late:
        yield step.fact("{who} {who:ignores|ignore} a late rejection from {senders}.")
    elif not reply.success and new.leads and goes_back:
        yield step.fact(
            "{who} {who:receives|receive} a rejection from {senders}, and "
            "{who:backs|back} up in the log."
        )
    elif not reply.success:
        yield step.fact("{who} {who:receives|receive} a rejection from {senders}.")
    elif isinstance(reply, m.ConfirmLeaderReply):
        text = "{senders} {senders:confirms|confirm} that {leader} is still the leader."
        yield step.fact(text, leader=step.to)
    elif reply.index:  # It is 0 if no entry is known to match yet.
        text = "{senders} {senders:confirms|confirm} {who}'s log up to index {at}."
        yield step.fact(text, at=reply.index)
    else:
        yield step.fact("{senders} {senders:answers|answer} the heartbeat from {who}.")


def _read_facts(step: Arrival) -> Iterator[Fact]:
    """What a server does with a read, or with a leader's check before a read."""
    match step.message:
        case m.Read() if step.sends(m.ReadReply):
            yield step.fact("{who} {who:asks|ask} nobody before answering.")
        # `hears` says whether the server's class has a rule for reads at all.
        case m.Read() if step.old.leads and step.old.hears(m.Read):
            yield step.fact(
                "{who} {who:delays|delay} the read until a majority confirms who leads."
            )
        case m.ConfirmLeader():
            text = "{senders} asks {who} whether {leader} is still the leader."
            yield step.fact(text, leader=step.sender)


def _newcomer_facts(step: Arrival) -> Iterator[Fact]:
    """What a leader does about a server that must catch up before it is added."""
    if not isinstance(step.new, CatchUpServer):
        return
    before, after = step.old.newcomer, step.new.newcomer
    if after and not before:
        text = "{what} must catch up with {who}'s log before it counts."
        yield step.fact(text, RESULT, what=after)
    elif after and isinstance(step.message, m.CatchUpDue):
        yield step.fact("{what} is still catching up with {who}.", what=after)
    elif before and not after and before in step.new.members:
        text = "{what} has caught up, so {who} {who:appends|append} the change."
        yield step.fact(text, RESULT, what=before)
    elif before and not after and step.new.leads:
        text = "{what} has not caught up in time, so {who} {who:does|do} not add it."
        yield step.fact(text, RESULT, what=before)
    elif before and not after:
        text = "{who} {who:is|are} no longer the leader, so {what} is not added."
        yield step.fact(text, what=before)


def _result_facts(before: View, after: View) -> Iterator[Fact]:
    """What a whole round has achieved: new leaders, commits, and answers to clients."""
    old_servers = running(before, Server)
    new_servers = running(after, Server)
    # These are only the parameters that differ from their defaults. So "no_op" is among
    # them if the no-op is switched off, and "variant" if some rule is wrong on purpose.
    parameters = after.cast.parameters
    is_correct_without_no_op = "no_op" in parameters and "variant" not in parameters
    for who, new in new_servers.items():
        old = old_servers.get(who, new)  # A server that was down counts as unchanged.
        yield from _progress_facts(
            who, old, new, mentions_no_op=is_correct_without_no_op
        )
    yield from lost_write_facts(before, after)

    for who, event in new_decisions(before, after):
        if who not in new_servers:
            continue
        if isinstance(event, m.ReadReply):
            value = tr("no value") if event.value is None else name_of(event.value)
            text = "{who} {who:answers|answer} the read: {what}."
            yield fact(text, RESULT, who=who, what=value)
        elif isinstance(event, m.Confirmation):
            text = "{who} {who:confirms|confirm} {what} to the client."
            yield fact(text, who=who, what=name_of(event.command))


def _progress_facts(
    who: str, old: Server, new: Server, *, mentions_no_op: bool
) -> Iterator[Fact]:
    """Compare one server before and after a round: its role, and its commit index."""
    led_this_term = old.leads and old.current_term == new.current_term
    if new.leads and not led_this_term:
        text = "Now {who} {who:is the leader|are the leaders} of term {term}."
        yield fact(text, RESULT, who=who, term=new.current_term)
        if mentions_no_op and new.commit_index < new.last_log_index:
            text = (
                "No empty entry is appended, so older entries wait for a new command."
            )
            yield fact(text, RESULT)

    if new.commit_index > old.commit_index:
        if new.leads or led_this_term:
            text = "{who} {who:commits|commit} the log up to index {at}."
            yield fact(text, RESULT, who=who, at=new.commit_index)
        else:
            text = "{who} {who:learns|learn} that index {at} is committed."
            yield fact(text, who=who, at=new.commit_index)

    if led_this_term and not new.leads and who not in new.members:
        text = (
            "{who} {who:is no longer a member|are no longer members}, "
            "and {who:steps|step} down."
        )
        yield fact(text, RESULT, who=who)


def _describe_record(record: object) -> str | None:
    """A record in words, for a sentence about what a server writes to its disk."""
    match record:
        case m.TermRecord(term, None):
            return tr("term {term}", term=term)
        case m.TermRecord(term, candidate):
            text = "the vote for {candidate} in term {term}"
            return tr(text, candidate=candidate, term=term)
        case m.LogRecord(index, entries) if entries:
            return _entry_range(index, index + len(entries) - 1)
        case m.Snapshot():
            return tr("a snapshot")
    return None


WORDING = Wording(_step_facts, _result_facts, _describe_record)
