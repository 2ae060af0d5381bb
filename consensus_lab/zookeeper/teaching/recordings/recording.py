"""Writes and reads the events of one server in an ensemble, so that the run can be replayed in the simulator.

Each line is a list in JSON: the time in microseconds since 1970, the kind of event, and its facts. Pings and reads are
left out. `merging` makes a trace of the recordings of all servers.

    [1766249000000000, "up", "n1", ["n1", "n2", "n3"], [], 0, 0, "", 3]  name, voters, observers, epochs, log, format
    [1766249000100000, "vote", "n3", "looking", [0, 0, 0, 3], 1]         sender, its state, its vote, its round
    [1766249000300000, "timer", "FinalizeWait"]
    [1766249000400000, "hear", "n3", "COMMIT", [1, 4]]                   sender, a packet of ZAB, its zxid
    [1766249000500000, "ask", 72057594037927936, 7]                      a client's request for the leader
    [1766249000600000, "write", 72057594037927936, 7, "deletes /a",      a write that the leader proposes,
        [["delete", "/a", "", 0]]]                                       and its changes or error (see `znodes`)
    [1766249000700000, "state", "following", "n3", 1, [1, 4]]            its own account: leader, epoch, last zxid
    [1766249000750000, "tree", [["/a", "'x'", 0, 0]], 1]                 a new leader's znodes (see `znodes`)
    [1766249000760000, "znodes", [["/a", "'x'", 0, 0]], 1]               with --peer, its own after they have changed
    [1766249000800000, "down"]                                           also: killed, paused, resumed, peer (--peer)

Format 1 has no number in its first line, no pauses, no trees, and of the account only the state. Format 2 lacks
the event "znodes".
"""

import json
import re
from collections import OrderedDict
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from pathlib import Path
from types import NoneType
from typing import Any, NamedTuple

from consensus_lab.kernel import Address
from consensus_lab.language.bad_input import BadInput, cited
from consensus_lab.language.typed_text import newer
from consensus_lab.net.events import Event, Ran, Stopped
from consensus_lab.net.platforms.disk import open_to_append
from consensus_lab.protocols.zab import messages as m
from consensus_lab.zookeeper.core.txns import decode_txn
from consensus_lab.zookeeper.quorum.batches import Acks, Commits, Informs, Missed, Prepared, Proposals, numbers
from consensus_lab.zookeeper.quorum.messages import Requests
from consensus_lab.zookeeper.quorum.peer import QuorumPeer
from consensus_lab.zookeeper.serve.event_files import Reader, line_of
from consensus_lab.zookeeper.teaching.recordings.znodes import found_in, outcome_of, recorded_action

VERSION = 3
MOST_BYTES = 500_000_000
"""A server records no more once its file has this size. At 200 writes a second, that takes about two hours."""
MOST_MERGED = 20_000_000
"""The bytes of each recording that are read for a trace. They have more events than the longest trace has steps."""
MOST_BATCHED = 20_000
"""The batched writes that a recorder remembers. An ACK for an older one is recorded, which does no harm."""
BATCHES = {Proposals: "PROPOSAL", Informs: "INFORM", Acks: "ACK", Commits: "COMMIT"}
UNTOLD = (m.PING, m.REQUEST, m.SYNC, m.REVALIDATE, m.Tick)
Fact = list[Any]


class Recorder:
    """Writes the recording of one server. It is called with each event of the server's host."""

    def __init__(self, path: Path, me: Address, process: QuorumPeer, voters: Sequence[str], others: Sequence[str]):
        self._file = open_to_append(path)  # without a buffer, because the server may be killed
        self._process = process
        self._account: Fact = []
        # The ACKs of these are left out: the leader counts only that of a batch's last write.
        self._batched_writes: OrderedDict[m.Zxid, None] = OrderedDict()  # a set that knows its oldest member
        self._size = path.stat().st_size
        log = segments([process.history.before, *(txn.zxid for txn in process.history.log)])
        self._write(["up", me, voters, others, process.current_epoch, process.accepted_epoch, log, VERSION])
        self._account_with_znodes: Fact = []  # its account when it last recorded its znodes
        self._has_users_rules = type(process) is not QuorumPeer
        if self._has_users_rules:
            self._write(["peer"])

    def __call__(self, event: Event) -> None:
        if type(event) is Stopped:
            self._write(["killed" if event.reason else "down"])  # A server that fails has not shut down in order.
            self._file.close()
        elif type(event) is Ran and event.rule and self._size < MOST_BYTES:
            if type(event.message) is Prepared:
                self._note_batched_writes(event.message)
            heard = facts(event.sender, event.message, event.node)
            told = [fact for fact in heard if not self._acknowledges_batched_write(fact)]
            self._write(*told, *self._changes())
            if self._has_users_rules and isinstance(event.message, m.PING):
                self._record_znodes()

    def _record_znodes(self) -> None:
        """A user's rule may spoil the tree although the log is right. Once for each ping is often enough to tell."""
        if self._account != self._account_with_znodes and self._process.zab_state is m.ZabState.BROADCAST:
            self._account_with_znodes = self._account
            self._write(["znodes", *found_in(self._process.history.application.database.tree)])

    def _note_batched_writes(self, batch: Prepared) -> None:
        for txn in batch.txns:
            if txn.zxid not in self._process.outstanding:
                self._batched_writes[txn.zxid] = None
        while len(self._batched_writes) > MOST_BATCHED:
            self._batched_writes.popitem(last=False)

    def _acknowledges_batched_write(self, fact: Fact) -> bool:
        match fact:
            case ["hear", _, "ACK", zxid]:
                return zxid in self._batched_writes
        return False

    def _changes(self) -> Iterator[Fact]:
        """Yield the server's account if it has changed, and before that the tree if it has begun to lead."""
        process = self._process
        previous = self._account
        zxid = process.history.last_processed
        self._account = ["state", process.state.value, process.leader, process.current_epoch, zxid]
        has_new_state = previous[:2] != self._account[:2]
        if has_new_state and process.state is m.State.LEADING:
            yield ["tree", *found_in(process.history.application.database.tree)]
        if self._account != previous:
            yield self._account

    def _write(self, *news: Fact) -> None:
        if news:
            lines = b"".join(map(line_of, news))
            self._size += len(lines)
            self._file.write(lines)


def facts(sender: Address, message: Any, me: Address) -> Iterator[Fact]:
    """Yield the facts to record about a message."""
    match message:
        case m.Notification(state, vote, epoch):
            yield ["vote", sender, state.value, [vote.peer_epoch, *vote.zxid, vote.sid], epoch]
        case Prepared(txns):
            for txn in txns:
                header, record, _ = decode_txn(txn.body)
                action = recorded_action(header, record)
                yield ["write", txn.session, txn.cxid, action, outcome_of(record, header.type)]
        case Requests(requests):
            is_from_own_client = sender == me  # Otherwise the learner that has forwarded them has recorded them.
            for request in requests:
                if is_from_own_client and isinstance(request, m.REQUEST) and request.type != m.SYNC_TYPE:
                    yield ["ask", request.session, request.cxid]
        case _ if not isinstance(message, UNTOLD):
            packets = list(packets_of(message))
            for kind, zxid in packets:
                yield ["hear", sender, kind, zxid]
            if sender == me and not packets:
                yield ["timer", type(message).__name__]


def packets_of(message: Any) -> Iterator[tuple[str, m.Zxid | None]]:
    """Yield the packets of ZAB in a message, each with its zxid. A batch stands for several packets."""
    kind = BATCHES.get(type(message), type(message).__name__)
    if isinstance(message, Proposals | Informs):
        for txn in message.txns:
            yield kind, txn.zxid
    elif isinstance(message, Missed):
        for txn in message.txns:
            yield "PROPOSAL", txn.zxid
            yield "COMMIT", txn.zxid
    elif isinstance(message, Acks | Commits):
        for zxid in numbers(message.first, message.last):
            yield kind, zxid
    elif isinstance(message, m.PROPOSAL | m.INFORM):
        yield kind, message.txn.zxid
    elif isinstance(message, m.Connected | m.Closed) or type(message) in m.PACKETS:
        yield kind, getattr(message, "zxid", None)


def segments(zxids: Iterable[m.Zxid]) -> str:
    """Return the log in the format of ZAB's cast: ``1.1-5/2.1-3``. A first counter of 0 stands for a snapshot."""
    spans: list[tuple[m.Zxid, m.Zxid]] = []  # the first and the last zxid of each
    for zxid in zxids:
        if zxid <= m.ZERO:
            continue  # The server has no data yet, or has lost it.
        previous = m.Zxid(zxid.epoch, zxid.counter - 1)
        if spans and spans[-1][1] == previous:
            first, _ = spans.pop()
            spans.append((first, zxid))
        else:
            spans.append((zxid, zxid))
    return "/".join(f"{first.epoch}.{first.counter}-{last.counter}" for first, last in spans)


# -- reading -----------------------------------------------------------------------------------------------------------

SERVER = re.compile(r"n[0-9]{1,9}")
ZXID_OR_NULL = {(int, int), NoneType}
SHAPES: dict[str, tuple[Any, ...]] = {
    "up": (SERVER, [SERVER], [SERVER], int, int, str, int),
    **dict.fromkeys(("peer", "down", "killed", "paused", "resumed"), ()),
    "sides": ([[int]],),  # of a partition, each with the numbers of its servers; `zk ensemble` writes them
    "state": (str, {SERVER, NoneType}, {int, NoneType}, ZXID_OR_NULL),
    "timer": (str,),
    "vote": (SERVER, str, (int, int, int, int), int),
    "hear": (SERVER, str, ZXID_OR_NULL),
    "ask": (int, int),
    "write": (int, int, str, [(str, str, str, int)]),
    **dict.fromkeys(("tree", "znodes"), ([(str, str, int, int)], int)),
}
"""The shape of the facts of each kind of event; see `fits`. A packet without a zxid has null in its place."""
LATER_FACTS: dict[str, tuple[Any, ...]] = {"up": (1,), "write": ((),), "state": (None, None, None)}
"""What stands for the last facts of an event in the recordings of earlier versions, which lack them."""

ENDS = ("down", "killed")
"""The kinds of events that end a server's run. `zk ensemble` writes "killed", because a killed server cannot."""


class Entry(NamedTuple):
    """One line of a recording."""

    at: int  # microseconds since 1970
    node: Address
    kind: str
    facts: tuple[Any, ...]


def read_recordings(paths: Iterable[Path], most_bytes: int = MOST_MERGED) -> dict[Address, list[Entry]]:
    """Read one recording for each server of an ensemble. The servers are renamed to n1, n2 and so on.

    Of each file, only the lines that begin in its first `most_bytes` are read. Raises BadInput.
    """
    recordings: dict[Address, list[Entry]] = {}
    for path in paths:
        recording = read_recording(path, most_bytes)
        node = recording[0].node
        if node in recordings:
            raise BadInput(f"{path}: this is another recording of {node}")
        recordings[node] = recording

    first_recording = next(iter(recordings.values()))
    _, voters, observers, *_ = first_recording[0].facts
    members = {*voters, *observers}
    missing = members - recordings.keys()
    if missing:
        raise BadInput(f"there is no recording of {', '.join(sorted(missing))}: give the recordings of all servers")
    strangers = recordings.keys() - members
    if strangers:
        raise BadInput(f"{', '.join(sorted(strangers))} belongs to another ensemble")

    new_names = {node: f"n{number}" for number, node in enumerate(sorted(recordings, key=sid_of), 1)}
    renamed_recordings = {}
    for node, recording in recordings.items():
        renamed_recordings[new_names[node]] = [renamed(entry, new_names) for entry in recording]
    return renamed_recordings


def count_unread(paths: Iterable[Path]) -> int:
    """Return the number of events that `read_recordings` leaves at the end of these files."""
    count = 0
    for path in paths:
        with suppress(OSError), path.open("rb") as file:
            file.seek(MOST_MERGED - 1)
            file.readline()  # the rest of the last line that is read
            count += sum(1 for _ in file)
    return count


def read_recording(path: Path, most_bytes: int = MOST_MERGED) -> list[Entry]:
    """Read one recording. An unfinished last line is ignored: the server may have been killed. Raises BadInput."""
    try:
        lines = [line.decode() for line in Reader(path).lines(most_bytes)]
    except OSError as error:
        raise BadInput(f"{path}: cannot be read: {error.strerror}") from None
    except UnicodeDecodeError:
        raise BadInput(f"{path}: cannot be read: it is not text") from None
    entries: list[Entry] = []
    for number, line in enumerate(lines, 1):
        at, kind, facts = read_line(line, f"{path}, line {number}")
        if not entries and kind != "up":
            break
        node = entries[0].node if entries else facts[0]  # Only the first event names the server.
        entries.append(Entry(at, node, kind, facts))
    if not entries:
        raise BadInput(f"{path}: this is not a recording of a server; `zk serve --trace` makes them")
    return entries


def read_line(line: str, where: str) -> tuple[int, str, tuple[Any, ...]]:
    """Parse a line into its time, kind and facts. Raises BadInput."""
    try:
        at, kind, *facts = frozen(json.loads(line))
        shape = SHAPES[kind]
    except ValueError, TypeError, KeyError, RecursionError:
        raise _no_event(line, where) from None
    match kind, facts:
        case "up", [_, _, _, _, _, _, int(version), *_] if version > VERSION:
            raise BadInput(f"{where}: {newer('recording', version, VERSION)}")
    later_facts = LATER_FACTS.get(kind, ())
    if len(facts) + len(later_facts) == len(shape):
        facts += later_facts
    if type(at) is not int or not fits(tuple(facts), shape):
        raise _no_event(line, where)
    return at, kind, tuple(facts)


def _no_event(line: str, where: str) -> BadInput:
    return BadInput(f"{where}: this is no recorded event: {cited(line.strip())}")


def fits(fact: Any, shape: Any) -> bool:
    """Check a fact against a type, or a pattern for a text, or several shapes.

    A tuple has the shape of each item, a list the one shape of any number of items, and a set has alternatives.
    """
    match shape:
        case type():
            return type(fact) is shape
        case tuple():
            return type(fact) is tuple and len(fact) == len(shape) and all(map(fits, fact, shape, strict=False))
        case list():
            return type(fact) is tuple and all(fits(item, shape[0]) for item in fact)
        case set():
            return any(fits(fact, each) for each in shape)
    return type(fact) is str and shape.fullmatch(fact) is not None


def frozen(value: Any) -> Any:
    """Return the value with tuples in place of lists, as messages have them."""
    return tuple(map(frozen, value)) if isinstance(value, list) else value


def sid_of(node: Address) -> int:
    """Return the number of a server, or -1 if the name has another form."""
    return int(node[1:]) if node[1:].isdecimal() else -1


def renamed(entry: Entry, names: dict[Address, Address]) -> Entry:
    """Return the event with the servers' new names."""

    def with_new_names(fact: Any) -> Any:
        if isinstance(fact, tuple):
            return tuple(map(with_new_names, fact))
        return names.get(fact, fact)

    facts = with_new_names(entry.facts)
    if entry.kind == "vote":  # It names its candidate by a number.
        sender, state, (*history, sid), election_round = facts
        candidate = with_new_names(f"n{sid}")
        facts = sender, state, (*history, sid_of(candidate)), election_round
    return Entry(entry.at, names[entry.node], entry.kind, facts)
