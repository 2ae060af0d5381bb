"""The invariants and goals of transactions.

The first invariant is atomicity and durability. The next three forbid the anomalies by
which SQL defines its isolation levels, and the last one forbids the lost update.
"""

from collections.abc import Iterable, Iterator
from itertools import combinations

from consensus_lab.kernel import Address, View, ever_written, invariant
from consensus_lab.protocols.reading import each_running, running
from consensus_lab.protocols.transactions.client import Client
from consensus_lab.protocols.transactions.messages import Changes, Write
from consensus_lab.protocols.transactions.store import OPENING, Store


def committed_in(records: Iterable[Changes]) -> set[tuple[str, int]]:
    """Return every pair of an account and a balance that these records commit.

    The programs write each balance only once, so such a pair identifies one write.
    """
    committed = set(OPENING)  # the balances with which the store begins
    for record in records:
        committed.update(record.balances)
    return committed


def _writes_of(client: Client) -> list[Write]:
    """Return the writes in a client's program, including those not yet sent."""
    return [statement for statement in client.program if isinstance(statement, Write)]


def _balances_read_by(client: Client) -> Iterator[tuple[str, int]]:
    """Yield each account and balance that a client has read, oldest first."""
    for _, balances in client.seen:
        yield from balances


@invariant(
    "WHOLE",
    "the disk has either all of a transaction's writes or none, and "
    "all of them once it has committed",
    failure="Missing writes",
)
def whole(view: View) -> str | None:
    """Look for each transaction's writes on the store's disk.

    A client that crashes forgets its transaction, so the store's own commits count too.
    """
    on_disk = committed_in(view.journal("store"))
    for me, client in running(view, Client).items():
        writes = {(write.account, write.balance) for write in _writes_of(client)}
        kept = writes & on_disk
        # Writes may be missing only if all are, before the commit.
        if kept != writes and (kept or client.outcome == "committed"):
            return f"the disk has {len(kept)} of the {len(writes)} writes of {me}"
    lost = committed_in(ever_written(view, "store")) - on_disk
    if lost:
        account, balance = min(lost)
        return f"the disk has lost the committed balance {balance} of {account}"
    return None


@invariant(
    "NO-DIRTY-READ", "a transaction reads only committed data", failure="Dirty read"
)
@each_running(Client)
def no_dirty_read(view: View, me: Address, client: Client) -> str | None:
    committed = committed_in(ever_written(view, "store"))
    for account, balance in _balances_read_by(client):
        if (account, balance) not in committed:
            return f"{me} read {balance} for {account}, which is not committed"
    return None


@invariant(
    "REPEATABLE",
    "a transaction that reads an account twice gets the same balance",
    failure="Non-repeatable read",
)
@each_running(Client)
def repeatable(view: View, me: Address, client: Client) -> str | None:
    first_balances: dict[str, int] = {}  # by account
    for account, balance in _balances_read_by(client):
        first = first_balances.setdefault(account, balance)
        if balance != first:
            return f"{me} read {first} for {account}, and then {balance}"
    return None


@invariant(
    "NO-PHANTOM",
    "a transaction that searches twice finds the same accounts",
    failure="Phantom",
)
@each_running(Client)
def no_phantom(view: View, me: Address, client: Client) -> str | None:
    """Compare every two answers that a client got to the same query.

    `client.seen` lists its queries, each with the accounts and balances that it found.
    """
    for (query, before), (later_query, after) in combinations(client.seen, 2):
        if query == later_query and dict(before).keys() != dict(after).keys():
            return f"{me} found {len(before)} accounts, and then {len(after)}"
    return None


@invariant(
    "NO-LOST-UPDATE",
    "no two transactions read the same balance and both overwrite it",
    failure="Lost update",
)
def no_lost_update(view: View) -> str | None:
    # For each account and balance: the first transaction that read and replaced it.
    replaced_by: dict[tuple[str, int], Address] = {}
    for me, client in running(view, Client).items():
        # Only a transaction that has committed has replaced anything.
        written_accounts = {
            write.account
            for write in _writes_of(client)
            if client.outcome == "committed"
        }
        for account, balance in _balances_read_by(client):
            if account not in written_accounts:
                continue
            other = replaced_by.setdefault((account, balance), me)
            if other != me:
                return (
                    f"{other} and {me} both read {balance} for "
                    f"{account}, and both overwrote it"
                )
    return None


@invariant(
    "ENDED", "once all failures are repaired, every transaction that has begun ends"
)
def ended(view: View) -> str | None:
    for me, client in running(view, Client).items():
        if client.is_running:
            return f"{me} has not ended its transaction"
    return None


@invariant("RELEASED", "eventually no finished transaction holds a lock")
def released(view: View) -> str | None:
    holders = _lock_holders(view)
    for me, client in running(view, Client).items():
        if client.outcome and me in holders:
            return f"{me} has ended but still holds a lock"
    return None


def _lock_holders(view: View) -> set[Address]:
    """Return the clients that hold a lock. A store that is down has no locks."""
    store = view.processes.get("store")
    if not isinstance(store, Store):
        return set()
    # A draft is an uncommitted write, which also serves as the write lock.
    writers = {writer for writer, _ in store.drafts.values()}
    readers = {reader for reader, _ in store.read_locks}
    return writers | readers


INVARIANTS = (whole, no_dirty_read, repeatable, no_phantom, no_lost_update)
EVENTUALLY = (ended,)
