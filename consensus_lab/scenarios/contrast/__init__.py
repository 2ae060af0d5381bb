"""Runs the same faults on several protocols and compares them: who decides, who blocks, and what it costs.

A script speaks of "the leader" and "the decision". A `Player` says what these are in a protocol; all results are read
from the trace.

Begin with `script`, and then read `players` and `result`.
"""

from consensus_lab.scenarios.contrast.players import Player, is_own, own_player
from consensus_lab.scenarios.contrast.result import Result, perform, rows
from consensus_lab.scenarios.contrast.script import ContrastScript, load_contrast, shipped

__all__ = ["ContrastScript", "Player", "Result", "is_own", "load_contrast", "own_player", "perform", "rows", "shipped"]
