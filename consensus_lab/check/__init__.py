"""The checker searches all runs of a cast within a bound, and shows the shortest one that violates an invariant.

Begin with `explore`: ``explore(cast, crashes=1).always()``. A verdict is a proof within its bound, or a run that
refutes the claim, or neither. It also states the bound. Timers fire at any time unless they are counted, and at most
`copies` equal messages are in flight. A search tracks whatever its invariants read, such as the order in which
different nodes decided. If an invariant reads something that the search cannot track, that invariant is not judged.

The modules, from the bottom up:

- `engine.local_states` stores each state of a single node once, with the outcome of every event. It takes each step
  once, in a `World` with this node alone.
- `engine.packed_state` packs a global state into one integer: the number of each node's local state, the messages in
  flight, and how much of the bound is used.
- `engine.state_space` turns each move into a constant that is added to the integer. It caches these constants by the
  part of the state that the node sees.
- `engine.evaluator` and `incremental` evaluate an invariant only once for all states that look the same to it.
- `engine.aspects` makes a search begin again when an invariant reads something that the search did not track.
- `engine.search` and `engine.numpy_search` are the search loops, which add integers and look them up.
  `engine.parallel` lets them use more cores.
- `symmetry` and `engine.partial_order` search fewer states, if the user asks for that.
- `liveness` checks that every fair run reaches a goal. It builds on `engine.state_graph` and `engine.quotient`.
- `idle_claims` finds the invariants that could not have failed in a search. These are not called proved.
- `forbidden_values` recognizes an exception to that: an invariant which says just that something never happens.
- `watched_claims` and `watched_comparisons` warn if a user's invariant never came near to failing.
- `claims`, `explore`, `verdict` and `story` are the question, the search, the answer, and the run that shows it.
- `walks` tries random runs after a search that could not finish, and `walk_shortening` shortens what they find.
- `assumptions` finds the steps of that run which the protocol never claimed to survive, and `suggestions` the commands
  to try next.

Besides these, `fuzz` tries random runs of large casts, and `linearizability` judges what clients saw. `lint` finds
rules that cannot be searched or replayed, and `reachable` returns the whole graph of a small cast. `trials` tries
a learner's edited rules with scripts, random runs and searches.
"""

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
