"""What the board and its sentences need to know about a group."""

from consensus_lab.kernel import Address, View
from consensus_lab.kernel.failure import leads
from consensus_lab.protocols.replicated_commit.replica import Replica


def replicas_of(view: View, group: str) -> dict[Address, Replica]:
    """The servers of a group that are up."""
    replicas = {}
    for server in view.cast.groups[group]:
        process = view.processes.get(server)
        if isinstance(process, Replica):
            replicas[server] = process
    return replicas


def most_advanced(view: View, group: str) -> Replica | None:
    """The running server that has applied the most entries. None if all are down."""
    replicas = replicas_of(view, group).values()
    return max(replicas, key=lambda replica: replica.applied, default=None)


def leaders_of(view: View, group: str) -> list[Address]:
    """The servers that believe that they lead. A deposed one may not know it yet."""
    replicas = replicas_of(view, group)
    return [server for server, replica in replicas.items() if leads(replica)]


def is_candidate(replica: Replica) -> bool:
    """Whether a server is trying to become the leader, in Multi-Paxos or in Raft."""
    state = getattr(replica.log, "state", None)  # A user's log may have none.
    return getattr(state, "name", "") in ("PREPARING", "CANDIDATE")
