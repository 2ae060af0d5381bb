"""Wrong answers to three-phase commit.

The searches assume the world that the protocol was made for: a timer fires only when nothing else can happen, so that
silence means a crash (Skeen, 1981). In any other world the reference itself fails.
"""

from consensus_lab.mutants import equivalent_in, mutants_in, names_in
from consensus_lab.mutants.three_phase_commit import coordinators, participants, termination

MODULES = (coordinators, participants, termination)
MUTANTS, EQUIVALENT = mutants_in(*MODULES), equivalent_in(*MODULES)
__getattr__ = names_in(*MODULES)
