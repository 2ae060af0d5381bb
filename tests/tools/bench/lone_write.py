"""What a single write in flight costs our servers, beside those of an earlier release. Needs Linux and strace.

These are counts and processor time, so they also mean something on a machine that has other work. Rates don't: for
those, run the parts `zookeeper` and `ensemble` on an idle one. Run: ``make bench ARGS=lone_write``; $ROUNDS says how
often the two versions take turns, and $WRITES how long.
Each cell has the median of the rounds, and in brackets their range.

Under load, a whole batch of writes shares one pass through the protocol's rules. A lone write needs that pass for
itself, which took about 1,000 Python calls in the three servers together on Python 3.14. This benchmark counts system
calls, and does not print that figure.
"""

import os
import shutil
import signal
import subprocess
import tempfile
from collections import Counter, defaultdict
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from statistics import median

from consensus_lab.zookeeper.wire.opcodes import OpCode
from consensus_lab.zookeeper.wire.records import SetDataRequest
from tests.tools.bench.zookeeper import ROUNDS, our_command, running
from tests.zookeeper.ensemble.servers import OURS, RELEASED, ensemble, released_command
from tests.zookeeper.serve.wire import Wire

WRITES = int(os.environ.get("WRITES", "1000"))
VERSIONS = {"release": (RELEASED, released_command), "ours": (OURS, our_command)}

Costs = dict[str, float]
"""The costs of one write at one server, by their headings."""


def main() -> None:
    """Print a line for each server and version."""
    if not shutil.which("strace"):
        print("lone_write: needs strace: apt install strace")
        return
    rounds: defaultdict[tuple[str, str], list[Costs]] = defaultdict(list)
    for version in [*VERSIONS] * ROUNDS:
        for server, costs in measure_version(version):
            rounds[server, version].append(costs)

    headings = list(rounds["single server", "ours"][0])
    print(" " * 28 + "".join(f"{heading:>28}" for heading in headings))
    for (server, version), results in sorted(rounds.items()):
        cells = [with_range([costs[heading] for costs in results]) for heading in headings]
        print(f"{server:20}{version:8}" + "".join(f"{cell:>28}" for cell in cells))


def with_range(values: list[float]) -> str:
    return f"{median(values):.1f} ({min(values):.1f} to {max(values):.1f})"


def measure_version(version: str) -> Iterator[tuple[str, Costs]]:
    """Yield the costs at a single server, and then those in an ensemble whose client writes at a follower."""
    kind, command = VERSIONS[version]
    with running(command) as (port, process, _):
        yield from measure(port, {"single server": process.pid})
    with tempfile.TemporaryDirectory(prefix="lone-write-") as folder, ensemble(Path(folder), 3 * kind) as servers:
        modes = servers.settle()
        follower, other, leader = sorted(modes, key=modes.__getitem__)
        names = {"leader": leader, "client's follower": follower, "other follower": other}
        pids = {name: servers.running[sid].pid for name, sid in names.items()}
        yield from measure(servers.clients[follower], pids)


def measure(port: int, pids: dict[str, int]) -> Iterator[tuple[str, Costs]]:
    """Write once to get the processor time, and then again under strace, which slows the servers down."""
    with Wire(port) as wire:
        wire.connect()
        before = {name: processor_time(pid) for name, pid in pids.items()}
        write_one_at_a_time(wire)
        seconds = {name: processor_time(pid) - before[name] for name, pid in pids.items()}
        with ExitStack() as stack:
            calls_by_server = {name: stack.enter_context(counting_system_calls(pid)) for name, pid in pids.items()}
            write_one_at_a_time(wire)

    for name, calls in calls_by_server.items():
        polls = sum(count for call, count in calls.items() if call.startswith("epoll_") and "wait" in call)
        costs = {
            "polls": polls / WRITES,
            "system calls": calls.total() / WRITES,
            "processor µs": 1e6 * seconds[name] / WRITES,
        }
        yield name, costs


def write_one_at_a_time(wire: Wire) -> None:
    for _ in range(WRITES):
        wire.call(OpCode.set_data, SetDataRequest("/", bytes(100), -1))


def processor_time(pid: int) -> float:
    """The seconds for which the threads of a process have run. The scheduler counts them in nanoseconds."""
    files = Path(f"/proc/{pid}/task").glob("*/schedstat")
    return sum(int(file.read_text().split()[0]) for file in files) / 1e9


@contextmanager
def counting_system_calls(pid: int) -> Iterator[Counter[str]]:
    """Count the system calls of all threads of a process. The counter is filled when the block ends."""
    calls = Counter[str]()
    command = ["strace", "--follow-forks", "--summary-only", "--summary-columns=calls,name", f"--attach={pid}"]
    with subprocess.Popen(command, stderr=subprocess.PIPE, text=True, env=os.environ | {"LC_ALL": "C"}) as strace:
        assert strace.stderr is not None
        strace.stderr.readline()  # it says that it has attached
        try:
            yield calls
        finally:
            strace.send_signal(signal.SIGINT)
        for line in strace.stderr:
            count, _, name = line.strip().partition(" ")
            if count.isdecimal() and name != "total":
                calls[name] = int(count)


if __name__ == "__main__":
    main()
