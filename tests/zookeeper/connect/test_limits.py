"""A number or a path past a limit gets a sentence, and one below the limit works."""

from collections.abc import Callable
from typing import Any

import pytest

from consensus_lab.zookeeper.client import ACL, BadVersionError, ConnectionLoss, CreateMode, Id, ZookeeperError
from consensus_lab.zookeeper.connect import Client, ConfigurationError, connect
from tests.zookeeper.connect.stories import Stage

ANYONE = Id("world", "anyone")
PAST = {
    "set": lambda zk: zk.set("/a", b"", 2**31),
    "set, too long to print": lambda zk: zk.set("/a", b"", 10**5000),
    "delete": lambda zk: zk.delete("/a", -(2**31) - 1),
    "set_acls": lambda zk: zk.set_acls("/a", [ACL(1, ANYONE)], 2**31),
    "check": lambda zk: zk.transaction().check("/a", 2**31),
    "rights": lambda zk: zk.create("/a", acl=[ACL(2**31, ANYONE)]),
    "ttl": lambda zk: zk.create_node("/a", b"", None, CreateMode.PERSISTENT_WITH_TTL, ttl=2**63),
    "reconfig": lambda zk: zk.reconfig(None, "4", None, 2**63),
    "counter": lambda zk: zk.Counter("/a", support_curator=True).add(2**31),
    "timeout": lambda zk: zk.Lock("/a").acquire(timeout=10**400),
    "timeout that is no number": lambda zk: zk.Barrier("/a").wait(float("nan")),
}


@pytest.mark.parametrize("call", PAST)
def test_a_number_past_its_limit_is_refused_with_the_limit(stage: Stage, call: str) -> None:
    async def story(zk: Client) -> None:
        with pytest.raises(ValueError, match=r"number .*to \d.*, not "):
            await PAST[call](zk)
        assert await zk.exists("/")

    stage.play(story)


@pytest.mark.parametrize("option", [{"client_id": (2**64, b"")}, {"timeout": 1e-9}, {"patience": 10**400}], ids=min)
def test_an_option_past_its_limit_is_refused(stage: Stage, option: dict[str, Any]) -> None:
    with pytest.raises(ConfigurationError, match=min(option)):
        connect(stage.hosts, **option)


def test_the_last_numbers_within_the_limits_reach_the_server(stage: Stage) -> None:
    async def story(zk: Client) -> None:
        for version in (2**31 - 1, -(2**31)):
            with pytest.raises(BadVersionError):
                await zk.set("/", b"", version)
        with pytest.raises(ZookeeperError):
            await zk.reconfig(None, "4", None, 2**63 - 1)
        assert await zk.Counter("/a", support_curator=True).add(2**31 - 1) == 2**31 - 1
        assert await zk.Lock("/lock").acquire(timeout=float("inf"))

    stage.play(story)


@pytest.mark.long
def test_a_path_may_be_deeper_than_pythons_stack(stage: Stage, amount: Callable[..., int]) -> None:
    async def story(zk: Client) -> None:
        path = "/a" * amount(520, soak=1500)  # a recursion takes two frames for each part
        assert await zk.create(path, makepath=True) == path
        await zk.delete("/a", recursive=True)
        assert await zk.get_children("/") == []

    stage.play(story)


def test_a_path_that_is_too_long_is_not_repeated_in_full(stage: Stage) -> None:
    async def story(zk: Client) -> None:
        assert await zk.exists("/" + "a" * 1_000_000) is None
        with pytest.raises(ConnectionLoss, match=r"^.{,400}jute.maxbuffer"):
            await zk.exists("/" + "a" * 2**20)

    stage.play(story)
