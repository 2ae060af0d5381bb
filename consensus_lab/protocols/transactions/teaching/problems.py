"""Problems on transactions and their locks."""

from dataclasses import dataclass
from typing import NamedTuple

from consensus_lab.kernel import Context, upon
from consensus_lab.language.sentences import tr
from consensus_lab.problems.problem import (
    Problem,
    ProblemRandom,
    Run,
    Table,
    balanced,
    listed,
    step_name,
    ticked,
)
from consensus_lab.protocols.transactions.client import Client
from consensus_lab.protocols.transactions.messages import (
    Commit,
    Read,
    ReadAll,
    Statement,
    Write,
)
from consensus_lab.protocols.transactions.store import EVERY_ACCOUNT

_LEVELS = ("read-uncommitted", "read-committed", "repeatable-read", "serializable")


@dataclass
class ProgrammableClient(Client):
    """A client that is given its program statement by statement, before it begins."""

    is_programmed: bool = False

    @upon(Read)
    @upon(ReadAll)
    @upon(Write)
    @upon(Commit)
    def add_statement(self, statement: Statement, ctx: Context) -> None:
        """Add a statement to the program. The first one replaces the usual program."""
        earlier_statements = self.program if self.is_programmed else ()
        self.program = (*earlier_statements, statement)
        self.is_programmed = True


def _start_run(rng: ProblemRandom, level: str) -> Run:
    """Begin a run in which both clients have their programs."""
    # A student could learn the four usual programs by heart, so these are random.
    cast = f"level={level}, client={__name__}:ProgrammableClient"
    run = Run("transactions", cast, claims="all")
    for client, amount in (("t1", 10), ("t2", 20)):
        writes = [f"Write({account}, {amount})" for account in ("ann", "bob", "eve")]
        statements = rng.sample(["Read(ann)", "Read(bob)", "ReadAll", *writes], 3)
        run.do(*(f"submit {client} {each}" for each in [*statements, "Commit"]))
    run.skip_to_here()
    return run


class _Statement(NamedTuple):
    """A statement that has reached the store, and what happened to it there."""

    step: str  # the name of its step, such as "step 3"
    client: str
    verb: str  # Read, ReadAll, Write or Commit
    account: str  # empty for ReadAll and Commit
    waits: bool
    # What the other transaction had done to the same account by then: Read, Write,
    # both or neither. A statement of that transaction that still waits does not count.
    other_accesses: set[str]
    # Why it waits or runs at once. Empty unless the other transaction is still open
    # and has asked for the same account.
    explanation: str


def _accesses(others: list[_Statement], verb: str, account: str) -> set[str]:
    """Return how the other transaction has used the account that a statement needs.

    `verb` and `account` describe the statement, and `others` are the statements of the
    other transaction. The result may contain "Read" and "Write". It is empty if the
    other transaction has committed, or if the statement is itself a commit.
    """
    if verb == "Commit" or any(other.verb == "Commit" for other in others):
        return set()
    accesses = set()
    for other in others:
        if "ReadAll" in (verb, other.verb) or other.account == account:
            accesses.add("Write" if other.verb == "Write" else "Read")
    return accesses


def _explain_last_step(run: Run, client: str) -> str:
    """Say whether the client's statement waits, and which locks the other one holds."""
    store = run["store"]
    other = "t1" if client == "t2" else "t2"
    locks = []
    # A draft is an uncommitted write, which also serves as the write lock.
    for account, (writer, _) in store.drafts.items():
        if writer == other:
            locks.append(tr("a write lock on {account}", account=account))
    for reader, account in sorted(store.read_locks):
        if reader == other:
            name = tr("all accounts") if account == EVERY_ACCOUNT else account
            locks.append(tr("a read lock on {account}", account=name))

    placeholders = {
        "number": len(run.events),
        "other": other,
        "locks": listed(locks) if locks else tr("no locks"),
    }
    if client in dict(store.waiting):  # its keys are the blocked clients
        return tr(
            "Step {number} has to wait. At that point, {other} holds {locks}.",
            **placeholders,
        )
    return tr(
        "Step {number} runs immediately. At that point, {other} holds {locks}.",
        **placeholders,
    )


def _interleave(run: Run, rng: ProblemRandom) -> list[_Statement]:
    """Run both transactions, whose statements reach the store in a random order."""
    run.do("submit t1 Transact", "submit t2 Transact")
    statements: list[_Statement] = []
    while arrivals := run.arrivals(to="store"):
        arrival = rng.choice(arrivals)
        run.do(arrival)
        client = arrival.sender
        message = arrival.message
        verb = type(message).__name__
        account = message.account if isinstance(message, Read | Write) else ""
        number = run.note(f"{client}: {verb} {account}")  # adds a row to the table

        blocked_clients = dict(run["store"].waiting)
        others = [statement for statement in statements if statement.client != client]
        # If the other transaction is blocked, its last statement has not run yet.
        other_is_blocked = any(blocked != client for blocked in blocked_clients)
        others_that_ran = others[:-1] if other_is_blocked else others
        shares_account = bool(_accesses(others, verb, account))
        statement = _Statement(
            step_name(number),
            client,
            verb,
            account,
            waits=client in blocked_clients,
            other_accesses=_accesses(others_that_ran, verb, account),
            explanation=_explain_last_step(run, client) if shares_account else "",
        )
        statements.append(statement)

        # Deliver the store's answers, so that the clients send their next statements.
        run.do(*run.arrivals(sender="store"))
    return statements


def _mistakes(statements: list[_Statement]) -> dict[str, list[str]]:
    """Return each misconception about locks, with the steps that it expects to wait."""
    waiting_writes = []
    waiting_behind_writes = []
    conflicting = []
    for statement in statements:
        is_write = statement.verb == "Write"
        follows_write = "Write" in statement.other_accesses
        if statement.waits and is_write:
            waiting_writes.append(statement.step)
        if statement.waits and follows_write:
            waiting_behind_writes.append(statement.step)
        if statement.other_accesses and (is_write or follows_write):
            conflicting.append(statement.step)

    no_step = [tr("none of them")]
    return {
        tr("A read never waits."): waiting_writes or no_step,
        tr("A read never holds on to a lock."): waiting_behind_writes or no_step,
        tr("Every isolation level uses the same locks as serializable."): conflicting
        or no_step,
    }


def _branches(statements: list[_Statement]) -> set[str]:
    """Name the branches of the locking rules that decide the answer."""
    branches = set()
    for statement in statements:
        if statement.waits:
            is_write = statement.verb == "Write"
            branches.add("a write waits" if is_write else "a read waits")
    return branches or {"nothing waits"}


def _locking_rule(level: str) -> str:
    """Say how reads use locks at an isolation level."""
    rules = {
        "read-uncommitted": tr(
            "Under read uncommitted, a read takes no locks and never waits."
        ),
        "read-committed": tr(
            "Under read committed, a read waits for write locks, but it doesn't hold "
            "a lock afterward."
        ),
        "repeatable-read": tr(
            "Under repeatable read, a read locks the accounts that it finds, so that "
            "the other transaction can't write to them."
        ),
        "serializable": tr(
            "Under serializable, a read locks everything that it asks for against "
            "writes, including accounts that don't exist yet."
        ),
    }
    return rules[level]


def _present(run: Run, level: str) -> tuple[str, Table]:
    """Return the text that introduces the problem, and the table of its statements."""
    level_name = tr(level.replace("-", " "))
    # A sheet prints several cases side by side under one text. So that text has all
    # the hints, and each case names its level in its table.
    introduction = tr(
        "A store holds two accounts, ann and bob, and uses locks to isolate "
        "transactions. Statements arrive in the order shown."
    )
    headings, *steps = run.table
    table = [headings, (tr("Level"), level_name), *steps]
    sentences = [
        introduction,
        tr("ReadAll reads all accounts."),
        tr("Writing to eve creates a new account."),
        tr("A statement doesn't acquire any locks while it is waiting."),
    ]
    return " ".join(sentences), table


@balanced("nothing waits", "a read waits", "a write waits", cases=3)
def who_waits(rng: ProblemRandom) -> Problem | None:
    """Which statements wait for a lock?"""
    level = rng.choice(_LEVELS)
    run = _start_run(rng, level)
    statements = _interleave(run, rng)

    explanations = [
        statement.explanation for statement in statements if statement.explanation
    ]
    if not explanations:
        return None  # too easy: the transactions never meet
    reason = " ".join([*explanations, _locking_rule(level)])

    is_right = {}  # by option
    for statement in statements:
        # A commit never waits, so it is not an option.
        if statement.verb != "Commit":
            is_right[statement.step] = statement.waits
    is_right[tr("none of them")] = not any(statement.waits for statement in statements)
    right, options, may_tick_several = ticked(is_right)

    given, table = _present(run, level)
    question = tr("Which statements must wait?")
    return Problem(
        run,
        given=given,
        table=table,
        question=question,
        reason=reason,
        right=right,
        options=options,
        several=may_tick_several,
        mistakes=_mistakes(statements),
        branches=_branches(statements),
    )
