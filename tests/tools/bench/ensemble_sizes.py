"""Large writes, long logs and large trees, on Apache's servers and on ours: three parts of `ensemble.py`.

The figures are processor times and peaks of resident memory, which hardly depend on other programs. Apache's servers
have a heap of up to 1.5 GB, and fill much of it before they collect garbage: their peaks are not what they need.
"""

import os
import re
import shutil
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import suppress
from pathlib import Path

from consensus_lab.zookeeper.core.acl_cache import OPEN_ACL_UNSAFE
from consensus_lab.zookeeper.core.database import Database
from consensus_lab.zookeeper.core.txns import encode_txn
from consensus_lab.zookeeper.serve.storage.data_dir import DataDir
from consensus_lab.zookeeper.serve.storage.snapshot_file import write_snapshot
from consensus_lab.zookeeper.serve.storage.txn_log_file import LogFile
from consensus_lab.zookeeper.wire.framing import LENGTH
from consensus_lab.zookeeper.wire.opcodes import OpCode
from consensus_lab.zookeeper.wire.records import CreateRequest, CreateTxn, DeleteRequest, SetDataRequest
from tests.tools.bench.ensemble_load import AS_INSTALLED, processor_time
from tests.tools.bench.zookeeper import markdown_line, plain_line
from tests.zookeeper.ensemble.servers import APACHE, OURS, Ensemble, ensemble
from tests.zookeeper.serve.wire import OPEN, Wire

SHARE = float(os.environ.get("SHARE", "1"))
MB = 1_000_000
WRITES = [round(size * SHARE) for size in (60, 70, 100)]  # MB
LIMIT = (WRITES[-1] + 1) * MB  # jute.maxbuffer
MISSED, MISSED_BYTES = int(4000 * SHARE), 250_000
NODES, NODE_BYTES = int(1_000_000 * SHARE), 100
AT_ONCE = 4  # writes in flight
JAVA = (*AS_INSTALLED, "-Xmx1500m")
PATIENT = "initLimit=100\nsyncLimit=100\nmaxSessionTimeout=600000"  # so that a busy machine decides nothing
LONG = 300.0  # seconds

Figures = dict[str, float]


def table(heading: str, theirs: Figures, ours: Figures, digits: int) -> None:
    """Print our figures beside Apache's."""
    line = markdown_line if "--markdown" in sys.argv else plain_line
    width = max(map(len, [heading, *ours]))
    print(line(heading.ljust(width), ["Apache", "ours", "ratio"]))
    if line is markdown_line:
        print(line("---", ["--:"] * 3))
    for name, own in ours.items():
        ratio = f"{own / theirs[name]:.2f}" if theirs[name] else "-"
        print(line(name.ljust(width), [f"{theirs[name]:,.{digits}f}", f"{own:,.{digits}f}", ratio]))


def until(done: Callable[[], object]) -> None:
    end = time.monotonic() + LONG
    while not done():
        if time.monotonic() > end:
            sys.exit("ensemble: the servers do not serve")
        time.sleep(0.2)


def peak(servers: Ensemble, sid: int) -> float:
    """The most memory that a server has had so far, in MB."""
    status = Path(f"/proc/{servers.running[sid].pid}/status").read_text()
    return int(status.partition("VmHWM:")[2].split()[0]) * 1024 / MB


def kill(servers: Ensemble, *sids: int) -> None:
    for sid in sids:
        servers.running[sid].kill()
        servers.running[sid].wait()


def start(servers: Ensemble, *sids: int) -> None:
    """Start these servers, and wait until they serve."""
    for sid in sids:
        servers.start(sid)
    until(lambda: all(map(servers.mode, sids)))


def start_alone(servers: Ensemble, sid: int) -> None:
    """Start a server without the lines that name its ensemble."""
    config = servers.folder / str(sid) / "zoo.cfg"
    config.write_text(re.sub(r"(?m)^server\..*\n", "", config.read_text()))
    start(servers, sid)


# -- large writes ------------------------------------------------------------------------------------------------------


def write(folder: Path) -> None:
    """One client writes single large nodes at the leader."""
    theirs, ours = (dict(large_writes(folder / kind, kind)) for kind in (APACHE, OURS))
    table("processor seconds", theirs, ours, 2)


def large_writes(folder: Path, kind: str) -> Iterator[tuple[str, float]]:
    limit = f"jute.maxbuffer={LIMIT}"
    with ensemble(folder, 3 * kind, f"{PATIENT}\n{limit}", *JAVA, f"-D{limit}") as servers:
        (leader,) = (sid for sid, mode in servers.settle().items() if mode == "leader")
        for size in WRITES:
            before = times(servers)
            with Wire(servers.clients[leader]) as wire:
                wire.connect()
                assert wire.call(OpCode.create, CreateRequest("/large", bytes(size * MB), OPEN, 0))[0].err == 0
                assert wire.call(OpCode.delete, DeleteRequest("/large", -1))[0].err == 0
            for port in servers.clients.values():  # a new session is a write: each server has applied all before it
                with Wire(port) as wire:
                    wire.connect()
            used = {sid: now - before[sid] for sid, now in times(servers).items()}
            yield f"{size} MB, the leader", used[leader]
            yield f"{size} MB, all three", sum(used.values())
        before = times(servers)
        with Wire(servers.clients[leader]) as wire:
            wire.connect()
            wire.socket.sendall(LENGTH.pack(LIMIT + 1))
            assert wire.read_all() == b"", "a request above the limit is refused as soon as its length is known"
        yield "refusing a larger one", times(servers)[leader] - before[leader]


def times(servers: Ensemble) -> dict[int, float]:
    return {sid: processor_time(server.pid) for sid, server in servers.running.items()}


# -- a long log --------------------------------------------------------------------------------------------------------


def catch_up(folder: Path) -> None:
    """One node is written again and again while a follower is down. The tree stays small."""
    theirs, ours = (dict(peaks(folder / kind, kind)) for kind in (APACHE, OURS))
    table(f"peak MB with {MISSED * MISSED_BYTES // MB:,} MB of log", theirs, ours, 0)


def peaks(folder: Path, kind: str) -> Iterator[tuple[str, float]]:
    """Server 1 misses the writes. Our follower also returns to Apache's leader, which sends the log and no snapshot."""
    for kinds in dict.fromkeys((3 * kind, kind + 2 * APACHE)):
        with ensemble(folder, kinds, f"{PATIENT}\nforceSync=no", *JAVA) as servers:
            idle = peak(servers, 1)
            leader = write_without_the_first(servers)
            start(servers, 1)
            if kinds[1] == APACHE:
                yield "a follower returns to Apache's leader", peak(servers, 1)
            if kinds[1] == kind:
                yield "a member before any write", idle
                yield "a follower returns", peak(servers, 1)
                yield "its leader", peak(servers, leader)
                (other,) = {2, 3} - {leader}
                kill(servers, other)
                start(servers, other)
                yield "a follower restarts", peak(servers, other)
                kill(servers, 1, 2, 3)
                start_alone(servers, leader)
                yield "a standalone server restarts", peak(servers, leader)
        shutil.rmtree(folder)


def write_without_the_first(servers: Ensemble) -> int:
    """Return the leader."""
    with Wire(servers.clients[1]) as wire:
        wire.connect()
        wire.call(OpCode.create, CreateRequest("/large", b"", OPEN, 0))
    kill(servers, 1)
    until(lambda: {servers.mode(2), servers.mode(3)} == {"leader", "follower"})
    leader = 2 if servers.mode(2) == "leader" else 3
    with Wire(servers.clients[leader]) as wire:
        wire.connect()
        for _ in range(MISSED // AT_ONCE):
            for _ in range(AT_ONCE):
                wire.send(OpCode.set_data, SetDataRequest("/large", bytes(MISSED_BYTES), -1))
            assert not any(wire.reply()[0].err for _ in range(AT_ONCE))
    return leader


# -- a large tree ------------------------------------------------------------------------------------------------------


def million(folder: Path) -> None:
    """Both kinds of server start from the same files."""
    sources = {"the log": folder / "log", "a snapshot": folder / "snapshot"}
    make_files(*sources.values())
    theirs, ours = (dict(starts(folder / kind, kind, sources)) for kind in (APACHE, OURS))
    for unit, heading, digits in (("s", "processor seconds", 1), ("MB", "peak MB", 0)):
        figures = ({name: value for (name, of), value in each.items() if of == unit} for each in (theirs, ours))
        table(f"{heading} with {NODES:,} nodes", *figures, digits=digits)


def make_files(log: Path, snapshot: Path) -> None:
    """Write the same tree as an empty snapshot with a log, and as a snapshot. Each parent has 1,000 children."""
    database, bodies = Database(), list[bytes]()
    for path in (log, snapshot):
        path.mkdir()
        for name in ("acceptedEpoch", "currentEpoch"):
            (path / name).write_text("1")
    write_snapshot(DataDir(log, log), database)
    file = LogFile(DataDir(log, log), sync=False)
    for number in range(NODES):
        parent, child = divmod(number, 1000)
        name = f"/parent-{parent}/child-{child}" if child else f"/parent-{parent}"
        txn = CreateTxn(name, b"%0*d" % (NODE_BYTES, number), OPEN_ACL_UNSAFE, False, child or parent + 1)
        zxid, when = 1 << 32 | number + 1, 1_766_000_000_000 + number
        database.apply(1, zxid, when, OpCode.create, txn)
        bodies.append(encode_txn(1, number, zxid, when, OpCode.create, txn, database.tree.digest))
        if child == 999 or number == NODES - 1:
            file.append(bodies)
            bodies = []
    file.close()
    write_snapshot(DataDir(snapshot, snapshot), database)


def starts(folder: Path, kind: str, sources: dict[str, Path]) -> Iterator[tuple[tuple[str, str], float]]:
    """Two members are a quorum; the figure is that of the costlier one. A child that writes a snapshot is left out."""
    with ensemble(folder, 3 * kind, PATIENT, *JAVA, settled=False) as servers:
        kill(servers, 1, 2, 3)
        for source, files in sources.items():
            for sid in servers.clients:
                data = folder / str(sid) / "data" / "version-2"
                with suppress(FileNotFoundError):
                    shutil.rmtree(data)
                shutil.copytree(files, data)
            for role, sids, begin in (("standalone", (1,), start_alone), ("a member", (2, 3), start)):
                begin(servers, *sids)
                yield (f"{role}, from {source}", "s"), max(processor_time(servers.running[sid].pid) for sid in sids)
                yield (f"{role}, from {source}", "MB"), max(peak(servers, sid) for sid in sids)
                for sid in sids:
                    servers.end(sid)
