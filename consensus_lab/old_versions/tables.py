"""The tables that released versions had in place of the protocols' descriptors."""

from consensus_lab.scenarios.catalogue import protocols
from consensus_lab.scenarios.contrast.players import players

LADDER = protocols()
PLAYERS = tuple(players())
