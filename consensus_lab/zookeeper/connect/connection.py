"""Runs a `ClientCnxn` on asyncio: this module adds the sockets, the clock and the random numbers to the pure client.

It also decides when further attempts to connect are hopeless. And while the client has a read-only server, it looks for
one that can write.
"""

import asyncio
import math
import random
import re
import ssl
import sys
import uuid
from collections import deque
from collections.abc import Callable, Coroutine, Iterable
from contextlib import suppress
from functools import partial
from itertools import count
from typing import Any, NoReturn, cast

from kazoo.retry import RetryFailedError

from consensus_lab.language.bad_input import MOST_CITED, cited
from consensus_lab.zookeeper.client import KeeperState, WatchedEvent, operations
from consensus_lab.zookeeper.client.cnxn import ENDED, SERVING, AuthInfo, ClientCnxn, ClientSession, WrongReply
from consensus_lab.zookeeper.client.connect_string import ConnectStringParser, ServerAddress
from consensus_lab.zookeeper.client.errors import (
    AuthFailedError,
    ConnectionClosedError,
    ConnectionLoss,
    MarshallingError,
    ZookeeperError,
)
from consensus_lab.zookeeper.client.host_provider import HostProvider
from consensus_lab.zookeeper.client.packet import Packet
from consensus_lab.zookeeper.client.send_thread import SendThread
from consensus_lab.zookeeper.connect.calls import Answer, CallbackQueue, call_in_loop, ignore_error, start_soon
from consensus_lab.zookeeper.connect.errors import NoServer
from consensus_lab.zookeeper.connect.options import DEFAULT_CONNECTION_RETRY, Options, connect_string, parse_hosts
from consensus_lab.zookeeper.wire.jute import MAX_BUFFER, JuteError

CLEANUP_TIMEOUT = 1.0
"""The seconds that a stopping client waits for callbacks and for background work, such as putting an element back."""
RELEASE_TIMEOUT = 0.5
"""The seconds that a cancelled task waits for the server to confirm that it has given up a lock or the like."""
SHORTEST_PAUSE = 0.1
LONGEST_PAUSE = 60.0
"""The seconds between two attempts to find a server that can write. The pause doubles each time, up to the longest."""


class Socket(asyncio.Protocol):
    """One TCP connection to a server. It passes the received bytes to the client's `SendThread`.

    That class is named after Apache's, but it is no thread here: it only turns requests into bytes, and back.
    """

    def __init__(self, connection: Connection) -> None:
        self._connection = connection
        self.lost = asyncio.Event()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = cast(asyncio.Transport, transport)

    def data_received(self, data: bytes) -> None:
        try:
            # Windows' usual loop passes a bytearray. Without `bytes`, a node's data would be one, too.
            self._connection.send_thread.receive(bytes(data), self._connection.loop.time())
        except WrongReply, JuteError:
            self.transport.abort()

    def connection_lost(self, error: Exception | None) -> None:
        self.error = error
        self.lost.set()


def _not_started() -> NoReturn:
    """Takes the place of `Connection.future` until the client is started, so that every call raises this error."""
    raise ConnectionClosedError(
        "the client is not started: write `async with connect(...) as zk:` or `await zk.start()`, in an "
        "`async def`. For calls that block, use kazoo's own client on the same servers"
    )


class Connection:
    """Gives one client its sockets, clock and random numbers. It needs an event loop only from `begin` on."""

    loop: asyncio.AbstractEventLoop
    home_loop: asyncio.AbstractEventLoop | None = None  # The same as `loop`, but it can be read before `begin`.

    def __init__(self, options: Options) -> None:
        self._options = options
        parser = parse_hosts(options.hosts)
        self.cnxn = ClientCnxn(
            self.host_provider(parser),
            host=self,  # the object through which it gets sockets and tasks
            timeout=round(options.timeout * 1000),
            chroot=parser.chroot,
            read_only=bool(options.read_only),
            sasl=options.sasl,
        )
        self.cnxn.state = KeeperState.CLOSED  # There is no session until `begin`.
        self.send_thread = SendThread(self.cnxn)

        # Listeners have a queue of their own: a watcher may wait for a server, and that must not delay SUSPENDED.
        self.watchers = CallbackQueue("a watcher", options.log)
        self.listeners = CallbackQueue("a listener", options.log)
        event_thread = self.cnxn.event_thread
        event_thread.run_later = self.watchers.add
        event_thread.logger = options.log
        event_thread.default_watchers[self._on_state_change] = None  # This dict serves as an ordered set.

        self.me = options.name  # The client's name. Each new session adds a unique suffix.
        self.future: Callable[[], Answer] = _not_started  # Makes the future for a call's answer.
        self.wants_session = False  # Whether the program has started the client, and has not closed it.
        self.renews_session = False  # Whether the client begins a new session by itself after each expiry.
        self.has_connected = False  # Whether a server has ever accepted the current session.
        self.server: ServerAddress | None = None  # The server of the last connection.
        self._name_numbers = count(1)
        self._session_to_resume = options.client_id  # The id and password that the first connection asks for.
        self._background: set[asyncio.Task[None]] = set()
        self._socket: Socket | None = None
        self._session_task: asyncio.Task[None] | None = None  # It keeps the client connected. See `_run`.
        self._search_task: asyncio.Task[None] | None = None  # It looks for a server that can write.
        self._writable_server: ServerAddress | None = None  # The result of that search, until the client uses it.
        self._long_requests = LongRequests()
        self._failures = ConnectFailures(since=0.0)

    def host_provider(self, parser: ConnectStringParser) -> HostProvider:
        """Return the object that picks these servers one after the other, in a random order if the options allow it."""
        servers = list(parser.servers)
        if self._options.randomize_hosts:
            servers = random.sample(servers, len(servers))
        return HostProvider(servers)

    # -- what the pure client needs from its host --------------------------------------------------------------------

    def wake(self) -> None:
        """Write the queued requests.

        If no request is in flight, they are written at once, for low latency. Otherwise they are written at the end of
        this turn of the event loop, so that many requests share one system call.
        """
        if self.cnxn.pending_queue:
            self.loop.call_soon(self._write)
        else:
            self._write()

    def hang_up(self) -> None:
        """Drop the connection at once. `close` would first wait until a silent server has taken all data."""
        if self._socket is not None:
            self._socket.transport.abort()

    def new_name(self) -> str:
        """Return a name that no other call and no other client gets. Recipes use it to name their nodes."""
        return f"{self.me}-{next(self._name_numbers)}"

    def in_background(self, work: Coroutine[Any, Any, object]) -> None:
        """Run a recipe's cleanup, unless the session is over. Any thread may call this."""
        if self.cnxn.state in ENDED:
            work.close()
        else:
            call_in_loop(self.loop, self.start_task, self._ignoring_errors(work))

    async def let_go(self, work: Coroutine[Any, Any, bool | None]) -> bool | None:
        """Run `work`, which releases a lock or the like, and return its result.

        If the calling task is being cancelled, wait at most RELEASE_TIMEOUT and return None. The release then continues
        in the background, so an unreachable server cannot delay the cancellation.
        """
        # The caller is in a `finally` or an `__aexit__`, where `sys.exception` tells why its block ends.
        was_cancelled = isinstance(sys.exception(), asyncio.CancelledError)
        if not was_cancelled:
            return await work
        task = self.start_task(self._ignoring_errors(work))
        timeout = RELEASE_TIMEOUT if self.cnxn.state in SERVING else 0
        await asyncio.wait([task], timeout=timeout)
        return None

    def start_task(self, work: Coroutine[Any, Any, None]) -> asyncio.Task[None]:
        """Start a task that is cancelled when the client stops."""
        task = start_soon(work, self.loop)
        self._background.add(task)  # The event loop itself has only weak references to its tasks.
        task.add_done_callback(self._forget_task)
        return task

    def _forget_task(self, task: asyncio.Task[None]) -> None:
        self._background.discard(task)
        if not self._background:
            self._background.clear()  # This frees memory: `discard` leaves the set's table at its largest size.

    @staticmethod
    async def _ignoring_errors(work: Coroutine[Any, Any, object]) -> None:
        with suppress(ZookeeperError):
            await work

    # Recipes cannot import asyncio, because they also run in the simulator. They get these two from here.
    sleep = staticmethod(asyncio.sleep)
    time_limit = staticmethod(asyncio.timeout)

    # -- sessions ----------------------------------------------------------------------------------------------------

    def begin(self) -> None:
        """Start to connect with a new session. Do nothing if the client has a session, or is already getting one.

        So if several tasks call this after the same expiry, they all share one new session.
        """
        self.wants_session = True
        if self.cnxn.state not in ENDED:
            return
        self.loop = asyncio.get_running_loop()
        self.home_loop = self.loop  # Other threads hand their calls to this loop.
        self.future = partial(Answer, loop=self.loop)  # From here on, calls get futures of this loop.
        # Recipes put the client's name into their nodes, so it must differ for each session.
        name_parts = [self._options.name, uuid.uuid4().hex]
        self.me = "-".join(part for part in name_parts if part)
        self.has_connected = False
        self.cnxn.refusal = ""
        self._failures = ConnectFailures(since=self.loop.time())
        self._add_credentials()

        previous_task = self._session_task
        if previous_task is not None and not previous_task.done():
            previous_task.cancel()
        self.cnxn.begin_again()  # This comes first, because `_run` returns at once if the session is over.
        self._session_task = start_soon(self._run(previous_task), self.loop)

    def _add_credentials(self) -> None:
        """Add the logins from the options to those that are sent on each connection, unless they are there already."""
        known = {(info.scheme, info.credential.decode()) for info in self.cnxn.auth_infos}
        for scheme, credential in self._options.credentials:
            if (scheme, credential) not in known:
                reply = self.future()
                self.cnxn.auth_infos.append(AuthInfo(scheme, credential.encode(), reply))
                ignore_error(reply)  # A failed login shows in the state, as AUTH_FAILED.

    def renew(self) -> None:
        """Begin a new session if the last one has expired.

        This happens with a short delay, so that all watchers and waiting calls learn of the expiry first.
        """

        def begin_if_expired() -> None:
            if self.wants_session and self.cnxn.state is KeeperState.EXPIRED_SESSION:
                self.begin()

        # Wait for two turns of the event loop. The tasks whose calls fail with the expiry run in the first one.
        self.loop.call_soon(self.loop.call_soon, begin_if_expired)

    async def restart(self) -> None:
        """Begin a session, and wait until a server has accepted it and its logins. Raises AuthFailedError."""
        cnxn = self.cnxn
        # With the option `client_id`, the client first asks to continue that earlier session.
        is_resuming = self._options.client_id is not None
        self.begin()
        while cnxn.state not in SERVING and cnxn.state not in ENDED:
            await self._next_state_change()
            expired_before_use = cnxn.state is KeeperState.EXPIRED_SESSION and not self.has_connected
            if is_resuming and expired_before_use and self.wants_session:
                is_resuming = False
                self._options.log.warning("the session of client_id has expired, so the client begins a new one")
                self.begin()

        pending_logins = [cast(Answer, info.reply) for info in cnxn.auth_infos if not info.reply.done()]
        if pending_logins:
            await asyncio.wait(pending_logins)
        if cnxn.state is KeeperState.AUTH_FAILED:
            raise AuthFailedError(cnxn.refusal or "the server refuses a login: its scheme is usually 'digest'")
        if cnxn.state in ENDED:
            error_class = ENDED[cnxn.state]
            raise error_class(cnxn.refusal)

    async def _next_state_change(self) -> None:
        """Wait until the state of the connection changes, for example from CONNECTING to CONNECTED."""
        changed = asyncio.Event()

        def on_change(event: WatchedEvent) -> None:
            changed.set()

        default_watchers = self.cnxn.event_thread.default_watchers
        default_watchers[on_change] = None  # This dict serves as an ordered set.
        try:
            await changed.wait()
        finally:
            del default_watchers[on_change]

    async def start(self, patience: float) -> None:
        """Like `restart`, but raise NoServer after `patience` seconds. After any error, the client is stopped."""
        try:
            async with asyncio.timeout(patience):
                await self.restart()
        except BaseException as error:
            # `refusal` has a reason only if the client has given up connecting, and not if the program has closed it.
            gave_up = isinstance(error, ConnectionClosedError) and bool(self.cnxn.refusal)
            await self.stop(asyncio.current_task())
            if gave_up or isinstance(error, TimeoutError):
                servers = connect_string(self._options.hosts)
                raise NoServer(f"no ZooKeeper server answers at {servers}{self._failures.reasons()}") from None
            raise

    async def stop(self, caller: asyncio.Task[Any] | None) -> None:
        """Close the session if a server can be reached, and stop all tasks, even if this call is cancelled.

        The task `caller` is spared, because it may be one of the client's own: a callback can stop the client.
        """
        self.wants_session = False
        try:
            # Let background work and watchers finish while they still have a session.
            await _wait_for_tasks((*self._background, self.watchers.task), caller, CLEANUP_TIMEOUT)
            if self.cnxn.state in SERVING:
                with suppress(ZookeeperError, TimeoutError):
                    async with asyncio.timeout(self.cnxn.session.timeout / 1000):
                        await self.cnxn.queue_packet(operations.close_session())
            self._close_locally()
            # Let the callbacks handle the event that the session has ended.
            await _wait_for_tasks((self.watchers.task, self.listeners.task), caller, CLEANUP_TIMEOUT)
        finally:
            self._close_locally()
            self.watchers.drop_waiting()
            self.listeners.drop_waiting()
            tasks = (*self._background, self.watchers.task, self.listeners.task, self._session_task)
            # Cancelling a task that has already failed would keep asyncio from logging its error.
            for task in _unfinished(tasks, caller):
                task.cancel()
            await _wait_for_tasks(tasks, caller)

    def _close_locally(self) -> None:
        """End the session on the client's side, if no server has confirmed its end. All waiting calls then fail."""
        if self.cnxn.state not in ENDED:
            self.cnxn.end(KeeperState.CLOSED)

    def _on_state_change(self, event: WatchedEvent) -> None:
        """Note that a server has accepted the session. If that server is read-only, look for one that can write."""
        if event.state in SERVING:
            self.has_connected = True
        if event.state is KeeperState.CONNECTED_RO:
            # `_keep_alive` cancels this search when the connection ends.
            self._search_task = start_soon(self._move_to_writable_server(), self.loop)

    async def _move_to_writable_server(self) -> None:
        """Ask one server after another with the word `isro`, less and less often, until one can write.

        Then hang up, so that `_run` connects to that server. (Apache: ClientCnxn.SendThread.pingRwServer.)
        """
        hosts = self.cnxn.hosts
        pause = SHORTEST_PAUSE
        while True:
            await asyncio.sleep(pause)
            pause = min(pause * 2, LONGEST_PAUSE)
            server, _ = hosts.next()
            with suppress(OSError):  # It does not matter why a server gives no answer.
                reply = await ask_four_letter_word(server, b"isro", self._options.context, STATUS_TIMEOUT)
                if reply.startswith("rw"):
                    break
        self._writable_server = server
        self.hang_up()

    # -- sockets -----------------------------------------------------------------------------------------------------

    def _write(self) -> None:
        """Write the queued requests to the socket, if there is one."""
        frames = self.send_thread.take_frames(self.loop.time())
        if frames and self._socket is not None:
            self._socket.transport.write(frames)

    async def _run(self, previous_task: asyncio.Task[None] | None) -> None:
        """Keep the client connected until its session is over. `previous_task` did that for the session before."""
        cnxn = self.cnxn
        retry = self._options.reconnecting
        await _wait_for_tasks([previous_task])
        if self._session_to_resume is not None:
            session_id, password = self._session_to_resume
            cnxn.session = ClientSession(cnxn.wished_timeout, session_id, password)
            # A client presents its session id only if a server that can write has accepted that session before.
            cnxn.has_found_writer = True
            self._session_to_resume = None

        pauses = retry.pauses()  # An iterator over the waiting times. `pause` sleeps for the next one.
        while cnxn.state not in ENDED:
            server, tried_all = self._next_server()
            if tried_all and not self._failures.errors:
                # The client has just lost its only server, and has not tried to reconnect yet. Pause briefly, but
                # don't count this against the tries that the user's `connection_retry` allows.
                default_pauses = DEFAULT_CONNECTION_RETRY.pauses()
                await DEFAULT_CONNECTION_RETRY.pause(default_pauses)
            elif tried_all:
                try:
                    await retry.pause(pauses)
                except RetryFailedError:
                    self._give_up(KeeperState.CLOSED, f"connection_retry has run out{self._failures.reasons()}")
                    return
            was_accepted = await self._use_server(server)
            if was_accepted:
                pauses = retry.pauses()
                self._failures = ConnectFailures(since=self.loop.time())
            elif cnxn.state not in ENDED:
                await self._give_up_if_hopeless(server)

    def _next_server(self) -> tuple[ServerAddress, bool]:
        """Return the server to try next, and whether all servers have been tried since the last pause.

        If a read-only client has found a server that can write, that server comes first.
        """
        writable_server = self._writable_server
        if writable_server is None:
            return self.cnxn.hosts.next()
        self._writable_server = None
        return writable_server, False

    async def _use_server(self, server: ServerAddress) -> bool:
        """Connect to a server, and use it until the connection is lost. Return whether it has accepted the client."""
        # Each server gets a share of the session timeout, so that the client can try all of them in time.
        connect_timeout = self.cnxn.wished_timeout / 1000 / len(self.cnxn.hosts)
        try:
            async with asyncio.timeout(connect_timeout):
                _, socket = await self.loop.create_connection(
                    lambda: Socket(self), server.host, server.port, ssl=self._options.context
                )
        except (OSError, UnicodeError) as error:  # UnicodeError means a name that no host can have.
            self._failures.errors[server] = error
            return False
        if self.cnxn.state in ENDED:  # The client was closed in the meantime.
            socket.transport.abort()
            return False

        self.server = server
        self._failures.errors[server] = await self._keep_alive(socket)
        was_accepted = self.cnxn.state in SERVING
        self._handle_long_requests(was_accepted)
        self.cnxn.disconnected()
        return was_accepted

    def _handle_long_requests(self, was_accepted: bool) -> None:
        """After a lost connection, check whether the server may have hung up because a request was too long.

        That can be a batch of watches, a login, or an ordinary request. `was_accepted` says whether the server had
        accepted the session on this connection.
        """
        if self.send_thread.unanswered_watches:
            # The connection was lost before a SetWatches request got its reply. That request may have been too long, so
            # halve the batches of watches, down to a size that is certainly safe.
            watches = self.cnxn.watch_manager
            watches.max_batch_size = max(watches.max_batch_size // 2, SAFE_SIZE // 4)
        if was_accepted:
            unanswered_login_size = self.send_thread.longest_unproved
            reason_to_give_up = self._long_requests.blame_login(unanswered_login_size)
            if reason_to_give_up:
                self._give_up(KeeperState.AUTH_FAILED, reason_to_give_up)
        # The longest pending request may have caused the loss. If that keeps happening, it fails for good.
        self._long_requests.blame(self.cnxn.pending_queue, self.send_thread.longest_answered)
        self.send_thread.longest_answered = 0  # The next server may have a lower limit.

    async def _keep_alive(self, socket: Socket) -> Exception | None:
        """Send the ConnectRequest, and then pings, until the connection is lost. Return the socket's error, if any."""
        self._socket = socket
        socket.transport.write(self.send_thread.greet(self.loop.time()))
        try:
            while not socket.lost.is_set():
                ping, seconds_to_next_tick = self.send_thread.tick(self.loop.time())
                if ping:
                    socket.transport.write(ping)
                with suppress(TimeoutError):
                    # At least 1 ms, to avoid a busy loop.
                    async with asyncio.timeout(max(seconds_to_next_tick, 0.001)):
                        await socket.lost.wait()
            return socket.error
        finally:
            if self._search_task is not None:
                self._search_task.cancel()
            socket.transport.abort()
            self._socket = None

    async def _give_up_if_hopeless(self, server: ServerAddress) -> None:
        """After a failed attempt at this server, end the session if no server will ever accept it.

        As long as the session may be alive, the client keeps trying. That can take any time, because sessions do not
        expire while the servers have no quorum.
        """
        cnxn = self.cnxn
        failures = self._failures
        if self.has_connected:
            seconds_without_server = self.loop.time() - failures.since
            if seconds_without_server < cnxn.session.timeout / 1000:
                return
            # A server may reject a certificate by just hanging up. The user should hear of that, but only once.
            uses_tls = self._options.context is not None
            if uses_tls and not failures.was_logged and failures.reasons():
                failures.was_logged = True
                warning = "no server has accepted the client for its session timeout%s"
                self._options.log.warning(warning, failures.reasons())

        if all(_is_tls_rejection(failures.errors.get(address)) for address in cnxn.hosts.servers):
            self._give_up(KeeperState.CLOSED, f"no server accepts the client{failures.reasons()}")
        else:
            await self._give_up_after_asking(server)

    async def _give_up_after_asking(self, server: ServerAddress) -> None:
        """If this server has hung up, ask for its status with `srvr`, and end the session if retrying is hopeless.

        It is hopeless in two cases. Either the server has lost data that this client has seen. Or the client uses TLS,
        and for a long time all servers have been *mute*, which means that they hang up even on `srvr`.
        """
        cnxn = self.cnxn
        failures = self._failures
        tls = self._options.context
        status = None
        has_hung_up = isinstance(failures.errors.get(server), HANGING_UP)
        if has_hung_up and (cnxn.last_zxid or tls):  # Without a zxid and without TLS, neither case can apply.
            status = await status_of(server, tls)
        now = self.loop.time()
        failures.note_status(server, status, now)
        if cnxn.state in ENDED:
            return

        server_zxid = served_zxid(status)
        mute_seconds = now - failures.all_mute_since(cnxn.hosts.servers)
        if server_zxid is not None and server_zxid < cnxn.last_zxid:
            # The server hangs up on a client that has seen a newer zxid, so it will never report an expiry. But it
            # has a leader, which has not heard from this client for a whole timeout. So the session has expired.
            reason = f"{server} is at zxid {server_zxid:#x}, but the client has seen {cnxn.last_zxid:#x}: data was lost"
            self._give_up(KeeperState.EXPIRED_SESSION, reason)
        elif tls and mute_seconds >= MUTE_TIMEOUTS * cnxn.session.timeout / 1000:
            # A server without a quorum says so when it is asked. One that rejects the certificate hangs up again.
            self._give_up(KeeperState.CLOSED, "every server hangs up on TLS: they must trust the client's `certfile`")

    def _give_up(self, state: KeeperState, reason: str) -> None:
        """End the session in this state. The errors of all calls will name the reason."""
        if self.has_connected:
            self._options.log.warning("the session is given up: %s", reason)
        self.cnxn.refusal = reason
        self.cnxn.end(state)


def _unfinished(tasks: Iterable[asyncio.Task[None] | None], excluded: object) -> list[asyncio.Task[None]]:
    """Return the tasks that exist and are still running, except for `excluded`."""
    return [task for task in tasks if task is not None and task is not excluded and not task.done()]


async def _wait_for_tasks(
    tasks: Iterable[asyncio.Task[None] | None], excluded: object = None, seconds: float | None = None
) -> None:
    """Wait until all tasks except `excluded` have ended, but at most for this number of seconds."""
    running = _unfinished(tasks, excluded)
    if running:
        await asyncio.wait(running, timeout=seconds)


# -- requests that are too long ----------------------------------------------------------------------------------------
# ZooKeeper's protocol gives no reasons. A server that gets too long a request just closes the connection, as does one
# that has no quorum or is behind the client. So the client must work out which attempts can never succeed.

HEADER_SIZE = 8
"""The bytes of a request's xid and type, which count toward the server's limit."""
SAFE_SIZE = 1024
"""Every server is assumed to accept a request of this many bytes."""
TRIES_ABOVE_DEFAULT = 3
"""How many connections a request may cost if it is longer than the default of jute.maxbuffer."""
TRIES_BELOW_DEFAULT = 10
"""How many connections a request may cost if it is long, but within that default."""
TRIES_IF_IT_HAS_WORKED = 20
"""How many connections a request may cost if a server has answered one of its size before."""
SERVER_LIMIT = f"a server takes at most jute.maxbuffer, by default {MAX_BUFFER}"


class LongRequests:
    """Keeps a program from retrying forever a request that is longer than the servers' jute.maxbuffer.

    The client does not know that limit, which can be set to anything. But it knows the longest request that was ever
    answered. If the connection is lost again and again while a longer one is pending, that request fails with
    MarshallingError, which no retry loop repeats. Eventually a shorter one does, too, because the limit may have been
    lowered.
    """

    def __init__(self) -> None:
        self._longest_ever_answered = 0
        self._suspect_size = 0  # The size of the long request that was last pending when a connection was lost.
        self._losses = 0  # How many connections such requests have cost.
        self._login_losses = 0  # How many connections in a row a long credential has cost.

    def blame_login(self, size: int) -> str:
        """Note that a connection was lost while a credential of `size` bytes had no reply.

        After too many such losses in a row, return a sentence that says why the session must be given up. Otherwise
        return "". Credentials are sent first on each connection, so one that is too long would block all requests.
        """
        if size > SAFE_SIZE:
            self._login_losses += 1
        else:
            self._login_losses = 0
        losses = self._login_losses
        if losses < _allowed_tries(size):
            return ""
        self._login_losses = 0
        return f"a credential has {size} bytes, and the connection was lost {losses} times over it; {SERVER_LIMIT}"

    def blame(self, pending: deque[Packet], longest_answered: int) -> None:
        """Note that a connection was lost while the `pending` requests had no reply.

        The longest of them is the *suspect*: the server may have hung up because of its size. If that keeps happening,
        the suspect fails with an error that says so. `longest_answered` is the size of the longest request that the
        server has answered on this connection.
        """
        # Forget the earlier losses if the server has answered a longer request than ever before, or one as long as the
        # last suspect.
        if longest_answered > self._longest_ever_answered or longest_answered >= self._suspect_size:
            self._losses = 0
            self._longest_ever_answered = max(self._longest_ever_answered, longest_answered)

        suspect = max(pending, key=lambda packet: len(packet.body), default=None)
        if suspect is None or len(suspect.body) <= max(longest_answered, SAFE_SIZE):
            return
        self._losses += 1
        self._suspect_size = len(suspect.body)
        error = self._error_for(suspect)
        if error is not None:
            pending.remove(suspect)
            suspect.fail(error)

    def _error_for(self, suspect: Packet) -> ZookeeperError | None:
        """Return the error for a long request, or None if it gets a plain ConnectionLoss like all other requests."""
        size = HEADER_SIZE + len(suspect.body)
        has_worked = len(suspect.body) <= self._longest_ever_answered
        allowed_tries = TRIES_IF_IT_HAS_WORKED if has_worked else _allowed_tries(size)

        path = suspect.path if len(suspect.path) <= MOST_CITED else cited(suspect.path)  # This shortens a long path.
        description = f"{path or suspect.type.name}: this request has {size} bytes"
        advice = f"{SERVER_LIMIT}: write less at once, or raise that"
        losses = self._losses
        if losses >= allowed_tries:
            self._losses = 0
            return MarshallingError(f"{description}, and the connection was lost {losses} times over it; {advice}")
        if size > MAX_BUFFER and not has_worked:
            # The program may still retry, but the error already names the likely cause.
            return ConnectionLoss(f"{description}; {advice}")
        return None


def _allowed_tries(size: int) -> int:
    """Return how many connections may be lost over a request of this size before the client gives up on it."""
    return TRIES_ABOVE_DEFAULT if size > MAX_BUFFER else TRIES_BELOW_DEFAULT


# -- servers that do not accept the client -----------------------------------------------------------------------------

MUTE_TIMEOUTS = 30
"""For how many session timeouts all servers may be mute before a client with TLS gives up.

A server is mute if it hangs up even on `srvr`. The time is long, because a proxy does the same while the servers behind
it are down.
"""
HANGING_UP = ConnectionResetError | BrokenPipeError | ssl.SSLError | None
"""The errors of a socket whose server has hung up. None means that it has closed the connection cleanly."""

STATUS = re.compile(r"^Zxid: 0x([0-9a-f]+)\s+Mode: (?:leader|follower|observer|standalone)$", re.MULTILINE)
"""Finds the last zxid in the reply to `srvr`, but only for a server that can write."""
STATUS_TIMEOUT = 1.0
"""The seconds to wait for the status of a server."""


class ConnectFailures:
    """Records how the attempts to connect have failed, since the time when the client last had a server."""

    def __init__(self, since: float) -> None:
        self.since = since
        self.was_logged = False
        # The error of the last attempt at each server. None means that the server has hung up.
        self.errors: dict[ServerAddress, Exception | None] = {}
        # For each server that hangs up even on `srvr`, the time since which it has done so.
        self._mute_since: dict[ServerAddress, float] = {}

    def note_status(self, server: ServerAddress, status: str | None, now: float) -> None:
        """Note a server's reply to `srvr`. It is "" if the server has hung up (it is mute), and None if unreachable."""
        if status == "":
            self._mute_since.setdefault(server, now)
        else:
            self._mute_since.pop(server, None)

    def all_mute_since(self, servers: Iterable[ServerAddress]) -> float:
        """Return the time since which all these servers have been mute, or infinity if one of them is not."""
        return max(self._mute_since.get(server, math.inf) for server in servers)

    def reasons(self) -> str:
        """Explain the failures, as the end of a sentence. Servers at which simply nobody listens are left out."""
        text = ""
        for server, error in self.errors.items():
            explanation = _explain_failure(error)
            if explanation:
                text += f"; {server} {explanation}"
        return text


def _is_tls_rejection(error: Exception | None) -> bool:
    """Return whether one side has rejected the TLS handshake. A handshake that merely breaks may work the next time."""
    if not isinstance(error, ssl.SSLError):
        return False
    reason = getattr(error, "reason", None) or ""  # Only the errors that come from OpenSSL have this attribute.
    return any(word in reason for word in ("CERTIFICATE", "ALERT", "VERSION"))


def _explain_failure(error: Exception | None) -> str:
    """Return what follows a server's address in a sentence about this error, or "" if the server is simply down."""
    if isinstance(error, ssl.SSLCertVerificationError):
        return f"has a certificate that the client does not trust ({error.verify_message}): give its authority as `ca`"
    if isinstance(error, ssl.SSLError) and _is_tls_rejection(error):
        return f"refuses TLS ({error.reason}): it must be a secure port, and trust the client's `certfile`"
    if isinstance(error, HANGING_UP):
        return "hangs up: it has no quorum or too many clients, or the two sides differ about TLS or its certificates"
    # For a host with several addresses, asyncio merges their errors into one plain OSError.
    if isinstance(error, ConnectionRefusedError | TimeoutError) or "Connect call failed" in str(error):
        return ""
    return f"cannot be reached ({error})"


async def status_of(server: ServerAddress, tls: ssl.SSLContext | None) -> str | None:
    """Return the reply to `srvr`, which every server allows: "" if it hangs up, and None if it cannot be reached."""
    try:
        return await ask_four_letter_word(server, b"srvr", tls, STATUS_TIMEOUT)
    except OSError as error:
        return "" if isinstance(error, HANGING_UP) else None


def served_zxid(status: str | None) -> int | None:
    """Return the last zxid in a server's status, or None unless the server serves clients and can write."""
    match = STATUS.search(status or "")
    return int(match[1], 16) if match else None


async def ask_four_letter_word(server: ServerAddress, word: bytes, tls: ssl.SSLContext | None, seconds: float) -> str:
    """Send a four-letter word, such as `ruok`, on a connection of its own, and return the server's whole reply.

    Raises OSError, which includes TimeoutError.
    """
    async with asyncio.timeout(seconds):
        reader, writer = await asyncio.open_connection(server.host, server.port, ssl=tls)
        reply = b""
        try:
            writer.write(word)
            with suppress(ConnectionResetError):  # A server may reset the connection after its reply.
                while chunk := await reader.read(1 << 16):
                    reply += chunk
        finally:
            writer.transport.abort()
    return reply.decode("utf-8", "replace")
