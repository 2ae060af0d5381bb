"""A leader votes before its group has logged the question, and then crashes."""

from consensus_lab.protocols.replicated_commit.invariants import money
from consensus_lab.protocols.replicated_commit.messages import (
    Lock,
    Locked,
    Reply,
    Request,
)
from consensus_lab.protocols.replicated_commit.teaching.cast import cast
from consensus_lab.protocols.replicated_commit.teaching.staging import (
    carry,
    lose,
    settle,
)
from consensus_lab.protocols.replicated_commit.teaching.wrong_variants import (
    SpeaksBeforeLog,
)
from consensus_lab.protocols.two_phase_commit.messages import Commit
from consensus_lab.scenarios.scenario import scenario
from consensus_lab.scenarios.script_runner import Stage


@scenario(
    "A leader votes first and replicates later",
    cast(clients=1, replica=SpeaksBeforeLog).claiming(money),
    summary=(
        "A yes vote that only the leader knows about is lost when the leader crashes. "
        "The transfer commits, but only Bob's half of it happens."
    ),
    variant="Broken: a leader answers before its group has logged the message",
)
def votes_too_soon(stage: Stage) -> None:
    stage.show("servers, p1, p2")
    stage.fold("c1 asks to move 30 from Ann to Bob, and the coordinator begins T1.")
    settle(stage)
    stage.take("submit c1 Call")
    carry(stage, Request)
    lose(stage, ("a2", "a3"))
    stage.rounds()
    carry(stage, Lock, slow_group="p1")
    stage.say("In p1, only the leader a1 has been asked, and nothing is logged yet.")
    carry(stage, Locked, slow_group="p1")
    stage.say("a1 has voted anyway, although a2 and a3 know nothing about T1.")
    stage.take("crash a1")
    for follower in ("a2", "a3"):
        stage.take(f"drop a1 -> {follower} oldest Accept")
        stage.take(f"drop a1 -> {follower} oldest Accept")
    stage.ask(
        "a2 takes over, and is told to commit T1. What happens to Ann's account? "
        "| it loses 30 | *it keeps its 100"
    )
    stage.show("forgotten, opening")
    stage.fold("a2 becomes the leader of p1. Its log has no trace of T1.")
    stage.take("fire a2 LeaderSilent")
    settle(stage)
    stage.rounds()
    carry(stage, Commit)
    stage.say(
        "p1 has never heard of T1, so Ann pays nothing, but Bob still gets his 30."
    )
    stage.highlight()
    stage.hide("servers")
    stage.fold("c1 is told that it has paid, and then asks for an audit.")
    carry(stage, Reply)
    stage.take("submit c1 Call(Audit())")
    for kind in (Request, Lock, Locked, Commit, Reply):
        carry(stage, kind)
    stage.say(
        "The bank has created money, because a yes vote was lost along with one server."
    )
    stage.expect("violated MONEY")
