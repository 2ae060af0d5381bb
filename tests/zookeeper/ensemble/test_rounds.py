"""Faults in turn on ensembles of ours and of Apache's servers. `make test-ensemble` plays 200, on every mix."""

from pathlib import Path

import pytest

from tests.conftest import missing, needs
from tests.zookeeper.ensemble.rounds import play
from tests.zookeeper.ensemble.servers import APACHE, ensemble
from tests.zookeeper.serve.apache import JAR

pytestmark = pytest.mark.long


@pytest.mark.soak(in_ci=["oao"], covering="each kind of fault at our servers, beside one of Apache's")
@pytest.mark.parametrize("kinds", ["ooo", "oao"])
def test_nothing_acknowledged_is_lost(tmp_path: Path, kinds: str, amount) -> None:
    if APACHE in kinds:
        needs("java")
        if not JAR.exists():
            missing("needs Apache ZooKeeper: apt install zookeeper")
    with ensemble(tmp_path, kinds, f"syncLimit={amount(2, soak=5)}") as servers:
        assert play(servers, rounds=amount(4, soak=24)) > 4
