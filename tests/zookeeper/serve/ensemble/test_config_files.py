"""zoo.cfg and its dynamic files, as a change of the ensemble leaves them, and a start finds them."""

from pathlib import Path

import pytest

from consensus_lab.language.bad_input import BadInput
from consensus_lab.zookeeper.quorum.membership import read_membership
from consensus_lab.zookeeper.serve.configuration.config import read_config
from consensus_lab.zookeeper.serve.ensemble.config_files import ConfigFiles

SERVERS = [(f"server.{sid}", f"10.0.0.{sid}:2888:3888;2181") for sid in (1, 2, 3)]


def prepared(folder: Path) -> Path:
    (folder / "myid").write_text("2")
    path = folder / "zoo.cfg"
    servers = "\n".join(f"{key} = {value}" for key, value in SERVERS)
    lines = (f"dataDir={folder}", "initLimit=5", "syncLimit=2", "clientPort=2181", "reconfigEnabled=true", "# mine")
    path.write_text("\n".join(lines) + f"\nclientPortListenBacklog=7\n{servers}\npeerType=participant")
    return path


def test_an_active_configuration_is_found_at_the_next_start(tmp_path: Path) -> None:
    path = prepared(tmp_path)
    before = path.read_text()
    files = ConfigFiles(path, 2)
    active = read_membership([*SERVERS[1:], ("version", "20000001f")])
    files.propose(active)
    files.activate(active)
    assert (tmp_path / "zoo.cfg.dynamic.20000001f").read_text().splitlines() == [
        "server.2=10.0.0.2:2888:3888:participant;0.0.0.0:2181",
        "server.3=10.0.0.3:2888:3888:participant;0.0.0.0:2181",
    ]
    kept = path.read_text()
    assert "# mine\nclientPortListenBacklog=7\ndynamicConfigFile=" in kept
    assert "server.1" not in kept
    assert (tmp_path / "zoo.cfg.bak").read_text() == before
    config = read_config(path)
    assert config.ensemble is not None
    assert (config.ensemble.membership, config.ensemble.proposed) == (active, None)
    assert config.settings.client_port == 2181


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_a_configuration_may_be_saved_in_any_way_and_lie_anywhere(tmp_path: Path, encoding: str) -> None:
    folder = tmp_path / "josé 数据 🐘"
    folder.mkdir()
    path = prepared(folder)
    text = path.read_text().replace("# mine", "# mine \\").replace("\n", "\r\n")
    path.write_bytes(text.encode(encoding))
    ConfigFiles(path, 2).activate(read_membership([*SERVERS[1:], ("version", "20000001f")]))
    assert (folder / "zoo.cfg.bak").read_bytes() == text.encode(encoding)
    config = read_config(path)
    assert config.ensemble is not None
    assert config.ensemble.membership.voters == (2, 3)


def test_no_letter_is_taken_for_the_end_of_a_line(tmp_path: Path) -> None:
    """In UTF-8, both of these letters have the byte 0x85, which is a line end for `str.splitlines`."""
    path = prepared(tmp_path)
    line = "dataLogDir=/Åsa/全部\n".encode()
    path.write_bytes(line + path.read_bytes())
    ConfigFiles(path, 2).activate(read_membership([*SERVERS, ("version", "20000001f")]))
    assert path.read_bytes().startswith(line)
    assert read_config(path).settings.data_log_dir == Path("/Åsa/全部")


def test_a_server_that_was_removed_starts_again_with_its_own_line(tmp_path: Path) -> None:
    """As Apache's does."""
    path = prepared(tmp_path)
    files = ConfigFiles(path, 2)
    files.activate(read_membership([*SERVERS, ("version", "200000020")]))
    files.activate(read_membership([*SERVERS[::2], ("version", "200000021")]))
    with pytest.raises(BadInput, match="the configuration lists the servers 1, 3; if it was removed"):
        read_config(path)
    dynamic = tmp_path / "zoo.cfg.dynamic.200000021"
    dynamic.write_text(f"{dynamic.read_text()}\n{'='.join(SERVERS[1])}\n")
    ensemble = read_config(path).ensemble
    assert ensemble is not None
    assert sorted(ensemble.membership.members) == [1, 2, 3]


def test_a_server_that_waits_to_be_added_can_start_again(tmp_path: Path) -> None:
    path = prepared(tmp_path)
    without = read_membership([*SERVERS[::2], ("version", "200000021")])
    ConfigFiles(path, 2).activate(without)
    ensemble = read_config(path).ensemble
    assert ensemble is not None
    assert (ensemble.membership.version, ensemble.proposed) == (0, without)


def test_a_proposed_configuration_is_not_forgotten(tmp_path: Path) -> None:
    path = prepared(tmp_path)
    proposed = read_membership([*SERVERS, ("server.4", "10.0.0.4:1:2:observer;3"), ("version", "200000020")])
    ConfigFiles(path, 2).propose(proposed)
    ensemble = read_config(path).ensemble
    assert ensemble is not None
    assert (ensemble.membership.version, ensemble.proposed) == (0, proposed)


def test_a_later_proposal_outlives_the_configuration_that_becomes_active(tmp_path: Path) -> None:
    """A server that is brought up to date may hear of the later one first. It needs the quorums of both."""
    path = prepared(tmp_path)
    active, later = (read_membership([*SERVERS, ("version", version)]) for version in ("200000020", "200000021"))
    files = ConfigFiles(path, 2)
    files.propose(later)
    files.activate(active)
    ensemble = read_config(path).ensemble
    assert ensemble is not None
    assert (ensemble.membership, ensemble.proposed) == (active, later)
