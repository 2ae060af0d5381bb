"""How a board draws the messages between clients, the server and the store: a token for each, and its meaning in words.

Importing this module attaches both to the classes of the messages.
"""

from __future__ import annotations

from consensus_lab.language.sentences import tr
from consensus_lab.presentation.labels import shown
from consensus_lab.presentation.picture import Chip
from consensus_lab.zookeeper.quorum.messages import Requests
from consensus_lab.zookeeper.recipes.exactly_once import DIGITS
from consensus_lab.zookeeper.teaching.board.locks import CONTENDER
from consensus_lab.zookeeper.teaching.board.reading import error_of, quoted, reason
from consensus_lab.zookeeper.teaching.simulation import messages as m
from consensus_lab.zookeeper.wire.errors import Code
from consensus_lab.zookeeper.wire.opcodes import AddWatchMode, CreateMode

MOST_NAMES = 3
"""A bubble counts the names in a longer list instead of reading them out."""
MOST_STEPS = 3
"""A bubble counts the steps of a longer Multi instead of reading them out."""
LONGEST_NAME = 12
"""A longer name of a node is shortened if it ends with a sequence number."""


def short_path(path: str) -> str:
    """A path whose last name is cut down to its sequence number: ``/lock/…003`` for ``/lock/c1__lock__0000000003``."""
    parent, slash, name = path.rpartition("/")
    number = name[-DIGITS:]
    if len(name) <= LONGEST_NAME or not number.isdigit():
        return path
    return f"{parent}{slash}…{int(number):03}"


def is_receipt(path: str) -> bool:
    """Whether a recipe creates this node only to find out later that its Multi was done."""
    return ".receipt-" in path


# -- requests ----------------------------------------------------------------------------------------------------------


def _connect_token(connect: m.Connect) -> Chip:
    return Chip(tr("reconnect") if connect.session else tr("hello"))


def _connect_speech(request: m.Connect) -> str:
    if request.session:
        return tr("May I resume session {session}?", session=request.session)
    return tr("May I have a session?")


def _create_speech(request: m.Create) -> str:
    path = request.path
    match request.mode:
        case CreateMode.EPHEMERAL:
            return tr("Create {path}, for as long as my session lasts.", path=path)
        case CreateMode.PERSISTENT_SEQUENTIAL:
            return tr("Create a node under {parent}, with the next number.", parent=_parent(path))
        case CreateMode.EPHEMERAL_SEQUENTIAL:
            return tr("Create a numbered node under {parent}, for as long as my session lasts.", parent=_parent(path))
    return tr("Create {path}.", path=path)


def _parent(path: str) -> str:
    return path.rpartition("/")[0] or "/"


def _delete_speech(request: m.Delete) -> str:
    path = short_path(request.path)
    if request.version == m.ANY_VERSION:
        return tr("Delete {path}.", path=path)
    return tr("Delete {path}, if it has version {version}.", path=path, version=request.version)


def _set_data_speech(request: m.SetData) -> str:
    path = short_path(request.path)
    data = quoted(request.data)
    if request.version == m.ANY_VERSION:
        return tr("Write {data} to {path}.", data=data, path=path)
    return tr("Write {data} to {path}, if it has version {version}.", data=data, path=path, version=request.version)


def _read_speech(request: m.Read) -> str:
    path = short_path(request.path)
    if isinstance(request, m.Exists):
        question = tr("Does {path} exist?", path=path)
    elif isinstance(request, m.GetChildren):
        question = tr("What is under {path}?", path=path)
    else:
        question = tr("What is in {path}?", path=path)
    return tr("{question} Tell me when that changes.", question=question) if request.watch else question


def _multi_token(request: m.Multi) -> Chip:
    """If a Multi only adds a receipt to one Create, that Create is what the reader should see."""
    others = [write for write in request.writes if not is_receipt(write.path)]
    is_create_with_receipt = len(request.writes) == 2 and [type(write) for write in others] == [m.Create]
    return Chip(tr("create") if is_create_with_receipt else tr("all or none"), look="hollow")


def _multi_speech(request: m.Multi) -> str:
    if not 0 < len(request.writes) <= MOST_STEPS:
        return tr("Do these {count} steps together, or none of them.", count=len(request.writes))
    steps = [_step_of_multi(write) for write in request.writes]
    return tr("All or nothing: {steps}.", steps=tr(", ").join(steps))


def _step_of_multi(write: m.Create | m.Delete | m.SetData | m.CheckVersion) -> str:
    path = short_path(write.path)
    match write:
        case m.Create() if is_receipt(write.path):
            return tr("leave a receipt")
        case m.Create(mode=CreateMode.PERSISTENT_SEQUENTIAL | CreateMode.EPHEMERAL_SEQUENTIAL):
            return tr("add a node to {parent}", parent=_parent(write.path))
        case m.Create():
            return tr("create {path}", path=path)
        case m.Delete():
            return tr("delete {path}", path=path)
        case m.SetData():
            return tr("set {path} to {data}", path=path, data=quoted(write.data))
    return tr("check {path}", path=path)


def _add_watch_speech(request: m.AddWatch) -> str:
    if request.mode is AddWatchMode.PERSISTENT_RECURSIVE:
        return tr("Tell me of every change at or below {path}.", path=request.path)
    return tr("Tell me whenever {path} changes.", path=request.path)


shown(m.Connect, token=_connect_token, speech=_connect_speech)
shown(m.Create, token=lambda _: Chip(tr("create"), look="hollow"), speech=_create_speech)
shown(m.Delete, token=lambda _: Chip(tr("delete"), look="hollow"), speech=_delete_speech)
shown(m.SetData, token=lambda request: Chip(quoted(request.data), look="hollow"), speech=_set_data_speech)
shown(m.Read, speech=_read_speech)
shown(m.Read, token=lambda request: Chip(tr("? + watch"), "amber") if request.watch else Chip("?"))
shown(m.Sync, token=lambda _: Chip("sync"), speech=lambda _: tr("Please catch up with your leader."))
shown(m.Multi, token=_multi_token, speech=_multi_speech)
shown(m.GetAcl, token=lambda _: Chip("?"), speech=lambda sent: tr("Who may use {path}?", path=sent.path))
shown(m.SetAcl, token=lambda _: Chip(tr("rights"), look="hollow"))
shown(m.SetAcl, speech=lambda sent: tr("Change who may use {path}.", path=sent.path))
shown(m.AddWatch, m.SetWatches, token=lambda _: Chip(tr("watch"), "amber"))
shown(m.AddWatch, speech=_add_watch_speech)
shown(m.SetWatches, speech=lambda _: tr("Set my watches again, and tell me what I have missed."))
shown(m.Auth, token=lambda _: Chip(tr("login")), speech=lambda _: tr("Here is proof of who I am."))
shown(m.CloseSession, token=lambda _: Chip(tr("bye")), speech=lambda _: tr("Please end my session."))
shown(m.Ping, m.Pong, token=lambda _: Chip("♥"))
shown(m.Ping, speech=lambda _: tr("I am still here."))
shown(Requests, token=lambda _: Chip(tr("request"), look="hollow"), speech=lambda _: tr("My client asks for this."))


# -- answers and notifications -----------------------------------------------------------------------------------------


def _connected_token(answer: m.Connected) -> Chip:
    if answer.session:
        return Chip(tr("session {session}", session=answer.session), "green")
    return Chip(tr("expired"), "red")


def _connected_speech(answer: m.Connected) -> str:
    if answer.session:
        return tr("You have session {session}.", session=answer.session)
    return tr("Your session has expired.")


def _failure_in(reply: m.Reply) -> str:
    """The error of a Multi that has failed, which gets a Reply with a result for each write. Otherwise it is empty."""
    # Only a failed Multi has results that are all error codes. A list of children has names.
    results = reply.value if isinstance(reply.value, tuple) else ()
    has_only_codes = all(isinstance(result, str) and result in Code.__members__ for result in results)
    return error_of(reply, is_multi=True) if results and has_only_codes else ""


def _reply_token(reply: m.Reply) -> Chip:
    match reply.value:
        case (bytes() as data, m.Stat()):
            return Chip(quoted(data) if data else tr("empty"), "green")
        # A client that queues for a lock has its place in line beside it, which a second number would contradict.
        case str() as path if path[-DIGITS:].isdigit() and not CONTENDER.search(path):
            return Chip(tr("node {number}", number=int(path[-DIGITS:])), "green")
    if _failure_in(reply):
        return Chip(tr("rejected"), "red")
    return Chip(tr("the list") if is_list(reply) else "✓", "green")


def is_list(reply: m.Reply) -> bool:
    """Whether a reply has the names of a node's children. The results of a Multi are paths, codes or no texts."""
    if not isinstance(reply.value, tuple):
        return False
    return all(isinstance(name, str) and "/" not in name and name not in Code.__members__ for name in reply.value)


def _tells_something(reply: m.Reply) -> bool:
    """Whether a reply says more than "done", so that a picture without it would be incomplete."""
    return _reply_token(reply).text != "✓" or isinstance(reply.value, m.Stat)


def _refusal_token(refusal: m.Refused) -> Chip:
    return Chip(tr("not there") if refusal.error == "NONODE" else tr("rejected"), "red")


def _reply_speech(reply: m.Reply) -> str:
    """A reply does not say which request it answers, so these words must fit every request with such a result."""
    if failure := _failure_in(reply):
        return tr("I did none of it: {reason}.", reason=reason(failure))
    match reply.value:
        case m.Stat(version):
            return tr("The node is there, with version {version}.", version=version)
        case (bytes() as data, m.Stat(version)):
            return tr("The node holds {data}, version {version}.", data=quoted(data), version=version)
        case str() as path if path.startswith("/"):
            return tr("Done: {path}", path=short_path(path))
        case ():
            return tr("The list is empty.")
        case tuple() as names if all(isinstance(name, str) and "/" not in name for name in names):
            if len(names) > MOST_NAMES:
                return tr("The list has {count} names.", count=len(names))
            return tr("Here is the list: {names}", names=tr(", ").join(map(short_path, names)))
    return tr("Done.")


def _event_speech(event: m.Event) -> str:
    change = tr(m.CHANGES[event.type], path=short_path(event.path))
    return tr("Your watch fires: {change}.", change=change)


shown(m.Connected, token=_connected_token, speech=_connected_speech, is_always_drawn=True)
shown(m.Reply, token=_reply_token, speech=_reply_speech, is_always_drawn=property(_tells_something))
shown(m.Refused, token=_refusal_token, is_always_drawn=True)
shown(m.Refused, speech=lambda sent: tr("No: {reason}.", reason=reason(sent.error)))
shown(m.Event, token=lambda _: Chip(tr("changed"), "amber"), speech=_event_speech, is_always_drawn=True)
shown(m.Pong, speech=lambda _: tr("I hear you."))
shown(m.HungUp, token=lambda _: Chip(tr("bye")), speech=lambda _: tr("I am closing our connection."))


# -- the store outside ZooKeeper ---------------------------------------------------------------------------------------


def _written_speech(answer: m.Written) -> str:
    return tr("Done.") if answer.accepted else tr("No: a later holder of the lock has written.")


# A Write has a field called `token`, the fencing token, so it keeps the token that a board draws by default.
shown(m.Write, speech=lambda write: tr("Store {data}.", data=quoted(write.text.encode())))
shown(m.Written, token=lambda answer: Chip("✓", "green") if answer.accepted else Chip("✗", "red"))
shown(m.Written, speech=_written_speech)
