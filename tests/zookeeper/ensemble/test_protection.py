"""Servers that prove to each other who they are: by certificates, by passwords, and by both."""

from pathlib import Path

import pytest

from tests.patience import until
from tests.zookeeper.ensemble.clients import client, need
from tests.zookeeper.ensemble.servers import Ensemble, ensemble
from tests.zookeeper.serve.stores import make_store

pytestmark = pytest.mark.long

JAAS = """
QuorumServer { org.apache.zookeeper.server.auth.DigestLoginModule required user_member="secret"; };
QuorumLearner { org.apache.zookeeper.server.auth.DigestLoginModule required username="member" password="PASSWORD"; };
"""
WITH_SASL = "quorum.auth.enableSasl=true\nquorum.auth.learnerRequireSasl=true\nquorum.auth.serverRequireSasl=true"
FIPS_OFF = "-Dzookeeper.fips-mode=false"  # else Apache's server 3.9 refuses DIGEST-MD5
LOGIN = "java.security.auth.login.config"


def tls(folder: Path) -> str:
    """The settings for TLS, with one certificate for all."""
    folder.mkdir()
    store = make_store(folder)
    return f"sslQuorum=true\nssl.quorum.keyStore.location={store}\nssl.quorum.trustStore.location={store}"


def sasl(folder: Path, password: str = "secret") -> str:
    """The settings for SASL, and the file that they name."""
    jaas = folder / f"{password}.conf"
    jaas.write_text(JAAS.replace("PASSWORD", password))
    return f"{WITH_SASL}\n{LOGIN}={jaas}"


def assert_works(servers: Ensemble) -> None:
    """A write through each server, and one more after the leader has changed."""
    for sid, port in servers.clients.items():
        with client(port) as writer:
            writer.create(f"/by{sid}", b"")
    servers.restart(3)
    servers.settle()
    with client(servers.clients[3]) as reader:
        reader.sync("/")
        assert sorted(reader.get_children("/")) == ["by1", "by2", "by3", "zookeeper"]


@pytest.mark.soak(in_ci=["aoo"], covering="Apache's server and ours under our leader")
@pytest.mark.parametrize("kinds", ["aoo", "ooa"])
def test_servers_meet_by_tls(tmp_path: Path, kinds: str) -> None:
    need(kinds)
    with ensemble(tmp_path, kinds, tls(tmp_path / "stores")) as servers:
        assert_works(servers)


@pytest.mark.soak(in_ci=["ooa"], covering="Apache's server calls ours, also after a restart")
@pytest.mark.parametrize("kinds", ["aoo", "ooa"])
def test_servers_meet_by_sasl(tmp_path: Path, kinds: str) -> None:
    need(kinds)
    settings = sasl(tmp_path)
    with ensemble(tmp_path, kinds, settings, f"-D{settings.splitlines()[-1]}", FIPS_OFF) as servers:
        assert_works(servers)


def refused(servers: Ensemble, sid: int, settings: str, sentence: str) -> None:
    """A server with other settings stays alone, and the others say why."""
    servers.end(sid)
    config = servers.folder / str(sid) / "zoo.cfg"
    config.write_text(config.read_text().replace(servers.more, settings))
    servers.start(sid)
    until(lambda: any(sentence in (servers.folder / str(other) / "log").read_text() for other in (1, 2, 3)))
    assert servers.mode(sid) == ""


def test_servers_meet_by_tls_and_sasl_and_one_without_the_right_password_stays_out(tmp_path: Path) -> None:
    with_tls = tls(tmp_path / "stores")
    with ensemble(tmp_path, "ooo", f"{with_tls}\n{sasl(tmp_path)}") as servers:
        assert_works(servers)
        refused(servers, 1, f"{with_tls}\n{sasl(tmp_path, 'guess')}", "wrong password for 'member'")


def go_through(servers: Ensemble, rounds: list[str]) -> None:
    """Restart one server after the other with the settings of each round. All must serve after every restart."""
    before = servers.more
    for settings in rounds:
        for sid in servers.clients:
            config = servers.folder / str(sid) / "zoo.cfg"
            config.write_text(config.read_text().replace(before, settings))
            servers.restart(sid)
            servers.settle()
        before = servers.more = settings
    assert_works(servers)


@pytest.mark.soak_only(
    ci_runs="test_servers_meet_by_tls_and_sasl_and_one_without_the_right_password_stays_out", cases=["ooo"]
)
@pytest.mark.parametrize("kinds", ["ooo", "aoo", "ooa"])
def test_an_ensemble_goes_over_to_tls_one_server_after_the_other(tmp_path: Path, kinds: str) -> None:
    """As Apache's guide says: first take both, then call with TLS, then take only TLS.

    Afterwards a server without the right certificate stays out.
    """
    need(kinds)
    with_tls = tls(tmp_path / "stores")
    rounds = [with_tls.replace("sslQuorum=true", "portUnification=true"), f"{with_tls}\nportUnification=true", with_tls]
    with ensemble(tmp_path, kinds, "# plain") as servers:
        go_through(servers, rounds)
        if kinds == "ooo":  # Apache's servers have other words for it
            refused(servers, 1, tls(tmp_path / "others"), "TLS: self-signed certificate")
            refused(servers, 2, "", "wrong version number")


@pytest.mark.soak_only(
    ci_runs="test_servers_meet_by_tls_and_sasl_and_one_without_the_right_password_stays_out", cases=["ooo"]
)
@pytest.mark.parametrize("kinds", ["ooo", "aoo", "ooa"])
def test_an_ensemble_goes_over_to_sasl_one_server_after_the_other(tmp_path: Path, kinds: str) -> None:
    """First check the passwords that are offered, then offer one, then demand one."""
    need(kinds)
    *switches, login = sasl(tmp_path).splitlines()
    with ensemble(tmp_path, kinds, "# plain", f"-D{login}", FIPS_OFF) as servers:
        go_through(servers, ["\n".join([*switches[:count], login]) for count in (1, 2, 3)])
