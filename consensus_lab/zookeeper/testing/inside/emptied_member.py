"""A member of a test's ensemble, whose tree can be emptied without a new election.

Deleting the nodes would not be enough: the root would keep its versions, and number its next sequential child where the
last test left off. So at one zxid every member swaps its tree for a new one, and writes that as its only snapshot. From
then on it is as if the earlier transactions had led to an empty tree, even for a member that is killed and restarted.
"""

import asyncio
from pathlib import Path

from consensus_lab.net.ports import HOST
from consensus_lab.zookeeper.core.database import Database
from consensus_lab.zookeeper.core.requests import Request
from consensus_lab.zookeeper.quorum.leading_server import LeadingServer
from consensus_lab.zookeeper.serve.configuration.config import read_config
from consensus_lab.zookeeper.serve.ensemble.member import Member
from consensus_lab.zookeeper.serve.errors import ServeError
from consensus_lab.zookeeper.serve.faults.orders import Orders
from consensus_lab.zookeeper.serve.service import now
from consensus_lab.zookeeper.serve.standalone import Standalone
from consensus_lab.zookeeper.serve.storage.housekeeping import COUNTER_MASK, Snapshots
from consensus_lab.zookeeper.serve.storage.recovery import Recovered
from consensus_lab.zookeeper.serve.storage.snapshot_file import write_snapshot
from consensus_lab.zookeeper.testing.inside.own_orders import strict_config
from consensus_lab.zookeeper.wire.opcodes import OpCode
from consensus_lab.zookeeper.wire.records import DeleteContainerRequest

CATCH_UP_WITHIN = 10.0  # seconds
POLL_INTERVAL = 0.001  # seconds


class BlockingSnapshots(Snapshots):
    """Writes each snapshot before the server continues. One that finished later could bring back an old tree."""

    def begin(self, database: Database, last: int | None = None) -> None:
        """Write a snapshot of the database now. `last` is the zxid of the last logged transaction, if it is known."""
        tree = database.tree
        original_zxid = tree.last_processed_zxid
        # `write_snapshot` names the file after the tree's zxid. A zxid with the counter 0 marks the start of an epoch,
        # and is no transaction. In that case name the file after `last`, as `Snapshots.take` does.
        if last is not None and original_zxid & COUNTER_MASK == 0:
            tree.last_processed_zxid = last
        try:
            self.note(write_snapshot(self._folder, database, self.style))
        finally:
            tree.last_processed_zxid = original_zxid


class EmptiedMember(Member):
    """A member that can be reset in three steps: `close_client_ports`, `empty_at` and `open_client_ports`.

    The test's process orders each step through a pipe, and completes it on all members before it begins the next one.
    """

    _swap_zxid = 0  # the zxid at which the tree is being swapped right now, or 0

    def _load_data(self) -> Recovered:
        """Load the data as a real member does, but replace the writer of snapshots by one that blocks."""
        recovered = super()._load_data()
        blocking_snapshots = BlockingSnapshots(self.folder, self.settings, self.metrics)
        blocking_snapshots.last = self._snapshots.last
        self._snapshots = blocking_snapshots
        return recovered

    def leading_server(self, database: Database, epoch: int) -> LeadingServer:
        """Make the core that processes a leader's requests. After a swap of the tree, it continues the old zxids."""
        core = super().leading_server(database, epoch)
        if self._swap_zxid:
            # A new leader counts its zxids from the start of its epoch, but this one continues in the middle of it.
            core._chain.prep.zxid = self._swap_zxid
            database.tree.last_processed_zxid = self._swap_zxid
        return core

    async def close_client_ports(self) -> int:
        """Turn all clients away, and begin no more transactions. A leader returns its last zxid, and a follower 0."""
        core = self.service.core
        if isinstance(core, LeadingServer) and self.mode == "leader":
            # Ignore the writes that followers have already forwarded, by replacing the method that takes them. No
            # harm is done, because `empty_at` will replace this whole core.
            vars(core)["take_forwarded_writes"] = lambda *arguments: None
            # All members must stop at the same zxid, and they agree on one only after the epoch's first transaction.
            # If there has been none, make one: a delete of a missing node fails and changes nothing, but gets a zxid.
            epoch_has_no_transaction = core.last_zxid & COUNTER_MASK == 0
            if epoch_has_no_transaction:
                record = DeleteContainerRequest("/nothing/to/delete")
                # The server makes this request itself, so it has no connection, session, xid or ids.
                core._chain.prep.process(Request(None, 0, 0, OpCode.delete_container, record, (), now()))
        self.service.stop()
        for port in self.ports:
            await port.stop()
        return core.last_zxid if self.mode == "leader" else 0

    async def empty_at(self, zxid: int) -> bool:
        """Wait until the transaction `zxid` is applied, and then replace the tree by an empty one.

        Return False if the member does not reach exactly that zxid in time, or does not stay a leader or follower.
        """
        role = self.mode
        for _ in range(int(CATCH_UP_WITHIN / POLL_INTERVAL)):
            if self.zxid >= zxid or self.mode != role:
                break
            await asyncio.sleep(POLL_INTERVAL)
        if self.zxid != zxid or self.mode != role or role not in ("leader", "follower"):
            return False

        database = Database(self._new_tree())
        database.tree.last_processed_zxid = zxid
        self.database = database
        self.process.history.application.database = database
        self.observation.settle()  # brings the lazily counted metrics up to date

        # Take up the same role again, with a new core for the new database.
        self._swap_zxid = zxid  # `leading_server` reads this, so that a leader continues its zxids from here
        if role == "leader":
            epoch = zxid >> 32
            self._client_service.lead(database, epoch)
        else:
            self._client_service.learn(database, observing=False)
        self._swap_zxid = 0

        # Begin a new log and write a snapshot of the empty tree. Then delete the older files.
        self._roll_log()
        self.folder.purge(zxid)
        return True

    async def open_client_ports(self, client_port: int) -> bool:
        """Accept clients again, on this port. A secure port keeps its address. Return False if a port is taken."""
        self.stats.reset()
        try:
            for port in self.ports:
                hosts, number = port.address if port.secure else ((HOST,), client_port)
                await port.move(hosts, number)
        except ServeError:
            return False
        return True


def make_server(home: Path, orders: Orders) -> Standalone:
    """Make the server of this process, and register the commands with which the test's process resets a member."""
    # `strict_config` raises an error for a misspelled key or a wrong value. It ignores the lines about the ensemble,
    # so we discard its result, and read the file again.
    strict_config(home / "zoo.cfg")
    server = EmptiedMember(read_config(home / "zoo.cfg"))
    orders.handlers |= {
        "close_client_ports": server.close_client_ports,
        "empty_at": server.empty_at,
        "open_client_ports": server.open_client_ports,
    }
    return server
