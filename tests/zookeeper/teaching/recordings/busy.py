"""The recordings of three busy servers, written without servers. n3 leads, and n1 has the client."""

import json
from pathlib import Path

from consensus_lab.zookeeper.teaching.recordings.recording import VERSION

SERVERS = ("n1", "n2", "n3")
SESSION = 0x100000000000001
MILLISECOND = 1000


class BusyEnsemble:
    """Writes into `folder` what servers would record. Its clock began long ago, so no event is too recent."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.now = 1_700_000_000_000_000
        self.counter = 0  # of the last write
        self.followers = ["n1", "n2"]
        self._lines: dict[str, list[str]] = {node: [] for node in SERVERS}
        for node in SERVERS:
            (folder / f"server{node[1]}").mkdir()
            self.record(node, "up", node, SERVERS, [], 0, 0, "", VERSION)
        self.record("n3", "state", "leading", "n3", 0, [0, 0])
        for node in self.followers:
            self._greet(node, epoch=0, last=[0, 0])
        self.record("n3", "hear", "n3", "ACK", [1, 0])
        for node in self.followers:
            self.record(node, "hear", "n3", "DIFF", [0, 0])
            self._enter_epoch(node)
        self.flush()

    def record(self, node: str, *facts: object) -> None:
        self.now += 10
        self._lines[node].append(json.dumps([self.now, *facts]) + "\n")

    def flush(self) -> None:
        for node, lines in self._lines.items():
            with (self.folder / f"server{node[1]}" / "heard.jsonl").open("a") as file:
                file.writelines(lines)
            lines.clear()

    def _greet(self, node: str, epoch: int, last: list[int]) -> None:
        self.record(node, "state", "following", "n3", epoch, last)
        self.record(node, "hear", "n3", "Connected", None)
        self.record("n3", "hear", node, "FOLLOWERINFO", [epoch, 0])
        self.record(node, "hear", "n3", "LEADERINFO", [1, 0])
        self.record("n3", "hear", node, "ACKEPOCH", last)

    def _enter_epoch(self, node: str) -> None:
        self.record(node, "hear", "n3", "NEWLEADER", [1, 0])
        self.record("n3", "hear", node, "ACK", [1, 0])
        self.record(node, "hear", "n3", "UPTODATE", None)
        self.record("n3", "hear", node, "ACK", [1, 0])

    def write(self, count: int, path: str = "/counter", apart: int = 5 * MILLISECOND, is_asked: bool = False) -> None:
        """Commit so many writes. If `path` has a placeholder for their numbers, each creates a node.

        With `is_asked`, n1 has recorded its client's requests already.
        """
        for _ in range(count):
            self.now += apart
            self.counter += 1
            zxid = [1, self.counter]
            is_new = self.counter == 1 or "{" in path
            name = path.format(self.counter)
            change = ["create" if is_new else "set", name, f"'{self.counter}'", 0 if is_new else self.counter - 1]
            if not is_asked:
                self.record("n1", "ask", SESSION, self.counter)
            self.record("n3", "write", SESSION, self.counter, f"writes {self.counter} into {name}", [change])
            self.record("n3", "hear", "n3", "ACK", zxid)
            for node in self.followers:
                self.record(node, "hear", "n3", "PROPOSAL", zxid)
                self.record("n3", "hear", node, "ACK", zxid)
            self.record("n3", "state", "leading", "n3", 1, zxid)
            for node in self.followers:
                self.record(node, "hear", "n3", "COMMIT", zxid)
                self.record(node, "state", "following", "n3", 1, zxid)
        self.flush()

    def write_batch(self, count: int) -> None:
        """Commit so many writes at once, as servers on a busy machine do. Only the last one's ACKs are recorded."""
        zxids = [[1, self.counter + number] for number in range(1, count + 1)]
        self.counter += count
        for _, counter in zxids:
            change = ["set", "/counter", f"'{counter}'", counter - 1]
            self.record("n3", "write", SESSION, counter, f"writes {counter} into /counter", [change])
        self.record("n3", "hear", "n3", "ACK", zxids[-1])
        for node in self.followers:
            for zxid in zxids:
                self.record(node, "hear", "n3", "PROPOSAL", zxid)
            self.record("n3", "hear", node, "ACK", zxids[-1])
        self.record("n3", "state", "leading", "n3", 1, zxids[-1])
        for node in self.followers:
            for zxid in zxids:
                self.record(node, "hear", "n3", "COMMIT", zxid)
            self.record(node, "state", "following", "n3", 1, zxids[-1])
        self.flush()

    def miss(self, count: int, catches_up_by: str) -> None:
        """Let n2 miss so many writes. It catches up by DIFF or SNAP after a crash, or by the "backlog" of a pause."""
        last_known = self.counter
        if catches_up_by == "backlog":
            self.record("n2", "paused")
        else:
            self.record("n2", "killed")
            self.record("n3", "hear", "n2", "Closed", None)
        self.followers.remove("n2")
        self.write(count)
        self.followers.append("n2")

        if catches_up_by == "backlog":
            self.record("n2", "resumed")
        else:
            self.record("n2", "up", "n2", SERVERS, [], 1, 1, f"1.1-{last_known}", VERSION)
            self._greet("n2", epoch=1, last=[1, last_known])
            self.record("n2", "hear", "n3", catches_up_by, [1, self.counter])
        if catches_up_by != "SNAP":
            for counter in range(last_known + 1, self.counter + 1):
                self.record("n2", "hear", "n3", "PROPOSAL", [1, counter])
                self.record("n2", "hear", "n3", "COMMIT", [1, counter])
        if catches_up_by != "backlog":
            self._enter_epoch("n2")
        self.record("n2", "state", "following", "n3", 1, [1, self.counter])
        self.flush()
