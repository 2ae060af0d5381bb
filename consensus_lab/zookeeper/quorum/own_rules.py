"""Finds the rules in a user's class that a batch would pass over.

The rules of `protocols.zab` handle one transaction at a time, and those of `batches` do the same work without calling
them. If a student has replaced one of the first kind, batches must be taken apart, or the server would seem to run the
student's rule and would not. A list of names could fall behind the protocol, so the names are read from its code: the
rules for the packets of a batch, and all methods that they call.
"""

from __future__ import annotations

from inspect import isfunction

from consensus_lab.kernel.introspection import names_are_listed, names_in
from consensus_lab.protocols.zab.messages import ACK, COMMIT, INFORM, PROPOSAL, REQUEST
from consensus_lab.protocols.zab.variants import ReconfigPeer

LIBRARY = ("consensus_lab.protocols", "consensus_lab.kernel", "consensus_lab.zookeeper")
"""The packages whose classes are not a user's."""

IN_A_BATCH = frozenset({REQUEST, PROPOSAL, ACK, COMMIT, INFORM})
"""The packets that may arrive as parts of a batch."""

ONCE_A_ROLE = frozenset({"give_up", "sound_alarm", "hear_newleader_ack", "count_newleader_ack"})
"""Methods that begin or end a role. They run as often with batches as without, and so does all that only they call."""


def called_for_each_txn(peer: type[ReconfigPeer]) -> frozenset[str]:
    """Return the names of the rules for the packets of a batch, and of the methods that they may call."""
    if not names_are_listed():  # then any method may be one of them
        return frozenset(name for name in dir(peer) if isfunction(getattr(peer, name)) and not name.startswith("__"))
    found: set[str] = set()
    to_read = {rule.method for rule in peer.RULES if rule.kind in IN_A_BATCH}
    while to_read:
        name = to_read.pop()
        for base in peer.__mro__:
            if isfunction(method := vars(base).get(name)):
                found.add(name)
                to_read |= names_in(method.__code__) - found - ONCE_A_ROLE
    return frozenset(found)


ONE_BY_ONE = called_for_each_txn(ReconfigPeer)
"""The methods that a batch does not call, or not for each of its transactions."""


def passed_over_by_batches(peer: type) -> set[str]:
    """Return the names of a user's methods in this class that need the transactions one by one.

    These are methods that replace one of `ONE_BY_ONE`, and rules of any name for a packet that may be in a batch.
    """
    own = (base for base in peer.__mro__ if not base.__module__.startswith(LIBRARY))
    return {
        name
        for base in own
        for name, method in vars(base).items()
        if name in ONE_BY_ONE or (isfunction(method) and IN_A_BATCH & dict(getattr(method, "upon", ())).keys())
    }
