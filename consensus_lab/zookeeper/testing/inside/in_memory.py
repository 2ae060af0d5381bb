"""The single server of a test. It has the real server's ports, sessions and processors, but no log and no snapshots.

So it needs no fork and no lock on files, and runs on Windows. A reset puts a whole new server into the process. That
takes only a few milliseconds, and nothing that a test has done can survive it.
"""

import asyncio
from pathlib import Path

from consensus_lab.language.bad_input import BadInput
from consensus_lab.zookeeper.core.database import Database
from consensus_lab.zookeeper.serve.configuration.config import Config
from consensus_lab.zookeeper.serve.errors import ServeError
from consensus_lab.zookeeper.serve.faults.orders import Orders
from consensus_lab.zookeeper.serve.standalone import Standalone
from consensus_lab.zookeeper.serve.storage.housekeeping import Snapshots
from consensus_lab.zookeeper.serve.storage.recovery import Recovered
from consensus_lab.zookeeper.serve.storage.snapshot_file import PLAIN, pieces, restore
from consensus_lab.zookeeper.testing.inside.own_orders import strict_config

ZXID_SIZE = 8  # the saved state of a killed server is its zxid in this many bytes, followed by a snapshot


class InMemory(Standalone):
    """A server whose writes count as durable at once. It starts after `zxid`, from `snapshot` or an empty tree."""

    def __init__(self, config: Config, zxid: int = 0, snapshot: bytes = b"") -> None:
        super().__init__(config)
        self._initial_zxid = zxid
        self._initial_snapshot = snapshot

    async def _take_folders(self) -> None:
        """Do nothing. A real server locks its data folders here, but no other server knows this one's folder."""

    def _load_data(self) -> Recovered:
        """Build the database from the snapshot that was given to the constructor, or else with an empty tree."""
        self._snapshots = Snapshots(self.folder, self.settings, self.metrics)  # the admin server may ask for one
        self._endings.push_async_callback(self._snapshots.stop)  # runs when the server stops
        tree = self._new_tree()
        if self._initial_snapshot:
            database = restore(self._initial_snapshot, self._initial_zxid, tree)
        else:
            database = Database(tree)
        tree.last_processed_zxid = self._initial_zxid
        return Recovered(database)

    def _open_log(self) -> None:
        """Do nothing: this server has no log."""

    async def _start_processors(self, recovered: Recovered) -> None:
        """Do nothing. A real server writes its first snapshot here."""

    def _submit(self, records: list[bytes]) -> None:
        """Take transactions that a real server would write to its log, and report them as durable right away."""
        self.observation.submitted(len(records))
        self.stats.note_digests(records)
        bytes_written = 0
        asyncio.get_running_loop().call_soon(self._durable, len(records), bytes_written)


def make_server(home: Path, orders: Orders) -> Standalone:
    """Make the server of this process, and register two commands that the test's process can send it.

    `orders` carries out such commands. `save` is sent before a kill, and `renew` resets the server between two tests.
    """
    config_file = home / "zoo.cfg"
    state_file = home / "saved"

    def save() -> None:
        """Stop taking requests, and write the state for the next process. It includes every acknowledged write."""
        server = orders.server
        server.service.abandon()
        snapshot = b"".join(pieces(server.database, PLAIN))  # the bytes of an uncompressed snapshot file
        state_file.write_bytes(server.zxid.to_bytes(ZXID_SIZE) + snapshot)

    async def renew(same_port: bool) -> bool:
        """Replace the server by an empty one, with the current zoo.cfg. Return False if that one cannot start."""
        old_server = orders.server
        await old_server.stop()
        # On the same port, the zxids must continue. A server turns away clients that have seen a higher zxid than its
        # own, so the old clients would otherwise never learn that their sessions have ended.
        zxid = old_server.service.core.last_zxid if same_port else 0
        try:
            new_server = InMemory(strict_config(config_file), zxid)
            new_server.ended = old_server.ended  # this process still waits for the old server's event
            await new_server.start()
        except BadInput, ServeError:
            return False  # the parent then starts a new process, which reports the reason
        orders.act_on(new_server)  # further commands go to the new server
        return True

    orders.handlers |= {"save": save, "renew": renew}
    saved_state = state_file.read_bytes() if state_file.exists() else b""
    state_file.unlink(missing_ok=True)
    saved_zxid = int.from_bytes(saved_state[:ZXID_SIZE])
    return InMemory(strict_config(config_file), saved_zxid, snapshot=saved_state[ZXID_SIZE:])
