"""The sentences under the board of ping."""

from collections.abc import Iterator

from consensus_lab.kernel import Force, View
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.facts import (
    RESULT,
    Arrival,
    Fact,
    Wording,
    fact,
    new_decisions,
)
from consensus_lab.presentation.picture import (
    Chip,
)
from consensus_lab.protocols.ping.invariants import SERVER
from consensus_lab.protocols.ping.messages import (
    AnswerOverdue,
    Book,
    Booked,
    Done,
    Failure,
    Refused,
    Request,
    Success,
)


def belief_chip(result: object) -> Chip:
    """Show what the caller believes about a seat after it has reported this result."""
    if isinstance(result, Success):
        return Chip(tr("booked"), "green", "solid")
    if isinstance(result, Failure):
        return Chip(tr("not booked"), "red", "solid")
    return Chip(tr("unknown"), "amber", "solid")


def _describe_step(step: Arrival) -> Iterator[Fact]:
    """Say what happens when a message or a timer reaches the caller or the server."""
    # An answer was in time if the caller has reported a result for its seat in this
    # round, the group of steps between `step.before` and `step.after`.
    decisions = new_decisions(step.before, step.after)
    reports_result = any(result.seat == step.message.seat for _, result in decisions)
    match step.message:
        case Book(seat):
            yield fact("A client asks the caller for seat {seat}.", seat=seat)
        case Request(seat):
            yield _describe_request(step, seat)
        case Done(seat) if reports_result:
            yield fact("The server answers that {seat} is booked.", seat=seat)
        case Refused() if reports_result:
            yield fact("The server's rejection arrives.")
        # `step.old` is the receiving process as it was before this step.
        case Done(seat) | Refused(seat) if step.old.waiting_for:
            yield fact(
                "The reply for {seat} arrives while the caller is waiting for another "
                "seat.",
                seat=seat,
            )
        case Done() | Refused():
            yield fact("A reply arrives when the caller is no longer waiting.")
        case AnswerOverdue() if step.sends(Request):
            yield fact("The caller times out, and sends its request again.")
        case AnswerOverdue(seat) if seat == step.old.waiting_for:
            yield step.fact("{who} {who:times|time} out.")


def _describe_request(step: Arrival, seat: str) -> Fact:
    """Say what the server does with a request, even if the server has a bug.

    `step.old` and `step.new` are the server's memory before and after the request.
    """
    # A fact is a sentence below the board. One marked RESULT is the last to be dropped
    # if the caption lacks room.
    if seat not in step.new.booked:
        return fact("The request reaches the server, which books nothing.")

    writes_booking = Force(Booked(seat)) in step.effects
    is_on_disk = Booked(seat) in step.after.journal(SERVER)
    if not is_on_disk and writes_booking:
        # The narrator adds its own sentence about a write that has not finished.
        return fact("The request reaches the server.")
    if not is_on_disk:
        return fact(
            "The request reaches the server, which has {seat} only in memory so far.",
            seat=seat,
        )
    if seat not in step.old.booked:
        return fact("The request reaches the server, which books {seat}.", seat=seat)
    if writes_booking:
        return fact("The server books {seat} a second time.", RESULT, seat=seat)
    return fact(
        "The server is asked for {seat}, but has already booked that seat.", seat=seat
    )


def _describe_results(before: View, after: View) -> Iterator[Fact]:
    """Say which results the caller has reported to its client during a round."""
    for node, result in new_decisions(before, after):
        answer = belief_chip(result).text
        yield fact(
            '{who} tells the client "{answer}".', RESULT, who=node, answer=answer
        )


def _describe_record(record: Booked) -> str:
    return tr("the booking of {seat}", seat=record.seat)


WORDING = Wording(_describe_step, _describe_results, _describe_record)
