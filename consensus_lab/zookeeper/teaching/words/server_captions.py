"""Puts the events of the server into words. Each type of event gets its words in one function.

A function returns or yields clauses, which `captions` turns into sentences. Some take all events of their type in a
round, so that one clause can name several clients.
"""

from collections import Counter
from collections.abc import Iterator, Sequence

from consensus_lab.kernel import Address, Disconnected
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.facts import Names
from consensus_lab.zookeeper.teaching.observed.reading import sorted_names
from consensus_lab.zookeeper.teaching.observed.rounds import Round
from consensus_lab.zookeeper.teaching.simulation import messages as m
from consensus_lab.zookeeper.teaching.simulation.cast import SERVER
from consensus_lab.zookeeper.teaching.simulation.events import (
    ExpiryQueued,
    LoginHandled,
    SessionExpired,
    SnapshotTaken,
    WatchesRestored,
    WatchFired,
)

# -- the timeouts of sessions ------------------------------------------------------------------------------------------


def timeout_clauses(round_: Round) -> Iterator[str]:
    """Say which sessions have expired in a round, and which have narrowly escaped that."""
    events = round_.server_events()
    expiries = [event for event in events if isinstance(event, SessionExpired)]
    # We mention an expiry only in the round that shows its cause: a timer of the server, or a report from its disk.
    shows_the_cause = bool(round_.receivers_of(m.Expire, m.ServerTick, m.OnDisk))
    if expiries and shows_the_cause:
        yield _sessions_expired(round_, expiries)
    elif any(isinstance(event, ExpiryQueued) for event in events):  # Prep and Sync are request processors
        yield tr("a session times out, and Prep passes its end on to Sync")

    spared_clients = _clients_spared(round_)
    if spared_clients:
        yield tr("the server, which was paused, hears from {who} before noticing the timeout", who=spared_clients)


def _sessions_expired(round_: Round, expiries: Sequence[SessionExpired]) -> str:
    """Say whose sessions expire, and that their ephemeral nodes are deleted with them."""
    # A client that has restarted has left its session behind. "c1's session expires" would suggest that the running
    # c1 is in trouble, so we say "c1's old session expires".
    abandoned = [expiry for expiry in expiries if round_.before.is_abandoned(expiry.session)]
    in_use = [expiry for expiry in expiries if expiry not in abandoned]
    parts = []
    if in_use:
        who = sorted_names(expiry.client for expiry in in_use)
        parts.append(tr("{who}'s session expires" if len(who) == 1 else "the sessions of {who} expire", who=who))
    for client in sorted_names(expiry.client for expiry in abandoned):
        parts.append(tr("{who}'s old session expires", who=client))
    clause = str(Names(parts))  # this joins them with commas and "and"

    expired_sessions = {expiry.session for expiry in expiries}
    kept_paths = [node.path for node in round_.after.server.nodes if node.owner in expired_sessions]
    if kept_paths:  # The server has a faulty part.
        return tr("{told}, but {paths} {paths:stays|stay} in the tree", told=clause, paths=Names(kept_paths))
    deleted_nodes = [node for node in round_.before.server.nodes if node.owner in expired_sessions]
    if len(deleted_nodes) > 1:
        return tr("{told}, so ephemeral nodes are deleted", told=clause)
    if deleted_nodes:
        return tr("{told}, so an ephemeral node is deleted", told=clause)
    return clause


def _clients_spared(round_: Round) -> Names:
    """The clients whose sessions should have expired during a pause of the server, but were renewed in this round.

    When the server resumes, a waiting ping may be handled before the overdue timer of its session. The server cannot
    report this, because it does not know that it was paused. So we look at the simulator's timers.
    """
    renewed_timers = round_.after.timers_renewed_since(round_.before)
    renewed_sessions = [timer.session for timer in renewed_timers if isinstance(timer, m.Expire)]
    renewed_clients = {round_.after.server.client_of(session) for session in renewed_sessions}
    senders = {delivery.sender for delivery in round_.deliveries}
    return sorted_names(renewed_clients & senders)


# -- logins, watches and snapshots -------------------------------------------------------------------------------------


def server_clauses(round_: Round) -> Iterator[str]:
    """Say what the server has done in a round, apart from answering requests and ending sessions."""
    events = round_.server_events()
    for event in events:
        if isinstance(event, WatchesRestored):
            yield _watches_restored(event)
        elif isinstance(event, LoginHandled):
            yield _login_handled(event)
    yield from _watches_fired(round_, [event for event in events if isinstance(event, WatchFired)])
    if any(isinstance(event, SnapshotTaken) for event in events):
        yield tr("the server takes a snapshot")


def _watches_restored(event: WatchesRestored) -> str:
    if event.missed_a_change:
        return tr("{who} sends its watches again, and has missed a change", who=event.client)
    return event.request.arrival(event.client, SERVER)  # the message's own sentence: "c1 watches /a again"


def _login_handled(event: LoginHandled) -> str:
    if event.is_refused:
        return tr("the server rejects {who}'s login, and closes the connection", who=event.client)
    return tr("the server notes the credentials of {who} for this connection", who=event.client)


def _watches_fired(round_: Round, events: Sequence[WatchFired]) -> Iterator[str]:
    """Say whom the notifications of a round wake, and whom they cannot reach."""
    # A notification that still waits for the server's disk has not woken anybody yet.
    held_messages = round_.after.held_messages()
    notified = {event.client for event in events if event.notification not in held_messages}
    woken = sorted_names(client for client in notified if _can_be_notified(round_, client))
    if woken:
        yield tr("ZooKeeper wakes {who}", who=woken)

    # A reader who sees two watches vanish may expect two notifications, so we explain it if there is only one.
    notification_counts = Counter(event.client for event in events)
    double_watchers = [event.client for event in events if event.used_both_watches]
    woken_once = sorted_names(name for name in double_watchers if name in woken and notification_counts[name] == 1)
    if woken_once:
        yield tr("the data watch and the child watch of {who} fire as one", who=woken_once)

    # The server has sent these clients a notification, but they have no working connection.
    unreachable = sorted_names(notified.difference(woken))
    if unreachable:
        yield tr("the {who:event|events} for {who} cannot arrive now", who=unreachable)


def _can_be_notified(round_: Round, client: Address) -> bool:
    """Whether a notification that the server sends now will reach this client and be read."""
    for sender, to, message in round_.after.in_flight:
        if sender == SERVER and to == client and isinstance(message, Disconnected):
            return False  # the connection is already broken, although the client has not noticed yet
    return round_.is_listening(client)
