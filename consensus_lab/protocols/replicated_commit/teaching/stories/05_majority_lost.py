"""Two of the coordinator's three servers crash, so the shards are blocked again."""

from consensus_lab.protocols.replicated_commit.messages import Lock, Locked, Request
from consensus_lab.protocols.replicated_commit.teaching.cast import cast
from consensus_lab.protocols.replicated_commit.teaching.staging import carry, settle
from consensus_lab.protocols.two_phase_commit.messages import Commit
from consensus_lab.scenarios.scenario import scenario
from consensus_lab.scenarios.script_runner import Stage


@scenario(
    "Two of the coordinator's servers crash",
    cast(clients=1),
    summary=(
        "Replication makes blocking rare, but not impossible. While the coordinator "
        "has no majority, the shards keep their locks."
    ),
)
def majority_lost(stage: Stage) -> None:
    stage.show("servers, locks")
    stage.fold("c1 asks to move 30 from Ann to Bob, and the coordinator begins T1.")
    settle(stage)
    stage.take("submit c1 Call")
    carry(stage, Request)
    stage.rounds()
    carry(stage, Lock)
    stage.take("crash s1")
    stage.take("crash s2")
    carry(stage, Locked)
    stage.say("Seven of the nine servers are up, and s3 has received both votes.")
    stage.ask(
        "May s3 commit the transfer? | yes, both votes are yes | *no, it must wait"
    )
    stage.fold("s3 tries to become the leader, but nobody answers.")
    stage.take("fire s3 LeaderSilent")
    settle(stage)
    stage.say(
        "No. For all s3 knows, s1 and s2 have logged a timeout and aborted, so both "
        "accounts stay locked."
    )
    stage.highlight()
    stage.expect("not s3 decided Commit(T1)")
    stage.take("recover s2")
    stage.fold("s3 is elected with s2's help, logs the votes, and commits.")
    stage.draw("nothing")
    stage.take("fire s3 LeaderSilent")
    settle(stage)
    stage.think("coordinator", "s3 leads, and our log has both yes votes. We commit.")
    stage.say(
        "Now that there is a majority, the votes are added to the log, and T1 commits."
    )
    carry(stage, Commit)
    stage.say("Each group needs a majority of its own. The other groups cannot help.")
    stage.expect("a1 decided Commit(T1)")
    stage.expect("b1 decided Commit(T1)")
