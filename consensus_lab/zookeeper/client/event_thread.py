"""Calls the watchers of a client: events wait in a queue, and each is given to its watchers, in order.

Apache runs this in its own thread, so that a slow watcher does not delay answers. Here there is no thread: the owner of
the client calls `run` when messages have arrived. (Apache: ClientCnxn.EventThread.)
"""

from __future__ import annotations

import logging
from collections import deque
from collections.abc import Callable, Coroutine, Iterable
from typing import Any, NamedTuple

from consensus_lab.zookeeper.client.states import WatchedEvent
from consensus_lab.zookeeper.client.watch_manager import Watching


class WatcherSetEvent(NamedTuple):
    """An event and its watchers."""

    watchers: tuple[Watching, ...]
    event: WatchedEvent


class EventThread:
    """`default_watchers` hear of every change of the connection.

    A watcher that is an `async def` returns a coroutine. `run_later` takes it, where there is an event loop.
    """

    def __init__(self) -> None:
        self.waiting_events: deque[WatcherSetEvent] = deque()
        self.default_watchers: dict[Watching, None] = {}
        self.run_later: Callable[[Coroutine[Any, Any, object]], None] | None = None
        self.logger = logging.getLogger(__name__)

    def queue_event(self, event: WatchedEvent, watchers: Iterable[Watching]) -> None:
        """Add an event to the end of the queue."""
        self.waiting_events.append(WatcherSetEvent(tuple(watchers), event))

    def run(self) -> None:
        """Deliver all events in the queue. The error of a watcher is logged, and the others still get their events."""
        while self.waiting_events:
            watchers, event = self.waiting_events.popleft()
            for watcher in watchers:
                try:
                    rest = watcher(event)
                    if rest is not None and self.run_later is not None and isinstance(rest, Coroutine):
                        self.run_later(rest)
                except Exception:
                    self.logger.exception("a watcher failed for the event %s", event)
