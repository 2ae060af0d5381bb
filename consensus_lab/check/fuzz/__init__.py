"""The fuzzer: runs a cast many times with random latencies, timers and faults, and checks its invariants throughout.

`consensus_lab.check.explore` searches all runs of a small cast, so it can prove that an invariant holds. The fuzzer
samples the runs of a large cast, so it can only refute an invariant. These are its modules, from the bottom up:

- `nodes` defines the events that can happen to a node, and computes what the node does then.
- `check.incremental` decides when an invariant must be checked again.
- `fault_profile` draws which faults a seed has, and how often they happen.
- `simulation` plays one run, and `faults` injects faults into it at random moments.
- `aimed` injects faults that react to what a server has just done.
- `schedules` names useful combinations of faults.
- `plots` plays fault scripts, which are chains of faults in a fixed order.
- `phases` plays a run with faults, repairs them, and then demands progress.
- `adversary`, `relay`, `duel` and `moves` search for harmful chains of faults in a cast that has a leader and FIFO
  links. `search` has what they share, and `search_state` the state on which they work. `features` tells new states
  from old ones, and `turns` plays one turn of `adversary`.
- `strategies` puts random faults, fault scripts and searches behind one interface, for the stages of a project.
- `campaign` plays many seeds, until one of them fails.
- `storms` plays the random runs of an exercise, with the faults that the exercise states.
- `shortening` shrinks a run that has failed, and `counterexample` and `report` describe it.
- `floods` shrinks a run that ends in an endless stream of messages.

Begin with `campaign`, which plays many seeds, and `simulation`, which plays one.
"""

# The random runs of an exercise need no report.
__lazy_modules__ = ["consensus_lab.check.fuzz.report"]

from consensus_lab.check.fuzz.campaign import Campaign, Failure, Statistics
from consensus_lab.check.fuzz.fault_profile import KINDS, MENU, menu_of
from consensus_lab.check.fuzz.phases import Costs, Stalled
from consensus_lab.check.fuzz.report import Finding, investigate
from consensus_lab.check.fuzz.schedules import SCHEDULES, Mix, Schedule

__all__ = [
    "KINDS",
    "MENU",
    "SCHEDULES",
    "Campaign",
    "Costs",
    "Failure",
    "Finding",
    "Mix",
    "Schedule",
    "Stalled",
    "Statistics",
    "investigate",
    "menu_of",
]
