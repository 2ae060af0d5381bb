"""Calls that widgets make to a real server in memory."""

from consensus_lab.zookeeper.client.packet import Packet
from consensus_lab.zookeeper.core.acl_cache import OPEN_ACL_UNSAFE
from consensus_lab.zookeeper.core.server import Server
from consensus_lab.zookeeper.teaching.in_memory import InMemory
from consensus_lab.zookeeper.wire.jute import encode
from consensus_lab.zookeeper.wire.opcodes import OpCode
from consensus_lab.zookeeper.wire.records import CreateRequest


def session(*calls: Packet, server: Server | None = None) -> InMemory:
    """Return a client that has opened a session and made these calls. Unless a `server` is given, it gets a new one."""
    system = InMemory(server)
    system.greet()
    for packet in calls:
        system.call(packet)
    return system


def create(path: str, data: bytes) -> Packet:
    """Return the call that creates a persistent node which is open to everybody."""
    request = CreateRequest(path, data, OPEN_ACL_UNSAFE, flags=0)
    return Packet(OpCode.create, encode(request))
