"""The model checker searches all runs of a cast within a bound, and shows the shortest one that violates an invariant.

Begin with `explore`. Here, it proves that ping books no seat twice, even if the network duplicates a message:

    >>> from consensus_lab.check import explore
    >>> from consensus_lab.protocols import ping
    >>> from consensus_lab.protocols.ping.invariants import once
    >>> explore(ping.cast(), duplicates=1).always(once).headline
    'proved within this bound'

A verdict is a proof within its bound, or a run that refutes the claim, or neither. It also states the bound. Timers
fire at any time unless they are counted, and at most `copies` equal messages are in flight. A search tracks whatever
its invariants read, such as the order in which different nodes decided. If an invariant reads something that the search
cannot track, that invariant is not judged.

The modules, from the bottom up:

- `engine` is the search itself, and `incremental` saves it from evaluating an invariant again on the same values.
- `symmetry` searches fewer states, if the user asks for that.
- `liveness` checks that every fair run reaches a goal.
- `vacuity` finds the invariants that could not have failed in a search. These are not called proved.
- `claims`, `explore`, `verdict` and `story` are the question, the search, the answer, and the run that shows it.
- `walks` tries random runs after a search that could not finish, and `walk_shortening` shortens what they find.
- `assumptions` finds the steps of that run which the protocol never claimed to survive, and `suggestions` the commands
  to try next.

Besides these, `fuzz` tries random runs of large casts, and `linearizability` judges what clients saw. `lint` finds
rules that cannot be searched or replayed, and `reachable` returns the whole graph of a small cast. `trials` tries
a learner's edited rules with scripts, random runs and searches.
"""

# The fuzzer and the grader use parts of this package without a search. `explore` and `reachable` cannot be lazy,
# because the modules of the same names would take their places.
__lazy_modules__ = ["consensus_lab.check.verdict"]

from consensus_lab.check.engine.bounds import Bound, Budget
from consensus_lab.check.engine.freeze import Unfreezable
from consensus_lab.check.explore import Exploration, explore
from consensus_lab.check.reachable import Explored, reachable
from consensus_lab.check.verdict import Falsified, NotProved, Refusal, Ruling, Verdict

__all__ = [
    "Bound",
    "Budget",
    "Exploration",
    "Explored",
    "Falsified",
    "NotProved",
    "Refusal",
    "Ruling",
    "Unfreezable",
    "Verdict",
    "explore",
    "reachable",
]
