"""A report names the cause, and its advice works: each test makes a mistake, reads the advice, and follows it."""

import asyncio
import pkgutil
import re
import unittest
from contextlib import contextmanager, nullcontext, suppress

import pytest

from consensus_lab.zookeeper.client import ConnectionLoss, NodeExistsError, NoNodeError, again
from consensus_lab.zookeeper.connect import connect
from consensus_lab.zookeeper.testing import FaultError, LostAnswerError, NotTriedWarning, ensemble, server
from tests.zookeeper.testing.fresh import kazoo

pytestmark = pytest.mark.long


class StoreError(Exception):
    """A library's own error."""


@contextmanager
def told(words, kind=(FaultError, LostAnswerError)):
    with pytest.raises(kind, match=re.escape(words)) as raised:
        yield raised


def program(body):
    async def test(hosts):
        async with connect(hosts) as zk:
            await body(zk)

    return test


reads = program(lambda zk: again(zk.exists, "/a"))


def wraps(make, *, is_cause):
    """A program that raises another error in place of the ConnectionLoss of its first request."""

    async def body(zk):
        try:
            await zk.create("/a")
        except ConnectionLoss as error:
            raise make(error) from (error if is_cause else None)
        await again(zk.exists, "/a")

    return program(body)


# -- the reports of lose_each_answer -----------------------------------------------------------------------------------


@pytest.mark.parametrize(("is_cause", "allow"), [(True, ConnectionLoss), (False, StoreError)])
def test_a_wrapped_connection_loss_is_named_and_can_be_allowed(zookeeper, is_cause, allow):
    test = wraps(StoreError, is_cause=is_cause)
    with told(f"pass allow={allow.__name__}") as raised:
        zookeeper.lose_each_answer(test, only=1)
    assert re.search(r"StoreError was raised .* ConnectionLoss", str(raised.value))
    assert [case.allowed for case in zookeeper.lose_each_answer(test, allow=allow, only=[1, 2]).cases] == [True, False]


@pytest.mark.parametrize(
    ("make", "is_cause"),
    [
        (AssertionError, True),
        (lambda error: pytest.fail.Exception("wrong"), True),
        (lambda error: ExceptionGroup("tasks", [error, AssertionError()]), False),
        (NodeExistsError, False),
        (Exception, False),
    ],
)
def test_a_bug_that_follows_a_connection_loss_is_not_allowed_with_it(zookeeper, make, is_cause):
    with told("the test fails after request 1") as raised:
        zookeeper.lose_each_answer(wraps(make, is_cause=is_cause), allow=ConnectionLoss, only=1)
    assert "allow=" not in str(raised.value)


def test_the_connection_loss_of_another_client_is_named_with_its_module(zookeeper):
    def test(hosts):
        with kazoo(hosts) as client:
            client.create("/a")
            client.retry(client.exists, "/a")

    with told("`from kazoo.exceptions import ConnectionLoss`"):
        zookeeper.lose_each_answer(test, allow=ConnectionLoss, only=1)
    zookeeper.lose_each_answer(test, allow=pkgutil.resolve_name("kazoo.exceptions:ConnectionLoss"))


def test_a_request_of_the_test_is_spared_or_its_error_caught(zookeeper):
    def creates(block, *, checks=True):
        async def body(zk):
            with block():
                await zk.create("/a")
            assert not checks or await again(zk.exists, "/a")

        return program(body)

    with told("put it under `with zookeeper.undisturbed():`"):
        zookeeper.lose_each_answer(creates(nullcontext), only=1)
    with told("Move the program's requests out of that block"):
        zookeeper.lose_each_answer(creates(zookeeper.undisturbed, checks=False))
    zookeeper.lose_each_answer(creates(zookeeper.undisturbed), only=1)
    with pytest.warns(NotTriedWarning, match="Catch the error in the test, and then check"):
        zookeeper.lose_each_answer(creates(nullcontext), allow=ConnectionLoss, only=1)


def test_a_check_of_the_test_is_spared_a_stale_read(zookeeper):
    def checks(around):
        async def body(zk):
            with suppress(ConnectionLoss):
                await zk.create("/a")
            with around():
                assert await again(zk.exists, "/a")

        return program(body)

    with told("put it under `with zookeeper.undisturbed():`"):
        zookeeper.lose_each_answer(checks(nullcontext), only=1)
    zookeeper.lose_each_answer(checks(zookeeper.undisturbed), only=1)


def test_one_case_fails_alone_as_it_did_among_all(zookeeper):
    for only in None, 1:
        with told("lose_each_answer(..., only=1)"):
            zookeeper.lose_each_answer(program(lambda zk: zk.create("/a")), only=only)


def test_nodes_and_clients_are_made_inside_the_test(zookeeper):
    needs_config = program(lambda zk: again(zk.get, "/config"))

    def prepares(hosts):
        with kazoo(zookeeper.hosts) as own:
            own.create("/config")
        return needs_config(hosts)

    with told("without any fault", NoNodeError) as raised:
        zookeeper.lose_each_answer(needs_config)
    assert "emptied" not in raised.value.__notes__[0]
    with kazoo(zookeeper.hosts) as admin:
        admin.create("/config")
        with told("has emptied the tree, which had /config: create nodes inside the test", NoNodeError) as raised:
            zookeeper.lose_each_answer(needs_config)
    assert "make clients inside the test" in raised.value.__notes__[0]
    zookeeper.lose_each_answer(prepares, only=1)


def test_a_client_of_its_own_lets_the_programs_task_be_tried(zookeeper):
    async def work(zk):
        await again(zk.get, "/a")

    async def spares_all(zk):
        with zookeeper.undisturbed():
            await zk.create("/a")
            await asyncio.create_task(work(zk))

    async def has_its_own(zk):
        async with connect(zookeeper.hosts) as own:
            await own.create("/a")
            await asyncio.create_task(work(zk))

    with told("a client of its own on `zookeeper.hosts`"):
        zookeeper.lose_each_answer(program(spares_all))
    zookeeper.lose_each_answer(program(has_its_own), only=1)


def test_the_arguments_that_are_advised_are_taken(zookeeper):
    each = zookeeper.lose_each_answer
    for advice, test, options in (
        ("Pass max_requests=2, or try a part, such as only=range(1, 51)", reads, {"max_requests": 1}),
        ("Connect to the `hosts` that the test is given", lambda hosts: reads(zookeeper.hosts), {}),
        ("call it outside the test", lambda hosts: each(reads), {}),
        ("pass the function itself", None, {}),
        ("allow=ConnectionLoss", reads, {"allow": Exception}),
        ("time_limit=60", reads, {"time_limit": 0}),
        ("the numbers 1 to 2", reads, {"only": range(3, 51)}),
        ("the numbers 1 to 2", reads, {"only": range(51)}),
    ):
        with told(advice, Exception):
            each(test, **options)
    assert len(each(reads, max_requests=2, allow=ConnectionLoss, time_limit=60).cases) == 2
    assert len(each(reads, max_requests=1, only=range(1, 51)).cases) == 2


@pytest.mark.parametrize("kind", [pytest.skip.Exception, pytest.xfail.Exception, unittest.SkipTest])
def test_a_skip_is_not_called_a_failure(zookeeper, kind):
    def test(hosts):
        raise kind("not here")

    with pytest.raises(kind) as raised:
        zookeeper.lose_each_answer(test)
    assert not hasattr(raised.value, "__notes__")


# -- refused faults ----------------------------------------------------------------------------------------------------


def test_a_loss_is_aimed_as_advised(zookeeper):
    def lose(*aim, **named):
        with kazoo(f"{zookeeper.hosts}/zookeeper") as client:
            zookeeper.lose_next_answer(*aim, **named)
            client.retry(client.exists, "/config", lambda event: None)
            client.retry(client.create, "/job-", sequence=True)
        zookeeper.reset()

    for advice, aim in (
        ("Give the path", ()),
        ("with the client's chroot", ["/job-"]),
        ("operation='create'", ["create"]),
    ):
        with told(advice):
            lose(*aim)
    lose("/zookeeper/job-")
    lose(operation="create")


def test_a_connection_is_dropped_once_its_client_can_have_one(zookeeper):
    with told("wait until it has connected"):
        zookeeper.drop_connections()
    with told("give it .hosts", AttributeError), kazoo(zookeeper):
        pass
    with kazoo(zookeeper.hosts) as client:
        with told("give the client itself"):
            zookeeper.drop_connections(None)
        assert zookeeper.drop_connections(client)
        with told("use cut_off"):
            zookeeper.kill(client)
        zookeeper.cut_off()
        with told("heal first"):
            zookeeper.drop_connections()
        with told("heal without a session ends all"):
            zookeeper.heal(client)
        zookeeper.heal()
        assert zookeeper.drop_connections()
        client.retry(client.exists, "/")
        zookeeper.kill()
        for advice, call in (
            ("restart it first", zookeeper.drop_connections),
            ("Restart it first", zookeeper.pause),
            ("Use restart", zookeeper.resume),
            ("Use restart or resume", zookeeper.heal),
        ):
            with told(advice):
                call()
        zookeeper.restart()
        assert zookeeper.drop_connections()
        zookeeper.pause()
        with told("resume it first"):
            zookeeper.expire_session(client)
        zookeeper.resume()
        zookeeper.expire_session(client)


def test_an_ensemble_comes_back_as_advised(zookeeper, zookeeper_ensemble):
    with told("use the fixture zookeeper_ensemble", AttributeError):
        _ = zookeeper.followers
    three = zookeeper_ensemble
    one, other = three.followers
    with told("for a server, use kill, pause or partition"):
        three.cut_off(one)
    three.pause(one)
    for advice, sides in ("name some of the servers", []), ("name each server once", [other, other]):
        with told(advice):
            three.partition(*sides)
    three.partition(other)
    with told("First restart, resume or heal"):
        _ = three.leader
    with told(f"as in resume({one})"):
        three.resume("leader")
    three.resume(one)
    with told("heal without an argument"):
        three.heal(other)
    three.heal()
    assert len(three.followers) == 2


def test_the_advised_timeout_outlasts_an_absence_that_ends_a_shorter_session(zookeeper):
    async def absent():
        async with connect(zookeeper.hosts, timeout=30) as short, connect(zookeeper.hosts, timeout=60) as advised:
            ids = [zk.client_id[0] for zk in (short, advised)]
            zookeeper.cut_off()
            zookeeper.advance_time(40)
            assert [session.id for session in zookeeper.sessions] == ids[1:]
            zookeeper.heal()

    asyncio.run(absent())


def test_an_ensemble_starts_as_advised():
    with told("ensemble(size=2)", (TypeError, ValueError)):
        server(size=2)
    with ensemble(size=2) as two:
        assert len(two.followers) == 1


def test_settings_are_written_as_advised(zookeeper):
    with told('tickTime=500, or {"jute.maxbuffer": 4_000_000}', TypeError):
        server("tickTime=500")
    zookeeper.begin_again({"tickTime": 500, "jute.maxbuffer": 4_000_000})
    for start in (lambda: server(size=1)), (lambda: ensemble(1)), (lambda: ensemble(2181)):
        with pytest.raises((TypeError, ValueError)) as raised:
            start()
        assert not re.search(r"size=(1|2181)\b", str(raised.value)), "no ensemble has that size"
