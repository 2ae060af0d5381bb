"""Wrong answers to ZAB.

Those with a JIRA number were bugs of Apache ZooKeeper, where the code was much longer. Most of them show in a scenario
of the course. Two are wrong only where messages overtake each other or arrive twice, which never happens on ZAB's
connections. ZOOKEEPER-1046 and 4846 are missing, because they are bugs of the data tree.

An election, the phases after it and a write take about fifty steps, so each search begins in the phase that goes wrong.
"""

from consensus_lab.mutants import equivalent_in, mutants_in, names_in
from consensus_lab.mutants.zab import broadcast, discovery, leader_synchronization, learner_synchronization

MODULES = (discovery, leader_synchronization, learner_synchronization, broadcast)
MUTANTS, EQUIVALENT = mutants_in(*MODULES), equivalent_in(*MODULES)
__getattr__ = names_in(*MODULES)
