"""The times in the chapter on sessions are those of the real client and the real server."""

from types import SimpleNamespace

import pytest

from consensus_lab.zookeeper.client import KeeperState
from consensus_lab.zookeeper.client.send_thread import Due, SendThread
from consensus_lab.zookeeper.core.settings import Settings
from consensus_lab.zookeeper.teaching.widgets.sessions import FAULTS, outage_run
from tests.site.chapters.printed_examples import says
from tests.zookeeper.service import Service


def test_a_tick_of_two_seconds_allows_timeouts_from_4_to_40():
    granted = [Settings(tick_time=2000).session_timeout(asked) // 1000 for asked in (1000, 120_000)]
    assert granted == [4, 40]


def test_with_12_seconds_the_client_pings_at_4_and_gives_up_at_8():
    thread = SendThread(SimpleNamespace(state=KeeperState.CONNECTED, session=SimpleNamespace(timeout=12_000)))
    dues = [thread.due(second) for second in range(12)]
    assert says("sessions", f"\n| {dues.index(Due.PING)} | ", f"\n| {dues.index(Due.ANOTHER_SERVER)} | ")


def test_a_session_outlives_its_timeout_by_one_tick_at_most():
    service = Service(Settings(tick_time=2000))
    service.client(timeout=12_000).create("/mine", flags=1)
    service.wait(11_999)
    assert "/mine" in service.tree.nodes
    service.wait(2001)
    assert "/mine" not in service.tree.nodes


@pytest.mark.parametrize(
    ("fault", "seconds", "states", "lives"),
    [
        ("cut", 4, "CONNECTED", True),
        ("cut", 8, "CONNECTED CONNECTING CONNECTED", True),
        ("cut", 12, "CONNECTED CONNECTING EXPIRED_SESSION", False),
        ("server", 14, "CONNECTED CONNECTING CONNECTED", True),
    ],
)
def test_the_endings_of_an_outage(fault, seconds, states, lives):
    moments = outage_run(fault, seconds)
    seen = [each.client_state for each in moments]
    assert [now for now, before in zip(seen, [None, *seen], strict=False) if now != before] == states.split()
    assert moments[-1].session_is_open is lives


def test_only_a_paused_client_believes_in_a_session_that_is_over():
    wrong = {
        fault: [
            each.seconds
            for each in outage_run(fault, 14)
            if each.client_state is KeeperState.CONNECTED and not each.session_is_open
        ]
        for fault in FAULTS
    }
    assert {fault: round(times[0]) for fault, times in wrong.items() if times} == {"pause": 10}


def test_every_state_of_the_client_is_named():
    assert says("sessions", *(f"`{state}`" for state in KeeperState))
