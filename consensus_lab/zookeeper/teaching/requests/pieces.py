"""The pieces of a server that a request passes, with the lesson and the chapter that teach each, and their picture."""

from typing import NamedTuple

from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Board, Chip, Column, Grid
from consensus_lab.zookeeper.teaching.requests.events import Event
from consensus_lab.zookeeper.teaching.requests.lives import Life
from consensus_lab.zookeeper.wire.opcodes import OpCode


class ServerPiece(NamedTuple):
    """A piece of a server, with the number of its lesson and the title of its chapter.

    A chapter is cited by its title, because its number changes when the course gains a chapter.
    """

    name: str
    lesson: str
    chapter: str


ORDER = {
    "alone": "port session prep disk tree watch reply",
    "zab": "port session forward prep propose disk commit tree watch reply",
    "log": "port session forward propose disk commit prep tree watch reply",
}
"""The pieces that a write passes, in order, for each way in which a server makes it durable."""

STEPS_OF = {
    "port": ("arrive",),
    "session": ("session", "turn_away", "verdict", "owner"),
    "forward": ("forward", "submit", "hold_sync", "answer_sync", "synced"),
    "prep": ("acl", "version", "operation", "fast", "txn"),
    "propose": ("send", "log"),
    "disk": ("fsync", "cut"),
    "commit": ("hear", "ask", "establish", "decide"),
    "tree": ("read", "apply", "change"),
    "watch": ("watch", "fire"),
    "reply": ("reply", "lost"),
}
PIECE_OF = {kind: piece for piece, kinds in STEPS_OF.items() for kind in kinds}


def agreement(life: Life) -> tuple[str, str]:
    """Return the lesson and the chapter for the protocol with which the servers agree on their writes."""
    if life.way != "log":
        return "06", tr("ZAB")
    if life.protocol == "raft":
        return "17", tr("Raft")
    if life.protocol == "multi_paxos":
        return "04", tr("Multi-Paxos")
    return "21", tr("ZAB, Multi-Paxos and Raft")  # a student's own log may follow any of them


def pieces(life: Life) -> dict[str, ServerPiece]:
    """Return the pieces of this request's servers, in the order in which a write passes them.

    Forward and Prep are the names of Apache's processors, and the same in every language.
    """
    inside = tr("Inside the server")
    wire = tr("On the wire")
    known = {
        "port": ServerPiece(tr("Port"), "15", wire),
        "session": ServerPiece(tr("Session"), "09", tr("Sessions")),
        "forward": ServerPiece("Forward", "16", inside),
        "prep": ServerPiece("Prep", "07", inside),
        "propose": ServerPiece(tr("Propose"), *agreement(life)),
        "disk": ServerPiece(tr("Disk"), "15", tr("Disk and startup")),
        "commit": ServerPiece(tr("Commit"), *agreement(life)),
        "tree": ServerPiece(tr("Tree"), "07", tr("The tree, versions and ACLs")),
        "watch": ServerPiece(tr("Watch"), "08", tr("Watches")),
        "reply": ServerPiece(tr("Reply"), "15", wire),
    }
    if life.way == "log":  # the writes travel in commands, and the only file is the log's journal
        known["forward"] = ServerPiece("Forward", "23", tr("Running an ensemble"))
        known["disk"] = ServerPiece(tr("Disk"), *agreement(life))
    return {key: known[key] for key in ORDER[life.way].split()}


def piece_of(life: Life, step: Event) -> str:
    """Return the key of the piece that takes a step."""
    if step.kind == "acl" and step.request:  # a read does not pass Prep
        return "tree"
    if step.kind == "apply" and step.ok:  # a session begins or ends
        return "session"
    piece = PIECE_OF[step.kind]
    if step.kind == "send" and step.name in ("ACK", "COMMIT", "INFORM"):
        piece = "commit"
    if piece not in ORDER[life.way].split():  # a single server has only its disk to decide about a write
        return "disk"
    return piece


def where_taught(life: Life, step: Event) -> ServerPiece:
    """Return the lesson and the chapter that explain a step. These are usually the ones of its piece."""
    all_pieces = pieces(life)
    if step.kind in ("acl", "version", "operation"):  # Prep makes these checks, but they are rules of the tree
        return all_pieces["tree"]
    piece = all_pieces[piece_of(life, step)]
    if step.kind == "turn_away" and step.name == "ahead":
        return piece._replace(lesson="16", chapter=tr("What ZooKeeper guarantees"))
    is_read_of_sync = step.kind == "read" and life.origin.type == OpCode.sync
    if is_read_of_sync or step.kind in ("hold_sync", "answer_sync", "synced"):
        return piece._replace(chapter=tr("What ZooKeeper guarantees"))
    return piece


def board(life: Life, at: int) -> Board:
    """Draw a row of pieces for each server, up to the step with the index `at`.

    A piece that the request has reached shows the number of its last step there.
    """
    all_pieces = pieces(life)
    column_of = {key: column for column, key in enumerate(all_pieces)}
    rows = {server: tr("server {number}", number=server) for server in life.servers}
    row_of_lessons = tr("lesson")

    columns = {}
    cells = {}
    for column, piece in enumerate(all_pieces.values()):
        columns[column] = Column(Chip(piece.name))
        cells[row_of_lessons, column] = Chip(f"L{piece.lesson}", "grey")
        for row in rows.values():
            cells[row, column] = Chip("·", "grey")
    for index, step in enumerate(life.steps[: at + 1]):
        number = str(index + 1)
        chip = Chip(number, "amber", "solid") if index == at else Chip(number, "green", "hollow")
        cells[rows.get(step.server, ""), column_of[piece_of(life, step)]] = chip
    return Board({}, Grid((*rows.values(), row_of_lessons), columns, cells))
