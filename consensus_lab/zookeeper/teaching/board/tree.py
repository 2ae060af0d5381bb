"""The board of the tree: the znodes with their data, versions, owners and watches, and what each client is doing."""

from collections import Counter
from collections.abc import Mapping, Sequence
from itertools import takewhile
from math import ceil

from consensus_lab.kernel import Address, View
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import (
    Board,
    Chip,
    Content,
    Item,
    Path,
    Standing,
    Thought,
    Tree,
    Watch,
    not_on_disk,
)
from consensus_lab.zookeeper.client.states import KeeperState
from consensus_lab.zookeeper.recipes.exactly_once import DIGITS
from consensus_lab.zookeeper.teaching.board import recipes
from consensus_lab.zookeeper.teaching.board.sessions import deadlines_of, silence_noticed_by, thought_about_silence
from consensus_lab.zookeeper.teaching.board.stakes import STALE, WAKE_UPS, outdated_basis, stake, stakes_of
from consensus_lab.zookeeper.teaching.observed import locks
from consensus_lab.zookeeper.teaching.observed.answers import AnsweredCall, answered_calls, current_copy
from consensus_lab.zookeeper.teaching.observed.reading import (
    LONGEST_QUOTED_DATA,
    Client,
    ZooKeeperWorld,
    connection_chip,
    quoted,
    reason,
    saved_by_server,
)
from consensus_lab.zookeeper.teaching.simulation import messages as m
from consensus_lab.zookeeper.teaching.simulation.cast import SERVER, STORE
from consensus_lab.zookeeper.teaching.simulation.events import CallsLost, SessionExpired, WatchFired
from consensus_lab.zookeeper.teaching.simulation.live_server import ServerView, Znode
from consensus_lab.zookeeper.teaching.simulation.store_process import Store
from consensus_lab.zookeeper.teaching.words.conversations import words_in_context
from consensus_lab.zookeeper.teaching.words.messages import (
    LONGEST_DATA,
    QUEUE_ENTRY,
    drawn_path,
    is_list,
    is_mark,
    is_receipt,
    ticket_name,
    unnumbered_write,
)
from consensus_lab.zookeeper.wire.paths import SPECIAL, parent_of

UNUSED = "unused"
"""The topic of the znodes that a run's recipe has no use for."""
RECEIPTS = "receipts"
"""The topic of the znodes that only guard a write against a lost reply."""
MOST_NODES = 48
"""The number of znodes that are shown."""
LONGEST_LIST = 12
"""The names that a client has read stand beside it if they have at most this many characters."""


def tree_board(view: View) -> Board:
    """Draw the server's tree. While the server is down, this is the tree on its disk."""
    world = ZooKeeperWorld(view)
    items = {key_of(node.path): _item(world, node) for node in world.server.nodes[:MOST_NODES]}
    if world.unwritten_records():
        _mark_unsaved_changes(items, world, saved_by_server(view))
    _add_other_watched_paths(items, world)

    # A client with both a data watch and a child watch on one node gets a single arrow, which is marked as doubled.
    watch_counts = Counter((*world.server.data_watches, *world.server.child_watches))
    watches = tuple(Watch(client, key_of(path)) for path, client in watch_counts)
    doubled = tuple(Watch(client, key_of(path)) for (path, client), count in watch_counts.items() if count > 1)
    tree = Tree(items, watches, _notification_counts(world), doubled, title="ZooKeeper", host=SERVER)

    # The arrow of a write to the store usually shows its fencing token: "Write no. 3". If the store ignores tokens, we
    # replace the label of the message Write by its bare name.
    arrow_labels = {} if world.shows_fencing_tokens else {"Write": "Write"}
    reworded = {(client.name, name): unnumbered_write() for client in world.clients for name in arrow_labels}
    standings = {client.name: _standing(client) for client in world.clients}
    store = world.up.get(STORE)
    if isinstance(store, Store):
        standings[STORE] = Standing(facts=_store_facts(world, store))
    return Board(
        _badges(world),
        tree,
        _note(world),
        _legend(world, items),
        on_arrows=arrow_labels,
        standings=standings,
        details=frozenset({"session", STALE, UNUSED, WAKE_UPS}),
        thought=_thought(world),
        reworded=reworded,
        arrivals=words_in_context(world),
    )


def _notification_counts(world: ZooKeeperWorld) -> Counter[Address]:
    """How many notifications the server has sent to each client. This tells the renderers when a watch fires."""
    counts: Counter[Address] = Counter()
    for entry in world.server_history(most=None):
        counts.update(event.client for event in entry.outcome.events if isinstance(event, WatchFired))
    return counts


def _legend(world: ZooKeeperWorld, items: Mapping[Path, Item]) -> tuple[Chip, ...]:
    """The legend of the tree. It explains a holder's node, an orphan and a missing node only if the picture has one."""
    legend = [Chip(tr("persistent"), "ink", "hollow"), Chip(tr("ephemeral"), "teal", "hollow")]
    shows_a_holder = any(item.chip.look == "solid" for item in items.values())
    if shows_a_holder:
        has_master = any(locks.is_election(locks.held_by(client)) for client in world.clients)
        legend.append(Chip(tr("of the master") if has_master else tr("of the holder"), "green", "solid"))
    if any(item.chip.tone == "red" for item in items.values()):
        legend.append(Chip(tr("its owner has crashed"), "red", "hollow"))
    shows_a_missing_node = any(item.chip.tone == "grey" for item in items.values())
    if shows_a_missing_node:
        legend.append(Chip(tr("not there"), "grey", "dashed"))
    return tuple(legend)


# -- the nodes ---------------------------------------------------------------------------------------------------------


def key_of(path: str) -> Path:
    """The key by which the renderers sort a node among its siblings. It has one part for each name in the path.

    Sequential nodes must appear in the order of their numbers, whatever their names begin with. So their number goes in
    front, behind a "~" that sorts them after the other nodes. For example, "/lock/b0000000002" gets the key ``("lock",
    "~0000000002b0000000002")``.
    """
    parts = []
    for name in path.split("/"):
        number = name[-DIGITS:]
        if number.isdigit():
            parts.append(f"~{number}{name}")  # "~" sorts after letters and digits
        elif name:
            parts.append(name)
    return tuple(parts)


def _name(world: ZooKeeperWorld, path: str) -> str:
    """The label of a node. A child of the root keeps its slash, and any other node shows only its last name."""
    if _is_drawn_as_ticket(world, path):
        for node in world.server.nodes:
            if node.path == path and _belongs_to_old_session(world, node):
                owner = world.server.client_of(node.owner)
                return tr("{node}'s old ticket {number}", node=owner, number=int(path[-DIGITS:]))
        return ticket_name(path)
    path = drawn_path(path)
    return path if path.count("/") == 1 else path.rpartition("/")[2]


def _is_drawn_as_ticket(world: ZooKeeperWorld, path: str) -> bool:
    """A grader's run, which has a `caller`, keeps the names that the student's code sees."""
    return bool(ticket_name(path)) and not world.cast.parameters.get("caller")


def _item(world: ZooKeeperWorld, node: Znode) -> Item:
    """The line of one znode in the tree: its colored name, a few details, and the client that owns it."""
    owner = world.server.client_of(node.owner)  # empty for a persistent node
    name = _name(world, node.path)
    names_owner = _is_drawn_as_ticket(world, node.path)
    if owner and is_mark(node.path) and not world.cast.parameters.get("caller"):
        name = tr("{node} took {entry}", node=owner, entry=name.removeprefix("entry-"))
        names_owner = True
    if owner and _is_node_of_holder(Client(world, owner), node):
        chip = Chip(name, "green", "solid")
    elif _is_orphaned(world, node):
        chip = Chip(name, "red", "hollow")
    else:
        chip = Chip(name, "teal" if owner else "ink", "hollow")
    if recipes.is_unused(world, node):
        chip = chip._replace(topic=UNUSED)
    elif is_receipt(node.path):
        chip = chip._replace(topic=RECEIPTS)

    remarks = []
    if not node.is_open:  # its access control list does not allow everything to everybody
        remarks.append(tr("restricted"))

    # We draw no owner if that client only stands in for others in a grader's run, or if it has restarted since it
    # created the node. A remark says whose node it is instead.
    drawn_owner = None
    if owner and owner == world.graders_client():
        remarks.append(tr("another client's"))
    elif _belongs_to_old_session(world, node) and not _is_drawn_as_ticket(world, node.path):
        remarks.append(tr("from before the crash") if names_owner else tr("{node}'s old session", node=owner))
    elif owner and not names_owner:
        drawn_owner = owner
    content = _content(world, node)._replace(remarks=tuple(remarks))
    return Item(chip, content.in_words(), drawn_owner, content)


def _content(world: ZooKeeperWorld, node: Znode) -> Content:
    """A node's data and version, as far as they matter to its recipe."""
    # Without a workload, an element only holds the name of the client that has added it.
    if is_mark(node.path) or (QUEUE_ENTRY.search(node.path) and not world.has_workload):
        return Content()
    text = node.data.decode(errors="replace")
    if text.startswith("version-") and any(other.path == f"{node.path}/{text}" for other in world.server.nodes):
        return Content(tr("points to {name}", name=text))
    # Version 0 is worth showing only if a client has just tried to write the node.
    version = node.version if node.version or _has_recent_set_data(world, node.path) else None
    if meaning := recipes.meaning_of(world, node):
        return Content(meaning, version)
    if not node.data:
        return Content(version=version)
    is_literal = len(node.data) <= LONGEST_QUOTED_DATA
    return Content(quoted(node.data), version, is_literal, recipes.template_of(node))


def _is_node_of_holder(client: Client, node: Znode) -> bool:
    """Whether a client holds a lock by means of this node, which is either the lock itself or a child of it."""
    if client.session != node.owner:
        return False
    held_locks = locks.held_by(client)
    return node.path in held_locks or parent_of(node.path) in held_locks


def _has_recent_set_data(world: ZooKeeperWorld, path: str) -> bool:
    """Whether the server has recently received a request to write the data of this node."""
    requests = [entry.received.message for entry in world.server_history()]
    return any(isinstance(request, m.SetData) and request.path == path for request in requests)


def _is_orphaned(world: ZooKeeperWorld, node: Znode) -> bool:
    """Whether this is an ephemeral node whose owner has crashed, so that it lingers until the session expires."""
    owner = world.server.client_of(node.owner)
    return bool(owner) and (owner not in world.up or _belongs_to_old_session(world, node))


def _belongs_to_old_session(world: ZooKeeperWorld, node: Znode) -> bool:
    """Whether this is an ephemeral node of a session that its client has left behind in a restart."""
    client = Client(world, world.server.client_of(node.owner))  # `owner` is the id of a session
    return client.is_up and client.session != node.owner


def _mark_unsaved_changes(items: dict[Path, Item], world: ZooKeeperWorld, on_disk: ServerView) -> None:
    """Mark the nodes whose latest change a crash would undo.

    The simulated server changes its tree before the transaction is on disk, and holds back only its answers.
    """
    contents = {node.path: (node.data, node.version) for node in world.server.nodes}
    saved_contents = {node.path: (node.data, node.version) for node in on_disk.nodes}
    for path in sorted(contents.keys() | saved_contents.keys()):
        key = key_of(path)
        is_deleted_only_in_memory = path not in contents
        if is_deleted_only_in_memory:
            items[key] = Item(not_on_disk(Chip(_name(world, path), look="hollow")), tr("removed"))
        elif contents[path] != saved_contents.get(path) and key in items:
            items[key] = items[key]._replace(chip=not_on_disk(items[key].chip))
        if is_receipt(path) and key in items:
            items[key] = items[key]._replace(chip=items[key].chip._replace(topic=RECEIPTS))


def _add_other_watched_paths(items: dict[Path, Item], world: ZooKeeperWorld) -> None:
    """Add an item for each watched path that has none, because the arrow of a watch needs something to point at."""
    server = world.server
    watched_paths = {path for path, _ in (*server.data_watches, *server.child_watches)}
    shown_paths = {node.path for node in server.nodes[:MOST_NODES]}
    for path in watched_paths - shown_paths:
        key = key_of(path)
        is_parent_shown = key[:-1] in items
        label = _name(world, path) if is_parent_shown else path
        # A node can exist without being drawn: it is one of ZooKeeper's own, or comes after the first MOST_NODES.
        node_exists = path in SPECIAL or any(node.path == path for node in server.nodes)
        if node_exists:
            items[key] = Item(Chip(label))
        else:
            items[key] = Item(Chip(label, "grey", "dashed"), tr("not there"))


# -- the cards of the clients and the store ----------------------------------------------------------------------------


def _badges(world: ZooKeeperWorld) -> dict[Address, Chip]:
    """The short status label of each process in the picture, such as "waits for c1". An empty Chip has no text.

    A process is drawn only if it has an entry here. The server gets one only while it is paused or down.
    """
    badges = {client.name: _client_badge(client) if client.is_up else Chip() for client in world.clients}
    # In a grader's run, one extra client makes the requests of all others that compete with the student's recipe.
    graders_client = world.graders_client()
    if graders_client:
        badges[graders_client] = Chip(tr("all others"), "grey")
    if STORE in world.cast.processes:
        badges[STORE] = _store_badge(world)
    if not world.is_running(SERVER):
        badges[SERVER] = Chip()
    return badges


def _standing(client: Client) -> Standing:
    """How a client is drawn. One that believes that it holds a lock is filled, like a leader."""
    if client.name == client.world.graders_client():
        return Standing()
    if not client.is_up:
        return Standing(facts=tuple(_fate_of_silent_session(client)))
    is_stale = locks.is_stale_holder(client)
    facts = [Chip(_loss_in_words(client), "red")] if is_stale else stakes_of(client) or _wait_for_own_orphan(client)
    place = _place_in_line(client)
    held_sections = locks.held_by(client)
    if not is_stale:
        facts += silence_noticed_by(client) + _fate_of_silent_session(client)
    if place and not held_sections and client.state is KeeperState.CONNECTED:
        facts.append(Chip(_place_in_words(place)))
    facts += _reason_of_refusal(client) or outdated_basis(client)
    facts += recipes.facts_of(client) + _nodes_lost_by_closing(client) + _reason_of_deletion(client)
    if client.session and client.state is KeeperState.CONNECTED and not is_stale:
        facts.append(Chip(tr("session {session}", session=client.session), topic="session"))
    if held_sections and locks.is_lock(held_sections[0]):
        return Standing("leader", "red" if is_stale else "green", tuple(facts))
    if recipes.acts_as_master(client):
        return Standing("leader", recipes.master_badge(client).tone, tuple(facts))
    return Standing(facts=tuple(facts))


def _loss_in_words(holder: Client) -> str:
    return tr("session is over") if holder.world.is_running(holder.name) else tr("paused, session over")


def _nodes_lost_by_closing(client: Client) -> list[Chip]:
    """Say that a client has taken its ephemeral nodes with it, because the tree soon shows no trace of them."""
    if client.state is not KeeperState.CLOSED or not client.session or client.ephemeral_paths():
        return []
    for entry in client.world.server_history(most=None):
        ends_session = entry.before.is_open(client.session) and entry.after.has_ended(client.session)
        if ends_session and any(node.owner == client.session for node in entry.before.nodes):
            return [Chip(tr("ephemeral nodes gone"))]
    return []


def _reason_of_deletion(client: Client) -> list[Chip]:
    """Why a client could delete a restricted node."""
    for entry in client.world.server_history(most=1):
        paths = {node.path for node in entry.after.nodes}
        deleted = [node for node in entry.before.nodes if node.path not in paths]
        sender, request = entry.received
        if sender == client.name and isinstance(request, m.Delete) and any(not node.is_open for node in deleted):
            return [Chip(tr("the parent allows it"), "green")]
    return []


def _wait_for_own_orphan(client: Client) -> list[Chip]:
    """A restarted client stands in a lock's line behind the node that it had before its crash."""
    server = client.world.server
    old_sessions = set(client.world.sessions_of(client.name)) - {client.session}
    for path in client.ephemeral_paths():
        if any(node.owner in old_sessions for node in locks.line_of(parent_of(path), server)):
            return [stake(tr("behind its old ticket"))]
    return []


def _fate_of_silent_session(client: Client) -> list[Chip]:
    """When the server will end the session of a client that is down, paused or cut off, or that it has done so."""
    world = client.world
    is_heard = world.is_running(client.name) and not world.simulated.network.is_cut((client.name, SERVER))
    sessions = world.sessions_of(client.name)
    if is_heard or not sessions:
        return []
    if world.server.has_ended(sessions[-1]):
        return [stake(tr("session is over"))]
    deadline = deadlines_of(world).get(sessions[-1])
    if deadline is None:
        return []
    countdown = tr("session ends in {seconds} s", seconds=ceil(deadline - world.now))
    has_orphan = not client.is_up and any(node.owner == sessions[-1] for node in world.server.nodes)
    return [stake(countdown, "expiry") if has_orphan else Chip(countdown, "amber", topic="expiry")]


def _reason_of_refusal(client: Client) -> list[Chip]:
    """Why the last request of a client was refused, as long as its badge says that it was."""
    calls = answered_calls(client)
    if client.has_recipe or _urgent_badge(client) or not calls or not _is_rejection(calls[-1]):
        return []
    error = calls[-1].error
    brief_reasons = {
        "NODEEXISTS": tr("node already exists"),
        "BADVERSION": tr("wrong version"),
        "NOAUTH": tr("no permission"),
        "NOCHILDRENFOREPHEMERALS": tr("parent is ephemeral"),
        "SESSIONEXPIRED": tr("session is over"),
        "BADARGUMENTS": tr("invalid request"),
        "INVALIDACL": tr("invalid request"),
    }
    return [Chip(brief_reasons.get(error, reason(error)), "red")]


def _is_rejection(call: AnsweredCall) -> bool:
    """Whether a call has failed. That a node is not found is an ordinary answer."""
    is_not_found = isinstance(call.answer, m.Refused) and call.answer.error == "NONODE"
    return bool(call.error) and not is_not_found


def _place_in_line(client: Client) -> int:
    """The place of a client's node in the line for a lock, in which the holder is the first. 0 if it has none."""
    own_paths = [path for path in client.ephemeral_paths() if locks.CONTENDER.search(path)]
    if len(own_paths) != 1:
        return 0
    own_path = own_paths[0]
    line = [node.path for node in locks.line_of(parent_of(own_path), client.world.server)]
    return line.index(own_path) + 1


def _place_in_words(place: int) -> str:
    ordinals = {1: tr("first in line"), 2: tr("second in line"), 3: tr("third in line"), 4: tr("fourth in line")}
    return ordinals.get(place) or tr("number {place} in line", place=place)


def _client_badge(client: Client) -> Chip:
    """The status label of a client that is up."""
    return _urgent_badge(client) or (_waiting_badge(client) if client.has_recipe else _last_answer_badge(client))


def _urgent_badge(client: Client) -> Chip | None:
    """A label that matters more than a client's wait or its last answer. The first case is the most important."""
    is_well = client.state is KeeperState.CONNECTED and not client.ended.startswith("raised")
    if is_well and (progress := recipes.progress_of(client)):
        return progress
    held_sections = locks.held_by(client)
    if held_sections:
        return _holder_badge(client, held_sections)
    in_flight = client.world.in_flight
    writes_to_store = any(sender == client.name and isinstance(message, m.Write) for sender, _, message in in_flight)
    if writes_to_store:
        return Chip(tr("writes"))
    if client.ended and client.state is not KeeperState.EXPIRED_SESSION:
        return _ended_badge(client)
    if _has_stepped_down(client):
        return Chip(tr("no longer master"), "amber")
    if client.state is not KeeperState.CONNECTED:
        return connection_chip(client.state)
    if not client.has_recipe and _has_just_lost_a_call(client):
        return Chip(tr("earlier reply missing"), "amber")
    if _is_just_woken(client):
        return Chip(tr("woken"), "amber")
    return None


def _is_just_woken(client: Client) -> bool:
    """Whether the last thing that a client has heard is a notification. A recipe that was busy has not been woken."""
    for entry in reversed(client.history_without_pings()):
        if entry.before.state is KeeperState.CONNECTED and isinstance(entry.received, m.Event | m.Reply | m.Refused):
            was_busy = client.has_recipe and bool(entry.before.pending)
            return isinstance(entry.received, m.Event) and not was_busy
    return False


def _has_stepped_down(client: Client) -> bool:
    """Whether a client was the master until it lost its connection, and is still without one."""
    if client.state is not KeeperState.CONNECTING or locks.is_election(client.view.holds):
        return False
    for entry in reversed(client.history(most=None)):
        if entry.before.state is KeeperState.CONNECTED:
            return locks.is_election(entry.before.holds)
    return False


def _holder_badge(client: Client, held: tuple[str, ...]) -> Chip:
    """The status label of a client that believes it is in the critical sections `held`.

    If its session has ended, it has really lost its lock. Once it can know that, it is an old holder.
    """
    is_master = locks.is_election(held)
    if locks.is_stale_holder(client):
        has_closed_session = client.state is KeeperState.CLOSED or client.session in client.world.closed_sessions()
        if client.state is not KeeperState.EXPIRED_SESSION and not has_closed_session:
            return Chip(tr("thinks it is master") if is_master else tr("thinks it is holder"), "red")
        return Chip(tr("old master") if is_master else tr("old holder"), "red")
    if not locks.is_lock(held[0]):
        return Chip(tr("at work"), "green")
    if not client.world.is_running(client.name):
        return Chip(tr("master, but paused") if is_master else tr("holder, but paused"), "green")
    return Chip(tr("master") if is_master else tr("holds the lock"), "green")


def _ended_badge(client: Client) -> Chip:
    """The status label of a client whose recipe has returned or has raised an error."""
    if client.ended.startswith("raised"):
        return Chip(tr("failed"), "red")
    if result := recipes.result_of(client):
        return result
    if locks.has_released_lock(client):
        return Chip(tr("released the lock"), "grey")
    return Chip(tr("has left") if locks.has_left_election(client) else tr("finished"), "grey")


def _has_just_lost_a_call(client: Client) -> bool:
    """Whether a call has failed with the client's connection, and no answer or notification has come since."""
    for entry in reversed(client.history(most=None)):
        if any(isinstance(event, CallsLost) for event in entry.outcome.events):
            return True
        if isinstance(entry.received, m.Event | m.Reply | m.Refused):
            return False
    return False


def _waiting_badge(client: Client) -> Chip:
    """The status label of a recipe that waits for a watch to fire, or has just read a node. Otherwise it is empty.

    If all watched ephemeral nodes belong to one other client, the label names that client: "waits for c1".
    """
    world = client.world
    server = world.server
    watched_paths = {path for path, watcher in (*server.data_watches, *server.child_watches) if watcher == client.name}
    owners = set()
    for node in server.nodes:
        if node.owner and node.path in watched_paths and not _belongs_to_old_session(world, node):
            owners.add(server.client_of(node.owner))
    if len(owners) == 1:
        owner = owners.pop()
        if owner not in (client.name, world.graders_client()):
            return Chip(tr("waits for {node}", node=owner), "amber")
        if _is_behind_own_ticket(client, watched_paths):
            return Chip(tr("waits for itself"), "red")

    data = _data_just_read(client)
    has_watches = bool(watched_paths or client.view.watches)
    if has_watches and not client.view.pending:
        return Chip(tr("waits with {data}", data=data) if data else tr("waits"), "amber")
    if _place_in_line(client):
        wants_to_lead = locks.is_election(client.ephemeral_paths())
        return Chip(tr("wants to be master") if wants_to_lead else tr("wants the lock"))
    return Chip(tr("has read {data}", data=data)) if data else Chip()


def _is_behind_own_ticket(client: Client, watched_paths: set[str]) -> bool:
    """Whether a client does nothing but watch one of its tickets that is ahead of its last one."""
    tickets = sorted(filter(locks.CONTENDER.search, client.ephemeral_paths()), key=key_of)
    return not client.view.pending and not watched_paths.isdisjoint(tickets[:-1])


def _data_just_read(client: Client) -> str:
    """The short value that a client's job has just read, if any. The story of a step often turns on it."""
    copy = current_copy(client) if client.world.has_workload else None
    if copy is None or copy.is_written or not 0 < len(copy.data) <= LONGEST_DATA:
        return ""
    return quoted(copy.data)


def _last_answer_badge(client: Client) -> Chip:
    """The status label of a client that obeys commands: what it has learned from its last answer."""
    calls = answered_calls(client)
    if not calls:
        return Chip()
    request, answer = calls[-1]
    if calls[-1].error:
        return Chip(tr("rejected"), "red") if _is_rejection(calls[-1]) else Chip(tr("not found"), "grey")
    if isinstance(answer, m.Reply) and is_list(answer):
        return _list_badge(answer.value)
    if summary := recipes.values_read(client) or _nodes_created(calls):
        return Chip(summary)
    copy = current_copy(client)
    if copy and copy.is_written:
        return Chip(tr("wrote {data}", data=quoted(copy.data)))
    if copy:
        return Chip(tr("has read {data}", data=quoted(copy.data)) if copy.data else tr("has read: empty"))
    if isinstance(request, m.Delete):
        return Chip(tr("deleted the node"))
    if isinstance(request, m.Exists) and request.watch:
        return _waiting_badge(client)
    return Chip()


def _nodes_created(calls: Sequence[AnsweredCall]) -> str:
    """Count the nodes that the last of these calls have created in a row. Empty unless there are several."""
    creations = list(takewhile(lambda call: isinstance(call.request, m.Create) and not call.error, reversed(calls)))
    return tr("created {count} nodes", count=len(creations)) if len(creations) > 1 else ""


def _list_badge(names: Sequence[str]) -> Chip:
    """The status label of a client that has just read the children of a node."""
    if not names:
        return Chip(tr("sees none"))
    listed = tr(", ").join(map(repr, names))
    if len(listed) <= LONGEST_LIST:
        return Chip(tr("sees {names}", names=listed))
    return Chip(tr("has the list"))


def _store_badge(world: ZooKeeperWorld) -> Chip:
    """What the store holds, or that it has just refused a write. Empty while it is down, or before its first write."""
    store = world.up.get(STORE)
    if not isinstance(store, Store) or store.newest < 0:  # `newest` is the highest fencing token so far, or -1
        return Chip()
    if _is_store_rejecting(world):
        return Chip(tr("rejects the write"), "red")
    return Chip(tr("stores {data}", data=quoted(store.text.encode())))


def _is_store_rejecting(world: ZooKeeperWorld) -> bool:
    return any(flying.message == m.Written(accepted=False) for flying in world.in_flight)


def _store_facts(world: ZooKeeperWorld, store: Store) -> tuple[Chip, ...]:
    """What has become of an old holder's write, or the number with which the store keeps such writes out."""
    if store.overwritten:
        return (stake(tr("newer data is lost")),)
    has_token = store.fenced and store.newest >= 0
    return (Chip(tr("highest ticket seen: {token}", token=store.newest)),) if has_token else ()


def _thought(world: ZooKeeperWorld) -> Thought | None:
    """Why a client has just taken a lock, why one has given up its connection, or why a node or watch is gone."""
    clients = [client for client in world.clients if client.is_up]
    for client in filter(_has_just_found_itself_first, clients):
        held_locks = locks.held_by(client)
        if locks.is_election(held_locks):
            return Thought(client.name, tr("My ticket has the lowest number, so I am the master."))
        if held_locks:
            return Thought(client.name, tr("My ticket has the lowest number, so the lock is mine."))
    for client in filter(silence_noticed_by, clients):
        if world.server.has_ended(client.session):  # The expiry is the later news.
            continue
        if _has_stepped_down(client):
            return Thought(client.name, tr("zk has been silent for too long, so I stop acting as master."))
        return thought_about_silence(client)
    return _thought_about_expiry(world) or _thought_about_dropped_watch(world)


def _thought_about_dropped_watch(world: ZooKeeperWorld) -> Thought | None:
    """Why the server has just dropped the watch of a client whose session lives on."""
    for entry in world.server_history(most=1):
        for _path, watcher in (*entry.before.data_watches, *entry.before.child_watches):
            has_just_left = entry.before.is_connected(watcher) and not entry.after.is_connected(watcher)
            if has_just_left and watcher in world.up and entry.after.is_open(Client(world, watcher).session):
                return Thought(SERVER, tr("{node}'s connection is gone, so I drop its watch.", node=watcher))
    return None


def _thought_about_expiry(world: ZooKeeperWorld) -> Thought | None:
    """Why the server has just deleted a node that nobody asked it to delete."""
    for entry in world.server_history(most=1):
        for event in entry.outcome.events:
            if not isinstance(event, SessionExpired) or event.client == world.graders_client():
                continue
            owned = [node.path for node in entry.before.nodes if node.owner == event.session]
            is_any_kept = any(node.owner == event.session for node in entry.after.nodes)  # by a faulty server
            if not owned or is_any_kept:
                continue
            is_old = event.session != max(world.sessions_of(event.client), default=event.session)
            is_ticket = len(owned) == 1 and _is_drawn_as_ticket(world, owned[0])
            if is_old and is_ticket:
                text = tr("{node}'s old session has expired, so I delete its old ticket.", node=event.client)
            elif is_ticket:
                text = tr("{node}'s session has expired, so I delete its ticket.", node=event.client)
            elif is_old:
                text = tr("{node}'s old session has expired, so I delete what it owned.", node=event.client)
            else:
                text = tr("{node}'s session has expired, so I delete what it owned.", node=event.client)
            return Thought(SERVER, text)
    return None


def _has_just_found_itself_first(client: Client) -> bool:
    """Whether a client's last answer is a list in which its node comes first, and the server is still listing."""
    requests = [entry.received.message for entry in client.world.server_history(most=1)]
    if not any(isinstance(request, m.GetChildren) for request in requests):
        return False
    match answered_calls(client)[-1:]:
        case [(m.GetChildren(path=lock), m.Reply(names))] if names and not any(locks.READER in name for name in names):
            first = min(map(str, names), key=lambda name: name[-DIGITS:])
            return _place_in_line(client) == 1 and f"{lock}/{first}" in client.ephemeral_paths()
    return False


# -- the note below the tree -------------------------------------------------------------------------------------------


def _note(world: ZooKeeperWorld) -> Chip:
    """The one line of explanation below the tree. If several cases apply, the first is the most important."""
    if SERVER not in world.up:
        if world.cast.parameters.get("bare"):  # a run of the model checker, which simulates no disk
            return Chip(tr("This run has no disk. A real server would keep its nodes in a crash."), "amber")
        return Chip(tr("The server is down. This tree is what its disk holds."), "grey")
    for client in world.clients:
        if locks.is_stale_holder(client):
            return Chip(_stale_holder_warning(client), "grey")
    node_count = len(world.server.nodes)
    if node_count > MOST_NODES:
        return Chip(tr("The first {count} of {all} nodes.", count=MOST_NODES, all=node_count), "grey")
    remark = _late_pause_remark(world) or _simplification_remark(world) or _notification_count_remark(world)
    return Chip(remark, "grey") if remark else Chip()


def _stale_holder_warning(client: Client) -> str:
    """Explain why a client is drawn as a holder, although its session has ended."""
    name = client.name
    if client.state is KeeperState.CLOSED or client.session in client.world.closed_sessions():
        return tr("{node} has closed its session, but its program runs on.", node=name)
    if client.state is KeeperState.EXPIRED_SESSION:
        return tr("{node} was told that its session has expired, but its program runs on.", node=name)
    if locks.is_election(locks.held_by(client)):
        return tr("{node} thinks it is the master, but its session has expired.", node=name)
    return tr("{node} has lost its session and the lock, but doesn't know it.", node=name)


def _late_pause_remark(world: ZooKeeperWorld) -> str:
    """A remark for a paused or crashed lock holder whose Delete is already in flight. Empty if there is none.

    A reader who has paused the holder expects it to keep the lock, so we explain why the lock will move on anyway.
    """
    for sender, _, message in world.in_flight:
        if not isinstance(message, m.Delete) or world.is_running(sender):
            continue
        if parent_of(message.path) in locks.held_by(Client(world, sender)):
            return tr("{node} has already sent a Delete for its node.", node=sender)
    return ""


def _simplification_remark(world: ZooKeeperWorld) -> str:
    """Say how this run differs from a real one, if that explains what the reader sees."""
    expires_at_will = world.server_process is not None and world.server_process.expires_at_will
    if world.server.expired and expires_at_will:
        return tr("This run has no clocks or pings, so even a healthy session can expire.")
    running_clients = [client.name for client in world.clients if world.is_running(client.name)]
    is_some_client_cut_off = not all(world.hears_server(name) for name in running_clients)
    has_no_clocks = world.cast.parameters.get("bare")  # a "bare" cast is simplified for the model checker
    if has_no_clocks and is_some_client_cut_off:
        return tr("In this run no client hangs up. A real one would, before its session expires.")
    graders_client = world.graders_client()
    if graders_client:
        return tr("{node} makes the requests of all other clients, under their names.", node=graders_client)
    return ""


def _notification_count_remark(world: ZooKeeperWorld) -> str:
    """Count the notifications, so that a reader can compare a lock that wakes the herd with one that does not."""
    count = world.notifications_sent()
    if not count:
        return ""
    if world.has_server_restarted():
        return tr("Events since the server's restart: {count}", count=count)
    return tr("Events so far: {count}", count=count)
