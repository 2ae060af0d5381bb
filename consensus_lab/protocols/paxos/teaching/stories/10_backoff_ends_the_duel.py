"""A duel of two proposers ends, because each waits a random time before it retries."""

from dataclasses import replace

from consensus_lab.protocols.paxos import cast
from consensus_lab.scenarios.scenario import scenario
from consensus_lab.scenarios.script_runner import Stage
from consensus_lab.sim.chance import Uniform
from consensus_lab.sim.conditions import Conditions

PLAYERS = cast(learners=1)
# Messages and disks take fixed times, in seconds, so only the timers are random.
IN_STEP = Conditions(latency=Uniform(0.2, 0.2), disk=Uniform(0.003, 0.003))


@scenario(
    "A random backoff ends the duel",
    replace(PLAYERS, requests=PLAYERS.requests[:1]),  # The story submits p2's request.
    summary="The clients and the network are the same, but now each proposer "
    "waits for a random time, chosen from a range that keeps doubling.",
    conditions=IN_STEP,
)
def backoff_ends_the_duel(stage: Stage) -> None:
    """No message is lost, no node crashes, and every message takes 0.2 seconds."""
    stage.say(
        "Every message still takes exactly 0.2 seconds, but now a proposer waits for a "
        "random time before it retries."
    )
    stage.take("submit p1 Propose")
    stage.run(until="a3.promised = Ballot(1, p1)")
    stage.take("submit p2 Propose(blue)")
    stage.fold("The promises reach p1, which proposes red.")
    stage.draw("Promise")
    stage.run(until="p1.state = PROPOSING")
    stage.run(steps=1)  # the third promise
    stage.say(
        "p2 has started at the worst moment: "
        "its Prepare will arrive just before p1's proposal."
    )
    stage.run(until="p2.state = PROPOSING")
    stage.run(until="l1 decided")
    stage.say(
        "p1 happened to wait long enough for p2 to succeed. Doubling the range makes "
        "that more and more likely."
    )
    stage.highlight()  # the picture to show if there is room for only one
    stage.fold(  # shows the following steps on one slide
        "The proposers try more ballots, all for the chosen value, until both have "
        "learned it."
    )
    stage.draw("Decided")
    stage.run(until="p1.state = DONE")
    stage.run(until="p2.state = DONE")
    stage.run(seconds=30)
    stage.say("Chance has broken the symmetry that kept the duel alive.")
    stage.expect("quiet")  # no message is in flight, and no timer is running
