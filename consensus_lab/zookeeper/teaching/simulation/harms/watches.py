"""What can go wrong with a watch: a client misses a change, or gets an event that it has not asked for."""

from typing import ClassVar

from consensus_lab.kernel import View, invariant
from consensus_lab.zookeeper.client import ZooKeeper
from consensus_lab.zookeeper.client.watch_manager import WatchKind
from consensus_lab.zookeeper.recipes.configuration import Follower
from consensus_lab.zookeeper.teaching.simulation import messages as m
from consensus_lab.zookeeper.teaching.simulation.calls import Call
from consensus_lab.zookeeper.teaching.simulation.harms import (
    Workload,
    calls_of,
    clients_of,
    events_of,
    report,
    server_of,
    tree_of,
)
from consensus_lab.zookeeper.teaching.simulation.live_client import split_watch
from consensus_lab.zookeeper.teaching.simulation.workloads import WorkloadClient

CONFIG = "/config"
USES = "{client} switches to the configuration {value}"


async def follow(zk: ZooKeeper, recipe: type[Follower]) -> None:
    """Follow the configuration from its old value until it has the new one."""
    follower = recipe(zk, CONFIG)
    data = b"old"
    while data != b"new":
        data = await follower.newer(data)
        report(USES, _shown(data))


def _shown(data: object) -> str:
    return repr(data).removeprefix("b")


@invariant("NO-MISSED-CHANGE", "a client doesn't keep waiting with outdated data", failure="Missed change")
def no_missed_change(view: View) -> str | None:
    """A client that is cut off cannot be told, so only a connected one counts."""
    server = server_of(view)
    node = (tree_of(view) or {}).get(CONFIG)
    if server is None or node is None or node.version == 0 or not view.at_rest:
        return None
    for address, client in clients_of(view).items():
        # If only the client still has the watch, then the server has sent an event, which the network has lost.
        is_watching = (CONFIG, WatchKind.DATA.value) in map(split_watch, client.view.watches)
        has_lost_event = is_watching and (CONFIG, address) not in server.data_watches
        if not client.only_waits or not server.is_connected(address) or has_lost_event:
            continue
        if _copy_in_use(client) not in (None, _shown(node.data)):
            return f"{address} waits, although /config has already changed"
    return None


def _copy_in_use(client: WorkloadClient) -> str | None:
    """The configuration that a client relies on, or None if it relies on none.

    A program may discard a reply, so only its reports count. A client that obeys commands relies on what it has just
    read with a watch.
    """
    if client.job is not None:
        return str(client.reports[-1].value) if client.reports else _shown(b"old")
    last = client.conversation[-1] if client.conversation else None
    if isinstance(last, Call) and last.has_succeeded and last.request == m.GetData(CONFIG, watch=True):
        return _shown(last.result[0])
    return None


@invariant("FIRES-ONCE", "an ordinary watch sends at most one event", failure="Needless event")
def fires_once(view: View) -> str | None:
    for address in clients_of(view):
        has_persistent_watch = bool(calls_of(view, address, m.AddWatch))
        watches = [call for call in calls_of(view, address) if m.watch_kind(call.request)]
        if not has_persistent_watch and len(events_of(view, address)) > len(watches):
            return f"{address} got more events than it has set watches"
    return None


class Following(Workload):
    """c1 follows the configuration, and the story lets c2 write it."""

    nodes: ClassVar = {CONFIG: b"old"}
    jobs: ClassVar = {"c1": follow}
    harms = (no_missed_change,)


class Watching(Workload):
    """The story lets one client watch the configuration, and another one write it."""

    nodes: ClassVar = {CONFIG: b"old"}
    harms = (fires_once, no_missed_change)
