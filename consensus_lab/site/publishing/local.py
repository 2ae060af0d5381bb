"""The site on the user's own machine: a build in the cache that is made again when needed, and a server for it."""

from __future__ import annotations

import hashlib
import json
import os
import shutil
import sys
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import partial
from http import HTTPStatus
from http.server import SimpleHTTPRequestHandler
from pathlib import Path
from socketserver import ThreadingTCPServer
from typing import Any, BinaryIO

from platformdirs import user_cache_path

from consensus_lab.grading.lessons import Lesson, course
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.catalogue import ENGLISH, speaking
from consensus_lab.site.build import MARK, Addresses, build, refuse_unfit
from consensus_lab.site.package_cache import folder_checksum
from consensus_lab.site.publishing.offline import LIST
from consensus_lab.site.publishing.repository import known_address
from consensus_lab.site.sources import PACKAGE, SOURCES

HOST = "127.0.0.1"
TYPES = {
    **dict.fromkeys((".js", ".mjs"), "text/javascript"),
    ".css": "text/css",
    ".html": "text/html",
    ".svg": "image/svg+xml",
    ".txt": "text/plain; charset=utf-8",
    ".wasm": "application/wasm",
}
"""On Windows, Python takes these from the registry, where an editor may have made scripts plain text."""


def folder_for(own: Sequence[Lesson]) -> Path:
    """Each installation has its own folder for each choice of lessons, so two servers do not replace each other's."""
    places = repr([PACKAGE, *(lesson.folder.resolve() for lesson in own)])
    return user_cache_path("consensus-lab", appauthor=False) / f"site-{hashlib.sha256(places.encode()).hexdigest()[:8]}"


def build_if_needed(folder: Path, own: Sequence[Lesson], announce: Callable[[], object]) -> list[str]:
    """Make sure that the folder has a whole build of the present sources. Returns sentences on what the build lacks."""
    addresses = Addresses(repository=known_address())
    homes = [PACKAGE, SOURCES, *(lesson.folder for lesson in (*course(), *own))]
    sources = b"".join(folder_checksum(home, (".", "__pycache__")) for home in homes).decode() + addresses.repository
    with suppress(OSError, ValueError, KeyError, TypeError):  # there is no build, or a cleaner of caches has been here
        made, listed = (json.loads((folder / name).read_bytes()) for name in (MARK, LIST))
        whole = all((folder / name).stat().st_size == size for name, (_, size) in listed["files"].items())
        can_do_better = made["lacking"] and shutil.which("npm")
        if made["sources"] == sources and whole and not can_do_better:
            return list(made["lacking"])
    folder.mkdir(parents=True, exist_ok=True)
    (folder / MARK).touch()
    refuse_unfit(folder, SOURCES)
    announce()
    with speaking(ENGLISH):  # whatever the user speaks: the build makes each edition in its own language
        lacking = build(folder, addresses=addresses, own=own)
    (folder / MARK).write_text(json.dumps({"sources": sources, "lacking": lacking}), encoding="utf-8")
    return lacking


class SiteServer(ThreadingTCPServer):
    """Serves a folder on loopback. Raises BadInput if it cannot have the port."""

    allow_reuse_address = os.name != "nt"  # there it would take a port that another program listens on
    daemon_threads = True
    request_queue_size = 64

    def __init__(self, folder: Path, port: int) -> None:
        try:
            super().__init__((HOST, port), partial(_Files, directory=str(folder)))
        except OSError as error:
            raise BadInput(
                f"cannot serve on port {port}: {error.strerror}. If the site runs already, open http://{HOST}:{port}/. "
                "Otherwise choose another port with --port."
            ) from error
        self.address = f"http://{HOST}:{self.server_address[1]}/"

    def handle_error(self, request: Any, client_address: Any) -> None:
        if not isinstance(sys.exception(), ConnectionError):  # a browser drops its requests when the reader moves on
            super().handle_error(request, client_address)


class _Files(SimpleHTTPRequestHandler):
    extensions_map = TYPES

    def send_head(self) -> BinaryIO | None:
        """Another site could point its own name at loopback, and then read a teacher's unpublished lessons."""
        if self.headers.get("Host", "").partition(":")[0] not in (HOST, "localhost"):
            self.send_error(HTTPStatus.FORBIDDEN, f"Open {HOST} instead")
            return None
        try:
            return super().send_head()
        except ValueError:  # a path with a zero byte
            self.send_error(HTTPStatus.NOT_FOUND)
            return None

    def end_headers(self) -> None:
        self.send_header("Cache-Control", "no-cache")  # or a browser would mix scripts of the last build into this one
        super().end_headers()

    def log_message(self, format: str, *args: Any) -> None:
        """A page makes dozens of requests, and none is news."""
