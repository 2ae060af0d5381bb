"""The steps that happen before a node's move, in the sense of Lamport (1978).

The node knows nothing about any other step. So every run that begins with these steps looks the same to it, and its
move must be right in all of them.
"""

from collections.abc import Sequence

import networkx

from consensus_lab.check.fuzz.shortening import Player, steps_of
from consensus_lab.course.turns.adversary import is_timely
from consensus_lab.course.turns.moments import Moment, is_noticed
from consensus_lab.kernel import Address
from consensus_lab.sim import Deliver, Duplicate, Pick, World, WorldStep


def happens_before(start: World, steps: Sequence[WorldStep]) -> networkx.DiGraph[int]:
    """A graph of the indexes of these steps, with an edge to each step from those that it directly follows."""
    graph: networkx.DiGraph[int] = networkx.DiGraph()
    graph.add_nodes_from(range(len(steps)))
    last_step_of: dict[Address | None, int] = {}
    world = start
    for index, step in enumerate(steps):
        choice = step.choice
        if is_noticed(choice):
            if choice.actor in last_step_of:
                graph.add_edge(last_step_of[choice.actor], index)
            last_step_of[choice.actor] = index
        if isinstance(choice, Deliver | Duplicate):
            envelope = choice.envelope(world)
            was_sent_by_a_step = envelope.serial > start.serial
            if was_sent_by_a_step:
                graph.add_edge(envelope.step, index)
        world = step.world
    return graph


def causal_past(moment: Moment) -> list[int]:
    """The indexes of the steps in `moment.past` that the move depends on.

    Some faults, such as a partition, affect a node without being a step of any node. If the node could tell that they
    are missing, the result is the whole past. So it is if the turn is synchronous, and a timer would fire too early
    without the other steps: on such a network, a timeout tells the node something about steps that it has not seen.
    """
    steps = [*moment.past, moment.world.step(moment.choice)]
    move = len(moment.past)
    causes = sorted(networkx.ancestors(happens_before(moment.start, steps), move))
    player = Player(moment.start.cast)
    replayed = steps_of(player.exactly(Pick(steps[index].choice) for index in (*causes, move)))
    looks_the_same = moment.index_in(player.start, replayed) == len(causes)
    is_possible = not moment.turn.synchronous or is_timely(player.start, replayed)
    return causes if looks_the_same and is_possible else list(range(move))
