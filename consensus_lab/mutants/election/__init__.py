"""Wrong answers to fast leader election.

Those with a JIRA number were bugs of Apache ZooKeeper, where the code was much longer.
"""

from consensus_lab.mutants import equivalent_in, mutants_in, names_in
from consensus_lab.mutants.election import leaders, votes

MODULES = (votes, leaders)
MUTANTS, EQUIVALENT = mutants_in(*MODULES), equivalent_in(*MODULES)
__getattr__ = names_in(*MODULES)
