"""The checks for lesson 16. Each tests one rule of the student's, and gets a `Trial` for drawing values and reporting.

The class `MyPeer` must also pass two checks from lessons 05 and 06, which we import here for the lesson's tests.
"""

from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from typing import Any

from consensus_lab.grading.pictures.values import hidden_fields
from consensus_lab.grading.promises import due, pools
from consensus_lab.grading.promises.judge import LONG
from consensus_lab.grading.promises.short_forms import Short, short
from consensus_lab.grading.promises.single_node import pick
from consensus_lab.grading.promises.trial import Trial
from consensus_lab.kernel import Address, Context, Send
from consensus_lab.language.sentences import tr
from consensus_lab.protocols.election.messages import State, Zxid
from consensus_lab.protocols.election.teaching.exercises.requirements import judges_votes
from consensus_lab.protocols.zab.learner_handler import LearnerHandler, Stage
from consensus_lab.protocols.zab.messages import REQUEST, REVALIDATE, SYNC_TYPE, ZabState
from consensus_lab.protocols.zab.teaching.exercises.requirements import commits_in_order
from consensus_lab.zookeeper.quorum.messages import Requests
from consensus_lab.zookeeper.quorum.peer import QuorumPeer
from consensus_lab.zookeeper.teaching.simulation.whole_servers import whole_ensemble
from consensus_lab.zookeeper.wire.opcodes import OpCode

__all__ = ["commits_in_order", "forwards_in_order", "judges_votes", "knows_when_it_is_behind", "revalidates"]

SESSION_IDS = (1, 2, 257, 2**56 + 1, -(2**56))
REQUEST_TYPES = (OpCode.create, OpCode.set_data, SYNC_TYPE, OpCode.close_session, OpCode.multi)
ZXIDS_PER_EPOCH = 2**32
"""A zxid has its epoch in the upper 32 bits, and its counter in the lower 32."""

Lookup = tuple[Address, int, int]
"""The follower, the session and the timeout."""


@dataclass
class _FakeClientService:
    """Replaces the part of a server that keeps its clients' sessions, and records what it is asked."""

    open_sessions: set[int]
    lookups: list[Lookup] = field(default_factory=list)  # the arguments of each `revalidate`

    def revalidate(self, learner: Address, session: int, timeout: int) -> bool:
        self.lookups.append((learner, session, timeout))
        return session in self.open_sessions


def _server(trial: Trial, me: Address, leader: Address) -> Any:
    """Return the server `me` of an ensemble of four, with the student's rules, as if it had finished its start."""
    server: Any = whole_ensemble(4, rules=trial.kind).processes[me]  # `trial.kind` is the student's class
    server.state = State.LEADING if me == leader else State.FOLLOWING
    server.leader = leader
    server.zab_state = ZabState.BROADCAST
    server.connected = True
    server.history.serving = True
    return server


def _sent(ctx: Context) -> list[tuple[Address, Any]]:
    """Return the receiver and the message of each send, in order. A batch counts as its single requests."""
    sends: list[tuple[Address, Any]] = []
    for effect in ctx.effects:
        if not isinstance(effect, Send):
            continue
        if isinstance(effect.message, Requests):
            sends.extend((effect.to, request) for request in effect.message.requests)
        else:
            sends.append((effect.to, effect.message))
    return sends


def forwards_in_order(trial: Trial, backlog: bool = False) -> None:
    """Check that a follower sends each write of a batch to the leader, once and in order.

    With `backlog`, each batch is very long.
    """
    server = _server(trial, me="n2", leader="n3")
    for _ in range(4):
        server.leader = pick(trial, ("n3", "n1", "n4"))
        batch = _draw_batch(trial, backlog)
        trial.given("with the leader {node} and a batch of {count} writes", node=server.leader, count=len(batch))
        ctx = Context("n2", "n2")  # The rule runs at n2, which is also the sender.
        server.forward(Requests(tuple(batch)), ctx)

        _check_forwarded(trial, _sent(ctx), batch, server.leader)


def _check_forwarded(trial: Trial, sent: list[tuple[Address, Any]], batch: list[REQUEST], leader: Address) -> None:
    """Require that exactly the writes of the batch were sent, in order and to the leader. Name the first mistake."""
    if sent == [(leader, request) for request in batch]:
        return
    must = [due.sends(request, [leader]) for request in batch]
    for receiver, message in sent:
        if message not in batch:
            trial.fail("it sends a message that is not one of the writes in the batch.", *must)
        if receiver != leader:
            trial.fail(
                "it sends a write to {node}, although {leader} is the leader. Only the leader puts writes in order.",
                *must,
                node=receiver,
                leader=leader,
            )
    times_sent = Counter(message.cxid for _, message in sent)
    for request in batch:
        number = request.cxid  # its place in the batch
        if times_sent[number] == 0:
            trial.fail("it does not forward write {number} of the batch to the leader.", *must, number=number)
        if times_sent[number] > 1:
            trial.fail("it forwards write {number} of the batch more than once.", *must, number=number)
    trial.fail("it forwards the writes in another order than they have in the batch.", *must)


def _draw_batch(trial: Trial, backlog: bool) -> list[REQUEST]:
    """Draw a pattern of up to three requests, and repeat it. The requests are numbered from 1."""
    pattern = []
    for _ in range(pick(trial, (1, 2, 3))):
        session = pick(trial, SESSION_IDS)
        request_type = pick(trial, REQUEST_TYPES)
        pattern.append((session, int(request_type)))
    repetitions = LONG if backlog else pick(trial, (1, 1, 2, 400))
    batch = []
    for cxid, (session, type_code) in enumerate(pattern * repetitions, 1):
        batch.append(REQUEST(session, cxid, type_code, b""))
    return batch


@short.register
def _write_in_picture(request: REQUEST) -> str:
    """The lesson introduces no field of a client's write, so a picture calls each one by its number."""
    if not isinstance(request.request, bytes):  # ZAB's own lesson has readable operations instead.
        return short.dispatch(object)(request)
    return tr("write {number}", number=request.cxid)


@hidden_fields.register
def _hidden_of_server(server: QuorumPeer) -> tuple[str, ...]:
    """The server's own `timeout` would be mistaken for that of a session, and neither rule uses its epoch."""
    return ("sid", "epoch", "timeout")


def revalidates(trial: Trial) -> None:
    """Check that the leader answers a follower that asks whether a session is still open.

    The leader must look that session up, and send exactly one answer, to that follower.
    """
    server = _server(trial, me="n3", leader="n3")
    service = _FakeClientService(open_sessions={pick(trial, SESSION_IDS) for _ in range(3)})
    followers = ("n1", "n2", "n4")
    # Give the leader three followers that are up to date. Their connection numbers and deadlines do not matter.
    server.handlers = {name: LearnerHandler(connection=1, deadline=5, stage=Stage.SYNCED) for name in followers}
    server.history.application.client_service = service

    for _ in range(6):
        follower = pick(trial, tuple(server.handlers))
        session = pick(trial, SESSION_IDS)
        timeout = trial.draw(pools.timeouts)
        is_open = session in service.open_sessions
        if is_open:
            trial.given("when {node} asks for the open session {session}", node=follower, session=session)
        else:
            trial.given("when {node} asks for the session {session}, which has ended", node=follower, session=session)

        ctx = Context("n3", follower)  # The rule runs at n3, for a message from the follower.
        service.lookups = []
        server.revalidate(REVALIDATE(session, timeout), ctx)

        _check_answer(trial, _sent(ctx), follower, REVALIDATE(session, timeout, is_open))
        _check_lookups(trial, service.lookups, (follower, session, timeout))
        # A session may end between two questions, which exposes a leader that remembers its earlier answers.
        service.open_sessions.discard(pick(trial, SESSION_IDS))


def _check_answer(trial: Trial, sent: list[tuple[Address, Any]], follower: Address, expected: REVALIDATE) -> None:
    """The leader must send the `expected` answer to the follower that has asked, and nothing else."""
    must = due.sends(expected, [follower])
    answers = [message for receiver, message in sent if receiver == follower]
    trial.require(
        answers,
        "it does not reply to {node}, which has asked. Its client never learns what happened to the session.",
        must,
        node=follower,
    )
    trial.require(len(sent) == 1, "it sends more than the one reply that {node} needs.", must, node=follower)
    (answer,) = answers
    if answer == replace(expected, valid=not expected.valid):
        if expected.valid:
            trial.fail("it replies that the session has ended, although that session is open.", must)
        trial.fail("it replies that the session is open, although that session has ended.", must)
    trial.require(
        answer == expected,
        "it sends the wrong reply. The follower needs {due}, but gets {sent}.",
        must,
        sent=Short(answer),
        due=Short(expected),
    )


def _check_lookups(trial: Trial, lookups: list[Lookup], expected: Lookup) -> None:
    """The leader must ask its client service about the session, and with the right arguments only."""
    must = due.does(tr("calls {call}", call=_lookup_text(expected)))
    trial.require(
        lookups,
        "it answered without calling self.client_service.revalidate. Only that call lets the session continue at the "
        "follower.",
        must,
    )
    for lookup in lookups:
        trial.require(
            lookup == expected,
            "it passes the wrong arguments to self.client_service.revalidate. That needs the follower that has asked, "
            "the session and the requested timeout. It called {call}.",
            must,
            call=_lookup_text(lookup),
        )


def _lookup_text(lookup: Lookup) -> str:
    follower, session, timeout = lookup
    return f"self.client_service.revalidate({follower!r}, {session}, {timeout})"


def knows_when_it_is_behind(trial: Trial) -> None:
    """Check the student's `is_older_than`: it must be true exactly if a client has seen a later zxid than the tree.

    A server refuses such a client, which would otherwise read older data than it has seen before.
    """
    tree = trial.kind(digests=False)  # `trial.kind` is the student's subclass of DataTree
    for applied, seen in _zxid_pairs(trial):
        tree.last_processed_zxid = applied
        trial.given(
            "when the server has applied {last} and the client has seen {seen}",
            last=_short_zxid(applied),
            seen=_short_zxid(seen),
        )
        if tree.is_older_than(seen):
            trial.require(
                seen > applied,
                "it turns the client away, although this server has every write that the client has seen.",
                due.returns(False),
                plainly=tr("Your server turned a client away, although it has every write that the client has seen."),
            )
        else:
            trial.require(
                seen <= applied,
                "it accepts a client that has seen a later write than this server has applied. That client could read "
                "older data than before.",
                due.returns(True),
                plainly=tr("Your server accepted a client that has already seen newer data than the server has."),
            )
        trial.require(
            tree.last_processed_zxid == applied,
            "it changed self.last_processed_zxid, but applied nothing.",
            due.has("last_processed_zxid", applied),
        )


def _zxid_pairs(trial: Trial) -> Iterator[tuple[int, int]]:
    """Yield pairs of the zxid that a server has applied and the one that a client has seen."""
    for _ in range(5):
        applied = trial.draw(pools.zxids)
        # The client's zxid is either within 2 of the server's, or unrelated to it.
        pool_for_client = pick(trial, (pools.near(applied), pools.zxids))
        seen = max(0, trial.draw(pool_for_client))
        yield applied, seen

    # These edge cases always follow: an early epoch with a huge counter, and a later epoch with a small counter.
    for huge_counter in pools.HUGE:
        earlier = 1 * ZXIDS_PER_EPOCH + huge_counter
        later = 2 * ZXIDS_PER_EPOCH + 1
        yield earlier, later
        yield later, earlier


def _short_zxid(zxid: int) -> Short:
    epoch, counter = divmod(zxid, ZXIDS_PER_EPOCH)
    return Short(Zxid(epoch, counter))
