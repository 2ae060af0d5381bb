"""The boards of turns, on which a learner sees only what one client, the store or the server knows."""

from consensus_lab.kernel import Address, View
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Board, Chip, Column, Grid, Item, Path, Tree
from consensus_lab.zookeeper.client.states import KeeperState
from consensus_lab.zookeeper.teaching.board.tree import key_of
from consensus_lab.zookeeper.teaching.observed import locks
from consensus_lab.zookeeper.teaching.observed.reading import (
    Client,
    ZooKeeperWorld,
    connection_chip,
    error_of,
    quoted,
    reason,
    restarted_server,
)
from consensus_lab.zookeeper.teaching.simulation import messages as m
from consensus_lab.zookeeper.teaching.simulation.calls import Call, Conversation, continued
from consensus_lab.zookeeper.teaching.simulation.cast import SERVER, STORE
from consensus_lab.zookeeper.teaching.simulation.store_process import Store
from consensus_lab.zookeeper.teaching.words.messages import TICKET, is_list, spoken_path, write_with_receipt
from consensus_lab.zookeeper.wire.paths import parent_of

UNKNOWN = Chip("?", "grey", "dashed")
LATEST = 3
"""A client's board lists this many of its latest calls and notifications."""
MOST_NAMES = 4
"""A longer list of children is only counted."""


def known_board(board: Board, view: View, node: Address, arriving: object) -> Board:
    """Adapt the usual `board` to the turn of `node`, at which the message or timer `arriving` reaches it.

    In `view`, all other nodes are as they were at the start of the run.
    """
    world = ZooKeeperWorld(view)
    if not isinstance(board.body, Tree):  # A diagram shows the inside of a single node.
        return board
    if node == SERVER:
        return _server_board(board, board.body, world, arriving)
    process = world.up[node]
    if isinstance(process, Store):
        return _store_board(board, process)
    client = Client(world, node)
    items: dict[Path, Item] = {("0",): Item(UNKNOWN, tr("you cannot see the tree"))}
    items |= _conversation_items(client, arriving)
    # The usual words beside a client compare it with the server, as in "second in line".
    badges = {**board.badges, node: _own_badge(client)}
    return Board(badges, Tree(items, title="ZooKeeper"), on_arrows=board.on_arrows)


def _store_board(board: Board, store: Store) -> Board:
    """The store knows nothing of ZooKeeper. It has only its data, and the highest ticket of a write so far."""
    columns = {0: Column(Chip(tr("its data"))), 1: Column(Chip(tr("highest ticket")))}
    cells = {}
    if store.newest >= 0:
        cells[STORE, 0] = Chip(quoted(store.text.encode()), look="hollow")
        cells[STORE, 1] = Chip(str(store.newest), look="hollow")
    badges = dict.fromkeys(board.badges, Chip())
    return board._replace(badges=badges, body=Grid((STORE,), columns, cells), standings={}, legend=())


# -- a client ----------------------------------------------------------------------------------------------------------


def _own_badge(client: Client) -> Chip:
    if any(map(locks.is_lock, client.view.holds)):
        return Chip(tr("master") if locks.is_election(client.view.holds) else tr("holds the lock"), "green")
    return Chip() if client.state is KeeperState.CONNECTED else connection_chip(client.state)


def _conversation_items(client: Client, arriving: object) -> dict[Path, Item]:
    """The client's latest calls, each above its answer, and its notifications. The arriving message is included."""
    so_far: Conversation = ()
    for handled in client.history(most=None):
        so_far = continued(so_far, handled)
    conversation = list(so_far)
    if any(m.Ping() in entry.outcome.sent for entry in client.history(most=1)):
        conversation.append(Call(m.Ping()))
    if isinstance(arriving, m.Event):
        conversation.append(arriving)
    elif isinstance(arriving, m.Reply | m.Refused):
        for index, call in enumerate(conversation):
            if isinstance(call, Call) and call.is_pending:
                conversation[index] = call._replace(answer=arriving)
                break

    items: dict[Path, Item] = {}
    for number, entry in enumerate(conversation[-LATEST:], 1):
        key = str(number)
        if isinstance(entry, m.Event):
            change = tr(m.CHANGES[entry.type], path=spoken_path(entry.path))
            items[(key,)] = Item(Chip(tr("event: {change}", change=change), "amber"))
        else:
            items[(key,)] = Item(Chip(tr("you sent: {request}", request=_request_words(entry.request))))
            answer = _answer_chip(entry)
            items[(f"{key} answer",)] = Item(answer._replace(text=f"→ {answer.text}"))
    return items


def _request_words(request: object) -> str:
    match request:
        case m.Ping():
            return tr("ping")
        case m.Multi() if write := write_with_receipt(request):
            return _request_words(write)
        case m.Create(path=path, mode=m.CreateMode.PERSISTENT_SEQUENTIAL | m.CreateMode.EPHEMERAL_SEQUENTIAL):
            return tr("add a node to {parent}", parent=parent_of(path) or "/")
        case m.Create(path=path):
            return tr("create {path}", path=spoken_path(path))
        case m.Delete(path=path):
            return tr("delete {path}", path=spoken_path(path))
        case m.SetData(path=path, data=data):
            return tr("set {path} to {data}", path=spoken_path(path), data=quoted(data))
        case m.Exists(path=path, watch=watch):
            return tr("watch {path}" if watch else "check {path}", path=spoken_path(path))
        case m.GetChildren(path=path, watch=watch):
            return tr("list and watch {path}" if watch else "list {path}", path=path)
        case m.GetData(path=path, watch=watch):
            return tr("read and watch {path}" if watch else "read {path}", path=spoken_path(path))
    return type(request).__name__


def _answer_chip(call: Call) -> Chip:
    if call.answer is None:
        return Chip(tr("no reply"), "amber")
    if isinstance(call.answer, m.Refused):
        return Chip(reason(call.answer.error), "red")
    if error := error_of(call.answer, is_multi=isinstance(call.request, m.Multi)):
        return Chip(reason(error), "red")
    return Chip(tr("reply: {result}", result=_result_words(call.answer)), "green")


def _result_words(reply: m.Reply) -> str:
    match reply.value:
        case (bytes() as data, m.Stat(version)):
            return tr("{data}, with version {version}", data=quoted(data), version=version)
        case m.Stat(version):
            return tr("version {version}", version=version)
        case str() as path:
            return spoken_path(path)
        case tuple() as names if is_list(reply):
            return _list_words(names)
    return tr("done")


def _list_words(names: tuple[str, ...]) -> str:
    if len(names) > MOST_NAMES:
        return tr("{count} nodes", count=len(names))
    tickets = [ticket for ticket in map(TICKET.search, names) if ticket]
    if len(tickets) == len(names) > 1:
        numbers = sorted(int(ticket["number"]) for ticket in tickets)
        return tr("tickets {numbers}", numbers=tr(", ").join(map(str, numbers)))
    return tr(", ").join(map(spoken_path, names)) or tr("empty list")


# -- the server --------------------------------------------------------------------------------------------------------


def _server_board(board: Board, tree: Tree, world: ZooKeeperWorld, arriving: object) -> Board:
    """The server knows its tree. We add the numbers that it must compare with those in the arriving request."""
    items = dict(tree.items)
    for path, detail in _compared_details(world, arriving).items():
        item = items.get(key_of(path), Item(Chip(path, look="hollow")))
        items[key_of(path)] = item._replace(detail=detail, content=None)
    if isinstance(arriving, m.Expire):  # A timer has no arrow.
        silent = world.server.client_of(arriving.session)
        items[("",)] = Item(Chip(tr("{node}'s session has timed out", node=silent), "amber"))
    reworded = dict(board.reworded)
    if isinstance(arriving, m.SetWatches):
        token = Chip(tr("seen: zxid {zxid}", zxid=arriving.seen), "amber")
        speech = tr("Set my watches again. The last zxid that I have seen is {zxid}.", zxid=arriving.seen)
        reworded |= {(client.name, "SetWatches"): (token, speech) for client in world.clients}
    return board._replace(body=tree._replace(items=items), reworded=reworded, arrivals={})


def _compared_details(world: ZooKeeperWorld, request: object) -> dict[str, str]:
    """The words beside each node whose version or zxid decides what the server does with this request."""
    details = {}
    if isinstance(request, m.SetWatches):
        saved_nodes = restarted_server(world.simulated).database.tree.nodes  # The server's view has no zxids.
        for path in saved_nodes.keys() & {*request.data, *request.child}:
            zxid = saved_nodes[path].mzxid if path in request.data else saved_nodes[path].pzxid
            details[path] = tr("changed at zxid {zxid}", zxid=zxid)
    nodes = {node.path: node for node in world.server.nodes}
    for write in request.writes if isinstance(request, m.Multi) else (request,):
        is_conditional = isinstance(write, m.SetData | m.Delete | m.CheckVersion) and write.version != m.ANY_VERSION
        if is_conditional and (node := nodes.get(write.path)):
            details[node.path] = tr("{data}, with version {version}", data=quoted(node.data), version=node.version)
    return details
