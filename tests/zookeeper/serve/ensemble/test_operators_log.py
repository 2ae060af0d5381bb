"""What the log tells an operator who has made a mistake, or has lost a member. The test plays the other servers."""

import asyncio
import logging
import re
import struct
from collections.abc import Callable
from pathlib import Path

import pytest

from consensus_lab.protocols.election.messages import UNTRUSTED
from consensus_lab.protocols.zab import messages as m
from consensus_lab.zookeeper.client.errors import NewConfigNoQuorumError
from consensus_lab.zookeeper.quorum.messages import PeerError
from consensus_lab.zookeeper.quorum.notifications import GREETING, Greeting, encode_greeting, greeting_length
from consensus_lab.zookeeper.quorum.packets import encode_packet
from consensus_lab.zookeeper.serve.background import serving
from consensus_lab.zookeeper.serve.ensemble import role_log
from consensus_lab.zookeeper.shell.text import refusal
from consensus_lab.zookeeper.wire.errors import Code
from consensus_lab.zookeeper.wire.framing import framed
from consensus_lab.zookeeper.wire.jute import encode
from consensus_lab.zookeeper.wire.opcodes import OpCode
from consensus_lab.zookeeper.wire.records import ConnectRequest, ReconfigRequest
from tests.ports import free_ports
from tests.zookeeper.serve.ensemble.scripted import LOOPBACK, lead, playing, reach
from tests.zookeeper.serve.wire import Wire

COURSE = Path(__file__).parents[4] / "site"


class Log:
    """The lines of our server's log."""

    def __init__(self, caplog: pytest.LogCaptureFixture) -> None:
        self._caplog = caplog

    def count(self, words: str) -> int:
        return sum(words in line for line in self._caplog.messages)

    async def says(self, words: str) -> None:
        await until(lambda: self.count(words) > 0)


async def until(holds: Callable[[], bool]) -> None:
    while not holds():  # noqa: ASYNC110 - our server has no events for tests
        await asyncio.sleep(0.005)


@pytest.fixture
def log(caplog: pytest.LogCaptureFixture) -> Log:
    caplog.set_level(logging.INFO, "consensus_lab.serve")
    return Log(caplog)


def test_a_wrong_quorum_port_that_is_open_is_named_once_and_called_ever_more_rarely(tmp_path: Path, log: Log) -> None:
    async def story() -> None:
        async with playing(tmp_path, 1) as ensemble:
            calls = await ensemble.elect(2)
            for _ in range(4):
                line = await calls.get()
                await line.hear(m.FOLLOWERINFO)
                line.close()
            line = await calls.get()
            place = f"the leader, server 2, at {LOOPBACK}:{ensemble.quorum[2]}"
            assert log.count(f"{place} closes the connection before it has answered; is that its quorum port?") == 1
            assert log.count("LEADER ELECTION TOOK") == 3
            assert log.count("is reached") == log.count("election: server 2 is reached")
            assert ensemble.member.bus.roles.pause == 0.5
            await lead(line, 1)
            await log.says(f"quorum: this server is up to date with {place}")
            assert (log.count("following - broadcast"), ensemble.member.bus.roles.pause) == (1, 0)
            line.close()
            await log.says(f"quorum: {place} has closed the connection")

    asyncio.run(story())


def test_a_leader_tells_who_joins_and_leaves_and_why_it_gives_up(tmp_path: Path, log: Log) -> None:
    async def story() -> None:
        async with playing(tmp_path, 3, "tickTime=200", "initLimit=300", "syncLimit=300") as ensemble:
            await ensemble.vote(2, 3)
            follower = await ensemble.follow(2)
            assert log.count("quorum: server 2 at 127.0.0.1 joins, and is sent the writes that it lacks (DIFF)") == 1
            assert log.count("quorum: server 2 is up to date") == 1
            for _ in range(3):
                emptied = await ensemble.call()
                emptied.say(m.FOLLOWERINFO(m.Zxid(-1, 0), 1, 0))
                await emptied.hear(m.LEADERINFO)
                emptied.say(m.ACKEPOCH(UNTRUSTED, -1))
                await emptied.hear(m.SNAP)
                emptied.close()
                await until(lambda: ensemble.member.bus.connection_to("n1") is None)
            assert log.count("quorum: server 1 at 127.0.0.1 joins, and is sent the whole tree (SNAP)") == 1
            assert log.count("quorum: server 1 has left before it was up to date; see its log") == 1
            follower.close()
            await log.says("quorum: server 2 has left")
            await log.says("gives up leading: too few followers are there. It lacks servers 1, 2, and needs 2 of the")

    asyncio.run(story())


def test_a_leader_whom_nobody_joins_names_its_quorum_port(tmp_path: Path, log: Log) -> None:
    async def story() -> None:
        async with playing(tmp_path, 3, "tickTime=20", "initLimit=2") as ensemble:
            await ensemble.vote(2, 3)
            await log.says("gives up leading: no quorum within initLimit. It lacks servers 1, 2")
            assert log.count(f"Followers must call it at {LOOPBACK}:{ensemble.quorum[3]}") == 1

    asyncio.run(story())


def test_a_vote_does_not_take_back_the_warning_about_a_wrong_election_port(tmp_path: Path, log: Log) -> None:
    async def story() -> None:
        async with playing(tmp_path, 2) as ensemble:
            for sid in 1, 3:
                listed = f"{LOOPBACK}:{ensemble.election[sid]}"
                await log.says(f"cannot reach server {sid} at {listed}")
                (port,) = free_ports(1)
                ensemble.election[sid] = port
                await ensemble.vote(sid, 2)
                if sid == 1:  # it asks to be called back
                    _, writer = await reach(ensemble.election[2])
                    writer.write(encode_greeting(Greeting(1, ((LOOPBACK, port),))))
                    ensemble.ending.callback(writer.close)
                await log.says(
                    f"server {sid} listens at {LOOPBACK}:{port}, but the line server.{sid} here says {listed}"
                )
            assert log.count("is reached again") == 0

    asyncio.run(story())


def test_swapped_ports_are_called_so(tmp_path: Path, log: Log) -> None:
    async def story() -> None:
        async with playing(tmp_path, 2) as ensemble:
            line = await ensemble.call()
            line.say(encode_greeting(Greeting(3, ((LOOPBACK, 3888),))))
            await log.says("server 3 sends an election greeting to the quorum port; are the two ports")

    asyncio.run(story())
    with pytest.raises(PeerError, match="a learner's first packet to the election port; are the two ports"):
        greeting_length(encode_packet(m.FOLLOWERINFO(m.ZERO, 3, 0))[: GREETING.size])


def test_an_emptied_member_repeats_that_it_does_not_vote(
    tmp_path: Path, log: Log, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(role_log, "CALL_EVERY", 0.005)

    async def story() -> None:
        async with playing(tmp_path, 3, "db.autocreate=false"):
            await log.says("of the voters 1, 2, 3, and this server does not count: it has no data, and does not vote")
            assert log.count("epoch -1") == 0

    asyncio.run(story())


def test_a_leader_says_whom_a_new_configuration_lacks(tmp_path: Path, log: Log) -> None:
    def remove_2(port: int) -> int:
        with Wire(port) as wire:
            wire.connect()
            return wire.call(OpCode.reconfig, ReconfigRequest(None, "2", None, -1))[0].err

    async def story() -> None:
        async with playing(tmp_path, 3, "reconfigEnabled=true", "skipACL=yes") as ensemble:
            await ensemble.vote(2, 3)
            ensemble.stop_at_end(asyncio.create_task((await ensemble.follow(2)).log()))
            assert await asyncio.to_thread(remove_2, ensemble.member.client_port) == Code.NEWCONFIGNOQUORUM
            assert log.count(
                "(NewConfigNoQuorum): the new configuration needs 2 of the voters 1, 3, and lacks server 1"
            )

    asyncio.run(story())


@pytest.mark.parametrize("language", ["pages", "zh"])
def test_the_manuals_jaas_file_works_and_the_log_names_the_round(tmp_path: Path, log: Log, language: str) -> None:
    page = (COURSE / language / "operating.md").read_text(encoding="utf-8")
    ((jaas, settings),) = re.findall(r'```text title="jaas.conf"\n(.*?)```\s+```ini[^\n]*\n(.*?)```', page, re.DOTALL)
    (tmp_path / "jaas.conf").write_text(jaas)
    lines = settings.replace("/etc/zookeeper", tmp_path.as_posix()).splitlines()

    async def story() -> None:
        async with playing(tmp_path, 3, *lines) as ensemble:
            await log.says("looking for a leader")
            await until(lambda: ensemble.member.bus.is_open)
            entrance, _ = await ensemble.member.bus._links.call([(LOOPBACK, ensemble.quorum[3])])  # it logs in
            entrance.close()
            assert (
                log.count("SASL between members, round 3 of 3: this server checks passwords, offers its own, and") == 1
            )

    asyncio.run(story())


def test_a_request_over_the_limit_is_logged_and_cannot_flood_the_log(tmp_path: Path, log: Log) -> None:
    with serving(tmp_path, "jute.maxbuffer=4096", "forceSync=no") as server:
        for size in [5000, 5000, *range(6000, 6060)]:
            asyncio.run(announce(server.port, size))
    assert log.count("client 127.0.0.1: its request has 5000 bytes, and jute.maxbuffer allows 4096") == 1
    assert log.count("jute.maxbuffer allows") == 51


async def announce(port: int, size: int) -> None:
    """Open a session, begin a request of this size, and wait until the server hangs up."""
    reader, writer = await reach(port)
    writer.write(framed(encode(ConnectRequest(0, 0, 30_000, 0, bytes(16), False))))
    await reader.readexactly(4)
    writer.write(struct.pack(">i", size))
    await reader.read()
    writer.close()


def test_the_shell_explains_a_premature_reconfig() -> None:
    assert "NewConfigNoQuorum: too few of the new voters follow the leader" in refusal(NewConfigNoQuorumError())
