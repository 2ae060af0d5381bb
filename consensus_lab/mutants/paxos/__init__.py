"""Wrong answers to Paxos.

One ballot takes about seven steps, with the writes to disk. So a wrong answer that needs three ballots is searched from
the end of the second.
"""

from consensus_lab.mutants import equivalent_in, mutants_in, names_in
from consensus_lab.mutants.paxos import acceptors, learners, proposers

MODULES = (acceptors, learners, proposers)
MUTANTS, EQUIVALENT = mutants_in(*MODULES), equivalent_in(*MODULES)
__getattr__ = names_in(*MODULES)
