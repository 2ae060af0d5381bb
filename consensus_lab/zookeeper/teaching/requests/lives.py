"""Joins what all servers have recorded into the life of each request.

No number follows a request all the way. Its own server numbers it on arrival, Prep knows its session and xid, and
everything after Prep knows its zxid. A replicated log knows only the command that has it. Some clients use an xid again
after they reconnect, so an xid means the latest request with it. That needs one clock, as servers on one machine have.
"""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field

from consensus_lab.net.right_of_way import give_way
from consensus_lab.zookeeper.teaching.requests.events import Event, Recorded
from consensus_lab.zookeeper.wire.opcodes import OpCode

CHECKS = ("owner", "acl", "version", "operation", "fast")
"""The kinds of steps in which Prep checks a write. They are recorded just before its transaction."""
BETWEEN_SERVERS = ("forward", "verdict", "hold_sync", "answer_sync")
"""The kinds of steps that a request takes between servers while it has no zxid."""
KINDS = (
    *("arrive", "session", "turn_away", "submit", *BETWEEN_SERVERS, "synced", *CHECKS, "txn", "read", "watch"),
    *("log", "fsync", "hear", "ask", "send", "establish", "decide", "cut", "apply", "change", "fire", "reply", "lost"),
)
"""All kinds of steps, in the order in which they stand if they have the same time."""
LIBRARY_LOGS = ("raft", "multi_paxos")


@dataclass(eq=False)
class Life:
    """The steps of one request. `servers` are all that were recorded, and `way` is one of `events.WAYS`."""

    servers: tuple[int, ...]
    way: str
    steps: list[Event] = field(default_factory=list)
    session: int = 0
    zxid: int = 0  # 0 while it has no transaction
    protocol: str = ""  # one of LIBRARY_LOGS, if the servers ran rules of such a log

    def first(self, *kinds: str) -> Event | None:
        """Its first step of one of these kinds."""
        return next((step for step in self.steps if step.kind in kinds), None)

    @property
    def origin(self) -> Event:
        """Its arrival. If no client has sent it, or that server's recording is missing, its transaction."""
        return self.first("arrive") or self.first("txn") or self.steps[0]

    @property
    def commit(self) -> Event | None:
        """The step that decided that it is committed."""
        for step in self.steps:
            if step.kind in ("establish", "decide") or (step.kind == "ask" and step.ok):
                return step
        return None

    def add(self, step: Event) -> None:
        """Append a step. An ACK that makes the leader ask `may_commit` is one step with that question."""
        if step.kind == "ask":
            # Another thread writes the disk, so its fsync can be recorded between the ACK and the question.
            earlier = [other for other in self.steps if other.server == step.server and other.kind != "fsync"]
            if earlier and earlier[-1].kind == "hear" and earlier[-1].name == "ACK":
                self.steps.remove(earlier[-1])
        self.steps.append(step)


def protocol_of(events: Iterable[Event]) -> str:
    """Return the library's log whose rules have run, or "" if there is none."""
    files = {code.file for event in events for code in event.code if not code.own}
    for protocol in LIBRARY_LOGS:
        if any(f"/protocols/{protocol}/" in file for file in files):
            return protocol
    return ""


class Joining:
    """Groups the recorded events of all servers into one `Life` for each client request.

    It takes the events in the order of their times, so `lives` are in the order of their first steps.
    """

    def __init__(self, recordings: Sequence[Recorded]) -> None:
        events: list[Event] = []
        for recorded in recordings:
            events += [event for event in recorded.events if event.kind in KINDS]
        events.sort(key=lambda event: (event.at, KINDS.index(event.kind)))

        self.lives: list[Life] = []
        self._servers = tuple(sorted({recorded.server for recorded in recordings}))
        self._way = recordings[-1].way
        self._protocol = protocol_of(events)
        # A client may have no session yet when its request arrives. Then the reply to its greeting names one.
        replies = [event for event in events if event.kind == "reply"]
        self._session_in_reply = {(reply.server, reply.request): reply.session for reply in replies}

        self._by_number: dict[tuple[int, int], Life] = {}  # by server and the number of the arrival
        self._by_xid: dict[tuple[int, int], Life] = {}  # by session and xid
        self._by_zxid: dict[int, Life] = {}
        self._by_command: defaultdict[str, list[Life]] = defaultdict(list)
        self._checks: defaultdict[int, list[Event]] = defaultdict(list)  # by server, until their transaction is made
        self._logged: defaultdict[int, list[Life]] = defaultdict(list)  # by server
        for event in events:
            give_way()
            self._take(event)

    def _take(self, event: Event) -> None:
        """Add an event to each life that it concerns."""
        for life in dict.fromkeys(self._concerned(event)):
            if life is None:  # the earlier steps of that request have left the recording
                continue
            life.add(event)
            if event.kind == "fsync":
                self._logged[event.server].append(life)
            elif event.kind == "submit":
                for command in event.commands:
                    self._by_command[command].append(life)

    def _concerned(self, event: Event) -> Sequence[Life | None]:
        """Return the lives that an event belongs to, by whatever it knows of them."""
        if event.kind == "arrive":
            return [self._of_arrival(event)]
        if event.request:
            return [self._by_number.get((event.server, event.request))]
        if event.kind in CHECKS:
            self._checks[event.server].append(event)
            return []
        if event.kind == "txn":
            return [self._of_transaction(event)]
        if event.kind in BETWEEN_SERVERS and not event.commands:
            return [self._asked(event)]
        if event.kind == "cut":
            return self._cut_off(event)
        if event.kind == "establish":
            return [life for life in self._logged[event.server] if life.commit is None]
        lives = [self._by_zxid.get(zxid) for zxid in event.zxids]
        for command in event.commands:
            lives += self._by_command[command]
        return lives

    def _begin(self, session: int) -> Life:
        life = Life(self._servers, self._way, session=session, protocol=self._protocol)
        self.lives.append(life)
        return life

    def _of_arrival(self, arrival: Event) -> Life:
        greeting = (arrival.server, arrival.number)  # `number` is that of the connection's first request
        life = self._begin(arrival.session or self._session_in_reply.get(greeting, 0))
        self._by_number[arrival.server, arrival.request] = life
        self._by_xid[life.session, arrival.xid] = life
        return life

    def _asked(self, event: Event) -> Life | None:
        """Return the request with this event's session, xid and type, unless it already has a transaction."""
        life = self._by_xid.get((event.session, event.xid))
        if life is None or life.zxid:
            return None
        types = [life.origin.type, OpCode.error]  # the transaction of a refused write has the type `error`
        if life.origin.type == OpCode.create_session:
            types.append(OpCode.sync)  # a learner sends a sync of its own for a client that reconnects
        return life if event.type in types else None

    def _of_transaction(self, txn: Event) -> Life:
        """Return the life of a new transaction, after adding the checks that have led to it."""
        zxid = max(txn.zxids, default=0)
        life = self._by_zxid.get(zxid)
        if life is None or not self._is_repeated(txn, life):
            life = self._asked(txn) or self._begin(txn.session)
            self._by_zxid[zxid] = life
        life.zxid = zxid
        for check in self._checks.pop(txn.server, ()):
            if check.session == txn.session and check.xid == txn.xid:
                life.steps.append(check)
        life.steps.sort(key=lambda step: step.at)
        return life

    def _is_repeated(self, txn: Event, life: Life) -> bool:
        """On a replicated log each server makes the same transaction, and once more after each restart."""
        return self._way == "log" and life.session == txn.session and life.origin.xid == txn.xid

    def _cut_off(self, cut: Event) -> list[Life]:
        """Return the writes that have left a server's log. `cut.number` is the last zxid that stays."""
        is_snapshot = cut.ok
        gone = []
        kept = []
        for life in self._logged[cut.server]:
            # A leader's snapshot replaces the whole log. It has what was committed, and of the rest nothing is known.
            if life.zxid > cut.number or (is_snapshot and life.commit is None):
                gone.append(life)
            else:
                kept.append(life)
        self._logged[cut.server] = kept
        return gone
