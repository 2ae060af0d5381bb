"""What can go wrong with a watch: a client misses a change, or gets an event that it has not asked for."""

from __future__ import annotations

from typing import ClassVar

from consensus_lab.kernel import Address, View, invariant
from consensus_lab.zookeeper.client import ZooKeeper
from consensus_lab.zookeeper.client.states import KeeperState
from consensus_lab.zookeeper.recipes.configuration import Follower
from consensus_lab.zookeeper.teaching.simulation import messages as m
from consensus_lab.zookeeper.teaching.simulation.calls import Call
from consensus_lab.zookeeper.teaching.simulation.harms import (
    Workload,
    calls_of,
    clients_of,
    conversation_of,
    events_of,
    report,
    server_of,
    tree_of,
)

CONFIG = "/config"
USES = "{client} switches to the configuration {value}"


async def follow(zk: ZooKeeper, recipe: type[Follower]) -> None:
    """Follow the configuration from its old value until it has the new one."""
    follower = recipe(zk, CONFIG)
    data = b"old"
    while data != b"new":
        data = await follower.newer(data)
        report(USES, repr(data).removeprefix("b"))


@invariant("NO-MISSED-CHANGE", "a client doesn't keep waiting with outdated data", failure="Missed change")
def no_missed_change(view: View) -> str | None:
    """A client that is cut off cannot be told, so only a connected one counts."""
    server = server_of(view)
    node = (tree_of(view) or {}).get(CONFIG)
    if server is None or node is None or not view.at_rest:
        return None
    for address, client in clients_of(view).items():
        if client.recipe is None:
            is_waiting = bool(client.view.watches) and _has_just_watched(view, address)
        else:
            is_waiting = not client.view.ended and not client.view.pending
        is_connected = client.state is KeeperState.CONNECTED and server.is_connected(address)
        # If only the client still has the watch, then the server has sent an event, which the network has lost.
        has_lost_event = bool(client.view.watches) and (CONFIG, address) not in server.data_watches
        if not is_waiting or not is_connected or has_lost_event:
            continue
        reads = [call for call in calls_of(view, address, m.GetData) if call.request.path == CONFIG]
        copies = [b"old", *(call.result[0] for call in reads if call.has_succeeded)]
        if copies[-1] != node.data:
            return f"{address} waits, although /config has already changed"
    return None


def _has_just_watched(view: View, client: Address) -> bool:
    """Whether a client has read and watched the configuration, and has had no call or event since."""
    conversation = conversation_of(view, client)
    last = conversation[-1] if conversation else None
    return isinstance(last, Call) and last.has_succeeded and last.request == m.GetData(CONFIG, watch=True)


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
