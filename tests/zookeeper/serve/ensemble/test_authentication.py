"""How servers prove to each other who they are, without sockets: passwords, and names in certificates."""

import asyncio
from contextlib import suppress

import pytest
from hypothesis import given
from hypothesis import strategies as st

from consensus_lab.zookeeper.quorum.messages import PeerError
from consensus_lab.zookeeper.serve.ensemble.links import HEAD, MAGIC, belongs_to, check_password, log_in
from consensus_lab.zookeeper.serve.ensemble.network import PeerStream

USERS = {"member": 'se"cret\\'}
FOLLOWS = b"\0\0\0\x0b" + bytes(40)


class End(PeerStream):
    """An end of a connection without a socket. What it says reaches the `other` end in pieces, one in each turn."""

    is_open = False  # so there is no transport to resume

    def __init__(self, size: int = 1000) -> None:
        super().__init__()
        self.size, self.said, self.other = size, b"", None

    def write(self, data: bytes) -> None:
        self.said += data
        if self.other is not None:
            asyncio.get_running_loop().call_soon(self.other.hear, data)

    def hear(self, data: bytes, *, then_ends: bool = False) -> None:
        if data:
            self.data_received(data[: self.size])
            asyncio.get_running_loop().call_soon(lambda: self.hear(data[self.size :], then_ends=then_ends))
        elif then_ends:
            self.connection_lost(None)


async def talk(user: str, password: str, *, demanded: bool, size: int = 1000) -> list[str]:
    """How it ends for the caller and for the called server. Neither may leave anything unread."""
    caller, called = End(size), End(size)
    caller.other, called.other = called, caller
    sides = log_in(caller, user, password), check_password(called, USERS, demanded=demanded)
    ends = await asyncio.gather(*sides, return_exceptions=True)
    assert not caller._received + called._received
    assert all(end is None or type(end) is PeerError for end in ends)
    return [str(end or "fine") for end in ends]


def hearing(data: bytes) -> End:
    """An end that gets these bytes, three at a time, and then loses its connection."""
    end = End(3)
    end.hear(data, then_ends=True)
    return end


@given(st.integers(1, 200), st.booleans())
def test_a_server_that_knows_the_password_is_let_in(size: int, demanded: bool) -> None:
    assert asyncio.run(talk("member", USERS["member"], demanded=demanded, size=size)) == ["fine", "fine"]


@pytest.mark.parametrize(
    ("user", "reason"), [("member", "wrong password for 'member'"), ("stranger", "there is no user 'stranger'")]
)
def test_a_server_that_does_not_know_it_is_told_so(user: str, reason: str) -> None:
    told = "it does not accept this server's user and password"
    assert asyncio.run(talk(user, "guess", demanded=True)) == [told, reason]
    assert asyncio.run(talk(user, "guess", demanded=False)) == [told, "fine"]


def test_a_server_that_proves_nothing_is_let_in_only_where_no_proof_is_demanded() -> None:
    async def story() -> None:
        await check_password(called := hearing(FOLLOWS), USERS, demanded=False)
        assert (called.said, await called.read_exactly(len(FOLLOWS))) == (b"", FOLLOWS)
        with pytest.raises(PeerError, match="something other than"):
            await check_password(hearing(FOLLOWS), USERS, demanded=True)

    asyncio.run(story())


@given(st.binary(max_size=60), st.booleans())
def test_other_bytes_prove_nothing(data: bytes, begins_well: bool) -> None:
    data = 2 * (HEAD.pack(MAGIC, 0, len(data)) + data if begins_well else data)

    async def story() -> None:
        with suppress(PeerError):
            await check_password(hearing(data), USERS, demanded=False)
        with pytest.raises(PeerError):
            await check_password(hearing(data), USERS, demanded=True)
        with pytest.raises(PeerError):
            await log_in(hearing(data), "member", "secret")

    asyncio.run(story())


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
