"""Says what requests have done. Like requests of several clients share one clause."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from consensus_lab.kernel.picture import Names
from consensus_lab.language.sentences import tr
from consensus_lab.zookeeper.simulation import messages as m
from consensus_lab.zookeeper.simulation.board.calls import Call
from consensus_lab.zookeeper.simulation.board.words import in_order, quoted, reason
from consensus_lab.zookeeper.simulation.requests import Read
from consensus_lab.zookeeper.wire.paths import parent_of

LONGEST = 40
"""The letters that several paths in one clause may have together."""


def deeds(calls: list[Call]) -> Iterator[str]:
    """One clause for each kind of request and result, in the order of the first of each."""
    groups: dict[Any, list[Call]] = {}
    for call in calls:
        request = call.request
        kind = (
            (bool(request.session), bool(call.answer.session))
            if isinstance(request, m.Connect)
            else getattr(request, "watch", False)
        )
        groups.setdefault((type(request), call.error, kind), []).append(call)
    for group in (part for alike in groups.values() for part in _equal(alike)):
        who = in_order(call.client for call in group)
        if isinstance(group[0].request, m.Connect):
            yield _connected(who, group[0])
        elif isinstance(group[0].request, Read) and group[0].error in ("", "NONODE"):
            yield _read(who, group)
        elif group[0].error:
            yield tr("ZooKeeper refuses {who}, because {why}", who=who, why=_why(group[0]))
        else:
            yield _done(who, group)


def _why(call: Call) -> str:
    if call.error == "NOAUTH" and isinstance(call.request, m.Create | m.Delete):
        return tr("the access rights of the parent node forbid it")
    is_orphan = call.error == "NONODE" and isinstance(call.request, m.Create)
    return tr("the parent node does not exist") if is_orphan else reason(call.error)


def _equal(group: list[Call]) -> list[list[Call]]:
    """Clients share a clause only if they have done the same to the same nodes, or each to one node of its own."""
    clients = {call.client: [each for each in group if each.client == call.client] for call in group}
    request, paths = group[0].request, [getattr(call.request, "path", "") for call in group]
    one_each = len(clients) == len(group) and not group[0].error
    if one_each and isinstance(request, m.Create) and len(set(map(parent_of, paths))) == 1:
        return [group]
    if one_each and isinstance(request, m.Exists) and request.watch and len(set(paths)) == len(paths):
        return [group]
    parts: dict[object, list[Call]] = {}
    for own in clients.values():
        is_general = isinstance(request, m.Connect | m.Multi) or (own[0].error and not isinstance(request, Read))
        parts.setdefault(is_general or repr([call.request for call in own]), []).extend(own)
    return list(parts.values())


def _connected(who: Names, call: Call) -> str:
    if not call.answer.session:
        return tr("{who} {who:connects|connect} again, but {who:the session has|their sessions have} expired", who=who)
    if call.request.session:
        return tr("{who} {who:connects|connect} again with {who:the old session|their old sessions}", who=who)
    return tr("ZooKeeper opens a session for {who}", who=who)


def _paths(group: list[Call]) -> str:
    """The paths of the nodes. If they are too long: their number, and their parent if they have the same."""
    paths = {call.answer.value if isinstance(call.request, m.Create) else call.request.path for call in group}
    parents = {parent_of(path) for path in paths}
    if len(paths) == 1 or sum(map(len, paths)) <= LONGEST:
        return str(Names(sorted(paths)))
    if len(parents) == 1 and parents.isdisjoint(("", "/")):
        return tr("{count} nodes under {parent}", count=len(paths), parent=parents.pop())
    return tr("{count} nodes", count=len(paths))


def _read(who: Names, group: list[Call]) -> str:
    request, path = group[0].request, _paths(group)
    if group[0].error:
        if request.watch and isinstance(request, m.Exists):
            return tr("{who} {who:watches|watch} {path}, which does not exist", who=who, path=path)
        did = tr("{who} {who:looks|look} for {path} in vain", who=who, path=path)
        return tr("{did}, so no watch is set", did=did) if request.watch else did
    if isinstance(request, m.Exists):
        if request.watch and 1 < len(who) == len(group) == len({call.request.path for call in group}):
            return tr("{who} watch one node each", who=who)
        return tr(
            "{who} {who:watches|watch} {path}" if request.watch else "{who} {who:finds|find} {path}", who=who, path=path
        )
    if isinstance(request, m.GetChildren):
        did = tr("{who} {who:lists|list} the children of {path}", who=who, path=path)
    elif len(found := {call.answer.value[0] for call in group}) == 1 and (data := found.pop()):
        did = tr("{who} {who:reads|read} {data} in {path}", who=who, data=quoted(data), path=path)
    else:
        did = tr("{who} {who:reads|read} {path}", who=who, path=path)
    if not request.watch:
        return did
    return tr("{did} and sets a watch" if len(who) == 1 else "{did} and set a watch", did=did)


def _done(who: Names, group: list[Call]) -> str:
    request = group[0].request
    match request:
        case m.Create() if 1 < len(who) == len(group) and len({parent_of(call.request.path) for call in group}) == 1:
            return tr("{who} create one node each under {parent}", who=who, parent=parent_of(request.path) or "/")
        case m.Create():
            return tr("{who} {who:creates|create} {path}", who=who, path=_paths(group))
        case m.Delete():
            return tr("{who} {who:deletes|delete} {path}", who=who, path=_paths(group))
        case m.SetData() if len(group) == len(who):
            return tr(
                "{who} {who:writes|write} {data} into {path}", who=who, data=quoted(request.data), path=request.path
            )
        case m.SetData():
            count = len(group) // len(who)
            return tr("{who} {who:writes|write} {count} times to {path}", who=who, count=count, path=_paths(group))
        case m.Multi():
            return _transaction(who, group)
        case m.CloseSession():
            return tr("{who} {who:closes its session|close their sessions}", who=who)
        case m.Sync():
            return tr("the server answers the sync of {who}: it is up to date", who=who)
    return tr("; ").join(dict.fromkeys(map(_granted, group)))


def _granted(call: Call) -> str:
    who, path = call.client, call.request.path
    if isinstance(call.request, m.GetAcl):
        return tr("{who} reads the access rights of {path}: {acl}", who=who, path=path, acl=call.answer.value[0])
    if isinstance(call.request, m.SetAcl):
        return tr("{who} sets the access rights of {path} to {acl}", who=who, path=path, acl=call.request.acl)
    if call.request.mode is m.AddWatchMode.PERSISTENT_RECURSIVE:
        return tr("{who} sets a persistent watch on {path} and all below it", who=who, path=path)
    return tr("{who} sets a persistent watch on {path}", who=who, path=path)


def _transaction(who: Names, group: list[Call]) -> str:
    writes = group[0].request.writes
    if len(group) > 1:
        return tr("ZooKeeper carries out {count} transactions for {who}", count=len(group), who=who)
    changes = [
        tr("creates {path}", path=result)
        if isinstance(write, m.Create)
        else tr("deletes {path}" if isinstance(write, m.Delete) else "writes {path}", path=write.path)
        for write, result in zip(writes, group[0].answer.value, strict=True)
        if not isinstance(write, m.CheckVersion)
    ]
    if not 0 < sum(map(len, changes)) <= 2 * LONGEST:
        return tr("{who} makes {count} changes in one transaction", who=who, count=len(changes))
    return tr("in one transaction {who} {changes}", who=who, changes=Names(changes))
