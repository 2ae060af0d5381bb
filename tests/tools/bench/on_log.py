"""Whether the servers of `zk ensemble --log raft` stay bounded: their folders, their memory, and their time to start.

A client overwrites one node again and again, and the ensemble is restarted in between. Run: ``make bench ARGS=on_log``.
"""

import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory

import psutil
from kazoo.client import KazooClient

from tests.patience import PATIENCE, until
from tests.ports import first_of_free_ports
from tests.zookeeper.serve.wire import four_letters

SERVERS = 3
RESTARTS = 4
WRITES = 30_000  # between two starts
IN_FLIGHT = 200
DATA = bytes(1000)


def serves(port: int) -> bool:
    try:
        answer = four_letters(port, "srvr")
    except OSError:
        return False
    return "Mode: leader" in answer or "Mode: follower" in answer


@contextmanager
def serving(folder: Path, port: int) -> Iterator[list[psutil.Process]]:
    """Run the ensemble on this folder, and yield the processes of its servers as soon as all of them serve."""
    options = ["--log", "raft", "--no-record", "--port", str(port), "--data", str(folder)]
    command = [sys.executable, "-m", "consensus_lab", "zk", "ensemble", *options]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL) as ensemble:
        try:
            until(lambda: all(map(serves, range(port, port + SERVERS))))
            yield [child for child in psutil.Process(ensemble.pid).children() if child.net_connections()]
        finally:
            ensemble.communicate(b"quit\n")


def overwrite(port: int) -> None:
    client = KazooClient(f"127.0.0.1:{port}", timeout=30)
    client.start(PATIENCE)
    try:
        client.ensure_path("/node")
        for _ in range(WRITES // IN_FLIGHT):
            answers = [client.set_async("/node", DATA) for _ in range(IN_FLIGHT)]
            for answer in answers:
                answer.get(timeout=PATIENCE)
    finally:
        client.stop()
        client.close()


def megabytes_in(folder: Path) -> float:
    return sum(file.stat().st_size for file in folder.rglob("*")) / 1e6


def main() -> None:
    """Print a line for each start. Each figure is the largest among the servers."""
    port = first_of_free_ports(SERVERS)
    with TemporaryDirectory() as name:
        folder = Path(name)
        for restart in range(RESTARTS + 1):
            with serving(folder, port) as servers:
                seconds = max(sum(server.cpu_times()[:2]) for server in servers)
                size = max(map(megabytes_in, folder.glob("server*")))
                if restart < RESTARTS:
                    overwrite(port)
                memory = max(server.memory_info().rss for server in servers) / 2**20
            print(
                f"after {restart * WRITES:>7,} writes: folder {size:.1f} MB, start {seconds:.2f} s of CPU time, "
                f"then {memory:.0f} MiB of memory",
                flush=True,
            )


if __name__ == "__main__":
    main()
