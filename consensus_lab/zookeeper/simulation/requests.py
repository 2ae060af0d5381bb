"""The requests of a client, short enough for a screen."""

from __future__ import annotations

from typing import Any, ClassVar

from consensus_lab.kernel import message
from consensus_lab.language.sentences import tr
from consensus_lab.zookeeper.client.watch_manager import WatchKind
from consensus_lab.zookeeper.simulation.described import Compact, Described
from consensus_lab.zookeeper.wire.opcodes import AddWatchMode, CreateMode

# -- from a client ---------------------------------------------------------------------------------------------------

KINDS = {
    CreateMode.PERSISTENT: "",
    CreateMode.EPHEMERAL: "ephemeral ",
    CreateMode.PERSISTENT_SEQUENTIAL: "sequential ",
    CreateMode.EPHEMERAL_SEQUENTIAL: "ephemeral sequential ",
    CreateMode.CONTAINER: "container ",
}


@message
class Connect(Compact):
    """The first message on a connection: ask for a session (0 means a new one). `seen` is the last zxid that the client
    saw.
    """

    key_fields: ClassVar[tuple[str, ...]] = ()
    session: int = 0
    seen: int = 0
    connection: int = 0  # the number of earlier connections of this client

    def deed(self, to: str) -> str:
        if self.session:
            return tr("asks {to} to continue its session {session}", to=to, session=self.session)
        return tr("asks {to} for a session", to=to)


@message
class Create(Compact):
    key_fields: ClassVar[tuple[str, ...]] = ("path",)
    path: str
    mode: CreateMode = CreateMode.PERSISTENT
    data: bytes = b""
    acl: str = ""  # the access control list, as zkCli writes it; empty: every client may do everything

    def deed(self, to: str) -> str:
        return tr("asks to create the {kind}node {path}", kind=tr(KINDS.get(self.mode, "")), path=self.path)


@message
class Delete(Compact):
    key_fields: ClassVar[tuple[str, ...]] = ("path",)
    path: str
    version: int = -1

    def deed(self, to: str) -> str:
        return tr("asks to delete {path}{condition}", path=self.path, condition=_if_version(self.version))


@message
class SetData(Compact):
    key_fields: ClassVar[tuple[str, ...]] = ("path",)
    path: str
    data: bytes = b""
    version: int = -1

    def deed(self, to: str) -> str:
        condition = _if_version(self.version)
        return tr(
            "asks to write {data} into {path}{condition}", data=_text(self.data), path=self.path, condition=condition
        )


@message
class Read(Compact):
    """A read of one node, which can set a watch on it."""

    key_fields: ClassVar[tuple[str, ...]] = ("path",)
    path: str
    watch: bool = False
    question: ClassVar[str]

    def deed(self, to: str) -> str:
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
    path: str

    def deed(self, to: str) -> str:
        return tr("asks {to} to catch up with its leader", to=to)


@message
class CheckVersion(Compact):
    """A condition, in a Multi."""

    path: str
    version: int

    def deed(self, to: str) -> str:
        return tr("requires that {path} has version {version}", path=self.path, version=self.version)


@message
class Multi(Compact):
    """Several writes that are done together or not at all."""

    writes: tuple[Any, ...]

    def deed(self, to: str) -> str:
        return tr("at once {deeds}", deeds=tr(", and ").join(write.deed(to) for write in self.writes))


@message
class GetAcl(Compact):
    path: str

    def deed(self, to: str) -> str:
        return tr("asks for the access control list of {path}", path=self.path)


@message
class SetAcl(Compact):
    path: str
    acl: str
    version: int = -1

    def deed(self, to: str) -> str:
        return tr("asks to allow {acl} on {path}", acl=self.acl, path=self.path)


@message
class AddWatch(Compact):
    path: str
    mode: AddWatchMode

    def deed(self, to: str) -> str:
        if self.mode is AddWatchMode.PERSISTENT_RECURSIVE:
            return tr("asks for a persistent watch on {path} and all below it", path=self.path)
        return tr("asks for a persistent watch on {path}", path=self.path)


@message
class SetWatches(Compact):
    """After a reconnect: set the client's watches again. `seen` is the same as in Connect."""

    seen: int = 0
    data: tuple[str, ...] = ()
    exist: tuple[str, ...] = ()
    child: tuple[str, ...] = ()
    persistent: tuple[str, ...] = ()
    recursive: tuple[str, ...] = ()

    def on_arrow(self) -> str:
        return f"SetWatches (zxid {self.seen})"

    def deed(self, to: str) -> str:
        paths = dict.fromkeys((*self.data, *self.exist, *self.child, *self.persistent, *self.recursive))
        return tr("watches {paths} again", paths=", ".join(paths))


@message
class Auth(Compact):
    scheme: str
    credential: str

    def deed(self, to: str) -> str:
        return tr("presents its credentials for {scheme}", scheme=self.scheme)


@message
class Ping(Described):
    """The client still runs."""

    heartbeat = True

    def deed(self, to: str) -> str:
        return tr("pings {to}", to=to)


@message
class CloseSession(Described):
    """The client's last request. The server deletes its ephemeral nodes at once."""

    def deed(self, to: str) -> str:
        return tr("closes its session")


REQUESTS = (
    *(Create, Delete, SetData, GetData, Exists, GetChildren, Multi, Sync),
    *(AddWatch, Auth, GetAcl, SetAcl, CloseSession),
)
"""The requests that a client can send for a command."""


def watch_kind(request: Any) -> WatchKind | None:
    """The kind of watch that a request asks for, if any."""
    if isinstance(request, AddWatch):
        return WatchKind[request.mode.name]
    if isinstance(request, Read) and request.watch:
        return WatchKind.CHILD if isinstance(request, GetChildren) else WatchKind.DATA
    return None


def _text(data: bytes) -> str:
    return repr(data.decode("utf-8", "replace"))


def _if_version(version: int) -> str:
    return "" if version == -1 else tr(" if it has version {version}", version=version)
