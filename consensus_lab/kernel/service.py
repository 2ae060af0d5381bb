"""A service: what a protocol does for the outside world, said without a word of its own messages or state.

A cast that states its service tells the commands how to make new requests, which decisions are answers, and who still
waits. That is enough to demand progress of any protocol, and to tell a failing run in the words of its users.

`kernel.client` and `check.linearizability.with_service` make a service of a sequential model, such as a key-value
store. A subclass of `Service` describes any other kind, such as a replicated log or atomic commit.
"""

from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Any, ClassVar, NamedTuple

from consensus_lab.kernel.display import message_text
from consensus_lab.kernel.invariant import Decision, Invariant, View, Violation
from consensus_lab.kernel.message import Address

if TYPE_CHECKING:
    from consensus_lab.kernel.cast import Cast

Asked = Sequence[tuple[Address, Any]]
"""Requests, each with the node that it is submitted to."""


class Waiting(NamedTuple):
    """A node that does not know the outcome of a request yet."""

    node: Address
    request: Any


class Service:
    """The base class of every service. Its methods read only the cast, the decisions, and which nodes are up."""

    needs_all: ClassVar[bool] = False
    """Whether progress is required only while every server is up. Otherwise a majority must be enough."""
    retry: ClassVar[float] = 0.0
    """How many seconds to wait before submitting the requests from `again`, or 0 if no request needs this."""
    counts_repeats: ClassVar[bool] = False
    """Whether the same decision twice in a row violates an invariant. If not, a search keeps only one of them."""
    lasting: ClassVar[tuple[str, ...]] = ()
    """The names of invariants that stay violated once violated. The fuzzer checks them only at the end of a run."""

    def request(self, cast: Cast, number: int, below: Callable[[int], int]) -> Asked:
        """What to submit for the new request with this number. `below(n)` returns a random number from 0 to n - 1."""
        return ()

    # For example, an audit of all accounts finds money that was lost, although no earlier request has noticed that.
    def last_requests(self, cast: Cast) -> Asked:
        """The requests with which the fuzzer ends each run, once all faults are over and nobody is still waiting."""
        return ()

    def is_answer(self, decision: Decision) -> bool:
        """Whether the outside world relies on this decision."""
        return True

    def waiting(self, view: View, asked: Asked) -> tuple[Waiting, ...]:
        """The nodes that are still waiting after these requests have been submitted."""
        return ()

    # For example, a request may be lost if its server crashes. The fuzzer calls this method every `retry` seconds.
    def again(self, view: View, asked: Asked) -> Asked:
        """The requests that must be submitted again, because the service is allowed to lose them."""
        return ()

    # The result becomes the sentence of a violation of ANSWERED, in place of "c1, c2 are still waiting".
    def stalled(self, nodes: Sequence[Address]) -> str:
        """What these nodes have failed to do, in English. Empty if it is enough to say what they are waiting for."""
        return ""

    def say(self, said: Any) -> str:
        """Describe a request or an answer in a few words."""
        return message_text(said)

    def drawing(self, view: View) -> list[str]:
        """Draw the answers that contradict each other, as lines of text. Without a drawing, a report lists them."""
        return []

    def disputed(self, view: View) -> Sequence[Any]:
        """The values on which the answers disagree. If a report must be cut, it keeps the steps that write them."""
        return ()

    # A report uses this to find the step in which a server lost an entry of its log. `state` has its fields by name.
    def holds(self, view: View, server: Address, state: dict[str, Any], answer: Any) -> bool:
        """Whether these fields of a server, in memory or on disk, have the entry that this answer announces."""
        return False

    # In atomic commit, for example, this is Commit together with a server that has not agreed to it.
    def veto(self, view: View) -> tuple[Any, Address] | None:
        """An answer that needs every server's consent, together with a server that does not support it."""
        return None


def _who_waits(view: View) -> str | None:
    """The check of ANSWERED: a sentence that names the nodes which still wait, or None if there are none."""
    service = view.cast.service
    if not service:
        return None
    waiting = service.waiting(view, view.cast.requests)
    if not waiting:
        return None
    return stall(waiting, service).witness


ANSWERED = Invariant("ANSWERED", "every request is eventually answered", _who_waits)
"""The goal of progress, for `Cast.eventually`. It is about the requests of the cast."""


def stall(waiting: Sequence[Waiting], service: Service | None = None) -> Violation:
    """The violation of ANSWERED by these nodes, in the service's own words if it has any."""
    nodes = list(dict.fromkeys(node for node, _ in waiting))  # each node once, in order
    words_of_service = service.stalled(nodes) if service else ""
    if words_of_service:
        return Violation(ANSWERED, words_of_service)
    if len(nodes) > 1:
        return Violation(ANSWERED, f"{', '.join(nodes)} are still waiting")
    return Violation(ANSWERED, f"{nodes[0]} is still waiting")
