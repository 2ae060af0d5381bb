"""The admin server: answers GET /commands/NAME in Apache's JSON, and takes and restores snapshots.

Snapshots are only for users that have all rights on the root. (Apache: server/admin/Commands.java,
JettyAdminServer.java, JsonOutputter.java.)
"""

from __future__ import annotations

import time
from collections.abc import Awaitable, Callable
from typing import TYPE_CHECKING

from consensus_lab.zookeeper.core.authority import Authority
from consensus_lab.zookeeper.core.snapshot import SnapshotError
from consensus_lab.zookeeper.serve.errors import ServeError
from consensus_lab.zookeeper.serve.monitoring.admin_commands import COMMANDS, LINKS, Facts
from consensus_lab.zookeeper.serve.monitoring.four_letter import NOT_SERVING
from consensus_lab.zookeeper.serve.monitoring.http import Request, Response
from consensus_lab.zookeeper.serve.monitoring.java_text import hexadecimal, json_text
from consensus_lab.zookeeper.wire.opcodes import Perms
from consensus_lab.zookeeper.wire.records import Id

if TYPE_CHECKING:
    from consensus_lab.zookeeper.serve.standalone import Standalone


class Refused(Exception):
    """Ends a command with this HTTP status, and with an error text if there is one."""

    def __init__(self, status: int, error: str | None = None) -> None:
        super().__init__(error)
        self.status = status
        self.error = error


class AdminServer:
    """Answers the admin requests for one server."""

    def __init__(self, server: Standalone) -> None:
        self._server = server
        self._url = server.settings.admin_url.rstrip("/")
        self._next_allowed = {"snapshot": 0.0, "restore": 0.0}  # seconds on the monotonic clock

    async def handle(self, request: Request) -> Response:
        """Answer one request (CommandServlet.doGet and doPost)."""
        name = request.path.removeprefix(self._url)
        if name == request.path or (name and not name.startswith("/")):
            return Response(b"", status=404)
        name = name.removeprefix("/")
        if not name:
            links = (f'<a href="{self._url}/{link}">{link}</a>\n<br/>\n' for link in sorted(LINKS))
            return Response("".join(links).encode(), "text/html;charset=iso-8859-1")
        return await self._answer(name, request)

    async def _answer(self, name: str, request: Request) -> Response:
        special = SPECIAL.get(name)
        command = COMMANDS.get(name)
        primary = command.names[0] if command else special or name
        try:
            if command is None and special is None:
                raise Refused(200, f"Unknown command: {name}")
            if not self._server.running and (command is None or command.needs_server):
                raise Refused(200, NOT_SERVING)
            if special is not None:
                self._authorize(request)
                return await GUARDED[special](self, request)
            assert command is not None
            if request.method != "GET":
                raise Refused(405)
            return in_json(primary, command.run(self._server, request))
        except Refused as refused:
            return in_json(primary, {}, refused.error, refused.status)

    def _authorize(self, request: Request) -> None:
        """Check that the user in the Authorization header has all rights on the root (Commands.handleAuthorization)."""
        header = request.headers.get("authorization")
        if header is None:
            raise Refused(401, "Auth info is missing for the command")
        scheme, _, token = header.partition(" ")
        settings, tree = self._server.service.core.settings, self._server.tree
        provider = settings.providers.get(scheme)
        ids = tuple(provider.authenticate((Id("ip", request.address),), token.encode())) if provider else ()
        if not ids:
            raise Refused(401, "Not authenticated")
        root, authority = tree.nodes.get("/"), Authority(settings)
        rights = (1 << bit for bit in range(Perms.ALL.bit_length()))
        if root is None or not all(authority.allows(tree.acls[root.acl], right, ids) for right in rights):
            raise Refused(403, "Not authorized")

    def _limit_rate(self, name: str) -> None:
        """Refuse a second call within admin.rateLimiterIntervalInMS.

        Apache's server counts that number in microseconds, so its default is 0.3 s and not 5 minutes. This server does
        the same: a backup script that works with Apache's server must work here, too.
        """
        now = time.monotonic()
        if now < self._next_allowed[name]:
            self._server.metrics.counters[f"{name}_rate_limited_count"].add()
            raise Refused(429)
        self._next_allowed[name] = now + self._server.settings.admin_rate_interval / 1_000_000

    async def _snapshot(self, request: Request) -> Response:
        if not self._server.settings.admin_snapshot:
            raise Refused(503)
        if not self._server.settings.serialize_last_zxid:
            raise Refused(500)
        self._limit_rate("snapshot")
        try:
            path, zxid = await self._server.take_snapshot()
            data = path.read_bytes()
        except OSError as error:
            self._server.metrics.counters["snapshot_error_count"].add()
            raise Refused(500) from error
        headers = {"last_zxid": f"0x{hexadecimal(zxid)}", "snapshot_size": str(len(data))}
        if request.query.get("streaming", "true").lower() != "true":
            return in_json("snapshot", {}, headers=headers)
        return Response(data, "application/octet-stream", headers=headers)

    async def _restore(self, request: Request) -> Response:
        if not self._server.settings.admin_restore:
            raise Refused(503)
        if not self._server.settings.serialize_last_zxid:
            raise Refused(500)
        if request.method != "POST":
            raise Refused(405)
        self._limit_rate("restore")
        try:
            zxid = await self._server.restore(await request.read_body())
        except (SnapshotError, ServeError) as error:
            self._server.metrics.counters["restore_error_count"].add()
            raise Refused(500, str(error)) from error
        return in_json("restore", {"last_zxid": zxid})


GUARDED: dict[str, Callable[[AdminServer, Request], Awaitable[Response]]] = {
    "snapshot": AdminServer._snapshot,
    "restore": AdminServer._restore,
}
SPECIAL = {"snapshot": "snapshot", "snap": "snapshot", "restore": "restore", "rest": "restore"}


def in_json(
    name: str, facts: Facts, error: str | None = None, status: int = 200, headers: dict[str, str] | None = None
) -> Response:
    """Return the results as JSON, with the command's name and its error.

    The indentation is Jackson's (JsonOutputter.java).
    """
    body = {**facts, "command": name, "error": facts.get("error", error)}
    return Response(json_text(body).encode(), "application/json", status, headers or {})
