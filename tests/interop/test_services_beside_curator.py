"""Servers that our recipe registers are found by Curator's service discovery, and the other way round."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from consensus_lab.zookeeper.connect import connect
from consensus_lab.zookeeper.recipes.services import Instance, instances
from tests.conftest import missing, needs
from tests.interop.commands import Dialogue, dialogue
from tests.interop.server import server_process
from tests.patience import PATIENCE
from tests.zookeeper.serve.apache import JARS

pytestmark = pytest.mark.long

PROGRAM = Path(__file__).with_name("Discovery.java")
JAR = Path("/usr/share/java/curator-x-discovery.jar")


@contextmanager
def curator(port: int) -> Iterator[Dialogue]:
    """Curator's service discovery in a process of its own. Skips where it is not installed."""
    if not JAR.exists():
        missing("needs Curator's service discovery: apt install libcurator-discovery-java")
    needs("javac")
    quick = ("-Xmx128m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC")
    with dialogue(needs("java"), *quick, "-cp", f"{JAR}:{JARS}", str(PROGRAM), f"127.0.0.1:{port}") as client:
        yield client


def test_curator_and_our_recipe_find_each_others_servers(tmp_path: Path) -> None:
    async def story(port: int, theirs: Dialogue) -> None:
        async with asyncio.timeout(PATIENCE), connect(f"127.0.0.1:{port}", name="ours") as zk:
            assert await instances(zk, "/services", "web") == []
            ours = Instance(zk, "/services", "web", "10.0.0.1", 80)
            await ours.register()
            theirs.say("register web theirs 10.0.0.2 81", "find web")
            heard = await asyncio.to_thread(theirs.wait_for, "done: find")
            assert f"web {ours.id} 10.0.0.1 80 DYNAMIC true" in heard
            assert "web theirs 10.0.0.2 81 DYNAMIC true" in heard
            found = await instances(zk, "/services", "web")
            assert [(each["id"], each["address"], each["port"]) for each in found] == [
                (ours.id, "10.0.0.1", 80),
                ("theirs", "10.0.0.2", 81),
            ]
        theirs.say("find web")  # our session has ended
        assert "10.0.0.1" not in await asyncio.to_thread(theirs.wait_for, "done: find")

    with server_process(tmp_path) as server, curator(server.port) as theirs:
        asyncio.run(story(server.port, theirs))
