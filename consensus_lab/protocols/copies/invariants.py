"""The invariants and goals of the two copies.

Consistent copies must never return a stale value, and must answer or refuse every
client in the end. Available copies must only hold the same value in the end.
"""

from collections import Counter

from consensus_lab.kernel import Address, View, invariant
from consensus_lab.protocols.copies.copy import NOTHING, ConsistentCopy, Copy
from consensus_lab.protocols.copies.messages import Found, Read, Write, Written
from consensus_lab.protocols.reading import each_running, running


@invariant(
    "LATEST",
    "a read returns the latest acknowledged write, or a newer one",
    failure="Stale read",
)
def latest(view: View) -> str | None:
    """Go through the answers of both copies in the order in which they were given."""
    newest = NOTHING  # the newest version whose write has been answered so far
    # `chronicle` has the answers of all nodes in the order of time.
    for node, answer in view.chronicle:
        if isinstance(answer, Written):
            newest = max(newest, answer.version, key=lambda version: version.order)
        elif isinstance(answer, Found) and answer.version.order < newest.order:
            return (
                f"a read at {node} returned {answer.version.value} "
                f"after {newest.value} was written"
            )
    return None


@invariant("SAME", "both copies hold the same value", failure="The copies differ")
def same(view: View) -> str | None:
    """Compare the two copies at the end of a run, after the network is repaired."""
    copies = running(view, Copy)
    versions = {copy.version for copy in copies.values()}
    if len(versions) <= 1:
        return None
    one, other = copies  # the addresses of the two copies
    value = copies[one].version.value
    other_value = copies[other].version.value
    return f"{one} holds {value}, but {other} holds {other_value}"


@invariant(
    "ANSWERED",
    "once all failures are repaired, every client gets an answer or a rejection",
)
@each_running(ConsistentCopy)
def answered(view: View, address: Address, copy: ConsistentCopy) -> str | None:
    """This is the goal of consistent copies.

    A copy that has crashed has forgotten its client, so it does not count as waiting.
    """
    if copy.writing or copy.reading:
        return _describe_waiting_client(view, address)
    return None


def _describe_waiting_client(view: View, address: Address) -> str:
    """Say that a copy's client waits.

    If the copy has answered before, the board still shows that answer. The sentence
    then adds that it belongs to another request.
    """
    has_answered = any(node == address for node, _ in view.decisions)
    if has_answered:
        return (
            f"{address}'s client is still waiting, because the last "
            "answer was for another request"
        )
    return f"{address}'s client is still waiting"


# The next two invariants compare the answers with the requests. A view does not show
# which requests were submitted, so they assume the planned ones in `cast.requests`.


@invariant(
    "FITTING",
    "a write is answered as a write, and a read as a read",
    failure="Wrong answer",
)
def fitting(view: View) -> str | None:
    """No copy may give more answers to reads, or to writes, than it got requests."""
    requests = Counter((node, type(request)) for node, request in view.cast.requests)
    answers = Counter((node, type(answer)) for node, answer in view.decisions)
    for node in view.cast.addresses:
        if answers[node, Found] > requests[node, Read]:
            return f"{node} has answered a read that nobody asked for"
        if answers[node, Written] > requests[node, Write]:
            return f"{node} has confirmed a write that nobody asked for"
    return None


@invariant("REPLIED", "if nothing fails, every request gets a reply")
def each_is_answered(view: View) -> str | None:
    """In a run without faults, each copy must answer all of its requests."""
    requests = Counter(node for node, _ in view.cast.requests)
    answers = Counter(node for node, _ in view.decisions)
    for node in requests:
        if answers[node] < requests[node] and view.undisturbed:
            return _describe_waiting_client(view, node)
    return None


INVARIANTS = (latest,)
EVENTUALLY = {"consistency": (answered,), "availability": (same,)}
"""The goals, by what the copies prefer."""
