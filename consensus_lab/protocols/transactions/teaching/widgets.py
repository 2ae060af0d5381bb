"""The widget of the chapter on transactions, which compares the isolation levels."""

from functools import cache
from typing import cast

from consensus_lab.language.sentences import tr
from consensus_lab.protocols import transactions
from consensus_lab.protocols.transactions.client import Client
from consensus_lab.protocols.transactions.store import Store
from consensus_lab.protocols.transactions.teaching.board import board
from consensus_lab.sim import Choice, Deliver, Submit, Sync, World
from consensus_lab.site.widgets import Panel, Shown, widget


@cache
def interleaved(level: str, work: str) -> list[World]:
    """Return all states of a run in which one transaction interrupts the other.

    The first transaction runs one statement. From then on, the second one goes first
    whenever it can. The run ends when t2 has the answer to its last read, so the locks
    and uncommitted writes of that moment are still there.
    """
    # t1 writes and t2 reads, and `work` names their programs. With "sum", t2 can make a
    # dirty read if t1 begins. The other anomalies need t2 to begin, so that t1 writes
    # between two reads.
    first, second = ("t1", "t2") if work == "sum" else ("t2", "t1")
    start = World.of(transactions.cast(level=level, work=work))
    requests = dict(start.cast.requests)
    worlds = [start]

    def take(choice: Choice) -> None:
        worlds.append(worlds[-1].take(choice))

    take(Submit(first, requests[first]))
    take(next_step(worlds[-1], first))  # its first statement reaches the store
    take(next_step(worlds[-1], first))  # the answer comes back
    take(Submit(second, requests[second]))
    while not _reader_has_all_answers(worlds[-1]):
        take(next_step(worlds[-1], second))
    return worlds


def _reader_has_all_answers(world: World) -> bool:
    """Return whether t2 has received the answers to all of its reads."""
    reader = cast(Client, world.processes["t2"])
    # Every statement but the final Commit is a read.
    read_count = len(reader.program) - 1
    return len(reader.seen) >= read_count


def next_step(world: World, favorite: str) -> Deliver | Sync:
    """Choose a disk write, or else a message of the favorite client, or else any."""

    def rank(step: Deliver | Sync) -> int:
        if isinstance(step, Sync):
            return 0
        return 1 if favorite in (step.sender, step.to) else 2

    steps = [choice for choice in world.choices() if isinstance(choice, Deliver | Sync)]
    return min(steps, key=rank)


def _describe_anomaly(world: World) -> str:
    """Name the first anomaly that t2 has seen, or say that it has seen none."""
    anomalies = {
        "NO-DIRTY-READ": tr(
            "t2 has read a balance that is not committed: a dirty read."
        ),
        "REPEATABLE": tr(
            "t2 has read two different balances for one account: a non-repeatable read."
        ),
        "NO-PHANTOM": tr(
            "t2 has found an account that was not there before: a phantom."
        ),
    }
    for invariant in transactions.INVARIANTS:
        if invariant.refute(world):
            return anomalies[invariant.name]
    return tr("t2 has seen what it would see if the two ran one after the other.")


def _describe_waiting(worlds: list[World]) -> str:
    """Name the first client that had to wait for a lock, or say that none had to."""
    for world in worlds:
        store = cast(Store, world.processes["store"])
        if store.waiting:
            client, _ = store.waiting[0]
            return tr("The cost: {who} had to wait for a lock.", who=client)
    return tr("Nobody had to wait.")


@widget("Four isolation levels and three anomalies")
def isolation(panel: Panel) -> Shown:
    """Show what t2 has seen by its last read at each level, and who had to wait.

    This is an interactive figure on the course site. `panel.slider` and `panel.buttons`
    each add a control, and return the key that the reader has selected.
    """
    level_labels = {
        "read-uncommitted": tr("read uncommitted"),
        "read-committed": tr("read committed"),
        "repeatable-read": tr("repeatable read"),
        "serializable": tr("serializable"),
    }
    work_labels = {
        "sum": tr("sums once"),
        "read-twice": tr("reads Ann twice"),
        "list-twice": tr("lists all twice"),
    }
    level = panel.slider("level", tr("Isolation level"), level_labels)
    work = panel.buttons("work", "t2", work_labels)

    worlds = interleaved(level, work)
    picture = board(worlds[-1])._replace(standings={})  # without how far each has come
    anomaly = _describe_anomaly(worlds[-1])
    waiting = _describe_waiting(worlds)
    return Shown(picture, f"{anomaly} {waiting}")
