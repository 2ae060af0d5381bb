"""The board and the sentences of a run in which one node runs its rules, and a test plays all the others.

The protocol's own functions cannot read those others, which are stand-ins without a state. So they are shown a world
in which each stand-in is a process that has just been made, and we keep only what they draw for the one real node.
"""

from collections.abc import Callable, Iterable
from dataclasses import replace

from consensus_lab.kernel import CLIENT, Address, Cast, View
from consensus_lab.kernel.node import Node
from consensus_lab.language.sentences import tr
from consensus_lab.plugins.catalogue import recast
from consensus_lab.plugins.stand_ins import ALONE, GIVEN, StandIn
from consensus_lab.presentation.facts import Arrival, Fact, Wording
from consensus_lab.presentation.labels import label_of
from consensus_lab.presentation.picture import Board, Chip, Column, Grid, Standing
from consensus_lab.sim import World


class OneRealNode:
    """Adapts a protocol's board to a cast with stand-ins. Raises BadInput if that cast cannot be remade."""

    def __init__(self, cast: Cast) -> None:
        self.node: Address = cast.parameters[ALONE]
        usual_cast = recast(cast, {ALONE: None, GIVEN: None})
        # A test may have renamed a stand-in, so the two casts are matched by position.
        processes = dict(zip(cast.addresses, usual_cast.processes.values(), strict=True))
        processes[self.node] = cast.processes[self.node]
        self.whole_cast = replace(usual_cast, processes=processes)

    def _whole(self, view: View) -> World:
        """This world, with a fresh process in the place of each stand-in."""
        assert isinstance(view, World)
        machines = dict(view.machines)
        for address, machine in view.machines.items():
            if address != self.node:
                machines[address] = replace(machine, node=Node(address, self.whole_cast.fresh(address)))
        return replace(view, cast=self.whole_cast, machines=machines)

    def board(self, draw: Callable[[View], Board], view: View) -> Board:
        """The real node's part of the board that `draw` makes. Counts over several nodes would be false here."""
        whole = draw(self._whole(view))
        badges = {address: Chip(tr("played by the test"), "grey") for address in view.cast.addresses}
        badges[self.node] = whole.badges.get(self.node, Chip())
        standings = {self.node: whole.standings.get(self.node, Standing())}

        cells = {}
        columns = {}
        title = ""
        if isinstance(whole.body, Grid):
            cells = {(row, key): chip for (row, key), chip in whole.body.cells.items() if row == self.node}
            for _, key in cells:
                column = whole.body.columns[key]
                columns[key] = Column(column.head, topic=column.topic)
            title = whole.body.title if cells else ""
        grid = Grid((self.node,), columns, cells, title=title)
        return Board(badges, grid, standings=standings, details=whole.details)


def wording_with_stand_ins(usual: Wording) -> Wording:
    """General sentences, which say only what is sent and received.

    The protocol's own sentences also give reasons, such as "n1 has a quorum of ACKs". They find those in the other
    nodes, or else assume that the rule is right, and neither holds in the run of a failed test.
    """
    return Wording(_order_to_stand_in, of_record=usual.of_record)


def _order_to_stand_in(arrival: Arrival) -> Iterable[Fact]:
    if arrival.sender == CLIENT and isinstance(arrival.new, StandIn):
        return [arrival.fact("The test has {who} send {what}.", what=label_of(arrival.message))]
    return ()
