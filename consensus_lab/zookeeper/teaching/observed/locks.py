"""Works out which locks a client believes it holds, so that the board can mark the holder.

Neither the server nor the client can report this, because a lock is only a convention about nodes. We have three
sources, and use the first that applies:

1. Most recipes declare their critical sections, by calling `enter` and `leave`.
2. A client that only obeys commands holds a lock if it has created an ephemeral node with a name such as /lock.
3. A recipe that writes to the store declares no section. It holds a lock if a list of children has shown it first.
"""

import re
from collections.abc import Iterable

from consensus_lab.zookeeper.client.states import KeeperState
from consensus_lab.zookeeper.recipes.exactly_once import DIGITS
from consensus_lab.zookeeper.teaching.observed.reading import Client
from consensus_lab.zookeeper.teaching.simulation import messages as m
from consensus_lab.zookeeper.teaching.simulation.cast import STORE
from consensus_lab.zookeeper.teaching.simulation.events import SessionExpired
from consensus_lab.zookeeper.teaching.simulation.live_server import ServerView, Znode
from consensus_lab.zookeeper.wire.paths import parent_of

CONTENDER = re.compile(r"__r?lock__\d+$")
"""The end of the name of a node that stands in line for a lock, as in ``/lock/c1__lock__0000000003``."""
READER = "__rlock__"
"""The part of such a name that marks a client who only wants to read."""
SINGLE_NODE_LOCKS = ("/lock", "/master", "/leader")
"""An ephemeral node with such a name is a lock by itself."""
ELECTION_NAME = re.compile("elect|leader|master")
"""A critical section with one of these words in its name is that of a master."""
ENTRIES_AFTER_SECTION = 4
"""To find a critical section that a client has just left, we look at this many of its latest messages."""


def is_lock(section: str) -> bool:
    """Whether a critical section is named after a lock's path, such as "/lock", and not after some other work."""
    return section.startswith("/")


def is_election(sections: Iterable[str]) -> bool:
    """Whether one of these critical sections means being the master, such as "/election".

    An election uses the same znodes as a lock, so we can tell them apart only by their names.
    """
    return any(ELECTION_NAME.search(section.lower()) for section in sections)


def held_by(client: Client) -> tuple[str, ...]:
    """The paths of the locks that a client believes it holds, or else the names of its other critical sections."""
    sections = declared_sections(client)  # those that its recipe has announced by calling `enter`
    if sections:
        return _locks_of_sections(client, sections)
    if not client.has_recipe:
        # The client only obeys typed commands. It holds a lock if it owns an ephemeral node such as /lock.
        own_paths = client.ephemeral_paths() or _nodes_lost_unnoticed(client)
        return tuple(path for path in own_paths if path.endswith(SINGLE_NODE_LOCKS))
    # Some runs have a node STORE, the resource that the lock protects. A recipe that writes to it never calls `enter`,
    # so we read the lists of children that the client has been sent.
    may_write_to_store = STORE in client.world.cast.processes and not client.ended
    if may_write_to_store and client.state is not KeeperState.EXPIRED_SESSION:
        return _lock_granted_by_list(client)
    return ()


def is_stale_holder(client: Client) -> bool:
    """Whether a client believes it holds a lock, although the server has ended its session."""
    return client.world.server.has_ended(client.session) and any(map(is_lock, held_by(client)))


def has_left_election(client: Client) -> bool:
    """Whether the last node that a client has deleted was its node in an election.

    The board then says "has left" instead of "finished". A master's program also returns normally when it is
    interrupted, so we cannot know that it has finished its work.
    """
    deleted_paths = client.deleted_paths(most=None)
    if not deleted_paths:
        return False
    last_path = deleted_paths[-1]
    return CONTENDER.search(last_path) is not None and is_election([parent_of(last_path)])


def has_released_lock(client: Client) -> bool:
    """Whether the last node that a client has deleted was its node in the line for a lock that it has held."""
    deleted_paths = client.deleted_paths(most=None)
    if not deleted_paths or not CONTENDER.search(deleted_paths[-1]) or has_left_election(client):
        return False
    # A recipe that declares no critical section shows that it holds the lock by writing to the store.
    return any(entry.after.holds or isinstance(entry.received, m.Written) for entry in client.history(most=None))


def line_of(lock: str, server: ServerView) -> list[Znode]:
    """The nodes that stand in line for the lock with this path, beginning with the first."""
    nodes = [node for node in server.nodes if parent_of(node.path) == lock and CONTENDER.search(node.path)]
    return sorted(nodes, key=lambda node: node.path[-DIGITS:])


def is_turn_of(path: str, server: ServerView) -> bool:
    """Whether this node gives its owner a lock: it is first in line, or it is a reader with only readers ahead."""
    line = [node.path for node in line_of(parent_of(path), server)]
    if path not in line:
        return False
    ahead = line[: line.index(path)]
    return all(READER in path and READER in other for other in ahead)


# -- sections that a recipe declares -----------------------------------------------------------------------------------


def declared_sections(client: Client) -> tuple[str, ...]:
    """The names of the critical sections that a client's recipe has announced by calling `enter`.

    A client that has just left the section of a lock still holds that lock until the server has deleted its node. So we
    also return a section that the client has left in its last few steps, if that Delete is still on its way.
    """
    if client.view.holds:  # the sections that it is in right now
        return client.view.holds
    locks_being_released = _locks_being_released(client)
    sections: list[str] = []
    for entry in reversed(client.history(ENTRIES_AFTER_SECTION)):
        if entry.after.state is not KeeperState.CONNECTED:
            break
        may_have_left_section = isinstance(entry.received, m.Turn | m.Slept)  # these end the wait inside a section
        if may_have_left_section:
            sections += [section for section in entry.before.holds if section in locks_being_released]
    return tuple(sections)


def _locks_being_released(client: Client) -> set[str]:
    """The paths of the locks, such as "/lock", whose ephemeral child this client has asked the server to delete.

    Only children that still exist count: the Delete has not been carried out yet.
    """
    paths_being_deleted = {call.removeprefix("delete ") for call in client.view.pending}
    nodes = client.world.server.nodes
    return {parent_of(node.path) for node in nodes if node.owner and node.path in paths_being_deleted}


def _locks_of_sections(client: Client, sections: tuple[str, ...]) -> tuple[str, ...]:
    """The paths of the locks that protect these critical sections of a client.

    If we find no lock, we return the names of the sections themselves, as long as the client's recipe runs.
    """
    locks = [section for section in sections if is_lock(section)]
    if not locks:
        # No section is named after a lock's path. So we take the locks in whose queues the client has a node.
        locks = [parent_of(path) for path in client.ephemeral_paths() if CONTENDER.search(path)]
    if locks:
        return tuple(locks)
    return () if client.ended else sections


# -- locks that are read from the server's answers ---------------------------------------------------------------------


def _nodes_lost_unnoticed(client: Client) -> list[str]:
    """The nodes that a client still believes it owns, because it has not noticed that its session has expired."""
    world = client.world
    # A client that is disconnected, or has closed its session itself, is under no such illusion.
    if client.state is not KeeperState.CONNECTED or client.session in world.closed_sessions():
        return []
    lost_paths = []
    for entry in world.server_history(most=None):
        expired_sessions = [event.session for event in entry.outcome.events if isinstance(event, SessionExpired)]
        if client.session in expired_sessions:
            lost_paths += [node.path for node in entry.before.nodes if node.owner == client.session]

    # The client knows only of those nodes whose creation the server has confirmed, with a Reply that holds the path.
    received = [entry.received for entry in client.history(most=None)]
    results = [message.value for message in received if isinstance(message, m.Reply)]
    return [path for path in lost_paths if path in results]


def _lock_granted_by_list(client: Client) -> tuple[str, ...]:
    """The lock that a client holds according to the last list of children that it was sent, in a tuple of at most one.

    For example, c1 holds /lock if its node has the lowest sequence number among the children of /lock.
    """
    has_node = bool(client.ephemeral_paths())
    # After a crash, c1 calls itself c1-2. The names of its nodes begin with that name.
    own_prefix = f"{client.name}-{client.crashes + 1}__" if client.crashes else f"{client.name}__"
    listed_path = ""  # the path in the client's latest GetChildren request
    lock = ""
    for message in _conversation(client, has_node):
        match message:
            case m.GetChildren():
                listed_path = message.path
            # A reply with a list of children, of which the first is a sequential node.
            case m.Reply((str() as child, *_) as children) if child[-DIGITS:].isdigit():
                # The names end in sequence numbers, as in c1__lock__0000000003. The lowest number is first in line.
                first_in_line = min(map(str, children), key=lambda name: name[-DIGITS:])
                lock = listed_path if first_in_line.startswith(own_prefix) else ""
            case m.Delete() if not has_node:
                lock = ""  # the client has released it
    return (lock,) if lock else ()


def _conversation(client: Client, has_node: bool) -> list[object]:
    """The latest messages that a client has received and sent, in order, followed by those on their way to it.

    `has_node` says whether the client still owns an ephemeral node at the server.
    """
    messages: list[object] = []
    for entry in client.history_without_pings():
        messages.append(entry.received)
        messages += entry.outcome.sent
    # A client that has lost both its node and its connection will never read what is still on its way.
    if has_node or client.state is KeeperState.CONNECTED:
        messages += client.incoming()
    return messages
