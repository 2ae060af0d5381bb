"""Transactions: one store of accounts, two clients, and the four isolation levels of SQL.

The levels are built from locks, and differ only in which locks a read takes and how long it keeps them. A commit is one
record on disk, which makes it atomic and durable. Read `messages`, then `store`. `client` has the transactions.
"""

from consensus_lab.protocols.transactions import messages
from consensus_lab.protocols.transactions.cast import cast
from consensus_lab.protocols.transactions.invariants import INVARIANTS

__all__ = ["INVARIANTS", "cast", "messages"]
