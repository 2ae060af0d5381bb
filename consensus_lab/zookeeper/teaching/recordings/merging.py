"""Merges the recordings of an ensemble's servers into one trace: the same run in the simulator.

The trace uses the cast of ZAB from the lessons, so it can be stepped through, replayed and checked against the
invariants. A process is deterministic, so each `StandIn` gets exactly the messages and timeouts that its real server
has recorded, in that order, and no others. What a partition has swallowed is never delivered. Pings are left out.

Each server also records its own account of its role, epoch and last zxid. If the stand-in's differs, the trace says
that it has lost track of that server. The stand-in takes the real role, and its next synchronization with a leader
repairs its log. When the two accounts are equal again, the trace says that, too.
"""

import re
from collections import OrderedDict, defaultdict, deque
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from itertools import chain, takewhile, zip_longest
from math import inf
from typing import Any, NamedTuple

from consensus_lab.board.scenes import split_caption
from consensus_lab.kernel import Address, Cast, Disconnected, Send
from consensus_lab.kernel.display import brief
from consensus_lab.kernel.trace import LEFT_OUT
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.escaping import one_line
from consensus_lab.language.sentences import tr
from consensus_lab.net.right_of_way import give_way
from consensus_lab.protocols.zab import cast
from consensus_lab.protocols.zab import messages as m
from consensus_lab.protocols.zab.application import Actions
from consensus_lab.protocols.zab.history import History
from consensus_lab.protocols.zab.messages import State, ZabState, Zxid
from consensus_lab.sim import Choice, RuleFailed, World, WorldStep, WorldTrace
from consensus_lab.sim.faults import Crash, Pause, Recover, Resume, Stop, Wipe
from consensus_lab.sim.moves import Deliver, Fire, Heard, Recorded, Submit, Sync
from consensus_lab.zookeeper.teaching.recordings.lost_writes import Loss, LostWrites
from consensus_lab.zookeeper.teaching.recordings.recording import ENDS, Entry, sid_of
from consensus_lab.zookeeper.teaching.recordings.stand_in import Account, RealRole, RealState, StandIn
from consensus_lab.zookeeper.teaching.recordings.znodes import Change, Found, KnownTree, committed_tree

MOST_STEPS = 50_000
"""The longest trace."""
TOGETHER = 2_000_000  # microseconds within which all servers of an ensemble are shut down
SOON = 1_000_000  # microseconds after which no earlier events are expected any more
SKEW = 100_000  # microseconds by which the servers' clocks may differ
GOODBYES = 200_000  # microseconds that a server needs to stop
LATE = 20_000  # transactions that a leader may read from its log for a learner
MOST_REMEMBERED = 5_000
"""The proposals, and the packets that nobody has heard, that a live board keeps for a server which lags behind."""

GREETINGS = ("FOLLOWERINFO", "OBSERVERINFO")
FIRST_SPAN = re.compile(r"(?P<epoch>[0-9]{1,10})\.(?P<first>[0-9]{1,10})-(?P<last>[0-9]{1,10})/?")
"""Matches the beginning of a log such as ``2.5-9/3.1-4``."""
NO_WORLD: Any = None

Recordings = Mapping[Address, Sequence[Entry]]
RequestId = tuple[int, int]
"""A session, and the number of a request within it (cxid)."""
Sides = tuple[tuple[Address, ...], ...]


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


def merge(recordings: Recordings, *, with_worlds: bool = True, unread: int = 0) -> Merged:
    """Repeat the recorded events in the simulator. Every server must have a recording. Raises BadInput.

    The text of a trace needs no worlds. Without them, memory grows only in proportion to the steps. `unread` is the
    number of events at the end of the files that are missing from `recordings`.
    """
    ended = end_of(recordings)
    merging = Merging(recordings)
    merging.keeps_worlds = with_worlds
    merging.knows_all_writes = unread == 0
    for entry in with_ends(recordings):
        if entry.at < ended:
            merging.add(entry)
    events = merging.waiting + unread
    merging.run(most=MOST_STEPS)
    if merging.lags:
        merging.say(tr("The simulator keeps no more steps, so it stops following the servers."))
    left_out = merging.left_out + merging.waiting + unread
    if left_out or merging.ever_lost:
        sentences = [f"{LEFT_OUT}{left_out:,} of {events:,} recorded events, which the simulator could not repeat."]
        if merging.ever_lost:
            sentences.append(f"It lost track of {', '.join(sorted(merging.ever_lost))}.")
        sentences.append("The invariants judge only what it has repeated.")
        merging.say(" ".join(sentences))
    return Merged(merging.world.cast, WorldTrace(merging.steps), merging.captions, events, left_out)


class _Start(NamedTuple):
    """The facts of the event "up"."""

    name: Address
    voters: Sequence[Address]
    observers: Sequence[Address]
    current_epoch: int  # -1 if the server has lost its data
    accepted_epoch: int
    log: str

    @classmethod
    def of(cls, entry: Entry) -> _Start:
        return cls(*entry.facts[: len(cls._fields)])


def cast_of(recordings: Recordings, peer: type[StandIn] = StandIn) -> Cast:
    """Return the ensemble in its state at the beginning of the recordings. Raises BadInput."""
    nodes = sorted(recordings, key=sid_of)
    starts = [_Start.of(recordings[node][0]) for node in nodes]
    for node, start in zip(nodes, starts, strict=True):
        if start.current_epoch < 0:
            raise BadInput(f"{node} had lost its data, which the simulator cannot repeat; record after it has joined")
    observers = [node for node in nodes if node in starts[0].observers]

    disks: dict[str, Any] = {}  # It stays empty if all disks are.
    if any(start.accepted_epoch for start in starts):
        histories = [snapshot_and_log(start.log) for start in starts]
        snapshots = [snapshot for snapshot, _ in histories]
        disks["logs"] = [log for _, log in histories]
        disks["snapshots"] = snapshots if any(snapshots) else ()
        disks["epochs"] = [str(start.current_epoch) for start in starts]
        disks["accepted"] = [str(start.accepted_epoch) for start in starts]
    try:
        return cast(
            len(nodes), application="words", observers=observers, from_disk=LATE, ticking=False, peer=peer, **disks
        )
    except ValueError as error:
        raise BadInput(f"the simulator cannot start from the data that the servers had: {error}") from None


def snapshot_and_log(recorded: str) -> tuple[str, str]:
    """A server records only the end of its log. It has all before that in a snapshot, and so must its stand-in.

    For example, ``2.5-9`` becomes the snapshot ``2.4`` and the same log. The counter 0 is no transaction.
    """
    span = FIRST_SPAN.match(recorded)
    is_whole_log = recorded.startswith("1.1-")
    if span is None or is_whole_log:
        return "", recorded
    epoch = int(span["epoch"])
    first = max(int(span["first"]), 1)
    last = int(span["last"])
    spans = [f"{epoch}.{first}-{last}"] if last else []
    later_spans = recorded[span.end() :]
    if later_spans:
        spans.append(later_spans)
    return f"{epoch}.{first - 1}", "/".join(spans)


def end_of(recordings: Recordings) -> float:
    """Return the time when the ensemble was shut down. Later events only show that the servers stop."""
    stop_times = [entries[-1].at for entries in recordings.values() if entries[-1].kind == "down"]
    if not stop_times:
        return inf
    # A server that stopped much earlier than the last one was stopped by the user.
    first_stop = min(at for at in stop_times if at > max(stop_times) - TOGETHER)
    # The other servers notice that it stops before it has recorded that.
    end = first_stop
    for entry in chain(*recordings.values()):
        is_reaction = "Closed" in entry.facts or State.LOOKING.value in entry.facts[:1]
        if is_reaction and first_stop - GOODBYES < entry.at < end:
            end = entry.at
    return end


class Merging:
    """Repeats recorded events, the earliest first. Those of one server keep their order.

    There is a method for each kind of event. It returns whether the event was possible. If it was not, the servers'
    clocks may differ, so the events of the other servers are tried before it is left out.
    """

    def __init__(self, recordings: Recordings, peer: type[StandIn] = StandIn) -> None:
        """Start the servers as recorded. Pass all later events to `add`. Raises BadInput."""
        self.world = World.of(cast_of(recordings, peer))
        self.keeps_worlds = True
        self.has_users_rules = False  # whether `peer` has the same rules for the election and ZAB as the servers
        self.knows_all_writes = False  # whether every write of the recordings is added before the first `run`
        # The results. Positions are numbers of steps. A caller may empty all three of them together.
        self.steps: list[WorldStep] = []
        self.captions: dict[int, list[str]] = {}
        self.splits: list[tuple[int, Sides]] = []
        self.after_step: Callable[[], None] = lambda: None  # It may empty them, too.

        self.left_out = 0
        self.ever_lost: set[Address] = set()
        self.is_over = False  # whether the trace can go no further
        self.lags = False  # whether the last `run` has left events for the next one
        self.changes: dict[str, tuple[Change, ...]] = {}  # what each write changes in the tree, by its sentence
        self.trees: list[Found] = []  # the znodes that the first leader had, once there is one
        self.warnings: list[str] = []  # what a viewer must know in any round
        self.losses: dict[Loss, int] = {}  # each with the simulator's time at which it became known

        self._queues = {node: deque[Entry]() for node in recordings}
        self.began = min(entries[0].at for entries in recordings.values())
        self._now = 0  # the simulator's time, in microseconds since `began`
        self._until = inf
        self._accounts = dict.fromkeys(recordings, Account(State.LOOKING.value))  # the last one of each server
        self._lost_writes = LostWrites()
        self.wrong_trees: dict[Address, str] = {}  # the warning for each server whose tree differs from the picture
        # A forwarded request is recorded twice: a learner is asked, and then the leader writes.
        self._writes: dict[RequestId, list[Entry]] = defaultdict(list)
        self._ask_times: dict[RequestId, list[int]] = defaultdict(list)  # of those that are not repeated yet
        self._forwarded_by: dict[RequestId, Address] = {}  # of those that wait for the leader
        # A recording names a packet only by its kind and zxid. These two have the contents.
        self._unheard: OrderedDict[_PacketId, Any] = OrderedDict()
        self._proposed: OrderedDict[Zxid, m.Txn] = OrderedDict()

    @cached_property
    def _methods(self) -> dict[str, Callable[[Entry], bool]]:
        """The method for each kind of event."""
        return {
            "up": self.start,
            "down": self.stop,
            "killed": self.stop,
            "paused": self.pause,
            "resumed": self.pause,
            "peer": self.warn_of_own_rules,
            "sides": self.split,
            "state": self.compare,
            "znodes": self.compare_trees,
            "timer": self.fire,
            "vote": self.vote,
            "hear": self.hear,
            "ask": self.ask,
            "write": self.write,
        }

    def add(self, entry: Entry) -> None:
        """Add an event. Events of one server must be added in their order."""
        if entry.kind == "tree":
            if not self.trees:
                znodes, count = entry.facts
                self.trees.append((znodes, count))
            return
        if entry.kind == "write":
            session, cxid, *_ = entry.facts
            self._writes[session, cxid].append(entry)
        elif entry.kind == "ask":
            session, cxid = entry.facts
            self._ask_times[session, cxid].append(entry.at)
        self._queues[entry.node].append(entry)

    @property
    def waiting(self) -> int:
        """The number of events that have not been repeated yet."""
        return sum(map(len, self._queues.values()))

    @property
    def next_time(self) -> float:
        """The time of the earliest event that has not been repeated yet, if there is one."""
        return min((queue[0].at for queue in self._queues.values() if queue), default=inf)

    def run(self, until: float = inf, most: float = inf) -> None:
        """Repeat the events up to this time, but no more once there are `most` new steps.

        All events of running servers up to that time must have been added.
        """
        self._until = until
        self.lags = False
        enough_steps = self.world.steps + most
        while not self.is_over:
            # The next event of each server, the earliest first.
            due = sorted(queue[0] for queue in self._queues.values() if queue and queue[0].at <= until)
            self._sync_old_records(due[0].at if due else until)
            if not due:
                return
            if self.world.steps >= enough_steps:
                self.lags = True
                return
            earliest = due[0]
            self._now = max(self._now, earliest.at - self.began)
            if self._repeat_one_of(due):
                continue
            if self._may_change(earliest):
                return
            self._queues[earliest.node].popleft()
            self._leave_out(earliest)

    def _repeat_one_of(self, entries: Sequence[Entry]) -> bool:
        """Repeat the first of these events that is possible, and return whether there is one."""
        for entry in entries:
            if self._methods[entry.kind](entry):
                self._queues[entry.node].popleft()
                if entry.kind in ("timer", "vote", "hear"):
                    self._hold_to_role(entry)
                return True
        return False

    def forget_old_events(self) -> None:
        """Forget what only events long ago could have needed, so that memory stays flat in a long run."""
        long_ago = self.began + self._now - SOON
        old_requests = [request for request, writes in self._writes.items() if writes[-1].at < long_ago]
        for request in old_requests:
            del self._writes[request]
        for remembered in (self._unheard, self._proposed):
            while len(remembered) > MOST_REMEMBERED:
                remembered.popitem(last=False)

    def _sync_old_records(self, time: float) -> None:
        """An fsync is not recorded, and the ACK that shows it may be lost. So assume that it takes at most a second."""
        if time == inf:
            return
        for node, machine in self.world.machines.items():
            # `dirty` is the time of its oldest record that is not on disk.
            if machine.unwritten and machine.dirty + SOON < time - self.began:
                self.take(Sync(node))

    def _may_change(self, entry: Entry) -> bool:
        """Return whether events before this one may still be added, because it is very recent."""
        return entry.at > self._until - SOON

    def _hold_to_role(self, done: Entry) -> None:
        """A server records its account only when that changes. So without a new one, its last one still holds."""
        queue = self._queues[done.node]
        account = self._accounts[done.node]
        peer = self.peer(done.node)
        has_new_account = bool(queue) and queue[0].kind == "state"
        if peer is None or account.zxid is None or has_new_account:
            return
        if peer.leader != account.leader:
            self.compare(done._replace(facts=(account.state, account.leader, account.epoch, account.zxid)))

    def _leave_out(self, entry: Entry) -> None:
        """No recorded event is possible, so pass over this one. The server's next account shows whether it matters."""
        if entry.kind == "write" and self._submit(entry.node, *entry.facts[:3]):
            return  # A learner's request with the same session and cxid was another one.
        self.left_out += 1
        if entry.kind != "hear":
            return
        sender = entry.facts[0]
        account = self._accounts[entry.node]
        has_all_events = self._until == inf
        sender_has_no_more = sender in self._queues and not self._queues[sender]
        if has_all_events and sender_has_no_more and not self.ever_lost:
            self.say(tr("The recording of {node} ends here, and so does the trace.", node=sender))
            self.is_over = True
        elif self.peer(entry.node) and account.zxid is None:
            self._mark(entry.node, account)  # In format 1, no later account would show the difference.

    # -- steps ---------------------------------------------------------------------------------------------------------

    def take(self, choice: Choice) -> bool:
        """Take this step if it is possible, and return whether it was.

        A stand-in that lags behind may get a message that makes no sense to it. That says nothing about the real
        server, so the step is not taken if it would sound an alarm.
        """
        give_way()
        if self.world.refusal(choice) is not None:
            return False
        try:
            step = self.world.step(choice, self._now)
        except RuleFailed:
            return False
        actor = str(choice.actor)
        node = step.world.machines[actor].node
        if node is not None and isinstance(node.process, StandIn) and node.process.alarm:
            return False
        self.steps.append(step if self.keeps_worlds else replace(step, world=NO_WORLD))
        self.world = step.world
        self.after_step()
        for effect in step.asked:
            if isinstance(effect, Send) and effect.to in self._queues:
                self._remember(actor, effect)
        if node is not None and node.unwritten and not node.held:
            self.take(Sync(actor))  # No message will show when these records reach the disk.
        return True

    def _remember(self, sender: Address, send: Send) -> None:
        message = send.message
        packet_id = _packet_id(sender, send.to, type(message).__name__, zxid_in(message))
        self._unheard[packet_id] = message
        self._unheard.move_to_end(packet_id)
        if isinstance(message, m.PROPOSAL | m.INFORM):
            self._proposed[message.txn.zxid] = message.txn

    def say(self, sentence: str) -> None:
        """Add narration about the last step."""
        self.captions.setdefault(len(self.steps), []).append(sentence)

    def warn(self, sentence: str) -> None:
        """Say something once, and keep it for the screen."""
        if sentence not in self.warnings:
            self.warnings.append(sentence)
            self.say(sentence)

    def deliver(self, sender: Address, to: Address, message: Any) -> bool:
        """Deliver a message. If it waits for its sender's disk, the real disk has evidently caught up."""
        if self._waits_for_disk(sender, to, message):
            self.take(Sync(sender))
        return self.take(Deliver(sender, to, message)) or self.take(Heard(sender, to, message))

    def _waits_for_disk(self, sender: Address, to: Address, message: Any) -> bool:
        machine = self.world.machines.get(sender)
        is_eager = isinstance(message, m.PROPOSAL | m.COMMIT | m.INFORM)  # This spares a busy leader a long search.
        if machine is None or machine.node is None or is_eager:
            return False
        held_sends = [effect for _, effect in machine.node.held if isinstance(effect, Send)]
        return any(send.to == to and send.message == message for send in held_sends)

    def peer(self, node: Address) -> Any:
        """Return the process of a server, or None while it is down."""
        machine = self.world.machines.get(node)
        return machine.node.process if machine and machine.node else None

    # -- a method for each kind of event -------------------------------------------------------------------------------

    def start(self, entry: Entry) -> bool:
        """Restart a server with what the real one has found on its disk."""
        node = entry.node
        start = _Start.of(entry)
        if self.peer(node) is not None:
            return False
        had_epoch = any(isinstance(record, m.CurrentEpoch) for record in self.world.journal(node))
        if start.current_epoch < 0 or (had_epoch and start.accepted_epoch == 0):
            self.take(Wipe(node))

        def is_missing(record: Any) -> bool:
            if isinstance(record, m.AcceptedEpoch):
                return record.epoch > start.accepted_epoch
            if isinstance(record, m.CurrentEpoch):
                return record.epoch > start.current_epoch
            return isinstance(record, m.Logged | m.Snapshot) and zxid_in(record) > last_in(start.log)

        missing_records = list(takewhile(is_missing, reversed(self.world.journal(node))))
        if not self.take(Recover(node, without=len(missing_records))):
            return False
        self._accounts[node] = Account(State.LOOKING.value)
        if missing_records:
            self.say(f"{node} starts again, and its last records had not reached the disk")
        else:
            self.say(f"{node} starts again")
        return True

    def stop(self, entry: Entry) -> bool:
        """End a server. Only its next start shows whether its last records have reached the disk."""
        self.take(Resume(entry.node))
        self.take(Sync(entry.node))
        end = Stop(entry.node) if entry.kind == "down" else Crash(entry.node)
        if self.take(end):
            self.say(f"{entry.node} ends")
        return True

    def pause(self, entry: Entry) -> bool:
        """Pause a server, or let it continue. What it sent before the pause may arrive during it."""
        self.take(Sync(entry.node))
        self.take(Pause(entry.node) if entry.kind == "paused" else Resume(entry.node))
        return True

    def warn_of_own_rules(self, entry: Entry) -> bool:
        if not self.has_users_rules:
            self.warn(tr("With --peer, the board is still drawn using the library's rules, not yours."))
        return True

    def split(self, entry: Entry) -> bool:
        """Tell of a partition or its end. It takes no step: what it loses is simply never heard."""
        if self.next_time < entry.at:
            return False  # It concerns all servers, so it waits for the earlier events of all.
        (sids_by_side,) = entry.facts
        sides = tuple(tuple(map(m.address_of, sids)) for sids in sids_by_side)
        self.splits.append((len(self.steps), sides))
        self.say(split_caption(sides))
        return True

    def compare(self, entry: Entry) -> bool:
        """Compare a server's own account with its stand-in, which has just had the same events."""
        node = entry.node
        state, leader, epoch, zxid = entry.facts
        account = Account(state, leader, epoch, Zxid(*zxid) if zxid else None)
        if self.peer(node) is None:
            return False
        # Format 1 names no leader, so there only a server that looks for one has a known role.
        is_role_known = leader in self._queues or state == State.LOOKING.value
        if is_role_known and self.peer(node).leader != leader:
            has_taken_role = self.take(Recorded(node, RealRole(leader)))
            if has_taken_role and leader:
                self.say(tr("The board takes {node}'s word that {leader} is the leader.", node=node, leader=leader))
        self._mark(node, None if self.peer(node).agrees_with(account) else account)

        previous = self._accounts[node]
        self._accounts[node] = account
        if state == State.LEADING.value and previous.state != state:
            self.say(f"{node} leads")
        for loss, sentence in self._lost_writes.after(node, previous, account):
            self.losses.setdefault(loss, self.world.now)
            self.warn(sentence)
        return True

    def compare_trees(self, entry: Entry) -> bool:
        """Warn once if a server's real znodes are not those that the writes up to its last zxid should leave."""
        node = entry.node
        zxid = self._accounts[node].zxid
        if not self.has_users_rules or zxid is None or node in self.wrong_trees:
            return True
        if any(loss.includes(zxid) for loss in self.losses):
            return True  # It has yet to learn of the loss, which the picture already shows.
        drawn = committed_tree(self.changes, self.trees, self.world, self.losses, up_to=zxid)
        znodes, count = entry.facts
        path = drawn.first_difference(KnownTree.of((znodes, count))) if drawn.zxid <= zxid else None
        if path is not None:
            sentence = "On your rules, {node}'s real tree differed from this picture at {path}, after {zxid}."
            self.wrong_trees[node] = tr(sentence, node=node, path=one_line(path), zxid=brief(zxid))
            self.warnings.append(self.wrong_trees[node])
        return True

    def _mark(self, node: Address, differing: Account | None) -> None:
        """Mark a stand-in with the real server's account from which it differs. None removes the mark."""
        old_mark = self.peer(node).differs
        if differing != old_mark:
            self.take(Recorded(node, RealState(differing)))
        if differing and not old_mark:
            self.ever_lost.add(node)
            self.say(tr("The board has lost track of {node}.", node=node))
            if self.has_users_rules:
                self.say(tr("It repeats only your rules for the election and ZAB, so another rule may be the cause."))
        elif old_mark and not differing:
            self.say(tr("The board follows {node} again.", node=node))

    def fire(self, entry: Entry) -> bool:
        """Fire a timer. If it is not running in the simulator, its work is done, or the next account shows it."""
        (name,) = entry.facts
        for armed in self.world.machines[entry.node].timers:
            if type(armed.timer).__name__ == name:
                return self.take(Fire(entry.node, armed.timer))
        if name == m.ReadTimeout.__name__:  # Without pings, no rule sets this timer.
            return self.take(Recorded(entry.node, m.ReadTimeout()))
        return True

    def vote(self, entry: Entry) -> bool:
        """Deliver a vote. It may be an old one: real servers send their last one again on a new connection."""
        sender, state_name, (peer_epoch, epoch, counter, sid), election_round = entry.facts
        try:
            state = State(state_name)
        except ValueError:
            return False
        vote = m.Vote(peer_epoch, Zxid(epoch, counter), sid)
        return self.deliver(sender, entry.node, m.Notification(state, vote, election_round))

    def hear(self, entry: Entry) -> bool:
        """Deliver a packet, or the beginning or end of a connection."""
        node = entry.node
        sender, kind, numbers = entry.facts
        zxid = Zxid(*numbers) if numbers else None
        peer = self.peer(node)
        if peer is None or sender not in self._queues:
            return False
        if kind == "Closed":
            return self._close(entry, sender)
        if kind == "Connected":
            self._connect(node, sender)
            return self.deliver(sender, node, m.Connected(peer.connection))
        if kind in GREETINGS:
            # The requests on the learner's earlier connection are lost.
            self._forwarded_by = {request: by for request, by in self._forwarded_by.items() if by != sender}
            if sender not in peer.handlers:  # A real port accepts a connection before its server knows that it leads.
                self._connect(sender, node)
        if kind == "ACK" and zxid and zxid.counter:
            # A log is written in order, so an ACK also stands for all earlier ones.
            for earlier, acks in peer.outstanding.items():
                if earlier < zxid and sender not in acks:
                    self._deliver_packet(sender, node, kind, earlier)
        return self._deliver_packet(sender, node, kind, zxid)

    def _deliver_packet(self, sender: Address, node: Address, kind: str, zxid: Zxid | None) -> bool:
        """Deliver the last packet of this kind and zxid that the sender's stand-in has sent."""
        packet_id = _packet_id(sender, node, kind, zxid)
        message = self._unheard.get(packet_id)
        peer = self.peer(node)
        is_being_synchronized = peer.zab_state is ZabState.SYNCHRONIZATION and peer.state is not State.LEADING
        if is_being_synchronized:
            own_packets = self._packets_up_to_newleader(sender, node) if peer.differs else []
            if own_packets:
                # The stand-in's log differs, so the real packets do not fit it. At the last of them, it gets those
                # that its leader's stand-in has chosen for that log.
                return kind != "NEWLEADER" or all(self.deliver(sender, node, packet) for packet in own_packets)
            if message is None and zxid and self.peer(sender) is not None:
                message = self._packet_of_synchronization(self.peer(sender).history, kind, zxid)
        elif kind in ("PROPOSAL", "INFORM") and zxid and leaves_gap(peer.history, zxid):
            return False  # With a gap in its log, the stand-in could reach the real zxid and seem to agree.
        if message is None or not self.deliver(sender, node, message):
            return False
        self._unheard.pop(packet_id, None)
        return True

    def _packets_up_to_newleader(self, leader: Address, node: Address) -> list[Any]:
        """Return the packets of the latest synchronization that are in flight to a learner, if NEWLEADER is."""
        packets = [envelope.message for envelope in self.world.network.on((leader, node))]
        newleader = m.NEWLEADER(Zxid(self.peer(node).accepted_epoch, 0))
        if newleader not in packets:
            return []
        packets = packets[: packets.index(newleader) + 1]
        openers = [index for index, packet in enumerate(packets) if isinstance(packet, m.DIFF | m.TRUNC | m.SNAP)]
        return packets[max(openers, default=0) :]

    def _packet_of_synchronization(self, history: History, kind: str, zxid: Zxid) -> Any:
        """Make a packet of a synchronization from the leader's history. Returns None if that is impossible.

        A real leader chooses between DIFF and SNAP by the sizes of its files, so its stand-in may have sent the other.
        """
        if kind in ("DIFF", "TRUNC", "COMMIT"):
            return getattr(m, kind)(zxid)
        if kind == "PROPOSAL":
            # On a live board, the log has only the latest transactions.
            txn = next((txn for txn in reversed(history.log) if txn.zxid == zxid), self._proposed.get(zxid))
            return m.PROPOSAL(txn) if txn else None
        if kind == "SNAP" and zxid >= history.base.zxid:
            earlier = History(Actions(), list(history.log), history.base)
            earlier.truncate(zxid)
            return m.SNAP(zxid, earlier.snapshot().state)
        return None

    def _connect(self, learner: Address, leader: Address) -> None:
        leader_peer = self.peer(leader)
        learner_peer = self.peer(learner)
        if leader_peer is not None and leader_peer.state is State.LEADING:
            connection = learner_peer.connection if learner_peer else 0
            self.deliver(learner, leader, m.Connect(connection))

    def _close(self, entry: Entry, sender: Address) -> bool:
        """End a connection. If the other server has just ended, that comes first, although it is recorded later."""
        queue = self._queues[sender]
        if queue and queue[0].kind in ENDS and queue[0].at < min(entry.at + GOODBYES, self._until):
            return False
        has_hung_up = self.world.network.find(sender, entry.node, m.Closed()) is not None
        return self.deliver(sender, entry.node, m.Closed() if has_hung_up else Disconnected(sender))

    def ask(self, entry: Entry) -> bool:
        """Submit a request of a learner's client. Its content is in the leader's recording, slightly later."""
        session, cxid = entry.facts
        request = (session, cxid)
        writes = [write for write in self._writes.get(request, ()) if write.at > entry.at - SKEW]
        if writes:
            first_write = min(writes, key=lambda write: write.at)
            _, _, action, _ = first_write.facts
        elif self._may_change(entry):
            return False
        elif self.knows_all_writes:
            action = tr("asks for a write that no leader has proposed")
        else:
            # A leader may still propose it, but the board cannot wait: in a partition, none ever does.
            action = tr("asks for a write")
        self._ask_times[request].remove(entry.at)
        if not self._ask_times[request]:
            del self._ask_times[request]
        if self._submit(entry.node, session, cxid, action):
            self._forwarded_by[request] = entry.node
        else:
            self.left_out += 1
        return True

    def write(self, entry: Entry) -> bool:
        """Let the leader propose a request of its own client, or of a learner's."""
        session, cxid, action, changes = entry.facts
        self.changes[action] = changes
        learner = self._forwarded_by.pop((session, cxid), None)
        if learner is not None and self._serves(entry.node) and learner in self.peer(entry.node).handlers:
            return self.deliver(learner, entry.node, m.REQUEST(session, cxid, m.Ask.type, m.Ask(action)))
        # A learner may have been asked for it, by a clock that is slightly ahead. A later request is a new one.
        ask_times = self._ask_times.get((session, cxid), ())
        if any(at < entry.at + SKEW for at in ask_times):
            return False
        return self._submit(entry.node, session, cxid, action)

    def _serves(self, node: Address) -> bool:
        peer = self.peer(node)
        return peer is not None and peer.zab_state is ZabState.BROADCAST

    def _submit(self, node: Address, session: int, cxid: int, action: str) -> bool:
        return self._serves(node) and self.take(Submit(node, m.WriteRequest(session, cxid, m.Ask(action))))


_PacketId = tuple[Address, Address, str, Zxid | None]
"""The sender of a packet, its receiver, its kind and its zxid."""


def _packet_id(sender: Address, to: Address, kind: str, zxid: Zxid | None) -> _PacketId:
    if kind in (*GREETINGS, "ACKEPOCH"):
        zxid = None  # A stand-in whose log differs greets with another zxid than its server.
    return sender, to, kind, zxid


def zxid_in(message: Any) -> Any:
    """Return the zxid of a packet or a record, or None."""
    holder = getattr(message, "txn", message)
    return getattr(holder, "zxid", None)


def leaves_gap(history: History, zxid: Zxid) -> bool:
    """Return whether the log lacks the transaction before this one in its epoch."""
    return zxid.counter > 1 and history.last_logged < Zxid(zxid.epoch, zxid.counter - 1)


def last_in(log: str) -> Zxid:
    """Return the last zxid of a log in the format ``1.1-5/2.1-3``."""
    if not log:
        return m.ZERO
    last_span = log.rpartition("/")[2]
    epoch, _, counters = last_span.partition(".")
    last_counter = counters.rpartition("-")[2]
    return Zxid(int(epoch), int(last_counter))


def with_ends(recordings: Recordings) -> Iterator[Entry]:
    """Yield the events after the first start of each server, with an end after each start.

    A killed server cannot record its own end. That is the time when the first other server lost the connection to it.
    If none did, and it does not start again, it may still run.
    """
    closings = [entry for entry in chain(*recordings.values()) if entry.kind == "hear" and entry.facts[1] == "Closed"]
    for node, entries in recordings.items():
        for entry, following in zip_longest(entries, entries[1:]):
            is_last_of_life = following is None or following.kind == "up"
            if is_last_of_life and entry.kind not in ENDS:
                end_times = [closing.at for closing in closings if closing.facts[0] == node and closing.at > entry.at]
                if following:
                    end_times.append(following.at)
                if end_times:
                    yield Entry(min(end_times), node, "killed", ())
            if following:
                yield following
