"""The key-value store that the log is applied to: its operations, and their results.

It is deterministic, as Lamport, Paxos Made Simple (2001), section 3 requires of a state
machine. The same operation on the same store has the same result on every replica.
"""

from typing import Any

from consensus_lab.kernel import message

Store = dict[str, Any]


@message
class Put:
    """Set the value of a key, and return the value that it had.

    Lamport (2001), section 3.
    """

    key: str
    value: Any


@message
class Add:
    """Add to the number under a key, which is 0 at first, and return the sum. If it is
    done twice, the sum shows it.

    Lamport (2001), section 3.
    """

    key: str
    amount: int


@message
class Get:
    """Return the value of a key, or None. It changes nothing.

    Lamport (2001), section 3.
    """

    key: str


Operation = Put | Add | Get


def execute(store: Store, operation: Operation) -> Any:
    """Carry out an operation on the store, and return its result."""
    before = store.get(operation.key)
    match operation:
        case Put(key, value):
            store[key] = value
            return before
        case Add(key, amount):
            store[key] = (before if isinstance(before, int) else 0) + amount
            return store[key]
        case Get():
            return before
