"""Describes a protocol for the command `contrast`, which runs the same faults on several protocols.

A `Player` names the protocol's three nodes, its leader, a request, and the decision that answers the request. So every
protocol solves the same task: at the end, its nodes should know how the request was decided.
"""

from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import Any

from consensus_lab.kernel import Address, Cast, Cost
from consensus_lab.kernel.cast import protocol_reference
from consensus_lab.language.typed_text import key_of
from consensus_lab.plugins.catalogue import all_protocols, protocol, protocols
from consensus_lab.plugins.descriptor import Descriptor, descriptor_of, load_from_each
from consensus_lab.scenarios.costs import afresh, settled
from consensus_lab.scenarios.replay import beginning, is_trace
from consensus_lab.scenarios.script_header import header_of
from consensus_lab.scenarios.script_runner import Unmet
from consensus_lab.scenarios.targets import cast_of
from consensus_lab.sim import World
from consensus_lab.sim.pickers import deciders


@dataclass(frozen=True)
class Player:
    """One protocol. `formula`: what a decision without faults costs according to the textbook named in `source`.

    It is None for a protocol of the user's own. `request` is None for an election, which begins by itself.
    """

    name: str
    cast: Cast
    request: Any  # what the nodes must decide on; None for an election, which begins by itself
    is_decision: Callable[[Any], bool]  # whether this decided value is about the request
    formula: Cost | None  # what a decision without faults costs according to a textbook; None for a user's protocol
    source: str  # the name of that textbook
    leader: Address | None = None  # None: the node whose `leads` is true
    # Whether a process has got the outcome as part of a snapshot, and so knows it without having decided it itself.
    holds: Callable[[Any], bool] = lambda process: False
    never_decide: frozenset[Address] = frozenset()  # nodes that do not decide even without faults, so none is blocked
    client: Address | None = None  # the node that gets the request and passes it on; None: the leader gets it

    def start(self) -> World:
        """Return the world in which the comparison begins: with a leader, but no requests and no messages in flight.

        `settled` runs the nodes until they have elected a leader. `afresh` forgets the decisions and costs so far, and
        by default `settled` does that, too. If there is no request, the election itself is compared.
        """
        if self.request is None:
            return World.of(self.cast)
        if self.cast.service is not None:  # its invariants look at all decisions, so we keep those of the election
            first_world = self._first_world_without_requests()
            has_leader = self.leader is not None or any(process.leads for process in first_world.processes.values())
            return first_world if has_leader else settled(self.cast, forgets=False)
        if self.leader is None:  # the nodes must elect one first
            return settled(self.cast)
        return afresh(self._first_world_without_requests())

    def _first_world_without_requests(self) -> World:
        return replace(World.of(self.cast), requests=())

    def leader_in(self, world: World) -> Address:
        """The leader in this world. Raises Unmet if no node leads."""
        if self.leader is not None:
            return self.leader
        for node, process in world.processes.items():
            if node not in self.cast.clients and process.leads:
                return node
        raise Unmet(f"with {self.name} no leader is elected")


def players() -> list[Player]:
    """The `Player` of each protocol that has one, in the order of the course. A broken installed package is skipped."""
    return load_from_each(_players_of)


def _players_of(subject: Descriptor) -> list[Player]:
    return [subject.code_of_type(subject.player, Player)] if subject.player else []


# -- a user's protocol -------------------------------------------------------------------------------------------------


def is_own(name: str) -> bool:
    """Whether this names a protocol of the user's: an installed one, a Python file, or a story or a trace of it."""
    if ".py" in name or is_trace(name):
        return True
    if name in all_protocols() and name not in protocols():
        return True
    # The name may be a text file. A story has a line "protocol:". A fault script has none, as it fits every protocol.
    header_lines, _ = header_of(beginning(name))
    for _, line in header_lines:
        key, _value = key_of(line) or ("", "")
        if key == "protocol":
            return True
    return False


def own_player(target: str) -> Player:
    """Make the `Player` with which a user's protocol or class takes part in a comparison. Raises BadInput."""
    cast = cast_of(target)
    subject = descriptor_of(cast)
    if not subject.player:
        return _guessed_player(target, cast)
    # The protocol has a player already. Its cast is made again with the user's classes.
    player = subject.code_of_type(subject.player, Player)
    users_classes = {parameter: value for parameter, value in cast.parameters.items() if isinstance(value, type)}
    arguments = {**player.cast.parameters, **users_classes}
    cast_function = protocol(protocol_reference(player.cast)).cast
    return replace(player, name=target, cast=cast_function(**arguments))


def _guessed_player(name: str, cast: Cast) -> Player:
    """Guess a `Player` for a protocol that defines none.

    Its request is the first request of the cast, and every decision counts as the outcome. Its leader is the node that
    gets elected. Without an election it is the receiver of the request, or the first server if that receiver is a
    client.
    """
    all_nodes = frozenset(cast.addresses)
    deciding_nodes = deciders(cast) or all_nodes
    player = Player(
        name,
        cast,
        request=None,
        is_decision=lambda value: True,
        formula=None,
        source="",
        leader=cast.servers[0],
        never_decide=all_nodes - deciding_nodes,
    )
    if not cast.requests:
        return player

    receiver, request = cast.requests[0]
    without_requests = replace(cast, requests=())
    settled_processes = settled(without_requests).processes  # after a run that is long enough for an election
    elects_a_leader = any(process.leads for node, process in settled_processes.items() if node not in cast.clients)
    client = receiver if receiver in cast.clients else None
    if elects_a_leader:
        leader = None  # it is found in the run
    elif client is None:
        leader = receiver
    else:
        leader = cast.servers[0]
    return replace(player, cast=without_requests, request=request, leader=leader, client=client)
