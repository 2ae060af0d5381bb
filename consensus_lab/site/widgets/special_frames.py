"""The frames that are not a call or its reply: the greeting, a ping and an event."""

from __future__ import annotations

from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Board, Bytes
from consensus_lab.site.browser.in_memory import NOW, InMemory
from consensus_lab.site.widgets import Control, Shown, Widget
from consensus_lab.site.widgets._packets import create, frame_fields
from consensus_lab.zookeeper.client import operations
from consensus_lab.zookeeper.wire import records as r
from consensus_lab.zookeeper.wire.framing import Frames, framed


def frames() -> dict[str, bytes]:
    """One life of a session: it begins, pings, hears an event, expires, and tries to come back."""
    system = InMemory()
    found = dict(zip(("new", "granted"), system.greet(), strict=True))
    found["ping"] = system.client.tick(4)[0]
    system.call(create("/a", b"hi"))
    system.call(operations.get_data("/a", lambda event: None))
    found["event"] = framed(next(Frames().feed(system.call(operations.set_data("/a", b"yes", -1))[1])))
    system.server.expire(system.cnxn.session.id, NOW)
    system.serve(b"")
    system.connection = system.server.connect("127.0.0.1", NOW)
    found["again"], found["expired"] = system.greet()
    return found


def show(name: str) -> Shown:
    """One of these frames."""
    header, body, sentence = {
        "new": (None, r.ConnectRequest, tr("Session 0 asks for a new session. The client has seen no zxid yet.")),
        "granted": (None, r.ConnectResponse, tr("The server grants a timeout, and sends an id and a password.")),
        "again": (None, r.ConnectRequest, tr("The client shows its id and password, and the last zxid it has seen.")),
        "expired": (None, r.ConnectResponse, tr("There is no error code. A timeout of 0 says: the session is over.")),
        "ping": (r.RequestHeader, None, tr("A ping is only a header. Its xid is always -2.")),
        "event": (r.ReplyHeader, r.WatcherEvent, tr("The xid -1 marks an event. Type 3 says that data has changed.")),
    }[name]
    return Shown(
        Board({}, Bytes((body or r.RequestHeader).__name__, frame_fields(frames()[name], header, body))), sentence
    )


def widget() -> Widget:
    """A button for each frame."""
    names = {
        "new": tr("first greeting"),
        "granted": tr("session granted"),
        "again": tr("later greeting"),
        "expired": tr("session is over"),
        "ping": "ping",
        "event": tr("watch event"),
    }
    return Widget(tr("Greetings, pings and events"), (Control("name", tr("Frame"), names),), show)
