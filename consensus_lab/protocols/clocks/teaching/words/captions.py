"""The sentences under the board of the replicas."""

from collections.abc import Iterator

from consensus_lab.kernel import View
from consensus_lab.presentation.facts import (
    RESULT,
    Arrival,
    Fact,
    Wording,
    fact,
    new_decisions,
)
from consensus_lab.protocols.clocks.messages import (
    Deposit,
    Double,
    Reached,
    Stamped,
)
from consensus_lab.protocols.clocks.teaching.words.messages import sign_of


def _describe_step(step: Arrival) -> Iterator[Fact]:
    """Say what happens when a request or a message reaches a replica.

    In a sentence, {who} is the receiver and {senders} the sender. Equal sentences about
    several replicas are merged, so a verb has two forms, as in {who:receives|receive}.
    """
    match step.message:
        case Deposit(amount):
            yield step.fact("A client asks {who} to add {amount}.", amount=amount)
        case Double():
            yield step.fact("A client asks {who} to double the balance.")
        case Stamped(time, origin, command):
            yield step.fact(
                "{who} {who:receives|receive} {command}, sent by {origin} "
                "at time {time}.",
                RESULT,
                command=sign_of(command),
                origin=origin,
                time=time,
            )
        case Reached():
            yield step.fact("{senders} {senders:tells|tell} {who} the time.")


def _describe_results(before: View, after: View) -> Iterator[Fact]:
    """Give the new balance of each replica that has run a command during a round."""
    # A replica announces its balance after each command, and the dict keeps the last.
    balances = dict(new_decisions(before, after))
    for who, balance in balances.items():
        yield fact(
            "The balance at {who} is now {balance}.", RESULT, who=who, balance=balance
        )


WORDING = Wording(_describe_step, _describe_results)
