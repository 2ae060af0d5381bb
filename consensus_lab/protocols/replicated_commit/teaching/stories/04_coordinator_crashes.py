"""The crash that blocks two-phase commit, with a group as the coordinator."""

from consensus_lab.protocols.replicated_commit.messages import (
    Lock,
    Locked,
    Reply,
    Request,
)
from consensus_lab.protocols.replicated_commit.teaching.cast import cast
from consensus_lab.protocols.replicated_commit.teaching.staging import carry, settle
from consensus_lab.protocols.two_phase_commit.messages import Commit
from consensus_lab.scenarios.scenario import scenario
from consensus_lab.scenarios.script_runner import Stage


@scenario(
    "The coordinator's leader crashes before it decides",
    cast(clients=1),
    summary=(
        "This crash blocked the participants of two-phase commit. Here another server "
        "takes over, and the transfer finishes."
    ),
)
def coordinator_crashes(stage: Stage) -> None:
    stage.show("servers, locks")
    stage.fold("c1 asks to move 30 from Ann to Bob, and the coordinator begins T1.")
    settle(stage)
    stage.take("submit c1 Call")
    carry(stage, Request)
    stage.rounds()
    carry(stage, Lock)
    stage.say("Both shards hold their locks and have promised to follow the decision.")
    stage.take("crash s1")
    stage.say("In plain two-phase commit, p1 and p2 would be blocked until s1 is back.")
    stage.ask(
        "s1 never comes back. What becomes of the transfer? "
        "| it stays blocked | it must abort | *it can still commit"
    )
    carry(stage, Locked)
    stage.say(
        "It can commit. s2 and s3 have T1 in their logs, and both receive the votes. "
        "All they lack is a leader."
    )
    stage.fold("s2 is elected with s3's help, logs the votes, and commits.")
    stage.draw("nothing")
    stage.take("fire s2 LeaderSilent")
    settle(stage)
    stage.think("coordinator", "s2 leads, and our log has both yes votes. We commit.")
    stage.say("The new leader has put both votes into the log, which commits T1.")
    stage.expect("s2 decided Commit(T1)")
    carry(stage, Commit)
    stage.say(
        "The money has moved and all locks have been released, although s1 is still "
        "down."
    )
    stage.highlight()
    carry(stage, Reply)
    stage.say("The client had to wait for just one election.")
    stage.expect("s1 down")
    stage.expect("c1 decided Answered(result=(70, 130))")
