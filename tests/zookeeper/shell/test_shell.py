"""The shell's own commands, and what it says where a command cannot be run."""

import asyncio
import io
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path
from unittest.mock import AsyncMock, Mock

import pytest
from prompt_toolkit.completion import CompleteEvent
from prompt_toolkit.document import Document

from consensus_lab.language.bad_input import BadInput
from consensus_lab.zookeeper.client import ConnectionLoss, KeeperState
from consensus_lab.zookeeper.connect import NoServer
from consensus_lab.zookeeper.shell.commands import COMMANDS
from consensus_lab.zookeeper.shell.prompt import ShellCompleter
from consensus_lab.zookeeper.shell.shell import Shell
from consensus_lab.zookeeper.testing import server
from tests.patience import until
from tests.zookeeper.serve.apache import reserved_port
from tests.zookeeper.serve.serving import serving


class Told(Shell):
    """A shell whose output a test reads."""

    def __init__(self, servers: str) -> None:
        self.output = io.StringIO()
        super().__init__(servers, self.output)

    def say(self, *lines: str) -> str:
        """What these commands print."""
        self.output.seek(0)
        self.output.truncate()
        self.script(lines)
        return self.output.getvalue()


@pytest.fixture(scope="module")
def shell(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Told]:
    with serving(tmp_path_factory.mktemp("shell")) as server, Told(f"127.0.0.1:{server.port}") as opened:
        yield opened


def test_a_tree_shows_names_versions_and_data_as_they_are(shell: Told) -> None:
    drawn = shell.say("create /t '[bold]'", "create /t/a[b] é", "set /t/a[b] ü", "tree /t")
    assert drawn.splitlines()[2:] == ["t  v0  [bold]", "└── a[b]  v1  ü"]


@pytest.mark.parametrize(
    ("line", "told"),
    [
        ("nothing", "Command not found: 'nothing'"),
        ("get", "get [-s] [-w] [-b] [-x] path"),
        ("set /a two words", "set [-s] [-v version] [-b] path data"),
        ("set -b /a a", "-b takes data in base64"),
        ("set -b /a é", "-b takes data in base64"),
        ("setquota -n 5 /", "the root cannot have a quota"),
        ("set -v", "-v needs its version"),
        ("set -v one /a x", "-v takes a whole number, not 'one'"),
        ("get 'open", "No closing quotation"),
        ("get a", "'a' cannot be a node's path"),
        ("create /a x nobody", "does not have the form scheme:id:perm"),
        ("create /a “host one”", "'“host one”' is in curly quotes"),
        ("set /a \u2018one two three\u2019", "is in curly quotes"),
        ("get “/a”", "'“/a”' is in curly quotes"),
        ("set -v one /a “x”", "-v takes a whole number"),
        ("setAcl /a world:anyone:rxy", "'world:anyone:rxy' has an unknown permission, 'x': use c (create), d"),
        ("ls /app/", "'/app/' cannot be a node's path: leave out the slash at its end"),
        ("create -e -t 5 /a", "-t cannot be combined with -e"),
        ("addWatch -m TWICE /a", "not 'TWICE'"),
        ("redo 99", "'history' lists them"),
        ("setquota /a", "name a limit"),
        ("reconfig", "name the change: -add SERVERS"),
        ("reconfig -remove 1 -v now", "-v takes the version that `config` shows, such as 100000003, not 'now'"),
        ("reconfig -remove 1 -members server.2=a:1:2;3", "-members and -file name all servers"),
        ("reconfig -file /nowhere", "/nowhere: No such file"),
    ],
)
def test_an_invalid_command_is_reported_in_a_sentence(shell: Told, line: str, told: str) -> None:
    shell.failed = False
    assert told in shell.say(line)
    assert shell.failed


@pytest.mark.parametrize(
    ("line", "needs_quotes"),
    [
        ('set /j {"a": 2}', True),
        ('create /j {"a": 2}', True),
        ("create /j one two three", True),
        ("create /j one world:anyone:x", False),
        ("set -v one /j x", False),
        ("set /j", False),
        ("sync /j /k", False),
    ],
)
def test_only_a_person_is_told_that_data_with_spaces_needs_quotes(
    shell: Told, monkeypatch: pytest.MonkeyPatch, line: str, needs_quotes: bool
) -> None:
    for_a_script = shell.say(line)
    monkeypatch.setattr(shell, "is_interactive", True)
    hint = "Data with spaces needs quotes, as in: 'two words'\n" if needs_quotes else ""
    assert shell.say(line) == for_a_script + hint


def test_binary_data_is_written_in_base64_and_read_in_three_forms(shell: Told) -> None:
    shell.say("create /bin", "set -b /bin aGkA/w")
    assert shell.say("get -b /bin", "get /bin") == "aGkA/w==\nhi\0\ufffd\n"
    assert shell.say("get -x /bin").splitlines() == [
        "         +-------------------------------------------------+",
        "         |  0  1  2  3  4  5  6  7  8  9  a  b  c  d  e  f |",
        "+--------+-------------------------------------------------+----------------+",
        "|00000000| 68 69 00 ff                                     |hi..            |",
        "+--------+-------------------------------------------------+----------------+",
    ]


@pytest.mark.parametrize(("option", "mode"), [("-p", "PERSISTENT"), ("-r", "PERSISTENT_RECURSIVE")])
def test_a_persistent_watch_is_removed_without_the_others(shell: Told, option: str, mode: str) -> None:
    shell.say(f"create /{mode}", f"addWatch -m {mode} /{mode}", f"ls -w /{mode}")
    assert "type:PersistentWatchRemoved" in shell.say(f"removewatches {option} /{mode}")
    assert shell.say(f"set /{mode} x") == ""
    assert "type:NodeChildrenChanged" in shell.say(f"create /{mode}/child")


def test_where_zkcli_would_lose_data_or_refuse_we_do_as_the_user_has_said(shell: Told) -> None:
    assert shell.say("create /minus -5", "get /minus") == "Created /minus\n-5\n"
    assert "version No is not valid" in shell.say("delete /minus 7")
    shell.say("create /minus/below", "setAcl -R /minus world:anyone:a")
    assert "Insufficient permission" in shell.say("get /minus/below")


def test_a_session_at_one_dead_server_does_not_blame_the_majority(tmp_path: Path) -> None:
    with ExitStack() as server:
        port = server.enter_context(serving(tmp_path)).port
        with Told(f"127.0.0.1:{port}") as alone:
            server.close()
            alone.way_out = lambda: ". Try another"
            reason = alone._run_in_loop(alone._why_unconnected())
    assert reason == f"no server is connected: 127.0.0.1:{port} is down or does not serve. Try another"


def test_comments_and_blank_lines_are_passed_over(shell: Told) -> None:
    assert shell.say("# get /nowhere", "", "  ") == ""


def test_quotas_are_set_listed_and_deleted(shell: Told) -> None:
    shell.say("create /q x", "setquota -n 5 -B 100 /q", "delquota -n /q")
    assert "Output quota for /q count=-1,bytes=-1=;byteHardLimit=100;countHardLimit=-1" in shell.say("listquota /q")
    assert "does not exist" in shell.say("delquota /q", "listquota /q")


def test_setquota_reports_a_lost_connection_instead_of_reading_again(
    shell: Told, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A read that is repeated until it succeeds would never return while the servers are down."""
    shell.say("create /unread x")
    read = AsyncMock(side_effect=[ConnectionLoss(), (b"count=1,bytes=-1", None)])
    with monkeypatch.context() as patched:
        patched.setattr(type(shell.context.zk), "get", read)
        told = shell.say("setquota -n 5 /unread")
    assert read.call_count == 1
    assert "connection" in told.lower()
    assert "does not exist" in shell.say("listquota /unread")


def test_everything_below_a_node_gets_its_rights_and_is_deleted(shell: Told) -> None:
    shell.say("create /all", "create /all/a", "create /all/a/b", "create /all/c", "setAcl -R /all world:anyone:cdr")
    assert shell.say("getAcl /all/a/b", "getAcl /all").splitlines() == ["'world,'anyone", ": cdr"] * 2
    assert "-b takes" in shell.say("deleteall -b many /all")
    assert "Node does not exist: /all" in shell.say("deleteall -b 2 /all", "ls /all")


def test_a_removed_watch_is_told_so(shell: Told) -> None:
    told = shell.say("create /seen", "get -w /seen", "ls -w /seen", "removewatches -l /seen", "set /seen new")
    assert "type:DataWatchRemoved path:/seen" in told
    assert "type:ChildWatchRemoved path:/seen" in told
    assert "NodeDataChanged" not in told


def test_an_event_for_a_closed_pipe_leaves_no_traceback(
    shell: Told, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    shell.say("create /unread", "get -w /unread")
    monkeypatch.setattr(shell.output, "write", Mock(side_effect=BrokenPipeError))
    with pytest.raises(BrokenPipeError):
        shell.say("set /unread new", "get /unread")
    assert "a watcher failed" not in caplog.text


def test_a_new_session_begins_where_the_old_one_was_closed(shell: Told) -> None:
    assert "Not connected" in shell.say("create -e /mine", "close", "get /mine")
    assert "Node does not exist: /mine" in shell.say("connect", "get /mine")


def test_curly_quotes_around_one_word_are_data(shell: Told) -> None:
    assert shell.say("create /curly “你好”", "get /curly") == "Created /curly\n“你好”\n"


@pytest.mark.long
def test_an_expired_session_is_called_expired() -> None:
    with server() as zookeeper, Told(zookeeper.hosts) as shell:
        shell.run("create -e /mine")
        zookeeper.expire_session("/mine")
        until(lambda: shell.context.zk.client_state is KeeperState.EXPIRED_SESSION)
        assert shell.say("ls /") == "Not connected: the session has expired. 'connect' begins a new session\n"
        assert shell.say("connect", "ls /") == "[zookeeper]\n"


def test_a_server_that_does_not_answer_does_not_end_the_shell(shell: Told) -> None:
    here = shell.servers
    with reserved_port() as port:
        shell._options = {"patience": 0.1}
        told = shell.say(f"connect 127.0.0.1:{port}", "ls /")
    assert told.splitlines() == [
        f"no ZooKeeper server answers at 127.0.0.1:{port}",
        "Not connected: 'connect' begins a new session",
    ]
    shell._options = {}
    assert "zookeeper" in shell.say(f"connect {here}", "ls /")


def completions(shell: Shell, line: str) -> list[str]:
    """What Tab can make of this line."""
    found = ShellCompleter(["quit"], shell._children).get_completions(Document(line), CompleteEvent())
    return [line[: len(line) + each.start_position] + each.text for each in found]


def test_commands_options_and_paths_are_completed(shell: Told) -> None:
    shell.say("create /path", "create /path/one", "create /path/other", "create /path/two")
    assert completions(shell, "get") == ["get ", "getAcl ", "getAllChildrenNumber ", "getEphemerals "]
    assert completions(shell, " q") == [" quit "]
    assert completions(shell, "help tr") == ["help tree "]
    assert completions(shell, "create -") == ["create -s ", "create -e ", "create -c ", "create -t "]
    assert completions(shell, "get /path/o") == ["get /path/one", "get /path/other"]
    assert completions(shell, "get /nowhere/") == completions(shell, "get ") == []


def test_a_completed_name_with_a_space_or_a_quote_can_be_run(shell: Told) -> None:
    shell.say("create '/my room'", """create "/my room/ada's" found""")
    [room] = completions(shell, "get /my")
    assert shell.say(*completions(shell, room.removesuffix('"') + "/")) == "found\n"


def test_completion_gives_up_on_a_server_that_does_not_answer(shell: Told, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("consensus_lab.zookeeper.shell.shell.COMPLETION_TIMEOUT", 0)
    monkeypatch.setattr(type(shell.context.zk), "get_children", lambda *_: asyncio.Future())
    assert completions(shell, "get /") == []


def test_control_characters_reach_a_pipe_but_no_terminal(shell: Told, monkeypatch: pytest.MonkeyPatch) -> None:
    data = "a\tb\r\x07\x1b[2J\x9bc\nd"
    shell.say(f"create /loud '{data}'", "create /loud/\u202ename")
    assert shell.say("get /loud") == f"{data}\n"
    monkeypatch.setattr(shell.output, "isatty", lambda: True)
    assert shell.say("get /loud") == "a\tb\\x0d\\x07\\x1b[2J\\u009bc\nd\n"
    for line in ("ls /loud", "ls -R /loud", "tree /loud", "history", "get /loud/\u202enone"):
        told = shell.say(line)
        assert "\\u202e" in told
        assert not set(told) & set("\r\x07\x1b\x9b\u202e")


@pytest.mark.long
def test_scripts_and_lessons_start_without_prompt_toolkit() -> None:
    modules = "consensus_lab.zookeeper.shell.shell, consensus_lab.cli.learn_session"
    subprocess.run(
        [sys.executable, "-c", f"import sys, {modules}; assert 'prompt_toolkit' not in sys.modules"], check=True
    )


def test_a_long_wait_for_a_server_is_announced(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr("consensus_lab.zookeeper.shell.shell.NOTICE_DELAY", 0)
    with reserved_port() as port, pytest.raises(NoServer), Shell(f"127.0.0.1:{port}", patience=0.1):
        pass
    assert f"no ZooKeeper server answers yet at 127.0.0.1:{port}; Ctrl-C" in capsys.readouterr().err


def test_a_client_that_has_seen_more_than_its_server_is_told_so_and_can_give_up(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("consensus_lab.zookeeper.shell.shell.NOTICE_DELAY", 0.01)
    with serving(tmp_path) as server, Told(f"127.0.0.1:{server.port}") as ahead:
        told: list[str] = []
        ahead.report_wait, ahead.should_give_up = told.append, lambda: bool(told)
        ahead._client.cnxn.last_zxid = 0x100000003
        ahead._loop.call_soon_threadsafe(ahead._client.connection._socket.transport.abort)
        until(lambda: not ahead._client.connected)
        assert ahead.say("ls /") == "gave up waiting\n"
        assert ahead.say("set /a b") == "gave up waiting: a write may or may not have been done\n"
        assert f"{server.port} serves, but turns this client away" in told[0]
        assert "has seen 1.3 = 0x100000003" in told[0]
        assert ahead.say("connect", "ls /") == "[zookeeper]\n"


def test_a_command_that_waits_for_a_server_says_so(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr("consensus_lab.zookeeper.shell.shell.NOTICE_DELAY", 0.01)

    async def until_told(context: object, given: object) -> None:
        while "no server is connected" not in capsys.readouterr().err:  # noqa: ASYNC110
            await asyncio.sleep(0.01)

    monkeypatch.setitem(
        COMMANDS, "whoami", COMMANDS["whoami"]._replace(run=lambda *given: asyncio.wait_for(until_told(*given), 60))
    )
    with ExitStack() as server:
        port = server.enter_context(serving(tmp_path)).port
        with Told(f"127.0.0.1:{port}") as alone:
            server.close()
            assert alone.say("whoami") == ""


def test_with_the_output_in_a_pipe_the_prompt_is_a_plain_one(
    shell: Told, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    typed = iter(["create /drawn x", "tree /drawn", "quit"])
    monkeypatch.setattr("builtins.input", lambda prompt: next(typed))
    shell.say()
    shell.interact(tmp_path / "history")
    shell.ended = False
    assert shell.output.getvalue().splitlines() == ["Created /drawn", "drawn  v0  x"]
    assert capsys.readouterr().out == ""


def test_servers_that_cannot_be_read_are_named() -> None:
    with pytest.raises(BadInput, match="one two"), Shell("one two"):
        pass


@pytest.mark.parametrize("servers", ["127.0.0.1:65536", "127.0.0.1:0", "127.0.0.1:port"])
def test_an_invalid_address_leaves_the_session_open(shell: Told, servers: str) -> None:
    before = shell.servers, shell.context.zk.client_id
    assert servers in shell.say(f"connect {servers}")
    assert (shell.servers, shell.context.zk.client_id) == before


@pytest.mark.parametrize(
    ("line", "limit"),
    [
        ("set -v 2147483648 /a x", 2**31 - 1),
        ("delete -v -2147483649 /a", 2**31 - 1),
        ("setAcl -v 2147483648 /a world:anyone:r", 2**31 - 1),
        (f"create -t {2**40} /a", 2**40 - 1),
        (f"setquota -b {2**63} /a", 2**63 - 1),
        ("reconfig -remove 4 -v ffffffffffffffff", 2**63 - 1),
    ],
)
def test_a_number_past_its_limit_is_refused_with_the_limit(shell: Told, line: str, limit: int) -> None:
    assert f" to {limit}, not " in shell.say(line)


def test_the_highest_quota_can_be_set(shell: Told) -> None:
    assert f"bytes={2**63 - 1}" in shell.say("create /most", f"setquota -b {2**63 - 1} /most", "listquota /most")


@pytest.mark.long
def test_a_tree_that_is_deep_and_larger_than_a_request(shell: Told, amount: Callable[..., int]) -> None:
    depth, top = amount(102, soak=1100), "/" + "t" * 11_000
    shell._run_in_loop(shell.context.zk.ensure_path(top + "/d" * depth))
    assert len(shell.say(f"ls -R {top}/d").splitlines()) == depth
    assert shell.say(f"tree {top}{'/d' * (depth - 29)}").count("d  v0") == 30
    assert "ls -R" in shell.say(f"tree {top}")
    assert shell.say(f"deleteall {top}", f"ls {top}") == f"Node does not exist: {top}\n"
