"""Puts the messages of Multi-Paxos into words, for the report on a failed requirement.

Written as code, these messages are nested three deep, and the lesson's handout does not
introduce all of them.
"""

from consensus_lab.grading.pictures.values import facts_of_case, text_of_value
from consensus_lab.grading.promises.short_forms import sending, short
from consensus_lab.kernel import Address
from consensus_lab.language.sentences import tr
from consensus_lab.protocols.multi_paxos.messages import (
    Accept,
    Chosen,
    Commit,
    Decisions,
    Promise,
    Request,
    State,
)
from consensus_lab.protocols.multi_paxos.server import Server

MOST_SLOTS = 3
"""The picture of a failure says what is special about at most this many slots."""


@short.register
def _request(request: Request) -> str:
    """Teach `short`, which writes the values in a report, how to write a request."""
    return tr(
        "{operation} [request {number} of {client}]",
        operation=short(request.operation),
        number=request.number,
        client=request.client,
    )


@short.register
def _chosen(chosen: Chosen) -> str:
    command = short(chosen.command)
    return tr("{command} for slot {slot}", command=command, slot=chosen.slot)


def vote_in_words(vote: Accept) -> str:
    """A vote or a proposal: ``Noop() for slot 2 in ballot 9.s1``."""
    proposal = short(Chosen(vote.slot, vote.command))
    ballot = short(vote.ballot)
    return tr("{proposal} in ballot {ballot}", proposal=proposal, ballot=ballot)


@text_of_value.register
def _accept_in_picture(vote: Accept) -> str:
    """In a failure's picture, `committed` is left out while it is 0."""
    text = vote_in_words(vote)
    if vote.committed:
        text += f", committed={vote.committed}"
    return f"Accept: {text}"


@text_of_value.register
def _promise_in_picture(promise: Promise) -> str | None:
    if promise.snapshot is not None:
        return None
    votes = tr("; ").join(vote_in_words(vote) for vote in promise.votes)
    return f"Promise({short(promise.ballot)}): {votes or tr('no votes')}"


@facts_of_case.register
def _facts_of_message(server: Server, message: object, sender: Address) -> list[str]:
    """Compare a message with the server's votes, decisions and client table."""
    match message:
        case Accept() | Commit():
            unapplied = range(server.applied + 1, message.committed + 1)
            facts = [_fact_of_slot(server, slot, message) for slot in unapplied]
        case Decisions():
            facts = _facts_of_decisions(server, message)
        case Promise() if server.state is State.PREPARING:
            facts = _facts_of_promise(server, message, sender)
        case Request() if server.leads and server.applied < server.recovered:
            behind = tr(
                "earlier leaders have used the slots up to {slot}, "
                "and this leader has applied {applied} of them",
                slot=server.recovered,
                applied=server.applied,
            )
            facts = [behind]
        case _:
            facts = []
    return facts[:MOST_SLOTS]


def _fact_of_slot(server: Server, slot: int, news: Accept | Commit) -> str:
    """Say what the server has for a slot that this message calls chosen."""
    vote = server.votes.get(slot)
    if vote is None and slot in server.decisions:
        return tr("the decision for slot {slot} is already known", slot=slot)
    if vote is None:
        return tr("this server has no vote in slot {slot}", slot=slot)
    values = {"slot": slot, "ballot": short(vote.ballot)}
    if vote.ballot == news.ballot:
        return tr("the vote in slot {slot} is from the same ballot, {ballot}", **values)
    return tr("the vote in slot {slot} is from another ballot, {ballot}", **values)


def _facts_of_decisions(server: Server, decisions: Decisions) -> list[str]:
    facts = []
    next_slot = server.applied + 1
    if decisions.from_slot > next_slot and next_slot not in server.decisions:
        facts.append(
            tr("the decision for slot {slot} is still missing", slot=next_slot)
        )
    slot_after = decisions.from_slot + len(decisions.commands)
    if slot_after in server.decisions and slot_after > server.applied:
        known = tr("the decision for slot {slot} is already known", slot=slot_after)
        facts.append(known)
    for command in decisions.commands:
        if isinstance(command, Request) and command.client in server.client_table:
            numbers = tr(
                "this is request {number} of {client}, "
                "and the client table has the reply to request {last}",
                number=command.number,
                client=command.client,
                last=server.client_table[command.client].number,
            )
            facts.append(numbers)
    return list(dict.fromkeys(facts))


def _facts_of_promise(server: Server, promise: Promise, sender: Address) -> list[str]:
    """List the ballots of the votes that the candidate has heard of, slot by slot."""
    promises = {**server.promises, sender: promise}
    votes = [vote for each in promises.values() for vote in each.votes]
    last_slot = max((vote.slot for vote in votes), default=0)
    facts = []
    gaps = []
    for slot in range(server.applied + 1, last_slot + 1):
        ballots = sorted({vote.ballot for vote in votes if vote.slot == slot})
        if ballots:
            values = {"slot": slot, "ballots": " < ".join(map(short, ballots))}
            facts.append(tr("slot {slot} has votes from ballot {ballots}", **values))
        else:
            gaps.append(tr("nobody reports a vote in slot {slot}", slot=slot))
    return gaps[:1] + facts  # One gap stands for all.


def in_words(message: object, node: Address) -> str:
    """Say as a clause that this node sends this message to the student's server."""
    match message:
        case Accept(committed=0):
            return tr("{node} proposes {vote}", node=node, vote=vote_in_words(message))
        case Accept(committed=committed):
            return tr(
                "{node} proposes {vote}, "
                "and says that the log is chosen up to slot {slot}",
                node=node,
                vote=vote_in_words(message),
                slot=committed,
            )
        case Commit(ballot, committed):
            return tr(
                "{node} says in ballot {ballot} "
                "that the log is chosen up to slot {slot}",
                node=node,
                ballot=short(ballot),
                slot=committed,
            )
        case Decisions():
            return _decisions_in_words(message, node)
        case Promise():
            return _promise_in_words(message, node)
    return sending(message, node)


def _decisions_in_words(decisions: Decisions, node: Address) -> str:
    if len(decisions.commands) == 1:
        return tr(
            "{node} says that {command} is chosen for slot {slot}",
            node=node,
            command=short(decisions.commands[0]),
            slot=decisions.from_slot,
        )
    return tr(
        "{node} sends the chosen commands of slots {first} to {last}",
        node=node,
        first=decisions.from_slot,
        last=decisions.from_slot + len(decisions.commands) - 1,
    )


def _promise_in_words(promise: Promise, node: Address) -> str:
    ballot = short(promise.ballot)
    if not promise.votes:
        return tr(
            "{node} promises ballot {ballot} and has no vote", node=node, ballot=ballot
        )
    return tr(
        "{node} promises ballot {ballot} and has accepted {votes}",
        node=node,
        ballot=ballot,
        votes=tr("; ").join(vote_in_words(vote) for vote in promise.votes),
    )
