"""Apache's servers, or the last release's, are replaced by ours one after another on their data folders, and back."""

from pathlib import Path

import pytest
from kazoo.retry import KazooRetry

from tests.patience import PATIENCE
from tests.project.released.history import COMMITS, LAST_RELEASE, releases_since
from tests.zookeeper.ensemble.clients import client, need
from tests.zookeeper.ensemble.rounds import tree_of
from tests.zookeeper.ensemble.servers import APACHE, OURS, RELEASED, Ensemble, ensemble

pytestmark = pytest.mark.long


def replace(servers: Ensemble, sid: int, kind: str) -> None:
    """End a server in order, and start one of another kind with the same configuration and data."""
    servers.end(sid)
    servers.kinds = servers.kinds[: sid - 1] + kind + servers.kinds[sid:]
    servers.start(sid)
    servers.settle()


@pytest.mark.soak(in_ci=["Apache", LAST_RELEASE], covering="Apache's server, and our last release")
@pytest.mark.parametrize("version", ["Apache", *releases_since("0.6.0")])
def test_a_client_stays_connected_and_nothing_is_lost(tmp_path: Path, monkeypatch, amount, version: str) -> None:
    old = APACHE if version == "Apache" else RELEASED
    if old == RELEASED:
        monkeypatch.setattr("tests.zookeeper.ensemble.servers.RELEASE", COMMITS[version])
    need(old)
    written = {}
    with ensemble(tmp_path, 3 * old) as servers, client(servers.hosts, timeout=60.0) as zk:
        zk.retry = KazooRetry(-1, delay=0.1, max_delay=0.5)
        session = zk.client_id
        zk.create("/mine", b"", ephemeral=True)
        for kind, count in (OURS, 3), (old, amount(1, soak=3)):
            for sid in range(1, count + 1):
                replace(servers, sid, kind)
                for number in range(20):
                    path = f"/{kind}{sid}-{number}"
                    zk.retry(zk.ensure_path, path)
                    zk.retry(zk.set, path, path.encode())
                    written[path] = path.encode()
                together = [zk.set_async(path, data) for path, data in written.items()]
                assert all(each.get(PATIENCE) for each in together), "writes that arrive together are answered, too"
        assert zk.client_id == session
        trees = [tree_of(port) for port in servers.clients.values()]
        assert trees[0] == trees[1] == trees[2]
        assert trees[0].pop("/mine")[1].ephemeralOwner == session[0]
        assert {path: data for path, (data, _) in trees[0].items()} == written
