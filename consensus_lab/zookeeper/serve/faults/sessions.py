"""Ends sessions before their time, and lets time pass for sessions, containers and TTL nodes.

Only the wall clock is really moved. The monotonic clock also runs the timeouts between servers, which must not fire,
and the sessions of clients that would have pinged. So the others are made older one by one instead.
"""

from __future__ import annotations

from collections.abc import Container

from consensus_lab.zookeeper.core.sessions import Session
from consensus_lab.zookeeper.serve.faults.reports import LEADING
from consensus_lab.zookeeper.serve.service import now
from consensus_lab.zookeeper.serve.standalone import Standalone


def in_charge_of(server: Standalone) -> list[Session]:
    """The sessions that this server may end: on a leader all, and on a learner the local ones."""
    sessions = server.service.core.sessions.sessions.values() if server.running else ()
    return [session for session in sessions if not session.closing and (session.local or server.mode in LEADING)]


def listed(server: Standalone) -> list[tuple[int, float, list[str]]]:
    """The id, timeout and ephemeral nodes of each session that this server knows."""
    core = server.service.core
    local = {session.id: session.timeout for session in core.sessions.sessions.values() if session.local}
    timeouts = {**core.database.sessions, **local}
    return [(id, timeout / 1000, sorted(core.database.tree.ephemerals.get(id, ()))) for id, timeout in timeouts.items()]


def expire(server: Standalone, id: int) -> None:
    """End a session by the way of any expiry, if this server is in charge of it."""
    if any(session.id == id for session in in_charge_of(server)):
        server.service.core.expire(id, now())
        server.service.end_turn_soon()


def age(server: Standalone, ms: int, alive: Container[int]) -> list[int]:
    """Let this time pass for all sessions but those that are `alive`. Returns those that expire in it.

    A session expires at the end of a tick, and nothing says when in that tick its timeout is over. Here the earliest
    moment counts, so that moving on by a session's timeout always ends it.
    """
    core, time, expired = server.service.core, now(), []
    for session in in_charge_of(server):
        if session.id in alive:
            continue
        left = session.expiry - core.settings.tick_time - time.elapsed - ms
        if left > 0:
            core.sessions.expiry.update(session, left, time.elapsed)
        else:
            core.expire(session.id, time)
            expired.append(session.id)
    server.service.end_turn_soon()
    return expired


def sweep(server: Standalone) -> list[str]:
    """Delete the containers and TTL nodes that are due, without waiting for the next check. Returns their paths."""
    if not server.running or server.mode not in LEADING:
        return []
    core, time = server.service.core, now()
    paths = core.containers.hurry(core.database.tree, time)
    core.tick(time)
    server.service.end_turn_soon()
    return paths
