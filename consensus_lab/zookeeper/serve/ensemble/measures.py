"""The metrics of an ensemble's member, and the facts that its admin server shows, with the names of Apache's servers.

They are read from the process between its steps, so the protocol needs no code for them. Changes of state are
logged in the same words as on Apache's server, because monitoring programs search for those. (Apache: QuorumPeer.java,
Leader.java, LeaderZooKeeperServer.java, Commands.java.)
"""

import logging
from collections.abc import Sequence
from typing import TYPE_CHECKING

from consensus_lab.kernel import Address
from consensus_lab.protocols.zab.learner_handler import LearnerHandler, Stage
from consensus_lab.protocols.zab.messages import State, SyncMode, ZabState
from consensus_lab.zookeeper.quorum.membership import Member, bracketed
from consensus_lab.zookeeper.serve.ensemble.election_port import sid_of
from consensus_lab.zookeeper.serve.log import LOG
from consensus_lab.zookeeper.serve.monitoring.java_text import socket_address
from consensus_lab.zookeeper.serve.monitoring.metrics import Counter
from consensus_lab.zookeeper.serve.monitoring.statistics import EnsembleFacts, Facts
from consensus_lab.zookeeper.serve.service import now

if TYPE_CHECKING:
    from consensus_lab.zookeeper.serve.ensemble.member import Member as Server


class Measures(EnsembleFacts):
    """Keeps the metrics of an ensemble's member, and describes the member for the admin server.

    It reads them from the ZAB process. Call `look` after each step that may have changed its role or its phase.
    """

    def __init__(self, server: Server) -> None:
        self._server = server
        self._sid = server.server_id
        self._known = server.known  # the members that it knows, and the `active` configuration
        self._metrics = server.metrics
        self._state: State | None = None  # this and the next are the states that `look` saw last
        self._zab_state: ZabState | None = None
        self._state_began_ms = 0
        self._unavailable_since_ms = 0  # when this server stopped serving clients, or 0 while it serves them
        self.reset()

    def reset(self) -> None:
        """Forget the sizes of the proposals so far. They are in bytes, and -1 means that there was no proposal."""
        self._last_proposal_size = -1
        self._min_proposal_size = -1
        self._max_proposal_size = -1

    @property
    def proposal_sizes(self) -> tuple[int, int, int] | None:
        """The sizes of the last, the smallest and the largest proposal, or None if this server does not lead."""
        if not self._leads:
            return None
        return self._last_proposal_size, self._min_proposal_size, self._max_proposal_size

    def register(self) -> None:
        """Add the gauges of an ensemble to the metrics. The gauges of a leader are 0 on the other servers."""
        server = self._server
        self._metrics.gauges |= {
            "quorum_size": lambda: len(self._known.active.voters),
            "learners": lambda: len(server.process.handlers),
            "synced_followers": lambda: len(self._synced(participant=True)),
            "synced_observers": lambda: len(self._synced(participant=False)),
            "synced_non_voting_followers": self._count_synced_non_voters,
            "pending_syncs": lambda: sum(len(syncs) for syncs in server.process.syncs.values()),
            "leader_uptime": lambda: now().elapsed - self._state_began_ms if self._leads else 0,
            "last_proposal_size": lambda: self._last_proposal_size,
            "min_proposal_size": lambda: self._min_proposal_size,
            "max_proposal_size": lambda: self._max_proposal_size,
            # An observer gets its writes from its "master", which is the leader or a follower.
            "observer_master_id": lambda: server.bus.masters.chosen if self._state is State.OBSERVING else -1,
        }
        # A standalone server derives these two from its zxid, but a member has to count them.
        for name in ("outstanding_changes_queued", "outstanding_changes_removed"):
            self._metrics.counters[name] = Counter(name)

    # -- counting ------------------------------------------------------------------------------------------------------

    def look(self) -> None:
        """Update the metrics and the log if the server's role or its phase of ZAB has changed since the last call."""
        process = self._server.process
        state = process.state
        zab_state = process.zab_state
        if zab_state is self._zab_state and state is self._state:
            return

        now_ms = now().elapsed
        previous_state_ms = now_ms - self._state_began_ms
        # A server that fails to join its leader again and again must not flood the log.
        # `repeats_itself` says whether it is only retrying that leader.
        is_repeated = self._state is not None and self._server.bus.roles.repeats_itself(process)
        level = logging.DEBUG if is_repeated else logging.INFO
        if state is State.LOOKING:
            self._metrics.counters["looking_count"].add()
            if not self._unavailable_since_ms:
                self._unavailable_since_ms = now_ms
        elif self._state is State.LOOKING:  # the election has just ended
            self._metrics.summaries["election_time"].add(previous_state_ms)
            LOG.log(level, "%s - LEADER ELECTION TOOK - %d MS", state.value.upper(), previous_state_ms)
        LOG.log(level, "Peer state changed: %s", self.peer_state)
        if zab_state is ZabState.BROADCAST:
            self._note_available(state, previous_state_ms, now_ms)

        self._state = state
        self._zab_state = zab_state
        self._state_began_ms = now_ms

    def _note_available(self, state: State, sync_ms: int, now_ms: int) -> None:
        """Record how long this server was unavailable, and how long a learner's synchronization took."""
        summaries = self._metrics.summaries
        if state is State.OBSERVING:
            summaries["observer_sync_time"].add(sync_ms)
        elif state is not State.LEADING:
            summaries["follower_sync_time"].add(sync_ms)

        unavailable_ms = now_ms - self._unavailable_since_ms
        summaries["unavailable_time"].add(unavailable_ms)
        if state is State.LEADING:
            summaries["leader_unavailable_time"].add(unavailable_ms)
        self._unavailable_since_ms = 0

    def proposed(self, records: Sequence[bytes]) -> None:
        """Count the transactions that a leader proposes, and note their sizes."""
        self._metrics.counters["proposal_count"].add(len(records))
        self._metrics.counters["outstanding_changes_queued"].add(len(records))
        sizes = list(map(len, records))
        smallest = min(sizes)
        self._last_proposal_size = sizes[-1]
        if self._min_proposal_size < 0 or smallest < self._min_proposal_size:
            self._min_proposal_size = smallest
        self._max_proposal_size = max(self._max_proposal_size, *sizes)

    def committed(self, count: int) -> None:
        """Count transactions that were committed."""
        counters = self._metrics.counters
        counters["request_commit_queued"].add(count)
        if self._leads:
            counters["commit_count"].add(count)
            counters["outstanding_changes_removed"].add(count)
        else:
            counters["learner_commit_received_count"].add(count)

    def logged(self, count: int) -> None:
        """Count transactions that are on this server's disk."""
        if self._state is State.FOLLOWING:
            self._metrics.counters["learner_proposal_received_count"].add(count)

    # -- learners ------------------------------------------------------------------------------------------------------

    @property
    def _leads(self) -> bool:
        """Whether this server is an established leader, which has reached ZAB's broadcast phase."""
        return self._state is State.LEADING and self._zab_state is ZabState.BROADCAST

    def _synced(self, *, participant: bool) -> list[Address]:
        """Return the followers (if `participant`) or the observers that have this server's whole history."""
        process = self._server.process
        handlers: dict[Address, LearnerHandler] = {**process.handlers, **process.observer_master.observers}
        return [
            learner
            for learner, handler in handlers.items()
            if handler.stage is Stage.SYNCED and handler.participant is participant
        ]

    def _count_synced_non_voters(self) -> int:
        """Count the synchronized followers that have no vote in the active configuration."""
        voters = self._known.active.voters
        non_voters = [follower for follower in self._synced(participant=True) if sid_of(follower) not in voters]
        return len(non_voters)

    # -- the admin server ----------------------------------------------------------------------------------------------

    @property
    def peer_state(self) -> str:
        """The state in Apache's wording, such as "following - broadcast"."""
        process = self._server.process
        parts = [process.state.value.lower()]
        if process.zab_state is not ZabState.ELECTION:
            parts.append(process.zab_state.value)
        if process.sync_mode is not SyncMode.NONE:
            parts.append(process.sync_mode.value)
        return " - ".join(parts)

    def leader(self) -> Facts:
        """Describe the leader. Its id is -1 if there is none."""
        leader_address = self._server.process.leader
        sid = sid_of(leader_address) if leader_address else -1
        member = self._known.members.get(sid)
        # A member may have several `places`, each with a host and its ports.
        hosts = "|".join(place.host for place in member.places) if member else ""
        return {"is_leader": self._leads, "leader_id": sid, "leader_ip": hosts}

    def voting_view(self) -> Facts:
        """Describe the voters of the active configuration."""
        active = self._known.active
        return {"current_config": {str(sid): self._describe_member(active.members[sid]) for sid in active.voters}}

    def observers(self) -> Facts:
        """Describe the observers that are synchronized with this server."""
        synced = sorted(self._synced(participant=False))
        return {"synced_observers": len(synced), "observers": [self._learner(observer) for observer in synced]}

    def _learner(self, address: Address) -> Facts:
        """Describe the connection of a learner (LearnerHandler.getLearnerHandlerInfo)."""
        connection = self._server.bus.connection_to(address)
        if connection is None:
            return {"sid": sid_of(address)}
        host, port = connection.transport.get_extra_info("peername")[:2]
        return {
            "remote_socket_address": socket_address(host, port),
            "sid": sid_of(address),
            "established": int(connection.since * 1000),
            "queued_packets_size": connection.transport.get_write_buffer_size(),
        }

    def _describe_member(self, member: Member) -> Facts:
        """Describe the addresses and the role of a member. Each of its `places` has a host and two ports."""
        settings = self._server.settings
        client = member.client
        if member.sid == self._sid and client is None and settings.client_port is not None:
            # This server's line has no client address, but clientPort supplies one.
            client = (settings.client_port_address or "0.0.0.0", settings.client_port)
        return {
            "server_addresses": [f"{bracketed(place.host)}:{place.quorum_port}" for place in member.places],
            "election_addresses": [f"{bracketed(place.host)}:{place.election_port}" for place in member.places],
            "client_address": f"{bracketed(client[0])}:{client[1]}" if client else "",
            "learner_type": "observer" if member.observer else "participant",
        }

    def zab_state(self) -> Facts:
        """Describe this server: its addresses, its last zxid, and the phase of ZAB that it is in."""
        me = self._known.members.get(self._sid)  # None if this server has been removed from the ensemble
        view = self._describe_member(me) if me is not None else {}
        zxid = self._server.process.history.last_processed
        return {
            "myid": self._sid,
            "is_leader": self._leads,
            "quorum_address": addresses(view.get("server_addresses", [])),
            "election_address": addresses(view.get("election_addresses", [])),
            "client_address": view.get("client_address", ""),
            "voting": self._sid in self._known.active.voters,
            "last_zxid": f"0x{zxid.epoch << 32 | zxid.counter:x}",
            "zab_epoch": zxid.epoch,
            "zab_counter": zxid.counter,
            "zabstate": self._server.process.zab_state.value,
        }


def addresses(all_addresses: list[str]) -> Facts:
    """Describe these ``host:port`` addresses as Apache's class MultipleAddresses does. All count as reachable."""
    hosts = []
    distinct_ports: list[str] = []
    for address in all_addresses:
        host, _, port = address.rpartition(":")
        hosts.append(host.strip("[]"))  # an IPv6 address is in brackets
        if port not in distinct_ports:
            distinct_ports.append(port)
    first_address = all_addresses[0] if all_addresses else None
    return {
        "empty": not all_addresses,
        "all_addresses": all_addresses,
        "all_reachable_addresses": all_addresses,
        "one": first_address,
        "reachable_address": first_address,
        "wildcard_addresses": [f"0.0.0.0:{port}" for port in distinct_ports],
        "all_ports": [int(port) for port in distinct_ports],
        "all_host_strings": hosts,
        "all_reachable_addresses_or_all": all_addresses,
        "reachable_or_one": first_address,
    }
