"""Runs commands one after the other, from a prompt or a script.

The client has an event loop and a thread of its own, so that it keeps its session alive while the user types.
"""

import asyncio
import os
import sys
import textwrap
import threading
from collections.abc import Awaitable, Callable, Coroutine, Iterable, Iterator, Mapping, Sequence
from concurrent.futures import wait
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any, TextIO

from rich.console import Console
from rich.text import Text
from rich.tree import Tree

from consensus_lab import __version__
from consensus_lab.language.bad_input import BadInput, cited
from consensus_lab.language.escaping import escaped, one_line, quoted_bytes
from consensus_lab.language.sentences import tr
from consensus_lab.zookeeper.client import KeeperState, SessionExpiredError, ZnodeStat, ZooKeeper, ZookeeperError
from consensus_lab.zookeeper.connect import NoServer, connect
from consensus_lab.zookeeper.connect.connection import served_zxid, status_of
from consensus_lab.zookeeper.connect.options import parse_hosts
from consensus_lab.zookeeper.shell import text
from consensus_lab.zookeeper.shell.commands import COMMANDS, Command, Context, command, walk
from consensus_lab.zookeeper.shell.usage import ParsedArguments, advice_on_curly_quotes, advice_on_spaces, words_of
from consensus_lab.zookeeper.wire.numbers import zxid_text
from consensus_lab.zookeeper.wire.paths import ROOT

NOTICE_DELAY = 1.0
"""The seconds without a server after which the shell tells the user why it waits."""
COMPLETION_TIMEOUT = 2.0
"""The seconds for which Tab waits for the server. No other key works meanwhile."""
HISTORY_LINES = 11
"""As in zkCli, `history` lists itself and the ten commands before it."""
NOT_CONNECTED = "Not connected: 'connect' begins a new session"
BUILT_IN_COMMANDS = {
    "help [command]": "List the commands, or explain one.",
    "history [all]": "List the most recent commands, or all of them.",
    "redo number": "Run a command from the history again.",
    "connect [servers]": "Begin a new session, with other servers if they are named.",
    "close": "End the session.",
    "version": "Print the version of this program.",
    "quit": "Leave.",
    "exit": "The same as quit.",
}
"""The commands of the shell itself, with their help texts."""


def history_file(environment: Mapping[str, str], name: str = "zk_history") -> Path:
    """Return the path of the file that keeps the commands of earlier shells."""
    home = environment.get("XDG_STATE_HOME") or "~/.local/state"
    try:
        return Path(home).expanduser() / "consensus-lab" / name
    except RuntimeError:  # The user has no home folder, as in some containers.
        return Path(os.devnull)


class Shell:
    """Runs commands of zkCli: ``with Shell("127.0.0.1:2181") as shell: shell.run("ls /")``.

    `timeout` and `options` are those of `connect`, and so are the errors: NoServer, AuthFailedError and BadInput.
    """

    def __init__(self, servers: str, output: TextIO | None = None, timeout: float = 30.0, **options: Any) -> None:
        self.servers = servers
        self._timeout = timeout
        self._options = options
        self.history: list[str] = []
        self.failed = False  # Whether any command has failed.
        self.ended = False  # Whether the user has typed `quit`.
        self.console = Console(file=output, highlight=False, markup=False, emoji=False, soft_wrap=True)
        self.is_interactive = self.console.file.isatty()
        self._show: Callable[[object], None] = self._write
        # While there is no server, the shell calls these three functions. They tell the user why it waits, add advice
        # to that sentence, and decide whether a command should stop waiting. `zk show` replaces them.
        self.report_wait: Callable[[str], None] = _print_wait_notice
        self.way_out: Callable[[], str] = lambda: ""
        self.should_give_up: Callable[[], bool] = lambda: False
        self.explain: Callable[[Exception], str] = text.refusal  # It words the error of a command that has failed.
        self._loop = asyncio.new_event_loop()
        self._thread = threading.Thread(target=self._loop.run_forever, daemon=True)

    def __enter__(self) -> Shell:
        self._thread.start()
        try:
            self._connect()
        except BaseException:
            self._stop_loop()
            raise
        return self

    def __exit__(self, *error: object) -> None:
        self._run_in_loop(self._client.__aexit__(None, None, None))
        self._stop_loop()

    def _connect(self) -> None:
        """Create a client for `servers`, and wait until it has a session."""
        self._client = connect(self.servers, timeout=self._timeout, **self._options)
        self._client.repairs_paths = False  # Like zkCli, reject a path such as `a//b/` instead of correcting it.
        zk = self._run_in_loop(self._start_client())
        self.context = Context(zk, self._show, is_interactive=self.is_interactive)

    async def _start_client(self) -> ZooKeeper:
        """Wait for a server. If that takes long, tell the user, who does not even have a prompt yet."""
        notice = f"no ZooKeeper server answers yet at {self.servers}"
        timer = self._loop.call_later(NOTICE_DELAY, self.report_wait, notice)
        try:
            return await self._client.__aenter__()
        finally:
            timer.cancel()

    async def _run_with_notices(self, command: Awaitable[None], *, writes: bool) -> None:
        """Run a command. While it waits because no server is connected, tell the user why."""
        time_limit = asyncio.timeout(None)  # It has no deadline, until `_report_waits` sets one to end the wait.
        reporter = asyncio.create_task(self._report_waits(time_limit))
        try:
            async with time_limit:
                await command
        except TimeoutError:
            if writes:
                raise ValueError(tr("gave up waiting: a write may or may not have been done")) from None
            raise ValueError(tr("gave up waiting")) from None
        finally:
            reporter.cancel()

    async def _report_waits(self, time_limit: asyncio.Timeout) -> None:
        """Check regularly whether the client has a server. If it has none, tell the user why, once for each reason.

        If `should_give_up` says so, end the command's wait through its `time_limit` instead.
        """
        last_reason = ""
        while True:
            await asyncio.sleep(NOTICE_DELAY)
            if self.context.zk.client_state is not KeeperState.CONNECTING:
                continue
            if self.should_give_up():
                time_limit.reschedule(0)  # A deadline in the past interrupts the command.
                return
            reason = await self._why_unconnected()
            if reason != last_reason:
                last_reason = reason
                self.report_wait(reason)

    async def _why_unconnected(self) -> str:
        """Return a sentence on why the client has no server.

        A server gives no reason when it hangs up on a client that has seen a newer zxid than it has. So this method
        asks each server for its zxid.
        """
        client = self._client
        servers = client.cnxn.hosts.servers
        statuses = await asyncio.gather(*(status_of(server, client.options.context) for server in servers))
        servers_by_zxid = {}
        for server, status in zip(servers, statuses, strict=True):
            zxid = served_zxid(status)  # None if the server is down or does not serve
            if zxid is not None:
                servers_by_zxid[zxid] = server
        if not servers_by_zxid:
            # We have asked only this session's servers. The others may well have a majority.
            if len(servers) == 1:
                reason = tr("no server is connected: {server} is down or does not serve", server=servers[0])
            else:
                reason = tr("no server is connected: all servers of this session are down or do not serve")
            return f"{reason}{self.way_out()}"

        newest_zxid = max(servers_by_zxid)
        newest_server = servers_by_zxid[newest_zxid]
        if newest_zxid >= client.last_zxid:
            return tr("no server is connected: {server} serves, but has not accepted this client", server=newest_server)
        return tr(
            "{server} serves, but turns this client away: the client has seen {seen}, and the server is only at {last}."
            " It lags, or a write was lost. 'connect' begins a new session, which has seen nothing",
            server=newest_server,
            seen=zxid_text(client.last_zxid),
            last=zxid_text(newest_zxid),
        )

    def _stop_loop(self) -> None:
        self._loop.call_soon_threadsafe(self._loop.stop)
        self._thread.join()
        self._loop.close()

    def _run_in_loop[T](self, coroutine: Coroutine[Any, Any, T]) -> T:
        """Run a coroutine on the client's event loop, and return its result. Ctrl-C cancels it."""
        future = asyncio.run_coroutine_threadsafe(coroutine, self._loop)
        try:
            # Wait in short steps, because on Windows Ctrl-C does not interrupt a wait.
            while not future.done():
                wait([future], timeout=0.2)
            return future.result()
        except KeyboardInterrupt:
            future.cancel()
            raise

    def _write(self, output: object) -> None:
        """Print a line, or the drawing of a tree."""
        if isinstance(output, Tree):
            normal_width = self.console.width
            self.console.width = max(normal_width, columns_for(output))
            try:
                self.console.print(output)
            finally:
                self.console.width = normal_width
            return
        file = self.console.file
        line = f"{output}\n"
        # A terminal would obey control characters in a node's data. A pipe gets them as they are, as from zkCli.
        if file.isatty():
            line = escaped(line)
        file.write(line)
        file.flush()

    # -- commands ----------------------------------------------------------------------------------------------------

    def run(self, line: str) -> None:
        """Run one line. If the command fails, print why and set `failed`."""
        if not line.strip() or line.lstrip().startswith("#"):
            return
        self.history.append(line.strip())
        with self._reporting_failure():
            name, *words = words_of(line)
            self._run_command(name, words)

    def run_arguments(self, arguments: Sequence[str]) -> None:
        """Run one command whose words are already separate, like those of ``zkCli.sh -server HOST get /a``.

        As with zkCli, refusals and remarks go to standard error, so that a script does not take them for data.
        """
        self.history.append(" ".join(arguments))
        self.context.show_aside = _print_error
        name, *words = arguments
        with self._reporting_failure():
            self._run_command(name, words)
        self.context.shows_watches = False  # Otherwise a watch would report that the session is being closed.

    @contextmanager
    def _reporting_failure(self) -> Iterator[None]:
        """Surround a command. If it fails, print why and set `failed`."""
        try:
            yield
        except SessionExpiredError:  # This includes a session that was closed.
            self.failed = True
            if self.context.zk.client_state is KeeperState.EXPIRED_SESSION:
                self.context.remark(tr("Not connected: the session has expired. 'connect' begins a new session"))
            else:
                self.context.remark(NOT_CONNECTED)
        except (ZookeeperError, NoServer, ValueError) as error:  # ValueError includes BadInput and a missing quote.
            self.failed = True
            self.context.remark(self.explain(error))

    def _run_command(self, name: str, words: list[str]) -> None:
        """Run one of the shell's own commands, such as `help`, or else a command that is sent to the server."""
        built_in: dict[str, Callable[[str], None]] = {
            "help": self._do_help,
            "history": self._do_history,
            "redo": self._do_redo,
            "connect": self._do_connect,
            "close": self._do_close,
            "version": self._do_version,
            "quit": self._do_quit,
            "exit": self._do_quit,
        }
        if name in built_in:
            argument = words[0] if words else ""  # These commands ignore any further words.
            built_in[name](argument)
        elif name in COMMANDS:
            self._run_request(COMMANDS[name], words)
        else:
            raise ValueError(f"Command not found: {cited(name)}; 'help' lists them")

    def _run_request(self, entry: Command, words: list[str]) -> None:
        """Run a command that is sent to the server. A person who seems to have forgotten quotes gets a hint."""
        needs_hint = self.is_interactive and entry.usage.has_split_data(words)
        try:
            request = entry.run(self.context, entry.usage.read(words))
            self._run_in_loop(self._run_with_notices(request, writes=entry.writes))
        except ZookeeperError as error:
            # Our client names the path that the server got, but zkCli names it without the chroot, as it was typed.
            connection = self.context.zk.cnxn
            is_below_chroot = bool(connection.chroot) and f"{error.subject}/".startswith(f"{connection.chroot}/")
            if is_below_chroot and error.subject not in words:
                error.args = (connection.unchroot(error.subject),)
            raise
        except ValueError as error:
            problem = advice_on_curly_quotes(words)
            if problem:
                raise ValueError(problem) from None
            if not needs_hint or not isinstance(error, BadInput):
                raise
            raise ValueError(f"{error}\n{advice_on_spaces()}") from None

    @staticmethod
    def help(name: str = "", width: int = 80) -> str:
        """Return the usage line and the help text of this command. Without a name, return those of all commands."""
        help_by_usage = {entry.usage.text: entry.help for entry in COMMANDS.values()} | BUILT_IN_COMMANDS
        usages = sorted(help_by_usage, key=str.lower)
        if name:
            usages = [usage for usage in usages if _command_name(usage) == name]
        lines = []
        for usage in usages:
            lines += textwrap.wrap(usage, width, subsequent_indent=" " * 8, break_on_hyphens=False)
            explanation = " ".join(help_by_usage[usage].split())  # A docstring has line breaks of its own.
            lines += textwrap.wrap(explanation, width, initial_indent=" " * 4, subsequent_indent=" " * 4)
        return "\n".join(lines)

    def _do_help(self, name: str) -> None:
        help_text = self.help(name)
        if help_text:
            self._show(help_text)

    def _do_history(self, extent: str) -> None:
        numbered = list(enumerate(self.history))
        if extent != "all":
            numbered = numbered[-HISTORY_LINES:]
        for number, line in numbered:
            self._show(f"{number} - {line}")

    def _do_redo(self, number: str) -> None:
        """Run the command with this number in the history again."""
        own_number = len(self.history) - 1  # This `redo` is the last line of the history.
        # `int` would raise an error of its own for a number with thousands of digits, so compare it as a float.
        if not number.isdecimal() or float(number) >= own_number:
            raise ValueError("redo takes the number of a command: 'history' lists them")
        line = self.history[int(number)]
        self.history.pop()  # The history records the repeated command instead of the `redo`.
        self.run(line)

    def _do_connect(self, servers: str) -> None:
        """End the current session, and begin a new one at these servers, or else at the same ones."""
        servers = servers or self.servers
        parse_hosts(servers)  # Check the address first, so that a typo does not cost the open session.
        self._run_in_loop(self._client.__aexit__(None, None, None))
        self.servers = servers
        self._connect()

    def _do_close(self, _: str) -> None:
        self._run_in_loop(self.context.zk.close())

    def _do_version(self, _: str) -> None:
        self._show(f"consensus-lab {__version__}")

    def _do_quit(self, _: str) -> None:
        self.ended = True

    # -- sources of commands -----------------------------------------------------------------------------------------

    def script(self, lines: Iterable[str]) -> None:
        """Run lines until they end or one of them is quit."""
        for line in lines:
            self.run(line)
            if self.ended:
                return

    def interact(self, history: Path) -> None:
        """Run the commands that are typed at a prompt. It has history and completion if the output can show them."""
        title = f"zk {self.servers}> "
        if not self.console.file.isatty() or self.console.is_dumb_terminal:
            self.script(_plain_lines(title))
            return
        # This import is delayed, so that scripts start faster.
        from consensus_lab.zookeeper.shell.prompt import Prompt, ShellCompleter

        completer = ShellCompleter(command_names(), self._children)
        prompt = Prompt(title, history, completer, self._write)
        self._show = prompt.print_above
        self.context.show = prompt.print_above
        self.script(prompt.lines())

    def _children(self, path: str) -> list[str]:
        """Return the sorted names of a node's children for completion, or an empty list after any failure."""

        async def get_children() -> list[str]:
            return await asyncio.wait_for(self._client.get_children(path), COMPLETION_TIMEOUT)

        with suppress(ZookeeperError, NoServer, ValueError, TimeoutError):
            return sorted(self._run_in_loop(get_children()))
        return []


def command_names() -> set[str]:
    """Return the names of all commands, including the shell's own."""
    return {*COMMANDS, *map(_command_name, BUILT_IN_COMMANDS)}


def _command_name(usage: str) -> str:
    return usage.partition(" ")[0]


def _print_error(line: object) -> None:
    """Print on standard error. A terminal would obey control characters, so it gets them escaped."""
    print(escaped(str(line)) if sys.stderr.isatty() else line, file=sys.stderr)


def _print_wait_notice(reason: str) -> None:
    print(f"{reason}; Ctrl-C ends the wait", file=sys.stderr)


def _plain_lines(title: str) -> Iterator[str]:
    """Yield typed lines without history or completion, until the input ends."""
    with suppress(EOFError):
        while True:
            yield input(title)
    print()


# -- the command `tree` ------------------------------------------------------------------------------------------------
# It is not in the module `commands`, because it needs rich. The shell in a page of the course does not have rich.

MAX_TREE_DEPTH = 100
"""The most levels that `tree` draws. Each one is indented by four more columns."""
PREVIEW_BYTES = 40
"""How much of a node's data `tree` shows."""


@command("tree [path]")
async def tree(context: Context, args: ParsedArguments) -> None:
    """Draw the tree below a node, with sessions and data."""
    top_depth = args["path"].rstrip("/").count("/")  # 0 for the root
    # The drawing of each node so far, by its path. A node's drawing is added to that of its parent.
    branches: dict[str, Tree] = {}
    async for path, data, stat in walk(context.zk, args["path"] or ROOT):
        if path.count("/") - top_depth > MAX_TREE_DEPTH:
            raise BadInput(
                f"tree draws at most {MAX_TREE_DEPTH} levels: begin further down, or list the nodes with ls -R"
            )
        label = _node_label(path, data, stat)
        parent_path = path.rpartition("/")[0] or ROOT
        if parent_path in branches:
            branches[path] = branches[parent_path].add(label)
        else:
            branches[path] = Tree(label)
    top_branch = next(iter(branches.values()))  # `walk` yields the top node first.
    context.show(top_branch)


def _node_label(path: str, data: bytes, stat: ZnodeStat) -> Text:
    """Return a node's line in the tree: its name, its version, its owner if it has one, and the start of its data."""
    name = path.rpartition("/")[2] or path
    owner = f"  owner {stat.ephemeralOwner:#x}" if stat.ephemeralOwner else ""
    preview = quoted_bytes(data[:PREVIEW_BYTES])[1:-1]  # The slice removes the quotes.
    if len(data) > PREVIEW_BYTES:
        preview += "…"
    label = Text(one_line(name))
    label.append(f"  v{stat.version}{owner}  {preview}".rstrip(), style="dim")
    return label


def columns_for(branch: Tree) -> int:
    """Return the width that a drawn tree needs: 4 columns for each level, and 20 for the deepest node's label.

    With less width, the library rich would silently leave out the deepest nodes.
    """
    if not branch.children:
        return 20
    return 4 + max(map(columns_for, branch.children))
