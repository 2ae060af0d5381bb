"""What the nodes and the clients of a run mean to its recipe. To ZooKeeper itself, they are all alike."""

from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Chip
from consensus_lab.zookeeper.recipes.barriers import Barrier, DoubleBarrier
from consensus_lab.zookeeper.recipes.configuration import Configuration
from consensus_lab.zookeeper.recipes.coordination import console_and_workers
from consensus_lab.zookeeper.recipes.locks import ReadLock
from consensus_lab.zookeeper.recipes.naming import each_has_its_own
from consensus_lab.zookeeper.recipes.queues import LockingQueue, Queue
from consensus_lab.zookeeper.teaching.observed import locks
from consensus_lab.zookeeper.teaching.observed.answers import answered_calls, copies_in
from consensus_lab.zookeeper.teaching.observed.reading import Client, ZooKeeperWorld, quoted
from consensus_lab.zookeeper.teaching.observed.received_calls import calls_in
from consensus_lab.zookeeper.teaching.simulation import messages as m
from consensus_lab.zookeeper.teaching.simulation.harms import inside, queues, services, tree, watches
from consensus_lab.zookeeper.teaching.simulation.harms.locks import REJECTED
from consensus_lab.zookeeper.teaching.simulation.live_server import Znode
from consensus_lab.zookeeper.teaching.words.messages import is_mark, write_with_receipt
from consensus_lab.zookeeper.wire.paths import parent_of

LONGEST_LINE = 22
"""The number of characters that fit beside a client."""


def meaning_of(world: ZooKeeperWorld, node: Znode) -> str:
    """The words that stand beside a node instead of its bare data. Empty if the recipe has none."""
    parent = parent_of(node.path)
    if locks.CONTENDER.search(node.path) and (world.recipe is ReadLock or locks.READER in node.path):
        return tr("reader") if locks.READER in node.path else tr("writer")
    if world.recipe is console_and_workers and parent == "/progress" and node.data.isdigit():
        return tr("ran command {number}", number=int(node.data))
    if world.recipe is each_has_its_own and not node.data:
        return {"/ids": tr("numbers its children"), "/counter": tr("still empty")}.get(node.path, "")
    if world.recipe is Configuration and any(
        other.path == "/config" and not other.data for other in world.server.nodes
    ):
        if node.path == "/config":
            return tr("still empty")
        if parent == "/config":
            return tr("a draft")
    return ""


def template_of(node: Znode) -> str:
    """The words around a node's data, for `Content.template`."""
    return tr("load {data}", data="{}") if parent_of(node.path) == "/loads" and node.data.isdigit() else "{}"


def is_unused(world: ZooKeeperWorld, node: Znode) -> bool:
    """Whether the recipe never touches this folder, or all clients are through with it."""
    if world.recipe is each_has_its_own and node.path == "/ids":
        return all(copies_in(answered_calls(client)) for client in world.clients)  # They have read the counter.
    # A run of the plain queue begins with two folders that only the locking queue needs.
    if world.recipe is Queue and node.path in ("/queue/entries", "/queue/taken"):
        return not node.data and all(parent_of(other.path) != node.path for other in world.server.nodes)
    return False


def progress_of(client: Client) -> Chip | None:
    """A status label that says more than "waits" or "finished", if the recipe has one."""
    recipe = client.world.recipe
    if recipe is Barrier and client.ended:
        return Chip(tr("opened the barrier") if client.deleted_paths(most=None) else tr("has passed"), "green")
    is_idle = not (client.view.pending or client.view.holds or client.ended)
    is_at_barrier = recipe is DoubleBarrier and bool(client.view.watches and client.ephemeral_paths())
    if is_at_barrier and is_idle and not (_has_worked(client) or client.reports()):
        return Chip(tr("waits to start"), "amber")
    if recipe is each_has_its_own:
        for call in answered_calls(client):
            write = write_with_receipt(call.request) if isinstance(call.request, m.Multi) else None
            if isinstance(write, m.SetData) and write.data.isdigit() and not call.error:
                return Chip(tr("got number {number}", number=int(write.data)), "green")
    return None


def result_of(client: Client) -> Chip | None:
    """What the job of a client has reported by its end. Beside a goal, a mere "finished" would read as a success."""
    if acts_as_master(client):
        return master_badge(client)
    reports = client.reports()
    if not reports:
        is_candidate = client.world.cast.parameters.get("workload") is tree.TwoCandidates
        return Chip(tr("not the master"), "grey") if is_candidate else None
    value = reports[-1].value
    commands = tr(", ").join(repr(report.value) for report in reports)
    writes = [copy for copy in copies_in(answered_calls(client)) if copy.is_written]
    labels = {
        inside.ORDERED: tr("ordered once"),
        inside.UNSURE: tr("outcome unknown"),
        REJECTED: tr("write rejected"),
        queues.HAS_SENT: tr("sent {value}", value=value),
        queues.HAS_STARTED: tr("has passed"),
        services.HAS_ADDRESS: tr("uses {value}", value=value),
        services.HAS_NUMBER: tr("got number {number}", number=value),
        services.HAS_MEMBERS: tr("sees {names}", names=value) if value else tr("sees none"),
        services.HAS_EXECUTED: tr("ran {commands}", commands=commands),
        tree.COUNTED: tr("wrote {data}", data=quoted(writes[-1].data)) if writes else tr("thinks it has added 1"),
        watches.USES: tr("uses {value}", value=value),
    }
    label = labels.get(reports[-1].sentence, "")
    return Chip(label) if 0 < len(label) <= LONGEST_LINE else None


def acts_as_master(client: Client) -> bool:
    """Whether a client acts as the master because it has written its name to a node, and not by means of a lock."""
    return m.Reported(tree.IS_MASTER) in client.reports()


def master_badge(client: Client) -> Chip:
    """The status label of such a client. It is mistaken if the node has another name by now."""
    is_replaced = any(node.path == "/master" and _names_another(node, client) for node in client.world.server.nodes)
    return Chip(tr("thinks it is master"), "red") if is_replaced else Chip(tr("master"), "green")


def _names_another(node: Znode, client: Client) -> bool:
    name, _, _restarts = node.data.decode(errors="replace").partition("-")
    return name != client.name


def facts_of(client: Client) -> list[Chip]:
    """A client's role in its recipe, or what it has just achieved or failed to achieve."""
    recipe = client.world.recipe
    if m.Reported(REJECTED) in client.reports() and not client.ended:
        return [Chip(tr("write rejected"), "red")]
    if recipe is console_and_workers:
        return [Chip(tr("console") if client.name.startswith("c1") else tr("worker"))]
    if recipe in (DoubleBarrier, LockingQueue) and _has_worked(client) and not client.ended:
        return [Chip(tr("has done its work"), "green")]
    if recipe in (LockingQueue, each_has_its_own):
        return _lost_race(client)
    if recipe is Configuration and (values := values_read(client)):
        return [Chip(values, "green")]
    return []


def values_read(client: Client) -> str:
    """What a client has learned if its last two calls have read two siblings. Otherwise empty."""
    copies = [copy for copy in copies_in(answered_calls(client)[-2:]) if not copy.is_written]
    paths = {copy.path for copy in copies}
    if len(paths) != 2 or len(set(map(parent_of, paths))) != 1:
        return ""
    text = tr(", ").join(sorted(f"{copy.path.rpartition('/')[2]} {quoted(copy.data)}" for copy in copies))
    return text if len(text) <= LONGEST_LINE else ""


def _has_worked(client: Client) -> bool:
    return not client.view.holds and any(entry.after.holds for entry in client.history(most=None))


def _lost_race(client: Client) -> list[Chip]:
    """Why the server has rejected a client's last request, if another client was faster."""
    calls = [call for call in calls_in(client.world.server_history(most=None)) if call.client == client.name]
    if client.world.recipe is LockingQueue:  # After a refusal, it reads the mark to see whether that is its own.
        calls = [call for call in calls if not isinstance(call.request, m.Read | m.Sync)]
    if not calls or not all(other.is_up for other in client.world.clients):  # A crash matters more.
        return []
    last = calls[-1]
    if any(call.request == last.request and not call.error for call in calls):
        return []  # After a lost reply, the client has run into its own earlier write.
    if last.error == "BADVERSION":
        return [Chip(tr("too late: old version"), "red")]
    if last.error == "NODEEXISTS" and isinstance(last.request, m.Create) and is_mark(last.request.path):
        return [Chip(tr("too late: it is taken"), "red")]
    return []
