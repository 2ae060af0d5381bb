"""The client that a program gets on real sockets: the pure `ZooKeeper`, plus everything that users of kazoo expect."""

import asyncio
import re
import warnings
from collections.abc import Awaitable, Callable, Coroutine, Generator
from contextlib import suppress
from functools import partial
from typing import Any, NoReturn, Self, cast

from kazoo.exceptions import KazooException

from consensus_lab.language.bad_input import cited
from consensus_lab.zookeeper.client import (
    ConnectionLoss,
    KazooState,
    KeeperState,
    NoAuthError,
    SessionExpiredError,
    Transaction,
    WatchedEvent,
    Watcher,
    WatcherType,
    ZooKeeper,
)
from consensus_lab.zookeeper.client.api import Listener
from consensus_lab.zookeeper.client.arguments import AsyncOnly
from consensus_lab.zookeeper.client.cnxn import SERVING
from consensus_lab.zookeeper.client.connect_string import ServerAddress
from consensus_lab.zookeeper.client.operations import read_data_or_null, request, watchable_read
from consensus_lab.zookeeper.client.packet import Packet
from consensus_lab.zookeeper.client.watch_manager import KINDS_OF_TYPE, ONE_TIME_KINDS, Watching, WatchKind
from consensus_lab.zookeeper.connect import kazoo_recipes, watches
from consensus_lab.zookeeper.connect.calls import (
    Answer,
    CoroutineLike,
    call_in_loop,
    ignore_error,
    in_another_thread,
    is_unfinished,
    resolve,
    self_starting,
    start_in_loop,
)
from consensus_lab.zookeeper.connect.connection import Connection, ask_four_letter_word
from consensus_lab.zookeeper.connect.errors import ConfigurationError, InvalidPath, NotAFunction
from consensus_lab.zookeeper.connect.options import LOCAL, Hosts, Options, parse_hosts, read_options
from consensus_lab.zookeeper.recipes.basics import check_timeout, tidy
from consensus_lab.zookeeper.wire.opcodes import OpCode
from consensus_lab.zookeeper.wire.paths import ROOT, is_valid

# -- kazoo's other names -----------------------------------------------------------------------------------------------
# kazoo has a second form of each call, as in `zk.get_async(path)`, and recipes as attributes, as in `zk.Lock(path)`.


def async_variant(name: str) -> Callable[..., Answer]:
    """Make a method such as `get_async` from the name of a method such as `get`.

    The new method starts the call at once and returns a future, even if the call consists of several requests.
    """

    def call(self: Client | ClientTransaction, *args: Any, **kwargs: Any) -> Answer:
        # Look the method up at each call, because a subclass may override it.
        method: Callable[..., Awaitable[Any]] = getattr(self, name)
        return start_in_loop(self.connection.home_loop, partial(method, *args, **kwargs))

    call.__name__ = f"{name}_async"
    return call


class WithClient[T]:
    """A descriptor that makes `zk.Lock(path, ...)` mean `Lock(zk, path, ...)`, and likewise for other recipes."""

    def __init__(self, recipe_class: Callable[..., T]) -> None:
        self.recipe_class = recipe_class

    def __get__(self, zk: Client | None, owner: type | None = None) -> Callable[..., T]:
        if zk is None:  # The attribute was read from the class, as in `Client.Lock`.
            return self.recipe_class

        def create_recipe(path: str, *args: Any, **kwargs: Any) -> T:
            # `normal` repairs the path as kazoo does: `a//b/` becomes `/a/b`.
            return self.recipe_class(zk, zk.normal(path), *args, **kwargs)

        return create_recipe


def missing(name: str, advice: str) -> property:
    """Return a property for an attribute that only kazoo's client has. It raises AttributeError with the advice."""

    def refuse(self: object) -> NoReturn:
        raise AttributeError(f"this client has no {name}: {advice}")

    return property(refuse)


# -- the client --------------------------------------------------------------------------------------------------------

VERSION = re.compile(r"^\s*zookeeper[. ]version\s*[=:]\s*(\d+(?:\.\d+)+)", re.IGNORECASE | re.MULTILINE)
"""Finds ``zookeeper.version=3.9.5`` in the reply to `envi`, and ``Zookeeper version: 3.9.5`` in the reply to `srvr`."""
USE_KAZOO = "use kazoo's own in a thread, on the same servers"


class ClientTransaction(Transaction):
    """A transaction that also has kazoo's `commit_async`."""

    connection: Connection
    commit_async = async_variant("commit")


class StateChange(Watcher, CoroutineLike):
    """The watcher that `state_change` returns. It can also be given to `run_coroutine_threadsafe`."""


class Client(ZooKeeper, AsyncOnly, CoroutineLike):
    """One client on asyncio. `connect` makes it."""

    _watcher_class = StateChange
    _not_callable_error = NotAFunction

    def __init__(self, options: Options) -> None:
        connection = Connection(options)
        self.connection = connection
        super().__init__(connection.cnxn, connection.send_thread, connection)
        self.options = options
        self._unused_watches = UnusedWatches(connection)
        self.logger = options.log
        self.default_acl = options.default_acl
        self.repairs_paths = True  # The shell turns this off, to reject the same paths as zkCli.
        # The base class sends every request through `_submit`.
        self._submit = self._submit_in_loop  # type: ignore[assignment]

    def _submit_in_loop(self, packet: Packet) -> Awaitable[Any]:
        """Queue a request, and return its future reply.

        Only the client's event loop, `home_loop`, may use the socket. A call from another thread is handed to that
        loop.
        """
        watcher = packet.watcher
        if isinstance(watcher, Watcher) and watcher.in_block:
            # The watcher is being used in a `with` block. Remove this watch when that block ends.
            watcher.at_exit[self, packet.path] = partial(self._unwatch, watcher, packet.path)
        if in_another_thread(self.connection.home_loop):
            return start_in_loop(self.connection.home_loop, self.cnxn.queue_packet, packet)
        return self.cnxn.queue_packet(packet)

    def _unwatch(self, watcher: Watching, server_path: str) -> None:
        """Remove a watcher that nobody needs any more. Any thread may call this."""
        call_in_loop(self.connection.home_loop, self._unused_watches.drop, watcher, server_path)

    def add_auth(self, scheme: str, credential: str) -> Awaitable[bool]:
        if in_another_thread(self.connection.home_loop):
            return start_in_loop(self.connection.home_loop, super().add_auth, scheme, credential)
        return super().add_auth(scheme, credential)

    # -- start and end -----------------------------------------------------------------------------------------------

    def start(self, timeout: float | None = None) -> Awaitable[None]:
        """Connect, as `async with` does on entry. Raises NoServer after `timeout` seconds, or after `patience` seconds
        if no timeout is given.
        """
        check_timeout(timeout)

        def start() -> Awaitable[None]:
            self.connection.begin()  # The client connects even if nobody awaits the result.
            return self._start(timeout)

        # The caller may be in another thread, but the work must happen in the client's own event loop.
        return start_in_loop(self.connection.home_loop, start)

    async def _start(self, timeout_seconds: float | None) -> None:
        """Connect, and wait for a session for this many seconds, or else for as long as the option `patience` says."""
        patience = self.options.patience if timeout_seconds is None else timeout_seconds
        await self.connection.start(patience)

    def stop(self) -> Awaitable[None]:
        """End the session and all of this client's tasks, as `async with` does on exit. The client can be restarted."""
        # The current task is spared. It may be one of the client's own, because a callback can stop the client.
        return start_in_loop(self.connection.home_loop, lambda: self.connection.stop(asyncio.current_task()))

    async def close(self) -> None:
        # Keep the connection from beginning a new session by itself.
        self.connection.wants_session = False
        await super().close()

    async def restart(self) -> None:
        # If the client is asking for a new session already, wait for that one.
        is_getting_new_session = self.client_state is KeeperState.CONNECTING and not self.cnxn.session.id
        if not is_getting_new_session:
            await self.close()
        await self.connection.restart()

    async def __aenter__(self) -> Self:
        await self._start(None)
        return self

    async def __aexit__(self, *error: object) -> None:
        await self.connection.stop(asyncio.current_task())

    def __await__(self) -> Generator[Any, Any, Self]:
        return self.__aenter__().__await__()

    # -- servers -----------------------------------------------------------------------------------------------------

    @property
    def hosts(self) -> list[ServerAddress]:
        """The servers as pairs of host and port, in the order in which they are tried."""
        return list(self.cnxn.hosts.servers)

    def set_hosts(self, hosts: Hosts, randomize_hosts: bool | None = None) -> None:
        """Use these servers from the next connection on. The chroot must stay the same."""
        parser = parse_hosts(hosts)
        if parser.chroot != self.chroot:
            raise ConfigurationError(
                f"the chroot must stay {self.chroot or ROOT}: write it behind the new servers, too"
            )
        if randomize_hosts is not None:
            self.options.randomize_hosts = randomize_hosts
        self.cnxn.hosts = self.connection.host_provider(parser)

    @property
    def read_only(self) -> bool:
        """Whether the client also accepts a server that can only read."""
        return self.cnxn.read_only

    @property
    def last_zxid(self) -> int:
        """The newest zxid that this client has seen. The client will not use a server that is behind this zxid."""
        return self.cnxn.last_zxid

    @property
    def auth_data(self) -> frozenset[tuple[str, str]]:
        """The schemes and credentials that the client sends on each new connection."""
        added = [(info.scheme, info.credential.decode()) for info in self.cnxn.auth_infos]
        return frozenset([*self.options.credentials, *added])

    async def command(self, cmd: bytes | str = b"ruok") -> str:
        """Send a four-letter word to this client's server, and return the answer."""
        server = self.connection.server
        word = cmd.encode() if isinstance(cmd, str) else cmd
        if server is None or not self.connected:
            raise ConnectionLoss("no server is connected")
        session_timeout = self.cnxn.session.timeout / 1000
        try:
            return await ask_four_letter_word(server, word, self.options.context, session_timeout)
        except OSError as error:
            raise ConnectionLoss(f"{server} does not answer {word!r}") from error

    async def server_version(self, retries: int = 3) -> tuple[int, ...]:
        """The version of this client's server, such as (3, 9, 5)."""
        for _ in range(1 + max(retries, 0)):
            reply = await self.command(b"envi")
            if "whitelist" in reply and not VERSION.search(reply):
                # By default a server does not allow `envi`, but it always allows `srvr`.
                reply = await self.command(b"srvr")
            if match := VERSION.search(reply):
                return tuple(int(part) for part in match[1].split("."))
        raise KazooException(f"the server does not tell its version; it says {cited(reply)}")

    # -- paths -------------------------------------------------------------------------------------------------------

    @property
    def chroot(self) -> str:
        """The node that this client treats as the root, or an empty string. Change it only before the first watch."""
        return self.cnxn.chroot

    @chroot.setter
    def chroot(self, path: str | None) -> None:
        self.cnxn.chroot = self.normal(path or ROOT).rstrip("/")

    def unchroot(self, path: str) -> str:
        """Convert a path on the server to the path that this client uses."""
        # With the slashes, "/apple" does not count as being inside "/app".
        is_inside_chroot = f"{path}/".startswith(f"{self.chroot}/")
        return self.cnxn.unchroot(path) if is_inside_chroot else path

    def normal(self, path: str) -> str:
        """Normalize a path as the calls do, so that `a//b/` becomes `/a/b`."""
        return self._client_path(path)

    def _repair_path(self, path: str, sequence: bool) -> str:
        """Add or remove slashes, as kazoo does. Raises InvalidPath if the path is still not valid."""
        if not self.repairs_paths:
            return super()._repair_path(path, sequence)
        repaired = tidy(path)
        if sequence and path.endswith("/") and repaired != ROOT:
            repaired += "/"  # Here the slash matters: the new node is a child whose name is only its number.
        # The server appends a number to a sequential node's name, so check the path with a digit at its end.
        complete_path = repaired + "0" if sequence else repaired
        if not is_valid(complete_path):
            raise InvalidPath(
                f"{cited(path)} cannot be a node's path: write it without . and .. and control characters"
            )
        return repaired

    # -- retrying ----------------------------------------------------------------------------------------------------

    @self_starting
    async def retry(self, func: Callable[..., Any], /, *args: Any, **kwargs: Any) -> Any:
        """Retry a function until it completes without losing the connection or the session: `await zk.retry(zk.get,
        "/a")`. The function may be an `async def`, and must be safe to repeat. `command_retry` limits the number of
        attempts.
        """
        if not callable(func):
            raise TypeError("retry takes a function and its arguments: write zk.retry(zk.get, '/a')")

        async def attempt() -> Any:
            try:
                return await resolve(func(*args, **kwargs))
            except SessionExpiredError:
                # `options.repeating` is the KazooRetry that the option `command_retry` gives. If that tries again after
                # an expiry (`ignore_expire`), it needs a new session.
                if self.options.repeating.ignore_expire:
                    self.connection.renew()
                raise

        return await self.options.repeating(attempt)

    # -- callbacks ---------------------------------------------------------------------------------------------------

    def _call_listener(self, listener: Listener, state: KazooState) -> None:
        """Call a listener, which may be an `async def`, and remove it if it returns True."""
        try:
            result = listener(state)
        except Exception:
            self.logger.exception("a listener failed for the state %s", state)
            return
        if is_unfinished(result):  # The listener is an `async def`, whose coroutine must still be run.
            self.connection.listeners.add(self._finish_listener(listener, result))
        elif result is True:
            self.remove_listener(listener)

    async def _finish_listener(self, listener: Listener, coroutine: Coroutine[Any, Any, object]) -> None:
        """Run the coroutine of a listener, unless the listener was removed while the coroutine was in the queue."""
        if listener not in self._listeners:
            coroutine.close()
            return
        result = await coroutine
        if result is True:
            self.remove_listener(listener)

    # -- kazoo's other names -----------------------------------------------------------------------------------------

    def transaction(self) -> ClientTransaction:
        transaction = ClientTransaction(self._submit, self._server_path, self.cnxn.chroot, self._acl_for_new_node)
        transaction.connection = self.connection  # `commit_async` needs it.
        return transaction

    add_auth_async = async_variant("add_auth")
    create_async = async_variant("create")
    delete_async = async_variant("delete")
    ensure_path_async = async_variant("ensure_path")
    exists_async = async_variant("exists")
    get_acls_async = async_variant("get_acls")
    get_async = async_variant("get")
    get_children_async = async_variant("get_children")
    reconfig_async = async_variant("reconfig")
    set_acls_async = async_variant("set_acls")
    set_async = async_variant("set")
    start_async = async_variant("start")
    sync_async = async_variant("sync")

    DataWatch = WithClient(watches.DataWatch)
    ChildrenWatch = WithClient(watches.ChildrenWatch)
    Barrier = WithClient(kazoo_recipes.Barrier)
    Counter = WithClient(kazoo_recipes.Counter)
    DoubleBarrier = WithClient(kazoo_recipes.DoubleBarrier)
    Election = WithClient(kazoo_recipes.Election)
    Lock = WithClient(kazoo_recipes.Lock)
    LockingQueue = WithClient(kazoo_recipes.LockingQueue)
    Party = WithClient(kazoo_recipes.Party)
    Queue = WithClient(kazoo_recipes.Queue)
    ReadLock = WithClient(kazoo_recipes.ReadLock)
    Semaphore = WithClient(kazoo_recipes.Semaphore)
    ShallowParty = WithClient(kazoo_recipes.ShallowParty)
    WriteLock = WithClient(kazoo_recipes.WriteLock)

    # Only kazoo has these attributes. Reading one raises an AttributeError that says what to write instead.
    handler = missing(
        "handler",
        "write asyncio.Event(), asyncio.create_task(...) and asyncio.sleep(...). The classes of kazoo.recipe need a "
        "client of kazoo: with this one, write zk.Lock(path), zk.DataWatch(path) and so on",
    )
    TreeCache = missing(
        "TreeCache", f"write zk.add_watch(path, func, AddWatchMode.PERSISTENT_RECURSIVE), or {USE_KAZOO}"
    )
    SetPartitioner = missing("SetPartitioner", f"divide the work among the members of a zk.Party(path), or {USE_KAZOO}")
    NonBlockingLease = missing("NonBlockingLease", f"write zk.Lock(path), or {USE_KAZOO}")
    MultiNonBlockingLease = missing("MultiNonBlockingLease", USE_KAZOO)


class KazooClient(Client):
    """A client that takes the arguments of `connect`, and behaves like kazoo's in four more ways.

    It begins a new session by itself after an expiry. Its state is LOST, and not SUSPENDED, until a server has accepted
    the new session. It reads null data as None. And it warns if its chroot does not exist.
    """

    def __init__(self, hosts: Hosts = LOCAL, *given: Any, **options: Any) -> None:
        super().__init__(read_options(hosts, *given, **options))
        self.connection.renews_session = True

        def renew_if_expired(event: WatchedEvent) -> None:
            self.connection.renew()  # This does nothing unless the session has expired.

        # The default watchers get every change of the connection's state. The dict serves as an ordered set.
        self.cnxn.event_thread.default_watchers[renew_if_expired] = None

    async def _start(self, timeout_seconds: float | None) -> None:
        await super()._start(timeout_seconds)
        with suppress(NoAuthError, ConnectionLoss, SessionExpiredError):
            if self.chroot and not await self.exists(ROOT):
                warnings.warn(
                    f"the chroot {self.chroot} does not exist: write `await zk.ensure_path('/')`", stacklevel=1
                )

    @property
    def state(self) -> KazooState:
        state = super().state
        # Like kazoo, report LOST and not SUSPENDED until a server has accepted the session.
        if state is KazooState.SUSPENDED and not self.connection.has_connected:
            return KazooState.LOST
        return state

    def get(self, path: str, watch: Watching | None = None) -> Awaitable[Any]:
        # This differs from the base class only in that it returns null data as None, like kazoo.
        server_path = self._server_path(path)
        watcher = self._prepare_watch(watch)
        return self._submit(watchable_read(OpCode.get_data, server_path, watcher, read_data_or_null))


def connect(servers: Hosts = LOCAL, timeout: float = 10.0, *, patience: float = 15.0, **options: Any) -> Client:
    """Return a client for the duration of a block: ``async with connect("host1:2181,host2:2181/app") as zk:``.

    `timeout` is how long the session outlives a lost connection, and `patience` how long to look for a first server,
    both in seconds. `options` are the arguments of kazoo's client, and two more: `name` is the beginning of the
    client's own name, `zk.me`, and `tls` is an ssl.SSLContext.
    Raises BadInput for invalid server addresses or options; the block raises NoServer and AuthFailedError.
    """
    if "hosts" in options and servers != LOCAL:
        raise TypeError("`hosts` is another name for `servers`: give the servers once")
    servers = options.pop("hosts", servers)
    return Client(read_options(servers, timeout, patience=patience, **options))


# -- watches that nobody waits for -------------------------------------------------------------------------------------

WATCHER_TYPES = {
    WatchKind.DATA: WatcherType.Data,
    WatchKind.EXIST: WatcherType.Data,
    WatchKind.CHILD: WatcherType.Children,
}
"""The type of the removeWatches request that removes each kind of one-time watch."""
PERSISTENT_KINDS = (WatchKind.PERSISTENT, WatchKind.PERSISTENT_RECURSIVE)


class UnusedWatches:
    """Removes the watches of a wait that has ended, in the client and on the server. All paths here are the server's.

    A server has one watch for each path and connection, however many watchers share it. So the client asks the server
    to remove a watch only when it has no watcher left, and no read with a watcher is in flight. That is safe for a
    later read, which sets the watch again, because requests keep their order.
    """

    def __init__(self, connection: Connection) -> None:
        self._connection = connection
        self._cnxn = connection.cnxn
        # The watches that have lost a watcher in this turn of the event loop. The dict serves as an ordered set.
        self._candidates: dict[tuple[str, WatcherType], None] = {}

    def drop(self, watcher: Watching, path: str) -> None:
        """Remove a watcher from a path, also from the reads that have no reply yet."""
        cnxn = self._cnxn
        for kind in ONE_TIME_KINDS:
            if cnxn.watch_manager.unregister(kind, path, watcher):
                self._add_candidate(path, WATCHER_TYPES[kind])
        # The pending requests were sent and have no reply yet. The outgoing ones have not been sent.
        for packet in (*cnxn.pending_queue, *cnxn.outgoing_queue):
            if packet.watcher == watcher and packet.path == path and packet.kind in ONE_TIME_KINDS:
                packet.watcher = None
                was_sent = packet.xid != 0  # A request gets its xid when it is sent.
                if not was_sent and packet.reply.done():
                    # The read was cancelled, so the server need not hear of it at all.
                    cnxn.outgoing_queue.remove(packet)
                else:
                    self._add_candidate(path, WATCHER_TYPES[packet.kind])

    def _add_candidate(self, path: str, watcher_type: WatcherType) -> None:
        """Note that this watch has lost a watcher, and schedule `_remove_from_server` to check whether it has others.

        The check waits for the next iteration of the event loop. If a recipe watches the same path again before that,
        no request is needed.
        """
        loop = self._connection.loop
        if not self._candidates and not loop.is_closed():
            loop.call_soon(self._remove_from_server)
        self._candidates[path, watcher_type] = None

    def _remove_from_server(self) -> None:
        """For each watch that has just lost a watcher, send removeWatches unless another watcher still needs it."""
        cnxn = self._cnxn
        candidates = self._candidates
        self._candidates = {}
        packets = (*cnxn.pending_queue, *cnxn.outgoing_queue)
        # A watch is still needed if a read that sets it is in flight, or if a watcher is registered for it.
        in_flight = {(packet.path, packet.kind): packet for packet in packets if packet.watcher is not None}
        registered = cnxn.watch_manager.watches
        for path, watcher_type in candidates:
            is_disconnected = cnxn.state not in SERVING
            if is_disconnected and all(packet.path != path for packet in packets):
                continue  # No queued request can set this watch, so the next server will never hear of it.
            # Apache's servers before 3.9 also remove the path's persistent watches on this request. So don't send it
            # while the client has one of those, either.
            affected_kinds = (*KINDS_OF_TYPE[watcher_type], *PERSISTENT_KINDS)
            if any(path in registered[kind] for kind in affected_kinds):
                continue
            reads = [in_flight[path, kind] for kind in affected_kinds if (path, kind) in in_flight]
            for read in reads:
                if not read.reply.done():
                    cast(Answer, read.reply).add_done_callback(partial(self._check_after_read, path, watcher_type))
            if not reads:
                answer = cnxn.queue_packet(request(OpCode.remove_watches, path, watcher_type))
                ignore_error(cast(Answer, answer))  # The watch may have fired in the meantime.

    def _check_after_read(self, path: str, watcher_type: WatcherType, answer: Answer) -> None:
        """A watch was kept for this read. If the read has failed, as on a missing node, nobody may need the watch."""
        if not answer.successful():
            self._add_candidate(path, watcher_type)
