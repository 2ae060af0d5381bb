"""Serves the stepping screen to a browser on this machine, with textual-serve: each tab runs a screen of its own.

The screen writes files and runs typed Python, so only the person who started it may use it. A random token keeps out
the other users of this machine, and a check of two headers keeps out the other pages in the same browser.

The page of textual-serve asks Google for a font; that link is taken out, so it works offline.
"""

import re
import secrets
from collections.abc import Awaitable, Callable

from aiohttp import web
from textual_serve.server import Server

from consensus_lab.language.bad_input import BadInput

HOST = "127.0.0.1"
DEFAULT_HTTP_PORT = 80  # Browsers leave this port out of a host's name.
REFUSAL = "Open the whole address that `consensus-lab play --web` has printed. Its token changes with every start."
FOREIGN_FONT = re.compile(r"<link[^>]*fonts\.googleapis\.com[^>]*>")
FOCUS = """<script>
const waiting = setInterval(() => {
  const keys = document.body.classList.contains("-first-byte") && document.querySelector(".xterm-helper-textarea");
  if (keys) {
    clearInterval(waiting);
    keys.focus();
    window.dispatchEvent(new Event("resize"));
  }
}, 100);
</script>
</body>"""
"""A script for the end of textual-serve's page.

That page takes no keys until it is clicked, and it measures its terminal too early. Once the first output has arrived,
the script gives the terminal the focus, and has it measured again.
"""
Handler = Callable[[web.Request], Awaitable[web.StreamResponse]]


class ScreenServer(Server):
    """Runs one command for each browser tab, and listens only on loopback."""

    def __init__(self, command: str, port: int) -> None:
        super().__init__(command, HOST, port, "consensus lab")
        self._token = secrets.token_hex(24)

    @property
    def address(self) -> str:
        """What the user must open."""
        return f"http://{HOST}:{self.port}/?token={self._token}"

    async def on_startup(self, app: web.Application) -> None:
        """Print no banner."""

    def run(self, ready: Callable[[], object]) -> None:
        """Serve until Ctrl-C, and call `ready` once listening. Raises BadInput if `check` cannot be installed.

        We do not use `Server.serve`. To add `check` there, we would have to override a private method. If textual-serve
        renamed that method, the server would silently run without the check.
        """
        # aiohttp calls `print` with a banner once it listens, so we use that as the signal.
        web.run_app(self._guarded(), host=HOST, port=self.port, print=lambda _: ready())

    async def _guarded(self) -> web.Application:
        """Make textual-serve's application, with `check` in front of every request."""
        try:
            app = await self._make_app()
            app.middlewares.append(self.check)
            # The page's script appends its own query to the socket's address, so there the token is part of the path.
            app.router.add_get("/ws/{token}", self.handle_websocket)
        except (AttributeError, TypeError, RuntimeError) as error:
            raise BadInput(
                "--web cannot keep other sites away from the screen with this version of textual-serve, "
                "so it does not start. Install version 1.1.3."
            ) from error
        return app

    @web.middleware
    async def check(self, request: web.Request, handler: Handler) -> web.StreamResponse:
        """Reject a request without the token, or whose Host or Origin names another site. Otherwise adapt its HTML.

        A request without an Origin is accepted, because a browser sends none when the user opens the page. The origin
        ``null`` is rejected, because any site can get it from a sandboxed frame. We also forbid showing the page in a
        frame, where another site could trick the user into pressing keys.
        """
        our_origins = {f"http://{HOST}:{self.port}", f"http://localhost:{self.port}"}
        if self.port == DEFAULT_HTTP_PORT:
            our_origins |= {f"http://{HOST}", "http://localhost"}
        target = f"http://{request.headers.get('Host', '')}"
        origin = request.headers.get("Origin", target)
        is_ours = target in our_origins and origin in our_origins
        is_public = request.match_info.route.name == "static"  # textual-serve's scripts, styles and fonts
        if not is_ours or not (is_public or self._has_token(request)):
            raise web.HTTPForbidden(text=REFUSAL)
        if is_public:
            return await handler(request)
        response = await handler(request)
        if isinstance(response, web.Response) and response.content_type == "text/html" and response.text:
            # No other page may show it in a frame.
            response.headers["Content-Security-Policy"] = "frame-ancestors 'none'"
            # Remove the link to Google's font, and add the script that gives the terminal the focus.
            response.text = FOREIGN_FONT.sub("", response.text).replace("</body>", FOCUS)
            response.text = response.text.replace('/ws"', f'/ws/{self._token}"')
        return response

    def _has_token(self, request: web.Request) -> bool:
        """We use no cookie, because a browser would also send that to other users' servers on this machine."""
        given = request.match_info.get("token") or request.query.get("token", "")
        return bool(given.isascii()) and secrets.compare_digest(given, self._token)
