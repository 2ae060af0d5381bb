"""What is at stake for a client: a lost update, a stale copy, a node that it does not know of, or needless wake-ups.

No node of the run can see these. We find them by comparing what a client has been told with what the server has done.
"""

from collections import Counter
from itertools import pairwise

from consensus_lab.kernel import View
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Chip
from consensus_lab.zookeeper.client.states import EventType
from consensus_lab.zookeeper.teaching.observed import locks
from consensus_lab.zookeeper.teaching.observed.answers import Copy, answered_calls, copies_in, current_copy
from consensus_lab.zookeeper.teaching.observed.reading import Client, quoted
from consensus_lab.zookeeper.teaching.observed.received_calls import calls_in
from consensus_lab.zookeeper.teaching.simulation import messages as m
from consensus_lab.zookeeper.teaching.simulation.events import CallsLost, WatchesRestored, WatchFired

STALE = "stale"
"""The topic of a client's outdated copy. Most copies go stale without harm, so a story has to ask for it."""
WAKE_UPS = "wake-ups"
"""The topic of the remarks on wake-ups that only serve to compare a lock with the herd effect."""


def stake(text: str, topic: str = "") -> Chip:
    """A fact in the look that the board reserves for what is at stake."""
    return Chip(text, "red", "dashed", topic=topic)


def stakes_of(client: Client) -> list[Chip]:
    """The most serious thing that has gone wrong for a client, in a list of at most one."""
    if client.has_recipe:
        return _unconfirmed_node(client) or _herd_effect(client)
    return _unconfirmed_node(client) or _lost_update(client) or _stale_copy(client) or _lost_race(client)


def plain_witness(view: View, invariant_name: str) -> str:
    """Describe a stale write without the numbers of the locks, which a story has not shown yet."""
    return tr("an old holder of the lock overwrote newer data") if invariant_name == "FENCED" else ""


# -- data --------------------------------------------------------------------------------------------------------------


def _lost_update(client: Client) -> list[Chip]:
    """The client's last write has come between another client's read and its write, which has replaced it unseen."""
    own_writes = [copy for copy in copies_in(answered_calls(client)) if copy.is_written]
    if not own_writes:
        return []
    own = own_writes[-1]
    for other in client.world.clients:
        copies = [copy for copy in copies_in(answered_calls(other)) if _is_same_node(copy, own)]
        for earlier, later in pairwise(copies):
            is_update = later.is_written and not earlier.is_written
            if is_update and earlier.stat.version < own.stat.version < later.stat.version:
                return [stake(tr("overwritten by {node}", node=other.name))]
    return []


def outdated_basis(client: Client) -> list[Chip]:
    """What a client had read before its last write, if another write has come in between."""
    match copies_in(answered_calls(client))[-2:]:
        case [read, written] if written.is_written and not read.is_written and _is_same_node(read, written):
            if read.data and written.stat.version > read.stat.version + 1:
                return [Chip(tr("had read the old {data}", data=quoted(read.data)), "amber", topic=STALE)]
    return []


def _is_same_node(one: Copy, other: Copy) -> bool:
    """A node that is deleted and created again has the same path, but counts its versions anew."""
    return one.path == other.path and one.stat.czxid == other.stat.czxid


def _stale_copy(client: Client) -> list[Chip]:
    """The node that the client has last read has other data by now."""
    copy = current_copy(client)
    server = client.world.server
    if copy is None or copy.is_written:
        return []
    if not any(node.path == copy.path and node.data != copy.data for node in server.nodes):
        return []
    # A watch that was in place during the change has fired. So one that never has was set too late.
    is_watching = (copy.path, client.name) in server.data_watches
    if is_watching and not _was_ever_notified(client, copy.path):
        return [stake(tr("missed the change"), STALE)]
    return [stake(tr("its copy is outdated"), STALE)]


def _was_ever_notified(client: Client, path: str) -> bool:
    """Whether a notification about this node has reached the client, or may be on its way."""
    messages = (*client.recently_read(m.Event), *client.incoming(), *client.world.held_messages())
    return any(isinstance(message, m.Event) and message.path == path for message in messages)


def missed_nodes(client: Client) -> list[Chip]:
    """A node that the client waits for came and went while it was away, so restoring its watch has told it nothing."""
    existed_while_away: set[str] = set()
    missed: set[str] = set()
    for entry in client.world.server_history(most=None):
        paths = {node.path for node in entry.after.nodes}
        if not entry.after.is_connected(client.name):
            if entry.before.is_connected(client.name):
                existed_while_away = set()
            existed_while_away |= paths
        for event in entry.outcome.events:
            if isinstance(event, WatchesRestored) and event.client == client.name:
                missed |= existed_while_away.intersection(event.request.exist)
        missed -= paths
    return [stake(tr("missed {path}", path=min(missed)))] if missed else []


# -- lost replies ------------------------------------------------------------------------------------------------------


def _unconfirmed_node(client: Client) -> list[Chip]:
    """The server has created a node whose reply was lost. The client has not looked since, or has created another."""
    entries = client.history(most=None)
    has_lost_calls = any(isinstance(event, CallsLost) for entry in entries for event in entry.outcome.events)
    if not has_lost_calls or client.crashes:
        return []
    world = client.world
    paths = {node.path for node in world.server.nodes}
    answers_read = [call.answer for call in answered_calls(client)]
    answers_not_lost = [*answers_read, *client.incoming(), *world.held_messages()]
    calls = [call for call in calls_in(world.server_history(most=None)) if call.client == client.name]
    creations = [call for call in calls if isinstance(call.request, m.Create) and isinstance(call.answer, m.Reply)]
    creations = [call for call in creations if call.answer.value in paths]
    for lost in creations:
        if lost.answer in answers_not_lost:
            continue
        later_calls = [call for call in calls if call.received_at > lost.received_at]
        if any(call.request == lost.request and call in creations for call in later_calls):
            return [stake(tr("created a duplicate"))]
        if not any(call.answer in answers_read for call in later_calls):
            return [stake(tr("unaware that it worked"))]
    return []


# -- needless wake-ups -------------------------------------------------------------------------------------------------


def _herd_effect(client: Client) -> list[Chip]:
    """How often a client has woken for nothing. That is left out while it is the client's turn to hold the lock."""
    if any(locks.is_turn_of(path, client.world.server) for path in client.ephemeral_paths()):
        return []
    count = _needless_wake_ups(client)
    topic = "" if client.ephemeral_paths() else WAKE_UPS  # Nothing is at stake for one that has left the line.
    if count == 1:
        return [stake(tr("1 needless wake-up"), topic)]
    if count:
        return [stake(tr("{count} needless wake-ups", count=count), topic)]
    return [Chip(tr("not woken"), "green", topic=WAKE_UPS)] if _is_left_asleep(client) else []


def _is_left_asleep(client: Client) -> bool:
    """Whether a client stands in a lock's line, and the server has just woken only others."""
    events = [event for entry in client.world.server_history(most=1) for event in entry.outcome.events]
    woken = {event.client for event in events if isinstance(event, WatchFired)}
    is_in_line = any(map(locks.CONTENDER.search, client.ephemeral_paths()))
    return is_in_line and bool(woken) and client.name not in woken


def _needless_wake_ups(client: Client) -> int:
    """How many notifications have told a client of a change in a lock's line that did not bring its turn."""
    needless: Counter[m.Event] = Counter()
    for entry in client.world.server_history(most=None):
        for event in entry.outcome.events:
            if not isinstance(event, WatchFired) or event.client != client.name:
                continue
            # After a reconnect, a watch fires for an earlier change, which this entry does not show.
            if event.notification.type is not EventType.CHILD or entry.before.nodes == entry.after.nodes:
                continue
            line = locks.line_of(event.notification.path, entry.before)
            for path in (node.path for node in line if node.owner == client.session):
                brings_turn = locks.is_turn_of(path, entry.after) and not locks.is_turn_of(path, entry.before)
                if not brings_turn:
                    needless[event.notification] += 1
    received = Counter(entry.received for entry in client.history(most=None) if isinstance(entry.received, m.Event))
    return (needless & received).total()


def _lost_race(client: Client) -> list[Chip]:
    """The client was woken because a lock had become free, but another client has created the lock's node first."""
    match client.recently_read(m.Event, m.Reply, m.Refused)[-2:]:
        case [m.Event(type=EventType.DELETED, path=path), m.Refused(error="NODEEXISTS")] if path.endswith("/lock"):
            return [stake(tr("woke for nothing"))]
    return []
