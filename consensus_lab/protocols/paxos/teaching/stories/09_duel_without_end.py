"""Two eager proposers and no faults: both try again after half a second and disturb
each other for ever.
"""

from dataclasses import replace

from consensus_lab.protocols.paxos import cast
from consensus_lab.scenarios.scenario import scenario
from consensus_lab.scenarios.script_runner import Stage
from consensus_lab.sim.chance import Uniform
from consensus_lab.sim.conditions import Conditions

PLAYERS = cast(learners=1, retry="eager")
# Fixed times for messages and disks, in seconds, keep the two proposers in step.
IN_STEP = Conditions(latency=Uniform(0.2, 0.2), disk=Uniform(0.003, 0.003))


@scenario(
    "Two eager proposers duel forever",
    replace(PLAYERS, requests=PLAYERS.requests[:1]),  # The story submits p2's request.
    summary="No script forces this duel. Both proposers always retry after the "
    "same delay, without backing off.",
    conditions=IN_STEP,
)
def duel_without_end(stage: Stage) -> None:
    """No message is lost, no node crashes, and every message takes 0.2 seconds."""
    stage.say(
        "Every message takes exactly 0.2 seconds, "
        "and each proposer tries again after exactly half a second."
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
    stage.run(until="p2.ballot = Ballot(2, p2)")
    stage.say(
        "A ballot takes 0.8 seconds, and it is always outbid before it can finish."
    )
    stage.fold("They outbid each other four more times.")
    stage.run(until="p2.ballot = Ballot(6, p2)")
    stage.say(
        "No script forces this, and it will go on forever. Paxos stays safe, but it "
        "makes no progress."
    )
    for acceptor in ("a1", "a2", "a3"):
        stage.expect(f"{acceptor}.accepted = nothing")
    stage.expect("l1 undecided")
