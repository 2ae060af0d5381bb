"""Checks all invariants after every change, but evaluates one again only if something that it reads has changed.

An invariant is a function of what it reads: fields of processes, journals, and facts about the run such as the number
of faults. `RecordedView` records these reads while the invariant runs, so nobody has to declare them. Begin with
`invariant_monitor`.

Everything that is evaluated and cached here is a *question*: an invariant, a goal, or a summary that several invariants
share (`kernel.summary`). An invariant that uses a summary depends only on the summary's value. It is therefore not
evaluated again when the summary is recomputed and has the same value as before.

All that any question reads of a run is packed into one integer, the *key* of the run. The key has a field of 24 bits
for each thing that is read. The field holds a number that stands for the present value, and equal values have equal
numbers. Suppose that invariant A reads the terms of s1 and s2, and invariant B reads the journal of s2:

                 | s2's journal | s2.term | s1.term |
    key          |            4 |       2 |       2 |
    mask of A    |              | ####### | ####### |
    mask of B    | ############ |         |         |

When s1 moves to a new term, a difference is added to the key, and A becomes *stale* because it reads that field. A then
looks for its answer under `key & mask`, and runs only if it has never seen these values together. B is not touched.
With this cache, the invariants of Paxos take a third of the fuzzer's time. Evaluated after every step of a `World`,
they take seven eighths of the time.

An invariant may read something new at any time, for example in a branch that it has not taken before. That raises
`NewRead`. The key then gets a new layout, and all invariants are evaluated again.

The fuzzer finds out which fields of a process an invariant reads by showing it a subclass that records each access. An
invariant that may look at `type(process)` gets the real process instead, and counts as reading all fields. The model
checker must prove invariants, so it always shows the real process: see `engine.evaluator`.

The modules, from the bottom up:

- `observations`: numbers that stand for journals, decisions and the fields of a process.
- `reads`: a question, with the record of what it has read.
- `run_key`: the layout of the key.
- `invariant_monitor`: keeps the key of one run up to date, and answers the stale questions.
"""

from consensus_lab.check.incremental.invariant_monitor import InvariantMonitor, InvariantViolated
from consensus_lab.check.incremental.observations import (
    InternedSequence,
    Item,
    Observation,
    ObservedNode,
    Snapshot,
    Values,
)
from consensus_lab.check.incremental.run_key import InvariantIndex

__all__ = [
    "InternedSequence",
    "InvariantIndex",
    "InvariantMonitor",
    "InvariantViolated",
    "Item",
    "Observation",
    "ObservedNode",
    "Snapshot",
    "Values",
]
