"""A user's tests with pyfakefs and freezegun. `tests/project/compatibility/test_versions.py` installs and runs them."""

from pathlib import Path

import pytest
from freezegun import freeze_time
from pyfakefs.fake_filesystem_unittest import Pause

from consensus_lab.zookeeper.client import again
from consensus_lab.zookeeper.connect import connect
from consensus_lab.zookeeper.testing import FaultError
from tests.zookeeper.testing.fresh import kazoo


def do_faults(zookeeper):
    async def read(hosts):
        async with connect(hosts) as zk:
            await again(zk.exists, "/a")

    with kazoo(zookeeper.hosts) as client:
        zookeeper.lose_next_answer("/a")
        client.retry(client.exists, "/a")
        zookeeper.expire_session(client)
    assert "has lost the answer to exists /a" in zookeeper.log
    assert zookeeper.lose_each_answer(read).cases


@pytest.mark.parametrize("server_is", ["started", "reset"])
def test_faults_work_and_the_files_stay_fake(fs, zookeeper, server_is):
    do_faults(zookeeper)
    assert not Path(__file__).exists()


def test_a_restart_says_what_it_needs(zookeeper, fs):
    with pytest.raises(FaultError, match=r"with Pause\(fs\)"):
        zookeeper.restart()
    with Pause(fs):
        zookeeper.restart()
        zookeeper.reset()
        assert Path(__file__).exists()


def test_faults_work_under_a_frozen_clock(zookeeper):
    with freeze_time("2020-01-01"):
        do_faults(zookeeper)
