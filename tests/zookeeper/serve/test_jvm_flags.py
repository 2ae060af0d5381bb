"""The flags for the JVM are found where Apache's start script finds them."""

from pathlib import Path

import pytest

from consensus_lab.language.bad_input import BadInput
from consensus_lab.zookeeper.serve.configuration.config import read_config
from consensus_lab.zookeeper.serve.configuration.core_settings import core_settings
from consensus_lab.zookeeper.serve.configuration.jvm_flags import jvm_flags


def flags(folder: Path, text: str = "", **environment: str) -> str:
    (folder / "java.env").write_text(text)
    return jvm_flags(environment, folder / "zoo.cfg")


def test_both_variables_count_and_jvmflags_wins() -> None:
    assert jvm_flags({"JVMFLAGS": "-Da=2", "SERVER_JVMFLAGS": "-Da=1"}, None) == "-Da=1 -Da=2"


@pytest.mark.parametrize(
    "text",
    [
        'export SERVER_JVMFLAGS="-Da=1 $SERVER_JVMFLAGS"',
        "# flags\nJVMFLAGS='-Da=1 -Db=2'  # two\n",
        'MORE="-Db=2"\nJVMFLAGS="-Da=1 ${MORE}"',
        'JVMFLAGS="-Da=1 \\\n -Db=2"',
        'umask 077\nJVMFLAGS="${NONE:--Da=1}"\r\n',
    ],
)
def test_java_env_is_read_as_assignments(tmp_path: Path, text: str) -> None:
    found = flags(tmp_path, text, SERVER_JVMFLAGS="-Db=2").split()
    assert {"-Da=1", "-Db=2"} <= set(found)


def test_java_env_may_be_in_utf_16(tmp_path: Path) -> None:
    (tmp_path / "java.env").write_text("JVMFLAGS=-Da=1\r\n", encoding="utf-16")
    assert jvm_flags({}, tmp_path / "zoo.cfg") == "-Da=1"
    (tmp_path / "java.env").write_bytes("JVMFLAGS=-Da=1\r\n".encode("utf-16")[:-1])
    with pytest.raises(BadInput, match=r"java\.env: line 2 .* save the file with the UTF-8 encoding"):
        jvm_flags({}, tmp_path / "zoo.cfg")


def test_the_flags_of_debians_package_count_where_it_reads_them(tmp_path: Path) -> None:
    (tmp_path / "environment").write_text('ZOOCFGDIR=/etc/zookeeper/conf\nJAVA_OPTS="-Da=1 -Xmx1g"\nJVMFLAGS=-Dc=3\n')
    assert flags(tmp_path, "JVMFLAGS=-Da=2", JAVA_OPTS="-Db=1") == "-Da=1 -Xmx1g -Da=2"


@pytest.mark.parametrize("text", ['if true; then JVMFLAGS="-Da=1"; fi', "JVMFLAGS=$(cat flags)", 'JVMFLAGS="-Da'])
def test_flags_that_only_a_shell_could_work_out_are_refused(tmp_path: Path, text: str) -> None:
    with pytest.raises(BadInput, match=r"java\.env, line 1: only assignments are read"):
        flags(tmp_path, text)


def test_a_folder_for_configurations_may_be_elsewhere(tmp_path: Path) -> None:
    (tmp_path / "java.env").write_text("JVMFLAGS=-Da=1")
    assert jvm_flags({"ZOOCFGDIR": str(tmp_path)}, Path("zoo.cfg")) == "-Da=1"


def test_the_server_creates_no_folders_if_that_is_forbidden(tmp_path: Path) -> None:
    (tmp_path / "zoo.cfg").write_text("dataDir=data\nclientPort=2181\n")
    told = jvm_flags({"ZOO_DATADIR_AUTOCREATE_DISABLE": "1"}, tmp_path / "zoo.cfg")
    assert not read_config(tmp_path / "zoo.cfg", told).settings.autocreate_data_dir


def test_a_flag_beside_the_configuration_closes_the_server(tmp_path: Path) -> None:
    sasl = "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider"
    (tmp_path / "zoo.cfg").write_text(f"dataDir=data\nclientPort=2181\n{sasl}\n")
    told = flags(tmp_path, 'SERVER_JVMFLAGS="-Dzookeeper.sessionRequireClientSASLAuth=true"')
    assert core_settings(read_config(tmp_path / "zoo.cfg", told)).enforced_schemes == {"sasl"}
