"""Too many at once: new sessions, requests, and bytes of large requests, each with its own bound."""

from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

import pytest

from consensus_lab.zookeeper.serve.configuration.settings import Settings
from consensus_lab.zookeeper.serve.service import Admission, BlueThrottle
from consensus_lab.zookeeper.wire.errors import Code
from consensus_lab.zookeeper.wire.opcodes import OpCode
from consensus_lab.zookeeper.wire.records import CreateRequest, GetDataRequest
from tests.patience import until
from tests.zookeeper.serve.serving import Running, serving
from tests.zookeeper.serve.wire import NEW_SESSION, OPEN, Closed, Wire, four_letters


def throttle(draw: Callable[[], float] = lambda: 0.0, **told: object) -> BlueThrottle:
    return BlueThrottle(Settings(**{f"throttle_{name}": value for name, value in told.items()}), 0, draw)


def metric(server: Running, name: str) -> float:
    return float(four_letters(server.port, "mntr").partition(f"zk_{name}\t")[2].split("\n")[0])


# -- new sessions ------------------------------------------------------------------------------------------------------


def test_without_tokens_there_is_no_limit() -> None:
    assert all(throttle().admit(1, 0) for _ in range(1000))


def test_tokens_are_filled_up_again_as_time_passes_and_never_above_their_number() -> None:
    tokens = throttle(tokens=2, fill_time=10, fill_count=1)
    assert [tokens.admit(1, 0) for _ in range(3)] == [True, True, False]
    assert not tokens.admit(1, 10)
    assert [tokens.admit(1, 11) for _ in range(2)] == [True, False]
    assert [tokens.admit(1, 1000) for _ in range(3)] == [True, True, False]
    assert tokens.deficit == 2


def test_chance_turns_away_more_and_more_while_no_token_is_left_and_less_while_all_are() -> None:
    blue = throttle(lambda: 0.45, tokens=1, fill_time=1000, freeze_time=10, drop_increase=0.4, drop_decrease=0.3)
    assert blue.admit(1, 0)
    assert [(blue.admit(1, now), blue.drop) for now in (11, 15, 22)] == [(False, 0.4), (False, 0.4), (False, 0.8)]
    assert not blue.admit(1, 1001)  # there is a token again, but chance is against it
    assert blue.drop == pytest.approx(0.5)
    assert [blue.admit(1, 1012), blue.drop] == [True, pytest.approx(0.2)]


def test_sessions_can_have_different_weights() -> None:
    tokens = throttle(tokens=2, weighed=True)
    assert (tokens.most, tokens.need(0), tokens.need(7)) == (6, 3, 2)
    assert (throttle(tokens=2).need(0), throttle(tokens=2).need(7)) == (1, 1)
    assert throttle(tokens=2, weighed=True, local_weight=5).need(7) == 5  # none weighs less than a local one


def test_without_a_token_new_and_old_clients_are_refused(tmp_path: Path) -> None:
    lines = ("connection_throttle_tokens=1", "connection_throttle_fill_time=3600000")
    with serving(tmp_path, *lines) as server, Wire(server.port) as one, Wire(server.port) as two:
        one.connect()
        with pytest.raises(Closed):
            two.connect()
        assert metric(server, "connection_rejected") == 1
        assert metric(server, "max_connection_token_deficit") == 1


def test_the_probability_of_a_refusal_is_shown(tmp_path: Path) -> None:
    lines = ("connection_throttle_tokens=1", "connection_throttle_freeze_time=0", "connection_throttle_drop_increase=1")
    with serving(tmp_path, *lines, "connection_throttle_fill_time=3600000") as server:
        assert metric(server, "connection_drop_probability") == 0

        def turned_away() -> bool:
            with Wire(server.port) as client, suppress(Closed):
                client.connect()
            return metric(server, "connection_drop_probability") == 1

        until(turned_away)


@pytest.mark.parametrize("bound", [0, -1])
def test_a_limit_of_zero_or_less_means_no_limit(bound: int) -> None:
    admission = Admission(bound, bound)
    assert all(admission.admit("10.1.2.3") for _ in range(100))


def test_a_refused_client_is_logged_once(caplog: pytest.LogCaptureFixture) -> None:
    """A client sees no more than a lost connection; one that tries again and again must not fill the log."""
    admission = Admission(2, 3)
    for address in ("a", "a", "a", "a", "b", "c", "d"):
        admission.admit(address)
    assert [record.getMessage() for record in caplog.records] == [
        "network: connection from a refused: it has 2 connections, and maxClientCnxns does not allow more",
        "network: connection from c refused: there are 3 connections, and maxCnxns does not allow more",
    ]
    for _ in range(2):
        admission.leave("a")
    caplog.clear()
    for _ in range(3):
        admission.admit("a")
    assert len(caplog.records) == 1


# -- requests ----------------------------------------------------------------------------------------------------------

SLOW = ("request_throttle_max_requests=1", "throttled_op_wait_time=1")


class HeldDisk:
    """Nothing that a server writes is said to be durable, before it is let go."""

    def __init__(self, running: Running) -> None:
        self._running = running
        self._held: list[tuple[int, int]] | None = []
        self._durable = running.server._durable
        running.server._commit._durable = self._told

    def _told(self, count: int, written: int) -> None:
        if self._held is None:
            self._durable(count, written)
        else:
            self._held.append((count, written))

    def let_go(self) -> None:
        self._running.ask(self._let_go())

    async def _let_go(self) -> None:
        held, self._held = self._held or [], None
        for told in held:
            self._durable(*told)


def create(path: str, data: bytes = b"") -> CreateRequest:
    return CreateRequest(path, data, OPEN, 0)


def until_metric(server: Running, name: str, value: float) -> None:
    until(lambda: metric(server, name) >= value)


def test_above_so_many_requests_in_process_the_others_wait_and_are_answered_in_their_order(tmp_path: Path) -> None:
    with serving(tmp_path, SLOW[0]) as server, Wire(server.port) as one, Wire(server.port) as two:
        one.connect()
        two.connect()
        for number in range(50):
            one.send(OpCode.create, create(f"/one{number}"))
            two.send(OpCode.create, create(f"/two{number}"))
        for client in (one, two):
            assert [client.reply()[0].xid for _ in range(50)] == list(range(1, 51))
        assert metric(server, "request_throttle_wait_count") > 0
        assert metric(server, "cnt_request_throttle_queue_time_ms") > 0


def test_pings_count_for_nothing_while_too_much_is_in_process(tmp_path: Path) -> None:
    with serving(tmp_path, "globalOutstandingLimit=1") as server, Wire(server.port) as one, Wire(server.port) as two:
        one.connect()
        two.connect()
        disk = HeldDisk(server)
        sent = [one.send(OpCode.create, create(f"/{number}")) for number in range(3)]
        until_metric(server, "outstanding_requests", 2)
        for _ in range(3):
            assert two.call(OpCode.ping, xid=-2)[0].err == Code.OK
        disk.let_go()
        assert [one.reply()[0].xid for _ in sent] == sent


def gone_while_it_waits(server: Running, one: Wire) -> HeldDisk:
    """The disk is busy with /one, and the client whose /two waits for that has gone."""
    one.connect()
    with Wire(server.port) as two:
        two.connect()
        disk = HeldDisk(server)
        one.send(OpCode.create, create("/one"))
        until_metric(server, "outstanding_requests", 1)
        two.send(OpCode.create, create("/two"))
        until_metric(server, "request_throttle_wait_count", 1)
    return disk


def test_waiting_requests_of_a_disconnected_client_are_dropped(tmp_path: Path) -> None:
    with serving(tmp_path, SLOW[0]) as server, Wire(server.port) as one:
        disk = gone_while_it_waits(server, one)
        until_metric(server, "stale_requests_dropped", 1)
        disk.let_go()
        assert one.reply()[0].err == Code.OK
        assert one.call(OpCode.get_data, GetDataRequest("/two", False))[0].err == Code.NONODE


def test_waiting_requests_of_a_disconnected_client_can_be_kept(tmp_path: Path) -> None:
    lines = (SLOW[0], "request_stale_connection_check=false")
    with serving(tmp_path, *lines) as server, Wire(server.port) as one:
        disk = gone_while_it_waits(server, one)
        until_metric(server, "stale_replies", 1)
        disk.let_go()
        assert one.reply()[0].err == Code.OK
        assert one.call(OpCode.get_data, GetDataRequest("/two", False))[0].err == Code.OK
        assert metric(server, "stale_requests_dropped") == 0


def test_requests_that_waited_too_long_can_be_refused(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    with serving(tmp_path, *SLOW) as server, Wire(server.port) as one, Wire(server.port) as two:
        one.connect()
        two.connect()
        disk = HeldDisk(server)
        one.send(OpCode.create, create("/one"))
        until_metric(server, "outstanding_requests", 1)
        two.send(OpCode.create, create("/two"))
        until_metric(server, "request_throttle_wait_count", 1)
        until_metric(server, "uptime", metric(server, "uptime") + 3)
        disk.let_go()
        assert two.reply()[0].err == Code.THROTTLEDOP
        assert metric(server, "throttled_ops") == 1
        assert two.call(OpCode.create, create("/two"))[0].err == Code.OK


# -- large requests ----------------------------------------------------------------------------------------------------

LARGE = ("largeRequestThreshold=1000", "largeRequestMaxBytes=3000")


def test_large_requests_may_hold_only_so_many_bytes_while_they_are_in_process(tmp_path: Path) -> None:
    with serving(tmp_path, *LARGE) as server, Wire(server.port) as one, Wire(server.port) as two:
        one.connect()
        two.connect()
        disk = HeldDisk(server)
        one.send(OpCode.create, create("/one", bytes(2000)))
        until_metric(server, "outstanding_requests", 1)
        two.send(OpCode.create, create("/small", bytes(900)))
        two.send(OpCode.create, create("/two", bytes(2000)))
        until_metric(server, "large_requests_rejected", 1)
        assert two.read_all() == b""
        disk.let_go()
        assert one.reply()[0].err == Code.OK
        assert one.call(OpCode.create, create("/again", bytes(2000)))[0].err == Code.OK


def test_one_that_is_larger_than_all_may_be_is_cut_off(tmp_path: Path) -> None:
    with serving(tmp_path, *LARGE) as server, Wire(server.port) as client:
        client.connect(NEW_SESSION)
        client.send(OpCode.create, create("/a", bytes(4000)))
        assert client.read_all() == b""


@pytest.mark.long
def test_a_longer_buffer_is_taken_where_that_is_allowed_and_read_after_a_restart(tmp_path: Path) -> None:
    for _ in range(2):
        with serving(tmp_path, "jute.maxbuffer=5000000", "preAllocSize=64") as server, Wire(server.port) as client:
            client.connect()
            found, body = client.call(OpCode.get_data, GetDataRequest("/long", False))
            if found.err == Code.NONODE:
                assert client.call(OpCode.create, create("/long", bytes(4_000_000)))[0].err == Code.OK
    assert len(body) > 4_000_000
