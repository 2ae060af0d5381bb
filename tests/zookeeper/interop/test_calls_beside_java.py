"""Each call of our client returns, refuses and watches what Apache's Java client does, on both servers.

Paths such as `a` and `/a/` are left out: Java refuses them, and ours reads them as kazoo does.
"""

import asyncio
import subprocess
from collections.abc import Awaitable, Callable
from pathlib import Path
from typing import Any

import pytest

from consensus_lab.zookeeper.client import (
    ACL,
    AddWatchMode,
    CreateMode,
    Id,
    WatchedEvent,
    WatcherType,
    ZnodeStat,
    ZooKeeper,
    ZookeeperError,
)
from consensus_lab.zookeeper.client.watch_manager import Watching
from consensus_lab.zookeeper.connect import connect
from consensus_lab.zookeeper.shell.text import EVENTS, STATES
from tests.conftest import missing, needs
from tests.zookeeper.interop.server import server_process
from tests.zookeeper.serve.apache import JAR, JARS, QUICK, apache

pytestmark = pytest.mark.long

PROGRAM = Path(__file__).with_name("JavaCalls.java")
CALLS = """
create /a 1 PERSISTENT
create /a 1 PERSISTENT
create /no/parent 1 PERSISTENT
create /a/s- 22 PERSISTENT_SEQUENTIAL
create /a/ 22 EPHEMERAL_SEQUENTIAL
create /a/e 333 EPHEMERAL
create /a/e/below 1 PERSISTENT
create /box x CONTAINER
create /brief x PERSISTENT_WITH_TTL
create /brief/s- x PERSISTENT_SEQUENTIAL_WITH_TTL
create /a/../b 1 PERSISTENT
exists /a
exists /none
exists /none watch
exists /a watch
get /a
get /none
get /none watch
get /a watch
children /a
children /none watch
children /a watch
children /
set /a changed 0
set /a changed 0
set /none changed -1
get /a watch
create /none x PERSISTENT
delete /none 7
delete /none 0
delete /none -1
delete /a -1
delete / -1
get /a/e watch
children /a watch
delete /a/e -1
addwatch /a PERSISTENT
addwatch /box PERSISTENT_RECURSIVE
create /a/child 1 PERSISTENT
create /box/child 1 PERSISTENT
create /box/child/deeper 1 PERSISTENT
set /box/child/deeper 2 -1
set /a 3 -1
delete /box/child/deeper -1
removewatches /a Any
removewatches /a Any
removewatches /none Data
set /a 4 -1
create /mine x EPHEMERAL
ephemerals /
ephemerals /a
below /
below /none
sync /a
sync /none
getacl /a
getacl /none
setacl /a world anyone 31 9
setacl /a nobody x 31 -1
setacl /a auth - 31 -1
addauth digest alice:secret
setacl /a auth - 31 -1
getacl /a
setacl /a/child digest bob:x 1 0
get /a/child
set /a/child x -1
create /a/child/x x PERSISTENT
multi create /m PERSISTENT set /m 0 check /m 1 delete /m 1
multi create /m PERSISTENT check /a 99 delete /m -1
multi create /m/ PERSISTENT_SEQUENTIAL
multi create /m PERSISTENT create /m/ EPHEMERAL_SEQUENTIAL
multi set /none -1
multi delete /m/x -1 create /m PERSISTENT
get /m watch
exists /later watch
""".strip().splitlines()


class OurCalls:
    """The same as JavaCalls.java, with our client."""

    def __init__(self, zk: ZooKeeper, first: int) -> None:
        self.zk = zk
        self.first = first
        self.events: list[list[str]] = []

    def watch(self) -> Callable[[WatchedEvent], None]:
        heard: list[str] = []
        name = f"watch {len(self.events)}"
        self.events.append(heard)
        return lambda event: heard.append(f"{name}: {STATES[event.state]} {EVENTS[event.type]} {event.path or 'null'}")

    def stat(self, stat: ZnodeStat) -> str:
        zxids = [zxid - self.first for zxid in (stat.czxid, stat.mzxid, stat.pzxid)]
        mine = self.zk.client_id is not None and stat.ephemeralOwner == self.zk.client_id[0]
        rest = (stat.version, stat.cversion, stat.aversion, str(mine).lower(), stat.dataLength, stat.numChildren)
        return f" [{' '.join(map(str, (*zxids, *rest)))}]"

    async def answer(self, name: str, *said: str) -> str:
        """What one call returns. Raises its errors."""
        watch = [self.watch()] if said[-1] == "watch" else []
        return self.text(await getattr(self, name)(*(word for word in said if word != "watch"), *watch))

    def text(self, result: Any) -> str:
        """An answer as JavaCalls.java prints it."""
        if isinstance(result, ZookeeperError):
            return result.code.name
        if isinstance(result, ZnodeStat):
            return self.stat(result)
        if isinstance(result, tuple):
            return "".join(map(self.text, result))
        if isinstance(result, list):
            return ",".join(sorted(result))
        return result.decode() if isinstance(result, bytes) else str(result)

    def create(self, path: str, data: str, mode: str) -> Awaitable[Any]:
        ttl = 60_000 if mode.endswith("TTL") else None
        return self.zk.create_node(path, data.encode(), None, CreateMode[mode], ttl=ttl, include_data=True)

    async def delete(self, path: str, version: str) -> str:
        await self.zk.delete(path, int(version))
        return "done"

    async def exists(self, path: str, watch: Watching | None = None) -> Any:
        return await self.zk.exists(path, watch) or "none"

    def get(self, path: str, watch: Watching | None = None) -> Awaitable[Any]:
        return self.zk.get(path, watch)

    def set(self, path: str, data: str, version: str) -> Awaitable[Any]:
        return self.zk.set(path, data.encode(), int(version))

    def children(self, path: str, watch: Watching | None = None) -> Awaitable[Any]:
        return self.zk.get_children(path, watch, include_data=True)

    async def getacl(self, path: str) -> tuple[str, ZnodeStat]:
        rights, stat = await self.zk.get_acls(path)
        return "".join(f"{one.id.scheme}:{one.id.id}:{int(one.perms)} " for one in rights), stat

    def setacl(self, path: str, scheme: str, name: str, rights: str, version: str) -> Awaitable[Any]:
        return self.zk.set_acls(path, [ACL(int(rights), Id(scheme, name.strip("-")))], int(version))

    async def addauth(self, scheme: str, credential: str) -> str:
        await self.zk.add_auth(scheme, credential)
        return "done"

    async def sync(self, path: str) -> str:
        return f"0 {await self.zk.sync(path)}"

    async def addwatch(self, path: str, mode: str) -> str:
        await self.zk.add_watch(path, self.watch(), AddWatchMode[mode])
        return "done"

    async def removewatches(self, path: str, kind: str) -> str:
        await self.zk.remove_all_watches(path, WatcherType[kind])
        return "done"

    async def ephemerals(self, path: str) -> list[str]:
        return list(await self.zk.get_ephemerals(path))

    def below(self, path: str) -> Awaitable[int]:
        return self.zk.get_all_children_number(path)

    async def multi(self, *said: str) -> str:
        changes = self.zk.transaction()
        for name, path, last in zip(said[::3], said[1::3], said[2::3], strict=True):
            match name:
                case "create":
                    mode = CreateMode[last]
                    changes.create(path, ephemeral=bool(mode & 1), sequence=bool(mode & 2))
                case "set":
                    changes.set_data(path, b"multi", int(last))
                case "check":
                    changes.check(path, int(last))
                case _:
                    changes.delete(path, int(last))
        parts = await changes.commit()
        return "".join("done;" if part is True else f"{self.text(part)};" for part in parts)


async def by_ours(servers: str) -> list[str]:
    async with connect(servers, timeout=30) as zk:
        root = await zk.exists("/")
        assert root is not None
        ours = OurCalls(zk, root.czxid)
        answers = []
        for line in CALLS:
            try:
                answer = await ours.answer(*line.split())
            except ValueError:
                answer = "INVALID"
            except ZookeeperError as error:
                answer = error.code.name
            answers.append(f"{line}: {answer}")
    return answers + [event for heard in ours.events for event in heard]


async def make(servers: str, path: str) -> None:
    async with connect(servers) as zk:
        await zk.create(path)


@pytest.mark.parametrize("server_of", [server_process, apache], ids=["ours", "apache"])
def test_each_call_returns_the_same_as_in_java(tmp_path: Path, server_of: Any) -> None:
    needs("javac")
    if not JAR.exists():
        missing("needs Apache ZooKeeper: apt install zookeeper")
    with server_of(tmp_path, "extendedTypesEnabled=true") as server:
        servers = f"127.0.0.1:{server.port}"
        asyncio.run(make(servers, "/java"))
        quick = (needs("java"), "-Xmx128m", *QUICK)
        command = [*quick, "-cp", JARS, str(PROGRAM), f"{servers}/java"]
        java = subprocess.run(command, input="\n".join(CALLS), capture_output=True, text=True, check=False)
        asyncio.run(make(servers, "/ours"))
        ours = asyncio.run(by_ours(f"{servers}/ours"))
    expected = java.stdout.splitlines()
    assert len(expected) > len(CALLS), java.stderr
    assert ours == expected
