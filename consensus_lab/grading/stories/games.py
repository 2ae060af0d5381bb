"""Makes a game of an adversary exercise from a wrong variant. The game begins where that variant's search begins."""

from collections.abc import Callable

from consensus_lab.check.claims import Always
from consensus_lab.check.wrong_variants import bank
from consensus_lab.check.wrong_variants.searching import exploration
from consensus_lab.grading.schedules import Game
from consensus_lab.sim import World


def against(name: str, protocol: str, mutant: str, describe: Callable[[World], str] | None = None) -> Game:
    """Make a puzzle in which the student must find a schedule that breaks `mutant`, a buggy variant of a protocol.

    The puzzle has the same invariant, limit on faults and starting point as the model checker's search for that bug.
    """
    variant = next(variant for variant in bank(protocol) if variant.name == mutant)
    search = exploration(protocol, variant)
    invariant = next(invariant for invariant in search.cast.invariants if invariant.name == variant.refutes)
    return Game(name, search, Always((invariant,)), describe=describe)
