"""The object that a recipe uses: ZooKeeper's calls as coroutines, with kazoo's names,
parameters and errors.

A request is sent when the method is called. `await` returns the answer. So several
requests can be sent at once:

    first, second = zk.get("/a"), zk.get("/b")
    print(await first, await second)
"""

from collections.abc import Awaitable, Callable, Coroutine, Sequence
from functools import partial
from inspect import iscoroutinefunction
from typing import Any, Literal, Protocol, overload

from consensus_lab.language.bad_input import cited
from consensus_lab.zookeeper.client import arguments, operations
from consensus_lab.zookeeper.client.arguments import AnyACL, AsyncOnly, whole
from consensus_lab.zookeeper.client.cnxn import (
    ENDED,
    SERVING,
    AuthInfo,
    ClientCnxn,
    Host,
)
from consensus_lab.zookeeper.client.errors import (
    ConnectionLoss,
    InvalidACLError,
    NoAuthError,
    NodeExistsError,
    NoNodeError,
    NotEmptyError,
    NotReadOnlyCallError,
    QuotaExceededError,
    error_for,
)
from consensus_lab.zookeeper.client.operations import (
    read_field,
    read_stat,
    request,
    watchable_read,
)
from consensus_lab.zookeeper.client.packet import Packet, Read, Reply
from consensus_lab.zookeeper.client.send_thread import SendThread
from consensus_lab.zookeeper.client.states import (
    KAZOO_STATES,
    KazooState,
    KeeperState,
    WatchedEvent,
    ZnodeStat,
)
from consensus_lab.zookeeper.client.watch_manager import Watching, WatchKind
from consensus_lab.zookeeper.client.watcher import Watcher
from consensus_lab.zookeeper.wire import records as r
from consensus_lab.zookeeper.wire.framing import MULTI_END
from consensus_lab.zookeeper.wire.jute import InputArchive, encode
from consensus_lab.zookeeper.wire.numbers import MAX_LONG
from consensus_lab.zookeeper.wire.opcodes import (
    SEQUENTIAL_MODES,
    AddWatchMode,
    CreateMode,
    OpCode,
    WatcherType,
)
from consensus_lab.zookeeper.wire.paths import ROOT, is_valid, parent_of
from consensus_lab.zookeeper.wire.records import ACL, ClientInfo

Listener = Callable[[KazooState], object]
WATCH_ADVICE = "a watch is a Watcher() or a function of one event"


class Surroundings(Host, Protocol):
    """The environment of a `ZooKeeper`, in addition to what its connection needs."""

    me: str
    """A name that is unique among all clients. It changes with each `restart`."""

    def new_name(self) -> str:
        """Return a name that begins with `me`.

        Calls that are in flight at the same time get different names.
        """

    def in_background(self, work: Coroutine[Any, Any, object]) -> None:
        """Run a coroutine that nobody waits for, until it ends or fails."""

    def sleep(self, seconds: float) -> Awaitable[None]:
        """Wait for this number of seconds."""

    def restart(self) -> Awaitable[None]:
        """Connect again, with a new session."""


class ZooKeeper:
    """One client. It is made by `consensus_lab.zookeeper.connect.connect`, or by the
    simulator.
    """

    # The class of new watchers, and the error for a callback that cannot be called. The
    # client on real sockets replaces both by subclasses.
    _watcher_class = Watcher
    _not_callable_error = TypeError

    def __init__(
        self, cnxn: ClientCnxn, send_thread: SendThread, host: Surroundings
    ) -> None:
        self.cnxn = cnxn
        self._send_thread = send_thread
        self._host = host
        self._submit = cnxn.queue_packet
        # The ACL of a node that is created without one. None opens it to everybody.
        self.default_acl: Sequence[AnyACL] | None = None
        # Maps each listener to the default watcher that calls it.
        self._listeners: dict[Listener, Watching] = {}

    # -- nodes -------------------------------------------------------------------------

    @overload
    def create(
        self,
        path: str,
        value: bytes | None = ...,
        acl: Sequence[AnyACL] | None = ...,
        ephemeral: bool = ...,
        sequence: bool = ...,
        makepath: bool = ...,
        include_data: Literal[False] = ...,
    ) -> Awaitable[str]: ...
    @overload
    def create(
        self,
        path: str,
        value: bytes | None = ...,
        acl: Sequence[AnyACL] | None = ...,
        ephemeral: bool = ...,
        sequence: bool = ...,
        makepath: bool = ...,
        *,
        include_data: Literal[True],
    ) -> Awaitable[tuple[str, ZnodeStat]]: ...
    @arguments.accepts_data
    def create(
        self,
        path: str,
        value: bytes | None = b"",
        acl: Sequence[AnyACL] | None = None,
        ephemeral: bool = False,
        sequence: bool = False,
        makepath: bool = False,
        include_data: bool = False,
    ) -> Awaitable[Any]:
        """Create a node and return its path, which ends in ten digits for a `sequence`
        node. An `ephemeral` node is deleted when the session ends. `makepath` also
        creates any missing parents, and `include_data` also returns the node's stat.
        """
        mode = arguments.mode(ephemeral, sequence)
        # `flag` raises TypeError for a text such as "no", which would count as true.
        if makepath and arguments.flag("makepath", makepath):
            path = self._client_path(path, sequence)
            return self._create_with_parents(path, value, acl, mode, include_data)
        return self.create_node(path, value, acl, mode, include_data)

    def create_node(
        self,
        path: str,
        value: bytes | None,
        acl: Sequence[AnyACL] | None,
        mode: CreateMode,
        include_data: bool = False,
        ttl: int | None = None,
    ) -> Awaitable[Any]:
        """Create a node of any kind. A container is deleted once its last child is
        gone. A node with a `ttl` is deleted when it has no children and has not been
        modified for that many milliseconds.
        """
        server_path = self._server_path(path, sequence=mode in SEQUENTIAL_MODES)
        data = arguments.data(value)
        entries = self._acl_for_new_node(acl)
        packet = operations.create(
            server_path, data, entries, mode, ttl, with_stat=include_data
        )
        if self.cnxn.chroot:
            packet = self._without_chroot(packet)
        return self._submit(packet)

    def _server_path(self, path: str, *, sequence: bool = False) -> str:
        """Return the path as the server knows it, with the chroot in front.

        Raises ValueError for an invalid path.
        """
        if not isinstance(path, str):
            raise TypeError(
                f"a path is text, such as '/lock', not {arguments.shown(path)}"
            )
        # The server appends digits to a sequential node's path, so "/lock/" is valid.
        complete_path = path + "0" if sequence else path
        if not is_valid(complete_path):
            path = self._repair_path(path, sequence)
        chroot = self.cnxn.chroot
        if chroot and path == ROOT and not sequence:
            return chroot  # "/app", because "/app/" is not a valid path
        return chroot + path

    def _repair_path(self, path: str, sequence: bool) -> str:
        """A hook that is called for an invalid path. Here it only raises ValueError.

        In a lesson an invalid path is a mistake, such as the name of a child without
        its parent. The client on real sockets overrides this, and repairs the path as
        kazoo does. `sequence` says whether the server will append a number to it.
        """
        if is_valid(path.removesuffix("/")):
            advice = "leave out the slash at its end"
        else:
            advice = "one is written /lock or /lock/part"
        raise ValueError(f"{cited(path)} cannot be a node's path: {advice}")

    def _client_path(self, path: str, sequence: bool = False) -> str:
        """Check a path, and return its valid form without the chroot."""
        server_path = self._server_path(path, sequence=sequence)
        return server_path[len(self.cnxn.chroot) :] or ROOT

    def _without_chroot(self, packet: Packet) -> Packet:
        """Make a packet remove the chroot from the paths in its result.

        The result is a path, or a tuple of paths and perhaps a stat.
        """
        read_result = packet.read

        def remove_chroot(result: object) -> object:
            # A stat is a subclass of tuple, and must stay as it is.
            if type(result) is tuple:
                return tuple(map(remove_chroot, result))
            if isinstance(result, str):
                return self.cnxn.unchroot(result)
            return result

        def read_without_chroot(data: bytes, at: int, end: int) -> object:
            return remove_chroot(read_result(data, at, end))

        packet.read = read_without_chroot
        return packet

    async def _create_with_parents(
        self,
        path: str,
        value: bytes | None,
        acl: Sequence[AnyACL] | None,
        mode: CreateMode,
        include_data: bool,
    ) -> Any:
        """Create a node, and its parents if they are missing.

        This is a loop, because another client may delete the new parents again.
        """
        while True:
            try:
                return await self.create_node(path, value, acl, mode, include_data)
            except NoNodeError:
                await self.ensure_path(parent_of(path) or ROOT, acl)

    async def ensure_path(self, path: str, acl: Sequence[AnyACL] | None = None) -> str:
        """Create a node and its parents if they do not exist, and return the node's
        path.

        It begins at the node and goes up only as far as nodes are missing, so it needs
        no permissions further up.
        """
        target = self._client_path(path)
        # A stack replaces recursion, because a path may have more parts than Python
        # allows frames.
        to_create = [target]
        while to_create:
            path = to_create.pop()
            try:
                # The server's root always exists, but a chroot may be missing.
                if path != ROOT or self.cnxn.chroot:
                    await self.create(path, acl=acl)
            except NodeExistsError:
                pass
            except NoNodeError:
                if path == ROOT:
                    raise  # The client may create its chroot, but nothing above it.
                # Create the parent first, and then try this node again.
                to_create.append(path)
                to_create.append(parent_of(path) or ROOT)
            except (
                NoAuthError,
                InvalidACLError,
                NotReadOnlyCallError,
                QuotaExceededError,
            ):
                # A server can raise these errors before it looks for the node, so the
                # node may exist all the same.
                if not await self.exists(path):
                    raise
        return target

    def exists(
        self, path: str, watch: Watching | None = None
    ) -> Awaitable[ZnodeStat | None]:
        """Return the node's stat, or None. The watch fires when the node is created,
        changed or deleted.
        """
        server_path = self._server_path(path)
        watcher = self._prepare_watch(watch)
        packet = watchable_read(OpCode.exists, server_path, watcher, read_stat)
        return self._submit(packet)

    def get(
        self, path: str, watch: Watching | None = None
    ) -> Awaitable[tuple[bytes, ZnodeStat]]:
        """Return the node's data and stat. The watch fires when the node is changed or
        deleted.
        """
        server_path = self._server_path(path)
        watcher = self._prepare_watch(watch)
        return self._submit(operations.get_data(server_path, watcher))

    @arguments.accepts_data
    def set(
        self, path: str, value: bytes | None, version: int = -1
    ) -> Awaitable[ZnodeStat]:
        """Set a node's data if the node has the given version. A version of -1 matches
        any version.
        """
        server_path = self._server_path(path)
        data = arguments.data(value)
        packet = operations.set_data(server_path, data, arguments.version(version))
        return self._submit(packet)

    def delete(
        self, path: str, version: int = -1, recursive: bool = False
    ) -> Awaitable[bool]:
        """Delete a node if it has the given version, and with `recursive` its subtree.
        The root cannot be deleted.
        """
        # `flag` raises TypeError for a text such as "no", which would count as true.
        if recursive and arguments.flag("recursive", recursive):
            if path == "":
                raise ValueError(
                    "an empty path would delete the whole tree: "
                    "write '/' if you mean that"
                )
            return self._delete_with_children(self._client_path(path))
        server_path = self._server_path(path)
        if server_path == self.cnxn.chroot:
            # The server would delete the chroot like any other node. Ask it to delete
            # its own root instead, which it refuses.
            server_path = ROOT
        return self._submit(operations.delete(server_path, arguments.version(version)))

    async def _delete_with_children(self, path: str) -> bool:
        """Delete a subtree, depth first, while other clients may still change it."""
        # A stack replaces recursion, as in `ensure_path`. Each node is on it twice:
        # first to list its children, and then, marked as emptied, to be deleted.
        stack = [(path, False)]
        while stack:
            path, is_emptied = stack.pop()
            try:
                if not is_emptied:
                    names = await self.get_children(path)
                    stack.append((path, True))
                    # They are pushed in reverse, so that the first is taken first.
                    stack += [(_child_path(path, name), False) for name in names[::-1]]
                elif path != ROOT:
                    await self.delete(path)
            except NoNodeError:
                pass  # Another client has deleted the node.
            except NotEmptyError:
                # Another client has added a child, so list the children again.
                stack.append((path, False))
        return True

    @overload
    def get_children(
        self,
        path: str,
        watch: Watching | None = ...,
        include_data: Literal[False] = ...,
    ) -> Awaitable[list[str]]: ...
    @overload
    def get_children(
        self, path: str, watch: Watching | None = ..., *, include_data: Literal[True]
    ) -> Awaitable[tuple[list[str], ZnodeStat]]: ...
    def get_children(
        self, path: str, watch: Watching | None = None, include_data: bool = False
    ) -> Awaitable[Any]:
        """Return the children's names in no particular order. The watch fires when a
        child is created or deleted.
        """
        read: Read
        if arguments.flag("include_data", include_data):
            opcode = OpCode.get_children2
            read = operations.read_children_and_stat
        else:
            opcode = OpCode.get_children
            read = operations.read_children
        server_path = self._server_path(path)
        watcher = self._prepare_watch(watch)
        packet = watchable_read(opcode, server_path, watcher, read, WatchKind.CHILD)
        return self._submit(packet)

    def sync(self, path: str) -> Awaitable[str]:
        """Let the server catch up with its leader. Later reads are nearly always at
        least as new as this call.
        """
        server_path = self._server_path(path)
        packet = request(OpCode.sync, server_path, read=operations.read_path)
        return self._submit(self._without_chroot(packet))

    def transaction(self) -> Transaction:
        """Start a transaction, whose writes either all succeed or all fail."""
        return Transaction(
            self._submit, self._server_path, self.cnxn.chroot, self._acl_for_new_node
        )

    # -- watches -----------------------------------------------------------------------

    def add_watch(
        self, path: str, watch: Watching, mode: AddWatchMode
    ) -> Awaitable[None]:
        """Set a persistent watch on a node or its whole subtree. The watch is called
        for every change.
        """
        self._check_function(watch)
        # `whole` checks that the argument is a whole number that fits into the request.
        packet = request(OpCode.add_watch, self._server_path(path), whole("mode", mode))
        packet.watcher = watch
        if mode is AddWatchMode.PERSISTENT_RECURSIVE:
            packet.kind = WatchKind.PERSISTENT_RECURSIVE
        else:
            packet.kind = WatchKind.PERSISTENT
        return self._submit(packet)

    async def remove_all_watches(
        self,
        path: str,
        watcher_type: WatcherType = WatcherType.Any,
        local: bool = False,
    ) -> None:
        """Remove a node's watches, each of which receives a final event. Raises
        NoWatcherError if there are none.

        With `local`, a client without a connection does not wait for a server. It
        forgets the watches, so it will not set them again at the next server.
        """
        server_path = self._server_path(path)

        def forget_watchers(*reply: object) -> None:
            removed = self.cnxn.watch_manager.remove(server_path, watcher_type)
            for event_type, watchers in removed.items():
                event = WatchedEvent(event_type, self.cnxn.state, path)
                self.cnxn.event_thread.queue_event(event, watchers)
            self.cnxn.event_thread.run()

        if local and not self.connected:
            forget_watchers()
            return
        # The watchers are forgotten while the reply is read, and not after the `await`.
        # By then the next reply may have registered a new watcher for this node.
        await self._submit(
            request(
                OpCode.remove_watches,
                server_path,
                whole("watcher_type", watcher_type),  # checks that it is a number
                read=forget_watchers,
            )
        )

    def _prepare_watch(self, watch: Watching | None) -> Watching | None:
        """Check the `watch` argument of a read. A Watcher begins to wait here."""
        if isinstance(watch, Watcher):
            watch.arm(self._host.future)
        elif watch is not None:
            self._check_function(watch)
        return watch

    def _check_function(self, function: object, advice: str = WATCH_ADVICE) -> None:
        """Raise TypeError unless this client can call the function as a callback."""
        if not callable(function):
            raise self._not_callable_error(f"{advice}, not {arguments.shown(function)}")
        has_event_loop = self.cnxn.event_thread.run_later is not None
        if not has_event_loop and iscoroutinefunction(function):
            raise TypeError(
                "a simulated client runs one coroutine only: "
                "write a plain `def`, or await a Watcher()"
            )

    # -- logins, ACLs and the ensemble, which recipes seldom need ----------------------

    def add_auth(self, scheme: str, credential: str) -> Awaitable[bool]:
        """Authenticate this client: ``await zk.add_auth("digest", "alice:secret")``."""
        if not isinstance(scheme, str) or not isinstance(credential, str):
            raise TypeError(
                "a scheme and a credential are text: "
                "write add_auth('digest', 'alice:secret')"
            )
        reply: Reply = self._host.future()
        self._send_thread.add_auth(AuthInfo(scheme, credential.encode(), reply))
        return reply

    def get_acls(self, path: str) -> Awaitable[tuple[list[ACL], ZnodeStat]]:
        """Return a node's access control list and its stat."""
        server_path = self._server_path(path)
        packet = request(OpCode.get_acl, server_path, read=operations.read_acl)
        return self._submit(packet)

    def set_acls(
        self, path: str, acls: Sequence[AnyACL], version: int = -1
    ) -> Awaitable[ZnodeStat]:
        """Set a node's access control list. `version` refers to the version of the
        list.
        """
        server_path = self._server_path(path)
        entries = arguments.access_list(acls)
        version = arguments.version(version)
        packet = request(OpCode.set_acl, server_path, entries, version, read=read_stat)
        return self._submit(packet)

    def who_am_i(self) -> Awaitable[tuple[ClientInfo, ...]]:
        """Return this client's identities on the server, each of which has a scheme and
        a name.
        """
        read = read_field(r.WhoAmIResponse, "client_info")
        return self._submit(Packet(OpCode.who_am_i, read=read))

    def get_ephemerals(self, prefix: str = ROOT) -> Awaitable[tuple[str, ...]]:
        """Return this session's ephemeral nodes whose paths begin with `prefix`."""
        read = read_field(r.GetEphemeralsResponse, "ephemerals")
        packet = request(OpCode.get_ephemerals, self._server_path(prefix), read=read)
        return self._submit(self._without_chroot(packet))

    def get_all_children_number(self, path: str) -> Awaitable[int]:
        """Return the number of descendants of a node."""
        read = read_field(r.GetAllChildrenNumberResponse, "total_number")
        server_path = self._server_path(path)
        packet = request(OpCode.get_all_children_number, server_path, read=read)
        return self._submit(packet)

    def reconfig(
        self,
        joining: str | None,
        leaving: str | None,
        new_members: str | None,
        from_config: int = -1,
    ) -> Awaitable[tuple[bytes, ZnodeStat]]:
        """Change the ensemble's membership. Returns the new configuration as text, and
        the stat of its node.
        """
        for servers in (joining, leaving, new_members):
            if not isinstance(servers, str | None):
                raise TypeError(
                    "servers are text with commas, or None: "
                    "write reconfig(None, '4,5', None)"
                )
        version = arguments.version(from_config, MAX_LONG)  # it has 64 bits
        change = r.ReconfigRequest(joining, leaving, new_members, version)
        packet = Packet(OpCode.reconfig, encode(change), operations.read_data)
        return self._submit(packet)

    def _acl_for_new_node(self, acl: Sequence[AnyACL] | None) -> tuple[ACL, ...] | None:
        """Return the ACL of a new node. As in kazoo, an empty one means the default."""
        return arguments.access_or_open(acl or self.default_acl)

    # -- the connection ----------------------------------------------------------------

    @property
    def me(self) -> str:
        """A unique name to use in node names. No other client has it, and it changes
        when this client restarts.
        """
        return self._host.me

    def new_name(self) -> str:
        """Return a new name that begins with `me`, so that concurrent calls in this
        client get distinct nodes.
        """
        return self._host.new_name()

    def in_background(self, work: Coroutine[Any, Any, object]) -> None:
        """Run a task in the background, in order to clean up after a call that was
        canceled.
        """
        self._host.in_background(work)

    @property
    def client_state(self) -> KeeperState:
        """The state of the connection."""
        return self.cnxn.state

    @property
    def state(self) -> KazooState:
        """The state as one of three values. LOST means that this client's ephemeral
        nodes have been deleted.
        """
        return KAZOO_STATES.get(self.cnxn.state, KazooState.LOST)

    @property
    def connected(self) -> bool:
        """Whether the client is currently connected to a server, which may be
        read-only.
        """
        return self.cnxn.state in SERVING

    @property
    def client_id(self) -> tuple[int, bytes] | None:
        """The session's id and password."""
        if not self.connected:
            return None
        return self.cnxn.session.id, self.cnxn.session.password

    @property
    def events_heard(self) -> int:
        """The number of watch events received from the servers."""
        return self._send_thread.events

    @property
    def requests_sent(self) -> int:
        """The number of requests that this client has made, not counting pings."""
        return self._send_thread.xid  # Requests are numbered from 1.

    def add_listener(self, listener: Listener) -> Listener:
        """Call a function on every change of `state` until it returns True. This also
        works as a decorator.
        """
        self._check_function(listener, "a listener is a function of one state")
        last_state = self.state

        def on_connection_event(event: WatchedEvent) -> None:
            nonlocal last_state
            # Several states of the connection are the same state for a listener.
            if self.state is not last_state:
                last_state = self.state
                self._call_listener(listener, self.state)

        # A listener that is added twice keeps its first watcher, and is called once.
        watcher = self._listeners.setdefault(listener, on_connection_event)
        self.cnxn.event_thread.default_watchers[watcher] = None  # an ordered set
        return listener

    def _call_listener(self, listener: Listener, state: KazooState) -> None:
        """Call a listener, and remove it if it returns True."""
        if listener(state) is True:
            self.remove_listener(listener)

    def remove_listener(self, listener: Listener) -> None:
        """Stop calling a function that was given to `add_listener`."""
        if listener in self._listeners:
            watcher = self._listeners.pop(listener)
            del self.cnxn.event_thread.default_watchers[watcher]

    def state_change(self) -> Watcher:
        """A watcher that fires the next time the connection is lost or restored."""
        watcher = self._watcher_class()
        default_watchers = self.cnxn.event_thread.default_watchers

        # A Watcher that is registered directly ignores a lost connection. So register
        # this function, which fires the Watcher for any event.
        def fire_once(event: WatchedEvent) -> None:
            default_watchers.pop(fire_once, None)
            watcher.fire(event)

        watcher.arm(self._host.future)
        default_watchers[fire_once] = None  # This dict is an ordered set.
        # If the watcher is used in a `with` block, unregister it at the end of that.
        watcher.at_exit["state"] = lambda: default_watchers.pop(fire_once, None)
        return watcher

    async def first(self, *watchers: Watcher) -> WatchedEvent:
        """Wait until the first of the watchers fires."""
        either = Watcher()
        either.arm(self._host.future)
        for watcher in watchers:
            watcher.also_tell(either)
        try:
            return await either
        finally:
            for watcher in watchers:
                watcher.stop_telling(either)

    def sleep(self, seconds: float) -> Awaitable[None]:
        """Wait for some time. A recipe that should also run in the simulator must use
        no other clock.
        """
        return self._host.sleep(seconds)

    async def close(self) -> None:
        """End the session. Its ephemeral nodes are deleted immediately, or on expiry if
        no server can be told.
        """
        try:
            if self.connected:
                await self._submit(operations.close_session())
                return
        except ConnectionLoss:
            # End the client all the same. If it connected again, it would keep the
            # session alive.
            pass
        if self.cnxn.state not in ENDED:
            self.cnxn.end(KeeperState.CLOSED)

    async def restart(self) -> None:
        """Begin a new session after a SessionExpiredError. The new session has no
        ephemeral nodes or watches.

        kazoo does this automatically. Here the program must call it, so that code which
        relies on the old session never runs in the new one.
        """
        await self.close()
        await self._host.restart()


def _child_path(parent: str, name: str) -> str:
    return f"{parent.rstrip('/')}/{name}"


async def again(call: Callable[..., Awaitable[Any]], *given: Any, **named: Any) -> Any:
    """Retry a request until it is answered. Use this only for requests that are safe to
    repeat, such as reads.
    """
    if not callable(call):
        raise TypeError("again() needs a function, and not the result of a call")
    while True:
        try:
            return await call(*given, **named)
        except ConnectionLoss:
            pass


# -- transactions ----------------------------------------------------------------------


class Transaction(AsyncOnly):
    """Collects writes that the server carries out together or not at all.

        changes = zk.transaction()
        changes.check("/config", 3).set_data("/config", b"new")
        results = await changes.commit()

    ``async with zk.transaction() as changes:`` commits at the end of the block, unless
    the block has done so itself.

    As in kazoo, the results are a list with one element for each write. If the server
    refuses a write, all elements are errors: RolledBackError for the writes before it,
    and RuntimeInconsistency for those after it.

    The client passes in three functions. `submit` sends a packet, `real` checks a path
    and adds the chroot to it, and `access` returns the ACL of a new node.
    """

    def __init__(
        self,
        submit: Callable[[Packet], Awaitable[Any]],
        real: Callable[..., str],
        chroot: str,
        access: Callable[
            [Sequence[AnyACL] | None], Sequence[ACL] | None
        ] = arguments.access_or_open,
    ) -> None:
        self.operations: list[Packet] = []
        self.results: list[Any] = []
        # Whether the transaction was sent, regardless of its result.
        self.committed = False
        self._sent_count = 0  # The number of operations that `commit` has sent.
        self._submit = submit
        self._server_path = real  # checks a path, and puts the chroot in front
        self._chroot = chroot
        self._acl_for_new_node = access

    @arguments.accepts_data
    def create(
        self,
        path: str,
        value: bytes | None = b"",
        acl: Sequence[AnyACL] | None = None,
        ephemeral: bool = False,
        sequence: bool = False,
    ) -> Transaction:
        """Add a create operation."""
        server_path = self._server_path(path, sequence=sequence)
        mode = arguments.mode(ephemeral, sequence)
        data = arguments.data(value)
        entries = self._acl_for_new_node(acl)
        return self._add(operations.create(server_path, data, entries, mode))

    def delete(self, path: str, version: int = -1) -> Transaction:
        """Add a delete operation."""
        server_path = self._server_path(path)
        return self._add(operations.delete(server_path, arguments.version(version)))

    @arguments.accepts_data
    def set_data(
        self, path: str, value: bytes | None, version: int = -1
    ) -> Transaction:
        """Add an operation that sets a node's data."""
        server_path = self._server_path(path)
        data = arguments.data(value)
        version = arguments.version(version)
        return self._add(operations.set_data(server_path, data, version))

    def check(self, path: str, version: int) -> Transaction:
        """Add a check that the node has the given version."""
        server_path = self._server_path(path)
        return self._add(request(OpCode.check, server_path, arguments.version(version)))

    def _add(self, operation: Packet) -> Transaction:
        self.operations.append(operation)
        return self

    def commit(self) -> Awaitable[list[Any]]:
        """Perform all of the writes or none of them. Returns each write's result or
        error.
        """
        # On the wire a transaction is one `multi` request. Each operation has a header,
        # and a special header marks the end.
        parts = []
        for operation in self.operations:
            # The field `err` has a meaning only in a reply.
            header = r.MultiHeader(operation.type, done=False, err=-1)
            parts.append(encode(header) + operation.body)
        body = b"".join([*parts, MULTI_END])

        self.committed = True
        self._sent_count = len(parts)
        paths = [operation.path for operation in self.operations]
        read = partial(self._read_results, paths)
        return self._submit(Packet(OpCode.multi, body, read))

    async def __aenter__(self) -> Transaction:
        self.committed = False
        return self

    async def __aexit__(self, kind: type[BaseException] | None, *error: object) -> None:
        if kind is not None:
            return  # The block has raised an error, so nothing is committed here.
        if not self.committed:
            self.results = await self.commit()
        elif len(self.operations) > self._sent_count:
            raise ValueError(
                "a write was added after `commit`, and is not sent: "
                "begin a new transaction for it"
            )

    def _read_results(
        self, paths: list[str], data: bytes, at: int, end: int
    ) -> list[Any]:
        """Decode the reply to a `multi`. `paths` has the path of each operation."""
        archive = InputArchive(data, at)
        self.results = [self._read_result(archive, path) for path in paths]
        return self.results

    def _read_result(self, archive: InputArchive, path: str) -> object:
        """Decode the result of one operation: an error, a path, a stat or True."""
        header = archive.read_record(r.MultiHeader)
        match header.type:
            case OpCode.error:
                code = archive.read_record(r.ErrorResponse).err
                return error_for(code, path)
            case OpCode.create:
                created_path = archive.read_ustring() or ""
                return created_path[len(self._chroot) :]
            case OpCode.set_data:
                start = archive.at
                archive.at += operations.STAT.size
                return read_stat(bytes(archive.data), start, archive.at)
        return True  # A delete or a check has no result of its own.
