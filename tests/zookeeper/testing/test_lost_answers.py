"""`lose_each_answer` names the request after which a test fails, and never claims more than it has tried."""

import asyncio
import itertools
import socket
import subprocess
import sys
import threading
import uuid
from concurrent.futures import ThreadPoolExecutor

import pytest
from kazoo.client import KazooClient

from consensus_lab.zookeeper.client import ConnectionLoss, NodeExistsError
from consensus_lab.zookeeper.client.api import again
from consensus_lab.zookeeper.connect import connect
from consensus_lab.zookeeper.testing import server
from consensus_lab.zookeeper.testing.answers_report import LostAnswerError, NotTriedWarning
from tests.zookeeper.testing import fresh

pytestmark = pytest.mark.long


@pytest.fixture(scope="module")
def zookeeper():
    with server() as running:
        yield running


def failure(zookeeper, test, **options):
    with pytest.raises(LostAnswerError) as raised:
        zookeeper.lose_each_answer(test, **options)
    return raised.value


def outcomes(error):
    return {case.number: case.outcome() for case in error.tried.failures}


def kazoo(hosts):
    client = KazooClient(hosts)
    client.start()
    return client


async def reads(hosts):
    async with connect(hosts) as zk:
        for path in "/a", "/b", "/a":
            await again(zk.exists, path)


async def orders_twice(hosts):
    async with connect(hosts) as zk:
        await zk.create("/orders")
        await again(lambda: zk.create("/orders/o-", b"\xff" * 1000, sequence=True))
        assert len(await again(zk.get_children, "/orders")) == 1


def test_kazoos_counter_counts_twice_and_its_clients_are_stopped(zookeeper, caplog):
    clients = []

    def count(hosts):
        clients.append(kazoo(hosts))
        counter = clients[-1].Counter("/n")
        counter += 1
        with zookeeper.undisturbed():
            assert counter.value == 1

    error = failure(zookeeper, count)
    assert outcomes(error) == {5: "wrong result"}
    assert "AGAIN client 1 asks to write '2' to /n if it has version 1" in str(error)
    assert [client.state for client in clients] == ["LOST"] * 7  # five losses, between two runs without one
    assert "Connection dropped" not in caplog.text


def test_kazoos_lock_passes_with_sync_although_its_node_has_a_random_name(zookeeper):
    def lock(hosts):
        client = fresh.SyncingClient(hosts)
        client.start()
        with client.Lock("/lock"):
            pass
        with zookeeper.undisturbed():
            assert client.get_children("/lock") == []
        client.stop()
        client.close()

    tried = zookeeper.lose_each_answer(lock)
    assert [case.request.type for case in tried.cases] == [request.type for request in tried.requests]
    assert str(tried.cases[-1].request) == "client 1 closes its session"


def test_a_request_from_another_thread_has_its_own_line_and_checking_clients_are_stopped(zookeeper, caplog):
    checkers = []

    def work(client):
        change = client.transaction()
        change.create("/done")
        change.commit()

    def test(hosts):
        checkers.append(kazoo(zookeeper.hosts))
        with ThreadPoolExecutor() as pool:
            pool.submit(work, kazoo(hosts)).result()

    lost = str(failure(zookeeper, test)).split("\n\n")[1].splitlines()
    assert lost[1].startswith("    client 1 in one transaction asks to create")
    assert lost[2].endswith(": change.commit()")
    assert [client.state for client in checkers] == ["LOST"] * 3
    assert "Session has expired" not in caplog.text


def test_a_request_from_another_task_is_not_blamed_on_the_line_that_waits_for_it(zookeeper):
    async def work(zk):
        await again(zk.exists, "/a")

    async def test(hosts):
        async with connect(hosts) as zk:
            await asyncio.wait([asyncio.create_task(work(zk))])

    where = zookeeper.lose_each_answer(test, only=1).cases[0].request.where
    assert where is None or where.name == "work"  # None if the task was still running when its answer came


def test_a_client_from_before_the_call_is_told_who_has_ended_its_session(zookeeper):
    with fresh.kazoo(zookeeper.hosts) as older:
        with pytest.raises(AssertionError, match="lose_each_answer has ended the sessions that were open"):
            zookeeper.lose_each_answer(lambda hosts: False)
        assert older.retry(older.exists, "/"), "it is not stopped"


def test_the_same_request_is_tried_each_time_it_is_made_also_from_a_running_loop(zookeeper):
    async def main():
        return zookeeper.lose_each_answer(reads)

    tried = asyncio.run(main())
    assert [case.log.index(case.request) for case in tried.cases] == [0, 1, 2, 3]
    assert str(tried) == "Requests: 4. Tried: 4. Failed: 0."


def test_a_wrong_result_is_shown_before_a_connection_loss_and_without_our_frames(zookeeper):
    error = failure(zookeeper, orders_twice)
    assert outcomes(error) == {1: "ConnectionLoss", 2: "wrong result"}
    assert str(error).startswith("the test fails after request 2\n")
    assert 'await again(lambda: zk.create("/orders/o-"' in str(error)
    assert "allow=ConnectionLoss" in str(error)
    assert "consensus_lab/zookeeper" not in str(error)


def test_an_allowed_error_is_no_failure_but_is_told(zookeeper):
    tried = zookeeper.lose_each_answer(orders_twice, allow=ConnectionLoss, only=[1, 3])
    assert str(tried) == "Requests: 4. Tried: 2. Failed: 0.\nEnded early with an allowed error: 1."


def test_a_pass_in_which_every_run_ended_early_is_a_warning(zookeeper):
    async def test(hosts):
        async with connect(hosts) as zk:  # the run that loses the answer to the close comes after all checks
            assert await zk.create("/a")

    with pytest.warns(NotTriedWarning, match="No check has run after a lost answer"):
        zookeeper.lose_each_answer(test, allow=ConnectionLoss)


@pytest.mark.parametrize("kind", ["thread", "task"])
def test_what_the_program_asks_while_the_test_is_undisturbed_is_a_warning(zookeeper, kind):
    def thread(hosts):
        client, read = kazoo(hosts), threading.Event()
        client.retry(client.exists, "/a", lambda event: client.get("/a") and read.set())
        with zookeeper.undisturbed():
            client.ensure_path("/b/c/d/e")  # kazoo's own thread sends most of these requests
            client.create("/a")
            read.wait()

    async def task(hosts):
        async def work():
            await zk.get("/a")

        async with connect(hosts) as zk:
            await again(zk.exists, "/a")
            with zookeeper.undisturbed():
                await asyncio.gather(zk.create("/a"))
                await asyncio.create_task(work())

    with pytest.warns(NotTriedWarning, match=r'(?s)under undisturbed.*get\("/a"\).*zookeeper.hosts') as warned:
        zookeeper.lose_each_answer({"thread": thread, "task": task}[kind], only=1)
    assert len(str(warned[0].message).splitlines()) == 4, "one line is named"


def test_one_case_alone_comes_with_the_whole_traceback(zookeeper):
    error = failure(zookeeper, orders_twice, only=2)
    assert error.__cause__ is error.tried.cases[0].error is not None


def test_requests_are_known_again_in_another_order_and_with_random_names(zookeeper):
    turns = itertools.cycle([1, -1])

    async def test(hosts):
        async with connect(hosts) as zk:
            for path in ["/a", "/b"][:: next(turns)]:
                await again(zk.exists, path)
            for _ in range(2):
                await again(zk.exists, f"/{uuid.uuid4()}")

    cases = zookeeper.lose_each_answer(test).cases
    assert [case.request.paths for case in cases[:2]] == [("/a",), ("/b",)]
    assert [case.log.index(case.request) for case in cases[2:]] == [2, 3, 4]


def test_a_request_that_does_not_come_again_is_not_counted_as_tried(zookeeper):
    def once_more_at_first():
        runs = itertools.count()

        async def test(hosts):
            async with connect(hosts) as zk:
                if next(runs) == 0:
                    await zk.create("/first")

        return test

    with pytest.warns(NotTriedWarning, match="1  client 1 asks to create the node /first"):
        tried = zookeeper.lose_each_answer(once_more_at_first())
    assert ([case.number for case in tried.cases], tried.missed) == ([2], [1])
    assert "nothing was tested" in str(failure(zookeeper, once_more_at_first(), only=1))


def test_a_failure_without_a_fault_is_raised_as_it_is(zookeeper):
    async def test(hosts):
        async with connect(hosts) as zk:
            await zk.create("/zookeeper")

    with pytest.raises(NodeExistsError, match="fails without any fault"):
        zookeeper.lose_each_answer(test)
    with pytest.raises(pytest.skip.Exception):
        zookeeper.lose_each_answer(lambda hosts: pytest.skip())
    with pytest.raises(AssertionError, match="returned False"):
        zookeeper.lose_each_answer(lambda hosts: False)


def test_no_request_is_blamed_for_what_a_test_keeps_from_run_to_run(zookeeper):
    seen = []

    async def test(hosts):
        await reads(hosts)
        seen.append(hosts)
        assert len(seen) == 1

    with pytest.raises(AssertionError, match="keep something from run to run") as raised:
        zookeeper.lose_each_answer(test, only=1)
    assert not isinstance(raised.value, LostAnswerError)


def test_a_test_without_requests_never_passes(zookeeper):
    async def only_connects(hosts):
        async with connect(hosts):
            pass

    for test in (lambda hosts: None), (lambda hosts: reads(zookeeper.hosts)), only_connects:
        assert "made no request" in str(failure(zookeeper, test))


@pytest.mark.parametrize("kind", ["coroutine", "thread"])
def test_a_hang_names_its_request_and_its_line(zookeeper, monkeypatch, kind):
    waits, ended = threading.Event(), threading.Event()
    join = threading.Thread.join

    def join_until_it_hangs(thread, timeout=None):  # the time limit passes as soon as the test waits
        while timeout == 77 and thread.is_alive() and not waits.is_set():
            join(thread, 0.005)
        return None if timeout == 77 else join(thread, timeout and 0.01)

    async def test(hosts):
        async with connect(hosts) as zk:
            try:
                await zk.create("/a")
            except ConnectionLoss:
                await (waits.set() or (asyncio.Event().wait() if kind == "coroutine" else asyncio.sleep(ended.wait())))

    monkeypatch.setattr(threading.Thread, "join", join_until_it_hangs)
    before = set(threading.enumerate())
    text = str(failure(zookeeper, test, time_limit=77))
    ended.set()
    for thread in set(threading.enumerate()) - before:
        if thread.name == "zookeeper test":
            join(thread)
    assert text.startswith("the test hangs after request 1\n")
    assert "await (waits.set()" in text.partition("still waited")[2]
    assert "could disturb them: 1 more" in text


def test_of_requests_that_are_sent_together_only_one_loses_its_answer(zookeeper):
    async def test(hosts):
        async with connect(hosts) as zk:
            results = await asyncio.gather(*(zk.create(path) for path in ("/a", "/b", "/c")), return_exceptions=True)
            with zookeeper.undisturbed():
                seen.append((results[0], sorted(await again(zk.get_children, "/"))))

    seen = []
    zookeeper.lose_each_answer(test, only=2)
    assert seen[-1] == ("/a", ["a", "b", "zookeeper"])


def test_a_program_that_fails_is_a_failure_with_its_output(zookeeper):
    program = (
        "import socket, struct, sys\n"
        "link = socket.create_connection(('127.0.0.1', int(sys.argv[1].split(':')[1]))).makefile('rwb', 0)\n"
        "for frame in struct.pack('>iqiqi17x', 0, 0, 120000, 0, 16), struct.pack('>iii2s?', 1, 3, 2, b'/a', False):\n"
        "    link.write(struct.pack('>i', len(frame)) + frame)\n"
        "    link.read(999) or sys.exit('no answer')\n"
    )
    command = [sys.executable, "-Sc", program]
    error = failure(zookeeper, lambda hosts: subprocess.run([*command, hosts], capture_output=True))
    assert outcomes(error) == {1: "CalledProcessError"}
    assert "\n    no answer\n" in str(error)


def test_four_letter_words_and_large_nodes_pass_the_relay(zookeeper):
    async def test(hosts):
        host, port = hosts.split(":")
        with socket.create_connection((host, int(port))) as link:
            link.sendall(b"ruok")
            assert link.recv(9) == b"imok"
        async with connect(hosts) as zk:
            with zookeeper.undisturbed():
                await zk.create("/large", b"\xff" * 900_000)
            assert len((await again(zk.get, "/large"))[0]) == 900_000

    assert zookeeper.lose_each_answer(test, only=1).cases[0].request.result() == "'<900000 bytes>', version 0"


def test_a_refused_transaction_is_told_by_its_error(zookeeper):
    async def test(hosts):
        async with connect(hosts) as zk:
            await again(lambda: zk.transaction().create("/a").delete("/b").commit())

    assert zookeeper.lose_each_answer(test, only=1).cases[0].request.result() == "NoNodeError"


def test_the_report_is_in_the_users_language(zookeeper, monkeypatch):
    monkeypatch.setenv("CONSENSUS_LAB_LANG", "zh")
    assert "第 2 个请求" in str(failure(zookeeper, orders_twice, only=2))


@pytest.mark.parametrize(
    ("options", "words"),
    [
        ({"max_requests": 3}, "Pass max_requests=4"),
        ({"only": 5}, "the numbers 1 to 4"),
        ({"only": []}, "the numbers 1 to 4"),
        ({"allow": "ConnectionLoss"}, "such as allow=ConnectionLoss"),
        ({"allow": Exception}, "would let a failed assertion pass"),
        ({"time_limit": None}, "such as time_limit=60"),
    ],
)
def test_a_wrong_argument_is_told_what_to_write(zookeeper, options, words):
    with pytest.raises((LostAnswerError, TypeError, ValueError), match=words):
        zookeeper.lose_each_answer(reads, **options)
