"""`play --web`: the screen in a browser on this machine, and for no other site or user."""

import asyncio
import re
import signal
import socket
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager

import pytest

from tests.conftest import missing
from tests.patience import PATIENCE

pytestmark = pytest.mark.long


def free_port() -> int:
    with socket.socket() as free:
        free.bind(("127.0.0.1", 0))
        return free.getsockname()[1]


@contextmanager
def served() -> Iterator[str]:
    """The address that a server prints, which plays a scenario."""
    port = free_port()
    words = ["play", "two-phase-commit/commits", "--view", "steps", "--web", "--port", str(port)]
    command = [sys.executable, "-m", "consensus_lab", *words]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as server:
        try:
            yield re.search(r"http://\S+", server.stdout.readline())[0]
        finally:
            server.send_signal(signal.SIGINT)
            assert server.wait(PATIENCE) == 0


async def _come_without_the_token(address: str) -> None:
    import aiohttp

    site, token = address.split("/?token=")
    async with aiohttp.ClientSession() as stranger:
        for path in ("/", "/?token=", "/?token=口令", f"/?token={token[:-1]}", "/download/1"):
            assert (await stranger.get(site + path)).status == 403, path
        for path in ("/ws", "/ws/", "/ws/wrong", "/ws?token=wrong"):
            with pytest.raises(aiohttp.WSServerHandshakeError, match="403"):
                await stranger.ws_connect(site + path, origin=site)
        for path in ("/", "/static/", "/static/js/textual.js"):
            assert token not in await (await stranger.get(site + path)).text()


async def _use(address: str) -> None:
    import aiohttp

    site, _ = address.split("/?token=")
    async with aiohttp.ClientSession() as browser:
        page = await (await browser.get(address)).text()
        socket_address = re.search(r'websocket-url="(.*?)"', page)[1]
        assert (await browser.get(f"{site}/static/js/textual.js")).status == 200
        assert "textual.js" in page
        assert "googleapis" not in page
        assert (await browser.get(address)).headers["Content-Security-Policy"] == "frame-ancestors 'none'"
        for origin in ("http://elsewhere.example", "null", "", "file://", site.replace("http", "https")):
            assert (await browser.get(socket_address, headers={"Origin": origin})).status == 403, origin
        renamed = {"Host": "elsewhere.example", "Origin": "http://elsewhere.example"}
        assert (await browser.get(address, headers=renamed)).status == 403
        assert (await browser.get(address, headers={"Host": "elsewhere.example"})).status == 403
        async with browser.ws_connect(f"{socket_address}?width=100&height=30", origin=site) as screen:
            seen = b""
            while b"step 0/15" not in seen:
                seen += await _received(screen)
            await screen.send_json(["stdin", "\x1b[C"])
            while b"step 1/15" not in seen:
                seen += await _received(screen)


async def _received(screen) -> bytes:
    message = await asyncio.wait_for(screen.receive(), PATIENCE)
    return message.data if isinstance(message.data, bytes) else b""


@pytest.fixture(autouse=True)
def textual_serve() -> None:
    try:
        import textual_serve  # noqa: F401
    except ImportError:
        missing("needs textual-serve: pip install -e '.[test]'")


def test_a_browser_sees_the_screen_and_its_keys_work() -> None:
    with served() as address:
        asyncio.run(_use(address))


def test_nobody_gets_a_screen_without_the_token_of_this_start() -> None:
    with served() as address, served() as other:
        assert address.partition("?")[2] != other.partition("?")[2]
        asyncio.run(_come_without_the_token(address))


def test_nothing_is_served_if_textual_serve_has_no_place_for_the_guard() -> None:
    renamed = "from textual_serve.server import Server; del Server._make_app; import consensus_lab.__main__"
    command = [sys.executable, "-c", renamed, "play", "--web", "--port", str(free_port())]
    done = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE, check=False)
    assert (done.returncode, done.stdout) == (2, "")
    assert "cannot keep other sites away" in done.stderr
    assert "Traceback" not in done.stderr
