"""The admin server: answers GET /commands/NAME in Apache's JSON, and takes and restores snapshots.

Snapshots are only for the superuser, because they bypass every ACL. (Apache: server/admin/Commands.java,
JettyAdminServer.java, JsonOutputter.java.)
"""

import time
from collections.abc import Callable
from dataclasses import dataclass
from typing import TYPE_CHECKING

from consensus_lab.zookeeper.core.acl import SUPER
from consensus_lab.zookeeper.core.snapshot import SnapshotError
from consensus_lab.zookeeper.serve.configuration.config import shown_value
from consensus_lab.zookeeper.serve.errors import ServeError
from consensus_lab.zookeeper.serve.monitoring import four_letter
from consensus_lab.zookeeper.serve.monitoring.environment import VERSION, environment
from consensus_lab.zookeeper.serve.monitoring.four_letter import NOT_SERVING
from consensus_lab.zookeeper.serve.monitoring.http import Request, Response
from consensus_lab.zookeeper.serve.monitoring.java_text import hexadecimal, json_text
from consensus_lab.zookeeper.serve.monitoring.statistics import Facts
from consensus_lab.zookeeper.wire.records import Id

if TYPE_CHECKING:
    from consensus_lab.zookeeper.serve.service import Client
    from consensus_lab.zookeeper.serve.standalone import Standalone

RATE_INTERVAL_UNITS = {"restore": 1e-3, "snapshot": 1e-6}
"""For each command, the unit of admin.rateLimiterIntervalInMS, in seconds.

Judging by its source code, Apache's server counts that number in microseconds for a snapshot, so there the default is
0.3 s and not 5 minutes. This server does the same: a backup script that works with Apache's server must work here, too.
"""


@dataclass
class CommandRefused(Exception):
    """Ends a command with this HTTP status, and with an error text if there is one."""

    status: int
    error: str | None = None


class AdminServer:
    """Answers the admin requests for one server."""

    def __init__(self, server: Standalone) -> None:
        self._server = server
        self._base_url = server.settings.admin_url.rstrip("/")
        self._next_allowed = {"snapshot": 0.0, "restore": 0.0}  # for the rate limit: times on the monotonic clock

    async def handle(self, request: Request) -> Response:
        """Answer one request (CommandServlet.doGet and doPost)."""
        subpath = request.path.removeprefix(self._base_url)
        has_prefix = subpath != request.path
        if not has_prefix or (subpath and not subpath.startswith("/")):
            return Response(b"", status=404)
        name = subpath.removeprefix("/")
        if not name:
            return self._index_page()
        primary_name = NAMES.get(name, name)
        try:
            return await self._run_command(primary_name, request)
        except CommandRefused as refused:
            return json_response(primary_name, {}, refused.error, refused.status)

    def _index_page(self) -> Response:
        """Return a page with a link to each command."""
        html = ""
        for name in sorted(set(NAMES.values())):
            html += f'<a href="{self._base_url}/{name}">{name}</a>\n<br/>\n'
        return Response(html.encode(), "text/html;charset=iso-8859-1")

    async def _run_command(self, name: str, request: Request) -> Response:
        """Run the command with this name, which must not be an alias. Raises CommandRefused.

        Like Apache's server, this reports some errors with the HTTP status 200.
        """
        if name not in NAMES:
            raise CommandRefused(200, f"Unknown command: {name}")
        if not self._server.running and name not in UNCONDITIONAL:  # those are answered at any time
            raise CommandRefused(200, NOT_SERVING)
        if name in ("snapshot", "restore"):
            self._authorize(request)
            self._check_allowed(name, request)
            if name == "snapshot":
                return await self._snapshot(request)
            return await self._restore(request)
        if request.method != "GET":
            raise CommandRefused(405)  # Method Not Allowed
        facts = COMMANDS[name](self._server, request)
        return json_response(name, facts or {})

    def _authorize(self, request: Request) -> None:
        """Check that the user in the Authorization header is the superuser, unless skipACL has turned all ACLs off.

        Apache's server asks only for all rights on the root, which everybody has by default.
        """
        header = request.headers.get("authorization")
        if header is None:
            raise CommandRefused(401, "Auth info is missing for the command")
        scheme, _, credentials = header.partition(" ")  # such as "digest alice:secret"
        settings = self._server.service.core.settings
        provider = settings.providers.get(scheme)
        identities: tuple[Id, ...] = ()
        if provider is not None:
            client_ip = Id("ip", request.address)
            identities = tuple(provider.authenticate((client_ip,), credentials.encode()))
        if not identities:
            raise CommandRefused(401, "Not authenticated")
        if SUPER not in identities and not settings.skip_acl:
            raise CommandRefused(403, "Not authorized: this command is only for the superuser")

    def _check_allowed(self, name: str, request: Request) -> None:
        """Refuse a snapshot or a restore that is turned off, and a second one within admin.rateLimiterIntervalInMS.

        A request that passes these checks starts a new interval, even if it fails later.
        """
        settings = self._server.settings
        is_enabled = settings.admin_snapshot if name == "snapshot" else settings.admin_restore
        if not is_enabled:
            raise CommandRefused(503)  # Service Unavailable
        if not settings.serialize_last_zxid:  # without it, a snapshot does not record its own zxid
            raise CommandRefused(500)
        if name == "restore" and request.method != "POST":
            raise CommandRefused(405)  # Method Not Allowed
        now = time.monotonic()
        if now < self._next_allowed[name]:
            self._server.metrics.counters[f"{name}_rate_limited_count"].add()
            raise CommandRefused(429)  # Too Many Requests
        self._next_allowed[name] = now + settings.admin_rate_interval * RATE_INTERVAL_UNITS[name]

    async def _snapshot(self, request: Request) -> Response:
        """Take a snapshot, and return its bytes. With ?streaming=false, return only its zxid and size, as headers."""
        try:
            path, zxid = await self._server.take_snapshot()
            data = path.read_bytes()
        except OSError as error:
            self._server.metrics.counters["snapshot_error_count"].add()
            raise CommandRefused(500) from error
        headers = {"last_zxid": f"0x{hexadecimal(zxid)}", "snapshot_size": str(len(data))}
        if request.query.get("streaming", "true").lower() != "true":
            return json_response("snapshot", {}, headers=headers)
        return Response(data, "application/octet-stream", headers=headers)

    async def _restore(self, request: Request) -> Response:
        """Replace the server's data by the snapshot in the request's body."""
        try:
            zxid = await self._server.restore(await request.read_body())
        except (SnapshotError, ServeError) as error:
            self._server.metrics.counters["restore_error_count"].add()
            raise CommandRefused(500, str(error)) from error
        return json_response("restore", {"last_zxid": zxid})


def json_response(
    command: str, facts: Facts, error: str | None = None, status: int = 200, headers: dict[str, str] | None = None
) -> Response:
    """Return a command's results as JSON, with its name and its error (JsonOutputter.java).

    A command may also report an error among its `facts`.
    """
    body = {**facts, "command": command, "error": facts.get("error", error)}
    return Response(json_text(body).encode(), "application/json", status, headers or {})


# -- the commands ------------------------------------------------------------------------------------------------------
# Each command returns the fields of its JSON response, under Apache's names. A command without results returns None.


def configuration(server: Standalone, request: Request) -> Facts:
    """Return the server's main settings."""
    settings = server.settings
    min_timeout, max_timeout = settings.timeouts
    return {
        "client_port": server.client_port,
        "data_dir": str(settings.snapshot_dir.absolute()),
        "data_log_dir": str(settings.log_dir.absolute()),
        "tick_time": settings.tick_time,
        "max_client_cnxns": settings.max_client_cnxns,
        "min_session_timeout": min_timeout,
        "max_session_timeout": max_timeout,
        "server_id": server.server_id,
        "client_port_listen_backlog": settings.listen_backlog,
    }


def connections(server: Standalone, request: Request, *, brief: bool = False) -> Facts:
    """Describe all client connections, separately for the plain and the secure port."""
    facts: Facts = {"connections": [], "secure_connections": []}
    for port in server.ports:
        key = "secure_connections" if port.secure else "connections"
        for client in port.clients.values():
            facts[key].append(connection_facts(server, client, brief=brief))
    return facts


def connection_facts(server: Standalone, client: Client, *, brief: bool) -> Facts:
    """Describe one connection (ServerCnxn.getConnectionInfo)."""
    connection = client.connection
    assert connection is not None
    facts: Facts = {
        "remote_socket_address": client.address.removeprefix("/"),
        "interest_ops": client.interest,
        "outstanding_requests": connection.waiting,
        "packets_received": connection.received,
        "packets_sent": connection.sent,
    }
    if brief:
        return facts
    latency = connection.latency
    return facts | {
        "session_id": connection.session_id,
        "last_operation": four_letter.OPERATIONS.get(connection.last.type, "UNKN"),
        "established": server.stats.wall_time(connection.established),
        "session_timeout": connection.timeout,
        "last_cxid": connection.last.xid,
        "last_zxid": connection.last.zxid,
        "last_response_time": connection.last_response,
        "last_latency": latency.last,
        "min_latency": latency.min,
        "avg_latency": int(latency.average),
        "max_latency": latency.max,
    }


def dump(server: Standalone, request: Request) -> Facts:
    """List the sessions by expiry time, and the ephemeral nodes of each session."""
    ids_by_expiry = {}
    for expiry, sessions in sorted(server.stats.sessions_by_expiry().items()):
        ids_by_expiry[str(expiry)] = [session.id for session in sessions]
    paths_by_session = {}
    for session_id, paths in server.tree.ephemerals.items():
        if paths:
            paths_by_session[str(session_id)] = list(paths)
    return {"expiry_time_to_session_ids": ids_by_expiry, "session_id_to_ephemeral_paths": paths_by_session}


def directory_sizes(server: Standalone, request: Request) -> Facts:
    return {"datadir_size": server.stats.data_dir_size, "logdir_size": server.stats.log_dir_size}


def last_snapshot(server: Standalone, request: Request) -> Facts:
    zxid, timestamp = server.last_snapshot
    return {"zxid": hexadecimal(zxid), "timestamp": timestamp}


def set_trace_mask(server: Standalone, request: Request) -> Facts:
    """Store the parameter traceMask. It exists only for Apache's tools, and has no effect on this server."""
    mask = request.query.get("traceMask")
    if mask is None:
        return {"error": "setTraceMask requires long traceMask argument"}
    try:
        server.stats.trace_mask = int(mask)
    except ValueError:
        return {"error": f"setTraceMask requires long traceMask argument, got {mask}"}
    return {"tracemask": server.stats.trace_mask}


def server_stats(server: Standalone, request: Request) -> Facts:
    """Return the server's statistics, in the structure of Apache's response."""
    stats = server.stats
    response_sizes = _buffer_sizes(
        stats["last_client_response_size"], stats["min_client_response_size"], stats["max_client_response_size"]
    )
    facts: Facts = {
        "version": VERSION,
        "read_only": server.read_only,
        "server_stats": {
            "packets_sent": stats["packets_sent"],
            "packets_received": stats["packets_received"],
            "fsync_threshold_exceed_count": stats.slow_syncs,
            "client_response_stats": response_sizes,
            "provider_null": False,  # a field of Apache's response that is constant here
            "min_latency": stats["min_latency"],
            "avg_latency": stats["avg_latency"],
            "max_latency": stats["max_latency"],
            "outstanding_requests": stats["outstanding_requests"],
            "last_processed_zxid": server.zxid,
            "data_dir_size": stats.data_dir_size,
            "log_dir_size": stats.log_dir_size,
            "server_state": server.mode,
            "num_alive_client_connections": stats["num_alive_connections"],
            "uptime": stats["uptime"],
            "auth_failed_count": stats["auth_failed_count"],
            # This server does not count connections without mutual TLS, but Apache's tools expect the fields.
            "non_mtlsremote_conn_count": 0,
            "non_mtlslocal_conn_count": 0,
        },
        "client_response": response_sizes,
    }
    proposal_sizes = server.facts.proposal_sizes
    if proposal_sizes is not None:  # only a leader has them
        facts["proposal_stats"] = _buffer_sizes(*proposal_sizes)
    facts["node_count"] = server.tree.node_count
    return facts


def _buffer_sizes(last: float, smallest: float, largest: float) -> Facts:
    return {"last_buffer_size": last, "min_buffer_size": smallest, "max_buffer_size": largest}


def stats_with_connections(server: Standalone, request: Request) -> Facts:
    return server_stats(server, request) | connections(server, request, brief=True)


def system_properties(server: Standalone, request: Request) -> Facts:
    """Return the system properties, without passwords: anybody can call this command."""
    properties = sorted(server.config.properties.items())
    return {key: shown_value(key, value) for key, value in properties}


def digests(server: Standalone, request: Request) -> Facts:
    """List the recorded checksums of the tree, each with its zxid. They show whether two servers have the same data."""
    return {"digests": [{"zxid": zxid, "digest_version": 2, "digest": digest} for zxid, digest in server.stats.digests]}


def watch_summary(server: Standalone, request: Request) -> Facts:
    summary = server.tree.data_watches.summary()
    return {"num_connections": summary.watchers, "num_paths": summary.paths, "num_total_watches": summary.watches}


# Each key lists the names of one command, separated by spaces. Links and responses use the first, its primary name.
# A command that returns None has no results, and its response only says that there was no error.
TABLE: dict[str, Callable[[Standalone, Request], Facts | None]] = {
    "connection_stat_reset crst": lambda server, _: server.stats.reset_connections(),
    "configuration conf config": configuration,
    "connections cons": connections,
    "hash": digests,
    "dirs": directory_sizes,
    "dump": dump,
    "environment env envi": lambda server, _: dict(environment()),
    "get_trace_mask gtmk": lambda server, _: {"tracemask": server.stats.trace_mask},
    "initial_configuration icfg": lambda server, _: {"initial_configuration": server.config.initial},
    "is_read_only isro": lambda server, _: {"read_only": server.read_only},
    "last_snapshot lsnp": last_snapshot,
    "leader lead": lambda server, _: server.facts.leader(),
    "monitor mntr": lambda server, _: four_letter.monitored_values(server),
    "observer_connection_stat_reset orst": lambda server, _: None,
    "ruok": lambda server, _: None,
    "set_trace_mask stmk": set_trace_mask,
    "server_stats srvr": server_stats,
    "stats stat": stats_with_connections,
    "stat_reset srst": lambda server, _: server.stats.reset(),
    "observers obsr": lambda server, _: server.facts.observers(),
    "system_properties sysp": system_properties,
    "voting_view": lambda server, _: server.facts.voting_view(),
    "watches wchc": lambda server, _: {"session_id_to_watched_paths": dict(server.stats.watches_by_session())},
    "watches_by_path wchp": lambda server, _: {"path_to_session_ids": dict(server.stats.watches_by_path())},
    "watch_summary wchs": watch_summary,
    "zabstate": lambda server, _: server.facts.zab_state(),
}


def _primary_names() -> dict[str, str]:
    """Map every name of every command to its primary name, including the two commands that `AdminServer` runs."""
    primary_names = {}
    for listed_names in [*TABLE, "snapshot snap", "restore rest"]:
        names = listed_names.split()
        for name in names:
            primary_names[name] = names[0]
    return primary_names


NAMES = _primary_names()

COMMANDS = {names.split()[0]: command for names, command in TABLE.items()}
"""The commands of the table, by their primary names."""

UNCONDITIONAL = {"environment", "get_trace_mask", "monitor", "set_trace_mask", "system_properties", "zabstate"}
"""These commands are answered even while the server does not serve clients."""
