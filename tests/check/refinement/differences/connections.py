"""Differences in the connections between leaders and learners: here each server notices a loss by itself."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from tests.check.models.zab_spec_failures import remove_learner, shut_down
from tests.check.models.zab_spec_state import FOLLOWING, LEADING, LOOKING, State
from tests.check.refinement.differences.changes import with_channel
from tests.check.refinement.explaining import Difference, Event


class EachElectsForItself(Difference):
    """A server that is looking, or follows a leader and has not connected yet, may believe in any leader."""

    where = "protocols/election/elector.py, take_office of protocols/zab/peer.py"
    action = "UpdateLeader, FollowLeader, ConnectAndFollowerSendCEPOCH: leaderOracle"
    why = (
        "The specification has an oracle instead of an election: one name, which is the same for all servers. In an "
        "election, servers may believe in different leaders at the same time, and a leader may still have followers "
        "while another one is being elected."
    )

    def moves(self, state: State, x: int, event: Event) -> Iterator[State]:
        server = state.servers[x]
        if server.state == LOOKING or (server.state == FOLLOWING and server.leader is None):
            yield from (state._replace(oracle=j) for j in range(len(state.servers)) if j not in (x, state.oracle))


class OneEndClosesFirst(Difference):
    """A leader or a learner closes their connection. The other end continues until it notices this."""

    where = "Closed: drop of protocols/zab/primary.py, hang_up of protocols/zab/learner.py"
    action = "Timeout; the abnormal cases of FollowerProcessNEWEPOCH and FollowerProcessNEWLEADER"
    why = (
        "In the specification both ends lose a connection in one step, with all its messages. A real server that "
        "closes a connection cannot change the state of the other one. Its earlier messages still arrive and have an "
        "effect. Messages to it are lost. A learner may register with a leader that has just closed the connection."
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
    """A leader that has lost its quorum continues to lead for a while."""

    where = "lose_learner of protocols/zab/leader.py, look_around of protocols/zab/primary.py"
    action = "Timeout, Restart: LeaderShutdown"
    why = (
        "ZooKeeper's leader counts its learners once in each tick. For its first quorum it waits up to initLimit, "
        "because learners connect one after the other. In the specification a leader stops in the same step in which "
        "it loses its quorum."
    )

    def moves(self, state: State, x: int, event: Event) -> Iterator[State]:
        for i, server in enumerate(state.servers):
            for j in sorted(server.learners - {i}) if server.state == LEADING else ():
                if x in (i, j) and not state.is_quorum(server.learners - {j}):
                    yield from let_go(state, i, j)


class ResignsAlone(Difference):
    """A leader stops leading. Its learners continue until they notice this."""

    where = "give_up of protocols/zab/peer.py, resign of protocols/zab/leader.py"
    action = "Timeout, Restart: LeaderShutdown"
    why = (
        "A leader that gives up cannot change the state of its learners to LOOKING. It may also give up for reasons "
        "that the specification does not have: initLimit has passed, the counter of the zxid is used up, or there was "
        "an alarm."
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
