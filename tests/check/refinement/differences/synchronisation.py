"""How a follower is brought up to date: in Zab.tla NEWLEADER carries the whole history."""

from collections.abc import Iterator

from tests.check.models.zab_spec_state import BROADCAST, FOLLOWING, SYNCHRONIZATION, Message, Server, State
from tests.check.refinement.differences.changes import common_beginning, with_channel
from tests.check.refinement.explaining import Difference, Event


class CutsBeforeNewleader(Difference):
    """A follower truncates entries that its leader lacks before it adopts the rest of the leader's history."""

    where = "truncate of protocols/zab/learner.py"
    action = "FollowerProcessNEWLEADER"
    why = (
        "In the specification, NEWLEADER contains the entire history, which replaces the follower's old history. In "
        "our protocol, TRUNC arrives before NEWLEADER, and the follower truncates its log immediately."
    )

    def moves(self, state: State, x: int, event: Event) -> Iterator[State]:
        follower = state.servers[x]
        if follower.state != FOLLOWING or follower.phase != SYNCHRONIZATION or follower.leader is None:
            return
        coming = state.channels[follower.leader][x]
        if coming and coming[0].kind == "NEWLEADER":
            common = common_beginning(follower.history, coming[0].history)
            if len(common) < len(follower.history):
                yield state.change(x, history=common)


class OutstandingIsProposedAnew(Difference):
    """A late follower receives the committed transactions as its history, and the outstanding ones as proposals."""

    where = "synchronise of protocols/zab/leader.py, committed_proposals of protocols/zab/learner.py"
    action = "LeaderProcessACKEPOCH"
    why = (
        "In the specification, NEWLEADER contains everything that the leader has logged, and ACKLD acknowledges all of "
        "it. Our leader sends the uncommitted transactions separately, and the follower acknowledges each of them "
        "individually (ZOOKEEPER-4394)."
    )

    def alter(self, action: str, before: State, after: State, x: int) -> State:
        leader = after.servers[x]
        if action != "LeaderProcessACKEPOCH" or leader.phase != BROADCAST:
            return after
        for j in sorted(leader.learners - {x}):
            channel = after.channels[x][j]
            if channel and channel != before.channels[x][j] and channel[-1].kind == "NEWLEADER":
                apart = (*channel[:-1], *self.taken_apart(channel[-1], leader))
                after = with_channel(after, x, j, apart)
        return after

    def taken_apart(self, newleader: Message, leader: Server) -> Iterator[Message]:
        committed = leader.committed.index
        yield newleader._replace(history=newleader.history[:committed])
        for known in newleader.history[committed:]:
            yield Message("PROPOSE", zxid=known.zxid, value=known.value)


class ForgetsAcknowledgements(Difference):
    """When a follower is synchronized again, its acknowledgments from an earlier connection no longer count."""

    where = "forget_acks of protocols/zab/leader.py"
    action = "LeaderProcessACKEPOCH"
    why = (
        "The follower will either acknowledge the outstanding transactions again or have to truncate them. In the "
        "specification, the old acknowledgments still count. That is safe there, because the follower's history is "
        "replaced in a single step by one that contains those transactions."
    )

    def alter(self, action: str, before: State, after: State, x: int) -> State:
        leader = after.servers[x]
        if action != "LeaderProcessACKEPOCH" or leader.phase != BROADCAST:
            return after
        anew = {j for j in range(len(after.servers)) if before.channels[j][x] != after.channels[j][x]}
        committed = leader.committed.index
        forgotten = tuple(known._replace(acks=known.acks - anew) for known in leader.history[committed:])
        return after.change(x, history=(*leader.history[:committed], *forgotten))
