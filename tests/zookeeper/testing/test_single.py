"""One server for a test: it begins as new whatever the last test did, and takes settings and faults as plain calls."""

import asyncio
import multiprocessing
import re
import socket
import threading
from functools import partialmethod
from unittest import mock

import pytest
from kazoo.client import KazooClient, KazooState
from kazoo.exceptions import ConnectionLoss
from kazoo.handlers.threading import SequentialThreadingHandler
from kazoo.retry import KazooRetry

from consensus_lab.net.ports import Ports
from consensus_lab.zookeeper.client import CreateMode
from consensus_lab.zookeeper.connect import connect
from consensus_lab.zookeeper.serve.configuration.properties import parse_properties
from consensus_lab.zookeeper.serve.faults import control
from consensus_lab.zookeeper.serve.layout import line_of
from consensus_lab.zookeeper.serve.monitoring.four_letter import WORDS
from consensus_lab.zookeeper.testing import FaultError, ensemble, server
from consensus_lab.zookeeper.testing.processes import settings_of
from tests.patience import PATIENCE
from tests.zookeeper.serve.wire import four_letters
from tests.zookeeper.testing.fresh import assert_as_new, kazoo, make_a_mess, reset_the_mess

pytestmark = pytest.mark.long


def once_in(state, client):
    """An event that is set when a kazoo client reaches this state."""
    reached = threading.Event()
    client.add_listener(lambda now: reached.set() if now == state else None)
    return reached


@pytest.mark.parametrize("last", ["heal", "pause", "kill"])
def test_a_reset_undoes_all_and_leaves_a_running_client_behind(zookeeper, last):
    with kazoo(zookeeper.hosts) as never_stopped:
        old_port = zookeeper.port
        make_a_mess(zookeeper, never_stopped)
        getattr(zookeeper, last)()
        reset_the_mess(zookeeper)
        assert_as_new(zookeeper)
        with pytest.raises(ConnectionRefusedError):
            four_letters(old_port, "ruok")
        with socket.socket() as other_worker, pytest.raises(OSError, match="in use"):
            other_worker.bind(("127.0.0.1", old_port))


@pytest.mark.parametrize("last", ["heal", "kill"])
def test_after_a_reset_on_the_same_port_a_client_learns_that_its_session_is_over(zookeeper, last):
    hosts = zookeeper.hosts
    with kazoo(hosts) as client:
        client.create("/before")
        lost = once_in(KazooState.LOST, client)
        getattr(zookeeper, last)()
        zookeeper.reset()
        assert zookeeper.hosts == hosts
        assert lost.wait(PATIENCE)
        assert client.retry(client.get_children, "/") == ["zookeeper"]


def test_a_restart_keeps_the_port_the_tree_and_the_sessions(zookeeper):
    with kazoo(zookeeper.hosts) as client:
        _, before = client.create("/mine", b"data", ephemeral=True, include_data=True)
        zookeeper.kill()
        with pytest.raises(FaultError, match="cannot be listed, because the server is down: restart it"):
            _ = zookeeper.sessions
        with pytest.raises(ConnectionRefusedError):
            four_letters(zookeeper.port, "ruok")
        zookeeper.restart(1)
        assert zookeeper.advance_time(10 * PATIENCE).sessions == [], "its client is waited for"
        assert client.retry(client.get, "/mine") == (b"data", before)
        assert client.client_id[0] == before.ephemeralOwner
        assert client.set("/mine", b"later").mzxid > before.mzxid


@pytest.mark.parametrize("given", ["client", "client_id", "id", "item of sessions", "path"])
def test_a_session_is_named_as_people_have_it(zookeeper, given):
    with kazoo(zookeeper.hosts) as client, kazoo(zookeeper.hosts) as other:
        client.create("/mine", ephemeral=True)
        id = client.client_id[0]
        names = {"client": client, "client_id": client.client_id, "id": id, "path": "/mine"}
        zookeeper.expire_session(names.get(given, zookeeper.sessions[0]))
        assert other.exists("/mine") is None
        assert re.search(rf"^[\d:.]{{12}} FAULT expire_session\(.*({id:#x}|/mine)", zookeeper.log, re.M)


def test_one_fault_after_another_does_not_depend_on_what_the_client_has_noticed(zookeeper):
    with kazoo(zookeeper.hosts) as client:
        first = client.client_id[0]
        assert [zookeeper.drop_connections(client) for _ in range(3)] == [1, 1, 1]
        client.retry(client.exists, "/")
        away = once_in(KazooState.SUSPENDED, client)
        zookeeper.cut_off(client)
        assert away.wait(PATIENCE)
        zookeeper.expire_session(client)
        assert zookeeper.sessions == []
        zookeeper.heal(client)
        zookeeper.expire_session(client)  # the one that it is about to open
        assert zookeeper.drop_connections(client) == 1
        assert len(set(re.findall(r"expire_session\((\w+)", zookeeper.log)) - {hex(first)}) == 1


def test_our_client_is_known_also_while_it_is_not_connected(zookeeper):
    async def program():
        async with connect(zookeeper.hosts) as zk:
            zookeeper.cut_off(zk)
            while zk.connected:  # noqa: ASYNC110 - it reads the end of its connection in a few turns
                await asyncio.sleep(0)
            zookeeper.expire_session(zk)
            assert zookeeper.sessions == []
            zookeeper.heal()

    asyncio.run(program())


def test_a_paused_server_gives_no_false_answer_and_does_drop_its_clients(zookeeper):
    with kazoo(zookeeper.hosts) as client:
        away = once_in(KazooState.SUSPENDED, client)
        zookeeper.pause()
        for call in (
            lambda: zookeeper.sessions,
            lambda: zookeeper.advance_time(600),
            lambda: zookeeper.expire_session(client),
        ):
            with pytest.raises(FaultError, match="because the server is paused: resume it first"):
                call()
        assert zookeeper.drop_connections(client) == 1
        assert away.wait(PATIENCE / 2)  # after 2/3 of its timeout it would leave by itself
        zookeeper.resume()
        assert len(zookeeper.sessions) == 1


def test_a_fault_that_hits_nothing_is_an_error(zookeeper):
    with pytest.raises(FaultError, match="no connection was dropped, because no client is connected"):
        zookeeper.drop_connections()
    with pytest.raises(FaultError, match="1 is a server, and not a session"):
        zookeeper.cut_off(1)
    with kazoo(f"{zookeeper.hosts}/zookeeper") as client:
        zookeeper.lose_next_answer("/job-", "create")
        client.create("/job-", sequence=True)
    with pytest.raises(
        FaultError, match=r"(?s)'/job-', 'create'\) has lost no answer.*create /zookeeper/job-\n.*chroot"
    ):
        zookeeper.reset()


def test_a_call_that_can_do_nothing_says_what_to_write(zookeeper):
    with pytest.raises(FaultError, match="server 1 is not paused: nothing to resume"):
        zookeeper.resume()
    with pytest.raises(FaultError, match="operation='create'"):
        zookeeper.lose_next_answer("create")
    with pytest.raises(AttributeError, match="use the fixture zookeeper_ensemble"):
        _ = zookeeper.leader
    with pytest.raises(AttributeError, match=r"give it \.hosts"):
        KazooClient(zookeeper)
    zookeeper.pause()
    with pytest.raises(FaultError, match=r"nothing to heal.*server 1 is paused"):
        zookeeper.heal()
    zookeeper.cut_off()
    with pytest.raises(FaultError, match="already cut off"):
        zookeeper.cut_off()


def test_a_loss_without_a_path_that_hits_a_watch_is_an_error(zookeeper):
    with kazoo(zookeeper.hosts) as client:
        for path, watch in ("/aimed", print), (None, None), (None, print):
            zookeeper.lose_next_answer(path)
            client.retry(client.exists, path or "/config", watch)
    with pytest.raises(FaultError, match=r"^[^\n]* to exists /config, which sets a watch[^\n]*\n[^\n]*path[^\n]*$"):
        zookeeper.reset()


@pytest.mark.parametrize("away", [0, 60])
def test_a_client_that_was_kept_away_for_long_gets_longer_to_come_back(zookeeper, monkeypatch, away):
    """Its pause between two attempts has grown meanwhile. Here it lasts until the fault has looked for it twice."""
    clock, may_return = [0], threading.Event()

    def pause(seconds):
        may_return.wait(PATIENCE)

    def poll(seconds, real=control.poll):
        for number, _ in enumerate(real(seconds)):
            yield may_return.set() if number else None

    monkeypatch.setattr(KazooRetry, "__init__", partialmethod(KazooRetry.__init__, sleep_func=pause))
    monkeypatch.setattr(SequentialThreadingHandler, "sleep_func", staticmethod(pause))
    with kazoo(zookeeper.hosts) as client:
        id = client.client_id[0]
        monkeypatch.setattr(control, "monotonic", lambda: clock[0])
        zookeeper.cut_off(client)
        clock[0] += away
        zookeeper.heal()
        monkeypatch.setattr(control, "RETURN_WITHIN", 0)
        monkeypatch.setattr(control, "poll", poll)
        expired = zookeeper.advance_time(10 * PATIENCE).sessions
        may_return.set()
    assert expired == ([] if away else [id])
    assert (f"waited in vain for the client of session {id:#x}" in zookeeper.log) == (not away)


def test_an_answer_is_lost_and_its_request_is_done(zookeeper):
    with kazoo(zookeeper.hosts) as client:
        zookeeper.lose_next_answer("/job", "create")
        client.create("/other")
        with pytest.raises(ConnectionLoss):
            client.create("/job")
        assert client.retry(client.exists, "/job")
        assert [(lost.operation, lost.path) for lost in zookeeper.lost_answers] == [("create", "/job")]
        assert "FAULT has lost the answer to create /job" in zookeeper.log


def test_faults_work_inside_an_event_loop_and_time_ends_containers_and_ttl_nodes(zookeeper):
    async def program():
        async with connect(zookeeper.hosts, timeout=PATIENCE) as zk:
            await zk.create_node("/for-an-hour", b"", None, CreateMode.PERSISTENT_WITH_TTL, ttl=3_600_000)
            await zk.create_node("/box", b"", None, CreateMode.CONTAINER)
            await zk.delete(await zk.create("/box/thing"))
            zookeeper.advance_time(3000)
            assert sorted(await zk.get_children("/")) == ["for-an-hour", "zookeeper"]
            assert zookeeper.advance_time(601).nodes == ["/for-an-hour"]
            zookeeper.expire_session(zk)
            assert zookeeper.sessions == []

    asyncio.run(program())


def test_every_four_letter_word_is_answered(zookeeper):
    for word in set(WORDS) - {"stmk"}:
        assert "whitelist" not in four_letters(zookeeper.port, word)
    assert four_letters(zookeeper.port, "ruok") == "imok"
    with kazoo(zookeeper.hosts) as client:
        assert client.server_version()[:2] == (3, 9)


def test_mocks_of_time_reach_neither_the_server_nor_its_faults(zookeeper):
    zookeeper.pause()
    with mock.patch("time.time"), mock.patch("time.monotonic"), mock.patch("time.sleep") as sleep:
        zookeeper.resume()
        zookeeper.advance_time(5)
        zookeeper.reset()
    sleep.assert_not_called()
    assert_as_new(zookeeper)


@pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning")
def test_a_forked_process_uses_the_server_and_cannot_end_it(zookeeper):
    def work():
        with kazoo(zookeeper.hosts) as client:
            client.create("/from-the-fork")
        with pytest.raises(RuntimeError, match="only the process that has started"):
            zookeeper.drop_connections()
        zookeeper.close()

    forked = multiprocessing.get_context("fork").Process(target=work)
    forked.start()
    forked.join()
    assert forked.exitcode == 0
    with kazoo(zookeeper.hosts) as client:
        assert client.exists("/from-the-fork")
        assert zookeeper.drop_connections() == 1


class TestSettings:
    pytestmark = pytest.mark.zookeeper({"zookeeper.skipACL": True}, tickTime=50, maxSessionTimeout=9000)

    @pytest.mark.zookeeper(maxSessionTimeout=200_000)
    def test_markers_add_up_and_the_nearest_wins(self, zookeeper):
        told = four_letters(zookeeper.port, "conf")
        assert "tickTime=50\n" in told
        assert "maxSessionTimeout=200000\n" in told
        with kazoo(zookeeper.hosts) as client:
            client.create("/locked", acl=client.get_acls("/zookeeper/config")[0])
            client.set("/locked", b"no right is needed")

    def test_a_short_tick_does_not_shorten_the_patience_of_servers(self):
        assert settings_of(None, {"tickTime": 10})["syncLimit"] == "2000"
        assert settings_of(None, {"tickTime": 10, "syncLimit": 5})["syncLimit"] == "5"


def test_the_next_test_has_the_usual_settings_again(zookeeper):
    zookeeper.begin_again({"tickTime": 50})
    zookeeper.begin_again({})
    assert "tickTime=200\n" in four_letters(zookeeper.port, "conf")


@pytest.mark.parametrize(
    ("start", "sentence"),
    [
        (lambda: server(ticktime=5), "ticktime is not a key of zoo.cfg; did you mean tickTime?"),
        (lambda: server(snapCount="many"), "cannot use these settings: snapCount is 'many'; allowed: "),
        (lambda: server(clientPort=2181), "clientPort cannot be set"),
        (lambda: server("tickTime=5"), "by name or in a dict"),
        (lambda: ensemble(size=1), "for a single server, use server()"),
    ],
    ids=["unknown key", "wrong value", "reserved key", "a line of text", "ensemble of one"],
)
def test_wrong_settings_get_a_sentence_and_leave_nothing(start, sentence, tmp_path, monkeypatch):
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    with pytest.raises((ValueError, TypeError)) as raised:
        start()
    assert sentence in str(raised.value)
    assert list(tmp_path.iterdir()) == []


def test_a_size_in_the_wrong_place_is_told_where_it_belongs():
    for start in (lambda: server(size=5)), (lambda: ensemble(5)):
        with pytest.raises((ValueError, TypeError), match=r"ensemble\(size=5\)"):
            start()


def test_a_refused_fault_is_not_in_the_log(zookeeper):
    with pytest.raises(FaultError, match="there is no session 0x7"):
        zookeeper.expire_session(7)
    assert "FAULT" not in zookeeper.log


def test_a_start_that_finds_its_port_taken_chooses_another(monkeypatch):
    reserve, thieves = Ports.reserve, []

    def stolen_once(ports):
        port = reserve(ports)
        if not thieves:
            thieves.append(socket.create_server(("127.0.0.1", port)))
        return port

    monkeypatch.setattr(Ports, "reserve", stolen_once)
    with server() as zookeeper, thieves[0] as thief:
        assert zookeeper.port != thief.getsockname()[1]
        assert four_letters(zookeeper.port, "ruok") == "imok"
        zookeeper.lose_next_answer()
        with pytest.raises(FaultError, match="has lost no answer"):
            zookeeper.close()
    with pytest.raises(RuntimeError, match="has ended: use it inside its with statement"):
        zookeeper.reset()


@pytest.mark.parametrize("folder", [r"C:\Users\张三\new\tmp", "/tmp/é 😀"])
def test_any_folder_can_stand_in_zoo_cfg(folder):
    (read,) = parse_properties(line_of("dataDir", folder).encode().decode("latin-1"), "zoo.cfg")
    assert read.value == folder
