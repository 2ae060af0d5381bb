"""The chapter on ZooKeeper's guarantees says what whole servers do."""

import pytest

from consensus_lab.zookeeper.teaching.widgets.ensemble import LAST, OLD_LEADER, read_of_b

pytestmark = pytest.mark.long


def reads(way):
    return [read_of_b(behind, way).value for behind in range(OLD_LEADER + 1)]


def test_a_plain_read_gives_what_the_server_has():
    assert reads("read") == [3, 2, 1, 1]
    values = read_of_b(2, "read").server_values
    assert (values["n1"], values["n2"]) == (1, 3)


def test_a_late_server_refuses_a_client_that_has_seen_more():
    assert reads("moves") == [LAST] * 4
    assert [read_of_b(behind, "moves").server for behind in range(4)] == ["n1", "n2", "n2", "n2"]


def test_sync_fails_only_at_an_old_leader():
    assert reads("sync") == [LAST, LAST, LAST, 1]


def test_after_a_write_a_read_is_current_or_gets_no_answer():
    assert reads("write") == [LAST, LAST, LAST, None]
