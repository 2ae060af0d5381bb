"""Our ZooKeeper server beside Apache's: the same load on both in turn, on this machine, with fsync on.

Needs java, Debian's package zookeeper (or the jars of any 3.x in the folder $ZK_JARS), and gcc for the load generator
`zkload.c`. For each cell both servers are run one after the other, so that a drifting machine hits both; the ratio of
their requests a second is what counts. On a machine that has other work, too, look at the processor time that each
server took for a request: it hardly depends on who else wants the cores. Run: ``make bench ARGS=zookeeper``; $CELLS
chooses cells, as in CELLS=get,set, and $ROUNDS how often each is measured. With ``--markdown``, as in
``python -m tests.tools.bench.zookeeper --markdown``, it prints its tables as Markdown.

The last release of our own server takes part in each round, too, and the last two columns compare it with this version.
With AGAINST=release it stands in the place of Apache's server, which is quicker and shows all of its figures.
"""

import json
import os
import platform
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, fields
from datetime import date
from importlib.metadata import PackageNotFoundError, version
from pathlib import Path
from statistics import median
from textwrap import fill

from consensus_lab.zookeeper.serve.layout import write_zoo_cfg
from tests.zookeeper.ensemble.servers import released_command
from tests.zookeeper.serve.apache import JAR, reserved_port
from tests.zookeeper.serve.wire import four_letters

CELLS = {  # what zkload is told: the kind of request, connections, requests in flight on each
    "get 1x1": ("get", 1, 1),
    "get 8x32": ("get", 8, 32),
    "get 32x64": ("get", 32, 64),
    "set 1x1": ("set", 1, 1),
    "set 8x32": ("set", 8, 32),
    "set 32x64": ("set", 32, 64),
    "create 8x32": ("create", 8, 32),
    "create 32x64": ("create", 32, 64),
    "mixed 90/10 8x32": ("mixed", 8, 32),
    "mixed 90/10 32x64": ("mixed", 32, 64),
}
ROUNDS = int(os.environ.get("ROUNDS", "3"))
AGAINST_RELEASE = os.environ.get("AGAINST") == "release"
RIVAL = "release" if AGAINST_RELEASE else "Apache"
SECONDS = 3
WARM_UP = int(os.environ.get("WARM_UP", "3"))  # seconds: the JVM compiles what runs often
PATIENCE = 60.0  # seconds
PAUSE = 0.02  # seconds between two looks whether a server serves

Command = Callable[[], list[str]]


@dataclass
class Figures:
    """Of one server under one load."""

    per_second: float
    p50: float  # µs
    p99: float  # µs
    user: float  # µs of processor time for one request, outside the kernel
    system: float  # µs, inside
    memory: float  # MiB, resident
    start: float  # seconds, to the first answer


HEADINGS = (f"{RIVAL}/s", "ours/s", "ratio", "range", "p50 µs", "p99 µs", "user µs", "system µs", "MiB", "start s")
"""Of a row's columns; where there are two numbers, the rival's stands first."""
OF_RELEASE = () if AGAINST_RELEASE else ("release/s", "new to old")


def with_spread(ratios: Sequence[float]) -> list[str]:
    """Two columns: the median of the rounds' ratios, and the range from the lowest to the highest."""
    return [f"{median(ratios):.2f}", f"{min(ratios):.2f}-{max(ratios):.2f}"]


def row(ratios: Sequence[float], theirs: Figures, ours: Figures) -> list[str]:
    """What stands below the headings. `ratios` has one for each round."""
    pairs = [
        f"{theirs.p50:.0f}/{ours.p50:.0f}",
        f"{theirs.p99:.0f}/{ours.p99:.0f}",
        f"{theirs.user:.1f}/{ours.user:.1f}",
        f"{theirs.system:.1f}/{ours.system:.1f}",
        f"{theirs.memory:.0f}/{ours.memory:.0f}",
        f"{theirs.start:.1f}/{ours.start:.1f}",
    ]
    return [f"{theirs.per_second:,.0f}", f"{ours.per_second:,.0f}", *with_spread(ratios), *pairs]


def main() -> None:
    """Print a line for each cell."""
    if lacks_programs("zookeeper"):
        return
    line = markdown_line if "--markdown" in sys.argv else plain_line
    chosen = tuple(os.environ.get("CELLS", "").split(","))
    with tempfile.TemporaryDirectory(prefix="zookeeper-bench-") as name:
        zkload = Path(name) / "zkload"
        subprocess.run(["gcc", "-O2", "-o", zkload, Path(__file__).with_name("zkload.c")], check=True)
        if line is markdown_line and not AGAINST_RELEASE:
            print(f"{conditions()}\n")
        print(line("", [*HEADINGS, *OF_RELEASE]))
        if line is markdown_line:
            print(line("---", ["--:"] * len(HEADINGS + OF_RELEASE)))
        for cell, load in CELLS.items():
            if cell.startswith(chosen):
                print(line(cell, compare(load, zkload)), flush=True)


def lacks_programs(part: str) -> bool:
    """Whether a program is missing. If so, say what to install."""
    has_rival = AGAINST_RELEASE or (shutil.which("java") and (os.environ.get("ZK_JARS") or JAR.exists()))
    if has_rival and shutil.which("gcc"):
        return False
    print(f"{part}: needs java, gcc and Apache ZooKeeper: apt install default-jre-headless gcc zookeeper")
    return True


def conditions() -> str:
    """When, with what, and on what the figures were taken, as a paragraph."""
    with running(apache_command) as (port, _, _):
        apache = four_letters(port, "srvr").partition("version: ")[2].partition("-")[0]
    java = subprocess.run(["java", "-version"], check=True, capture_output=True, text=True).stderr.splitlines()[0]
    words = f"{platform.python_implementation()} {platform.python_version()}, {loop_name()}"
    text = (
        f"Measured on {date.today().isoformat()}: consensus_lab on {words}; Apache ZooKeeper {apache} on {java};"
        f" {platform.system()} on {platform.machine()}. The load generator shares {os.cpu_count()} cores with the"
        f" server; other programs used {os.getloadavg()[0]:.1f} of them at the start. Each number is the median of"
        f" {ROUNDS} rounds of {SECONDS} s, each after {WARM_UP} s of warm-up."
    )
    return fill(text, 120)


def loop_name() -> str:
    try:
        return f"uvloop {version('uvloop')}"
    except PackageNotFoundError:
        return "asyncio's own loop"


def plain_line(cell: str, columns: list[str]) -> str:
    return f"{cell:24}" + "".join(f"{column:>12}" for column in columns)


def markdown_line(cell: str, columns: list[str]) -> str:
    return f"| {' | '.join([cell, *columns])} |"


def compare(load: tuple[str, int, int], zkload: Path) -> list[str]:
    """Several rounds of one cell, and the medians."""
    commands = [*([] if AGAINST_RELEASE else [apache_command]), released_command, our_command]
    rounds = [[measure(command, load, zkload) for command in commands] for _ in range(ROUNDS)]
    *others, ours = (median_of(side) for side in zip(*rounds, strict=True))
    ratios = [[each[-1].per_second / each[at].per_second for each in rounds] for at in range(len(others))]
    of_release = [f"{others[-1].per_second:,.0f}", f"{median(ratios[-1]):.2f}"] if OF_RELEASE else []
    return [*row(ratios[0], others[0], ours), *of_release]


def median_of(figures: tuple[Figures, ...]) -> Figures:
    return Figures(*(median(getattr(figure, field.name) for figure in figures) for field in fields(Figures)))


def measure(command: Command, load: tuple[str, int, int], zkload: Path) -> Figures:
    """One server, started for this load and ended after it."""
    kind, connections, in_flight = load
    options = ["-m", kind, "-c", connections, "-w", in_flight, "-r", 90, "-t", SECONDS, "-W", WARM_UP]
    with running(command) as (port, process, start):
        whom = ["-s", f"127.0.0.1:{port}", "-p", str(process.pid)]
        told = subprocess.run([zkload, *whom, *map(str, options)], check=True, capture_output=True)
        found = json.loads(told.stdout)
        loaded = (found[name] for name in ("ops_per_s", "p50_us", "p99_us", "user_us", "system_us"))
        return Figures(*loaded, resident(process.pid), start)


@contextmanager
def running(
    command: Command, folder: Path | None = None, lines: Sequence[str] = (), patience: float = PATIENCE
) -> Iterator[tuple[int, subprocess.Popen[bytes], float]]:
    """A server over a folder, or an empty one: its port, its process, and how long it took to serve."""
    with reserved_port() as port, tempfile.TemporaryDirectory(prefix="zookeeper-bench-") as empty:
        folder = folder or Path(empty)
        config = write_zoo_cfg(folder, port, ["maxClientCnxns=0", "tickTime=2000", *lines])
        began = time.monotonic()
        with (folder / "log").open("wb") as log:
            process = subprocess.Popen([*command(), str(config)], stdout=log, stderr=log)
        try:
            wait_until_it_serves(port, process, patience)
            yield port, process, time.monotonic() - began
        finally:
            process.send_signal(signal.SIGTERM)
            process.wait(PATIENCE)


def wait_until_it_serves(port: int, process: subprocess.Popen[bytes], patience: float) -> None:
    end = time.monotonic() + patience
    while time.monotonic() < end and process.poll() is None:
        try:
            if "Mode: " in four_letters(port, "srvr", patience=1.0):
                return
        except OSError:
            pass
        time.sleep(PAUSE)
    sys.exit("zookeeper: a server did not come up")


def resident(pid: int) -> float:
    """MiB of memory that a process holds."""
    status = Path(f"/proc/{pid}/status").read_text()
    return int(status.partition("VmRSS:")[2].split()[0]) / 1024


def apache_command() -> list[str]:
    jars = os.environ.get("ZK_JARS")
    classes = f"{jars}/*" if jars else str(JAR)
    main_class = "org.apache.zookeeper.server.ZooKeeperServerMain"
    return ["java", "-Xmx1g", "-cp", classes, main_class]


def our_command() -> list[str]:
    return [sys.executable, "-m", "consensus_lab", "zk", "serve"]


if __name__ == "__main__":
    main()
