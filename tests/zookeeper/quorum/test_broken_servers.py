"""Storms find servers that break a promise. Otherwise the checks of `storms` would prove nothing."""

from collections.abc import Callable, Sequence
from random import Random
from types import SimpleNamespace
from typing import Any

import pytest

from consensus_lab.kernel import Context
from consensus_lab.protocols.zab.messages import ACK, Txn, Zxid
from consensus_lab.protocols.zab.primary import Primary
from consensus_lab.sim.conditions import STORMY
from consensus_lab.zookeeper.core.settings import Now
from consensus_lab.zookeeper.core.watches import WatchManager
from consensus_lab.zookeeper.quorum.batches import Acks
from consensus_lab.zookeeper.quorum.learning_server import ForwardingProcessor, LearningServer
from consensus_lab.zookeeper.teaching.simulation.whole_servers import Hears
from consensus_lab.zookeeper.wire.framing import Frames, framed
from consensus_lab.zookeeper.wire.jute import encode
from consensus_lab.zookeeper.wire.records import ReplyHeader
from tests.zookeeper.quorum.clients import Client, Write
from tests.zookeeper.quorum.storms import ROUGH, check_promises, storm

Patch = pytest.MonkeyPatch


def leave_out_some_writes(patched: Patch) -> None:
    committed = LearningServer.committed

    def take(server: LearningServer, txns: Sequence[Txn], now: Now) -> int:
        return committed(server, [txn for txn in txns if txn.zxid.counter % 5], now)

    patched.setattr(LearningServer, "committed", take)


def let_reads_overtake_writes(patched: Patch) -> None:
    forward: Any = ForwardingProcessor.forward

    def hurry(processor: ForwardingProcessor, asked: Any, *rest: Any) -> None:
        forward(processor, asked, *rest)
        if asked.connection is not None:
            asked.connection.written = asked.connection.applied

    patched.setattr(ForwardingProcessor, "forward", hurry)


def forget_watches(patched: Patch) -> None:
    patched.setattr(WatchManager, "trigger", lambda watches, *event: set())


def greet_without_a_sync(patched: Patch) -> None:
    """So a client that has moved takes the answer to an earlier request for that to its next one."""

    def greet(server: LearningServer, session: int, valid: bool, now: Now) -> int:
        for connection in server._opening.answered(session, valid):
            server._greet(connection)
        return 1

    patched.setattr(LearningServer, "revalidated", greet)


def acknowledge_before_it_is_on_disk(patched: Patch) -> None:
    send: Any = Context.send

    def hurry(ctx: Context, to: str, message: object, *, eager: bool = False) -> None:
        send(ctx, to, message, eager=eager or isinstance(message, Acks | ACK))

    patched.setattr(Context, "send", hurry)


def commit_what_one_disk_has(patched: Patch) -> None:
    patched.setattr(Primary, "may_commit", lambda leader, zxid: next(iter(leader.outstanding)) == zxid)


@pytest.mark.long
@pytest.mark.parametrize(
    ("break_rule", "sentence", "seed"),
    [
        (leave_out_some_writes, "Replicas", 60),
        (let_reads_overtake_writes, "requests are answered in their order", 60),
        (forget_watches, "a watch fires before its client sees what it tells of", 60),
        (greet_without_a_sync, "requests are answered in their order", 64),
        (acknowledge_before_it_is_on_disk, "Durable", 109),
        (commit_what_one_disk_has, "Durable", 60),
    ],
)
def test_a_storm_finds_a_server_that_breaks_a_rule(
    monkeypatch: Patch, break_rule: Callable[[Patch], None], sentence: str, seed: int
) -> None:
    break_rule(monkeypatch)
    with pytest.raises(AssertionError, match=sentence):
        storm(seed, ROUGH if seed % 2 else STORMY, 100, ("n4",) if seed // 2 % 2 else ())


def history(*writes: Write) -> tuple[Any, list[Client]]:
    """A world in which these writes were delivered, each by a client of its own."""
    clients: Any = [SimpleNamespace(session=write.xid, writes={write.xid: write}, reads=[]) for write in writes]
    txns = [Txn(Zxid(0, write.zxid), write.xid, write.xid, b"") for write in writes]
    return SimpleNamespace(decisions=[SimpleNamespace(value=txn) for txn in txns]), clients


def test_a_write_that_was_answered_and_is_lost_is_noticed() -> None:
    world, clients = history(Write(1, b"", asked=1, answered=2, zxid=7))
    world.decisions.clear()
    with pytest.raises(KeyError, match="7"):
        check_promises(world, clients)


def test_writes_in_the_wrong_order_are_noticed() -> None:
    world, clients = history(Write(1, b"", asked=1, answered=2, zxid=9), Write(2, b"", asked=3, answered=4, zxid=8))
    with pytest.raises(AssertionError, match="linearizable"):
        check_promises(world, clients)


def test_a_client_notices_an_older_state_than_it_has_seen() -> None:
    client = Client(0, Random(1), server="n1", greeted=True, last_zxid=9, waiting=[1])
    client._frames = Frames(1 << 20)
    with pytest.raises(AssertionError, match="older state"):
        client.hear(Hears(0, framed(encode(ReplyHeader(1, 8, 0)))), step=1)
