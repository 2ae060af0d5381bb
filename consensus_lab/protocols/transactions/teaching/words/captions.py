"""The sentences under the board of a store."""

from collections.abc import Iterator

from consensus_lab.kernel import Disconnected, View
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
from consensus_lab.presentation.picture import (
    unwritten,
)
from consensus_lab.protocols.transactions import messages as m
from consensus_lab.protocols.transactions.store import Store
from consensus_lab.protocols.transactions.teaching.words.messages import (
    change_of,
    listed,
    owner_of,
)


def _describe_step(step: Arrival) -> Iterator[Fact]:
    """Say what the receiver of a message does, and what that does to the locks."""
    yield from _describe_client_step(step)
    receiver = step.new  # the store or a client, after the step
    blocked_clients = dict(receiver.waiting) if isinstance(receiver, Store) else {}
    sender_is_blocked = step.sender in blocked_clients
    yield from _describe_store_step(step, sender_is_blocked=sender_is_blocked)
    if sender_is_blocked:
        yield step.fact("{senders} must wait for a lock.")
    # An answer to another client means that this step has released a lock for it.
    for answer in step.sends(m.Found, m.Done):
        if answer.to != step.sender:
            yield fact(
                "The store now runs the waiting statement of {who}.", who=answer.to
            )


def _describe_client_step(step: Arrival) -> Iterator[Fact]:
    """Describe the step, if it is a request, an answer or a timer at a client.

    In a sentence, {who} is the receiver and {senders} the sender. Equal sentences about
    both clients are merged, so a verb has two forms, as in {who:begins|begin}.
    """
    match step.message:
        case m.Transact() if step.effects:
            yield step.fact("{who} {who:begins|begin} a transaction.")
        case m.Transact():
            yield step.fact(
                "{who} {who:runs|run} only one transaction here, and "
                "{who:ignores|ignore} the request."
            )
        case m.Found() | m.Done() if not step.old.is_running:
            yield step.fact(
                "The store answers, but {who} {who:is|are} no longer waiting."
            )
        case m.Found(balances):
            yield step.fact("{who} {who:gets|get} {found}.", found=listed(balances))
        case m.Done():
            yield step.fact("The store answers {who}.")
        case Disconnected() if "store" not in (step.sender, step.to):
            yield step.fact(
                "{who} {who:talks|talk} only to the store, and {who:does|do} not need "
                "{senders}.",
                DETAIL,
            )
        case m.Overdue():
            yield step.fact("{who} {who:times|time} out.")


def _describe_store_step(step: Arrival, *, sender_is_blocked: bool) -> Iterator[Fact]:
    """Describe the step, if it is a statement or a lost connection at the store.

    In a sentence, {senders} is the client, and {senders:asks|ask} picks the verb for
    one client or for several.
    """
    match step.message:
        case m.Read(account):
            yield step.fact(
                "{senders} {senders:asks|ask} for the balance of {account}.",
                account=owner_of(account),
            )
        case m.ReadAll():
            yield step.fact("{senders} {senders:asks|ask} for all accounts.")
        case m.Write() as write if sender_is_blocked:
            yield step.fact(
                "{senders} {senders:wants|want} to write {change}.",
                change=change_of(write),
            )
        case m.Write() as write:
            yield step.fact(
                "{senders} {senders:writes|write} {change}.",
                change=change_of(write),
            )
        case m.Commit() if unwritten(step.after, step.to):
            # The transaction has not committed until its record is on disk.
            yield step.fact("{senders} {senders:asks|ask} to commit.")
        case m.Commit():
            yield step.fact(
                "{senders} {senders:commits|commit}, and {senders:its|their} locks "
                "are released."
            )
        case m.Rollback():
            yield step.fact(
                "{senders} {senders:asks|ask} the store to roll back whatever is not "
                "committed."
            )
        case Disconnected() if step.to == "store":
            yield step.fact(
                "The store has lost its connection to {senders}, and drops any drafts "
                "and locks held by {senders}."
            )


def _describe_results(before: View, after: View) -> Iterator[Fact]:
    """Say which transactions have ended during a round, and how."""
    for client, outcome in new_decisions(before, after):
        yield fact(
            '{who} {who:ends|end} with the outcome "{outcome}".',
            RESULT,
            who=client,
            outcome=tr(outcome),
        )


def _describe_record(changes: m.Changes) -> str:
    return listed(changes.balances)


WORDING = Wording(_describe_step, _describe_results, _describe_record)
