"""Fast leader election: the servers of an ensemble agree on a leader that has the
best log of a quorum. ZAB then checks that this log lacks no committed transaction.

This is the algorithm of Apache ZooKeeper 3.9, FastLeaderElection. No paper describes
it: Reed and Junqueira (2008), section 4.2, only ask that the winner have the highest
zxid of a quorum. Read `messages`, then `elector`, the election itself, and `peer`, a
server around it. `variants` adds pings. ZAB's server uses the same `Elector`.
"""

from . import messages
from .cast import ELECTIONS, best_cost, one_election, worst_cost
from .cast import cast as cast
from .invariants import INVARIANTS, everyone_agrees
