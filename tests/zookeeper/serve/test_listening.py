"""A server listens on loopback unless the user has said otherwise. Only a namespace's own addresses are ever opened."""

import logging
import socket
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

import pytest

from consensus_lab.zookeeper.quorum.membership import read_text
from consensus_lab.zookeeper.serve.background import BackgroundServer
from consensus_lab.zookeeper.serve.configuration import listening
from consensus_lab.zookeeper.serve.configuration.config import embedded_config, read_config
from consensus_lab.zookeeper.serve.configuration.listening import hosts_for, hosts_for_clients
from consensus_lab.zookeeper.serve.configuration.settings import PROMETHEUS
from consensus_lab.zookeeper.serve.ensemble.config_files import ConfigFiles
from consensus_lab.zookeeper.serve.layout import create_home, line_of
from tests.own_network import HOSTS, in_own_network
from tests.patience import PATIENCE, until
from tests.site.chapters.printed_examples import says
from tests.zookeeper.ensemble.clients import client

LOOPBACK = ("127.0.0.1", "::1")
EVERYWHERE = ("0.0.0.0",)
DYNAMIC = (
    "initLimit=10",
    "syncLimit=5",
    "standaloneEnabled=false",
    "reconfigEnabled=true",
    "DigestAuthenticationProvider.superDigest=super:lK75jTNcA+U9vtVEw5vB51mj/w4=",
    "admin.enableServer=false",
)


def written(home: Path, sid: int, *lines: str) -> Path:
    create_home(home, sid)
    (home / "zoo.cfg").write_text("\n".join((line_of("dataDir", home / "data"), *lines, "")))
    return home / "zoo.cfg"


@pytest.mark.parametrize(
    ("named", "lines", "expected"),
    [
        (None, [], LOOPBACK),
        (None, ["127.0.0.1", "LocalHost", "::1"], LOOPBACK),
        (None, ["127.0.0.2", "127.0.0.3"], (*LOOPBACK, "127.0.0.2")),
        (None, ["127.0.0.1", "10.0.0.2"], EVERYWHERE),
        (None, ["zk1"], EVERYWHERE),
        (None, ["0.0.0.0"], EVERYWHERE),
        ("localhost", ["10.0.0.1"], LOOPBACK),
        ("127.0.0.1", ["10.0.0.1"], ("127.0.0.1",)),
        ("0.0.0.0", [], EVERYWHERE),
    ],
)
def test_the_addresses_for_clients_follow_from_the_lines_unless_one_is_named(
    monkeypatch: pytest.MonkeyPatch, named: str | None, lines: list[str], expected: tuple[str, ...]
) -> None:
    monkeypatch.setattr(listening, "_has_ipv6_loopback", lambda: True)
    assert hosts_for_clients(named, 2181, lines[:1], lines) == expected


def test_a_machine_without_ipv6_uses_only_ipv4(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(listening, "IPV6_LOOPBACK", "2001:db8::1")  # an address that no machine has
    assert hosts_for(None, 2181) == ("127.0.0.1",)


def test_a_server_without_a_zoo_cfg_names_no_address() -> None:
    settings = embedded_config({}).settings
    assert (settings.client_port_address, settings.admin_address, settings.metrics_address) == (None, None, None)


@pytest.mark.parametrize(
    ("lines", "named"),
    [
        (["server.1=127.0.0.1:1:2;2181"], None),
        (["server.1=127.0.0.1:1:2", "clientPort=2181"], None),
        (["server.1=127.0.0.1:1:2;0.0.0.0:2181"], "0.0.0.0"),
        (["server.1=127.0.0.1:1:2;[::]:2181"], "::"),
        (["server.1=127.0.0.1:1:2;2181", "clientPortAddress=0.0.0.0"], "0.0.0.0"),
        (["server.1=127.0.0.1:1:2", "clientPort=2181", "clientPortAddress=0.0.0.0"], "0.0.0.0"),
    ],
)
def test_only_a_wildcard_of_the_users_counts_after_each_rewrite(
    tmp_path: Path, lines: list[str], named: str | None
) -> None:
    path = written(tmp_path, 1, *DYNAMIC, *lines)
    assert read_config(path).settings.client_port_address == named
    for version, port in (1, 2181), (2, 2191):
        ConfigFiles(path, 1).activate(read_text(f"server.1=127.0.0.1:1:2;{port}\nversion={version}"))
        assert (tmp_path / f"zoo.cfg.dynamic.{version}").read_text().endswith(f";0.0.0.0:{port}")
        settings = read_config(path).settings
        assert (settings.client_port_address, settings.client_port) == (named, port)


@pytest.mark.parametrize(("name", "named"), [("zoo.cfg.dynamic.100000000", None), ("zoo.cfg.dynamic", "0.0.0.0")])
def test_a_wildcard_counts_in_a_dynamic_file_that_no_server_has_written(
    tmp_path: Path, name: str, named: str | None
) -> None:
    (tmp_path / name).write_text("server.1=127.0.0.1:2888:3888:participant;0.0.0.0:2181")
    path = written(tmp_path, 1, *DYNAMIC, line_of("dynamicConfigFile", tmp_path / name))
    assert read_config(path).settings.client_port_address == named


# -- real servers ------------------------------------------------------------------------------------------------------


@contextmanager
def running(config: Path) -> Iterator[BackgroundServer]:
    background = BackgroundServer(read_config(config), None)
    try:
        assert background.failure is None
        until(lambda: background.server.serving)
        yield background
    finally:
        background.stop()


def is_open(host: str, port: int) -> bool:
    try:
        socket.create_connection((host, port), PATIENCE).close()
    except ConnectionError:
        return False
    return True


def reconfigure(port: int, joining: str) -> None:
    with client(port) as zk:
        zk.add_auth("digest", "super:secret")
        zk.reconfig(joining=joining, leaving=None, new_members=None)


@pytest.mark.long
@in_own_network
def test_each_port_is_on_loopback_until_the_key_in_the_log_opens_it(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    caplog.set_level(logging.INFO)
    lines = ["clientPort=2181", f"metricsProvider.className={PROMETHEUS}"]
    keys = {2181: "clientPortAddress", 8080: "admin.serverAddress", 7000: "metricsProvider.httpHost"}
    with running(written(tmp_path, 1, *lines)):
        assert all(is_open(host, port) for host in LOOPBACK for port in keys)
        assert not any(is_open(HOSTS[0], port) for port in keys)
    for port, key in keys.items():
        assert f"127.0.0.1 and ::1, for this machine only; {key}=0.0.0.0 in zoo.cfg opens it to others" in caplog.text
        assert says("server-reference", key)
        with running(written(tmp_path, 1, *lines, f"{key}=0.0.0.0")):
            assert [each for each in keys if is_open(HOSTS[0], each)] == [port]
            assert is_open("::1", port)


@pytest.mark.long
@pytest.mark.parametrize("hosts", [("127.0.0.1",) * 3, HOSTS], ids=["one machine", "three hosts"])
@in_own_network
def test_one_server_grows_to_three_and_is_open_only_if_they_are_apart(tmp_path: Path, hosts: tuple[str, ...]) -> None:
    ports = (2181, 2182, 2183)
    with running(written(tmp_path / "1", 1, "clientPort=2181")), client(2181) as zk:
        zk.create("/alone", b"kept")

    lines: list[str] = []
    with ExitStack() as servers:
        for sid, (host, port) in enumerate(zip(hosts, ports, strict=True), 1):
            lines.append(f"server.{sid}={host}:{2887 + sid}:{3887 + sid};{port}")
            servers.enter_context(running(written(tmp_path / str(sid), sid, *DYNAMIC, *lines)))
            if sid > 1:
                reconfigure(2181, lines[-1])
        until(lambda: "dynamicConfigFile" in (tmp_path / "3" / "zoo.cfg").read_text())
        with client(2183) as zk:
            assert zk.get("/alone")[0] == b"kept"
            assert zk.get("/zookeeper/config")[0].count(b":participant;0.0.0.0:218") == 3
        assert [is_open(HOSTS[0], port) for port in ports] == [hosts == HOSTS] * 3

    restarted = BackgroundServer(read_config(tmp_path / "3" / "zoo.cfg"), None)
    try:
        assert (is_open("::1", 2183), is_open(HOSTS[0], 2183)) == (True, hosts == HOSTS)
    finally:
        restarted.stop()


@pytest.mark.long
@in_own_network
def test_the_client_port_follows_the_members_away_from_loopback_and_back(tmp_path: Path) -> None:
    with running(written(tmp_path, 1, *DYNAMIC, "server.1=127.0.0.1:2888:3888;2181")):
        assert not is_open(HOSTS[0], 2181)
        reconfigure(2181, "server.2=10.0.0.2:2888:3888:observer;2181")
        until(lambda: is_open(HOSTS[0], 2181))
        reconfigure(2181, "server.2=127.0.0.1:2889:3889:observer;2182")
        until(lambda: not is_open(HOSTS[0], 2181) and is_open("127.0.0.1", 2181))
