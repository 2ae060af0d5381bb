"""The client does not repeat for ever what cannot succeed."""

import asyncio
import ssl
from dataclasses import replace
from pathlib import Path

import pytest
from kazoo.handlers.threading import KazooTimeoutError

from consensus_lab.zookeeper.client import (
    AuthFailedError,
    ConnectionClosedError,
    ConnectionLoss,
    MarshallingError,
    SessionExpiredError,
    Watcher,
    again,
)
from consensus_lab.zookeeper.connect import (
    Client,
    KazooClient,
    NoServer,
    connect,
)
from tests.patience import PATIENCE
from tests.zookeeper.connect.stories import Stage
from tests.zookeeper.serve.apache import reserved_port
from tests.zookeeper.serve.serving import serving
from tests.zookeeper.serve.stores import make_store


@pytest.mark.parametrize(
    ("limit", "size", "losses"), [(0xFFFFF, 1 << 20, 3), pytest.param(4096, 5000, 10, marks=pytest.mark.long)]
)
def test_a_request_over_the_limit_ends_every_loop(tmp_path: Path, limit: int, size: int, losses: int) -> None:
    async def story(zk: Client) -> None:
        session = zk.client_id
        with pytest.raises(ConnectionLoss, match="jute.maxbuffer" if size > 0xFFFFF else "/big"):
            await zk.create("/big", bytes(size))
        with pytest.raises(MarshallingError, match=f"lost {losses} times over it; .* write less at once"):
            await again(zk.create, "/big", bytes(size))
        assert await zk.create("/big", bytes(size // 2)) == "/big"
        assert zk.client_id == session

    with serving(tmp_path, f"jute.maxbuffer={limit}", "forceSync=no") as server:
        Stage(server).play(story)


def test_a_request_of_a_size_that_has_worked_is_repeated_for_longer(stage: Stage) -> None:
    async def story(zk: Client) -> None:
        await zk.create("/big", bytes(5000))
        for _ in range(3):
            zk.cnxn.host.hang_up()
            with pytest.raises(ConnectionLoss):
                await zk.set("/big", bytes(5000))
            await zk.exists("/")

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("consensus_lab.zookeeper.connect.connection.TRIES_BELOW_DEFAULT", 2)
        stage.play(story)


@pytest.mark.long
def test_a_request_ends_its_loop_after_the_limit_was_lowered(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    async def story(zk: Client) -> None:
        await zk.create("/big", bytes(5000))
        zk.set_hosts(f"127.0.0.1:{lower.port}{zk.chroot}")
        await zk.restart()
        with pytest.raises(MarshallingError, match="lost 3 times over it"):
            await again(zk.set, "/big", bytes(5000))

    monkeypatch.setattr("consensus_lab.zookeeper.connect.connection.TRIES_IF_IT_HAS_WORKED", 3, raising=False)
    with serving(tmp_path / "a", "forceSync=no") as server, serving(tmp_path / "b", "jute.maxbuffer=4096") as lower:
        Stage(server).play(story)


def test_an_answer_over_the_limit_ends_every_loop(stage: Stage, monkeypatch: pytest.MonkeyPatch) -> None:
    async def story(zk: Client) -> None:
        await zk.create("/big", bytes(5000))
        with pytest.raises(MarshallingError, match=r"/big: the answer has \d+ bytes.* over more nodes"):
            await zk.retry(zk.get, "/big")
        assert await again(zk.exists, "/big")

    monkeypatch.setattr("consensus_lab.zookeeper.client.send_thread.LONGEST_ANSWER", 4096)
    stage.play(story)


def test_a_credential_over_the_limit_ends_the_session(stage: Stage) -> None:
    async def story(zk: Client) -> None:
        with pytest.raises(AuthFailedError, match=r"a credential has \d+ bytes.* lost 3 times.*jute.maxbuffer"):
            await zk.add_auth("digest", "alice:" + "x" * (1 << 20))
        await zk.restart()
        assert await zk.exists("/")

    stage.play(story)


@pytest.mark.long
@pytest.mark.parametrize("status", [b"", b"This ZooKeeper instance is not currently serving requests\n"])
def test_servers_that_hang_up_on_tls_are_given_up_unless_they_only_lack_a_quorum(
    stage: Stage, tmp_path: Path, status: bytes
) -> None:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    make_store(tmp_path)
    context.load_cert_chain(tmp_path / "certificate.pem", tmp_path / "key.pem")
    asked = asyncio.Semaphore(0)

    async def hang_up(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        if await reader.read(4) == b"srvr":
            writer.write(status)
            asked.release()
        writer.close()

    async def story(zk: Client) -> None:
        async with await asyncio.start_server(hang_up, "127.0.0.1", 0, ssl=context) as secure:
            zk.set_hosts(f"127.0.0.1:{secure.sockets[0].getsockname()[1]}{zk.chroot}")
            zk.options.context = ssl.create_default_context(cafile=tmp_path / "certificate.pem")
            zk.options.context.check_hostname = False
            zk.cnxn.session = replace(zk.cnxn.session, timeout=200)
            zk.cnxn.host.hang_up()
            if status:
                await asked.acquire()
                await asked.acquire()
                assert zk.state == "SUSPENDED"
            else:
                with pytest.raises(ConnectionClosedError, match="every server hangs up on TLS"):
                    await again(zk.exists, "/")

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("consensus_lab.zookeeper.connect.connection.MUTE_TIMEOUTS", 0, raising=False)
        patch.setattr("consensus_lab.zookeeper.connect.connection.STATUS_TIMEOUT", PATIENCE)
        stage.play(story)


def test_watches_are_set_again_in_parts_that_the_server_takes(tmp_path: Path) -> None:
    async def story(zk: Client) -> None:
        paths, created = [f"/{number}-{'x' * 1000}" for number in range(60)], Watcher()
        await asyncio.gather(*(zk.exists(path, watch=created) for path in paths))
        zk.cnxn.host.hang_up()
        await again(zk.exists, "/")
        await zk.create(paths[-1])
        assert (await created).path == paths[-1]

    with serving(tmp_path, "jute.maxbuffer=40000", "forceSync=no") as server:
        Stage(server).play(story)


def test_a_session_is_given_up_if_the_server_stays_behind(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    async def story(zk: Client) -> None:
        zk.cnxn.last_zxid += 1000  # as if the server had lost its data
        zk.cnxn.session = replace(zk.cnxn.session, timeout=200)
        zk.cnxn.host.hang_up()
        with pytest.raises(SessionExpiredError):
            await again(zk.exists, "/")
        await zk.restart()
        assert await zk.exists("/")

    with serving(tmp_path, "forceSync=no") as server:
        Stage(server).play(story)
    assert "but the client has seen" in caplog.text


def test_a_session_is_kept_while_no_server_serves(stage: Stage) -> None:
    """Without a quorum no session expires, however long that lasts."""

    async def story(zk: Client) -> None:
        asked, session = asyncio.Event(), zk.client_id
        await zk.exists("/")

        async def without_quorum(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            if await reader.read(4) == b"srvr":  # the client asks only after its timeout
                writer.write(b"This ZooKeeper instance is not currently serving requests\n")
                asked.set()
            writer.close()

        async with await asyncio.start_server(without_quorum, "127.0.0.1", 0) as idle:
            zk.set_hosts(f"127.0.0.1:{idle.sockets[0].getsockname()[1]}{zk.chroot}")
            zk.cnxn.session = replace(zk.cnxn.session, timeout=100)
            zk.cnxn.host.hang_up()
            await asked.wait()
            zk.set_hosts(stage.hosts)
            assert await again(zk.exists, "/")
        assert zk.client_id == session

    stage.play(story)


def test_connection_retry_limits_the_search_for_a_server(stage: Stage) -> None:
    few = {"max_tries": 2, "delay": 0}

    async def story(zk: Client) -> None:
        with reserved_port() as port:
            with pytest.raises(KazooTimeoutError):
                await connect(f"127.0.0.1:{port}", connection_retry=few, patience=2 * PATIENCE)
            zk.set_hosts(f"127.0.0.1:{port}{zk.chroot}")
            zk.cnxn.host.hang_up()
            with pytest.raises(ConnectionClosedError):
                await again(zk.exists, "/")

    stage.play(story, connection_retry=few)


def test_a_refused_login_is_not_tried_again(stage: Stage) -> None:
    async def story(zk: Client) -> None:
        refused = KazooClient(stage.hosts, auth_data=[("unknown", "alice:secret")])
        with pytest.raises(AuthFailedError, match="scheme"):
            await refused.start()
        with pytest.raises(AuthFailedError):
            await refused.retry(refused.exists, "/")

    stage.play(story)


@pytest.mark.long
def test_tls_works_with_kazoos_arguments_and_a_refusal_is_told_at_once(tmp_path: Path) -> None:
    store = make_store(tmp_path)
    files = {"certfile": str(tmp_path / "certificate.pem"), "keyfile": str(tmp_path / "key.pem")}

    async def story(port: int) -> None:
        async with asyncio.timeout(PATIENCE):
            async with connect(f"127.0.0.1:{port}", use_ssl=True, ca=str(store), check_hostname=True, **files) as zk:
                assert "x509" in [info.auth_scheme for info in await zk.who_am_i()]
                assert await zk.server_version() >= (3, 8)
            async with connect(f"127.0.0.1:{port}", use_ssl=True, verify_certs=False, **files) as zk:
                zk.options.context = ssl.create_default_context()  # as if the server had a new certificate
                zk.cnxn.session = replace(zk.cnxn.session, timeout=100)
                zk.cnxn.host.hang_up()
                with pytest.raises(ConnectionClosedError):
                    await again(zk.exists, "/")
            with pytest.raises(NoServer, match=r"does not trust .* give its authority as `ca`"):
                await connect(f"127.0.0.1:{port}", use_ssl=True, patience=2 * PATIENCE, **files)
            with pytest.raises(NoServer, match="TLS"):
                await connect(f"127.0.0.1:{port}", connection_retry={"max_tries": 1})
            with pytest.raises(NoServer, match="TLS"):
                await connect(f"127.0.0.1:{port}", use_ssl=True, ca=str(store), connection_retry={"max_tries": 1})

    stores = [f"ssl.keyStore.location={store}", f"ssl.trustStore.location={store}"]
    with reserved_port() as port, serving(tmp_path / "server", f"secureClientPort={port}", *stores):
        asyncio.run(story(port))
