"""Says what has become of the requests in a round: answered, waiting inside the server, or not yet arrived there.

Similar requests of several clients share one clause, such as "c1 and c2 create one node each under /lock".
"""

from collections.abc import Hashable, Iterator, Sequence

from consensus_lab.kernel import Address
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.facts import Names
from consensus_lab.zookeeper.teaching.observed.reading import RECENT, quoted, reason, sorted_names
from consensus_lab.zookeeper.teaching.observed.received_calls import ReceivedCall, calls_in
from consensus_lab.zookeeper.teaching.observed.rounds import Round
from consensus_lab.zookeeper.teaching.simulation import messages as m
from consensus_lab.zookeeper.teaching.simulation.cast import SERVER
from consensus_lab.zookeeper.wire.paths import parent_of

LONGEST_PATHS = 40
"""A clause names several paths only if they have at most this number of letters together."""
LONGEST_CHANGES = 80
"""A clause lists the changes of a multi only if their descriptions have at most this number of letters together."""


class CallsOfRound:
    """The calls that the server has received or answered in one round, which is the steps between two pictures.

    `answered_late` are the calls that were answered in this round, but had arrived in an earlier one.
    """

    def __init__(self, round_: Round) -> None:
        # A call that is answered in this round may have arrived in an earlier one, so we also read older entries.
        entries = round_.after.server_history(round_.server_entry_count + RECENT)
        first_index_of_round = len(entries) - round_.server_entry_count
        calls = calls_in(entries)
        self.received = [call for call in calls if call.received_at >= first_index_of_round]
        self.answered = [call for call in calls if call.answered_at >= first_index_of_round]
        self.answered_late = [call for call in self.answered if call.received_at < first_index_of_round]


def request_clauses(round_: Round, calls: CallsOfRound) -> Iterator[str]:
    """Yield the clauses about all requests of a round."""
    yield from _answered_clauses(round_, calls)
    yield from _unanswered_clauses([call for call in calls.received if call.answer is None])
    yield from _command_clauses(round_)


def _answered_clauses(round_: Round, calls: CallsOfRound) -> Iterator[str]:
    """Say what the server has answered, and which of those answers cannot reach their clients."""
    # A client may have hung up or crashed since it sent its requests. One short clause then covers all its requests.
    late_requests = [call for call in calls.answered_late if not isinstance(call.request, m.Connect)]
    absent_clients = sorted_names(call.client for call in late_requests if not round_.is_listening(call.client))
    if absent_clients:
        yield tr("the server finishes the earlier requests from {who}", who=absent_clients)

    # The usual clause for a reconnect is "c1 connects again". It would be false if the answer cannot reach c1.
    reconnects = [call for call in calls.answered if _has_continued_session(call)]
    unheard_reconnects = [call for call in reconnects if not round_.after.hears_server(call.client)]
    if unheard_reconnects:
        yield tr(
            "the server lets {who} keep the old {who:session|sessions}, but its {who:answer|answers} cannot arrive now",
            who=sorted_names(call.client for call in unheard_reconnects),
        )

    other_calls = [call for call in calls.answered if call not in unheard_reconnects]
    yield from _result_clauses([call for call in other_calls if call.client not in absent_clients])

    running_clients = {call.client for call in other_calls if round_.after.is_running(call.client)}
    cut_off_clients = sorted_names(client for client in running_clients if not round_.after.hears_server(client))
    if cut_off_clients:
        yield tr("the {who:answer|answers} for {who} cannot arrive now", who=cut_off_clients)


def _has_continued_session(call: ReceivedCall) -> bool:
    """Whether this answered call is a `Connect` that asked to continue a session, and the server has agreed."""
    return isinstance(call.request, m.Connect) and bool(call.request.session) and bool(call.answer.session)


def _unanswered_clauses(calls: Sequence[ReceivedCall]) -> Iterator[str]:
    """Say why these calls have no answer, although they have reached the server."""
    turned_away = sorted_names(call.client for call in calls if call.is_turned_away)
    if turned_away:
        yield tr("the server turns away {who}, who {who:has|have} seen a later zxid than its own", who=turned_away)
    for call in calls:
        if call.is_turned_away:
            continue
        if isinstance(call.request, m.Connect):
            yield tr("{who} asks for a session, and has no answer yet", who=call.client)
        elif call.record:  # a write, which waits for the disk; Prep and Sync are the server's request processors
            yield tr("Prep checks {who}'s write, and passes it on to Sync", who=call.client)
        elif isinstance(call.request, m.Read):
            yield tr("{who}'s read waits in line", who=call.client)
        else:
            yield tr("{who}'s request has no answer yet", who=call.client)


def _command_clauses(round_: Round) -> Iterator[str]:
    """Describe the commands that a user has given to clients in this round, and that have not reached the server.

    If the server has heard from a client in the same round, the clause about its request says enough.
    """
    commands_by_client: dict[Address, list[m.Described]] = {}
    for delivery in round_.deliveries:
        if delivery.to == SERVER:
            continue
        if isinstance(delivery.message, m.Connect):
            yield tr("a new client, {who}, asks for a session", who=delivery.to)
        elif isinstance(delivery.message, m.REQUESTS):
            commands_by_client.setdefault(delivery.to, []).append(delivery.message)

    heard_by_server = round_.heard_by_server(object)  # the senders of messages of any type
    for client in sorted_names(name for name in commands_by_client if name not in heard_by_server):
        commands = commands_by_client[client]
        if len(commands) > 1:
            yield tr("{who} makes {count} calls", who=client, count=len(commands))
        elif isinstance(commands[0], m.CloseSession):
            yield tr("{who} asks to close its session", who=client)
        else:
            yield commands[0].arrival(client, SERVER)  # the message's own sentence, such as "c1 asks to delete /a"


# -- sorting answered calls into groups that share a clause ------------------------------------------------------------


def _result_clauses(calls: Sequence[ReceivedCall]) -> Iterator[str]:
    """Yield one clause for each group of similar calls, in the order of each group's first call."""
    calls_by_kind: dict[Hashable, list[ReceivedCall]] = {}
    for call in calls:
        calls_by_kind.setdefault(_kind_of(call), []).append(call)
    for similar_calls in calls_by_kind.values():
        for group in _groups_with_one_clause(similar_calls):
            yield _result_clause(group)


def _kind_of(call: ReceivedCall) -> Hashable:
    """A key that is equal for calls with the same type of request and the same type of result."""
    request = call.request
    if isinstance(request, m.Connect):
        asks_for_old_session = bool(request.session)
        gets_a_session = bool(call.answer.session)
        return m.Connect, asks_for_old_session, gets_a_session
    sets_a_watch = isinstance(request, m.Read) and request.watch
    return type(request), call.error, sets_a_watch  # type: ignore[return-value]


def _groups_with_one_clause(calls: list[ReceivedCall]) -> list[list[ReceivedCall]]:
    """Split calls with the same type of request and result into groups, each of which one clause can describe.

    "c1 and c2 read /a" must be true of both clients, so a client that has read /b goes into another group.
    """
    calls_by_client: dict[Address, list[ReceivedCall]] = {}
    for call in calls:
        calls_by_client.setdefault(call.client, []).append(call)

    has_one_call_each = len(calls_by_client) == len(calls)
    if has_one_call_each and not calls[0].error and _concern_one_node_each(calls):
        return [calls]  # as in "c1 and c2 watch one node each"
    if not _clause_names_paths(calls[0]):
        return [calls]  # as in "ZooKeeper opens a session for c1 and c2"

    # Otherwise, clients share a clause only if they have made exactly the same requests.
    groups: dict[str, list[ReceivedCall]] = {}
    for calls_of_client in calls_by_client.values():
        requests = repr([call.request for call in calls_of_client])
        groups.setdefault(requests, []).extend(calls_of_client)
    return list(groups.values())


def _concern_one_node_each(calls: Sequence[ReceivedCall]) -> bool:
    """Whether these calls, which all have the same type, can be told as "one node each".

    That is so if they all create nodes under the same parent, or if each sets a watch on a different node.
    """
    first_request = calls[0].request
    if isinstance(first_request, m.Create):
        parents = {call.request.path.rpartition("/")[0] for call in calls}
        return len(parents) == 1
    if isinstance(first_request, m.Exists) and first_request.watch:
        paths = {call.request.path for call in calls}
        return len(paths) == len(calls)
    return False


def _clause_names_paths(call: ReceivedCall) -> bool:
    """Whether the clause for calls like this one mentions a path. "ZooKeeper refuses c1, because ..." does not."""
    if isinstance(call.request, m.Connect | m.Multi):
        return False
    return not call.error or isinstance(call.request, m.Read)


# -- the clause for one group of answered calls ------------------------------------------------------------------------


def _result_clause(group: Sequence[ReceivedCall]) -> str:
    """One clause for a group of answered calls that have the same type of request and the same type of result."""
    who = sorted_names(call.client for call in group)
    first = group[0]
    if isinstance(first.request, m.Connect):
        return _greeting_clause(who, first)
    if isinstance(first.request, m.Read) and first.error == "NONODE":
        return _missing_node_clause(who, group)
    if first.error:
        return tr("ZooKeeper rejects {who}'s {who:request|requests} because {why}", who=who, why=_why_refused(first))
    if isinstance(first.request, m.Exists):
        return _exists_clause(who, group)
    if isinstance(first.request, m.Read):
        return _read_clause(who, group)
    return _success_clause(who, group)


def _greeting_clause(who: Names, call: ReceivedCall) -> str:
    """The clause for an answered `Connect`. Session 0 means "a new one" in the request, and "expired" in the answer."""
    if not call.answer.session:
        return tr("{who} {who:reconnects|reconnect}, but {who:the session has|their sessions have} expired", who=who)
    if call.request.session:
        return tr("{who} {who:reconnects|reconnect} with {who:the old session|their old sessions}", who=who)
    return tr("ZooKeeper opens a session for {who}", who=who)


def _why_refused(call: ReceivedCall) -> str:
    """The reason for an error. For some requests, the error is about the parent of the node that they name."""
    if call.error == "NOAUTH" and isinstance(call.request, m.Create | m.Delete):
        return tr("the access rights of the parent node forbid it")
    if call.error == "NONODE" and isinstance(call.request, m.Create):
        return tr("the parent node does not exist")
    return reason(call.error)


def _paths(group: Sequence[ReceivedCall]) -> str:
    """Name the nodes of these calls, as in "/a and /b". If that is too long, count them: "7 nodes under /queue"."""
    # The path of a new sequential node is known only from the answer.
    paths = {call.answer.value if isinstance(call.request, m.Create) else call.request.path for call in group}
    if len(paths) == 1 or sum(map(len, paths)) <= LONGEST_PATHS:
        return str(Names(sorted(paths)))
    parents = {path.rpartition("/")[0] for path in paths}  # not `parent_of`, because a typed path may have no slash
    has_top_level_node = not parents.isdisjoint(("", "/"))
    if len(parents) == 1 and not has_top_level_node:
        return tr("{count} nodes under {parent}", count=len(paths), parent=parents.pop())
    return tr("{count} nodes", count=len(paths))


def _missing_node_clause(who: Names, group: Sequence[ReceivedCall]) -> str:
    """The clause for reads of a node that does not exist. Only `Exists` can set a watch on such a node."""
    request = group[0].request
    path = _paths(group)
    if isinstance(request, m.Exists) and request.watch:
        return tr("{who} {who:watches|watch} {path}, which does not exist", who=who, path=path)
    clause = tr("{who} {who:does|do} not find {path}", who=who, path=path)
    return tr("{did}, so no watch is set", did=clause) if request.watch else clause


def _exists_clause(who: Names, group: Sequence[ReceivedCall]) -> str:
    """The clause for calls of `Exists` that have found their nodes."""
    if not group[0].request.watch:
        return tr("{who} {who:finds|find} {path}", who=who, path=_paths(group))
    if _is_one_node_each(who, group):
        return tr("{who} watch one node each", who=who)
    return tr("{who} {who:watches|watch} {path}", who=who, path=_paths(group))


def _is_one_node_each(who: Names, group: Sequence[ReceivedCall]) -> bool:
    """Whether several clients have made one call each, to create or to watch a node of their own."""
    return len(who) > 1 and len(who) == len(group) and _concern_one_node_each(group)


def _read_clause(who: Names, group: Sequence[ReceivedCall]) -> str:
    """The clause for successful calls of `GetChildren` or `GetData`."""
    request = group[0].request
    path = _paths(group)
    if isinstance(request, m.GetChildren):
        clause = tr("{who} {who:lists|list} the children of {path}", who=who, path=path)
    elif data := _data_read_by_all(group):
        clause = tr("{who} {who:reads|read} {data} from {path}", who=who, data=quoted(data), path=path)
    else:
        clause = tr("{who} {who:reads|read} {path}", who=who, path=path)
    if not request.watch:
        return clause
    return tr("{did} and sets a watch" if len(who) == 1 else "{did} and set a watch", did=clause)


def _data_read_by_all(group: Sequence[ReceivedCall]) -> bytes:
    """The data that these calls of `GetData` have all read. Empty if they have read different data."""
    all_data: set[bytes] = set()
    for call in group:
        data, _stat = call.answer.value
        all_data.add(data)
    return all_data.pop() if len(all_data) == 1 else b""


def _success_clause(who: Names, group: Sequence[ReceivedCall]) -> str:
    """The clause for successful calls, other than a `Connect` or a read of a node.

    In the templates, ``{who:creates|create}`` picks the verb for one client or for several.
    """
    request = group[0].request
    match request:
        case m.Create() if _is_one_node_each(who, group):
            parent = parent_of(request.path) or "/"
            return tr("{who} create one node each under {parent}", who=who, parent=parent)
        case m.Create():
            return tr("{who} {who:creates|create} {path}", who=who, path=_paths(group))
        case m.Delete():
            return tr("{who} {who:deletes|delete} {path}", who=who, path=_paths(group))
        case m.SetData():
            return _set_data_clause(who, group)
        case m.Multi():
            return _transaction_clause(who, group)
        case m.CloseSession():
            return tr("{who} {who:closes its session|close their sessions}", who=who)
        case m.Sync():
            return tr("the server answers {who}'s sync: the server is up to date", who=who)
    # What remains is GetAcl, SetAcl or AddWatch. The dict removes repeated clauses, and keeps their order.
    distinct_clauses = dict.fromkeys(_acl_or_watch_clause(call) for call in group)
    return tr("; ").join(distinct_clauses)


def _set_data_clause(who: Names, group: Sequence[ReceivedCall]) -> str:
    """The clause for successful calls of `SetData`. All clients in the group have made the same writes."""
    has_one_write_each = len(group) == len(who)
    if has_one_write_each:
        request = group[0].request
        return tr("{who} {who:writes|write} {data} to {path}", who=who, data=quoted(request.data), path=request.path)
    writes_per_client = len(group) // len(who)
    return tr("{who} {who:writes|write} {count} times to {path}", who=who, count=writes_per_client, path=_paths(group))


def _acl_or_watch_clause(call: ReceivedCall) -> str:
    """The clause for one successful `GetAcl`, `SetAcl` or `AddWatch`."""
    request = call.request
    who = call.client
    if isinstance(request, m.GetAcl):
        acl, _stat = call.answer.value
        return tr("{who} reads the access rights of {path}: {acl}", who=who, path=request.path, acl=acl)
    if isinstance(request, m.SetAcl):
        return tr("{who} sets the access rights of {path} to {acl}", who=who, path=request.path, acl=request.acl)
    if request.mode is m.AddWatchMode.PERSISTENT_RECURSIVE:
        return tr("{who} sets a persistent watch on {path} and everything below it", who=who, path=request.path)
    return tr("{who} sets a persistent watch on {path}", who=who, path=request.path)


def _transaction_clause(who: Names, group: Sequence[ReceivedCall]) -> str:
    """The clause for successful calls of `Multi`. It lists the changes if there is one call, and they are short."""
    if len(group) > 1:
        return tr("ZooKeeper carries out {count} transactions for {who}", count=len(group), who=who)
    call = group[0]
    changes = []
    for write, result in zip(call.request.writes, call.answer.value, strict=True):
        if isinstance(write, m.Create):
            changes.append(tr("creates {path}", path=result))  # only the result has a sequential node's full path
        elif isinstance(write, m.Delete):
            changes.append(tr("deletes {path}", path=write.path))
        elif not isinstance(write, m.CheckVersion):
            changes.append(tr("writes {path}", path=write.path))
    if not changes or sum(map(len, changes)) > LONGEST_CHANGES:
        return tr("{who} makes {count} changes in one transaction", who=who, count=len(changes))
    return tr("in one transaction {who} {changes}", who=who, changes=Names(changes))
