"""Wrong answers to two-phase commit.

Some break a promise that is not an invariant of the cast: a participant in doubt holds its lock, an abort restores the
old value, and no participant waits for ever after the faults are repaired. These claims are in `claims`.
"""

from consensus_lab.mutants import equivalent_in, mutants_in, names_in
from consensus_lab.mutants.two_phase_commit import coordinators, participants

MODULES = (coordinators, participants)
MUTANTS, EQUIVALENT = mutants_in(*MODULES), equivalent_in(*MODULES)
__getattr__ = names_in(*MODULES)
