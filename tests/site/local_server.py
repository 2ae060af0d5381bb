"""A server of the course site in a child process, and requests to it."""

import re
import signal
import subprocess
import urllib.error
import urllib.request
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import psutil

from tests.patience import PATIENCE, until

ADDRESS = re.compile(r"http://127\.0\.0\.1:\d+/")


@contextmanager
def running(command: list, environment: dict[str, str], folder: Path, log: Path) -> Iterator[str]:
    """Start a server, and yield the address that it prints. Ctrl-C must then end it quietly, with all its workers."""
    with log.open("w") as output:
        streams = {"stdin": subprocess.DEVNULL, "stdout": output, "stderr": output}
        # Linux compares priorities within a session. In ours, the server's workers would give way to all other tests.
        server = subprocess.Popen(command, cwd=folder, env=environment, start_new_session=True, **streams)
    try:
        until(lambda: ADDRESS.search(log.read_text("utf-8")) or server.poll() is not None)
        assert server.poll() is None, log.read_text("utf-8")
        yield ADDRESS.search(log.read_text("utf-8"))[0]
        workers = psutil.Process(server.pid).children(recursive=True)
        server.send_signal(signal.SIGINT)
        assert server.wait(PATIENCE) == 0
        until(lambda: not any(map(is_alive, workers)))
        assert "Traceback" not in log.read_text("utf-8")
    finally:
        server.kill()
        server.wait()


def local_site(program: list, environment: dict[str, str], folder: Path):
    """Run `consensus-lab site`."""
    return running([*program, "site", "--port", "0", "--no-open"], environment, folder, folder / "site.log")


def is_alive(process: psutil.Process) -> bool:
    try:
        return process.status() != psutil.STATUS_ZOMBIE
    except psutil.NoSuchProcess:
        return False


def request(address: str, **headers: str) -> tuple[int, bytes]:
    try:
        with urllib.request.urlopen(urllib.request.Request(address, headers=headers), timeout=3 * PATIENCE) as reply:
            return reply.status, reply.read()
    except urllib.error.HTTPError as error:
        with error:
            return error.code, error.read()


def fetch(address: str) -> str:
    status, body = request(address)
    assert status == 200, body[-2000:]
    return body.decode()
