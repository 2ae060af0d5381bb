"""The shell that a page shows beside a live tree. It runs the commands of `zk shell` on a server inside the page.

A page keeps no state between two commands: each answer is computed by running all lines so far on a new server. So
nothing is lost when the page has to start Python again. A step in the terminal keeps one `TreeShell` instead.
"""

import time
from collections.abc import Sequence
from functools import cached_property
from typing import Any

from consensus_lab.language.bad_input import BadInput, cited
from consensus_lab.language.sentences import tr
from consensus_lab.zookeeper.client import NodeExistsError, NoNodeError, ZnodeStat, ZookeeperError
from consensus_lab.zookeeper.client.cnxn import ENDED
from consensus_lab.zookeeper.core.data_node import STAT, DataNode
from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.core.database import Database
from consensus_lab.zookeeper.core.server import Server
from consensus_lab.zookeeper.core.settings import Now, Settings
from consensus_lab.zookeeper.shell import commands, text
from consensus_lab.zookeeper.shell.usage import Usage, advice_on_curly_quotes, advice_on_spaces, words_of
from consensus_lab.zookeeper.teaching.in_memory import InMemory

LEFT_OUT = ("tree", "reconfig", "config")
"""The commands of `zk shell` that are missing here. The page draws the tree itself, and there is no ensemble."""
LONGEST_WAIT = 600  # seconds
MOST_LINES = 300  # commands in all, because each answer runs all of them again
TIMEOUT = 30_000
"""The session timeout in ms. It is the same as zkCli's."""


class TreeShell:
    """A shell with its own server, which starts at the time `wall`, in ms since 1970.

    `suggestions` are the commands that a step asks the learner to run, in their order.
    """

    def __init__(self, wall: int, suggestions: Sequence[str] = ()) -> None:
        self._wall = wall
        self._suggestions = suggestions
        self.followed = 0  # the number of suggestions that are done
        self.tree = DataTree(digests=False, extended=True)
        settings = Settings(digest_enabled=False, extended_types=True)
        server = Server(Database(self.tree), settings, Now(wall, elapsed=0))
        self.system = InMemory(server, TIMEOUT)  # the server and a client, joined without a socket
        self.system.greet()  # opens the client's session
        self.output: list[str] = []  # what the latest line has printed
        self._refusal: ZookeeperError | ValueError | None = None  # why the latest line has failed
        self.context = commands.Context(self.system.zk, self._print)

    @property
    def refused(self) -> bool:
        """Whether the latest line has failed."""
        return self._refusal is not None

    def _print(self, value: object) -> None:
        self.output.append(str(value))

    def run(self, line: str) -> None:
        """Run one line, and leave its result in `output`, `refused` and `followed`."""
        self.output = []
        self._refusal = None
        self.system.wait(1)  # so that the times in a Stat differ from one command to the next
        try:
            words = [] if line.lstrip().startswith("#") else words_of(line)
            if words:
                self._run_command(words[0], words[1:])
        except ZookeeperError as error:
            self._refusal = error
            self.output.append(text.refusal(error))
            if isinstance(error, NoNodeError) and words[0] == "create":  # zkCli's message names the wrong node.
                self.output.append(tr("Create its parent first."))
        except ValueError as error:
            self._refusal = error
            self.output += str(error).split("\n")
        if self._has_done_suggestion(line):
            self.followed += 1

    def _has_done_suggestion(self, line: str) -> bool:
        """Whether the latest line has done what the current suggestion is for."""
        if self.followed == len(self._suggestions):
            return False
        gist = _gist_of(self._suggestions[self.followed])
        if line.split()[: len(gist)] != gist:
            return False
        if self._refusal is None:
            return True
        # If the learner has already created or deleted this node, the suggestion would be refused again and again.
        if isinstance(self._refusal, NodeExistsError):
            return True
        if isinstance(self._refusal, NoNodeError) and line.split()[0] in ("delete", "deleteall"):
            return True
        return repr(self._refusal) == repr(self._intended_refusals[self.followed])

    @cached_property
    def _intended_refusals(self) -> list[ZookeeperError | ValueError | None]:
        """How each suggestion fails for a learner who types nothing else. A step may want to show such a failure."""
        rehearsal = TreeShell(self._wall)
        refusals = []
        for suggestion in self._suggestions:
            rehearsal.run(suggestion)
            refusals.append(rehearsal._refusal)
        return refusals

    def _run_command(self, name: str, arguments: list[str]) -> None:
        """Run a command of `zk shell`, or one of the four that this shell handles itself. Raises ValueError."""
        available = {key: command for key, command in commands.COMMANDS.items() if key not in LEFT_OUT}
        if name == "help":
            self._help(arguments[0] if arguments else "", available)
        elif name == "wait":
            self._wait(arguments)
        elif name == "close":
            self._close_session()
            self.output.append(tr("Your session has ended."))
        elif name == "connect":
            self._close_session()
            self.system.reconnect()
            self.output.append(tr("You have a new session."))
        elif name in available:
            self._run_on_server(available[name], arguments)
        else:
            raise ValueError(f"Command not found: {cited(name)}; 'help' lists them")

    def _help(self, name: str, available: dict[str, commands.Command]) -> None:
        """Explain one command. For any other name, explain the basic ones, and only list the others."""
        if name in available:
            self.output += [available[name].usage.text, " ".join(available[name].help.split())]
            return
        basics = {
            "create": tr("create PATH DATA: add a node"),
            "get": tr("get PATH: read its data"),
            "set": tr("set PATH DATA: replace its data"),
            "ls": tr("ls PATH: list its children"),
            "delete": tr("delete PATH: remove it"),
            "close": tr("close, connect: end or begin a session"),
            "wait": tr("wait SECONDS: let time pass"),
            "help": tr("help COMMAND: show its options"),
        }
        others = sorted(available.keys() - basics.keys(), key=str.lower)
        self.output += [*basics.values(), tr("Other commands: {names}", names=" ".join(others))]

    def _wait(self, arguments: list[str]) -> None:
        is_one_number = len(arguments) == 1 and arguments[0].isdecimal()
        if not is_one_number or int(arguments[0]) > LONGEST_WAIT:
            raise ValueError(tr("wait takes a number of seconds up to {most}.", most=LONGEST_WAIT))
        self.system.wait(int(arguments[0]))

    def _close_session(self) -> None:
        if self.system.cnxn.state not in ENDED:
            self.system.finish(self.system.zk.close())  # `finish` runs a coroutine to its end, without an event loop

    def _run_on_server(self, command: commands.Command, arguments: list[str]) -> None:
        if self.system.cnxn.state in ENDED:
            raise ValueError("Not connected: 'connect' begins a new session")
        self.context.zk = self.system.zk  # each new session has a new client
        try:
            coroutine = command.run(self.context, command.usage.read(arguments))
            self.system.finish(coroutine)  # type: ignore[arg-type]
        except ValueError as error:
            raise ValueError(_explanation_of(error, command.usage, arguments)) from None

    def nodes(self) -> dict[str, dict[str, Any]]:
        """Describe all nodes except those of /zookeeper, by their paths. Each node follows its parent.

        We read them from the server's tree and not through the client, so the page sees them whatever their ACL says.
        """
        nodes_by_path = {}
        for path, node in self.tree.walk():
            belongs_to_server = path == "/zookeeper" or path.startswith("/zookeeper/")
            if not belongs_to_server:
                nodes_by_path[path or "/"] = node  # the tree calls its root ""
        # Sorting whole paths would put /a-b between /a and /a/b, so we compare them name by name.
        paths = sorted(nodes_by_path, key=lambda path: path.split("/"))
        return {path: self._describe_node(path, nodes_by_path[path]) for path in paths}

    def outline(self) -> dict[str, str]:
        """The tree as the terminal shows it, with a line for each path."""
        lines = {}
        for path, node in self.nodes().items():
            name = "  " * path.rstrip("/").count("/") + path
            data = f'"{node["data"]}"' if node["data"] else ""
            version = tr("version {version}", version=node["stat"]["version"]) if path != "/" else ""
            lines[path] = "  ".join(filter(None, [name, data, version, node["kind"]]))
        return lines

    def _describe_node(self, path: str, node: DataNode) -> dict[str, Any]:
        """What the page shows of a node: its data, its kind unless it is simply persistent, and its Stat."""
        stat = ZnodeStat(*STAT.unpack(node.encoded_stat()))
        if path in self.tree.containers:
            kind = "container"
        elif path in self.tree.ttls:
            kind = "TTL"
        elif stat.ephemeralOwner:
            kind = "ephemeral"
        else:
            kind = ""
        data = (node.data or b"").decode("utf-8", "replace")
        stat_fields = {name: _format_stat_field(name, value) for name, value in stat._asdict().items()}
        return {"data": data, "kind": kind, "stat": stat_fields}


def _gist_of(suggestion: str) -> list[str]:
    """The words of a suggestion up to its path. The others don't matter, because a learner may store other data."""
    words = suggestion.split()
    for position, word in enumerate(words):
        if word.startswith("/"):
            return words[: position + 1]
    return words


def _explanation_of(error: ValueError, usage: Usage, arguments: list[str]) -> str:
    """Say what is wrong with a command's arguments. A newcomer is more likely to forget quotes than to give an ACL."""
    advice = advice_on_curly_quotes(arguments)
    if advice:
        return advice
    if not usage.has_split_data(arguments):
        return str(error)
    may_end_in_acl = "acl" in usage.optional and ":" in arguments[-1]
    if may_end_in_acl:
        return f"{error}\n{advice_on_spaces()}"
    return advice_on_spaces()


def _format_stat_field(name: str, value: int) -> str:
    """Write a zxid or a session id in hexadecimal, as zkCli does, and a time as the time of day."""
    if name.endswith("time"):
        return time.strftime("%H:%M:%S", time.localtime(value // 1000))
    if name.endswith(("zxid", "Owner")):
        return f"{value:#x}"
    return str(value)


def after_lines(lines: Sequence[str], wall: int, suggestions: Sequence[str] = ()) -> dict[str, Any]:
    """Run all lines. Returns the output of the last one, and the tree before and after it, for the page's script.

    `wall` is the time at which the server starts, in ms since 1970. The result also says how many of the
    `suggestions` are done.
    """
    if len(lines) > MOST_LINES:
        raise BadInput(tr("This shell accepts at most {most} commands. Start over.", most=MOST_LINES))
    shell = TreeShell(wall, suggestions)
    for line in lines[:-1]:
        shell.run(line)
    nodes_before = shell.nodes()
    if lines:
        shell.run(lines[-1])
    return {
        "said": shell.output,
        "refused": shell.refused,
        "before": nodes_before,
        "nodes": shell.nodes(),
        "followed": shell.followed,
    }


def answer(question: dict[str, Any]) -> dict[str, Any]:
    """Answer a request of the web page's script. It sends the arguments of `after_lines`."""
    return after_lines(question["lines"], question["wall"], question.get("suggestions", ()))
