"""What the alarm under a board of ZAB says to a reader who knows no notation."""

from consensus_lab.kernel import View
from consensus_lab.language.sentences import tr
from consensus_lab.protocols.reading import running
from consensus_lab.protocols.zab.invariants import announced, disks, initial_peers
from consensus_lab.protocols.zab.peer import Peer


def plain_witness(view: View, invariant_name: str) -> str:
    """Say without notation how an invariant is violated. Empty if we have no words."""
    if invariant_name == "Durable":
        return _on_too_few_disks(view)
    if invariant_name == "PrimaryIntegrity":
        return _unknown_to_the_leader(view)
    if invariant_name == "ShouldNotBeTriggered":
        return _unexpected_message(view)
    return ""


def _unexpected_message(view: View) -> str:
    for me, peer in running(view, Peer).items():
        if peer.alarm:
            return tr("{node} got a message that it should never get", node=me)
    return ""


def _on_too_few_disks(view: View) -> str:
    txns = [txn for _, txn in announced(view)]
    all_disks = disks(view)
    quorum = next(iter(initial_peers(view).values())).quorum_after(txns)
    for txn in txns:
        holders = [server for server, disk in all_disks.items() if disk.holds(txn)]
        if not quorum.reached(holders):
            return tr(
                "the committed write {zxid} is on {count} of {total} disks",
                zxid=str(txn.zxid),
                count=len(holders),
                total=len(all_disks),
            )
    return ""


def _unknown_to_the_leader(view: View) -> str:
    peers = running(view, Peer)
    all_disks = disks(view)
    for server, txn in announced(view):
        leader = peers[server].leader if server in peers else None
        if leader is None or leader == server or leader not in peers:
            continue
        if txn.zxid.epoch < peers[leader].epoch and not all_disks[leader].holds(txn):
            return tr(
                "{node} has applied write {zxid}, which its leader {leader} lacks",
                node=server,
                zxid=str(txn.zxid),
                leader=leader,
            )
    return ""
