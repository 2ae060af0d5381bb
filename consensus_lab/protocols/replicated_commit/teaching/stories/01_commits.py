"""A transfer without any fault."""

from consensus_lab.protocols.replicated_commit.messages import (
    Lock,
    Locked,
    Reply,
    Request,
)
from consensus_lab.protocols.replicated_commit.teaching.cast import cast
from consensus_lab.protocols.replicated_commit.teaching.staging import carry, settle
from consensus_lab.protocols.two_phase_commit.messages import Ack, Commit
from consensus_lab.scenarios.scenario import scenario
from consensus_lab.scenarios.script_runner import Stage


@scenario(
    "A transfer between two groups",
    cast(clients=1),
    summary=(
        "The messages are the same as in two-phase commit. Each group writes a message "
        "to its log before acting on it, so all of its servers stay in the same state."
    ),
)
def commits(stage: Stage) -> None:
    stage.say(
        "Each row is a group of three servers with one log. The group p1 keeps Ann's "
        "account, and p2 keeps Bob's."
    )
    stage.fold("Each group elects a leader, which is marked with a star.")
    settle(stage)
    stage.rounds()
    stage.take("submit c1 Call")
    carry(stage, Request)
    stage.say("All three servers have applied that entry, so all three wait for votes.")
    carry(stage, Lock)
    stage.say(
        "A leader sends its yes vote only now that a majority has the entry on disk."
    )
    stage.highlight()
    stage.ask(
        "Both votes are in flight. When is the transfer committed? | when the votes "
        "reach s1 | *when they are in the coordinator's log | when p1 and p2 have "
        "received the decision"
    )
    stage.draw("Locked")
    carry(stage, Locked)
    stage.say(
        "This is the commit point: both votes are in the log. Every server that "
        "applies them reaches the same decision."
    )
    carry(stage, Reply)
    carry(stage, Commit)
    stage.say(
        "The decision has also gone through each shard's log, and the money has moved."
    )
    carry(stage, Ack)
    stage.say("Nobody is in doubt anymore, so the coordinator may forget T1.")
    for server in stage.cast.servers:
        stage.expect(f"{server} decided Commit(T1)")
