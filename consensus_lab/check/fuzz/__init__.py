"""The fuzzer: runs a cast many times with random latencies, timers and faults, and checks its claims after every event.

`consensus_lab.check.explore` searches all runs of a small cast, so it can prove a claim. The fuzzer tries some runs of
a large cast: it can only refute one. Its modules, from the bottom up:

- `events`, `nodes`: what can happen to a node, and what it does then. `cached_nodes` remembers that.
- `check.incremental`: when a claim must be checked again.
- `fault_profile`: which faults a seed has, and how often.
- `simulation`, `network`, `faults`: one run.
- `campaign`: many runs, until one fails.
- `storms`: many runs of an exercise, with the faults that it states.
- `shrink`, `report`: make the run that failed short, and tell it.
"""

from consensus_lab.check.fuzz.campaign import Campaign, Failure, Statistics
from consensus_lab.check.fuzz.fault_profile import MENU, menu_of
from consensus_lab.check.fuzz.report import Finding, investigate

__all__ = ["MENU", "Campaign", "Failure", "Finding", "Statistics", "investigate", "menu_of"]
