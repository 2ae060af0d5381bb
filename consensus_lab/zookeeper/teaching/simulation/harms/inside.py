"""What a program suffers if the client library or one of the server's request processors is faulty."""

from typing import ClassVar

from consensus_lab.kernel import Address, View, invariant
from consensus_lab.zookeeper.client import ConnectionLoss, ZooKeeper
from consensus_lab.zookeeper.teaching.simulation import messages as m
from consensus_lab.zookeeper.teaching.simulation.calls import Call
from consensus_lab.zookeeper.teaching.simulation.harms import (
    Workload,
    calls_of,
    changes_of,
    clients_of,
    report,
    tree_of,
)

# -- the client library ------------------------------------------------------------------------------------------------

ORDER = "/order"
ORDERED = "{client} has placed its order"
UNSURE = "{client} does not know whether its order exists"


async def place_order(zk: ZooKeeper) -> None:
    try:
        await zk.create(ORDER, sequence=True)
    except ConnectionLoss:
        report(UNSURE)
    else:
        report(ORDERED)


@invariant("AT-MOST-ONCE", "no call is executed twice", failure="Duplicate order")
def at_most_once(view: View) -> str | None:
    client = clients_of(view).get("c1")
    if client is None or client.lives:  # After a restart, the program itself orders again.
        return None
    others_nodes = {change.path for change in changes_of(view) if change.client != "c1"}
    orders = [path for path in tree_of(view) or () if path.startswith(ORDER) and path not in others_nodes]
    sent = [call for call in calls_of(view, "c1", m.Create) if call.request.path == ORDER]
    if len(orders) > 1 and len(sent) > 1 and sent[0].is_lost:
        return "c1's program ordered once, but the server has created a second order"
    return None


class OneOrder(Workload):
    """c1 creates one sequential node."""

    jobs: ClassVar = {"c1": place_order}
    harms = (at_most_once,)


# -- the request processors --------------------------------------------------------------------------------------------


def _calls_on_lasting_nodes(view: View) -> list[tuple[Address, Call]]:
    """Every client's calls, or none if a node may have been deleted, which would excuse its absence or its version."""
    clients = clients_of(view)
    client_count = len(view.cast.addresses) - 1
    if len(clients) < client_count or any(client.lives for client in clients.values()):
        return []  # A client that has crashed has forgotten its calls.
    calls = [(name, call) for name in clients for call in calls_of(view, name)]
    for _, call in calls:
        is_special_node = isinstance(call.request, m.Create) and call.request.mode is not m.CreateMode.PERSISTENT
        if is_special_node or isinstance(call.request, m.Delete | m.Multi):
            return []
    return calls


@invariant("ONE-PER-VERSION", "at most one write succeeds on each version of a node", failure="Lost update")
def one_per_version(view: View) -> str | None:
    winners: dict[tuple[str, int], Address] = {}
    for client, call in _calls_on_lasting_nodes(view):
        match call.request:
            case m.SetData(path=path, version=version) if call.has_succeeded and version != m.ANY_VERSION:
                if winners.get((path, version)) == client:
                    return f"{client} replaced version {version} of {path} twice"
                if (path, version) in winners:
                    first = winners[path, version]
                    return f"{first} and {client} both replaced version {version} of {path}"
                winners[path, version] = client
    return None


@invariant("DURABLE", "what a client has been told is still true after a crash", failure="Lost write")
def durable(view: View) -> str | None:
    """This looks at two kinds of reply: that a node was created, and that it no longer has its first version."""
    tree = tree_of(view)
    if tree is None or view.undisturbed:
        return None
    for client, call in _calls_on_lasting_nodes(view):
        match call.request:
            case m.Create(path=path) if call.has_succeeded and path not in tree:
                return f"{client} was told that {path} exists, but it is gone"
            case m.SetData(path=path, version=0) if call.error == "BADVERSION":
                if path in tree and tree[path].version == 0:
                    return f"{client} was told that {path} has changed, but it has not"
    return None


@invariant("IN-ORDER", "a client gets its replies in the order of its requests", failure="Reply out of order")
def in_order(view: View) -> str | None:
    for client in clients_of(view):
        if any(call.is_overtaken for call in calls_of(view, client)):
            return f"{client}'s later call was answered first, so its calls fail"
    return None


class TrustedReplies(Workload):
    """The clients take commands, and rely on what the server tells them."""

    harms = (one_per_version, durable, in_order)


class OneColor(TrustedReplies):
    """There is a node to write to."""

    nodes: ClassVar = {"/a": b"gray"}
