"""The parts of a log file, with the transactions of a real server."""

from __future__ import annotations

from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Board, Bytes, Field
from consensus_lab.site.browser.in_memory import InMemory
from consensus_lab.site.widgets import Control, Shown, Widget
from consensus_lab.site.widgets._packets import create, fields
from consensus_lab.zookeeper.client import operations
from consensus_lab.zookeeper.core.txn_log_format import HEADER, entry
from consensus_lab.zookeeper.core.txns import decode_txn
from consensus_lab.zookeeper.wire.jute import InputArchive
from consensus_lab.zookeeper.wire.records import FileHeader, TxnHeader


def _entry(body: bytes) -> tuple[Field, ...]:
    data = entry(body)
    archive = InputArchive(data, 12)
    return (
        Field("checksum", data[:8], "Adler-32", "pink"),
        Field("length", data[8:12], str(len(body)), "pink"),
        *fields(archive, TxnHeader, "violet"),
        *fields(archive, type(decode_txn(body).txn), "teal"),
        Field("digest", data[archive.at : -1], "", "blue"),
        Field("end", data[-1:], data[-1:].decode(), "pink"),
    )


def show(zxid: int) -> Shown:
    """The entry of a transaction, or with 0 the header of the file."""
    if not zxid:
        magic, *rest = fields(InputArchive(HEADER), FileHeader, "violet")
        found = (magic._replace(value=magic.data.decode()), *rest)
        return Shown(Board({}, Bytes("log.1", found)), tr("Four letters say that this is a log, in format 2."))
    system = InMemory()
    system.greet()
    for packet in (create("/a", b"hi"), operations.set_data("/a", b"yes", -1), operations.delete("/a", 7)):
        system.call(packet)
    sentences = (
        tr("A new session is a transaction. Its record is only the timeout."),
        tr("A create has the path, data and ACL of the node, and the new cversion of its parent."),
        tr("The client sent version -1, for any version. The log has the result: version 1."),
        tr("A delete with a wrong version was refused. The log has only the error, -103 for BadVersion."),
    )
    return Shown(Board({}, Bytes("log.1", _entry(system.logged[zxid - 1]))), sentences[zxid - 1])


def widget() -> Widget:
    """A button for each part."""
    parts = {0: tr("file header"), 1: "1 createSession", 2: "2 create", 3: "3 setData", 4: "4 error"}
    return Widget(tr("Inside a log file"), (Control("zxid", tr("Part of the file"), parts, start=3),), show)
