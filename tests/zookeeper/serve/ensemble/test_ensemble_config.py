"""Which lines of zoo.cfg make a server a member of an ensemble, and what is said where they do not fit."""

from pathlib import Path

import pytest

from consensus_lab.language.bad_input import BadInput
from consensus_lab.zookeeper.serve.configuration.config import Config, read_config
from consensus_lab.zookeeper.serve.ensemble.config import EnsembleConfig

THREE = ("server.1=a:2888:3888", "server.2=b:2888:3888", "server.3=c:2888:3888")
REQUIRED = "quorum.auth.serverRequireSasl=true"
LIMITS = ("initLimit=10", "syncLimit=5")


def config_of(folder: Path, *lines: str, myid: str | None = "2") -> Config:
    if myid is not None:
        (folder / "myid").write_text(myid)
    path = folder / "zoo.cfg"
    path.write_text("\n".join((f"dataDir={folder}", "clientPort=2181", *lines)) + "\n")
    return read_config(path)


def ensemble_of(folder: Path, *lines: str, myid: str | None = "2") -> EnsembleConfig:
    ensemble = config_of(folder, *lines, myid=myid).ensemble
    assert ensemble is not None
    return ensemble


def test_two_voters_are_an_ensemble(tmp_path: Path) -> None:
    ensemble = ensemble_of(tmp_path, *LIMITS, *THREE, myid=" 2\r\n")
    assert (ensemble.sid, ensemble.init_limit, ensemble.sync_limit) == (2, 10, 5)
    assert ensemble.membership.voters == (1, 2, 3)
    assert ensemble.membership.quorum.reached({"n1", "n3"})


def test_one_voter_is_an_ensemble_where_none_may_stand_alone(tmp_path: Path) -> None:
    assert ensemble_of(tmp_path, *LIMITS, "standaloneEnabled=false", THREE[1]).membership.voters == (2,)
    assert config_of(tmp_path, "standaloneEnabled=true", THREE[1]).ensemble is None


def test_the_servers_may_stand_in_a_file_of_their_own(tmp_path: Path) -> None:
    dynamic = tmp_path / "zoo.cfg.dynamic"
    dynamic.write_text("\n".join(f"{line};2181" for line in THREE) + "\nversion=100000000\n")
    config = config_of(tmp_path, *LIMITS, f"dynamicConfigFile={dynamic}")
    assert config.ensemble is not None
    assert config.ensemble.membership.version == 1 << 32


def test_the_name_of_that_file_tells_its_version(tmp_path: Path) -> None:
    dynamic = tmp_path / "zoo.cfg.dynamic.20000001f"
    dynamic.write_text("\n".join(f"{line};2181" for line in THREE))
    assert ensemble_of(tmp_path, *LIMITS, f"dynamicConfigFile={dynamic}").membership.version == 0x20000001F


def test_servers_stand_in_one_of_the_two_files(tmp_path: Path) -> None:
    dynamic = tmp_path / "zoo.cfg.dynamic"
    dynamic.write_text("\n".join(THREE))
    with pytest.raises(BadInput, match=r"server\.1 belongs in the file that dynamicConfigFile names"):
        config_of(tmp_path, *LIMITS, f"dynamicConfigFile={dynamic}", THREE[0])


def test_the_line_of_this_server_may_say_where_its_clients_come(tmp_path: Path) -> None:
    (tmp_path / "myid").write_text("2")
    path = tmp_path / "zoo.cfg"
    lines = [f"{line};[::1]:218{number}" for number, line in enumerate(THREE, 1)]
    path.write_text("\n".join((f"dataDir={tmp_path}", *LIMITS, *lines)))
    settings = read_config(path).settings
    assert (settings.client_port_address, settings.client_port) == ("::1", 2182)


@pytest.mark.parametrize(
    ("written", "read"),
    [
        ("c:2888:3888: Observer ", "c:2888:3888:observer"),
        ("c:+2888:3888|", "c:2888:3888:participant"),
        (":2888:3888;:2181", "localhost:2888:3888:participant;localhost:2181"),
        ("[::1]:2888:3888:observer;2181", "[0:0:0:0:0:0:0:1]:2888:3888:observer;0.0.0.0:2181"),
        ("c:2888:3888|d:2889:3889:observer", "c:2888:3888|d:2889:3889:observer"),
    ],
)
def test_a_server_may_be_written_in_every_form_of_apaches(tmp_path: Path, written: str, read: str) -> None:
    membership = ensemble_of(tmp_path, *LIMITS, *THREE[:2], f"server.03={written}").membership
    assert str(membership.members[3]) == f"server.3={read}"


@pytest.mark.parametrize("content", [b"+2\n", b"02", b"2\nsecond server\n", "\ufeff2\r\n".encode("utf-16-le")])
def test_the_first_line_of_myid_tells_the_number(tmp_path: Path, content: bytes) -> None:
    """The last one is what ``echo 2 > myid`` writes on Windows."""
    ensemble_of(tmp_path, *LIMITS, *THREE)
    (tmp_path / "myid").write_bytes(content)
    assert read_config(tmp_path / "zoo.cfg").ensemble.sid == 2  # type: ignore[union-attr]


def test_a_member_need_not_serve_clients(tmp_path: Path) -> None:
    (tmp_path / "myid").write_text("2")
    (tmp_path / "zoo.cfg").write_text("\n".join((f"dataDir={tmp_path}", *LIMITS, *THREE)))
    assert read_config(tmp_path / "zoo.cfg").settings.client_port is None


def test_a_client_address_may_be_a_name_in_one_place_and_an_address_in_the_other(tmp_path: Path) -> None:
    config = config_of(tmp_path, *LIMITS, *THREE[::2], f"{THREE[1]};localhost:2181", "clientPortAddress=127.0.0.1")
    assert config.settings.client_port_address == "localhost"


def test_weights_are_told_of_the_servers_that_have_one(tmp_path: Path) -> None:
    lines = (*THREE, "server.4=d:2888:3888:observer", "group.1=1:2:3", "weight.2=2")
    text = str(ensemble_of(tmp_path, *LIMITS, *lines).membership)
    assert text.splitlines()[4:] == ["group.1=1:2:3", "weight.1=1", "weight.2=2", "weight.3=1", "version=0"]


def test_the_file_of_the_servers_has_nothing_else(tmp_path: Path) -> None:
    dynamic = tmp_path / "zoo.cfg.dynamic"
    dynamic.write_text("\n".join((*THREE, "tickTime=5")))
    with pytest.raises(BadInput, match=r"dynamic, line 4: tickTime belongs in zoo\.cfg"):
        config_of(tmp_path, *LIMITS, f"dynamicConfigFile={dynamic}")


@pytest.mark.parametrize(("line", "limit"), [("connectToLearnerMasterLimit=3", 3), ("", 0)])
def test_a_learner_may_have_a_limit_of_its_own_to_reach_its_leader(tmp_path: Path, line: str, limit: int) -> None:
    assert ensemble_of(tmp_path, *LIMITS, *THREE, line).connect_limit == limit


@pytest.mark.parametrize(("role", "line"), [("observer", "participant"), ("participant", "observer")])
def test_the_line_of_a_server_counts_more_than_its_peer_type(tmp_path: Path, role: str, line: str) -> None:
    config = config_of(tmp_path, *LIMITS, *THREE[::2], f"{THREE[1]}:{line}", "server.4=d:2888:3888", f"peerType={role}")
    assert config.ensemble is not None
    assert config.ensemble.me.observer == (line == "observer")
    assert any(f"peerType is '{role}', but server.2 is a" in remark for remark in config.remarks)


@pytest.mark.parametrize(
    ("lines", "myid", "sentence"),
    [
        ((*LIMITS, *THREE), None, "myid: this server's number cannot be read"),
        ((*LIMITS, *THREE), "4", "this server is '4', but the configuration lists the servers 1, 2, 3"),
        ((*LIMITS, *THREE), "two", "this server is 'two'"),
        (THREE, "2", "initLimit is not set"),
        (("initLimit=5", *THREE), "2", "syncLimit is not set"),
        ((*LIMITS, THREE[0], "server.2=b:2888"), "2", "line 6: server.2 is 'b:2888'; write HOST:PORT:PORT"),
        ((*LIMITS, *THREE[:2], "server.x=c:1:2"), "2", "the number in server.x"),
        ((*LIMITS, THREE[0], "server.2=b:2888:3888:observer"), "2", "fewer than two servers that vote"),
        ((*LIMITS, *THREE, "group.1=1:2"), "2", "server 3 votes, and is in no group"),
        ((*LIMITS, *THREE, "weight.1=2"), "2", "there are weights and no groups"),
        ((*LIMITS, "standaloneEnabled=false"), "2", "standaloneEnabled is false, and no server.N names a server that"),
        ((*LIMITS, "standaloneEnabled=false", f"{THREE[1]}:observer"), "2", "no server.N names a server that votes"),
        ((*LIMITS, *THREE, "group1=1:2:3"), "2", "group1 has no dot and number, as in group.1=1:2:3"),
        ((*LIMITS, *THREE[::2], f"{THREE[1]};2182"), "2", "line 2: clients are sent elsewhere by server.2=b:2888"),
        ((*LIMITS, *THREE, REQUIRED), "2", "serverRequireSasl is true, and also needs quorum.auth.enableSasl=true"),
        (
            (*LIMITS, *THREE, REQUIRED, "quorum.auth.enableSasl=true"),
            "2",
            "serverRequireSasl is true, and also needs quorum.auth.learnerRequireSasl=true",
        ),
    ],
)
def test_what_does_not_fit_is_told_in_a_sentence(tmp_path: Path, lines, myid, sentence: str) -> None:
    with pytest.raises(BadInput) as told:
        config_of(tmp_path, *lines, myid=myid)
    assert sentence in str(told.value)


@pytest.mark.parametrize("sid", [255, 300])
def test_with_extended_types_the_highest_number_is_254(tmp_path: Path, sid: int) -> None:
    """The ephemeral nodes of server 255 would look like nodes with a time to live, and outlive their sessions."""
    lines = *LIMITS, *THREE, f"server.{sid}=d:2888:3888", "server.254=e:2888:3888"
    assert not ensemble_of(tmp_path, *lines, myid=str(sid)).remarks
    with pytest.raises(BadInput, match=f"myid: this server is {sid}, and with extendedTypesEnabled=true the highest"):
        config_of(tmp_path, *lines, "extendedTypesEnabled=true", myid=str(sid))
    (remark,) = ensemble_of(tmp_path, *lines, "extendedTypesEnabled=true", myid="254").remarks
    assert f"server {sid} cannot start" in remark


def test_numbers_that_share_their_session_ids_get_a_remark(tmp_path: Path) -> None:
    (remark,) = ensemble_of(tmp_path, *LIMITS, *THREE, "server.257=d:2888:3888").remarks
    assert "the servers 1 and 257 may give out the same session ids" in remark


def test_a_server_without_myid_is_told_what_to_write(tmp_path: Path) -> None:
    with pytest.raises(BadInput, match="write this server's number into that file, one of 1, 2, 3"):
        config_of(tmp_path, *LIMITS, *THREE, myid=None)
