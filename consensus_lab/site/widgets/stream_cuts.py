"""Two requests in one stream of bytes, and what the receiver makes of any beginning of it."""

from __future__ import annotations

from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Board, Bytes, Field
from consensus_lab.site.widgets import Control, Shown, Widget
from consensus_lab.zookeeper.client import operations
from consensus_lab.zookeeper.wire.framing import Frames, framed

STREAM = operations.get_data("/a", None).frame(1) + operations.get_data("/jobs", None).frame(2)


def show(count: int) -> Shown:
    """The first `count` bytes have arrived."""
    frames, found = Frames(), []
    payloads = list(frames.feed(STREAM[:count]))
    for number, payload in enumerate(payloads, 1):
        found.append(Field("length", framed(payload)[:4], str(len(payload)), "pink"))
        found.append(Field(tr("request {number}", number=number), payload, "", "teal"))
    if frames.rest:
        found.append(Field(tr("kept for later"), frames.rest, "", "amber"))
    sentence = tr(
        "Whole requests: {whole}. Bytes that wait for more: {rest}.", whole=len(payloads), rest=len(frames.rest)
    )
    return Shown(Board({}, Bytes("getData /a, getData /jobs", tuple(found))), sentence)


def widget() -> Widget:
    """A slider over the stream."""
    counts = {count: str(count) for count in range(1, len(STREAM) + 1)}
    arrived = Control("count", tr("Bytes that have arrived"), counts, slider=True, start=29)
    return Widget(tr("Two requests in one stream"), (arrived,), show)
