"""The widgets of the chapters on what ZooKeeper is for: a master, a lock, a queue and a configuration."""

from functools import cache

from consensus_lab.board.slide import Card, Scene
from consensus_lab.board.style import well_formed
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.facts import Names
from consensus_lab.presentation.picture import Board, Chip, Path, Standing, Tree
from consensus_lab.scenarios.script_runner import Stage
from consensus_lab.sim import Crash, Pause, Submit, World
from consensus_lab.site.widgets import Panel, Shown, widget
from consensus_lab.site.widgets.runs import played, unjudged
from consensus_lab.zookeeper.client import NodeExistsError, Watcher, ZooKeeper, enter, leave
from consensus_lab.zookeeper.recipes import locks
from consensus_lab.zookeeper.recipes.exactly_once import DIGITS
from consensus_lab.zookeeper.recipes.queues import NODES, LockingQueue, Queue
from consensus_lab.zookeeper.teaching.board import BOARDS
from consensus_lab.zookeeper.teaching.board.tree import tree_board
from consensus_lab.zookeeper.teaching.observed.reading import ZooKeeperWorld, client_names, server_of
from consensus_lab.zookeeper.teaching.simulation import cast
from consensus_lab.zookeeper.teaching.simulation.client_process import ZooKeeperClient
from consensus_lab.zookeeper.teaching.simulation.messages import Create, GetData, Multi, SetData


def _client(world: World, name: str) -> ZooKeeperClient:
    """The process of a client that is up."""
    process = world.processes[name]
    assert isinstance(process, ZooKeeperClient)
    return process


def _with_holder(board: Board, client: str, badge: Chip) -> Board:
    """The same picture, in which one client steps forward with this status label."""
    standings = {**board.standings, client: Standing("leader", badge.tone)}
    return board._replace(badges={**board.badges, client: badge}, standings=standings)


# -- a master ----------------------------------------------------------------------------------------------------------


async def become_master(zk: ZooKeeper, ephemeral: bool = True) -> None:
    """Return when this client is the master."""
    while True:
        try:
            await zk.create("/master", zk.me.encode(), ephemeral=ephemeral)
            return
        except NodeExistsError:
            gone = Watcher()
            if await zk.exists("/master", watch=gone):
                await gone


async def work(zk: ZooKeeper, ephemeral: bool = True) -> None:
    """Join the workers, and be the master when it is this client's turn."""
    await zk.create(f"/workers/{zk.me}", ephemeral=True)
    if zk.me != "c1":
        await zk.sleep(0.2)  # so that c1 is always the first master
    await become_master(zk, ephemeral)
    await enter("/master")  # tells the simulator that this client acts as the master
    await zk.state_change()  # it stays the master until its connection changes


async def work_with_persistent_node(zk: ZooKeeper) -> None:
    """The mistake: the node of the master outlives the master."""
    await work(zk, ephemeral=False)


@cache
def workers_after(ephemeral: bool, crashed: str, seconds: int) -> World:
    """Simulate three workers, crash the one named `crashed` (if any), and return the state `seconds` later."""
    recipe = "work" if ephemeral else "work_with_persistent_node"
    lines = ["run for 1 s"]
    if crashed:
        lines.append(f"crash {crashed}")
    lines.append(f"run for {seconds} s")
    return played("zookeeper", f"clients=3, nodes=/workers, recipe={__name__}:{recipe}", lines).end


def _master_in(world: World) -> str:
    """The name of the worker that acts as the master, or "" if none does."""
    for name, process in world.processes.items():
        if isinstance(process, ZooKeeperClient) and process.leads:
            return name
    return ""


# `telling` has the index of each control's most instructive value, to which it moves when the reader scrolls on.
@widget("What if the master crashes?", telling=(1, 1, 4))
def takeover(panel: Panel) -> Shown:
    """Show three workers and their master, some seconds after a crash.

    At first /master is persistent, which is the mistake that the figure teaches.
    """
    delays = {seconds: f"{seconds} s" for seconds in (1, 4, 8, 12, 16)}
    ephemeral = panel.buttons("ephemeral", tr("/master is"), {False: tr("persistent"), True: tr("ephemeral")})
    crashed = panel.buttons("crashed", tr("Who crashes"), {"": tr("nobody"), "c1": "c1", "c3": "c3"})
    seconds = panel.slider("seconds", tr("Time since then"), delays)
    world = workers_after(ephemeral, crashed, seconds)

    draw_tree = BOARDS["tree"]
    board = well_formed(draw_tree(world))._replace(note=Chip())  # checks the picture, and removes the note below it
    master = _master_in(world)
    if master:
        board = _with_holder(board, master, Chip(tr("master"), "green"))

    # A `Board` alone cannot show that a client is down. So we wrap it in a `Scene`, which has a card for each client.
    cards = []
    for name in client_names(world):
        if name == crashed:
            cards.append(Card(name, "", Chip(tr("✗ down"), "red"), "down"))
        else:
            cards.append(Card(name, "", board.badges[name]))
    return Shown(Scene(board, tuple(cards)), _who_is_master(world, master, crashed))


def _who_is_master(world: World, master: str, crashed: str) -> str:
    if not crashed:
        return tr("{master} was the first to create /master. The others watch this node.", master=master)
    has_open_session = dict(server_of(world).sessions)
    if has_open_session[crashed]:
        return tr(
            "{node} is down, but the tree has not changed: ZooKeeper is still waiting to hear from it.", node=crashed
        )
    if not master:
        return tr("{node}'s session has expired, but /master remains. Nobody will ever take over.", node=crashed)
    sentence = "{node}'s session has expired, and its nodes are gone. {master} is the master."
    return tr(sentence, node=crashed, master=master)


# -- a lock ------------------------------------------------------------------------------------------------------------

CLIENTS = ("c1", "c2", "c3", "c4", "c5")
READERS = ("c2", "c3", "c5")


def _lock_class(*, herd: bool, reads: bool) -> type[locks.Lock]:
    """The lock for a reader or a writer. With `herd`, a client watches the parent instead of one node before it."""
    if herd:
        return locks.HerdReadLock if reads else locks.HerdWriteLock
    return locks.ReadLock if reads else locks.WriteLock


@cache
def line_of_clients(herd: bool, readers: bool, paused: bool) -> list[World]:
    """Let five clients take a lock. Returns the world when all are in line, and then after each deletion of a node.

    With `readers`, the `READERS` only read, and may share the lock. With `paused`, c1 is paused while it holds it.
    """

    async def hold(zk: ZooKeeper) -> None:
        reads = readers and zk.me in READERS
        lock_class = _lock_class(herd=herd, reads=reads)
        # Readers may overlap, so each enters a critical section of its own. Its name must not be a path, or the board
        # would look for a lock of that name.
        section = zk.me if reads else "/lock"
        seconds_inside = 1.5 if zk.me == "c3" else 1.0  # so that two readers do not leave at the same moment

        await zk.sleep(0.1 * CLIENTS.index(zk.me))  # so that the clients line up in the order of their names
        async with lock_class(zk, "/lock"):
            await enter(section)
            await zk.sleep(seconds_inside)
            await leave(section)

    # Start a simulated run that checks no invariants. After 0.7 s, all clients are in line.
    stage = unjudged(cast(len(CLIENTS), recipe=hold, nodes=("/lock",)), "run for 0.7 s")
    if paused:
        stage.take(Pause("c1"))
    worlds = [stage.world]
    for _ in CLIENTS:
        # Run until the next node is deleted.
        node_count = len(server_of(stage.world).nodes)
        while len(server_of(stage.world).nodes) == node_count:
            stage.run(steps=1)
        stage.run(seconds=0.2)  # the other clients get their events, and react to them
        worlds.append(stage.world)
    return worlds


def events_in(world: World) -> int:
    """The number of watch events that the server has sent so far."""
    return ZooKeeperWorld(world).notifications_sent()


def _keyed_by_number(board: Board) -> Board:
    """Return the same picture, but identify each node of the lock by its sequence number alone, without its name.

    A reader's node has another name than a writer's. With these keys, a node keeps its row when the reader of the page
    switches its client from writing to reading.
    """
    tree = board.body
    assert isinstance(tree, Tree)

    def shortened(path: Path) -> Path:
        # The key of a sequential node is "~", its ten digits, and then its name. We cut the name off.
        return tuple(name[: DIGITS + 1] for name in path)

    items = {shortened(path): item for path, item in tree.items.items()}
    watches = tuple(watch._replace(path=shortened(watch.path)) for watch in tree.watches)
    return board._replace(body=Tree(items, watches))


# `telling` has the index of each control's most instructive value, to which it moves when the reader scrolls on.
@widget("Five clients in line for a lock", telling=(1, 0, 0, 0))
def lock_line(panel: Panel) -> Shown:
    """Show who holds the lock, who watches which node, and how many events each deletion causes."""
    watched = {True: tr("the parent"), False: tr("the node before its own")}
    deletions = panel.slider("gone", tr("Nodes deleted"), range(len(CLIENTS) + 1))
    # If all watch the parent, each deletion wakes them all. That is called the herd effect.
    herd = panel.buttons("herd", tr("Each client watches"), watched)
    readers = panel.buttons("readers", tr("c2, c3 and c5"), {False: tr("want to write"), True: tr("only read")})
    paused = panel.buttons("paused", tr("The first holder"), {False: tr("releases the lock"), True: tr("is paused")})
    worlds = line_of_clients(herd, readers, paused)
    world = worlds[deletions]
    board = _keyed_by_number(tree_board(world))

    # A paused c1 believes that it holds the lock even after the first deletion, which is the expiry of its session.
    holders = [name for name in CLIENTS if _client(world, name).holds]
    c1_is_paused_inside = paused and "c1" in holders
    c1_has_lost_the_lock = c1_is_paused_inside and deletions > 0
    if c1_has_lost_the_lock:
        holders.remove("c1")
        board = _with_holder(board, "c1", Chip(tr("paused"), "red"))
    elif c1_is_paused_inside:
        board = _with_holder(board, "c1", Chip(tr("paused"), "green"))

    sentences = [tr("The lock is held by {who}.", who=Names(holders)) if holders else tr("The lock is free.")]
    if deletions > 0:
        new_events = events_in(world) - events_in(worlds[deletions - 1])
        sentences.append(tr("Events caused by the last deletion: {count}.", count=new_events))
    if c1_has_lost_the_lock:
        sentences.append(tr("c1's session has expired, but c1 still believes that it holds the lock."))
    return Shown(board, " ".join(sentences))


# -- a queue -----------------------------------------------------------------------------------------------------------
# The queue has one element, a bill. To work on it takes two seconds, and the bill is sent after the first of them.

CRASH_TIMES = {"before": 0.7, "after": 1.7, "never": None}
"""The second at which c1 crashes: before or after it has sent the bill."""
TIMES = (0.6, 5, 15)
"""The seconds that the figure can show."""


@cache
def consumers(marks: bool, crash: str) -> dict[float, World]:
    """Simulate two consumers of the queue. Returns the state at each of the `TIMES`, and when c1 crashes.

    With `marks`, a consumer only marks the element, and deletes it after the work. Otherwise it deletes it at once.
    `crash` is a key of CRASH_TIMES.
    """

    async def consume(zk: ZooKeeper) -> None:
        async def send_bill(element: bytes) -> None:
            await zk.sleep(1)
            await zk.create(f"/sent/by-{zk.me}", element)
            await zk.sleep(1)

        queue = LockingQueue(zk, "/queue") if marks else Queue(zk, "/queue")
        if zk.me == "c1":
            await queue.put(b"bill")
        else:
            await zk.sleep(0.3)  # so that c1 gets the element

        if isinstance(queue, LockingQueue):
            await queue.work(send_bill)
        else:
            await send_bill(await queue.get())

    queue_nodes = NODES if marks else ("/queue",)
    stage = unjudged(cast(2, recipe=consume, nodes=(*queue_nodes, "/sent")))  # a run that checks no invariants
    crash_time = CRASH_TIMES[crash]
    stop_times = TIMES if crash_time is None else (*TIMES, crash_time)

    worlds = {}
    now = 0.0
    for time in sorted(stop_times):
        stage.run(seconds=time - now)
        now = time
        if time == crash_time:
            stage.take(Crash("c1"))
        worlds[time] = stage.world
    return worlds


def sent_in(world: World) -> int:
    """How often the bill has been sent."""
    receipts = [node for node in server_of(world).nodes if node.path.startswith("/sent/")]
    return len(receipts)


# `telling` has the index of each control's most instructive value, to which it moves when the reader scrolls on.
@widget("One bill, two consumers and a crash", telling=(0, 1, 2))
def consumer_crash(panel: Panel) -> Shown:
    """Show how often the work on one element is done if its first consumer crashes."""
    crashes = {"never": tr("never"), "before": tr("before it sends"), "after": tr("after it sends")}
    time_labels = (tr("c1 begins"), tr("after 5 s"), tr("after 15 s"))
    marks = panel.buttons("marks", tr("To take an element"), {False: tr("delete it"), True: tr("mark it")})
    crash = panel.buttons("crash", tr("c1 crashes"), crashes)
    time = panel.slider("time", tr("Moment"), dict(zip(TIMES, time_labels, strict=True)))
    world = consumers(marks, crash)[time]

    board = tree_board(world)
    if "c1" not in world.processes:
        board = _with_holder(board, "c1", Chip(tr("has crashed"), "red"))
    bills_sent = tr("Bills sent: {count}.", count=sent_in(world))
    return Shown(board, f"{bills_sent} {_fate_of_the_element(world)}")


def _fate_of_the_element(world: World) -> str:
    """The sentence that says what has become of the queue's only element, a bill, in this state of the run."""
    is_marked = any(node.path.startswith("/queue/taken/") for node in server_of(world).nodes)
    times_sent = sent_in(world)
    if is_marked:
        return tr("The element is still in the queue, but c1's mark keeps c2 away.")
    if times_sent > 1:
        return tr("The mark disappeared with c1's session, and c2 did the same work again.")
    if times_sent == 1:
        return tr("The work is done, and the element is gone.")
    if "c1" not in world.processes:
        return tr("The element went down with c1. Nobody will ever do this work.")
    return tr("c1 has deleted the element. Now it exists only in c1's memory.")


# -- a configuration ---------------------------------------------------------------------------------------------------
# c1 publishes a configuration of two parts, and c2 reads it. There are three ways to publish:
#
#   "writes"       /config/host and /config/port are written one after the other.
#   "transaction"  The same two nodes are written in one transaction.
#   "pointer"      Each version gets a folder such as /config/v2, and then /config is set to the folder's name.

OLD = {"host": b"db1", "port": b"5432"}
NEW = {"host": b"db2", "port": b"6000"}


def _call(stage: Stage, client: str, request: object) -> None:
    """Let a client make one call, and wait until it has the answer."""
    stage.take(Submit(client, request))
    stage.run(seconds=0.1)


def _read(stage: Stage, path: str, *, watch: bool) -> bytes:
    """Let c2 read the data of a node."""
    _call(stage, "c2", GetData(path, watch=watch))
    data_and_stat = _client(stage.world, "c2").answer
    data: bytes = data_and_stat[0]
    return data


def _publish(stage: Stage, way: str, version: str, parts: dict[str, bytes]) -> None:
    """Let c1 publish the version "v1" or "v2" of the configuration.

    `way` is "writes" (one write for each part), "transaction" (all in one), or "pointer" (a new folder for the version,
    and then its name in /config).
    """
    writes: list[object] = []
    if way == "pointer":
        folder = f"/config/{version}"
        writes.append(Create(folder))
        for name, data in parts.items():
            writes.append(Create(f"{folder}/{name}", data=data))
        writes.append(SetData("/config", version.encode()))
    elif version == "v1":
        writes = [Create(f"/config/{name}", data=data) for name, data in parts.items()]
    else:
        writes = [SetData(f"/config/{name}", data) for name, data in parts.items()]

    if way == "transaction":
        writes = [Multi(tuple(writes))]
    for write in writes:
        _call(stage, "c1", write)


@cache
def subscription(way: str, parts_before_update: int) -> tuple[World, dict[str, bytes]]:
    """Let c2 read the two parts of the configuration, while c1 publishes a new version in this `way`.

    The update comes when c2 has read `parts_before_update` parts: 0, 1 or 2. Returns the final state of the run, and
    the parts that c2 has read.
    """
    stage = unjudged(cast(2, nodes=("/config",)))  # a run that checks no invariants
    _publish(stage, way, "v1", OLD)
    if parts_before_update == 0:
        _publish(stage, way, "v2", NEW)

    # With a pointer, c2 watches only the pointer, because the parts in a folder never change.
    folder = "/config"
    watches_parts = way != "pointer"
    if way == "pointer":
        version = _read(stage, "/config", watch=True).decode()
        folder = f"/config/{version}"

    parts_read = {}
    for name in ("host", "port"):
        parts_read[name] = _read(stage, f"{folder}/{name}", watch=watches_parts)
        if parts_before_update == len(parts_read):
            _publish(stage, way, "v2", NEW)
    return stage.world, parts_read


# `telling` has the index of each control's most instructive value, to which it moves when the reader scrolls on.
@widget("The database moves from db1:5432 to db2:6000", telling=(0, 1))
def torn_configuration(panel: Panel) -> Shown:
    """Show what a subscriber reads of a configuration with two parts while a new version is published."""
    ways = {"writes": tr("two writes"), "transaction": tr("one transaction"), "pointer": tr("a folder and a pointer")}
    moments = {0: tr("before c2 reads"), 1: tr("between its reads"), 2: tr("after its reads")}
    way = panel.buttons("way", tr("c1 publishes with"), ways)
    moment = panel.slider("moment", tr("When it publishes"), moments)
    world, parts_read = subscription(way, moment)

    address = b":".join(parts_read.values()).decode()
    if parts_read == NEW:
        sentence = tr("c2 has read {address}, the new version.", address=address)
    elif parts_read == OLD:
        sentence = tr(
            "c2 has read {address}, which is old but consistent. An event tells it to read again.", address=address
        )
    else:
        sentence = tr("c2 has read {address}: the old host with the new port. Nobody published that.", address=address)
    is_consistent = parts_read in (OLD, NEW)
    badges = {"c1": Chip(tr("publisher")), "c2": Chip(address, "green" if is_consistent else "red")}
    return Shown(tree_board(world)._replace(badges=badges), sentence)
