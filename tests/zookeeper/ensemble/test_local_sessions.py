"""Sessions that only their own server knows, until they need to be known to all."""

from pathlib import Path

import pytest
from kazoo.client import KazooClient
from kazoo.exceptions import ZookeeperError

from tests.patience import until
from tests.zookeeper.ensemble.clients import client, need
from tests.zookeeper.ensemble.servers import ensemble
from tests.zookeeper.serve.wire import four_letters

pytestmark = pytest.mark.long

MIXES = ["aoo", "ooa"]
"""In the first one ours leads, in the second one Apache's."""


def known(port: int) -> tuple[int, int]:
    """How many local and global sessions a server knows."""
    told = dict(line.split("\t") for line in four_letters(port, "mntr").splitlines() if "\t" in line)
    return int(told["zk_local_sessions"]), int(told["zk_global_sessions"])


@pytest.mark.soak(in_ci=["aoo"], covering="our leader, our follower and Apache's follower")
@pytest.mark.parametrize("kinds", MIXES)
def test_a_session_is_global_from_its_first_ephemeral_node_on(tmp_path: Path, kinds: str) -> None:
    need(kinds)
    with ensemble(tmp_path, kinds, "localSessionsEnabled=true\nlocalSessionsUpgradingEnabled=true") as servers:
        for sid, port in servers.clients.items():
            with client(port) as local:
                assert local.create(f"/kept{sid}", b"") == f"/kept{sid}"
                assert known(port) == (1, 0)
                local.create("/mine", b"", ephemeral=True)
                until(lambda: all(known(each)[1] == 1 for each in servers.clients.values()))
                assert known(port) == (0, 1)
            until(lambda: all(known(each) == (0, 0) for each in servers.clients.values()))
        with client(servers.hosts) as anybody:
            assert sorted(anybody.get_children("/")) == ["kept1", "kept2", "kept3", "zookeeper"]


@pytest.mark.soak(in_ci=["aoo"], covering="our leader, our follower and Apache's follower")
@pytest.mark.parametrize("kinds", MIXES)
def test_without_upgrades_a_local_session_has_no_ephemeral_nodes(tmp_path: Path, kinds: str) -> None:
    need(kinds)
    with ensemble(tmp_path, kinds, "localSessionsEnabled=true") as servers:
        for port in servers.clients.values():
            with client(port) as local:
                assert refusal(local) == -120


def refusal(local: KazooClient) -> int | None:
    """Why it gets no ephemeral node. kazoo has no name for this error."""
    try:
        local.create("/mine", b"", ephemeral=True)
    except ZookeeperError as error:
        return error.code
    except KeyError as error:
        return int(error.args[0])
    return None
