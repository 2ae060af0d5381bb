"""The calls about access control and about the ensemble. Recipes seldom need this part of `ZooKeeper`."""

from __future__ import annotations

from collections.abc import Awaitable, Sequence

from consensus_lab.kernel.bad_input import cited
from consensus_lab.zookeeper.client import arguments, operations
from consensus_lab.zookeeper.client.arguments import AnyACL
from consensus_lab.zookeeper.client.cnxn import AuthInfo, ClientCnxn, Host
from consensus_lab.zookeeper.client.packet import Reply
from consensus_lab.zookeeper.client.send_thread import SendThread
from consensus_lab.zookeeper.client.states import ZnodeStat
from consensus_lab.zookeeper.wire.numbers import MAX_LONG
from consensus_lab.zookeeper.wire.paths import ROOT, is_valid
from consensus_lab.zookeeper.wire.records import ACL, ClientInfo


class Administration:
    """The part of a client for authentication, access control lists and the configuration of the ensemble."""

    def __init__(self, cnxn: ClientCnxn, send_thread: SendThread, host: Host) -> None:
        self.cnxn = cnxn
        self._send_thread = send_thread
        self._host = host
        self._submit = cnxn.queue_packet
        self.default_acl: Sequence[AnyACL] | None = None  # of new nodes; None opens them to everybody

    def add_auth(self, scheme: str, credential: str) -> Awaitable[bool]:
        """Authenticate this client: ``await zk.add_auth("digest", "alice:secret")``."""
        if not isinstance(scheme, str) or not isinstance(credential, str):
            raise TypeError("a scheme and a credential are text: write add_auth('digest', 'alice:secret')")
        reply: Reply = self._host.future()
        self._send_thread.add_auth(AuthInfo(scheme, credential.encode(), reply))
        return reply

    def get_acls(self, path: str) -> Awaitable[tuple[list[ACL], ZnodeStat]]:
        """The access control list of a node, and its stat."""
        return self._submit(operations.get_acl(self._real(path)))

    def set_acls(self, path: str, acls: Sequence[AnyACL], version: int = -1) -> Awaitable[ZnodeStat]:
        """Set the access control list of a node. `version` is the version of the list."""
        return self._submit(
            operations.set_acl(self._real(path), arguments.access_list(acls), arguments.version(version))
        )

    def who_am_i(self) -> Awaitable[tuple[ClientInfo, ...]]:
        """The identities of this client on the server, each with a scheme and a name."""
        return self._submit(operations.who_am_i())

    def get_ephemerals(self, prefix: str = ROOT) -> Awaitable[tuple[str, ...]]:
        """The ephemeral nodes of this session whose paths begin with `prefix`."""
        packet = operations.get_ephemerals(self._real(prefix))
        read = packet.read
        packet.read = lambda data, at, end: tuple(map(self.cnxn.unchroot, read(data, at, end)))
        return self._submit(packet)

    def get_all_children_number(self, path: str) -> Awaitable[int]:
        """The number of nodes below a node."""
        return self._submit(operations.get_all_children_number(self._real(path)))

    def reconfig(
        self, joining: str | None, leaving: str | None, new_members: str | None, from_config: int = -1
    ) -> Awaitable[tuple[bytes, ZnodeStat]]:
        """Change the members of the ensemble. Returns the new configuration as text, and the stat of its node."""
        if not all(isinstance(servers, str | None) for servers in (joining, leaving, new_members)):
            raise TypeError("servers are text with commas, or None: write reconfig(None, '4,5', None)")
        version = arguments.version(from_config, MAX_LONG)
        return self._submit(operations.reconfig(joining, leaving, new_members, version))

    def _access(self, acl: Sequence[AnyACL] | None) -> tuple[ACL, ...] | None:
        """The access control list of a new node. As in kazoo, an empty one means the default."""
        return arguments.access_or_open(acl or self.default_acl)

    def _real(self, path: str, *, sequence: bool = False) -> str:
        """The path as the server knows it. Raises ValueError for an invalid path."""
        if not isinstance(path, str):
            raise TypeError(f"a path is text, such as '/lock', not {arguments.shown(path)}")
        if not is_valid(path + "0" if sequence else path):
            path = self._repaired(path, sequence)
        return self.cnxn.chroot + ("" if path == ROOT and self.cnxn.chroot and not sequence else path)

    def _repaired(self, path: str, sequence: bool) -> str:
        """Refuse an invalid path. In a lesson it is a mistake, such as the name of a child without its parent."""
        raise ValueError(f"{cited(path)} cannot be a node's path: one is written /lock or /lock/part")
