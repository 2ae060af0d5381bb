"""What can go wrong in a line of clients, besides two holders: a needless wake-up, a stale write, or two masters."""

from collections.abc import Iterable
from contextlib import suppress
from typing import ClassVar

from consensus_lab.kernel import View, invariant
from consensus_lab.zookeeper.client import SessionExpiredError, ZooKeeper, write
from consensus_lab.zookeeper.recipes.exactly_once import DIGITS, number
from consensus_lab.zookeeper.recipes.locks import Lock
from consensus_lab.zookeeper.teaching.simulation.harms import (
    Workload,
    changes_of,
    clients_of,
    events_of,
    report,
    reports_of,
    server_of,
    tree_of,
)
from consensus_lab.zookeeper.teaching.simulation.invariants import alone, fenced

REJECTED = "{client} learns that the store has rejected its write"


async def write_own_name(zk: ZooKeeper, recipe: type[Lock]) -> None:
    """Write to the store while holding the lock. A client whose session has expired has nothing left to release."""
    with suppress(SessionExpiredError):
        async with recipe(zk, "/lock") as token:
            if not await write(zk.me, token):
                report(REJECTED)


async def write_twice(zk: ZooKeeper, recipe: type[Lock]) -> None:
    """Write a draft and then the final text, without releasing the lock in between."""
    with suppress(SessionExpiredError):
        async with recipe(zk, "/lock") as token:
            for text in ("draft", "final"):
                if not await write(text, token):
                    report(REJECTED)


@invariant("HOLDER-WRITES", "the store accepts every write of the lock's holder", failure="Holder locked out")
def holder_writes(view: View) -> str | None:
    """These clients write only after they have got the lock, and can lose it only along with their session."""
    server = server_of(view)
    rejected = {address for address, _ in reports_of(view, REJECTED)}
    for address, client in clients_of(view).items():
        if address in rejected and server and not client.lives and server.is_open(client.session):
            return f"{address} held the lock, but its write was rejected"
    return None


@invariant("NO-HERD", "a client is woken only when the node just ahead of its own is gone", failure="Needless wake-up")
def no_herd(view: View) -> str | None:
    """A node from before the server's last start is not judged, because we don't know all changes since then."""
    created = [change.after for change in changes_of(view) if change.after and change.before is None]
    for address, client in clients_of(view).items():
        tickets = [node.path for node in created if node.owner == client.session and _is_ticket(node.path)]
        reasons = sum(_departed_predecessors(view, ticket) for ticket in tickets)
        events = [event for event in events_of(view, address) if event.path not in tickets]
        if tickets and len(events) > reasons:
            return f"{address} was woken by a change that doesn't concern it"
    return None


def _departed_predecessors(view: View, ticket: str) -> int:
    """How often the node just ahead of this one has been deleted. We undo the changes, beginning with the last."""
    paths = set(tree_of(view) or ())
    count = 0
    for change in reversed(changes_of(view)):
        if change.before is None:
            paths.discard(change.path)
        elif change.after is None:
            paths.add(change.path)
            if ticket in paths and change.path == _predecessor(ticket, paths):
                count += 1
    return count


def _predecessor(ticket: str, paths: Iterable[str]) -> str | None:
    ahead = [path for path in paths if _is_ticket(path) and number(path) < number(ticket)]
    return max(ahead, key=number, default=None)


def _is_ticket(path: str) -> bool:
    return path.startswith("/lock/") and path[-DIGITS:].isdecimal()


@invariant("ONE-MASTER", "at most one client acts as the master", failure="Two masters")
def one_master(view: View) -> str | None:
    """Unlike ALONE, this also counts a client whose session has expired. No recipe can keep it if a master pauses."""
    masters = [address for address, client in clients_of(view).items() if client.leads and not client.view.ended]
    if len(masters) < 2:
        return None
    first, second = masters[:2]
    return f"{first} and {second} both believe that they are the master"


class TakingTurns(Workload):
    """Each client holds the lock once."""

    nodes: ClassVar = {"/lock": b""}
    harms = (alone, no_herd)


class Writers(Workload):
    """Each client takes the lock, and writes to the store."""

    nodes: ClassVar = {"/lock": b""}
    jobs: ClassVar = {"c1": write_own_name, "c2": write_own_name}
    harms = (fenced,)


class BusyWriters(Workload):
    """c2 writes twice while it holds the lock."""

    nodes: ClassVar = {"/lock": b""}
    jobs: ClassVar = {"c1": write_own_name, "c2": write_twice}
    harms = (fenced, holder_writes)


class Candidates(Workload):
    """Each client wants to be the master."""

    nodes: ClassVar = {"/election": b""}
    harms = (one_master,)
