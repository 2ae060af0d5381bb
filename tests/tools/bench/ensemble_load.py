"""Three of our ZooKeeper servers beside three of Apache's: the same load on both in turn, on this machine.

For each kind of request, with the clients at the leader and at a follower: requests a second, their ratio, and the
processor time that each server took for one request, which hardly depends on other programs. Before that, the leader is
killed a few times, to see how long the others need until one of them leads.
$CELLS chooses kinds, as in CELLS=set, and $ROUNDS how often each is measured. With AGAINST=release, three servers of
our last release stand in the place of Apache's. This is the part `load` of `ensemble.py`. Its parts `raft` and
`multi-paxos` do the same with servers on those logs, always beside our last release.
"""

import json
import os
import shutil
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from statistics import median
from typing import NamedTuple

from tests.patience import PATIENCE
from tests.tools.bench.log_servers import on_log
from tests.tools.bench.zookeeper import (
    AGAINST_RELEASE,
    RIVAL,
    WARM_UP,
    markdown_line,
    plain_line,
    resident,
    with_spread,
)
from tests.zookeeper.ensemble.servers import APACHE, OURS, RELEASED, Ensemble, ensemble

CELLS = {  # what zkload is told: the kind of request, connections, requests in flight on each
    "get": ("get", 32, 64),
    "set 1x1": ("set", 1, 1),
    "set": ("set", 32, 64),
    "create": ("create", 32, 64),
}
NODES = 50
SECONDS = 4
ROUNDS = int(os.environ.get("ROUNDS", "1"))
KILLS = 3
LOOK_EVERY = 0.02  # seconds
AS_INSTALLED = (
    *("-Xmx1g", "-XX:TieredStopAtLevel=4", "-XX:CompileThresholdScaling=1", "-XX:-UseSerialGC", "-XX:+UsePerfData"),
    "-XX:+BytecodeVerificationRemote",
)
"""Apache's servers run as their own script starts them, and not with the flags that let tests start quickly."""

HEADINGS = (f"{RIVAL}/s", "ours/s", "ratio", "range", "leader µs", "follower µs", "other µs", "MiB")
"""Where there are two numbers, the rival's stands first. The first follower is the one that may have the clients."""


class Figures(NamedTuple):
    """Of one ensemble under one load."""

    per_second: float
    times: tuple[float, ...]  # µs of each server for one request, the leader first
    memory: float  # MiB of all three together


def load(folder: Path, log: str = "") -> None:
    """Print a line for each kind of request and place of the clients. Without a `log`, the servers use ZAB."""
    chosen = tuple(os.environ.get("CELLS", "").split(","))
    zkload = folder / "zkload"
    subprocess.run(["gcc", "-O2", "-o", zkload, Path(__file__).with_name("zkload.c")], check=True)
    sides = 3 * (RELEASED if AGAINST_RELEASE or log else APACHE), 3 * OURS
    found: dict[str, list[dict[str, Figures]]] = {kinds: [] for kinds in sides}
    waits: dict[str, list[float]] = {kinds: [] for kinds in sides}
    for kinds in sides * ROUNDS:
        started = on_log(folder / kinds, kinds, log) if log else ensemble(folder / kinds, kinds, "", *AS_INSTALLED)
        with started as servers:
            waits[kinds] += [next_leader(servers) for _ in range(KILLS)]
            found[kinds].append(dict(measure(servers, zkload, chosen)))
        shutil.rmtree(folder / kinds)
    line = markdown_line if "--markdown" in sys.argv else plain_line
    print(line(log, ["release/s", *HEADINGS[1:]] if log else list(HEADINGS)))
    if line is markdown_line:
        print(line("---", ["--:"] * len(HEADINGS)))
    theirs, ours = found.values()
    for cell in ours[0]:
        print(line(cell, row([each[cell] for each in theirs], [each[cell] for each in ours])))
    print("\nfrom the end of a leader to the next one: {:.2f} s/{:.2f} s".format(*map(median, waits.values())))


def median_of(rounds: list[Figures]) -> Figures:
    rates, times, memories = zip(*rounds, strict=True)
    return Figures(median(rates), tuple(map(median, zip(*times, strict=True))), median(memories))


def row(their_rounds: list[Figures], our_rounds: list[Figures]) -> list[str]:
    """What stands below the headings."""
    ratios = [ours.per_second / theirs.per_second for theirs, ours in zip(their_rounds, our_rounds, strict=True)]
    theirs = median_of(their_rounds)
    ours = median_of(our_rounds)
    times = [f"{one:.0f}/{other:.0f}" for one, other in zip(theirs.times, ours.times, strict=True)]
    rates = [f"{theirs.per_second:,.0f}", f"{ours.per_second:,.0f}", *with_spread(ratios)]
    return [*rates, *times, f"{theirs.memory:.0f}/{ours.memory:.0f}"]


def next_leader(servers: Ensemble) -> float:
    """Kill the leader. Return the seconds until another server leads, and wait until the killed one follows it."""
    modes = servers.settle()
    (leader,) = (sid for sid, mode in modes.items() if mode == "leader")
    servers.running[leader].kill()
    servers.running[leader].wait()
    began = time.monotonic()
    while not any(servers.mode(sid) == "leader" for sid in modes if sid != leader):
        if time.monotonic() - began > PATIENCE:
            sys.exit("ensemble: there is no new leader")
        time.sleep(LOOK_EVERY)
    took = time.monotonic() - began
    servers.start(leader)
    servers.settle()
    return took


def measure(servers: Ensemble, zkload: Path, chosen: tuple[str, ...]) -> Iterator[tuple[str, Figures]]:
    """The figures of each cell."""
    modes = servers.settle()
    order = sorted(modes, key=lambda sid: modes[sid] != "leader")
    pids = [servers.running[sid].pid for sid in order]
    for cell, (kind, connections, in_flight) in CELLS.items():
        for place, sid in (("leader", order[0]), ("follower", order[1])):
            if not cell.startswith(chosen):
                continue
            options = "-m", kind, "-c", connections, "-w", in_flight, "-k", NODES
            command = [zkload, "-s", f"127.0.0.1:{servers.clients[sid]}", *map(str, options)]
            subprocess.run([*command, "-t", str(WARM_UP), "-W", "0"], check=True, capture_output=True)
            before = list(map(processor_time, pids))
            told = subprocess.run([*command, "-t", str(SECONDS), "-W", "0"], check=True, capture_output=True)
            count, rate = (json.loads(told.stdout)[name] for name in ("ops", "ops_per_s"))
            after = list(map(processor_time, pids))
            times = tuple(1e6 * (end - begin) / count for begin, end in zip(before, after, strict=True))
            yield f"{cell} at the {place}", Figures(rate, times, sum(map(resident, pids)))


def processor_time(pid: int) -> float:
    """Seconds so far, in user mode and in the kernel."""
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")
