"""Real servers, started without `--peer`, commit by the library's `may_commit`.

`tests/zookeeper/quorum/test_broken_rules.py` breaks every rule of the lessons, in simulated servers of the same class.
"""

import signal
import sys
from pathlib import Path

import pytest
from kazoo.exceptions import ConnectionLoss

from tests.patience import PATIENCE
from tests.zookeeper.ensemble.clients import client
from tests.zookeeper.ensemble.servers import OURS, Ensemble

pytestmark = pytest.mark.long

WITH_ONE_DISK = """
import runpy, sys
from consensus_lab.protocols.zab.primary import Primary
Primary.may_commit = lambda leader, zxid: next(iter(leader.outstanding)) == zxid
del sys.argv[:3]  # the rest is the usual command
runpy.run_module("consensus_lab", run_name="__main__", alter_sys=True)
"""


def write_to_a_lone_leader(servers: Ensemble, writes: int) -> None:
    """The followers stand still, so the leader stays in office for syncLimit."""
    modes = servers.settle()
    leader, *followers = sorted(modes, key=lambda sid: modes[sid] != "leader")
    with client(f"127.0.0.1:{servers.clients[leader]}") as zk:
        try:
            for sid in followers:
                servers.running[sid].send_signal(signal.SIGSTOP)
            for answer in [zk.create_async(f"/pizza{number}") for number in range(writes)]:
                answer.get(PATIENCE)
        finally:
            for sid in followers:
                servers.running[sid].send_signal(signal.SIGCONT)


@pytest.mark.soak(in_ci=["1"], covering="the same write as with the rule intact")
@pytest.mark.parametrize("writes", [1, 50])
def test_a_lone_leader_answers_writes_if_the_rule_is_broken(tmp_path: Path, writes: int) -> None:
    servers = Ensemble(tmp_path, 3 * OURS, inside=lambda sid: [sys.executable, "-c", WITH_ONE_DISK])
    try:
        write_to_a_lone_leader(servers, writes)
    finally:
        servers.stop()


def test_it_answers_none_with_the_rule_intact(tmp_path: Path) -> None:
    servers = Ensemble(tmp_path, 3 * OURS)
    try:
        with pytest.raises(ConnectionLoss):
            write_to_a_lone_leader(servers, 1)
    finally:
        servers.stop()
