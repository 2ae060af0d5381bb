"""Invariants that ZAB's cast does not have, and that some wrong answers violate."""

from itertools import pairwise

from consensus_lab.kernel import Address, View, invariant
from consensus_lab.protocols.zab.invariants import (
    all_disks_of,
    disks,
    initial_peers,
    peers,
)
from consensus_lab.protocols.zab.messages import State, ZabState


@invariant(
    "Best",
    "at startup, there was a quorum in which no server had a "
    "better history than the leader",
)
def the_best_leads(view: View) -> str | None:
    """Histories are compared by currentEpoch, then by the last zxid."""
    rank = {
        address: (initial.current_epoch, initial.history.last_logged)
        for address, initial in initial_peers(view).items()
    }
    for address, peer in peers(view).items():
        not_better = [other for other in rank if rank[other] <= rank[address]]
        if peer.state is State.LEADING and not peer.quorum.reached(not_better):
            return (
                f"{address} is the leader, but the only servers without a better "
                f"history are {', '.join(not_better)}"
            )
    return None


@invariant(
    "Later", "the leader chooses a later epoch than any that its followers had accepted"
)
def chosen_is_later(view: View) -> str | None:
    initial = initial_peers(view)
    for address, peer in peers(view).items():
        for follower in sorted(peer.connecting):  # those that reported their epoch
            accepted_epoch = initial[follower].accepted_epoch
            if accepted_epoch >= peer.epoch and peer.epoch_chosen:
                return (
                    f"{address} proposes epoch {peer.epoch}, but {follower} had "
                    f"accepted {accepted_epoch}"
                )
    return None


@invariant("Memory", "a server remembers the epochs that are on its disk")
def epochs_are_known(view: View) -> str | None:
    all_disks = disks(view)
    for address, peer in peers(view).items():
        disk = all_disks[address]
        if (peer.accepted_epoch, peer.current_epoch) < (disk.accepted, disk.current):
            return (
                f"{address} remembers epoch {peer.accepted_epoch}, but "
                f"its disk has {disk.accepted}"
            )
    return None


@invariant(
    "Accepted", "no server enters an epoch before a quorum has accepted it on disk"
)
def entered_is_accepted(view: View) -> str | None:
    all_disks = disks(view)
    for address, peer in initial_peers(view).items():
        current = all_disks[address].current
        accepted = [
            name
            for name in all_disks
            if any(disk.accepted >= current for disk in all_disks_of(view, name))
        ]
        if not peer.quorum.reached(accepted):
            return (
                f"{address} is in epoch {current}, "
                f"which only {', '.join(accepted)} has accepted"
            )
    return None


def _latest_epoch(view: View, server: Address) -> int:
    """The highest currentEpoch on a server's disk, or on one that it has lost."""
    return max(disk.current for disk in all_disks_of(view, server))


@invariant(
    "Entered", "a server serves only in an epoch that a quorum has entered on disk"
)
def who_serves_is_supported(view: View) -> str | None:
    servers = initial_peers(view)
    for address, peer in peers(view).items():
        epoch = peer.current_epoch
        entered = [name for name in servers if _latest_epoch(view, name) >= epoch]
        if peer.zab_state is ZabState.BROADCAST and not peer.quorum.reached(entered):
            names = ", ".join(entered) or "nobody"
            return f"{address} serves in epoch {epoch}, which only {names} has entered"
    return None


@invariant(
    "Counted",
    "if the leader counts a follower as having entered the epoch, "
    "the follower has that epoch on disk",
)
def counted_has_entered(view: View) -> str | None:
    for address, peer in peers(view).items():
        for follower in sorted(peer.entered):
            is_behind = _latest_epoch(view, follower) < peer.epoch
            if is_behind and peer.state is State.LEADING:
                return (
                    f"{address} counts {follower} as being in epoch {peer.epoch}, "
                    "which is not on its disk"
                )
    return None


@invariant(
    "Vouches",
    "a server that has entered an epoch has on its disk exactly the "
    "history that the epoch began with",
)
def epoch_vouches_for_history(view: View) -> str | None:
    """Compare the earlier epochs of each log with those of the leader's log."""
    all_disks = disks(view)
    for address, disk in all_disks.items():
        if not disk.leaders:
            continue  # It has entered no epoch during this run.
        epoch, leader = disk.leaders[-1]
        leader_disk = all_disks[leader]
        zxids = {txn.zxid for txn in disk.log if txn.zxid.epoch < epoch}
        expected = {txn.zxid for txn in leader_disk.log if txn.zxid.epoch < epoch}
        # Two logs can be compared only if they begin after the same snapshot.
        if leader_disk.base == disk.base and zxids != expected:
            count = len(zxids.symmetric_difference(expected))
            return (
                f"{address} has followed {leader} into epoch {epoch}, "
                f"but {count} transactions differ"
            )
    return None


@invariant("Honest", "no server claims to have processed more than it has logged")
def processed_is_logged(view: View) -> str | None:
    for address, peer in peers(view).items():
        claimed, logged = peer.history.last_processed, peer.history.last_logged
        # The counter 0 marks the beginning of an epoch, which is in no log.
        if claimed.counter != 0 and claimed > logged:
            return (
                f"{address} claims to have processed {claimed}, "
                f"but its log ends at {logged}"
            )
    return None


@invariant("Whole", "a log has no gaps")
def logs_have_no_hole(view: View) -> str | None:
    for address, disk in disks(view).items():
        zxids = [txn.zxid for txn in disk.log]
        for before, zxid in pairwise(zxids):
            if zxid.epoch == before.epoch and zxid.counter != before.counter + 1:
                return f"{address}'s log has {zxid} right after {before}"
        # In a later epoch than the snapshot's (`base`), the log must begin at 1.
        if zxids and zxids[0].counter > 1 and zxids[0].epoch > disk.base.epoch:
            return f"{address}'s log begins with {disk.log[0].zxid}"
    return None
