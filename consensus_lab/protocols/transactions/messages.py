"""The statements of a transaction and their answers, with one record and one timer."""

from consensus_lab.kernel import message
from consensus_lab.presentation.labels import worded_in

Balances = tuple[tuple[str, int], ...]
"""Accounts with their balances, in the order of their names."""


@message
class Transact:
    """User to client: run your transaction."""


# -- statements, from a client to the store. The first one begins the transaction ------


@message
class Read:
    """What is the balance of this account?"""

    account: str


@message
class ReadAll:
    """Which accounts are there, and what are their balances?"""


@message
class Write:
    """Set the balance. If there is no such account, open it."""

    account: str
    balance: int


@message
class Commit:
    """Make my writes last, and end the transaction."""


@message
class Rollback:
    """Forget my writes, and end the transaction."""


Statement = Read | ReadAll | Write | Commit | Rollback

# -- answers ---------------------------------------------------------------------------


@message
class Found:
    """The answer to Read and ReadAll."""

    balances: Balances


@message
class Done:
    """The answer to all other statements."""


# -- disk and timer --------------------------------------------------------------------


@message
class Changes:
    """Record of the store: all writes of one committed transaction."""

    balances: Balances


@message
class Overdue:
    """Timer of a client: its transaction takes too long."""


# -- for screens and checks, not for the rules -----------------------------------------

worded_in(".teaching.words.messages", __name__)  # how pictures show these messages
