"""Wrong answers to Multi-Paxos.

Most searches begin when s1 leads and its clients have sent requests. Those that need a second leader begin in the
middle of their stories.
"""

from consensus_lab.mutants import equivalent_in, mutants_in, names_in
from consensus_lab.mutants.multi_paxos import leaders, readers, replicas

MODULES = (leaders, readers, replicas)
MUTANTS, EQUIVALENT = mutants_in(*MODULES), equivalent_in(*MODULES)
__getattr__ = names_in(*MODULES)
