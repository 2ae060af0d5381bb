"""The shell's commands that are sent to the server. Each has the usage line and the output of Apache's zkCli."""

import base64
import re
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple

from consensus_lab.language.bad_input import BadInput, cited
from consensus_lab.language.decoding import decode
from consensus_lab.user_code.user_files import read_small_file
from consensus_lab.zookeeper.client import (
    AddWatchMode,
    BadVersionError,
    CreateMode,
    NoAuthError,
    NoNodeError,
    NotEmptyError,
    WatchedEvent,
    WatcherType,
    ZnodeStat,
    ZooKeeper,
    ZookeeperError,
    arguments,
    operations,
)
from consensus_lab.zookeeper.client.errors import InvalidACLError
from consensus_lab.zookeeper.core.acl import read_acl, rights_text
from consensus_lab.zookeeper.core.data_node import MAX_TTL
from consensus_lab.zookeeper.core.quota import limit_path
from consensus_lab.zookeeper.quorum.membership import read_text
from consensus_lab.zookeeper.shell import quotas, text
from consensus_lab.zookeeper.shell.usage import ParsedArguments, Usage
from consensus_lab.zookeeper.wire.jute import MAX_BUFFER
from consensus_lab.zookeeper.wire.numbers import MAX_INT, MAX_LONG
from consensus_lab.zookeeper.wire.opcodes import OpCode
from consensus_lab.zookeeper.wire.paths import CONFIG, ROOT
from consensus_lab.zookeeper.wire.records import ACL

CommandFunction = Callable[["Context", ParsedArguments], Awaitable[None]]
Watcher = Callable[[WatchedEvent], None]
DELETE_OVERHEAD = 34
"""The bytes that a transaction with one delete needs in addition to the path."""


@dataclass(eq=False)
class Context:
    """What a command works with: the client, and the function `show`, which prints one line of output."""

    zk: ZooKeeper
    show: Callable[[object], None]
    is_interactive: bool = False  # A person gets more readable output. A script gets exactly that of zkCli.
    shows_watches: bool = True
    show_aside: Callable[[object], None] | None = None  # It prints on standard error, if the two streams are separate.

    def remark(self, line: str) -> None:
        """Print a line that zkCli prints on standard error: a refusal, a warning, or the path of a new node."""
        show = self.show_aside or self.show
        show(line)

    def watch(self, event: WatchedEvent) -> None:
        """Print a watch event. This is the watcher of all commands."""
        if self.shows_watches:
            # If the pipe is closed or the disk is full, the next command that prints will report it.
            with suppress(OSError):
                self.show(text.event_line(event))

    def show_stat(self, stat: ZnodeStat) -> None:
        for line in text.stat_lines(stat, is_interactive=self.is_interactive):
            self.show(line)


class Command(NamedTuple):
    """A command of the shell: its arguments, its help text, and the function that runs it."""

    usage: Usage
    help: str
    run: CommandFunction
    writes: bool = False  # Whether it may change the tree.


COMMANDS: dict[str, Command] = {}
"""The commands by name. The decorator `command` fills this table."""


def command(usage_line: str, *, writes: bool = False) -> Callable[[CommandFunction], CommandFunction]:
    """Register a function as the command with this usage line. The function's docstring is the help text."""

    def register(function: CommandFunction) -> CommandFunction:
        usage = Usage(usage_line)
        help_text = (function.__doc__ or "").strip()
        COMMANDS[usage.name] = Command(usage, help_text, function, writes)
        return function

    return register


# -- nodes and watches -------------------------------------------------------------------------------------------------


@command("ls [-s] [-w] [-R] path [watch]")
async def ls(context: Context, args: ParsedArguments) -> None:
    """List the children of a node; -s: and its stat; -w: watch them; -R: everything below."""
    watch = _watcher(context, args, old_form="ls path [watch]", new_form="ls [-w] path")
    if args.has("R"):
        await _list_subtree(context, args["path"], watch)
        return
    names, stat = await context.zk.get_children(args["path"], watch=watch, include_data=True)
    context.show(text.listed(names))
    if args.has("s"):
        context.show_stat(stat)


def _watcher(context: Context, args: ParsedArguments, old_form: str, new_form: str) -> Watcher | None:
    """Return the watcher for a read, if it has -w. In the old form of zkCli, any word after the path means -w."""
    if "watch" in args.words:
        _warn_of_old_form(context, old_form, new_form)
        return context.watch
    return context.watch if args.has("w") else None


def _warn_of_old_form(context: Context, old_form: str, new_form: str) -> None:
    context.remark(f"'{old_form}' has been deprecated. Please use '{new_form}' instead.")


async def _list_subtree(context: Context, top: str, watch: Watcher | None) -> None:
    """Print all paths at and below `top`. As in zkCli, all children of a node come before any of its grandchildren.

    `watch` is set on the data of `top`, and on the children of every node.
    """
    await context.zk.get(top, watch=watch)
    context.show(top)
    stack = [top]
    while stack:
        with suppress(NoNodeError):  # The node may have been deleted since its parent was listed.
            children = await _child_paths(context.zk, stack.pop(), watch)
            for child in children:
                context.show(child)
            stack += reversed(children)  # The first child must be on top.


async def walk(zk: ZooKeeper, top: str) -> AsyncIterator[tuple[str, bytes, ZnodeStat]]:
    """Yield the path, data and stat of every node at and below `top`, depth first."""
    stack = [top]
    while stack:
        path = stack.pop()
        try:
            data, stat = await zk.get(path)
            yield path, data, stat
            children = await _child_paths(zk, path)
            stack += reversed(children)  # The first child must be on top.
        except NoNodeError:
            # A node below `top` may have been deleted since its parent was listed. That is not an error.
            if path == top:
                raise


async def subtree_paths(zk: ZooKeeper, top: str) -> list[str]:
    """Return `top` and all paths below it, level by level."""
    paths = [top]
    for path in paths:  # The loop also visits the paths that it appends.
        with suppress(NoNodeError):  # The node may have been deleted since its parent was listed.
            paths += await _child_paths(zk, path)
    return paths


async def _child_paths(zk: ZooKeeper, parent: str, watch: Watcher | None = None) -> list[str]:
    """Return the full paths of a node's children, sorted by name."""
    names = await zk.get_children(parent, watch=watch)
    return [f"{parent.rstrip('/')}/{name}" for name in sorted(names)]


@command("create [-s] [-e] [-c] [-t ttl] path [data] [acl]", writes=True)
async def create(context: Context, args: ParsedArguments) -> None:
    """Create a node; -s: sequential; -e: ephemeral; -c: container; -t: deleted after TTL ms without children and
    changes.
    """
    acl = read_acl(args["acl"]) if args["acl"] else None
    mode = _create_mode(args)
    ttl = args.number("t", least=1, most=MAX_TTL) if args.has("t") else None
    data = args["data"].encode() if "data" in args.words else None  # ZooKeeper tells null from empty data.
    try:
        created_path = await context.zk.create_node(args["path"], data, acl, mode, ttl=ttl)
    except InvalidACLError as error:
        context.remark(text.error_code_line(error))  # zkCli reports this error twice.
        raise
    context.remark(f"Created {created_path}")


def _create_mode(args: ParsedArguments) -> CreateMode:
    """Return the type of node that the options of `create` ask for. Raises BadInput if they contradict each other."""
    is_ephemeral = args.has("e")
    is_sequential = args.has("s")
    is_container = args.has("c")
    if args.has("t"):
        if is_ephemeral or is_container:
            raise BadInput("-t cannot be combined with -e or -c: these nodes are deleted in another way")
        return CreateMode.PERSISTENT_SEQUENTIAL_WITH_TTL if is_sequential else CreateMode.PERSISTENT_WITH_TTL
    if is_container:
        if is_ephemeral or is_sequential:
            raise BadInput("-c cannot be combined with -s or -e")
        return CreateMode.CONTAINER
    return arguments.mode(is_ephemeral, is_sequential)


@command("get [-s] [-w] [-b] [-x] path [watch]")
async def get(context: Context, args: ParsedArguments) -> None:
    """Print a node's data; -s: and its stat; -w: watch it; -b: in base64; -x: as a hex dump."""
    watch = _watcher(context, args, old_form="get path [watch]", new_form="get [-s] [-w] path")
    data, stat = await _data_or_null(context.zk, args["path"], watch)
    if data is None:
        data = b"null"
    if args.has("x"):
        context.show(text.hex_dump(data))
    elif args.has("b"):
        context.show(base64.b64encode(data).decode())
    else:
        # A person sees the value of each byte that is not UTF-8. A script gets a replacement character, as from zkCli.
        errors = "backslashreplace" if context.is_interactive else "replace"
        context.show(data.decode("utf-8", errors))
    if args.has("s"):
        context.show_stat(stat)


async def _data_or_null(zk: ZooKeeper, path: str, watch: Watcher | None) -> tuple[bytes | None, ZnodeStat]:
    """Read a node as `zk.get` does, but tell null from empty data. The client offers no call for that."""
    packet = operations.watchable_read(OpCode.get_data, zk._server_path(path), watch, operations.read_data_or_null)
    data, stat = await zk._submit(packet)
    return data, stat


@command("set [-s] [-v version] [-b] path data", writes=True)
async def set_data(context: Context, args: ParsedArguments) -> None:
    """Give a node new data; -v: only if it has this version; -s: print its stat; -b: the data is in base64."""
    data = _from_base64(args["data"]) if args.has("b") else args["data"].encode()
    stat = await context.zk.set(args["path"], data, args.version())
    if args.has("s"):
        context.show_stat(stat)


def _from_base64(encoded: str) -> bytes:
    """Decode base64, whose padding is optional, as in Java. Raises BadInput."""
    padding = "" if "=" in encoded else "=" * (-len(encoded) % 4)
    try:
        return base64.b64decode(encoded + padding, validate=True)
    except ValueError:
        raise BadInput(f"-b takes data in base64, such as aGk=, not {cited(encoded)}") from None


@command("stat [-w] path [watch]")
async def stat(context: Context, args: ParsedArguments) -> None:
    """Print a node's stat; -w: watch it, even if it does not exist yet."""
    watch = _watcher(context, args, old_form="stat path [watch]", new_form="stat [-w] path")
    node_stat = await context.zk.exists(args["path"], watch=watch)
    if node_stat is None:
        raise NoNodeError(args["path"])
    context.show_stat(node_stat)


@command("delete [-v version] path [version]", writes=True)
async def delete(context: Context, args: ParsedArguments) -> None:
    """Delete a node without children; -v: only if it has this version."""
    if "version" in args.words:
        _warn_of_old_form(context, old_form="delete path [version]", new_form="delete [-v version] path")
        # zkCli ignores this version, and so deletes a node that the user wanted to keep.
        args = ParsedArguments({"v": args["version"], **args.options}, args.words)
    await context.zk.delete(args["path"], args.version())


@command("deleteall [-b size] path", writes=True)
async def deleteall(context: Context, args: ParsedArguments) -> None:
    """Delete a node and everything below it; -b: the most nodes in one transaction (1000), or 0 for no transactions."""
    zk = context.zk
    top = args["path"]
    batch_size = args.number("b", default=1000, least=-MAX_INT - 1, most=MAX_INT)
    if await zk.exists(top) is None:
        raise NoNodeError(top)
    paths = await subtree_paths(zk, top)
    paths.reverse()  # Children must be deleted before their parents.
    if batch_size < 1:
        for path in paths:
            await zk.delete(path)
        return

    # A server hangs up on a request that is too long, so long paths need smaller batches.
    longest_path = max(len(f"{zk.cnxn.chroot}{path}".encode()) for path in paths)
    deletes_that_fit = max(1, MAX_BUFFER // (longest_path + DELETE_OVERHEAD))
    batch_size = min(batch_size, deletes_that_fit)
    for start in range(0, len(paths), batch_size):
        changes = zk.transaction()
        for path in paths[start : start + batch_size]:
            changes.delete(path)
        results = await changes.commit()
        if any(isinstance(result, (NoNodeError, NotEmptyError)) for result in results):
            # Other clients have changed the tree in the meantime. Delete what is left, node by node.
            await zk.delete(top, recursive=True)
            return
        if any(isinstance(result, ZookeeperError) for result in results):
            raise ValueError("Failed to delete some node(s) in the subtree!")


@command("addWatch [-m mode] path")
async def add_watch(context: Context, args: ParsedArguments) -> None:
    """Watch a node until removewatches; -m PERSISTENT: itself only; PERSISTENT_RECURSIVE: and all below."""
    name = args.options.get("m", "PERSISTENT_RECURSIVE").upper()
    if name not in AddWatchMode.__members__:
        raise BadInput(f"-m is {' or '.join(AddWatchMode.__members__)}, not {cited(name)}")
    await context.zk.add_watch(args["path"], context.watch, AddWatchMode[name])


WATCHER_TYPES = {
    "c": WatcherType.Children,
    "d": WatcherType.Data,
    "p": WatcherType.Persistent,
    "r": WatcherType.PersistentRecursive,
}
"""The options of `removewatches`. If several are given, the one that stands first here counts."""


@command("removewatches [-c] [-d] [-p] [-r] [-a] [-l] path")
async def remove_watches(context: Context, args: ParsedArguments) -> None:
    """Stop watching a node; -c: its children; -d: its data; -p, -r: a persistent or recursive watch of addWatch;
    -a: all, as without an option; -l: also if no server is connected now.
    """
    chosen = [watcher_type for option, watcher_type in WATCHER_TYPES.items() if args.has(option)]
    watcher_type = chosen[0] if chosen else WatcherType.Any
    await context.zk.remove_all_watches(args["path"], watcher_type, local=args.has("l"))


@command("printwatches [on_or_off]")
async def print_watches(context: Context, args: ParsedArguments) -> None:
    """Say whether watch events are printed, or change it: printwatches off."""
    if args["on_or_off"]:
        context.shows_watches = args["on_or_off"] == "on"
    else:
        context.show(f"printwatches is {'on' if context.shows_watches else 'off'}")


@command("sync path")
async def sync(context: Context, args: ParsedArguments) -> None:
    """Have the server catch up with the leader."""
    await context.zk.sync(args["path"])
    context.show("Sync is OK")


@command("getEphemerals [path]")
async def get_ephemerals(context: Context, args: ParsedArguments) -> None:
    """List the ephemeral nodes of this session, those that begin with a path."""
    paths = await context.zk.get_ephemerals(args["path"] or ROOT)
    context.show(text.listed(paths))


@command("getAllChildrenNumber path")
async def get_all_children_number(context: Context, args: ParsedArguments) -> None:
    """Count the nodes below a node."""
    context.show(await context.zk.get_all_children_number(args["path"]))


@command("config [-s] [-w] [-c]")
async def config(context: Context, args: ParsedArguments) -> None:
    """Print the servers of the ensemble; -c: its version and connect string; -s: and the stat; -w: watch it."""
    if not args.has("c"):
        # The configuration is the data of a node, and -s and -w mean the same as for `get`.
        await get(context, ParsedArguments(args.options, {"path": CONFIG}))
        return
    data, stat = await context.zk.get(CONFIG, watch=context.watch if args.has("w") else None)
    # The node's data has one line for each server, with its addresses, and one with the version.
    membership = read_text(data.decode("utf-8", "replace"))
    addresses = []
    for member in membership.members.values():
        if member.client:  # This is the server's address for clients, which is optional.
            host, port = member.client
            addresses.append(f"{host}:{port}")
    version = f"{membership.version:x}" if data else ""  # A single server has no configuration.
    context.show(f"{version} {','.join(addresses)}")
    if args.has("s"):
        context.show_stat(stat)


# -- ACLs, identities, quotas and the ensemble -------------------------------------------------------------------------


@command("getAcl [-s] path")
async def get_acl(context: Context, args: ParsedArguments) -> None:
    """Print the access control list of a node; -s: and its stat."""
    acl, stat = await context.zk.get_acls(args["path"])
    for entry in acl:
        context.show(f"'{entry.id.scheme},'{entry.id.id}")  # zkCli has these odd quotes, too.
        context.show(f": {rights_text(entry.perms)}")
    if args.has("s"):
        context.show_stat(stat)


@command("setAcl [-s] [-v version] [-R] path acl", writes=True)
async def set_acl(context: Context, args: ParsedArguments) -> None:
    """Set the access control list of a node: setAcl /mine world:anyone:r,auth::cdrwa; -R: and of everything below."""
    acl = read_acl(args["acl"])
    if args.has("R"):
        await _set_acl_of_subtree(context, args, acl)
        return
    stat = await context.zk.set_acls(args["path"], acl, args.version())
    if args.has("s"):
        context.show_stat(stat)


async def _set_acl_of_subtree(context: Context, args: ParsedArguments, acl: Sequence[ACL]) -> None:
    """Carry out `setAcl -R`. It goes on after a refusal, so that the remaining nodes are not left open.

    Raises ValueError at the end, with a line for each refusal.
    """
    zk = context.zk
    if await zk.exists(args["path"]) is None:
        raise NoNodeError(args["path"])
    refusals = []
    paths = [args["path"]]
    for path in paths:  # The loop also visits the paths that it appends.
        # The new ACL may take away our right to list the children, or grant it. So try before, and else after.
        children = await _readable_children(zk, path)
        try:
            await zk.set_acls(path, acl, args.version())
        except (NoAuthError, BadVersionError, InvalidACLError, NoNodeError) as error:
            refusals.append(text.error_code_line(error))
        if children is None:
            children = await _readable_children(zk, path)
        if children is None:
            refusals.append(text.refusal(NoAuthError(path)))
        paths += children or []
    if refusals:
        raise ValueError("\n".join(refusals))


async def _readable_children(zk: ZooKeeper, parent: str) -> list[str] | None:
    """Return the paths of a node's children, or None if this session may not list them."""
    try:
        return await _child_paths(zk, parent)
    except NoAuthError:
        return None
    except NoNodeError:
        return []


@command("addauth scheme [auth]")
async def add_auth(context: Context, args: ParsedArguments) -> None:
    """Authenticate yourself: addauth digest alice:secret"""
    await context.zk.add_auth(args["scheme"], args["auth"])


@command("whoami")
async def who_am_i(context: Context, args: ParsedArguments) -> None:
    """Print the identities that the server knows for this connection."""
    context.show("Auth scheme: User")
    for info in await context.zk.who_am_i():
        context.show(f"{info.auth_scheme}: {info.user}")


@command("setquota [-n count] [-b bytes] [-N count] [-B bytes] path", writes=True)
async def set_quota(context: Context, args: ParsedArguments) -> None:
    """Set a quota for the number of nodes (-n) or bytes (-b) at and below a node. With -N or -B the server refuses
    more.
    """
    if not args.options:
        raise BadInput("name a limit: -n, -b, -N or -B, each with a number")
    limits = {}
    for option in args.options:
        is_count = option in ("n", "N")
        limit = args.number(option, most=MAX_INT if is_count else MAX_LONG)
        if is_count and limit < 1:
            raise BadInput("the num quota must be greater than zero")
        if limit < 0:
            raise BadInput("the bytes quota must be greater than or equal to zero")
        limits[quotas.LIMITS[option]] = limit
    for warning in await quotas.set_limits(context.zk, args["path"], limits):
        context.show(warning)


@command("listquota path")
async def list_quota(context: Context, args: ParsedArguments) -> None:
    """Print the limits of a node, and how much there is."""
    path = args["path"]
    context.remark(f"absolute path is {limit_path(path)}")
    try:
        limits, usage = await quotas.limits_and_usage(context.zk, path)
    except NoNodeError:
        context.remark(f"quota for {path} does not exist.")
        return
    context.show(f"Output quota for {path} {limits.encode().decode()}")
    context.show(f"Output stat for {path} {usage.encode().decode()}")


@command("delquota [-n] [-b] [-N] [-B] path", writes=True)
async def delete_quota(context: Context, args: ParsedArguments) -> None:
    """Delete the quota of a node, or only the named limits."""
    path = args["path"]
    if await context.zk.exists(limit_path(path)) is None:
        raise ValueError(f"Quota does not exist for {path}")
    if args.options:
        names = [quotas.LIMITS[option] for option in args.options]
        await quotas.remove_limits(context.zk, path, names)
    else:
        await quotas.remove_quota(context.zk, path)


@command("reconfig [-s] [-v version] [-add servers] [-remove ids] [-members servers] [-file path]", writes=True)
async def reconfig(context: Context, args: ParsedArguments) -> None:
    """Change the members of the ensemble: reconfig -add server.4=host:2888:3888;2181; -v: only from this version on."""
    # Like zkCli, we accept keys and roles such as SERVER.4 and OBSERVER.
    joining = args.options.get("add", "").lower() or None
    leaving = args.options.get("remove", "").lower() or None
    members = args.options.get("members", "").lower() or None
    if args.has("file"):
        members_in_file = servers_in(Path(args.options["file"]))
        members = ",".join(part for part in (members, members_in_file) if part)
    if not (joining or leaving or members):
        raise BadInput("name the change: -add SERVERS, -remove IDS, or all members with -members SERVERS or -file PATH")
    if members and (joining or leaving):
        raise BadInput("-members and -file name all servers; -add and -remove cannot change that")
    version = args.options.get("v", "-1")
    if not re.fullmatch(r"-1|[0-9a-fA-F]{1,16}", version):
        raise BadInput(f"-v takes the version that `config` shows, such as 100000003, not {cited(version)}")
    data, stat = await context.zk.reconfig(joining, leaving, members, int(version, 16))
    context.show(f"Committed new configuration:\n{data.decode()}")
    if args.has("s"):
        context.show_stat(stat)


def servers_in(path: Path) -> str:
    """Return the lines of a dynamic configuration file, separated by commas. Raises BadInput."""
    try:
        lines = decode(read_small_file(path), "replace").splitlines()  # Comments may have any bytes, as in zoo.cfg.
    except OSError as error:
        raise BadInput(f"{path}: {error.strerror}") from None
    lines = [line.strip() for line in lines]
    # As in every properties file of Java, a comment begins with # or !.
    return ",".join(line for line in lines if line and not line.startswith(("#", "!")))
