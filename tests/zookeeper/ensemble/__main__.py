"""``make test-ensemble``: partitions, Curator's recipes, 200 faults on three servers, then 10 on mixes with Apache's.

ARGS gives other numbers: ``make test-ensemble ARGS='50 5'``. $ZK_JARS names a folder with the jars of another version
of Apache ZooKeeper than the one that Debian's package installs.
"""

import argparse
import itertools
import logging
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from tests.zookeeper.ensemble.curator import share
from tests.zookeeper.ensemble.rounds import play
from tests.zookeeper.ensemble.servers import APACHE, OURS, ensemble

NEW_NETWORK = "unshare", "--net"


def part() -> None:
    """Run the partitions, if this user may make network namespaces here."""
    probe = subprocess.run(["sh", "-c", f"{' '.join(NEW_NETWORK)} ip link add probe type bridge"], capture_output=True)
    if probe.returncode:
        print(f"partitions: skipped, they need root and `ip`: {probe.stderr.decode().strip()}", flush=True)
    else:
        subprocess.run([*NEW_NETWORK, sys.executable, "-m", "tests.zookeeper.ensemble.partitions"], check=True)


def main() -> None:
    """Print a line for each ensemble; an assertion that fails ends the run."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("ours", type=int, nargs="?", default=200, help="faults on three servers of ours")
    parser.add_argument("mixed", type=int, nargs="?", default=10, help="faults on each mix with Apache's")
    asked = parser.parse_args()
    part()
    share()
    logging.getLogger("kazoo").addHandler(logging.NullHandler())  # it tells of every lost connection
    mixes = ["".join(mix) for mix in itertools.product(OURS + APACHE, repeat=3) if OURS in mix and APACHE in mix]
    for kinds, rounds in [(3 * OURS, asked.ours), *((mix, asked.mixed) for mix in mixes)]:
        began = time.monotonic()
        with tempfile.TemporaryDirectory(prefix="ensemble-") as folder, ensemble(Path(folder), kinds) as servers:
            acknowledged = play(servers, rounds)
        told = f"{rounds} faults, {acknowledged:,} writes acknowledged, none lost, trees equal"
        print(f"{kinds}: {told}, {time.monotonic() - began:.0f} s", flush=True)


if __name__ == "__main__":
    main()
