"""An observer that follows a follower loses nothing that is committed, also if that follower is behind."""

import asyncio
from pathlib import Path

import pytest

from consensus_lab.protocols.zab import messages as m
from consensus_lab.protocols.zab.messages import Zxid
from consensus_lab.zookeeper.quorum.observer_master import ObserverTick, OfObserver
from consensus_lab.zookeeper.quorum.packets import encode_packet
from tests.ports import free_ports
from tests.zookeeper.serve.ensemble.scripted import HungUp, PeerConnection, ScriptedEnsemble, lead, playing, reach
from tests.zookeeper.serve.ensemble.test_scripted_peers import creation


async def observe(ensemble: ScriptedEnsemble, port: int, last: Zxid) -> PeerConnection:
    """Follow our server as the observer 4, until the server is about to say what the observer lacks."""
    observer = PeerConnection(*await reach(port))
    ensemble.ending.callback(observer.close)
    observer.say(m.OBSERVERINFO(Zxid(2, 0), 4, 0))
    await observer.hear(m.LEADERINFO)
    observer.say(m.ACKEPOCH(last, 2))
    return observer


@pytest.mark.parametrize(
    ("last", "answer"),
    [
        (Zxid(2, 1), HungUp),  # committed in the present epoch: the follower will have it soon
        (Zxid(1, 5), m.TRUNC),  # of an earlier epoch, and its leader was not followed by a quorum
        (Zxid(1, 2), m.DIFF),
    ],
)
def test_an_observer_is_only_cut_back_to_an_earlier_epoch(tmp_path: Path, last: Zxid, answer: type) -> None:
    (port,) = free_ports(1)

    async def story() -> None:
        async with playing(tmp_path, 1, f"observerMasterPort={port}") as ensemble:
            learners = await ensemble.elect(3)
            line = await learners.get()
            history = [
                word for counter in (1, 2, 3) for word in (m.PROPOSAL(creation(counter)), m.COMMIT(Zxid(1, counter)))
            ]
            await lead(line, 2, b"".join(map(encode_packet, (m.DIFF(Zxid(1, 3)), *history))))
            observer = await observe(ensemble, port, last)
            if answer is HungUp:
                await observer.end()
                assert len(observer.heard) == 1
            else:
                await observer.hear(m.NEWLEADER)
                assert isinstance(observer.heard[1], answer)

    asyncio.run(story())


def test_an_observer_that_comes_back_gets_no_answer_to_its_earlier_sync(tmp_path: Path) -> None:
    """It would take it for the answer to its next one, before all that was committed by then has come."""
    (port,) = free_ports(1)

    async def story() -> None:
        async with playing(tmp_path, 1, f"observerMasterPort={port}") as ensemble:
            learners = await ensemble.elect(3)
            line = await learners.get()
            await lead(line, 2)
            for connection in (1, 2):
                observer = await observe(ensemble, port, Zxid(0, 0))
                await observer.hear(m.NEWLEADER)
                observer.say(m.ACK(Zxid(2, 0)))
                await observer.hear(m.UPTODATE)
                observer.say(m.REQUEST(1, connection, m.SYNC_TYPE, b"", ()))
                await line.hear(m.REQUEST)
            line.say(m.SYNC(), m.PROPOSAL(creation(1, epoch=2)), m.COMMIT(Zxid(2, 1)), m.SYNC())
            assert isinstance(await observer.hear(m.SYNC, m.INFORM), m.INFORM)
            await observer.hear(m.SYNC)

    asyncio.run(story())


def test_an_observer_may_take_long_to_store_what_it_lacked(tmp_path: Path) -> None:
    """It says nothing meanwhile. If it were disconnected, it would begin again, for ever."""
    (port,) = free_ports(1)

    async def story() -> None:
        async with playing(tmp_path, 1, f"observerMasterPort={port}") as ensemble:
            await lead(await (await ensemble.elect(3)).get(), 2)
            observer = await observe(ensemble, port, Zxid(0, 0))
            await observer.hear(m.NEWLEADER)
            for _ in range(100):  # initLimit and syncLimit are 30 of them
                ensemble.member.host.deliver("n1", ObserverTick())
            await observer.hear(m.PING)
            observer.say(m.ACK(Zxid(2, 0)))
            await observer.hear(m.UPTODATE)

    asyncio.run(story())


def test_an_observer_is_not_accepted_before_the_follower_has_entered_the_epoch(tmp_path: Path) -> None:
    """The follower does not know yet which of its transactions are committed."""
    (port,) = free_ports(1)

    async def story() -> None:
        async with playing(tmp_path, 1, f"observerMasterPort={port}") as ensemble:
            line = await (await ensemble.elect(3)).get()
            await line.hear(m.FOLLOWERINFO)
            ensemble.member.host.deliver("n4", OfObserver(m.Connect(1)))
            line.say(m.LEADERINFO(Zxid(2, 0)))
            await line.hear(m.ACKEPOCH)
            assert not ensemble.member.process.observer_master.observers

    asyncio.run(story())
