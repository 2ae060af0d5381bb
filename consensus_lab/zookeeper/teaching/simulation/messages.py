"""The messages between a client and the server, short enough for a screen.

A real connection carries records instead (`zookeeper.wire.records`), and `wire.py` converts between the two. Requests
and answers need no numbers here, because each connection keeps their order.

Each message can describe itself in sentences, for the screen and for counterexamples; see `Described`. Stored traces
name these classes and their fields, so all of them keep their names.
"""

from dataclasses import MISSING, fields
from typing import Any, ClassVar

from consensus_lab.kernel import message
from consensus_lab.kernel.notation import render
from consensus_lab.language.sentences import tr
from consensus_lab.zookeeper.client.states import EventType, KeeperState
from consensus_lab.zookeeper.client.watch_manager import WatchKind
from consensus_lab.zookeeper.core.txns import decode_txn
from consensus_lab.zookeeper.wire.opcodes import AddWatchMode as AddWatchMode  # lessons take these two from here
from consensus_lab.zookeeper.wire.opcodes import CreateMode as CreateMode
from consensus_lab.zookeeper.wire.opcodes import OpCode

CHANGES = {
    EventType.CREATED: "{path} was created",
    EventType.DELETED: "{path} was deleted",
    EventType.CHANGED: "{path} has new data",
    EventType.CHILD: "the children of {path} have changed",
}
"""What each type of notification says about its node."""

ANY_VERSION = -1
"""A write with this version succeeds whatever version the node has."""


class Described:
    """A message that can describe itself: `action` says what its sender does, and `arrival` what its arrival means.

    A simple message only sets the templates `does` and perhaps `arrives`. Their placeholders are the message's fields,
    and ``{to}`` for its receiver. A message whose words depend on its values overrides the methods instead.
    """

    __slots__ = ()
    does: ClassVar[str]
    arrives: ClassVar[str] = ""

    def action(self, to: str) -> str:
        """What the sender does, as a sentence without its subject, such as ``asks for the children of /lock``."""
        return self._fill_in(self.does, to)

    def deed(self, to: str) -> str:
        """The same as `action`. The narrator looks for a method of this name."""
        return self.action(to)

    def arrival(self, sender: str, to: str) -> str:
        """A whole sentence, such as ``c1 asks for the children of /lock``."""
        if self.arrives:
            return self._fill_in(self.arrives, to)
        return tr("{sender} {action}", sender=sender, action=self.action(to))

    def _fill_in(self: Any, template: str, to: str) -> str:
        """Translate a template such as "asks to allow {acl} on {path}", and fill it with this message's fields."""
        values = {field.name: getattr(self, field.name) for field in fields(self)}
        return tr(template, to=to, **values)


class Compact(Described):
    """A message with a short notation: it leaves out the names of required fields, and fields with default values."""

    __slots__ = ()

    def written(self) -> str:
        """The message as stories and traces write it, such as ``GetData('/a', watch=True)``."""
        parts: list[str] = []
        for field in fields(self):  # type: ignore[arg-type]
            content = getattr(self, field.name)
            is_required = field.default is MISSING
            is_result_of_reply = field.name == "value" and content is not None  # as in ``Reply('/a')``
            if is_required or is_result_of_reply:
                parts.append(render(content))
            elif content != field.default:
                parts.append(f"{field.name}={render(content)}")
        return f"{type(self).__name__}({', '.join(parts)})"


# -- from a client -----------------------------------------------------------------------------------------------------
# The method `action` says in words what the sender of a message does. A simple message only sets `does`, a template for
# those words. `key_fields` are the fields that a short label shows. When a story is replayed on another recipe,
# messages of one `family` stand for each other; see course/steps/pacing.py.

KINDS = {
    CreateMode.PERSISTENT: "",
    CreateMode.EPHEMERAL: "ephemeral ",
    CreateMode.PERSISTENT_SEQUENTIAL: "sequential ",
    CreateMode.EPHEMERAL_SEQUENTIAL: "ephemeral sequential ",
    CreateMode.CONTAINER: "container ",
}
"""The adjectives for each type of node. They end with a space, because a persistent node has none."""


@message
class Connect(Compact):
    """The greeting, which is the first message on each connection. It asks for a session."""

    key_fields: ClassVar[tuple[str, ...]] = ()
    session: int = 0  # the session to continue, or 0 for a new one
    seen: int = 0  # the last zxid that the client has seen
    connection: int = 0  # the client's number for this connection, which the answer repeats

    def action(self, to: str) -> str:
        if self.session:
            return tr("asks {to} to continue its session {session}", to=to, session=self.session)
        return tr("asks {to} for a session", to=to)


@message
class Create(Compact):
    family = "write"
    key_fields: ClassVar[tuple[str, ...]] = ("path",)
    path: str
    mode: CreateMode = CreateMode.PERSISTENT
    data: bytes = b""
    acl: str = ""  # the access control list, as zkCli writes it; empty: every client may do everything

    def action(self, to: str) -> str:
        adjectives = tr(KINDS.get(self.mode, ""))
        return tr("asks to create the {kind}node {path}", kind=adjectives, path=self.path)


@message
class Delete(Compact):
    family = "write"
    key_fields: ClassVar[tuple[str, ...]] = ("path",)  # the fields that its short label shows
    path: str
    version: int = ANY_VERSION

    def action(self, to: str) -> str:
        return tr("asks to delete {path}{condition}", path=self.path, condition=_if_version(self.version))


@message
class SetData(Compact):
    family = "write"
    key_fields: ClassVar[tuple[str, ...]] = ("path",)
    path: str
    data: bytes = b""
    version: int = ANY_VERSION

    def action(self, to: str) -> str:
        data = _quoted(self.data)
        condition = _if_version(self.version)
        return tr("asks to write {data} to {path}{condition}", data=data, path=self.path, condition=condition)


@message
class Read(Compact):
    """The base class of the reads of one node. With `watch`, the read also sets a watch on that node."""

    family = "read"
    key_fields: ClassVar[tuple[str, ...]] = ("path",)
    path: str
    watch: bool = False
    question: ClassVar[str]  # each subclass's words for the read, such as "asks for the data of {path}"

    def action(self, to: str) -> str:
        asks = tr(self.question, path=self.path)
        return tr("{asks} and watches it", asks=asks) if self.watch else asks


@message
class GetData(Read):
    question = "asks for the data of {path}"


@message
class Exists(Read):
    question = "asks whether {path} exists"


@message
class GetChildren(Read):
    question = "asks for the children of {path}"


@message
class Sync(Compact):
    """Asks the server to catch up with its leader, so that the next read is not stale."""

    family = "read"
    path: str
    does = "asks {to} to catch up with its leader"  # the caption for its sending; {to} is the receiver


@message
class CheckVersion(Compact):
    """A part of a Multi, which makes the whole Multi fail unless the node has this version."""

    path: str
    version: int
    does = "requires that {path} has version {version}"


@message
class Multi(Compact):
    """Several writes that are done together or not at all."""

    family = "write"
    writes: tuple[Any, ...]

    def action(self, to: str) -> str:
        actions = [write.action(to) for write in self.writes]
        return tr("at once {actions}", actions=tr(", and ").join(actions))


@message
class GetAcl(Compact):
    family = "read"
    path: str
    does = "asks for the access control list of {path}"  # the caption for its sending


@message
class SetAcl(Compact):
    family = "write"
    path: str
    acl: str
    version: int = ANY_VERSION
    does = "asks to allow {acl} on {path}"


@message
class AddWatch(Compact):
    """Sets a persistent watch, which stays after it has fired."""

    family = "read"
    path: str
    mode: AddWatchMode

    def action(self, to: str) -> str:
        if self.mode is AddWatchMode.PERSISTENT_RECURSIVE:
            return tr("asks for a persistent watch on {path} and everything below it", path=self.path)
        return tr("asks for a persistent watch on {path}", path=self.path)


@message
class SetWatches(Compact):
    """Sets a client's watches again after a reconnect. It lists the watched paths for each kind of watch."""

    seen: int = 0  # the last zxid that the client has seen; the server fires the watches for all later changes
    data: tuple[str, ...] = ()
    exist: tuple[str, ...] = ()
    child: tuple[str, ...] = ()
    persistent: tuple[str, ...] = ()
    recursive: tuple[str, ...] = ()

    def on_arrow(self) -> str:
        return f"SetWatches (zxid {self.seen})"

    def action(self, to: str) -> str:
        all_paths = (*self.data, *self.exist, *self.child, *self.persistent, *self.recursive)
        distinct_paths = dict.fromkeys(all_paths)
        return tr("watches {paths} again", paths=", ".join(distinct_paths))


@message
class Auth(Compact):
    """A login, which holds for this connection only."""

    scheme: str
    credential: str
    does = "presents its credentials for {scheme}"  # the caption for its sending


@message
class Ping(Described):
    """Tells the server that the client still runs, so that its session does not expire."""

    heartbeat = True  # routine traffic, which pictures may leave out
    does = "pings {to}"


@message
class CloseSession(Described):
    """The client's last request. The server deletes its ephemeral nodes at once."""

    does = "closes its session"


REQUESTS = (
    Create,
    Delete,
    SetData,
    GetData,
    Exists,
    GetChildren,
    Multi,
    Sync,
    AddWatch,
    Auth,
    GetAcl,
    SetAcl,
    CloseSession,
)
"""The requests that a client can send for a command."""


def watch_kind(request: object) -> WatchKind | None:
    """The kind of watch that a request asks for, if any."""
    if isinstance(request, AddWatch):
        return WatchKind[request.mode.name]
    if isinstance(request, Read) and request.watch:
        return WatchKind.CHILD if isinstance(request, GetChildren) else WatchKind.DATA
    return None


def _quoted(data: bytes) -> str:
    """The data of a node as text in quotation marks."""
    return repr(data.decode("utf-8", "replace"))


def _if_version(version: int) -> str:
    """The end of a sentence about a write, which names its condition. Empty if the write has none."""
    if version == ANY_VERSION:
        return ""
    return tr(" if it has version {version}", version=version)


# -- from the server ---------------------------------------------------------------------------------------------------
# A message describes its sending with the method `action`, and its arrival with `arrival`. A simple message only sets
# their templates, `does` and `arrives`. `key_fields` are the fields that its short label shows.


@message
class Connected(Compact):
    """The answer to a client's `Connect`."""

    key_fields: ClassVar[tuple[str, ...]] = ()
    session: int  # the client's session, or 0 if the one that it asked for has expired
    connection: int = 0  # the client's number for this connection, copied from its `Connect`

    def name_on_arrow(self) -> str:
        """The label of this message's arrow on the board. The empty text means the usual label, "Connected"."""
        return "" if self.session else '"expired"'

    def action(self, to: str) -> str:
        if self.session:
            return tr("gives {to} session {session}", to=to, session=self.session)
        return tr("tells {to} that its session has expired", to=to)

    def arrival(self, sender: str, to: str) -> str:
        if self.session:
            return tr("{to} has session {session}", to=to, session=self.session)
        return tr("{to} learns that its session has expired", to=to)


@message
class Stat(Compact):
    """The metadata of a node. The three zxids are set only in runs whose connections can be lost."""

    key_fields: ClassVar[tuple[str, ...]] = ("short",)  # its label shows only the property `short`, such as "v2"
    version: int = 0  # the number of changes to its data
    cversion: int = 0  # the number of changes to its list of children
    aversion: int = 0  # the number of changes to its access control list
    owner: int = 0  # the session of an ephemeral node
    length: int = 0  # the size of its data
    children: int = 0
    czxid: int = 0  # the transaction that has created it
    mzxid: int = 0  # the transaction that has last changed its data
    pzxid: int = 0  # the transaction that has last changed its list of children

    @property
    def short(self) -> str:
        """``v2`` for version 2."""
        return f"v{self.version}"


@message
class Reply(Compact):
    """The answer to a client's oldest open request, if that has succeeded. `_describe_result` lists the values."""

    family = "answer"
    key_fields: ClassVar[tuple[str, ...]] = ("value",)
    value: Any = None
    zxid: int = 0

    def action(self, to: str) -> str:
        return tr("answers {to}: {value}", to=to, value=_describe_result(self.value))

    def arrival(self, sender: str, to: str) -> str:
        return tr("{to} is answered: {value}", to=to, value=_describe_result(self.value))


def _describe_result(value: Any) -> str:
    """The value of a Reply in words."""
    match value:
        case None | True:  # a success without a result, as of a Delete: None by itself, and True inside a Multi
            return tr("done")
        case Stat(version):
            return tr("it exists, with version {version}", version=version)
        case (bytes() as data, Stat(version)):  # the answer to GetData
            return tr("{data}, with version {version}", data=_quoted(data), version=version)
        case str():  # a path, the name of a child, or the name of an error inside a Multi
            return value
        case tuple():  # the children of a node, or the results of a Multi
            return ", ".join(map(_describe_result, value)) or tr("none")
    return render(value)


@message
class Refused(Compact):
    """The answer to a client's oldest open request, if that has failed. `error` is a name such as NONODE."""

    family = "answer"
    error: str
    zxid: int = 0
    does = "rejects {to}: {error}"  # the caption for its sending; {to} is the receiver
    arrives = "{to} is rejected: {error}"  # the caption for its arrival


@message
class OutOfTurn(Described):
    """An answer that has overtaken the answer to an earlier request. Only a faulty server sends one.

    A client notices this by the xid, and drops the connection.
    """

    family = "answer"
    answer: Reply | Refused
    overtaken: int  # the number of the client's earlier requests that are still open
    does = "answers {to} out of order"
    arrives = "{to} gets a reply out of order"


@message
class Event(Compact):
    """The notification of a watch: something has happened to a node that the client watches."""

    type: EventType
    path: str
    zxid: int = 0

    def on_arrow(self) -> str:
        return f"Event {self.type.name} {self.path}"

    def action(self, to: str) -> str:
        return tr("tells {to} that {change}", to=to, change=self._change())

    def arrival(self, sender: str, to: str) -> str:
        return tr("{to} is told that {change}", to=to, change=self._change())

    def _change(self) -> str:
        return tr(CHANGES[self.type], path=self.path)


@message
class Pong(Described):
    """The answer to a ping."""

    heartbeat = True  # routine traffic, which pictures may leave out
    does = "answers {to}'s ping"


@message
class HungUp(Described):
    """The server has closed the connection."""

    does = "closes the connection to {to}"
    arrives = "{to} loses its connection"


# -- the store outside ZooKeeper ---------------------------------------------------------------------------------------


@message
class Write(Described):
    """Client to store: write this text. `token` is the number of the lock that the client believes to hold."""

    text: str
    token: int
    does = "writes {text!r} into {to} with number {token}"  # the caption for its sending; {to} is the receiver

    def on_arrow(self) -> str:
        """Its label on the board."""
        return tr("Write no. {token}", token=self.token)


@message
class Written(Described):
    """The store's answer to a Write."""

    accepted: bool

    def action(self, to: str) -> str:
        if self.accepted:
            return tr("accepts the write of {to}", to=to)
        return tr("rejects {to}: a later holder has written", to=to)

    def arrival(self, sender: str, to: str) -> str:
        if self.accepted:
            return tr("{to} learns that {sender} accepted its write", to=to, sender=sender)
        return tr("{to} learns that {sender} rejected its write", to=to, sender=sender)


# -- commands for runs in which a recipe's methods are called one by one; see called.py --------------------------------


@message
class Call(Compact):
    """Tells a client to call a method of its recipe, as in ``Recipe(zk, *made_with).method(*given)``."""

    key_fields: ClassVar[tuple[str, ...]] = ("method",)
    method: str
    given: tuple[Any, ...]  # the arguments of the method
    made_with: tuple[Any, ...]  # the arguments of the recipe's constructor, after `zk`
    fresh: bool = False  # make a new object of the recipe, even if an earlier call has made one with the same values
    me: str = ""  # if this is given, the client first takes it as its name
    does = "has {to} call {method}"  # the caption for its sending; {to} is the receiver
    arrives = "{to} calls {method}"  # the caption for its arrival


@message
class Age(Compact):
    """Tells the server to raise a node's `version` and `cversion` by `by`, as if the node had a long history.

    The grader uses this to test a recipe with large versions and sequence numbers. The change is not logged.
    """

    path: str
    by: int

    def action(self, to: str) -> str:
        return tr("lets the versions of {path} rise by {count}", path=self.path, count=self.by)


# -- timers and records ------------------------------------------------------------------------------------------------
# The method `on_clock` of a timer returns its label on the board's clock. It gets the process that has set the timer.


@message
class Tick(Described):
    """A client's timer, at which it sends a ping or tries to connect again."""

    heartbeat = True  # routine traffic, which pictures may leave out
    does = "waits a while"
    arrives = "{to} has waited a while"

    def on_clock(self, process: Any) -> str:
        """The label of this timer on the board's clock. `process` is the `ZooKeeperClient` that has set it."""
        is_over = process.state in (KeeperState.CLOSED, KeeperState.EXPIRED_SESSION, KeeperState.AUTH_FAILED)
        return "" if is_over else tr("a ping or a reconnect")


@message
class Slept(Described):
    """A client's timer for the end of a `zk.sleep`. The number tells apart sleeps that overlap."""

    number: int
    does = "sleeps"  # the caption for setting the timer
    arrives = "{to} has slept enough"  # the caption for its firing; {to} is its node

    def on_clock(self, process: Any) -> str:
        return tr("the end of the program's sleep")


@message
class Turn(Described):
    """A client sends this to itself when it enters a critical section, so that others can act before it continues."""

    does = "enters a critical section"
    arrives = "{to} is in the critical section"


@message
class LogRead(Described):
    """The timer of a server that has opened its port too early. It fires when the server has read its log."""

    does = "reads its log"
    arrives = "the log is read"


@message
class Expire(Described):
    """The server's timer for one session. It fires when that session has been silent for its whole timeout."""

    session: int
    does = "waits for the end of session {session}"
    arrives = "session {session} expires"

    def on_clock(self, process: Any) -> str:
        """The label of this timer on the board's clock. `process` is the `ZooKeeperServer` that has set it."""
        sessions = process.view.sessions  # (client, is it still open?) for the sessions 1, 2 ...
        client, is_open = sessions[self.session - 1]
        if not is_open:
            return tr("the timer of a closed session")
        later_sessions = sessions[self.session :]
        has_newer_open_session = (client, True) in later_sessions
        if has_newer_open_session:
            return tr("the expiry of {who}'s old session", who=client)
        return tr("the expiry of {who}'s session", who=client)


@message
class ServerTick(Described):
    """The timer of a server that keeps its sessions in buckets. It fires when the next bucket is due."""

    heartbeat = True  # routine traffic, which pictures may leave out
    does = "waits for its next tick"  # the caption for setting the timer
    arrives = "the server's clock ticks"  # the caption for its firing

    def on_clock(self, process: Any) -> str:
        return tr("the check of the next bucket")


@message
class OnDisk(Described):
    """Tells a server whose writes wait in the Sync processor that this number of records is on disk.

    The server sends this to itself. Like every message, it leaves only when the records before it are durable.
    """

    records: int
    does = "waits for its disk"
    arrives = "the disk reports that it has written"


@message
class Ended:
    """The decision with which a client announces the end of its recipe."""

    how: str  # ``done``, ``returned 5`` or ``raised NoNodeError: /a``

    def announcement(self) -> str:
        """The verb phrase for the sentence about this decision: "c1 finishes" rather than "c1 decides ..."."""
        if self.how.startswith("raised "):
            error_name, _, _ = self.how.removeprefix("raised ").partition(":")
            return tr("fails with {error}", error=error_name)
        if self.how.startswith("returned ") and self.how != "returned None":
            return tr("finishes with the result {result}", result=self.how.removeprefix("returned "))
        return tr("finishes")


@message
class Reported(Described):
    """The decision with which the job of a client tells what it has done; see `workloads.report`."""

    sentence: str  # a template such as "{client} gets the number {value}"
    value: Any = ""

    def about(self, client: str) -> str:
        """The sentence in the reader's language."""
        value = self.value.decode("utf-8", "replace") if isinstance(self.value, bytes) else self.value
        return tr(self.sentence, client=client, value=value)

    def announcement(self) -> str:
        """The sentence without its subject."""
        return self.about("").strip()

    def for_reader(self) -> str:
        """What a list of steps shows in place of the template and its value."""
        return f'"{self.announcement()}"'

    def action(self, to: str) -> str:
        return self.announcement()


@message
class Logged:
    """The server's record of one transaction, in the bytes of ZooKeeper's log."""

    key_fields: ClassVar[tuple[str, ...]] = ("transaction",)
    data: bytes
    owner: str = ""  # the client whose session has made the transaction

    @property
    def transaction(self) -> str:
        """The transaction in a few words, such as ``zxid 5, create '/a'``."""
        header, txn, _ = decode_txn(self.data)
        summary = f"zxid {header.zxid}, {OpCode(header.type).name}"
        path = getattr(txn, "path", None)  # only the transactions about a single node have one
        return f"{summary} {render(path)}" if path else summary

    def written(self) -> str:
        """The record as a trace writes it, such as ``Logged(zxid 5, create '/a')``. Only people read this text."""
        return f"Logged({self.transaction})"


@message
class Saved:
    """The server's record of a snapshot: its tree and its sessions after this zxid, in the bytes of a snapshot file."""

    key_fields: ClassVar[tuple[str, ...]] = ("zxid",)
    zxid: int
    data: bytes

    def written(self) -> str:
        """The record as a trace writes it, such as ``Saved(zxid 5)``. Only people read this text."""
        return f"Saved(zxid {self.zxid})"
