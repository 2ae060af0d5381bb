"""Adds a row for a user's protocol or class to the comparison."""

from __future__ import annotations

from dataclasses import replace

from consensus_lab.kernel import Cast
from consensus_lab.kernel.cast import protocol_reference
from consensus_lab.language.typed_text import key_of
from consensus_lab.scenarios.catalogue import all_protocols, protocol, protocols
from consensus_lab.scenarios.contrast.players import Player
from consensus_lab.scenarios.costs import settled
from consensus_lab.scenarios.descriptor import descriptor_of
from consensus_lab.scenarios.replay import beginning, is_trace
from consensus_lab.scenarios.script import header_of
from consensus_lab.scenarios.targets import cast_of
from consensus_lab.sim.pickers import deciders


def is_own(name: str) -> bool:
    """Whether this names a protocol of the user's: an installed one, a Python file, or a story or a trace of it.

    A fault script has no line ``protocol:``, because it fits every protocol.
    """
    if ".py" in name or is_trace(name) or name in {*all_protocols()} - {*protocols()}:
        return True
    keys, _ = header_of(beginning(name))
    return any((key_of(line) or ("",))[0] == "protocol" for _, line in keys)


def own_player(target: str) -> Player:
    """The target of a user, ready for a fault script. Raises BadInput if it does not exist."""
    cast = cast_of(target)
    if (own := descriptor_of(cast)).player:
        player: Player = own.code(own.player)
        return replace(player, name=target, cast=_with_classes_of(cast, player.cast))
    silent = frozenset(cast.addresses) - (deciders(cast) or frozenset(cast.addresses))
    player = Player(target, cast, None, lambda value: True, None, "", cast.servers[0], never_decide=silent)
    if not cast.requests:
        return player
    to, request = cast.requests[0]
    alone = replace(cast, requests=())
    leads = any(process.leads for me, process in settled(alone).processes.items() if me not in cast.clients)
    client, first = (to, cast.servers[0]) if to in cast.clients else (None, to)
    return replace(player, cast=alone, request=request, leader=None if leads else first, client=client)


def _with_classes_of(cast: Cast, usual: Cast) -> Cast:
    """The cast that is usually compared, with the user's classes."""
    classes = {name: kind for name, kind in cast.parameters.items() if isinstance(kind, type)}
    made: Cast = protocol(protocol_reference(usual)).cast(**{**usual.parameters, **classes})
    return made
