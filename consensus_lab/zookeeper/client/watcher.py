"""A watcher that can be awaited, so that a recipe needs no callbacks.

It is used like this:

    changed = Watcher()
    await zk.get(path, watch=changed)
    event = await changed
"""

from collections.abc import Callable, Generator
from typing import Any, Self

from consensus_lab.zookeeper.client.cnxn import ENDED
from consensus_lab.zookeeper.client.packet import Reply
from consensus_lab.zookeeper.client.states import EventType, WatchedEvent


class Watcher:
    """Waits for one event: give it to a read, and then await it. For the next change,
    give it to a read again.

    `await` raises SessionExpiredError if the session ends first, because then the
    server does not watch anymore. A watch stays on the server until it fires.
    `with Watcher() as changed:` removes it from a real server at the end of the block.
    """

    def __init__(self) -> None:
        # Whether the watcher may be awaited: its event has arrived, or can still come.
        self._is_armed = False
        # The event, from its arrival until it is awaited.
        self._event: WatchedEvent | None = None
        # The number of reads that were given this watcher and have no reply yet.
        self._pending_reads = 0
        # Whether the server has set the watch for one of the reads that have a reply.
        self._is_set_on_server = False
        # Each `await` has its own future, because a canceled task cancels its future.
        self._waiters: list[Reply] = []
        # The watchers that fire together with this one. See `also_tell`.
        self._linked: list[Watcher] = []
        # Whether the watcher is used in a `with` block at the moment.
        self.in_block = False
        # For each watch, a function that removes it at the end of that block.
        self.at_exit: dict[object, Callable[[], object]] = {}

    def __enter__(self) -> Self:
        self.in_block = True
        return self

    def __exit__(self, *error: object) -> None:
        """Remove the watches of the block, unless another task still waits for them."""
        cleanups = self.at_exit
        self.at_exit = {}
        self.in_block = False
        # Another task may await this watcher itself, or one that is linked to it.
        if not cleanups or self._waiters or self._linked:
            return
        # No further event will come, but one that has arrived can still be awaited.
        self._is_armed = self._event is not None
        self._pending_reads = 0
        for remove_watch in cleanups.values():
            remove_watch()

    def arm(self, future: Callable[[], Reply]) -> None:
        """Note that a read uses this watcher. `future` creates the client's futures.

        A watcher that is waiting already continues to wait. One that has fired forgets
        its event, and waits for the next one.
        """
        self._new_future = future
        if not self._is_armed or self._event is not None:
            self._is_armed = True
            self._event = None
            self._is_set_on_server = False
        self._pending_reads += 1

    def answered(self, watched: bool, /) -> None:
        """Note that a read has ended. `watched` says whether it has set the watch."""
        self._pending_reads -= 1
        self._is_set_on_server = self._is_set_on_server or watched
        if self._pending_reads <= 0 and not self._is_set_on_server:
            # All reads have failed, so there is no event to wait for.
            self._is_armed = False
            self._event = None

    def __call__(self, event: WatchedEvent) -> None:
        """Fire if a node has changed or the session has ended.

        Other changes of the connection are ignored, because the watch survives them.
        """
        # An event of the type NONE is about the connection, and not about a node.
        if event.type is not EventType.NONE or event.state in ENDED:
            self.fire(event)

    def fire(self, event: WatchedEvent) -> None:
        """Wake the coroutines that await this watcher, and fire the linked watchers."""
        if self._is_armed and self._event is None:
            self._event = event
            for waiter in self._waiters:
                if not waiter.done():
                    waiter.set_result(event)
        linked = self._linked
        self._linked = []
        for other in linked:
            other.fire(event)

    @property
    def has_fired(self) -> bool:
        """Whether an event has arrived, and has not been awaited yet."""
        return self._event is not None

    def also_tell(self, other: Watcher) -> None:
        """Make another watcher fire when this one does, or at once if it has fired."""
        if self._event is not None:
            other.fire(self._event)
        else:
            self._linked.append(other)

    def stop_telling(self, other: Watcher) -> None:
        """Undo `also_tell`."""
        self._linked = [watcher for watcher in self._linked if watcher is not other]

    def __await__(self) -> Generator[Any, Any, WatchedEvent]:
        if not self._is_armed:
            raise RuntimeError(
                "this watcher waits for nothing, because no watch is set. "
                "Before each wait, a read must set one, "
                "by taking the watcher as its argument `watch`. "
                "A watch fires once, and a refused read sets none"
            )
        event = self._event
        if event is None:
            event = yield from self._next_event()
        # The event is used up. But if another read has armed the watcher again in the
        # meantime, the watcher must go on waiting.
        if event is self._event:
            self._is_armed = False
            self._event = None
        # ENDED maps each state in which the session is over to its error.
        if event.type is EventType.NONE and event.state in ENDED:
            # Raise the error through a future, as a call does, because the future of a
            # real client adds advice to the error.
            error_class = ENDED[event.state]
            failed = self._new_future()
            failed.set_exception(error_class("the watch ended with the session"))
            failed.result()
        return event

    def _next_event(self) -> Generator[Any, Any, WatchedEvent]:
        """Wait until the watcher fires, and return its event."""
        waiter = self._new_future()
        self._waiters.append(waiter)
        try:
            event: WatchedEvent = yield from waiter.__await__()
        finally:
            self._waiters.remove(waiter)
        return event
