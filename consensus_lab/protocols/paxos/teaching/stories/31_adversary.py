"""The adversary of Fischer, Lynch and Paterson: it delivers every message, and still no
node decides.
"""

from consensus_lab.protocols import paxos
from consensus_lab.scenarios.scenario import scenario
from consensus_lab.scenarios.script_runner import Stage
from consensus_lab.sim.adversary import Adversary

STEPS = 150
"""The number of steps that the adversary chooses."""
FIRST = 30
"""This many of those steps are shown round by round, and the rest as one round."""
PREPARES = 13
PROMISES = 6
"""The steps in which both proposers first ask, and in which they get their answers."""


@scenario(
    "Nothing is decided until an adversary stops delaying messages",
    paxos.cast(learners=1),
    summary="All messages arrive and no node crashes, yet nothing is decided. "
    "This illustrates the theorem of Fischer, Lynch and Paterson.",
)
def adversary(stage: Stage) -> None:
    """The adversary finds this schedule during the run: it looks at the result of each
    possible step.
    """
    stage.say(
        "An adversary chooses each step. It picks the one that has waited longest, "
        "unless that would settle the result."
    )
    random_picker = stage.picker  # A picker chooses the steps. This one is used later.
    stage.picker = Adversary(stage.cast)
    stage.run(steps=PREPARES)
    stage.fold("Both proposers get their promises, but p1 has already been outbid.")
    stage.draw("Promise")
    stage.run(steps=PROMISES)
    stage.rounds()
    stage.run(steps=FIRST - PREPARES - PROMISES)
    stage.say(
        "One more vote would have chosen blue, so the adversary let p1's higher "
        "Prepare arrive first."
    )
    stage.highlight()  # A printed book shows this round.
    stage.fold("The adversary repeats its trick, ballot after ballot.")
    stage.draw("Prepare")
    stage.run(steps=STEPS - FIRST)
    stage.expect("l1 undecided")
    stage.say(
        "All older messages arrive, but nothing is learned. As was proved in 1985, "
        "this works against any deterministic protocol."
    )
    stage.fold(
        "From here on, the steps are picked at random, and a value is soon chosen."
    )
    stage.draw("Decided")
    stage.picker = random_picker
    stage.run(until="l1 decided")
    stage.run(seconds=30)
    stage.say("Random choices or trustworthy clocks take away the adversary's power.")
