"""Parses a connect string, such as ``host1:2181,host2:2181/app``.

It names the servers, and optionally a chroot: the node that the client treats as its
root. (Apache: ConnectStringParser.java.)
"""

import re
from ipaddress import IPv6Address
from typing import NamedTuple

from consensus_lab.language.bad_input import BadInput, cited
from consensus_lab.zookeeper.wire.paths import ROOT, is_valid

DEFAULT_PORT = 2181
HIGHEST_PORT = 65535
SERVER = re.compile(
    r"""
    (?:
        \[ (?P<ipv6> [^\[\]]+ ) \]    # an IPv6 address in brackets,
      | (?P<host> [^\s:\[\]]+ )       # or a name or an IPv4 address,
    )
    (?: : (?P<port> [0-9]{1,5} ) )?   # and perhaps a port
    """,
    re.VERBOSE,
)


class ServerAddress(NamedTuple):
    """Where one server listens to clients."""

    host: str
    port: int

    def __str__(self) -> str:
        is_ipv6 = ":" in self.host
        if is_ipv6:
            return f"[{self.host}]:{self.port}"
        return f"{self.host}:{self.port}"


class ConnectStringParser:
    """The parts of a connect string.

    `servers` has the addresses in the order in which they were written. `chroot` is ""
    if the client uses the server's own root. Raises BadInput with a sentence that names
    the part that cannot be read.
    """

    def __init__(self, connect_string: str) -> None:
        hosts, _, after_slash = connect_string.partition("/")
        path = f"/{after_slash}".rstrip()
        if not is_valid(path):
            raise BadInput(
                f"the path {cited(path)} behind the servers cannot be a node: "
                "write /app or /app/part"
            )
        self.chroot = "" if path == ROOT else path

        parts = [part.strip() for part in hosts.split(",")]
        self.servers = tuple(self._parse_server(part) for part in parts if part)
        if not self.servers:
            raise BadInput(
                f"{cited(connect_string)} names no server; "
                "write HOST:PORT, or several with commas"
            )

    @staticmethod
    def _parse_server(part: str) -> ServerAddress:
        match = SERVER.fullmatch(_with_brackets(part))
        if match is None:
            raise BadInput(
                f"{cited(part)} is no server; "
                "write HOST:PORT, and an IPv6 address in brackets: [::1]:2181"
            )
        port = int(match["port"] or DEFAULT_PORT)
        if not 1 <= port <= HIGHEST_PORT:
            raise BadInput(
                f"{cited(part)} has the port {port}; one is 1 to {HIGHEST_PORT}"
            )
        return ServerAddress(match["ipv6"] or match["host"], port)


def _with_brackets(part: str) -> str:
    """Turn ``::1:2181`` into ``[::1]:2181``, and leave any other server as it is.

    As in Apache's client, whatever follows the last colon is the port.
    """
    host, _, port = part.rpartition(":")
    try:
        IPv6Address(host)
    except ValueError:
        return part
    return f"[{host}]:{port}"
