"""A message belongs to one connection: it never travels on the next one, and a learner takes nothing out of turn."""

import asyncio
from dataclasses import replace
from pathlib import Path
from typing import Any, cast

import pytest

from consensus_lab.protocols.zab import messages as m
from consensus_lab.protocols.zab.messages import Proposed, Zxid
from consensus_lab.zookeeper.core.database import Database
from consensus_lab.zookeeper.core.replay import replay_all
from consensus_lab.zookeeper.quorum.batches import Acks
from consensus_lab.zookeeper.quorum.membership import Membership
from consensus_lab.zookeeper.quorum.messages import StillComing
from consensus_lab.zookeeper.quorum.packets import encode_packet, packet
from consensus_lab.zookeeper.quorum.snapshots import SIGNATURE
from consensus_lab.zookeeper.serve.ensemble import bus as bus_module
from consensus_lab.zookeeper.serve.ensemble import member
from consensus_lab.zookeeper.serve.ensemble.bus import Connection, QuorumBus
from consensus_lab.zookeeper.serve.ensemble.files import load_as_of
from consensus_lab.zookeeper.serve.ensemble.snapshots import body_of
from tests.zookeeper.serve.ensemble.scripted import lead, lead_until_it_serves, playing
from tests.zookeeper.serve.ensemble.test_scripted_peers import creation, last_of


@pytest.mark.parametrize(("sid", "info"), [(1, m.FOLLOWERINFO), (4, m.OBSERVERINFO)])
def test_a_learner_that_comes_back_hears_nothing_for_its_earlier_connection(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, sid: int, info: type[m.FOLLOWERINFO] | type[m.OBSERVERINFO]
) -> None:
    """After a partition a learner may be back before its leader has noticed that it was gone."""
    adopt = QuorumBus.adopt

    def adopt_when_a_tick_is_due(bus: QuorumBus, peer: str, connection: Connection) -> None:
        bus.deliver(bus.me, m.Tick())
        adopt(bus, peer, connection)

    async def story() -> None:
        async with playing(tmp_path, 3) as ensemble:
            await ensemble.vote(1, 3)
            ensemble.stop_at_end(asyncio.create_task((await ensemble.follow(1)).log()))
            await ensemble.follow(sid, info)
            monkeypatch.setattr(QuorumBus, "adopt", adopt_when_a_tick_is_due)
            back = await ensemble.call()
            back.say(info(Zxid(1, 0), sid, 0))
            assert isinstance(await back.hear(object), m.LEADERINFO)

    asyncio.run(story())


def test_a_learner_logs_nothing_before_it_has_entered_an_epoch(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    """It would be a transaction with a gap before it."""

    async def story() -> None:
        async with playing(tmp_path, 1) as ensemble:
            learners = await ensemble.elect(3)
            line = await learners.get()
            await line.hear(m.FOLLOWERINFO)
            line.say(m.PROPOSAL(creation(7)))
            await line.end()
            assert any("it begins with PROPOSAL, and must name its epoch first" in said for said in caplog.messages)
            await lead(await learners.get(), 1)
            assert ensemble.member.process.history.last_logged == Zxid(0, 0)

    asyncio.run(story())


@pytest.mark.parametrize("ours", [1, 4])
def test_a_learner_takes_nothing_twice_that_a_snapshot_contains(tmp_path: Path, ours: int) -> None:
    """Apache's leader begins to forward what it handles shortly before it takes the snapshot (LearnerHandler.run)."""
    txns, database = [creation(counter, epoch=2) for counter in range(1, 8)], Database()
    replay_all(database, [txn.body for txn in txns[:6]])  # more than its zxid says: Apache's snapshots are fuzzy
    snapshot = packet(15, 2 << 32 | 5) + b"".join(body_of(database)) + SIGNATURE
    if ours == 4:
        forwarded, last = list(map(m.INFORM, txns[3:6])), [m.INFORM(txns[6])]
    else:
        forwarded = [*map(m.PROPOSAL, txns[3:6]), *(m.COMMIT(txn.zxid) for txn in txns[3:5])]
        last = [m.COMMIT(txns[5].zxid), m.PROPOSAL(txns[6]), m.COMMIT(txns[6].zxid)]

    async def story() -> None:
        async with playing(tmp_path, ours) as ensemble:
            learners = await ensemble.elect(3)
            if ours == 4:
                await ensemble.vote(1, 3)
            line = await learners.get()
            await lead_until_it_serves(line, 2, snapshot + b"".join(map(encode_packet, forwarded)))
            line.say(*last, m.PING(Zxid(2, 0)))
            await line.hear(m.PING)
            assert {f"/2.{counter}" for counter in range(1, 8)} <= ensemble.member.database.tree.nodes.keys()
            assert [txn.zxid for txn in ensemble.member.process.history.log] == [Zxid(2, 6), Zxid(2, 7)]

    asyncio.run(story())


def test_an_observer_takes_nothing_twice(tmp_path: Path) -> None:
    """Apache's follower commits before it informs its observers, and may bring one up to date in between."""
    first, second, third = (creation(counter, epoch=2) for counter in (1, 2, 3))

    async def story() -> None:
        async with playing(tmp_path, 4) as ensemble:
            learners = await ensemble.elect(3)
            await ensemble.vote(1, 3)
            line = await learners.get()
            lacked = m.DIFF(first.zxid), m.PROPOSAL(first), m.COMMIT(first.zxid), m.INFORM(first)
            await lead(line, 2, b"".join(map(encode_packet, lacked)))
            line.say(m.INFORM(first), m.INFORM(second), m.PING(Zxid(2, 0)))
            line.say(m.INFORM(second), m.PING(Zxid(2, 0)), m.INFORM(third), m.PING(Zxid(2, 0)))
            for _ in range(3):
                await line.hear(m.PING)
            assert [txn.zxid for txn in ensemble.member.process.history.log] == [first.zxid, second.zxid, third.zxid]

    asyncio.run(story())


@pytest.mark.long
def test_a_follower_that_reads_its_tree_for_long_does_not_take_its_leader_for_silent(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """What the leader has said meanwhile waits for the process."""

    async def story() -> None:
        async with playing(tmp_path, 1) as ensemble:
            host, loop = ensemble.member.host, asyncio.get_running_loop()

            async def let_timers_ring() -> None:
                for ring, _ in list(host.clock._running.values()):
                    host.deliver(host.me, ring)
                await asyncio.sleep(0)  # the host handles them in this turn

            def load(*arguments: Any) -> Database:
                asyncio.run_coroutine_threadsafe(let_timers_ring(), loop).result()
                return load_as_of(*arguments)

            learners = await ensemble.elect(3)
            line = await learners.get()
            await lead(line, 1)
            line.say(*(m.PROPOSAL(creation(counter)) for counter in (1, 2)), m.COMMIT(Zxid(1, 1)), m.COMMIT(Zxid(1, 2)))
            while last_of(await line.hear(m.ACK, Acks)) != Zxid(1, 2):
                pass
            line.close()
            monkeypatch.setattr(member, "load_as_of", load)
            line = await learners.get()
            await lead(line, 2, m.TRUNC(Zxid(1, 1)))
            line.say(m.PING(Zxid(2, 0)))
            await line.hear(m.PING)

    asyncio.run(story())


def test_a_leader_hangs_up_on_a_stopped_observer(tmp_path: Path) -> None:
    """Its kernel keeps the connection open, and the leader would keep for ever what the observer does not read."""

    async def story() -> None:
        async with playing(tmp_path, 3) as ensemble:
            await ensemble.vote(1, 3)
            follower, observer = await ensemble.follow(1), await ensemble.follow(4, m.OBSERVERINFO)
            observer.answers_pings = False
            process, host = ensemble.member.process, ensemble.member.host
            for _ in range(2 * (process.settings.sync_limit + 2)):
                host.deliver(host.me, m.Tick())
                await follower.hear(m.PING)
                follower.say(m.REVALIDATE(1, 1000))
                await follower.hear(m.REVALIDATE)  # our server has heard the answer to its ping
            await observer.end()
            assert process.handlers.keys() == {"n1"}

    asyncio.run(story())


class Unread:
    """A transport in whose buffer there are these numbers of bytes, one after the other, and then always the last."""

    def __init__(self, transport: asyncio.Transport, sizes: list[int]) -> None:
        self.sizes = sizes
        self._transport = transport

    def get_write_buffer_size(self) -> int:
        return self.sizes.pop(0) if len(self.sizes) > 1 else self.sizes[0]

    def __getattr__(self, name: str) -> Any:
        return getattr(self._transport, name)


@pytest.mark.parametrize("sizes", [[1000], [1000, 900, 800, 700]])
def test_a_leader_gives_up_a_learner_when_it_reads_nothing_any_more(tmp_path: Path, sizes: list[int]) -> None:
    """Also before it has acknowledged anything: then no ping tells that it has stopped. A slow one stays."""

    async def story() -> None:
        async with playing(tmp_path, 3) as ensemble:
            await ensemble.vote(1, 3)
            ensemble.stop_at_end(asyncio.create_task((await ensemble.follow(1)).log()))
            observer = await ensemble.call()
            observer.say(m.OBSERVERINFO(Zxid(1, 0), 4, 0))
            await observer.hear(m.LEADERINFO)
            ensemble.member.bus.patience = 0.0
            connection = ensemble.member.bus.connection_to("n4")
            assert connection is not None
            assert connection.transport is not None
            unread = Unread(connection.transport, sizes)
            connection.transport = cast(asyncio.Transport, unread)
            connection.pause_writing()  # asyncio calls this when too much waits to be sent
            await observer.end()
            assert ensemble.member.bus.connection_to("n4") is None
            assert len(unread.sizes) == 1

    asyncio.run(story())


def test_a_learner_hears_that_more_of_a_long_history_comes(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Else it would leave its leader after initLimit, and begin again with the first transaction."""
    told, deliver = list[type](), QuorumBus.deliver

    def note(bus: QuorumBus, sender: str, word: object) -> None:
        told.append(type(word))
        deliver(bus, sender, word)

    monkeypatch.setattr(QuorumBus, "deliver", note)
    monkeypatch.setattr(bus_module, "TELL_EVERY", -1.0)

    async def story() -> None:
        async with playing(tmp_path, 1) as ensemble:
            line = await (await ensemble.elect(3)).get()
            missed = m.PROPOSAL(creation(1)), m.COMMIT(Zxid(1, 1))
            await lead(line, 2, b"".join(map(encode_packet, (m.DIFF(Zxid(1, 1)), *missed))))
            assert told[told.index(m.DIFF) - 1] is StillComing
            told.clear()
            line.say(m.PING(Zxid(2, 0)))
            await line.hear(m.PING)
            assert StillComing not in told

    asyncio.run(story())


def test_an_observer_begins_with_the_active_configuration(tmp_path: Path) -> None:
    """It would use a later one at once, although that may never be committed. A voter gets its transaction, too."""

    async def story() -> None:
        async with playing(tmp_path, 3, "reconfigEnabled=true") as ensemble:
            await ensemble.vote(1, 3)
            ensemble.stop_at_end(asyncio.create_task((await ensemble.follow(1)).log()))
            process = ensemble.member.process
            active = process.configuration
            assert isinstance(active, Membership)
            later = replace(active, version=active.version + 1)
            process.use(active, later)
            for sid, info, expected in (4, m.OBSERVERINFO, active), (2, m.FOLLOWERINFO, later):
                learner = await ensemble.follow(sid, info)
                told = [word.configuration.version for word in learner.heard if isinstance(word, Proposed)]
                assert told == [expected.version]

    asyncio.run(story())
