"""The harms of the chapter on sessions: a node that vanishes too early or stays too long, and a missing warning."""

from typing import ClassVar

from consensus_lab.kernel import View, invariant
from consensus_lab.zookeeper.client import KeeperState, ZooKeeper
from consensus_lab.zookeeper.recipes.membership import Party
from consensus_lab.zookeeper.teaching.simulation import messages as m
from consensus_lab.zookeeper.teaching.simulation.harms import (
    Workload,
    clients_of,
    expiries_of,
    report,
    reports_of,
    server_of,
)
from consensus_lab.zookeeper.teaching.simulation.server_process import TICK_SECONDS, TIMEOUT

WORKERS = "/workers"
JOINED = "{client} is ready for jobs"


async def join_and_wait(zk: ZooKeeper, recipe: type[Party]) -> None:
    await recipe(zk, WORKERS, "w1").join()
    report(JOINED, zk.cnxn.session.id)
    while True:
        await zk.state_change()  # A client stops pinging when its job ends.


@invariant("LISTED", "a worker that has joined is listed for as long as its session lasts", failure="Missing worker")
def listed(view: View) -> str | None:
    server = server_of(view)
    if server is None or any(node.path.startswith(f"{WORKERS}/") for node in server.nodes):
        return None
    for name, client in clients_of(view).items():
        if (name, client.session) in reports_of(view, JOINED) and server.is_open(client.session):
            return f"{name} is running, but it is not listed"
    return None


class OneWorker(Workload):
    """c1 joins the list of workers whenever it starts."""

    nodes: ClassVar = {WORKERS: b""}
    jobs: ClassVar = {"c1": join_and_wait}
    harms = (listed,)


@invariant("NO-ORPHAN", "no ephemeral node outlives its session", failure="Orphaned node")
def no_orphan(view: View) -> str | None:
    server = server_of(view)
    if server is None:
        return None
    for node in server.nodes:
        path = node.path
        if server.has_ended(node.owner):
            return f"{path} has outlived its session"
    return None


class OneMaster(Workload):
    """c1 owns the ephemeral node /master."""

    nodes: ClassVar = {"/master": b""}
    owners: ClassVar = {"/master": "c1"}
    harms = (no_orphan,)


@invariant("WARNED", "a client leaves a silent server before its session expires", failure="No warning")
def warned(view: View) -> str | None:
    """A client that is paused cannot notice anything, so we judge only one that has sat through the silence."""
    server = server_of(view)
    if server is None or not server.expired:
        return None
    for name, client in clients_of(view).items():
        latest = [entry.received for entry in client.history(most=2)]
        could_notice = latest == [m.Tick(), m.Tick()]  # Two ticks stand for two thirds of the timeout.
        if could_notice and client.state is KeeperState.CONNECTED and server.has_ended(client.session):
            return f"{name} has lost its session, but believes it is connected"
    return None


class CutOffMaster(OneMaster):
    """c1 owns /master, and must stop relying on it in time."""

    harms = (warned,)


@invariant("FULL-TIMEOUT", "a session never expires before its timeout has run out", failure="Early expiry")
def full_timeout(view: View) -> str | None:
    """A message arrives between two ticks, so less than five whole ticks have passed at the fifth tick after it."""
    for name, ticks in expiries_of(view):
        if ticks * TICK_SECONDS <= TIMEOUT:
            return f"{name} has lost its session before its timeout"
    return None


class QuietMaster(OneMaster):
    """c1 owns /master, and relies on its whole timeout."""

    harms = (full_timeout,)
