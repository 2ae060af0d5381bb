"""The bytes of a call that the reader chooses, as the real client and the real server write them."""

from __future__ import annotations

from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Board, Bytes
from consensus_lab.site.browser.in_memory import InMemory
from consensus_lab.site.widgets import Control, Shown, Widget
from consensus_lab.site.widgets._packets import create, frame_fields
from consensus_lab.zookeeper.client import operations
from consensus_lab.zookeeper.wire import records as r

RECORDS = {
    "getData": (r.GetDataRequest, r.GetDataResponse),
    "setData": (r.SetDataRequest, r.ExistsResponse),
    "create": (r.CreateRequest, r.CreateResponse),
    "delete": (r.DeleteRequest, None),
}


def exchange(call: str, path: str) -> tuple[bytes, bytes]:
    """The request and its reply, on a server that has the node /a."""
    system = InMemory()
    system.greet()
    system.call(create("/a", b"hi"))
    packets = {
        "getData": operations.get_data(path, None),
        "setData": operations.set_data(path, b"yes", -1),
        "create": create(path, b"yes"),
        "delete": operations.delete(path, -1),
    }
    return system.call(packets[call])


def show(call: str, path: str, is_reply: bool) -> Shown:
    """One of the two frames."""
    frame = exchange(call, path)[is_reply]
    found = frame_fields(frame, r.ReplyHeader if is_reply else r.RequestHeader, RECORDS[call][is_reply])
    header = sum(len(field.data) for field in found if field.tone == "violet")
    sentence = tr(
        "{all} bytes: 4 for the length, {header} for the header, and {body} for the record.",
        all=len(frame),
        header=header,
        body=len(frame) - 4 - header,
    )
    return Shown(Board({}, Bytes(f"{call} {path}", found)), sentence)


def widget() -> Widget:
    """Buttons for the call, its path and the direction."""
    controls = (
        Control("call", tr("Operation"), {name: name for name in RECORDS}),
        Control("path", tr("Path"), {path: path for path in ("/a", "/jobs", "/é")}),
        Control("is_reply", tr("Direction"), {False: tr("to the server"), True: tr("to the client")}),
    )
    return Widget(tr("A call, byte by byte"), controls, show)
