"""A learner's acceptor may reject a Prepare by doing nothing, and the board must not let that pass for a promise."""

from consensus_lab.board.deck import Deck
from consensus_lab.protocols.paxos.acceptor import Acceptor
from consensus_lab.protocols.paxos.cast import cast
from consensus_lab.sim import World


class SilentAcceptor(Acceptor):
    def promise(self, prepare, ctx):
        if prepare.ballot > self.promised:
            super().promise(prepare, ctx)


def test_a_lower_prepare_that_is_ignored_is_called_rejected():
    start = World.of(cast(proposers=2, acceptor=SilentAcceptor))
    world = start
    steps = []
    for line in ("submit p1", "sync p1", "submit p2", "sync p2", "deliver p2 -> a1", "sync a1", "deliver p1 -> a1"):
        steps.append(world.step(next(choice for choice in world.choices() if str(choice).startswith(line))))
        world = steps[-1].world
    deck = Deck(start, steps)
    assert "a1 has already promised 1.p2, and rejects the request." in deck.sentence(deck.last)
