"""Reads a command of ZooKeeper's shell, such as ``get -w /a``, and turns it into a request for a simulated client.

Only the commands that consist of a single request are available.
"""

from collections.abc import Callable

from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.zookeeper.core.acl import read_acl
from consensus_lab.zookeeper.shell.usage import ParsedArguments, Usage, words_of
from consensus_lab.zookeeper.teaching.simulation import messages as m
from consensus_lab.zookeeper.wire.opcodes import AddWatchMode, CreateMode
from consensus_lab.zookeeper.wire.paths import is_valid


def _create(parsed: ParsedArguments) -> m.Create:
    """The request for ``create [-s] [-e] path [data] [acl]``. The option -s means sequential, and -e ephemeral."""
    is_ephemeral = parsed.has("e")
    is_sequential = parsed.has("s")
    if is_sequential:
        mode = CreateMode.EPHEMERAL_SEQUENTIAL if is_ephemeral else CreateMode.PERSISTENT_SEQUENTIAL
    else:
        mode = CreateMode.EPHEMERAL if is_ephemeral else CreateMode.PERSISTENT
    return m.Create(parsed["path"], mode, parsed["data"].encode(), parsed["acl"])


def _add_watch(parsed: ParsedArguments) -> m.AddWatch:
    mode_name = parsed.options.get("m", "PERSISTENT_RECURSIVE")
    return m.AddWatch(parsed["path"], AddWatchMode[mode_name.upper()])


REQUESTS: dict[str, Callable[[ParsedArguments], m.Described]] = {
    "create [-s] [-e] path [data] [acl]": _create,
    "set [-v version] path data": lambda parsed: m.SetData(parsed["path"], parsed["data"].encode(), parsed.version()),
    "get [-w] path": lambda parsed: m.GetData(parsed["path"], watch=parsed.has("w")),
    "ls [-w] path": lambda parsed: m.GetChildren(parsed["path"], watch=parsed.has("w")),
    "stat [-w] path": lambda parsed: m.Exists(parsed["path"], watch=parsed.has("w")),
    "exists [-w] path": lambda parsed: m.Exists(parsed["path"], watch=parsed.has("w")),
    "delete [-v version] path": lambda parsed: m.Delete(parsed["path"], parsed.version()),
    "addWatch [-m mode] path": _add_watch,
    "sync path": lambda parsed: m.Sync(parsed["path"]),
    "getAcl path": lambda parsed: m.GetAcl(parsed["path"]),
    "setAcl [-v version] path acl": lambda parsed: m.SetAcl(parsed["path"], parsed["acl"], parsed.version()),
    "addauth scheme auth": lambda parsed: m.Auth(parsed["scheme"], parsed["auth"]),
    "close": lambda parsed: m.CloseSession(),
}
"""The usage line of each command, with the function that makes its request from the parsed arguments."""

USAGES = {usage.name.lower(): usage for usage in map(Usage, REQUESTS)}
"""The parser for each command, by the command's name in lower case."""


def request_for(line: str) -> m.Described:
    """Return the request for a typed line. Raises BadInput with a sentence that says how the command is written."""
    name, _, arguments = line.partition(" ")
    usage = USAGES.get(name.lower())
    if usage is None:
        names = ", ".join(known.name for known in USAGES.values())
        raise BadInput(tr("The commands here are: {names}.", names=names))
    try:
        parsed = usage.read(words_of(arguments))
        request = REQUESTS[usage.text](parsed)
    except BadInput, ValueError, KeyError:
        raise BadInput(tr("Usage: {usage}", usage=usage.text)) from None
    if "path" in parsed.words:
        _check_path(parsed, usage)
    if parsed["acl"]:
        read_acl(parsed["acl"])  # this only checks the text, because the request carries it unparsed
    return request


def _check_path(parsed: ParsedArguments, usage: Usage) -> None:
    path = parsed["path"]
    # The server appends a number to the path of a sequential node, so that path may end with a slash.
    is_sequential = parsed.has("s")
    final_path = f"{path}0" if is_sequential else path
    if not is_valid(final_path):
        raise BadInput(tr("{path} is not a path like /app/a. Usage: {usage}", path=path, usage=usage.text))
