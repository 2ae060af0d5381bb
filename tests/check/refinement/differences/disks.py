"""Differences because of disks: in Zab.tla a write takes no time, and nothing is lost."""

from collections.abc import Iterator

from tests.check.models.zab_spec_state import (
    BROADCAST,
    DISCOVERY,
    LEADING,
    LOOKING,
    SYNCHRONIZATION,
    Committed,
    Message,
    Server,
    State,
    replace_at,
)
from tests.check.refinement.differences.changes import common_beginning, holds, with_channel
from tests.check.refinement.explaining import Difference, Event


class OwnDiskIsAskedToo(Difference):
    """A leader treats its own disk like any other, and sends itself an ACK once the record has been written."""

    where = "begin_epoch of protocols/zab/leader.py, propose of protocols/zab/primary.py"
    action = "SwitchToLeader, LeaderProcessACKEPOCH, LeaderProcessRequest"
    why = (
        "In the specification, writes take no time, so a leader is in ackldRecv from the beginning, and it is in "
        "ackSid for everything that it logs. Our leader sends out proposals while its own disk is still writing, and "
        "other servers' disks may finish first."
    )

    def alter(self, action: str, before: State, after: State, x: int) -> State:
        was, now = before.servers[x], after.servers[x]
        if now.state != LEADING:
            return after
        if was.state != LEADING:
            return after.change(x, acklds=replace_at(now.acklds, x, None))
        if was.phase == DISCOVERY and now.phase == SYNCHRONIZATION:
            return after.send(x, x, Message("ACKLD"))
        if action == "LeaderProcessRequest":
            unasked = now.history[-1]._replace(acks=frozenset())
            history = (*now.history[:-1], unasked)
            return after.change(x, history=history).send(x, x, Message("ACK", zxid=unasked.zxid))
        return self.not_to_itself(after, x)

    def not_to_itself(self, state: State, x: int) -> State:
        """LeaderProcessACKLD answers whoever is late, be it the leader itself: that is not said."""
        kept = tuple(message for message in state.channels[x][x] if message.kind != "COMMITLD")
        return with_channel(state, x, x, kept)


class WritingTakesTime(Difference):
    """A crash undoes changes that are not yet on disk. No leader may rely on them, and they are never committed."""

    where = "law 2 of the kernel (kernel/node.py); Crash of sim/faults.py"
    action = "Restart"
    why = (
        "In the specification, a server stores its history, acceptedEpoch and currentEpoch in the same step in which "
        "they change. In our servers the write takes time, so a crash may still undo the change. For that reason, they "
        "do not send any message about a change until it is on disk."
    )

    def moves(self, state: State, x: int, event: Event) -> Iterator[State]:
        if event.crashed != x or state.servers[x].state != LOOKING:
            return
        found = event.goal.servers[x]
        disk = {"history": found.history, "accepted_epoch": found.accepted_epoch, "current_epoch": found.current_epoch}
        if may_be_undone(event.before, event.before.change(x, **disk), x):
            yield state.change(x, committed=Committed(), **disk)


def may_be_undone(before: State, after: State, x: int) -> bool:
    """Whether no leader relies on the data that server x has lost."""
    was, found = before.servers[x], after.servers[x]
    fell = found.accepted_epoch <= was.accepted_epoch and found.current_epoch <= was.current_epoch
    leaders = [leader for leader in after.servers if leader.state == LEADING]
    relied = any(relies_on_epochs(leader, found, x) or relies_on_history(leader, was, found, x) for leader in leaders)
    return fell and not relied and keeps_what_is_committed(after)


def relies_on_epochs(leader: Server, found: Server, x: int) -> bool:
    """Whether server x has told that it is in an epoch and is not, or is in it without its history."""
    if leader.ackes[x] is not None and found.accepted_epoch < leader.accepted_epoch:
        return True
    if leader.phase == DISCOVERY or found.current_epoch > leader.current_epoch:
        return False
    if found.current_epoch < leader.current_epoch:
        return leader.acklds[x] is not None
    begun = [known for known in leader.history if known.zxid[0] < leader.current_epoch]
    return not len(begun) <= len(common_beginning(found.history, leader.history)) == len(found.history)


def relies_on_history(leader: Server, was: Server, found: Server, x: int) -> bool:
    """Whether the leader counts, or has counted, an acknowledgement of what is lost."""
    first = 0 if x in leader.learners else leader.committed.index
    counted = leader.history[first:] if leader.phase == BROADCAST else ()
    return any(
        x in known.acks and holds(was.history, known.zxid) and not holds(found.history, known.zxid)
        for known in counted
    )  # fmt: skip


def keeps_what_is_committed(state: State) -> bool:
    """Whether a quorum has whatever anybody knows to be committed."""
    for server in state.servers:
        for known in server.history[: server.committed.index]:
            holders = [i for i, other in enumerate(state.servers) if holds(other.history, known.zxid)]
            if not state.is_quorum(holders):
                return False
    return True
