"""How servers prove to each other who they are, without sockets: passwords, and names in certificates."""

from __future__ import annotations

from contextlib import suppress

import pytest
from hypothesis import given
from hypothesis import strategies as st

from consensus_lab.zookeeper.quorum.messages import PeerError
from consensus_lab.zookeeper.serve.ensemble.links import HEAD, MAGIC, Check, Login, Proof, belongs_to

USERS = {"member": 'se"cret\\'}
FOLLOWS = b"\0\0\0\x0b" + bytes(40)


def in_pieces(proof: Proof, data: bytes, size: int) -> bytes:
    return b"".join(proof.take(data[at : at + size]) for at in range(0, len(data), size))


def talk(caller: Login, called: Check, size: int) -> None:
    """Until nobody says anything more. All that is said arrives in pieces of this size."""
    said = caller.begin()
    while said:
        said = in_pieces(caller, in_pieces(called, said, size), size)


@given(st.integers(1, 200))
def test_a_server_that_knows_the_password_is_let_in(size: int) -> None:
    caller, called = Login("member", USERS["member"]), Check(USERS, demanded=True)
    talk(caller, called, size)
    assert caller.done
    assert called.done
    assert not called.rest


@pytest.mark.parametrize(("user", "password"), [("member", "guess"), ("stranger", "secret")])
def test_a_server_that_does_not_know_it_is_told_so(user: str, password: str) -> None:
    with pytest.raises(PeerError, match=r"wrong password|no user"):
        talk(Login(user, password), Check(USERS, demanded=True), 1000)
    caller = Login(user, password)
    with pytest.raises(PeerError, match="does not accept"):
        talk(caller, Check(USERS, demanded=False), 1000)


def test_a_server_that_proves_nothing_is_let_in_only_where_no_proof_is_demanded() -> None:
    open_to_all = Check(USERS, demanded=False)
    assert in_pieces(open_to_all, FOLLOWS[:20], 3) == b""
    assert open_to_all.done
    assert open_to_all.rest == FOLLOWS[:20]
    with pytest.raises(PeerError):
        Check(USERS, demanded=True).take(FOLLOWS)


@given(st.binary(max_size=60), st.booleans(), st.booleans())
def test_other_bytes_are_refused_or_waited_upon(data: bytes, begins_well: bool, demanded: bool) -> None:
    data = HEAD.pack(MAGIC, 0, len(data)) + data if begins_well else data
    for proof in (Check(USERS, demanded=demanded), Login("member", "secret")):
        with suppress(PeerError):
            proof.take(data + data)


NAMED = {"subjectAltName": (("DNS", "*.lab.example"), ("DNS", "zk1"), ("IP Address", "10.0.0.1"))}
OLD = {"subject": ((("organizationName", "Lab"),), (("commonName", "zk1.lab.example"),))}


@pytest.mark.parametrize(
    ("certificate", "host", "belongs"),
    [
        (NAMED, "10.0.0.1", True),
        (NAMED, "10.0.0.2", False),
        (NAMED, "ZK1", True),
        (NAMED, "zk2.lab.example", True),
        (NAMED, "a.zk2.lab.example", False),
        (NAMED, "lab.example", False),
        (NAMED, "zk2", False),
        (OLD, "zk1.lab.example", True),
        (OLD, "10.0.0.1", False),
        (NAMED | OLD, "zk1.other.example", False),
        ({"subject": ((("commonName", "10.0.0.1"),),)}, "10.0.0.1", True),
        ({"subjectAltName": (("IP Address", "<invalid>"), ("IP Address", "0:0:0:0:0:0:0:1"))}, "::1", True),
    ],
)
def test_a_certificate_names_its_host(certificate: dict, host: str, belongs: bool) -> None:
    assert belongs_to(certificate, host) is belongs
