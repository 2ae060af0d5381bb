"""Runs many independent checks in parallel, on all cores or on a Dask cluster.

A *sweep* checks a list of items, which are seeds, bounds, wrong variants or students' submissions. Begin with the
module `sweep`. Here, it plays three seeds of the fuzzer in this process:

    >>> from consensus_lab.course.sweep.engines import Serial
    >>> from consensus_lab.course.sweep.kinds import common_row
    >>> from consensus_lab.course.sweep.sweep import Sweep
    >>> from consensus_lab.course.sweep.work import Work
    >>> work = Work("seeds", common_row("ping", ""))
    >>> tally = Sweep(work, Serial()).run([1, 2, 3]).tally
    >>> tally.counters["survived"], tally.failures
    (3, [])

- `work` defines what is sent to a worker and what comes back, and `kinds` has the check for each kind of item.
- `engines` and `cluster` are the places where checks can run.
- `sweep` hands out the items and adds up the results, and `report` prints them.
- `campaign` spreads the fuzzer's seeds over the workers.
- `resume` stores the results of a class as they come in, and `class_page` sums up what the class got wrong.
- `assigned` adds up each student's results on an assignment.
- `class_summary` tells the teacher about a graded class, and `feedback` tells its students.
- `outputs` writes the files of a sweep, either all of them or none.

Class lists and the downloads from Moodle or Canvas are read by the package `classroom`.
"""

from consensus_lab.course.sweep.campaign import ParallelCampaign
from consensus_lab.course.sweep.engines import Engine, Pool, Serial
from consensus_lab.course.sweep.sweep import Sweep
from consensus_lab.course.sweep.work import Batch, Done, Lost, Tally, Work

__all__ = ["Batch", "Done", "Engine", "Lost", "ParallelCampaign", "Pool", "Serial", "Sweep", "Tally", "Work"]
