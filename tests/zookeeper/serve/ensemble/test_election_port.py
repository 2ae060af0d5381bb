"""Who is called back on the election port, and what a stranger can cost there. A test plays the other servers."""

import asyncio
import logging
import socket
import struct
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import pytest

from consensus_lab.protocols.election.messages import Notification, State, Vote, Zxid
from consensus_lab.zookeeper.quorum.membership import Membership, Place
from consensus_lab.zookeeper.quorum.notifications import (
    GREETING,
    Greeting,
    decode_greeting,
    decode_notification,
    encode_greeting,
    encode_notification,
    greeting_length,
    notification_length,
)
from consensus_lab.zookeeper.serve.ensemble import election_port, links, role_log
from consensus_lab.zookeeper.serve.ensemble.links import log_in
from tests.ports import free_ports
from tests.zookeeper.serve.ensemble import scripted
from tests.zookeeper.serve.ensemble.scripted import LOOPBACK, ScriptedEnsemble, playing, reach

Streams = tuple[asyncio.StreamReader, asyncio.StreamWriter]
JAAS = """
QuorumServer { org.apache.zookeeper.server.auth.DigestLoginModule required user_member="secret"; };
QuorumLearner { org.apache.zookeeper.server.auth.DigestLoginModule required username="member" password="secret"; };
"""
DEMANDED = ("quorum.auth.learnerRequireSasl=true", "quorum.auth.serverRequireSasl=true")


def with_sasl(folder: Path) -> tuple[str, str]:
    """The settings of the first round of a change to SASL."""
    (folder / "jaas.conf").write_text(JAAS)
    return "quorum.auth.enableSasl=true", f"java.security.auth.login.config={folder / 'jaas.conf'}"


def vote_for(sid: int, round: int = 1) -> bytes:
    return encode_notification(Notification(State.LOOKING, Vote(0, Zxid(0, 0), sid), round), "")


async def until(happened: Callable[[], object]) -> None:
    """Let our server work until something has happened."""
    while not happened():  # noqa: ASYNC110 - our server has no events for tests
        await asyncio.sleep(0.002)


async def calls_at(ensemble: ScriptedEnsemble, port: int) -> asyncio.Queue[Streams]:
    """Listen at a port. Every call of our server comes into the queue, after its greeting."""
    calls: asyncio.Queue[Streams] = asyncio.Queue()

    async def take(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        ensemble.ending.callback(writer.close)
        with suppress(EOFError, ConnectionError):
            head = await reader.readexactly(GREETING.size)
            assert decode_greeting(head, await reader.readexactly(greeting_length(head))).sid == ensemble.ours
            calls.put_nowait((reader, writer))

    ensemble.ending.callback((await asyncio.start_server(take, LOOPBACK, port)).close)
    return calls


async def greet(ensemble: ScriptedEnsemble, sid: int, port: int = 1, host: str = LOOPBACK) -> Streams:
    """Call our server as this one, which says that it listens at this port."""
    reader, writer = await reach(ensemble.election[ensemble.ours])
    ensemble.ending.callback(writer.close)
    writer.write(encode_greeting(Greeting(sid, ((host, port),))))
    return reader, writer


async def next_vote(reader: asyncio.StreamReader) -> Notification:
    return decode_notification(await reader.readexactly(notification_length(await reader.readexactly(4)))).notification


async def ended(reader: asyncio.StreamReader) -> None:
    """Wait until our server hangs up."""
    with suppress(ConnectionError):
        await reader.read()


async def lead(ensemble: ScriptedEnsemble) -> None:
    """Make our server 3 the leader of server 2. From then on it calls nobody by itself."""
    await ensemble.vote(2, 3)
    await until(lambda: ensemble.member.process.state is State.LEADING)


# -- calling back ------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("sid", [0, 1], ids=["a new server", "a member that has moved"])
def test_a_server_with_a_lower_number_is_called_where_it_says(tmp_path: Path, sid: int) -> None:
    async def story() -> None:
        async with playing(tmp_path, 3) as ensemble:
            await lead(ensemble)
            (port,) = free_ports(1)
            calls = await calls_at(ensemble, port)
            await ended((await greet(ensemble, sid, port))[0])
            reader, writer = await calls.get()
            writer.write(vote_for(sid))
            while (await next_vote(reader)).state is not State.LEADING:
                pass

    asyncio.run(story())


def test_a_new_server_without_an_address_is_not_called(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    async def story() -> None:
        async with playing(tmp_path, 3) as ensemble:
            await ended((await greet(ensemble, 0, host="0.0.0.0"))[0])
            await until(lambda: "server 0 is not in the configuration, and names no address" in caplog.text)
            assert 0 not in ensemble.member.bus._election._calling

    asyncio.run(story())


def test_a_greeting_counts_only_after_the_password(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    """Else a stranger could have our server call any address."""

    async def story() -> None:
        async with playing(tmp_path, 3, *with_sasl(tmp_path), *DEMANDED) as ensemble:
            strange, own = free_ports(2)
            wrong, right = await calls_at(ensemble, strange), await calls_at(ensemble, own)
            (await greet(ensemble, 0, strange))[1].close()
            await until(lambda: "does it have quorum.auth.learnerRequireSasl=true?" in caplog.text)
            reader, writer = await greet(ensemble, 0, own)
            await log_in(SimpleNamespace(read_exactly=reader.readexactly, write=writer.write), "member", "secret")
            await right.get()
            assert wrong.empty()

    asyncio.run(story())


def test_a_member_is_called_at_its_old_address_while_a_new_one_is_only_proposed(tmp_path: Path) -> None:
    """It moves when it hears of the commit, and the election may be needed for that."""

    async def story() -> None:
        async with playing(tmp_path, 3, "reconfigEnabled=true") as ensemble:
            process = ensemble.member.process
            active = process.configuration
            assert isinstance(active, Membership)
            moved = replace(active.members[1], places=(Place(LOOPBACK, *free_ports(2)),))
            process.use(active, replace(active, members={**active.members, 1: moved}, version=1))
            await (await calls_at(ensemble, ensemble.election[1])).get()
            assert (LOOPBACK, ensemble.quorum[1]) in ensemble.member.bus.masters.places_of(1)

    asyncio.run(story())


def test_a_removed_server_still_hears_who_leads(tmp_path: Path) -> None:
    async def story() -> None:
        async with playing(tmp_path, 3, "reconfigEnabled=true") as ensemble:
            await lead(ensemble)
            reader, writer = await greet(ensemble, 4)
            await until(lambda: 4 in ensemble.member.bus._election._connections)
            process = ensemble.member.process
            active = process.configuration
            assert isinstance(active, Membership)
            process.use(replace(active, members={sid: active.members[sid] for sid in (1, 2, 3)}), None)
            writer.write(vote_for(4))
            assert (await next_vote(reader)).state is State.LEADING

    asyncio.run(story())


# -- the first round of a change to SASL -------------------------------------------------------------------------------


def test_a_caller_that_hangs_up_is_called_back_where_no_password_is_demanded(tmp_path: Path) -> None:
    async def story() -> None:
        async with playing(tmp_path, 3, *with_sasl(tmp_path)) as ensemble:
            await lead(ensemble)
            calls = await calls_at(ensemble, ensemble.election[1])
            (await greet(ensemble, 1, ensemble.election[1]))[1].close()
            assert (await next_vote((await calls.get())[0])).vote.sid == 3

    asyncio.run(story())


def test_a_silent_caller_gets_the_vote_where_no_password_is_demanded(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A server that calls back has nothing to say if it has never sent this one a vote."""
    monkeypatch.setattr(links, "OFFER_WITHIN", 0.0)

    async def story() -> None:
        async with playing(tmp_path, 1, *with_sasl(tmp_path)) as ensemble:
            assert (await next_vote((await greet(ensemble, 3))[0])).vote.sid == 1

    asyncio.run(story())


def test_a_silent_caller_gets_the_vote_before_it_is_called_again() -> None:
    """Each call makes a server with a larger number hang up and call back, and the wait for a password begins anew.

    The other half of the time is for the network, and for TLS.
    """
    assert links.OFFER_WITHIN <= role_log.CALL_EVERY / 2


# -- strangers ---------------------------------------------------------------------------------------------------------


def test_guests_share_a_few_places_and_take_none_from_members(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(election_port, "MOST_GUESTS", 3)

    async def story() -> None:
        async with playing(tmp_path, 1) as ensemble:
            lines = {}
            for sid in (2, *range(100, 110)):
                lines[sid] = reader, writer = await greet(ensemble, sid)
                writer.write(vote_for(1))
                await next_vote(reader)
            for sid in range(100, 107):
                await ended(lines[sid][0])
            port = ensemble.member.bus._election
            assert port._connections.keys() == {2, 107, 108, 109}
            assert port._last_sent.keys() == {2, 3, 107, 108, 109}

    asyncio.run(story())


def test_a_server_that_reads_no_votes_loses_its_connection(
    tmp_path: Path, caplog: pytest.LogCaptureFixture, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Each of its own is answered, and the answers would fill the memory."""
    monkeypatch.setattr(election_port, "MOST_UNSENT", 0)

    async def story() -> None:
        async with playing(tmp_path, 1) as ensemble:
            _, writer = await greet(ensemble, 4)
            writer.transport.pause_reading()
            port = ensemble.member.bus._election
            await until(lambda: 4 in port._connections)
            line = port._connections[4]
            line.transport.get_extra_info("socket").setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 4096)
            while line.is_open:
                port.send(4, ensemble.member.process.my_notification())
            assert "server 4: it does not read its votes" in caplog.messages[-1]

    asyncio.run(story())


def test_an_unfinished_vote_ends_the_connection(
    tmp_path: Path, caplog: pytest.LogCaptureFixture, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(election_port, "VOTE_WITHIN", 0.05)

    async def story() -> None:
        async with playing(tmp_path, 1) as ensemble:
            reader, writer = await greet(ensemble, 2)
            writer.write(struct.pack(">i", 500_000) + bytes(10))
            await ended(reader)
            assert "it does not finish a notification within" in caplog.text

    asyncio.run(story())


@pytest.mark.parametrize(("huge", "following"), [(1 << 62, (1 << 62) + 1), ((1 << 63) - 1, 1)])
def test_a_huge_round_is_followed_by_one_that_members_accept(tmp_path: Path, huge: int, following: int) -> None:
    async def story() -> None:
        async with playing(tmp_path, 1) as ensemble:
            learners = await ensemble.learners(2)
            reader, writer = await greet(ensemble, 2)
            writer.write(vote_for(2, huge))
            while (await next_vote(reader)).election_epoch != huge:
                pass
            leader = await learners.get()
            await scripted.lead(leader, 1)
            leader.close()
            while (vote := await next_vote(reader)).election_epoch == huge:
                pass
            assert vote.election_epoch == following

    asyncio.run(story())


@pytest.mark.parametrize("setting", ["true", "false"])
def test_the_kernel_watches_connections_for_votes(tmp_path: Path, setting: str) -> None:
    """A firewall may forget an idle one, and one through a broken network would keep the other addresses uncalled."""

    async def story() -> None:
        async with playing(tmp_path, 1, f"tcpKeepAlive={setting}") as ensemble:
            await next_vote((await greet(ensemble, 2))[0])
            option = ensemble.member.bus._election._connections[2].transport.get_extra_info("socket").getsockopt
            assert bool(option(socket.SOL_SOCKET, socket.SO_KEEPALIVE)) is (setting == "true")
            assert option(socket.IPPROTO_TCP, socket.TCP_NODELAY)
            if hasattr(socket, "TCP_USER_TIMEOUT"):
                assert option(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT) == 10_000

    asyncio.run(story())


# -- the log -----------------------------------------------------------------------------------------------------------


def test_a_member_says_once_whom_it_lacks_and_when_that_is_over(
    tmp_path: Path, caplog: pytest.LogCaptureFixture, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(role_log, "CALL_EVERY", 0.005)
    caplog.set_level(logging.INFO, "consensus_lab.serve")

    async def story() -> None:
        async with playing(tmp_path, 3) as ensemble:
            lacks = [
                f"election: cannot reach server {sid} at {LOOPBACK}:{ensemble.election[sid]}: Connection refused"
                for sid in (1, 2)
            ]
            lacks.append(
                "election: still no leader. Server 3 hears no other voter; nothing comes from servers 1, 2. "
                "A leader needs 2 of the voters 1, 2, 3"
            )
            await until(lambda: set(lacks) <= set(caplog.messages))
            await lead(ensemble)
            await until(lambda: "election: the leader is server 3, after " in caplog.text)
            assert [caplog.messages.count(sentence) for sentence in lacks] == [1, 1, 1]
            assert caplog.text.count("election: server 2 is reached again, after ") == 1

    asyncio.run(story())


def test_a_member_calls_again_although_its_next_vote_is_far_off(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    monkeypatch.setattr(role_log, "CALL_EVERY", 0.005)
    monkeypatch.setattr("consensus_lab.protocols.election.elector.SHORTEST_TIMEOUT", 10_000.0)

    async def story() -> None:
        async with playing(tmp_path, 3) as ensemble:
            await until(lambda: "cannot reach server 1" in caplog.text)
            reader, _ = await (await calls_at(ensemble, ensemble.election[1])).get()
            assert (await next_vote(reader)).vote.sid == 3

    asyncio.run(story())


def test_a_member_tells_of_one_that_never_calls_back(
    tmp_path: Path, caplog: pytest.LogCaptureFixture, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(role_log, "CALL_EVERY", 0.005)
    monkeypatch.setattr(election_port, "ANSWER_WITHIN", 0.0)

    async def story() -> None:
        async with playing(tmp_path, 1) as ensemble:
            await calls_at(ensemble, ensemble.election[3])
            sentence = f"server 3 at {LOOPBACK}:{ensemble.election[3]} takes calls, but does not call back"
            await until(lambda: sentence in caplog.text)
            assert "server 2 at" not in caplog.text.replace("cannot reach server 2 at", "")

    asyncio.run(story())


@pytest.mark.parametrize("ours", [1, 4])
def test_a_learner_says_whom_it_cannot_follow(tmp_path: Path, caplog: pytest.LogCaptureFixture, ours: int) -> None:
    caplog.set_level(logging.INFO, "consensus_lab.serve")

    async def story() -> None:
        (masters,) = free_ports(1)
        async with playing(tmp_path, ours, *[f"observerMasterPort={masters}"] * (ours == 4)) as ensemble:
            await ensemble.vote(3, 3)
            await ensemble.vote(2, 3)
            whom, port = ("the leader, server 3,", ensemble.quorum[3])
            if ours == 4:
                whom, port = "the observer master, server 2,", masters
            sentence = f"quorum: cannot reach {whom} at {LOOPBACK}:{port}: Connection refused"
            await until(lambda: sentence in caplog.messages)
            ensemble.quorum[3] = port
            await scripted.lead(await (await ensemble.learners(3)).get(), 1)
            await until(lambda: "quorum: this server is up to date with the " in caplog.text)
            assert caplog.messages.count(sentence) == 1

    asyncio.run(story())
