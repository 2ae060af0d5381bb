"""Merges the recordings of an ensemble's servers into one trace: the same run in the simulator.

The trace uses the cast of ZAB from the lessons, so it can be stepped through, replayed and checked against the
invariants. Each recorded event is repeated as soon as it is possible in the simulator, the earliest first. The servers'
clocks may differ, because a message can only arrive after it was sent. The simulator also delivers messages that no
server has recorded, such as votes that were replaced by newer ones before they were sent. Pings are left out: instead
of timing out, a silent server loses its connections.
"""

from __future__ import annotations

from collections import Counter, defaultdict, deque
from collections.abc import Callable, Iterator, Mapping, Sequence
from itertools import chain, zip_longest
from typing import Any, NamedTuple

from consensus_lab.kernel import Address, Cast, Disconnected
from consensus_lab.language.bad_input import BadInput
from consensus_lab.protocols.zab import cast
from consensus_lab.protocols.zab.messages import (
    INFORM,
    PROPOSAL,
    REQUEST,
    Ask,
    Closed,
    Logged,
    Notification,
    State,
    WriteRequest,
    ZabState,
    Zxid,
)
from consensus_lab.sim import World, WorldStep, WorldTrace
from consensus_lab.sim.choice import Choice
from consensus_lab.sim.faults import Crash, Recover, Reset
from consensus_lab.sim.moves import Deliver, Fire, Submit, Sync
from consensus_lab.sim.network import Envelope
from consensus_lab.zookeeper.serve.recordings.recording import ENDS, Entry, sid_of

MOST_STEPS = 50_000
TOGETHER = 2_000_000  # microseconds within which all servers of an ensemble are shut down
SOON = 1_000_000  # microseconds after which no earlier events are expected any more
SKEW = 100_000  # microseconds by which the servers' clocks may differ
GOODBYES = 200_000  # microseconds that a server needs to stop
LATE = 20_000  # transactions that a leader may read from its log for a learner


Key = tuple[Any, ...]
CLOSED: Key = ("Closed", None)


class Merged(NamedTuple):
    """The result of merging.

    `captions` are sentences to show before the step with this number. `events` is the number of recorded events, and
    `left_out` the number of those that the simulator could not repeat.
    """

    cast: Cast
    trace: WorldTrace
    captions: dict[int, list[str]]
    events: int
    left_out: int


def merge(recordings: Mapping[Address, Sequence[Entry]]) -> Merged:
    """Repeat the recorded events in the simulator. Every server must have a recording. Raises BadInput."""
    ended = end_of(recordings)
    merging = Merging(recordings)
    for entry in chain.from_iterable(found[1:] for found in with_ends(recordings).values()):
        if entry.at < ended:
            merging.add(entry)
    events = merging.waiting
    merging.run()
    left_out = merging.left_out + merging.waiting
    return Merged(merging.world.cast, WorldTrace(merging.steps), merging.captions, events, left_out)


def cast_of(recordings: Mapping[Address, Sequence[Entry]]) -> Cast:
    """Return the ensemble in its state at the beginning of the recordings. Raises BadInput."""
    nodes = sorted(recordings, key=sid_of)
    began = [recordings[node][0].facts for node in nodes]
    observers = [node for node in nodes if node in began[0][2]]
    epochs, accepted = [str(facts[3]) for facts in began], [str(facts[4]) for facts in began]
    logs = [facts[5] for facts in began]
    if emptied := [node for node, epoch in zip(nodes, epochs, strict=True) if int(epoch) < 0]:
        raise BadInput(f"{emptied[0]} had lost its data, which the simulator cannot repeat; record after it has joined")
    if not any(map(int, accepted)):
        epochs = accepted = logs = []  # all disks are empty
    try:
        return cast(
            len(nodes),
            application="words",
            logs=logs,
            epochs=epochs,
            accepted=accepted,
            observers=observers,
            from_disk=LATE,
            ticking=False,
        )
    except ValueError as error:
        raise BadInput(f"the simulator cannot start from the data that the servers had: {error}") from None


def end_of(recordings: Mapping[Address, Sequence[Entry]]) -> float:
    """Return the time when the ensemble was shut down. Later events only show that the servers stop."""
    ended = [found[-1].at for found in recordings.values() if found[-1].kind == "down"]
    first = min((at for at in ended if at > max(ended) - TOGETHER), default=float("inf"))
    later = (each for found in recordings.values() for each in found if first - GOODBYES < each.at < first)
    return min([first, *(each.at for each in later if "Closed" in each.facts or State.LOOKING.value in each.facts[:1])])


class Merging:
    """Repeats recorded events. Those of one server keep their order.

    There is a method for each kind of event. It returns whether the event was possible.
    """

    def __init__(self, recordings: Mapping[Address, Sequence[Entry]]) -> None:
        """Start the servers as recorded. Pass all later events to `add`. Raises BadInput."""
        self.world = World.of(cast_of(recordings))
        self.steps: list[WorldStep] = []
        self.captions: dict[int, list[str]] = {}
        self.splits: list[tuple[int, tuple[tuple[Address, ...], ...]]] = []  # for the board: step and sides
        self.left_out = 0
        self.changes: dict[str, Any] = {}  # what each write changes in the tree, by its sentence
        self._queues = {node: deque[Entry]() for node in recordings}
        self._began = min(found[0].at for found in recordings.values())
        self._at = 0
        self._is_over = False  # whether something has happened that the simulator cannot repeat
        self._until = float("inf")
        self._actions: dict[tuple[int, int], list[Entry]] = defaultdict(list)  # by session and cxid
        self._asked: Counter[tuple[int, int]] = Counter()
        self._early: dict[tuple[Address, Address], Counter[Key]] = defaultdict(Counter)  # by link: arrived too early
        self._ways: dict[str, Callable[[Entry], bool]] = {
            "up": self.start,
            **dict.fromkeys(ENDS, self.stop),
            "sides": self.split,
            "state": self.agree,
            "timer": self.fire,
            "vote": self.vote,
            "hear": self.hear,
            "ask": self.ask,
            "write": self.write,
        }

    def add(self, entry: Entry) -> None:
        """Add an event. Events of one server must be added in their order."""
        if entry.kind == "write":
            self.changes[entry.facts[2]] = entry.facts[3]
            entry = entry._replace(facts=entry.facts[:3])
            self._actions[entry.facts[0], entry.facts[1]].append(entry)
        elif entry.kind == "ask":
            self._asked[entry.facts[0], entry.facts[1]] += 1
        self._queues[entry.node].append(entry)

    @property
    def waiting(self) -> int:
        """The number of events that have not been repeated yet."""
        return sum(map(len, self._queues.values()))

    def run(self, until: float = float("inf")) -> None:
        """Repeat the events up to this time. All events of running servers up to then must have been added."""
        self._until = until
        while len(self.steps) < MOST_STEPS and not self._is_over:
            heads = sorted(queue[0] for queue in self._queues.values() if queue and queue[0].at <= until)
            if not heads:
                return
            self._at = max(self._at, heads[0].at - self._began)
            done = next((entry for entry in heads if self._ways[entry.kind](entry)), None)
            if done is not None:
                self._queues[done.node].popleft()
            elif not any(self._write_to_disk(node) for node in self.world.machines):
                if self._may_change(heads[0]):
                    return
                self._force(heads[0])

    def _may_change(self, entry: Entry) -> bool:
        """Return whether events before this one may still be added, because it is very recent."""
        return entry.at > self._until - SOON

    def _force(self, entry: Entry) -> None:
        """No recorded event is possible, so do the nearest thing to this one.

        The simulator differs from real servers in a few points. A real server sends its last vote again on a new
        connection, even if it has found a leader since; in the simulator another vote is on its way. A real connection
        may be lost because a server was silent. A leader in the simulator notices at once that it has lost its quorum,
        so its log may end earlier. And a client of another server may have used the same session and cxid before.
        """
        self._queues[entry.node].popleft()
        match entry.kind, entry.facts:
            case "hear", (sender, "Closed", _):
                self._lose(entry.node, sender)
            case "hear" | "vote", (sender, kind, *_):
                kind = Notification.__name__ if entry.kind == "vote" else kind
                sent = (each.message for each in self.world.network.on((sender, entry.node)))
                alike = next((key_of(other) for other in sent if type(other).__name__ == kind), None)
                if alike is not None:
                    self.deliver(sender, entry.node, alike)
                else:
                    self.left_out += entry.kind == "hear"
            case "state", (State.LOOKING.value,):
                self._give_up(entry.node)
            case "write", (session, cxid, action):
                self.left_out += not self._submit(entry.node, session, cxid, action)
            case _:
                self.left_out += 1

    # -- steps ---------------------------------------------------------------------------------------------------------

    def take(self, choice: Choice) -> bool:
        """Take this step if it is possible, and return whether it was."""
        if self.world.refusal(choice) is not None:
            return False
        step = self.world.step(choice, self._at)
        self.steps.append(step)
        self.world = step.world
        return True

    def say(self, sentence: str) -> bool:
        """Add narration about the last step. That is always possible."""
        self.captions.setdefault(len(self.steps), []).append(sentence)
        return True

    def _write_to_disk(self, node: Address) -> bool:
        return self.take(Sync(node))

    def deliver(self, sender: Address, to: Address, key: Key) -> bool:
        """Deliver a message, and before it all earlier ones on the same link. Return whether that was possible.

        A message may have arrived already, before one that the real server sent earlier: on real servers a request does
        not wait for the disk.
        """
        link = sender, to
        if self._early[link][key]:
            self._early[link][key] -= 1
            return True
        sent = tuple(self.world.network.on(link))
        wanted = next((at for at, envelope in enumerate(sent) if key_of(envelope.message) == key), None)
        if wanted is None:
            return False
        for envelope in sent[:wanted]:
            if self._arrive(envelope):
                self._early[link][key_of(envelope.message)] += 1
        return self._arrive(sent[wanted])

    def _arrive(self, envelope: Envelope) -> bool:
        """Deliver a message, unless an earlier one has closed the connection."""
        flying = envelope in self.world.network.flight
        return flying and self.take(Deliver(envelope.sender, envelope.to, envelope.message))

    def _lose(self, one: Address, other: Address) -> None:
        """Lose the connection between two servers. The first one notices at once."""
        if self.take(Reset(one, other)):
            self.deliver(other, one, CLOSED)

    def _give_up(self, node: Address) -> None:
        """End a server's role: a learner loses its connection to the leader, a leader those to its followers."""
        role = self.peer(node)
        if role is not None:
            others = [role.leader] if role.state is not State.LEADING else list(self.world.machines)
            for other in others:
                if other not in (None, node) and self.peer(node).state is not State.LOOKING:
                    self._lose(node, other)

    def peer(self, node: Address) -> Any:
        """Return the process of a server, or None while it is down."""
        return self.world.processes.get(node)

    # -- a method for each kind of event -------------------------------------------------------------------------------

    def start(self, entry: Entry) -> bool:
        """Restart a server. The trace ends if it has lost its disk: in the simulator it would still have its data."""
        node, (current, accepted) = entry.node, entry.facts[3:5]
        if self.world.refusal(Recover(node)) is not None:
            return False
        recovered: Any = self.world.step(Recover(node)).world.processes[node]
        if current < 0 or (accepted == 0 and recovered.current_epoch > 0):
            self._is_over = True
            self.left_out += 1
            return self.say(f"{node} starts again with an empty disk. The simulator cannot repeat the rest.")
        return self.take(Recover(node)) and self.say(f"{node} starts again")

    def stop(self, entry: Entry) -> bool:
        """Stop a server. Its disk keeps what the server will find there at its next start."""
        following = next((each for each in self._queues[entry.node] if each.kind == "up"), None)
        unwritten = self.world.machines[entry.node].unwritten
        kept = len(unwritten)
        if following is not None:
            last = last_in(following.facts[5])
            lost = (at for at, record in enumerate(unwritten) if isinstance(record, Logged) and record.txn.zxid > last)
            kept = next(lost, kept)
        return self.take(Crash(entry.node, kept)) and self.say(f"{entry.node} ends")

    def split(self, entry: Entry) -> bool:
        """Tell of a partition or its end. It takes no step: what it loses is simply never heard."""
        if any(queue and queue[0].at < entry.at for queue in self._queues.values()):
            return False  # it concerns all servers, so it waits for the earlier events of all
        self.splits.append((len(self.steps), tuple(tuple(f"n{sid}" for sid in side) for side in entry.facts[0])))
        sides = " | ".join(map(" ".join, self.splits[-1][1]))
        return self.say(f"✂ The network is split: {sides}" if sides else "The network is whole again.")

    def agree(self, entry: Entry) -> bool:
        """Return whether the server has this state in the simulator, too."""
        (state,) = entry.facts
        if self.peer(entry.node) is None or self.peer(entry.node).state.value != state:
            return False
        if state == State.LEADING.value:
            self.say(f"{entry.node} leads")
        return True

    def fire(self, entry: Entry) -> bool:
        """Fire a timer. If it is not running in the simulator, its work is already done."""
        running = self.world.machines[entry.node].timers
        armed = next((each for each in running if type(each.timer).__name__ == entry.facts[0]), None)
        return armed is None or self.take(Fire(entry.node, armed.timer))

    def vote(self, entry: Entry) -> bool:
        """Deliver a vote. Real servers send their last one again on a new connection."""
        sender, *vote = entry.facts
        return self.deliver(sender, entry.node, ("vote", *vote))

    def hear(self, entry: Entry) -> bool:
        """Deliver a packet, or the beginning or end of a connection."""
        sender, kind, zxid = entry.facts
        if kind == "Connected" and self.peer(sender) is not None and self.peer(sender).state is State.LEADING:
            self.deliver(entry.node, sender, ("Connect", None))
        return self.deliver(sender, entry.node, (kind, zxid))

    def ask(self, entry: Entry) -> bool:
        """Submit a request of a learner's client. Its content is in the leader's recording, slightly later."""
        session, cxid = entry.facts
        actions = (each for each in self._actions[session, cxid] if each.at > entry.at - SKEW)
        first = min(actions, default=None, key=lambda each: each.at)
        if first is None and self._may_change(entry):
            return False
        action = first.facts[2] if first is not None else "something that was lost"
        return self._submit(entry.node, session, cxid, action)

    def write(self, entry: Entry) -> bool:
        """Let the leader propose a request of its own client, or of a learner's."""
        session, cxid, action = entry.facts
        if not self._asked[session, cxid]:
            return self._submit(entry.node, session, cxid, action)
        if any(self.deliver(learner, entry.node, ("REQUEST", session, cxid)) for learner in self.world.machines):
            self._asked[session, cxid] -= 1
            return True
        return False

    def _submit(self, node: Address, session: int, cxid: int, action: str) -> bool:
        peer = self.peer(node)
        ready = peer is not None and peer.zab_state is ZabState.BROADCAST
        return ready and self.take(Submit(node, WriteRequest(session, cxid, Ask(action))))


def key_of(message: Any) -> Key:
    """Return the facts that a recording has about a message. They tell it apart from others on its link."""
    match message:
        case Notification(state, vote, epoch):
            return "vote", state.value, (vote.peer_epoch, *vote.zxid, vote.sid), epoch
        case REQUEST(session, cxid):
            return "REQUEST", session, cxid
        case PROPOSAL(txn) | INFORM(txn):
            return type(message).__name__, txn.zxid
        case Disconnected():
            return CLOSED
    return type(message).__name__, getattr(message, "zxid", None)


def last_in(log: str) -> Zxid:
    """Return the last zxid of a log in the format ``1.1-5/2.1-3``."""
    if not log:
        return Zxid(0, 0)
    epoch, _, span = log.rpartition("/")[2].partition(".")
    return Zxid(int(epoch), int(span.rpartition("-")[2]))


def with_ends(recordings: Mapping[Address, Sequence[Entry]]) -> dict[Address, list[Entry]]:
    """Return the recordings with an end after each start. A killed server cannot record its own end.

    Its end is the time when the first other server lost the connection to it.
    """
    lost = defaultdict(list)
    for found in recordings.values():
        for entry in found:
            if entry.kind == "hear" and entry.facts[1] == Closed.__name__:
                lost[entry.facts[0]].append(entry.at)
    return {node: list(_with_ends(found, sorted(lost[node]))) for node, found in recordings.items()}


def _with_ends(found: Sequence[Entry], lost: Sequence[int]) -> Iterator[Entry]:
    for entry, following in zip_longest(found, found[1:]):
        yield entry
        if entry.kind not in ENDS and (following is None or following.kind == "up"):
            noticed = next((at for at in lost if at > entry.at), entry.at + 1)
            yield Entry(min(noticed, following.at if following else noticed), entry.node, "killed", ())
