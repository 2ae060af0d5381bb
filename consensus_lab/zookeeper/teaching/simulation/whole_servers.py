"""An ensemble of whole ZooKeeper servers in the simulator: processors, tree, sessions and watches, replicated by ZAB.

"Whole" means that each node runs both ZAB and the real server for clients. Clients send and receive the bytes of
ZooKeeper's protocol. A connection is just a number, the simulator's journal serves as the disk, and time is virtual.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Any

from consensus_lab.kernel import CLIENT, Address, Cast, Context, Process, message, upon
from consensus_lab.protocols.zab import cast
from consensus_lab.protocols.zab.invariants import delivered_is_kept
from consensus_lab.protocols.zab.learner_handler import Stage
from consensus_lab.protocols.zab.messages import ZERO, Snapshot, Txn, Zxid
from consensus_lab.protocols.zab.peer import Peer
from consensus_lab.zookeeper.core.connection import Connection
from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.core.database import Database
from consensus_lab.zookeeper.core.replay import replay_all
from consensus_lab.zookeeper.core.server import Server
from consensus_lab.zookeeper.core.settings import Now, Settings
from consensus_lab.zookeeper.core.snapshot import HEADER, chunks
from consensus_lab.zookeeper.quorum.batches import Prepared, txn_of
from consensus_lab.zookeeper.quorum.leading_server import LeadingServer
from consensus_lab.zookeeper.quorum.learning_server import LearningServer
from consensus_lab.zookeeper.quorum.membership import read_membership
from consensus_lab.zookeeper.quorum.messages import Requests
from consensus_lab.zookeeper.quorum.notifications import long_of
from consensus_lab.zookeeper.quorum.peer import QuorumPeer
from consensus_lab.zookeeper.quorum.read_only_server import ReadOnlyServer
from consensus_lab.zookeeper.quorum.reconfig import Reconfigurator
from consensus_lab.zookeeper.quorum.replica import ClientService, Replica, ServerHistory
from consensus_lab.zookeeper.quorum.snapshots import SIGNATURE, SnapshotStream

START = 1_700_000_000_000
"""The wall clock at the beginning of a run, in milliseconds since 1970."""

SEAL_SIZE = 13
"""A snapshot file ends with a seal: a checksum of eight bytes, and the text "/" in five bytes."""

# Both limits are far above what a simulated run needs.
LARGEST_NODE = 1 << 20  # the bytes of a node's path or data in a snapshot
MOST_TXNS_IN_MEMORY = 1 << 20


@message
class Says:
    """From a client to a server: the next bytes that the client has written on this connection."""

    connection: int
    data: bytes


@message
class Hears:
    """From a server to a client: the next bytes on this connection. If it is `closed`, these are the last ones."""

    connection: int
    data: bytes
    closed: bool = False


def _admit_all(request: object) -> bool:
    """Let every client have a session. A real server asks such a function whenever a client connects."""
    return True


class SimulatedClientService(ClientService):
    """The half of a server that serves clients. ZAB tells it its role, and it starts a real server for that role."""

    def __init__(self, sid: int) -> None:
        self.settings = Settings(server_id=sid, tick_time=2000, reconfig_enabled=True, skip_acl=True)
        self.connections: dict[int, Connection] = {}  # by their numbers
        self.gone: list[int] = []  # the connections that have ended, and whose clients have not been told yet
        self.now = Now(wall=START, elapsed=0)

    def time(self) -> Now:
        return self.now

    def lead(self, database: Database, epoch: int) -> None:
        self.server = LeadingServer(database, self.settings, self.now, epoch, _admit_all)

    def learn(self, database: Database, *, observing: bool) -> None:
        self.server = LearningServer(database, self.settings, self.now, _admit_all)

    def read_only(self, database: Database) -> None:
        self.server = ReadOnlyServer(database, self.settings, self.now, _admit_all)

    def leave(self) -> None:
        """Stop serving, and end all connections."""
        super().leave()
        self.gone.extend(self.connections)
        self.connections = {}

    def committed(self, txns: Sequence[Txn]) -> None:
        """Let the real server apply these committed transactions.

        A follower or observer needs their contents. A leader has prepared them itself, and needs only their number.
        """
        if isinstance(self.server, LearningServer):
            self.server.committed(txns, self.now)
        elif self.server is not None:
            self.server.durable(len(txns), self.now)


class SimulatedReplica(Replica):
    """A server's tree and sessions, whose snapshots are bytes in a journal instead of files."""

    def snapshot(self) -> bytes:
        """Encode a snapshot as a leader sends it to a learner, which is a snapshot file without its header and seal."""
        tree = self.database.tree
        nodes = ((path, node.data, node.acl, node) for path, node in tree.in_order())
        whole_file = b"".join(chunks(self.database.sessions, tree.acls.lists, nodes))
        return whole_file[len(HEADER) : -SEAL_SIZE]

    def restore(self, state: bytes) -> None:
        """Replace the database by the one in this snapshot."""
        stream = SnapshotStream(DataTree(), LARGEST_NODE)
        unread = stream.feed(state + SIGNATURE)  # on a real connection, the signature follows the snapshot
        assert unread == b""
        self.database = stream.database

    def reload(self, base: Snapshot, log: Sequence[Txn], zxid: Zxid) -> None:
        """Rebuild the database from a snapshot and the transactions after it."""
        self.restore(base.state)
        replay_all(self.database, [txn.body for txn in log])


@dataclass
class WholeServer(QuorumPeer):
    """A peer of ZAB together with the real server that serves its clients."""

    in_batches = True  # several writes may be proposed together, as on a real server

    @property
    def clients(self) -> SimulatedClientService:
        """The service for the clients of this server. Its `server` is None while the peer has no role."""
        assert isinstance(self.client_service, SimulatedClientService)
        return self.client_service

    def receive(self, message: Any, ctx: Context) -> bool:
        """Handle a message as one turn of a real server's event loop, at the simulator's time."""
        clients = self.clients
        clients.now = self.time_at(message, ctx)
        if self.configuration is not None and isinstance(clients.server, LeadingServer):
            # The leader needs an up-to-date picture of its ensemble, in case this message asks for a reconfiguration.
            clients.server.judge_changes(self.reconfigurator(self.configuration, ctx.me))
        had_a_rule = super().receive(message, ctx)
        self.end_turn(ctx)
        return had_a_rule

    def time_at(self, message: Any, ctx: Context) -> Now:
        """The time of the real server when it handles this message."""
        elapsed_ms = int(ctx.now * 1000)
        return Now(START + elapsed_ms, elapsed_ms)

    def send_to_client(self, hears: Hears, ctx: Context) -> None:
        """Send the real server's output at once. That server has already waited for whatever must be on disk."""
        ctx.send(CLIENT, hears, eager=True)

    @upon(Says)
    def hear_client(self, says: Says, ctx: Context) -> None:
        # `Says` has the bytes that a client has written on one connection. The real server gets them.
        clients = self.clients
        if clients.server is None:
            clients.gone.append(says.connection)  # a peer that neither leads nor follows closes every connection
            return
        if says.connection not in clients.connections:
            # These are the first bytes on a new connection. All clients get the same made-up IP address.
            clients.connections[says.connection] = clients.server.connect("10.0.0.1", clients.now)
        clients.server.receive(clients.connections[says.connection], says.data, clients.now)

    def reconfigurator(self, active: Any, me: str) -> Reconfigurator:
        """Make the object that validates a client's request to change the members of the ensemble.

        It needs the `active` configuration, and the voting servers that are in sync with this leader, `me`.
        """
        synced_participants = {me}
        for learner, handler in self.handlers.items():
            if handler.participant and handler.stage is Stage.SYNCED:
                synced_participants.add(learner)
        latest: Any = self.proposed or active  # the latest configuration, even if it is not committed yet
        # `may_be_one` allows the ensemble to shrink to a single server.
        return Reconfigurator(active=lambda: active, synced=lambda: synced_participants, latest=latest, may_be_one=True)

    def end_turn(self, ctx: Context) -> None:
        """Finish the handling of a message: pass the new writes to ZAB, and send the answers to the clients.

        A leader proposes its writes, and a follower or observer forwards them to the leader.
        """
        server = self.clients.server
        if isinstance(server, LeadingServer):
            records = server.take_batch()
            if records:
                self.propose_batch(Prepared(tuple(map(txn_of, records))), ctx)
        elif isinstance(server, LearningServer):
            requests = server.take_batch()
            if requests:
                self.take_own_requests(Requests(tuple(requests)), ctx)
        self._send_output(server, ctx)

    def _send_output(self, server: Server | None, ctx: Context) -> None:
        """Send each client what the real server has written for it, and tell those whose connections have ended."""
        clients = self.clients
        for number, connection in list(clients.connections.items()):
            if connection.out or connection.closing:
                self.send_to_client(Hears(number, b"".join(connection.out), connection.closing), ctx)
                connection.out.clear()
            if connection.closing:
                del clients.connections[number]
                if server is not None:
                    server.closed(connection)
        for number in clients.gone:  # the connections that ended with the server's role, or were never accepted
            self.send_to_client(Hears(number, b"", closed=True), ctx)
        clients.gone.clear()

    @property
    def replica(self) -> Any:
        """Return this server's znodes and sessions as two sorted tuples, so that servers can be compared and drawn.

        A znode is a triple of its path, its data and its stat. A session is a pair of its id and its timeout. The
        result includes the transactions that ZAB has processed, but has not applied to the tree yet.
        """
        database = self.history.application.database
        if self.history.unapplied:
            # Reading this property must not change the server. So we copy the database by writing and loading a
            # snapshot, and apply the missing transactions to the copy.
            scratch = SimulatedReplica(database, SimulatedClientService(0))
            scratch.restore(scratch.snapshot())
            database = scratch.database
            replay_all(database, [txn.body for txn in self.history.unapplied])
        nodes = sorted((path, node.data, node.persisted()) for path, node in database.tree.nodes.items())
        sessions = sorted(database.sessions.items())
        return tuple(nodes), tuple(sessions)


def whole_ensemble(
    servers: int = 3, *, rules: type[QuorumPeer] = QuorumPeer, changing: bool = False, **parameters: Any
) -> Cast:
    """The cast of an ensemble whose nodes run both ZAB and the real server, with the invariants of ZAB.

    `rules` may be a subclass of `QuorumPeer`, such as a student's, whose methods then override those of every server.
    The `parameters` are those of ZAB's cast. If the ensemble is `changing`, clients may ask for a reconfiguration.
    """
    zab_cast = cast(servers, ticking=False, **parameters)
    server_class: Any = WholeServer
    if rules is not QuorumPeer:
        server_class = type(rules.__name__, (rules, WholeServer), {})  # a new class that inherits from both

    processes: dict[Address, Process] = {}
    for address, peer in zab_cast.processes.items():
        assert isinstance(peer, Peer)
        history = _empty_history(peer.sid)
        # The new server has the same number, quorum and settings as the plain ZAB peer that it replaces.
        server = server_class(peer.sid, peer.quorum, peer.weightless, settings=peer.settings, history=history)
        if changing:  # reconfiguration is on, so each server needs a list of the members
            observers = parameters.get("observers", ())
            lines = (line_of(member, observes=member in observers) for member in zab_cast.processes)
            server.use(read_membership(lines), None)  # the active configuration, and no proposed one
        processes[address] = server

    invariants = tuple(zab_cast.invariants)
    if changing:
        # The invariant `delivered_is_kept` does not hold across a reconfiguration. A follower that becomes an observer
        # truncates its uncommitted transactions, and later delivers them before they are on its disk again.
        invariants = tuple(invariant for invariant in invariants if invariant is not delivered_is_kept)
    return replace(zab_cast, processes=processes, invariants=invariants)


def _empty_history(sid: int) -> ServerHistory:
    """The history of a new server: the snapshot of an empty tree, and no transactions."""
    replica = SimulatedReplica(Database(), SimulatedClientService(sid))
    empty_snapshot = Snapshot(ZERO, replica.snapshot())  # ZERO is the zxid 0.0
    history = ServerHistory(replica, base=empty_snapshot, recent=(), last=ZERO, most=MOST_TXNS_IN_MEMORY)
    history.reports_all = True  # it reports its deliveries to the world, so that the invariants can see them
    return history


def line_of(address: str, *, observes: bool) -> tuple[str, str]:
    """A server's line in a configuration, as key and value: ("server.1", "n1:1:2:participant;3") for n1.

    The port numbers 1, 2 and 3 only satisfy the format. The simulator never uses them.
    """
    server_id = address[1:]
    role = "observer" if observes else "participant"
    return f"server.{server_id}", f"{address}:1:2:{role};3"


__all__ = ["Hears", "Says", "WholeServer", "long_of", "whole_ensemble"]
