"""kazoo's lock, election and queue go on while servers are killed, and their clients move with their sessions."""

from collections import Counter
from functools import partial
from pathlib import Path

import pytest

from consensus_lab.zookeeper.teaching.exercises.servers.ensemble_clients import JOBS, Work
from tests.conftest import missing, needs
from tests.patience import until
from tests.zookeeper.ensemble.servers import ensemble
from tests.zookeeper.serve.apache import JAR

pytestmark = pytest.mark.long


def done_twice_more(work: Work, before: Counter[str]) -> bool:
    work.stopped.wait(0.1)
    return all(work.has_done(job, before[job] + 2) for job in JOBS)


@pytest.mark.soak_only(
    ci_runs="test_a_recipe_survives_each_fault_at_each_request",
    in_file="tests/zookeeper/ensemble/test_taught_code.py",
    cases=["oas"],
)
@pytest.mark.parametrize("kinds", ["oas", "oao", "aoa", "sas", "asa"])
def test_recipes_go_on_while_servers_are_killed(tmp_path: Path, kinds: str) -> None:
    needs("java")
    if not JAR.exists():
        missing("needs Apache ZooKeeper: apt install zookeeper")
    with ensemble(tmp_path, kinds) as servers:
        work = Work(servers.hosts)
        with work.going_on():
            for sid in servers.clients:
                servers.kill(sid)
                servers.settle()
                until(partial(done_twice_more, work, work.done.copy()))
        assert list(work.judge()) == []
