"""kazoo's `DataWatch` and `ChildrenWatch`, which call a function with the current state and after each change.

A watch of ZooKeeper fires once and carries no data. So each event leads to a new read, which also sets the next watch.
All changes between the event and the read are seen as one. A new connection leads to a read, too, because a new session
has no watches. The function is called only if the read finds something new.
"""

import asyncio
import time
from abc import abstractmethod
from collections.abc import Callable, Generator
from typing import TYPE_CHECKING, Any, NamedTuple, Self

from consensus_lab.kernel.introspection import signature_of
from consensus_lab.zookeeper.client import (
    ConnectionLoss,
    EventType,
    KazooState,
    KeeperState,
    NoNodeError,
    SessionExpiredError,
    WatchedEvent,
    ZookeeperError,
)
from consensus_lab.zookeeper.client.cnxn import ENDED
from consensus_lab.zookeeper.client.errors import (
    OperationTimeoutError,
    RequestTimeoutError,
    SessionMovedError,
    ThrottledOpError,
)
from consensus_lab.zookeeper.connect.calls import Answer, CoroutineLike, call_in_loop, resolve, start_in_loop
from consensus_lab.zookeeper.connect.errors import ConfigurationError

if TYPE_CHECKING:
    from consensus_lab.zookeeper.connect.client import Client

NEVER_READ = object()
"""Stands for the last zxid of a watch that has not read its node yet. None would mean that the node was missing."""
TRANSIENT_ERRORS = (OperationTimeoutError, RequestTimeoutError, SessionMovedError, ThrottledOpError)
"""The errors after which the same read may succeed."""
PAUSE = 0.5
"""The seconds to wait after such an error."""


class Reading(NamedTuple):
    """What one read of a watched node has found."""

    zxid: int | None  # The zxid of the last change, or None if the node does not exist.
    arguments: tuple[object, ...]  # The arguments for the user's function.


class LastingWatch(CoroutineLike):
    """The base class of DataWatch and ChildrenWatch.

    One task at a time reads the node and calls the user's function, so the calls are in order.
    """

    outlives_session = True  # Whether the watch continues in the client's next session.
    _passes_event = False  # Whether the function gets the event as its last argument.

    def __init__(self, client: Client, path: str, func: Callable[..., Any] | None = None) -> None:
        self.path = client.normal(path)  # For example, a//b/ becomes /a/b.
        self.stopped = False
        self._zk = client
        self._func: Callable[..., Any] | None = None
        self._last_zxid: object = NEVER_READ  # The zxid of the reading that the function got last.
        self._needs_read = False
        self._event: WatchedEvent | None = None  # The event that has made the next read necessary.
        self._task: asyncio.Task[None] | None = None
        # `await watch` waits for this. It is set after the first call of the function, or when there will be none.
        self._first_call_done = asyncio.Event()
        self._first_error: Exception | None = None  # The error of the first read or call, which `await` raises.
        self._awaiting_tasks = 0
        if func is not None:
            self(func)  # This begins to watch: see `__call__`.

    def __call__[F: Callable[..., Any]](self, func: F) -> F:
        """Begin to watch with this function. So the object also works as a decorator."""
        if self._func is not None:
            raise ConfigurationError(f"this {type(self).__name__} has a function already: make another one")
        self._check_signature(func)
        self._func = func
        # Any thread may call this, so the work is handed to the client's event loop.
        call_in_loop(self._zk.connection.home_loop, self._begin)
        return func

    def _begin(self) -> None:
        """Subscribe to the changes of the connection's state, and read the node if the client is connected."""
        self._zk.cnxn.event_thread.default_watchers[self._on_connection_event] = None  # The dict is an ordered set.
        # Act as if the connection had just reached its current state. If it is up, this starts the first read.
        self._on_connection_event(WatchedEvent(EventType.NONE, self._zk.client_state, None))

    def __await__(self) -> Generator[Any, Any, Self]:
        """Wait until the function has been called once. Raises the error of the first read or call, if it has one."""
        if self._func is None:
            raise ConfigurationError(
                f"there is no function to call: write `await zk.{type(self).__name__}(path, func)`"
            )
        self._awaiting_tasks += 1
        try:
            yield from self._first_call_done.wait().__await__()
        finally:
            self._awaiting_tasks -= 1
        if self._first_error is not None:
            raise self._first_error
        return self

    def stop(self) -> None:
        """Stop calling the function."""
        self.stopped = True
        call_in_loop(self._zk.connection.home_loop, self._remove_watchers)

    def _remove_watchers(self) -> None:
        """Unsubscribe from the connection and from the node, and wake the tasks that await the first call."""
        self._first_call_done.set()
        self._zk.cnxn.event_thread.default_watchers.pop(self._on_connection_event, None)
        self._zk._unwatch(self._on_watch_event, self._zk._server_path(self.path))

    def _on_connection_event(self, event: WatchedEvent) -> None:
        """Read the node again after each new connection, and handle the end of the session."""
        if event.state not in ENDED:
            if self._zk.state is KazooState.CONNECTED:
                self._read_soon()
        elif not self.outlives_session and self._last_zxid is not NEVER_READ:
            self.stop()  # The session in which this watch has read the node is over, and the watch ends with it.
        elif event.state is KeeperState.EXPIRED_SESSION:
            self._zk.connection.renew()
        else:
            # The client is closed, or its login has failed. The watch goes on if the client is started again.
            self._first_call_done.set()

    def _on_watch_event(self, event: WatchedEvent) -> None:
        """Read the node again after it has changed. Stop if the program has removed the watch."""
        if event.type.endswith("_REMOVED"):
            self.stop()
        elif event.type is not EventType.NONE:
            self._event = event
            self._read_soon()

    def _read_soon(self) -> None:
        """Note that a read is needed, and start the reading task unless it is running."""
        self._needs_read = True
        is_running = self._task is not None and not self._task.done()
        if not self.stopped and not is_running:
            self._task = self._zk.connection.start_task(self._read_until_current())

    async def _read_until_current(self) -> None:
        """Read the node and call the function, and repeat that for as long as new events arrive meanwhile."""
        while self._needs_read and not self.stopped:
            event = self._event
            self._event = None
            self._needs_read = False
            try:
                reading = await self._read()
            except ConnectionLoss, SessionExpiredError:
                # The next connection leads to another read. Keep the event for it, unless a newer one has arrived.
                self._event = self._event or event
                continue
            except TRANSIENT_ERRORS:
                self._event = self._event or event
                self._needs_read = True
                await asyncio.sleep(PAUSE)
                continue
            except ZookeeperError as error:
                self._report_error(error, "has stopped, because it cannot read the node")
                self.stop()
                return
            if reading.zxid != self._last_zxid and not self.stopped:
                self._last_zxid = reading.zxid
                await self._call_function(reading.arguments, event)
            self._first_call_done.set()

    async def _call_function(self, arguments: tuple[object, ...], event: WatchedEvent | None) -> None:
        """Call the user's function, and stop the watch if it returns False."""
        assert self._func is not None
        if self._passes_event:
            arguments = (*arguments, event)
        try:
            result = await resolve(self._func(*arguments))
            if result is False:
                self.stop()
        except Exception as error:
            self._report_error(error, "goes on after an error of its function")

    def _report_error(self, error: Exception, consequence: str) -> None:
        """Log an error, unless it belongs to the first call and a task is waiting in `await watch`, which raises it.

        `consequence` ends the logged sentence, as in "the DataWatch of /a has stopped, because ...".
        """
        is_first_call = not self._first_call_done.is_set()
        if not is_first_call or not self._awaiting_tasks:
            self._zk.logger.error("the %s of %s %s", type(self).__name__, self.path, consequence, exc_info=error)
        if is_first_call:
            self._first_error = error

    @abstractmethod
    def _check_signature(self, func: Callable[..., Any]) -> None:
        """Raise TypeError unless the function accepts the arguments that it will get."""

    @abstractmethod
    async def _read(self) -> Reading:
        """Read the node, and set the next watch."""


class DataWatch(LastingWatch):
    """Calls `func(data, stat)` immediately and after each change to a node, until it returns False. Both arguments are
    None while the node does not exist. If the function has a third parameter, it also receives the event.
    """

    def _check_signature(self, func: Callable[..., Any]) -> None:
        self._passes_event = _accepts_arguments(func, 3)
        if not self._passes_event and not _accepts_arguments(func, 2):
            raise TypeError("write the function of a DataWatch as `def changed(data, stat):`")

    def _on_watch_event(self, event: WatchedEvent) -> None:
        if event.type is EventType.NONE:
            # The session has ended. As in kazoo, the function gets this event if the new session finds a change.
            self._event = self._event or event
        super()._on_watch_event(event)

    async def _read(self) -> Reading:
        """Read the node's data and stat, and set the next watch. For a missing node, both are None."""
        while not self.stopped:
            try:
                data, stat = await self._zk.get(self.path, self._on_watch_event)
                return Reading(stat.mzxid, (data, stat))
            except NoNodeError:
                # Only `exists` can watch a missing node. If the node has been created in the meantime, read again.
                if self.stopped or not await self._zk.exists(self.path, self._on_watch_event):
                    break
        return Reading(zxid=None, arguments=(None, None))


class ChildrenWatch(LastingWatch):
    """Calls `func(children)` immediately and after each change to a node's children, until it returns False or the node
    does not exist. With `send_event`, the function also receives the event. With `allow_session_lost=False`, the watch
    ends when the session does.
    """

    def __init__(
        self,
        client: Client,
        path: str,
        func: Callable[..., Any] | None = None,
        allow_session_lost: bool = True,
        send_event: bool = False,
    ) -> None:
        self.outlives_session = allow_session_lost
        self._passes_event = send_event
        super().__init__(client, path, func)

    def _check_signature(self, func: Callable[..., Any]) -> None:
        if not _accepts_arguments(func, 2 if self._passes_event else 1):
            parameters = "children, event" if self._passes_event else "children"
            raise TypeError(f"write the function of this ChildrenWatch as `def changed({parameters}):`")

    async def _read(self) -> Reading:
        """Read the node's children, and set the next watch. If the node does not exist, stop watching."""
        try:
            children, stat = await self._zk.get_children(self.path, self._on_watch_event, include_data=True)
        except NoNodeError:
            if self._last_zxid is NEVER_READ:
                warning = "the ChildrenWatch of %s has stopped, because there is no such node: call ensure_path before"
                self._zk.logger.warning(warning, self.path)
            self.stop()
            return Reading(zxid=None, arguments=())
        return Reading(stat.pzxid, (children,))  # pzxid is the zxid of the last change to the list of children.


class PatientChildrenWatch:
    """Waits until a node's children have not changed for `time_boundary` seconds. `await watch.start()` returns the
    children, together with an awaitable for their next change.
    """

    def __init__(self, client: Client, path: str, time_boundary: float = 30) -> None:
        self.client = client
        self.path = path
        self.time_boundary = time_boundary

    def start(self) -> Answer:
        return start_in_loop(self.client.connection.home_loop, self._wait_until_stable)

    async def _wait_until_stable(self) -> tuple[list[str], Answer]:
        """Read the children and sleep, again and again, until they have not changed during the sleep."""
        while True:
            changed = Answer()  # A future, which is done when the children change.
            try:
                watcher = self._watcher_for(changed)
                children = await self.client.retry(self.client.get_children, self.path, watcher)
                await asyncio.sleep(self.time_boundary)  # For so many seconds they must stay the same.
            except BaseException:
                changed.cancel()
                raise
            if not changed.done():
                return children, changed

    def _watcher_for(self, changed: Answer) -> Callable[[WatchedEvent], None]:
        """Return a watcher that completes the future `changed`. Cancelling the future removes the watch."""

        def watcher(event: WatchedEvent) -> None:
            if not changed.done():
                changed.set_result(time.monotonic())  # The result is the time of the change.

        server_path = self.client._server_path(self.path)
        changed.add_done_callback(lambda _: self.client._unwatch(watcher, server_path))
        return watcher


def _accepts_arguments(func: Callable[..., Any], count: int) -> bool:
    """Return whether a function can be called with this number of positional arguments."""
    placeholders = [None] * count
    try:
        signature_of(func).bind(*placeholders)
    except TypeError:
        return False
    except ValueError:
        pass  # A built-in function, such as print, may have no signature.
    return True
