"""What a server on a log writes down for `play --attach`, and for the command that has started it.

Nobody here knows what the log's messages mean, so a recording has only what clients could see. Each line is a list in
JSON. A busy server writes at most twenty lines a second, and each says all that the board needs:

    [1766249000000000, "on-log", "s1", ["s1", "s2", "s3"]]              it starts: its name, and those of all servers
    [1766249000100000, "is", "leader", 7]                               its role, and its last zxid
    [1766249000200000, "wrote", 7, 57, "s2", "deletes /a", [...], 0]    see `Recorder.show`
    [1766249000300000, "paused"]                                        also: resumed, killed, down
    [1766249000350000, "sides", [[1], [2, 3]]]                          a partition; without sides, its end
    [1766249000400000, "warns", "s1 cannot send ..."]
"""

from collections.abc import Iterator, Sequence
from itertools import islice
from pathlib import Path

from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.core.txns import decode_txn
from consensus_lab.zookeeper.on_log.server import LogServer
from consensus_lab.zookeeper.serve.on_log.reporter import Reporter, address_of
from consensus_lab.zookeeper.teaching.recordings.znodes import BUILT_IN, MOST_ZNODES, changes_of, recorded_action, short

LONGEST_ACTION = 200  # letters
MOST_WRITTEN = 64
"""The written paths that are remembered, so that some are left if the latest are deleted."""


class Recorder(Reporter):
    """Writes the whole recording of one server."""

    def __init__(self, path: Path) -> None:
        super().__init__(path)
        self._shown = "looking", 0
        self._written: dict[str, None] = {}  # the paths that were written last, the latest at the end

    def write(self, kind: str, *facts: object) -> None:
        self._append(kind, *facts)

    def show(self, role: str, core: LogServer) -> None:
        """Record what has changed since the last call.

        Of the writes since then, the last one is told: its zxid, the index of its command, the server of its client,
        what it does, the znodes that were written last, and the number of all znodes.
        """
        tree = core.database.tree
        if core.recent:
            self._record_writes(core)
        state = (role, tree.last_processed_zxid)
        if state != self._shown:
            self._shown = state
            self.write("is", *state)

    def _record_writes(self, core: LogServer) -> None:
        tree = core.database.tree
        for record, _, _ in core.recent:
            header, txn, _ = decode_txn(record)
            for _, path, _, _ in changes_of(txn, header.type):
                self._written.pop(path, None)  # so that it moves to the end
                self._written[path] = None
        existing = [path for path in self._written if path and path in tree.nodes]
        self._written = dict.fromkeys(existing[-MOST_WRITTEN:])

        last_record, index, origin = core.recent[-1]
        core.recent.clear()
        header, txn, _ = decode_txn(last_record)
        server = address_of(origin >> 56) if origin else ""  # Its highest byte names the server of the client.
        action = recorded_action(header, txn)[:LONGEST_ACTION]
        paths = _filled(tree, existing[-MOST_ZNODES:])
        znodes = list(_znodes(tree, paths))
        self.write("wrote", header.zxid, index, server, action, znodes, len(tree.nodes) - len(BUILT_IN))


def _filled(tree: DataTree, paths: list[str]) -> list[str]:
    """These paths, and before them the newest others that have room. After a restart few writes are remembered."""
    others = (path for path in reversed(tree.nodes) if _is_of_a_user(path) and path not in paths)
    newest_others = list(islice(others, MOST_ZNODES - len(paths)))
    return [*reversed(newest_others), *paths]


def _is_of_a_user(path: str) -> bool:
    return path not in BUILT_IN and not path.startswith("/zookeeper/")


def _znodes(tree: DataTree, paths: Sequence[str]) -> Iterator[tuple[str, str, int, bool]]:
    """Each of these nodes after its parents: its path, its data in short, its version, and whether it is ephemeral."""
    with_parents = []
    for path in paths:
        names = path.split("/")  # The first is empty.
        with_parents += ["/".join(names[:length]) for length in range(2, len(names) + 1)]
    for path in dict.fromkeys(with_parents):
        node = tree.nodes[path]
        yield path, short(node.data), node.version, node.ephemeral_owner in tree.ephemerals
