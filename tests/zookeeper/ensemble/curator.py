"""Curator's recipes on an ensemble of ours, if the jars in $ZK_JARS include Curator and `java` has a compiler."""

import os
import shutil
import subprocess
import tempfile
from pathlib import Path

from tests.zookeeper.ensemble.servers import OURS, ensemble

PROGRAM = Path(__file__).with_name("Recipes.java")
EXPECTED = "lock 60, counter 60, leaders 3, cached 1"


def share() -> None:
    """Let three clients share a lock, a counter, a barrier, a cache and the lead. Each has a server of its own."""
    jars = Path(os.environ.get("ZK_JARS", "."))
    if not list(jars.glob("curator-recipes-*.jar")) or shutil.which("javac") is None:
        print("curator: skipped, it needs its jars in the folder $ZK_JARS, and a JDK", flush=True)
        return
    with tempfile.TemporaryDirectory(prefix="curator-") as folder, ensemble(Path(folder), 3 * OURS) as servers:
        command = ["java", "-Xmx256m", "-cp", f"{jars}/*", str(PROGRAM), *servers.hosts.split(",")]
        told = subprocess.run(command, capture_output=True, text=True, timeout=300)
    assert EXPECTED in told.stdout, f"{told.stdout}\n{told.stderr[-3000:]}"
    print(f"curator: {EXPECTED}", flush=True)


if __name__ == "__main__":
    share()
