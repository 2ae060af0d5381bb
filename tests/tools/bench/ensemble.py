"""Three of our ZooKeeper servers beside three of Apache's, on this machine. Needs java, gcc and Apache ZooKeeper.

Run: ``make bench ARGS=ensemble``. $PARTS chooses, as in PARTS=write,million, and each part takes a few minutes.

    load        requests a second, and the processor time for one request              `ensemble_load.py`
    raft        the same with `--log raft`, beside our last release
    multi-paxos the same with `--log multi-paxos`
    write       single writes of 60 to 100 MB, and one above the limit                 `ensemble_sizes.py`
    catch_up    the memory for catching up on 1 GB of log, and for restarting with it
    million     the processor time for a start with a million nodes

With SHARE=0.1 the last three have a tenth of their size. With ``--markdown``, as in
``python -m tests.tools.bench.ensemble --markdown``, the tables are printed as Markdown.
"""

import os
import tempfile
from collections.abc import Callable
from functools import partial
from pathlib import Path

from tests.tools.bench.ensemble_load import load
from tests.tools.bench.ensemble_sizes import catch_up, million, write
from tests.tools.bench.zookeeper import lacks_programs

PARTS: dict[str, Callable[[Path], None]] = {
    "load": load,
    "raft": partial(load, log="raft"),
    "multi-paxos": partial(load, log="multi-paxos"),
    "write": write,
    "catch_up": catch_up,
    "million": million,
}


def main() -> None:
    """Print a table for each part. Its files, which may have gigabytes, are deleted before the next one."""
    if lacks_programs("ensemble"):
        return
    chosen = tuple(os.environ.get("PARTS", "").split(","))
    for name, part in PARTS.items():
        if name.startswith(chosen):
            with tempfile.TemporaryDirectory(prefix="ensemble-bench-") as folder:
                part(Path(folder))
            print(flush=True)


if __name__ == "__main__":
    main()
