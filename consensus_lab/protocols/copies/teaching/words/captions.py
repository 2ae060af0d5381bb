"""The sentences under the board of two copies."""

from collections.abc import Iterator

from consensus_lab.kernel import Decide, View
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
    remembered,
    tone_of,
)
from consensus_lab.protocols.copies import messages as m
from consensus_lab.protocols.copies.copy import ConsistentCopy


def is_empty(version: m.Version) -> bool:
    """Return whether this is the version that a copy has before any write."""
    return not version.number


def answer_chip(answer: object) -> Chip:
    """Show an answer that a copy has given to a client."""
    match answer:
        case m.Written(version):
            text = tr("{value} is saved", value=version.value)
            return Chip(text, tone_of(version.value))
        case m.Found(version) if is_empty(version):
            return Chip(tr("it is empty"))
        case m.Found(version):
            text = tr("it is {value}", value=version.value)
            return Chip(text, tone_of(version.value))
    return Chip(tr("unavailable"), "amber")


def _describe_step(step: Arrival) -> Iterator[Fact]:
    """Say what happens when a request, a timer or a message reaches a copy.

    In a sentence, {who} is the receiver and {senders} the sender. Equal sentences about
    both copies are merged, so a verb has two forms, as in {who:is|are}.
    """
    match step.message:
        case m.Write() | m.Read() if Decide(m.Unavailable()) in step.effects:
            yield step.fact("Another client asks {who}, which {who:is|are} still busy.")
        case m.Write(value):
            yield step.fact("A client writes {value} at {who}.", value=value)
        case m.Read():
            yield step.fact("A client reads at {who}.")
        case m.OtherOverdue():
            yield from _describe_timeout(step)
        case m.Put(version) | m.Have(version):
            yield from _describe_version(step, version)
        case m.Kept(version):
            yield _describe_acknowledgement(step, version)
        case m.Get():
            yield step.fact("{senders} {senders:asks|ask} {who} for the latest value.")


def _describe_timeout(step: Arrival) -> Iterator[Fact]:
    """After a timeout, an available copy sends again and a consistent one gives up."""
    if step.sends(m.Put):
        yield step.fact(
            "{who} cannot tell whether the other copy is up to date, and "
            "{who:tries|try} again."
        )
        return
    yield step.fact("{who} {who:times|time} out.")
    current = step.new.version
    # A copy stores a write before it asks the other one, and keeps it if it gives up.
    if isinstance(step.old, ConsistentCopy) and step.old.writing == current:
        yield fact("The write of {value} is not undone.", RESULT, value=current.value)


def _describe_version(step: Arrival, received: m.Version) -> Iterator[Fact]:
    """Say which version a copy has received, and whether its own is newer.

    `step.new` is the receiving copy after the step. `step.before` is the state of all
    nodes at the beginning of the round, the group of steps that one picture shows.
    """
    if is_empty(received):
        sender = remembered(step.before)[step.sender]  # even if it is down
        if is_empty(sender.version):
            yield step.fact("{senders} {senders:has|have} no value to report.")
        else:
            yield step.fact(
                "{who} {who:receives|receive} an old message from {senders}, which "
                "had no value then."
            )
        return
    yield step.fact(
        "{senders} {senders:sends|send} {value} to {who}.", value=received.value
    )
    current = step.new.version
    if current.order > received.order:
        yield step.fact(
            "{who} {who:keeps|keep} {value}, whose version is higher.",
            RESULT,
            value=current.value,
        )


def _describe_acknowledgement(step: Arrival, version: m.Version) -> Fact:
    """Say what it means to a copy that the other one has acknowledged this version."""
    if is_empty(version):
        return step.fact(
            "{senders} {senders:confirms|confirm} that the message has arrived."
        )
    # A consistent copy waits for the acknowledgment of the version in `writing`. An
    # acknowledgment of any other version belongs to an earlier write.
    if isinstance(step.old, ConsistentCopy) and version != step.old.writing:
        return step.fact("{who} {who:ignores|ignore} a late answer from {senders}.")
    return step.fact("{senders} {senders:confirms|confirm} the write.")


def _describe_results(before: View, after: View) -> Iterator[Fact]:
    """Say which answers the copies have given to their clients during a round."""
    for copy, answer in new_decisions(before, after):
        if not isinstance(answer, m.Found):
            text = answer_chip(answer).text
        elif is_empty(answer.version):
            text = tr("empty")
        else:
            text = answer.version.value
        yield fact(
            '{who} {who:answers|answer} "{answer}".', RESULT, who=copy, answer=text
        )


def _describe_record(version: m.Version) -> str:
    return str(version.value)


WORDING = Wording(_describe_step, _describe_results, _describe_record)
