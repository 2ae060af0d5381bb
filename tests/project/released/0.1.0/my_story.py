"""A story in Python, with the import paths of the first release."""

from consensus_lab.lab.scenario import scenario
from consensus_lab.lab.stage import Stage
from consensus_lab.protocols.two_phase_commit import cast
from consensus_lab.sim.conditions import Conditions


@scenario("One slow disk", cast(participants=2), summary="p2 is slow.", conditions=Conditions(slow={"p2": 20.0}), seed=4)
def slow_disk(stage: Stage) -> None:
    """Nothing is lost and nobody crashes."""
    stage.say("Two participants; one is slow.")
    stage.take("submit coordinator Begin")
    stage.run(until="coordinator decided Commit(T1)")
    stage.run(seconds=60)
    stage.expect("p2 decided Commit(T1)")
