"""The checker: searches all runs of a cast within a bound, and shows the shortest one that violates an invariant.

Begin with `explore`: ``explore(cast, crashes=1).always()``. A verdict is a proof within its bound, or a run that
refutes the claim, or neither. It names what the bound leaves out: timers fire at any time unless they are counted; at
most `copies` equal messages are in flight. A search tracks whatever its invariants read, such as the order in which
different nodes decided. An invariant that reads something that it cannot track is not judged.

How it works, from the bottom up:

- `engine.local_states`: the state of one node, with the outcome of every event. Each step is taken once, in a `World`
  with this node alone.
- `engine.packed_state`: a global state is one integer. It has a number for each local state, the messages in flight,
  and how much of the bound is used.
- `engine.state_space`: a move adds a constant to it, which is cached by the part of the state that the node sees.
- `engine.evaluator`, `incremental`: an invariant is asked once for all states that look the same to it.
- `engine.aspects`: a search begins again when an invariant reads something that it did not track.
- `engine.search`, `numpy_search`: the search loops. They add integers and look them up; `parallel` adds more cores.
- `symmetry`, `engine.partial_order`: search fewer states, on request.
- `liveness`: whether every fair run reaches a goal.
- `idle_claims`: whether an invariant could have failed in a search. If not, it is not proved.
- `forbidden_values`: whether an invariant that read no change says just that: something never happens.
- `watched_claims`, `watched_comparisons`: whether a user's invariant came near to failing.
  If not, its proof gets a warning.
- `claims`, `explore`, `verdict`, `story`: the question, the answer, and the run that shows it, repeated in a `World`.

Besides: `fuzz` tries random runs of large casts, `linearizability` judges what clients saw, `lint` finds rules that
cannot be searched or replayed, and `reachable` returns the whole graph of a small cast.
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
