"""Two proposers disturb each other again and again: each new ballot makes the other's
proposal too late.
"""

from consensus_lab.protocols.paxos import cast
from consensus_lab.scenarios.scenario import scenario
from consensus_lab.scenarios.script_runner import Stage

ACCEPTORS = ("a1", "a2", "a3")
ROUNDS = 4


@scenario(
    "Two proposers duel",
    cast(),
    summary="Paxos is always safe, but its progress depends on timing. "
    "Here bad timing alone prevents a decision.",
)
def duel(stage: Stage) -> None:
    """No message is lost and no node crashes. Only the order of the steps is bad."""
    stage.say(
        "p1 wants red, and p2 wants blue. "
        "No message will be lost, and no node will crash."
    )
    stage.take("submit p1 Propose")
    prepare(stage, "p1", number=1)  # phase 1 of p1's first ballot
    stage.say("p1's proposal is in flight, but it is a little slow.")
    stage.take("submit p2 Propose")
    prepare(stage, "p2", number=1)
    refuse(stage, "p1")  # p1's proposal arrives, and the acceptors ignore it
    stage.say(
        "p2's Prepare was faster. The acceptors have promised a higher ballot, so p1's "
        "proposal arrives too late."
    )
    outbid(stage, "p1", number=2, other="p2")  # p1's second ballot overtakes p2
    stage.say(
        "p1 has done the same to p2. Each proposer's phase 1 spoils the other's phase "
        "2."
    )
    # `fold` shows the steps that follow as one slide, with this sentence.
    stage.fold("They duel three more times.")
    for number in range(2, ROUNDS + 1):
        outbid(stage, "p2", number, other="p1")
        outbid(stage, "p1", number + 1, other="p2")
    stage.say(
        "No acceptor has accepted anything, and this could go on forever. This is "
        "called a livelock."
    )
    stage.highlight()
    stage.expect("l1 undecided")
    for acceptor in ACCEPTORS:
        stage.expect(f"{acceptor}.accepted = nothing")
    stage.expect(f"p1.tries = {ROUNDS}")
    stage.fold(
        "From here on, each proposer waits for a random time. p1 gets through, and p2 "
        "then finds red."
    )
    stage.draw("Accepted")
    stage.run(until="l1 decided")
    stage.run(seconds=30)
    stage.expect("p2.chosen = red")
    stage.say("Paxos was safe the whole time. Only its progress depends on timing.")


def outbid(stage: Stage, proposer: str, number: int, other: str) -> None:
    """Let a proposer begin a new ballot just before the other's proposal arrives."""
    stage.take(f"fire {proposer} Overdue")
    prepare(stage, proposer, number)
    refuse(stage, other)


def prepare(stage: Stage, proposer: str, number: int) -> None:
    """Play phase 1 of the ballot with this number, until the proposal is sent."""
    stage.take(f"sync {proposer}")
    for acceptor in ACCEPTORS:
        stage.take(f"deliver {proposer} -> {acceptor} Prepare")
        stage.take(f"sync {acceptor}")
        stage.take(f"deliver {acceptor} -> {proposer} Promise")
    stage.expect(f"{proposer}.ballot = Ballot({number}, {proposer})")


def refuse(stage: Stage, proposer: str) -> None:
    """Deliver the proposer's proposal to all acceptors, which ignore it."""
    for acceptor in ACCEPTORS:
        stage.take(f"deliver {proposer} -> {acceptor} Accept")
