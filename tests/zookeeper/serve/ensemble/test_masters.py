"""An observer follows the followers that the active configuration names, also after a change of the ensemble."""

import asyncio
from types import SimpleNamespace
from typing import Any

from consensus_lab.zookeeper.quorum.membership import Member, Membership, read_membership
from consensus_lab.zookeeper.serve.ensemble.bus import Masters
from consensus_lab.zookeeper.serve.ensemble.known import KnownMembers
from consensus_lab.zookeeper.serve.ensemble.member import OwnAddresses

PORT = 2191


def members(*voters: int) -> Membership:
    """These servers vote, and server 9 observes."""
    lines = [(f"server.{sid}", f"host{sid}:1:2:{'observer' if sid == 9 else 'participant'}") for sid in (*voters, 9)]
    return read_membership(lines)


def test_an_observer_does_not_look_for_a_follower_that_was_removed() -> None:
    known: Any = KnownMembers(members(1, 2, 3, 4))
    masters = Masters(known, 9, PORT)
    masters.places_of(1)
    known.configured = members(1, 5)
    assert [masters.places_of(1) for _ in range(3)] == [[("host5", PORT)]] * 3
    known.configured = members(1)
    assert masters.places_of(1) == [("host1", PORT)]
    assert masters.places_of(7) == [("host1", PORT)]


def test_every_follower_is_tried_before_one_is_tried_again() -> None:
    masters = Masters(KnownMembers(members(1, 2, 3, 4)), 9, PORT)
    assert {masters.places_of(1)[0][0] for _ in range(3)} == {"host2", "host3", "host4"}


def test_a_server_opens_the_port_for_observers_when_it_begins_to_vote() -> None:
    moved: list[Member] = []

    async def move(line: Member) -> None:
        moved.append(line)

    async def story() -> None:
        known: Any = KnownMembers(members(1, 2))
        ensemble = SimpleNamespace(me=known.active.members[9], observer_port=PORT)
        server: Any = SimpleNamespace(known=known, ensemble=ensemble, server_id=9, bus=SimpleNamespace(move=move))
        server.settings = SimpleNamespace(client_port_address=None)
        server.ports = []
        addresses = OwnAddresses(server)
        known.configured = read_membership([("server.9", "host9:1:2"), *((f"server.{sid}", "x:1:2") for sid in (1, 2))])
        addresses.look()
        addresses.look()
        await addresses.stop()

    asyncio.run(story())
    assert [line.observer for line in moved] == [False]
