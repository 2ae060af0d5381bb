"""Runs many independent checks in parallel, on all cores or on a Dask cluster.

A *sweep* checks a list of items, which are seeds, bounds, wrong variants or students' submissions.

- `work` defines what is sent to a worker and what comes back, and `kinds` has the check for each kind of item.
- `engines` and `cluster` are the places where checks can run.
- `sweep` hands out the items and adds up the results, and `report` prints them.
- `campaign` spreads the fuzzer's seeds over the workers.

The other modules serve the grading of a whole class:

- `submissions` finds the students' files, and `resume` stores their results as they come in.
- `list_file` turns a class list into a table, with the help of `cells`, `headings` and `worksheet`.
- `class_list` reads the students in it, without the `summary_rows`, and matches submissions to them.
- `gradebook` writes the marks for Moodle or Canvas, and `class_page` sums up what the class got wrong.
"""

from consensus_lab.sweep.campaign import ParallelCampaign
from consensus_lab.sweep.engines import Engine, Pool, Serial
from consensus_lab.sweep.sweep import Sweep
from consensus_lab.sweep.work import Batch, Done, Lost, Tally, Work

__all__ = ["Batch", "Done", "Engine", "Lost", "ParallelCampaign", "Pool", "Serial", "Sweep", "Tally", "Work"]
