"""The board of the experiment that the chapter on Paxos invites: an acceptor that accepts every proposal."""

from consensus_lab.plugins.catalogue import words_of
from consensus_lab.protocols import paxos
from consensus_lab.protocols.paxos.acceptor import Acceptor
from consensus_lab.protocols.paxos.teaching.board import board
from consensus_lab.sim import World
from consensus_lab.sim.reading import read_choice

STEPS = """submit p1 Propose(red); sync p1; deliver p1 -> a1 Prepare; sync a1; deliver p1 -> a2 Prepare; sync a2;
deliver a1 -> p1 Promise; deliver a2 -> p1 Promise;
submit p2 Propose(blue); sync p2; deliver p2 -> a1 Prepare; sync a1; deliver p1 -> a1 Accept"""


class Careless(Acceptor):
    def accept(self, accept, ctx):
        ctx.force(accept)
        self.restore(accept)


def test_a_lower_ballot_breaks_a_promise_and_does_not_outbid_it():
    world = World.of(paxos.cast(acceptor=Careless))
    for line in STEPS.split(";"):
        world = world.take(read_choice(line.strip(), world, words_of(world.cast)))
    assert board(world).standings["a1"].facts[0].text == "broke promise 1.p2"
    assert world.violations()[0].witness == "a1 promised ballot 1.p2, but has gone back to ballot 1.p1"
