"""Which change of an ensemble a client may ask for, and what it is answered. Apache's servers give the same codes."""

import pytest

from consensus_lab.zookeeper.quorum.membership import Membership, read_membership
from consensus_lab.zookeeper.quorum.reconfig import Reconfigurator
from consensus_lab.zookeeper.wire.errors import Code, KeeperError
from consensus_lab.zookeeper.wire.records import ReconfigRequest

THREE = [(f"server.{sid}", f"10.0.0.{sid}:2888:3888;2181") for sid in (1, 2, 3)]
FOUR = "server.4=10.0.0.4:2888:3888;2181"


def membership(*more: tuple[str, str]) -> Membership:
    return read_membership([*THREE, *more])


def ask(
    joining: str | None = None,
    leaving: str | None = None,
    members: str | None = None,
    version: int = -1,
    *,
    active: Membership | None = None,
    latest: Membership | None = None,
    may_be_one: bool = False,
) -> Membership:
    """What comes of a request at a leader that servers 1, 2 and 4 follow."""
    active = active or membership(("version", "5"))
    judge = Reconfigurator(lambda: active, lambda: {"n1", "n2", "n4"}, latest or active, may_be_one)
    return judge.next(ReconfigRequest(joining, leaving, members, version), 9)


def test_servers_join_and_leave_at_once() -> None:
    wished = ask(f"{FOUR},server.5=10.0.0.5:1:2:observer;3", "3,1,77")
    assert wished.voters == (2, 4)
    assert wished.observers == {"n5"}
    assert wished.version == 9


def test_a_server_that_joins_again_has_another_role() -> None:
    assert ask("server.3=10.0.0.3:2888:3888:observer;2181").observers == {"n3"}


def test_a_whole_configuration_may_have_groups() -> None:
    lines = [f"{key}={value}" for key, value in THREE]
    wished = ask(members=",".join([*lines, "group.1=1:2", "group.2=3", "weight.3=0"]))
    assert wished.weightless == {"n3"}
    assert ask(members="\n".join(lines), version=5) == membership(("version", "9"))


def test_one_server_is_enough_where_none_may_stand_alone() -> None:
    assert ask(leaving="2,3", may_be_one=True).voters == (1,)


@pytest.mark.parametrize(
    ("asked", "code"),
    [
        ({"leaving": "1", "latest": membership(("version", "6"))}, Code.RECONFIGINPROGRESS),
        ({"leaving": "1", "version": 4}, Code.BADVERSION),
        ({"leaving": "2,3"}, Code.BADARGUMENTS),
        ({"leaving": "one"}, Code.BADARGUMENTS),
        ({"joining": "server.4=10.0.0.4:2888:3888"}, Code.BADARGUMENTS),  # no port for clients
        ({"joining": "server.4=10.0.0.4"}, Code.BADARGUMENTS),
        ({"joining": "server.x=10.0.0.4:1:2;3"}, Code.BADARGUMENTS),
        ({"joining": "server.4=10.0.0.3:2888:3889;2181"}, Code.BADARGUMENTS),  # an address of server 3
        ({"leaving": "1" * 5000}, Code.BADARGUMENTS),  # too long for int
        ({"joining": f"server.{1 << 63}=10.0.0.4:1:2:observer;3"}, Code.BADARGUMENTS),  # no member could read it back
        ({"joining": "server.4=a\nb:1:2;3"}, Code.BADARGUMENTS),  # nor this
        ({"members": "clientPort=2181"}, Code.BADARGUMENTS),
        ({"members": ""}, Code.BADARGUMENTS),
        ({"joining": FOUR, "active": membership(("group.1", "1:2:3"))}, Code.BADARGUMENTS),
        ({"leaving": "1,2", "joining": f"{FOUR},server.5=10.0.0.5:1:2;3"}, Code.NEWCONFIGNOQUORUM),
    ],
)
def test_what_cannot_be_is_refused(asked, code: Code) -> None:
    with pytest.raises(KeeperError) as refused:
        ask(**asked)
    assert refused.value.code == code
