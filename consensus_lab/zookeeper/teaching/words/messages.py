"""How a board draws the messages between clients, the server and the store: a token for each, and its meaning in words.

Importing this module attaches both to the classes of the messages.
"""

import re
from collections.abc import Sequence

from consensus_lab.language.sentences import tr
from consensus_lab.presentation.labels import shown
from consensus_lab.presentation.picture import Chip
from consensus_lab.zookeeper.client.states import EVENT_TYPES
from consensus_lab.zookeeper.quorum.messages import Requests
from consensus_lab.zookeeper.recipes.exactly_once import DIGITS
from consensus_lab.zookeeper.teaching.observed.locks import CONTENDER
from consensus_lab.zookeeper.teaching.observed.reading import error_of, quoted, reason
from consensus_lab.zookeeper.teaching.simulation import messages as m
from consensus_lab.zookeeper.wire.errors import Code
from consensus_lab.zookeeper.wire.opcodes import AddWatchMode, CreateMode, EventType

NAMES = {event_type.name: EventType(number).name for number, event_type in EVENT_TYPES.items()}
"""Apache's name for each type of notification, by our client's name for it. For example, CREATED is NodeCreated."""
MOST_NAMES = 3
"""A bubble counts the names in a longer list instead of reading them out."""
MOST_STEPS = 3
"""A bubble does not read out the steps of a longer Multi."""
LONGEST_NAME = 12
"""A longer name of a node is shortened if it ends with a sequence number."""
QUEUE_ENTRY = re.compile(r"(?<![^/])entry-\d{3}-\d{10}$")
"""The last name in the path of a queue's element. It has a priority and a sequence number."""
TICKET = re.compile(r"(?<![^/])(?P<client>c\d+)(-\d+)?__r?lock__(?P<number>\d{10})$")
"""The last name in the path of a client's node in the line for a lock. After a crash, c1 calls itself c1-2."""
LONGEST_DATA = 8
"""A token has room for data of this many bytes."""


def short_path(path: str) -> str:
    """A path whose last name is cut down to its sequence number: ``/lock/…003`` for ``/lock/c1__lock__0000000003``."""
    parent, slash, name = path.rpartition("/")
    number = name[-DIGITS:]
    if len(name) <= LONGEST_NAME or not number.isdigit():
        return path
    return f"{parent}{slash}…{int(number):03}"


def drawn_path(path: str) -> str:
    """A path as the tree draws it. The long names in locks and queues lose their middle: ``/lock/c1__lock__…003``."""
    number = path[-DIGITS:]
    if QUEUE_ENTRY.search(path):
        return f"{path[:-DIGITS].removesuffix('100-')}…{int(number):03}"  # 100 is the default priority
    if CONTENDER.search(path) and number.isdecimal():
        return f"{path[:-DIGITS]}…{int(number):03}"
    return path


def ticket_name(path: str) -> str:
    """The board's name for a node in a lock's line, such as "c1's ticket 3". Empty for any other node."""
    ticket = TICKET.search(path)
    return tr("{node}'s ticket {number}", node=ticket["client"], number=int(ticket["number"])) if ticket else ""


def spoken_path(path: str) -> str:
    return ticket_name(path) or drawn_path(path)


def first_in_line(names: Sequence[str]) -> str:
    """The client with the lowest ticket. Empty unless all of these names are tickets."""
    tickets = [ticket for ticket in map(TICKET.search, names) if ticket]
    if not tickets or len(tickets) != len(names):
        return ""
    return min(tickets, key=lambda ticket: ticket["number"])["client"]


def is_receipt(path: str) -> bool:
    """Whether a recipe creates this node only to find out later that its Multi was done."""
    return ".receipt-" in path


def is_mark(path: str) -> bool:
    """Whether this node marks an element of a queue as taken."""
    return bool(QUEUE_ENTRY.search(path)) and _parent(path).endswith("/taken")


# -- requests ----------------------------------------------------------------------------------------------------------


def _connect_token(connect: m.Connect) -> Chip:
    return Chip(tr("reconnect") if connect.session else tr("hello"))


def _connect_speech(request: m.Connect) -> str:
    if request.session:
        return tr("May I resume session {session}?", session=request.session)
    return tr("May I have a session?")


def _create_speech(request: m.Create) -> str:
    path = spoken_path(request.path)
    match request.mode:
        case CreateMode.EPHEMERAL if is_mark(request.path):
            return tr("Mark {name} as taken, for as long as my session lasts.", name=path.rpartition("/")[2])
        case CreateMode.EPHEMERAL:
            return tr("Create {path}, for as long as my session lasts.", path=path)
        case CreateMode.PERSISTENT_SEQUENTIAL:
            return tr("Create a node under {parent}, with the next number.", parent=_parent(path))
        case CreateMode.EPHEMERAL_SEQUENTIAL if path.endswith("lock__"):
            return tr("Put me in line at {parent}, with a numbered node as my ticket.", parent=_parent(path))
        case CreateMode.EPHEMERAL_SEQUENTIAL:
            return tr("Add a numbered node to {parent}, for as long as my session lasts.", parent=_parent(path))
    if 0 < len(request.data) <= LONGEST_DATA:
        return tr("Create {path} with the value {data}.", path=path, data=quoted(request.data))
    return tr("Create {path}.", path=path)


def _parent(path: str) -> str:
    return path.rpartition("/")[0] or "/"


def _delete_token(request: m.Delete) -> Chip:
    return Chip(tr("tidy up") if is_receipt(request.path) else tr("delete"), look="hollow")


def _delete_speech(request: m.Delete) -> str:
    path = spoken_path(request.path)
    if is_mark(request.path):
        return tr("Remove the mark that says {name} is taken.", name=path.rpartition("/")[2])
    if request.version == m.ANY_VERSION:
        return tr("Delete {path}.", path=path)
    return tr("Delete {path}, if it has version {version}.", path=path, version=request.version)


def _set_data_token(request: m.SetData) -> Chip:
    if len(request.data) > LONGEST_DATA:
        return Chip(tr("write"), look="hollow")
    return Chip(tr("write {data}", data=quoted(request.data)), look="hollow")


def _set_data_speech(request: m.SetData) -> str:
    path = spoken_path(request.path)
    data = quoted(request.data)
    if request.version == m.ANY_VERSION:
        return tr("Write {data} to {path}.", data=data, path=path)
    return tr("Write {data} to {path}, if it has version {version}.", data=data, path=path, version=request.version)


def _read_token(request: m.Read) -> Chip:
    if isinstance(request, m.Exists):
        word = tr("watch") if request.watch else tr("exists?")
        if request.watch and (ticket := TICKET.search(request.path)):
            word = tr("watch ticket {number}", number=int(ticket["number"]))
    elif isinstance(request, m.GetChildren):
        word = tr("list+watch") if request.watch else tr("list?")
    else:
        word = tr("read+watch") if request.watch else tr("read")
    return Chip(word, "amber" if request.watch else "ink")


def _read_speech(request: m.Read) -> str:
    path = spoken_path(request.path)
    if isinstance(request, m.Exists):
        question = tr("Does {path} exist?", path=path)
    elif isinstance(request, m.GetChildren):
        question = tr("What is under {path}?", path=path)
    else:
        question = tr("What is in {path}?", path=path)
    return tr("{question} Tell me when that changes.", question=question) if request.watch else question


def write_with_receipt(request: m.Multi) -> object:
    """If a Multi only adds a receipt to one write, that write is what the reader should see. Otherwise None."""
    match request.writes:
        case (write, m.Create(path=path)) if is_receipt(path):
            return write
    return None


def _multi_token(request: m.Multi) -> Chip:
    match write_with_receipt(request):
        case m.Create():
            return Chip(tr("create"), look="hollow")
        case m.Delete() as delete:
            return _delete_token(delete)
        case m.SetData() as set_data:
            return _set_data_token(set_data)
    if len(request.writes) == 2 and all(isinstance(write, m.Delete) for write in request.writes):
        return Chip(tr("delete both"), look="hollow")
    return Chip(tr("all or none"), look="hollow")


def _multi_speech(request: m.Multi) -> str:
    match write_with_receipt(request):
        case m.Create() as create:
            return _create_speech(create)
        case m.Delete() as delete:
            return _delete_speech(delete)
        case m.SetData() as set_data:
            return _set_data_speech(set_data)
    if not 0 < len(request.writes) <= MOST_STEPS:
        return tr("Make all these changes together, or none of them.")
    steps = [_step_of_multi(write) for write in request.writes]
    return tr("All or nothing: {steps}.", steps=tr(", ").join(steps))


def _step_of_multi(write: m.Create | m.Delete | m.SetData | m.CheckVersion) -> str:
    path = spoken_path(write.path)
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
shown(m.Delete, token=_delete_token, speech=_delete_speech)
shown(m.SetData, token=_set_data_token, speech=_set_data_speech)
shown(m.Read, token=_read_token, speech=_read_speech)
shown(m.Sync, token=lambda _: Chip("sync"), speech=lambda _: tr("Please catch up with your leader."))
shown(m.Multi, token=_multi_token, speech=_multi_speech)
shown(m.GetAcl, token=lambda _: Chip(tr("rights?")), speech=lambda sent: tr("Who may use {path}?", path=sent.path))
shown(
    m.SetAcl,
    token=lambda _: Chip(tr("rights"), look="hollow"),
    speech=lambda sent: tr("Change who may use {path}.", path=sent.path),
)
shown(m.AddWatch, token=lambda _: Chip(tr("watch"), "amber"), speech=_add_watch_speech)
shown(
    m.SetWatches,
    token=lambda _: Chip(tr("watch"), "amber"),
    speech=lambda _: tr("Set my watches again, and tell me what I have missed."),
)
shown(m.Auth, token=lambda _: Chip(tr("login")), speech=lambda _: tr("Here is proof of who I am."))
shown(m.CloseSession, token=lambda _: Chip(tr("bye")), speech=lambda _: tr("Please end my session."))
shown(m.Ping, token=lambda _: Chip(tr("ping")), speech=lambda _: tr("I am still here, so keep my session."))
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


def reply_token(reply: m.Reply) -> Chip:
    return _telling_token(reply) or Chip(tr("ok"), "green")


def _telling_token(reply: m.Reply) -> Chip | None:
    """The token of a reply that says more than "done". None for any other."""
    match reply.value:
        case (bytes() as data, m.Stat()) if len(data) > LONGEST_DATA:
            return Chip(tr("the data"), "green")
        case (bytes() as data, m.Stat()):
            return Chip(quoted(data) if data else tr("empty"), "green")
        # A client that queues for a lock has its place in line beside it, which a second number would contradict.
        case str() as path if path[-DIGITS:].isdigit() and not CONTENDER.search(path):
            return Chip(tr("number {number}", number=int(path[-DIGITS:])), "green")
    if _failure_in(reply):
        return Chip(tr("rejected"), "red")
    return Chip(_gist_of_list(reply.value), "green") if is_list(reply) else None


def _gist_of_list(names: Sequence[str]) -> str:
    if not names:
        return tr("empty list")
    if first := first_in_line(names):
        return tr("{node} is first", node=first)
    listed = tr(", ").join(names)
    return listed if len(listed) <= LONGEST_NAME else tr("the list")


def is_list(reply: m.Reply) -> bool:
    """Whether a reply has the names of a node's children. The results of a Multi are paths, codes or no texts."""
    if not isinstance(reply.value, tuple):
        return False
    return all(isinstance(name, str) and "/" not in name and name not in Code.__members__ for name in reply.value)


def _tells_something(reply: m.Reply) -> bool:
    """Whether a reply says more than "done", so that a picture without it would be incomplete."""
    return _telling_token(reply) is not None


def _refusal_speech(refusal: m.Refused) -> str:
    return tr("No: {reason}.", reason=reason(refusal.error))


def _refusal_token(refusal: m.Refused) -> Chip:
    return Chip(tr("not there") if refusal.error == "NONODE" else tr("rejected"), "red")


def _reply_speech(reply: m.Reply) -> str:
    """A reply does not say which request it answers, so these words must fit every request with such a result."""
    if failure := _failure_in(reply):
        return tr("I did none of it: {reason}.", reason=reason(failure))
    match reply.value:
        case m.Stat(version):  # After version 0, this may also answer a write.
            words = "The node now has version {version}." if version else "The node is there, with version {version}."
            return tr(words, version=version)
        case (b"", m.Stat()):
            return tr("The node is empty.")
        case (bytes() as data, m.Stat(version)):
            return tr("The node holds {data}, version {version}.", data=quoted(data), version=version)
        case str() as path if path.startswith("/"):
            return tr("Done: {path}", path=spoken_path(path))
        case ():
            return tr("The list is empty.")
        case tuple() as names if is_list(reply) and first_in_line(names):
            return tr("When you asked, {node} was first in line.", node=first_in_line(names))
        case tuple() as names if all(isinstance(name, str) and "/" not in name for name in names):
            if len(names) > MOST_NAMES:
                return tr("The list has {count} names.", count=len(names))
            return tr("Here is the list: {names}", names=tr(", ").join(map(short_path, names)))
    return tr("Done.")


def _event_token(event: m.Event) -> Chip:
    is_about_children = event.type is EVENT_TYPES[EventType.NodeChildrenChanged]
    return Chip(tr("list changed") if is_about_children else tr("wake up"), "amber")


def event_speech(event: m.Event) -> str:
    change = tr(m.CHANGES[event.type], path=spoken_path(event.path))
    return tr("Your watch fires: {change}.", change=change)


shown(m.Connected, token=_connected_token, speech=_connected_speech, is_always_drawn=True)
shown(m.Reply, token=reply_token, speech=_reply_speech, is_always_drawn=property(_tells_something))
shown(m.Refused, token=_refusal_token, speech=_refusal_speech, is_always_drawn=True)
shown(
    m.OutOfTurn,
    token=lambda _: Chip(tr("out of order"), "red"),
    speech=lambda _: tr("I answer your later request first."),
    is_always_drawn=True,
)
shown(m.Event, token=_event_token, speech=event_speech, is_always_drawn=True)
shown(m.Pong, token=lambda _: Chip(tr("ok")), speech=lambda _: tr("I hear you."))
shown(m.HungUp, token=lambda _: Chip(tr("bye")), speech=lambda _: tr("I am closing our connection."))


# -- the store outside ZooKeeper ---------------------------------------------------------------------------------------


def _write_token(write: m.Write) -> Chip:
    return Chip(tr("write, ticket {token}", token=write.token), look="hollow")


def _write_speech(write: m.Write) -> str:
    return tr("Store {data}. I hold the lock with ticket {token}.", data=quoted(write.text.encode()), token=write.token)


def unnumbered_write() -> tuple[Chip, str]:
    """The token and the speech of a Write to a store that ignores its number."""
    return Chip(tr("write"), look="hollow"), tr("Replace your data with mine.")


def _written_token(answer: m.Written) -> Chip:
    return Chip(tr("ok"), "green") if answer.accepted else Chip(tr("rejected"), "red")


def _written_speech(answer: m.Written) -> str:
    return tr("Done.") if answer.accepted else tr("No: a later holder of the lock has written.")


shown(m.Write, token_on_line=_write_token, speech=_write_speech)
shown(m.Written, token=_written_token, speech=_written_speech)
