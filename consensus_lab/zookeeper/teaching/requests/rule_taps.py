"""Records what the rules of ZAB, or of a replicated log, do with each write.

The rules have no recording points, because students read them, and may replace any of them with their own. But a rule
does everything through its effects, so `RecordedNode` sees every message and every record, and which rule asked for it.

One rule of ZAB leads through several methods that the course teaches: an ACK leads to `may_commit`, and then to
`commit`. To name these, a recorded server runs a subclass whose methods only report that they run, and call `super()`:

    OuterPoints     sees each call first, and knows whether the method that runs next is a student's
      (a student's class)
        QuorumPeer, ReconfigPeer
          LessonPoints    sees the calls that get as far as the lesson's own method
            Peer
"""

import linecache
import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import fields, is_dataclass
from inspect import isfunction
from itertools import groupby
from pathlib import Path
from types import CodeType
from typing import Any, ClassVar, NamedTuple, cast

from consensus_lab.kernel import Address, Append, Context, Decide, Effect, Force, Node, Send
from consensus_lab.kernel.process import arrange_rules
from consensus_lab.protocols.replicated_log import Submit
from consensus_lab.protocols.zab import messages as m
from consensus_lab.protocols.zab.peer import Peer
from consensus_lab.zookeeper.core import recording
from consensus_lab.zookeeper.core.connection import Connection
from consensus_lab.zookeeper.core.recording import Function
from consensus_lab.zookeeper.on_log import commands
from consensus_lab.zookeeper.on_log.server import LogServer
from consensus_lab.zookeeper.quorum.batches import Acks, Commits, Informs, Missed, Proposals
from consensus_lab.zookeeper.quorum.messages import Requests
from consensus_lab.zookeeper.quorum.notifications import long_of
from consensus_lab.zookeeper.quorum.peer import QuorumPeer
from consensus_lab.zookeeper.serve.standalone import Standalone
from consensus_lab.zookeeper.teaching.requests import events
from consensus_lab.zookeeper.teaching.requests.events import Facts, Writer, code_of, is_own
from consensus_lab.zookeeper.teaching.requests.fields import command_name
from consensus_lab.zookeeper.teaching.requests.taps import GREETING_XID, Taps
from consensus_lab.zookeeper.wire.opcodes import OpCode


def record_requests(path: Path) -> Callable[[Standalone], None]:
    """Give this process its recorders. Return what to call when the server has started, which raises BadInput."""
    writer = Writer(path)
    taps = Taps(writer)
    recording.recorder = taps
    recording.rule_recorder = RuleTaps(taps)

    def begin(server: Standalone) -> None:
        if isinstance(server.service.core, LogServer):
            way = "log"
        elif server.config.ensemble is not None:
            way = "zab"
        else:
            way = "alone"
        writer.begin(server.server_id or 1, way)

    return begin


# -- the writes that a message is about --------------------------------------------------------------------------------

PACKETS: dict[type, str] = {
    **dict.fromkeys((m.PROPOSAL, Proposals, Missed), "PROPOSAL"),
    **dict.fromkeys((m.ACK, Acks), "ACK"),
    **dict.fromkeys((m.COMMIT, Commits, m.COMMITANDACTIVATE), "COMMIT"),
    **dict.fromkeys((m.INFORM, Informs, m.INFORMANDACTIVATE), "INFORM"),
    **dict.fromkeys((m.Logged, m.LoggedRun), "record"),
}
"""The classes of ZAB that name transactions, with the packet that carries each transaction on the wire.

`Missed` also has a COMMIT for each. A learner gets it when it is brought up to date, and also when it is so slow that
it reads a PROPOSAL and its COMMIT at once.
"""
MOST_AT_ONCE = 100_000  # zxids of one message; a wrong rule may name any range


def zxids_in(message: Any) -> list[int]:
    """Return the transactions that a message or a record in `PACKETS` is about."""
    try:
        if isinstance(message, Acks | Commits):
            zxids = range(long_of(message.first), long_of(message.last) + 1)
            return list(zxids[:MOST_AT_ONCE])
        if isinstance(message, Proposals | Missed | Informs | m.LoggedRun):
            return [long_of(txn.zxid) for txn in message.txns]
        if isinstance(message, m.ACK | m.COMMIT | m.COMMITANDACTIVATE):
            return [long_of(message.zxid)]
        return [long_of(message.txn.zxid)]
    except AttributeError, TypeError:  # a student's rule may have put anything into the message
        return []


def commands_in(value: object) -> list[str]:
    """Return the names of the commands with requests that are anywhere in a message or a record of a replicated log."""
    names = (command_name(data) for data in _bytes_in(value))
    return [name for name in dict.fromkeys(names) if name]


def _bytes_in(value: object) -> Iterator[bytes]:
    if type(value) is bytes:
        yield value
    elif isinstance(value, tuple | frozenset):
        for item in value:
            yield from _bytes_in(item)
    elif is_dataclass(value):
        for field in fields(value):
            yield from _bytes_in(getattr(value, field.name))


def server_numbers(addresses: Iterable[object]) -> list[int]:
    """Return the numbers of the servers among these addresses: both n3 and s3 are server 3."""
    numbers = []
    for address in addresses:
        match = re.fullmatch(r"[ns](\d{1,9})", str(address))
        if match:
            numbers.append(int(match[1]))
    return numbers


class Draft(NamedTuple):
    """An event about a message, which still lacks the receivers and the code."""

    kind: str
    facts: Facts


def drafts_of_request(packet: object) -> list[Draft]:
    """Return the events for a packet of ZAB about clients' requests that have no zxid."""
    if isinstance(packet, Requests):
        drafts = []
        for request in packet.requests:
            drafts += drafts_of_request(request)
        return drafts
    if isinstance(packet, m.REQUEST):
        write: Facts = {"session": packet.session, "xid": packet.cxid, "type": packet.type}
        return [Draft("forward", {"name": "REQUEST", **write})]
    if isinstance(packet, m.REVALIDATE):
        greeting: Facts = {"session": packet.session, "xid": GREETING_XID, "type": OpCode.create_session}
        if packet.valid is None:  # this is the question
            return [Draft("forward", {"name": "REVALIDATE", **greeting})]
        return [Draft("verdict", {"ok": bool(packet.valid), **greeting})]
    return []


# -- the recorder ------------------------------------------------------------------------------------------------------


class HeldMessage(NamedTuple):
    """A message that waits for the disk, with its events and the methods that have sent it."""

    send: Send
    drafts: list[Draft]
    code: list[CodeType]


class RuleTaps:
    """The `RuleRecorder` of a server. That interface says when its public methods are called."""

    def __init__(self, taps: Taps) -> None:
        self._taps = taps
        self._writer = taps.writer
        self._me: Address = ""
        self._is_zab = False
        self._packed: list[int] = []  # the numbers of the requests in the command that is being made
        self._held: dict[int, HeldMessage] = {}  # by the id of the effect

        # The step that the process is taking.
        self._sender: Address = ""
        self._message: object = None
        self._running: list[CodeType] = []  # its methods that run now, from the innermost to the rule
        self._recorded_effects = 0  # how many of its effects are recorded already
        self._has_unrecorded_commits = False  # whether its message is a `Missed` whose COMMITs have no event yet

    def recorded_node(self, node: Node) -> Node:
        process = node.process
        self._me = node.me
        read_own_files(type(process))
        if isinstance(process, QuorumPeer):
            self._is_zab = True
            # Other parts of the server already refer to this object, so it changes its class and is not replaced.
            process.__class__ = self._with_points(type(process))
        return RecordedNode(node, self)

    def _with_points(self, original: type[QuorumPeer]) -> type[QuorumPeer]:
        """Return the subclass that the top of this module shows. It keeps the name, which error messages use."""
        bases = (OuterPoints, original, LessonPoints)
        namespace = {"__module__": original.__module__, "_taps": self}
        return type(original.__name__, bases, namespace, original=original)

    def write(self, kind: str, *innermost: CodeType, **facts: object) -> None:
        """Record an event of the present step, with the methods that run now."""
        self._writer.write(kind, *innermost, *self._running, **facts)

    def _subject(self, message: object) -> Facts:
        """Return the facts that name a message and its writes. There are none if it is about no write."""
        if self._is_zab:
            packet = PACKETS.get(type(message))
            return {"name": packet, "zxids": zxids_in(message)} if packet else {}
        names = commands_in(message)
        return {"name": type(message).__name__, "commands": names} if names else {}

    # -- a step --------------------------------------------------------------------------------------------------------

    def begin_step(self, sender: Address, message: object, rule: Function | None) -> None:
        self._sender = sender
        self._message = message
        self._running = [code_of(rule)] if rule else []
        self._recorded_effects = 0
        self._has_unrecorded_commits = isinstance(message, Missed)

    def note_heard(self, at: int) -> None:
        """Record that the rule for an ACK or a COMMIT has run. The effects of other rules show that by themselves."""
        if self._has_unrecorded_commits:
            self._write_heard("COMMIT", self._message, at)
        elif self._is_zab and PACKETS.get(type(self._message)) in ("ACK", "COMMIT"):
            self._write_heard(PACKETS[type(self._message)], self._message, at)

    def note_unpacked(self, packet: object, rule: Function, ctx: Context) -> None:
        """Record a COMMIT in a `Missed` just before its rule runs, so that it follows the logging of its proposal."""
        if isinstance(self._message, Missed) and isinstance(packet, m.COMMIT):
            self._has_unrecorded_commits = False
            with self.running(rule, ctx):
                self._write_heard("COMMIT", packet, events.now())

    def _write_heard(self, name: str, message: object, at: int) -> None:
        self.write("hear", at=at, others=server_numbers([self._sender]), name=name, zxids=zxids_in(message))

    @contextmanager
    def running(self, method: Function, ctx: Context) -> Iterator[None]:
        """Name this method in the events for all effects that are asked for within the block."""
        self.record_effects_of(ctx)
        callers = self._running
        self._running = [code_of(method), *callers]
        yield
        self.record_effects_of(ctx)
        self._running = callers

    def record_effects_of(self, ctx: Context) -> None:
        # The property `effects` copies all of them, and a single step may have tens of thousands.
        self.record_effects(ctx._effects)

    def record_effects(self, effects_of_step: Sequence[Effect]) -> None:
        """Record the effects that the present step has asked for since the last call."""
        new_effects = effects_of_step[self._recorded_effects :]
        self._recorded_effects = len(effects_of_step)
        # A broadcast is one effect for each receiver, all with the same message. It becomes a single event.
        for _, group in groupby(new_effects, key=_identity_of_content):
            effects = list(group)
            first = effects[0]
            if isinstance(first, Send):
                self._record_sends(cast(list[Send], effects))
            elif isinstance(first, Force | Append):
                self._record_logging(first)
            elif isinstance(first, Decide):
                self._record_decision(first.value)

    def _record_logging(self, effect: Force | Append) -> None:
        subject = self._subject(effect.record)
        if subject:
            self.write("log", ok=isinstance(effect, Force), **subject)

    def _record_decision(self, decision: object) -> None:
        """Record that a replicated log delivers a command. The event names the message that has led to it."""
        subject = self._subject(decision)
        if subject:
            subject["name"] = type(self._message).__name__
            index = getattr(decision, "index", 0)  # a student's log may decide anything
            self.write("decide", number=index, others=server_numbers([self._sender]), **subject)

    # -- messages ------------------------------------------------------------------------------------------------------

    def _record_sends(self, sends: list[Send]) -> None:
        """Record one message to some receivers. Unless it is eager, that must wait until it leaves."""
        sends = [send for send in sends if send.to != self._me]
        receivers = [send.to for send in sends]
        drafts = self._drafts_of(sends[0].message, receivers) if sends else []
        if not drafts:
            return
        if sends[0].eager:
            self._write_drafts(drafts, self._running, receivers)
            return
        for send in sends:
            self._held[id(send)] = HeldMessage(send, drafts, self._running)

    def _drafts_of(self, message: object, receivers: list[Address]) -> list[Draft]:
        subject = self._subject(message)
        if isinstance(message, Missed):
            return [Draft("send", subject), Draft("send", subject | {"name": "COMMIT"})]
        if subject:
            return [Draft("send", subject)]
        if self._is_zab:
            return drafts_of_request(message)
        # An answer of a replicated log names an index at most, so it counts for the commands in the question.
        if receivers == [self._sender]:
            subject = self._subject(self._message)
        return [Draft("send", subject | {"name": type(message).__name__})] if subject else []

    def record_released(self, effects: Iterable[Effect]) -> None:
        """Record those of these effects that are messages and have waited for the disk, because they leave now."""
        for effect in effects:
            held = self._held.pop(id(effect), None)
            if held is not None:
                self._write_drafts(held.drafts, held.code, [held.send.to])

    def _write_drafts(self, drafts: list[Draft], code: list[CodeType], receivers: list[Address]) -> None:
        for kind, facts in drafts:
            self._writer.write(kind, *code, others=server_numbers(receivers), **facts)

    # -- the way into a replicated log, and its disk -------------------------------------------------------------------

    def requests_packed(self, connection: Connection | None, type: int, xids: Iterable[int]) -> None:
        if connection is None:
            return
        if type in (OpCode.create_session, commands.RESUME):
            xids = [GREETING_XID]  # in a command, a greeting has its timeout in the place of the xid
        self._packed += [self._taps.number_of(connection, xid) for xid in xids]

    def command_made(self, command: bytes, by: Function) -> None:
        for number in self._packed:
            self._writer.write("submit", code_of(by), request=number, commands=[command_name(command)])
        self._packed = []

    def command_sent(self, command: bytes, to: Iterable[Address], by: Function) -> None:
        name = command_name(command)
        if name:
            self._writer.write("forward", code_of(by), commands=[name], name=Submit.__name__, others=server_numbers(to))

    def recorded_write(
        self, write: Callable[[], object], file: str, records: Sequence[Any], by: Function
    ) -> Callable[[], None]:
        names = commands_in(tuple(records))

        def write_and_record() -> None:
            began = events.now()
            offset = Path(file).stat().st_size  # a journal only grows at its end
            write()
            if names:
                place: Facts = {"text": self._taps.relative_name(file), "number": offset, "records": len(records)}
                took = events.now() - began
                self._writer.write("fsync", code_of(by), commands=names, took=took, ok=True, **place)

        return write_and_record


def _identity_of_content(effect: Effect) -> int:
    return id(effect.message) if isinstance(effect, Send) else id(effect)


def read_own_files(process_class: type) -> None:
    """Read the files with a student's methods now, so that the recording has them as they were before any edit."""
    for base in process_class.__mro__:
        for method in vars(base).values():
            if isfunction(method) and is_own(code_of(method)):
                linecache.getlines(code_of(method).co_filename)


class RecordedNode(Node):
    """A node that reports each step of its process, and each message that the disk releases."""

    def __init__(self, unused_node: Node, taps: RuleTaps) -> None:
        super().__init__(unused_node.me, unused_node.process)
        self._taps = taps

    def handle(self, sender: Address, message: Any, now: float = 0.0) -> tuple[tuple[Effect, ...], tuple[Effect, ...]]:
        began = events.now()
        rule = self.process.rule_for(message)
        self._taps.begin_step(sender, message, getattr(self.process, rule.method) if rule else None)
        all_effects, immediate_effects = super().handle(sender, message, now)
        self._taps.record_effects(all_effects)
        if self.rule is not None:  # otherwise the process has ignored the message
            self._taps.note_heard(at=began)
        self._taps.record_released(immediate_effects)
        return all_effects, immediate_effects

    def durable(self, count: int) -> tuple[Effect, ...]:
        released_effects = super().durable(count)
        self._taps.record_released(released_effects)
        return released_effects


# -- the methods of ZAB that the course teaches ------------------------------------------------------------------------


class LessonPoints(Peer):
    """Reports the lesson's version of two methods that a real server or a student's class extends."""

    _taps: ClassVar[RuleTaps]
    _asked: tuple[CodeType, ...] = ()  # the versions of `may_commit` that the last question reached, innermost first

    def may_commit(self, zxid: m.Zxid) -> bool:
        self._asked = (code_of(super().may_commit), *self._asked)
        return super().may_commit(zxid)

    def commit(self, zxid: m.Zxid, ctx: Context) -> None:
        with self._taps.running(super().commit, ctx):
            super().commit(zxid, ctx)


class OuterPoints(QuorumPeer):
    """Reports the methods that decide about a write, whoever has written them."""

    _taps: ClassVar[RuleTaps]
    _asked: tuple[CodeType, ...]

    def __init_subclass__(cls, *, original: type[QuorumPeer]) -> None:
        """Make the recorded class behave exactly like the original, which a subclass would not do by default."""
        super().__init_subclass__()
        arrange_rules(cls, [original])
        cls.in_batches = original.in_batches

    def one_by_one(self, packets: Iterable[Any], ctx: Context) -> None:
        def reported() -> Iterator[Any]:
            for packet in packets:
                rule = self.rule_for(packet)
                if rule and self.is_connected_with(ctx.sender, ctx):  # otherwise the packet is ignored
                    self._taps.note_unpacked(packet, getattr(self, rule.method), ctx)
                yield packet

        super().one_by_one(reported(), ctx)

    def forward(self, requests: Requests, ctx: Context) -> None:
        with self._taps.running(super().forward, ctx):
            super().forward(requests, ctx)

    def propose(self, session: int, cxid: int, operation: Any, ctx: Context) -> None:
        with self._taps.running(super().propose, ctx):
            super().propose(session, cxid, operation, ctx)

    def log_proposal(self, txn: m.Txn, ctx: Context) -> None:
        with self._taps.running(super().log_proposal, ctx):
            super().log_proposal(txn, ctx)

    def keep(self, txn: m.Txn, ctx: Context) -> None:
        with self._taps.running(super().keep, ctx):
            super().keep(txn, ctx)

    def synchronise(self, learner: Address, ctx: Context) -> None:
        with self._taps.running(super().synchronise, ctx):
            super().synchronise(learner, ctx)

    def commit(self, zxid: m.Zxid, ctx: Context) -> None:
        with self._taps.running(super().commit, ctx):
            super().commit(zxid, ctx)

    def process_next(self, ctx: Context) -> None:
        """The tree changes at once, so first record what was asked for before, such as COMMIT."""
        self._taps.record_effects_of(ctx)
        super().process_next(ctx)

    def may_commit(self, zxid: m.Zxid) -> bool:
        outermost = code_of(super().may_commit)
        self._asked = () if outermost is LessonPoints.may_commit.__code__ else (outermost,)
        answer = super().may_commit(zxid)

        zxids = [zxid]
        is_oldest = next(iter(self.outstanding), None) == zxid
        if answer and is_oldest:  # the answer also counts for the batched writes, which wait for no ACKs of their own
            zxids[:0] = [txn.zxid for txn in self.history.pending if txn.zxid < zxid]
        voters = server_numbers(sorted(self.outstanding.get(zxid, ())))
        facts: Facts = {"zxids": list(map(long_of, zxids)), "number": long_of(zxid), "ok": bool(answer)}
        self._taps.write("ask", *self._asked, others=voters, **facts)
        return answer

    def establish(self, ctx: Context) -> None:
        began = events.now()
        super().establish(ctx)
        self._taps.write("establish", code_of(super().establish), at=began, number=self.epoch)

    def take_sync(self, learner: Address, request: m.SyncRequest, ctx: Context) -> None:
        super().take_sync(learner, request, ctx)
        for zxid, waiting in self.syncs.items():
            if (learner, request) in waiting:
                code = code_of(super().take_sync)
                self._taps.write("hold_sync", code, number=long_of(zxid), **_facts_of_sync(request))

    def answer_sync(self, learner: Address, request: m.SyncRequest, ctx: Context) -> None:
        super().answer_sync(learner, request, ctx)
        if learner in self.handlers:  # otherwise it has disconnected, and gets no answer
            code = code_of(super().answer_sync)
            self._taps.write("answer_sync", code, others=server_numbers([learner]), **_facts_of_sync(request))


def _facts_of_sync(request: m.SyncRequest) -> Facts:
    return {"session": request.session, "xid": request.cxid, "type": OpCode.sync}
