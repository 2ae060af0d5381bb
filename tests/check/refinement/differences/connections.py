"""Differences in the connections between leaders and learners: here each server notices a loss by itself."""

from collections.abc import Iterable, Iterator

from tests.check.models.zab_spec_failures import remove_learner, shut_down
from tests.check.models.zab_spec_state import FOLLOWING, LEADING, LOOKING, State
from tests.check.refinement.differences.changes import with_channel
from tests.check.refinement.explaining import Difference, Event


class EachElectsForItself(Difference):
    """A server that is looking for a leader, or has not yet connected to its leader, may believe in any leader."""

    where = "protocols/election/elector.py, take_office of protocols/zab/peer.py"
    action = "UpdateLeader, FollowLeader, ConnectAndFollowerSendCEPOCH: leaderOracle"
    why = (
        "Instead of an election, the specification has an oracle that names the same leader to all servers. In a real "
        "election, different servers may believe in different leaders at the same time, and one leader may still have "
        "followers while another is being elected."
    )

    def moves(self, state: State, x: int, event: Event) -> Iterator[State]:
        server = state.servers[x]
        if server.state == LOOKING or (server.state == FOLLOWING and server.leader is None):
            yield from (state._replace(oracle=j) for j in range(len(state.servers)) if j not in (x, state.oracle))


class OneEndClosesFirst(Difference):
    """When a leader or a learner closes their connection, the other end continues until it notices."""

    where = "Closed: drop of protocols/zab/primary.py, hang_up of protocols/zab/learner.py"
    action = "Timeout; the abnormal cases of FollowerProcessNEWEPOCH and FollowerProcessNEWLEADER"
    why = (
        "In the specification, both ends lose a connection in a single step, along with all of its messages. A real "
        "server that closes a connection cannot change the state of the server at the other end. The messages that it "
        "sent earlier still arrive and take effect, while messages that are sent to it are lost. A learner may even "
        "register with a leader that has just closed the connection."
    )

    def moves(self, state: State, x: int, event: Event) -> Iterator[State]:
        server = state.servers[x]
        if server.state == LEADING:
            for j in sorted(server.learners - {x}):
                if state.is_quorum(server.learners - {j}):
                    yield from let_go(state, x, j)
        if server.state == FOLLOWING:
            yield silenced(shut_down(state, x))
            if server.leader is None:
                yield from (silenced(state.change(x, leader=j)) for j in range(len(state.servers)) if j != x)

    def alter(self, action: str, before: State, after: State, x: int) -> State:
        return silenced(after)


class LeadsOnWithoutAQuorum(Difference):
    """A leader that has lost its quorum continues to act as the leader for a while."""

    where = "lose_learner of protocols/zab/leader.py, look_around of protocols/zab/primary.py"
    action = "Timeout, Restart: LeaderShutdown"
    why = (
        "In the specification, a leader stops in the same step in which it loses its quorum. ZooKeeper's leader, by "
        "contrast, counts its learners only once per tick. It also waits up to initLimit for its first quorum, because "
        "the learners connect one after another."
    )

    def moves(self, state: State, x: int, event: Event) -> Iterator[State]:
        for i, server in enumerate(state.servers):
            for j in sorted(server.learners - {i}) if server.state == LEADING else ():
                if x in (i, j) and not state.is_quorum(server.learners - {j}):
                    yield from let_go(state, i, j)


class ResignsAlone(Difference):
    """When a leader steps down, its learners continue until they notice."""

    where = "give_up of protocols/zab/peer.py, resign of protocols/zab/leader.py"
    action = "Timeout, Restart: LeaderShutdown"
    why = (
        "A real leader that steps down cannot change the state of its learners to LOOKING. It may also step down for "
        "reasons that the specification does not have: because initLimit has passed, because the zxid counter has run "
        "out, or because an alarm was raised."
    )

    def moves(self, state: State, x: int, event: Event) -> Iterator[State]:
        if state.servers[x].state == LEADING:
            alone = shut_down(state, x).change(x, learners=frozenset())
            yield from notified_or_not(alone, x, state.servers[x].learners)


def let_go(state: State, leader: int, learner: int) -> Iterator[State]:
    """The leader's part of a lost connection."""
    yield from notified_or_not(remove_learner(state, leader, learner), leader, {learner})


def notified_or_not(state: State, leader: int, learners: Iterable[int]) -> Iterator[State]:
    """Closing does not wait for the disk, and a NEWEPOCH that does wait for it is then never sent."""
    yield silenced(state)
    for j in learners:
        channel = state.channels[leader][j]
        if channel and channel[-1].kind == "NEWEPOCH":
            state = with_channel(state, leader, j, channel[:-1])
    yield silenced(state)


def silenced(state: State) -> State:
    """Remove messages that will be ignored, because their receiver has closed the connection or never had it."""
    for i in range(len(state.servers)):
        for j, receiver in enumerate(state.servers):
            heeds = i in receiver.learners if receiver.state == LEADING else receiver.leader == i
            if state.channels[i][j] and not heeds:
                state = with_channel(state, i, j, ())
    return state
