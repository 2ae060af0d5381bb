"""The board of a store.

The board has a column for each account. The store's row has the committed balances. The
rows above and below it show what each transaction has locked, written and read.
"""

import re
from collections.abc import Iterable
from itertools import permutations

from consensus_lab.kernel import Address, Process, View, ever_written
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.facts import Arrival
from consensus_lab.presentation.picture import (
    Board,
    Chip,
    Column,
    Grid,
    Standing,
    not_on_disk,
    remembered,
    unwritten,
)
from consensus_lab.protocols.transactions import messages as m
from consensus_lab.protocols.transactions.client import (
    NEW_ACCOUNT,
    TRANSFER,
    Add,
    Client,
)
from consensus_lab.protocols.transactions.invariants import INVARIANTS, committed_in
from consensus_lab.protocols.transactions.store import EVERY_ACCOUNT, OPENING, Store
from consensus_lab.protocols.transactions.teaching.words import captions
from consensus_lab.protocols.transactions.teaching.words.messages import (
    change_of,
    owner_of,
)

_ColumnKey = tuple[int, str]
"""Columns are sorted by their keys. An account has (0, name), so it precedes `SEEN`."""
_Cells = dict[tuple[Address, _ColumnKey], Chip]

SEEN = (1, "")
"""The key of the last column, which shows what each transaction has read."""
LINGERING = frozenset({"Read", "ReadAll", "Write", "Commit", "Found", "Done"})
"""A message of one transaction would distract from the steps of the other."""


def _column_of(account: str) -> _ColumnKey:
    """The key of an account's column. The 0 sorts it before the column `SEEN`."""
    return (0, account)


def board(view: View) -> Board:
    """Draw the balances, the uncommitted writes and the read locks.

    A balance has a solid box, an uncommitted write a hollow one, and a read lock a
    dashed one.
    """
    processes = remembered(view)  # A node that is down is shown as its disk has it.
    store = processes["store"]
    clients = {
        me: process for me, process in processes.items() if isinstance(process, Client)
    }
    accounts = _all_accounts(clients.values())

    not_opened = Chip(tr("none"), "grey")
    cells: _Cells = {("store", _column_of(name)): not_opened for name in accounts}
    cells |= _committed_cells(view, store) | _lock_cells(store, accounts)
    badges = {"store": Chip(tr("database"))}
    # The store may still hold back a statement of a client that has given up.
    waiting = dict(store.waiting)
    blocked = [me for me in clients if me in waiting and clients[me].is_running]
    standings = {}
    for me, client in clients.items():
        if client.seen:
            cells[me, SEEN] = _reads_chip(view, client)
        cells |= _written_cells(view, store, me, client)
        badges[me] = Chip(tr("transaction"))
        fact = (
            _progress(me, client, blocked)
            or _lock_held(store, me, blocked)
            or _commit_awaited(view, store, me, client)
            or _purpose(view.cast.processes[me])
        )
        standings[me] = Standing(facts=(fact,) if fact else ())
    cells |= _lost_update_cells(store, clients)

    columns = {
        _column_of(account): Column(Chip(owner_of(account))) for account in accounts
    }
    columns[SEEN] = Column(Chip(tr("value read"), "grey"), topic="reads")
    grid = Grid(tuple(processes), columns, cells, title=tr("balances:"))
    return Board(badges, grid, standings=standings, lingering=LINGERING)


def _all_accounts(clients: Iterable[Client]) -> list[str]:
    """Return the accounts that exist at first, and those that a client may open."""
    accounts = {account for account, _ in OPENING}  # those that exist at first
    for client in clients:
        for statement in client.program:
            if isinstance(statement, m.Write):
                accounts.add(statement.account)
    return sorted(accounts)


def _committed_cells(view: View, store: Store) -> _Cells:
    """Show the committed balances, and mark those that are not on disk yet."""
    unwritten_accounts: set[str] = set()
    for record in unwritten(view, "store"):
        unwritten_accounts.update(account for account, _ in record.balances)

    cells: _Cells = {}
    for account, balance in store.committed.items():
        chip = Chip(str(balance), "teal", "solid")
        if account in unwritten_accounts:
            chip = not_on_disk(chip)
        cells["store", _column_of(account)] = chip
    return cells


def _lock_cells(store: Store, accounts: list[str]) -> _Cells:
    """Show each transaction's read locks and its drafts, the uncommitted writes.

    If a transaction has both on one account, the cell shows the draft.
    """
    cells: _Cells = {}
    for reader, locked in store.read_locks:
        locked_accounts = accounts if locked == EVERY_ACCOUNT else [locked]
        for account in locked_accounts:
            lock = Chip(tr("lock"), "amber", "dashed", label=tr("read"))
            cells[reader, _column_of(account)] = lock
    for account, (writer, balance) in store.drafts.items():
        # With `fleeting`, a draft is not struck out as lost when it disappears.
        draft = Chip(str(balance), "violet", "hollow", fleeting=True, label=tr("draft"))
        cells[writer, _column_of(account)] = draft
    return cells


def _are_writes_final(view: View, store: Store, me: Address, client: Client) -> bool:
    """Whether a commit is on the store's disk, even if its client has no answer yet."""
    has_draft = any(writer == me for writer, _ in store.drafts.values())
    if has_draft or m.Commit() not in client.program[: client.sent]:
        return False
    writes = [each for each in client.program if isinstance(each, m.Write)]
    balances = sorted((write.account, write.balance) for write in writes)
    return m.Changes(tuple(balances)) in view.journal("store")


def _written_cells(view: View, store: Store, me: Address, client: Client) -> _Cells:
    """Show what a committed transaction wrote, even if another has overwritten it."""
    cells: _Cells = {}
    is_final = _are_writes_final(view, store, me, client)
    for statement in client.program if is_final else ():
        if isinstance(statement, m.Write):
            chip = Chip(str(statement.balance), "grey", label=tr("wrote"))
            cells[me, _column_of(statement.account)] = chip
    return cells


def _reads_chip(view: View, client: Client) -> Chip:
    """Show the answers to a client's reads. Earlier ones stand in the label.

    An answer is red if it is not committed, or differs from an earlier one.
    """
    answers = []
    for _, balances in client.seen:
        answers.append("+".join(str(balance) for _, balance in balances))
    *earlier, latest = answers
    label = tr("was {answers}", answers=", ".join(earlier)) if earlier else ""
    query, balances = client.seen[-1]
    if not committed_in(ever_written(view, "store")).issuperset(balances):
        return Chip(latest, "red", "dashed", label=label or tr("not final"))
    if any(asked == query and found != balances for asked, found in client.seen):
        return Chip(tr("now {answer}", answer=latest), "red", "dashed", label=label)
    if not earlier and client.program.count(query) > 1:
        return Chip(latest, label=tr("1st read"))
    is_repeated = client.seen[:-1] == client.seen[-1:]
    return Chip(latest, label=tr("both times") if is_repeated else label)


def _lost_update_cells(store: Store, clients: dict[Address, Client]) -> _Cells:
    """Mark a committed write that another transaction has blindly replaced."""
    cells: _Cells = {}
    for loser, winner in permutations(clients, 2):
        final = _updates(clients[winner])
        for (account, old), new in _updates(clients[loser]).items():
            balance = store.committed.get(account)
            if (account, old) in final and final[account, old] == balance != new:
                text = tr("{amount} is lost", amount=f"{new - old:+}")
                cells[loser, _column_of(account)] = Chip(text, "red", "dashed")
    return cells


def _updates(client: Client) -> dict[tuple[str, int], int]:
    """What a committed transaction wrote, by the account and balance that it read."""
    if client.outcome != "committed":
        return {}
    read: dict[str, int] = {}
    for _, balances in client.seen:
        read.update(balances)
    return {
        (write.account, read[write.account]): write.balance
        for write in client.program
        if isinstance(write, m.Write) and write.account in read
    }


def _progress(me: Address, client: Client, blocked: list[Address]) -> Chip | None:
    """Show that a transaction waits for a lock, or how it has ended."""
    others = [other for other in blocked if other != me]
    if me in blocked and others:  # There are only two, so each waits for the other.
        return Chip(tr("deadlock with {other}", other=others[0]), "red", "dashed")
    statement = client.program[client.sent - 1] if client.is_running else None
    if me in blocked and isinstance(statement, m.Write):
        account = owner_of(statement.account)
        return Chip(tr("waits to write {account}", account=account), "amber")
    if me in blocked:
        return Chip(tr("waits for a lock"), "amber")
    outcomes = {
        "committed": Chip(tr("committed"), "green"),
        "failed": Chip(tr("failed"), "grey"),
        "unknown": Chip(tr("unknown"), "grey"),
    }
    return outcomes.get(client.outcome)


def _purpose(client: Process) -> Chip | None:
    """What a client is for. It must not have begun, because its program changes."""
    program = client.program if isinstance(client, Client) else ()
    match program:
        case (m.Read(), Add(account, amount), m.Commit()):
            text = tr("job: give {who} {amount}", who=owner_of(account), amount=amount)
        case (m.Read(account), m.Read(again), m.Commit()) if account == again:
            text = tr("job: read {who} twice", who=owner_of(account))
        case (m.ReadAll(), m.ReadAll(), m.Commit()):
            text = tr("job: list twice")
        case (m.ReadAll(), m.Commit()):
            text = tr("job: add up all")
        case _ if program == TRANSFER:
            text = tr("job: transfer 30")
        case _ if program == NEW_ACCOUNT:
            text = tr("job: add Eve")
        case _:
            return None
    return Chip(text, "grey")


def reaction(step: Arrival) -> str | None:
    """Say what an "ok" confirms, or why a statement waits or stops waiting."""
    if isinstance(step.old, Client) and isinstance(step.message, m.Done):
        return _meaning_of_done(step.old)
    if not isinstance(step.old, Store) or not isinstance(step.new, Store):
        return None
    waited, waiting = dict(step.old.waiting), dict(step.new.waiting)
    if step.sender in waiting and step.sender not in waited:
        return _reason_to_wait(step.new, step.sender)
    writers = {writer for writer, _ in step.new.drafts.values()}
    for client, statement in waited.items():
        lock = _lock_in_the_way(step.old, client)
        if (
            lock
            and isinstance(statement, m.Write)
            and client in writers
            and client not in waiting
        ):
            return tr(
                "{other} has ended, so {who}'s waiting write can run: {change}.",
                other=lock[0],
                change=change_of(statement),
                who=client,
            )
    return None


def _meaning_of_done(client: Client) -> str | None:
    if not client.is_running:
        return None
    statement = client.program[client.sent - 1]
    if isinstance(statement, m.Write):
        sentence = "The store has noted {change}, as a draft until I commit."
        return tr(sentence, change=change_of(statement))
    if isinstance(statement, m.Commit):
        return tr("The store confirms my commit, so my work is final.")
    return None


def _reason_to_wait(store: Store, client: Address) -> str | None:
    lock = _lock_in_the_way(store, client)
    if lock is None:
        return None
    holder, account = lock
    sentence = "{other} has locked {account}, so {who} must wait."
    return tr(sentence, other=holder, account=account, who=client)


def _lock_in_the_way(store: Store, client: Address) -> tuple[Address, str] | None:
    """Who holds the lock for which this client waits, and on what, in words."""
    statement = dict(store.waiting)[client]
    locks = [(writer, account) for account, (writer, _) in store.drafts.items()]
    if isinstance(statement, m.Write):
        locks += sorted(store.read_locks)
    for holder, account in locks:
        wanted = account if isinstance(statement, m.ReadAll) else statement.account
        if holder != client and account in (wanted, EVERY_ACCOUNT):
            is_list = account == EVERY_ACCOUNT
            return holder, tr("the list") if is_list else owner_of(account)
    return None


def _commit_awaited(
    view: View, store: Store, me: Address, client: Client
) -> Chip | None:
    """Mark a writer whose drafts are gone, and whose commit has no answer yet."""
    if _are_writes_final(view, store, me, client):
        return Chip(tr("commit saved"), "green")
    has_written = any(isinstance(each, m.Write) for each in client.program)
    has_draft = any(writer == me for writer, _ in store.drafts.values())
    if has_written and not has_draft and m.Commit() in client.program[: client.sent]:
        return Chip(tr("asked to commit"), "grey")
    return None


def _lock_held(store: Store, me: Address, blocked: list[Address]) -> Chip | None:
    """Name the lock with which a transaction keeps another one waiting."""
    for other in blocked:
        lock = _lock_in_the_way(store, other)
        if lock and lock[0] == me:
            return Chip(tr("locked {account}", account=lock[1]), "amber")
    return None


def plain_witness(view: View, invariant_name: str) -> str:
    """An invariant's own witness, with the accounts named as in the columns."""
    for invariant in INVARIANTS:
        if invariant.name == invariant_name:
            witness = invariant.check(view) or ""
            for account, _ in OPENING:
                witness = re.sub(rf"\b{account}\b", owner_of(account), witness)
            return witness
    return ""


def phase(message: object) -> str | None:
    """Return a label for a message. Messages with one label are shown together.

    Each read and each write gets its own label, so the board shows them one at a time.
    """
    return repr(message) if isinstance(message, m.Read | m.Write) else None


WORDING = captions.WORDING
