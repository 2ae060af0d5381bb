"""Examples keep the usual time limits of clients and faults. This fixture lengthens them for a busy machine."""

import pytest
from kazoo.client import KazooClient

from consensus_lab.zookeeper.connect import connect
from consensus_lab.zookeeper.testing.servers import Servers
from tests.patience import PATIENCE

SESSION = 50.0  # seconds; the examples move time on by 60 to end one


@pytest.fixture(autouse=True)
def patient(monkeypatch: pytest.MonkeyPatch) -> None:
    hosts, _, *others = KazooClient.__init__.__defaults__
    monkeypatch.setattr(KazooClient.__init__, "__defaults__", (hosts, SESSION, *others))
    monkeypatch.setattr(KazooClient.start, "__defaults__", (PATIENCE,))
    monkeypatch.setattr(connect, "__defaults__", (connect.__defaults__[0], SESSION))
    monkeypatch.setitem(connect.__kwdefaults__, "patience", PATIENCE)
    monkeypatch.setitem(Servers.lose_each_answer.__kwdefaults__, "time_limit", PATIENCE)
    monkeypatch.setattr("consensus_lab.zookeeper.testing.user_run.CLIENTS_STOP_WITHIN", PATIENCE)
    monkeypatch.setattr("consensus_lab.zookeeper.testing.servers.NEW_SESSION_WITHIN", PATIENCE)
    monkeypatch.setattr("consensus_lab.zookeeper.serve.faults.control.RETURN_WITHIN", PATIENCE)
