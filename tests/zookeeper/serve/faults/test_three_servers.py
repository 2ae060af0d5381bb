"""Faults on an ensemble. No timeout is ever over here, so each call must bring about its effect itself."""

from collections.abc import Iterator
from random import Random

import pytest
from kazoo.exceptions import ConnectionLoss

from consensus_lab.zookeeper.serve.faults.control import Control, FaultError
from tests.zookeeper.serve.faults.controlled import TIMEOUT, cleared, client, controlled

pytestmark = pytest.mark.long


@pytest.fixture(scope="module")
def running(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Control]:
    with controlled(tmp_path_factory.mktemp("faults"), 3) as control:
        yield control


@pytest.fixture
def control(running: Control) -> Iterator[Control]:
    with cleared(running):
        yield running


def roles(control: Control) -> list[int]:
    """The leader, then the followers."""
    leader = control.leader()
    return sorted(control.children, key=lambda sid: sid != leader)


def test_a_session_at_a_follower_expires_everywhere(control: Control) -> None:
    _, one, other = roles(control)
    with client(control, one) as owner, client(control, other) as reader:
        owner.create("/mine", ephemeral=True)
        assert control.expire_session(hex(owner.client_id[0])).server == one
        assert reader.exists("/mine") is None
        owner.hears("SUSPENDED", "LOST")


def test_a_client_that_returns_before_all_servers_have_the_order_is_dropped_once(control: Control, monkeypatch) -> None:
    first_server = control.children[1]
    ask = first_server.ask
    with client(control, 1) as zk:
        zk.set_hosts(f"127.0.0.1:{control.states()[3].port}")

        def ask_and_let_the_client_return(order, *arguments):
            answer = ask(order, *arguments)
            if order == "drop":
                zk.hears("SUSPENDED", "CONNECTED")
            return answer

        monkeypatch.setattr(first_server, "ask", ask_and_let_the_client_return)
        assert control.drop_connections(zk.client_id[0]) == 1
        assert zk.exists("/")
        assert zk.heard == ["SUSPENDED", "CONNECTED"]


def test_one_answer_is_lost_in_all(control: Control) -> None:
    with client(control, 1) as first, client(control, 2) as second, client(control, 3) as third:
        control.lose_next_answer()
        asked = [zk.create_async(f"/lost{number}") for number, zk in enumerate((first, second, third))]
        for each in asked:
            each.wait()
        assert [type(each.exception) for each in asked if each.exception] == [ConnectionLoss]
    with client(control, roles(control)[0]) as reader:
        assert all(reader.exists(f"/lost{number}") for number in range(3))


def test_time_passes_for_a_client_that_is_cut_off_but_not_for_the_leader_or_a_followers_client(
    control: Control,
) -> None:
    leader, one, other = roles(control)
    with client(control, one) as alive, client(control) as away:
        away.create("/away", ephemeral=True)
        id = away.client_id[0]
        control.cut_off(id)
        assert id in control.advance_time(TIMEOUT).sessions
        assert alive.exists("/away") is None
        control.advance_time(365 * 86_400)
        assert alive.exists(alive.create("/later")).ctime > alive.exists("/zookeeper/config").mtime + 364 * 86_400_000
        assert not alive.heard
    assert roles(control) == [leader, one, other]


def test_a_leader_that_is_cut_off_gives_way_and_catches_up(control: Control) -> None:
    old, *others = roles(control)
    assert control.partition(old) == [[old], others]
    assert control.leader() in others
    assert control.states()[old].mode == "looking"
    with client(control, *others) as writer:
        writer.create("/meanwhile")
    control.restart(old)
    assert control.states()[old].mode == "looking"
    control.heal()
    with client(control, old) as reader:
        assert reader.exists("/meanwhile")


def test_without_a_majority_nobody_leads_and_no_session_expires(control: Control) -> None:
    with client(control) as zk:
        id = zk.client_id[0]
        control.partition(1, 2, 3)
        assert control.leader() is None
        with pytest.raises(FaultError, match="no session can expire, because there is no quorum"):
            control.expire_session(id)
        with pytest.raises(FaultError, match=r"cannot be listed.*the sides \[1\] and \[2\] and \[3\]"):
            control.sessions()
        control.heal()
        zk.hears("SUSPENDED", "CONNECTED")
        zk.retry(zk.exists, "/")  # that may have been a server which had not yet noticed the partition
        assert zk.client_id[0] == id


def test_a_paused_leader_is_replaced_and_follows_afterwards(control: Control) -> None:
    old, *others = roles(control)
    control.pause(old)
    assert control.leader() in others
    control.resume(old)
    assert control.states()[old].mode == "follower"


def test_after_any_faults_the_ensemble_comes_to_rest_with_all_its_writes(
    control: Control, first_seed: int, amount
) -> None:
    """An old vote may elect a server that is paused or cut off. Only `lose_patience` ends that wait here."""
    dice, written = Random(first_seed), set[str]()
    for _ in range(amount(20, soak=150)):
        sid = dice.choice([*control.children, roles(control)[0]])
        fault = dice.choice([control.partition, control.pause, control.start, control.start, lambda _: control.heal()])
        fault(sid)
        if (leader := control.leader()) is not None:
            with client(control, leader) as zk:
                assert written <= set(zk.get_children("/"))
                written.add(zk.create("/written", sequence=True)[1:])
    assert written
