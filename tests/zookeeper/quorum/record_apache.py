"""Records what Apache's servers say to each other, for `test_recorded_bytes`.

    unshare --net .venv/bin/python -m tests.zookeeper.quorum.record_apache tests/zookeeper/quorum/recorded/a.jsonl

This needs root, because it reads all packets of a network namespace that has only these servers. $ZK_JARS names a
folder with the jars of another version. Each line of the file is one direction of one connection.
"""

import json
import shutil
import socket
import struct
import subprocess
import sys
import tempfile
import threading
from collections import defaultdict
from pathlib import Path

from consensus_lab.zookeeper.wire.opcodes import CreateMode, OpCode
from consensus_lab.zookeeper.wire.records import ConnectRequest, CreateRequest
from tests.patience import until
from tests.zookeeper.ensemble.clients import client
from tests.zookeeper.ensemble.servers import Ensemble, ensemble
from tests.zookeeper.serve.wire import OPEN, Wire

EVERY_PROTOCOL = 3  # ETH_P_ALL
SENT = 4  # PACKET_OUTGOING: loopback shows each packet twice
MANY_VOTES = 600  # bytes: longer streams repeat what the others have
Ends = tuple[int, int]


class Ear(threading.Thread):
    """Collects the bytes of every TCP connection on loopback, by the ports of its sender and its receiver."""

    def __init__(self) -> None:
        super().__init__(daemon=True)
        self.heard: dict[Ends, list[tuple[int, bytes]]] = defaultdict(list)
        self._socket = socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM, socket.htons(EVERY_PROTOCOL))
        self._socket.bind(("lo", 0))

    def run(self) -> None:
        while True:
            packet, (_, _, kind, *_) = self._socket.recvfrom(1 << 17)
            if kind == SENT or packet[0] >> 4 != 4 or packet[9] != socket.IPPROTO_TCP:
                continue
            segment = packet[(packet[0] & 15) * 4 : int.from_bytes(packet[2:4], "big")]
            sender, receiver, number = struct.unpack_from(">HHI", segment)
            data = segment[(segment[12] >> 4) * 4 :]
            if data:
                self.heard[sender, receiver].append((number, data))

    def stream(self, ends: Ends) -> bytes:
        """One direction of a connection, without what was sent again."""
        found = b""
        (first, _), *_ = pieces = self.heard[ends]
        for number, data in pieces:
            at = (number - first) % (1 << 32)
            found += data[len(found) - at :] if at <= len(found) else b""
        return found


def use(servers: Ensemble) -> None:
    """Let clients and faults cause every kind of packet."""
    modes = servers.settle()
    follower, other = (sid for sid, mode in modes.items() if mode == "follower")
    observer = next(sid for sid, mode in modes.items() if mode == "observer")
    with Wire(servers.clients[follower]) as wire:
        session = wire.connect()
        wire.call(OpCode.create, CreateRequest("/mine", b"", OPEN, CreateMode.EPHEMERAL))
        with Wire(servers.clients[observer]) as moved:
            moved.connect(ConnectRequest(0, 0, 30_000, session.session_id, session.passwd, False))
            moved.call(OpCode.close_session)
    with client(servers.clients[follower]) as zk:
        for number in range(5):
            zk.create(f"/node{number}", b"data")
        zk.sync("/")
    servers.restart(follower)
    servers.settle()
    servers.end(follower)
    shutil.rmtree(servers.folder / str(follower) / "data" / "version-2")
    servers.start(follower)
    servers.settle()
    cut_off(servers)
    with client(servers.clients[other]) as zk:
        zk.reconfig(None, str(follower), None)
        until(lambda: f"server.{follower}=" not in zk.get("/zookeeper/config")[0].decode())


def cut_off(servers: Ensemble) -> None:
    """Let the leader log a write that no other server gets, so that the next leader tells it to cut its log.

    Nothing may be written meanwhile: across two epochs, Apache's leader sends its tree instead.
    """
    modes = servers.settle()
    leader = next(sid for sid, mode in modes.items() if mode == "leader")
    others = [sid for sid in modes if sid != leader]
    with client(servers.clients[leader]) as zk:
        for sid in others:
            servers.running[sid].kill()
        zk.create_async("/lost")
        logs = servers.folder / str(leader) / "data" / "version-2"
        until(lambda: any(b"/lost" in log.read_bytes() for log in logs.glob("log.*")))
        servers.running[leader].kill()
    for sid in others:
        servers.start(sid)
    until(lambda: "leader" in map(servers.mode, others))
    servers.start(leader)
    servers.settle()


def main(target: Path) -> None:
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    ear = Ear()
    ear.start()
    more = "reconfigEnabled=true\nskipACL=yes"
    with (
        tempfile.TemporaryDirectory() as folder,
        ensemble(Path(folder), "aaaA", more, "-Dzookeeper.skipACL=yes") as servers,
    ):
        use(servers)
        ports = {}
        for line in (Path(folder) / "1" / "zoo.cfg.bak").read_text().splitlines():
            if line.startswith("server."):
                _, quorum, election, *_ = line.split(":")
                ports |= {int(quorum): "quorum", int(election): "election"}
    found: dict[str, None] = {}
    for sender, receiver in list(ear.heard):
        port, stream = ports.get(sender) or ports.get(receiver), ear.stream((sender, receiver))
        if port == "quorum" or (port == "election" and len(stream) < MANY_VOTES):
            said = {"port": port, "caller": receiver in ports, "bytes": stream.hex()}
            found[json.dumps(said) + "\n"] = None  # many votes are alike
    target.write_text("".join(found))


if __name__ == "__main__":
    main(Path(sys.argv[1]))
