"""What real servers leave behind: their data folders, and the recordings of what they did."""

import shutil
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from kazoo.client import KazooClient
from kazoo.security import make_acl, make_digest_acl

from tests.released.comparison.release import Release
from tests.released.comparison.runs import Json, Meanings
from tests.released.comparison.versions import Version
from tests.zookeeper.serve.ensemble.test_local_ensemble import first_of_free_ports
from tests.zookeeper.testing.fresh import kazoo

ENSEMBLES = {
    "zab": (),
    "alone": ("--size", "1"),
    "observer": ("--observers", "1"),
    "multi-paxos": ("--log", "multi-paxos"),
    "raft": ("--log", "raft"),
    "requests": ("--requests",),
}
NOT_YET_IN = {"0.4.0": ("raft", "requests")}
MOST_SERVERS = 4


def ensemble_names(release: str) -> list[str]:
    return [name for name in ENSEMBLES if name not in NOT_YET_IN.get(release, ())]


def compare_ensemble(old: Release, today: Version, name: str, folder: Path) -> Meanings:
    """A class has used an ensemble with `--data`. After the update, it starts again from a copy of that folder."""
    options = ENSEMBLES[name]
    with _ensemble(old.running, folder, "then", *options) as client:
        _use(client)
        tree_then = _tree(client)
    then = {"tree": tree_then} | _recordings(old.running, folder, options)
    recordings_now = _recordings(today, folder, options)
    shutil.copytree(folder / "then", folder / "now", copy_function=_copy_without_padding)
    with _ensemble(today, folder, "now", *options) as client:
        tree_now = _tree(client)
        next_name = client.create("/queue/item-", sequence=True)
    return then | {"next name": "/queue/item-0000000003"}, {"tree": tree_now, "next name": next_name} | recordings_now


def _copy_without_padding(source: str, target: str) -> None:
    """A log is padded to 64 MB with zeros. Its copy has them, too, but as a hole that needs no space on the disk."""
    data = Path(source).read_bytes()
    with open(target, "wb") as copy:
        copy.write(data.rstrip(b"\0"))
        copy.truncate(len(data))


@contextmanager
def _ensemble(version: Version, folder: Path, data: str, *options: str) -> Iterator[KazooClient]:
    port = first_of_free_ports(MOST_SERVERS)
    line = version.command_line("zk", "ensemble", "--port", str(port), "--data", data, *options)
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "encoding": "utf-8"}
    with subprocess.Popen(line, cwd=folder, env=version.environment, **pipes) as ensemble:
        try:
            assert any(": leader" in said or ": standalone" in said for said in ensemble.stdout)
            with kazoo(f"127.0.0.1:{port}") as client:
                client.add_auth("digest", "ada:secret")
                yield client
        finally:
            ensemble.communicate("quit\n")


def _use(client: KazooClient) -> None:
    """Leave a trace of each kind of write."""
    client.create("/app", b"first")
    client.set("/app", b"last")
    client.create("/app/座位", bytes(range(256)))
    client.create("/queue")
    items = [client.create("/queue/item-", b"work", sequence=True) for _ in range(3)]
    client.delete(items[1])
    client.create("/secret", b"mine", acl=[make_digest_acl("ada", "secret", all=True)])
    client.set_acls("/app", [make_acl("world", "anyone", read=True, write=True)])
    transaction = client.transaction()
    transaction.check("/app", 1)
    transaction.create("/both", b"1")
    transaction.set_data("/both", b"2")
    assert not any(isinstance(result, Exception) for result in transaction.commit())


def _tree(client: KazooClient) -> Json:
    """Each znode with its data, its ACL and its whole stat. The servers' own, in /zookeeper, name their ports."""
    found = {}
    paths = [f"/{name}" for name in client.get_children("/") if name != "zookeeper"]
    while paths:
        path = paths.pop()
        data, stat = client.get(path)
        found[path] = {"data": data.hex(), "acl": str(client.get_acls(path)[0]), "stat": stat._asdict()}
        paths += [f"{path}/{name}" for name in client.get_children(path)]
    return {"paths": sorted(found), "znodes": found}


def _recordings(version: Version, folder: Path, options: tuple[str, ...]) -> Json:
    """What a version makes of the recordings that the release has left."""
    found: Json = {}
    if "--requests" in options:
        found["requests"] = version.call(folder, "stored_runs.of_requests", "then")
        assert found["requests"]
    if "--size" not in options:  # a server that is alone hears nobody
        heard = [str(file) for file in sorted(folder.glob("then/server*/heard.jsonl"))]
        trace = f"{version.name}.trace"
        exit_code, _ = version.quick_command(folder, "zk", "merge", *heard, "--trace", trace)
        found["merge"] = {"exit code": exit_code}
        if exit_code == 0:
            # A slow follower's last ACK may come too late to be recorded. Since 0.5.0, a merge then leaves that write
            # unfinished, and with it the follower's decision. 0.4.0 finished every write at once.
            finishes_writes = True
            run = version.call(folder, "stored_runs.of_trace", trace, finishes_writes)
            del run["steps"]  # a merge adds steps of its own to those that the servers have recorded
            found["merge"] |= run
    return found
