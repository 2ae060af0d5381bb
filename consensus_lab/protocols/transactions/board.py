"""The board of a store: the committed balances, and above and below them what each transaction holds and has read."""

from __future__ import annotations

from typing import Any

from consensus_lab.kernel import Address, View
from consensus_lab.kernel.picture import Board, Chip, Column, Event, Grid, remembered
from consensus_lab.language.sentences import tr
from consensus_lab.protocols.transactions.client import Client
from consensus_lab.protocols.transactions.messages import (
    Balances,
    Commit,
    Done,
    Found,
    Read,
    ReadAll,
    Transact,
    Write,
)
from consensus_lab.protocols.transactions.store import EVERY_ACCOUNT, OPENING

SEEN = (1, "")
"""The key of the last column. That of an account is (0, its name)."""


def board(view: View) -> Board:
    """A committed balance is solid, a draft is hollow, and a read lock is dashed."""
    processes = remembered(view)
    store = processes["store"]
    clients = {me: process for me, process in processes.items() if isinstance(process, Client)}
    written = (each.account for client in clients.values() for each in client.program if isinstance(each, Write))
    accounts = sorted({*dict(OPENING), *written})
    cells = {("store", (0, name)): Chip(str(balance), "teal", "solid") for name, balance in store.committed.items()}
    for reader, locked in store.read_locks:
        for name in accounts if locked == EVERY_ACCOUNT else [locked]:
            cells[reader, (0, name)] = Chip(tr("lock"), "amber", "dashed")
    for name, (writer, balance) in store.drafts.items():
        cells[writer, (0, name)] = Chip(str(balance), "violet", "hollow", fleeting=True)
    for me, client in clients.items():
        if client.seen:
            cells[me, SEEN] = Chip(" → ".join(_as_sum(balances) for _, balances in client.seen))
    columns = {(0, name): Column(Chip(name)) for name in accounts} | {SEEN: Column(Chip(tr("has read"), "grey"))}
    badges = {me: _badge(client, me in dict(store.waiting)) for me, client in clients.items()}
    legend = (
        Chip(tr("read lock"), look="dashed"),
        Chip(tr("not committed"), look="hollow"),
        Chip(tr("committed"), look="solid"),
    )
    return Board(badges, Grid(tuple(processes), columns, cells), legend=legend)


def _as_sum(balances: Balances) -> str:
    return "+".join(str(balance) for _, balance in balances)


def _badge(client: Client, waits: bool) -> Chip:
    if waits:
        return Chip(tr("waits"), "amber")
    ends = {"committed": tr("committed"), "failed": tr("failed"), "unknown": tr("unknown")}
    return Chip(ends.get(client.outcome, ""), "green" if client.outcome == "committed" else "grey")


def phase(message: Any) -> str | None:
    """Each statement has its own round."""
    return repr(message) if isinstance(message, Read | Write) else None


def say(event: Event) -> str | None:
    """One sentence for a round."""
    match event.message:
        case Transact():
            return event.tr("{who} {who:begins|begin} a transaction.")
        case Found(balances) if len(event.deliveries) == 1:
            found = ", ".join(f"{account} = {balance}" for account, balance in balances)
            return event.tr("{who} gets {found}.", found=found)
        case Done():
            return event.tr("The store answers {who}.")
    return _of_statement(event, event.senders[0]) if len(event.deliveries) == 1 else None


def _of_statement(event: Event, who: Address) -> str | None:
    match event.message:
        case Read(account):
            asked = tr("{who} asks for the balance of {account}", who=who, account=account)
        case ReadAll():
            asked = tr("{who} asks for all accounts", who=who)
        case Write(account, balance):
            asked = tr("{who} writes {account} = {balance}", who=who, account=account, balance=balance)
        case Commit():
            return tr("{who} commits, and its locks are released.", who=who)
        case _:
            return None
    if who in dict(getattr(event.after.processes.get("store"), "waiting", ())):
        return tr("{asked}, but must wait for a lock.", asked=asked)
    return tr("{happened}.", happened=asked)
