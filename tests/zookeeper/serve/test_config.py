"""zoo.cfg means here what it means to Apache's server, and a slip in it is told in a sentence."""

from pathlib import Path

import javaproperties
import pytest
from hypothesis import given
from hypothesis import strategies as st

from consensus_lab.language.bad_input import BadInput
from consensus_lab.zookeeper.serve.configuration import properties
from consensus_lab.zookeeper.serve.configuration.config import Config, embedded_config, read_config
from consensus_lab.zookeeper.serve.configuration.properties import flags, parse_properties
from consensus_lab.zookeeper.serve.configuration.settings import listening_host


def config_of(folder: Path, *lines: str, jvmflags: str = "") -> Config:
    path = folder / "zoo.cfg"
    path.write_text("\n".join(("dataDir=data", "clientPort=2181", *lines)) + "\n")
    return read_config(path, jvmflags)


@pytest.mark.parametrize(
    ("text", "key", "value"),
    [
        ("tickTime=2000", "tickTime", "2000"),
        ("  tickTime : 2000", "tickTime", "2000"),
        ("tickTime 2000", "tickTime", "2000"),
        ("a.b = c=d", "a.b", "c=d"),
        ("long = one, \\\n    two", "long", "one, two"),
        ("path = C:\\\\data", "path", "C:\\data"),
        ("name = caf\\u00e9", "name", "café"),
        ("sp\\ ace = x", "sp ace", "x"),
        ("empty", "empty", ""),
        ("tab = a\\tb", "tab", "a\tb"),
    ],
)
def test_a_line_reads_as_in_a_properties_file_of_java(text: str, key: str, value: str) -> None:
    (found,) = parse_properties(text, "zoo.cfg")
    assert (found.key, found.value) == (key, value)


PIECES = [*"ab=: \t#!tné\x85", "\n", "\r", "\r\n", "\\\\", "a\\\n", "\\=", "\\ ", "\\t", "\\u00e9", "\\ud83d\\udc18"]
"""No line consists of one backslash. The two parsers differ on such a line."""


@given(st.lists(st.sampled_from(PIECES)).map("".join))
def test_any_text_reads_as_another_parser_reads_it(text: str) -> None:
    pairs = javaproperties.loads(text, object_pairs_hook=list)
    expected = [(properties.trimmed(key), properties.trimmed(value)) for key, value in pairs]
    assert [(found.key, found.value) for found in parse_properties(text, "zoo.cfg")] == expected


def test_comments_and_blank_lines_count_as_lines_only() -> None:
    (found,) = parse_properties("# one\n\n! three\r\ntickTime=1\n", "zoo.cfg")
    assert found.where == "zoo.cfg, line 4"


def test_defaults_are_those_of_apache(tmp_path: Path) -> None:
    settings = config_of(tmp_path).settings
    assert (settings.tick_time, settings.timeouts) == (3000, (6000, 60_000))
    assert (settings.max_client_cnxns, settings.snap_count, settings.prealloc_kb) == (60, 100_000, 65_536)
    assert settings.log_dir == settings.snapshot_dir == Path("data/version-2")


def test_an_unknown_key_becomes_a_system_property_as_with_apache(tmp_path: Path) -> None:
    config = config_of(tmp_path, "snapCount=7", "no.such.key=x")
    assert config.settings.snap_count == 7
    assert config.properties["zookeeper.snapCount"] == "7"
    assert config.properties["zookeeper.no.such.key"] == "x"
    assert config.strangers == (f"no.such.key ({tmp_path / 'zoo.cfg'}, line 4)",)
    (prefixed,) = config_of(tmp_path, "zookeeper.snapCount=9").strangers
    assert prefixed.endswith("in zoo.cfg it is written without the prefix zookeeper.)")
    (slip,) = config_of(tmp_path, "ticktime=9").strangers
    assert slip.endswith("line 3; did you mean tickTime?)")


def typed_config(folder: Path, line: str, encoding: str) -> Config:
    path = folder / "zoo.cfg"
    path.write_text(f"dataDir=data\nclientPort=2181\n{line}\n", encoding)
    return read_config(path)


@pytest.mark.parametrize("encoding", ["utf-8", "utf-16"])
class TestSignsOfWordProcessorsAndInputMethods:
    @pytest.mark.parametrize("line", ["dataDir=“/data”", "dataLogDir=‘log’", "dataDir ＝ /data", "dataDir=～/data"])
    def test_a_path_with_them_gets_a_remark(self, tmp_path: Path, line: str, encoding: str) -> None:
        (remark,) = typed_config(tmp_path, line, encoding).remarks
        assert "is used exactly as written" in remark

    @pytest.mark.parametrize("key", ["clientPortAddress", "ssl.keyStore.password"])
    def test_an_ignored_line_is_explained_without_its_value(self, tmp_path: Path, key: str, encoding: str) -> None:
        (ignored,) = typed_config(tmp_path, f"{key}＝127.0.0.1", encoding).strangers
        assert ignored == f"{key} ({tmp_path / 'zoo.cfg'}, line 3; write = instead of the full-width ＝)"

    @pytest.mark.parametrize(
        ("line", "message"),
        [
            ("tickTime=“20”", "is '“20”'; .* without quotation marks"),
            ("tickTime ： 20", "is '： 20'; .* write : instead"),
        ],
    )
    def test_a_refused_value_is_quoted_as_typed(self, tmp_path: Path, line: str, message: str, encoding: str) -> None:
        with pytest.raises(BadInput, match=message):
            typed_config(tmp_path, line, encoding)


def test_an_ignored_line_that_is_not_utf8_is_explained_without_its_value(tmp_path: Path) -> None:
    (ignored,) = typed_config(tmp_path, "ssl.keyStore.password＝secret", "gbk").strangers
    assert ignored.startswith(f"ssl.keyStore.password ({tmp_path / 'zoo.cfg'}, line 3; the line is not valid UTF-8")
    assert "secret" not in ignored


def test_a_refused_value_that_is_not_utf8_is_explained(tmp_path: Path) -> None:
    with pytest.raises(BadInput, match=r"line 3: tickTime is .* save the file with the UTF-8 encoding"):
        typed_config(tmp_path, "tickTime=“20”", "gbk")


def test_a_comment_and_a_password_may_have_any_bytes_as_in_java(tmp_path: Path) -> None:
    config = typed_config(tmp_path, "# für José\nssl.keyStore.password=grüß", "latin-1")
    assert config.properties["zookeeper.ssl.keyStore.password"] == "grüß"


@pytest.mark.parametrize("key", ["dataDir", "dataLogDir"])
@pytest.mark.parametrize(
    ("written", "encoding", "read_by_java"),
    [("数据", "gbk", "Êý¾Ý"), ("josé", "cp1252", "josé"), (r"é\u00e9", "utf-8", "Ã©é")],
)
def test_a_folder_that_is_not_in_utf8_is_refused_unless_it_exists(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, key: str, written: str, encoding: str, read_by_java: str
) -> None:
    monkeypatch.chdir(tmp_path)
    with pytest.raises(BadInput, match=f"line 3: {key} .* save the file with the UTF-8 encoding"):
        typed_config(tmp_path, f"{key}={written}", encoding)
    Path(read_by_java).mkdir()
    settings = typed_config(tmp_path, f"{key}={written}", encoding).settings
    assert Path(read_by_java) in (settings.data_dir, settings.data_log_dir)


def test_a_new_folder_may_be_written_with_escapes(tmp_path: Path) -> None:
    """That is how `zk ensemble` and the fixtures write the path of a user called José."""
    assert config_of(tmp_path, r"dataDir=/jos\u00e9").settings.data_dir == Path("/josé")


def test_every_setting_without_effect_is_named(tmp_path: Path) -> None:
    flags = "-Dzookeeper.commitLogCount=9 -Dzookeeper.snapCount=9 -Dfile.encoding=UTF-8 -Dzookeeper.superUser=bob"
    config = config_of(tmp_path, "syncEnabled=false", "initLimit=5", "request_throttle_stall_time=9", jvmflags=flags)
    assert [told.partition(" ")[0] for told in config.strangers] == [
        "zookeeper.commitLogCount",
        "syncEnabled",
        "request_throttle_stall_time",
    ]


def test_an_empty_address_is_loopback_as_to_java(tmp_path: Path) -> None:
    assert config_of(tmp_path, "clientPortAddress=").settings.client_port_address == "127.0.0.1"


def test_a_system_property_is_taken_from_jvmflags_and_the_file_wins(tmp_path: Path) -> None:
    told = "-Xmx1g -Dzookeeper.snapCount=9 -Dreadonlymode.enabled=true"
    assert config_of(tmp_path, jvmflags=told).settings.snap_count == 9
    assert config_of(tmp_path, jvmflags=told).settings.read_only_mode
    assert config_of(tmp_path, "snapCount=7", jvmflags=told).settings.snap_count == 7


def test_a_property_of_two_names_is_taken_by_either_and_the_newer_name_counts(tmp_path: Path) -> None:
    older, newer = "-Dfsync.warningthresholdms=7", "-Dzookeeper.fsync.warningthresholdms=8"
    assert config_of(tmp_path, jvmflags=older).settings.fsync_warning == 7
    assert config_of(tmp_path, jvmflags=f"{newer} {older}").settings.fsync_warning == 8


def test_jvm_settings_of_apache_are_also_read_from_the_file(tmp_path: Path) -> None:
    lines = ("readonlymode.enabled=true", "znode.container.checkIntervalMs=5", "java.security.auth.login.config=/j")
    settings = config_of(tmp_path, *lines).settings
    assert (settings.read_only_mode, settings.container_interval, settings.jaas_file) == (True, 5, Path("/j"))


@pytest.mark.parametrize(
    ("line", "sentence"),
    [
        ("tickTime=fast", "line 3: tickTime is 'fast'; allowed: a whole number of at least 1"),
        ("clientPort=70000", "line 3: clientPort is '70000'; allowed: a whole number from 0 to 65535"),
        ("minSessionTimeout=-7", "line 3: minSessionTimeout is '-7'; allowed: a whole number of at least -1"),
        ('tickTime="2000"', "allowed: a whole number of at least 1; write it without quotation marks"),
        ("dynamicConfigFile=", "line 3: dynamicConfigFile is empty; it names a file"),
        ("electionAlg=1", "line 3: electionAlg is '1'; allowed: 3, the only election algorithm"),
        ("syncEnabled=yes", "line 3: syncEnabled is 'yes'; allowed: true or false"),
        ("tickTime=2000 # two seconds", "allowed: a whole number of at least 1; write comments on their own lines"),
        ("metricsProvider.className=com.example.Mine", "allowed: org.apache.zookeeper.metrics.impl.DefaultMetrics"),
        ("DigestAuthenticationProvider.digestAlg=MD4", "allowed: a hash function such as SHA1, SHA-256 or SHA3-256"),
        ("server.one=a:2888:3888", "line 3: server.one has no number; write it after the dot, as in server.1"),
        ("dynamicConfigFile=/nowhere", "line 3: dynamicConfigFile names /nowhere: the configuration cannot be read"),
        ("autopurge.purgeInterval=often", "allowed: a number of hours, or a time such as 90m or 12h"),
        ("minSessionTimeout=9\nmaxSessionTimeout=8", "line 3: minSessionTimeout (9 ms) must not be larger"),
        ("secureClientPortAddress=::1", "line 3: secureClientPortAddress is set but secureClientPort is not"),
    ],
)
def test_a_wrong_value_is_reported_with_its_line_and_the_allowed_values(
    tmp_path: Path, line: str, sentence: str
) -> None:
    with pytest.raises(BadInput) as told:
        config_of(tmp_path, line)
    assert str(tmp_path / "zoo.cfg") in str(told.value)
    assert sentence in str(told.value)


@pytest.mark.parametrize(
    ("line", "field", "value"),
    [
        ("skipACL=YES", "skip_acl", False),  # only the exact word switches lists of rights off
        ("skipACL=yes", "skip_acl", True),
        ("forceSync=NO", "force_sync", True),  # and only the exact word switches fsync off
        ("forceSync=false", "force_sync", True),
        ("forceSync=no", "force_sync", False),
        ("audit.enable=yes", "audit", False),
        ("digest.enabled=yes", "digest_enabled", False),  # a flag is true or not, whatever its default
        ("snapCount=abc", "snap_count", 100_000),
        ("globalOutstandingLimit=0", "outstanding_limit", 1000),
        ("jute.maxbuffer=-1", "max_buffer", 0xFFFFF),
        ("snapshot.compression.method=zstd", "snapshot_compression", ""),
        ("DigestAuthenticationProvider.digestAlg=SHA3-256", "digest_algorithm", "sha3_256"),
        ("DigestAuthenticationProvider.digestAlg=SHA-512/256", "digest_algorithm", "sha512_256"),
    ],
)
def test_a_system_property_means_what_it_means_to_apaches_server(
    tmp_path: Path, line: str, field: str, value: object
) -> None:
    assert getattr(config_of(tmp_path, line).settings, field) == value


def test_a_wrong_value_that_counts_as_the_default_is_remarked_on(tmp_path: Path) -> None:
    (remark,) = config_of(tmp_path, "forceSync=NO").remarks
    assert remark.endswith("line 3: forceSync is 'NO'; allowed: yes or no; the server uses true")
    assert config_of(tmp_path, "forceSync=no", "skipACL=yes").remarks == ()


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_a_byte_order_mark_is_no_part_of_the_first_key(tmp_path: Path, encoding: str) -> None:
    path = tmp_path / "zoo.cfg"
    path.write_text("dataDir=data\r\nclientPort=2181\r\n", encoding=encoding)
    assert read_config(path).settings.data_dir == Path("data")


def test_a_path_with_accents_is_read_as_utf8_unless_only_apaches_folder_exists(tmp_path: Path, monkeypatch) -> None:
    monkeypatch.chdir(tmp_path)  # The whole path may have accents of its own.
    path = tmp_path / "zoo.cfg"
    path.write_text("dataDir=/voilà \nclientPort=2181\n", encoding="utf-8")
    assert read_config(path).settings.data_dir == Path("/voilà")
    path.write_text("dataDir=josé\nclientPort=2181\n", encoding="utf-8")
    assert read_config(path).settings.data_dir.absolute() == tmp_path / "josé"
    (tmp_path / "josÃ©").mkdir()
    assert read_config(path).settings.data_dir.absolute() == tmp_path / "josÃ©"
    (tmp_path / "josé").mkdir()
    assert read_config(path).settings.data_dir.absolute() == tmp_path / "josé"


@pytest.mark.parametrize("value", ["~/zk", '"/var/zk"', "/var/zk # data"])
def test_a_path_is_taken_letter_by_letter_and_the_remark_names_the_folder(tmp_path: Path, value: str) -> None:
    config = config_of(tmp_path, f"dataDir={value}")
    assert config.settings.data_dir == Path(value)
    assert config.remarks[0].endswith(f"the folder is {Path(value).absolute()}")


def test_one_server_line_makes_no_ensemble(tmp_path: Path) -> None:
    config = config_of(tmp_path, "server.1=a:2888:3888")
    assert config.settings.client_port == 2181
    assert config.ensemble is None
    for wrong in ("a", "a:2888", "a:b:3888"):
        with pytest.raises(BadInput, match=r"line 3: server\.1 is .*; write HOST:PORT:PORT\[:participant\|observer\]"):
            config_of(tmp_path, f"server.1={wrong}")
    with pytest.raises(BadInput, match=r"line 3: server\.1 is an observer, and there is no other server to follow"):
        config_of(tmp_path, "server.1=a:2888:3888:observer")


@pytest.mark.parametrize(
    ("told", "address", "port"),
    [("2182", None, 2182), ("b:2182", "b", 2182), ("[::1]:2182;2183", "::1", 2182), (":2182", "localhost", 2182)],
)
def test_the_line_of_the_only_server_may_contain_the_client_port(
    tmp_path: Path, told: str, address: str | None, port: int
) -> None:
    """As in the zoo.cfg of the official container image, and in any that Apache's server has rewritten."""
    path = tmp_path / "zoo.cfg"
    path.write_text(f"dataDir=/d\nserver.1=a:2888:3888;{told}\n")
    settings = read_config(path).settings
    assert (settings.client_port_address, settings.client_port) == (address, port)
    (tmp_path / "dynamic").write_text(f"server.1=a:2888:3888:participant;{told}\n")
    path.write_text(f"dataDir=/d\ndynamicConfigFile={tmp_path / 'dynamic'}\n")
    settings = read_config(path).settings
    assert (settings.client_port_address, settings.client_port) == (address, port)
    path.write_text("dataDir=/d\nserver.1=a:2888:3888;here\n")
    with pytest.raises(BadInput, match=r"line 2: server\.1 is 'a:2888:3888;here'; write HOST:PORT:PORT"):
        read_config(path)


@pytest.mark.parametrize("written", ["/etc/j.conf", "=/etc/j.conf", "file:/etc/j.conf", "file:///etc/j.conf"])
def test_a_jaas_file_is_named_as_to_java(tmp_path: Path, written: str) -> None:
    config = config_of(tmp_path, jvmflags=f"-Djava.security.auth.login.config={written}")
    assert config.settings.jaas_file == Path("/etc/j.conf")


@pytest.mark.parametrize(("address", "host"), [("::", None), ("0.0.0.0", None), ("[::1]", "::1"), ("a", "a")])
def test_an_address_is_written_as_java_reads_it(tmp_path: Path, address: str, host: str | None) -> None:
    assert listening_host(config_of(tmp_path, f"clientPortAddress={address}").settings.client_port_address) == host


def test_port_0_means_no_port_unless_it_has_an_address(tmp_path: Path) -> None:
    """Apache takes it for one that is not set, and refuses an address without a port."""
    settings = config_of(tmp_path, "secureClientPort=0").settings
    assert (settings.client_port, settings.secure_client_port) == (2181, None)
    settings = config_of(tmp_path, "clientPort=0", "secureClientPort=0", "secureClientPortAddress=127.0.0.1").settings
    assert (settings.client_port, settings.secure_client_port) == (None, 0)
    with pytest.raises(BadInput, match="neither clientPort nor secureClientPort is set"):
        config_of(tmp_path, "clientPort=0")


def test_a_file_without_a_data_directory_is_refused(tmp_path: Path) -> None:
    (tmp_path / "zoo.cfg").write_text("clientPort=2181\ndatadir=/var/zk\n")
    with pytest.raises(BadInput, match=r"dataDir is not set.*without effect: datadir .*line 2; did you mean dataDir"):
        read_config(tmp_path / "zoo.cfg")


def test_blanks_from_a_web_page_are_blanks(tmp_path: Path) -> None:
    settings = config_of(tmp_path, "tickTime=\u00a02000\u00a0", "4lw.commands.whitelist=stat,\u00a0ruok").settings
    assert (settings.tick_time, settings.four_letter_words) == (2000, ("stat", "ruok"))


def test_a_missing_file_is_reported(tmp_path: Path) -> None:
    with pytest.raises(BadInput, match=r"zoo\.cfg: the configuration cannot be read: No such file"):
        read_config(tmp_path / "zoo.cfg")


def test_a_binary_file_is_reported(tmp_path: Path) -> None:
    (tmp_path / "zoo.cfg").write_bytes(b"PK\0\3\4")
    with pytest.raises(BadInput, match=r"zoo\.cfg, line 1: the configuration cannot be read: byte 0x00 is not text"):
        read_config(tmp_path / "zoo.cfg")


def test_a_file_in_utf16_that_is_cut_off_is_reported(tmp_path: Path) -> None:
    (tmp_path / "zoo.cfg").write_bytes("dataDir=/a\nclientPort=2181".encode("utf-16")[:-1])
    with pytest.raises(BadInput, match=r"zoo\.cfg: line 2 .* save the file with the UTF-8 encoding"):
        read_config(tmp_path / "zoo.cfg")


def test_numbers_may_be_hexadecimal_and_a_negative_limit_means_none(tmp_path: Path) -> None:
    settings = config_of(tmp_path, "jute.maxbuffer=0xfffff", "maxClientCnxns=-1", "autopurge.purgeInterval=-1").settings
    assert (settings.max_buffer, settings.max_client_cnxns, settings.purge_interval) == (0xFFFFF, -1, 0)


@pytest.mark.parametrize(("text", "hours"), [("1", 1), ("90m", 1.5), ("2h", 2), ("1d", 24)])
def test_a_bare_purge_interval_counts_hours(tmp_path: Path, text: str, hours: float) -> None:
    assert config_of(tmp_path, f"autopurge.purgeInterval={text}").settings.purge_interval == hours * 3_600_000


def test_without_a_file_it_serves_loopback_from_the_state_folder() -> None:
    settings = embedded_config({"XDG_STATE_HOME": "/s"}).settings
    assert (settings.client_port_address, settings.client_port) == (None, 2181)
    assert settings.data_dir == Path("/s/consensus-lab/zookeeper")
    assert embedded_config({"HOME": "/h"}).settings.data_dir == Path("/h/.local/state/consensus-lab/zookeeper")


def test_only_the_properties_of_jvmflags_are_read() -> None:
    assert [(p.key, p.value) for p in flags("-Xmx1g -Da=b -Dc '-Dd=e f'")] == [("a", "b"), ("c", ""), ("d", "e f")]


@pytest.mark.parametrize("written", ["C:\\users\\tom\\", r"C:\\users\\tom\\", r"C:\u005cusers\u005ctom\u005c"])
def test_on_windows_a_path_may_have_single_backslashes(monkeypatch: pytest.MonkeyPatch, written: str) -> None:
    monkeypatch.setattr(properties, "WINDOWS", True)
    read = parse_properties(f"dataDir = {written}\r\nclientPort=1\r\n", "zoo.cfg") + flags(r'-Da=C:\t "-Db=C:\a b"')
    assert [each.value for each in read] == ["C:\\users\\tom\\", "1", r"C:\t", r"C:\a b"]
