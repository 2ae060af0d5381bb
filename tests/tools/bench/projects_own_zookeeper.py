"""ZooKeeper on a replicated log: writes a second for each log, and the time that the live test of project 23 takes.

Eight clients at all three servers keep 32 writes in flight each. The processor time of the servers for one write hardly
depends on other programs. Run: ``python -m tests.tools.bench.projects_own_zookeeper``. Needs gcc, for the load
generator.
"""

import asyncio
import json
import shutil
import subprocess
import tempfile
import time
from pathlib import Path

from consensus_lab.grading.lessons import find_lesson
from consensus_lab.zookeeper.serve.on_log.ensemble import LogEnsemble
from consensus_lab.zookeeper.teaching.exercises.servers.on_log.checks import PROGRAM
from consensus_lab.zookeeper.teaching.exercises.servers.on_log.trials import Faults
from consensus_lab.zookeeper.teaching.exercises.servers.trial_process import outcome_of
from tests.tools.bench.ensemble_load import processor_time

LOAD = ("-c", "8", "-w", "32", "-k", "50", "-t", "4", "-W", "0")


def main() -> None:
    """Print a line for each log and kind of write."""
    folder = find_lesson("21_log").folder
    logs = {"ZAB": f"{folder}/solution.py:Server", "Raft": f"{folder}/solution_raft.py:Server"}
    logs["Multi-Paxos"] = "multi-paxos"
    with tempfile.TemporaryDirectory(prefix="log-bench-") as name:
        if shutil.which("gcc"):
            zkload = Path(name) / "zkload"
            subprocess.run(["gcc", "-O2", "-o", zkload, Path(__file__).with_name("zkload.c")], check=True)
            for title, log in logs.items():
                measure(title, log, zkload)
        else:
            print("writes a second: needs gcc")
    files = [str(find_lesson(lesson).folder / "solution.py") for lesson in ("23_own_zookeeper", "12_locks")]
    began = time.monotonic()
    wrong = outcome_of(PROGRAM, [logs["ZAB"], *files]).wrong
    print(f"the live test on ZAB: {time.monotonic() - began:.0f} s, {wrong or 'passed'}")


def measure(title: str, log: str, zkload: Path) -> None:
    """Start three servers on a log, and load them."""
    ensemble = LogEnsemble(zkload.with_name(title), 3, options=[log])
    ensemble.prepare()
    try:
        ensemble.start()
        asyncio.run(Faults(ensemble).wait_until_serving())
        pids = [server.process.pid for server in ensemble.members if server.process]
        for kind in ("set", "create"):
            before = sum(map(processor_time, pids))
            load = [zkload, "-s", ensemble.connect_string, "-m", kind, *LOAD]
            told = json.loads(subprocess.run(load, check=True, capture_output=True).stdout)
            each = 1e6 * (sum(map(processor_time, pids)) - before) / told["ops"]
            print(
                f"{title:<12}{kind:<7}{told['ops_per_s']:>8,.0f} writes/s {each:>5.0f} µs of all three servers for each"
            )
    finally:
        ensemble.kill()


if __name__ == "__main__":
    main()
