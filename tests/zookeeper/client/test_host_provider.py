"""The ring of servers: each is tried before any is tried again, and a lost one is tried last."""

from hypothesis import given
from hypothesis import strategies as st

from consensus_lab.zookeeper.client.connect_string import ServerAddress
from consensus_lab.zookeeper.client.host_provider import HostProvider


def ring(count: int) -> HostProvider:
    return HostProvider([ServerAddress(f"s{number}", 2181) for number in range(count)])


@given(st.integers(1, 5), st.integers(0, 7))
def test_a_lost_server_is_tried_after_all_others(count: int, tries: int) -> None:
    hosts = ring(count)
    for _ in range(tries):
        hosts.next()
    lost, _ = hosts.next()
    hosts.connected()
    tried = [hosts.next() for _ in range(count)]
    assert sorted(server for server, _ in tried) == sorted(hosts.servers)
    assert tried[-1] == (lost, True)
    assert not any(waits for _, waits in tried[:-1])


def test_the_first_round_waits_for_nothing() -> None:
    hosts = ring(3)
    assert [waits for _, waits in [hosts.next() for _ in range(4)]] == [False, False, False, True]
