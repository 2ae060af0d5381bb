"""The site on the user's own machine: a web application that answers from a `Preview`, and a server for it."""

import json
import mimetypes
import os
import re
import sys
from collections.abc import Iterable
from html import escape
from http import HTTPStatus
from importlib.util import find_spec
from pathlib import Path, PurePosixPath
from socketserver import TCPServer, ThreadingMixIn
from typing import Any, NamedTuple
from wsgiref.simple_server import WSGIRequestHandler, WSGIServer
from wsgiref.types import StartResponse, WSGIEnvironment

from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.catalogue import ENGLISH
from consensus_lab.language.typed_commands import START_OF_A_COMMAND, program_to_type
from consensus_lab.site import linked_files
from consensus_lab.site.edition import COPIED_FOLDERS, folder_name, languages_of
from consensus_lab.site.publishing import on_demand
from consensus_lab.site.publishing.fetched import editor_files, font_files, python_files
from consensus_lab.site.publishing.preview import Preview
from consensus_lab.site.sources import BuildFailed

HOST = "127.0.0.1"
TYPES = {
    ".js": "text/javascript",
    ".mjs": "text/javascript",
    ".css": "text/css",
    ".html": "text/html; charset=utf-8",
    ".json": "application/json",
    ".svg": "image/svg+xml",
    ".txt": "text/plain; charset=utf-8",
    ".wasm": "application/wasm",
}
"""Fixed content types. On Windows, Python would read them from the registry, where scripts may count as plain text."""
PLAIN_PATH = re.compile(r"(?:[^./\\:\0][^/\\:\0]*/)*[^./\\:\0][^/\\:\0]*")
"""Matches a relative path that stays inside its folder on every platform, and names nothing hidden."""
PREVIEW = "preview/"
"""The folder of `site/` with the scripts and the styles that only this server adds to a page."""
ARRIVING = json.dumps({"arriving": True})
"""Stands in for Python's manifest while Python is being fetched. The page says so, and asks again."""
EMPTY_SITEMAP = '<?xml version="1.0" encoding="UTF-8"?><urlset xmlns="http://www.sitemaps.org/schemas/sitemap/0.9"/>'
"""The theme asks for the sitemap of each language. A site without a public address has an empty one."""


class Reply(NamedTuple):
    """The answer to a request."""

    body: str | bytes
    suffix: str  # that of a file with the same content type
    status: HTTPStatus = HTTPStatus.OK
    location: str = ""  # where a redirection leads


NOT_FOUND = Reply("There is no such file.", ".txt", HTTPStatus.NOT_FOUND)


class Application:
    """A WSGI application that has every file of the site at the address that a complete build would give it."""

    def __init__(self, preview: Preview, root: str = "/") -> None:
        self._preview = preview
        self._root = root  # the path of the home page's folder
        self._sources = preview.contents.sources
        self._languages = languages_of(self._sources)

    def __call__(self, environ: WSGIEnvironment, start_response: StartResponse) -> Iterable[bytes]:
        path = environ["PATH_INFO"].encode("latin-1").decode(errors="replace")  # WSGI decodes all bytes as Latin-1.
        try:
            reply = self.reply_to(path, environ.get("QUERY_STRING", ""))
        except BuildFailed as error:
            reply = Reply(str(error), ".txt", HTTPStatus.INTERNAL_SERVER_ERROR)
        body = reply.body.encode() if isinstance(reply.body, str) else reply.body
        content_type = TYPES.get(reply.suffix) or mimetypes.types_map.get(reply.suffix, "application/octet-stream")
        headers = [
            ("Content-Type", content_type),
            ("Content-Length", str(len(body))),
            ("Cache-Control", "no-cache"),  # Otherwise a browser would mix the files of two versions.
            ("X-Content-Type-Options", "nosniff"),
        ]
        if reply.location:
            headers.append(("Location", reply.location))
        start_response(f"{reply.status.value} {reply.status.phrase}", headers)
        return [] if environ["REQUEST_METHOD"] == "HEAD" else [body]

    def reply_to(self, url_path: str, query: str = "") -> Reply:
        """Answer a request. Raises BuildFailed for a mistake in the sources, unless a page can show it."""
        if not url_path.startswith(self._root):
            return Reply("", ".txt", HTTPStatus.FOUND, location=self._root)
        path = url_path.removeprefix(self._root)
        if path in self._languages:
            return Reply("", ".txt", HTTPStatus.MOVED_PERMANENTLY, location=f"{self._root}{path}/")
        if not path or path.endswith("/"):
            path += "index.html"
        if not PLAIN_PATH.fullmatch(path):
            return NOT_FOUND
        # `player/offline-copy.js` compares each file with a list of checksums, which only a complete build has.
        if query.startswith("for-offline-copy") or path == "offline.json":
            return _file_reply(self._preview.complete_site() / path)
        if path == f"{PREVIEW}version":
            return Reply(self._preview.version(), ".txt")
        if path.startswith(PREVIEW):
            return _file_reply(self._sources / path)
        if path.startswith(("laboratory/", "fonts/")):
            return self._fetched_file(path)

        first_folder, _, rest = path.partition("/")
        if first_folder in self._languages and first_folder != ENGLISH:
            return self._file_of_edition(first_folder, rest)
        return self._file_of_edition(ENGLISH, path)

    def _file_of_edition(self, language: str, path: str) -> Reply:
        suffix = PurePosixPath(path).suffix
        for file in self._static_files(language, path):
            if suffix != ".md" and os.path.isfile(file):
                return _file_reply(file)
        is_of_lesson = path.startswith(f"{linked_files.FOLDER}/")  # A handout may link to a file of any kind.
        if suffix in (".html", "") and not is_of_lesson:
            return self._page(language, path.removesuffix(".html"))
        if path == "sitemap.xml":
            return Reply(EMPTY_SITEMAP, suffix)
        if path == on_demand.SEARCH_INDEX:
            return Reply(self._preview.search_index(language), suffix)
        may_be_made = is_of_lesson or suffix in (".js", ".css", ".svg", ".txt")
        body = self._preview.file(language, path) if may_be_made else None
        return NOT_FOUND if body is None else Reply(body, suffix.lower())

    def _static_files(self, language: str, path: str) -> list[Path]:
        """Return the places from which a build would copy a file unchanged."""
        files = [self._sources / folder_name(language) / path]
        if path.partition("/")[0] in COPIED_FOLDERS:
            files.append(self._sources / "pages" / path)
        theme = find_spec("material")
        if path.startswith("assets/") and theme and theme.origin:
            files.append(Path(theme.origin).parent / "templates" / path)
        return files

    def _page(self, language: str, name: str) -> Reply:
        version = self._preview.version()  # A page that explains a mistake needs a version, too.
        status = HTTPStatus.OK
        try:
            found = self._preview.page(language, name)
            if found is None:
                status = HTTPStatus.NOT_FOUND
                home = self._root if language == ENGLISH else f"{self._root}{language}/"
                html = self._preview.not_found(language, home)
            else:
                html, version = found
        except BuildFailed as error:
            status = HTTPStatus.INTERNAL_SERVER_ERROR
            html = _page_that_explains(error)
            if self._preview.version() != version:
                version = ""  # We can't tell which version has the mistake, so the browser must ask again.
        folder = self._root + PREVIEW
        program = program_to_type(from_any_folder=True)
        additions = (
            f'<link rel="stylesheet" href="{folder}preview.css">'
            f'<script defer src="{folder}preview.js" data-version="{version}"></script>'
            f'<script defer src="{folder}commands.js" data-program="{escape(program)}" '
            f'data-command="{escape(START_OF_A_COMMAND.pattern)}"></script>'
        )
        return Reply(html.replace("</head>", f"{additions}</head>", 1), ".html", status)

    def _fetched_file(self, path: str) -> Reply:
        """Answer with a file that needs a download. No page waits for that for more than a moment."""
        suffix = PurePosixPath(path).suffix
        if path.startswith("fonts/"):
            files = self._preview.fetched(font_files, seconds=1)
            stand_in = NOT_FOUND
        elif path.startswith("laboratory/editor"):
            files = self._preview.fetched(editor_files, seconds=5) or None
            stand_in = Reply("", ".js")  # The page then uses a plain text area.
        else:
            files = self._preview.fetched(python_files, seconds=1)
            stand_in = Reply(ARRIVING, ".json") if path.endswith("/manifest.json") else NOT_FOUND
        if files is None:
            return stand_in
        return Reply(files[path], suffix) if path in files else NOT_FOUND


def _file_reply(file: Path) -> Reply:
    try:
        return Reply(file.read_bytes(), file.suffix)
    except OSError:
        return NOT_FOUND


def _page_that_explains(error: BuildFailed) -> str:
    return (
        '<!doctype html><html lang="en"><head><meta charset="utf-8"><title>This page cannot be made</title></head>'
        f'<body><h1>This page cannot be made</h1><p class="figure-failed">{escape(str(error))}</p>'
        "<p>It will load by itself as soon as you have saved a correction.</p></body></html>"
    )


# -- the server --------------------------------------------------------------------------------------------------------


class SiteServer(ThreadingMixIn, WSGIServer):
    """Serves an application on loopback. Raises BadInput if it cannot have the port."""

    allow_reuse_address = os.name != "nt"  # On Windows, this would take a port that another program listens on.
    daemon_threads = True
    request_queue_size = 64

    def __init__(self, port: int) -> None:
        try:
            super().__init__((HOST, port), _Requests)
        except OSError as error:
            raise BadInput(
                f"cannot serve on port {port}: {error.strerror}. If the site is already running, open "
                f"http://{HOST}:{port}/. Otherwise choose another port with --port."
            ) from error
        self.address = f"http://{HOST}:{self.server_port}/"

    def server_bind(self) -> None:
        """Bind the socket without looking up the machine's name, which can take half a minute on macOS."""
        TCPServer.server_bind(self)
        self.server_name = HOST
        self.server_port = self.server_address[1]
        self.setup_environ()

    def handle_error(self, request: Any, client_address: Any) -> None:
        if not isinstance(sys.exception(), ConnectionError):  # a browser drops its requests when the reader moves on
            super().handle_error(request, client_address)


class _Requests(WSGIRequestHandler):
    def parse_request(self) -> bool:
        """Reject other host names. A foreign site could point its name at loopback, and read unpublished lessons."""
        if not super().parse_request():
            return False
        if self.headers.get("Host", "").partition(":")[0] not in (HOST, "localhost"):
            self.send_error(HTTPStatus.FORBIDDEN, f"Open {HOST} instead")
            return False
        return True

    def log_message(self, format: str, *args: Any) -> None:
        """Log nothing, because each page makes dozens of requests."""
