"""The commands about rights, identities, quotas and the ensemble."""

from __future__ import annotations

import re
from pathlib import Path

from consensus_lab.kernel.bad_input import BadInput, cited
from consensus_lab.zookeeper.client import NodeExistsError, NoNodeError
from consensus_lab.zookeeper.core.acl_text import read_acl
from consensus_lab.zookeeper.core.quota import HARD_LIMITS, StatsTrack, limit_path, stat_path
from consensus_lab.zookeeper.shell import text
from consensus_lab.zookeeper.shell.commands import Context, below, command
from consensus_lab.zookeeper.shell.usage import Given

LIMITS = {"n": "count", "b": "bytes", "N": HARD_LIMITS["count"], "B": HARD_LIMITS["bytes"]}
"""The options of a quota, and the limit that each one sets."""


@command("getAcl [-s] path")
async def get_acl(context: Context, given: Given) -> None:
    """Print the access control list of a node; -s: and its stat."""
    acl, stat = await context.zk.get_acls(given["path"])
    for line in text.acl_lines(acl):
        context.show(line)
    if given.has("s"):
        context.show_stat(stat)


@command("setAcl [-s] [-v version] [-R] path acl")
async def set_acl(context: Context, given: Given) -> None:
    """Set the access control list of a node: setAcl /mine world:anyone:r,auth::cdrwa; -R: and of everything below."""
    acl = read_acl(given["acl"])
    for path in await below(context.zk, given["path"]) if given.has("R") else [given["path"]]:
        stat = await context.zk.set_acls(path, acl, given.version())
        if given.has("s"):
            context.show_stat(stat)


@command("addauth scheme auth")
async def add_auth(context: Context, given: Given) -> None:
    """Authenticate yourself: addauth digest alice:secret"""
    await context.zk.add_auth(given["scheme"], given["auth"])


@command("whoami")
async def who_am_i(context: Context, given: Given) -> None:
    """Print the identities that the server knows for this connection."""
    context.show("Auth scheme: User")
    for info in await context.zk.who_am_i():
        context.show(f"{info.auth_scheme}: {info.user}")


@command("setquota [-n count] [-b bytes] [-N count] [-B bytes] path")
async def set_quota(context: Context, given: Given) -> None:
    """Set a quota for the number of nodes (-n) or bytes (-b) at and below a node. With -N or -B the server refuses
    more.
    """
    if not given.options:
        raise BadInput("name a limit: -n, -b, -N or -B, each with a number")
    path = given["path"]
    wanted = {LIMITS[letter]: given.number(letter) for letter in given.options}
    await context.zk.ensure_path(stat_path(path).rpartition("/")[0])
    limits = StatsTrack(await _limits(context, path))
    for name, limit in wanted.items():
        limits.set(name, limit)
    await _write_limits(context, path, limits)


async def _limits(context: Context, path: str) -> bytes:
    try:
        return (await context.zk.get(limit_path(path)))[0]
    except NoNodeError:
        return b""


async def _write_limits(context: Context, path: str, limits: StatsTrack) -> None:
    try:
        await context.zk.create(limit_path(path), limits.encode())
        await context.zk.create(stat_path(path), StatsTrack(b"count=0,bytes=0").encode())
    except NodeExistsError:
        await context.zk.set(limit_path(path), limits.encode())


@command("listquota path")
async def list_quota(context: Context, given: Given) -> None:
    """Print the limits of a node, and how much there is."""
    path = given["path"]
    context.show(f"absolute path is {limit_path(path)}")
    try:
        context.show(f"Output quota for {path} {(await context.zk.get(limit_path(path)))[0].decode()}")
        context.show(f"Output stat for {path} {(await context.zk.get(stat_path(path)))[0].decode()}")
    except NoNodeError:
        context.show(f"quota for {path} does not exist.")


@command("delquota [-n] [-b] [-N] [-B] path")
async def delete_quota(context: Context, given: Given) -> None:
    """Delete the quota of a node, or only the named limits."""
    path = given["path"]
    if given.options:
        limits = StatsTrack(await _limits(context, path))
        for letter in given.options:
            limits.set(LIMITS[letter], -1)
        await context.zk.set(limit_path(path), limits.encode())
        return
    for node in (limit_path(path), stat_path(path)):
        await context.zk.delete(node)


@command("reconfig [-s] [-v version] [-add servers] [-remove ids] [-members servers] [-file path]")
async def reconfig(context: Context, given: Given) -> None:
    """Change the members of the ensemble: reconfig -add server.4=host:2888:3888;2181; -v: only from this version on."""
    joining, leaving, members = (given.options.get(name) for name in ("add", "remove", "members"))
    if "file" in given.options:
        members = ",".join(filter(None, (members, servers_in(Path(given.options["file"])))))
    if not (joining or leaving or members):
        raise BadInput("name the change: -add SERVERS, -remove IDS, or all members with -members SERVERS or -file PATH")
    if members and (joining or leaving):
        raise BadInput("-members and -file name all servers; -add and -remove cannot change that")
    version = given.options.get("v", "-1")
    if not re.fullmatch(r"-1|[0-9a-fA-F]{1,16}", version):
        raise BadInput(f"-v takes the version that `config` shows, such as 100000003, not {cited(version)}")
    data, stat = await context.zk.reconfig(joining, leaving, members, int(version, 16))
    context.show(f"Committed new configuration:\n{data.decode()}")
    if given.has("s"):
        context.show_stat(stat)


def servers_in(path: Path) -> str:
    """Return the lines of a dynamic configuration file, separated by commas. Raises BadInput."""
    try:
        lines = path.read_text(encoding="utf-8-sig", errors="replace").splitlines()
    except OSError as error:
        raise BadInput(f"{path}: {error.strerror}") from None
    return ",".join(line.strip() for line in lines if line.strip() and not line.lstrip().startswith(("#", "!")))
