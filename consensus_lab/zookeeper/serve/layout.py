"""The folders, the ports and the zoo.cfg of servers that run on this machine. No other module writes such a zoo.cfg."""

from collections.abc import Iterable
from pathlib import Path

from consensus_lab.net.ports import HOST, Ports
from consensus_lab.user_code.user_files import read_small_file
from consensus_lab.zookeeper.serve.configuration.properties import escaped

COMMON_LINES = ("admin.enableServer=false", "4lw.commands.whitelist=*")


class Layout:
    """The folders and ports of the servers 1 to `size`. Each server has its own folder inside `folder`.

    The client ports count up from `first_port`, or are any free ports if that is None. They are reserved in `ports`.
    """

    def __init__(self, folder: Path, size: int, first_port: int | None = None) -> None:
        self.folder = folder
        self.sids = range(1, size + 1)
        self.ports = Ports()
        self.members: list[str] = []  # the server.N lines of zoo.cfg; a standalone server needs none
        self._member_ports = Ports()  # the quorum ports and election ports in those lines
        if first_port is None:
            self.client_ports = {sid: self.ports.reserve() for sid in self.sids}
        else:
            self.client_ports = {sid: first_port + sid - 1 for sid in self.sids}
            for port in self.client_ports.values():
                self.ports.claim(port)  # if this fails, that is fine: whoever chose the port may already hold it

    @property
    def connect_string(self) -> str:
        """The addresses of all servers, for a client."""
        return ",".join(f"{HOST}:{port}" for port in self.client_ports.values())

    def home_of(self, sid: int) -> Path:
        return self.folder / f"server{sid}"

    def choose_members(self, observers: int = 0) -> None:
        """Make the servers an ensemble, with new quorum and election ports. The last `observers` of them don't vote."""
        self._member_ports.close()
        voter_count = len(self.sids) - observers
        self.members = []
        for sid in self.sids:
            quorum_port = self._member_ports.reserve()
            election_port = self._member_ports.reserve()
            self.members.append(member_line(sid, quorum_port, election_port, observes=sid > voter_count))

    def create(self, lines: Iterable[str]) -> None:
        """Create the folders, keeping any data in them, and write each zoo.cfg."""
        for sid in self.sids:
            create_home(self.home_of(sid), sid)
        self.write(lines)

    def write(self, lines: Iterable[str]) -> None:
        """Write the zoo.cfg of each server, with these extra lines."""
        lines = [*lines, *self.members]
        for sid, port in self.client_ports.items():
            write_zoo_cfg(self.home_of(sid), port, lines)

    def close(self) -> None:
        """Give up all ports."""
        self.ports.close()
        self._member_ports.close()


def member_line(sid: int, quorum: int, election: int, *, observes: bool = False, host: str = HOST) -> str:
    """Return the line of zoo.cfg for a member with this quorum port and this election port."""
    role = "observer" if observes else "participant"
    return f"server.{sid}={host}:{quorum}:{election}:{role}"


def create_home(home: Path, sid: int) -> None:
    """Create the folder of a member, and the file myid with its number."""
    (home / "data").mkdir(parents=True, exist_ok=True)
    (home / "data" / "myid").write_bytes(b"%d\n" % sid)


def write_zoo_cfg(home: Path, port: int, lines: Iterable[str], host: str = HOST) -> Path:
    """Write `home`/zoo.cfg for a server whose clients connect to `host` and `port`, and return its path.

    The extra `lines` come last, so they can override the defaults.
    """
    defaults = [
        line_of("dataDir", home / "data"),
        f"clientPort={port}",
        f"clientPortAddress={host}",
        *COMMON_LINES,
    ]
    file = home / "zoo.cfg"
    file.unlink(missing_ok=True)  # ext4 flushes an overwritten file to the disk at once, which is slow
    text = "".join(f"{line}\n" for line in (*defaults, *lines))
    file.write_bytes(text.encode())
    return file


def is_generated(config: Path) -> bool:
    """Return whether `write_zoo_cfg` of any release has written this zoo.cfg for a local ensemble."""
    lines = read_small_file(config).decode("latin-1").splitlines()
    return not lines or {*COMMON_LINES, "maxClientCnxns=0"} <= set(lines)


def line_of(key: str, value: object) -> str:
    """Return a line of zoo.cfg, with the escapes that Java's format needs for backslashes and non-ASCII characters."""
    words = f"{key}={value}".split(" ")  # spaces stay as they are
    return " ".join(escaped(word) for word in words)
