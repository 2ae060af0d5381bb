"""The lines that say who belongs to an ensemble: every form, and back to the text that travels."""

import pytest

from consensus_lab.language.bad_input import BadInput
from consensus_lab.zookeeper.quorum.membership import read_member, read_membership


@pytest.mark.parametrize(
    ("told", "text"),
    [
        ("a:1:2", "server.5=a:1:2:participant"),
        ("a:1:2:Observer", "server.5=a:1:2:observer"),
        ("a:1:2:participant;2181", "server.5=a:1:2:participant;0.0.0.0:2181"),
        ("[::1]:1:2;[fe80::1]:2181", "server.5=[0:0:0:0:0:0:0:1]:1:2:participant;[fe80:0:0:0:0:0:0:1]:2181"),
        ("a:1:2|b:3:4", "server.5=a:1:2|b:3:4:participant"),
        ("a:1:2|b:3:4:observer", "server.5=a:1:2|b:3:4:observer"),
        ("a:1:2:observer|b:3:4", "server.5=a:1:2|b:3:4:observer"),
        ("a:1:2:observer;127.0.0.1:2181", "server.5=a:1:2:observer;127.0.0.1:2181"),
        ("a:1:2:", "server.5=a:1:2:participant"),
        ("a:1:2;", "server.5=a:1:2:participant"),
        (" a:1:2 ; 2181 ", "server.5=a:1:2:participant;0.0.0.0:2181"),
    ],
)
def test_a_member_is_told_as_apache_tells_it(told: str, text: str) -> None:
    member = read_member(5, told)
    assert str(member) == text
    assert read_member(5, text.removeprefix("server.5=")) == member


@pytest.mark.parametrize(
    "wrong",
    [
        "",
        "a",
        "a:1",
        "a:x:2",
        "a:1:2:voter",
        "a:1:2;x",
        "a:1:70000",
        "a:1:2|b",
        "::1:1:2",
        "a:1:1",
        "a:1:2;2181;2281",
        "a:1:2:observer|b:1:2:participant",
        pytest.param(f"a:{'1' * 5000}:2", id="a quorum port too long for int"),
        pytest.param(f"a:1:{'2' * 5000}", id="an election port too long for int"),
        pytest.param(f"a:1:2;{'3' * 5000}", id="a client port too long for int"),
        pytest.param(f"a:1:2:{' ' * 500_000}!", id="spaces that must be read once"),
    ],
)
def test_a_wrong_line_is_refused(wrong: str) -> None:
    with pytest.raises(BadInput, match=r"server\.5 is"):
        read_member(5, wrong)


def test_groups_and_weights_make_hierarchical_quorums() -> None:
    lines = [(f"server.{sid}", f"h{sid}:1:2") for sid in range(1, 10)]
    lines += [("group.1", "1:2:3"), ("group.2", "4:5:6"), ("group.3", "7:8:9"), ("weight.1", "0"), ("weight.4", "3")]
    membership = read_membership(lines)
    assert membership.weightless == {"n1"}
    assert membership.quorum.reached({"n2", "n3", "n4"})
    assert not membership.quorum.reached({"n1", "n2", "n7", "n8"})
    assert str(membership).endswith(
        "group.3=7:8:9\nweight.1=0\n"
        + "".join(f"weight.{sid}={3 if sid == 4 else 1}\n" for sid in range(2, 10))
        + "version=0"
    )
    assert read_membership(line.split("=", 1) for line in str(membership).splitlines()) == membership.__class__(
        membership.members, membership.groups, {sid: membership.weight(sid) for sid in membership.members}
    )
