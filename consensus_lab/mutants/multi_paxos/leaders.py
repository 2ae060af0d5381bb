"""Leaders and acceptors that propose, vote or report wrongly."""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from consensus_lab.kernel import Address, Context, Recovered
from consensus_lab.mutants import Search, up_to, wrong
from consensus_lab.mutants.multi_paxos.claims import another_stands, no_slot_is_left_out
from consensus_lab.mutants.multi_paxos.stories import (
    BOTH_PROPOSALS_ARE_LOST,
    LED_BY_S1,
    LOST,
    ONE_VOTE_OF_FIVE_BESIDE_ITS_OWN,
    RED,
    RED_IN_S3_AND_BLUE_CHOSEN,
    RED_IS_PROPOSED,
    S2_TAKES_OVER,
    SLOT_2_REACHES_NO_SERVER,
)
from consensus_lab.protocols.multi_paxos.messages import (
    NOOP,
    Accept,
    Accepted,
    Command,
    Commit,
    HeartbeatDue,
    Prepare,
    Promise,
    State,
)
from consensus_lab.protocols.multi_paxos.server import HEARTBEAT, Server

# -- the new leader ----------------------------------------------------------------------------------------------------


RED_IN_ONE_LOG_BLUE_CHOSEN = f"""
    {RED_IN_S3_AND_BLUE_CHOSEN}
    deliver s3 -> s3 Promise
    deliver s3 -> s1 Prepare
    run for 3 s
    expect s3.store = {{x: red}}
    expect s3.applied = 2
"""
RED_IS_IN_ONE_LOG = up_to(RED_IN_ONE_LOG_BLUE_CHOSEN, "resume s3")


@wrong(
    "the new leader takes the command of the lowest vote reported, not of the highest",
    refutes="P2b",
    story=RED_IN_ONE_LOG_BLUE_CHOSEN,
    cast={"wishes": ()},
    search=Search(6, {"timeouts": 1}, after=RED_IS_IN_ONE_LOG),
)
class TakesTheLowestVote(Server):
    def choose_command(self, told: list[Accept]) -> Command:
        return min(told, key=lambda vote: vote.ballot).command if told else NOOP


@wrong(
    "the new leader takes the command of the vote that arrives first, such as its own",
    refutes="P2b",
    story=RED_IN_ONE_LOG_BLUE_CHOSEN,
    cast={"wishes": ()},
    search=Search(6, {"timeouts": 1}, after=RED_IS_IN_ONE_LOG),
)
class TakesTheFirstVoteTold(Server):
    def choose_command(self, told: list[Accept]) -> Command:
        return told[0].command if told else NOOP


@wrong(
    "the new leader fills every open slot with a no-op, even if its command is chosen",
    refutes="P2b",
    story=RED_IN_ONE_LOG_BLUE_CHOSEN,
    cast={"wishes": ()},
    search=Search(6, {"timeouts": 1}, after=RED_IS_IN_ONE_LOG),
)
class ForgetsWhatItWasTold(Server):
    def choose_command(self, told: list[Accept]) -> Command:
        return NOOP


THREE_SLOTS_OF_WHICH_THE_SECOND_IS_A_HOLE = f"""
    {SLOT_2_REACHES_NO_SERVER}
    sync s1
    sync s2
    crash s1
    {S2_TAKES_OVER}
"""
A_HOLE_BELOW_WHAT_IS_CHOSEN = f"""
    {THREE_SLOTS_OF_WHICH_THE_SECOND_IS_A_HOLE}
    run for 2 s
    expect s3.store = {{x: red, y: green, z: blue}}
"""
A_HOLE = up_to(A_HOLE_BELOW_WHAT_IS_CHOSEN, "crash s1")


@wrong(
    "the new leader moves commands down into an empty slot, instead of filling it with a no-op",
    refutes="P2b",
    story=A_HOLE_BELOW_WHAT_IS_CHOSEN,
    cast={"wishes": (), "clients": 3},
    search=Search(8, {"timeouts": 2}, after=A_HOLE),
)
class ClosesTheGap(Server):
    def commands_begun(self, told: Mapping[int, list[Accept]]) -> list[Command]:
        return [self.choose_command(told[slot]) for slot in sorted(told)]


@wrong(
    "the new leader leaves a slot empty, so nothing after it is ever applied",
    refutes="expect",
    story=A_HOLE_BELOW_WHAT_IS_CHOSEN,
    cast={"wishes": (), "clients": 3},
    search=Search(6, {"timeouts": 2}, claim=no_slot_is_left_out, after=A_HOLE),
)
class LeavesTheHole(Server):
    def propose(self, command: Command, ctx: Context) -> None:
        if command == NOOP:
            self.next_slot += 1
        else:
            super().propose(command, ctx)


@wrong(
    "the new leader applies its own votes without a phase 2 in its own ballot",
    refutes="Agreement",
    story=RED_IN_ONE_LOG_BLUE_CHOSEN,
    cast={"wishes": ()},
    search=Search(6, {"timeouts": 1}, after=RED_IS_IN_ONE_LOG),
)
class TrustsItsOwnLog(Server):
    def lead(self, ctx: Context) -> None:
        self.decisions |= {slot: vote.command for slot, vote in self.votes.items()}
        self.apply_decisions(ctx)
        super().lead(ctx)


A_LEADER_IS_RESTARTED = f"""
    {RED_IS_PROPOSED}
    deliver s1 -> s2 Accept
    sync s2
    drop s1 -> s3 Accept
    crash s1
    recover s1
    submit c2 Call(Put(key=x, value=blue))
    run for 3 s
    expect s3.applied = 2
"""
BLUE_IS_ASKED_FOR = f"""
    {up_to(A_LEADER_IS_RESTARTED, "drop s1 -> s3 Accept")}
    submit c2 Call(Put(key=x, value=blue))
"""


@wrong(
    "a leader continues to lead after a crash, and uses a slot twice in one ballot",
    refutes="OneCommandPerBallot",
    story=A_LEADER_IS_RESTARTED,
    cast={"wishes": ()},
    search=Search(4, {"timeouts": 0, "crashes": 1, "copies": 2}, after=BLUE_IS_ASKED_FOR),
)
class LeadsOnAfterACrash(Server):
    def begin_again(self, recovered: Recovered, ctx: Context) -> None:
        if self.promised.proposer == ctx.me:
            self.state, self.ballot = State.LEADING, self.promised
            self.beat(HeartbeatDue(), ctx)
        else:
            super().begin_again(recovered, ctx)


# -- the leader commits ------------------------------------------------------------------------------------------------


@wrong(
    "the leader announces slots as committed before they are chosen",
    refutes="Chosen",
    story=ONE_VOTE_OF_FIVE_BESIDE_ITS_OWN,
    cast={"wishes": (), "servers": 5},
    search=Search(6, {"timeouts": 1}, after=RED),
)
class CommitsWhatItProposes(Server):
    def tell_committed(self, replicas: Iterable[Address], ctx: Context) -> None:
        ctx.broadcast(replicas, Commit(self.ballot, self.next_slot - 1), eager=True)


A_VOTE_ARRIVES_TWICE = f"""
    {RED_IS_PROPOSED}
    deliver s1 -> s2 Accept
    drop s1 -> s3 Accept
    sync s2
    crash s2
    duplicate s2 -> s1 Accepted
    duplicate s2 -> s1 Accepted
    deliver s2 -> s1 Accepted
    deliver s2 -> s1 Accepted
    expect s1.applied = 0
"""


@wrong(
    "a vote that arrives twice counts twice",
    refutes="expect",
    story=A_VOTE_ARRIVES_TWICE,
    cast={"wishes": ()},
    search=Search(6, {"timeouts": 1, "crashes": 1, "duplicates": 1}, after=RED),
)
class CountsMessages(Server):
    def count_vote(self, accepted: Accepted, ctx: Context) -> None:
        if accepted.ballot == self.ballot and accepted.slot in self.proposals:
            if self.voters[accepted.slot]:
                self.decide(accepted.slot, ctx)
            else:
                self.voters[accepted.slot] |= {ctx.sender}


@wrong(
    "the leader never sends a proposal again that was lost",
    refutes="expect",
    story=BOTH_PROPOSALS_ARE_LOST,
    cast={"wishes": ()},
    search=Search(12, {"timeouts": 2, "prune": another_stands}, reaches="s3.applied = 1", after=LOST),
)
class NeverRepeats(Server):
    def beat(self, due: HeartbeatDue, ctx: Context) -> None:
        self.tell_committed(self.others(ctx), ctx)
        ctx.set_timer(HeartbeatDue(), HEARTBEAT)


# -- the acceptor ------------------------------------------------------------------------------------------------------


CRASH_BEFORE_THE_VOTE = f"""
    {RED_IS_PROPOSED}
    deliver s1 -> s2 Accept
    crash s2
    drop s1 -> s3 Accept
    run for 0.05 s
    expect s1.applied = 0
"""


@wrong(
    "the vote is sent before it is on disk",
    refutes="Chosen",
    story=CRASH_BEFORE_THE_VOTE,
    cast={"wishes": ()},
    search=Search(6, {"timeouts": 1, "crashes": 1}, after=RED),
)
class VotesBeforeTheDisk(Server):
    def accept(self, accept: Accept, ctx: Context) -> None:
        if accept.ballot >= self.promised:
            ctx.send(accept.ballot.proposer, Accepted(accept.ballot, accept.slot))
            ctx.force(accept)
            self.restore(accept)


THREE_SLOTS_CHOSEN_AND_THE_LEADER_LOST = f"""
    {LED_BY_S1}
    cut s1 -> s3
    submit c1 Call(Put(key=x, value=red))
    submit c2 Call(Put(key=y, value=green))
    submit c3 Call(Put(key=z, value=blue))
    run until s1.applied = 3
    crash s1
    heal all
    run for 2 s
    expect s3.store = {{x: red, y: green, z: blue}}
"""


@wrong(
    "the promise reports the vote in one slot, not those in all slots",
    refutes="P2b",
    story=THREE_SLOTS_CHOSEN_AND_THE_LEADER_LOST,
    cast={"wishes": (), "clients": 3},
    search=Search(6, {"timeouts": 1}, after=up_to(THREE_SLOTS_CHOSEN_AND_THE_LEADER_LOST, "heal all")),
)
class TellsOnlyItsLastVote(Server):
    def promise_for(self, prepare: Prepare) -> Promise:
        promise = super().promise_for(prepare)
        return Promise(promise.ballot, promise.votes[-1:], promise.snapshot)


ONLY_A_SNAPSHOT_IS_LEFT = f"""
    {LED_BY_S1}
    crash s3
    submit c1 Call(Put(key=x, value=red))
    run until s2.applied = 1
    run for 0.01 s
    crash s1
    recover s3
    fire s3 LeaderSilent
    submit c2 Call(Put(key=y, value=blue))
    run for 2 s
    expect s3.store = {{x: red, y: blue}}
"""
ONLY_A_SNAPSHOT = f"""
    {up_to(ONLY_A_SNAPSHOT_IS_LEFT, "recover s3")}
    submit c2 Call(Put(key=y, value=blue))
"""


@wrong(
    "the promise leaves out the snapshot, so the slots in it look empty",
    refutes="P2b",
    story=ONLY_A_SNAPSHOT_IS_LEFT,
    cast={"wishes": (), "snapshot_every": 1},
    search=Search(11, {"timeouts": 2}, after=ONLY_A_SNAPSHOT),
)
class WithholdsItsSnapshot(Server):
    def promise_for(self, prepare: Prepare) -> Promise:
        return Promise(prepare.ballot, self.votes_from(prepare.from_slot), None)
