"""Logs, events and states in words, for the grader's reports on the Raft lesson."""

from collections.abc import Sequence

from consensus_lab.grading.pictures.values import chips_of, facts_of_case, usual_fields
from consensus_lab.grading.promises.short_forms import short
from consensus_lab.kernel import Address
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Chip, tone_number
from consensus_lab.protocols.raft import messages as m
from consensus_lab.protocols.raft.server import Server
from consensus_lab.protocols.raft.teaching.words import votes


def describe_log(log: Sequence[object]) -> str:
    """A log as the handout writes it, with the term of each entry: ``[1 1 2]``.

    A student's rule may have put anything into the log, so other values are shown too.
    """
    terms = [
        str(entry.term) if isinstance(entry, m.Entry) else short(entry) for entry in log
    ]
    if len(terms) >= 30:  # too long to list in a sentence
        return tr("{count} entries long", count=len(terms))
    return f"[{' '.join(terms)}]"


@short.register
def _describe_entry(entry: m.Entry) -> str:
    """Teach `short`, which writes the values in a report, how to write an entry."""
    return f"Entry({entry.term}, {entry.command!r})"


# The handout names neither the records of the journal nor the announcements.


@short.register
def _describe_term_record(record: m.TermRecord) -> str:
    term = short(record.term)
    if record.voted_for is None:
        return tr("term {term} with no vote", term=term)
    return tr("term {term} with a vote for {node}", term=term, node=record.voted_for)


@short.register
def _describe_log_record(record: m.LogRecord) -> str:
    entries = describe_log(record.entries)
    return tr(
        "the entries {entries} from index {index}", entries=entries, index=record.index
    )


@short.register
def _describe_commit(committed: m.Committed) -> str:
    return tr("that entry {index} is committed", index=committed.index)


@short.register
def _describe_election(elected: m.Elected) -> str:
    return tr("that it is the leader of term {term}", term=elected.term)


@short.register
def _describe_delivery(delivery: m.Deliver) -> str:
    return tr("to apply entry {index}", index=delivery.index)


@chips_of.register
def _chip_of_entry(entry: m.Entry, index: int) -> Chip:
    """A picture draws an entry as the handout writes it, by its term."""
    return Chip(str(entry.term), tone_number(entry.term), "hollow", label=str(index))


@usual_fields.register
def _fields_of_server(server: Server) -> tuple[str, ...]:
    fields = ("state", "current_term", "voted_for", "log")
    return (*fields, "match_index") if server.leads else fields


@facts_of_case.register
def _facts_of_message(server: Server, message: object, sender: Address) -> list[str]:
    """Compare the message's term, and the entry that it names, with the server's."""
    facts = []
    term = getattr(message, "term", server.current_term)
    values = {"node": server.me, "term": term, "own": server.current_term}
    if term < server.current_term:
        old = tr(
            "this message is from the old term {term}, and {node} is in term {own}",
            **values,
        )
        return [old]
    if term > server.current_term:
        facts.append(
            tr("this message's term {term} is newer than {node}'s term {own}", **values)
        )
    if isinstance(message, m.AppendEntries):
        facts.append(_fact_of_previous_entry(server, message))
        last_index = message.prev_log_index + len(message.entries)
        if last_index < min(message.leader_commit, server.last_log_index):
            beyond = tr(
                "leader_commit is {commit}, but the request reaches only index {last}",
                commit=message.leader_commit,
                last=last_index,
            )
            facts.append(beyond)
    if isinstance(message, m.RequestVote) and server.log:
        facts.append(votes.describe_last_entry(server))
    return facts


def _fact_of_previous_entry(server: Server, request: m.AppendEntries) -> str:
    index = request.prev_log_index
    values = {"node": server.me, "index": index, "term": request.prev_log_term}
    if index == 0:
        return tr("the request builds on no earlier entry")
    if index > server.last_log_index:
        return tr("the request builds on entry {index}, which {node} lacks", **values)
    if server.term_at(index) == request.prev_log_term:
        return tr("the request builds on entry {index}, which {node} has", **values)
    return tr(
        "the request builds on an entry {index} from term {term}, "
        "but {node}'s is from term {own}",
        own=server.term_at(index),
        **values,
    )


def describe_message(message: object) -> str:
    """Write a message. The entries in it are written by their terms."""
    text = short(message)
    if isinstance(message, m.AppendEntries):
        in_full = f"entries={short(message.entries)}"
        as_terms = f"entries={describe_log(message.entries)}"
        text = text.replace(in_full, as_terms)
    return text


def describe_event(sender: Address, message: object) -> str:
    """Say what happens to the server in a step."""
    if message == m.ElectionTimeout():
        return tr("the election timer fires")
    text = describe_message(message)
    return tr("{sender} sends {message}", sender=sender, message=text)


def describe_state(server: Server, message: object = None) -> str:
    """Describe a server by the fields that matter when it receives this message."""
    if isinstance(message, m.RequestVote):
        names = ["voted_for"]
    elif isinstance(message, m.AppendEntries):
        names = ["commit_index"]
    elif server.state is m.State.FOLLOWER:
        names = []
    elif server.leads:
        names = ["commit_index", "match_index", "next_index"]
    else:
        names = ["votes_granted"]
    fields = [
        f"current_term={short(server.current_term)}",
        f"log={describe_log(server.log)}",
    ]
    fields += [f"{name}={short(getattr(server, name))}" for name in names]
    return tr(
        "{node} is a {state} in a cluster of {size}, with {fields}",
        node=server.me,
        state=server.state.name,
        size=len(server.servers),
        fields=", ".join(fields),
    )


def explain_commit_rule(leader: Server, index: int) -> str:
    """Say why a leader may commit the entry at this index, or why it may not."""
    holders = leader.holders_of(index)
    term = leader.term_at(index)
    if not leader.is_majority(holders):
        return tr(
            "Entry {index} is known to be on {count} of {size} servers, which is not "
            "a majority.",
            index=index,
            count=len(holders),
            size=len(leader.servers),
        )
    if term != leader.current_term:
        return tr(
            "Entry {index} is from the earlier term {term}. Counting its copies does "
            "not make it safe.",
            index=index,
            term=term,
        )
    return tr(
        "Entry {index} is from its own term and is on {count} of {size} servers, so "
        "it is committed.",
        index=index,
        count=len(holders),
        size=len(leader.servers),
    )
