"""A follower acts on its own timer, and no longer agrees with its group."""

from consensus_lab.protocols.replicated_commit.messages import Lock, Locked, Request
from consensus_lab.protocols.replicated_commit.teaching.cast import cast
from consensus_lab.protocols.replicated_commit.teaching.staging import carry, settle
from consensus_lab.protocols.replicated_commit.teaching.wrong_variants import (
    TimeoutBesideLog,
)
from consensus_lab.scenarios.scenario import scenario
from consensus_lab.scenarios.script_runner import Stage


@scenario(
    "Each server keeps its own time",
    cast(clients=1, replica=TimeoutBesideLog),
    summary=(
        "The votes are slow. One of the coordinator's servers gives up just before "
        "they arrive, while the other two commit."
    ),
    variant="Broken: a server acts on a timeout that is not in the log",
)
def timeout_beside_log(stage: Stage) -> None:
    stage.show("servers, locks")
    stage.fold("c1 asks to move 30 from Ann to Bob, and the coordinator begins T1.")
    settle(stage)
    stage.take("submit c1 Call")
    carry(stage, Request)
    stage.rounds()
    carry(stage, Lock)
    stage.say("Both shards vote yes, but today the network is slow.")
    stage.fold("s3's timer runs out first, and s3 aborts T1.")
    stage.take("fire s3 Due")
    stage.say(
        "The clocks on s1 and s2 are a little slower, so those two servers are still "
        "waiting."
    )
    stage.ask(
        "Now the votes arrive and are added to the log. What does s3 do with them? | "
        "it commits, like the others | *nothing, because it has aborted"
    )
    stage.draw("Locked")
    carry(stage, Locked)
    stage.say(
        "s3 ignores them. If it ever becomes the leader, it will tell a shard in doubt "
        "to abort a transfer that has committed."
    )
    stage.expect("violated ATOMIC")
    stage.expect("violated AGREEMENT")
