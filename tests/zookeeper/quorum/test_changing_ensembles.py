"""Ensembles whose members change under faults: the promises of other storms, and one configuration in the end."""

from dataclasses import dataclass
from random import Random

import pytest

from consensus_lab.kernel import Start
from consensus_lab.protocols.zab.invariants import peers
from consensus_lab.protocols.zab.messages import Activated, Notification, Proposed, State, Vote, Zxid
from consensus_lab.protocols.zab.peer import Peer
from consensus_lab.protocols.zab.reconfig import ReconfigPeer
from consensus_lab.sim import World
from consensus_lab.sim.conditions import CALM, STORMY
from consensus_lab.sim.pickers import Seeded, steps_of
from consensus_lab.zookeeper.quorum.membership import read_membership
from consensus_lab.zookeeper.quorum.peer import QuorumPeer
from consensus_lab.zookeeper.teaching.simulation.whole_servers import Says, line_of, whole_ensemble
from consensus_lab.zookeeper.wire.errors import Code
from consensus_lab.zookeeper.wire.jute import decode, encode
from consensus_lab.zookeeper.wire.opcodes import OpCode
from consensus_lab.zookeeper.wire.records import ReconfigRequest, ReplyHeader, RequestHeader
from tests.protocols.zab.running import checked, mended, receive, sent_in, settle
from tests.zookeeper.quorum.clients import Client
from tests.zookeeper.quorum.storms import ROUGH, check_promises, is_done, play, told
from tests.zookeeper.quorum.test_handshake import news_of

REFUSALS = {Code.RECONFIGINPROGRESS, Code.NEWCONFIGNOQUORUM, Code.BADARGUMENTS}
SERVERS = ("n1", "n2", "n3", "n4")


@dataclass
class Operator(Client):
    """A client that asks for other members again and again: any server votes, observes or leaves."""

    changes: int = 0

    def speak(self, world: World) -> tuple[str, Says] | None:
        if not self.greeted or self.server is None or self.waiting or not world.machines[self.server].running:
            return super().speak(world) if not self.greeted or self.server is None else None
        roles = {each: self.random.choice(("votes", "votes", "votes", "observes", "leaves")) for each in SERVERS}
        lines = [line_of(each, observes=role == "observes") for each, role in roles.items() if role != "leaves"]
        asked = ReconfigRequest(None, None, ",".join(f"{key}={value}" for key, value in lines), -1)
        self.xid += 1
        self.waiting.append(self.xid)
        return self._say(encode(RequestHeader(self.xid, OpCode.reconfig)) + encode(asked))

    def _hear_reply(self, frame: bytes, step: int) -> None:
        header = decode(ReplyHeader, frame)
        assert header.xid == self.waiting.pop(0)
        assert not header.err or header.err in REFUSALS
        self.changes += not header.err


def storm_of_changes(seed: int, steps: int) -> Operator:
    """Clients write and read while servers come, go and fail."""
    world = settle(World.of(whole_ensemble(4, changing=True, observers=("n4",))), seed)
    operator = Operator(2, Random(f"{seed} operator"))
    clients = [*(Client(number, Random(f"{seed} {number}")) for number in range(2)), operator]
    world = play(world, clients, seed, ROUGH if seed % 2 else STORMY, steps)
    heard = len(world.answers)
    world = told(settle(mended(world), seed, steps=20_000), clients, heard)
    world = play(world, clients, seed, CALM, 100)
    for step in steps_of(world, Seeded(seed, CALM), steps=20_000, until=is_done):
        world = checked(step)
    assert is_done(world), {address: (peer.state, peer.zab_state) for address, peer in peers(world).items()}
    check_promises(world, clients)
    servers = peers(world).values()
    assert len({peer.replica for peer in servers}) == 1, "all trees are equal"
    assert len({str(peer.configuration) for peer in servers}) == 1, "all know the same members"
    return operator


def test_a_server_that_does_not_know_yet_that_it_votes_supports_a_candidate_of_an_earlier_round() -> None:
    """Server 1 has proposed that server 3 votes, and lost it before it heard of that. Now 1 needs its support."""
    third = whole_ensemble(changing=True, observers=("n2", "n3")).fresh("n3")
    assert isinstance(third, Peer)
    receive(third, Start(), "n3")
    third.logical_clock = 5
    candidate = Notification(State.LOOKING, Vote(3, Zxid(3, 21), 1), 4)
    assert candidate in sent_in(receive(third, candidate, "n1"), "n1")


def test_a_restart_remembers_a_proposal_that_is_later_than_the_active_configuration() -> None:
    """A server that is brought up to date may hear of it before the active one. A leader needs both quorums."""
    server = whole_ensemble(changing=True).fresh("n3")
    assert isinstance(server, ReconfigPeer)
    first = server.configuration
    assert first is not None
    active, later = first.as_of(Zxid(2, 1)), first.as_of(Zxid(2, 2))
    for record in (Proposed(later), Activated(active)):
        server.restore(record)
    assert (server.configuration, server.proposed) == (active, later)


@pytest.mark.long
def test_members_change_in_storms() -> None:
    assert storm_of_changes(1, 120).changes


def test_a_change_that_was_never_committed_does_not_keep_a_server_from_the_next_leader() -> None:
    """It has logged that server 4 shall vote. The others never heard of that, and go on with two votes of three."""
    peer = whole_ensemble(4, changing=True, observers=("n4",)).fresh("n1")
    assert isinstance(peer, QuorumPeer)
    assert peer.configuration is not None
    four = read_membership(line_of(f"n{sid}", observes=False) for sid in range(1, 5))
    peer.use(peer.configuration, four.as_of(Zxid(1, 17)))
    receive(peer, Start(), "n1")
    news_of(peer, 1)
    assert peer.state is State.LOOKING, "in its own epoch the change may still be committed"
    news_of(peer, 2)
    assert peer.leader == "n3"
