"""`zk shell` takes zkCli's commands, answers in its words, and leaves the same data, on one server of Apache's.

$ZK_JARS may name a folder with the jars of version 3.9, whose new options are then compared too.
"""

import io
import os
import re
import subprocess
from pathlib import Path

import pytest
from click.testing import CliRunner

from consensus_lab.cli import main
from consensus_lab.zookeeper.shell.commands import COMMANDS
from consensus_lab.zookeeper.shell.shell import BUILT_IN_COMMANDS, NOT_CONNECTED, Shell
from consensus_lab.zookeeper.shell.usage import words_of
from tests.ports import free_ports
from tests.zookeeper.ensemble.clients import need
from tests.zookeeper.ensemble.servers import APACHE, ensemble
from tests.zookeeper.interop.commands import dialogue
from tests.zookeeper.interop.test_java_client import by_thread, client_of, connect
from tests.zookeeper.serve.apache import JARS, apache

pytestmark = pytest.mark.long

SCRIPT = Path(__file__).with_name("zkcli_commands.txt")
NOT_COMPARED = {"tree", "help", "version", "quit", "exit"}
"""Our own additions, and the commands that name or end the program."""
OTHER_JARS = sorted(Path(os.environ["ZK_JARS"]).glob("*.jar")) if "ZK_JARS" in os.environ else []
# With these two libraries, zkCli would print prompts and log lines between its answers.
CLASSES = ":".join(str(jar) for jar in OTHER_JARS if not jar.name.startswith(("jline", "log4j"))) or JARS
HAS_3_9 = any(jar.name.startswith("zookeeper-3.9.") for jar in OTHER_JARS)
NEW_IN_3_9 = (
    *("create /new", "set -b /new aGkA/w==", "get -b /new", "get -x /new"),
    *("addWatch -m PERSISTENT /new", "removewatches -p /new", "set /new 1"),
    *("addWatch -m PERSISTENT_RECURSIVE /new", "removewatches -p /new", "removewatches -r /new", "delete /new"),
)
"""Debian's zkCli lacks these options, so tests/zookeeper/shell/test_shell.py holds their output, too."""
FAILED_DELETEALL = "Failed to delete some node(s) in the subtree!"
SESSIONS = ("create -e /mine", "connect", "stat /mine", "create -e /mine", "close", "ls /", "connect", "stat /mine")


def script() -> list[str]:
    lines = SCRIPT.read_text(encoding="utf-8").splitlines()
    return [line for line in lines if line and not line.startswith("#")]


def reconfigurations(observer: str, members: list[str], members_file: Path) -> list[str]:
    """Commands that add an observer as server 2, and remove it, in each of the ways. They leave the `members`."""
    return [
        f"reconfig -add {observer}",
        "reconfig -v 1 -remove 2",
        "reconfig -s -remove 2",
        f"reconfig -members {','.join([*members, observer])}",
        f"reconfig -file {members_file}",
    ]


def comparable(answers: list[str], events: list[str]) -> list[str]:
    """The answers, and then the events, without what differs between two runs on one server."""
    of_watches = [re.sub(r" zxid: .*", "", event) for event in events if "type:None" not in event]
    lines = [re.sub(r"([cmp](Zxid|time)) = .*", r"\1", line) for line in answers]
    lines = [re.sub(r"^version=\w+", "version", line) for line in lines]  # a configuration's version is a zxid
    return [*lines, *of_watches]


def printed_by_zkcli(port: int, lines: list[str]) -> list[str]:
    with dialogue(*client_of(port, "file.encoding=UTF-8", jars=CLASSES)) as client:
        connect(client)
        client.say(*lines, "create /end")
        printed = client.wait_for("Created /end").partition("path:null")[2]
        # The thread of events may be behind that of commands. This is its last event.
        client.say("close")
        printed += client.wait_for("state:Closed type:None path:null") + "\n"
    printed = re.sub(r"^ zxid: -1", "", printed)  # zkCli 3.9 ends its first event so
    # zkCli leaves out the line break after a refusal of `setAcl -R`.
    printed = re.sub(r"(KeeperErrorCode = NoAuth for /open/b)", r"\1\n", printed)
    return comparable(*by_thread(printed))


def printed_by_our_shell(port: int, lines: list[str]) -> list[str]:
    output = io.StringIO()
    with Shell(f"127.0.0.1:{port}", output) as shell:
        shell.run("delete /end")
        shell.history.clear()
        shell.script([*lines, "create /end"])
    printed = [line for line in output.getvalue().splitlines() if line]
    events = [line for line in printed if line.startswith("WatchedEvent ")]
    return comparable([line for line in printed if line not in events], events)


def test_every_command_reads_as_in_zkcli(tmp_path: Path) -> None:
    properties = ("-Dzookeeper.extendedTypesEnabled=true", "-Dzookeeper.enforceQuota=true")
    lines = [*script(), *NEW_IN_3_9] if HAS_3_9 else script()
    with apache(tmp_path, "forceSync=no", java=properties, jars=CLASSES) as server:
        expected = printed_by_zkcli(server.port, lines)
        assert '{"a":"b"}' in expected
        printed = printed_by_our_shell(server.port, lines)
    # zkCli sometimes misses this failure: its callback wakes the waiting thread before it records the result.
    if FAILED_DELETEALL not in expected:
        printed.remove(FAILED_DELETEALL)  # Our shell must report it all the same, or this raises.
    assert printed.count(FAILED_DELETEALL) <= 1  # only one command of the script can meet that race
    assert "\n".join(printed) == "\n".join(expected)


def test_reconfigurations_and_new_sessions_read_as_in_zkcli(tmp_path: Path) -> None:
    need(APACHE)
    settings = "standaloneEnabled=false\nreconfigEnabled=true"
    with ensemble(tmp_path, APACHE, settings, "-Dzookeeper.skipACL=yes") as servers:
        port = servers.clients[1]
        [dynamic_config] = (tmp_path / "1").glob("zoo.cfg.dynamic.*")
        members = dynamic_config.read_text().split()
        members_file = tmp_path / "members"
        members_file.write_text("\n".join(members))
        quorum_port, election_port, client_port = free_ports(3)
        observer = f"server.2=127.0.0.1:{quorum_port}:{election_port}:observer;127.0.0.1:{client_port}"
        lines = [*reconfigurations(observer, members, members_file), *SESSIONS]

        expected = printed_by_zkcli(port, lines)
        printed = printed_by_our_shell(port, lines)
    assert expected.count("Committed new configuration:") == 4
    assert expected.count("Node does not exist: /mine") == 2
    without_our_advice = "\n".join(printed).replace(NOT_CONNECTED, "Not connected")
    assert without_our_advice == "\n".join(expected)


IN_ARGUMENTS = (
    ("create", "/a", 'it\'s "both"\n C:\\x'),
    ("get", "/a"),
    ("create", "/a"),
    ("nothing",),
)
MORE_IN_ARGUMENTS = (
    ("create", "-c", "/container"),
    ("create", "/b", '"quoted"'),
    ("get", "/b", "true"),
    ("set", "/b", ""),
    ("get", "/b"),
    ("set", "-v", "7", "/b", "x"),
    ("set", "/b", "--", "-5"),
    ("-timeout", "20000", "-waitforconnection", "get", "/b"),
    ("ls", "-R", "/b"),
    ("get", "/missing"),
    ("stat", "/missing"),
    ("listquota", "/b"),
    ("setquota", "-n", "5", "/b"),
    ("getAcl", "/b"),
    ("sync", "/b"),
    ("deleteall", "/b"),
)
ONLY_FROM_ZKCLI = ("Connecting to ", "WATCHER::", "WatchedEvent state:SyncConnected type:None", "SLF4J: ")


def answer_lines(printed: str) -> list[str]:
    """The lines of one stream, without those in which zkCli reports on its connection and its logging."""
    return [line for line in printed.splitlines() if line and not line.startswith(ONLY_FROM_ZKCLI)]


@pytest.mark.soak(in_ci=["some"], covering="a write, a read, a rejected write and an unknown command")
@pytest.mark.parametrize("commands", [IN_ARGUMENTS, MORE_IN_ARGUMENTS], ids=["some", "more"])
def test_a_command_in_the_arguments_has_the_exit_code_and_the_streams_of_zkcli(
    tmp_path: Path, commands: tuple[tuple[str, ...], ...]
) -> None:
    zkcli = ("java", "-XX:TieredStopAtLevel=1", "-cp", CLASSES, "org.apache.zookeeper.ZooKeeperMain")
    with apache(tmp_path, "forceSync=no", jars=CLASSES) as server:
        host = f"127.0.0.1:{server.port}"
        # Each program works below a chroot of its own, which has a place for quotas, as the real root does.
        with Shell(host, io.StringIO()) as shell:
            for root in ("/theirs", "/ours"):
                shell.script([f"create {root}", f"create {root}/zookeeper", f"create {root}/zookeeper/quota"])
        for words in commands:
            # With this option, zkCli's event about its connection cannot land in the middle of an answer.
            command_line = [*zkcli, "-waitforconnection", "-server", f"{host}/theirs", *words]
            theirs = subprocess.run(command_line, stdin=subprocess.DEVNULL, capture_output=True, text=True)
            ours = CliRunner().invoke(main, ["zk", "shell", "-server", f"{host}/ours", *words])
            assert ours.exit_code == theirs.returncode, words
            assert answer_lines(ours.stdout) == answer_lines(theirs.stdout), words
            if words != ("nothing",):  # We word our own message about a malformed command.
                assert answer_lines(ours.stderr) == answer_lines(theirs.stderr), words


def test_the_comparison_has_every_command_and_every_option() -> None:
    used = set()
    lines = [*script(), *NEW_IN_3_9, *SESSIONS, *reconfigurations("observer", ["member"], Path("members"))]
    for name, *words in map(words_of, lines):
        used |= {name, *(f"{name} {word}" for word in words)}
    offered = {usage.partition(" ")[0] for usage in BUILT_IN_COMMANDS} - NOT_COMPARED
    for name in COMMANDS.keys() - NOT_COMPARED:
        offered |= {name, *(f"{name} -{option}" for option in COMMANDS[name].usage.options)}
    assert offered - used == set()
