"""A client sends the statements of one transaction.

It sends each statement only when the store has answered the one before.
"""

from dataclasses import dataclass

from consensus_lab.kernel import Address, Context, Disconnected, Process, upon
from consensus_lab.protocols.transactions.messages import (
    Balances,
    Commit,
    Done,
    Found,
    Overdue,
    Read,
    ReadAll,
    Rollback,
    Statement,
    Transact,
    Write,
)

END_WITHIN = 30.0
"""Seconds that a transaction may take."""


@dataclass(frozen=True)
class Add:
    """A step of a program that adds an amount to the balance that was just read.

    The client computes the sum itself, and sends an ordinary `Write` to the store.
    """

    account: str
    amount: int


Program = tuple[Statement | Add, ...]


@dataclass
class Client(Process):
    """A client that runs its `program` as one transaction.

    `sent` counts the statements that it has sent, and `seen` has each read with its
    answer. In the end, `outcome` is "committed", "failed" or "unknown".
    """

    store: Address
    program: Program
    sent: int = 0
    seen: tuple[tuple[Statement | Add, Balances], ...] = ()
    outcome: str = ""

    @property
    def is_running(self) -> bool:
        """Whether the transaction has begun and not ended."""
        return self.sent > 0 and not self.outcome

    @upon(Transact)
    def begin(self, transact: Transact, ctx: Context) -> None:
        """Send the first statement."""
        if not self.sent:
            ctx.set_timer(Overdue(), END_WITHIN)
            self.go_on(ctx)

    @upon(Found)
    @upon(Done)
    def take_answer(self, answer: Found | Done, ctx: Context) -> None:
        """Remember what was read, and send the next statement."""
        if self.is_running:
            if isinstance(answer, Found):
                self.seen += ((self.program[self.sent - 1], answer.balances),)
            self.go_on(ctx)

    def go_on(self, ctx: Context) -> None:
        """Send the next statement, or report the end."""
        if self.sent < len(self.program):
            if isinstance(add := self.program[self.sent], Add):
                _, last_read = self.seen[-1]
                write = Write(add.account, dict(last_read)[add.account] + add.amount)
                # The program keeps the Write, so that invariants know what was written.
                self.program = tuple(
                    write if step == add else step for step in self.program
                )
            ctx.send(self.store, self.program[self.sent])
            self.sent += 1
        else:
            self.end("committed", ctx)

    @upon(Overdue)
    @upon(Disconnected)
    def give_up(self, why: Overdue | Disconnected, ctx: Context) -> None:
        """End the transaction. If the commit has already been sent, its result is
        unknown.
        """
        # A lost connection matters only if it is the one to the store.
        if self.is_running and why in (Overdue(), Disconnected(self.store)):
            ctx.send(self.store, Rollback())
            self.end("unknown" if self.sent == len(self.program) else "failed", ctx)

    def end(self, outcome: str, ctx: Context) -> None:
        """Report the outcome."""
        self.outcome = outcome
        ctx.cancel_timer(Overdue())
        ctx.decide(outcome)

    # -- for screens and checks, not for the rules -------------------------------------

    role = "transaction"


# -- what the two clients do -----------------------------------------------------------
# The first transaction writes, and the second one only reads, except in `deposits`.


TRANSFER: Program = (Write("ann", 70), Write("bob", 80), Commit())
"""Ann pays 30 to Bob. Before and after it they have 150 together."""
NEW_ACCOUNT: Program = (Write("eve", 30), Commit())
"""Eve opens an account."""

PROGRAMS: dict[str, tuple[Program, Program]] = {
    "sum": (TRANSFER, (ReadAll(), Commit())),
    "read-twice": (TRANSFER, (Read("ann"), Read("ann"), Commit())),
    "list-twice": (NEW_ACCOUNT, (ReadAll(), ReadAll(), Commit())),
    "deposits": (
        (Read("ann"), Add("ann", 10), Commit()),
        (Read("ann"), Add("ann", 20), Commit()),
    ),
}
"""The programs of the clients t1 and t2, for each value of the cast's `work`."""
