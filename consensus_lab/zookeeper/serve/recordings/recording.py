"""Records the events of one server in an ensemble, so that the run can be replayed in the simulator.

Each line is a list in JSON: the time in microseconds since 1970, the kind of event, and its facts. Pings and reads are
left out. `merging` makes a trace of the recordings of all servers.

    [1766249000000000, "up", "n1", ["n1", "n2", "n3"], [], 0, 0, ""]     own name, voters, observers, epochs, log
    [1766249000100000, "vote", "n3", "looking", [0, 0, 0, 3], 1]         sender, its state, its vote, its round
    [1766249000300000, "timer", "FinalizeWait"]
    [1766249000400000, "hear", "n3", "COMMIT", [1, 4]]                   sender, a packet of ZAB, its zxid
    [1766249000500000, "ask", 72057594037927936, 7]                      a client's request for the leader
    [1766249000600000, "write", 72057594037927936, 7, "deletes /a",      a write that the leader proposes,
        [["delete", "/a", "", 0]]]                                       and what it changes (see `znodes`)
    [1766249000700000, "state", "looking"]
    [1766249000800000, "down"]
"""

from __future__ import annotations

import json
import time
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path
from typing import Any

from consensus_lab.kernel import Address
from consensus_lab.net.events import Event, Ran, Stopped
from consensus_lab.net.platforms.disk import open_to_append
from consensus_lab.protocols.zab.messages import (
    INFORM,
    PACKETS,
    PING,
    PROPOSAL,
    REQUEST,
    REVALIDATE,
    SYNC,
    SYNC_TYPE,
    Closed,
    Connected,
    Notification,
    State,
    Tick,
    Zxid,
)
from consensus_lab.zookeeper.core.txns import decode_txn
from consensus_lab.zookeeper.quorum.batches import Acks, Commits, Informs, Missed, Prepared, Proposals, numbers
from consensus_lab.zookeeper.quorum.messages import Requests
from consensus_lab.zookeeper.quorum.peer import QuorumPeer
from consensus_lab.zookeeper.serve.explained import action_of
from consensus_lab.zookeeper.serve.recordings.znodes import changes_of

MOST = 200_000  # maximum number of events in a recording
BATCHES = {Proposals: "PROPOSAL", Informs: "INFORM", Acks: "ACK", Commits: "COMMIT"}
UNTOLD = (PING, REQUEST, SYNC, REVALIDATE, Tick)
Fact = list[Any]


class Recorder:
    """Writes the recording of one server. It is called with each event of the server's host."""

    def __init__(self, path: Path, me: Address, process: QuorumPeer, voters: Sequence[str], others: Sequence[str]):
        self._file = open_to_append(path)  # without a buffer, because the server may be killed
        self._process = process
        self._state = State.LOOKING
        self._count = 0
        log = segments([process.history.before, *(txn.zxid for txn in process.history.log)])
        self._write(["up", me, voters, others, process.current_epoch, process.accepted_epoch, log])

    def __call__(self, event: Event) -> None:
        if type(event) is Stopped:
            self._write(["down"])
            self._file.close()
        elif type(event) is Ran and event.rule and self._count < MOST:
            for fact in facts(event.sender, event.message, event.node):
                self._write(fact)
            if self._process.state is not self._state:
                self._state = self._process.state
                self._write(["state", self._state.value])

    def _write(self, fact: Fact) -> None:
        self._count += 1
        self._file.write(f"{json.dumps([time.time_ns() // 1000, *fact], separators=(',', ':'))}\n".encode())


def facts(sender: Address, message: Any, me: Address) -> Iterator[Fact]:
    """Yield the facts to record about a message."""
    match message:
        case Notification(state, vote, epoch):
            yield ["vote", sender, state.value, [vote.peer_epoch, *vote.zxid, vote.sid], epoch]
        case Prepared(txns):
            for txn in txns:
                header, record, _ = decode_txn(txn.body)
                yield [
                    "write",
                    txn.session,
                    txn.cxid,
                    action_of(record, header.type),
                    [*changes_of(record, header.type)],
                ]
        case Requests(requests):
            yield from (["ask", asked.session, asked.cxid] for asked in requests if sender == me and is_write(asked))
        case _ if not isinstance(message, UNTOLD):
            packets = list(packets_of(message))
            yield from (["hear", sender, *packet] for packet in packets)
            if sender == me and not packets:
                yield ["timer", type(message).__name__]


def packets_of(message: Any) -> Iterator[tuple[str, Zxid | None]]:
    """Yield the packets of ZAB in a message, each with its zxid. A batch stands for several packets."""
    kind = BATCHES.get(type(message), type(message).__name__)
    if isinstance(message, Proposals | Informs):
        yield from ((kind, txn.zxid) for txn in message.txns)
    elif isinstance(message, Missed):
        yield from ((packet, txn.zxid) for txn in message.txns for packet in ("PROPOSAL", "COMMIT"))
    elif isinstance(message, Acks | Commits):
        yield from ((kind, zxid) for zxid in numbers(message.first, message.last))
    elif isinstance(message, PROPOSAL | INFORM):
        yield kind, message.txn.zxid
    elif isinstance(message, Connected | Closed) or type(message) in PACKETS:
        yield kind, getattr(message, "zxid", None)


def is_write(asked: Any) -> bool:
    return isinstance(asked, REQUEST) and asked.type != SYNC_TYPE


def segments(zxids: Iterable[Zxid]) -> str:
    """Return the log in the format of ZAB's cast: ``1.1-5/2.1-3``."""
    spans: list[list[int]] = []
    for epoch, counter in zxids:
        if spans and spans[-1][0] == epoch and spans[-1][2] + 1 == counter:
            spans[-1][2] = counter
        elif counter and epoch >= 0:  # -1: the server has lost its data
            spans.append([epoch, counter, counter])
    return "/".join(f"{epoch}.{first}-{last}" for epoch, first, last in spans)
