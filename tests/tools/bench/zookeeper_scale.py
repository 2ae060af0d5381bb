"""Our ZooKeeper server as it grows: a million nodes loaded, memory beside Apache's, its start, and idle clients.

Needs java, Debian's package zookeeper (or the jars of any 3.x in the folder $ZK_JARS), and gcc for the load generator
`zkload.c`. Where a machine has other work as well, times of the processor and ratios within one run tell more than the
clock: both are printed. Run: ``make bench ARGS=zookeeper_scale``; $PARTS chooses, as in PARTS=start,idle.
"""

import itertools
import json
import os
import resource
import shutil
import struct
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from functools import cache
from pathlib import Path
from statistics import median

from consensus_lab.zookeeper.core.acl_cache import OPEN_ACL_UNSAFE
from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.core.database import Database
from consensus_lab.zookeeper.serve.storage.data_dir import DataDir
from consensus_lab.zookeeper.serve.storage.snapshot_file import write_snapshot
from consensus_lab.zookeeper.wire.jute import encode
from consensus_lab.zookeeper.wire.opcodes import OpCode
from consensus_lab.zookeeper.wire.records import ConnectRequest, CreateRequest, CreateTxn, ExistsRequest, RequestHeader
from tests.tools.bench.zookeeper import Command, apache_command, our_command, resident, running
from tests.zookeeper.serve.apache import JAR
from tests.zookeeper.serve.wire import Wire

DATA = b"x" * 100
MILLION = 1_000_000
NODES = 100_000
STARTS = 5
IDLE = 5_000  # sessions
WATCHES = 20  # of each
ROUNDS = int(os.environ.get("ROUNDS", "10"))
LONG = 600.0  # seconds: where other work takes the processor, too
HOUR = 3_600_000  # ms
BATCH = 200  # requests in flight
OURS, THEIRS = "ours", "Apache's"
SERVERS: dict[str, Command] = {OURS: our_command, THEIRS: apache_command}


def main() -> None:
    """Print a line for each part."""
    needed = [tool for tool in ("java", "gcc") if shutil.which(tool) is None]
    if needed or not (os.environ.get("ZK_JARS") or JAR.exists()):
        print("zookeeper_scale: needs java, gcc and Apache ZooKeeper: apt install default-jre-headless gcc zookeeper")
        return
    chosen = tuple(os.environ.get("PARTS", "").split(","))
    for name, part in PARTS.items():
        if name.startswith(chosen):
            part()


# -- a million nodes ---------------------------------------------------------------------------------------------------


def load_a_million() -> None:
    """Both servers over the same folder, which holds one snapshot and no log."""
    with tempfile.TemporaryDirectory(prefix="zookeeper-bench-") as name:
        folder = Path(name)
        size = write_a_million(folder / "data" / "version-2")
        for server, command in SERVERS.items():
            copy = folder / server.replace("'", "")
            shutil.copytree(folder / "data", copy / "data")
            with running(command, copy, patience=LONG) as (port, process, start):
                with Wire(port) as client:
                    client.connect()
                    assert client.call(OpCode.exists, ExistsRequest("/bench/999/999", False))[0].err == 0
                used, memory = processor_time(process.pid), resident(process.pid)
            figures = f"{start:.1f} s, {used:.1f} s of processor time, {memory:.0f} MiB"
            snapshot = f"{MILLION:,} nodes from a snapshot of {size / 1e6:.0f} MB"
            print(f"zookeeper_scale: {server:9} {snapshot}: {figures}", flush=True)


def write_a_million(folder: Path) -> int:
    """A snapshot of so many nodes of 100 bytes, a thousand below each of a thousand. Returns its size in bytes."""
    folder.mkdir(parents=True)
    database = Database(DataTree(digests=False))
    parents = ["/bench", *(f"/bench/{number}" for number in range(1000))]
    paths = [f"{parent}/{number}" for parent in parents[1:] for number in range(1000)]
    for zxid, path in enumerate([*parents, *paths], start=1):
        txn = CreateTxn(path, DATA, OPEN_ACL_UNSAFE, False, 1)
        database.apply(0, zxid, 1_700_000_000_000, OpCode.create, txn, None)
    return write_snapshot(DataDir(folder, folder), database).stat().st_size


# -- memory ------------------------------------------------------------------------------------------------------------


def weigh_nodes() -> None:
    """Memory before and after so many nodes are created over the wire."""
    figures = {}
    for server, command in SERVERS.items():
        with running(command) as (port, process, _):
            empty = resident(process.pid)
            with Wire(port) as client:
                client.connect()
                create_nodes(client, NODES)
            figures[server] = resident(process.pid)
            told = f"{empty:.0f} MiB empty, {figures[server]:.0f} MiB with {NODES:,} nodes of {len(DATA)} bytes"
            print(f"zookeeper_scale: {server:9} {told}", flush=True)
    print(f"zookeeper_scale: that is {figures[OURS] / figures[THEIRS]:.2f} of Apache's", flush=True)


def create_nodes(client: Wire, count: int) -> None:
    client.call(OpCode.create, CreateRequest("/n", b"", OPEN_ACL_UNSAFE, 0))
    requests = (CreateRequest(f"/n/{number}", DATA, OPEN_ACL_UNSAFE, 0) for number in range(count))
    while batch := list(itertools.islice(requests, BATCH)):
        frames = [frame(OpCode.create, request) for request in batch]
        client.socket.sendall(b"".join(frames))
        for _ in frames:
            assert client.reply()[0].err == 0


def frame(type: int, record: object) -> bytes:
    body = encode(RequestHeader(1, type)) + encode(record)
    return struct.pack(">i", len(body)) + body


# -- start -------------------------------------------------------------------------------------------------------------


def start() -> None:
    """From the command to the first answer, over an empty folder."""
    for server, command in SERVERS.items():
        clock, used = zip(*(time_a_start(command) for _ in range(STARTS)), strict=True)
        told = (
            f"{median(clock):.2f} s to the first answer, {median(used):.2f} s of processor time (medians of {STARTS})"
        )
        print(f"zookeeper_scale: {server:9} {told}", flush=True)


def time_a_start(command: Command) -> tuple[float, float]:
    with running(command) as (_, process, took):
        return took, processor_time(process.pid)


def processor_time(pid: int) -> float:
    """Seconds that a process has computed, all its threads together, in the kernel and outside."""
    return time.clock_gettime(~pid << 3 | 2)  # as clock_getcpuclockid(3) numbers the clock of a process


# -- idle clients ------------------------------------------------------------------------------------------------------


def idle() -> None:
    """What a request costs beside idle sessions and their watches, and without them.

    Two servers are loaded in turn, a second each, so that whatever else the machine does hits both. One has idle
    clients: the first, then the second, lest it be by chance the one whose memory lies better.
    """
    allow_many_files()
    lines = (f"maxSessionTimeout={HOUR}", f"clientPortListenBacklog={IDLE}")
    no_snapshot = ("snapCount=2000000000", "snapSizeLimitInKb=-1")  # it would fall on one load or the other
    with tempfile.TemporaryDirectory(prefix="zookeeper-bench-") as name, ExitStack() as stack:
        zkload = Path(name) / "zkload"
        subprocess.run(["gcc", "-O2", "-o", zkload, Path(__file__).with_name("zkload.c")], check=True)
        started = [stack.enter_context(running(our_command, lines=(*lines, *no_snapshot))) for _ in range(2)]
        first, second = ((port, process.pid) for port, process, _ in started)
        for kind in KINDS:
            pairs = [*beside_and_without(zkload, kind, first, second), *beside_and_without(zkload, kind, second, first)]
            told = ", ".join(f"{median(ratios):.3f} of the {unit}" for unit, ratios in ratios_of(pairs).items())
            beside = f"{IDLE:,} idle sessions and {IDLE * WATCHES:,} watches"
            print(f"zookeeper_scale: {kind} 8x32 beside {beside}: {told} without them", flush=True)


Target = tuple[int, int]
"""A server's port and its process."""

Costs = dict[str, float]
"""What one round brought, by the names of what is compared."""


def beside_and_without(zkload: Path, kind: str, loaded: Target, other: Target) -> list[tuple[Costs, Costs]]:
    """So many rounds of one kind of load on a server with idle clients, and as many on one without, in turn."""
    with idle_sessions(loaded[0]):
        for target in (loaded, other):
            load(zkload, kind, target)  # warms up
        pairs = []
        for number in range(ROUNDS):
            order = (loaded, other) if number % 2 else (other, loaded)
            costs = {target: load(zkload, kind, target) for target in order}
            pairs.append((costs[loaded], costs[other]))
    return pairs


def ratios_of(pairs: list[tuple[Costs, Costs]]) -> dict[str, list[float]]:
    """Of each thing that is compared, a ratio for each pair."""
    return {unit: [beside[unit] / without[unit] for beside, without in pairs] for unit in pairs[0][0]}


KINDS = ("get", "set", "create")


def load(zkload: Path, kind: str, target: Target) -> Costs:
    """One kind of load, for a second."""
    port, pid = target
    before = processor_time(pid)
    options = ["-s", f"127.0.0.1:{port}", "-m", kind, "-c", 8, "-w", 32, "-t", 1, "-W", 0]
    said, instructions = counting_instructions([str(zkload), *map(str, options)], pid)
    found = json.loads(said)
    used = (processor_time(pid) - before) / found["ops"]
    costs = {"requests a second": found["ops_per_s"], "processor time a request": used}
    return costs if instructions is None else costs | {"instructions a request": instructions / found["ops"]}


def counting_instructions(command: list[str], pid: int) -> tuple[bytes, int | None]:
    """Run a command. Returns what it prints, and the instructions of process `pid`, if they can be counted."""
    if not can_count_instructions():
        return subprocess.run(command, check=True, capture_output=True).stdout, None
    counted = subprocess.run([*PERF, "-p", str(pid), "--", *command], check=True, capture_output=True)
    return counted.stdout, int(counted.stderr.splitlines()[-1].split(b",")[0])


PERF = ("perf", "stat", "-x,", "-e", "instructions")


@cache
def can_count_instructions() -> bool:
    """Whether there is perf, it may look at processes, and the processor counts for it; many a virtual one does not."""
    if shutil.which("perf") is None:
        return False
    tried = subprocess.run([*PERF, "true"], capture_output=True)
    return tried.returncode == 0 and tried.stderr.splitlines()[-1].split(b",")[0].isdigit()


@contextmanager
def idle_sessions(port: int) -> Iterator[None]:
    """Sessions that say nothing more, each with watches on nodes that are not there."""
    greeting = encode(ConnectRequest(0, 0, HOUR, 0, bytes(16), False))
    with ExitStack() as stack:
        clients = []
        for _ in range(IDLE):
            clients.append(client := stack.enter_context(Wire(port)))
            client.send_frame(greeting)
        for number, client in enumerate(clients):
            client.read_frame()
            watches = (ExistsRequest(f"/idle/{number}/{watch}", True) for watch in range(WATCHES))
            client.socket.sendall(b"".join(frame(OpCode.exists, watch) for watch in watches))
        for client in clients:
            for _ in range(WATCHES):
                client.reply()
        yield


def allow_many_files() -> None:
    """A socket is an open file, to both sides."""
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    if most < IDLE + 100:
        sys.exit(f"zookeeper_scale: {IDLE:,} sessions need as many open files; ulimit -n allows {most}")
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))


PARTS: dict[str, Callable[[], None]] = {"million": load_a_million, "memory": weigh_nodes, "start": start, "idle": idle}


if __name__ == "__main__":
    main()
