"""Runs many checks in parallel, on all cores or a Dask cluster: of seeds, bounds, wrong answers or submissions.

`kinds` has the kinds of checks, `engines` and `cluster` the places where they run, and `sweep` runs them all.
"""

from consensus_lab.sweep.campaign import ParallelCampaign
from consensus_lab.sweep.engines import Engine, Pool, Serial
from consensus_lab.sweep.sweep import Sweep
from consensus_lab.sweep.work import Batch, Done, Lost, Tally, Work

__all__ = ["Batch", "Done", "Engine", "Lost", "ParallelCampaign", "Pool", "Serial", "Sweep", "Tally", "Work"]
