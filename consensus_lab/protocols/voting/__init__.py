"""Voting: the first attempts to choose one value, which lead to Paxos.

None of them solves the problem. A proposer sends its value to all acceptors at once,
without a phase 1. The three kinds of acceptor in `acceptors` differ in one line: which
proposals they accept. The first kind is safe, but may never choose a value. The others
can choose two values. Lamport tries them in this order in Paxos Made Simple (2001),
section 2.2. Begin with `acceptors`. `variants` goes one step further.
"""

from . import messages
from .cast import VARIANTS, cast
from .invariants import INVARIANTS
