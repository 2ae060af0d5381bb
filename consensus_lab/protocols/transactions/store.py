"""The store runs the statements of several transactions.

A statement waits while another transaction holds a conflicting lock.
"""

from dataclasses import dataclass, field
from enum import IntEnum

from consensus_lab.kernel import Address, Context, Disconnected, Process, upon
from consensus_lab.protocols.transactions.messages import (
    Balances,
    Changes,
    Commit,
    Done,
    Found,
    Read,
    ReadAll,
    Rollback,
    Write,
)

OPENING: Balances = (("ann", 100), ("bob", 50))
"""The balances with which the store begins."""
EVERY_ACCOUNT = "*"
"""A read lock on this name covers all accounts, also those that do not exist yet."""


class Level(IntEnum):
    """The isolation levels, from the weakest to the strongest."""

    READ_UNCOMMITTED = 1
    READ_COMMITTED = 2
    REPEATABLE_READ = 3
    SERIALIZABLE = 4


@dataclass
class Store(Process):
    """A store of accounts, which knows each transaction by the address of its client.

    A draft is a write that is not committed yet. It also serves as the write lock on
    its account.

    The store does not look for deadlocks. A deadlock ends when one of its clients has
    waited too long, and rolls back.
    """

    level: Level
    # The committed balance of each account. At first these are the OPENING balances.
    committed: dict[str, int] = field(default_factory=lambda: dict(OPENING))
    # For each account with a draft: the client that wrote it, and the new balance.
    drafts: dict[str, tuple[Address, int]] = field(default_factory=dict)
    # Each lock is a client and the account that it has read.
    read_locks: frozenset[tuple[Address, str]] = frozenset()
    # The statements that wait for a lock, each with its client, oldest first.
    waiting: tuple[tuple[Address, Read | ReadAll | Write], ...] = ()

    @upon(Read)
    @upon(ReadAll)
    @upon(Write)
    def take(self, statement: Read | ReadAll | Write, ctx: Context) -> None:
        """Run the statement, or let it wait for a lock."""
        self.run(ctx.sender, statement, ctx)

    def run(
        self, client: Address, statement: Read | ReadAll | Write, ctx: Context
    ) -> None:
        """Answer the client, unless a lock is in the way."""
        if self.must_wait(client, statement):
            self.waiting += ((client, statement),)
        elif isinstance(statement, Write):
            self.drafts[statement.account] = (client, statement.balance)
            ctx.send(client, Done())
        else:
            self.lock_for_reading(client, statement)
            newest = self.committed | {
                account: balance for account, (_, balance) in self.drafts.items()
            }
            accounts = self.accounts_of(statement)
            balances = tuple((account, newest[account]) for account in accounts)
            ctx.send(client, Found(balances))

    def must_wait(self, client: Address, statement: Read | ReadAll | Write) -> bool:
        """A write waits for any lock that another transaction holds. A read waits only
        for write locks, and at the weakest level not at all.
        """
        written = {
            account for account, (writer, _) in self.drafts.items() if writer != client
        }
        read = {account for reader, account in self.read_locks if reader != client}
        if isinstance(statement, Write):
            return statement.account in written | read or EVERY_ACCOUNT in read
        accounts = self.accounts_of(statement)
        return self.level >= Level.READ_COMMITTED and not written.isdisjoint(accounts)

    def lock_for_reading(self, client: Address, statement: Read | ReadAll) -> None:
        """Take the locks that a read keeps until its transaction ends."""
        if self.level >= Level.REPEATABLE_READ:
            accounts = self.accounts_of(statement)
            self.read_locks |= {(client, account) for account in accounts}
        if self.level >= Level.SERIALIZABLE:
            asked_for = (
                statement.account if isinstance(statement, Read) else EVERY_ACCOUNT
            )
            self.read_locks |= {(client, asked_for)}

    def accounts_of(self, statement: Read | ReadAll) -> list[str]:
        """The accounts that a read finds now."""
        existing = sorted({*self.committed, *self.drafts})
        return [
            account
            for account in existing
            if isinstance(statement, ReadAll) or account == statement.account
        ]

    @upon(Commit)
    def commit(self, commit: Commit, ctx: Context) -> None:
        """Force all writes of the transaction to disk in one record, and only then
        answer.
        """
        own = [
            (account, balance)
            for account, (writer, balance) in self.drafts.items()
            if writer == ctx.sender
        ]
        if own:
            record = Changes(tuple(sorted(own)))
            ctx.force(record)
            self.restore(record)
        ctx.reply(Done())
        self.release(ctx.sender, ctx)

    @upon(Rollback)
    def roll_back(self, rollback: Rollback, ctx: Context) -> None:
        """Forget the writes of the transaction."""
        ctx.reply(Done())
        self.release(ctx.sender, ctx)

    @upon(Disconnected)
    def lose_client(self, lost: Disconnected, ctx: Context) -> None:
        """Roll back the transaction of a client whose connection is lost."""
        self.release(lost.peer, ctx)

    def release(self, client: Address, ctx: Context) -> None:
        """Drop a transaction's drafts and locks, and retry the waiting statements."""
        self.drafts = {
            account: (writer, balance)
            for account, (writer, balance) in self.drafts.items()
            if writer != client
        }
        self.read_locks = frozenset(
            (reader, account) for reader, account in self.read_locks if reader != client
        )
        waiting, self.waiting = self.waiting, ()
        for other, statement in waiting:
            if other != client:
                self.run(other, statement, ctx)

    def restore(self, record: Changes) -> None:
        """Apply the writes of a committed transaction."""
        self.committed.update(record.balances)
