"""Turns a cast of servers into a service: it adds clients, and invariants that compare their answers with a model.

An operation can be any message. It is judged by the model's method of the same name: ``Add(key, amount)`` by
``add(state, by, key, amount)``, and ``TryAcquire(lock)`` by ``try_acquire(state, by, lock)``.
"""

from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, is_dataclass, replace
from functools import lru_cache
from typing import Any, ClassVar

from consensus_lab.check.linearizability.history import History, Operation
from consensus_lab.check.linearizability.judge import HistoryRuling, Meter, PartVerdict, judge_part, parts_of
from consensus_lab.check.linearizability.minimise import impossible_from, minimise
from consensus_lab.check.linearizability.models import Model
from consensus_lab.check.linearizability.timeline import as_text
from consensus_lab.kernel import Address, Cast, Decision, Process, View, invariant, summary
from consensus_lab.kernel.cast import numbered, refuse_unless
from consensus_lab.kernel.client import Answered, Call, Called, Client, OfOperation, verb_and_arguments
from consensus_lab.kernel.notation import render
from consensus_lab.kernel.service import ANSWERED, Asked, Service, Waiting

Operations = Callable[[int], Sequence[Any]]
"""A function that gets the number of a request, and returns the operations from which that request is chosen.

An example is ``lambda number: (Put("x", number), Get("x"))``. With the number as their value, no two writes look alike.
"""
WIDTH = 90
"""The widest drawing of a history, without the names of the clients."""


def with_service(
    cast: Cast,
    model: Model,
    operations: Operations,
    *,
    clients: int = 2,
    calls: int = 2,
    client: Callable[[tuple[Address, ...]], Process] = Client,
) -> Cast:
    """The cast with the clients c1, c2 ..., `calls` requests for each, and the checks LINEARIZABLE and ANSWERED.

    `client` is the class of clients that take part in the protocol. It gets the addresses of the servers, has a rule
    for `Call`, and announces each operation by deciding `Called` and then `Answered`.

    Raises ValueError if the model has no method for one of the operations.
    """
    refuse_unless(isinstance(model, Model), f"the model must be an instance of a Model class, not {model!r}")
    refuse_unless(callable(operations), "operations must be a function that takes a number and returns messages")
    refuse_unless(calls >= 0, f"calls must be 0 or more, not {calls}")
    names = numbered("clients", "c", clients)
    refuse_unless(cast.processes.keys().isdisjoint(names), f"the names {', '.join(names)} are reserved for the clients")
    _check_operations(operations(1), model, names)

    # The clients take turns, and so do the kinds of operation.
    requests = []
    for turn in range(clients * calls):
        offered = operations(turn + 1)
        operation = offered[turn % len(offered)]
        requests.append((names[turn % clients], Call(operation)))
    client_processes = {name: client(cast.servers) for name in names}
    return replace(
        cast,
        processes={**cast.processes, **client_processes},
        requests=(*cast.requests, *requests),
        invariants=(*cast.invariants, linearizable),
        eventually=(*cast.eventually, ANSWERED),
        clients=(*cast.clients, *names),
        service=ModelService(model, operations, names),
    )


def _check_operations(offered: Sequence[Any], model: Model, clients: Sequence[Address]) -> None:
    """Raise ValueError unless these are messages for which the model has methods."""
    refuse_unless(isinstance(offered, tuple | list) and bool(offered), "operations must return a tuple of messages")
    for operation in offered:
        refuse_unless(is_dataclass(type(operation)), f"an operation must be a message, as in Get('x'): {operation!r}")
        sample_call = as_operation(clients[0], operation, moment=0)
        model.refuse_unknown(sample_call)


@dataclass(frozen=True)
class ModelService(Service):
    """A service whose clients call one object, which must seem to do one thing at a time."""

    # A history that is not linearizable never becomes so again. So the fuzzer need only check this invariant at the
    # end.
    lasting: ClassVar[tuple[str, ...]] = ("LINEARIZABLE",)

    model: Model
    operations: Operations
    clients: tuple[Address, ...]

    def request(self, cast: Cast, number: int, below: Callable[[int], int]) -> Asked:
        """Make up one request for a random client. `below(n)` draws a random number from 0 to n - 1."""
        offered = self.operations(number)
        client = self.clients[below(len(self.clients))]
        operation = offered[below(len(offered))]
        return ((client, Call(operation)),)

    def is_answer(self, decision: Decision) -> bool:
        return type(decision.value) is Answered and decision.node in self.clients

    def waiting(self, view: View, asked: Asked) -> tuple[Waiting, ...]:
        """Return what each client waits for: its open operation, or else a request that it has not begun yet.

        `asked` has the requests that were submitted, each with its client. A client logs the decision `Called` when it
        begins an operation, and `Answered` when it gets the result.
        """
        unanswered: defaultdict[Address, Counter[Any]] = defaultdict(Counter)
        for client, request in asked:
            if type(request) is Call:
                unanswered[client][request.operation] += 1
        open_operations: dict[Address, Any] = {}
        for client, event in view.decisions:
            if type(event) is Called:
                open_operations[client] = event.operation
            elif type(event) is Answered:
                open_operations.pop(client, None)
                unanswered[client][event.operation] -= 1

        waiting = []
        for client in self.clients:
            operation = open_operations.get(client) or _first_remaining(unanswered[client])
            if operation is not None:
                waiting.append(Waiting(client, Call(operation)))
        return tuple(waiting)

    def say(self, said: Any) -> str:
        """Write a message for a report. One that is about an operation is written as a call, such as ``add(x, 5)``."""
        return said.in_short if isinstance(said, OfOperation) else super().say(said)

    def drawing(self, view: View) -> list[str]:
        """Draw the smallest part of the history that is not linearizable. There are no lines if all is well."""
        part = _offending_part(self.model, _until_last_answer(view))
        if part is None:
            return []
        window = minimise(part, self.model)
        return as_text(window, WIDTH, moments=False).splitlines()


def _first_remaining(counts: Counter[Any]) -> Any:
    """Return the first operation whose count is above 0, or None."""
    for operation, count in counts.items():
        if count > 0:
            return operation
    return None


# -- the history -------------------------------------------------------------------------------------------------------
# A client announces each call with the decision `Called`, and each answer with `Answered`.


def as_operation(client: Address, operation: Any, moment: int) -> Operation:
    """Convert a message such as ``Add("x", 5)`` into the operation ``add("x", 5)``, which has not returned yet."""
    verb, arguments = verb_and_arguments(operation)
    return Operation(client, verb, arguments, called=moment)


def history_in(client_decisions: Iterable[Decision]) -> History:
    """Build a history from the clients' decisions `Called` and `Answered`, which must be in the order of time.

    The position of a decision in the sequence serves as its time.
    """
    operations: dict[tuple[Address, int], Operation] = {}  # by the client and the number of its call
    for moment, (client, event) in enumerate(client_decisions):
        if type(event) is Called:
            operations[client, event.number] = as_operation(client, event.operation, moment)
        elif type(event) is Answered:
            call = operations[client, event.number]
            completed = Operation(client, call.verb, call.arguments, call.called, returned=moment, answer=event.result)
            operations[client, event.number] = completed
    return tuple(operations.values())


def _commute(one: Decision, other: Decision) -> bool:
    """Whether two decisions may swap places without changing whether the history is linearizable.

    Two calls may, and so may two answers. Only the order between a call and an answer matters.
    """
    is_call_and_answer = {type(one.value), type(other.value)} == {Called, Answered}
    return not is_call_and_answer


@summary  # caches the result, so that the invariant is checked again only when the result changes
def _until_last_answer(view: View) -> tuple[Decision, ...]:
    """Return the clients' decisions up to the last answer. A later call does not matter: it may never take effect."""
    clients = view.cast.clients
    in_time_order = view.chronicle_up_to(_commute)  # all decisions, except that those which commute may be swapped
    client_decisions = [decision for decision in in_time_order if decision.node in clients]
    while client_decisions and type(client_decisions[-1].value) is not Answered:
        client_decisions.pop()
    return tuple(client_decisions)


def _offending_part(model: Model, client_decisions: Sequence[Decision]) -> PartVerdict | None:
    """Return the verdict on the first part of the history, such as one key, that is not linearizable, or None."""
    for key, operations in parts_of(history_in(client_decisions), model).items():
        part = _judge_cached(key, operations, model)
        if part.ruling is HistoryRuling.VIOLATED:
            return part
    return None


@lru_cache(maxsize=256)
def _judge_cached(key: Any, operations: History, model: Model) -> PartVerdict:
    """Judge one part of a history without a limit on the search.

    No limit is needed, because each client has at most one open operation, so there are few orders to try.
    """
    return judge_part(key, operations, model, Meter(steps=None))


@invariant("LINEARIZABLE", "a single server could have given the same answers", failure="Impossible answer")
def linearizable(view: View) -> str | None:
    service = view.cast.service
    assert isinstance(service, ModelService), "this invariant is for a cast that `with_service` has made"
    part = _offending_part(service.model, _until_last_answer(view))
    if part is None:
        return None
    moment = impossible_from(part, service.model)  # the time of the first answer that no order can explain
    culprit = next(operation for operation in part.operations if operation.returned == moment)
    return f"no order of the operations explains {culprit.client}'s {culprit.call} -> {render(culprit.answer)}"
