"""The report on a long run does not look through all later steps for a replaced leader at every step."""

from unittest.mock import patch

from consensus_lab.kernel.failure import leads
from consensus_lab.narrator.runs import RunNarration
from consensus_lab.protocols.replicated_log.cast import cast
from consensus_lab.sim import World
from consensus_lab.sim.pickers import Seeded, steps_of


def test_a_report_asks_who_leads_only_a_few_times_for_each_step():
    start = World.of(cast(clients=1, commands=30))
    steps = list(steps_of(start, Seeded(1), steps=400))
    # If the run ends with a leader's answer, the report looks for the step at which that leader was replaced.
    while not str(steps[-1].choice).startswith("deliver s1 -> c1"):
        steps.pop()
    assert leads(steps[-1].world.processes["s1"])
    assert len(steps) > 200

    with patch("consensus_lab.narrator.runs.leads", wraps=leads) as asked:
        RunNarration(start, steps).lines()
    assert asked.call_count < 10 * len(steps)
