"""Judges a tiny history by consistency models that are weaker than linearizability.

It tries every order of the operations, so it is only for teaching. A history may have only ``put`` and ``get``, all
with answers. Every key begins with 0, and no value is put twice into one key, so each read shows which write it saw.

Each model asks for an order in which every read gets the latest value. The models differ in two things:

- which pairs of operations must stay in order;
- whether all clients must share one order, or each client may have its own order of all writes and its own reads.
"""

from collections.abc import Iterable
from itertools import permutations, product

from consensus_lab.check.linearizability.history import History, Operation

Pairs = set[tuple[Operation, Operation]]
"""Constraints on an order: the first operation of each pair must come before the second."""


def is_sequential(history: History) -> bool:
    """Sequential consistency: all clients share one order, which keeps each client's operations in their order."""
    return _has_order(history, _program_order(history))


def is_causal(history: History) -> bool:
    """Causal consistency: each client has an order in which every operation comes after its causes.

    The causes of an operation are the earlier operations of its client, the write that it reads, and their causes.
    """
    causes = _program_order(history)
    for write, read in permutations(history, 2):
        if _reads_from(read, write):
            causes.add((write, read))
    # Add the indirect causes. This is Warshall's algorithm, in which `middle` must change most slowly.
    for middle, first, last in product(history, repeat=3):
        if (first, middle) in causes and (middle, last) in causes:
            causes.add((first, last))
    return _each_client_has_order(history, causes)


def reads_own_writes(history: History) -> bool:
    """Read your writes: each client has an order in which its reads come after its own earlier writes."""
    return _each_client_has_order(history, _program_order_between("put", "get", history))


def has_monotonic_reads(history: History) -> bool:
    """Monotonic reads: each client has an order in which its reads come after its own earlier reads."""
    return _each_client_has_order(history, _program_order_between("get", "get", history))


def _reads_from(read: Operation, write: Operation) -> bool:
    """Return whether `read` is a ``get(key) -> value``, and `write` is the ``put(key, value)`` that it has seen."""
    return write.verb == "put" and read.verb == "get" and write.arguments == (*read.arguments, read.answer)


def _program_order(history: History) -> Pairs:
    """Return all pairs of operations that the same client called one after the other."""
    pairs = set()
    for first, second in permutations(history, 2):
        if first.client == second.client and first.called < second.called:
            pairs.add((first, second))
    return pairs


def _program_order_between(first_verb: str, second_verb: str, history: History) -> Pairs:
    """Return the pairs of the program order whose operations have these two verbs."""
    pairs = _program_order(history)
    return {(first, second) for first, second in pairs if first.verb == first_verb and second.verb == second_verb}


def _each_client_has_order(history: History, pairs: Pairs) -> bool:
    """Return whether each client can put all writes and its own reads into an order that respects these pairs."""
    for client in {operation.client for operation in history}:
        visible = tuple(operation for operation in history if operation.verb == "put" or operation.client == client)
        if not _has_order(visible, pairs):
            return False
    return True


def _has_order(operations: History, pairs: Pairs) -> bool:
    """Return whether some order of these operations explains all reads and respects the pairs among them."""
    constraints = [(first, second) for first, second in pairs if first in operations and second in operations]
    for order in permutations(operations):
        if _explains_reads(order) and all(order.index(first) < order.index(second) for first, second in constraints):
            return True
    return False


def _explains_reads(order: Iterable[Operation]) -> bool:
    """Return whether each read in this order gets the value of the latest write to its key."""
    values = {}
    for operation in order:
        key = operation.arguments[0]
        if operation.verb == "put":
            values[key] = operation.arguments[1]
        elif operation.answer != values.get(key, 0):  # every key begins with 0
            return False
    return True
