"""What all servers for tests add to a real server: a few more orders, and a strict reading of zoo.cfg.

An *order* is a command that the test's process sends to a server. A real server only logs a warning about a misspelled
key in zoo.cfg, but in a test nobody would read that.
"""

from collections.abc import Sequence
from dataclasses import replace
from math import inf
from pathlib import Path

from consensus_lab.language.bad_input import BadInput
from consensus_lab.zookeeper.core.settings import Now
from consensus_lab.zookeeper.serve.configuration.config import (
    WITHOUT_EFFECT,
    Config,
    build_config,
    canonical_key,
    check_timeouts,
    spelling_hint,
)
from consensus_lab.zookeeper.serve.configuration.properties import read_properties
from consensus_lab.zookeeper.serve.faults.orders import Orders
from consensus_lab.zookeeper.serve.service import now


def add_test_orders(orders: Orders) -> None:
    """Register the commands that the test's process can send to every server for tests.

    Each command looks up `orders.server` when it runs, because a reset may have replaced the server.
    """

    def spare(grace_periods: Sequence[tuple[int, float]]) -> None:
        """Keep sessions from expiring for a while. Each pair has a session id and a number of seconds."""
        orders.server.service.before_expiry = Grace(orders, grace_periods).postpone_expiries

    def top_nodes() -> list[str]:
        """Return the children of the root that clients have created."""
        children = orders.server.tree.nodes["/"].children or ()
        return [path for path in children if path != "/zookeeper"]

    def has_clients() -> bool:
        """Return whether a client may still be running, because its session is open or has expired without a close."""
        core = orders.server.service.core
        # An open session is known to the tracker of timeouts, to the database, or to both.
        return bool(core.sessions.sessions or core.database.sessions or core.expired_sessions)

    orders.handlers |= {"spare": spare, "top_nodes": top_nodes, "has_clients": has_clients}


class Grace:
    """Keeps sessions from timing out during a slow fault, such as a restart, and for a while after it.

    Otherwise a test could lose its sessions merely because the machine is busy. `grace_periods` has pairs of a session
    id and seconds, which are infinite while the fault is under way. A session loses its grace early if its client is
    heard from after the fault, or is cut off.
    """

    def __init__(self, orders: Orders, grace_periods: Sequence[tuple[int, float]]) -> None:
        self._orders = orders
        self._service = orders.server.service
        self._began = now().elapsed
        self._grace_ends = {session_id: self._began + 1000 * seconds for session_id, seconds in grace_periods}
        # For each session, the expiry time that this class has last given it.
        self._postponed_to: dict[int, int] = {}

    def postpone_expiries(self, time: Now) -> None:
        """Give one more tick to each session that is about to expire, but is still in its grace period.

        The service calls this just before it expires sessions. A session gains only one tick at a time, so that
        `advance_time` can end it just as it would without the grace.
        """
        tracker = self._service.core.sessions
        self._grace_ends = {session_id: end for session_id, end in self._grace_ends.items() if end > time.elapsed}
        for session_id, grace_end in self._grace_ends.items():
            session = tracker.sessions.get(session_id)
            if session is None or session.closing or session.expiry > time.elapsed:
                continue
            # A ping sets the expiry to its own time plus the timeout, so the expiry tells when the client was last
            # heard from. Allow two ticks for rounding, and for a ping that a follower has passed on. This reasoning
            # does not hold for an expiry that was set below.
            last_heard = session.expiry - session.timeout - 2 * tracker.expiry.tick
            expiry_is_from_ping = session.expiry != self._postponed_to.get(session_id)
            fault_is_over = grace_end < inf  # the grace is infinite while the fault is under way
            client_is_back = fault_is_over and expiry_is_from_ping and last_heard > self._began
            if client_is_back or self._orders.switches.keeps_out(session_id):
                continue
            tracker.expiry.update(session, timeout=0, now=time.elapsed)  # it now expires at the next tick
            self._postponed_to[session_id] = session.expiry


def strict_config(path: Path) -> Config:
    """Read the settings, without those of an ensemble. Raises BadInput for any unknown key or invalid value."""
    config = build_config(read_properties(path), flag_properties=())
    # `strangers` describes the keys that the server does not use.
    for description in config.strangers:  # such as "tickTme (zoo.cfg, line 3; did you mean tickTime?)"
        key = description.partition(" (")[0]
        is_known = key in WITHOUT_EFFECT or canonical_key(key) in WITHOUT_EFFECT
        if not is_known:
            raise BadInput(f"{key} is not a key of zoo.cfg{spelling_hint(key)}")
    if config.remarks:
        # A remark describes an invalid value, and then says what a real server would use instead.
        problem = config.remarks[0].partition("; the server uses")[0]
        raise BadInput(problem)
    check_timeouts(config)
    return replace(config, path=path)
